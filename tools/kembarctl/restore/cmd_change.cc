// SPDX-License-Identifier: Apache-2.0
// cmd_change.cc — `change list` and `change undo`: find a wrong transaction of the application, and
// undo it while all later work stays.
#include <algorithm>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "tools/common/settings/application.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/packages/removed_documents.h"
#include "tools/kembarctl/restore/found_changes_text.h"
#include "tools/kembarctl/restore/repair_report.h"
#include "tools/restore/changes/change_list.h"
#include "tools/restore/changes/undo.h"
#include "tools/restore/plan/restore_target.h"

namespace kembar::ctl {
namespace {

struct ChangeOptions {
  std::string table, since = "7d", dsn;
  uint64_t top = 10;
  std::vector<std::string> numbers, given;
  bool dry_run = false;
  std::string dir;
};

// ---- change list -------------------------------------------------------------------------------

// Returns the last record before the span. Here a day means its beginning.
Result<uint64_t> RecordBeforeSpan(history::LogReader* log, const std::string& since) {
  const int64_t now_us = WallUs();
  Result<v1::AsOf> start = restore::ParseAsOf(IsDate(since) ? since + " 00:00" : since, now_us);
  if (start.ok() && start->has_index()) return start->index() - 1;
  if (const std::optional<int64_t> seconds = ParseSeconds(since)) {
    start = v1::AsOf();
    start->set_time_us(now_us - std::min(*seconds, now_us / 1'000'000) * 1'000'000);
  }
  if (!start.ok() || !start->has_time_us() || start->time_us() > now_us) {
    return WrongUsage(Msg("--since {} is not a time in the past", {since}),
                      Msg("--since 30d, --since 2026-12-16 or --since \"2026-12-16 14:30\""));
  }
  const Result<history::TransactionBoundary> before = history::FindBoundary(log, *start, "");
  if (before.status().code() == Code::kNotFound) return uint64_t{0};
  RETURN_IF_ERROR(before.status());
  return before->index;
}

common::Json ListedChangeJson(const changes::ListedChange& change) {
  std::vector<std::string> tables, columns;
  changes::TableChange all;
  for (const auto& [name, table] : change.tables) {
    tables.push_back(name.Display());
    for (const std::string& column : table.columns)
      columns.push_back(name.Display() + "." + column);
    all.inserted += table.inserted;
    all.updated += table.updated;
    all.deleted += table.deleted;
  }
  const auto path = [](const std::string& item) {
    return common::JsonPath(files::PathOfItem(item));
  };
  return {{"index", change.end.index},
          {"time", JsonTime(change.end.time_us)},
          {"rows", change.rows},
          {"inserted", all.inserted},
          {"updated", all.updated},
          {"deleted", all.deleted},
          {"tables", tables},
          {"columns", columns},
          {"packages", change.packages},
          {"files", common::ListOf(change.files, path)}};
}

// A heading, and a line for each table: those that were asked for, and then those with the most
// overwritten rows.
std::string ListedChangeText(const changes::ListedChange& change, const std::set<TableName>& asked,
                             const PackageLabels& labels) {
  std::multimap<std::pair<bool, uint64_t>, std::string, std::greater<>> by_rows;
  for (const auto& [name, table] : change.tables) {
    std::vector<std::string> parts;
    const std::string columns = Join({table.columns.begin(), table.columns.end()}, ", ");
    // A row that was saved again under a new key counts in `deleted` and in `inserted`.
    if (table.deleted != table.reinserted)
      parts.push_back(Say("{} {row|rows} deleted", {CountMsg(table.deleted - table.reinserted)}));
    if (table.inserted != table.reinserted)
      parts.push_back(Say("{} {row|rows} inserted", {CountMsg(table.inserted - table.reinserted)}));
    if (table.reinserted != 0)
      parts.push_back(Say("{} {row|rows} saved again", {CountMsg(table.reinserted)}));
    if (table.updated != 0) {
      parts.push_back(Say("{} {row|rows} updated ({})",
                          {CountMsg(table.updated),
                           columns.empty() ? Msg("the same values") : Msg::Plain(columns)}));
    }
    by_rows.emplace(std::pair(asked.contains(name), (columns.empty() ? 0 : table.updated) +
                                                        table.deleted - table.reinserted),
                    Printable(name.Display()) + ": " + Join(parts, ", "));
  }
  std::string tables;
  for (const auto& table : by_rows) tables += "  " + table.second + "\n";
  if (!change.files.empty()) {
    const std::string names = NamesOfItems({change.files.begin(), change.files.end()});
    tables += "  " + Printable(Say("files of these rows: {}", {names})) + "\n";
  }
  std::string heading =
      Say("Change {} at {}: {} {row|rows}",
          {change.end.index, TimestampMsg(change.end.time_us), CountMsg(change.rows)});
  // A row outside the packages may still lead one to its file, so "in 0 packages" could be false.
  if (change.packages.size() == 1)
    heading += ", " + Say(TenderWithKeyMsg(LabelIn(labels, *change.packages.begin())));
  if (change.packages.size() > 1)
    heading += ", " + Say("in {} {package|packages}", {CountMsg(change.packages.size())});
  return heading + "\n" + tables;
}

struct ListedChanges {
  changes::ChangeList list;
  FoundCommands commands;
  size_t top = 0;
  Msg next = {};  // empty: the commands of the reconciliations are the next steps

