// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/inventory.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "replicator/content/file_finder.h"
#include "replicator/content/first_copies.h"
#include "replicator/content/rewrites.h"
#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"
#include "replicator/schema/other_data.h"

namespace kembar {
namespace {

bool MissingHere(const InventoryScope& scope, uint64_t record) {
  return record == 0 ||
         (scope.documents.missing != nullptr && scope.documents.missing->contains(record));
}

// The id of the order by which this node has let the content of a put go; null: it has not.
const std::string* ReleaseOfPut(const InventoryScope& scope, uint64_t record) {
  if (scope.documents.released == nullptr) return nullptr;
  const auto found = scope.documents.released->find(record);
  return found == scope.documents.released->end() ? nullptr : &found->second;
}

bool HoldsWhole(const SiteHolds& site, uint64_t last_index, const NeededDocuments& needed) {
  return site.records_to >= std::max(last_index, needed.attachments_to) &&
         std::all_of(needed.records.begin(), needed.records.end(), [&site](uint64_t record) {
           return site.records_to >= record && site.documents != nullptr &&
                  site.documents->Holds(record);
         });
}

// A document that a package needs.
struct PackageNeed {
  FileEnd end;
  // Both are empty if a number leads to it. Then the attachments of `end` have them.
  std::string item = {}, row = {};
  bool arriving = false;
  bool named = false;  // a row of the package has its path
};

// Reads packages, and finds the documents that they need.
class InventoryReader {
 public:
  InventoryReader(const Store& store, const InventoryScope& scope,
                  size_t look_ups = FileFinder::kLookUpsMax)
      : store_(store),
        scope_(scope),
        finder_(store, scope.log, scope.as_of, look_ups),
        rewrites_(store, scope.log, scope.as_of) {}

  // Visits the package `only`, even if it is gone, or all packages if that is empty. Returns false
  // if `each` wants no more.
  Result<bool> Packages(const std::string& only, const PackageVisitor& each) {
    PackageInfo package;
    Status failed;
    const auto finish = [&] {
      if (package.last_index == 0) return true;
      failed = Finish(&package);
      if (failed.ok() && package.deleted) failed = FindRegrouped(&package);
      return failed.ok() && each(package);
    };
    bool going = true;
    const auto visit = [&](const ItemVersion& version) {
      if (version.package == kNoPackage) return Visit::kNextPackage;
      if (version.package != package.package) {
        going = finish();
        package = {.package = version.package};
        needs_.clear();
        places_.clear();
        captured_ = had_rows_ = had_namesake_ = false;
        titled_by_ = 0;
        deletions_.clear();
      }
      return going ? Add(version, &package) : Visit::kStop;
    };
    const ItemRange range{.package = only,
                          .as_of = scope_.as_of,
                          .statements = true,
                          .living = true,
                          .all_statements = scope_.with_gone || !only.empty()};
    RETURN_IF_ERROR(store_.VisitItems(scope_.log, range, visit));
    going = going && finish();
    RETURN_IF_ERROR(failed);
    return going;
  }

  // `only_lacking`: leaves out those that do not make the package incomplete.
  Result<std::vector<NeededDocument>> Documents(const std::string& package, bool only_lacking) {
    std::vector<NeededDocument> documents;
    if (package.empty()) return documents;
    RETURN_IF_ERROR(Packages(package, [](const PackageInfo&) { return true; }).status());
    for (const PackageNeed& need : needs_) {
      if (only_lacking && (!IsLack(need.end.flaw) || need.arriving)) continue;
      ASSIGN_OR_RETURN(documents.emplace_back(), Describe(need));
    }
    std::ranges::sort(documents, {}, [](const NeededDocument& one) {
      return std::tie(one.item, one.table, one.number);
    });
    return documents;
  }

 private:
  // Adds the newest version of a living item, or of a statement.
  Visit Add(const ItemVersion& version, PackageInfo* package) {
    if (version.item == kTitleItem) {
      package->title = version.title;
      titled_by_ = version.index;
    } else if (version.item == kValueItem) {
      package->value = version.value;
    } else if (version.item == kUnitItem) {
      package->unit = version.unit;
    } else if (version.item.starts_with(kStatement)) {  // the newest deletion of some kind
      deletions_[version.item] = version.index;
      had_rows_ = had_rows_ || version.item != kDeletedOtherItem;
      had_namesake_ = had_namesake_ || version.item == kDeletedNamesakeItem;
    } else {
      package->gone = false;
      captured_ = captured_ || version.item.starts_with(kRowPrefix);
      if (IsDocument(version.item)) {
        Need({{.document = IdOfName(version.item), .index = version.index}, version.item});
      } else {
        ++package->items;
      }
      for (const std::string& document : version.documents) {
        Need({{.document = IdOfName(document)}, document, version.item});
        needs_[places_.at(IdOfName(document))].named = true;
      }
    }
    if (version.index > package->last_index) {
      package->last_index = version.index;
      package->last_time_us = version.time_us;
    }
    return Visit::kNextItem;
  }

