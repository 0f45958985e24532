// SPDX-License-Identifier: Apache-2.0
#include "tools/common/history/gone_rows.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <string_view>
#include <unordered_map>

#include "replicator/log/record.h"
#include "replicator/schema/row.h"
#include "replicator/schema/row_fit.h"
#include "tools/common/history/boundary_search.h"
#include "tools/common/history/captured.h"

namespace kembar::history {
namespace {

// Never 0.
uint64_t MixedHash(uint64_t hash, capture::ValueView value) {
  constexpr uint64_t kOddFactor = 0x9e3779b97f4a7c15;
  const uint64_t own = value ? std::hash<std::string_view>()(*value) : 1;
  return (((hash ^ (hash >> 29)) * kOddFactor) + own) | (uint64_t{1} << 63);
}

uint64_t HashOfPackageAndItem(const Version& row) {
  return MixedHash(MixedHash(0, row.package), row.item);
}

// The shape of the name at this record, or the next one that it gets. Null: there is none.
const capture::TableShape* ShapeFrom(const capture::SchemaHistory& history, const TableName& name,
                                     uint64_t index) {
  if (const capture::TableShape* const then = history.ShapeAt(name, index)) return then;
  for (const capture::TableRecord& record : history.Of(name)) {
    if (record.index > index && record.shape) return &*record.shape;
  }
  return nullptr;
}

// A new mapping may put the rows into other packages.
Result<bool> HasNewMappingIn(LogReader* log, const TableSpan& span) {
  ASSIGN_OR_RETURN(const auto mappings, ReadItems(log, kMappingPrefix, AtIndex(span.until)));
  return std::ranges::any_of(mappings, [&](const Version& one) { return one.index > span.from; });
}

// Rows after the returned record count as written ones. While the table awaited its copy (it had an
// "open mark"), the stream or an interrupted copy may have brought rows in their new form. Under a
// new name, all rows count.
Result<uint64_t> RecordBeforeNewRows(LogReader* log, const capture::SchemaHistory& history,
                                     const TableSpan& span) {
  if (span.heir != span.table) return uint64_t{0};
  const capture::TableRecord* const mark = history.OpenMark(span.table, span.from);
  if (mark == nullptr) return span.from;
  ASSIGN_OR_RETURN(const TransactionBoundary before, BoundaryUpTo(log, mark->index));
  return before.index;
}

}  // namespace

// A join on hashes, in three listings: find the rows that the span has left untouched; load the
// rows from before it, and presume the others gone; then let each written row bring one back. No
// listing has deleted items, because these would be all keys that the table has ever had.
Result<GoneRows> GoneRows::Read(LogReader* log, const capture::SchemaHistory& history,
                                const TableSpan& span, const std::function<Status()>& tick) {
  GoneRows gone(span);
  const capture::TableRecord* const copy = history.LastCopy(span.table, span.from);
  const capture::TableShape* const before =
      copy != nullptr ? &*copy->shape : history.ShapeAt(span.table, span.from);
  if (before == nullptr) return gone;
  const auto list = [&](const ListQuery& query, const std::function<void(const Version&)>& each) {
    return log->List(query, [&](const Version& row) {
      each(row);
      return tick ? tick() : Status();
    });
  };
  const std::string prefix = RowPrefix(span.table);
  std::vector<uint64_t> untouched;
  bool has_written = false;
  RETURN_IF_ERROR(list({span.package, prefix, AtIndex(span.until)}, [&](const Version& row) {
    has_written = has_written || row.index > span.from;
    if (row.index <= span.from) untouched.push_back(HashOfPackageAndItem(row));
  }));
  if (!has_written) {
    size_t rows_before = 0;
    RETURN_IF_ERROR(
        list({span.package, prefix, AtIndex(span.from)}, [&](const Version&) { ++rows_before; }));
    if (rows_before == untouched.size()) return gone;
  }
  std::ranges::sort(untouched);

  const capture::TableShape* const after = ShapeFrom(history, span.heir, span.until);
  gone.PairColumns(*before, after != nullptr ? *after : *before);
  ASSIGN_OR_RETURN(const uint64_t since, RecordBeforeNewRows(log, history, span));
  const auto take_old = [&](const Version& row) {
    const bool is_touched = !std::ranges::binary_search(untouched, HashOfPackageAndItem(row));
    // The database never had a row that a person has appended to the log.
    if (!row.source.starts_with(kDatabaseSources) || (!is_touched && row.index > since)) return;
    gone.rows_.push_back({.hashes = gone.HashesOf(row, /*is_old=*/true),
                          .item = MixedHash(0, row.item),
                          .package = gone.NumberOf(row.package),
                          .fate = is_touched ? Fate::kGone : Fate::kUntouched});
    if (!is_touched) ++gone.survivors_;
  };
  RETURN_IF_ERROR(list({.package = span.package,
                        .item_prefix = prefix,
                        .as_of = AtIndex(span.from),
                        .in_log_order = true},
                       take_old));
  std::ranges::sort(gone.rows_, {}, [](const OldRow& row) { return row.hashes.values; });
  for (size_t i = 0; i < gone.rows_.size(); ++i)
    gone.by_key_.emplace_back(gone.rows_[i].hashes.key, i);
  std::ranges::sort(gone.by_key_);

  if (!span.package.empty()) {
    ASSIGN_OR_RETURN(const bool is_regrouped, HasNewMappingIn(log, span));
    if (is_regrouped || span.heir != span.table) gone.searched_.clear();
  }
  gone.is_filled_ = gone.survivors_ > 0;
  RETURN_IF_ERROR(list({.package = gone.searched_,
                        .item_prefix = gone.heir_prefix_,
                        .as_of = AtIndex(span.until),
                        .in_log_order = true},
                       [&](const Version& row) {
                         if (row.index > since) gone.TakeWritten(row);
                       }));
  gone.awaits_refill_ = !gone.is_filled_;
  gone.is_continued_ =
      gone.survivors_ > 0 && after != nullptr && capture::IsOneTable(*before, *after);
  return gone;
}

// Rows are compared by the former key, or else by the new one.
void GoneRows::PairColumns(const capture::TableShape& before, const capture::TableShape& after) {
  const capture::RowFit fit(before, after);
  is_migrated_ = !fit.ChangesNothing();
  keeps_file_ = &after != &before && !after.storage.empty() && capture::IsOneTable(before, after) &&
                before.identity.file == after.identity.file;
  // A dummy row is converted only to learn which columns get values that cannot be predicted.
  capture::Row any;
  for (const capture::Column& column : after.columns) {
    const std::optional<std::string> source = fit.SourceOf(column.name);
    if (source) columns_.push_back({*source, column.name});
  }
  for (const capture::Column& column : before.columns) {
    if (!column.generated) any.columns.push_back(column.name);
  }
  any.values.resize(any.columns.size(), "");
  capture::FitNotes notes;
  fit.Apply(any, &notes);
  for (const auto name : {&ColumnPair::before, &ColumnPair::after}) {
    const std::vector<std::string>& key = name == &ColumnPair::before ? before.key : after.key;
    const auto is_paired = [&](const std::string& column) {
      return std::ranges::count(columns_, column, name) != 0;
    };
    if (key.empty() || !std::ranges::all_of(key, is_paired)) continue;
    is_key_steady_ = true;
    for (ColumnPair& column : columns_) {
      column.in_key = std::ranges::count(key, column.*name) != 0;
      if (column.in_key && notes.unknown.contains(column.after)) is_key_steady_ = false;
    }
    return;
  }
}

// A row from the middle of a migration may have the column names of the other shape. Without key
// columns, the item's name serves as the key.
GoneRows::Hashes GoneRows::HashesOf(const Version& row, bool is_old) const {
  Hashes hashes;
  const Result<capture::Row> decoded = capture::DecodeRow(row.payload);
  if (!decoded.ok()) hashes.values = MixedHash(0, row.payload);
  for (size_t i = 0; decoded.ok() && i < columns_.size(); ++i) {
    const ColumnPair& column = columns_[i];
    const bool by_former =
        is_old ? decoded->Find(column.before) != nullptr : decoded->Find(column.after) == nullptr;
    const capture::ValueView value = decoded->Text(by_former ? column.before : column.after);
    hashes.values = MixedHash(hashes.values, value);
    uint64_t& part = column.in_key ? hashes.key : hashes.rest;
    part = MixedHash(part, value);
  }
  if (hashes.key == 0) hashes.key = MixedHash(0, ParseItem(row.item).key);
  return hashes;
}

uint32_t GoneRows::NumberOf(const std::string& package) {
  const auto [known, is_new] =
      package_numbers_.try_emplace(package, static_cast<uint32_t>(packages_.size()));
  if (is_new) packages_.push_back(package);
  return known->second;
}

void GoneRows::TakeWritten(const Version& row) {
  is_filled_ = true;
  const Hashes hashes = HashesOf(row, /*is_old=*/false);
  if (TakeEqual(hashes) || TakeByKey(hashes, row)) return;
  if (row.index <= span_.until || (awaits_refill_ && AllowsStandIns()))
    unknown_.emplace_back(NumberOf(row.package), hashes.rest);
}

// Rule 1. Equal rows form a multiset: each written row brings back at most one. `settled` is a
// cursor in their run, so that many equal rows take linear time.
bool GoneRows::TakeEqual(const Hashes& hashes) {
  const auto values = [](const OldRow& row) { return row.hashes.values; };
  const auto first = std::ranges::lower_bound(rows_, hashes.values, {}, values);
  const auto end = std::ranges::upper_bound(rows_, hashes.values, {}, values);
  if (first == end) return false;
  while (first + first->settled != end) {
    Fate& fate = first[first->settled++].fate;
    if (fate != Fate::kGone && fate != Fate::kOverwritten) continue;
    fate = Fate::kBack;
    ++survivors_;
    break;
  }
  return true;
}

// A row whose parent is missing has no package for a while. After a reload, a row in another
// package has only reused the key.
bool GoneRows::TakeByKey(const Hashes& hashes, const Version& row) {
  bool is_known = false;
  for (auto at = std::ranges::lower_bound(by_key_, std::pair(hashes.key, size_t{0}));
       at != by_key_.end() && at->first == hashes.key; ++at) {
    OldRow& old = rows_[at->second];
    const std::string& package = packages_[old.package];
    if (!keeps_file_ && package != row.package && package != kNoPackage &&
        row.package != kNoPackage)
      continue;
    is_known = true;
    if (old.fate != Fate::kGone) continue;
    old.fate = row.index > span_.from ? Fate::kOverwritten : Fate::kBack;
    ++survivors_;
    break;
  }
  return is_known;
}

bool GoneRows::TakeLater(const Version& record) {
  if (record.index <= span_.until || record.deleted || !record.item.starts_with(heir_prefix_))
    return false;
  TakeWritten(record);
  return true;
}

// All versions count, because a row that has come back may have been deleted like any other.
Status GoneRows::ReadLater(LogReader* log, const v1::AsOf& as_of) {
  constexpr size_t kListedApartMax = 32;
  std::vector<std::string> packages(std::from_range, std::views::keys(ByPackage()));
  // The mapping may not know the table's new name yet.
  if (span_.heir != span_.table && !packages.empty() &&
      std::ranges::count(packages, kNoPackage) == 0)
    packages.emplace_back(kNoPackage);
  if (packages.size() > kListedApartMax) packages = {searched_};
  for (const std::string& package : packages) {
    const ListQuery query{.package = package,
                          .item_prefix = heir_prefix_,
                          .as_of = as_of,
                          .versions_max = kAllVersions,
                          .with_payload = true};
    RETURN_IF_ERROR(log->List(query, [this](const Version& row) {
      TakeLater(row);
      return Status();
    }));
  }
  return {};
}

// Rules 3 and 4, as a greedy matching in which each new row stands in for at most one. It works on
// a copy, because a later record may still bring a row back by rule 1 or 2.
std::vector<GoneRows::Fate> GoneRows::Fates() const {
  std::vector<Fate> fates(std::from_range, std::views::transform(rows_, &OldRow::fate));
  if (!AllowsStandIns()) return fates;
  std::map<std::pair<uint32_t, uint64_t>, uint64_t> alike;
  std::vector<uint64_t> spare(packages_.size());
  for (const auto& row : unknown_) {
    ++spare[row.first];
    if (row.second != 0) ++alike[row];
  }
  for (size_t i = 0; i < rows_.size(); ++i) {
    const auto found = alike.find({rows_[i].package, rows_[i].hashes.rest});
    if (fates[i] != Fate::kGone || found == alike.end() || found->second == 0) continue;
    --found->second;
    --spare[rows_[i].package];
    fates[i] = Fate::kBack;
  }
  for (size_t i = 0; is_migrated_ && i < rows_.size(); ++i) {
    if (fates[i] != Fate::kGone || spare[rows_[i].package] == 0) continue;
    --spare[rows_[i].package];
    fates[i] = Fate::kOverwritten;
  }
  return fates;
}

std::map<std::string, GoneRows::Count> GoneRows::ByPackage() const {
  const std::vector<Fate> fates = Fates();
  std::map<std::string, Count> counts;
  for (size_t i = 0; i < rows_.size(); ++i) {
    if (fates[i] == Fate::kGone) ++counts[packages_[rows_[i].package]].gone;
    if (fates[i] == Fate::kOverwritten) ++counts[packages_[rows_[i].package]].overwritten;
  }
  return counts;
}

std::vector<GoneRows::Fate> GoneRows::FatesOf(const std::vector<std::string>& items) const {
  const std::vector<Fate> fates = Fates();
  std::unordered_map<uint64_t, Fate> by_item;
  for (size_t i = 0; i < rows_.size(); ++i) by_item[rows_[i].item] = fates[i];
  const auto fate_of = [&](const std::string& item) { return by_item[MixedHash(0, item)]; };
  return std::vector(std::from_range, std::views::transform(items, fate_of));
}

}  // namespace kembar::history
