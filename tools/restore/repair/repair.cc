// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/repair.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "node/service/clock.h"
#include "tools/common/postgres/standby_names.h"
#include "tools/restore/repair/table_locks.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

std::function<void(const Msg&)> NotesTo(const client::LogHandle& handle) {
  return [&handle](const Msg& text) { handle.audience()->Note(text); };
}

Status ChangedMeanwhile(const TableName& table) {
  return {Code::kPrecondition, Msg("the table {} has changed meanwhile", {table.Display()}),
          RunAgainHint()};
}

class Repairer {
 public:
  Repairer(const client::LogHandle& handle, const RepairJob& job) : handle_(handle), job_(job) {}

  Result<RepairReport> Preview() {
    ASSIGN_OR_RETURN(RepairPlan plan, PlanWithoutLocks());
    for (const PlannedRow& row : plan.rows) locked_tables_.insert(row.table->name);
    if (!plan.rows.empty() && !plan.report.refused) {
      ASSIGN_OR_RETURN(locks_, LocksToWrite(connection_, plan.rows));
    }
    return std::move(plan.report);
  }

  // The answer of a dry run stands without this. So it needs no right to write, and tries once.
  Result<RepairReport> TryWrite(RepairReport planned) {
    TableLocker locker(connection_, locks_);
    Result<RepairReport> tried = WriteRows(&locker);
    const std::string sqlstate = connection_->sqlstate();
    RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
    if (tried.ok()) tried->write_tried = !tried->refused;
    if (tried.ok()) return tried;
    planned.not_tried = WhyCannotWrite(sqlstate, tried.status());
    if (planned.not_tried) return planned;
    return WithAdviceFor(sqlstate, tried.status());
  }

  // Leaves the transaction open, unless the result is refused.
  Result<RepairReport> Write(RepairReport report) {
    if (job_.confirm && !job_.files->empty()) {
      // Paths may have been taken while the person thought.
      RETURN_IF_ERROR(CatchUp());
      job_.files->ForgetLog();
      RETURN_IF_ERROR(PlanWithoutLocks().status());
    }
    RETURN_IF_ERROR(job_.files->Fetch());  // that takes too long for the locks
    if (job_.on_fetched) RETURN_IF_ERROR(job_.on_fetched(report));
    if (selection_ != nullptr) {
      ASSIGN_OR_RETURN(standbys_, connection_->CommitLikeApplication());
      TableLocker locker(connection_, locks_);
      const Status written = locker.Retry(handle_.deadline(), NotesTo(handle_), [&]() -> Status {
        RETURN_IF_ERROR(CatchUp());
        ASSIGN_OR_RETURN(report, WriteRows(&locker));
        return {};
      });
      if (!written.ok()) return WithAdviceFor(connection_->sqlstate(), written);
    }
    if (report.refused) {
      RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
      return report;
    }
    ASSIGN_OR_RETURN(report.files, job_.files->Place());
    // A rollback does not undo setval, so sequences are raised only just before the commit.
    for (const LowSequence& low : report.sequences)
      RETURN_IF_ERROR(RaiseSequence(connection_, low.name, low.needed));
    return report;
  }

  // Returns for how many seconds the tables were locked.
  Result<double> Commit() {
    job_.files->Keep();  // the rows may be written, whatever the answer is
    if (selection_ == nullptr) return 0.0;
    if (!standbys_.empty()) handle_.audience()->Note(postgres::WaitsFor(standbys_));
    RETURN_IF_ERROR(connection_->Execute("COMMIT")
                        .Prepend(Msg("it is not known whether the rows were written"))
                        .WithHint(RunAgainHint()));
    return SecondsSince(locked_ns_);
  }

 private:
  // The setting ends with the transaction.
  Status SetMillis(const std::string& setting, int64_t ms) {
    return connection_->Execute("SET LOCAL " + setting + " = " +
                                std::to_string(std::clamp<int64_t>(ms, 1, INT32_MAX)));
  }

  Result<RepairPlan> Plan() {
    if (selection_ != nullptr) RETURN_IF_ERROR(SetSearchPath(connection_));
    return PlanRepair(connection_, selection_, job_.files, job_.at_conflict);
  }

