// SPDX-License-Identifier: Apache-2.0
#include "tools/common/history/captured.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/protocols.h"

namespace kembar::history {
namespace {

// Returns the newest SQL that the capture itself has appended. Skips versions of other sources.
// In a converted log, a renamed capture may have appended none. Then a restore takes that of the
// earlier name. The agent, which reads at no transaction, gets none, and so appends its own.
Result<std::string> ReadSql(LogReader* log, const char* item, const CapturedDatabase& captured) {
  const TransactionBoundary& boundary = captured.boundary;
  const auto is_converted = [](auto& table) { return table.second.storage == kConvertedStorage; };
  const bool inherits =
      boundary.marker.lsn != 0 && std::ranges::any_of(captured.tables, is_converted);
  ListQuery query{
      .package = kNoPackage, .item_prefix = item, .in_log_order = true, .deleted = true};
  // Steps back one version at a time, by listing as of the record before the last one found.
  Version newest{.index = boundary.index + 1};
  std::optional<std::string> inherited;
  while (newest.index > 1 && newest.source != boundary.source) {
    query.as_of = AtIndex(std::exchange(newest, {}).index - 1);
    RETURN_IF_ERROR(log->List(query, [&](Version version) {
      if (version.item == item) newest = std::move(version);
      return Status::Ok();
    }));
    if (inherits && !inherited && newest.source.starts_with(kDatabaseSources)) {
      inherited = newest.payload;
    }
  }
  return newest.source == boundary.source ? std::move(newest.payload) : inherited.value_or("");
}

}  // namespace

Result<std::vector<Version>> ReadItems(LogReader* log, const char* prefix, const v1::AsOf& as_of) {
  const ListQuery query{
      .package = kNoPackage, .item_prefix = prefix, .as_of = as_of, .with_payload = true};
  std::vector<Version> items;
  RETURN_IF_ERROR(log->List(query, [&items](Version version) {
    if (ParseItem(version.item).kind != ItemKind::kOther) items.push_back(std::move(version));
    return Status::Ok();
  }));
  return items;
}

Result<TransactionBoundary> DecodeBoundary(const Version& version) {
  ASSIGN_OR_RETURN(const auto marker,
                   capture::DecodeMarker(version.payload).Prepend(version.Which()));
  return TransactionBoundary{
      .source = ParseItem(version.item).key,
      .index = version.index,
      .marker = marker,
      .time_us = marker.committed_us != 0 ? marker.committed_us : version.time_us};
}

Result<TransactionBoundary> FindBoundary(LogReader* log, const v1::AsOf& as_of,
                                         const std::string& source) {
  ASSIGN_OR_RETURN(const auto markers, ReadItems(log, kTransactionPrefix, as_of));
  Version newest;
  for (const Version& marker : markers) {
    const bool wanted = source.empty() || ParseItem(marker.item).key == source;
    if (wanted && marker.index > newest.index) newest = marker;
  }
  if (newest.index > 0) return DecodeBoundary(newest);
  return Status(Code::kNotFound,
                Msg("the log holds no captured database{} at that recovery point",
                    {source.empty() ? Msg() : Msg(" of source {}", {source})}),
                Msg("kembar-agent must have captured it, and --as-of must not be earlier"));
}

Result<IncidentRegistry> ReadIncidents(LogReader* log, const v1::AsOf& as_of) {
  IncidentRegistry registry;
  const ListQuery query{
      .package = kNoPackage, .item_prefix = kIncidentItems, .as_of = as_of, .in_log_order = true};
  RETURN_IF_ERROR(log->List(query, [&registry](const Version& version) {
    registry.Take(version.item, version.payload, version.index, version.time_us, version.source);
    return Status::Ok();
  }));
  return registry;
}

Result<std::optional<TransactionBoundary>> FindLastGoodBoundary(LogReader* log,
                                                                const std::string& source) {
  ASSIGN_OR_RETURN(const IncidentRegistry registry, ReadIncidents(log, {}));
  const uint64_t last_good = LastGoodIndex(registry.Open());
  if (last_good == 0) return std::optional<TransactionBoundary>();
  const Result<TransactionBoundary> boundary = FindBoundary(log, AtIndex(last_good), source);
  if (boundary.status().code() == Code::kNotFound) return std::optional<TransactionBoundary>();
  RETURN_IF_ERROR(boundary.status());
  return std::optional<TransactionBoundary>(*boundary);
}

Result<TransactionBoundary> FindBoundaryAtLsn(LogReader* log, const std::string& source,
                                              capture::Lsn lsn) {
  const ListQuery newest_first{.package = kNoPackage,
                               .item_prefix = TransactionItem(source, true),
                               .versions_max = kAllVersions,
                               .with_payload = true};
  std::optional<TransactionBoundary> found;
  const Status ended = log->List(newest_first, [&](const Version& version) -> Status {
    if (version.item != newest_first.item_prefix) return {};
    ASSIGN_OR_RETURN(const TransactionBoundary boundary, DecodeBoundary(version));
    if (boundary.marker.lsn > lsn) return {};
    found = boundary;
    return {Code::kCancelled, Msg("it is found")};
  });
  if (found) return *found;
  RETURN_IF_ERROR(ended);
  return Status(Code::kNotFound, Msg("the log holds no transaction of source {} at or before {}",
                                     {source, capture::FormatLsn(lsn)}));
}

Result<capture::SchemaHistory> ReadSchemaHistory(LogReader* log, const v1::AsOf& as_of,
                                                 uint32_t versions_max) {
  const ListQuery query{.package = kNoPackage,
                        .item_prefix = kTablePrefix,
                        .as_of = as_of,
                        .versions_max = versions_max,
                        .with_payload = true,
                        .deleted = true};
  std::map<uint64_t, capture::TableRecord> records;
  RETURN_IF_ERROR(log->List(query, [&](const Version& one) -> Status {
    if (ParseItem(one.item).kind != ItemKind::kTable) return {};
    records[one.index] = capture::TableRecord::Of(one.item, one.payload, one.index, one.time_us);
    if (records[one.index].shape || one.deleted || versions_max != kAllVersions) return {};
    return capture::DecodeTable(one.payload).status().Prepend(one.Which());
  }));
  capture::SchemaHistory history;
  for (auto& [index, record] : records) history.Take(std::move(record));
  return history;
}

std::set<std::string> CapturedDatabase::Schemas() const {
  std::set<std::string> schemas;
  for (const auto& [name, table] : tables) schemas.insert(name.schema);
  for (const auto& [name, state] : sequences) schemas.insert(name.schema);
  return schemas;
}

Result<CapturedDatabase> ReadCaptured(LogReader* log, const TransactionBoundary& boundary) {
  CapturedDatabase captured{.boundary = boundary};
  const v1::AsOf as_of = AtIndex(boundary.index);
  ASSIGN_OR_RETURN(const auto tables, ReadItems(log, kTablePrefix, as_of));
  for (const Version& table : tables) {
    const TableName name = ParseItem(table.item).table;
    ASSIGN_OR_RETURN(captured.tables[name],
                     capture::DecodeTable(table.payload).Prepend(table.Which()));
    // A record without `storage` says that the table still awaits its copy.
    if (captured.tables[name].storage.empty()) captured.incomplete.insert(name);
  }
  ASSIGN_OR_RETURN(const auto sequences, ReadItems(log, kSequencePrefix, as_of));
  for (const Version& sequence : sequences) {
    ASSIGN_OR_RETURN(captured.sequences[ParseItem(sequence.item).table],
                     capture::DecodeSequence(sequence.payload).Prepend(sequence.Which()));
  }
  ASSIGN_OR_RETURN(const auto mappings, ReadItems(log, kMappingPrefix, as_of));
  for (const Version& mapping : mappings) {
    if (ParseItem(mapping.item).key == boundary.source) captured.mapping = mapping.payload;
  }
  ASSIGN_OR_RETURN(captured.pre_data, ReadSql(log, kPreDataItem, captured));
  ASSIGN_OR_RETURN(captured.post_data, ReadSql(log, kPostDataItem, captured));
  // Rows without their keys and indexes are better than no rows.
  if (captured.post_data.empty() && log->IsLost(kNoPackage, kPostDataItem))
    captured.post_data = "\n";
  return captured;
}

Result<CapturedDatabase> ReadCaptured(LogReader* log, const v1::AsOf& as_of,
                                      const std::string& source) {
  ASSIGN_OR_RETURN(const TransactionBoundary boundary, FindBoundary(log, as_of, source));
  return ReadCaptured(log, boundary);
}

}  // namespace kembar::history
