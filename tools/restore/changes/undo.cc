// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/undo.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/log/record.h"
#include "tools/common/postgres/local_login.h"
#include "tools/restore/changes/capture_wait.h"
#include "tools/restore/changes/undo_history.h"
#include "tools/restore/repair/repair.h"

namespace kembar::changes {
namespace {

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
  Undoer(const client::LogHandle& handle, const UndoOptions& options)
      : handle_(handle), options_(options) {}

  Status Select() {
    ASSIGN_OR_RETURN(log_, history::OpenLog(handle_));
    ASSIGN_OR_RETURN(connection_, postgres::OpenForOperator(options_.dsn));
    const int64_t timeout_ms = std::clamp<int64_t>(handle_.timeout().count(), 1, INT32_MAX);
    RETURN_IF_ERROR(connection_->Execute("SET lock_timeout = " + std::to_string(timeout_ms)));
    RETURN_IF_ERROR(CheckRecordedDatabase(log_.get(), connection_.get()));
    for (const uint64_t index : options_.changes) {
      ASSIGN_OR_RETURN(changes_.emplace_back(), FindChange(log_.get(), index));
    }
    RETURN_IF_ERROR(AwaitCapture(handle_, log_.get(), connection_.get()));
    RETURN_IF_ERROR(AwaitHistory());
    files_.emplace(handle_, log_.get(), options_.uploads, &takers_.emplace(log_.get()),
                   /*overwrite=*/false);
    return files_->CheckFolder();
  }

  Result<UndoReport> Run() {
    const restore::RepairJob job{
        .log = log_.get(),
        .connection = connection_.get(),
        .selection = &*history_,
        .files = &*files_,
        .at_conflict = restore::AtConflict::kWriteTheRest,
        .dry_run = options_.dry_run,
        .confirm = [this](const auto& plan) { return options_.confirm(ReportOf(plan)); },
        .on_rows = [this](const auto& rows) { return NoteWritten(rows); }};
    Result<restore::RepairReport> done = restore::Repair(handle_, job);
    RETURN_IF_ERROR(WithOldValues(done.status(), changes_));
    UndoReport report = ReportOf(*std::move(done));
    // The undo is written, so a failed check is no error of the command.
    if (const Status checked = FindIncomplete(&report); !checked.ok()) report.incomplete = checked;
    return report;
  }

 private:
  UndoReport ReportOf(restore::RepairReport planned) const {
    UndoReport report{std::move(planned), history_->inserted(), history_->reinserted()};
    std::ranges::sort(report.inserted);
    std::ranges::sort(report.reinserted);
    return report;
  }

  // It waits until the log has the undo, unless no written row can lead to a file.
  Status FindIncomplete(UndoReport* report) {
    if (written_.packages.empty() && written_.numbered_rows.empty() &&
        !written_.names_files_outside)
      return {};
    RETURN_IF_ERROR(AwaitCapture(handle_, log_.get(), connection_.get()));
    ASSIGN_OR_RETURN(const TransactionBoundary newest, history::FindBoundary(log_.get(), {}, ""));
    written_.before = history_->present().boundary.index;
    written_.after = report->checked_at = newest.index;
    for (const restore::BroughtFile& file : report->files.brought)
      written_.brought.insert(file.path());
    ASSIGN_OR_RETURN(report->incomplete,
                     FindIncompletePackages(log_.get(), files_->Folder(), std::move(written_)));
    return {};
  }

  // Gives a refusal that has no remedy its hint.
  Status WithOldValues(const Status& status, std::span<const Transaction> changes) {
    if (status.code() != Code::kPrecondition || !status.hint().empty()) return status;
    return status.WithHint(HowToSeeOldValues(handle_, log_.get(), changes));
  }

  Status NoteWritten(const std::vector<restore::PlannedRow>& rows) {
    ASSIGN_OR_RETURN(const auto mapping,
                     mapping::Mapping::Parse(history_->present().mapping, "mapping"));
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
    ASSIGN_OR_RETURN(const auto captured, history::ReadCaptured(log_.get(), {}, ""));
    ASSIGN_OR_RETURN(auto fitter, restore::RowFitter::Open(log_.get(), connection_.get(), captured,
                                                           options_.given));
    history_.emplace(handle_, log_.get(), connection_.get(), std::move(fitter));
    RETURN_IF_ERROR(connection_->Execute("BEGIN READ ONLY"));
    ASSIGN_OR_RETURN(const auto keys, postgres::ListForeignKeys(connection_.get()));
    for (const Transaction& change : changes_)
      RETURN_IF_ERROR(WithOldValues(history_->Add(change, keys), {&change, 1}));
    RETURN_IF_ERROR(history_->account().Ask(connection_.get()));
    RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
    return history_->FollowLog();
  }

  const client::LogHandle& handle_;
  const UndoOptions& options_;
  std::unique_ptr<LogReader> log_;
  std::unique_ptr<postgres::Connection> connection_;  // closing it rolls back
  std::vector<Transaction> changes_;                  // the oldest first
  std::optional<UndoHistory> history_;
  std::optional<restore::Takers> takers_;
  std::optional<restore::FilePlanner> files_;
  WrittenByUndo written_;
};

}  // namespace

Result<UndoReport> Undo(const client::LogHandle& handle, const UndoOptions& options) {
  Undoer undoer(handle, options);
  if (const Status selected = undoer.Select(); !selected.ok())
    return sql::RolledBack(selected).WithHint(selected.advice());
  return undoer.Run();
}

}  // namespace kembar::changes