  Result<RepairPlan> PlanWithoutLocks() {
    if (selection_ == nullptr) return Plan();
    RETURN_IF_ERROR(connection_->Execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"));
    RETURN_IF_ERROR(SetMillis("lock_timeout", handle_.timeout().count()));
    Result<RepairPlan> plan = Plan();
    // 55P03 is lock_not_available: a lock keeps even readers out.
    if (!plan.ok() && connection_->sqlstate() != "55P03") return plan;
    RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
    if (plan.ok()) return plan;
    return ReadersAreBlocked(connection_);
  }

  // The work has gone on while the person thought, or while the tables were in use.
  Status CatchUp() {
    RETURN_IF_ERROR(CheckTablesUnchanged());
    return selection_->CatchUp();
  }

  Status CheckTablesUnchanged() {
    ASSIGN_OR_RETURN(const TableShapes now, ReadTableShapes(connection_));
    for (const auto& [name, key] : std::views::keys(selection_->tables())) {
      const capture::TableShape& was = selection_->present().tables.at(name);
      if (!now.contains(name) || !IsOneTable(was, now.at(name)) || !was.HasFormOf(now.at(name)) ||
          !capture::RowFit(was, now.at(name)).ChangesNothing())
        return ChangedMeanwhile(name);
    }
    return {};
  }

  // Begins a transaction, and leaves it open.
  Result<RepairReport> WriteRows(TableLocker* locker) {
    constexpr int64_t kStalledMs = 30'000;
    RETURN_IF_ERROR(connection_->Execute("BEGIN ISOLATION LEVEL READ COMMITTED"));
    // If this command hangs or is suspended, the server frees SPSE.
    RETURN_IF_ERROR(SetMillis("idle_in_transaction_session_timeout",
                              std::max<int64_t>(kStalledMs, handle_.timeout().count())));
    RETURN_IF_ERROR(locker->Take(locks_));
    locked_ns_ = MonoNs();
    RETURN_IF_ERROR(CheckTablesUnchanged());
    ASSIGN_OR_RETURN(RepairPlan plan, Plan());
    RepairReport& report = plan.report;
    if (report.refused || plan.rows.empty()) return std::move(report);
    std::vector<NumberedRow> inserted;
    for (const PlannedRow& row : plan.rows) {
      if (!locked_tables_.contains(row.table->name)) return ChangedMeanwhile(row.table->name);
      if (row.columns.empty() && !row.deleted)
        inserted.push_back({row.table->root, &row.row, row.index});
    }
    if (job_.on_rows) RETURN_IF_ERROR(job_.on_rows(plan.rows));
    RETURN_IF_ERROR(WritePlanned(connection_, plan.rows));
    ASSIGN_OR_RETURN(report.lacking_objects, AddLargeObjects(connection_, job_.log, plan.rows,
                                                             selection_->recovery_points()));
    // A sequence may have been set back, as by TRUNCATE, so that it would give these keys again.
    if (!inserted.empty()) {
      ASSIGN_OR_RETURN(report.sequences,
                       FindSequencesToRaise(connection_, job_.log, inserted, plan.before));
    }
    return std::move(report);
  }

  const client::LogHandle& handle_;
  const RepairJob& job_;
  postgres::Connection* const connection_ = job_.connection;
  Selection* const selection_ = job_.selection;
  std::vector<TableLock> locks_;
  std::set<TableName> locked_tables_;  // those that the first plan writes
  std::string standbys_;
  int64_t locked_ns_ = 0;
};

}  // namespace

Result<RepairReport> Repair(const client::LogHandle& handle, const RepairJob& job) {
  Repairer repairer(handle, job);
  Result<RepairReport> report = repairer.Preview();
  if (report.ok() && (report->refused || !report->HasWork())) return report;
  if (report.ok() && !job.dry_run) {
    if (job.confirm) RETURN_IF_ERROR(job.confirm(*report));
    report = repairer.Write(*std::move(report));
  } else if (report.ok() && job.tries_write && report->Total().Written() > 0) {
    report = repairer.TryWrite(*std::move(report));
  }
  if (!report.ok()) return sql::RolledBack(report.status()).WithHint(report.status().advice());
  if (job.dry_run || report->refused) return report;
  ASSIGN_OR_RETURN(report->locked_s, repairer.Commit());
  return report;
}

Status RebuildIndexes(const client::LogHandle& handle, postgres::Connection* connection,
                      const TableName& table) {
  const std::string name = postgres::QuoteTable(table);
  const std::vector<TableLock> locks = {{"LOCK TABLE " + name, name, /*stops_readers=*/true}};
  TableLocker locker(connection, locks);
  const auto reindex = [&] {
    RETURN_IF_ERROR(connection->Execute("BEGIN"));
    RETURN_IF_ERROR(SetSearchPath(connection));
    RETURN_IF_ERROR(locker.Take(locks));
    return connection->Execute("REINDEX TABLE " + name + "; COMMIT");
  };
  RETURN_IF_ERROR(locker.Retry(handle.deadline(), NotesTo(handle), reindex));
  handle.audience()->Note(
      Msg("The indexes of the damaged table {} were rebuilt.", {table.Display()}));
  return {};
}

}  // namespace kembar::restore
