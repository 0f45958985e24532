// SPDX-License-Identifier: Apache-2.0
// checkpoint.h — the text that the sites of a log sign: how many records it has, and their Merkle
// root (c2sp.org/tlog-checkpoint). docs/internals/operating-rules.md says who signs what.
//
// Pure functions and values.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/note.h"

namespace kembar {

// Names one history. An accepted loss may replace records that were signed, so it begins another.
struct CheckpointOrigin {
  std::string log;
  std::string log_uuid;
  uint64_t loss_epoch = 0;  // the last epoch that began with an accepted loss; 0: none did
  bool operator==(const CheckpointOrigin&) const = default;
};
// "kembar/LOG/UUID", and after an accepted loss "kembar/LOG/UUID/after-loss/EPOCH".
std::string FormatOrigin(const CheckpointOrigin& origin);
std::optional<CheckpointOrigin> ParseOrigin(std::string_view line);

struct Checkpoint {
  std::string origin;
  uint64_t size = 0;  // it covers the records 1 to `size`
  Digest root{};
  bool operator==(const Checkpoint&) const = default;
};
// The text of a note: three lines. Kembar writes no extension lines, and accepts none.
std::string FormatCheckpoint(const Checkpoint& checkpoint);
Result<Checkpoint> ParseCheckpoint(std::string_view text);

struct CheckpointNote {
  Checkpoint checkpoint;
  SignedNote note;
  bool operator==(const CheckpointNote&) const = default;
};
// Reads a whole note. It checks no signature.
Result<CheckpointNote> ParseCheckpointNote(std::string_view text);

struct VerifiedCheckpoint {
  Checkpoint checkpoint;
  std::vector<GoodSignature> signatures;  // at least one
};
// ParseCheckpointNote and VerifyNote together.
Result<VerifiedCheckpoint> VerifyCheckpoint(std::string_view text, std::span<const NoteKey> keys);

// What a node keeps of a log for auditors. An export and an archive carry it as a text.
struct KeptCheckpoints {
  std::vector<NoteKey> keys;
  std::vector<CheckpointNote> notes;
};
// One line for each key, and then the notes, each after an empty line.
std::string FormatKeptCheckpoints(const KeptCheckpoints& kept);
// Also reads several such texts that follow each other. It checks no signature.
Result<KeptCheckpoints> ParseKeptCheckpoints(std::string_view text);

}  // namespace kembar
