// SPDX-License-Identifier: Apache-2.0
// row_undo.h — decides what an undo does with one key of one table.
//
// It is told each transaction that wrote the key, the oldest first. The result is the same as if
// the chosen ones were undone one by one, the newest first:
// - A value goes back only through changes after which no other transaction has changed it. That
//   holds even if the other one has since set it to the same value again.
// - A deleted row comes back only if nobody has used its key since.
// - No row is deleted.
//
// A null row does not exist. A column that a row lacks has an unknown value.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/schema/row.h"

namespace kembar::changes {

struct RowChoice {
  enum class Kind : uint8_t {
    kNothing,
    kUpdate,
    kInsert,
    kDeletedLater,  // it stays away
    kKeyTaken,      // it cannot come back, because another row has its key
  };
  Kind kind = Kind::kNothing;
  capture::Row write = {};                // the changed values, or the whole row
  std::vector<std::string> staying = {};  // columns that keep a later value
  std::string unknown = {};  // a column of which it is not known whether it has changed
};

class RowUndo {
 public:
  // A transaction that is to be undone. Only columns that both rows have count as changed.
  void TakeChosen(const capture::Row* before, const capture::Row* after);
  void TakeOther(const capture::Row* after);
  // `now` is the database's row. It needs the changed columns, or all after a chosen deletion.
  RowChoice Choose(const capture::Row* now) const;

 private:
  struct ChangedValue {
    std::string column;
    capture::Value first;    // before all chosen transactions
    capture::Value earlier;  // before the last unbroken run of them
    capture::Value wrong;    // after that run
    bool overtaken = false;  // by another transaction
  };

  RowChoice ChooseAfterAll(const capture::Row* now) const;
  capture::Row DeletedRow() const;
  bool IsDeletedRow(const capture::Row& row) const;

  std::vector<ChangedValue> values_;
  std::string deleted_;  // the payload that waits to come back; it needs less memory than a Row
  std::string unknown_;
  bool was_deleted_ = false, taken_ = false;
};

std::string PayloadOf(const capture::Row& row);

}  // namespace kembar::changes
