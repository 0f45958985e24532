// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/former_documents.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "replicator/plan/package_links.h"
#include "tools/restore/changes/concurrent_calls.h"
#include "tools/restore/changes/reinsertions.h"
#include "tools/restore/plan/item_versions.h"

namespace kembar::changes {
namespace {

// The transaction that has broken a reference.
struct BreakingChange {
  uint64_t end = 0;
  bool is_change = false, can_undo = false;
  std::set<std::string> deleted = {};  // rows; not read for a large transaction
};

// A large transaction is not read. The undo itself says if it must refuse it.
Result<BreakingChange> ReadBreakingChange(LogReader* log, const std::string& package,
                                          uint64_t index) {
  constexpr uint64_t kRecordsRead = 200;
  ASSIGN_OR_RETURN(const Transaction around, TransactionAround(log, index));
  BreakingChange found{around.end.index, around.is_change, around.is_change};
  if (!around.is_change || around.end.index - around.before.index > kRecordsRead) return found;
  ASSIGN_OR_RETURN(const Reinsertions reinsertions, FindReinsertions(log, around, {}, package));
  found.can_undo = !reinsertions.replaces_keys;
  found.deleted = reinsertions.deleted;
  return found;
}

bool HasSeveralContents(const restore::ItemVersions& versions) {
  std::set<Digest> contents;
  for (const Version& version : versions) {
    const Result<Document> document = DecodeDocument(version.payload);  // fails for a deletion
    if (document.ok()) contents.insert(document->sha256);
  }
  return contents.size() > 1;
}

class FormerDocumentFinder {
 public:
  FormerDocumentFinder(LogReader* log, const std::string& package, const PackageLinks& history)
      : log_(log), package_(package), history_(history) {}

  Result<FormerDocuments> Run() {
    for (const auto& [item, links] : history_.links().documents) {
      // A link is a period in which the file belongs to the package: by its own record (kOwn), or
      // by a row's reference. An open link ranks first, then a reference, then the latest end.
      const auto rank = [](const proof::Link& one) {
        return std::tuple(one.period.to == proof::kNoEnd, one.way != proof::Way::kOwn,
                          one.period.to);
      };
      files_[item] = FileOf(item, std::ranges::max(links, {}, rank));
      const auto from = [](const proof::Link& one) { return one.period.from; };
      arrivals_.emplace(TimeOf(from(std::ranges::min(links, {}, from))), item);
    }
    FormerDocuments former;
    for (const auto& [item, file] : files_) {
      if (!file.has_left() && HasSeveralContents(file.versions)) former.rewritten.insert(item);
      if (!file.has_left() || IsRenamed(item, file)) continue;
      for (const auto& one : file.breaks) changes_[TimeOf(one.index)][one.index] = {};
    }
    // Records with one time are mostly of one transaction, so each group reads it only once.
    std::vector<std::map<uint64_t, BreakingChange>*> batches;
    batches.reserve(changes_.size());
    for (auto& batch : changes_) batches.push_back(&batch.second);
    RETURN_IF_ERROR(CallConcurrently(batches.size(), [&](size_t at) -> Status {
      BreakingChange last;
      for (auto& [index, change] : *batches[at]) {
        if (index > last.end) {
          ASSIGN_OR_RETURN(last, ReadBreakingChange(log_, package_, index));
        }
        change = last;
      }
      return {};
    }));
    for (const auto& [item, file] : files_) {
      if (file.has_left() && !IsRenamed(item, file)) AddRemoved(item, file, &former.removed);
    }
    std::ranges::stable_sort(former.removed, std::greater(), &RemovedDocument::index);
    return former;
  }

 private:
  struct File {
    proof::Link link;  // the last one
    restore::ItemVersions versions;
    uint64_t put = 0;  // the package's last version; 0: the log has none
    Digest sha256{};
    std::vector<PackageLinks::BrokenReference> breaks = {};

    bool has_left() const { return link.period.to != proof::kNoEnd; }
  };

  int64_t TimeOf(uint64_t index) const { return history_.versions().at(index).time_us; }

  // What other packages did with the path counts only if the file is not where it is expected.
  restore::ItemVersions VersionsOf(const std::string& item) const {
    const bool own = std::ranges::count(history_.links().documents.at(item), proof::Way::kOwn,
                                        &proof::Link::way) != 0;
    restore::ItemVersions all, here;
    const std::set<uint64_t>& records = history_.RecordsOf(item);
    for (auto at = records.rbegin(); at != records.rend(); ++at) {
      all.push_back(history_.versions().at(*at));
      if (all.back().package == (own ? package_ : kNoPackage)) here.push_back(all.back());
    }
    return here.empty() || (own && here[0].deleted) ? all : here;
  }

