// SPDX-License-Identifier: Apache-2.0
// captured.cc — see captured.h.
#include "tools/restore/captured.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"

namespace kembar::restore {
namespace {

// A query for items without a package, with payloads.
ItemQuery Named(const std::string& prefix) {
  return {.package = kNoPackage, .item_prefix = prefix, .with_payload = true};
}

Status Take(Version version, Captured* captured) {
  const ItemName name = ParseItem(version.item);
  switch (name.kind) {
    case ItemKind::kTable: {
      ASSIGN_OR_RETURN(capture::TableShape table, capture::DecodeTable(version.payload));
      if (table.storage.empty()) captured->incomplete.insert(name.table);
      captured->tables[name.table] = std::move(table);
      break;
    }
    case ItemKind::kSequence: {
      ASSIGN_OR_RETURN(captured->sequences[name.table], capture::DecodeSequence(version.payload));
      break;
    }
    case ItemKind::kMapping:
      if (name.key == captured->boundary.source) captured->mapping = std::move(version.payload);
      break;
    default: break;
  }
  return {};
}

// The newest SQL that the capture itself has appended. What other sources say does not count.
Result<std::string> ReadSql(LogReader* log, const char* item, const Boundary& boundary) {
  ItemQuery query = Named(item);
  query.in_log_order = query.deleted = true;
  Version newest{.index = boundary.index + 1};
  while (newest.index > 1 && newest.source != boundary.source) {
    query.as_of = AtIndex(std::exchange(newest, {}).index - 1);
    RETURN_IF_ERROR(log->List(query, [&](Version version) {
      if (version.item == item) newest = std::move(version);
      return Status::Ok();
    }));
  }
  return newest.source == boundary.source ? std::move(newest.payload) : std::string();
}

// Adds the versions of the rows that `query` selects, the newest first. A row that moved has
// versions in several packages. If `only` is set, adds only these items, and without payloads.
// False: no row was found.
Result<bool> AddHistories(LogReader* log, uint64_t index, ItemQuery query,
                          const std::set<std::string>* only, RowHistories* rows) {
  if (query.item_prefix.empty()) query.item_prefix = kRowPrefix;
  query.as_of = AtIndex(index);
  query.versions_max = kAllVersions;
  query.with_payload = only == nullptr;
  query.deleted = true;
  bool found = false;
  RETURN_IF_ERROR(log->List(query, [&](Version version) {
    const bool wanted = only != nullptr ? only->contains(version.item)
                                        : ParseItem(version.item).kind == ItemKind::kRow;
    if (!wanted) return Status::Ok();
    found = true;
    std::vector<Version>& versions = (*rows)[version.item];
    const auto older = std::find_if(versions.begin(), versions.end(), [&](const Version& other) {
      return other.index < version.index;
    });
    versions.insert(older, std::move(version));
    return Status::Ok();
  }));
  return found;
}

}  // namespace

Result<Boundary> DecodeBoundary(const Version& version) {
  const Result<capture::Marker> marker = capture::DecodeMarker(version.payload);
  if (!marker.ok()) {
    return marker.status().Prepend("record " + std::to_string(version.index) + ", " + version.item);
  }
  return Boundary{.source = ParseItem(version.item).key,
                  .index = version.index,
                  .marker = *marker,
                  .time_us = marker->committed_us != 0 ? marker->committed_us : version.time_us};
}

Result<Boundary> FindBoundary(LogReader* log, const v1::AsOf& as_of, const std::string& source) {
  ItemQuery query = Named(kTransactionPrefix);
  query.as_of = as_of;
  Version newest;
  RETURN_IF_ERROR(log->List(query, [&](Version version) {
    const ItemName name = ParseItem(version.item);
    const bool wanted = source.empty() || name.key == source;
    if (name.kind != ItemKind::kTransaction || !wanted) return Status::Ok();
    if (version.index > newest.index) newest = std::move(version);
    return Status::Ok();
  }));
  if (newest.index > 0) return DecodeBoundary(newest);
  return Status(Code::kNotFound,
                "the log holds no captured database" +
                    (source.empty() ? std::string() : " of source " + source) + " at that moment",
                "kembar-agent must have captured it, and --as-of must not be earlier");
}

Result<Boundary> FindBoundaryAtLsn(LogReader* log, const std::string& source, capture::Lsn lsn) {
  const std::string item = TransactionItem(source, true);
  ItemQuery query = Named(item);
  query.versions_max = kAllVersions;  // they come newest first
  std::optional<Boundary> found;
  const Status ended = log->List(query, [&](const Version& version) -> Status {
    if (version.item != item) return {};
    ASSIGN_OR_RETURN(Boundary boundary, DecodeBoundary(version));
    if (boundary.marker.lsn > lsn) return {};
    found = std::move(boundary);
    return {Code::kCancelled, "it is found"};
  });
  if (found) return *std::move(found);
  RETURN_IF_ERROR(ended);
  return Status(Code::kNotFound, "the log holds no transaction of source " + source +
                                     " at or before " + capture::FormatLsn(lsn));
}

std::vector<std::string> Captured::Schemas() const {
  std::set<std::string> schemas;
  for (const auto& [name, table] : tables) schemas.insert(name.schema);
  for (const auto& [name, state] : sequences) schemas.insert(name.schema);
  return {schemas.begin(), schemas.end()};
}

Result<Captured> ReadCaptured(LogReader* log, const Boundary& boundary) {
  Captured captured;
  captured.boundary = boundary;
  // Query each prefix separately, because package "-" also holds all unmapped rows.
  for (const char* prefix : {kTablePrefix, kSequencePrefix, kMappingPrefix}) {
    ItemQuery query = Named(prefix);
    query.as_of = AtIndex(boundary.index);
    RETURN_IF_ERROR(log->List(query, [&](Version version) {
      const std::string which = "record " + std::to_string(version.index) + ", " + version.item;
      return Take(std::move(version), &captured).Prepend(which);
    }));
  }
  ASSIGN_OR_RETURN(captured.pre_data, ReadSql(log, kPreDataItem, boundary));
  ASSIGN_OR_RETURN(captured.post_data, ReadSql(log, kPostDataItem, boundary));
  return captured;
}

Result<Captured> ReadCaptured(LogReader* log, const v1::AsOf& as_of, const std::string& source) {
  ASSIGN_OR_RETURN(const Boundary boundary, FindBoundary(log, as_of, source));
  return ReadCaptured(log, boundary);
}

Result<RowHistories> ReadPackages(LogReader* log, uint64_t index,
                                  const std::vector<std::string>& packages) {
  RowHistories rows;
  for (const std::string& package : std::set<std::string>(packages.begin(), packages.end())) {
    ASSIGN_OR_RETURN(const bool found,
                     AddHistories(log, index, {.package = package}, nullptr, &rows));
    if (found) continue;
    return Status(Code::kNotFound, "package " + package + " has no rows in the log at that moment",
                  "see kembarctl package list");
  }
  return rows;
}

Result<RowHistories> ReadTables(LogReader* log, uint64_t index, const std::set<TableName>& tables) {
  RowHistories rows;
  for (const TableName& table : tables) {
    ASSIGN_OR_RETURN(const bool found,
                     AddHistories(log, index, {.item_prefix = RowPrefix(table)}, nullptr, &rows));
    if (found) continue;
    return Status(Code::kNotFound,
                  "table " + table.Display() + " has no rows in the log at that moment",
                  "name it as SCHEMA.TABLE; of a partitioned table, name the partitions");
  }
  return rows;
}

Result<RowHistories> FindHistories(LogReader* log, uint64_t index,
                                   const std::set<std::string>& items) {
  RowHistories rows;
  if (!items.empty()) RETURN_IF_ERROR(AddHistories(log, index, {}, &items, &rows).status());
  return rows;
}

Result<std::vector<Version>> FindLiving(LogReader* log, uint64_t index,
                                        const std::set<std::string>& items) {
  std::vector<Version> living;
  std::set<std::string> elsewhere;
  const auto take = [&](const std::string& package, const std::string& item) -> Status {
    ASSIGN_OR_RETURN(std::optional<Version> version, log->Get(package, item, AtIndex(index)));
    if (!version) elsewhere.insert(item);
    if (version) living.push_back(*std::move(version));
    return {};
  };
  // Most rows that packages refer to belong to no package, so look there first.
  for (const std::string& item : items) RETURN_IF_ERROR(take(kNoPackage, item));
  ASSIGN_OR_RETURN(const RowHistories rows, FindHistories(log, index, elsewhere));
  for (const auto& [item, versions] : rows) {
    if (!versions.front().deleted) RETURN_IF_ERROR(take(versions.front().package, item));
  }
  return living;
}

const Version* NewestPut(const std::vector<Version>& versions) {
  const auto put = std::find_if(versions.begin(), versions.end(),
                                [](const Version& version) { return !version.deleted; });
  return put == versions.end() ? nullptr : &*put;
}

bool HasVersion(const std::vector<Version>& versions, const Digest& sha256) {
  return std::any_of(versions.begin(), versions.end(), [&](const Version& version) {
    return !version.deleted && version.sha256 == sha256;
  });
}

}  // namespace kembar::restore
