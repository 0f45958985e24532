// SPDX-License-Identifier: Apache-2.0
// index_walk.cc — the methods of RocksStore that read items from the index (index.h).
//
// An item was living as of record N if family `newest` has it, or if it was deleted after N, and
// if its newest version up to N is a put. So a walk over living items visits these two sets. Every
// other walk goes through the versions of all items.

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "node/store/index.h"
#include "node/store/index_scan.h"
#include "node/store/log_scan.h"
#include "node/store/rocks_store.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// With more deletions after its `as_of`, a walk goes through all versions, which needs no memory.
constexpr size_t kLaterDeletionsMax = 500'000;
constexpr uint64_t kDeletionsForAnItem = 4;  // reading them costs as much as passing one item
constexpr size_t kPlacesAskedMax = 256;      // with more documents, all packages are searched

// Whether the range names rows of one package, one file, or the attachments of one holder. Such a
// look-up decompresses a block and a part of the table's index in each level, and the next look-ups
// need many of them again.
bool IsLookUp(const ItemRange& range) {
  const auto narrows = [&item = range.item_prefix](std::string_view kind) {
    return item.starts_with(kind) && item != kind;
  };
  const bool of_one_package = !range.package.empty() && range.package != kNoPackage;
  return narrows(kDocumentPrefix) || narrows(kAttachmentPrefix) ||
         (of_one_package && narrows(kRowPrefix));
}

// The items that a walk must look at, in the order of their keys.
class ItemCursor {
 public:
  // Those that family `newest` has, and `deleted`.
  ItemCursor(ItemScan* newest, std::set<std::string> deleted)
      : scan_(newest), of_versions_(false), deleted_(std::move(deleted)) {}
  // All that have a version. The walk may move `versions` within the current item, or just past it.
  explicit ItemCursor(ItemScan* versions) : scan_(versions), of_versions_(true) {}

  bool Valid() const { return scan_->Valid() || (!deleted_.empty() && !scan_->failed()); }
  std::string_view key() const {
    if (of_versions_) return ItemKeyOf(scan_->key());
    return IsScanned() ? scan_->key() : std::string_view(*deleted_.begin());
  }
  // The item's value in family `newest`; empty: not known.
  std::string_view newest() const {
    return !of_versions_ && IsScanned() ? scan_->value() : std::string_view();
  }
  // Leaves the current item, which has this key.
  void Pass(const std::string& item) {
    if (of_versions_) return scan_->SkipTo(keys::PrefixEnd(item));
    if (IsScanned()) scan_->Next();
    deleted_.erase(item);
  }
  void SkipTo(const std::string& target) {
    scan_->SkipTo(target);
    deleted_.erase(deleted_.begin(), deleted_.lower_bound(target));
  }
  Status status() const { return scan_->status(); }

 private:
  bool IsScanned() const {
    return scan_->Valid() && (deleted_.empty() || scan_->key() <= *deleted_.begin());
  }

  ItemScan* const scan_;
  const bool of_versions_;
  std::set<std::string> deleted_;  // those that are left
};

// One visit of a range.
class ItemWalk {
 public:
  ItemWalk(const DatabaseView& view, const std::string& log, const ItemRange& range,
           const ItemIndex::ItemVisitor& each)
      : view_(view), log_(log), range_(range), each_(each), prefix_(RangeIn(all_)) {}

  // Returns false if the visitor has stopped the walk.
  Result<bool> Run() {
    if (!range_.package.empty() && !range_.package.starts_with(range_.package_prefix)) return true;
    if (range_.living && range_.attributes) {
      statements_.emplace(view_, Family::kNewest, Family::kManyNewest, RangeIn(all_statements_));
    }
    std::set<std::string> deleted;
    ASSIGN_OR_RETURN(const bool by_newest, range_.living ? ListDeletedLater(&deleted) : false);
    if (!by_newest) return Walk(ItemCursor(&Opened(&versions_)));
    ItemScan newest(view_, Family::kNewest, Family::kManyNewest, prefix_,
                    /*cache=*/IsLookUp(range_));
    return Walk(ItemCursor(&newest, std::move(deleted)));
  }

 private:
  // What the keys of the range begin with, among the keys of items or of statements.
  std::string RangeIn(const std::string& all) const {
    if (range_.package.empty()) return keys::WithTextPrefix(all, range_.package_prefix);
    return keys::WithTextPrefix(keys::WithText(all, range_.package), range_.item_prefix);
  }
  ItemScan& Opened(std::optional<ItemScan>* versions) const {
    if (!*versions) {
      versions->emplace(view_, Family::kItems, Family::kManyItems, prefix_,
                        /*cache=*/IsLookUp(range_));
    }
    return **versions;
  }

