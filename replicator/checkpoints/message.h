// SPDX-License-Identifier: Apache-2.0
// message.h — what two nodes tell each other about the checkpoints of a log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replicator/log/checkpoint.h"

namespace kembar {

// A node keeps at most so many public keys of one other site, and a message has no more.
inline constexpr size_t kSiteKeysMax = 512;
inline constexpr size_t kSentNoteBytesMax = size_t{64} << 10;
inline constexpr size_t kHandedBytesMax = size_t{512} << 10;

struct CheckpointMessage {
  std::optional<CheckpointNote> note = {};
  std::vector<NoteKey> keys = {};  // public keys of the sender itself
  // These two are for a handover of old notes (handover.h).
  uint64_t wants_from = 0;
  std::string handed = {};
  bool operator==(const CheckpointMessage&) const = default;
};

}  // namespace kembar
