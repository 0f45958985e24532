// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/released.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "replicator/schema/items.h"
#include "tools/common/client/reader.h"

namespace kembar::client {
namespace {

constexpr Millis kReleasesAnsweredIn{60'000};

// Returns the frames by index. An order that the node cannot read explains nothing.
Result<std::map<uint64_t, std::string>> FramesOfReleases(NodeStubs* node, const std::string& log) {
  v1::ListItemsRequest request = ItemsRequest(log, {}, kNoPackage, kReleaseItems);
  request.set_versions_max(UINT32_MAX);
  request.set_as_records(true);
  request.set_past_damage(true);
  std::map<uint64_t, std::string> frames;
  const auto take = [&frames](const v1::ListItemsResponse& answer) {
    for (const std::string& frame : answer.records()) {
      const Result<RecordView> record = ViewRecord(frame);
      if (record.ok() && ReleaseBook::Concerns(*record)) frames[record->index] = frame;
    }
    return true;
  };
  RETURN_IF_ERROR(ReadStream(node->tender, &v1::Tender::Stub::ListItems, request, take)
                      .Prepend(Msg("list the releases")));
  return frames;
}

Result<ReleaseBook> BookOfNode(NodeStubs* node, const std::string& log,
                               const std::map<uint64_t, std::string>& frames) {
  const auto answer =
      Call(node->checkpoints.get(), &v1::Checkpoints::Stub::Get,
           RequestFor<v1::CheckpointsRequest>(log), kReleasesAnsweredIn, Msg("list the releases"));
  if (answer.status().code() == Code::kUnimplemented) return ReleaseBook(std::vector<NoteKey>());
  RETURN_IF_ERROR(answer.status());
  std::string lines;
  for (const std::string& key : answer->keys()) lines += key + "\n";
  ASSIGN_OR_RETURN(std::vector<NoteKey> keys, ParseNoteKeys(lines));
  ReleaseBook book(std::move(keys));
  for (const auto& frame : frames) book.Take(*ViewRecord(frame.second));
  return book;
}

Result<v1::ListReleasesResponse> ReleasesAtNode(NodeStubs* node, const std::string& log,
                                                bool with_puts) {
  auto request = RequestFor<v1::ListReleasesRequest>(log);
  request.set_with_puts(with_puts);
  return Call(node->release.get(), &v1::ContentRelease::Stub::List, request, kReleasesAnsweredIn,
              Msg("list the releases"));
}

// The orders of which one of the other nodes says that its contents stay. A node that gives no
// answer must not hold a restore up.
std::set<std::string> DisputedOrders(const Nodes& nodes, const std::string& log) {
  std::set<std::string> disputed;
  for (size_t other = 1; other < nodes.size(); ++other) {
    const auto listed = ReleasesAtNode(nodes[other].get(), log, /*with_puts=*/false);
    if (!listed.ok()) continue;
    for (const v1::ReleaseInfo& one : listed->releases()) {
      if (one.state() == v1::RELEASE_STATE_WAITING || one.state() == v1::RELEASE_STATE_DONE)
        continue;
      disputed.insert(one.id());
    }
  }
  return disputed;
}

Result<ReleasedContents> AskNodesForReleased(const Nodes& nodes, const std::string& log) {
  NodeStubs* const node = nodes.front().get();
  ReleasedContents released;
  ASSIGN_OR_RETURN(const auto frames, FramesOfReleases(node, log));
  if (frames.empty()) return released;
  ASSIGN_OR_RETURN(const ReleaseBook book, BookOfNode(node, log, frames));
  if (book.MayBeGone().empty()) return released;
  ASSIGN_OR_RETURN(const v1::ListReleasesResponse listed,
                   ReleasesAtNode(node, log, /*with_puts=*/true));
  const std::set<std::string> disputed = DisputedOrders(nodes, log);
  for (const v1::ReleaseInfo& one : listed.releases()) {
    const ReleaseEntry* const entry = book.Find(one.id());
    if (entry == nullptr || disputed.contains(one.id())) continue;
    const bool done = one.state() == v1::RELEASE_STATE_DONE;
    if (!done && (one.state() != v1::RELEASE_STATE_WAITING || !entry->Agreed())) continue;
    for (const uint64_t put : entry->order.puts) released.anywhere.emplace(put, one.id());
    for (const uint64_t put : one.released_puts()) {
      if (std::ranges::binary_search(entry->order.puts, put)) released.here.emplace(put, one.id());
    }
    if (done || !one.released_puts().empty())
      released.shown_at = std::max(released.shown_at, entry->Records().back());
  }
  return released;
}

}  // namespace

Result<ReleasedContents> ReadReleasedContents(const Nodes& nodes, const std::string& log) {
  Result<ReleasedContents> released = AskNodesForReleased(nodes, log);
  // A damaged node needs its copies most. They then report the erased contents as missing.
  if (released.status().code() == Code::kCorrupt) return ReleasedContents();
  return released;
}

}  // namespace kembar::client
