// SPDX-License-Identifier: Apache-2.0
// state.h — what a node must remember about the signatures and the primaries of one log, and its
// bytes on the disk (docs/internals/formats.md).
//
// Pure functions and values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/log/checkpoint.h"

namespace kembar {

// Two notes of one origin that cannot both be true.
struct Contradiction {
  std::string primary;  // the node that has shown the second one
  CheckpointNote first, second;
  int64_t found_us = 0;
  bool acknowledged = false;
  bool operator==(const Contradiction&) const = default;
};

// An order that was given at this node: `primary` is to be the primary of `epoch`.
struct PrimaryOrder {
  uint64_t epoch = 0;
  std::string primary;
  std::string institution;  // of the caller
  bool operator==(const PrimaryOrder&) const = default;
};

struct PrimaryChange {
  uint64_t epoch = 0;
  std::string primary;
  int64_t found_us = 0;
  bool operator==(const PrimaryChange&) const = default;
};

struct PrimariesSeen {
  uint64_t epoch = 0;   // the epochs up to this one were judged; 0: the log was not seen yet
  std::string primary;  // the primary of the last one that was judged; empty: none was
  std::vector<PrimaryOrder> orders;
  std::vector<PrimaryChange> unordered;  // an acknowledgement removes one
  bool operator==(const PrimariesSeen&) const = default;
};

struct SigningState {
  std::string log_uuid;
  std::optional<CheckpointNote> last;      // what this node has signed or cosigned last
  uint64_t last_epoch = 0;                 // the epoch of the last record that it covers
  std::optional<CheckpointNote> cosigned;  // the newest note that a mirror has cosigned
  std::vector<Contradiction> evidence;
  PrimariesSeen primaries;
  bool operator==(const SigningState&) const = default;
};

std::string EncodeSigningState(const SigningState& state);
// kCorrupt: EncodeSigningState has not written these bytes.
Result<SigningState> DecodeSigningState(std::string_view bytes);

}  // namespace kembar
