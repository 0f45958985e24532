// SPDX-License-Identifier: Apache-2.0
// deletion.h — tells from the history of a package what was deleted together, and whether the
// package has gone on since (page 10 of the guide).
//
// An application deletes a package in one transaction or in many, and its files before or after.
// It also deletes single rows in its daily work. Only the order and the times of the records can
// tell these apart.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace kembar::restore {

// Deletions that are further apart than this do not belong together.
inline constexpr int64_t kDeletionGapUs = int64_t{10} * 60 * 1'000'000;

// A record of a row or of a document. The records of one transaction have the same time.
struct ItemChange {
  std::string item;
  uint64_t index = 0;
  int64_t time_us = 0;
  bool deleted = false;
  bool unseen = false;  // the agent has only found the row missing when it read the table again
};

struct Deletion {
  std::vector<ItemChange> items;  // the oldest first; never empty
  bool whole = false;             // the package's own row is among them, or nothing is left
  // Nothing has taken their place. Otherwise the deletion was probably a part of the daily work.
  bool standing = false;
  // No deletion of a row before this time could belong to it. Nothing: there may be no such time.
  std::optional<int64_t> settled_us = {};
};

// `changes` has every record that wrote an item of the package, and the deletions of the items that
// are still deleted. An item that has moved to another package is not deleted. `own_row` is the
// item of the package's own row; it may be empty. Returns nothing if nothing is deleted.
std::optional<Deletion> LastDeletion(std::vector<ItemChange> changes, const std::string& own_row);

// Items that were deleted together, and the command that brings them back.
struct DeletedItems {
  int64_t time_us = 0;
  uint64_t as_of = 0;  // the last record at which all of them were there
  std::vector<std::string> items;
  std::string command;
};
// What a package has lost last, of its own items and of those that it needs.
struct PackageDeletion : DeletedItems {
  bool whole = false, standing = false;  // as in Deletion
  std::vector<DeletedItems> unseen;  // other deletions that are ItemChange::unseen, newest first
  std::set<uint64_t> row_records = {};  // those that have deleted its own rows
};

// The name of a row or a document for people.
std::string ShownItem(const std::string& item);

}  // namespace kembar::restore
