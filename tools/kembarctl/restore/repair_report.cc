// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/repair_report.h"

#include <ranges>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/percent.h"
#include "tools/common/settings/application.h"
#include "tools/kembarctl/packages/removed_documents.h"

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
    case MisfitKind::kByName: break;
  }
  return {
      "by-name",
      Msg("The columns of {} are matched by name, because the log does not know their identity.",
          {name})};
}

// Its name in JSON, and its words.
std::pair<const char*, Msg> DescribeObstacle(const restore::Obstacle& obstacle) {
  using Kind = restore::Obstacle::Kind;
  const std::string& what = obstacle.what;
  switch (obstacle.kind) {
    case Kind::kKeyTaken: return {"key-taken", Msg("a newer row has its key")};
    case Kind::kFileTaken:
      return {"file-taken", Msg("another file is at {}", {common::JsonPath(what)})};
    case Kind::kParentTaken: return {"parent-taken", Msg("its parent in {} was replaced", {what})};
    case Kind::kParentMissing:
      return {"parent-missing", Msg("its parent in {} was deleted", {what})};
    case Kind::kParentHeld: break;
  }
  return {"parent-held", Msg("its parent in {} is held back", {what})};
}

std::string FirstCharactersOf(std::string_view text, size_t count) {
  size_t bytes = 0;
  for (; count > 0 && bytes < text.size(); --count)
    bytes += FirstCharacter(text.substr(bytes)).bytes;
  return std::string(text.substr(0, bytes)) + (bytes < text.size() ? "…" : "");
}

std::string RowExamplesText(const restore::RepairReport& report) {
  constexpr size_t kValueCharacters = 24;
  const auto shown = [](const capture::Value& value) {
    return value ? "'" + FirstCharactersOf(*value, kValueCharacters) + "'" : "NULL";
  };
  Msg examples;
  for (const restore::RepairExample& one : report.examples) {
    const std::string row = one.table.Display() + " " + one.key + " (" + one.package + ")";
    examples += "  " +
                (one.columns.empty()
                     ? Msg("{} comes back", {row})
                     : Msg("{}: {} goes from {} back to {}",
                           {row, one.columns.front(), shown(one.now), shown(one.earlier)})) +
                "\n";
  }
  return examples.empty() ? "" : SayLine("For example:") + Say(examples);
}

bool IsAmong(const restore::NamedRow& row, const std::vector<restore::NamedRow>& sorted) {
  return std::ranges::binary_search(
      sorted, std::tie(row.package, row.table, row.key), {},
      [](const auto& one) { return std::tie(one.package, one.table, one.key); });
}

}  // namespace

restore::AtConflict ConflictOptions::Rule() const {
  using enum restore::AtConflict;
  return overwrite ? kOverwrite : keep_newer ? kWriteTheRest : kRefuse;
}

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

std::string NamedRowsText(const std::vector<restore::NamedRow>& rows, size_t shown) {
  const auto key = [](const auto& row) {
    return Columns(row.package, row.table.Display(), row.key);
  };
  const auto values = [](const auto& row) {
    return Columns(row.package, row.table.Display(), row.key, row.columns);
  };
  const std::span first = FirstShown(rows, shown);
  return (std::ranges::all_of(first, [](const auto& row) { return row.columns.empty(); })
              ? SayTable("PACKAGE {package} | TABLE {table} | KEY {key}", first, key)
              : SayTable("PACKAGE {package} | TABLE {table} | KEY {key} | COLUMNS {columns}", first,
                         values)) +
         NotShownLine(rows.size(), shown);
}