  common::Json Json() const {
    common::Json json = {{"changes", common::ListOf(list.largest, ListedChangeJson)},
                         {"found", list.found},
                         {"known_until", JsonTime(list.known_until_us)}};
    json.update(FoundChangesJson(list, commands));
    return json;
  }
  std::string Text() const {
    std::vector<std::string> named;
    for (const changes::ListedChange& one : list.largest) {
      if (one.packages.size() == 1) named.push_back(*one.packages.begin());
    }
    const PackageLabels labels = LabelSource::Ask(named);
    std::string text;
    for (const changes::ListedChange& one : list.largest)
      text += ListedChangeText(one, list.tables, labels);
    if (list.found > list.largest.size()) {
      text += Say("{} changes have overwritten or deleted rows. Choose with --table, --package, "
                  "--since "
                  "or --top.",
                  {CountMsg(list.found)}) +
              "\n";
    }
    text += FoundChangesText(list, commands, top);
    if (text.empty())
      text += Say("No change in that time has overwritten or deleted such rows. --since looks "
                  "further back.") +
              "\n";
    text += Say("The log knows the database up to {}. If that is too early, see kembarctl status.",
                {TimestampMsg(list.known_until_us)}) +
            "\n";
    return next.empty() ? text : text + NextText(Say(next));
  }
};

Result<ListedChanges> RunChangeList(Context* context, const ChangeOptions& options) {
  changes::ChangeQuery query{.top = options.top, .by_harm = context->globals.output != "json"};
  if (!options.table.empty()) {
    ASSIGN_OR_RETURN(query.table, ParseTableName(options.table));
  }
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  ASSIGN_OR_RETURN(query.after, RecordBeforeSpan(log.get(), options.since));
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  query.packages = {packages.begin(), packages.end()};
  ASSIGN_OR_RETURN(const changes::ChangeList list, changes::ListChanges(log.get(), query));
  ListedChanges listed{list, CommandsForFoundChanges(*context, list), options.top};
  if (list.largest.empty() && !listed.commands.empty()) return listed;
  // Kembar cannot know which change was a mistake. An undo looks the same, and is newer.
  const std::string table = options.table.empty() ? "TABLE" : ShellWord(options.table);
  listed.next =
      list.largest.empty()
          ? Msg("if rows are missing all the same, restore them as of a time before that: {}",
                {"sudo " + CommandForLog(*context, "restore postgres --dsn DSN --table " + table +
                                                       " --as-of TIME")})
          : Msg("undo the wrong change, with its number for N: {}",
                {"sudo " + CommandForLog(*context, "change undo N")});
  return listed;
}

// ---- change undo -------------------------------------------------------------------------------

// The later change that wrote most of the staying values, and their number of rows. Null: none.
const std::pair<const uint64_t, uint64_t>* MostOvertaking(const changes::UndoReport& report) {
  const auto most =
      std::ranges::max_element(report.overtaken, {}, [](const auto& one) { return one.second; });
  return most == report.overtaken.end() ? nullptr : &*most;
}

std::string WhatStaysText(const changes::UndoReport& report) {
  constexpr size_t kConflictsShown = 10, kRowsShown = 5;
  std::string text = ConflictsText(report, kConflictsShown);
  if (!report.inserted.empty()) {
    text += SayLine("These rows were inserted. The undo does not delete them:") +
            NamedRowsText(report.inserted, kRowsShown);
  }
  if (report.reinserted.empty()) return text;
  return text + SayLine("These rows were only saved again under new keys, so they stay:") +
         NamedRowsText(report.reinserted, kRowsShown);
}

std::string UndoWarningsText(const changes::UndoReport& report) {
  if (report.tables.empty()) return FittingText(report);
  return FittingText(report) +
         SayLine("Warning: what was computed from a wrong value stays wrong.");
}

// One line for each kind of thing that the undo leaves.
std::string CountWhatStays(const changes::UndoReport& report) {
  std::string text;
  if (const size_t rows = report.staying.size(); rows > 0)
    text += SayLine("Later values stay in {staying:size} {row|rows}.", rows);
  if (const size_t rows = report.deleted_later.size(); rows > 0) {
    text += SayLine(
        "{deleted_later:size} {row was|rows were} deleted later, and {is|are} not restored.", rows);
  }
  if (const size_t rows = report.held_back.size(); rows > 0)
    text += SayLine("{held_back:size} {row is|rows are} held back.", rows);
  if (const size_t files = report.files.missing.size(); files > 0)
    text += SayLine("{missing_files:size} {file is|files are} still missing.", files);
  return text;
}

Status ConfirmUndo(Context* context, const changes::UndoReport& report) {
  std::string preview = WrittenText(report) + CountWhatStays(report);
  if (const size_t rows = report.inserted.size(); rows > 0)
    preview += SayLine("{inserted:size} inserted {row is|rows are} not deleted.", rows);
  preview += UndoWarningsText(report);
  if (!report.tables.empty())
    preview += SayLine("SPSE waits for these tables while the undo writes.");
  NoteText(preview);
  return context->terminal.Confirm(Msg("Type {} to go on:", {"undo"}), "undo");
}

// A restore of the files' paths needs neither the database nor its agent, but a second run fits any
// files. Empty: the log has no missing file.
std::string CommandForMissing(const Context& context, const changes::UndoOptions& undo,
                              const restore::FilesReport& files) {
  if (files.restorable.empty() && files.unchecked == 0) return "";
  return CommandForFiles(context, files).value_or(UndoCommand(context, undo.changes));
}

// A package that is incomplete after the undo.
struct LackingPackage {
  std::string package;
  std::set<std::string> files;  // encoded paths, and numbers that lead to no file
  std::string command;