  File FileOf(const std::string& item, const proof::Link& link) const {
    File file{link, VersionsOf(item)};
    const uint64_t end = link.period.to;
    const restore::HeldUntil held =
        file.has_left() ? restore::HeldUntil{end - 1, TimeOf(end)} : restore::HeldUntil();
    const auto chosen = restore::ChooseDocument(file.versions, {link.stated}, {}, held);
    if (!chosen || chosen->doubtful) return file;
    file.put = chosen->placed.index;
    file.sha256 = chosen->placed.document.sha256;
    if (file.has_left()) file.breaks = history_.BreaksOf(link);
    std::erase_if(file.breaks, [&](const auto& one) {
      return TimeOf(one.index) - held.time_us > restore::kDeletionGapUs;
    });
    return file;
  }

  // The documents that the package got in the transaction in which it lost this one.
  std::vector<const File*> Replacements(const std::string& item, const File& file) const {
    std::vector<const File*> found;
    for (auto [at, end] = arrivals_.equal_range(TimeOf(file.link.period.to)); at != end; ++at) {
      if (at->second != item) found.push_back(&files_.at(at->second));
    }
    return found;
  }

  // Whether the package keeps the same content for longer under another path.
  bool IsRenamed(const std::string& item, const File& file) const {
    const auto continues = [&file](const File* other) {
      return other->sha256 == file.sha256 && other->link.period.to > file.link.period.to;
    };
    if (file.link.way != proof::Way::kOwn)
      return std::ranges::any_of(Replacements(item, file), continues);
    return std::ranges::any_of(files_, [&](const auto& one) { return continues(&one.second); });
  }

  void AddRemoved(const std::string& item, const File& file,
                  std::vector<RemovedDocument>* all) const {
    if (file.put == 0) return;
    const proof::Link& link = file.link;
    RemovedDocument removed{item, history_.NameOf(link), file.put, link.period.to,
                            TimeOf(link.period.to)};
    removed.replaced = link.way != proof::Way::kOwn && !Replacements(item, file).empty();
    bool by_change = false, can_undo = true, brings_file = false;
    for (const auto& one : file.breaks) {
      const BreakingChange& change = changes_.at(TimeOf(one.index)).at(one.index);
      const bool deletes = change.deleted.contains(one.row);
      // A bid that was withdrawn afterwards must not return with its document.
      if (deletes && one.row == link.row && TimeOf(one.index) != removed.time_us) continue;
      removed.rows.insert(one.row);
      removed.changes.insert(change.end);
      by_change = by_change || change.is_change;
      can_undo = can_undo && change.can_undo;
      brings_file = brings_file || deletes;
    }
    // A new mapping also ends links, but deletes no file.
    if (!by_change && !file.versions[0].deleted) return;
    if (!can_undo) removed.changes.clear();
    removed.needs_file = file.versions[0].deleted && !(can_undo && brings_file);
    all->push_back(std::move(removed));
  }

  LogReader* const log_;
  const std::string& package_;
  const PackageLinks& history_;
  std::map<std::string, File> files_;
  std::multimap<int64_t, std::string> arrivals_;  // when the package got each document
  std::map<int64_t, std::map<uint64_t, BreakingChange>> changes_;  // by time and record
};

}  // namespace

bool IsPartOfDeletion(const RemovedDocument& document, const restore::PackageDeletion& deletion) {
  if (document.index <= deletion.as_of) return false;
  // Not `standing`: later work has replaced the deleted items. Then an undo is preferred, because
  // that command would also bring back all that was deleted since.
  if (!deletion.standing && !document.changes.empty()) return false;
  return std::ranges::any_of(deletion.items, [&document](const std::string& item) {
    return document.rows.empty() ? item == document.item : document.rows.contains(item);
  });
}

Result<FormerDocuments> FindFormerDocuments(LogReader* log, const std::string& package,
                                            const v1::AsOf& as_of) {
  LogReader then = log->AsOf(as_of);
  ASSIGN_OR_RETURN(const PackageLinks history, PackageLinks::Read(&then, package, kNewestRecord,
                                                                  PackageLinks::With::kContents));
  return FormerDocumentFinder(log, package, history).Run();
}

}  // namespace kembar::changes
