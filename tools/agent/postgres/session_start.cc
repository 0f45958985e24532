// SPDX-License-Identifier: Apache-2.0
// session_start.cc — see session.h: reads the positions of server and log, and sets up both.
#include <spdlog/spdlog.h>

#include <array>

#include <nlohmann/json.hpp>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/agent/postgres/session.h"

namespace kembar::agent {
namespace {

// The item "source/SOURCE" identifies the database, so that a replaced one is noticed.
std::string EncodeIdentity(const postgres::SystemIdentity& identity) {
  const nlohmann::ordered_json json = {{"system_identifier", identity.system_identifier},
                                       {"timeline", identity.timeline},
                                       {"database", identity.database}};
  return json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

std::optional<postgres::SystemIdentity> DecodeIdentity(const std::string& payload) try {
  const nlohmann::json json = nlohmann::json::parse(payload);
  return postgres::SystemIdentity{.system_identifier = json.value("system_identifier", ""),
                                  .timeline = json.value("timeline", 0U),
                                  .database = json.value("database", "")};
} catch (const nlohmann::json::exception&) {
  return {};
}

}  // namespace

Session::Session(const AgentConfig& config, SessionOptions options, std::stop_token stop,
                 StatsBoard* board, Wakeup* wakeup)
    : postgres_(*config.postgres),
      options_(options),
      stop_(std::move(stop)),
      source_(postgres_.Source()),
      board_(board),
      wakeup_(wakeup),
      log_({.nodes = config.nodes, .log = config.log, .source = source_}),
      state_(&postgres_.mapping) {
  // The first audit is a whole period after the start: the copy has just compared everything.
  audit_due_.Done();
  schema_due_.Done();
}

Status Session::Run() {
  board_->Update([](SourceStats* stats) {
    stats->state = "starting";
    stats->waits_for.clear();
  });
  RETURN_IF_ERROR(Connect());
  RETURN_IF_ERROR(CheckBoth());
  RETURN_IF_ERROR(LoadLog());
  RETURN_IF_ERROR(PrepareServer());
  RETURN_IF_ERROR(LoadRows());
  RETURN_IF_ERROR(StartStream());
  return Loop();
}

// Marks kInvalid as fatal. Use it for checks that no retry can pass.
Status Session::FatalIfInvalid(Status status) {
  fatal_ = status.code() == Code::kInvalid;
  return status;
}

Status Session::Connect() {
  Result<std::unique_ptr<Database>> database = Database::Open(postgres_);
  RETURN_IF_ERROR(FatalIfInvalid(database.status()));
  database_ = *std::move(database);
  RETURN_IF_ERROR(FatalIfInvalid(database_->Check()));
  ASSIGN_OR_RETURN(stream_, postgres::ReplicationStream::Open(Database::Options(postgres_, "")));
  ASSIGN_OR_RETURN(identity_, stream_->IdentifySystem());
  return log_.Connect();
}

// Another database under the same name must not be mixed into this log.
Status Session::CheckIdentity() {
  RETURN_IF_ERROR(FatalIfInvalid(log_.CheckOnlyDatabase()));
  ASSIGN_OR_RETURN(const std::optional<std::string> payload,
                   log_.Get(kNoPackage, IdentityItem(source_)));
  if (payload) {
    const std::optional<postgres::SystemIdentity> known = DecodeIdentity(*payload);
    const bool same = known && known->system_identifier == identity_.system_identifier &&
                      known->database == identity_.database;
    if (!same && !options_.accept_new_database) {
      return FatalIfInvalid(Status(
          Code::kInvalid,
          "the log holds another database under the name " + source_ + ": system " +
              (known ? known->system_identifier + ", database " + known->database : "unknown") +
              "; this is system " + identity_.system_identifier + ", database " +
              identity_.database,
          "give this one another postgres.name, or start once with --accept-new-database: the log "
          "then becomes equal to this one, and its history stays"));
    }
    if (same && identity_.timeline < known->timeline && !options_.accept_new_database) {
      return Status(Code::kPrecondition,
                    "this server is on timeline " + std::to_string(identity_.timeline) +
                        ", and the log is on " + std::to_string(known->timeline) +
                        ": another server took over from it",
                    "point postgres.dsn at it, or keep this one: --accept-new-database");
    }
    if (!same || known->timeline != identity_.timeline) {
      discontinued_ = true;
      spdlog::warn("source={} the server is not as recorded ({}): everything is reconciled",
                   source_, same ? "another timeline" : "another database, accepted");
    }
  }
  const std::string now = EncodeIdentity(identity_);
  if (!payload || *payload != now) {
    identity_record_ = {PutDraft(IdentityItem(source_), now)};
  }
  return Status::Ok();
}

// Checks that the server is not an older copy of the one that wrote the log. If its WAL has grown
// past the log's marker since, the canary reveals the old copy. The capturer also checks this when
// the server sends the last transaction again.
Status Session::CheckHistory(const Marker& marker) {
  if (marker.last && identity_.flushed < marker.lsn) {
    spdlog::error("source={} the server is at {} and the log at {}: it was set back", source_,
                  capture::FormatLsn(identity_.flushed), capture::FormatLsn(marker.lsn));
    discontinued_ = true;
  }
  const std::array<std::string_view, 1> key = {postgres_.name};
  ASSIGN_OR_RETURN(const std::optional<std::string> canary,
                   log_.Get(kNoPackage, RowItem(kCanaryTable, key)));
  if (!canary) return Status::Ok();
  ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(*canary));
  const capture::Value* at = row.Find("at");
  if (at == nullptr || !*at) return Status::Ok();
  ASSIGN_OR_RETURN(const bool older, database_->CanaryIsOlder(**at));
  if (older) {
    spdlog::error("source={} the canary of {} is in the log but not in the server: it was set back",
                  source_, **at);
    discontinued_ = true;
  }
  return Status::Ok();
}

// Runs all checks that can refuse the start, before anything is written to the server or the log.
Status Session::CheckBoth() {
  RETURN_IF_ERROR(CheckIdentity());
  ASSIGN_OR_RETURN(const LogStanding before, log_.Standing());
  RETURN_IF_ERROR(CheckHistory(before.marker));
  ASSIGN_OR_RETURN(inventory_, ReadInventory(database_->connection(), postgres_));
  const std::vector<TableName>& tables = inventory_.without_identity;
  if (tables.empty() || postgres_.set_replica_identity || !options_.first) return Status::Ok();
  return FatalIfInvalid(
      {Code::kInvalid,
       "tables without a primary key can't be captured as they are: " + NamesText(tables),
       "set postgres.set_replica_identity = true (the agent then runs ALTER TABLE … REPLICA "
       "IDENTITY FULL), or name them in postgres.exclude"});
}

Status Session::LoadLog() {
  ASSIGN_OR_RETURN(standing_, log_.Fence(identity_record_, discontinued_));
  const Marker& marker = standing_.marker;
  // During a reconciliation, or before the first one, the log shows no consistent moment.
  complete_ = marker.lsn != 0 && (marker.last || marker.xid != 0);
  RETURN_IF_ERROR(log_.Read([this](restore::LogReader* log, const v1::AsOf& as_of) -> Status {
    const restore::Boundary here{.source = source_, .index = as_of.index(), .marker = {}};
    ASSIGN_OR_RETURN(recorded_, restore::ReadCaptured(log, here));
    return {};
  }));
  state_.tables = std::move(recorded_.tables);
  rewrite_packages_ = recorded_.mapping != postgres_.mapping.text();
  return Status::Ok();
}

// Loads the package of each row, and counts equal rows in tables without a key.
Status Session::LoadRows() {
  for (const auto& [name, shape] : state_.tables) state_.packages.Learn(shape);
  std::set<TableName> seen;
  const auto each = [&](const restore::Version& version) {
    const ItemName name = ParseItem(version.item);
    if (name.kind != ItemKind::kRow) return Status::Ok();
    seen.insert(name.table);
    state_.packages.Set(version.item, version.package);
    if (const auto key = ParseKeylessKey(name.key)) {
      state_.keyless.AtLeast(name.table, key->digest, key->n);
    }
    return stop_.stop_requested() ? Status(Code::kCancelled, "stopping") : Status::Ok();
  };
  RETURN_IF_ERROR(log_.List({.item_prefix = kRowPrefix}, each));
  if (const auto& units = postgres_.mapping.unit_table()) {
    RETURN_IF_ERROR(log_.List({.item_prefix = RowPrefix(units->table), .with_payload = true},
                              [&](const restore::Version& version) -> Status {
                                ASSIGN_OR_RETURN(const capture::Row row,
                                                 capture::DecodeRow(version.payload));
                                state_.packages.NoteUnit(version.item, row);
                                return Status::Ok();
                              }));
  }
  // Rows without a table item come from an interrupted copy. The next copy reconciles them.
  for (const TableName& table : seen) {
    state_.tables.try_emplace(table, TableShape{.name = table, .root = table});
  }
  return Status::Ok();
}

Status Session::PrepareServer() {
  if (postgres_.canary_every_s > 0) {
    Status status = database_->PrepareCanary();
    if (status.code() == Code::kUnavailable) return status;
    canary_on_ = status.ok();
    board_->Update([&](SourceStats* stats) {
      stats->canary_on = status.ok();
      stats->canary_why_off = status.ok() ? std::string() : status.message();
    });
    if (!status.ok()) spdlog::warn("source={} no canary: {}", source_, status.ToString());
  }
  RETURN_IF_ERROR(ReadTables());
  if (!inventory_.unlogged.empty()) {
    spdlog::warn("source={} unlogged tables are not captured: {}", source_,
                 NamesText(inventory_.unlogged));
  }
  const bool ours = standing_.marker.lsn != 0;
  RETURN_IF_ERROR(FatalIfInvalid(database_->PreparePublication(&inventory_, ours)));
  return PrepareSlot();
}

// Lists the tables. Sets REPLICA IDENTITY FULL where it is needed and allowed.
Status Session::ReadTables() {
  ASSIGN_OR_RETURN(inventory_, ReadInventory(database_->connection(), postgres_));
  if (inventory_.without_identity.empty() || !postgres_.set_replica_identity) return Status::Ok();
  spdlog::info("source={} setting REPLICA IDENTITY FULL on {}", source_,
               NamesText(inventory_.without_identity));
  RETURN_IF_ERROR(database_->SetReplicaIdentityFull(inventory_.without_identity));
  ASSIGN_OR_RETURN(inventory_, ReadInventory(database_->connection(), postgres_));
  return Status::Ok();
}

Status Session::PrepareSlot() {
  ASSIGN_OR_RETURN(std::optional<SlotState> slot, database_->ReadSlot());
  const Lsn held = standing_.marker.lsn;
  std::string lost = discontinued_ ? "the server does not match the end of the log" : "";
  if (slot && !slot->why_lost.empty()) {
    lost = slot->why_lost;
    RETURN_IF_ERROR(database_->DropSlot().Prepend("drop slot " + postgres_.slot));
    slot.reset();
  } else if (slot && complete_ && slot->confirmed > held) {
    lost = "it is at " + capture::FormatLsn(slot->confirmed) + ", beyond the log's " +
           capture::FormatLsn(held);
  } else if (!slot && held != 0) {
    lost = "it is gone";
  }
  if (!lost.empty()) {
    spdlog::error("source={} slot {} lost changes: {}; everything is copied again, history is kept",
                  source_, postgres_.slot, lost);
    board_->Update([](SourceStats* stats) { ++stats->slots_lost; });
    complete_ = false;
  }
  resent_ = slot && slot->confirmed < held;
  return slot ? Status::Ok() : CreateSlot();
}

Status Session::CreateSlot() {
  spdlog::info("source={} creating slot {}", source_, postgres_.slot);
  complete_ = false;
  say_at_ = Clock::now() + std::chrono::seconds(2);
  RETURN_IF_ERROR(stream_->BeginCreateSlot(postgres_.slot, false));
  while (!stop_.stop_requested()) {
    ASSIGN_OR_RETURN(const auto slot, PollSlot(stream_.get(), 200));
    if (slot) return Status::Ok();
  }
  return Status(Code::kCancelled, "stopping");
}

Status Session::StartStream() {
  CapturerOptions options{.source = source_,
                          .records_max = postgres_.transaction_records_max,
                          .bytes_max = postgres_.transaction_bytes_max};
  options.captures = [this](const TableName& table) {
    return Captures(postgres_, table) || (canary_on_ && table == kCanaryTable);
  };
  capturer_ = std::make_unique<Capturer>(options, &postgres_.mapping, &state_,
                                         static_cast<CaptureHost*>(this));
  if (complete_) {
    capturer_->StartAfter(standing_.marker, resent_);
    if (standing_.marker.last) confirmed_ = standing_.marker.lsn;
  }
  writer_ = std::make_unique<LogWriter>(log_, standing_, wakeup_);
  // Start at the slot's position. The server sends again what the log holds beyond it. The capturer
  // skips that, and uses it to check that this is the same server.
  RETURN_IF_ERROR(stream_->Start(postgres_.slot, postgres_.publication));
  streamed_ = true;
  spdlog::info("source={} streaming from {} log={} position={} packages={}{}", source_,
               capture::FormatLsn(complete_ ? standing_.marker.lsn : 0), log_.log(),
               standing_.position, state_.packages.size(),
               complete_ ? "" : ", after a copy of everything");
  board_->Update([this](SourceStats* stats) {
    stats->state = complete_ ? "streaming" : "copying";
    if (!complete_) stats->canary_us = 0;  // none is written until everything is copied
  });
  return CheckSchema();
}

}  // namespace kembar::agent
