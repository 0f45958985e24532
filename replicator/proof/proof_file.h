// SPDX-License-Identifier: Apache-2.0
// proof_file.h — the text of a proof (docs/internals/formats.md, "A proof"). The file is this text
// as a signed note. Each value has exactly one text, and the parser accepts no other.
//
// Pure functions and values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/log/tree_proof.h"

namespace kembar::proof {

inline constexpr size_t kProofBytesMax = size_t{512} << 20;
inline constexpr std::string_view kProofStart = "kembar-proof/";

// A note or a frame, with the hashes that tie it to the last checkpoint.
struct BytesWithPath {
  std::string bytes;
  merkle::Path path;
  bool operator==(const BytesWithPath&) const = default;
};

struct ProofFile {
  std::string package;
  uint64_t made_s = 0;              // seconds since 1970 UTC
  uint64_t unsigned_records = 0;    // the package's records after the last checkpoint
  uint64_t unreadable_records = 0;  // records that the maker has lost, and whose items are unknown
  std::vector<BytesWithPath> checkpoints;    // the smallest first
  std::vector<BytesWithPath> records;        // the oldest first
  std::map<uint64_t, std::string> withheld;  // see Gathered
  bool operator==(const ProofFile&) const = default;
};

std::string FormatProof(const ProofFile& file);
// Takes any bytes, and checks only the form. kInvalid says what is wrong.
Result<ProofFile> ParseProof(std::string_view text);

}  // namespace kembar::proof