common::Json NamedRowJson(const restore::NamedRow& row) {
  common::Json json = {{"package", row.package}, {"table", row.table.Display()}, {"key", row.key}};
  if (!row.columns.empty()) json["columns"] = row.columns;
  return json;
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

common::Json RepairJson(const restore::RepairReport& report) {
  const auto table = [](const auto& one) -> common::Json {
    const auto& [name, rows] = one;
    return {{"name", name.Display()},     {"inserted", rows.inserted}, {"returned", rows.inserted},
            {"updated", rows.updated},    {"values", rows.values},     {"deleted", rows.deleted},
            {"unchanged", rows.unchanged}};
  };
  const auto held = [](const restore::HeldRow& row) {
    common::Json json = NamedRowJson(row);
    const auto [cause, why] = DescribeObstacle(row.obstacle);
    json["cause"] = cause;
    json["why"] = why;
    return json;
  };
  const auto fitted = [](const auto& one) -> common::Json {
    return {{"name", one.first.name},
            {"how", DescribeMisfit(one.first, one.second.rows).first},
            {"rows", one.second.rows},
            {"as_of", one.second.as_of}};
  };
  const auto raised = [](const restore::LowSequence& one) -> common::Json {
    return {{"name", one.name.Display()}, {"from", one.database}, {"to", one.needed}};
  };
  return {{"tables", common::ListOf(report.tables, table)},
          {"staying", common::ListOf(report.staying, NamedRowJson)},
          {"held_back", common::ListOf(report.held_back, held)},
          {"missing_files", restore::FileProblemsJson(report.files.missing)},
          {"fitted", common::ListOf(report.misfits, fitted)},
          {"lacking_objects", report.lacking_objects},
          {"raised_sequences", common::ListOf(report.sequences, raised)},
          {"locked_seconds", report.locked_s}};
}

common::Json RestoreJson(const restore::RepairReport& report, const char* key_of_conflicts) {
  std::vector<restore::NamedRow> conflicts = report.staying, tied;
  for (const restore::HeldRow& row : report.held_back) {
    if (!IsAmong(row, report.staying)) (row.is_taken ? conflicts : tied).push_back(row);
  }
  if (report.refused && conflicts.empty() && report.files.newer.empty()) conflicts = tied;
  common::Json json = RepairJson(report);
  json[key_of_conflicts] = common::ListOf(conflicts, [](const restore::NamedRow& row) {
    common::Json named = NamedRowJson(row);
    named["columns"] = row.columns;
    return named;
  });
  json["taken_rows"] = common::ListOf(report.taken, NamedRowJson);
  json["tied_rows"] = common::ListOf(tied, [](const restore::NamedRow& one) -> common::Json {
    return {{"table", one.table.Display()}, {"key", one.key}};
  });
  return json;
}

std::string WrittenText(const restore::RepairReport& report) {
  constexpr size_t kFilesShown = 20;
  if (!report.HasWork()) return "";
  const auto table = [](const auto& one) {
    const auto& [name, rows] = one;
    return Columns(name.Display(), rows.inserted, rows.updated, rows.deleted, rows.unchanged);
  };
  const auto file = [](const restore::BroughtFile& one) {
    return Columns(common::JsonPath(one.path()), one.placed.document.size);
  };
  return SayTable(
             "TABLE {name} | INSERTED {inserted} | UPDATED {updated} | DELETED {deleted} | "
             "UNCHANGED {unchanged}",
             report.tables, table) +
         RowExamplesText(report) +
         SayTable("FILE {path} | SIZE {bytes:bytes}", FirstShown(report.files.brought, kFilesShown),
                  file) +
         NotShownLine(report.files.brought.size(), kFilesShown);
}

std::string ConflictsText(const restore::RepairReport& report, size_t shown) {
  std::string text;
  const auto add = [&](const std::string& title, const std::string& rows, size_t count = 0) {
    if (!rows.empty()) text += title + rows + NotShownLine(count, shown);
  };
  add(report.refused
          ? SayLine("These values were changed later:")
          : SayLine("These values were changed later, so they stay. Check them in SPSE:"),
      NamedRowsText(report.staying, shown));
  add(SayLine("These rows were deleted later, so they are not restored:"),
      NamedRowsText(report.deleted_later, shown));
  add(SayLine("Deleted in the log, but still in the database (they stay):"),
      report.refused ? "" : NamedRowsText(report.deleted_in_log, shown));
  std::vector<restore::HeldRow> held = report.held_back;
  std::erase_if(held, [&](const auto& row) { return IsAmong(row, report.staying); });
  add(SayLine("These rows are held back. Check them in SPSE:"),
      SayTable("PACKAGE {package} | TABLE {table} | KEY {key} | REASON {why}",
               FirstShown(held, shown),
               [](const restore::HeldRow& row) {
                 return Columns(row.package, row.table.Display(), row.key,
                                DescribeObstacle(row.obstacle).second);
               }),
      held.size());
  add(SayLine("Warning: rows of other packages have these keys now, and --overwrite replaces "
              "them. The log keeps the values that it has recorded."),
      NamedRowsText(report.taken, shown));
  const restore::FilesReport& files = report.files;
  add("",
      SayTable("CHANGED FILE {path}", FirstShown(files.newer, shown),
               [](const auto& path) { return Columns(common::JsonPath(path)); }),
      files.newer.size());
  add(SayLine(
          "Warning: other packages have these paths now, and --overwrite replaces their files."),
      SayTable("PACKAGE {package} | FILE {path}", FirstShown(files.taken, shown),
               [](const auto& one) { return Columns(one.package, common::JsonPath(one.path)); }),
      files.taken.size());
  std::string missing;
  for (const files::DocumentTrouble& file : FirstShown(files.missing, report.refused ? 0 : shown))
    missing += SayLine("  {path:file}: {why}", common::JsonPath(file.path), file.why);
  add(SayLine("Warning: these files of the deleted rows are still missing:"), missing,
      files.missing.size());
  return text;
}

std::string FittingText(const restore::RepairReport& report) {
  std::string text = SayTable(
      "RAISED SEQUENCE {name} | FROM {from} | TO {to}", report.sequences,
      [](const auto& one) { return Columns(one.name.Display(), one.database, one.needed); });
  if (const size_t objects = report.lacking_objects.size(); objects > 0) {
    text += SayLine(
        "Warning: the rows name {lacking_objects:size} large {object|objects} that neither the "
        "database nor the log has.",
        objects);
  }
  uint64_t as_of = UINT64_MAX;
  bool may_set = false;
  for (const auto& [misfit, count] : report.misfits) {
    text += Say(DescribeMisfit(misfit, count.rows).second) + "\n";
    if (misfit.kind == MisfitKind::kByName) continue;
    may_set = may_set || misfit.kind == MisfitKind::kFilled || misfit.kind == MisfitKind::kKept;
    if (misfit.kind != MisfitKind::kFilled) as_of = std::min(as_of, count.as_of);
  }
  if (may_set) text += SayLine("You can choose such a value with --set SCHEMA.TABLE.COLUMN=VALUE.");
  if (as_of != UINT64_MAX)
    text += Say("The log keeps the old values; {}", {restore::HowToSeeOldRows(as_of)}) + "\n";
  return text;
}

std::optional<std::string> CommandForFiles(const Context& context,
                                           const restore::FilesReport& files) {
  constexpr size_t kPathsMax = 10;
  // `as_of` 0: no single record has all these files as they were.
  if (files.as_of == 0 || files.restorable.size() > kPathsMax) return std::nullopt;
  std::set<std::string> items;
  for (const std::string& path : files.restorable) items.insert(DocumentItem(EncodePath(path)));
  return RestoreFilesCommand(context, items, files.as_of, files.dir);
}

std::optional<changes::LaterWork> LaterWorkOrWarn(history::LogReader* log,
                                                  const restore::RepairReport& report,
                                                  const history::TransactionBoundary& after,
                                                  uint64_t until) {
  std::map<std::string, std::string> names;
  for (const restore::ReplacedRow& row : report.replaced)
    names.insert({{row.item, row.item}, {row.found_as, row.item}});
  const auto work = changes::CountLaterWork(log, after, until, names);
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
