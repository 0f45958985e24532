// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/items.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

#include "replicator/base/check.h"
#include "replicator/log/record_time.h"
#include "replicator/log/time_search.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// How many records one call of the store reads.
constexpr size_t kPickedAtOnce = 4096;

}  // namespace

std::vector<Digest> ChunksNamedBy(RecordKind kind, std::string_view item,
                                  std::string_view payload) {
  if (kind != RecordKind::kPut || !IsDocument(item)) return {};
  Result<Document> document = DecodeDocument(payload);
  return document.ok() ? std::move(document->chunks) : std::vector<Digest>();
}

ItemVersion MakeItemVersion(const RecordView& record) {
  CHECK(IsItem(record.kind));
  return ItemVersion{.package = std::string(record.package),
                     .item = std::string(record.item),
                     .index = record.index,
                     .time_us = RecordTime(record),
                     .kind = record.kind,
                     .payload_bytes = record.payload.size(),
                     .payload_sha256 = Sha256({record.payload}),
                     .title = std::string(record.title),
                     .value = std::string(record.value),
                     .unit = std::string(record.unit),
                     .documents = {record.documents.begin(), record.documents.end()},
                     .refers = !record.documents.empty()};
}

Status ForEachVersion(const ItemIndex& index, const std::string& log, const ItemQuery& query,
                      const std::function<bool(const ItemVersion&)>& each) {
  std::string package;
  std::string item;
  uint64_t given = 0;  // how many versions of `item` were given to `each`
  ItemRange range{.package = query.package,
                  .as_of = query.as_of,
                  .brief = query.brief,
                  .living = query.living,
                  .package_prefix = query.package_prefix};
  const bool by_names = !query.names.empty();
  bool goes_on = true;
  for (const std::string& name : by_names ? query.names : std::span(&query.item_prefix, 1)) {
    const bool exact = by_names ? !name.ends_with('/') : query.exact;
    range.item_prefix = name;
    given = 0;
    RETURN_IF_ERROR(index.VisitItems(log, range, [&](const ItemVersion& version) {
      // The shortest name comes first.
      if (exact && version.item != name) return Visit::kNextPackage;
      if (given == 0 || version.item != item || version.package != package) {
        package = version.package;
        item = version.item;
        given = 0;
      }
      goes_on = each(version);
      if (!goes_on) return Visit::kStop;
      return ++given < query.versions_max ? Visit::kNext : Visit::kNextItem;
    }));
    if (!goes_on) break;
  }
  return {};
}

Result<ItemVersion> FindItem(const ItemIndex& index, const std::string& log, uint64_t as_of,
                             const std::string& package, const std::string& item) {
  if (package.empty() || item.empty()) {
    return Status(Code::kInvalid, Msg("a package and an item must be named"));
  }
  std::optional<ItemVersion> found;
  const ItemRange range{.package = package, .item_prefix = item, .as_of = as_of};
  RETURN_IF_ERROR(index.VisitItems(log, range, [&](const ItemVersion& version) {
    if (version.item == item) found = version;  // the shortest name comes first
    return Visit::kStop;
  }));
  if (found) return *std::move(found);
  return Status(Code::kNotFound, Msg("log {} has no item {} in package {} as of index {}",
                                     {log, item, package, as_of}));
}

void IndexSet::Add(uint64_t index) {
  if (index / 64 >= words_.size()) words_.resize(index / 64 + 1);
  words_[index / 64] |= uint64_t{1} << (index % 64);
}

std::vector<uint64_t> IndexSet::TakeSome() {
  std::vector<uint64_t> some;
  for (; at_ < words_.size(); ++at_) {
    for (uint64_t& word = words_[at_]; word != 0; word &= word - 1) {
      if (some.size() == kPickedAtOnce) return some;
      some.push_back(at_ * 64 + static_cast<uint64_t>(std::countr_zero(word)));
    }
  }
  return some;
}

Status ForEachFrame(const LogStore& store, const std::string& log, IndexSet records,
                    const LogStore::FrameVisitor& each) {
  bool going = true;
  const auto give = [&](uint64_t index, std::string_view frame) {
    going = each(index, frame);
    return going;
  };
  for (auto some = records.TakeSome(); going && !some.empty(); some = records.TakeSome()) {
    RETURN_IF_ERROR(store.Pick(log, some, give));
  }
  return {};
}

Status ForEachRecord(const Store& store, const std::string& log, const ItemQuery& query,
                     const std::function<bool(Record)>& each) {
  Status unreadable;
  const auto decode = [&](uint64_t /*index*/, std::string_view frame) {
    Result<Record> record = DecodeRecord(frame);
    unreadable = record.status();
    return record.ok() && each(*std::move(record));
  };
  IndexSet wanted;
  ItemQuery brief = query;
  brief.brief = true;
  RETURN_IF_ERROR(ForEachVersion(store, log, brief, [&wanted](const ItemVersion& version) {
    wanted.Add(version.index);
    return true;
  }));
  RETURN_IF_ERROR(ForEachFrame(store, log, std::move(wanted), decode));
  return unreadable;
}

Result<Record> ReadRecord(const LogStore& store, const std::string& log, uint64_t index) {
  Result<Record> record = Status(Code::kInternal, Msg("the store gave no record"));
  const uint64_t indices[] = {index};
  const Status read =
      store.Pick(log, indices, [&record](uint64_t /*index*/, std::string_view frame) {
        record = DecodeRecord(frame);
        return true;
      });
  if (read.ok()) return record;
  if (read.code() != Code::kCorrupt) return read;
  // The store has a second copy of each control record.
  const auto copy = store.ControlFrames(log, index, index);
  return copy.ok() && !copy->empty() ? DecodeRecord(copy->begin()->second) : read;
}

Result<uint64_t> FindBatch(const Store& store, const std::string& log, const std::string& source,
                           uint64_t position, const std::vector<Draft>& drafts) {
  const Msg place = Msg("position {} of source {}", {position, source});
  const Msg hint = Msg("positions of a source must grow; ask SourcePosition where it is");
  ASSIGN_OR_RETURN(const uint64_t last, store.FindPosition(log, source, position));
  if (last == 0) {
    return Status(Code::kGap, Msg("{} was never appended here, and later ones were", {place}),
                  hint);
  }
  // A retry is idempotent only if it repeats the same batch. The batch is read backwards, up to one
  // record more than was sent, so that a longer batch does not pass for it.
  std::vector<Draft> held;
  for (uint64_t index = last; index > 0 && held.size() <= drafts.size(); --index) {
    ASSIGN_OR_RETURN(Record record, ReadRecord(store, log, index));
    if (record.source != source || record.position != position) break;
    held.push_back({record.kind, std::move(record.package), std::move(record.item),
                    std::move(record.title), std::move(record.value), std::move(record.unit),
                    std::move(record.payload), std::move(record.documents)});
  }
  if (std::equal(held.rbegin(), held.rend(), drafts.begin(), drafts.end())) return last;
  return Status(
      Code::kGap,
      Msg("{} holds something else already, up to record {}; what was sent now is not in the log",
          {place, last}),
      hint);
}

Result<uint64_t> IndexAtTime(const LogStore& store, const std::string& log, uint64_t last,
                             int64_t time_us) {
  return SearchTime([&](uint64_t index) { return ReadRecord(store, log, index); }, last, time_us);
}

}  // namespace kembar