  // Lists the keys of the items in the range that were deleted after its `as_of`. Returns false if
  // it is better to go through all items. It passes these meanwhile, to find out which are fewer.
  Result<bool> ListDeletedLater(std::set<std::string>* deleted) {
    if (range_.as_of == UINT64_MAX) return true;
    const std::string deletions = keys::DeletionsPrefix(log_);
    PrefixScan scan(view_, Family::kPositions, deletions);
    std::optional<ItemScan> items;
    uint64_t read = 0;
    for (scan.Seek(keys::WithNumber(deletions, range_.as_of + 1)); scan.Valid(); scan.Next()) {
      std::string item = all_ + std::string(scan.value());
      if (item.starts_with(prefix_)) {
        ASSIGN_OR_RETURN(const ItemVersion names, NamesIn(item));
        if (names.item.starts_with(range_.item_prefix)) deleted->insert(std::move(item));
      }
      if (++read % kDeletionsForAnItem != 0) continue;
      if (!Opened(&items).Valid() || deleted->size() > kLaterDeletionsMax) {
        deleted->clear();
        return false;
      }
      items->SkipTo(keys::PrefixEnd(ItemKeyOf(items->key())));
    }
    RETURN_IF_ERROR(scan.status());
    return true;
  }

  Result<bool> Walk(ItemCursor items) {
    const auto after = [this](const std::string& package) {
      return keys::PrefixEnd(keys::WithText(all_, package));
    };
    const std::string& wanted = range_.item_prefix;
    std::optional<std::string> entered;  // the last package whose statements were visited
    while (items.Valid()) {
      const std::string item(items.key());
      ASSIGN_OR_RETURN(ItemVersion version, NamesIn(item));
      if (!version.item.starts_with(wanted)) {
        items.SkipTo(version.item < wanted
                         ? keys::WithTextPrefix(keys::WithText(all_, version.package), wanted)
                         : after(version.package));
        continue;
      }
      // Statements, such as a package's title, are indexed as items that begin with kAttributeMark.
      // A walk over living items gets them from `statements_` instead, before a package's first
      // item.
      bool taken =
          !version.item.starts_with(kAttributeMark) || (range_.attributes && !range_.living);
      if (taken) {
        ASSIGN_OR_RETURN(taken, FindVersion(item, items.newest(), &versions_, &version));
      }
      Visit next = Visit::kNextItem;
      if (taken && (!range_.living || version.kind == RecordKind::kPut)) {
        if (statements_ && entered != version.package) {
          entered = version.package;
          ASSIGN_OR_RETURN(next, VisitStatements(&version.package));
        }
        if (next == Visit::kNextItem) {
          ASSIGN_OR_RETURN(next, VisitVersions(item, &versions_, &version));
        }
      }
      if (next == Visit::kStop) return false;
      next == Visit::kNextPackage ? items.SkipTo(after(version.package)) : items.Pass(item);
    }
    RETURN_IF_ERROR(items.status());
    if (!statements_ || !range_.all_attributes) return true;
    ASSIGN_OR_RETURN(const Visit last, VisitStatements(nullptr));
    return last != Visit::kStop;
  }

  // Visits the statements of a package, and with `all_attributes` those before it. Null stands for
  // the end of the range. kNextItem: the package's items follow.
  Result<Visit> VisitStatements(const std::string* package) {
    if (!range_.all_attributes) statements_->SkipTo(keys::WithText(all_statements_, *package));
    while (statements_->Valid()) {
      const std::string item = all_ + std::string(statements_->key().substr(all_.size()));
      ASSIGN_OR_RETURN(ItemVersion version, NamesIn(item));
      if (package != nullptr && version.package > *package) break;
      ASSIGN_OR_RETURN(const bool found,
                       FindVersion(item, statements_->value(), &statement_versions_, &version));
      Visit next = Visit::kNextItem;
      if (found && version.item.starts_with(range_.item_prefix)) {
        ASSIGN_OR_RETURN(next, VisitVersions(item, &statement_versions_, &version));
      }
      if (next == Visit::kStop) return next;
      if (next == Visit::kNextItem) {
        statements_->Next();
        continue;
      }
      statements_->SkipTo(keys::PrefixEnd(keys::WithText(all_statements_, version.package)));
      if (package != nullptr && version.package == *package) return next;
    }
    if (statements_->failed()) return statements_->status();
    return Visit::kNextItem;
  }

  // A version with only the names that are in an item's key.
  Result<ItemVersion> NamesIn(std::string_view item) const {
    keys::Parser key(item.substr(std::min(all_.size(), item.size())));
    ItemVersion version;
    version.package = key.Str();
    version.item = key.Str();
    if (!key.AtEnd()) return MalformedIndex(log_, Msg("a malformed item"));
    return version;
  }

  // Fills `version` with the item's newest version in the range. Returns false if it has none.
  Result<bool> FindVersion(const std::string& item, std::string_view newest,
                           std::optional<ItemScan>* versions, ItemVersion* version) const {
    if (!newest.empty()) {
      if (newest.size() < 8) return MalformedIndex(log_, Msg("a malformed item"));
      if (const uint64_t index = VersionIndex(newest.substr(0, 8)); index <= range_.as_of) {
        RETURN_IF_ERROR(Decode(index, newest.substr(8), version));
        return true;
      }
    }
    Opened(versions).SkipTo(keys::VersionKey(item, range_.as_of));
    return TakeVersion(item, **versions, version);
  }

