// SPDX-License-Identifier: Apache-2.0
#include "node/view/local_log_history.h"

#include "replicator/log/items.h"
#include "replicator/log/record_time.h"

namespace kembar {

Status LocalLogHistory::Versions(const HistoryQuery& query, const Each& each) {
  const ItemQuery items{.package = query.package,
                        .item_prefix = query.prefix,
                        .as_of = query.as_of,
                        .versions_max = query.older ? UINT64_MAX : 1};
  Status failed;
  RETURN_IF_ERROR(ForEachVersion(store_, scope_.log, items, [&](const ItemVersion& one) {
    Result<Record> record = Record();
    if (query.with_payload) record = ReadRecord(store_, scope_.log, one.index);
    failed = record.status();
    return record.ok() &&
           each({one.package, one.item, one.index, one.time_us, one.kind == RecordKind::kDelete,
                 std::move(record->payload), one.payload_bytes, one.payload_sha256, one.documents});
  }));
  return failed;
}

Status LocalLogHistory::Records(uint64_t after, uint64_t to, const Each& each) {
  constexpr size_t kBytesAtOnce = size_t{1} << 20;
  while (after < to) {
    ASSIGN_OR_RETURN(const FrameBatch batch, store_.Read(scope_.log, after + 1, to, kBytesAtOnce));
    for (const std::string& frame : batch.frames) {
      ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
      if (!IsItem(record.kind) || IsIgnored(record)) continue;
      const LoggedVersion version{.package = std::string(record.package),
                                  .item = std::string(record.item),
                                  .index = record.index,
                                  .time_us = RecordTime(record),
                                  .deleted = record.kind == RecordKind::kDelete,
                                  .payload = std::string(record.payload),
                                  .source = std::string(record.source)};
      if (!each(version)) return {};
    }
    after = batch.last_index();
  }
  return {};
}

Result<std::vector<NeededDocument>> LocalLogHistory::Documents(const std::string& package,
                                                               uint64_t as_of) {
  return DocumentsOfPackage(
      store_, {.log = scope_.log, .as_of = as_of, .documents = scope_.documents}, package);
}

Result<uint64_t> LocalLogHistory::IndexAt(int64_t time_us, uint64_t last) {
  return IndexAtTime(store_, scope_.log, last, time_us);
}

}  // namespace kembar
