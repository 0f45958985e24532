// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/room_use.h"

#include <algorithm>
#include <string_view>

#include "replicator/schema/items.h"
#include "replicator/schema/release_order.h"

namespace kembar {
namespace {

RoomUse RoomUseOfDraft(std::string_view source, const Draft& draft) {
  const std::string_view item = draft.item;
  if (IsDocument(item))
    return draft.kind == RecordKind::kDelete ? RoomUse::kFrees : RoomUse::kTakes;
  if (draft.package != kNoPackage || item.starts_with(kRowPrefix)) return RoomUse::kTakes;
  if (item.starts_with(kReleaseItems) || item.starts_with(kAcknowledgedPrefix))
    return RoomUse::kFrees;
  const bool of_uploads =
      IsSourceOfUploads(source) || IsSourceOfUploads(item.substr(item.find('/') + 1));
  const bool of_guard = item.starts_with(kIncidentItems) || item.starts_with(kArchivePrefix);
  return of_uploads || of_guard ? RoomUse::kServes : RoomUse::kTakes;
}

}  // namespace

RoomUse RoomUseOf(std::string_view source, std::span<const Draft> drafts) {
  RoomUse best = RoomUse::kTakes;
  for (const Draft& draft : drafts) {
    const RoomUse use = RoomUseOfDraft(source, draft);
    if (use == RoomUse::kTakes) return use;
    best = std::max(best, use);
  }
  return best;
}

uint64_t RoomOfDrafts(std::span<const Draft> drafts) {
  uint64_t bytes = 0;
  for (const Draft& draft : drafts) bytes += draft.item.size() + draft.payload.size();
  return RoomOfRecords(bytes, drafts.size());
}

bool IsSourceOfUploads(std::string_view source) { return source.starts_with(kDocumentsSources); }

}  // namespace kembar
