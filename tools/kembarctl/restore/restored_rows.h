// SPDX-License-Identifier: Apache-2.0
// restored_rows.h — `restore postgres` with --table or --package: brings rows back into a database
// in use.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "tools/kembarctl/restore/repair_report.h"
#include "tools/kembarctl/restore/restore_planning.h"

namespace kembar::ctl {

struct RestoredRows {
  restore::RepairReport report;
  history::TransactionBoundary boundary;
  bool dry_run = false;
  double seconds = 0;
  uint64_t newest = 0;  // the log's last boundary before the repair
  std::optional<changes::LaterWork> later_work = {};
  std::string next = {};
  ReportedLosses reported = {};

  common::Json Json() const;
  std::string Text() const;
  int ExitCode() const { return reported.ExitCode(!report.LeavesRows()); }
  Status Error() const;
};

struct RowRestoreOptions {
  std::string dsn;
  std::set<TableName> tables;  // empty: the packages of the request
  restore::AtConflict at_conflict = restore::AtConflict::kRefuse;
  restore::GivenValues given;
  bool dry_run = false;
};
Result<RestoredRows> RestoreRows(Context* context, const restore::PlanRequest& request,
                                 restore::RestorePlan* plan, const RowRestoreOptions& options);

}  // namespace kembar::ctl
