// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/restored_rows.h"

#include "tools/common/postgres/local_login.h"
#include "tools/common/target/database.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/restore/cmd_compare.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/repair/earlier_state.h"
#include "tools/restore/repair/replaced_work.h"

namespace kembar::ctl {
namespace {

Result<restore::RepairReport> RepairRows(const client::LogHandle& handle, history::LogReader* log,
                                         const history::CapturedDatabase& captured,
                                         const std::vector<std::string>& packages,
                                         const RowRestoreOptions& options) {
  ASSIGN_OR_RETURN(const auto connection, postgres::OpenForOperator(options.dsn));
  RETURN_IF_ERROR(common::CheckDatabaseToRepair(log, connection.get()));
  if (!options.dry_run) {
    ASSIGN_OR_RETURN(const auto damaged, restore::FindDamagedTables(handle, options.tables));
    for (const TableName& table : damaged)
      RETURN_IF_ERROR(restore::RebuildIndexes(handle, connection.get(), table));
  }
  ASSIGN_OR_RETURN(auto rows, restore::ReadWantedRows(log, connection.get(), captured, packages,
                                                      options.tables));
  const bool overwrite = options.at_conflict == restore::AtConflict::kOverwrite;
  restore::Takers takers(log);
  ASSIGN_OR_RETURN(const auto selection, restore::EarlierState::Select(
                                             log, connection.get(), captured, std::move(rows),
                                             &takers, {options.given, overwrite, options.tables}));
  restore::FilePlanner files(handle, log, {.unknown = Msg("this command restores only rows")},
                             &takers, overwrite);
  return restore::Repair(handle, {log, connection.get(), selection.get(), &files,
                                  options.at_conflict, options.dry_run});
}

// What brings the files of the restored rows.
std::string MissingFilesText(const Context& context, const RestoredRows& done) {
  if (done.report.files.restorable.empty()) return "";
  const std::string all = CommandForLog(
      context, "restore documents --to DIR --as-of " + std::to_string(done.boundary.index));
  return SayLine("On SPSE's server, this brings back the missing files: {files_command}",
                 CommandForFiles(context, done.report.files).value_or(all));
}

}  // namespace

common::Json RestoredRows::Json() const {
  const auto kept = [](const restore::NamedRow& row) {
    common::Json json = NamedRowJson(row);
    json["columns"] = row.columns;
    return json;
  };
  common::Json json = WithBoundary(
      boundary, {{"deleted_in_log", common::ListOf(report.deleted_in_log, kept)},
                 {"sequences_raised", report.sequences.size()},
                 {"seconds", seconds},
                 {"dry_run", dry_run},
                 {"later_work", later_work ? LaterWorkJson(*later_work) : common::Json()},
                 {"losses", restore::LossesJson(reported.losses)}});
  json.update(RestoreJson(report, "refused"));
  return json;
}

std::string RestoredRows::Text() const {
  constexpr size_t kShown = 20, kRefusedShown = 3;  // the whole refusal must fit on one screen
  const std::string later =
      later_work ? LaterWorkText(*later_work, report.refused, dry_run, newest) : "";
  if (report.refused) return reported.WithReminder(ConflictsText(report, kRefusedShown) + later);
  std::string text =
      WrittenText(report) + ConflictsText(report, kShown) + FittingText(report) + later;
  if (!report.HasWork()) {
    text += report.HasConflict()
                ? SayLine("Nothing was restored.")
                : SayLine(
                      "Nothing was restored: the database lacks no row that the log has at "
                      "that recovery point.");
  } else if (dry_run) {
    text += DryRunLine();
  } else {
    text += SayLine(
        "repaired as of record {as_of}, {boundary_lsn}, {boundary_time:time}, in {seconds} s",
        boundary.index, capture::FormatLsn(boundary.marker.lsn), boundary.time_us, seconds);
  }
  return reported.WithReminder(text + next);
}

Status RestoredRows::Error() const {
  if (!report.refused) return {};
  const bool has_changed = !report.staying.empty();
  const restore::NamedRow& first = has_changed ? report.staying.front() : report.held_back.front();
  return {
      Code::kDiverged,
      Msg("restore: {} {row is|rows are} newer in the database or not ours, such as {} {} ({}); "
          "nothing was written to the database",
          {has_changed ? report.staying.size() : report.held_back.size(), first.table.Display(),
           first.key, first.package}),
      Msg("change list and change undo keep later work; --keep-newer brings back only what is "
          "missing; --overwrite takes the log's state for all of these rows")};
}

Result<RestoredRows> RestoreRows(Context* context, const restore::PlanRequest& request,
                                 restore::RestorePlan* plan, const RowRestoreOptions& options) {
  const int64_t start_ns = MonoNs();
  const history::CapturedDatabase& captured = plan->database->captured;
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  ASSIGN_OR_RETURN(const history::TransactionBoundary newest,
                   history::FindBoundary(log.get(), {}, ""));
  RestoredRows done{
      .boundary = captured.boundary, .dry_run = options.dry_run, .newest = newest.index};
  ASSIGN_OR_RETURN(done.report, RepairRows(context->handle, log.get(), captured,
                                           request.scope.packages, options));
  restore::CountOnlyReplaced(request, done.report.replaced, {}, plan);
  done.seconds = SecondsSince(start_ns);
  done.later_work = LaterWorkOrWarn(log.get(), done.report, done.boundary, newest.index);
  if (!options.dry_run) done.next = MissingFilesText(*context, done) + NextStatusText(*context);
  if (!done.report.refused && !done.report.HasWork())
    NoteDeletions(*context, request.scope.packages);
  done.reported = ReportLosses(*plan, {});
  return done;
}

}  // namespace kembar::ctl
