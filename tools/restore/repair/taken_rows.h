// SPDX-License-Identifier: Apache-2.0
// taken_rows.h — finds the keys of a repair that other packages have reused, and their dependents.
//
// The database itself says whose a row is, because the log may not have seen that row yet.
//
// Thread-safety: uses the connection and the reader that it is given.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "tools/common/mapping/mapping.h"
#include "tools/common/postgres/foreign_keys.h"
#include "tools/restore/repair/repair.h"
#include "tools/restore/repair/repair_plan.h"

namespace kembar::restore {

struct RowTaker {
  std::string package;
  // The log has the row in its own package now. So the database may only be older than the log.
  bool may_be_older = false;
};

class TakenRows {
 public:
  // `present` has the database's tables, and the mapping that has named the packages of the rows.
  TakenRows(postgres::Connection* connection, history::LogReader* log,
            const history::CapturedDatabase& present, const std::vector<postgres::ForeignKey>& keys,
            const RowRules& rules);

  // Returns the other package that has the key of each of these rows now. `found` has the
  // database's payloads. Both are by item.
  Result<std::map<std::string, RowTaker>> FindTakers(
      const std::vector<PlannedRow>& rows, const std::map<std::string, std::string>& found);

  // Notes that this row does not come back.
  void StayAway(const PlannedRow& row);
  // Takes the rows out of `plan` that would hang on what stays away, or on a row of another
  // package. Returns them.
  Result<std::vector<PlannedRow>> TakeTied(std::vector<PlannedRow>* plan);

 private:
  using Reference = std::tuple<TableName, std::vector<std::string>, sql::RowKey>;
  using Packages = std::set<std::string>;

  void AddAway(const std::string& item);
  bool IsPartOf(const capture::TableShape& table, const TableName& named) const;
  std::optional<Reference> ParentByRule(const capture::TableShape& table,
                                        const capture::Row& row) const;
  std::vector<Reference> ParentsOf(const capture::TableShape& table, const capture::Row& row) const;
  std::vector<Reference> ReferencesTo(const PlannedRow& row) const;
  Result<Packages> PackagesAt(const Reference& reference);
  // A rule of the mapping decides. A row of a table without one hangs on its foreign keys.
  Result<Packages> PackagesOf(const capture::TableShape& table, const capture::Row& row);
  // The package of `row` in the log, and the one that it has with these values. "-": none is known.
  const std::string& LoggedPackageOf(const PlannedRow& row) const;
  Result<std::string> PlaceOf(const PlannedRow& row, const capture::Row& values);

  postgres::Connection* const connection_;
  history::LogReader* const log_;
  const TableShapes& tables_;
  const std::vector<postgres::ForeignKey>& keys_;
  const RowRules& rules_;
  mapping::Mapping mapping_;
  std::map<Reference, Packages> packages_;
  std::set<Reference> away_;  // the values by which a child names a row that is not restored
  std::set<std::string> away_items_;  // those rows and files, and all that RowRules::ties adds
};

}  // namespace kembar::restore
