// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/undo.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "node/service/clock.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/log/record.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/postgres/server_state.h"
#include "tools/common/postgres/standby_names.h"
#include "tools/restore/changes/capture_wait.h"
#include "tools/restore/repair/old_rows.h"
#include "tools/restore/repair/repair_writer.h"
#include "tools/restore/repair/table_locks.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::changes {
namespace {

Status NothingWritten(const Status& why) { return sql::RolledBack(why).WithHint(why.advice()); }

// The old values of a few packages can be typed into SPSE again. For more, and for rows outside the
// packages, only a restored database shows them.
Msg HowToSeeOldValues(const client::LogHandle& handle, LogReader* log,
                      std::span<const Transaction> changes) {
  constexpr size_t kPackagesMax = 3;
  Msg restore_all = restore::HowToSeeOldRows(changes.front().before.index);
  std::map<std::string, uint64_t> before;  // the boundary before each package's first change
  for (const Transaction& change : changes) {
    const Status read = ForEachChangedKey(log, change, [&](const ChangedKey& key) {
      if (key.before != nullptr) before.try_emplace(key.before->package, change.before.index);
      return before.size() - before.count(kNoPackage) > kPackagesMax
                 ? Status(Code::kCancelled, Msg("it is found"))
                 : Status();
    });
    if (!read.ok()) return restore_all;
  }
  const bool has_others = before.erase(kNoPackage) > 0;
  if (before.empty()) return restore_all;
  const std::string& name = handle.options().log;
  std::vector<std::string> commands;
  commands.reserve(before.size());
  for (const auto& [package, index] : before) {
    commands.push_back("kembarctl package show " + ShellWord(package) + " --payload --as-of " +
                       std::to_string(index) + (name.empty() ? "" : " --log " + ShellWord(name)));
  }
  const Msg show = Msg("this shows the old values, so that you can enter them in SPSE again: {}",
                       {Join(commands, "; ")});
  return has_others ? Msg("{}; for the rows outside the packages, {}", {show, restore_all}) : show;
}

class Undoer {
 public:
  explicit Undoer(const client::LogHandle& handle) : handle_(handle) {}

  Result<UndoReport> Preview(const UndoOptions& options) {
    ASSIGN_OR_RETURN(log_, history::OpenLog(handle_));
    ASSIGN_OR_RETURN(connection_, postgres::OpenForOperator(options.dsn));
    RETURN_IF_ERROR(SetMillis("lock_timeout", handle_.timeout().count()));
    RETURN_IF_ERROR(CheckRecordedDatabase(log_.get(), connection_.get()));
    for (const uint64_t index : options.changes) {
      ASSIGN_OR_RETURN(changes_.emplace_back(), FindChange(log_.get(), index));
    }
    RETURN_IF_ERROR(AwaitCapture(handle_, log_.get(), connection_.get()));
    RETURN_IF_ERROR(AwaitHistory());
    RETURN_IF_ERROR(files_.emplace(handle_, log_.get(), options.uploads).CheckFolder());
    Result<UndoPlan> planned = PlanWithoutLocks();
    RETURN_IF_ERROR(WithOldValues(planned.status(), changes_));
    UndoPlan& plan = *planned;
    ASSIGN_OR_RETURN(locks_, restore::LocksToWrite(connection_.get(), plan.rows));
    for (const auto& [name, table] : plan.report.tables) locked_tables_.insert(name);
    return std::move(plan.report);
  }

  // Leaves the transaction open.
  Result<UndoReport> Write() {
    ASSIGN_OR_RETURN(standbys_, connection_->CommitLikeApplication());
    RETURN_IF_ERROR(FetchFiles());
    restore::TableLocker locker(connection_.get(), locks_);
    UndoReport report;
    const auto note = [this](const Msg& text) { handle_.audience()->Note(text); };
    const Status written = locker.Retry(handle_.deadline(), note, [&]() -> Status {
      // The work has gone on while the person thought, or while the tables were in use.
      RETURN_IF_ERROR(AwaitCapture(handle_, log_.get(), connection_.get()));
      RETURN_IF_ERROR(CheckTablesUnchanged());
      RETURN_IF_ERROR(FollowLog());
      ASSIGN_OR_RETURN(report, TryWrite(&locker));
      return {};
    });
    if (!written.ok()) return restore::WithAdviceFor(connection_->sqlstate(), written);
    return report;
  }

  // Returns for how many seconds the tables were locked.
  Result<double> Commit() {
    files_->Keep();  // the rows may be written, whatever the answer is
    if (!standbys_.empty()) handle_.audience()->Note(postgres::WaitsFor(standbys_));
    RETURN_IF_ERROR(connection_->Execute("COMMIT")
                        .Prepend(Msg("it is not known whether the undo was written"))
                        .WithHint(Msg("run the same command again; it undoes nothing twice")));
    return SecondsSince(locked_ns_);
  }

