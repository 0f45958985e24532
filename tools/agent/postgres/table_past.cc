// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/table_past.h"

#include <absl/strings/str_split.h>

#include <algorithm>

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

bool WasStreamed(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  return absence.stream_unbroken && past.IsTable(now) &&
         StorageParts::Of(past.whole).options == StorageParts::Of(now).options &&
         std::ranges::none_of(past.later, &capture::TableShape::gap);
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

void TablePast::TakeOlder(const capture::TableShape& shape, uint64_t index) {
  if (whole_index != 0) return;
  if (shape.storage.empty()) {
    later.push_back(shape);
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

bool MayBeRenamed(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  if (!past.HasKeyOf(now)) return true;
  if (!past.IsTable(now) || !past.WasRewritten(now) || !WasKeyAltered(past.whole, now))
    return false;
  // The stream may have brought or deleted the renamed rows already. Then none of them is unknown.
  return absence.unknown > 0 || (absence.absent > 0 && !absence.older_present);
}

// With a key, the stream may have written a row under its new name, beside the old one.
bool KeepsCount(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  const auto counts = [](const capture::TableShape& one) {
    return one.key.empty() && !one.identity.missed;
  };
  return WasStreamed(past, now, absence) && counts(past.whole) && counts(now) &&
         std::ranges::all_of(past.later, counts) &&
         (absence.streams_truncate || !past.WasRewritten(now));
}

bool IsExplained(const TablePast& past, const capture::TableShape& now, const Absence& absence) {
  const StorageParts was = StorageParts::Of(past.whole), is = StorageParts::Of(now);
  if (!WasStreamed(past, now, absence)) return true;
  const auto hid_deletions = [&](const capture::TableShape& between) {
    return (between.key != past.whole.key && between.key != now.key) ||
           (now.key.empty() && between.columns != now.columns);
  };
  if (std::ranges::any_of(past.later, hid_deletions) || MayBeRenamed(past, now, absence))
    return true;
  if (was.types != is.types && KeyShowsNames(now)) return true;
  if (absence.streams_truncate || !past.WasRewritten(now)) return false;
  // Under a new name, the rows that were inserted again cannot be told from the old ones.
  if (now.name != past.whole.name) return true;
  // Without a key, a new row stands in for an equal old one.
  return now.key.empty() ? absence.absent >= absence.old_rows : absence.old_present == 0;
}

}  // namespace kembar::agent
