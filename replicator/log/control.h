// SPDX-License-Identifier: Apache-2.0
// control.h — what the first record of an epoch says about a log: which node is its primary, which
// nodes are its members, and how many mirrors an acknowledgement needs. This holds for the whole
// epoch. Every change begins a new epoch.
//
// The payload is text of `key=value` lines, so that an auditor can read it in `log read`. A node
// does not act on keys that it does not know, and a primary repeats them in each new epoch.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record.h"

namespace kembar {

enum class Mode : uint8_t { kMaxProtection, kMaxAvailability, kMaxPerformance };
std::string_view ModeName(Mode mode);  // "max-protection" …
std::optional<Mode> ModeFromName(std::string_view name);

struct Member {
  std::string name;
  std::string address;  // HOST:PORT where tools and clients reach it; may be empty
  // The data directory (DirectoryOf) that counts. A node with another one, such as a new disk,
  // copies the log but does not count until an epoch names it. 0: none has been named yet.
  uint64_t directory = 0;
  bool operator==(const Member&) const = default;
};

// Null when nobody has this name.
template <class Node>
const Node* FindNode(const std::vector<Node>& nodes, std::string_view name) {
  const auto it = std::ranges::find(nodes, name, &Node::name);
  return it == nodes.end() ? nullptr : &*it;
}

struct Config {
  std::vector<Member> members;   // the primary and the mirrors that count
  std::vector<Member> left_out;  // they copy the log, and become members when they are in sync
  uint32_t sync_mirrors = 1;     // how many mirrors an acknowledgement should wait for
  Mode mode = Mode::kMaxProtection;
  uint32_t solo_after_ms = 30'000;  // max-availability: how long without a mirror before solo

  std::vector<Member> Nodes() const;  // the members, then the left-out nodes
  bool HasMember(std::string_view name) const { return FindNode(members, name) != nullptr; }
  const Member* Find(std::string_view name) const;  // searches Nodes(); null if absent
  // How many mirrors must hold a record before it is acknowledged.
  uint32_t RequiredMirrors() const;
  // How many mirrors protect the log. Unlike RequiredMirrors, it is not 0 in max-performance.
  uint32_t MirrorsOfQuorum() const;
  bool operator==(const Config&) const = default;
};
// How long a text of a control record may be, and how many nodes it may name.
inline constexpr size_t kControlTextBytesMax = size_t{64} << 10;
inline constexpr size_t kMembersMax = 64;
// These check input from outside. A name of a node has no spaces and no control characters.
Status ValidateNodeName(std::string_view name);
// Checks that there is a member, and that no name occurs twice.
Status ValidateConfig(const Config& config);

struct ControlState {
  std::string log_uuid;  // chosen when the log is created, so that a recreated log is recognised
  std::string primary;
  Config config;
  bool lossy = false;  // the operator accepted that acknowledged records might be missing here
  // What `actor` has vouched for, because the nodes could not prove it: that silent nodes did not
  // continue alone. Empty: no assurance was needed. Its key in the payload is `word`.
  std::string assurance;
  std::string reason;        // why this was decided, in the operator's or the program's words
  std::string actor;         // who decided it: operator and host, or "automatic"
  std::string approved_by;   // the second person who agreed to a loss; empty: nobody did
  std::string known;         // what was known about the other nodes at that time
  std::string unknown = {};  // the lines whose keys a later version has written, as they are
  // The operator's own signature of a change of the primary (proto/wire/signed_order.h).
  std::optional<std::string> order = {};
  bool operator==(const ControlState&) const = default;
};

// Checks the Config and the lengths of the texts.
Status ValidateControl(const ControlState& state);
// The entry in the log's history for the epoch that begins with this state.
EpochEntry EntryOf(uint64_t epoch, uint64_t first_index, const ControlState& state);

std::string EncodeControl(const ControlState& state);
Result<ControlState> DecodeControl(std::string_view text);

// Whether a record may follow one with this epoch and time. A mirror refuses each record that a
// primary would refuse as a draft.
bool MayFollow(const RecordView& record, uint64_t epoch, int64_t time_us);

}  // namespace kembar
