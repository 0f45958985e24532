// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/history.h"

#include <algorithm>
#include <set>
#include <utility>

#include "replicator/content/local_log_history.h"
#include "replicator/content/record_or_empty.h"
#include "replicator/content/rewrites.h"
#include "replicator/log/items.h"
#include "replicator/plan/package_links.h"

namespace kembar {
namespace {

// It has what Rewrites compares.
ItemVersion VersionInIndex(const LoggedVersion& one) {
  return {one.package,
          one.item,
          one.index,
          one.time_us,
          one.deleted ? RecordKind::kDelete : RecordKind::kPut,
          one.bytes,
          one.sha256};
}

class HistoryReader {
 public:
  HistoryReader(const Store& store, const std::string& log, uint64_t as_of,
                const std::string& package, const PackageLinks& read)
      : store_(store), log_(log), package_(package), read_(read), rewrites_(store, log, as_of) {}

  Result<PackageHistory> Run() {
    std::map<std::string_view, ItemVersion> before;
    for (const auto& [index, version] : read_.versions()) {
      if (version.package != package_) continue;
      const auto [last, is_new] = before.try_emplace(version.item);
      ItemVersion own = VersionInIndex(version);
      RETURN_IF_ERROR(Add(own, is_new ? nullptr : &last->second));
      last->second = std::move(own);
    }
    RETURN_IF_ERROR(AddRowsOnTheWay());
    for (const auto& [item, links] : links_.documents) RETURN_IF_ERROR(AddFile(item, links));
    return std::move(history_);
  }

 private:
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

  // A "way" is a chain of rows from the package to a file, and an "attachment" is the item that
  // records one row's step (file_finder.h). A row outside the package counts where it begins or
  // ends a way. The attachment is recorded after its row, so the row is read as of that index.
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

  // Adds each version of the file that has belonged to the package. A "link" is a period of indices
  // in which the package led to the file, and a "life" one in which a put was the newest version. A
  // content becomes a FormerFile when either ends: detached if the link ends first.
  Status AddFile(const std::string& item, std::vector<proof::Link> links) {
    std::vector<ItemVersion> versions;  // the oldest first
    for (const uint64_t index : read_.RecordsOf(item))
      versions.push_back(VersionInIndex(read_.versions().at(index)));
    std::ranges::sort(links, {}, [](const proof::Link& one) { return one.period.from; });
    if (versions.size() > 1) {
      ASSIGN_OR_RETURN(links[0].period.from, BeginningOf(links[0]));
    }
    const ItemVersion* first = nullptr;  // the put that has brought the present content
    for (auto at = versions.begin(); at != versions.end(); ++at) {
      const ItemVersion& put = *at;
      const proof::Link* const link = LastLinkTo(put, links);
      if (link == nullptr) continue;
      RETURN_IF_ERROR(Add(put));
      if (first == nullptr) {
        first = &put;
        RETURN_IF_ERROR(NoteReturn(put));
      }
      const uint64_t end = links_.lives.at(put.index).to;
      if (end == proof::kNoEnd && link->period.to == proof::kNoEnd) continue;
      FormerFile former{.item = put.item, .end = FormerFile::End::kDetached};
      const LoggedVersion& ending = read_.versions().at(std::min(end, link->period.to));
      if (ending.index == end) {
        RETURN_IF_ERROR(Add(VersionInIndex(ending)));
        const auto next = std::find_if(at + 1, versions.end(), [](const ItemVersion& one) {
          return one.kind == RecordKind::kPut;
        });
        if (!history_.records.at(end).rewrite) {
          // A deletion that a put in another package follows at once is a move, here with a new
          // content.
          const bool replaced =
              next != versions.end() &&
              (next->index == end || (next->index == end + 1 && next->package != put.package));
          former.end = replaced ? FormerFile::End::kReplaced : FormerFile::End::kDeleted;
        } else if (next != versions.end() && LastLinkTo(*next, links) != nullptr) {
          continue;  // the same content goes on
        }
      }
      former.ended_us = ending.time_us;
      former.newest = versions.back().index;
      RETURN_IF_ERROR(AddFormer(*std::exchange(first, nullptr), *link, std::move(former)));
    }
    return {};
  }

  // `put` may bring back a content that its file has lost.
  Status NoteReturn(const ItemVersion& put) {
    std::vector<FormerFile>& former = history_.former;
    if (former.empty() || former.back().item != put.item) return {};
    ASSIGN_OR_RETURN(const Record record, ReadRecordOrEmpty(store_, log_, put.index));
    const Result<Document> document = DecodeDocument(record.payload);
    for (auto one = former.rbegin(); one != former.rend() && one->item == put.item; ++one) {
      if (document.ok() && one->sha256 == document->sha256 && !one->back_us)
        one->back_us = put.time_us;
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
    ASSIGN_OR_RETURN(const Record record, ReadRecordOrEmpty(store_, log_, put.index));
    former.received_us = put.time_us;
    if (const Result<Document> document = DecodeDocument(record.payload); document.ok()) {
      former.received_us = document->ReceivedUs(put.time_us);
      former.size = document->size;
      former.sha256 = document->sha256;
    }
    former.name = read_.NameOf(link);
    former.shared = IsOther(put.package) || (attachments_.contains(link.last) &&
                                             IsOther(attachments_.at(link.last).package));
    history_.former.push_back(std::move(former));
    return {};
  }

  const Store& store_;
  const std::string& log_;
  const std::string& package_;
  const PackageLinks& read_;
  const proof::Links& links_ = read_.links();
  const std::map<uint64_t, Attachment>& attachments_ = read_.attachments();
  Rewrites rewrites_;
  PackageHistory history_;
};

}  // namespace

Result<PackageHistory> HistoryOfPackage(const Store& store, const std::string& log, uint64_t as_of,
                                        const std::string& package) {
  // The state of the package tells of damage.
  LocalLogHistory local(&store, {.log = log, .as_of = as_of}, SkippingDamage());
  ASSIGN_OR_RETURN(const PackageLinks read,
                   PackageLinks::Read(&local, package, as_of, PackageLinks::With::kAllRecords));
  return HistoryReader(store, log, as_of, package, read).Run();
}

}  // namespace kembar
