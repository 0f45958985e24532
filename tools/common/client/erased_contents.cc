// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/erased_contents.h"

#include <algorithm>
#include <set>
#include <utility>

#include "tools/common/client/reader.h"

namespace kembar::client {
namespace {

constexpr Millis kErasuresAnsweredIn{60'000};

// Returns the frames by index. An order that the node cannot read explains nothing.
Result<std::map<uint64_t, std::string>> FramesOfErasures(NodeStubs* node, const std::string& log) {
  v1::ListItemsRequest request = ItemsRequest(log, {}, kNoPackage, kErasureItems);
  request.set_versions_max(UINT32_MAX);
  request.set_as_records(true);
  request.set_past_damage(true);
  std::map<uint64_t, std::string> frames;
  const auto take = [&frames](const v1::ListItemsResponse& answer) {
    for (const std::string& frame : answer.records()) {
      const Result<RecordView> record = ViewRecord(frame);
      if (record.ok() && ErasureOrders::Concerns(*record)) frames[record->index] = frame;
    }
    return true;
  };
  RETURN_IF_ERROR(ReadStream(node->tender, &v1::Tender::Stub::ListItems, request, take)
                      .Prepend(Msg("list the releases")));
  return frames;
}

Result<ErasureOrders> ErasureOrdersOfNode(NodeStubs* node, const std::string& log,
                                          const std::map<uint64_t, std::string>& frames) {
  const auto answer =
      Call(node->checkpoints.get(), &v1::Checkpoints::Stub::Get,
           RequestFor<v1::CheckpointsRequest>(log), kErasuresAnsweredIn, Msg("list the releases"));
  RETURN_IF_ERROR(answer.status());
  std::string lines;
  for (const std::string& key : answer->keys()) lines += key + "\n";
  ASSIGN_OR_RETURN(std::vector<NoteKey> keys, ParseNoteKeys(lines));
  ErasureOrders orders(std::move(keys));
  for (const auto& frame : frames) orders.Take(*ViewRecord(frame.second));
  return orders;
}

Result<v1::ListReleasesResponse> ErasuresAtNode(NodeStubs* node, const std::string& log,
                                                bool with_puts) {
  auto request = RequestFor<v1::ListReleasesRequest>(log);
  request.set_with_puts(with_puts);
  return Call(node->erasure.get(), &v1::ContentRelease::Stub::List, request, kErasuresAnsweredIn,
              Msg("list the releases"));
}

// The orders of which one of the other nodes says that its contents stay. A node that gives no
// answer must not hold a restore up.
std::set<std::string> DisputedOrders(const Nodes& nodes, const std::string& log) {
  std::set<std::string> disputed;
  for (size_t other = 1; other < nodes.size(); ++other) {
    const auto listed = ErasuresAtNode(nodes[other].get(), log, /*with_puts=*/false);
    if (!listed.ok()) continue;
    for (const v1::ReleaseInfo& one : listed->releases()) {
      if (one.state() == v1::RELEASE_STATE_WAITING || one.state() == v1::RELEASE_STATE_DONE)
        continue;
      disputed.insert(one.id());
    }
  }
  return disputed;
}

Result<ErasedContents> AskNodesForErased(const Nodes& nodes, const std::string& log) {
  NodeStubs* const node = nodes.front().get();
  ErasedContents erased;
  ASSIGN_OR_RETURN(const auto frames, FramesOfErasures(node, log));
  if (frames.empty()) return erased;
  ASSIGN_OR_RETURN(const ErasureOrders orders, ErasureOrdersOfNode(node, log, frames));
  if (orders.MayBeGone().empty()) return erased;
  ASSIGN_OR_RETURN(const v1::ListReleasesResponse listed,
                   ErasuresAtNode(node, log, /*with_puts=*/true));
  const std::set<std::string> disputed = DisputedOrders(nodes, log);
  for (const v1::ReleaseInfo& one : listed.releases()) {
    const ErasureEntry* const entry = orders.Find(one.id());
    if (entry == nullptr || disputed.contains(one.id())) continue;
    const bool done = one.state() == v1::RELEASE_STATE_DONE;
    if (!done && (one.state() != v1::RELEASE_STATE_WAITING || !entry->Agreed())) continue;
    // A "put" is the record of a document. Another site may have erased all that the order names.
    // What this node says it has erased counts only as far as the order names it.
    for (const uint64_t put : entry->order.puts) erased.anywhere.emplace(put, one.id());
    for (const uint64_t put : one.released_puts()) {
      if (std::ranges::binary_search(entry->order.puts, put)) erased.here.emplace(put, one.id());
    }
    if (done || !one.released_puts().empty())
      erased.shown_at = std::max(erased.shown_at, entry->Records().back());
  }
  return erased;
}

}  // namespace

Result<ErasedContents> ReadErasedContents(const Nodes& nodes, const std::string& log) {
  Result<ErasedContents> erased = AskNodesForErased(nodes, log);
  // A damaged node needs its copies most. They then report the erased contents as missing.
  if (erased.status().code() == Code::kCorrupt) return ErasedContents();
  return erased;
}

std::map<uint64_t, std::string> ErasedRecords(const LogHandle& handle,
                                              const std::shared_ptr<NodeStubs>& node) {
  const Result<ErasedContents> erased =
      ReadErasedContents(handle.cluster()->Holders(handle.log(), node), handle.log());
  if (erased.ok()) return {erased->here.begin(), erased->here.end()};
  handle.audience()->Note(
      Msg("warning: released contents will count as missing: {}", {erased.status().what()}));
  return {};
}

}  // namespace kembar::client
