// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/repair_notes.h"
#include "tools/restore/changes/change_list.h"

#include <algorithm>
#include <utility>

namespace kembar::ctl {
namespace {

using MisfitKind = restore::Misfit::Kind;

// Its name in JSON, and its sentence.
std::pair<const char*, Msg> DescribeMisfit(const restore::Misfit& misfit, uint64_t rows) {
  const std::string& name = misfit.name;
  switch (misfit.kind) {
    case MisfitKind::kNoTable:
      return {"no-table",
              Msg("Warning: SPSE has no table {} any more, so {} {row is|rows are} not restored.",
                  {name, rows})};
    case MisfitKind::kNoColumn:
      return {
          "no-column",
          Msg("Warning: SPSE has dropped the column {}, so its value is left out of {} {row|rows}.",
              {name, rows})};
    case MisfitKind::kFilled:
      return {"filled", Msg("Warning: the log has no value of {} for {} {row|rows}. The column "
                            "gets its usual value, or stays empty.",
                            {name, rows})};
    case MisfitKind::kKept:
      return {"kept",
              Msg("Warning: SPSE has converted {}, so that column stays as it is in {} {row|rows}.",
                  {name, rows})};
    case MisfitKind::kCast:
      return {"cast", Msg("Note: {} is converted to its new type in {} {row|rows}. Other rows show "
                          "no further change.",
                          {name, rows})};
    case MisfitKind::kByName: break;
  }
  return {
      "by-name",
      Msg("The columns of {} are matched by name, because the log does not know their identity.",
          {name})};
}

}  // namespace

Result<restore::GivenValues> ParseGivenValues(const std::vector<std::string>& options) {
  restore::GivenValues given;
  for (const std::string& option : options) {
    const size_t at = option.find('=');
    if (at == std::string::npos || at + 1 == option.size() ||
        !given.emplace(option.substr(0, at), option.substr(at + 1)).second) {
      return WrongUsage(Msg("--set {} needs exactly one value", {option.substr(0, at)}),
                        Msg("write SCHEMA.TABLE.COLUMN=VALUE"));
    }
  }
  return given;
}

Layout FirstRows(std::string key, size_t shown, Layout rows) {
  return [key = std::move(key), shown, rows = std::move(rows)](const common::Json& json) {
    const common::Json& all = json.at(key);
    if (all.size() <= shown) return rows(json);
    common::Json first;
    for (size_t i = 0; i < shown; ++i) first[key].push_back(all[i]);
    return rows(first) +
           Say("… and {} more. --output json lists all.", {CountMsg(all.size() - shown)}) + "\n";
  };
}

Layout DryRunLine() {
  return Line("Nothing was changed. Only the real run checks the database's constraints.");
}

common::Json RaisedSequencesJson(const std::vector<restore::LowSequence>& sequences) {
  return common::ListOf(sequences, [](const restore::LowSequence& one) -> common::Json {
    return {{"name", one.name.Display()}, {"from", one.database}, {"to", one.needed}};
  });
}

Layout RaisedSequences() {
  return Rows("raised_sequences", "RAISED SEQUENCE {name} | FROM {from} | TO {to}");
}

common::Json WithRepairNotes(const restore::RepairReport& report, common::Json json) {
  json["fitted"] = common::ListOf(report.misfits, [](const auto& one) -> common::Json {
    return {{"name", one.first.name},
            {"how", DescribeMisfit(one.first, one.second.rows).first},
            {"rows", one.second.rows},
            {"as_of", one.second.as_of}};
  });
  json["raised_sequences"] = RaisedSequencesJson(report.sequences);
  json["taken_rows"] =
      common::ListOf(report.taken, [](const restore::RowNote& one) -> common::Json {
        return {{"package", one.package}, {"table", one.table.Display()}, {"key", one.key}};
      });
  json["tied_rows"] = common::ListOf(report.tied, [](const restore::RowNote& one) -> common::Json {
    return {{"table", one.table.Display()}, {"key", one.key}};
  });
  return json;
}

Layout TakenNotes(size_t shown) {
  return Stack(
      {If("taken_rows", Line("Warning: rows of other packages have these keys now, and --overwrite "
                             "replaces them. The log keeps the values that it has recorded.")),
       FirstRows("taken_rows", shown,
                 Rows("taken_rows", "PACKAGE {package} | TABLE {table} | KEY {key}")),
       If("tied_rows",
          Line("Warning: these rows are not restored, because they would lead to a row or a "
               "file of another package.")),
       FirstRows("tied_rows", shown, Rows("tied_rows", "TABLE {table} | KEY {key}"))});
}

Layout RepairNotes(const restore::RepairReport& report) {
  std::vector<Layout> parts = {RaisedSequences(), TakenNotes()};
  uint64_t as_of = UINT64_MAX;
  bool may_set = false;
  for (const auto& [misfit, count] : report.misfits) {
    parts.push_back(Fixed(DescribeMisfit(misfit, count.rows).second + "\n"));
    if (misfit.kind == MisfitKind::kByName || misfit.kind == MisfitKind::kCast) continue;
    may_set = may_set || misfit.kind == MisfitKind::kFilled || misfit.kind == MisfitKind::kKept;
    if (misfit.kind != MisfitKind::kFilled) as_of = std::min(as_of, count.as_of);
  }
  if (may_set)
    parts.push_back(Line("You can choose such a value with --set SCHEMA.TABLE.COLUMN=VALUE."));
  if (as_of != UINT64_MAX)
    parts.push_back(
        Fixed(Msg("The log keeps the old values; {}", {restore::HowToSeeOldRows(as_of)}) + "\n"));
  return Stack(std::move(parts));
}

bool LeavesRows(const restore::RepairReport& report) {
  return std::ranges::any_of(
      report.misfits, [](const auto& one) { return one.first.kind == MisfitKind::kNoTable; });
}

common::Json LaterWorkJson(history::LogReader* log, const restore::RepairReport& report,
                           uint64_t until) {
  std::map<std::string, std::string> names;
  for (const restore::ReplacedRow& row : report.replaced)
    names.insert({{row.item, row.item}, {row.found_as, row.item}});
  const auto work = changes::CountLaterWork(log, report.boundary, until, names);
  if (!work.ok()) {
    Note(
        Msg("warning: the later work in these rows cannot be counted: {}", {work.status().what()}));
    return nullptr;
  }
  return {{"rows", work->rows},
          {"changes", work->changes},
          {"largest", common::OrNull(work->largest != 0, work->largest)},
          {"rows_of_largest", work->rows_of_largest},
          {"rows_of_others", work->rows_of_others}};
}

Layout ShowLaterWork(bool refused, bool dry_run, uint64_t newest) {
  const Layout count = refused ? Line(
                                     "Warning: --overwrite would undo {later_work.changes} later "
                                     "{change|changes} in {later_work.rows} {row|rows}.")
                               : Line(
                                     "Warning: this repair undoes {later_work.changes} later "
                                     "{change|changes} in {later_work.rows} {row|rows}.");
  const Layout others = Line(
      "Change {later_work.largest:plain} wrote {later_work.rows_of_largest} of these rows. Other "
      "work wrote {later_work.rows_of_others}.");
  const Layout undo = Line(
      "If change {later_work.largest:plain} is the mistake, undo only that: kembarctl change undo "
      "{later_work.largest:plain}");
  const Layout many = Line(
      "No single change wrote most of these rows. To undo only a mistake, find its changes: "
      "kembarctl change list");
  const Layout named = [=](const common::Json& json) {
    const common::Json& work = json.at("later_work");
    const bool most =
        2 * work.at("rows_of_largest").get<uint64_t>() > work.at("rows").get<uint64_t>();
    const std::string text = most ? If("later_work.rows_of_others", others)(json) : "";
    if (refused || dry_run) return text + (most ? undo : many)(json);
    return text + Say("The log keeps that work, with --as-of {}.", {newest}) + "\n";
  };
  return If("later_work.rows", Stack({count, named}));
}

}  // namespace kembar::ctl
