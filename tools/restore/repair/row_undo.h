// SPDX-License-Identifier: Apache-2.0
// row_undo.h — decides what an undo does with one key of one table.
//
// It is given each transaction that wrote the key, the oldest first. The result is the same as if
// the chosen ones were undone one by one, the newest first:
// - A value goes back only through changes after which no other transaction has changed it. That
//   holds even if the other one has since set it to the same value again.
// - A deleted row comes back only if nobody has used its key since. If a chosen transaction has
//   filled that key, the two count as one update.
// - No row is deleted.
//
// A null row does not exist. A column that a row lacks has an unknown value.
//
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/row.h"

namespace kembar::restore {

struct RowChoice {
  enum class Kind : uint8_t {
    kNothing,
    kUpdate,
    kInsert,
    kDeletedLater,  // it stays away
    // Only a restore has the others.
    kUnchanged,
    kDiffers,  // `write` is the wanted row, and `staying` are the columns that differ
    kGone,     // the database has a row that was deleted at the recovery point
  };
  Kind kind = Kind::kNothing;
  capture::Row write = {};                // the changed values, or the whole row
  std::vector<std::string> staying = {};  // columns that keep a later value
  std::string unknown = {};              // a column of which it is not known whether it has changed
  std::set<uint64_t> overtaken_by = {};  // the changes that first wrote the staying values
  // The first deleted row that stays away because another row has taken its key. All other fields
  // are about that other row.
  capture::Row displaced = {};
  bool is_final = false;  // there is nothing to write, and a later plan need not look again
  // With kDiffers and kGone, what the log knows of the database's row.
  std::string item = {};                  // the log's name for the wanted row
  bool is_older = false;                  // see earlier_state.h
  bool is_another_row = false;            // the wanted one was deleted
  std::optional<std::string> taker = {};  // another package has it
};

class RowUndo {
 public:
  // A transaction that is to be undone. Only columns that both rows have count as changed.
  void TakeChosen(const capture::Row* before, const capture::Row* after);
  // `change` is the number of that transaction; 0: it has none.
  void TakeOther(const capture::Row* after, uint64_t change = 0);
  bool was_deleted() const { return was_deleted_; }      // by a chosen transaction
  bool is_waiting() const { return !deleted_.empty(); }  // and nothing has filled its key since
  // `now` is the database's row. It needs the changed columns, or all after a chosen deletion.
  RowChoice Choose(const capture::Row* now) const;

 private:
  struct ChangedValue {
    std::string column;
    capture::Value first;       // before all chosen transactions
    capture::Value earlier;     // before the last unbroken run of them
    capture::Value wrong;       // after that run
    bool overtaken = false;     // by another transaction
    uint64_t overtaken_by = 0;  // the first such change
  };

  void TakeUpdate(const capture::Row& before, const capture::Row& after);
  RowChoice ChooseAfterAll(const capture::Row* now) const;
  capture::Row DeletedRow() const;
  bool IsDeletedRow(const capture::Row& row) const;

  std::vector<ChangedValue> values_;
  std::string deleted_;    // the payload that waits to come back; it needs less memory than a Row
  std::string displaced_;  // a payload, too
  std::string unknown_;
  bool was_deleted_ = false;
};

// The same for the equal rows of a table without a key, which the log numbers from 1. Each equal
// row that is added after a chosen deletion counts as one that is back.
class EqualRowsUndo {
 public:
  void TakeChosenDeletion(uint64_t number);
  void TakeOtherDeletion(uint64_t number);
  // The table has at least so many. Returns how many of them are back by that.
  uint64_t TakePresent(uint64_t count);
  // How many must be added if the database has so many.
  uint64_t Missing(uint64_t now) const;

 private:
  uint64_t count_ = UINT64_MAX, waiting_ = 0;
};

std::string PayloadOf(const capture::Row& row);
// The row after an update that writes these values.
capture::Row WithValues(capture::Row row, const capture::Row& values);
capture::Row OnlyColumns(const capture::Row& row,
                         const std::function<bool(const std::string&)>& is_kept);

}  // namespace kembar::restore