  // The package's own row has the package's code as its key, and has given it its title.
  Result<bool> IsDeleted(const PackageInfo& package) const {
    if (package.gone || (had_rows_ && !captured_ && package.items == 0)) return true;
    if (!had_namesake_) return false;
    ASSIGN_OR_RETURN(const Record titled, RecordOrEmpty(titled_by_));
    if (!IsRowItem(titled.item)) return false;
    if (NameOfDeletion(package.package, titled.item) != kDeletedNamesakeItem) return false;
    ASSIGN_OR_RETURN(const ItemVersion own,
                     FindItem(store_, scope_.log, scope_.as_of, package.package, titled.item));
    return own.kind == RecordKind::kDelete;
  }

  // The package's own row decides, or else the newest deletion of the most telling kind.
  Status FindRegrouped(PackageInfo* package) {
    ASSIGN_OR_RETURN(Record row, RecordOrEmpty(titled_by_));
    const bool titled = IsRowItem(row.item);
    for (const auto name : {kDeletedNamesakeItem, kDeletedRowItem, kDeletedOtherItem}) {
      if (IsRowItem(row.item) || !deletions_.contains(name)) continue;
      ASSIGN_OR_RETURN(row, RecordOrEmpty(deletions_.find(name)->second));
    }
    if (row.item.empty()) return {};
    ASSIGN_OR_RETURN(const ItemVersion last,
                     FindItem(store_, scope_.log, scope_.as_of, package->package, row.item));
    if (last.kind != RecordKind::kDelete) return {};
    ASSIGN_OR_RETURN(const Rewrites::Fate fate, rewrites_.FateOf(last));
    package->regrouped =
        titled ? fate != Rewrites::Fate::kDeleted : fate == Rewrites::Fate::kRewritten;
    return {};
  }

  // A document counts once, with its worst flaw. The package's own come before the rows.
  void Need(PackageNeed need) {
    if (need.end.document != 0) {
      const auto [known, is_new] = places_.try_emplace(need.end.document, needs_.size());
      if (!is_new) {
        FileEnd& end = needs_[known->second].end;
        if (need.end.flaw > end.flaw || (end.last == 0 && need.end.last != 0)) end = need.end;
        return;
      }
    }
    needs_.push_back(std::move(need));
  }

  // Looks for the documents whose paths stand in the package's rows.
  Status FindNamed(NeededDocuments* needed) {
    for (PackageNeed& need : needs_) {
      if (!need.named) continue;
      if (need.end.index == 0) {
        ASSIGN_OR_RETURN(need.end.index, finder_.FindDocument(need.item));
        needed->names.push_back(need.end.document);
      }
      if (need.end.index == 0) {
        need.end.flaw = Flaw::kNoFile;
        continue;
      }
      ASSIGN_OR_RETURN(need.end.flaw, finder_.FlawOfNamed(need.item));
    }
    return {};
  }

  // Call it when all needs are known. Another rule may have assigned a watched file.
  void NoteUnassigned(const FilesOfPackage& files, PackageInfo* package) const {
    NeededDocuments& needed = package->needed;
    needed.names.insert(needed.names.end(), files.names.begin(), files.names.end());
    for (const std::string& item : files.watched) {
      if (!places_.contains(IdOfName(item))) package->unassigned_documents.push_back(item);
    }
    needed.unassigned = package->unassigned_documents.size();
    needed.unproven = needed.unproven || needed.unassigned > 0;
  }

