// SPDX-License-Identifier: Apache-2.0
// old_rows.h — fits the rows of a repair to the tables that the database has today.
//
// capture::RowFit carries a row from each stage of its table to the next. Where a column was
// converted, the table's other rows show whether that was a plain cast (docs/more/restore.md,
// "After an upgrade of SPSE").
//
// Thread-safety: none. It uses the connection inside the caller's transaction.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "replicator/schema/row_fit.h"
#include "tools/restore/repair/lineage.h"

namespace kembar::restore {

// Expressions in SQL over the columns of the old row, by SCHEMA.TABLE.COLUMN of today.
using GivenValues = std::map<std::string, std::string>;

// What a person must hear about the fitting.
struct Misfit {
  enum class Kind : uint8_t {
    kNoTable,   // the rows stay away
    kNoColumn,  // the value stays away
    kFilled,    // the log has no value, so the row gets the usual one
    kKept,      // the old value does not fit, so the row that exists keeps its present one
    kCast,      // the value was converted as those of other rows were
    kByName,
  };
  Kind kind;
  std::string name;  // of the table or the column
  auto operator<=>(const Misfit&) const = default;
};

struct OldRow {
  // Today's table; null: it is gone. If the row lacks its key, this has the former key, or none.
  const capture::TableShape* table = nullptr;
  capture::Row row;                           // the values that are known, in the table's order
  capture::Row fills;                         // values of other columns, for a row that is inserted
  std::set<std::string> unknown;              // these columns need a value from a person
  std::map<std::string, std::string> former;  // the names of those in the old row, if it has them
  std::set<Misfit> misfits;
  uint64_t stage = 0;  // the record that describes the row as the log has it
};

class OldRowFitter {
 public:
  // All arguments must outlive it. A table of `named` also takes the rows of a table that was
  // renamed to free its name, if that is equal or has been dropped since.
  OldRowFitter(postgres::Connection* connection, history::LogReader* log, const Lineage& lineage,
               const TableShapes& present, const GivenValues& given,
               const std::set<TableName>& named, bool overwrite)
      : connection_(connection),
        log_(log),
        lineage_(lineage),
        present_(present),
        given_(given),
        named_(named),
        overwrite_(overwrite) {}

  // The row stayed as it is up to the record `until`.
  Result<OldRow> Fit(const history::Version& version, uint64_t until);
  // Prepares a row that the database lacks: its required columns get fills, or become unknown.
  Status Complete(OldRow* row);

 private:
  struct Step {
    TableStage from, to;
    capture::RowFit fit;
    std::optional<std::set<std::string>> plain = {};  // the columns that were only cast
  };
  struct MigrationPath {
    TableStage first;
    std::vector<Step> steps;  // those that change something
    std::optional<capture::TableShape> table;
    bool by_name = false;

    // The name that a column of today had in the first stage. A newer column keeps its own.
    std::string FirstNameOf(const std::string& column) const;
  };
  // A row between two steps. Each column that is in none of the sets has the row's own value.
  struct Carried {
    capture::Row row;
    std::set<std::string> filled = {};    // newer than the row
    std::set<std::string> absent = {};    // those of them whose fill is not known
    std::set<std::string> unknown = {};   // converted in an unknown way
    std::set<std::string> cast = {};      // converted by a plain cast
    std::set<std::string> lost = {};      // former columns that had a value
    std::set<std::string> suspects = {};  // new columns that may have taken the place of those
  };
  // What the rows of the database have in a column.
  struct Usual {
    bool has_default = false;
    bool uniform = false;  // there are several rows, and all have `value`
    capture::Value value = {};
  };

  MigrationPath* PathFrom(const TableStage& first);
  Result<Carried> Carry(Step* step, const Carried& row);
  Status TakeGiven(const MigrationPath& path, const capture::Row& logged, Carried* row);
  Result<std::set<std::string>> FindPlain(const Step& step);
  Result<std::vector<capture::Row>> ReadExamples(const Step& step, std::set<std::string>* doubted,
                                                 std::set<std::string>* wrong);
  // Nothing: the type cannot hold the value.
  Result<capture::Value> Cast(const std::string& value, const std::string& from,
                              const std::string& to);
  // The category of a type in pg_type. Nothing: this server has no such type.
  Result<capture::Value> CategoryOf(const std::string& type);
  Result<Usual> UsualOf(const TableName& table, const std::string& column);

  postgres::Connection* const connection_;
  history::LogReader* const log_;
  const Lineage& lineage_;
  const TableShapes& present_;
  const GivenValues& given_;
  const std::set<TableName>& named_;
  const bool overwrite_;  // the given values also count for rows that exist
  std::map<std::tuple<TableName, uint64_t, std::vector<std::string>>, MigrationPath> paths_;
  std::map<std::string, capture::Value> categories_;
  std::map<std::pair<TableName, std::string>, Usual> usual_;
};

// Collects the columns whose values a person must give, so that one question has them all.
class NeededValues {
 public:
  // The log has the row at the record `until`.
  void Add(const OldRow& row, uint64_t until);
  // The question, as an error. It offers the old values. OK: no value is needed.
  Status Ask(postgres::Connection* connection) const;

 private:
  // By SCHEMA.TABLE.COLUMN, its name in the old rows. Empty: they have no common one.
  std::map<std::string, std::string> columns_;
  uint64_t as_of_ = UINT64_MAX;
};
// Says how to look at the rows in their old shape.
Msg HowToSeeOldRows(uint64_t as_of);

}  // namespace kembar::restore
