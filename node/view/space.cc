// SPDX-License-Identifier: Apache-2.0
#include "node/view/space.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <tuple>

#include "replicator/base/time.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "replicator/schema/other_data.h"

namespace kembar {
namespace {

constexpr int64_t kGrowthWindowUs = 7 * kDayUs;
constexpr uint64_t kBesideFrameBytes = 100;  // a record's entry in the index, and its hashes
// The store knows the size of a smaller log too roughly.
constexpr uint64_t kWellMeasuredBytes = uint64_t{64} << 20;

// The value of this key. A key is copied only when it is new.
template <class Map>
typename Map::mapped_type& EntryNamed(Map* map, std::string_view key) {
  const auto found = map->find(key);
  return found != map->end() ? found->second : (*map)[std::string(key)];
}

void KeepLargest(size_t most, std::vector<SpaceConsumer>* takers) {
  std::erase_if(*takers, [](const SpaceConsumer& taker) { return taker.bytes == 0; });
  const auto end = takers->begin() + static_cast<ptrdiff_t>(std::min(most, takers->size()));
  std::partial_sort(takers->begin(), end, takers->end(), [](const auto& a, const auto& b) {
    return std::tie(b.bytes, a.kind, a.name) < std::tie(a.bytes, b.kind, b.name);
  });
  takers->erase(end, takers->end());
}

}  // namespace

void SpaceTally::Count(Taken* taken, const Amount& amount, int64_t time_us, bool is_growth) const {
  taken->all.Add(amount);
  if (!is_growth || time_us < now_us_ - kGrowthWindowUs) return;
  taken->recent.Add(amount);
  taken->recent_since_us = std::min(taken->recent_since_us, time_us);
}

Status SpaceTally::Add(const RecordView& record, size_t frame_bytes) {
  const uint64_t bytes = frame_bytes + kBesideFrameBytes;
  record_bytes_ += bytes;
  const int64_t time_us = RecordTime(record);
  Origin& origin = EntryNamed(&sources_, record.source);
  if (origin.began_us == 0) origin.began_us = time_us;
  // The name of other data says nothing.
  const std::string_view item = IsOtherData(record.package, record.item) ? "" : record.item;
  if (item.starts_with(kRowPrefix)) {
    origin.has_rows = true;
    const std::string_view table = item.substr(0, item.find('/', std::strlen(kRowPrefix)));
    const Amount row{.records = bytes + std::exchange(origin.part_bytes, 0)};
    Count(&EntryNamed(&tables_, table), row, time_us, origin.copied);
  } else if (item.starts_with(kPayloadPartPrefix)) {
    origin.part_bytes += bytes;
  } else if (IsDocument(item) && !item.ends_with(kCanaryFile)) {
    return AddDocument(record, bytes, origin);
  } else if (item.starts_with(kLargeObjectPrefix)) {
    Count(&EntryNamed(&others_, "large objects"), {.records = bytes}, time_us, origin.copied);
  } else {
    Amount rest{.records = bytes + std::exchange(origin.part_bytes, 0)};
    if (IsDocument(item)) {
      if (const Result<Document> canary = DecodeDocument(record.payload); canary.ok()) {
        ASSIGN_OR_RETURN(rest.chunks, NewChunkBytes(*canary));
      }
    }
    Count(&EntryNamed(&others_, "other records"), rest, time_us, true);
  }
  // An initial sync of rows is one transaction. That of files ends with the first recovery point.
  if (origin.has_rows && item.starts_with(kTransactionPrefix)) origin.copied = true;
  if (!item.starts_with(kProgressPrefix)) return {};
  Origin& reporter = EntryNamed(&sources_, item.substr(std::strlen(kProgressPrefix)));
  if (!reporter.copied) {
    reporter.copied = DecodeCaptureReport(record.payload).value_or(CaptureReport{}).until_us != 0;
  }
  return {};
}

Result<uint64_t> SpaceTally::NewChunkBytes(const Document& document) {
  uint64_t bytes = 0;
  std::vector<Digest> fresh;
  for (const Digest& chunk : document.chunks) {
    uint64_t beginning = 0;
    std::memcpy(&beginning, chunk.data(), sizeof beginning);
    if (chunks_.insert(beginning).second) fresh.push_back(chunk);
  }
  ASSIGN_OR_RETURN(const std::vector<Digest> missing, missing_(fresh));
  const std::set<Digest> gone(missing.begin(), missing.end());
  for (const Digest& chunk : fresh) {
    if (gone.contains(chunk)) continue;
    const bool last = chunk == document.chunks.back();
    bytes += document.ChunkBytes(last ? document.chunks.size() - 1 : 0);
  }
  return bytes;
}

void SpaceTally::AddUnnamed(uint64_t chunk_bytes) {
  for (const ByName* const kind : {&files_, &others_}) {
    for (const auto& [name, taken] : *kind) chunk_bytes -= std::min(chunk_bytes, taken.all.chunks);
  }
  others_["contents without a record"].all.chunks += chunk_bytes;
}

// A deletion, or a record that is no document, takes only its own bytes.
Status SpaceTally::AddDocument(const RecordView& record, uint64_t bytes, const Origin& origin) {
  Amount amount{.records = bytes};
  bool is_growth = origin.copied;
  Taken& file = EntryNamed(&files_, record.item.substr(std::strlen(kDocumentPrefix)));
  if (const Result<Document> document = DecodeDocument(record.payload); document.ok()) {
    ASSIGN_OR_RETURN(amount.chunks, NewChunkBytes(*document));
    // Even during the initial sync, a further version or a file written since it began is growth.
    is_growth = is_growth || file.all.records > 0 || document->mtime_ns / 1'000 > origin.began_us;
  }
  Count(&file, amount, RecordTime(record), is_growth);
  return {};
}

Status SpaceTally::Read(const LogStore& store, const std::string& log, uint64_t from, uint64_t to) {
  Status added;
  RETURN_IF_ERROR(store.VisitStored(log, from, to, [&](std::string_view frame, std::string_view) {
    const Result<RecordView> record = ViewRecord(frame);
    added = record.ok() ? Add(*record, frame.size()) : record.status();
    return added.ok();
  }));
  return added;
}

SpaceTally::ByName SpaceTally::Folders() const {
  ByName folders;
  for (const auto& [path, file] : files_) {
    for (size_t end = path.find('/'); end != path.npos; end = path.find('/', end + 1)) {
      Taken& folder = EntryNamed(&folders, std::string_view(path).substr(0, end));
      folder.all.Add(file.all);
      folder.recent.Add(file.recent);
      folder.recent_since_us = std::min(folder.recent_since_us, file.recent_since_us);
    }
  }
  return folders;
}

// What has grown for less than a day is not projected to a whole day.
void SpaceTally::AddLists(const char* kind, const ByName& taken, size_t most, double record_share,
                          SpaceLists* lists) const {
  const auto stored = [record_share](const Amount& amount) {
    return amount.chunks +
           static_cast<uint64_t>(static_cast<double>(amount.records) * record_share);
  };
  std::vector<SpaceConsumer> largest, growing;
  for (const auto& [name, one] : taken) {
    largest.push_back({kind, name, stored(one.all)});
    if (one.recent.records == 0) continue;
    const double days = std::max(static_cast<double>(now_us_ - one.recent_since_us) / kDayUs, 1.0);
    const double a_day = static_cast<double>(stored(one.recent)) / days;
    growing.push_back({kind, name, static_cast<uint64_t>(a_day)});
  }
  KeepLargest(most, &largest);
  KeepLargest(most, &growing);
  lists->largest.insert(lists->largest.end(), largest.begin(), largest.end());
  lists->growing.insert(lists->growing.end(), growing.begin(), growing.end());
}

SpaceLists SpaceTally::Lists(size_t each_kind, uint64_t records_on_disk) const {
  double share = 1;
  if (record_bytes_ >= kWellMeasuredBytes && records_on_disk != 0) {
    share =
        std::min(static_cast<double>(records_on_disk) / static_cast<double>(record_bytes_), 1.0);
  }
  ByName tables;
  for (const auto& [beginning, table] : tables_) {
    const ItemName row = ParseItem(beginning + "/1");
    tables[row.kind == ItemKind::kRow ? row.table.Display() : beginning] = table;
  }
  SpaceLists lists;
  AddLists("table", tables, each_kind, share, &lists);
  AddLists("folder", Folders(), each_kind, share, &lists);
  AddLists("file", files_, each_kind, share, &lists);
  AddLists("other", others_, each_kind, share, &lists);
  KeepLargest(SIZE_MAX, &lists.largest);
  KeepLargest(SIZE_MAX, &lists.growing);
  return lists;
}

}  // namespace kembar