  // Finds the documents outside of the package, and judges it.
  Status Finish(PackageInfo* package) {
    NeededDocuments& needed = package->needed;
    ASSIGN_OR_RETURN(package->deleted, IsDeleted(*package));
    needed.deleted = package->deleted;
    RETURN_IF_ERROR(FindNamed(&needed));
    if (captured_) {
      ASSIGN_OR_RETURN(const FilesOfPackage files, finder_.Follow(package->package));
      needed.names.insert(needed.names.end(), files.holders.begin(), files.holders.end());
      needed.attachments_to = files.last_index;
      for (const FileEnd& end : files.ends) {
        if (end.document != 0) needed.names.push_back(end.document);
        Need({end});
      }
      NoteUnassigned(files, package);
      if (!assignment_) {
        ASSIGN_OR_RETURN(assignment_, AssignmentOfLog(store_, scope_.log, scope_.as_of));
        ASSIGN_OR_RETURN(doubtful_files_, HasDoubtfulFiles(store_, scope_.log, scope_.as_of));
      }
      // A new mapping is recorded only after its rows.
      const bool refers =
          !files.ends.empty() ||
          std::ranges::any_of(needs_, [](const PackageNeed& need) { return !need.row.empty(); });
      package->assignment = refers ? Assignment::kByRows : *assignment_;
      if (doubtful_files_) package->assignment = Assignment::kNone;
    }
    RETURN_IF_ERROR(FindArriving(*package));
    for (PackageNeed& need : needs_) {
      FileEnd& end = need.end;
      if (need.arriving) {
        needed.arriving = true;
        ++package->arriving_documents;
        continue;
      }
      if (scope_.mark_lacks && IsLack(end.flaw) && end.flaw != Flaw::kNotWhole) {
        ASSIGN_OR_RETURN(package->lacks.emplace_back(), MarkOfLack(package->package, need));
      }
      needed.records.push_back(end.index);
      if (ReleaseOfPut(scope_, end.index) != nullptr) end.flaw = Flaw::kReleased;
      // Chunks come and go without a record, so Judge asks the ledger about them each time.
      needed.flawed = needed.flawed || IsLack(end.flaw);
      needed.unproven = needed.unproven || end.flaw == Flaw::kUnchecked;
      if (end.index != 0 && MissingHere(scope_, end.index)) end.flaw = Flaw::kNotWhole;
      if (end.index != 0) ++package->documents;
      if (IsLack(end.flaw)) ++package->missing_documents;
      if (end.flaw == Flaw::kUnchecked) ++package->unchecked_documents;
    }
    if (!unfinished_) {
      ASSIGN_OR_RETURN(unfinished_, UnfinishedFirstCopies(store_, scope_.log, scope_.as_of));
    }
    ASSIGN_OR_RETURN(const bool lost,
                     MayHaveLostFiles(store_, scope_.log, *unfinished_, package->package));
    package->awaits_first_copy =
        lost || unfinished_->by_paths || (captured_ && unfinished_->of_rows);
    if (package->assignment == Assignment::kNone || package->awaits_first_copy)
      needed.unproven = true;
    package->state =
        WithDamage(scope_, package->package, Judge(scope_, package->last_index, needed));
    if (scope_.others.sites.empty() && package->state == PackageState::kAtRisk) {
      const InventoryScope alone{.others = {.needed = 0}, .documents = scope_.documents};
      package->whole_here =
          WithDamage(alone, package->package, Judge(alone, 0, needed)) == PackageState::kComplete;
    }
    package->state = WithWaiting(scope_, package->package, package->state);
    return {};
  }

  // Compares the package with its state at the moment of the documents. So a change of another
  // column does not make a file arrive that was missing before, or that was lost since.
  Status FindArriving(const PackageInfo& package) {
    const auto may_come = [](const PackageNeed& need) {
      const Flaw flaw = need.end.flaw;
      return need.end.document != 0 && IsLack(flaw) && flaw != Flaw::kNotWhole;
    };
    const uint64_t then = scope_.arriving_after;
    if (std::max(package.last_index, package.needed.attachments_to) <= then) return {};
    if (std::ranges::none_of(needs_, may_come)) return {};
    if (earlier_ == nullptr) {
      earlier_scope_ = {.log = scope_.log, .as_of = then};
      earlier_ = std::make_unique<InventoryReader>(store_, earlier_scope_);
    }
    earlier_->places_.clear();
    const auto any = [](const PackageInfo&) { return true; };
    if (then != 0) RETURN_IF_ERROR(earlier_->Packages(package.package, any).status());
    for (PackageNeed& need : needs_) {
      if (!may_come(need)) continue;
      const auto place = earlier_->places_.find(need.end.document);
      // A row that states a new size or hash waits for the new content.
      need.arriving = place == earlier_->places_.end() ||
                      (need.end.flaw != Flaw::kNoFile && need.end.last > then &&
                       !IsLack(earlier_->needs_[place->second].end.flaw));
    }
    return {};
  }

