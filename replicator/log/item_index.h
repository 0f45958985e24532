// SPDX-License-Identifier: Apache-2.0
// item_index.h — the index of a log, which finds items and sources by their names.
//
// The index holds nothing that the log does not say. A store therefore rebuilds it from the log
// when it is missing, has another format or was marked stale. While it does that for a log, each
// reader of that log gets kUnavailable. Otherwise it has indexed exactly the records that the log
// holds.
//
// Thread-safety: every method may be called from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/record.h"
#include "replicator/schema/authors.h"
#include "replicator/schema/items.h"

namespace kembar {

// One version of an item, without its payload.
struct ItemVersion {
  std::string package;
  std::string item;
  uint64_t index = 0;
  int64_t time_us = 0;
  RecordKind kind = RecordKind::kPut;
  uint64_t payload_bytes = 0;
  Digest payload_sha256{};
  std::string title;
  std::string value;
  std::string unit;
  std::vector<std::string> documents = {};  // the items of documents that it refers to
  bool refers = false;  // it refers to documents; also set if `documents` is left out
};

// Records of these kinds are versions of an item. Control records, notes and kinds that this
// program does not know are not.
inline bool IsItem(RecordKind kind) {
  return kind == RecordKind::kPut || kind == RecordKind::kDelete;
}

// What a record says about its package is indexed too, as versions of items with these names. So
// the newest title of a package is found without reading older versions. Other items have no such
// names.
inline constexpr char kAttributeMark = '\1';  // the first character of these names
inline constexpr std::string_view kTitleItem = "\1title";
inline constexpr std::string_view kValueItem = "\1value";
inline constexpr std::string_view kUnitItem = "\1unit";
// So is each deletion in a package, under one of these names. A namesake is a row whose key ends
// the name of its package.
inline constexpr std::string_view kDeletedRowItem = "\1deleted row";
inline constexpr std::string_view kDeletedNamesakeItem = "\1deleted namesake";
inline constexpr std::string_view kDeletedOtherItem = "\1deleted other";
inline std::string_view NameOfDeletion(std::string_view package, std::string_view item) {
  if (!item.starts_with(kRowPrefix)) return kDeletedOtherItem;
  const bool namesake = package.ends_with(item.substr(item.rfind('/') + 1));
  return namesake ? kDeletedNamesakeItem : kDeletedRowItem;
}
// A record whose source may not write its item is no version of that item, so no reader of the
// index meets it. All such records are versions of this item in kNoPackage instead.
inline constexpr std::string_view kIgnoredItem = "\1ignored";
template <class Text>
bool IsIgnored(const BasicRecord<Text>& record) {
  return IsItem(record.kind) && !CountsFrom(record.source, record.package, record.item);
}

// Calls `each` with every package and name under which a record is indexed: its item, and the names
// above for what it says. `record.kind` satisfies IsItem.
template <class Each>
void ForIndexedNames(const RecordView& record, const Each& each) {
  if (IsIgnored(record)) return each(kNoPackage, kIgnoredItem);
  each(record.package, record.item);
  if (!record.title.empty()) each(record.package, kTitleItem);
  if (!record.value.empty()) each(record.package, kValueItem);
  if (!record.unit.empty()) each(record.package, kUnitItem);
  if (record.kind == RecordKind::kDelete && record.package != kNoPackage) {
    each(record.package, NameOfDeletion(record.package, record.item));
  }
}

// Which versions of items are visited. An empty field sets no condition.
struct ItemRange {
  std::string package;          // only items of exactly this package
  std::string item_prefix;      // items whose name begins with this
  uint64_t as_of = UINT64_MAX;  // versions up to this index
  // The visitor needs only `package`, `item`, `index`, `time_us`, `kind` and `refers`. The rest may
  // be left out.
  bool brief = false;
  bool attributes = false;  // also visit the names that begin with kAttributeMark
  // Only items that are not deleted as of `as_of`, and only the attributes of their packages. Such
  // a visit costs nothing for the deletions and the older versions up to `as_of`.
  bool living = false;
  bool all_attributes = false;      // with `living` and `attributes`: those of all packages
  std::string package_prefix = {};  // only packages whose name begins with this
};
// What a visitor wants to see next.
enum class Visit : uint8_t { kNext, kNextItem, kNextPackage, kStop };

// A batch of one source: the position that the source gave it, and its last record.
struct SourcePosition {
  uint64_t position = 0;
  uint64_t index = 0;  // 0: there is no such batch
  bool operator==(const SourcePosition&) const = default;
};

class ItemIndex {
 public:
  virtual ~ItemIndex() = default;

  // kUnavailable: the index of this log is being made. The error says how far that is.
  virtual Status CheckIndexed(const std::string& /*log*/) const { return {}; }

  // Visits the versions of items in `range`, ordered by package and item, the newest version first.
  // Items and packages that the visitor skips cost little, however many versions they have. A few
  // documents are found by their names without searching every package.
  using ItemVisitor = std::function<Visit(const ItemVersion&)>;
  virtual Status VisitItems(const std::string& log, const ItemRange& range,
                            const ItemVisitor& each) const = 0;

  // The index of an item's newest version up to `as_of`; 0: it has none. Unlike the other readers,
  // this one never waits for a write to the disk.
  virtual Result<uint64_t> NewestIndexOf(const std::string& log, const std::string& package,
                                         const std::string& item, uint64_t as_of) const {
    uint64_t index = 0;
    RETURN_IF_ERROR(VisitItems(log, {package, item, as_of}, [&](const ItemVersion& version) {
      if (version.item == item) index = version.index;  // the shortest name comes first
      return Visit::kStop;
    }));
    return index;
  }

  // The last index of the batch that `source` appended at exactly `position`; 0 if there is none.
  virtual Result<uint64_t> FindPosition(const std::string& log, const std::string& source,
                                        uint64_t position) const = 0;
  // The newest batch of `source` that ends at or before record `as_of`.
  virtual Result<SourcePosition> LastPosition(const std::string& log, const std::string& source,
                                              uint64_t as_of) const = 0;

  // Visits every batch of every source, in any order.
  using PositionVisitor = std::function<void(const std::string& source, const SourcePosition&)>;
  virtual Status VisitPositions(const std::string& log, const PositionVisitor& each) const = 0;

  // Marks the index as possibly wrong: the store rebuilds it from the log when it is opened next.
  virtual Status MarkStale() = 0;
};

}  // namespace kembar
