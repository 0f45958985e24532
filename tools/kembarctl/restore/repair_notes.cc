// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/repair_notes.h"

#include <utility>

#include "replicator/base/escape.h"
#include "tools/common/settings/application.h"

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

std::string KeepNewerCommand(const Context& context, const std::string& package, uint64_t as_of,
                             const std::string& more) {
  const std::string& log = context.handle.options().log;
  return common::ApplicationCommand("restore package " + ShellWord(package) + " --as-of " +
                                    std::to_string(as_of) + " --keep-newer" + more) +
         (log.empty() ? "" : " --log " + ShellWord(log));
}

std::string NotShownLine(size_t all, size_t shown) {
  if (all <= shown) return "";
  return Say("… and {} more. --output json lists all.", {CountMsg(all - shown)}) + "\n";
}

std::string DryRunLine() {
  return SayLine("Nothing was changed. Only the real run checks the database's constraints.");
}

common::Json RaisedSequencesJson(const std::vector<restore::LowSequence>& sequences) {
  return common::ListOf(sequences, [](const restore::LowSequence& one) -> common::Json {
    return {{"name", one.name.Display()}, {"from", one.database}, {"to", one.needed}};
  });
}

std::string RaisedSequencesText(const std::vector<restore::LowSequence>& sequences) {
  return SayTable("RAISED SEQUENCE {name} | FROM {from} | TO {to}", sequences, [](const auto& one) {
    return Columns(one.name.Display(), one.database, one.needed);
  });
}

common::Json RowsByTableJson(const std::map<TableName, uint64_t>& tables) {
  return common::ListOf(tables, [](const auto& table) -> common::Json {
    return {{"name", table.first.Display()}, {"rows", table.second}};
  });
}

std::string RowsByTableText(const std::map<TableName, uint64_t>& tables) {
  return SayTable("TABLE {name} | ROWS {rows}", tables,
                  [](const auto& table) { return Columns(table.first.Display(), table.second); });
}

common::Json RepairNotesJson(const restore::RepairReport& report) {
  common::Json json;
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

std::string TakenRowsText(const restore::RepairReport& report, size_t shown) {
  std::string text;
  if (!report.taken.empty()) {
    text += SayLine(
                "Warning: rows of other packages have these keys now, and --overwrite replaces "
                "them. The log keeps the values that it has recorded.") +
            RowKeysText(report.taken, shown);
  }
  if (report.tied.empty()) return text;
  return text +
         SayLine(
             "Warning: these rows are not restored, because they would lead to a row or a file of "
             "another package.") +
         SayTable("TABLE {table} | KEY {key}", FirstShown(report.tied, shown),
                  [](const auto& row) { return Columns(row.table.Display(), row.key); }) +
         NotShownLine(report.tied.size(), shown);
}

std::string RepairNotesText(const restore::RepairReport& report) {
  std::string text = RaisedSequencesText(report.sequences) + TakenRowsText(report);
  uint64_t as_of = UINT64_MAX;
  bool may_set = false;
  for (const auto& [misfit, count] : report.misfits) {
    text += Say(DescribeMisfit(misfit, count.rows).second) + "\n";
    if (misfit.kind == MisfitKind::kByName || misfit.kind == MisfitKind::kCast) continue;
    may_set = may_set || misfit.kind == MisfitKind::kFilled || misfit.kind == MisfitKind::kKept;
    if (misfit.kind != MisfitKind::kFilled) as_of = std::min(as_of, count.as_of);
  }
  if (may_set) text += SayLine("You can choose such a value with --set SCHEMA.TABLE.COLUMN=VALUE.");
  if (as_of != UINT64_MAX)
    text += Say("The log keeps the old values; {}", {restore::HowToSeeOldRows(as_of)}) + "\n";
  return text;
}

std::optional<changes::LaterWork> LaterWorkOrWarn(history::LogReader* log,
                                                  const restore::RepairReport& report,
                                                  uint64_t until) {
  std::map<std::string, std::string> names;
  for (const restore::ReplacedRow& row : report.replaced)
    names.insert({{row.item, row.item}, {row.found_as, row.item}});
  const auto work = changes::CountLaterWork(log, report.boundary, until, names);
  if (work.ok()) return *work;
  Note(Msg("warning: the later work in these rows cannot be counted: {}", {work.status().what()}));
  return std::nullopt;
}

common::Json LaterWorkJson(const changes::LaterWork& work) {
  return {{"rows", work.rows},
          {"changes", work.changes},
          {"largest", common::OrNull(work.largest != 0, work.largest)},
          {"rows_of_largest", work.rows_of_largest},
          {"rows_of_others", work.rows_of_others}};
}

std::string LaterWorkText(const changes::LaterWork& work, bool refused, bool dry_run,
                          uint64_t until) {
  if (work.rows == 0) return "";
  std::string text = refused ? SayLine(
                                   "Warning: --overwrite would undo {later_work.changes} later "
                                   "{change|changes} in {later_work.rows} {row|rows}.",
                                   work.changes, work.rows)
                             : SayLine(
                                   "Warning: this repair undoes {later_work.changes} later "
                                   "{change|changes} in {later_work.rows} {row|rows}.",
                                   work.changes, work.rows);
  if (work.LargestWroteMost() && work.rows_of_others != 0) {
    text += SayLine(
        "Change {later_work.largest:plain} wrote {later_work.rows_of_largest} of these rows. Other "
        "work wrote {later_work.rows_of_others}.",
        work.largest, work.rows_of_largest, work.rows_of_others);
  }
  if (!refused && !dry_run)
    return text + Say("The log keeps that work, with --as-of {}.", {until}) + "\n";
  if (!work.LargestWroteMost())
    return text + SayLine(
                      "No single change wrote most of these rows. To undo only a mistake, find its "
                      "changes: kembarctl change list");
  return text + SayLine(
                    "If change {later_work.largest:plain} is the mistake, undo only that: "
                    "kembarctl change undo {later_work.largest:plain}",
                    work.largest);
}

}  // namespace kembar::ctl
