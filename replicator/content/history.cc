// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/history.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <variant>

#include "replicator/content/rewrites.h"
#include "replicator/log/items.h"
#include "replicator/proof/links.h"
#include "replicator/schema/file_walk.h"

namespace kembar {
namespace {

class HistoryReader {
 public:
  HistoryReader(const Store& store, const std::string& log, uint64_t as_of,
                const std::string& package)
      : store_(store), log_(log), as_of_(as_of), package_(package), rewrites_(store, log, as_of) {}

  Result<PackageHistory> Run() {
    ASSIGN_OR_RETURN(const Versions own, List(package_, ""));
    for (size_t i = own.size(); i-- > 0;) {
      const bool follows = i + 1 < own.size() && own[i + 1]->item == own[i]->item;
      RETURN_IF_ERROR(Add(*own[i], follows ? own[i + 1] : nullptr));
    }
    RETURN_IF_ERROR(ReadAttachments());
    FindLinks();
    for (const auto& file : links_.documents) RETURN_IF_ERROR(List("", file.first, true).status());
    for (const auto& folder : links_.folders) RETURN_IF_ERROR(List("", folder.first).status());
    FindLinks();
    RETURN_IF_ERROR(AddRowsOnTheWay());
    std::map<std::string_view, Versions> files;
    for (const auto& [index, version] : versions_) {
      if (links_.documents.contains(version.item)) files[version.item].push_back(&version);
    }
    for (const auto& file : files) RETURN_IF_ERROR(AddFile(file.second));
    return std::move(history_);
  }

 private:
  using Versions = std::vector<const ItemVersion*>;

  // Adds versions to versions_, and returns them by item, the newest first.
  Result<Versions> List(const std::string& package, const std::string& prefix, bool exact = false) {
    Versions found;
    RETURN_IF_ERROR(store_.VisitItems(log_, {package, prefix, as_of_}, [&](const ItemVersion& one) {
      if (exact && one.item != prefix) return Visit::kNextPackage;  // the shortest name is first
      found.push_back(&versions_.try_emplace(one.index, one).first->second);
      return Visit::kNext;
    }));
    return found;
  }

  // Empty if the record is damaged. The state of the package tells of that.
  Result<std::string> PayloadAt(uint64_t index) const {
    Result<Record> record = ReadRecord(store_, log_, index);
    if (record.status().code() == Code::kCorrupt) return std::string();
    RETURN_IF_ERROR(record.status());
    return std::move(record->payload);
  }

  Result<std::optional<ItemVersion>> RowAt(const std::string& package, const std::string& item,
                                           uint64_t index) const {
    Result<ItemVersion> row = FindItem(store_, log_, index, package, item);
    const Code code = row.status().code();
    if (code == Code::kNotFound || code == Code::kInvalid) return std::optional<ItemVersion>();
    RETURN_IF_ERROR(row.status());
    return std::optional(*std::move(row));
  }

  Status Add(const ItemVersion& version, const ItemVersion* before = nullptr) {
    if (history_.records.contains(version.index)) return {};
    int64_t changed_us = version.time_us;
    bool rewrite = false;
    if (version.kind == RecordKind::kDelete) {
      ASSIGN_OR_RETURN(const Rewrites::Fate fate, rewrites_.FateOf(version));
      rewrite = fate == Rewrites::Fate::kRewritten;
      if (rewrite) changed_us = 0;
    } else {
      ASSIGN_OR_RETURN(const auto origin, rewrites_.OriginOf(version, before));
      rewrite = origin.has_value();
      if (rewrite) changed_us = 0;
      if (origin && !history_.records.contains(origin->index)) {  // it has changed elsewhere
        ASSIGN_OR_RETURN(const ItemVersion first, rewrites_.FirstOf(version));
        changed_us = first.time_us;
      }
    }
    history_.records[version.index] = {version.time_us, rewrite};
    history_.last_change_us = std::max(history_.last_change_us, changed_us);
    return {};
  }

  // Reads all that was ever reachable. The links then say what was so at one time.
  Status ReadAttachments() {
    const NameId start = HolderOfPackage(package_);
    FileWalk<std::monostate> walk;
    walk.Ask(start, start, {});
    const auto read = [&](const std::vector<NameId>& holders) -> Status {
      for (const NameId holder : holders) {
        ASSIGN_OR_RETURN(const Versions found, List(kNoPackage, AttachmentsOf(holder)));
        for (const ItemVersion* version : found) {
          ASSIGN_OR_RETURN(payloads_[version->index], PayloadAt(version->index));
          Result<Attachment> row = DecodeAttachment(payloads_[version->index]);
          if (!row.ok()) continue;  // a deletion
          for (const AttachmentNumber& one : row->numbers)
            walk.Ask(start, HolderOfNumber(one.table, one.number), {});
          attachments_[version->index] = *std::move(row);
        }
      }
      return {};
    };
    return walk.Run(read, [](std::monostate /*way*/) {});
  }

  void FindLinks() {
    std::vector<RecordView> entries;
    entries.reserve(versions_.size());
    for (const auto& [index, version] : versions_) {
      RecordView& entry = entries.emplace_back();
      entry.index = index;
      entry.kind = version.kind;
      entry.package = version.package;
      entry.item = version.item;
      entry.documents.assign(version.documents.begin(), version.documents.end());
      if (const auto found = payloads_.find(index); found != payloads_.end())
        entry.payload = found->second;
    }
    links_ = proof::FindLinks(package_, entries);
  }

