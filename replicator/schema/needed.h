// SPDX-License-Identifier: Apache-2.0
// needed.h — the state of a package, and of a document that it needs (docs/reference/mapping.md).
// The enums have the order of those in tender.proto.
//
// Thread-safety: values.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/base/digest.h"

namespace kembar {

enum class PackageState : uint8_t {
  kComplete,    // all that it needs is whole here and at enough other sites
  kIncomplete,  // a document that it needs is missing, is not whole here, or differs from its row
  kAtRisk,      // not known to be whole at other sites, or not yet checked here
  kUnproven,    // it would be complete, but nothing shows that its files are all there
  kArriving,    // it lacks nothing but files that are on their way; see InventoryScope
  kDeleted,     // see PackageInfo::deleted
};

// How the mapping tells which documents a package needs.
enum class Assignment : uint8_t {
  kNotNeeded,  // the package has no captured rows, or no documents are captured
  kNone,       // the mapping has no rule for documents
  kByPath,     // only paths assign documents, so a missing file is not noticed
  kByRows,     // rows name their documents
};

enum class Flaw : uint8_t {
  kNone,
  kUnchecked,    // the agent has not computed the kind of hash that the application states
  kNoRow,        // a row holds a number that the table of files does not have
  kNoFile,       // a row names a file that the log does not have
  kNotWhole,     // this node lacks a part of the content
  kSizeDiffers,  // the application states another size
  kHashDiffers,  // the application states another hash
  kErased,       // the sites have agreed to delete the content. Only seen as of a past time
  kEmptied,      // the file had a content and is empty now, while its row states no size
};
// Whether a package with such a document is incomplete.
constexpr bool IsLack(Flaw flaw) { return flaw > Flaw::kUnchecked; }
// Whether the file is there, but is not the one that its row means.
constexpr bool IsOtherContent(Flaw flaw) {
  return flaw == Flaw::kSizeDiffers || flaw == Flaw::kHashDiffers || flaw == Flaw::kEmptied;
}

struct NeededDocument {
  Flaw flaw = Flaw::kNone;
  std::string item = {};       // "document/PATH"; empty if no row names a path
  std::string row = {};        // the item of the package's row that leads to it; empty: its own
  std::string table = {};      // the table of files, "public.content"; empty: no number leads to it
  std::string number = {};     // the number in that table
  uint64_t index = 0;          // its record; 0: the log does not have it
  int64_t received_us = 0;     // when the log first got this content under this path
  uint64_t size = 0;           // bytes
  Digest sha256{};             // of the whole file
  uint64_t stated_size = 0;    // set for kSizeDiffers: what the application states
  std::string algorithm = {};  // of the hash that the application states; empty: it states none
  // Its row is newer than the recovery point of the files, so the flaw is no lack yet.
  bool arriving = false;
  std::string name = {};  // what the application calls the file; empty: the mapping does not say
  std::string erasure_id = {};  // set for kErased: the id of the order

  bool lacks() const { return IsLack(flaw) && !arriving; }
};

}  // namespace kembar
