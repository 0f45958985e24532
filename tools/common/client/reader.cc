// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/reader.h"

#include <algorithm>
#include <utility>

#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "tools/common/client/ignored.h"
#include "tools/common/client/losses.h"

namespace kembar::client {
namespace {

template <class Rows, class T>
bool GiveEach(const Rows& rows, const Each<T>& each) {
  return std::all_of(rows.begin(), rows.end(), each);
}

void SetVersionOfRecord(const RecordView& record, v1::ItemVersion* version) {
  version->set_package(ReadableText(record.package));
  version->set_item(ReadableText(record.item));
  version->set_index(record.index);
  version->set_time_us(RecordTime(record));
  version->set_kind(static_cast<v1::RecordKind>(record.kind));
  version->set_payload(record.payload.data(), record.payload.size());
  version->set_payload_bytes(record.payload.size());
  version->clear_documents();
  for (const auto& document : record.documents) version->add_documents(ReadableText(document));
}

Status ListLivingWithPayload(NodeStubs* node, v1::ListItemsRequest request,
                             const std::function<Status(const v1::ItemVersion&)>& each) {
  request.set_with_payload(true);
  request.set_living(true);
  Status odd;
  RETURN_IF_ERROR(ListItems(node, request, [&](const v1::ItemVersion& version) {
    if (version.kind() != v1::RECORD_KIND_PUT) return true;
    odd = each(version);
    return odd.ok();
  }));
  return odd;
}

}  // namespace

Status ReadRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                   const Each<v1::Record>& each) {
  const auto take = [&](const auto& response) { return GiveEach(response.records(), each); };
  return ReadStream(node->log, &v1::Log::Stub::Read, request, take, deadline);
}

Status WatchRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                    const Each<v1::Record>& each) {
  const auto take = [&](const auto& response) { return GiveEach(response.records(), each); };
  return ReadStream(node->log, &v1::Log::Stub::Watch, request, take, deadline);
}

v1::ListItemsRequest ItemsRequest(const std::string& log, const v1::AsOf& as_of,
                                  const std::string& package, std::string_view item_prefix) {
  auto request = RequestFor<v1::ListItemsRequest>(log);
  *request.mutable_as_of() = as_of;
  request.set_package(package);
  request.set_item_prefix(std::string(item_prefix));
  return request;
}

Status ListAnswers(NodeStubs* node, v1::ListItemsRequest request,
                   const Each<v1::ListItemsResponse>& each, const Deadline& deadline) {
  request.set_past_damage(node->losses != nullptr);
  OlderListing older(node, request, deadline);
  Status corrected;
  const auto take = [&](v1::ListItemsResponse& response) {
    if (!response.judged()) corrected = older.Correct(&response);
    if (!corrected.ok()) return false;
    if (!node->losses) return each(response);
    for (const v1::LostItem& item : response.lost_items()) node->losses->Add(item);
    for (const v1::LostRecords& records : response.lost()) node->losses->Add(records);
    return each(response);
  };
  RETURN_IF_ERROR(ReadStream(node->tender, &v1::Tender::Stub::ListItems, request, take, deadline));
  return corrected;
}

Result<v1::ItemVersion> GetItem(NodeStubs* node, v1::GetItemRequest request) {
  request.set_past_damage(node->losses != nullptr);
  const Msg what = Msg("read item {} of log {}", {request.item(), request.log()});
  ASSIGN_OR_RETURN(auto answer, Call(node->tender.get(), &v1::Tender::Stub::GetItem, request,
                                     Millis::max(), what));
  if (node->losses) {
    for (const v1::LostItem& item : answer.lost_items()) node->losses->Add(item);
  }
  if (!answer.has_item()) return Status(Code::kNotFound, Msg("{}: no version can be read", {what}));
  if (!answer.judged()) {
    RETURN_IF_ERROR(CorrectOlderItem(node, request.log(), answer.mutable_item()).Prepend(what));
  }
  return std::move(*answer.mutable_item());
}

Status ListItems(NodeStubs* node, const v1::ListItemsRequest& request,
                 const Each<v1::ItemVersion>& each) {
  bool answered = false;
  Status unreadable;
  v1::ItemVersion version;
  const auto take = [&](const v1::ListItemsResponse& response) {
    answered = true;
    for (const std::string& frame : response.records()) {
      const Result<RecordView> record = ViewRecord(frame);
      unreadable = record.status();
      if (record.ok()) SetVersionOfRecord(*record, &version);
      if (!record.ok() || !each(version)) return false;
    }
    return GiveEach(response.items(), each);
  };
  Status listed = ListAnswers(node, request, take);
  // A node that does not know the items of its lost records gives no records, but still versions.
  if (request.as_records() && listed.code() == Code::kCorrupt && !answered) {
    v1::ListItemsRequest by_name = request;
    by_name.set_as_records(false);
    by_name.set_with_payload(true);
    listed = ListAnswers(node, by_name, take);
  }
  return listed.ok() ? unreadable : listed;
}

Status ForEachLiving(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                     const std::string& package, std::string_view item_prefix,
                     const std::function<Status(const v1::ItemVersion&)>& each) {
  return ListLivingWithPayload(node, ItemsRequest(log, as_of, package, item_prefix), each);
}

Status ForEachLivingInAnyOrder(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                               const std::string& package, std::string_view item_prefix,
                               const std::function<Status(const v1::ItemVersion&)>& each) {
  v1::ListItemsRequest request = ItemsRequest(log, as_of, package, item_prefix);
  request.set_as_records(true);
  return ListLivingWithPayload(node, std::move(request), each);
}

}  // namespace kembar::client
