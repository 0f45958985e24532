// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/start_facts.h"

#include <algorithm>
#include <array>
#include <vector>

#include "replicator/log/record.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/target/evidence.h"
#include "tools/common/target/identity.h"

namespace kembar::common {
namespace {

// Whether the database has none of the tables that the log knows, whatever their names.
Result<bool> WasReloaded(postgres::Connection* database, history::LogReader* log) {
  ASSIGN_OR_RETURN(const auto tables, postgres::ListTables(database));
  bool any = false, stayed = false;
  const auto visit = [&](const history::Version& version) {
    const Result<capture::TableShape> shape = capture::DecodeTable(version.payload);
    if (!shape.ok() || OidOf(*shape) == 0) return Status();
    any = true;
    const auto there = std::ranges::find(tables, OidOf(*shape), &postgres::TableInfo::oid);
    const std::string& recorded_database = shape->identity.database;
    if (there != tables.end() &&
        (recorded_database.empty() || recorded_database == there->shape.identity.database))
      stayed = true;
    return Status();
  };
  RETURN_IF_ERROR(
      log->List({.package = kNoPackage, .item_prefix = kTablePrefix, .with_payload = true}, visit));
  return any && !stayed;
}

StartFacts::Slot StateOfSlot(const std::optional<SlotState>& slot) {
  using enum StartFacts::Slot;
  if (!slot || slot->unfinished) return kMissing;
  if (slot->wal_gone) return kWalGone;
  return slot->lost_by.empty() ? kUsable : kGivenUp;
}

// The index of the newest canary in the log that the server has reached. 0: there is none.
Result<uint64_t> FindReachedCanary(const DatabaseAndLog& both, const std::string& item) {
  constexpr uint32_t kCanariesMax = 4'096;  // an idle database needs more than a week for them
  std::vector<history::Version> canaries;   // the newest first
  RETURN_IF_ERROR(both.log->List({.package = kNoPackage,
                                  .item_prefix = item,
                                  .versions_max = kCanariesMax,
                                  .with_payload = true},
                                 [&](const history::Version& version) {
                                   if (version.item == item && !version.deleted)
                                     canaries.push_back(version);
                                   return Status();
                                 }));
  // A binary search, because the server is older than all canaries before some position in the
  // list.
  size_t low = 0, high = canaries.size();
  while (low < high) {
    const size_t middle = (low + high) / 2;
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(canaries[middle].payload));
    ASSIGN_OR_RETURN(const bool older, CanaryIsOlder(both.database, both.config,
                                                     row.Text("at").value_or("infinity")));
    if (older) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low == canaries.size() ? 0 : canaries[low].index;
}

// kDiverged: the log has a change of the application that came after the server's canary. What an
// unfinished copy in doubt has written comes from this server, and does not count.
Status CheckIdleSinceCanary(const DatabaseAndLog& both, const std::string& item) {
  const auto diverged = [] { return Status(Code::kDiverged, Msg()); };
  ASSIGN_OR_RETURN(const uint64_t reached, FindReachedCanary(both, item));
  if (reached == 0) return diverged();
  bool copying = false;
  return both.log->ReadRange(
      reached + 1, both.marker_index, [&](const history::Version& record) -> Status {
        if (record.source != both.config.Source() || record.item == item) return {};
        const ItemKind kind = ParseItem(record.item).kind;
        if (kind == ItemKind::kTransaction || kind == ItemKind::kTransactionPart) {
          ASSIGN_OR_RETURN(const capture::Marker marker, capture::DecodeMarker(record.payload));
          const bool doubted = marker.stream == capture::Continuity::kDoubted;
          if (copying && !doubted) return diverged();
          copying = doubted;
        }
        const bool changes = kind == ItemKind::kRow || kind == ItemKind::kTable ||
                             record.item.starts_with(kLargeObjectPrefix) ||
                             record.item.starts_with(kSchemaPrefix);
        return changes && !copying ? diverged() : Status();
      });
}

}  // namespace

Result<postgres::SystemIdentity> IdentityOfServer(postgres::Connection* inside) {
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      inside->Query(
          "SELECT (pg_control_system()).system_identifier, ('x'::text || left(pg_walfile_name("
          "pg_current_wal_lsn()), 8))::bit(32)::bigint, pg_current_wal_flush_lsn(), "
          "current_database()"));
  const std::vector<postgres::Value>& row = rows.at(0);
  ASSIGN_OR_RETURN(const capture::Lsn flushed, capture::ParseLsn(postgres::Text(row[2])));
  return postgres::SystemIdentity{postgres::Text(row[0]), postgres::Number<uint32_t>(row[1]),
                                  flushed, postgres::Text(row[3])};
}

Result<StartFacts::Canary> ReadCanaryState(const DatabaseAndLog& both) {
  using enum StartFacts::Canary;
  const std::array<std::string_view, 1> key = {both.config.name};
  ASSIGN_OR_RETURN(const auto canary, both.log->Get(kNoPackage, RowItem(kCanaryTable, key), {}));
  if (!canary) return kUnknown;
  ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(canary->payload));
  const capture::ValueView at = row.Text("at");
  if (!at) return kUnknown;
  const Result<bool> older = CanaryIsOlder(both.database, both.config, *at);
  // A missing table proves nothing, because somebody may have dropped it.
  if (older.status().code() == Code::kDenied) return kUnknown;
  RETURN_IF_ERROR(older.status());
  if (!*older) return kLast;
  const Status idle = CheckIdleSinceCanary(both, RowItem(kCanaryTable, key));
  if (idle.code() == Code::kDiverged || idle.code() == Code::kCorrupt) return kOlder;
  RETURN_IF_ERROR(idle);
  return kIdleSince;
}

Result<StartFacts> ReadStartFacts(const DatabaseAndLog& both, const postgres::SystemIdentity& known,
                                  const postgres::SystemIdentity& server) {
  const auto& [config, database, log, marker_index] = both;
  using enum StartFacts::Server;
  StartFacts facts{.flushed = server.flushed, .writes_canary = config.canary_every_s > 0};
  if (CheckSameDatabase(config.Source(), known, server).code() == Code::kInvalid) {
    facts.server = kOther;
    ASSIGN_OR_RETURN(const WriterItems writer, ReadWriterItems(log, config.Source()));
    facts.in_place = known.database == server.database && writer.claim &&
                     writer.claim->instance.place == database->where();
  } else if (server.timeline != known.timeline) {
    facts.server = server.timeline > known.timeline ? kNewTimeline : kOldTimeline;
  }
  ASSIGN_OR_RETURN(facts.canary, ReadCanaryState(both));
  ASSIGN_OR_RETURN(const Publication publication, ReadPublication(database, config, /*ours=*/true));
  facts.has_publication = publication != Publication::kMissing;
  ASSIGN_OR_RETURN(facts.emptied, IsEmptied(database, config));
  ASSIGN_OR_RETURN(const std::optional<SlotState> slot, ReadSlot(database, config));
  facts.slot = StateOfSlot(slot);
  if (slot) {
    facts.confirmed = slot->confirmed;
    facts.limit = slot->lost_by;
  }
  if (facts.slot != StartFacts::Slot::kUsable) {
    ASSIGN_OR_RETURN(facts.reloaded, WasReloaded(database, log));
  }
  return facts;
}

}  // namespace kembar::common
