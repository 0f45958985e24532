// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/deletion.h"

#include <algorithm>
#include <map>
#include <utility>

#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"

namespace kembar::restore {
namespace {

// The changes with one time: a transaction, or some that were appended together.
struct Instant {
  std::vector<ItemChange> deletions;
  std::set<TableName> deleted_from, written_to;  // documents have the empty name

  // Whether this is ordinary work: it deletes nothing, or writes to a table from which it deletes.
  // A trigger may write a note of a deletion into another table. That is no new work.
  bool IsWork() const {
    const auto replaces = [this](const TableName& table) { return deleted_from.contains(table); };
    return deletions.empty() || std::ranges::any_of(written_to, replaces);
  }
};
using Instants = std::map<int64_t, Instant, std::greater<>>;  // the newest first

// Finds the last deletion among the rows, or among the documents. Its anchor is the instant that
// deletes the package's own row, or else the newest that deletes anything. It takes all deletions
// from then on, and the earlier ones at most back to the last work or long pause.
Deletion LastRun(const Instants& instants, const std::string& own_row) {
  const auto has_own = [&own_row](const auto& instant) {
    return std::ranges::count(instant.second.deletions, own_row, &ItemChange::item) > 0;
  };
  const auto deletes = [](const auto& instant) { return !instant.second.deletions.empty(); };
  auto anchor = std::ranges::find_if(instants, has_own);
  Deletion run{.items = {}, .whole = anchor != instants.end(), .standing = true};
  if (!run.whole) anchor = std::ranges::find_if(instants, deletes);
  if (anchor == instants.end()) return run;
  const auto take = [&run](const Instant& instant) { run.items.append_range(instant.deletions); };
  for (auto at = instants.begin(); at != std::next(anchor); ++at) {
    take(at->second);
    if (at->second.IsWork() && !run.whole) run.standing = false;
  }
  // A program that deletes a package step by step empties each table before it goes on. So if the
  // last step still found rows in a table, what was deleted there earlier had another reason.
  const auto still_had_rows = [&](const TableName& table) {
    return run.whole && anchor->second.deleted_from.contains(table);
  };
  run.settled_us = anchor->first - kDeletionGapUs;
  for (auto at = std::next(anchor); at != instants.end() && at->first >= *run.settled_us; ++at) {
    if (at->second.IsWork() || std::ranges::any_of(at->second.deleted_from, still_had_rows)) {
      run.settled_us = at->first;
      break;
    }
    take(at->second);
    run.settled_us = at->first - kDeletionGapUs;
  }
  std::ranges::sort(run.items, {}, &ItemChange::index);
  return run;
}

// Rows and documents are recorded apart, so their order says nothing. Only their times do.
Deletion Joined(Deletion rows, Deletion documents) {
  if (documents.items.empty()) return rows;
  if (rows.items.empty()) return documents;
  const int64_t rows_end = rows.items.back().time_us;
  const int64_t documents_end = documents.items.back().time_us;
  if (rows.standing != documents.standing) {
    return rows.standing ? std::move(rows) : std::move(documents);
  }
  if (rows.items.front().time_us - documents_end > kDeletionGapUs) return rows;
  if (documents.items.front().time_us - rows_end > kDeletionGapUs && !rows.whole) return documents;
  rows.items.insert(rows.items.end(), documents.items.begin(), documents.items.end());
  std::ranges::sort(rows.items, {}, &ItemChange::index);
  return rows;
}

}  // namespace

std::optional<Deletion> LastDeletion(std::vector<ItemChange> changes, const std::string& own_row) {
  std::ranges::sort(changes, {}, &ItemChange::index);
  Instants rows, documents;
  std::set<std::string> living;
  for (const ItemChange& change : changes) {
    Instant& instant = (IsDocument(change.item) ? documents : rows)[change.time_us];
    (change.deleted ? instant.deleted_from : instant.written_to)
        .insert(ParseItem(change.item).table);
    if (change.deleted) {
      instant.deletions.push_back(change);
      living.erase(change.item);
    } else {
      living.insert(change.item);
    }
  }
  const Deletion of_rows = LastRun(rows, own_row);
  Deletion deletion = Joined(of_rows, LastRun(documents, ""));
  deletion.settled_us = of_rows.settled_us;
  if (deletion.items.empty()) return std::nullopt;
  if (living.empty()) deletion.whole = deletion.standing = true;
  return deletion;
}

std::string ShownItem(const std::string& item) {
  const ItemName name = ParseItem(item);
  if (name.kind == ItemKind::kRow) return name.table.Display() + " " + name.key;
  return DecodePath(name.key).value_or(name.key);
}

}  // namespace kembar::restore
