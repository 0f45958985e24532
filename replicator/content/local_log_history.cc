// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/local_log_history.h"

#include "replicator/core/damage.h"
#include "replicator/log/time_search.h"

namespace kembar {

Result<Record> ReadStandIn(const Store& store, const std::string& log, const ItemVersion& damaged) {
  for (ItemVersion older = damaged; older.kind == RecordKind::kPut;) {
    ASSIGN_OR_RETURN(older, FindItem(store, log, older.index - 1, damaged.package, damaged.item));
    if (older.kind != RecordKind::kPut) break;
    Result<Record> record = ReadRecord(store, log, older.index);
    if (record.status().code() != Code::kCorrupt) return record;
  }
  return Status(Code::kNotFound, Msg("no version of {} can be read", {damaged.item}));
}

Status LocalLogHistory::Versions(const HistoryQuery& query, const Each& each) {
  RETURN_IF_ERROR(rules_.CheckTime());
  const ItemQuery items{.package = query.package,
                        .package_prefix = query.package_prefix,
                        .item_prefix = query.prefix,
                        .as_of = Resolved(query.as_of),
                        .versions_max = query.VersionsMax(),
                        .brief = query.brief && !query.referring,
                        .living = query.living && !query.older,
                        .exact = query.exact,
                        .names = query.names};
  Result<bool> more = true;
  RETURN_IF_ERROR(ForEachVersion(store_, scope_.log, items, [&](const ItemVersion& one) {
    more = Give(query, one, each);
    return more.ok() && *more;
  }));
  return more.status();
}

Result<bool> LocalLogHistory::Give(const HistoryQuery& query, const ItemVersion& version,
                                   const Each& each) {
  RETURN_IF_ERROR(rules_.CheckTime());
  if (query.referring && version.documents.empty()) return true;
  std::string payload;
  if (query.with_payload || query.any_order) {
    Result<Record> record = ReadRecord(store_, scope_.log, version.index);
    if (record.status().code() == Code::kCorrupt && rules_.skipped && !query.strict)
      return Skip(query, version, each);
    RETURN_IF_ERROR(record.status());
    payload = std::move(record->payload);
  }
  return each({version.package, version.item, version.index, version.time_us,
               version.kind == RecordKind::kDelete, std::move(payload), version.payload_bytes,
               version.payload_sha256, version.documents});
}

Result<bool> LocalLogHistory::Skip(const HistoryQuery& query, const ItemVersion& damaged,
                                   const Each& each) {
  const Result<Record> older = ReadStandIn(store_, scope_.log, damaged);
  if (older.status().code() != Code::kNotFound) RETURN_IF_ERROR(older.status());
  rules_.skipped(
      {damaged.index, damaged.index, damaged.package, damaged.item, older.ok() ? older->index : 0});
  if (!older.ok() || query.VersionsMax() > 1) return true;  // the older versions come anyway
  if (query.referring && older->documents.empty()) return true;
  return each({older->package, older->item, older->index, RecordTime(*older), false, older->payload,
               older->payload.size(), Sha256({older->payload}), older->documents});
}

Status LocalLogHistory::Records(uint64_t after, uint64_t to, const Each& each) {
  constexpr size_t kBytesAtOnce = size_t{1} << 20;
  for (to = Resolved(to); after < to;) {
    RETURN_IF_ERROR(rules_.CheckTime());
    ASSIGN_OR_RETURN(const RecordsOrGap read,
                     ReadRecordsOrGap(store_, scope_.log, after + 1, to, kBytesAtOnce));
    if (read.frames.empty()) {
      if (!rules_.skipped) return store_.Read(scope_.log, after + 1, after + 1, 1).status();
      rules_.skipped({after + 1, read.last});
    }
    for (const std::string& frame : read.frames) {
      RETURN_IF_ERROR(rules_.CheckTime());
      ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
      if (IsItem(record.kind) && !IsIgnored(record) && !each(VersionOfRecord(record))) return {};
    }
    after = read.last;
  }
  return {};
}

Result<std::vector<NeededDocument>> LocalLogHistory::Documents(const std::string& package,
                                                               uint64_t as_of) {
  RETURN_IF_ERROR(rules_.CheckTime());
  return DocumentsOfPackage(
      store_, {.log = scope_.log, .as_of = Resolved(as_of), .documents = scope_.documents},
      package);
}

Result<uint64_t> LocalLogHistory::IndexAt(int64_t time_us, uint64_t last) {
  const auto read = [this](uint64_t index) -> Result<Record> {
    RETURN_IF_ERROR(rules_.CheckTime());
    return ReadRecord(store_, scope_.log, index);
  };
  return SearchTime(read, Resolved(last), time_us);
}

}  // namespace kembar
