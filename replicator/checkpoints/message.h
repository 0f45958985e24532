// SPDX-License-Identifier: Apache-2.0
// message.h — what two nodes tell each other about the checkpoints of a log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "replicator/log/checkpoint.h"

namespace kembar {

inline constexpr uint32_t kCheckpointsProtocol = 3;
// A node keeps at most so many public keys of one other site, and a message has no more.
inline constexpr size_t kSiteKeysMax = 512;
inline constexpr size_t kSentNoteBytesMax = size_t{64} << 10;

struct CheckpointMessage {
  std::optional<CheckpointNote> note = {};
  std::vector<NoteKey> keys = {};  // public keys of the sender itself
  bool operator==(const CheckpointMessage&) const = default;
};

}  // namespace kembar
