// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/warm/database_standby.h"

#include <algorithm>
#include <set>
#include <utility>

#include "node/service/clock.h"
#include "node/service/metrics_page.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/time.h"
#include "tools/restore/rows/compare.h"
#include "tools/restore/rows/migration.h"
#include "tools/restore/rows/restore.h"
#include "tools/restore/rows/sequences.h"
#include "tools/restore/rows/standby.h"
#include "tools/restore/rows/unlinker.h"
#include "tools/restore/warm/refill_check.h"
#include "tools/restore/warm/standby_applier.h"

namespace kembar::restore {
namespace {

// How long the standby waits for the rest of a migration before it fills the database without it.
constexpr client::Millis kSchemaWait{120'000};

// Whether one row alone does not fit: by its data, its names, a check or NOT NULL. Then it has come
// before the SQL of a schema change.
bool IsRowBeforeItsSql(const std::string& sqlstate) {
  return sqlstate.starts_with("22") || sqlstate.starts_with("42") || sqlstate == "23514" ||
         sqlstate == "23502";
}

// Names the night, as YYYYMMDD. Each begins at two in the morning, by this machine's clock.
int64_t NightNumber() {
  constexpr int64_t kNightBeginsUs = int64_t{2} * 3'600 * 1'000'000;
  int64_t day = 0;
  ReadNumber(FormatTime(WallUs() - kNightBeginsUs, "%Y%m%d"), &day);
  return day;
}

}  // namespace

double DatabaseStandbyStatus::LagSeconds(int64_t now_us) const {
  return AgeSeconds(std::max(applied_time_us, in_sync_us), now_us);
}

// A session has one connection to the database and one to the log. It runs until something fails.
class DatabaseStandby::Session {
 public:
  Session(DatabaseStandby* standby, std::stop_token stop)
      : standby_(standby), facts_(standby->facts_), stop_(std::move(stop)) {}

  Status Run() {
    ASSIGN_OR_RETURN(log_, MustBeValid(standby_->open_log_(stop_)));
    auto connected = MustBeValid(ConnectStandby(standby_->dsn_));
    facts_.role_refused = connected.status().code() == Code::kDenied;
    ASSIGN_OR_RETURN(connection_, std::move(connected));
    ASSIGN_OR_RETURN(const history::TransactionBoundary newest, AskNewest());
    ASSIGN_OR_RETURN(position_, ReadPosition(connection_.get(), facts_.source));
    facts_.found_empty = position_.index == 0;
    RETURN_IF_ERROR(position_.index == 0 ? Begin(newest) : Resume(newest));
    while (!stop_.stop_requested() && !standby_->has_better_node()) RETURN_IF_ERROR(Follow());
    return {};
  }

 private:
  // The schema changed, or rows do not fit it. Nothing is applied until the next filling.
  struct Change {
    uint64_t index = 0;  // the record that revealed the change
    bool sql_to_come = false;
    bool lacks_rows = false;  // the schema is the same, but the database was not equal to the log
    std::string why;
  };

  Status Incurable(Status status) {
    standby_->incurable_ = true;
    return status;
  }
  template <class T>
  Result<T> MustBeValid(Result<T> result) {
    if (result.status().code() == Code::kInvalid) standby_->incurable_ = true;
    return result;
  }

  // Returns the newest boundary that the database may reach: an incident holds it at an earlier
  // one.
  Result<history::TransactionBoundary> AskNewest() {
    const int64_t asked_us = WallUs();
    ASSIGN_OR_RETURN(const history::TransactionBoundary newest,
                     MustBeValid(history::FindBoundary(log_.get(), v1::AsOf(), standby_->source_)));
    ASSIGN_OR_RETURN(const auto last_good,
                     history::FindLastGoodBoundary(log_.get(), newest.source));
    facts_.source = newest.source;
    facts_.newest_index = newest.index;
    facts_.newest_time_us = newest.time_us;
    if (last_good || facts_.last_good_index != 0) held_until_ = newest.index;
    facts_.last_good_index = last_good ? last_good->index : 0;
    goal_ = last_good.value_or(newest).index;
    if (position_.index >= newest.index) facts_.in_sync_us = asked_us;
    standby_->Publish();
    return last_good.value_or(newest);
  }