  // Follows Commit. It waits until the log has the undo, unless no written row can lead to a file.
  Status FindIncomplete(UndoReport* report) {
    if (written_.packages.empty() && written_.numbered_rows.empty() &&
        !written_.names_files_outside)
      return {};
    RETURN_IF_ERROR(AwaitCapture(handle_, log_.get(), connection_.get()));
    ASSIGN_OR_RETURN(const TransactionBoundary newest, history::FindBoundary(log_.get(), {}, ""));
    written_.before = present_.boundary.index;
    written_.after = report->checked_at = newest.index;
    written_.brought = {report->files.brought.begin(), report->files.brought.end()};
    ASSIGN_OR_RETURN(report->incomplete,
                     FindIncompletePackages(log_.get(), files_->Folder(), std::move(written_)));
    return {};
  }

 private:
  // Gives a refusal that has no remedy its hint.
  Status WithOldValues(const Status& status, std::span<const Transaction> changes) {
    if (status.code() != Code::kPrecondition || !status.hint().empty()) return status;
    return status.WithHint(HowToSeeOldValues(handle_, log_.get(), changes));
  }

  Status NoteWritten(const std::vector<restore::PlannedRow>& rows) {
    ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(present_.mapping, "mapping"));
    written_ = {};
    if (mapping.document_columns().empty() && !mapping.attachments().LeadToFiles()) return {};
    for (const restore::PlannedRow& row : rows) {
      const TableName& table = mapping.RuleTable(*row.table);
      if (mapping.attachments().Find(table) != nullptr) written_.numbered_rows.push_back(row.item);
      if (row.package != kNoPackage) {
        written_.packages.insert(row.package);
      } else if (!mapping.DocumentsOf(table, row.row).empty()) {
        written_.names_files_outside = true;
      }
    }
    return {};
  }

  // Inside a transaction, the setting ends with a rollback.
  Status SetMillis(const std::string& setting, int64_t ms) {
    return connection_->Execute("SET " + setting + " = " +
                                std::to_string(std::clamp<int64_t>(ms, 1, INT32_MAX)));
  }

