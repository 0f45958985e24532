// SPDX-License-Identifier: Apache-2.0
// story.h — the history of each item of a package, by the records of a proof: which contents it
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

// A row, or another item that is no document.
struct ItemStory {
  std::vector<RecordView> versions;  // the oldest first; never empty
  bool changed = false;              // it was deleted once, or its versions differ
};
// They are sorted by their items, and point where `entries` point.
std::vector<ItemStory> ItemStories(std::string_view package, std::span<const RecordView> entries);

// A version that has the content in question.
struct ContentMatch {
  std::string item;
  size_t version = 0, versions = 0;  // the first version has the number 1
  uint64_t belongs_from = 0;         // as in FileVersion
  bool changed = false;              // the item has not stayed the same, or not in the package
};
// The documents come first. Other items count too, because `append --file` makes a file a payload.
std::vector<ContentMatch> FindContent(std::span<const FileStory> documents,
                                      std::span<const ItemStory> items, const Digest& sha256);

}  // namespace kembar::proof