  std::string Text() const {
    std::vector<std::string> names;
    for (const std::string& file : files) names.push_back(PercentToBytes(file));
    const std::string line =
        package == kNoPackage
            ? Say("Warning: rows outside the packages name missing files: {}", {Join(names, ", ")})
            : Say("Warning: {} is incomplete now. It lacks: {}",
                  {TenderWithKeyMsg(LabelIn(LabelSource::Ask({package}), package)),
                   Join(names, ", ")});
    return line + "\n  " + Printable(command) + "\n";
  }
};

// With --as-of, `restore package` brings only what the rows name then, and no withdrawn bid.
std::vector<LackingPackage> LackingPackages(const Context& context,
                                            const changes::UndoReport& report,
                                            const std::string& dir) {
  std::vector<LackingPackage> all;
  if (!report.incomplete.ok()) return all;
  for (const auto& [package, lacks] : *report.incomplete) {
    LackingPackage one{package, lacks.numbers,
                       KeepNewerCommand(context, package, report.checked_at)};
    if (!lacks.differing.empty())
      one.command = CommandForLog(context, "package show " + ShellWord(package));
    if (package == kNoPackage) one.command = RestoreFilesCommand(context, lacks.missing, 0, dir);
    for (const auto* items : {&lacks.missing, &lacks.differing}) {
      for (const std::string& item : *items)
        one.files.insert(common::JsonPath(files::PathOfItem(item)));
    }
    all.push_back(std::move(one));
  }
  return all;
}

// What a person can do about the rows that stay.
Msg UndoHints(const Context& context, const changes::UndoOptions& undo,
              const changes::UndoReport& report) {
  Msg hints;
  if (const auto* const most = MostOvertaking(report)) {
    std::set<uint64_t> all = undo.changes;
    all.insert(most->first);
    hints += Msg("Change {} wrote the later values in {} {row|rows}. Only if it is a mistake too, "
                 "or an undo of one: {}",
                 {most->first, CountMsg(most->second), UndoCommand(context, all)}) +
             "\n";
  }
  const auto first = [&report](restore::Obstacle::Kind kind) {
    return std::ranges::find(report.held_back, kind,
                             [](const restore::HeldRow& one) { return one.obstacle.kind; });
  };
  if (const auto row = first(restore::Obstacle::Kind::kParentMissing);
      row != report.held_back.end()) {
    hints += Msg("If a parent was deleted by mistake, name that change too. To find it: {}",
                 {CommandForLog(context, "change list --table " + ShellWord(row->obstacle.what))}) +
             "\n";
  }
  if (first(restore::Obstacle::Kind::kFileTaken) != report.held_back.end())
    hints += Msg("If no row needs the other file, move it away and run the undo again.") + "\n";
  return hints;
}

struct UndoneChanges {
  changes::UndoReport report;
  std::set<uint64_t> numbers;
  bool dry_run = false;
  std::vector<LackingPackage> incomplete;
  double seconds = 0;
  std::string files_command;
  Msg hints;

