// SPDX-License-Identifier: Apache-2.0
// log_sums.h — the log's side of a comparison (compare.h). The log never changes up to a boundary,
// so this side can be read while the database is still being prepared.
//
// Thread-safety: a LogSums belongs to one thread, and has one of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <stop_token>
#include <string>

#include "tools/restore/rows/compare.h"

namespace kembar::restore {

// Reads the rows of the log at that boundary, but those of Kembar's own schema. In a table without
// a key, equal rows get the same name. The ItemName is the name in the log. `query` selects them;
// it has payloads only `in_log_order`. During a migration it must ask for all rows.
using EachLoggedRow = std::function<Status(const history::Version&, const ItemName&)>;
Status ReadLoggedRows(history::LogReader* log, const Migration& migration, uint64_t boundary,
                      history::ListQuery query, const EachLoggedRow& each);

// The number of rows in the database, by its statistics.
Result<uint64_t> EstimateRows(postgres::Connection* connection);

class LogSums {
 public:
  // Begins to read. `log` and `migration` must outlive this object. `rows` is an estimate, which
  // only chooses the faster way to read.
  LogSums(history::LogReader* log, const Migration& migration, uint64_t boundary, uint64_t rows);
  // Stops the reading, and waits for that.
  ~LogSums() { stop_.request_stop(); }

  // The same with a reader and a migration of its own, for a caller that may never need the result.
  // Damage makes it fail, and is not noted as a loss.
  static std::shared_ptr<LogSums> BeginEarly(const history::LogReader& log, Migration migration,
                                             uint64_t boundary);

  // The members below may be used after this has succeeded.
  Status Wait() const { return reading_.get(); }
  const RowSums& sums() const { return sums_; }
  const std::map<std::string, uint64_t>& rows_of_packages() const { return rows_of_packages_; }

 private:
  std::stop_source stop_;
  RowSums sums_;
  std::map<std::string, uint64_t> rows_of_packages_;
  std::shared_future<Status> reading_;  // its thread uses all above
};

// CompareDatabase for all packages. `begun` has the same log, migration and boundary; or is null.
// If it fails, the log is read again.
Result<CompareReport> CompareWithLogSums(postgres::Connection* connection, history::LogReader* log,
                                         history::CapturedDatabase logged,
                                         const Migration& migration, std::shared_ptr<LogSums> begun,
                                         const history::OnProgress& progress);

}  // namespace kembar::restore