  // Fills `version` from where the scan is. Returns false if that is not in this item.
  Result<bool> TakeVersion(const std::string& item, const ItemScan& scan,
                           ItemVersion* version) const {
    if (scan.failed()) return scan.status();
    if (!scan.Valid() || !scan.key().starts_with(item)) return false;
    RETURN_IF_ERROR(Decode(VersionIndex(scan.key()), scan.value(), version));
    return true;
  }

  // Visits `version`, and the older ones that the visitor asks for. It never returns kNext.
  Result<Visit> VisitVersions(const std::string& item, std::optional<ItemScan>* versions,
                              ItemVersion* version) const {
    for (bool first = true;; first = false) {
      if (const Visit next = each_(*version); next != Visit::kNext) return next;
      ItemScan& scan = Opened(versions);
      first ? scan.SkipTo(keys::VersionKey(item, version->index - 1)) : scan.Next();
      ASSIGN_OR_RETURN(const bool more, TakeVersion(item, scan, version));
      if (!more) return Visit::kNextItem;
    }
  }

  Status Decode(uint64_t index, std::string_view value, ItemVersion* version) const {
    version->index = index;
    if (DecodeItemVersion(range_.brief ? value.substr(0, kBriefVersionBytes) : value, version)) {
      return {};
    }
    return CorruptAt(log_, index, Msg("stored item version is malformed"));
  }

  const DatabaseView& view_;
  const std::string& log_;
  const ItemRange& range_;
  const ItemIndex::ItemVisitor& each_;
  const std::string all_ = keys::ItemsPrefix(log_);
  const std::string all_statements_ = keys::StatementsPrefix(log_);
  const std::string prefix_;  // of the items in the range
  // Each of these only moves forward. Those of versions are opened when they are needed.
  std::optional<ItemScan> versions_, statements_, statement_versions_;
};

// The only packages that may have items of this range. Nothing: they are not known.
Result<std::optional<std::set<std::string>>> PackagesOfDocuments(const DatabaseView& view,
                                                                 const std::string& log,
                                                                 const ItemRange& range) {
  std::optional<std::set<std::string>> unknown;
  if (!range.package.empty() || !range.item_prefix.starts_with(kDocumentPrefix)) return unknown;
  const std::string places = keys::PlacesPrefix(log);
  std::set<std::string> packages = {kNoPackage};  // its documents have no PlaceKey
  PrefixScan scan(view, Family::kPositions, keys::WithTextPrefix(places, range.item_prefix),
                  /*cache=*/IsLookUp(range));
  size_t read = 0;
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    if (++read > kPlacesAskedMax) return unknown;
    keys::Parser key(scan.key().substr(places.size()));
    key.Str();
    packages.insert(key.Str());
    if (!key.AtEnd()) return MalformedIndex(log, Msg("a malformed item"));
  }
  RETURN_IF_ERROR(scan.status());
  if (packages.contains("")) return unknown;  // no range can name this package
  return std::optional(std::move(packages));
}

}  // namespace

Status RocksStore::VisitItems(const std::string& log, const ItemRange& range,
                              const ItemVisitor& each) const {
  return index_->Read(
      log, [&] { return VisitStoredItems(log, range, each); }, range.as_of);
}

// The waiting entries are asked first, so an entry that is stored meanwhile is not missed.
Result<uint64_t> RocksStore::NewestIndexOf(const std::string& log, const std::string& package,
                                           const std::string& item, uint64_t as_of) const {
  RETURN_IF_ERROR(CheckIndexed(log));
  ASSIGN_OR_RETURN(uint64_t index,
                   index_->NewestUnstored(keys::ItemKey(log, package, item), as_of));
  const auto take = [&](const ItemVersion& version) {
    if (version.item == item) index = std::max(index, version.index);
    return Visit::kStop;
  };
  RETURN_IF_ERROR(index_->ReadStored(log, [&] {
    return VisitStoredItems(log, {package, item, as_of}, take);
  }));
  return index;
}

Status RocksStore::VisitStoredItems(const std::string& log, const ItemRange& range,
                                    const ItemVisitor& each) const {
  const DatabaseView view(index_->db());
  ASSIGN_OR_RETURN(const auto packages, PackagesOfDocuments(view, log, range));
  if (!packages) return ItemWalk(view, log, range, each).Run().status();
  ItemRange one = range;
  for (const std::string& package : *packages) {
    one.package = package;
    ASSIGN_OR_RETURN(const bool going, ItemWalk(view, log, one, each).Run());
    if (!going) break;
  }
  return {};
}

}  // namespace kembar
