// SPDX-License-Identifier: Apache-2.0
// events.h — what a Replica takes in and what it asks its owner to do. Plain structs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "replicator/core/enough.h"
#include "replicator/core/message.h"
#include "replicator/log/control.h"
#include "replicator/log/sight.h"
#include "replicator/log/store.h"

namespace kembar {

struct Now {
  int64_t mono_ms = 0;  // monotonic, for intervals
  int64_t wall_us = 0;  // wall clock, for records, people and HighestEpochNumber; it orders nothing
};

using Ticket = uint64_t;  // identifies a waiting client; chosen by the owner; 0: no client

// ---- Events ------------------------------------------------------------------------------------

struct AppendRequest {
  Ticket ticket = 0;
  std::string source;
  uint64_t position = 0;
  // The position that the source expects to be its last one in this log, so that no batch is
  // skipped. If it is not set, any position above the last one is accepted.
  std::optional<uint64_t> after_position;
  std::vector<Draft> drafts;  // one atomic batch, at least one, each validated by the owner
  Sight sight = Sight::kCommitted;  // it is answered when this index has reached it
  uint64_t epoch = 0;               // it is refused in any other epoch; 0: in none
};
// A caller with Sight::kLocal searches for the primary. The owner passes that on only if its disk
// has lost no writes.
struct CallerWaits {};
// The newest protocol that a peer spoke when it was last linked, also before a restart.
struct PeerProtocol {
  std::string peer;
  uint32_t protocol = 0;
};
struct Connected {
  std::string peer;
};
struct Disconnected {
  std::string peer;
};
struct Received {
  std::string peer;
  Message message;
  // The peer's latency is so high that it may be silent this much beyond
  // ReplicaOptions::silence_ms. Nothing: as before.
  std::optional<int64_t> late_ms = {};
};
// Bytes of the peer have arrived until `heard_ms`. But what it has said since `queued_ms`, or its
// answer to what was sent since then, may still be queued on the link. Both are like Now::mono_ms.
struct LinkBusy {
  std::string peer;
  int64_t queued_ms = -1, heard_ms = -1;
};
// The oldest Persist that was not yet reported is durable, or has failed.
struct Persisted {
  Status status;
};
// A ReadAndSend was carried out, or has failed.
struct ReadDone {
  std::string peer;
  uint64_t session = 0;
  Status status;
  uint64_t last_index = 0;
  size_t bytes = 0;
};
struct Tick {};
// Tells the replica whether there is disk space for more records of this log.
struct DiskSpace {
  std::string refused;                // why new records are refused; empty: there is disk space
  uint64_t spare_bytes = 0;           // what frees space may take this much; see SpareSpaceUsed
  bool catches_up = false;            // this node will free space as soon as it holds all records
  std::string contents_refused = {};  // why contents of documents are refused; empty: they are not
  bool operator==(const DiskSpace&) const = default;
};

// Orders of an operator. Each is answered by a Reply with the same ticket.

// Creates the log. This node must hold nothing of it.
struct CreateLog {
  Ticket ticket = 0;
  ControlState state;
};
// Asks for a promise to follow no epoch below this one, and in it only the candidate.
struct FenceRequest {
  Ticket ticket = 0;
  uint64_t epoch = 0;  // 0: promise nothing, only report what this node holds
  std::string candidate;
};
// Makes this node the primary of `epoch`, which it must have promised to itself.
struct PromoteRequest {
  Ticket ticket = 0;
  uint64_t epoch = 0;
  ControlState state;
};
// Stop taking appends until resumed, fenced, or `for_ms` later: the first step of a switchover.
// With `for_ms` 0 it resumes them, which no node refuses.
struct PauseAppends {
  Ticket ticket = 0;
  int64_t for_ms = 0;
};
// Changes mode, sync_mirrors, solo_after_ms or members: the primary begins its next epoch. When it
// is refused, nothing has changed.
struct ChangeConfig {
  Ticket ticket = 0;
  Config config;
  std::string actor;
  std::string reason;
};
// Records an operator's action in the log.
struct AppendNote {
  Ticket ticket = 0;
  std::string text;
};
// Ends an alarm in favour of the primary's log: what differs here goes to quarantine, and the node
// catches up. Only for a mirror that has an alarm and hears its primary.
struct RepairRequest {
  Ticket ticket = 0;
  std::string actor;
  std::string reason;
};

// This is not an Event: see Pump::Remove. The caller must have a copy of the log, and proves this
// with the Merkle root of all its records.
struct RemoveLog {
  Ticket ticket = 0;
  uint64_t records = 0;
  Digest root{};
};

using Event =
    std::variant<AppendRequest, Connected, Disconnected, Received, LinkBusy, Persisted, ReadDone,
                 Tick, DiskSpace, CreateLog, FenceRequest, PromoteRequest, PauseAppends,
                 ChangeConfig, AppendNote, RepairRequest, CallerWaits, PeerProtocol>;

// ---- Actions -----------------------------------------------------------------------------------

// Write this durably, then report Persisted. After a truncation, Replica::Reload comes before that.
struct Persist {
  LogWrite write;
};
struct Send {
  std::string peer;
  Message message;
};
// Read frames from first_index (no further than last_index, about bytes_max) and send them as
// Entries; then report ReadDone with the same session.
struct ReadAndSend {
  std::string peer;
  uint64_t session = 0;
  uint64_t first_index = 0;
  uint64_t last_index = 0;
  size_t bytes_max = 0;
  Entries header;  // its batch is null until the records have been read
};
struct FenceAnswer {
  uint64_t promised_epoch = 0;
  std::string promised_to;
  uint64_t commit_index = 0;
  Witness held;
};
struct Reply {
  Ticket ticket = 0;
  Status status;
  // append: the last index of the batch; 0 with `repeated`. create, promote, change: the first
  // record of the epoch. repair: the first removed record, or the last index + 1 if none was.
  uint64_t index = 0;
  uint64_t epoch = 0;
  // append: set if the position was already used. It is the request, which the caller compares with
  // the batch that the log holds at that position (FindBatch in items.h).
  std::shared_ptr<const AppendRequest> repeated;
  uint32_t sites = 0;        // for an append: how many sites hold it durably now
  bool uncommitted = false;  // for an append: the primary runs ahead
  uint64_t quarantined = 0;  // for a repair: how many records went to quarantine
  std::optional<FenceAnswer> fence;
};
using Action = std::variant<Persist, Send, ReadAndSend, Reply>;
using Actions = std::vector<Action>;

}  // namespace kembar
