// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/reconcile/changed_values.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "replicator/base/bytes.h"

namespace kembar::agent {
namespace {

// Versions of PostgreSQL write the same floating-point number with other digits.
std::string ComparableText(const capture::Row& row, const capture::Column& column) {
  const capture::ValueView value = row.Text(column.name);
  if (!value) return "null";
  const std::string text(*value);
  if (column.type == "real") return fmt::format("{}", std::strtof(text.c_str(), nullptr));
  if (column.type == "double precision")
    return fmt::format("{}", std::strtod(text.c_str(), nullptr));
  return "'" + text;
}

void TakeValue(const capture::Row& from, const std::string& column, capture::Row* row) {
  const capture::Value* const value = from.Find(column);
  const auto at = std::ranges::find(row->columns, column) - row->columns.begin();
  if (value != nullptr) row->values.at(static_cast<size_t>(at)) = *value;
}

}  // namespace

ChangedValues::ChangedValues(const Reconciliation& job, const TableShape& table,
                             const CapturedTableHistory& table_history)
    : job_(job),
      table_(table),
      columns_(sql::PayloadColumns(table)),
      incident_(job.damage->IncidentOf(table.name)),
      table_history_(table_history) {}

// Chooses what can prove damage. If the stream has brought every update, any difference from the
// newest version does. Otherwise a difference may be a missed update, and only a row that has gone
// back to an older version is suspect.
Status ChangedValues::Prepare() {
  constexpr uint64_t kMemoryBytes = uint64_t{4} << 20;
  proof_ = Proof::kNothing;
  const std::vector<std::string> steady = table_history_.SteadyColumns(table_);
  for (const capture::Column& column : table_.columns) {
    if (sql::Contains(steady, column.name)) steady_.push_back(column);
  }
  // An incident that cannot name all its rows is about each of them.
  const bool of_all = incident_ != nullptr && incident_->held > incident_->rows.size();
  if (of_all && incident_->end) return {};
  fingerprints_.emplace(kMemoryBytes);
  if (HasEveryUpdate(table_history_, table_, StreamOf(job_))) {
    proof_ = Proof::kAnyChange;
    RETURN_IF_ERROR(NoteNewestVersions());
  } else if (of_all || IsDoubted(job_, table_history_)) {
    proof_ = Proof::kOlderVersion;
    RETURN_IF_ERROR(NoteOlderVersions());
  }
  return fingerprints_->Sort();
}

// A row that a person has appended proves nothing about the database.
Status ChangedValues::NoteNewestVersions() {
  const auto note = [this](const history::Version& version) {
    const auto row = version.source.starts_with(kDatabaseSources) ? Fit(version) : std::nullopt;
    if (row) fingerprints_->Add(version.item, "", LoggedRows::Content::Of(Fingerprint(*row), {}));
    return job_.tick();
  };
  return job_.log->List({.item_prefix = RowPrefix(table_.name), .in_log_order = true}, note);
}

Status ChangedValues::NoteOlderVersions() {
  std::pair<std::string, std::string> last;  // package and item
  std::optional<Digest> newest;
  const auto note = [&](const history::Version& version) {
    const std::optional<capture::Row> row = Fit(version);
    const auto print = row ? std::optional(Fingerprint(*row)) : std::nullopt;
    const std::pair name(version.package, version.item);
    if (std::exchange(last, name) != name) newest = print;
    if (print && print != newest) fingerprints_->Add(version.item + ToHex(*print), "", {});
    return job_.tick();
  };
  return job_.log->List({.item_prefix = RowPrefix(table_.name),
                         .versions_max = history::kAllVersions,
                         .with_payload = true,
                         .deleted = true},
                        note);
}

// Gives the row's columns their present names. Nothing: it is no row of this table, or these are
// not certain.
std::optional<capture::Row> ChangedValues::Fit(const history::Version& version) {
  Result<capture::Row> row = capture::DecodeRow(version.payload);
  const auto has_it = [&](const capture::NamePeriod& stay) {
    return stay.name == table_.name && version.index > stay.after && version.index <= stay.until;
  };
  if (version.deleted || !row.ok() || std::ranges::none_of(table_history_.name_periods, has_it))
    return std::nullopt;
  const TableShape& then = table_history_.ShapeAt(table_.name, version.index);
  if (proof_ == Proof::kOlderVersion) return *std::move(row);
  const capture::RowFit& fit = fits_.try_emplace(&then, then, table_).first->second;
  if (fit.by_name() && then != table_) return std::nullopt;
  capture::FitNotes notes;
  capture::Row fitted = fit.Apply(*row, &notes);
  const auto is_unknown = [&notes](const auto& one) { return notes.unknown.contains(one.name); };
  if (std::ranges::any_of(steady_, is_unknown)) return std::nullopt;
  return fitted;
}

Digest ChangedValues::Fingerprint(const capture::Row& row) const {
  std::string text;
  for (const capture::Column& column : steady_) text += ComparableText(row, column) + '\0';
  return Sha256({text});
}

Result<bool> ChangedValues::IsSuspect(const std::string& item, const std::string& package,
                                      const capture::Row& row) {
  if (proof_ == Proof::kNothing || !fingerprints_) return false;
  const Digest print = Fingerprint(row);
  const bool by_older = proof_ == Proof::kOlderVersion;
  ASSIGN_OR_RETURN(const auto known,
                   fingerprints_->Take(by_older ? item + ToHex(print) : item, ""));
  if (!known) return false;
  if (by_older) return incident_ != nullptr || IsOfPackage(job_, table_, package);
  return known->content.payload != LoggedRows::Content::Of(print, {}).payload;
}

Result<ChangedValues::Versions> ChangedValues::ReadVersions(const std::string& item,
                                                            const std::string& package) const {
  Versions versions;
  const auto take = [&](history::Version version) {
    if (version.item == item) versions.push_back(std::move(version));
    return job_.tick();
  };
  RETURN_IF_ERROR(job_.log->List({.package = package,
                                  .item_prefix = item,
                                  .versions_max = history::kAllVersions,
                                  .with_payload = true},
                                 take));
  return versions;
}

// An update of another column carries a damaged value along, and so does a copy after a lost slot.
// The two versions before the incident tell that value. False: a migration has hidden it.
Result<bool> ChangedValues::UndoKnownDamage(const Versions& versions, capture::Row* row) const {
  // KeepGoodRow in reconcile.cc writes the damaged row and the good one as adjacent records.
  const auto pair = std::ranges::adjacent_find(versions, [this](const auto& a, const auto& b) {
    return a.index < incident_->index && a.index == b.index + 1;
  });
  if (pair == versions.end()) return false;
  ASSIGN_OR_RETURN(const capture::Row good, capture::DecodeRow(pair[0].payload));
  ASSIGN_OR_RETURN(const capture::Row damaged, capture::DecodeRow(pair[1].payload));
  bool visible = true;
  for (const std::string& name : good.columns) {
    if (good.Text(name) == damaged.Text(name)) continue;
    const auto column = std::ranges::find(steady_, name, &capture::Column::name);
    if (column == steady_.end()) {
      visible = false;
    } else if (ComparableText(*row, *column) == ComparableText(damaged, *column)) {
      TakeValue(good, name, row);
    }
  }
  return visible;
}

// A row is damaged if it is `suspect` by the proof, or `named` by an incident. A named row is
// checked even if it equals the log, because the log may have received the damaged value since.
Result<std::optional<ChangedValues::Good>> ChangedValues::Check(const sql::FoundRow& found,
                                                                const std::string& package,
                                                                bool same) {
  const std::optional<Good> right;
  const bool named = incident_ != nullptr && incident_->rows.contains(IdOfChangedRow(found.item));
  // Once a person has closed the incident, the value of the database counts.
  if (named ? incident_->end.has_value() : same) return right;
  if (table_.key.empty() || table_.name == common::kCanaryTable) return right;
  if (!proof_) RETURN_IF_ERROR(Prepare());
  if (proof_ == Proof::kNothing && !named) return right;
  const capture::Row row{columns_, {found.values.begin(), found.values.end()}};
  ASSIGN_OR_RETURN(const bool suspect, IsSuspect(found.item, package, row));
  if (!suspect && !named) return right;
  ASSIGN_OR_RETURN(const Versions versions, ReadVersions(found.item, package));
  Good good{.row = row, .payload = {}};
  if (const auto newest = suspect && !versions.empty() ? Fit(versions.front()) : std::nullopt) {
    for (const capture::Column& column : steady_) {
      if (ComparableText(row, column) != ComparableText(*newest, column))
        TakeValue(*newest, column.name, &good.row);
    }
  }
  ASSIGN_OR_RETURN(const bool visible,
                   named ? UndoKnownDamage(versions, &good.row) : Result<bool>(true));
  if (good.row == row && (visible || same)) return right;
  found_.packages.insert(package);
  if (good.row == row) {
    // It differs, and a migration hides the good value. So it is reported, but cannot be kept.
    ++found_.dropped;
    return right;
  }
  found_.Keep(IdOfChangedRow(found.item));
  const std::vector<capture::ValueView> values(good.row.values.begin(), good.row.values.end());
  good.payload = capture::EncodeRow(columns_, values);
  good.is_logged = versions.size() > 1 && versions[0].index == versions[1].index + 1 &&
                   versions[0].payload == good.payload && versions[1].payload == found.payload;
  return std::optional(std::move(good));
}

}  // namespace kembar::agent
