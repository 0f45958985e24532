// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/reconcile/table_history.h"

#include <absl/strings/str_split.h>

#include <algorithm>

#include "replicator/schema/row_fit.h"

namespace kembar::agent {
namespace {

// The parts of TableShape::storage. All are empty if it is. TableShape::identity has most of them
// too, but the records of older agents have no identity.
struct StorageParts {
  static StorageParts Of(const capture::TableShape& table);

  std::string oid, file;
  std::vector<std::string> numbers;  // one for each column
  std::string types;                 // changes with the names in user-defined types
  std::string membership;            // changes when the table is published again
  std::string options;               // changes with the options of the publication
};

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
    if (old == was.identity.columns.end() || capture::MayBeConverted(*old, is)) return true;
  }
  return false;
}

// Whether the same columns give the rows their keys. They may have other names in the same table.
bool HasKeyColumnsOf(const capture::TableShape& was, const capture::TableShape& now) {
  const bool by_number =
      common::OidOf(was) == common::OidOf(now) && !was.storage.empty() && !now.storage.empty();
  const auto columns = [by_number](const capture::TableShape& table) {
    std::vector<std::string> key = table.key, numbers = StorageParts::Of(table).numbers;
    if (!by_number || numbers.empty()) return key;
    if (key.empty()) return numbers;
    for (std::string& part : key) {
      const auto at = std::ranges::find(table.columns, part, &capture::Column::name);
      if (at != table.columns.end())
        part = numbers[static_cast<size_t>(at - table.columns.begin())];
    }
    return key;
  };
  return was.key.size() == now.key.size() && columns(was) == columns(now) &&
         (!now.key.empty() || was.columns == now.columns);
}

}  // namespace

bool CapturedTableHistory::HasOnlyName(const TableName& name) const {
  return name_periods.empty() || (name_periods.size() == 1 && name_periods[0].name == name &&
                                  name_periods[0].until == UINT64_MAX);
}

const capture::TableShape& CapturedTableHistory::ShapeAt(const TableName& name,
                                                         uint64_t index) const {
  const capture::TableShape* shape =
      whole_index == 0 && !marks.empty() ? &*marks[0]->shape : &whole;
  for (const capture::TableRecord* mark : marks) {
    if (mark->index < index && mark->name == name) shape = &*mark->shape;
  }
  return *shape;
}