  bool IsPastLastGood() const { return facts_.last_good_index != 0 && position_.index > goal_; }

  // Starts on a database without a position. The database must be empty, and is then filled.
  Status Begin(const history::TransactionBoundary& newest) {
    ASSIGN_OR_RETURN(const postgres::Value level, connection_->QueryValue("SHOW wal_level"));
    if (level != "logical") {
      return Incurable({Code::kPrecondition,
                        Msg("{}: wal_level is not logical, so nothing could capture this database "
                            "after a takeover",
                            {connection_->where()}),
                        Msg("set wal_level = logical there now, and restart the server")});
    }
    ASSIGN_OR_RETURN(const history::CapturedDatabase captured,
                     history::ReadCaptured(log_.get(), newest));
    const Status empty = CheckEmpty(connection_.get(), captured);
    if (empty.code() == Code::kExists) {
      return Incurable(empty.WithHint(
          Msg("a warm standby needs a database of its own that is empty: createdb")));
    }
    return empty.ok() ? Fill(captured, nullptr) : empty;
  }

  // Finds the database's position in the log. nullopt: the log does not have that boundary.
  Result<std::optional<history::TransactionBoundary>> FindPosition() {
    const Result<history::TransactionBoundary> here =
        history::FindBoundary(log_.get(), history::AtIndex(position_.index), facts_.source);
    if (!here.ok() && here.status().code() != Code::kNotFound) return here.status();
    if (!here.ok() || history::StandbyPosition::Of(*here) != position_)
      return std::optional<history::TransactionBoundary>();
    return std::optional<history::TransactionBoundary>(*here);
  }

  // After a failover that lost records, the log may hold other records at the database's position.
  Status Resume(const history::TransactionBoundary& newest) {
    const Status ours = CheckFollowsLog(connection_.get(), log_->name());
    RETURN_IF_ERROR(ours.code() == Code::kExists ? Incurable(ours) : ours);
    if (facts_.newest_index < position_.index) {
      return Status(Code::kUnavailable,
                    Msg("the database is at index {}, but this node holds the log only up to {}",
                        {position_.index, facts_.newest_index}),
                    Msg("it may have to catch up; after a failover with accepted loss the database "
                        "holds more than the log"));
    }
    ASSIGN_OR_RETURN(const std::optional<history::TransactionBoundary> here, FindPosition());
    ASSIGN_OR_RETURN(const history::CapturedDatabase captured,
                     history::ReadCaptured(log_.get(), here.value_or(newest)));
    if (IsPastLastGood()) {
      standby_->on_note(false,
                        "an incident is open: the database goes back to the last good moment");
      ASSIGN_OR_RETURN(const history::CapturedDatabase good,
                       history::ReadCaptured(log_.get(), newest));
      return Fill(good, &captured);
    }
    if (here) return FollowFrom(captured);
    standby_->on_note(false, "the log does not hold index " + std::to_string(position_.index) +
                                 ", " + position_.lsn + ", any more: the database is filled again");
    return Fill(captured, &captured);
  }

  // Notes that the database has committed everything up to this boundary.
  void Arrive(const history::TransactionBoundary& boundary) {
    position_ = history::StandbyPosition::Of(boundary);
    facts_.applied_index = boundary.index;
    facts_.applied_time_us = boundary.time_us;
    standby_->Publish();
  }

  // The database is at the boundary of `captured`. Later records are applied from now on.
  Status FollowFrom(history::CapturedDatabase captured) {
    RETURN_IF_ERROR(NoteFollowedLog(connection_.get(), log_->name()));
    RETURN_IF_ERROR(FinishUnlinking(connection_.get()));
    RETURN_IF_ERROR(SetSearchPath(connection_.get()));
    ASSIGN_OR_RETURN(const auto tables, postgres::ListTables(connection_.get()));
    const auto all = [](const TableName&) { return true; };
    ASSIGN_OR_RETURN(auto sequences, postgres::ListSequences(connection_.get(), all));
    captured.sequences.merge(sequences.readable);
    const history::TransactionBoundary boundary = captured.boundary;
    ASSIGN_OR_RETURN(const Migration migration, ReadMigration(log_.get(), captured));
    applier_.emplace(connection_.get(), log_.get(), std::move(captured), migration, tables);
    ASSIGN_OR_RETURN(const std::vector<RefusedPart> left_out, ReadLeftOut(connection_.get()));
    facts_.refused = left_out.size();
    facts_.why_refused = left_out.empty() ? "" : left_out[0].What() + ": " + left_out[0].reason;
    change_.reset();
    next_ = boundary.index + 1;
    epoch_ = 0;
    numbers_came_ = true;
    Arrive(boundary);
    standby_->PublishFollowing(connection_->where() + " follows " + boundary.source +
                               " from index " + std::to_string(boundary.index));
    return {};
  }

