// SPDX-License-Identifier: Apache-2.0
// message.h — what nodes say to each other about one log. Plain structs; node/rpc turns them into
// kembar.v1 messages and back.
//
// Every message may be lost, delayed, repeated or reordered; every handler must tolerate that.
//
// An epoch history is sent only to or from a node that lacks the first record of the current epoch.
// A node that holds this record has the same history as the epoch's primary.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "replicator/base/digest.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record.h"

namespace kembar {

// Primary to mirror, when a link comes up, at every heartbeat interval, and as a probe. With an
// epoch that has not begun yet it asks for a promise, and the Position is the promise.
struct Heartbeat {
  uint64_t epoch = 0;
  std::string primary;
  std::string primary_address;
  std::string log_uuid;
  uint64_t seq = 0;  // counts heartbeats, and the answer repeats it; 0: asks for a promise
  uint64_t last_index = 0;
  uint64_t commit_index = 0;
  // "Do you hold the same records up to here?" The answer is Position::probe_match.
  uint64_t probe_index = 0;
  Digest probe_root{};
};

// Mirror to primary, in answer to a Heartbeat or to Entries that do not continue its log.
struct Position {
  uint64_t epoch = 0;           // the epoch that the mirror now follows
  uint64_t seq = 0;             // the seq of the Heartbeat that this answers; 0: it answers none
  uint64_t directory = 0;       // identity of the sender's data directory
  std::string log_uuid;         // empty: the mirror holds no record yet
  EpochHistory history;         // the mirror's epochs; not always sent, see the top of this file
  uint64_t received_index = 0;  // the last record that was received; it may not be durable yet
  uint64_t durable_index = 0;
  Digest durable_root{};
  uint64_t commit_index = 0;
  uint64_t probe_index = 0;
  bool probe_match = false;
  bool busy = false;  // the sender truncates its log, or waits for its turn; ask again later
  // The link has sent the last heartbeat ahead of records that it still had to send. So records
  // that are missing here are not lost. The primary's link sets this; it is not sent.
  bool overtook = false;
  std::string no_space = {};     // why the sender takes only what frees space; empty: it has space
  std::string no_contents = {};  // as DiskSpace::contents_refused
};

struct Entries {
  uint64_t epoch = 0;
  std::string primary;
  std::string log_uuid;
  SharedBatch batch;     // never null, never empty
  EpochHistory history;  // the primary's epochs; not always sent, see the top of this file
  uint64_t commit_index = 0;
  bool catch_up = false;  // read back from disk; links send these last. Not sent to the peer
  // The code that limits the memory for records puts a claim here, and counts them until the last
  // copy of the claim is destroyed. A mirror keeps the claim until they are durable. May be null.
  std::shared_ptr<void> claim;
  uint64_t frees_to = 0;  // a mirror without disk space takes the records up to this one
};

struct Ack {
  uint64_t epoch = 0;
  uint64_t directory = 0;  // identity of the sender's data directory
  uint64_t durable_index = 0;
  Digest durable_root{};
};

// A restarted primary to a mirror that holds more of its log: "send me these". The answer is
// Entries.
struct Fetch {
  uint64_t epoch = 0;  // the epoch that the mirror has promised
  uint64_t first_index = 0;
};

// A node refuses a message. The receiver acts on the reason, and shows the text.
struct Refusal {
  // kStopped: the mirror has no disk space for the records. No release sends it for anything else.
  enum class Why : uint8_t { kFenced = 1, kOtherLog = 2, kDiverged = 3, kStopped = 4 };
  Why why = Why::kFenced;
  uint64_t promised_epoch = 0;
  std::string promised_to;
  uint64_t index = 0;  // for kDiverged: the first index that differs, as far as known
  std::string text;
};

using Message = std::variant<Heartbeat, Position, Entries, Ack, Refusal, Fetch>;

// Lambdas, one for each alternative of a variant, as one visitor.
template <class... Ts>
struct Overloaded : Ts... {
  using Ts::operator()...;
};

}  // namespace kembar
