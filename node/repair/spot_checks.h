// SPDX-License-Identifier: Apache-2.0
// spot_checks.h — makes the mirrors prove that they really hold what they have acknowledged. Every
// ten minutes, a primary asks each mirror of a log about one random record and one random chunk of
// a document. Only somebody who has their bytes can compute the answer, because it depends on a
// nonce that is new each time.
//
// A mirror that gave a wrong answer is asked about the same record and chunk until it is right.
//
// Thread-safety: every method from any thread; Start and Stop by one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "node/chunks/blob_store.h"
#include "node/content/ledgers.h"
#include "node/engine/engine.h"
#include "node/service/mutex.h"
#include "node/service/workers.h"

namespace kembar {

// The primary's question. The mirror's answer is the same message with `proof` filled in.
struct SpotCheck {
  std::string nonce;
  uint64_t index = 0;  // the record that is asked for
  std::string chunk;   // the chunk's name, 32 bytes; empty: only the record is asked for
  std::string proof;   // SHA-256 of nonce, frame and chunk; "-": the sender cannot read them
};

class SpotChecks {
 public:
  // Hands a message to the link layer; must not block. It is dropped if the peer is not linked.
  using SendFn =
      std::function<void(const std::string& peer, const std::string& log, const SpotCheck&)>;
  // `engine`, `blobs` and `ledgers` must outlive this object.
  SpotChecks(SendFn send, Engine* engine, BlobStore* blobs, DocumentLedgers* ledgers)
      : send_(std::move(send)), engine_(engine), blobs_(blobs), ledgers_(ledgers) {}

  void Start();
  void Stop() { thread_.Stop(); }

  // Asks the mirrors that are due: new ones, and those that have not answered correctly. Every
  // tenth call asks the others, too.
  void Ask();
  // The links call this with a question or an answer.
  void Receive(const std::string& peer, const std::string& log, SpotCheck message);

  // Writes what is wrong with a mirror into PeerStatus::trouble, if that is empty.
  void AddTroubles(std::map<std::string, ReplicaStatus>* logs) const;

 private:
  using Mirror = std::pair<std::string, std::string>;  // the log's id and the mirror's name
  struct Asked {
    SpotCheck question;
    std::string proof;    // the right answer
    int unanswered = 0;   // questions since the last answer
    int pause = 0;        // how many more calls of Ask skip this mirror
    std::string trouble;  // what was wrong with the last answer; empty: nothing
  };

  void AskMirror(const std::string& log, const std::string& mirror, uint64_t held);
  bool MustHold(const std::string& log, const Digest& chunk) const;
  SpotCheck Choose(const std::string& log, const std::string& mirror, uint64_t held) const;
  Result<std::string> ProofOf(const std::string& log, const SpotCheck& question) const;
  void Judge(const std::string& peer, const std::string& log, const SpotCheck& answer);

  const SendFn send_;
  Engine* const engine_;
  BlobStore* const blobs_;
  DocumentLedgers* const ledgers_;

  mutable Mutex mutex_;
  std::map<Mirror, Asked> asked_ GUARDED_BY(mutex_);
  // Each log and peer has at most one question that waits for its answer here.
  std::set<Mirror> busy_ GUARDED_BY(mutex_);
  EventLoop thread_{"kembar-spot"};  // the last member, so that it stops first
};

}  // namespace kembar
