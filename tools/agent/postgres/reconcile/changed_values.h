// SPDX-License-Identifier: Apache-2.0
// changed_values.h — finds the rows of a table whose values have changed although no statement has
// changed them (docs/internals/capture.md, "Values that change"). It writes nothing.
//
// It costs nothing until a row differs from the log. Then it reads the table's rows in the log
// once.
//
// Thread-safety: none; as for reconcile.h.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replicator/schema/row_fit.h"
#include "tools/agent/postgres/reconcile/vanished_rows.h"

namespace kembar::agent {

class ChangedValues {
 public:
  // The row as the database should have it.
  struct Good {
    capture::Row row;
    std::string payload;
    bool is_logged = false;  // the log's two newest versions are the damaged row and this one
  };

  // The arguments must outlive this.
  ChangedValues(const Reconciliation& job, const TableShape& table,
                const CapturedTableHistory& table_history);

  // Reads the log now, instead of at the first row that differs.
  Status Prepare();
  // Takes a row of the database that the log has in `package`. `same`: with the same payload.
  // Nothing: the database is right.
  Result<std::optional<Good>> Check(const sql::FoundRow& found, const std::string& package,
                                    bool same);
  const VanishedRows& found() const { return found_; }

 private:
  using Versions = std::vector<history::Version>;  // the newest first
  // What shows that a row is damaged.
  enum class Proof : uint8_t { kNothing, kAnyChange, kOlderVersion };

  Status NoteNewestVersions();
  Status NoteOlderVersions();
  std::optional<capture::Row> Fit(const history::Version& version);
  Digest Fingerprint(const capture::Row& row) const;
  Result<bool> IsSuspect(const std::string& item, const std::string& package,
                         const capture::Row& row);
  Result<Versions> ReadVersions(const std::string& item, const std::string& package) const;
  Result<bool> UndoKnownDamage(const Versions& versions, capture::Row* row) const;

  const Reconciliation& job_;
  const TableShape& table_;
  const std::vector<std::string> columns_;
  const Incident* const incident_;
  std::optional<Proof> proof_;  // unset until a row differs
  const CapturedTableHistory& table_history_;
  std::vector<capture::Column> steady_;  // the columns that can be compared
  std::map<const TableShape*, capture::RowFit> fits_;
  std::optional<LoggedRows> fingerprints_;
  VanishedRows found_;
};

}  // namespace kembar::agent
