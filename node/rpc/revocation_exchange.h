// SPDX-License-Identifier: Apache-2.0
// revocation_exchange.h — sends this site's revocations to each linked peer, and stores and applies
// those of the peers. proto/wire/peer_revocations.h decides what is accepted.
//
// A peer's last list is judged again when the CA file changes, and while time may change a verdict.
// Its answer is forgotten when its link ends. A node without TLS does nothing here.
//
// Thread-safety: Open and Poll from one thread. The others from any thread; they do not block.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/rpc/convert_link.h"
#include "node/service/mutex.h"
#include "proto/wire/peer_revocations.h"

namespace kembar {

class RevocationExchange {
 public:
  using SendFn = std::function<void(const std::string& peer, LinkPayload)>;
  explicit RevocationExchange(SendFn send) : send_(std::move(send)) {}

  // Applies what is stored in `data`, or else in the directory that --rebuild has set aside. Call
  // it before the first connection.
  Status Open(const std::string& data, const std::string& rebuilt_from);
  // Call it once a second.
  void Poll();

  // `listens`: the peer has a link now.
  void OnLink(const std::string& peer, bool listens);
  void Receive(const std::string& peer, RevocationList list);
  void Receive(const std::string& peer, RevocationAnswer answer);

  // This site's list, and the verdicts of each peer that has answered it.
  struct Answers {
    std::vector<Revocation> list;
    std::map<std::string, std::vector<RevocationVerdict>> verdicts;
  };
  Answers answers() const;

 private:
  struct Peer {
    bool listens = false;
    uint64_t sent_id = 0;
    int64_t sent_ms = 0;
    RevocationAnswer answer = {};
    std::shared_ptr<const RevocationList> list = {};
    bool needs_verdicts = false;
    std::vector<RevocationVerdict> told = {};  // the last answer to `list`
  };

  void FollowFiles();
  void JudgeLists();
  void Tell(const std::string& name, const std::shared_ptr<const RevocationList>& list,
            std::vector<RevocationVerdict> verdicts);
  void Save();
  void SendList();

  const SendFn send_;

  // Only Open and Poll use these.
  std::string file_;
  std::string certificate_, cas_;  // as they were last read
  RevocationReceiver self_;
  ReceivedRevocations received_, applied_;  // what is accepted, and what is enforced
  // `may_differ_`: these two must be compared. `unsaved_`: the file lacks what is applied.
  bool may_differ_ = false, unsaved_ = false;
  std::string logged_;
  int64_t send_at_ms_ = 0;

  mutable Mutex mutex_;
  RevocationList own_ GUARDED_BY(mutex_);
  std::map<std::string, Peer> peers_ GUARDED_BY(mutex_);
};

}  // namespace kembar
