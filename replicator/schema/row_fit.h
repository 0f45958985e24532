// SPDX-License-Identifier: Apache-2.0
// row_fit.h — converts a row from one definition (shape) of its table to another.
//
// A column is known by its number. Where the numbers are not known, or belong to another table or
// database, it is known by its name. Nothing is guessed: a value that does not follow from the row
// and the two shapes is named as unknown (docs/internals/capture.md).
//
// Thread-safety: pure functions and values.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/database_items.h"
#include "replicator/schema/row.h"

namespace kembar::capture {

// Names of columns, collected over all fitted rows.
struct FitNotes {
  std::set<std::string> unknown;  // the fitted row may not have the value that the source had
  std::set<std::string> dropped;  // a value was left out, because the source has dropped it
};

class RowFit {
 public:
  // `missed`: the source may have changed rows in between, and the log does not have that.
  RowFit(const TableShape& from, const TableShape& to, bool missed = false);

  // An unknown column keeps its old text. If it has none, the fitted row lacks the column.
  Row Apply(const Row& row, FitNotes* notes) const;

  // The name that a column of the second shape has in the first. Nothing: it is not there.
  std::optional<std::string> SourceOf(const std::string& column) const;
  bool by_name() const { return by_name_; }
  // Whether each row stays as it is, and all its values are known.
  bool ChangesNothing() const;

 private:
  struct Wanted {
    std::string name;
    std::optional<std::string> source = {};  // its name in the row
    Value fill = {};                         // its value if it has no source
    bool known = true;
    bool required = false;
  };
  struct Spare {
    std::string name;
    bool dropped = false;
    Value usual = {};  // nothing is lost with this value
  };

  void MatchNumbers(const TableShape& from, const TableShape& to, bool missed);
  void MatchNames(const TableShape& from, const TableShape& to);

  const bool by_name_;
  std::vector<std::string> columns_;  // of a row in the first shape
  std::vector<Wanted> wanted_;
  std::vector<Spare> spare_;  // the columns that have no place in the second shape
};

// Whether a rewrite of the table in between may have given this column other values.
bool MayBeConverted(const ColumnIdentity& was, const ColumnIdentity& now);

// Whether the stream describes both shapes with the same columns. Unknown types count as equal.
bool LookAlike(const TableShape& a, const TableShape& b);

// Marks the columns of `known` that `now` shows as converted in their own type. No SQL differs
// after that, so nothing else would tell a reader that the rows have old values.
TableShape WithOutdated(TableShape known, const TableShape& now);

// The stream does not tell the numbers of columns. This takes them from two shapes of the same
// table, one before `streamed` and one after it. If they leave a doubt, the numbers stay unknown.
TableShape WithNumbers(TableShape streamed, const TableShape& before, const TableShape& after);

}  // namespace kembar::capture
