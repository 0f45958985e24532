// SPDX-License-Identifier: Apache-2.0
// sink.cc — see sink.h.
#include "tools/restore/sink.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "node/service/clock.h"
#include "node/service/metrics_page.h"
#include "tools/postgres/connection.h"
#include "tools/restore/restore.h"
#include "tools/restore/sequences.h"
#include "tools/restore/sql.h"
#include "tools/restore/standby.h"

namespace kembar::restore {
namespace {

using SteadyClock = std::chrono::steady_clock;

// How long the sink waits for the SQL of a changed table before it fills the database without it.
constexpr client::Millis kSchemaWait{120'000};

bool ChangesDatabase(ItemKind kind) {
  return kind == ItemKind::kRow || kind == ItemKind::kSequence || kind == ItemKind::kLargeObject ||
         kind == ItemKind::kPostData;
}

std::string Which(const v1::Record& record) {
  return "record " + std::to_string(record.index()) + ", " + record.item();
}

// Whether the error means that rows do not fit the database. A constraint can fail because a
// reconciliation writes new rows before it deletes old ones, so two rows briefly share a unique
// value. Data or names can be unknown because the SQL of a schema change arrives a little later.
bool DoesNotFit(const std::string& sqlstate) {
  return sqlstate.starts_with("22") || sqlstate.starts_with("23") || sqlstate.starts_with("42");
}

}  // namespace

double SinkStatus::LagSeconds(int64_t now_us) const {
  return AgeSeconds(std::max(applied_time_us, level_us), now_us);
}

// A session has one connection to the database and one to the log. It runs until something fails.
class Sink::Session {
 public:
  Session(Sink* sink, std::stop_token stop)
      : sink_(sink), facts_(sink->facts_), stop_(std::move(stop)) {}

  Status Run() {
    ASSIGN_OR_RETURN(log_, MustBeValid(sink_->open_log_(stop_)));
    ASSIGN_OR_RETURN(connection_, MustBeValid(ConnectStandby(sink_->dsn_)));
    ASSIGN_OR_RETURN(const Boundary newest, AskNewest());
    ASSIGN_OR_RETURN(const std::optional<SinkPosition> position,
                     ReadPosition(connection_.get(), facts_.source));
    if (position) {
      position_ = *position;
      RETURN_IF_ERROR(Resume(newest));
    } else {
      RETURN_IF_ERROR(Begin(newest));
    }
    while (!stop_.stop_requested()) RETURN_IF_ERROR(Follow());
    return {};
  }

 private:
  // The schema changed, or rows do not fit it. Nothing is applied until the next filling.
  struct Change {
    uint64_t index = 0;  // of the record that revealed it
    bool sql_to_come = false;
    std::string why;
  };

  Status Incurable(Status status) {
    sink_->incurable_ = true;
    return status;
  }
  template <class T>
  Result<T> MustBeValid(Result<T> result) {
    if (result.status().code() == Code::kInvalid) sink_->incurable_ = true;
    return result;
  }

  Result<Boundary> AskNewest() {
    const int64_t asked_us = WallUs();
    ASSIGN_OR_RETURN(const Boundary newest,
                     MustBeValid(FindBoundary(log_.get(), v1::AsOf(), sink_->source_)));
    facts_.source = newest.source;
    facts_.newest_index = newest.index;
    facts_.newest_time_us = newest.time_us;
    if (position_.index >= newest.index) facts_.level_us = asked_us;
    sink_->Publish();
    return newest;
  }

  // Starts on a database without a position. The database must be empty, and is then filled.
  Status Begin(const Boundary& newest) {
    ASSIGN_OR_RETURN(const postgres::Value level, connection_->QueryValue("SHOW wal_level"));
    if (level != "logical") {
      return Incurable(Status(Code::kPrecondition,
                              connection_->where() + ": wal_level is not logical, so nothing could "
                                                     "capture this database after a failover",
                              "set wal_level = logical there now, and restart the server"));
    }
    ASSIGN_OR_RETURN(const Captured captured, ReadCaptured(log_.get(), newest));
    const Status empty = CheckEmpty(connection_.get(), captured);
    if (empty.code() == Code::kExists) {
      return Incurable(Status(Code::kExists, empty.message(),
                              "the sink needs a database of its own that is empty: createdb"));
    }
    RETURN_IF_ERROR(empty);
    return Fill(captured, nullptr);
  }

  // Finds the database's position in the log. nullopt: the log does not have that boundary.
  Result<std::optional<Boundary>> FindPosition() {
    const Result<Boundary> here = FindBoundary(log_.get(), AtIndex(position_.index), facts_.source);
    if (!here.ok() && here.status().code() != Code::kNotFound) return here.status();
    if (!here.ok() || SinkPosition::Of(*here) != position_) return std::optional<Boundary>();
    return std::optional<Boundary>(*here);
  }

