// SPDX-License-Identifier: Apache-2.0
// gather.cc — see gather.h. It first reads all that was ever reachable from the package, and then
// keeps what the links of links.h need.
#include "replicator/proof/gather.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include "replicator/log/items.h"
#include "replicator/proof/links.h"
#include "replicator/schema/items.h"

namespace kembar::proof {
namespace {

// A node makes a proof in memory. While it is checked, written as text and signed, each record is
// there several times, with its hashes. These are 25 in a log of 30 million records.
constexpr size_t kProofMemoryMax = size_t{256} << 20;
constexpr size_t kMemoryOfRecord = 7'168, kMemoryOfByte = 8;

using ItemNames = std::set<std::string, std::less<>>;

class Gatherer {
 public:
  Gatherer(const Store& store, const std::string& log, uint64_t as_of, const std::string& package,
           bool with_shared)
      : store_(store), log_(log), as_of_(as_of), package_(package), with_shared_(with_shared) {}

  Result<Gathered> Run() {
    RETURN_IF_ERROR(Read(package_, "", nullptr));
    if (frames_.empty() || package_ == kNoPackage) {
      return Status(Code::kNotFound, Msg("log {} has no package {}", {log_, package_}));
    }
    RETURN_IF_ERROR(ReadAttachments());
    ItemNames documents;
    Links links = FindLinks(package_, Entries());
    for (const auto& linked : links.documents) documents.insert(linked.first);
    for (const auto& folder : links.folders) {
      RETURN_IF_ERROR(List("", folder.first, true, [&documents](const ItemVersion& version) {
        documents.insert(version.item);
        return Visit::kNextItem;
      }));
    }
    if (!documents.empty()) RETURN_IF_ERROR(ReadDocuments(documents));

    // The first links only said which documents to read. With these, the links are complete.
    const std::vector<RecordView> entries = Entries();
    links = FindLinks(package_, entries);
    std::map<std::string_view, std::vector<const RecordView*>> by_item;
    for (const RecordView& entry : entries) {
      if (entry.package == package_) Keep(entry);
      by_item[entry.item].push_back(&entry);
    }
    for (const auto& [item, versions] : by_item) {
      if (IsDocument(item)) {
        if (links.documents.contains(item)) RETURN_IF_ERROR(KeepDocument(versions, links));
      } else {
        KeepAttachment(versions, links);
      }
    }
    return std::move(kept_);
  }

 private:
  using EachRecord = std::function<void(const RecordView&)>;

  Status List(const std::string& package, const std::string& prefix, bool brief,
              const std::function<Visit(const ItemVersion&)>& each) const {
    return store_.VisitItems(
        log_, {.package = package, .item_prefix = prefix, .as_of = as_of_, .brief = brief}, each);
  }

  // `indices` may be in any order. `each` may be null.
  Status Pick(std::vector<uint64_t> indices, const EachRecord& each) {
    std::ranges::sort(indices);
    Status failed;
    RETURN_IF_ERROR(store_.Pick(log_, indices, [&](uint64_t index, std::string_view frame) {
      bytes_ += kMemoryOfRecord + kMemoryOfByte * frame.size();
      const Result<RecordView> record = ViewRecord(frames_.emplace(index, frame).first->second);
      failed = record.status();
      if (!record.ok()) return false;
      records_[index] = *record;
      if (each) each(*record);
      return bytes_ <= kProofMemoryMax;
    }));
    if (bytes_ <= kProofMemoryMax) return failed;
    return {Code::kFull, Msg("the records of {} are too large for one proof, which may take {} MiB "
                             "of the node's memory",
                             {package_, kProofMemoryMax >> 20})};
  }

  Status Read(const std::string& package, const std::string& prefix, const EachRecord& each) {
    std::vector<uint64_t> indices;
    RETURN_IF_ERROR(List(package, prefix, true, [&indices](const ItemVersion& version) {
      indices.push_back(version.index);
      return Visit::kNext;
    }));
    return Pick(std::move(indices), each);
  }

  Status ReadAttachments() {
    std::vector<NameId> open = {HolderOfPackage(package_)};
    std::set<NameId> asked(open.begin(), open.end());
    const auto follow = [&](const RecordView& record) {
      const Result<Attachment> attachment = DecodeAttachment(record.payload);
      if (!attachment.ok()) return;
      if (IsForeign(attachment->package)) {
        records_[record.index] = WithheldEntry(record.index, record.item);
        return;
      }
      for (const AttachmentNumber& number : attachment->numbers) {
        const NameId holder = HolderOfNumber(number.table, number.number);
        if (asked.insert(holder).second) open.push_back(holder);
      }
    };
    while (!open.empty()) {
      const NameId holder = open.back();
      open.pop_back();
      RETURN_IF_ERROR(Read(kNoPackage, AttachmentsOf(holder), follow));
    }
    return {};
  }

  // Reads the versions of these documents that are not in the package itself.
  Status ReadDocuments(const ItemNames& items) {
    std::vector<uint64_t> indices;
    for (const std::string& item : items) {
      RETURN_IF_ERROR(List(kNoPackage, item, true, [&](const ItemVersion& version) {
        if (version.item != item) return Visit::kStop;  // the shortest name comes first
        indices.push_back(version.index);
        return Visit::kNext;
      }));
    }
    RETURN_IF_ERROR(List("", kDocumentPrefix, true, [&](const ItemVersion& version) {
      if (version.package == kNoPackage || version.package == package_) return Visit::kNextPackage;
      const auto item = items.find(version.item);
      if (item == items.end()) return Visit::kNextItem;
      if (with_shared_) {
        indices.push_back(version.index);
      } else if (version.kind == RecordKind::kPut) {
        records_[version.index] = WithheldEntry(version.index, *item);
      }
      return Visit::kNext;
    }));
    return Pick(std::move(indices), nullptr);
  }

