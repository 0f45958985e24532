// SPDX-License-Identifier: Apache-2.0
// row_fitter.h — fits old rows to the tables that the database in use has today, without guessing.
// What capture::RowFit calls unknown at one migration stays unknown, until a person gives a value.
//
// Thread-safety: none. RowFitter uses its connection inside the caller's transaction.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/schema/row_fit.h"
#include "tools/restore/repair/lineage.h"
#include "tools/restore/rows/float_text.h"

namespace kembar::restore {

// Expressions in SQL over the columns of the old row, by SCHEMA.TABLE.COLUMN of today.
using GivenValues = std::map<std::string, std::string>;

class MigrationPath;
struct FittedRow {
  const MigrationPath* path = nullptr;  // null: the table is gone
  capture::Row logged = {};
  capture::Row row = {};  // only the known values, under today's names
  // Today's columns: those that need a value from a person, and those that have got one.
  std::set<std::string> unknown = {}, given = {};
  std::set<std::string> lost = {};  // former columns whose values have no place today
};

// The migrations from one definition of a table to today's. Pure.
class MigrationPath {
 public:
  // `evolution` must not be empty.
  explicit MigrationPath(TableEvolution evolution);

  FittedRow Apply(capture::Row logged) const;

  const TableEvolution& evolution() const { return evolution_; }
  const capture::TableShape& first() const { return evolution_.front().shape; }
  // Its key is the one by which the old rows are found: today's if they have these columns, or else
  // their former one, or none.
  const capture::TableShape& today() const { return today_; }
  // Whether the same columns were its key all the time.
  bool keeps_key() const { return keeps_key_; }
  // Whether the columns of a step were matched only by their names.
  bool by_name() const { return by_name_; }
  // Today's name of a column of the first shape. Null: it is gone.
  const std::string* NameToday(const std::string& column) const;
  // The reverse. Null: the column is newer.
  const std::string* FirstName(const std::string& column) const;
  // Whether that column is certainly dropped, and no other has taken its name.
  bool IsDropped(const std::string& column) const { return dropped_.contains(column); }

 private:
  struct Step {
    capture::RowFit fit;
    std::vector<std::string> columns;  // afterwards
  };

  TableEvolution evolution_;
  capture::TableShape today_;
  std::vector<Step> steps_;  // those that change something
  std::map<std::string, std::string> names_, first_names_;
  std::set<std::string> dropped_;
  bool keeps_key_ = true, by_name_ = false;
};

// What a person must hear about the fitting.
struct Misfit {
  enum class Kind : uint8_t {
    kNoTable,   // the rows stay away
    kNoColumn,  // the value stays away
    kFilled,    // the column is newer than the row, which gets what the migration gave all rows
    kKept,      // the old value does not fit, so the row that exists keeps its present one
    kByName,
  };
  Kind kind;
  std::string name;                  // of the table or the column
  std::string in_todays_table = {};  // of kNoColumn, whose `name` has the table's former name
  auto operator<=>(const Misfit&) const = default;
};
struct MisfitRows {
  uint64_t rows = 0;
  uint64_t as_of = 0;  // a record at which the log has such a row as it was
};

// Collects the misfits, and the values that a person must give, so that one question has them all.
class FitAccount {
 public:
  // The log has each row at the record `as_of`.
  void Note(const Misfit& misfit, uint64_t as_of);
  void NoteLost(const MigrationPath& path, const std::string& column, uint64_t as_of);
  // Of a row that differs from the database's, and of one that is written as a whole.
  void NoteOldValues(const FittedRow& row, uint64_t as_of);
  void NoteWhole(const FittedRow& row, uint64_t as_of);
  bool needs_values() const { return !needed_.empty(); }
  // The question, as an error. It offers the old values. OK: no value is needed.
  Status Ask(postgres::Connection* connection) const;
  const std::map<Misfit, MisfitRows>& misfits() const { return misfits_; }

 private:
  std::map<Misfit, MisfitRows> misfits_;
  // By SCHEMA.TABLE.COLUMN, its name in the old rows, if they have a common one.
  std::map<std::string, std::optional<std::string>> needed_;
  uint64_t needed_as_of_ = UINT64_MAX;
};

class RowFitter {
 public:
  // Takes the boundary and the mapping from `captured`, and the tables from the database.
  // kNotFound: a value is given for a column that the database lacks.
  static Result<std::unique_ptr<RowFitter>> Open(history::LogReader* log,
                                                 postgres::Connection* connection,
                                                 const history::CapturedDatabase& captured,
                                                 GivenValues given);
  // Each of these tables also takes the rows of one that was renamed to free its name, if that is
  // equal or has been dropped since. Call it before the first row is fitted.
  void KnowByName(std::set<TableName> named) { named_ = std::move(named); }

  const history::CapturedDatabase& present() const { return present_; }
  Lineage& lineage() { return *lineage_; }

  // Null: the table is gone.
  const MigrationPath* PathFrom(const capture::TableRecord& record);
  // The row stayed as it is up to the record `until`.
  Result<FittedRow> Fit(const history::Version& version, uint64_t until);
  // For a row that is inserted: a NULL that today's table refuses needs a value too.
  Status Complete(FittedRow* row);

 private:
  std::optional<MigrationPath> Follow(const TableStage& first) const;
  Status TakeGiven(FittedRow* row);
  Result<capture::Value> Evaluate(const FittedRow& row, const std::string& column,
                                  const GivenValues::value_type& given);
  // The category of a type in pg_type. Nothing: this server has no such type.
  Result<capture::Value> CategoryOf(const std::string& type);

  postgres::Connection* connection_ = nullptr;
  history::CapturedDatabase present_;
  std::optional<Lineage> lineage_;
  std::optional<FloatText> floats_;
  GivenValues given_;
  std::set<TableName> named_;
  std::map<uint64_t, std::optional<MigrationPath>> paths_;  // by a table's record
  // For rows that no record describes, by their columns.
  std::map<std::pair<TableName, std::vector<std::string>>, std::optional<MigrationPath>>
      bare_paths_;
  std::map<std::string, capture::Value> categories_;
};

// Says how to look at the rows in their old shape.
Msg HowToSeeOldRows(uint64_t as_of);

}  // namespace kembar::restore