  // Fills the database in one transaction. `before`: the old contents, which are dropped first.
  Status Fill(const history::CapturedDatabase& captured, const history::CapturedDatabase* before) {
    ASSIGN_OR_RETURN(const std::vector<RefusedPart> left_out, BeginFilling(captured, before));
    return CommitFilling(captured, left_out);
  }

  // Returns what the server has refused.
  Result<std::vector<RefusedPart>> BeginFilling(const history::CapturedDatabase& captured,
                                                const history::CapturedDatabase* before) {
    facts_.state = "filling";
    standby_->Publish();
    standby_->on_note(true, connection_->where() + " is filled from " + captured.boundary.source +
                                " as of index " + std::to_string(captured.boundary.index));
    RETURN_IF_ERROR(before == nullptr ? connection_->Execute("BEGIN") : EnsureTransaction());
    if (before != nullptr) RETURN_IF_ERROR(DropCaptured(connection_.get(), *before, captured));
    std::vector<RefusedPart> left_out;
    std::set<std::string> tables;  // whose rows were refused
    const OnRefused note = [&](RefusedPart refused) {
      standby_->on_note(false, refused.What() +
                                   (refused.not_valid ? " is NOT VALID: " : " is left out: ") +
                                   refused.reason);
      SchemaObject& object = refused.object;
      // Roles are created when the standby is promoted.
      if (refused.not_valid || object.type == "ROLE") return Status::Ok();
      const bool rows = object.type == kRowsType;
      if (rows) {
        object.sql =
            SqlComment("kembarctl restore postgres --table " + ShellWord(object.name)) + "\n";
      }
      if (!rows || tables.insert(object.name).second) left_out.push_back(refused);
      return Status::Ok();
    };
    const RestoreOptions options{.roles = true, .on_refused = note, .standby = true};
    ASSIGN_OR_RETURN(const Migration migration, ReadMigration(log_.get(), captured));
    const auto filled =
        FillDatabase(connection_.get(), log_.get(), captured, migration, options, {});
    RETURN_IF_ERROR(filled.status().Prepend(Msg("fill the warm database")));
    return left_out;
  }

  Status CommitFilling(const history::CapturedDatabase& captured,
                       const std::vector<RefusedPart>& left_out) {
    RETURN_IF_ERROR(MakeStandbyTables(connection_.get(), left_out));
    ASSIGN_OR_RETURN(const auto extra,
                     FindExtraLargeObjects(connection_.get(), log_.get(), captured.boundary));
    RETURN_IF_ERROR(BeginUnlinking(connection_.get(), extra).status());
    RETURN_IF_ERROR(CommitAt(connection_.get(), captured.boundary));
    ++facts_.fillings;
    return FollowFrom(captured);
  }

  // Sequences are not rolled back, so nothing may be written to a database that somebody else has
  // taken over.
  Status EnsureTransaction() {
    if (connection_->in_transaction()) return {};
    const Status begun = BeginAt(connection_.get(), facts_.source, position_);
    return begun.code() == Code::kPrecondition ? Incurable(begun) : begun;
  }