  // Whether records of this package must be withheld.
  bool IsForeign(std::string_view package) const {
    return !with_shared_ && package != kNoPackage && package != package_;
  }

  std::vector<RecordView> Entries() const {
    return {std::from_range, std::views::values(records_)};
  }

  void Withhold(const RecordView& entry) { kept_.withheld.emplace(entry.index, entry.item); }
  void Keep(const RecordView& entry) {
    if (entry.package == kWithheldPackage) return Withhold(entry);
    kept_.frames.emplace(entry.index, frames_.at(entry.index));
  }

  // Without the deletions, an attachment would seem to last for ever.
  void KeepAttachment(const std::vector<const RecordView*>& versions, const Links& links) {
    bool used = false;
    for (const RecordView* version : versions) {
      if (version->package == package_) continue;
      const bool on_a_way = links.attachments.contains(version->index);
      used = used || on_a_way;
      if (on_a_way || (used && version->kind == RecordKind::kDelete)) Keep(*version);
    }
  }

  Status KeepDocument(const std::vector<const RecordView*>& versions, const Links& links) {
    // Another record of a content that belongs to the package tells nothing new.
    std::set<Digest> contents;
    uint64_t linked_to = 0;
    for (const RecordView* version : versions) {
      if (version->kind != RecordKind::kPut) continue;
      for (const Link& link : links.To(*version)) {
        linked_to = std::max(linked_to, link.period.to);
        const Result<Document> document = DecodeDocument(version->payload);
        if (document.ok()) contents.insert(document->sha256);
      }
    }
    bool shown = false;  // the last put is in the proof
    for (const RecordView* version : versions) {
      if (version->kind != RecordKind::kPut) {
        if (shown) Keep(*version);
        continue;
      }
      ASSIGN_OR_RETURN(const bool foreign, IsOfAnother(*version, links, contents));
      // Of what others did with the path after this package, only the first step is named.
      if (foreign && (shown || version->index < linked_to)) Withhold(*version);
      if (!foreign) Keep(*version);
      shown = !foreign;
    }
    return {};
  }

  // Whether this put must be withheld: its content (`contents` has this package's) has never
  // belonged to this package, and another package has used its path.
  Result<bool> IsOfAnother(const RecordView& put, const Links& links,
                           const std::set<Digest>& contents) {
    if (put.package == kWithheldPackage) return true;
    if (with_shared_ || !links.To(put).empty()) return false;
    const Result<Document> document = DecodeDocument(put.payload);
    if (document.ok() && contents.contains(document->sha256)) return false;
    if (!of_others_) {
      ASSIGN_OR_RETURN(of_others_, PathsOfOthers());
    }
    const auto is_reached = [this](std::string_view name) {
      return of_others_->contains(IdOfName(name));
    };
    return is_reached(put.item) || std::ranges::any_of(FoldersOfDocument(put.item), is_reached);
  }

  // The ids of all documents to which another package has ever led. This reads all attachments, but
  // it is needed only if a path has had a content while it did not belong to the package.
  Result<std::set<NameId>> PathsOfOthers() const {
    std::set<NameId> reached;
    RETURN_IF_ERROR(List("", "", false, [&](const ItemVersion& version) {
      if (!IsForeign(version.package)) return Visit::kNextPackage;
      if (IsDocument(version.item)) reached.insert(IdOfName(version.item));
      for (const std::string& document : version.documents) reached.insert(IdOfName(document));
      return Visit::kNext;
    }));
    std::multimap<NameId, NameId> leads;  // from a holder to a holder or a document
    std::vector<NameId> open;
    const auto add = [&](const Record& record) {
      const std::optional<AttachmentName> name = ParseAttachmentItem(record.item);
      const Result<Attachment> attachment = DecodeAttachment(record.payload);
      if (!name || !attachment.ok()) return true;
      if (IsForeign(attachment->package)) open.push_back(name->holder);
      if (!attachment->folder.empty()) leads.emplace(name->holder, IdOfName(attachment->folder));
      if (attachment->document) leads.emplace(name->holder, IdOfName(*attachment->document));
      for (const AttachmentNumber& number : attachment->numbers) {
        leads.emplace(name->holder, HolderOfNumber(number.table, number.number));
      }
      return true;
    };
    const ItemQuery all{.package = kNoPackage,
                        .package_prefix = "",
                        .item_prefix = kAttachmentPrefix,
                        .as_of = as_of_,
                        .versions_max = UINT64_MAX};
    RETURN_IF_ERROR(ForEachRecord(store_, log_, all, add));
    while (!open.empty()) {
      const NameId id = open.back();
      open.pop_back();
      if (!reached.insert(id).second) continue;
      for (auto at = leads.lower_bound(id); at != leads.end() && at->first == id; ++at) {
        open.push_back(at->second);
      }
    }
    return reached;
  }

  const Store& store_;
  const std::string& log_;
  const uint64_t as_of_;
  const std::string& package_;
  const bool with_shared_;

  std::map<uint64_t, std::string> frames_;
  std::map<uint64_t, RecordView> records_;  // they point into frames_, or into the names of Run
  size_t bytes_ = 0;
  std::optional<std::set<NameId>> of_others_;
  Gathered kept_;
};

}  // namespace

Result<Gathered> Gather(const Store& store, const std::string& log, uint64_t as_of,
                        const std::string& package, bool with_shared) {
  if (package.empty()) return Status(Code::kInvalid, Msg("a package must be named"));
  return Gatherer(store, log, as_of, package, with_shared).Run();
}

}  // namespace kembar::proof
