// SPDX-License-Identifier: Apache-2.0
// earlier_state.h — selects rows as they were at a recovery point, for the restore of packages or
// tables. It needs no agent, and does not ask how the rows were lost.
//
// A row that differs from the database's is a conflict, unless the database has only an *older*
// state of it: one that the log had before, and to which no transaction has gone back.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/common/mapping/mapping.h"
#include "tools/restore/repair/selection.h"
#include "tools/restore/repair/takers.h"

namespace kembar::restore {

struct WantedRow {
  history::Version put;
  ItemVersions versions = {};  // all that are known of its item, the newest first
  bool is_gone = false;        // it was deleted at the recovery point, so it is not wanted
  std::optional<std::string> owner = {};  // see RowOrigin
  // The hash of a later state that is no work: the deletion of its parent has only detached it.
  std::optional<Digest> detached = {};
  bool is_parent = false;  // only another row needs it, so it is never updated
  FittedRow fitted = {};   // EarlierState fills it, and drops the payloads that it does not need

  // The last record at which the row was as `put` has it. Nothing: it still is.
  std::optional<uint64_t> Until() const;
};
using WantedRows = std::map<std::string, WantedRow>;  // by item

// Reads all rows that were ever in these packages or tables up to the boundary of `captured`, and
// the rows that the packages need there. A table has the rows of its heirs too. kNotFound: a
// package or a table has no rows.
Result<WantedRows> ReadWantedRows(history::LogReader* log, postgres::Connection* connection,
                                  const history::CapturedDatabase& captured,
                                  const std::vector<std::string>& packages,
                                  const std::set<TableName>& tables);

class EarlierState : public Selection {
 public:
  struct Options {
    GivenValues given = {};
    bool overwrite = false;              // the given values also count for rows that exist
    std::set<TableName> named = {};      // the tables that the person has named
    bool leaves_dropped_tables = false;  // their rows are no error
    // A boundary before the deletion that is to be undone, if that is before the recovery point.
    std::optional<uint64_t> earlier = {};
  };
  // `takers` must outlive the result.
  static Result<std::unique_ptr<EarlierState>> Select(history::LogReader* log,
                                                      postgres::Connection* connection,
                                                      history::CapturedDatabase captured,
                                                      WantedRows rows, Takers* takers,
                                                      Options options);
  EarlierState(history::LogReader* log, std::unique_ptr<RowFitter> fitter, Takers* takers,
               Options options)
      : Selection(log, std::move(fitter)), takers_(takers), options_(std::move(options)) {}

  Result<RowChoice> Choose(const KeyHistory& history, const capture::Row* now,
                           FitAccount* account) override;
  Result<capture::Row> RowToAdd(const EqualRowsHistory& history, FitAccount* account) override;
  Result<bool> AddParents(const MissingRows& missing) override;

  // Whether the row is selected, maybe only as the parent of another.
  bool Has(const std::string& item) const { return rows_.contains(item); }

 private:
  Status Add(WantedRow* row);
  RowOrigin OriginOf(const WantedRow& row) const;
  uint64_t AsOf(const WantedRow& row) const;
  // The values that are compared with the database's. Those of newer columns are SPSE's own.
  capture::Row OwnValues(const FittedRow& row) const;
  Result<capture::Row> WholeRow(const WantedRow& row, FitAccount* account);
  Result<const ItemVersions*> VersionsInAllPackages(const WantedRow& row);
  Result<bool> IsOlder(const WantedRow& row, const ItemVersions& versions, const capture::Row& now);
  Result<RowChoice> ChooseForGone(const WantedRow& row, const capture::Row& now);
  Status FindTaker(const KeyHistory& history, const ItemVersions& versions, RowChoice* choice);

  Takers* const takers_;
  const Options options_;
  mapping::Mapping mapping_;
  WantedRows rows_;
  std::map<std::string, ItemVersions> in_all_packages_;  // by item
  std::map<TableName, size_t> searches_;                 // for these, in each table
};

}  // namespace kembar::restore
