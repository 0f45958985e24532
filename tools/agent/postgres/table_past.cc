// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/table_past.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <set>

#include "replicator/base/decimal.h"
#include "replicator/schema/fit.h"

namespace kembar::agent {
namespace {

// A renamed enum label or table changes the text of such a key, and rewrites nothing.
bool KeyShowsNames(const capture::TableShape& table) {
  return std::ranges::any_of(table.columns, [&table](const capture::Column& column) {
    return (table.key.empty() || std::ranges::count(table.key, column.name) > 0) &&
           (column.type.find('.') != std::string::npos || column.type.starts_with("reg"));
  });
}

// Whether DDL has touched a column that names the rows. A record without an identity cannot deny
// it.
bool WasKeyAltered(const capture::TableShape& was, const capture::TableShape& now) {
  for (size_t i = 0; i < now.columns.size(); ++i) {
    if (!now.key.empty() && std::ranges::count(now.key, now.columns[i].name) == 0) continue;
    if (i >= now.identity.columns.size()) return true;
    const capture::ColumnIdentity& is = now.identity.columns[i];
    const auto old =
        std::ranges::find(was.identity.columns, is.number, &capture::ColumnIdentity::number);
    if (old == was.identity.columns.end() || old->altered_by != is.altered_by) return true;
  }
  return false;
}

// Whether each record tells the identity of `now`, and says that no change was missed. Without a
// key, a missed change would also be a gap.
bool RecordsAreExact(const TablePast& past, const capture::TableShape& now) {
  return !past.AnySince([&now](const capture::TableShape& one) {
    return one.identity.table != now.identity.table || (one.identity.missed && !one.key.empty());
  });
}

// A record up to which no row has a converted key. The stream marks the table before the first such
// row, unless a further migration hides the conversion from it. Then the newest row that has lost
// its name tells that.
uint64_t LastBeforeConversion(const TablePast& past, const capture::TableShape& now,
                              const Absence& absence) {
  if (!past.HasKeyOf(now)) return past.whole_index;
  const uint64_t marked = past.marked_index == 0 ? UINT64_MAX : past.marked_index;
  const bool plain =
      capture::LookAlike(past.whole, now) && past.whole.identity.width == now.identity.width;
  return plain ? marked : std::min(marked, std::max(past.whole_index, absence.newest_absent));
}

// Whether each deletion has a record under the key that its row has in the log.
bool WasStreamedByName(const TablePast& past, const capture::TableShape& now,
                       const Absence& absence) {
  if (!WasStreamed(past, now, absence)) return false;
  if (HadOtherKey(past, now) || MayBeRenamed(past, now, absence)) return false;
  return StorageParts::Of(past.whole).types == StorageParts::Of(now).types || !KeyShowsNames(now);
}

}  // namespace

// The text is OID/FILE/NUMBERS/MEMBERSHIP-OPTIONS, with up to two hashes before its last part.
StorageParts StorageParts::Of(const capture::TableShape& table) {
  const std::vector<std::string> texts = absl::StrSplit(table.storage, '/');
  StorageParts parts;
  if (texts.size() < 4) return parts;
  parts.oid = texts[0];
  parts.file = texts[1];
  parts.numbers = absl::StrSplit(texts[2], ',', absl::SkipEmpty());
  parts.numbers.resize(table.columns.size());
  for (size_t i = 3; i + 1 < texts.size(); ++i) parts.types += texts[i];
  parts.membership = texts.back().substr(0, texts.back().find('-'));
  parts.options = texts.back().substr(parts.membership.size());
  return parts;
}

uint32_t OidOf(const capture::TableShape& table) {
  uint32_t oid = table.identity.table;
  if (oid == 0) ReadNumber(StorageParts::Of(table).oid, &oid);
  return oid;
}

TablePast TablePast::Of(const std::vector<TableRecord>& records, const TableName& name) {
  TablePast past;
  for (const TableRecord& record : records) {
    if (record.name != name) continue;
    if (!record.shape) break;  // older records are about another table, or cannot be trusted
    past.TakeOlder(*record.shape, record.index);
  }
  const uint32_t oid = OidOf(past.ShapeAt(0));
  std::set<TableName> seen;
  for (const TableRecord& record : records) {
    const bool holds = seen.insert(record.name).second || record.index > past.whole_index;
    if (holds && record.name != name && record.shape && oid != 0 && OidOf(*record.shape) == oid)
      past.elsewhere[record.index] = *record.shape;
  }
  return past;
}

void TablePast::BeginWith(const capture::TableShape& now) {
  const auto differs = [&now](const capture::TableShape& one) {
    return !one.HasFormOf(now) || one.identity != now.identity;
  };
  if (whole_index != 0 || later.empty() || later.size() >= kTableRecordsMax || AnySince(differs))
    return;
  whole = now;
  whole_index = marked_index;
}

const capture::TableShape& TablePast::ShapeAt(uint64_t index) const {
  for (size_t i = 0; i < later_indexes.size(); ++i) {
    if (later_indexes[i] < index) return later[i];
  }
  return whole_index == 0 && !later.empty() ? later.back() : whole;
}

std::vector<std::string> TablePast::SteadyColumns(const capture::TableShape& now) const {
  const capture::RowFit fit(ShapeAt(0), now);
  capture::Row any;
  for (const capture::Column& column : ShapeAt(0).columns) {
    if (!column.generated) any.columns.push_back(column.name);
  }
  const std::string carried(1, '\0');  // no default of a new column has this value
  any.values.resize(any.columns.size(), carried);
  capture::FitNotes notes;
  const capture::Row fitted = fit.Apply(any, &notes);
  std::vector<std::string> steady = fitted.columns;
  std::erase_if(steady, [&](const std::string& column) {
    return notes.unknown.contains(column) || fitted.Text(column) != carried;
  });
  return steady;
}

uint64_t TablePast::FirstMark() const {
  const auto other = elsewhere.upper_bound(whole_index);
  return std::min(marked_index == 0 ? UINT64_MAX : marked_index,
                  other == elsewhere.end() ? UINT64_MAX : other->first);
}

bool TablePast::AnySince(const std::function<bool(const capture::TableShape&)>& test) const {
  return std::ranges::any_of(later, test) ||
         std::ranges::any_of(elsewhere, [&test](const auto& one) { return test(one.second); });
}

void TablePast::TakeOlder(const capture::TableShape& shape, uint64_t index) {
  if (whole_index != 0) return;
  if (shape.storage.empty()) {
    later.push_back(shape);
    later_indexes.push_back(index);
    marked_index = index;
  } else {
    whole = shape;
    whole_index = index;
  }
}

bool TablePast::IsTable(const capture::TableShape& now) const {
  const StorageParts was = StorageParts::Of(whole), is = StorageParts::Of(now);
  return !was.oid.empty() && was.oid == is.oid && was.membership == is.membership;
}

std::optional<std::string> TablePast::FormerName(const capture::TableShape& now,
                                                 const std::string& column) const {
  if (!IsTable(now)) return column;
  const StorageParts was = StorageParts::Of(whole), is = StorageParts::Of(now);
  for (size_t i = 0; i < now.columns.size(); ++i) {
    if (now.columns[i].name != column) continue;
    for (size_t k = 0; k < whole.columns.size(); ++k) {
      if (was.numbers[k] == is.numbers[i]) return whole.columns[k].name;
    }
  }
  return std::nullopt;
}

bool TablePast::HasKeyOf(const capture::TableShape& now) const {
  if (now.key.empty()) {
    const auto stays = [&](const capture::Column& one) {
      return FormerName(now, one.name) == one.name;
    };
    return whole.key.empty() && whole.columns == now.columns &&
           std::ranges::all_of(now.columns, stays);
  }
  return std::ranges::equal(now.key, whole.key, [&](const std::string& is, const std::string& was) {
    return FormerName(now, is) == was;
  });
}

bool TablePast::WasRewritten(const capture::TableShape& now) const {
  return StorageParts::Of(whole).file != StorageParts::Of(now).file;
}

bool WasStreamed(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  return absence.stream_unbroken && past.IsTable(now) &&
         StorageParts::Of(past.whole).options == StorageParts::Of(now).options &&
         !past.AnySince(&capture::TableShape::gap);
}

bool HasEveryUpdate(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  const auto renames = [&now](const capture::TableShape& one) {
    return one.key != now.key || one.name != now.name;
  };
  const std::vector<std::string> steady = past.SteadyColumns(now);
  const auto is_steady = [&steady](const auto& one) { return std::ranges::count(steady, one) > 0; };
  return WasStreamed(past, now, absence) && RecordsAreExact(past, now) && past.HasKeyOf(now) &&
         !past.AnySince(renames) && std::ranges::all_of(now.key, is_steady) &&
         (past.whole.identity.width != 0 || past.whole == now);
}

bool HadOtherKey(const TablePast& past, const capture::TableShape& now) {
  return past.AnySince([&](const capture::TableShape& between) {
    return (between.key != past.whole.key && between.key != now.key) ||
           (now.key.empty() && between.columns != now.columns);
  });
}

Tracing HowToTrace(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  const capture::TableShape& was = past.whole;
  const auto is_other = [&now](const auto& one) {
    return one.identity.table != now.identity.table;
  };
  // A missed update does not spoil the count.
  if (!WasStreamed(past, now, absence) || past.AnySince(is_other)) return {};
  if (was.identity.width == 0) return {};
  Tracing tracing{.by = Tracing::By::kCount};
  if (!past.elsewhere.empty()) tracing.named_until = past.elsewhere.begin()->first;
  bool at_once = past.elsewhere.empty() && !now.key.empty() && now.key != was.key;
  for (size_t i = past.later.size(); i-- > 0;) {
    const capture::TableShape& one = past.later[i];
    const bool renames = one.key != was.key ||
                         (was.key.empty() && (one.columns != was.columns || one.identity.missed));
    if (renames) tracing.named_until = std::min(tracing.named_until, past.later_indexes[i]);
    if (past.later_indexes[i] >= tracing.named_until && one.key != now.key) at_once = false;
  }
  if (!absence.streams_truncate && past.WasRewritten(now)) {
    tracing.may_be_emptied = true;
    tracing.named_until = std::min(tracing.named_until, absence.old_until);
    return tracing;
  }
  const std::vector<std::string> steady = past.SteadyColumns(now);
  const auto is_steady = [&steady](const auto& one) { return std::ranges::count(steady, one) > 0; };
  const auto stays = [&](const auto& one) {
    return is_steady(one) && past.FormerName(now, one) == one;
  };
  if (!std::ranges::all_of(was.key, stays)) {
    tracing.named_until = std::min(tracing.named_until, LastBeforeConversion(past, now, absence));
  } else if (at_once && RecordsAreExact(past, now) && std::ranges::all_of(now.key, stays)) {
    tracing.by = Tracing::By::kKey;
  }
  return tracing;
}

bool MayHaveConvertedKey(const TablePast& past, const capture::TableShape& now) {
  return past.IsTable(now) && past.WasRewritten(now) && WasKeyAltered(past.whole, now);
}

bool MayBeRenamed(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  if (!past.HasKeyOf(now)) return true;
  if (!MayHaveConvertedKey(past, now)) return false;
  // The stream may have brought or deleted the renamed rows already. Then none of them is unknown.
  return absence.unknown > 0 || absence.new_names || (absence.absent > 0 && !absence.older_present);
}

// With a key, the stream may have written a row under its new name, beside the old one.
bool KeepsCount(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  const auto counts = [](const capture::TableShape& one) {
    return one.key.empty() && !one.identity.missed;
  };
  return WasStreamed(past, now, absence) && counts(past.whole) && counts(now) &&
         past.elsewhere.empty() && std::ranges::all_of(past.later, counts) &&
         (absence.streams_truncate || !past.WasRewritten(now));
}

bool MayLackOnlyTruncate(const TablePast& past, const capture::TableShape& now,
                         const Absence& absence) {
  return !absence.streams_truncate && past.WasRewritten(now) && RecordsAreExact(past, now) &&
         WasStreamedByName(past, now, absence);
}

bool KeepsNames(const TablePast& past, const capture::TableShape& now) {
  return now.name == past.whole.name && past.elsewhere.empty() && !WasKeyAltered(past.whole, now);
}

bool IsExplained(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  if (!WasStreamedByName(past, now, absence)) return true;
  if (absence.streams_truncate || !past.WasRewritten(now)) return false;
  // Under a new name, the rows that were inserted again cannot be told from the old ones.
  if (now.name != past.whole.name) return true;
  // Without a key, a new row stands in for an equal old one.
  return now.key.empty() ? absence.absent >= absence.old_rows : absence.old_present == 0;
}

}  // namespace kembar::agent
