// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/start_facts.h"

#include <algorithm>
#include <array>

#include "tools/agent/postgres/identity.h"
#include "tools/agent/postgres/table_past.h"

namespace kembar::agent {
namespace {

// Whether the database has none of the tables that the log knows, whatever their names.
Result<bool> WasReloaded(Database* database, LogClient* log) {
  ASSIGN_OR_RETURN(const auto tables, postgres::ListTables(database->connection()));
  bool any = false, stayed = false;
  const auto look = [&](const restore::Version& version) {
    const Result<TableShape> shape = capture::DecodeTable(version.payload);
    if (!shape.ok() || OidOf(*shape) == 0) return Status();
    any = true;
    const auto there = std::ranges::find(tables, OidOf(*shape), &postgres::TableInfo::oid);
    const std::string& home = shape->identity.database;
    if (there != tables.end() && (home.empty() || home == there->shape.identity.database))
      stayed = true;
    return Status();
  };
  RETURN_IF_ERROR(
      log->List({.package = kNoPackage, .item_prefix = kTablePrefix, .with_payload = true}, look));
  return any && !stayed;
}

StartFacts::Slot StateOfSlot(const std::optional<SlotState>& slot) {
  using enum StartFacts::Slot;
  if (!slot) return kMissing;
  if (slot->wal_gone) return kWalGone;
  return slot->why_lost.empty() ? kUsable : kGivenUp;
}

}  // namespace

Result<WriterItems> ReadWriterItems(LogClient* log, const std::string& source) {
  WriterItems items;
  const restore::ListQuery query{
      .package = kNoPackage, .item_prefix = WriterItemPrefix(source), .with_payload = true};
  RETURN_IF_ERROR(log->List(query, [&items](const restore::Version& version) {
    items.Add(version.item, version.payload, version.index, version.time_us);
    return Status::Ok();
  }));
  return items;
}

Result<StartFacts::Canary> ReadCanaryState(const PostgresConfig& config, Database* database,
                                           LogClient* log) {
  using enum StartFacts::Canary;
  const std::array<std::string_view, 1> key = {config.name};
  ASSIGN_OR_RETURN(const auto canary, log->Get(kNoPackage, RowItem(kCanaryTable, key)));
  if (!canary) return kUnknown;
  ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(*canary));
  const capture::ValueView at = row.Text("at");
  if (!at) return kUnknown;
  const Result<bool> older = database->CanaryIsOlder(*at);
  // A missing table proves nothing, because somebody may have dropped it.
  if (older.status().code() == Code::kDenied) return kUnknown;
  RETURN_IF_ERROR(older.status());
  return *older ? kOlder : kLast;
}

Result<StartFacts> ReadStartFacts(const PostgresConfig& config,
                                  const postgres::SystemIdentity& known,
                                  const postgres::SystemIdentity& server, Database* database,
                                  LogClient* log) {
  using enum StartFacts::Server;
  StartFacts facts{.flushed = server.flushed, .writes_canary = config.canary_every_s > 0};
  if (CheckSameDatabase(config.Source(), known, server).code() == Code::kInvalid) {
    facts.server = kOther;
    ASSIGN_OR_RETURN(const WriterItems writer, ReadWriterItems(log, config.Source()));
    facts.in_place = known.database == server.database && writer.claim &&
                     writer.claim->seat.place == database->connection()->where();
  } else if (server.timeline != known.timeline) {
    facts.server = server.timeline > known.timeline ? kNewTimeline : kOldTimeline;
  }
  ASSIGN_OR_RETURN(facts.canary, ReadCanaryState(config, database, log));
  ASSIGN_OR_RETURN(const Database::Publication publication, database->ReadPublication(true));
  facts.has_publication = publication != Database::Publication::kMissing;
  const Status filled = database->CheckNotEmptied();
  facts.emptied = filled.code() == Code::kPrecondition;
  if (!facts.emptied) RETURN_IF_ERROR(filled);
  ASSIGN_OR_RETURN(const std::optional<SlotState> slot, database->ReadSlot());
  facts.slot = StateOfSlot(slot);
  if (slot) facts.confirmed = slot->confirmed;
  if (facts.slot != StartFacts::Slot::kUsable) {
    ASSIGN_OR_RETURN(facts.reloaded, WasReloaded(database, log));
  }
  return facts;
}

}  // namespace kembar::agent