  // A row outside the package counts where it begins or ends a way. Its attachment follows it.
  Status AddRowsOnTheWay() {
    std::set<uint64_t> ends;
    for (const auto& file : links_.documents) {
      for (const proof::Link& link : file.second) ends.insert(link.period.to);
    }
    ends.erase(proof::kNoEnd);
    for (const auto& [index, row] : attachments_) {
      if (!links_.attachments.contains(index) || row.package == package_) continue;
      const uint64_t end = links_.lives.at(index).to;
      for (const uint64_t at : {index, ends.contains(end) ? end : index}) {
        ASSIGN_OR_RETURN(const auto version, RowAt(row.package, row.row, at));
        if (version) RETURN_IF_ERROR(Add(*version));
      }
    }
    return {};
  }

  // A new mapping only shows a link that the application has had since its rows got their values.
  Result<uint64_t> BeginningOf(const proof::Link& link) {
    if (link.way == proof::Way::kOwn) return uint64_t{0};  // the path itself names the package
    std::vector<std::pair<std::string, std::string>> rows = {{package_, link.row}};
    if (const auto last = attachments_.find(link.last); last != attachments_.end()) {
      rows.emplace_back(last->second.package, last->second.row);
    }
    uint64_t from = 0;
    for (const auto& [package, item] : rows) {
      ASSIGN_OR_RETURN(const auto row, RowAt(package, item, link.period.from));
      if (!row || row->kind != RecordKind::kPut) return link.period.from;
      ASSIGN_OR_RETURN(const ItemVersion first, rewrites_.FirstOf(*row));
      from = std::max(from, first.index);
    }
    return from;
  }

  bool IsOther(const std::string& package) const {
    return package != package_ && package != kNoPackage;
  }

  // `versions` are those of one document, the oldest first.
  Status AddFile(const Versions& versions) {
    std::vector<proof::Link>& links = links_.documents.at(versions[0]->item);
    std::ranges::sort(links, {}, [](const proof::Link& one) { return one.period.from; });
    if (versions.size() > 1) {
      ASSIGN_OR_RETURN(links[0].period.from, BeginningOf(links[0]));
    }
    const ItemVersion* first = nullptr;  // the put that has brought the present content
    for (auto at = versions.begin(); at != versions.end(); ++at) {
      const ItemVersion& put = **at;
      const proof::Link* const link = LastLinkTo(put, links);
      if (link == nullptr) continue;
      RETURN_IF_ERROR(Add(put));
      if (first == nullptr) first = &put;
      const uint64_t end = links_.lives.at(put.index).to;
      if (end == proof::kNoEnd && link->period.to == proof::kNoEnd) continue;
      FormerFile former{.item = put.item, .end = FormerFile::End::kDetached};
      const ItemVersion& ending = versions_.at(std::min(end, link->period.to));
      if (ending.index == end) {
        RETURN_IF_ERROR(Add(ending));
        const auto next = std::find_if(at + 1, versions.end(), [](const ItemVersion* one) {
          return one->kind == RecordKind::kPut;
        });
        if (!history_.records.at(end).rewrite) {
          const bool replaced = next != versions.end() &&
                                ((*next)->index == end ||
                                 ((*next)->index == end + 1 && (*next)->package != put.package));
          former.end = replaced ? FormerFile::End::kReplaced : FormerFile::End::kDeleted;
        } else if (next != versions.end() && LastLinkTo(**next, links) != nullptr) {
          continue;  // the same content goes on
        }
      }
      former.ended_us = ending.time_us;
      former.newest = versions.back()->index;
      RETURN_IF_ERROR(AddFormer(*std::exchange(first, nullptr), *link, std::move(former)));
    }
    return {};
  }

  // Null: this is no put, or it has never belonged to the package.
  const proof::Link* LastLinkTo(const ItemVersion& put,
                                const std::vector<proof::Link>& links) const {
    if (put.kind != RecordKind::kPut) return nullptr;
    const proof::Period life = links_.lives.at(put.index);
    const proof::Link* last = nullptr;
    for (const proof::Link& link : links) {
      if (link.period.And(life).empty()) continue;
      if (last == nullptr || link.period.to > last->period.to) last = &link;
    }
    return last;
  }

  Status AddFormer(const ItemVersion& put, const proof::Link& link, FormerFile former) {
    ASSIGN_OR_RETURN(const std::string payload, PayloadAt(put.index));
    former.received_us = put.time_us;
    if (const Result<Document> document = DecodeDocument(payload); document.ok()) {
      former.received_us = document->ReceivedUs(put.time_us);
      former.size = document->size;
      former.sha256 = document->sha256;
    }
    former.shared = IsOther(put.package);
    if (const auto row = attachments_.find(link.last); row != attachments_.end()) {
      if (row->second.folder.empty()) former.name = row->second.name;
      former.shared = former.shared || IsOther(row->second.package);
    }
    history_.former.push_back(std::move(former));
    return {};
  }

  const Store& store_;
  const std::string& log_;
  const uint64_t as_of_;
  const std::string& package_;
  Rewrites rewrites_;

  // All three by index. Only attachments have their payloads here.
  std::map<uint64_t, ItemVersion> versions_;
  std::map<uint64_t, std::string> payloads_;
  std::map<uint64_t, Attachment> attachments_;
  proof::Links links_;
  PackageHistory history_;
};

}  // namespace

Result<PackageHistory> HistoryOfPackage(const Store& store, const std::string& log, uint64_t as_of,
                                        const std::string& package) {
  if (package.empty() || package == kNoPackage) return PackageHistory();
  return HistoryReader(store, log, as_of, package).Run();
}

}  // namespace kembar
