// SPDX-License-Identifier: Apache-2.0
// verify.h — checks a proof with public keys alone (docs/auditor/proof.md).
//
// The last checkpoint fixes the tree. Each record is in that tree, and each other checkpoint is a
// beginning of it. So a record was held when the first checkpoint that covers it was signed.
//
// Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/log/checkpoint.h"
#include "replicator/log/erasure_orders.h"
#include "replicator/log/record.h"
#include "replicator/proof/proof_file.h"

namespace kembar::proof {

// The time by which two institutions had both cosigned: the later time of the earliest such pair.
// Nothing: there is no such pair. Two keys of one site or of one institution are no pair. If
// neither key names an institution, two sites are.
std::optional<int64_t> TimeOfTwo(std::span<const GoodSignature> signatures);

struct HeldCheckpoint : VerifiedCheckpoint {
  int64_t held_us = 0;  // TimeOfTwo
};

struct Verified {
  std::shared_ptr<const ProofFile> file;
  NoteKey maker;
  CheckpointOrigin origin;                  // that of the last checkpoint
  std::vector<HeldCheckpoint> checkpoints;  // at least one, the smallest first
  // The records, and entries for the withheld ones (links.h), by index. They point into `file`.
  std::vector<RecordView> entries;
  struct Erasure {
    ErasureEntry entry;
    bool proven = false;  // the keys show that all its sites have signed, and two institutions
  };
  // The orders among these records by which a site may have deleted contents.
  std::vector<Erasure> erasures;

  // The order that erases the content of this put; null: there is none.
  const Erasure* ErasureOf(uint64_t put) const;

  // Since when two institutions have held this record. `index` is that of an entry.
  int64_t HeldUs(uint64_t index) const;
  // When the primary appended this record; 0: it is withheld, or not in the proof.
  int64_t AppendedUs(uint64_t index) const;
  // The records whose time the primary's clock leaves in doubt: it was set back before them, or it
  // was more than a minute ahead of the two institutions that signed them.
  std::vector<uint64_t> ClockJumps() const;
};

// Takes any bytes. An error says why they prove nothing.
Result<Verified> Verify(std::string_view bytes, std::span<const NoteKey> keys);
// The same without the maker's signature.
Result<Verified> VerifyContent(ProofFile file, std::span<const NoteKey> keys);

}  // namespace kembar::proof