  Result<NameId> MarkOfLack(const std::string& package, const PackageNeed& need) const {
    ASSIGN_OR_RETURN(const NeededDocument lack, Describe(need));
    if (lack.item.empty()) return IdOfName(lack.table + "/" + lack.number);
    uint64_t newest = lack.index;  // or the file's deletion
    for (const std::string& place : {package, std::string(kNoPackage)}) {
      const auto version = FindItem(store_, scope_.log, scope_.as_of, place, lack.item);
      if (version.status().code() != Code::kNotFound) RETURN_IF_ERROR(version.status());
      if (version.ok()) newest = std::max(newest, version->index);
    }
    return IdOfName(lack.item + "@" + std::to_string(newest));
  }

  // A record that is damaged gives an empty one. The package's flaws already tell of it.
  Result<Record> RecordOrEmpty(uint64_t index) const {
    Result<Record> record = index == 0 ? Record() : ReadRecord(store_, scope_.log, index);
    return record.status().code() == Code::kCorrupt ? Record() : std::move(record);
  }
  Result<Attachment> AttachmentAt(uint64_t index) const {
    ASSIGN_OR_RETURN(const Record record, RecordOrEmpty(index));
    Result<Attachment> attachment = DecodeAttachment(record.payload);
    return attachment.ok() ? std::move(attachment) : Attachment();
  }

  Result<NeededDocument> Describe(const PackageNeed& need) const {
    const FileEnd& end = need.end;
    ASSIGN_OR_RETURN(const Attachment first, AttachmentAt(end.first));
    ASSIGN_OR_RETURN(const Attachment holding, AttachmentAt(end.number.record));
    ASSIGN_OR_RETURN(const Attachment last, AttachmentAt(end.last));
    NeededDocument out{.flaw = end.flaw,
                       .item = end.item.empty() ? last.document.value_or(need.item) : end.item,
                       .row = need.item.empty() ? first.row : need.row,
                       .index = end.index,
                       .algorithm = std::string(HashName(last.stated.algorithm)),
                       .arriving = need.arriving,
                       .name = last.name};
    if (end.number.nth < holding.numbers.size()) {
      out.table = holding.numbers[end.number.nth].table;
      out.number = holding.numbers[end.number.nth].number;
    }
    if (const std::string* id = ReleaseOfPut(scope_, end.index)) out.release = *id;
    if (end.flaw == Flaw::kSizeDiffers) out.stated_size = last.stated.size.value_or(0);
    ASSIGN_OR_RETURN(const Record record, RecordOrEmpty(end.index));
    out.received_us = RecordTime(record);
    if (const Result<Document> document = DecodeDocument(record.payload); document.ok()) {
      out.received_us = document->ReceivedUs(RecordTime(record));
      out.size = document->size;
      out.sha256 = document->sha256;
    }
    return out;
  }

