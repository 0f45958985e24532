// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/space_use.h"

#include <algorithm>
#include <string_view>

#include "replicator/schema/erasure_order.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

SpaceUse SpaceUseOfDraft(std::string_view source, const Draft& draft) {
  const std::string_view item = draft.item;
  if (IsDocument(item))
    return draft.kind == RecordKind::kDelete ? SpaceUse::kFrees : SpaceUse::kTakes;
  if (draft.package != kNoPackage || item.starts_with(kRowPrefix)) return SpaceUse::kTakes;
  if (item.starts_with(kErasureItems) || item.starts_with(kAcknowledgedPrefix))
    return SpaceUse::kFrees;
  const bool of_uploads =
      IsSourceOfUploads(source) || IsSourceOfUploads(item.substr(item.find('/') + 1));
  const bool of_guard = item.starts_with(kIncidentItems) || item.starts_with(kArchivePrefix);
  return of_uploads || of_guard ? SpaceUse::kServes : SpaceUse::kTakes;
}

}  // namespace

SpaceUse SpaceUseOf(std::string_view source, std::span<const Draft> drafts) {
  SpaceUse best = SpaceUse::kTakes;
  for (const Draft& draft : drafts) {
    const SpaceUse use = SpaceUseOfDraft(source, draft);
    if (use == SpaceUse::kTakes) return use;
    best = std::max(best, use);
  }
  return best;
}

uint64_t DiskBytesOfDrafts(std::span<const Draft> drafts) {
  uint64_t bytes = 0;
  for (const Draft& draft : drafts) bytes += draft.item.size() + draft.payload.size();
  return DiskBytesOfRecords(bytes, drafts.size());
}

bool IsSourceOfUploads(std::string_view source) { return source.starts_with(kDocumentsSources); }

}  // namespace kembar
