// SPDX-License-Identifier: Apache-2.0
// wire_fuzz.cc — any message of a peer's link or of a client: it is refused, or it gives values
// that a node can store and send on. The first byte says which kind of message the rest is.
// One kind is a node's status, as a tool reads it.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "kembar/v1/log.pb.h"
#include "kembar/v1/replication.pb.h"
#include "node/rpc/convert_link.h"
#include "proto/wire/bounded_parse.h"
#include "proto/wire/convert.h"
#include "replicator/base/check.h"
#include "replicator/core/replica.h"
#include "replicator/log/control.h"
#include "tools/common/client/cluster.h"

namespace kembar {
namespace {

template <class Message>
bool Parse(std::string_view bytes, Message* message) {
  const int size = static_cast<int>(bytes.size());
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(bytes.data()), size);
  int64_t left = kMessageElementsMax;
  return CountElements(&in, *Message::descriptor(), &left) &&
         message->ParseFromArray(bytes.data(), size);
}

void FromPeer(std::string_view bytes) {
  v1::LinkMessage in, out;
  if (!Parse(bytes, &in)) return;
  const std::string log = in.log();
  Result<LinkPayload> payload = FromProto(&in);
  if (payload.ok()) ToProto(log, *std::move(payload), &out);
  // One text that is not UTF-8 would make the status of all logs unreadable.
  CHECK(in.ParseFromString(out.SerializeAsString()));
}

void Keep(RecordKind kind, std::string payload) {
  const std::string frame = EncodeRecord({.index = 1,
                                          .epoch = kFirstEpoch,
                                          .time_us = 1,
                                          .kind = kind,
                                          .payload = std::move(payload)});
  CHECK(DecodeRecord(frame).ok());
}

void StateFromClient(std::string_view bytes) {
  v1::ControlState in;
  ControlState state;
  if (!Parse(bytes, &in) || !FromProto(in, &state).ok()) return;
  Keep(RecordKind::kEpochStart, EncodeControl(state));
}

void AppendFromClient(std::string_view bytes) {
  v1::AppendRequest in;
  AppendRequest request;
  if (!Parse(bytes, &in) || !FromProto(&in, &request).ok()) return;
  for (Draft& draft : request.drafts) {
    if (ValidateDraft(draft).ok()) Keep(draft.kind, std::move(draft.payload));
  }
}

void StatusFromNode(std::string_view bytes) {
  client::NodeView node{.address = "a:1", .reachable = true};
  if (!Parse(bytes, &node.status)) return;
  node.name = node.status.node();
  std::vector<client::NodeView> views = client::Unasked({node});
  views.push_back(node);
  views = client::Merge(std::move(views));
  // Whatever a node says of others, it cannot make them answer.
  CHECK(std::ranges::count(views, true, &client::NodeView::reachable) == 1);
  CHECK(client::OfLog(views, "log").size() <= views.size());
}

}  // namespace
}  // namespace kembar

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 4) {
    case 0: kembar::FromPeer(bytes); break;
    case 1: kembar::StateFromClient(bytes); break;
    case 3: kembar::StatusFromNode(bytes); break;
    default: kembar::AppendFromClient(bytes); break;
  }
  return 0;
}