  const Store& store_;
  const InventoryScope& scope_;
  FileFinder finder_;
  Rewrites rewrites_;
  std::optional<Assignment> assignment_;   // that of the log; read when a package first needs it
  std::optional<FirstCopies> unfinished_;  // the same
  bool doubtful_files_ = false;            // read with assignment_
  // The log as of scope_.arriving_after; made when a package first needs it.
  InventoryScope earlier_scope_;
  std::unique_ptr<InventoryReader> earlier_;
  // About the current package:
  std::vector<PackageNeed> needs_;
  std::unordered_map<NameId, size_t> places_;  // where each document is in needs_
  bool captured_ = false;                      // it has rows of a database
  bool had_rows_ = false;                      // it has had a row that was deleted
  bool had_namesake_ = false;                  // and the key of such a row ends its name
  uint64_t titled_by_ = 0;                     // the record that has stated its title
  // The newest deletion of each kind.
  std::map<std::string, uint64_t, std::less<>> deletions_;
};

}  // namespace

OtherSites OtherSitesOf(const ReplicaStatus& status, const Told& told) {
  const auto said = [&told](const std::string& node) {
    const auto found = told.find(node);
    return found == told.end() ? nullptr : found->second;
  };
  const Config& config = status.control.config;
  if (status.role == Role::kMirror) {
    const bool in_contact =
        status.state != LogState::kNoPrimary && status.primary_contact_ms_ago >= 0;
    const uint64_t held = config.RequiredMirrors() > 0 || in_contact ? status.commit_index : 0;
    return {.sites = {{held, said(status.primary)}}, .needed = 1};
  }
  OtherSites others{.needed = std::max(1U, config.MirrorsOfQuorum())};
  for (const PeerStatus& peer : status.peers) {
    if (peer.member) others.sites.push_back({peer.durable_index, said(peer.name)});
  }
  return others;
}

PackageState Judge(const InventoryScope& scope, uint64_t last_index,
                   const NeededDocuments& needed) {
  if (needed.deleted) return PackageState::kDeleted;
  if (needed.flawed) return PackageState::kIncomplete;
  bool checked = true;
  for (const uint64_t record : needed.records) {
    if (MissingHere(scope, record)) return PackageState::kIncomplete;
    checked = checked && record <= scope.documents.checked_to;
  }
  if (needed.arriving) return PackageState::kArriving;
  const auto holds = [&](const SiteHolds& site) { return HoldsWhole(site, last_index, needed); };
  const auto holding = std::ranges::count_if(scope.others.sites, holds);
  const bool enough = std::cmp_greater_equal(holding, scope.others.needed);
  if (!checked || !enough) return PackageState::kAtRisk;
  return needed.unproven ? PackageState::kUnproven : PackageState::kComplete;
}

PackageState WithDamage(const InventoryScope& scope, const std::string& package,
                        PackageState state) {
  const auto& damaged = scope.documents.damaged;
  if (damaged == nullptr || state == PackageState::kIncomplete) return state;
  if (damaged->contains(package)) return PackageState::kIncomplete;
  return damaged->contains("") && state != PackageState::kDeleted ? PackageState::kAtRisk : state;
}

PackageState WithWaiting(const InventoryScope& scope, const std::string& package,
                         PackageState state) {
  if (state == PackageState::kIncomplete || state == PackageState::kDeleted) return state;
  if (scope.without_rows.contains(package)) return PackageState::kIncomplete;
  const bool waits = scope.waiting.contains(package) || scope.waiting.contains("");
  return waits ? PackageState::kAtRisk : state;
}

Status ForEachPackage(const Store& store, const InventoryScope& scope, const PackageVisitor& each) {
  constexpr size_t kLookUpsOfAll = 100;  // if there are more, all files will be needed anyway
  return InventoryReader(store, scope, kLookUpsOfAll).Packages({}, each).status();
}

Status ForPackages(const Store& store, const InventoryScope& scope, const PackageNames& names,
                   const PackageVisitor& each) {
  // In a large log, it takes many look-ups to cost as much as a reading of all files.
  const uint64_t look_ups = std::clamp<uint64_t>(scope.as_of / 64, FileFinder::kLookUpsMax, 10'000);
  InventoryReader reader(store, scope, look_ups);
  for (const std::string& name : names) {
    if (name.empty() || name == kNoPackage) continue;
    ASSIGN_OR_RETURN(const bool going, reader.Packages(name, each));
    if (!going) break;
  }
  return {};
}

Result<PackageInfo> FindPackage(const Store& store, const InventoryScope& scope,
                                const std::string& package) {
  std::optional<PackageInfo> found;
  RETURN_IF_ERROR(ForPackages(store, scope, {package}, [&found](const PackageInfo& info) {
    found = info;
    return true;
  }));
  if (found) return *std::move(found);
  return Status(Code::kNotFound,
                Msg("log {} has no package {} as of index {}", {scope.log, package, scope.as_of}));
}

Status ForEachItem(const Store& store, const InventoryScope& scope, const std::string& package,
                   const std::function<bool(const ItemInfo&)>& each, bool living) {
  ASSIGN_OR_RETURN(const std::vector<NeededDocument> lacking,
                   InventoryReader(store, scope).Documents(package, /*only_lacking=*/true));
  std::map<std::string, std::vector<std::string>> missing;  // by the item that leads to them
  for (const NeededDocument& one : lacking) {
    missing[one.row.empty() ? one.item : one.row].push_back(
        one.item.empty() ? kAttachmentPrefix + one.table + "/" + one.number : one.item);
  }
  ItemInfo item;
  bool going = true;
  const auto visit = [&](const ItemVersion& version) {
    if (item.versions > 0 && item.latest.item == version.item) {
      ++item.versions;
      return Visit::kNext;
    }
    going = item.versions == 0 || each(item);
    item = {version, 1, {}};
    if (auto found = missing.extract(version.item)) item.missing = std::move(found.mapped());
    if (!going) return Visit::kStop;
    return living ? Visit::kNextItem : Visit::kNext;
  };
  const ItemRange range{.package = package, .as_of = scope.as_of, .living = living};
  RETURN_IF_ERROR(store.VisitItems(scope.log, range, visit));
  if (going && item.versions > 0) each(item);
  return {};
}

Result<std::vector<NeededDocument>> DocumentsOfPackage(const Store& store,
                                                       const InventoryScope& scope,
                                                       const std::string& package) {
  return InventoryReader(store, scope).Documents(package, /*only_lacking=*/false);
}

}  // namespace kembar
