// SPDX-License-Identifier: Apache-2.0
// inventory.cc — see inventory.h.
#include "node/view/inventory.h"

#include <algorithm>
#include <optional>
#include <set>
#include <unordered_map>

#include "replicator/schema/items.h"

namespace kembar {
namespace {

// All packages' documents that are not deleted. They are read when the first is asked for.
class AllDocuments {
 public:
  AllDocuments(const ItemIndex& index, const InventoryScope& scope)
      : index_(index), scope_(scope) {}

  // The record of the newest document with this item. 0: there is none, or reading failed, and
  // status() says why.
  uint64_t Find(const std::string& item) {
    if (!read_) status_ = Read();
    read_ = true;
    const auto found = records_.find(item);
    return found == records_.end() ? 0 : found->second;
  }
  const Status& status() const { return status_; }

 private:
  Status Read() {
    const ItemRange range{.item_prefix = kDocumentPrefix, .as_of = scope_.as_of, .brief = true};
    return index_.VisitItems(scope_.log, range, [this](const ItemVersion& newest) {
      if (newest.kind != RecordKind::kDelete) {
        uint64_t& record = records_[newest.item];
        record = std::max(record, newest.index);
      }
      return Visit::kNextItem;
    });
  }

  const ItemIndex& index_;
  const InventoryScope& scope_;
  bool read_ = false;
  Status status_;
  std::unordered_map<std::string, uint64_t> records_;  // by item
};

struct Needed {
  std::string item;
  uint64_t record = 0;  // 0: the log does not have this document
};

// Finds the documents that one package needs. Its items come in order, so its own documents come
// before the rows that refer to them.
class DocumentFinder {
 public:
  explicit DocumentFinder(AllDocuments* all) : all_(all) {}

  // What this item is or refers to. Each document is given once.
  std::vector<Needed> Of(const ItemVersion& item) {
    std::vector<Needed> needed;
    if (item.kind == RecordKind::kDelete) return needed;
    if (IsDocument(item.item) && seen_.insert(item.item).second) {
      needed.push_back({item.item, item.index});
    }
    for (const std::string& document : item.documents) {
      if (seen_.insert(document).second) needed.push_back({document, all_->Find(document)});
    }
    return needed;
  }

 private:
  AllDocuments* all_;
  std::set<std::string> seen_;
};

bool MissingHere(const InventoryScope& scope, uint64_t record) {
  return record == 0 ||
         (scope.documents.missing != nullptr && scope.documents.missing->contains(record));
}

bool HoldsWhole(const SiteHolds& site, uint64_t last_index, const NeededDocuments& needed) {
  return site.records_to >= last_index &&
         std::all_of(needed.records.begin(), needed.records.end(), [&site](uint64_t record) {
           return site.records_to >= record && site.documents != nullptr &&
                  site.documents->Holds(record);
         });
}

// Builds a package from the newest versions of its items, and of its title, value and unit.
class PackageMaker {
 public:
  PackageMaker(const std::string& package, AllDocuments* all) : documents_(all) {
    info_.package = package;
  }

  // Returns what is to be visited next.
  Visit Add(const ItemVersion& version) {
    const bool says = !version.title.empty() || !version.value.empty() || !version.unit.empty();
    if (version.item.starts_with(kStatement) ? !says
                                             : version.refers && version.documents.empty()) {
      return Visit::kWhole;
    }
    if (version.item == kTitleItem) {
      info_.title = version.title;
    } else if (version.item == kValueItem) {
      info_.value = version.value;
    } else if (version.item == kUnitItem) {
      info_.unit = version.unit;
    } else if (version.kind != RecordKind::kDelete) {
      AddLiving(version);
    }
    if (version.index > info_.last_index) {
      info_.last_index = version.index;
      info_.last_time_us = version.time_us;
    }
    return Visit::kNextItem;
  }

  // last_index is 0 if there was no version.
  PackageInfo Finish(const InventoryScope& scope) {
    const PackageVerdict verdict = Judge(scope, info_.last_index, info_.needed);
    info_.state = verdict.state;
    info_.missing_documents = verdict.missing_documents;
    return std::move(info_);
  }

  const std::string& package() const { return info_.package; }

 private:
  void AddLiving(const ItemVersion& version) {
    info_.gone = false;
    if (!IsDocument(version.item)) ++info_.items;
    for (const Needed& document : documents_.Of(version)) {
      info_.needed.records.push_back(document.record);
      if (document.item != version.item) info_.needed.elsewhere = true;
      if (document.record != 0) ++info_.documents;
    }
  }

