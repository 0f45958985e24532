// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/reader.h"

#include <algorithm>

#include "replicator/text/texts.h"
#include "tools/common/client/losses.h"

namespace kembar::client {
namespace {

template <class Rows, class T>
bool GiveEach(const Rows& rows, const Each<T>& each) {
  return std::all_of(rows.begin(), rows.end(), each);
}

}  // namespace

Status FellSilent(Millis silence) {
  return {Code::kUnavailable,
          Msg("the node has sent nothing for {}", {DurationMsg(silence.count())}),
          Msg("type there: kembarctl doctor")};
}

Status ReadRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                   const Each<v1::Record>& each) {
  const auto take = [&](const auto& response) { return GiveEach(response.records(), each); };
  return ReadStream(node->log, &v1::Log::Stub::Read, request, take, deadline, node->silence);
}

Status WatchRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                    const Each<v1::Record>& each) {
  const auto take = [&](const auto& response) { return GiveEach(response.records(), each); };
  return ReadStream(node->log, &v1::Log::Stub::Watch, request, take, deadline, kMayBeSilent);
}

v1::ListItemsRequest ItemsRequest(const std::string& log, const v1::AsOf& as_of,
                                  const std::string& package, std::string_view item_prefix) {
  auto request = RequestFor<v1::ListItemsRequest>(log);
  *request.mutable_as_of() = as_of;
  request.set_package(package);
  request.set_item_prefix(std::string(item_prefix));
  return request;
}

Status ListCounted(NodeStubs* node, const v1::ListItemsRequest& request,
                   const Each<v1::ListItemsResponse>& each, const Deadline& deadline) {
  return ReadStream(node->tender, &v1::Tender::Stub::ListItems, request, each, deadline,
                    node->silence);
}

Status ListAnswers(NodeStubs* node, v1::ListItemsRequest request,
                   const Each<v1::ListItemsResponse>& each, const Deadline& deadline) {
  request.set_past_damage(node->losses != nullptr);
  const auto take = [&](const v1::ListItemsResponse& response) {
    if (node->losses) node->losses->Add(response);
    return each(response);
  };
  return ListCounted(node, request, take, deadline);
}

}  // namespace kembar::client