  // Applies records up to the newest known boundary. If that is reached, watches for a second.
  Status Follow() {
    const auto longest = client::Deadline::After(goal_ >= next_ ? kWatchLongest : kWatch);
    const auto enough = client::Deadline::After(kWatch);
    const auto take = [&](const history::Version& record) -> Result<bool> {
      RETURN_IF_ERROR(Take(record));
      const bool reached = record.index == goal_;
      return !reached && !resume_ && !change_ && !stop_.stop_requested() && !enough.expired();
    };
    if (facts_.last_good_index != 0 && next_ > goal_) {
      client::WaitUnlessStopped(stop_, enough.when());
    } else {
      RETURN_IF_ERROR(log_->Watch(next_, longest, take));
    }
    if (resume_ || change_) RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
    ASSIGN_OR_RETURN(const history::TransactionBoundary newest, AskNewest());
    if (facts_.last_good_index != 0 && next_ > goal_ + 1) {  // it has read records of the damage
      if (connection_->in_transaction()) RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
      resume_ = true;
    }
    if (std::exchange(resume_, false)) return Resume(newest);
    if (change_) return FillAnew(*change_);
    if (!connection_->in_transaction() && standby_->compared_night_ != NightNumber())
      return CompareWithLog();
    // The log has only periodic values of sequences. Raise them, so that an application that uses
    // this database gets no numbers that rows already have.
    const bool raise = position_.index >= newest.index && std::exchange(numbers_came_, false);
    if (!raise || connection_->in_transaction()) return {};
    return SkipTakenNumbers(connection_.get());
  }

  // Nothing is applied meanwhile, so the database stands at its position.
  Status CompareWithLog() {
    standby_->compared_night_ = NightNumber();
    const CompareOptions what{
        .dsn = standby_->dsn_, .as_of = history::AtIndex(position_.index), .source = facts_.source};
    ASSIGN_OR_RETURN(
        const CompareReport report,
        Compare(log_.get(), what, {}).Prepend(Msg("compare the warm database with the log")));
    // What the server has refused, or the agent has not read completely, would not come back.
    ASSIGN_OR_RETURN(const history::CapturedDatabase captured,
                     history::ReadCaptured(log_.get(), report.boundary));
    const auto differs = std::ranges::find_if(report.tables, [&](const TableFinding& table) {
      const bool refused = facts_.refused > 0 && (table.absent || table.rows == 0);
      return !table.Equal() && !refused && !captured.incomplete.contains(table.name);
    });
    if (differs == report.tables.end()) {
      standby_->on_note(true, "the database is equal to the log");
      return {};
    }
    return FillAnew(
        {.index = position_.index, .lacks_rows = true, .why = "table " + differs->name.Display()});
  }

  Status Take(const history::Version& record) {
    // A new epoch may follow a failover that has lost records. So the position must still be in the
    // log, and a half-applied transaction is read again.
    if (record.epoch != epoch_) {
      ASSIGN_OR_RETURN(const std::optional<history::TransactionBoundary> here, FindPosition());
      resume_ = connection_->in_transaction() || !here;
      if (resume_) return {};
      epoch_ = record.epoch;
    }
    next_ = record.index + 1;
    const ItemName name = ParseItem(record.item);
    if (name.kind == ItemKind::kTransaction && name.key == facts_.source) return End(record);
    if (name.kind == ItemKind::kRow || name.kind == ItemKind::kSequence ||
        name.kind == ItemKind::kLargeObject || name.kind == ItemKind::kPostData) {
      numbers_came_ = true;
      RETURN_IF_ERROR(EnsureTransaction());
    }
    const Result<bool> changed = applier_->Apply(record, name);
    if (!changed.ok()) return Judge(changed.status(), record);
    if (!*changed) return {};
    change_ = Change{.index = record.index, .sql_to_come = true, .why = record.Which().English()};
    return {};
  }

  // Notes a schema change if the error means that rows do not fit the database. A constraint
  // between rows can fail because a reconciliation writes new rows before it deletes old ones, so
  // two rows briefly share a unique value.
  Status Judge(const Status& error, const history::Version& record) {
    const std::string& sqlstate = applier_->sqlstate();
    const bool is_early = IsRowBeforeItsSql(sqlstate);
    const bool lacks_rows = sqlstate == kRowNotFound;
    if (!is_early && !lacks_rows && !sqlstate.starts_with("23"))
      return error.Prepend(record.Which());
    change_ = Change{.index = record.index,
                     .sql_to_come = is_early,
                     .lacks_rows = lacks_rows,
                     .why = "at " + record.Which().English() + ": " + error.message()};
    return {};
  }

