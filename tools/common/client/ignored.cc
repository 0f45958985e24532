// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/ignored.h"

#include <ranges>

#include "replicator/log/item_index.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/authors.h"
#include "tools/common/client/reader.h"

namespace kembar::client {
namespace {

// The newest record that counts among record `index` and the older versions of its item.
Result<std::optional<v1::Record>> NewestCounted(NodeStubs* node, const std::string& log,
                                                uint64_t index, const Deadline& deadline) {
  while (true) {
    auto read = RequestFor<v1::ReadRequest>(log);
    read.set_from(index);
    read.set_to(index);
    read.set_with_frames(true);
    v1::Record record;
    RETURN_IF_ERROR(ReadRecords(node, read, deadline, [&record](const v1::Record& found) {
      record = found;
      return true;
    }));
    if (record.index() != index) {
      return Status(Code::kUnavailable,
                    Msg("{} has not committed record {}", {node->address, index}));
    }
    if (IsCountedItem(record)) return std::optional(std::move(record));
    if (node->ignored) node->ignored->Add(record);
    auto get = RequestFor<v1::GetItemRequest>(log);
    get.set_package(record.package());
    get.set_item(record.item());
    get.mutable_as_of()->set_index(index - 1);
    const auto older =
        Call(node->tender.get(), &v1::Tender::Stub::GetItem, get,
             deadline.Within(node->silence).remaining(), Msg("read item {}", {record.item()}));
    if (older.status().code() == Code::kNotFound) return std::optional<v1::Record>();
    RETURN_IF_ERROR(older.status());
    if (older->item().index() >= index) {
      return Status(Code::kCorrupt, Msg("{} gives the versions of {} in a wrong order",
                                        {node->address, record.item()}));
    }
    index = older->item().index();
  }
}

v1::ItemVersion VersionOfCounted(const v1::Record& record, bool with_payload) {
  v1::ItemVersion version;
  version.set_package(record.package());
  version.set_item(record.item());
  version.set_index(record.index());
  version.set_kind(record.kind());
  version.set_time_us(RecordTime(record));
  version.set_payload_bytes(record.payload().size());
  version.set_payload_sha256(std::string(AsBytes(Sha256({record.payload()}))));
  *version.mutable_documents() = record.documents();
  if (with_payload) version.set_payload(record.payload());
  return version;
}

}  // namespace

bool IsCountedItem(const v1::Record& record) {
  return (record.kind() == v1::RECORD_KIND_PUT || record.kind() == v1::RECORD_KIND_DELETE) &&
         CountsFrom(record.source(), record.package(), record.item());
}

void IgnoredRecords::Add(v1::Record record) {
  record.clear_payload();
  record.clear_frame();
  const std::lock_guard lock(mutex_);
  records_.emplace(record.index(), record);  // a copy, which keeps no memory of the payload
}

std::vector<v1::Record> IgnoredRecords::list() const {
  const std::lock_guard lock(mutex_);
  return {std::from_range, std::views::values(records_)};
}

Status ForEachIgnored(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                      const std::function<void(const v1::Record&)>& each) {
  // An older node does not know the question, and finds no item with this name.
  v1::ListItemsRequest request = ItemsRequest(log, as_of, kNoPackage, kIgnoredItem);
  request.set_ignored(true);
  request.set_past_damage(true);
  return ReadStream(node->tender, &v1::Tender::Stub::ListItems, request,
                    [&each](const v1::ListItemsResponse& answer) {
                      for (const v1::Record& record : answer.ignored()) each(record);
                      return true;
                    });
}

Status OlderListing::Correct(v1::ListItemsResponse* answer) {
  RETURN_IF_ERROR(CorrectRecords(answer));
  if (answer->items().empty()) return {};
  if (!suspects_) RETURN_IF_ERROR(FindSuspects());
  if (suspects_->empty()) return {};
  google::protobuf::RepeatedPtrField<v1::ItemVersion> listed;
  listed.Swap(answer->mutable_items());
  for (v1::ItemVersion& version : listed) {
    if (suspects_->contains({version.package(), version.item()})) {
      ASSIGN_OR_RETURN(const auto counted,
                       NewestCounted(node_, request_.log(), version.index(), deadline_));
      // If several versions are listed, the older one comes anyway.
      if (!counted || (counted->index() != version.index() && request_.versions_max() > 1))
        continue;
      version = VersionOfCounted(*counted, request_.with_payload());
    }
    if (request_.referring() && version.documents().empty()) continue;
    *answer->add_items() = std::move(version);
  }
  return {};
}

Status OlderListing::CorrectRecords(v1::ListItemsResponse* answer) {
  google::protobuf::RepeatedPtrField<std::string> listed;
  listed.Swap(answer->mutable_records());
  for (std::string& frame : listed) {
    ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
    if (!IsIgnored(record)) {
      answer->add_records(std::move(frame));
      continue;
    }
    ASSIGN_OR_RETURN(const auto counted,
                     NewestCounted(node_, request_.log(), record.index, deadline_));
    // As in Correct: a listing of several versions brings the older one anyway.
    if (counted && request_.versions_max() <= 1) answer->add_records(counted->frame());
  }
  return {};
}

// Only a listing of whole records tells their sources.
Status OlderListing::FindSuspects() {
  v1::ListItemsRequest request = request_;
  request.set_as_records(true);
  request.set_past_damage(true);
  decltype(suspects_)::value_type found;
  Status unreadable;
  const auto take = [&](const v1::ListItemsResponse& answer) {
    for (const std::string& frame : answer.records()) {
      const Result<RecordView> record = ViewRecord(frame);
      unreadable = record.status();
      if (!record.ok()) return false;
      if (IsIgnored(*record)) found.emplace(record->package, record->item);
    }
    return true;
  };
  RETURN_IF_ERROR(
      ReadStream(node_->tender, &v1::Tender::Stub::ListItems, request, take, deadline_));
  if (unreadable.ok()) suspects_ = std::move(found);
  return unreadable;
}

Status CorrectOlderItem(NodeStubs* node, const std::string& log, const Deadline& deadline,
                        v1::ItemVersion* version) {
  ASSIGN_OR_RETURN(const auto counted, NewestCounted(node, log, version->index(), deadline));
  if (!counted) return {Code::kNotFound, Msg("no version of {} counts", {version->item()})};
  *version = VersionOfCounted(*counted, /*with_payload=*/true);
  return {};
}

}  // namespace kembar::client
