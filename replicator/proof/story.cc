// SPDX-License-Identifier: Apache-2.0
#include "replicator/proof/story.h"

#include <algorithm>
#include <map>
#include <ranges>

#include "replicator/schema/items.h"

namespace kembar::proof {
namespace {

using End = FileVersion::End;

void EndVersion(End end, uint64_t index, FileStory* story) {
  if (story->versions.empty() || story->versions.back().end != End::kNone) return;
  story->versions.back().end = end;
  story->versions.back().end_index = index;
}

void AddPutToStory(const RecordView& put, const Document& document, const Links& links,
                   FileStory* story) {
  std::vector<FileVersion>& versions = story->versions;
  const bool same = !versions.empty() && versions.back().document.sha256 == document.sha256;
  story->replaced = story->replaced || (!versions.empty() && !same);
  if (!same || versions.back().end != End::kNone) {
    EndVersion(End::kReplaced, put.index, story);
    versions.emplace_back();
    versions.back().document = document;
    versions.back().index = put.index;
  }
  FileVersion& version = versions.back();
  version.last_index = put.index;
  version.document.open = document.open;
  for (const Link& link : links.To(put)) {
    version.contradicted = version.contradicted || IsLack(CompareWithStated(document, link.stated));
    if (version.belongs_from != 0 && version.belongs_from <= link.period.from) continue;
    version.belongs_from = link.period.from;
    version.way = link.way;
    version.row = link.row;
  }
}

// `records` are those of this document.
void AddVersionsToStory(const std::vector<const RecordView*>& records, const Links& links,
                        FileStory* story) {
  const RecordView* living = nullptr;
  for (size_t i = 0; i < records.size(); ++i) {
    const RecordView& record = *records[i];
    if (record.kind == RecordKind::kPut) {
      living = &record;
      const Result<Document> document = DecodeDocument(record.payload);
      if (record.package == kWithheldPackage) {
        ++story->withheld;
        EndVersion(End::kWithheld, record.index, story);
      } else if (document.ok()) {
        AddPutToStory(record, *document, links, story);
      } else {
        EndVersion(End::kReplaced, record.index, story);
      }
      continue;
    }
    // A changed mapping deletes a file in one package, and puts it into another with the next
    // record of the same batch.
    const bool moves = !record.batch_end && i + 1 < records.size() &&
                       records[i + 1]->index == record.index + 1 &&
                       records[i + 1]->kind == RecordKind::kPut;
    if (!moves && living != nullptr && links.lives.at(living->index).to == record.index) {
      EndVersion(End::kDeleted, record.index, story);
    }
  }
}

// `last` is the document's newest record; null: it has none. The first state that applies wins.
// `linked_to` is kNoEnd while some link still ties the document to the package.
void SetStateOfStory(const std::vector<Link>& links, const RecordView* last, FileStory* story) {
  using State = FileStory::State;
  uint64_t linked_to = 0;
  for (const Link& link : links) linked_to = std::max(linked_to, link.period.to);
  const FileVersion* const newest = story->versions.empty() ? nullptr : &story->versions.back();
  if (newest != nullptr && newest->end == End::kDeleted && newest->end_index == last->index) {
    story->state = State::kDeleted;
    story->state_index = newest->end_index;
  } else if (linked_to != kNoEnd && last != nullptr) {
    story->state = State::kDetached;
    story->state_index = linked_to;
  } else if (last != nullptr && last->package == kWithheldPackage) {
    story->state = State::kWithheld;
  } else if (newest == nullptr || newest->end != End::kNone) {
    story->state = State::kMissing;
  }
}

}  // namespace

std::vector<FileStory> FileStories(std::string_view package, std::span<const RecordView> entries) {
  const Links links = FindLinks(package, entries);
  std::map<std::string_view, std::vector<const RecordView*>> by_item;
  for (const RecordView& entry : entries) {
    if (IsDocument(entry.item)) by_item[entry.item].push_back(&entry);
  }
  std::vector<FileStory> stories;
  for (const auto& [item, leading] : links.documents) {
    const std::vector<const RecordView*>& records = by_item[item];
    FileStory& story = stories.emplace_back();
    story.item = item;
    AddVersionsToStory(records, links, &story);
    SetStateOfStory(leading, records.empty() ? nullptr : records.back(), &story);
  }
  return stories;
}

std::vector<ItemStory> ItemStories(std::string_view package, std::span<const RecordView> entries) {
  std::map<std::string_view, ItemStory> by_item;
  for (const RecordView& record : entries) {
    if (record.package != package || IsDocument(record.item)) continue;
    ItemStory& story = by_item[record.item];
    story.versions.push_back(record);
    story.changed = story.changed || record.kind == RecordKind::kDelete ||
                    record.payload != story.versions.front().payload;
  }
  return {std::from_range, std::views::values(by_item) | std::views::as_rvalue};
}

std::vector<ContentMatch> FindContent(std::span<const FileStory> documents,
                                      std::span<const ItemStory> items, const Digest& sha256) {
  std::vector<ContentMatch> matches;
  for (const FileStory& story : documents) {
    const bool changed = story.replaced || story.state != FileStory::State::kPresent;
    for (size_t i = 0; i < story.versions.size(); ++i) {
      const FileVersion& version = story.versions[i];
      if (version.document.sha256 != sha256) continue;
      matches.push_back({story.item, i + 1, story.versions.size(), version.belongs_from, changed});
    }
  }
  for (const auto& [versions, changed] : items) {
    for (size_t i = 0; i < versions.size(); ++i) {
      const RecordView& record = versions[i];
      if (record.kind == RecordKind::kDelete || Sha256({record.payload}) != sha256) continue;
      matches.push_back({std::string(record.item), i + 1, versions.size(), record.index, changed});
    }
  }
  return matches;
}

}  // namespace kembar::proof
