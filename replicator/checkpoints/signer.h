// SPDX-License-Identifier: Apache-2.0
// signer.h — one node's part in the signed checkpoints of one log
// (docs/internals/operating-rules.md).
//
// A primary signs what is committed, and offers the note to its mirrors. A mirror cosigns a note if
// it holds these records durably, and sends the note back. No node signs what does not extend its
// last signature. Messages may be lost, repeated and reordered.
//
// Use: call Poll after the log has changed, after any other method that is not const, and at the
// time that it asks for. Make state() and keys() durable before a message or a note leaves.
//
// Pure; not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/checkpoints/message.h"
#include "replicator/checkpoints/state.h"
#include "replicator/core/replica.h"
#include "replicator/health/evidence/signing.h"

namespace kembar {

// The present private keys of a node, and all public keys that it ever had.
struct SiteKeys {
  NoteSigner signing, cosigning;
  std::vector<NoteKey> all;
};

// A log as its node holds it now.
struct HeldLog {
  enum class Fit : uint8_t { kYes, kNo, kNotYet };

  std::string log;
  ReplicaStatus status;
  std::function<Result<Digest>(uint64_t size)> root_at;

  std::string OriginAt(uint64_t size) const;
  Result<Checkpoint> CheckpointAt(uint64_t size) const;
  // Whether the durable records begin with those of the checkpoint. kNotYet: there are too few.
  Result<Fit> Fits(const Checkpoint& checkpoint) const;
};

struct SignerWorld {
  std::string node;  // this node's name
  const SiteKeys* keys = nullptr;
  const std::set<std::string>* linked = nullptr;  // the linked peers that know checkpoints
  Now now;
  int64_t every_ms = 1'000;  // a primary signs at most once in this time
};

struct SignerEffects {
  std::vector<std::pair<std::string, CheckpointMessage>> sends;  // each with its peer
  std::vector<CheckpointNote> cosigned;  // new notes, or notes with a new signature, to be kept
  int64_t wake_ms = INT64_MAX;           // when Poll must be called at the latest
  Status fault;                          // why the log could not be read
};

class LogSigner {
 public:
  LogSigner() = default;
  LogSigner(SigningState state, std::vector<NoteKey> keys)
      : state_(std::move(state)), keys_(std::move(keys)) {}

  // `institution` is the one in the peer's certificate; empty without TLS.
  void Receive(const std::string& peer, const std::string& institution, CheckpointMessage message);
  // The link to this peer has begun or ended. False: that does not concern this log.
  bool LinkChanged(const std::string& peer);
  // All peers get this node's keys and its last note again.
  void Repeat() { peers_.clear(); }
  SignerEffects Poll(const HeldLog& held, const SignerWorld& world);

  // A person of this site has chosen the history that the node holds. That ends the alarms about
  // other histories. If the log lacks what this node has signed last, it signs again from here.
  void Settle(const HeldLog& held);
  // Settles, if one of the alarms has this key. False: none has.
  bool Acknowledge(const std::string& key, const HeldLog& held);

  const SigningState& state() const { return state_; }
  PrimariesSeen* primaries() { return &state_.primaries; }
  const std::vector<NoteKey>& keys() const { return keys_; }  // those that others have sent
  SigningFacts Facts() const;

 private:
  using Fit = HeldLog::Fit;
  struct Peer {
    bool greeted = false;   // it was sent all keys and the last note
    uint64_t cosigned = 0;  // the size of the largest note that it has cosigned
    int64_t offer_ms = 0;   // when it gets the last note again
    int64_t pause_ms = 0;
    int64_t owes_since_ms = -1;  // since when it holds records and cosigns nothing; -1: it does not
    bool overdue = false;
  };
  struct Letter {
    std::string peer, key_name;
    CheckpointMessage message;
  };
  struct Shown {
    std::string peer;
    CheckpointNote note;
  };
  // What one call of Poll works with.
  struct Turn {
    const HeldLog& held;
    const SignerWorld& world;
    Fit holds_last = Fit::kYes;  // whether the log holds what this node has signed last
    SignerEffects effects = {};
  };

  Fit HoldsLast(const HeldLog& held) const;
  Status Work(Turn* turn);
  void TakeKeys(const Letter& letter);
  Status Take(Shown shown, Turn* turn);
  Status TakeCosignature(const Shown& shown, Turn* turn);
  void KeepCosigned(const CheckpointNote& note, Turn* turn);
  Status Sign(Turn* turn);
  void Offer(Turn* turn);
  // False: the note must wait for more records.
  Result<bool> Cosign(const Shown& offer, Turn* turn);
  void NoteContradiction(const Shown& offer, const Turn& turn);
  void Send(const std::string& peer, std::optional<CheckpointNote> note, Turn* turn);
  std::vector<Alarm> HistoryAlarms() const;

  SigningState state_;
  std::vector<NoteKey> keys_;

  std::set<std::string> nodes_;  // the nodes of the log, at the last Poll
  std::map<std::string, Peer> peers_;
  std::vector<Letter> received_;  // what Poll has not seen yet
  // Notes of the primary that wait for records: the oldest one and the newest one. So a mirror
  // that is always behind still cosigns.
  std::vector<Shown> offers_;
  std::optional<int64_t> signed_ms_;
  bool lacks_last_ = false;  // the log has other records than this node has signed
};

}  // namespace kembar