  common::Json Json() const {
    const auto package = [](const LackingPackage& one) -> common::Json {
      return {{"package", one.package}, {"files", one.files}, {"command", one.command}};
    };
    const auto path = [](const restore::BroughtFile& one) { return common::JsonPath(one.path()); };
    const restore::TableRepair all = report.Total();
    const auto* const most = MostOvertaking(report);
    std::set<std::string> dropped;
    for (const auto& [misfit, rows] : report.misfits) {
      if (misfit.kind == restore::Misfit::Kind::kNoColumn) dropped.insert(misfit.in_todays_table);
    }
    common::Json json = {{"updated", all.updated},
                         {"values", all.values},
                         {"returned", all.inserted},
                         {"overtaken_by", most == nullptr ? common::Json()
                                                          : common::Json{{"change", most->first},
                                                                         {"rows", most->second}}},
                         {"files", common::ListOf(report.files.brought, path)},
                         {"unchecked_files", report.files.unchecked},
                         {"deleted_later", common::ListOf(report.deleted_later, NamedRowJson)},
                         {"inserted", common::ListOf(report.inserted, NamedRowJson)},
                         {"reinserted", common::ListOf(report.reinserted, NamedRowJson)},
                         {"dropped_columns", dropped},
                         {"changes", numbers},
                         {"incomplete", common::OrNull(!dry_run && report.incomplete.ok(),
                                                       common::ListOf(incomplete, package))},
                         {"dry_run", dry_run},
                         {"seconds", seconds},
                         {"files_command", common::OrNull(!files_command.empty(), files_command)}};
    json.update(RepairJson(report));
    return json;
  }
  std::string Text() const {
    std::string text = WhatStaysText(report);
    if (!report.HasWork()) {
      const bool is_complete = CountWhatStays(report).empty();
      return text + UndoWarningsText(report) +
             (is_complete ? SayLine("Nothing was changed, because nothing is left to undo.")
                          : SayLine("Nothing was changed.")) +
             WhatIsLeftText();
    }
    if (dry_run) return WrittenText(report) + text + UndoWarningsText(report) + DryRunLine();
    text += FittingText(report);
    if (!report.tables.empty()) {
      text += SayLine(
          "Undone: {values} {value|values} and {returned} deleted {row|rows} are back. SPSE waited "
          "up to {locked_seconds} s.",
          report.Total().values, report.Total().inserted, report.locked_s);
    }
    if (const size_t files = report.files.brought.size(); files > 0)
      text += SayLine("{files:size} deleted {file is|files are} back.", files);
    return text + WhatIsLeftText() + IncompleteText() +
           NextText(Say("tell the committees, so that they check what was computed meanwhile."));
  }
  std::string WhatIsLeftText() const {
    std::string text = CountWhatStays(report) + Say(hints);
    if (report.files.unchecked > 0) {
      text += SayLine(
          "The uploads folder was not available, so {unchecked_files} {file was|files were} only "
          "checked in the log.",
          report.files.unchecked);
    }
    if (files_command.empty()) return text;
    return text + SayLine("On SPSE's server, this brings back the missing files: {files_command}",
                          files_command);
  }
  std::string IncompleteText() const {
    constexpr size_t kPackagesShown = 20;
    if (!report.incomplete.ok()) {
      return Say("Warning: it is not known whether the packages are complete now: {}",
                 {report.incomplete.status().what()}) +
             "\n";
    }
    std::string text;
    for (const LackingPackage& one : FirstShown(incomplete, kPackagesShown)) text += one.Text();
    return text + NotShownLine(incomplete.size(), kPackagesShown);
  }
};

Result<UndoneChanges> RunChangeUndo(Context* context, const ChangeOptions& options) {
  const int64_t start_ns = MonoNs();
  changes::UndoOptions undo{.dsn = options.dsn, .dry_run = options.dry_run};
  ASSIGN_OR_RETURN(undo.given, ParseGivenValues(options.given));
  for (const std::string& text : options.numbers) {
    // "12,345" may be one number or two.
    uint64_t index = 0;
    if (!IsDigits(text) || !ReadNumber(text, &index)) {
      return WrongUsage(Msg("{} is not the number of a change", {text}),
                        Msg("see kembarctl change list"));
    }
    undo.changes.insert(index);
  }
  // With --dsn, the undo needs no right to read the agent's configuration.
  const Result<common::Application> found = common::CompleteApplication({options.dsn, options.dir});
  if (options.dsn.empty()) RETURN_IF_ERROR(found.status());
  if (found.ok()) undo.dsn = found->dsn;
  undo.uploads = {.dir = found.ok() ? found->dir : options.dir,
                  .named = !options.dir.empty(),
                  .unknown = found.ok() ? Msg("--dir is missing") : found.status().what()};
  if (undo.dsn.empty()) return WrongUsage(Msg("--dsn is missing"), Msg("name SPSE's database"));
  undo.confirm = [context](const changes::UndoReport& plan) { return ConfirmUndo(context, plan); };
  ASSIGN_OR_RETURN(const changes::UndoReport report, changes::Undo(context->handle, undo));
  return UndoneChanges{.report = report,
                       .numbers = undo.changes,
                       .dry_run = options.dry_run,
                       .incomplete = LackingPackages(*context, report, undo.uploads.dir),
                       .seconds = SecondsSince(start_ns),
                       .files_command = CommandForMissing(*context, undo, report.files),
                       .hints = UndoHints(*context, undo, report)};
}

}  // namespace

void AddChangeCommands(CommandLine* line) {
  const auto o = std::make_shared<ChangeOptions>();
  line->Add("change", Msg("Find a wrong UPDATE or DELETE, and undo it"))
      .Is({.brief = MsgPattern("Find a wrong UPDATE or DELETE, and undo it")});
  line->Add("change list",
            Msg("List the transactions that have overwritten or deleted the most rows"),
            RunChangeList, o)
      .Option("--table", &o->table, Msg("Only those that wrote into this SCHEMA.TABLE"))
      .Option("--since", &o->since, Msg("From this time, day or record on, or for so long"))
      .Option("--top", &o->top, Msg("How many to list"), {.min = 1, .max = 100'000})
      .Shared({"--package", "--at"});
  line->Add("change undo", Msg("Undo transactions in the running SPSE, and keep all later work"),
            RunChangeUndo, o)
      .Option("index", &o->numbers, Msg("Their numbers, from change list"), kRequired)
      .Option("--dsn", &o->dsn, Msg("SPSE's database (default: that of this server's agent)"))
      .Option("--dir", &o->dir, Msg("The folder with SPSE's uploads (default: that of the agent)"))
      .Option("--dry-run", &o->dry_run, Msg("Show what would be restored, and change nothing"))
      .Option("--set", &o->given, kSetValueHelp, {.one_value = true})
      .Footer(Msg("It shows what it will do, and asks. Deleted rows come back with their "
                  "files.\nIt deletes no row, and overwrites no file."));
}

}  // namespace kembar::ctl