  // After a failover that lost records, the log may hold other records at the database's position.
  Status Resume(const Boundary& newest) {
    if (newest.index < position_.index) {
      return Status(Code::kUnavailable,
                    "the database is at index " + std::to_string(position_.index) +
                        ", but this node holds the log only up to " + std::to_string(newest.index),
                    "it may have to catch up; after a failover with accepted loss the database "
                    "holds more than the log");
    }
    ASSIGN_OR_RETURN(const std::optional<Boundary> here, FindPosition());
    if (here) {
      ASSIGN_OR_RETURN(Captured captured, ReadCaptured(log_.get(), *here));
      return Stand(std::move(captured));
    }
    sink_->on_note(false, "the log does not hold index " + std::to_string(position_.index) + ", " +
                              position_.lsn + ", any more: the database is filled again");
    ASSIGN_OR_RETURN(const Captured captured, ReadCaptured(log_.get(), newest));
    return Fill(captured, &captured);
  }

  // Sets the position to the boundary of `captured`. Later records are applied from now on.
  Status Stand(Captured captured) {
    const Boundary boundary = captured.boundary;
    transaction_.reset();
    change_.reset();
    ASSIGN_OR_RETURN(applier_,
                     SinkApplier::Load(connection_.get(), log_.get(), std::move(captured)));
    ASSIGN_OR_RETURN(const std::vector<Refused> left_out, ReadLeftOut(connection_.get()));
    facts_.refused = left_out.size();
    facts_.why_refused.clear();
    if (!left_out.empty()) {
      const Refused& first = left_out.front();
      facts_.why_refused = first.object.type + " " + first.object.name + ": " + first.reason;
    }
    next_ = boundary.index + 1;
    epoch_ = 0;
    numbers_came_ = true;
    position_ = SinkPosition::Of(boundary);
    facts_.error.clear();
    facts_.applied_index = boundary.index;
    facts_.applied_time_us = boundary.time_us;
    const std::string before = std::exchange(facts_.state, "following");
    sink_->Publish();
    if (before != facts_.state) {
      sink_->on_note(true, connection_->where() + " follows " + boundary.source + " from index " +
                               std::to_string(boundary.index));
    }
    return {};
  }

  // Fills the database in one transaction. `before`: the old contents, which are dropped first.
  Status Fill(const Captured& captured, const Captured* before) {
    facts_.state = "filling";
    sink_->Publish();
    sink_->on_note(true, connection_->where() + " is filled from " + captured.boundary.source +
                             " as of index " + std::to_string(captured.boundary.index));
    transaction_.reset();
    Transaction transaction(connection_.get());
    RETURN_IF_ERROR(transaction.Begin());
    if (before != nullptr) {
      RETURN_IF_ERROR(Hold());
      RETURN_IF_ERROR(DropCaptured(connection_.get(), *before, captured));
    }
    std::vector<Refused> left_out;
    std::set<std::string> tables;  // whose rows were refused
    const OnRefused note = [&](const Refused& refused) {
      const auto& [type, name, sql, drop] = refused.object;
      sink_->on_note(false, type + " " + name + " is " +
                                (refused.not_valid ? "NOT VALID" : "left out") + ": " +
                                refused.reason);
      // Roles are created when the standby is promoted.
      if (refused.not_valid || type == "ROLE") return Status::Ok();
      if (type != kRowsType) {
        left_out.push_back(refused);
      } else if (tables.insert(name).second) {
        const std::string advice = "-- kembarctl restore postgres --table " + name + "\n";
        left_out.push_back({{type, name, advice}, refused.reason, refused.sqlstate});
      }
      return Status::Ok();
    };
    RETURN_IF_ERROR(
        FillDatabase(connection_.get(), log_.get(), captured,
                     {.roles = true, .standby = true, .on_refused = note, .progress = {}})
            .status()
            .Prepend("fill the standby database"));
    RETURN_IF_ERROR(MakePosition(connection_.get(), captured.boundary, left_out));
    RETURN_IF_ERROR(transaction.Commit());
    ++facts_.fillings;
    return Stand(captured);
  }

  // Call this first in every transaction. Sequences are not rolled back, so nothing may be written
  // to a database that somebody else has taken over.
  Status Hold() {
    Status held = HoldPosition(connection_.get(), facts_.source, position_);
    return held.code() == Code::kPrecondition ? Incurable(std::move(held)) : held;
  }

  // Applies the available records, and those that arrive within a second.
  Status Follow() {
    const bool on_its_way = facts_.newest_index >= next_;
    const auto end = SteadyClock::now() + kWatch;
    Status failed;
    Status status = log_->Watch(next_, client::Deadline::After(on_its_way ? kWatchLongest : kWatch),
                                [&](const v1::Record& record) {
                                  failed = Take(record);
                                  return failed.ok() && !resume_ && !change_ &&
                                         !stop_.stop_requested() && SteadyClock::now() < end;
                                });
    RETURN_IF_ERROR(failed);
    if (!status.ok() && status.code() != Code::kTimeout) return status;
    ASSIGN_OR_RETURN(const Boundary newest, AskNewest());
    if (std::exchange(resume_, false)) return Resume(newest);
    if (change_) return FillAnew();
    return position_.index >= newest.index ? RaiseNumbers() : Status::Ok();
  }

