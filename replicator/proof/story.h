// SPDX-License-Identifier: Apache-2.0
// story.h — the history of each document of a package, by the records of a proof: which contents it
// has had, and what became of them. Points in time are record indices.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/proof/links.h"
#include "replicator/schema/document.h"

namespace kembar::proof {

// One content of a document. A file that is recorded again without a change stays one version.
struct FileVersion {
  enum class End : uint8_t {
    kNone,
    kReplaced,
    kDeleted,
    kWithheld,  // a record that names another package follows
  };
  Document document;  // as its first record has it, but `open` is that of its last one
  uint64_t index = 0;
  uint64_t last_index = 0;    // its last record
  uint64_t belongs_from = 0;  // 0: no record gives this content to the package
  Way way = Way::kOwn;        // how it first belonged
  std::string row;
  bool contradicted = false;  // a row that led to it states another size or hash
  End end = End::kNone;
  uint64_t end_index = 0;
};

struct FileStory {
  enum class State : uint8_t {
    kPresent,
    kDeleted,
    kDetached,  // the log still has the file, but it is no longer in this package
    kMissing,   // rows have named it, and the log never had it
    kWithheld,  // its newest record names another package
  };
  std::string item;
  std::vector<FileVersion> versions;  // the oldest first
  State state = State::kPresent;
  uint64_t state_index = 0;  // set for kDeleted and kDetached: since which record
  bool replaced = false;     // not all versions have the same content
  uint64_t withheld = 0;     // how many of its records are withheld
};

// The documents by their items. `entries` are as for FindLinks.
std::vector<FileStory> FileStories(std::string_view package, std::span<const RecordView> entries);

}  // namespace kembar::proof