  // Handles a boundary: commits the changes before it, together with its index.
  Status End(const history::Version& record) {
    ASSIGN_OR_RETURN(const history::TransactionBoundary boundary, history::DecodeBoundary(record));
    if (const Status flushed = applier_->Flush(); !flushed.ok()) return Judge(flushed, record);
    RETURN_IF_ERROR(EnsureTransaction());
    ASSIGN_OR_RETURN(const bool more, BeginUnlinking(connection_.get(), applier_->TakeUnlinked()));
    RETURN_IF_ERROR(CommitAt(connection_.get(), boundary));
    ++facts_.transactions;
    Arrive(boundary);
    return more ? FinishUnlinking(connection_.get()) : Status();
  }

  // Fills the database at the newest boundary, because schema changes come in bursts. It waits up
  // to kSchemaWait for a boundary whose SQL fits its rows, and then fills it regardless.
  Status FillAnew(const Change change) {
    const auto patience = client::Deadline::After(kSchemaWait);
    standby_->on_note(!change.lacks_rows,
                      (change.lacks_rows ? "the database is not equal to the log: "
                                         : "the schema has changed: ") +
                          change.why);
    const history::CapturedDatabase& before = applier_->captured();
    history::CapturedDatabase refused;  // the last boundary whose rows did not fit its SQL
    std::optional<RefillCheck> filling(std::in_place, log_.get(), &before, change.sql_to_come);
    do {
      ASSIGN_OR_RETURN(const history::TransactionBoundary newest, AskNewest());
      if (facts_.last_good_index != 0 && newest.index < change.index) return Resume(newest);
      if (newest.index < change.index) continue;
      ASSIGN_OR_RETURN(const history::CapturedDatabase captured,
                       history::ReadCaptured(log_.get(), newest));
      // After an incident, a restore may have undone the change, and then no other SQL comes.
      if (change.index <= held_until_ || patience.expired()) return Fill(captured, &before);
      ASSIGN_OR_RETURN(const bool ready, filling->IsReady(captured));
      if (!ready) continue;
      ASSIGN_OR_RETURN(const std::vector<RefusedPart> left_out, BeginFilling(captured, &before));
      const bool is_early = std::ranges::any_of(left_out, [](const RefusedPart& part) {
        return part.object.type == kRowsType && IsRowBeforeItsSql(part.sqlstate);
      });
      // A server that has refused something before may do so in each filling.
      if (!is_early || facts_.refused > 0) return CommitFilling(captured, left_out);
      RETURN_IF_ERROR(connection_->Execute("ROLLBACK"));
      standby_->on_note(true, "the filling is taken back, because rows have come before their SQL");
      refused = captured;
      filling.emplace(log_.get(), &refused, /*sql_to_come=*/true);
    } while (client::WaitUnlessStopped(stop_, std::chrono::steady_clock::now() + kWatch));
    return {};
  }

  DatabaseStandby* const standby_;
  DatabaseStandbyStatus& facts_;
  const std::stop_token stop_;
  std::unique_ptr<history::LogReader> log_;
  std::unique_ptr<postgres::Connection> connection_;
  history::StandbyPosition position_;  // the position that the database has committed
  std::optional<Applier> applier_;
  uint64_t next_ = 0;
  uint64_t goal_ = 0;          // the index of the boundary that AskNewest has returned
  uint64_t held_until_ = 0;    // the newest boundary when an incident last held the database
  uint64_t epoch_ = 0;         // the last record's epoch; 0: none was read since position_
  bool resume_ = false;        // read again from position_: earlier records may have changed
  bool numbers_came_ = false;  // something changed since sequences were raised
  std::optional<Change> change_;
};

DatabaseStandby::DatabaseStandby(std::string dsn, std::string source, OpenLog open_log)
    : dsn_(std::move(dsn)),
      source_(std::move(source)),
      open_log_(std::move(open_log)),
      compared_night_(NightNumber()) {}

Status DatabaseStandby::Run(const std::stop_token& stop) {
  return KeepTrying(stop, [&] { return Session(this, stop).Run(); });
}

}  // namespace kembar::restore
