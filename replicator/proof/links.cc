// SPDX-License-Identifier: Apache-2.0
#include "replicator/proof/links.h"

#include <optional>
#include <tuple>
#include <utility>

#include "replicator/schema/items.h"

namespace kembar::proof {
namespace {

// A document and an attachment are found by their names, in whatever package they are. So a put
// ends the life of the last put of that name anywhere. A deletion ends only a put of its own
// package, or a withheld one, so that a moved file outlives its deletion from the old package.
std::map<uint64_t, Period> LivesOf(std::span<const RecordView> entries) {
  std::map<uint64_t, Period> lives;
  std::map<std::pair<std::string_view, std::string_view>, const RecordView*> living;
  for (const RecordView& entry : entries) {
    const bool loose = entry.package == kWithheldPackage || entry.package == kNoPackage;
    const bool by_name = loose || IsDocument(entry.item);
    // kWithheldPackage is empty, so here it serves as the key for "in any package".
    const RecordView*& before = living[{by_name ? kWithheldPackage : entry.package, entry.item}];
    const bool put = entry.kind == RecordKind::kPut;
    if (before != nullptr &&
        (put || before->package == entry.package || before->package == kWithheldPackage)) {
      lives[before->index].to = entry.index;
      before = nullptr;
    }
    if (!put) continue;
    lives[entry.index].from = entry.index;
    before = &entry;
  }
  return lives;
}

// One version of an attachment, as a step from its holder towards a file.
struct Hop {
  uint64_t index = 0;
  std::optional<Attachment> attachment;  // unset: it is withheld or cannot be read
};
// The key is the holder, and whether that is a number.
using Hops = std::map<std::pair<NameId, bool>, std::vector<Hop>>;

Hops HopsOf(std::span<const RecordView> entries) {
  Hops hops;
  for (const RecordView& entry : entries) {
    const bool loose = entry.package == kWithheldPackage || entry.package == kNoPackage;
    if (!loose || entry.kind != RecordKind::kPut) continue;
    const std::optional<AttachmentName> name = ParseAttachmentItem(entry.item);
    if (!name) continue;
    Hop& hop = hops[{name->holder, name->ByNumber()}].emplace_back();
    hop.index = entry.index;
    Result<Attachment> attachment = DecodeAttachment(entry.payload);
    if (attachment.ok()) hop.attachment = *std::move(attachment);
  }
  return hops;
}

// Follows the numbers that one row of the package has held during `held`. It is a graph search that
// intersects the period with the life of each hop, and stops where nothing is left of it.
void FollowNumbers(const Hops& hops, const Attachment& first, const Period& held, Links* links) {
  std::set<std::tuple<NameId, uint64_t, uint64_t>> asked;  // numbers may form a circle
  std::vector<std::pair<NameId, Period>> open;
  const auto ask = [&](const Attachment& row, const Period& period) {
    for (const AttachmentNumber& number : row.numbers) {
      const NameId holder = HolderOfNumber(number.table, number.number);
      if (asked.emplace(holder, period.from, period.to).second) open.emplace_back(holder, period);
    }
  };
  ask(first, held);
  while (!open.empty()) {
    const auto [holder, period] = open.back();
    open.pop_back();
    const auto found = hops.find({holder, true});
    if (found == hops.end()) continue;
    for (const Hop& hop : found->second) {
      const Period both = period.And(links->lives.at(hop.index));
      if (both.empty()) continue;
      links->attachments.insert(hop.index);
      if (!hop.attachment) continue;
      ask(*hop.attachment, both);
      if (const std::string& folder = hop.attachment->folder; !folder.empty()) {
        links->folders[folder].push_back({both, Way::kAttachment, first.row, {}, hop.index});
      }
      const std::string document = hop.attachment->document.value_or("");
      if (!IsDocument(document)) continue;
      links->documents[document].push_back(
          {both, Way::kAttachment, first.row, hop.attachment->stated, hop.index});
    }
  }
}

void LinkToFolders(const RecordView& put, Links* links) {
  for (const std::string_view folder : FoldersOfDocument(put.item)) {
    const auto found = links->folders.find(folder);
    if (found == links->folders.end()) continue;
    for (const Link& link : found->second) {
      if (link.period.And(links->lives.at(put.index)).empty()) continue;
      std::vector<Link>& known = links->documents[std::string(put.item)];
      const auto is_same = [&link](const Link& one) {
        return one.period == link.period && one.last == link.last;
      };
      if (std::ranges::none_of(known, is_same)) known.push_back(link);
    }
  }
}

}  // namespace

RecordView WithheldEntry(uint64_t index, std::string_view item) {
  RecordView entry;
  entry.index = index;
  entry.package = kWithheldPackage;
  entry.item = item;
  return entry;
}

std::vector<Link> Links::To(const RecordView& put) const {
  std::vector<Link> cut;
  const auto found = documents.find(put.item);
  if (found == documents.end()) return cut;
  for (Link link : found->second) {
    link.period = link.period.And(lives.at(put.index));
    if (!link.period.empty()) cut.push_back(std::move(link));
  }
  return cut;
}

Links FindLinks(std::string_view package, std::span<const RecordView> entries) {
  Links links;
  links.lives = LivesOf(entries);
  for (const RecordView& entry : entries) {
    if (entry.package != package || entry.kind != RecordKind::kPut) continue;
    const Period life = links.lives.at(entry.index);
    const std::string item(entry.item);
    if (IsDocument(item)) links.documents[item].push_back({life, Way::kOwn});
    for (const std::string_view document : entry.documents) {
      if (!IsDocument(document)) continue;
      links.documents[std::string(document)].push_back({life, Way::kRow, item});
    }
  }
  const Hops hops = HopsOf(entries);
  const auto own = hops.find({HolderOfPackage(package), false});
  if (own == hops.end()) return links;
  for (const Hop& hop : own->second) {
    // A holder is only a short hash, but the payload has the package's whole name.
    if (!hop.attachment || hop.attachment->package != package) continue;
    links.attachments.insert(hop.index);
    FollowNumbers(hops, *hop.attachment, links.lives.at(hop.index), &links);
  }
  for (const RecordView& entry : entries) {
    if (entry.kind == RecordKind::kPut) LinkToFolders(entry, &links);
  }
  return links;
}

}  // namespace kembar::proof
