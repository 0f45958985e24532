// SPDX-License-Identifier: Apache-2.0
// notary.h — the thread that signs and cosigns the checkpoints of all logs of a node, and watches
// their primaries (docs/internals/operating-rules.md). The decisions are in replicator/checkpoints.
//
// It works in rounds. A round looks only at the logs that have changed or have got a message, makes
// their state durable with one sync, and then sends. No append waits for it.
//
// Thread-safety: every method from any thread; Start and Stop by one. The engine's loop may call
// only the methods that say that they do not block.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"
#include "node/signing/checkpoint_files.h"
#include "replicator/checkpoints/primaries.h"
#include "replicator/checkpoints/signer.h"

namespace kembar {

struct NotaryOptions {
  std::string data;               // the data directory
  std::string rebuilt_from = {};  // the directory that --rebuild has just set aside; empty: none
  std::string node;               // this node's name
  std::string institution = {};   // empty without TLS
  // Hands a message to the link layer; must not block.
  std::function<void(const std::string& peer, const std::string& log, CheckpointMessage)> send = {};
  std::function<int64_t()> every_ms = {};  // see SignerWorld::every_ms
  // These two are as in PrimaryFacts. They are called only with TLS.
  std::function<std::string(const std::string& peer)> institution_of = {};
  std::function<std::string(const std::string& log, uint64_t epoch, const ControlState& control)>
      ordered_by = {};
};

class CheckpointNotary {
 public:
  // `engine` must outlive this object.
  CheckpointNotary(NotaryOptions options, Engine* engine)
      : options_(std::move(options)), engine_(engine), files_(options_.data) {}

  // Call it after the engine has started. No fault of the disk keeps the node from starting.
  void Start();
  void Stop() { thread_.Stop(); }

  // These do not block.
  void PeerConnected(const std::string& peer, const std::string& institution);
  void PeerDisconnected(const std::string& peer);
  void Receive(const std::string& peer, const std::string& log, CheckpointMessage message);
  void NoteOrder(const std::string& log, PrimaryOrder order);
  SigningFacts FactsOf(const std::string& log, const ReplicaStatus& status);

  // These give only notes that fit the log. kNotFound: there is no such note.
  Result<CheckpointNote> Newest(const std::string& log);
  Result<CheckpointNote> Cosigned(const std::string& log);
  // The oldest kept note that covers record `index`, and that a mirror has cosigned.
  Result<CheckpointNote> Covering(const std::string& log, uint64_t index, bool with_handed);
  // All keys, and all kept notes of the log's present history, the oldest first.
  Result<KeptCheckpoints> Kept(const std::string& log);
  // The public keys of this node and of the other sites of the log, the old ones too.
  std::vector<NoteKey> Keys(const std::string& log);
  // Kept, and what other sites have handed over. Nothing but a proof may rely on that.
  Result<KeptCheckpoints> KeptForProofs(const std::string& log);
  // The handed keys that Keys lacks, each with the site that has handed it over.
  std::vector<std::pair<NoteKey, std::string>> HandedKeys(const std::string& log);
  std::vector<Contradiction> Evidence(const std::string& log);
  // Signs any text that is not a checkpoint, and returns the whole note.
  Result<std::string> Seal(std::string_view text);

  // These carry out orders of this site's people, and return when they are durable.
  Result<std::vector<NoteKey>> RotateKeys();  // returns the new public keys
  Status Acknowledge(const std::string& log, const std::string& key);  // see Alarm::key
  Status Settle(const std::string& log);                               // see LogSigner::Settle
  Status Forget(const std::string& log);                               // the log was removed

 private:
  struct InboundMessage {
    std::string peer, institution;
    CheckpointMessage message;
  };
  // What has happened since the last round.
  struct News {
    std::set<std::string> links;  // the peers whose link has begun or ended
    std::map<std::string, std::vector<InboundMessage>> inbox;
    std::set<std::string> logs;  // other logs that need a check
  };
  // Something that fails, and since when.
  struct Fault {
    std::string why;  // empty: nothing fails
    int64_t since_ms = 0;
    void Set(const std::string& what, const Status& status);
  };
  struct Published {
    SigningFacts facts;
    uint64_t judged_epoch = 0;
    Fault fault;
  };
  using Outbox = std::map<std::string, std::vector<std::pair<std::string, CheckpointMessage>>>;

  void Round();
  std::set<std::string> TakeNews(int64_t now_ms) REQUIRES(mutex_);
  void Advance(const std::string& log, const SignerWorld& world, Outbox* outbox) REQUIRES(mutex_);
  void AgeNotes(int64_t now_ms) REQUIRES(mutex_);
  Status MakeDurable() REQUIRES(mutex_);
  void Put(const std::string& log, const Status& fault) REQUIRES(mutex_);
  LogSigner& SignerOf(const std::string& log) REQUIRES(mutex_);
  Result<HeldLog> Held(const std::string& log) const;
  PrimaryFacts PrimaryFactsOf(const std::string& log) const;
  Result<std::vector<CheckpointNote>> KeptNotes(const HeldLog& held, bool with_handed = false);

  // notary_handover.cc
  using LogAndPeer = std::pair<std::string, std::string>;
  void HandOver();
  void AskForOldNotes();
  Status TakeHandoverMessage(const LogAndPeer& from, const CheckpointMessage& message);

  const NotaryOptions options_;
  Engine* const engine_;

  Mutex mutex_;            // a round holds it, also while it waits for the engine and the disk
  CheckpointFiles files_;  // guarded by mutex_, except for OlderNotes and HandedNotes
  std::optional<SiteKeys> keys_ GUARDED_BY(mutex_);  // unset: they could not be written yet
  std::map<std::string, LogSigner> signers_ GUARDED_BY(mutex_);
  std::set<std::string> linked_ GUARDED_BY(mutex_);
  std::map<std::string, int64_t> wake_ms_ GUARDED_BY(mutex_);  // when a log wants a check
  std::map<std::string, int64_t> age_ms_ GUARDED_BY(mutex_);   // when its new notes become older
  // The logs of rounds whose sync has failed. Their newest signatures must not leave the node.
  std::set<std::string> unsent_ GUARDED_BY(mutex_);
  std::map<LogAndPeer, int64_t> ask_ms_ GUARDED_BY(mutex_);  // when to ask for old notes
  int64_t hand_ms_ = 0;  // when thread_ has rested from the last page
  uint64_t commits_seen_ GUARDED_BY(mutex_) = 0;
  int64_t round_ms_ GUARDED_BY(mutex_) = 0;  // when the last round began

  Mutex news_mutex_;  // nobody waits for anything while he holds it
  News news_ GUARDED_BY(news_mutex_);
  std::map<std::string, std::string> institutions_ GUARDED_BY(news_mutex_);  // of connected peers
  std::map<std::string, std::vector<PrimaryOrder>> orders_ GUARDED_BY(news_mutex_);  // by log
  std::map<std::string, Published> published_ GUARDED_BY(news_mutex_);
  // The questions and pages that wait, the oldest first.
  std::deque<std::pair<LogAndPeer, CheckpointMessage>> handover_inbox_ GUARDED_BY(news_mutex_);
  Fault disk_fault_ GUARDED_BY(news_mutex_);

  EventLoop thread_{"kembar-sign"};  // the last member, so that it stops first
};

}  // namespace kembar