  // The log has only periodic values of sequences. Raise them, so that an application that uses
  // this database gets no numbers that rows already have.
  Status RaiseNumbers() {
    if (!std::exchange(numbers_came_, false) || transaction_) return {};
    return RaiseSequences(connection_.get(), {}).status();
  }

  Status Take(const v1::Record& record) {
    if (record.epoch() != epoch_) {
      ASSIGN_OR_RETURN(const std::optional<Boundary> here, FindPosition());
      resume_ = transaction_ != nullptr || !here;
      if (resume_) return {};
      epoch_ = record.epoch();
    }
    next_ = record.index() + 1;
    const ItemName name = ParseItem(record.item());
    if (name.kind == ItemKind::kTransaction && name.key == facts_.source) return End(record);
    if (ChangesDatabase(name.kind)) {
      numbers_came_ = true;
      RETURN_IF_ERROR(EnsureTransaction());
    }
    const Result<bool> changed = applier_->Apply(record);
    if (!changed.ok()) return Judge(changed.status(), record);
    if (*changed) SetChange({.index = record.index(), .sql_to_come = true, .why = Which(record)});
    return {};
  }

  // If the database says that rows do not fit, notes a schema change. Otherwise returns `status`.
  Status Judge(const Status& status, const v1::Record& record) {
    if (status.ok()) return {};
    const std::string& refused = applier_->refused();
    const std::string sqlstate = refused.empty() ? connection_->sqlstate() : refused;
    if (!DoesNotFit(sqlstate)) return status.Prepend(Which(record));
    SetChange({.index = record.index(),
               .sql_to_come = !sqlstate.starts_with("23"),
               .why = "at " + Which(record) + ": " + status.message()});
    return {};
  }

  void SetChange(Change change) {
    change_ = std::move(change);
    transaction_.reset();
  }

  Status EnsureTransaction() {
    if (transaction_) return {};
    transaction_ = std::make_unique<Transaction>(connection_.get());
    RETURN_IF_ERROR(transaction_->Begin());
    return Hold();
  }

  // Handles a boundary: commits the changes before it, together with its index.
  Status End(const v1::Record& record) {
    ASSIGN_OR_RETURN(const Boundary boundary, DecodeBoundary({.item = record.item(),
                                                              .index = record.index(),
                                                              .time_us = record.time_us(),
                                                              .payload = record.payload()}));
    RETURN_IF_ERROR(Judge(applier_->Flush(), record));
    if (change_) return {};
    RETURN_IF_ERROR(EnsureTransaction());
    RETURN_IF_ERROR(MovePosition(connection_.get(), boundary));
    RETURN_IF_ERROR(std::exchange(transaction_, nullptr)->Commit());
    position_ = SinkPosition::Of(boundary);
    facts_.applied_index = boundary.index;
    facts_.applied_time_us = boundary.time_us;
    ++facts_.transactions;
    sink_->Publish();
    return {};
  }

  // Fills the database at the newest boundary, because schema changes come in bursts. A table's new
  // columns reach the log at once, but their SQL only at the agent's next schema check. Wait for
  // it; otherwise the columns would be left out, and the database would need another filling.
  Status FillAnew() {
    const auto end = SteadyClock::now() + kSchemaWait;
    sink_->on_note(true, "the schema has changed: " + change_->why);
    while (!stop_.stop_requested()) {
      ASSIGN_OR_RETURN(const Boundary newest, AskNewest());
      if (newest.index >= change_->index) {
        ASSIGN_OR_RETURN(const Captured captured, ReadCaptured(log_.get(), newest));
        const Captured& before = applier_->captured();
        const bool sql_came =
            captured.pre_data != before.pre_data || captured.post_data != before.post_data;
        if (sql_came || !change_->sql_to_come || SteadyClock::now() >= end) {
          return Fill(captured, &before);
        }
      }
      client::WaitUnlessStopped(stop_, SteadyClock::now() + kWatch);
    }
    return {};
  }

  Sink* const sink_;
  SinkStatus& facts_;
  const std::stop_token stop_;
  std::unique_ptr<LogReader> log_;
  std::unique_ptr<postgres::Connection> connection_;
  SinkPosition position_;  // as committed in the database
  std::unique_ptr<SinkApplier> applier_;
  uint64_t next_ = 0;
  uint64_t epoch_ = 0;   // of the last record; 0: none came since the position
  bool resume_ = false;  // read again from position_: earlier records may have changed
  std::unique_ptr<Transaction> transaction_;  // begun by the first record behind a boundary
  bool numbers_came_ = false;                 // changes came since sequences were raised
  std::optional<Change> change_;
};

Status Sink::Run(const std::stop_token& stop) {
  return KeepTrying(stop, [&] { return Session(this, stop).Run(); });
}

}  // namespace kembar::restore