  PackageInfo info_;
  DocumentFinder documents_;
};

bool InContact(const ReplicaStatus& status) {
  return status.state != LogState::kNoPrimary && status.primary_contact_ms_ago >= 0;
}

// What a PackageMaker needs.
ItemRange PackageRange(const InventoryScope& scope, const std::string& package) {
  return {.package = package, .as_of = scope.as_of, .brief = true, .statements = true};
}

}  // namespace

OtherSites OtherSitesOf(const ReplicaStatus& status, const Told& told) {
  const auto said = [&told](const std::string& node) {
    const auto found = told.find(node);
    return found == told.end() ? nullptr : found->second;
  };
  const Config& config = status.control.config;
  if (status.role == Role::kMirror) {
    const bool quorum = config.RequiredMirrors() > 0;
    const uint64_t held = quorum || InContact(status) ? status.commit_index : 0;
    return {.sites = {{held, said(status.primary)}}, .needed = 1};
  }
  OtherSites others{.needed = std::max(1U, config.MirrorsOfQuorum())};
  for (const PeerStatus& peer : status.peers) {
    if (peer.member) others.sites.push_back({peer.durable_index, said(peer.name)});
  }
  return others;
}

PackageVerdict Judge(const InventoryScope& scope, uint64_t last_index,
                     const NeededDocuments& needed) {
  PackageVerdict verdict;
  bool unchecked = false;
  for (const uint64_t record : needed.records) {
    if (MissingHere(scope, record)) ++verdict.missing_documents;
    unchecked = unchecked || record > scope.documents.checked_to;
  }
  const auto holding =
      std::count_if(scope.others.sites.begin(), scope.others.sites.end(),
                    [&](const SiteHolds& site) { return HoldsWhole(site, last_index, needed); });
  if (verdict.missing_documents > 0) {
    verdict.state = PackageState::kIncomplete;
  } else if (!unchecked && static_cast<size_t>(holding) >= scope.others.needed) {
    verdict.state = PackageState::kComplete;
  }
  return verdict;
}

Status ForEachPackage(const ItemIndex& index, const InventoryScope& scope,
                      const PackageVisitor& each) {
  AllDocuments all(index, scope);
  std::optional<PackageMaker> maker;
  // Passes the package that has just ended to the visitor. False: the visitor wants no more.
  const auto finish = [&] {
    if (!maker) return true;
    const PackageInfo package = maker->Finish(scope);
    maker.reset();
    return package.gone || each(package);
  };
  RETURN_IF_ERROR(
      index.VisitItems(scope.log, PackageRange(scope, {}), [&](const ItemVersion& version) {
        if (version.package == kNoPackage) return Visit::kNextPackage;
        if (!maker || version.package != maker->package()) {
          if (!finish()) return Visit::kStop;
          maker.emplace(version.package, &all);
        }
        const Visit next = maker->Add(version);
        return all.status().ok() ? next : Visit::kStop;
      }));
  RETURN_IF_ERROR(all.status());
  finish();
  return Status::Ok();
}

Status ForPackages(const ItemIndex& index, const InventoryScope& scope, const PackageNames& names,
                   const PackageVisitor& each) {
  AllDocuments all(index, scope);
  for (const std::string& name : names) {
    if (name.empty() || name == kNoPackage) continue;
    PackageMaker maker(name, &all);
    const auto add = [&maker](const ItemVersion& version) { return maker.Add(version); };
    RETURN_IF_ERROR(index.VisitItems(scope.log, PackageRange(scope, name), add));
    RETURN_IF_ERROR(all.status());
    const PackageInfo package = maker.Finish(scope);
    if (package.last_index > 0 && !each(package)) break;
  }
  return Status::Ok();
}

Result<PackageInfo> FindPackage(const ItemIndex& index, const InventoryScope& scope,
                                const std::string& package) {
  std::optional<PackageInfo> found;
  RETURN_IF_ERROR(ForPackages(index, scope, {package}, [&found](const PackageInfo& info) {
    found = info;
    return true;
  }));
  if (found) return *std::move(found);
  return Status(Code::kNotFound, "log " + scope.log + " has no package " + package +
                                     " as of index " + std::to_string(scope.as_of));
}

Status ForEachItem(const ItemIndex& index, const InventoryScope& scope, const std::string& package,
                   const std::function<bool(const ItemInfo&)>& each) {
  AllDocuments all(index, scope);
  DocumentFinder documents(&all);
  std::optional<ItemInfo> current;
  bool going = true;
  RETURN_IF_ERROR(index.VisitItems(
      scope.log, {.package = package, .as_of = scope.as_of}, [&](const ItemVersion& version) {
        if (current && current->latest.item == version.item) {
          ++current->versions;
          return Visit::kNext;
        }
        if (current) going = each(*current);
        current = ItemInfo{version, 1, {}};
        for (const Needed& document : documents.Of(version)) {
          if (MissingHere(scope, document.record)) current->missing.push_back(document.item);
        }
        return going && all.status().ok() ? Visit::kNext : Visit::kStop;
      }));
  RETURN_IF_ERROR(all.status());
  if (going && current) each(*current);
  return Status::Ok();
}

}  // namespace kembar
