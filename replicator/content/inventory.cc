// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/inventory.h"

#include <algorithm>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>

#include "replicator/schema/items.h"

namespace kembar {
namespace {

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

// Reads packages, and finds the documents that they need.
class InventoryReader {
 public:
  InventoryReader(const ItemIndex& index, const InventoryScope& scope)
      : index_(index), scope_(scope) {}

  // Visits the package `only`, or all packages if that is empty, also those that are gone. Returns
  // false if `each` wants no more.
  Result<bool> Packages(const std::string& only, const PackageVisitor& each) {
    PackageInfo package;
    const auto finish = [&] {
      package.state = Judge(scope_, package.last_index, package.needed);
      return package.last_index == 0 || each(package);
    };
    bool going = true;
    const auto visit = [&](const ItemVersion& version) {
      if (version.package == kNoPackage) return Visit::kNextPackage;
      if (version.package != package.package) {
        going = finish();
        package = {.package = version.package};
        seen_.clear();
      }
      const Visit next = going ? Add(version, &package) : Visit::kStop;
      return lookup_.ok() ? next : Visit::kStop;  // otherwise the package's state is not known
    };
    const ItemRange range{
        .package = only, .as_of = scope_.as_of, .brief = true, .statements = true};
    RETURN_IF_ERROR(index_.VisitItems(scope_.log, range, visit));
    RETURN_IF_ERROR(lookup_);
    return going && finish();
  }

  Status Items(const std::string& package, const std::function<bool(const ItemInfo&)>& each) {
    ItemInfo item;
    bool going = true;
    const auto visit = [&](const ItemVersion& version) {
      if (item.versions > 0 && item.latest.item == version.item) {
        ++item.versions;
        return Visit::kNext;
      }
      going = item.versions == 0 || each(item);
      item = {version, 1, {}};
      for (const auto& [document, record] : NeededBy(version)) {
        if (MissingHere(scope_, record)) item.missing.push_back(document);
      }
      return going && lookup_.ok() ? Visit::kNext : Visit::kStop;
    };
    RETURN_IF_ERROR(
        index_.VisitItems(scope_.log, {.package = package, .as_of = scope_.as_of}, visit));
    if (going && lookup_.ok() && item.versions > 0) each(item);
    return lookup_;
  }

 private:
  // Adds the newest version of an item, or of the title, the value or the unit.
  Visit Add(const ItemVersion& version, PackageInfo* package) {
    const bool says = !version.title.empty() || !version.value.empty() || !version.unit.empty();
    const bool too_brief =
        version.item.starts_with(kStatement) ? !says : version.refers && version.documents.empty();
    if (too_brief) return Visit::kWhole;
    if (version.item == kTitleItem) {
      package->title = version.title;
    } else if (version.item == kValueItem) {
      package->value = version.value;
    } else if (version.item == kUnitItem) {
      package->unit = version.unit;
    } else if (version.kind != RecordKind::kDelete) {
      package->gone = false;
      if (!IsDocument(version.item)) ++package->items;
    }
    for (const auto& [document, record] : NeededBy(version)) {
      package->needed.records.push_back(record);
      if (document != version.item) package->needed.elsewhere = true;
      if (record != 0) ++package->documents;
      if (MissingHere(scope_, record)) ++package->missing_documents;
    }
    if (version.index > package->last_index) {
      package->last_index = version.index;
      package->last_time_us = version.time_us;
    }
    return Visit::kNextItem;
  }

  // The documents that an item is or refers to, each with its record; 0: the log does not have it.
  // Each is given once for a package. Its own documents come before the rows that refer to them.
  std::vector<std::pair<std::string, uint64_t>> NeededBy(const ItemVersion& item) {
    std::vector<std::pair<std::string, uint64_t>> needed;
    if (item.kind == RecordKind::kDelete || item.item.starts_with(kStatement)) return needed;
    if (IsDocument(item.item) && seen_.insert(item.item).second) {
      needed.emplace_back(item.item, item.index);
    }
    for (const std::string& document : item.documents) {
      if (seen_.insert(document).second) needed.emplace_back(document, FindAnywhere(document));
    }
    return needed;
  }

  // The record of the newest document with this item in any package. The first call reads them all.
  uint64_t FindAnywhere(const std::string& item) {
    if (!std::exchange(read_all_, true)) {
      const ItemRange range{.item_prefix = kDocumentPrefix, .as_of = scope_.as_of, .brief = true};
      lookup_ = index_.VisitItems(scope_.log, range, [this](const ItemVersion& newest) {
        uint64_t& record = all_[newest.item];
        if (newest.kind != RecordKind::kDelete) record = std::max(record, newest.index);
        return Visit::kNextItem;
      });
    }
    return all_[item];
  }

  const ItemIndex& index_;
  const InventoryScope& scope_;
  std::set<std::string> seen_;  // documents that the current package is known to need
  std::unordered_map<std::string, uint64_t> all_;  // records of documents, by item
  bool read_all_ = false;
  Status lookup_;  // the result of reading all_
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
  bool checked = true;
  for (const uint64_t record : needed.records) {
    if (MissingHere(scope, record)) return PackageState::kIncomplete;
    checked = checked && record <= scope.documents.checked_to;
  }
  const auto holds = [&](const SiteHolds& site) { return HoldsWhole(site, last_index, needed); };
  const auto holding = std::ranges::count_if(scope.others.sites, holds);
  const bool enough = std::cmp_greater_equal(holding, scope.others.needed);
  return checked && enough ? PackageState::kComplete : PackageState::kAtRisk;
}

Status ForEachPackage(const ItemIndex& index, const InventoryScope& scope,
                      const PackageVisitor& each) {
  const auto living = [&](const PackageInfo& package) {
    return (package.gone && !scope.with_gone) || each(package);
  };
  return InventoryReader(index, scope).Packages({}, living).status();
}

Status ForPackages(const ItemIndex& index, const InventoryScope& scope, const PackageNames& names,
                   const PackageVisitor& each) {
  InventoryReader reader(index, scope);
  for (const std::string& name : names) {
    if (name.empty() || name == kNoPackage) continue;
    ASSIGN_OR_RETURN(const bool going, reader.Packages(name, each));
    if (!going) break;
  }
  return {};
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
  return InventoryReader(index, scope).Items(package, each);
}

}  // namespace kembar