std::vector<std::string> CapturedTableHistory::SteadyColumns(const capture::TableShape& now) const {
  const capture::RowFit fit(first_shape(), now);
  capture::Row any;
  for (const capture::Column& column : first_shape().columns) {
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

bool CapturedTableHistory::AnyMark(
    const std::function<bool(const capture::TableShape&)>& test) const {
  return std::ranges::any_of(marks, [&test](const auto* mark) { return test(*mark->shape); });
}

TableHeirs::TableHeirs(const capture::SchemaHistory& history, Present present, bool doubted)
    : history_(history), present_(std::move(present)), doubted_(doubted) {
  for (const auto& [name, shape] : present_) {
    living_[IdOf(*shape)] = name;
    identities_[name].insert(IdOf(*shape));
  }
  std::set<capture::TableId> ended;
  for (const auto& [name, records] : history.by_name()) {
    for (const capture::TableRecord& record : history.Current(name)) {
      const capture::TableId table = IdOf(*record.shape);
      if (const std::optional<TableName> heir = HeirOf(table)) {
        identities_[*heir].insert(table);
      } else if (!present_.contains(name) && ended.insert(table).second) {
        identities_[name].insert(table);
      }
    }
  }
}

std::optional<TableName> TableHeirs::HeirOf(const capture::TableId& table) const {
  if (living_.contains(table)) return living_.at(table);
  const capture::TableLineage course = history_.LineageOf({table});
  for (auto stay = course.name_periods.rbegin(); stay != course.name_periods.rend(); ++stay) {
    if (!present_.contains(stay->name)) continue;
    const capture::TableId next = IdOf(*present_.at(stay->name));
    if (next.first != table.first || history_.LastCopyOf(next) == nullptr) return stay->name;
  }
  // pg_upgrade keeps the OID of a table, but the database is another one. An older agent has
  // recorded only the OID.
  if (course.copy == nullptr || (!doubted_ && table.second != 0)) return std::nullopt;
  const capture::TableShape& was = *course.copy->shape;
  for (const auto& [name, shape] : present_) {
    if (shape->identity.table == common::OidOf(was) && shape->columns == was.columns) return name;
  }
  return std::nullopt;
}

std::set<TableName> TableHeirs::HeirsOfName(const TableName& name) const {
  std::set<TableName> heirs;
  for (const capture::TableRecord& record : history_.Current(name))
    heirs.insert(HeirOf(IdOf(*record.shape)).value_or(name));
  heirs.erase(name);
  return heirs;
}

TableName TableHeirs::NameNow(const TableName& name, uint64_t index) const {
  const capture::TableShape* const then = history_.ShapeAt(name, index);
  if (then != nullptr && living_.contains(IdOf(*then))) return living_.at(IdOf(*then));
  const capture::TableRecord* const copy = history_.LastCopy(name);
  return copy != nullptr ? HeirOf(IdOf(*copy->shape)).value_or(name) : name;
}

CapturedTableHistory TableHeirs::HistoryOf(const TableName& name) const {
  if (!identities_.contains(name)) return {};
  CapturedTableHistory table_history{history_.LineageOf(identities_.at(name)), {}};
  if (table_history.copy != nullptr) {
    table_history.whole = *table_history.copy->shape;
    table_history.whole_index = table_history.copy->index;
  } else if (present_.contains(name) && !table_history.marks.empty()) {
    // The stream has watched the rows that it has brought, if nothing has changed since.
    const capture::TableShape& now = *present_.at(name);
    if (table_history.AnyMark([&now](const auto& one) {
          return !one.HasFormOf(now) || one.identity != now.identity;
        }))
      return table_history;
    table_history.whole = now;
    table_history.whole_index = table_history.marks.front()->index;
  }
  return table_history;
}

bool KeepsKeys(const CapturedTableHistory& table_history, const capture::TableShape& now) {
  const capture::TableShape& was = table_history.first_shape();
  const auto has_third_key = [&](const capture::TableShape& mark) {
    return (mark.key != was.key && mark.key != now.key) ||
           (now.key.empty() && !capture::LookAlike(mark, now) && mark.columns != now.columns);
  };
  if (!HasKeyColumnsOf(was, now) || table_history.AnyMark(has_third_key)) return false;
  const StorageParts had = StorageParts::Of(was), has = StorageParts::Of(now);
  if (had.oid != has.oid || had.membership != has.membership) return true;
  // A key may have another text after a rewrite that has touched its columns, or after a rename in
  // a type that it uses.
  return !(had.file != has.file && WasKeyAltered(was, now)) &&
         !(had.types != has.types && KeyShowsNames(now));
}

MissedDeletionCause WhatHidesDeletions(const CapturedTableHistory& table_history,
                                       const capture::TableShape& now, const CopyFacts& copy) {
  using enum MissedDeletionCause;
  if (const uint32_t oid = common::OidOf(table_history.first_shape());
      oid != 0 && oid != common::OidOf(now))
    return kOtherTable;
  if (!KeepsKeys(table_history, now)) return kOtherKey;
  const StorageParts was = StorageParts::Of(table_history.whole), is = StorageParts::Of(now);
  if (!copy.stream_unbroken || was.oid.empty() || was.membership != is.membership ||
      was.options != is.options || table_history.AnyMark(&capture::TableShape::gap) ||
      table_history.left_over.contains(now.name))
    return kBrokenStream;
  // A new file may come from TRUNCATE or from VACUUM FULL. A surviving old row rules out the first.
  return !copy.streams_truncate && was.file != is.file && !copy.has_old_row ? kTruncate : kNone;
}

bool HasEveryUpdate(const CapturedTableHistory& table_history, const capture::TableShape& now,
                    const CopyFacts& copy) {
  const auto may_lack_one = [&now](const capture::TableShape& mark) {
    return mark.key != now.key || mark.identity.table != now.identity.table || mark.identity.missed;
  };
  const std::vector<std::string> steady = table_history.SteadyColumns(now);
  const auto is_steady = [&steady](const auto& one) { return std::ranges::count(steady, one) > 0; };
  return WhatHidesDeletions(table_history, now, copy) == MissedDeletionCause::kNone &&
         table_history.HasOnlyName(now.name) && !table_history.AnyMark(may_lack_one) &&
         std::ranges::all_of(now.key, is_steady) &&
         (table_history.whole.identity.width != 0 || table_history.whole == now);
}

}  // namespace kembar::agent