  Result<UndoPlan> PlanWithoutLocks() {
    RETURN_IF_ERROR(connection_->Execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"));
    RETURN_IF_ERROR(restore::SetSearchPath(connection_.get()));
    Result<UndoPlan> plan = PlanUndo(connection_.get(), present_, &*history_, &*files_);
    // 55P03 is lock_not_available: a lock keeps even readers out.
    if (!plan.ok() && connection_->sqlstate() != "55P03") return plan;
    RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
    if (plan.ok()) return plan;
    return restore::ReadersAreBlocked(connection_.get());
  }

  // Paths may have been taken while the person thought. To read files takes too long for the locks.
  Status FetchFiles() {
    if (files_->empty()) return {};
    RETURN_IF_ERROR(AwaitCapture(handle_, log_.get(), connection_.get()));
    RETURN_IF_ERROR(CheckTablesUnchanged());
    RETURN_IF_ERROR(FollowLog());
    files_->ForgetLog();
    RETURN_IF_ERROR(PlanWithoutLocks().status());
    files_->Fetch();
    return {};
  }

  // After a TRUNCATE, the agent copies the table within some seconds.
  Status AwaitHistory() {
    const client::Deadline deadline = handle_.deadline();
    client::Backoff pause(client::Millis(500), client::Millis(4'000));
    while (true) {
      Status read = ReadHistory();
      if (read.code() != Code::kUnavailable) return read;
      RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
      if (!pause.Wait(deadline)) return read;
    }
  }

  Status ReadHistory() {
    ASSIGN_OR_RETURN(present_, history::ReadCaptured(log_.get(), {}, ""));
    ASSIGN_OR_RETURN(present_.tables, restore::ReadTableShapes(connection_.get()));
    ASSIGN_OR_RETURN(floats_, restore::FloatText::Find(connection_.get(), present_));
    ASSIGN_OR_RETURN(restore::Lineage lineage, restore::Lineage::Read(log_.get()));
    history_.emplace(log_.get(), std::move(lineage), present_.tables, *floats_);
    RETURN_IF_ERROR(connection_->Execute("BEGIN READ ONLY"));
    ASSIGN_OR_RETURN(const auto keys, postgres::ListForeignKeys(connection_.get()));
    for (const Transaction& change : changes_)
      RETURN_IF_ERROR(WithOldValues(history_->Add(change, keys), {&change, 1}));
    RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
    return FollowLog();
  }

  Status FollowLog() {
    ASSIGN_OR_RETURN(const TransactionBoundary newest, history::FindBoundary(log_.get(), {}, ""));
    RETURN_IF_ERROR(connection_->Execute("BEGIN READ ONLY"));
    RETURN_IF_ERROR(history_->Follow(newest.index));
    return connection_->Execute("ROLLBACK");
  }

  Status CheckTablesUnchanged() {
    ASSIGN_OR_RETURN(const restore::TableShapes now, restore::ReadTableShapes(connection_.get()));
    for (const auto& [name, table] : history_->tables()) {
      const capture::TableShape& was = present_.tables.at(name);
      if (now.contains(name) && IsOneTable(was, now.at(name)) && was.HasFormOf(now.at(name)) &&
          capture::RowFit(was, now.at(name)).ChangesNothing())
        continue;
      return ChangedMeanwhile(name);
    }
    return {};
  }

  static Status ChangedMeanwhile(const TableName& table) {
    return {Code::kPrecondition, Msg("the table {} has changed meanwhile", {table.Display()}),
            Msg("run the same command again; it undoes nothing twice")};
  }

  Result<UndoReport> TryWrite(restore::TableLocker* locker) {
    constexpr int64_t kStalledMs = 30'000;
    RETURN_IF_ERROR(connection_->Execute("BEGIN ISOLATION LEVEL READ COMMITTED"));
    // If this command hangs or is suspended, the server frees SPSE.
    RETURN_IF_ERROR(SetMillis("idle_in_transaction_session_timeout",
                              std::max<int64_t>(kStalledMs, handle_.timeout().count())));
    RETURN_IF_ERROR(locker->Take(locks_));
    locked_ns_ = MonoNs();
    RETURN_IF_ERROR(CheckTablesUnchanged());
    RETURN_IF_ERROR(restore::SetSearchPath(connection_.get()));
    ASSIGN_OR_RETURN(UndoPlan plan, PlanUndo(connection_.get(), present_, &*history_, &*files_));
    for (const auto& [name, table] : plan.report.tables) {
      if (!locked_tables_.contains(name)) return ChangedMeanwhile(name);
    }
    RETURN_IF_ERROR(NoteWritten(plan.rows));
    RETURN_IF_ERROR(restore::WritePlanned(connection_.get(), plan.rows));
    std::vector<uint64_t> recovery_points = {present_.boundary.index};
    for (auto one = changes_.rbegin(); one != changes_.rend(); ++one)
      recovery_points.push_back(one->before.index);
    ASSIGN_OR_RETURN(
        plan.report.lacking_objects,
        restore::AddLargeObjects(connection_.get(), log_.get(), plan.rows, recovery_points));
    RETURN_IF_ERROR(RaiseSequences(&plan));
    ASSIGN_OR_RETURN(plan.report.files, files_->Place());
    return std::move(plan.report);
  }

  // TRUNCATE may have set a sequence back, so that it would give the returned keys again.
  Status RaiseSequences(UndoPlan* plan) {
    std::vector<restore::NumberedRow> returned;
    for (const restore::PlannedRow& row : plan->rows) {
      if (row.columns.empty()) returned.push_back({row.table->root, &row.row, row.index});
    }
    if (returned.empty()) return {};
    ASSIGN_OR_RETURN(plan->report.sequences,
                     restore::FindSequencesToRaise(connection_.get(), log_.get(), returned,
                                                   changes_.front().before.index));
    for (const restore::LowSequence& low : plan->report.sequences)
      RETURN_IF_ERROR(restore::RaiseSequence(connection_.get(), low.name, low.needed));
    return {};
  }

  const client::LogHandle& handle_;
  std::unique_ptr<LogReader> log_;
  std::unique_ptr<postgres::Connection> connection_;  // closing it rolls back
  std::vector<Transaction> changes_;                  // the oldest first
  history::CapturedDatabase present_;                 // with the database's tables
  std::optional<restore::FloatText> floats_;
  std::optional<UndoHistory> history_;
  std::optional<UndoFiles> files_;
  std::vector<restore::TableLock> locks_;
  std::set<TableName> locked_tables_;  // those that the first plan writes
  WrittenByUndo written_;
  std::string standbys_;
  int64_t locked_ns_ = 0;
};

}  // namespace

Result<UndoReport> Undo(const client::LogHandle& handle, const UndoOptions& options) {
  Undoer undoer(handle);
  Result<UndoReport> report = undoer.Preview(options);
  if (!report.ok()) return NothingWritten(report.status());
  if (options.dry_run || (report->tables.empty() && report->files.brought.empty())) return report;
  RETURN_IF_ERROR(options.confirm(*report));
  report = undoer.Write();
  if (!report.ok()) return NothingWritten(report.status());
  ASSIGN_OR_RETURN(report->locked_s, undoer.Commit());
  // The undo is written, so a failed check is no error of the command.
  if (const Status checked = undoer.FindIncomplete(&*report); !checked.ok())
    report->incomplete = checked;
  return report;
}

}  // namespace kembar::changes
