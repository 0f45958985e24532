// SPDX-License-Identifier: Apache-2.0
// cmd_change.cc — `change list` and `change undo`: find a wrong transaction of the application, and
// undo it while all later work stays.
#include <algorithm>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/percent.h"
#include "tools/common/settings/application.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/packages/removed_documents.h"
#include "tools/kembarctl/restore/found_changes_text.h"
#include "tools/kembarctl/restore/repair_notes.h"
#include "tools/restore/changes/change_list.h"
#include "tools/restore/changes/undo.h"
#include "tools/restore/plan/restore_target.h"

namespace kembar::ctl {
namespace {

struct ChangeOptions {
  std::string table, since = "7d", dsn;
  uint64_t top = 10;
  std::vector<std::string> numbers;
  bool dry_run = false;
  std::string dir;
};

std::string FirstCharactersOf(std::string_view text, size_t count) {
  size_t bytes = 0;
  for (; count > 0 && bytes < text.size(); --count)
    bytes += FirstCharacter(text.substr(bytes)).bytes;
  return std::string(text.substr(0, bytes)) + (bytes < text.size() ? "…" : "");
}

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
  return {{"index", change.end.index},  {"time", JsonTime(change.end.time_us)},
          {"rows", change.rows},        {"inserted", all.inserted},
          {"updated", all.updated},     {"deleted", all.deleted},
          {"tables", tables},           {"columns", columns},
          {"packages", change.packages}};
}

// A heading, and a line for each table: those that were asked for, and then those with the most
// overwritten rows.
std::string ListedChangeText(const changes::ListedChange& change, const std::set<TableName>& asked,
                             const PackageLabels& labels) {
  std::multimap<std::pair<bool, uint64_t>, std::string, std::greater<>> by_rows;
  for (const auto& [name, table] : change.tables) {
    std::vector<std::string> parts;
    const std::string columns = Join({table.columns.begin(), table.columns.end()}, ", ");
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

Result<Answer> RunChangeList(Context* context, const ChangeOptions& options) {
  changes::ChangeQuery query{.top = options.top, .by_harm = context->globals.output != "json"};
  if (!options.table.empty()) {
    ASSIGN_OR_RETURN(query.table, ParseTableName(options.table));
  }
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  ASSIGN_OR_RETURN(query.after, RecordBeforeSpan(log.get(), options.since));
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  query.packages = {packages.begin(), packages.end()};
  ASSIGN_OR_RETURN(const changes::ChangeList list, changes::ListChanges(log.get(), query));
  std::vector<std::string> named;
  for (const changes::ListedChange& one : list.largest) {
    if (one.packages.size() == 1) named.push_back(*one.packages.begin());
  }
  const PackageLabels labels = LabelSource::Ask(named);
  std::string text;
  for (const changes::ListedChange& one : list.largest)
    text += ListedChangeText(one, list.tables, labels);
  if (list.found > list.largest.size()) {
    text +=
        Say("{} changes have overwritten or deleted rows. Choose with --table, --package, --since "
            "or --top.",
            {CountMsg(list.found)}) +
        "\n";
  }
  common::Json json = {{"changes", common::ListOf(list.largest, ListedChangeJson)},
                       {"found", list.found},
                       {"known_until", JsonTime(list.known_until_us)}};
  AddFoundChanges(*context, list, &json);
  text += FoundChangesText(list, json, options.top);
  if (text.empty())
    text += Say("No change in that time has overwritten or deleted such rows. --since looks "
                "further back.") +
            "\n";
  text += Say("The log knows the database up to {}. If that is too early, see kembarctl status.",
              {TimestampMsg(list.known_until_us)}) +
          "\n";
  if (list.largest.empty() && !json["reconciliations"].empty()) return Answer{json, Fixed(text)};
  // Kembar cannot know which change was a mistake. An undo looks the same, and is newer.
  const std::string table = options.table.empty() ? "TABLE" : ShellWord(options.table);
  const Msg next =
      list.largest.empty()
          ? Msg("if rows are missing all the same, restore them as of a time before that: {}",
                {"sudo " + CommandForLog(*context, "restore postgres --dsn DSN --table " + table +
                                                       " --as-of TIME")})
          : Msg("undo the wrong change, with its number for N: {}",
                {"sudo " + CommandForLog(*context, "change undo N")});
  return Answer{json, Stack({Fixed(text), NextLine(next)})};
}

// ---- change undo -------------------------------------------------------------------------------

common::Json NamedRowJson(const changes::NamedRow& row) {
  common::Json json = {{"package", row.package}, {"table", row.table.Display()}, {"key", row.key}};
  if (!row.columns.empty()) json["columns"] = row.columns;
  return json;
}

// Its name in JSON, and its words.
std::pair<const char*, Msg> DescribeObstacle(const changes::UndoObstacle& obstacle) {
  using Kind = changes::UndoObstacle::Kind;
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

common::Json HeldRowJson(const changes::HeldRow& row) {
  common::Json json = NamedRowJson(row);
  const auto [cause, why] = DescribeObstacle(row.obstacle);
  json["cause"] = cause;
  json["why"] = why;
  return json;
}

// The later change that wrote most of the staying values.
common::Json OvertakenJson(const std::map<uint64_t, uint64_t>& rows) {
  const auto most = std::ranges::max_element(rows, {}, [](const auto& one) { return one.second; });
  return most == rows.end() ? common::Json()
                            : common::Json{{"change", most->first}, {"rows", most->second}};
}

common::Json UndoJson(const changes::UndoReport& report) {
  changes::TableUndo all;
  const common::Json tables =
      common::ListOf(report.tables, [&all](const auto& one) -> common::Json {
        all.updated += one.second.updated;
        all.values += one.second.values;
        all.returned += one.second.returned;
        return {{"name", one.first.Display()},
                {"updated", one.second.updated},
                {"values", one.second.values},
                {"returned", one.second.returned}};
      });
  return {{"updated", all.updated},
          {"values", all.values},
          {"returned", all.returned},
          {"tables", tables},
          {"staying", common::ListOf(report.staying, NamedRowJson)},
          {"overtaken_by", OvertakenJson(report.overtaken)},
          {"held_back", common::ListOf(report.held_back, HeldRowJson)},
          {"files", common::ListOf(report.files.brought, common::JsonPath)},
          {"missing_files", common::ListOf(report.files.missing,
                                           [](const files::DocumentTrouble& one) -> common::Json {
                                             return {{"package", one.package},
                                                     {"path", common::JsonPath(one.path)},
                                                     {"why", one.why}};
                                           })},
          {"unchecked_files", report.files.unchecked},
          {"deleted_later", common::ListOf(report.deleted_later, NamedRowJson)},
          {"inserted", common::ListOf(report.inserted, NamedRowJson)},
          {"reinserted", common::ListOf(report.reinserted, NamedRowJson)},
          {"dropped_columns", report.dropped},
          {"lacking_objects", report.lacking_objects},
          {"raised_sequences", RaisedSequencesJson(report.sequences)},
          {"locked_seconds", report.locked_s}};
}

Layout ShowUndoPlan(const changes::UndoReport& report) {
  constexpr size_t kValueCharacters = 24;
  const auto shown = [](const capture::Value& value) {
    return value ? "'" + FirstCharactersOf(*value, kValueCharacters) + "'" : "NULL";
  };
  Msg examples;
  for (const changes::UndoExample& one : report.examples) {
    const std::string row = one.table.Display() + " " + one.key + " (" + one.package + ")";
    examples += "  " +
                (one.columns.empty()
                     ? Msg("{} comes back", {row})
                     : Msg("{}: {} goes from {} back to {}",
                           {row, one.columns.front(), shown(one.now), shown(one.earlier)})) +
                "\n";
  }
  return Stack(
      {Rows("tables", "TABLE {name} | VALUES TO SET BACK {values} | ROWS TO BRING BACK {returned}"),
       examples.empty() ? Stack({}) : Stack({Line("For example:"), Fixed(examples)}),
       If("files", Line("{files:size} deleted {file comes|files come} back."))});
}

Layout ShowWhatStays() {
  constexpr size_t kValuesShown = 10, kRowsShown = 5;
  const auto rows = [](const std::string& path) {
    return FirstRows(path, kRowsShown, Rows(path, "PACKAGE {package} | TABLE {table} | KEY {key}"));
  };
  return Stack(
      {If("staying", Line("These values were changed later, so they stay. Check them in SPSE:")),
       FirstRows(
           "staying", kValuesShown,
           Rows("staying", "PACKAGE {package} | TABLE {table} | KEY {key} | COLUMNS {columns}")),
       If("deleted_later", Line("These rows were deleted later, so they are not restored:")),
       rows("deleted_later"),
       If("inserted", Line("These rows were inserted. The undo does not delete them:")),
       rows("inserted"),
       If("reinserted", Line("These rows were only saved again under new keys, so they stay:")),
       rows("reinserted"), If("held_back", Line("These rows are held back. Check them in SPSE:")),
       FirstRows("held_back", kValuesShown,
                 Rows("held_back", "PACKAGE {package} | TABLE {table} | KEY {key} | REASON {why}")),
       If("missing_files", Line("Warning: these files of the deleted rows are still missing:")),
       FirstRows("missing_files", kRowsShown,
                 Each("missing_files", Line("  {path:file}: {why}")))});
}

Layout ShowUndoWarnings() {
  return Stack({If("dropped_columns", Line("Warning: these columns were dropped, so their values "
                                           "are not restored: {dropped_columns}")),
                If("tables", Line("Warning: what was computed from a wrong value stays wrong."))});
}

// One line for each kind of thing that the undo leaves.
Layout CountWhatStays() {
  return Stack(
      {If("staying", Line("Later values stay in {staying:size} {row|rows}.")),
       If("deleted_later", Line("{deleted_later:size} {row was|rows were} deleted later, and "
                                "{is|are} not restored.")),
       If("held_back", Line("{held_back:size} {row is|rows are} held back.")),
       If("missing_files", Line("{missing_files:size} {file is|files are} still missing."))});
}

Status ConfirmUndo(Context* context, const changes::UndoReport& report) {
  const Layout preview =
      Stack({ShowUndoPlan(report), CountWhatStays(),
             If("inserted", Line("{inserted:size} inserted {row is|rows are} not deleted.")),
             ShowUndoWarnings(),
             If("tables", Line("SPSE waits for these tables while the undo writes."))});
  NoteText(preview(UndoJson(report)));
  return context->terminal.Confirm(Msg("Type {} to go on:", {"undo"}), "undo");
}

// The one command for all files that the log has and that are still missing; empty: there are none.
// A restore of their paths needs neither the database nor its agent, but a second run fits any
// files.
std::string CommandForFiles(const Context& context, const changes::UndoOptions& undo,
                            const changes::FilesReport& files) {
  constexpr size_t kPathsMax = 10;
  if (files.restorable.empty() && files.unchecked == 0) return "";
  if (files.as_of == 0 || files.restorable.size() > kPathsMax)
    return UndoCommand(context, undo.changes);
  std::set<std::string> items;
  for (const std::string& path : files.restorable) items.insert(DocumentItem(EncodePath(path)));
  return RestoreFilesCommand(context, items, files.as_of, files.dir);
}

// With --as-of, `restore package` brings only what the rows name then, and no withdrawn bid.
common::Json IncompleteJson(const Context& context, const changes::UndoReport& report,
                            const std::string& dir) {
  if (!report.incomplete.ok()) return {};
  return common::ListOf(*report.incomplete, [&](const auto& one) -> common::Json {
    const auto& [package, lacks] = one;
    const std::string& log = context.handle.options().log;
    std::string command =
        common::ApplicationCommand("restore package " + ShellWord(package) + " --as-of " +
                                   std::to_string(report.checked_at) + " --keep-newer") +
        (log.empty() ? "" : " --log " + ShellWord(log));
    if (!lacks.differing.empty())
      command = CommandForLog(context, "package show " + ShellWord(package));
    if (package == kNoPackage) command = RestoreFilesCommand(context, lacks.missing, 0, dir);
    std::set<std::string> files = lacks.numbers;
    for (const auto* items : {&lacks.missing, &lacks.differing}) {
      for (const std::string& item : *items)
        files.insert(common::JsonPath(files::PathOfItem(item)));
    }
    return {{"package", package}, {"files", files}, {"command", command}};
  });
}

Layout ShowIncomplete(const changes::UndoReport& report) {
  constexpr size_t kPackagesShown = 20;
  if (!report.incomplete.ok()) {
    return Fixed(Msg("Warning: it is not known whether the packages are complete now: {}",
                     {report.incomplete.status().what()}) +
                 "\n");
  }
  const Layout package = [](const common::Json& one) {
    std::vector<std::string> names;
    for (const common::Json& file : one["files"])
      names.push_back(PercentToBytes(file.get<std::string>()));
    const std::string key = one["package"];
    const Msg line =
        key == kNoPackage
            ? Msg("Warning: rows outside the packages name missing files: {}", {Join(names, ", ")})
            : Msg("Warning: {} is incomplete now. It lacks: {}",
                  {TenderWithKeyMsg(LabelIn(LabelSource::Ask({key}), key)), Join(names, ", ")});
    return Fixed(line + "\n")(one) + "  " + Printable(one["command"].get<std::string>()) + "\n";
  };
  return FirstRows("incomplete", kPackagesShown, Each("incomplete", package));
}

// What a person can do about the things that stay.
Layout ShowUndoHints(const Context& context, const changes::UndoOptions& undo,
                     const changes::UndoReport& report) {
  Msg hints;
  if (const common::Json most = OvertakenJson(report.overtaken); !most.is_null()) {
    const auto change = most.at("change").get<uint64_t>();
    std::set<uint64_t> all = undo.changes;
    all.insert(change);
    hints += Msg("Change {} wrote the later values in {} {row|rows}. Only if it is a mistake too, "
                 "or an undo of one: {}",
                 {change, CountMsg(report.overtaken.at(change)), UndoCommand(context, all)}) +
             "\n";
  }
  const auto first = [&report](changes::UndoObstacle::Kind kind) {
    return std::ranges::find(report.held_back, kind,
                             [](const changes::HeldRow& one) { return one.obstacle.kind; });
  };
  if (const auto row = first(changes::UndoObstacle::Kind::kParentMissing);
      row != report.held_back.end()) {
    hints += Msg("If a parent was deleted by mistake, name that change too. To find it: {}",
                 {CommandForLog(context, "change list --table " + ShellWord(row->obstacle.what))}) +
             "\n";
  }
  if (first(changes::UndoObstacle::Kind::kFileTaken) != report.held_back.end())
    hints += Msg("If no row needs the other file, move it away and run the undo again.") + "\n";
  return Stack(
      {Fixed(hints),
       If("unchecked_files", Line("The uploads folder was not available, so {unchecked_files} "
                                  "{file was|files were} only checked in the log.")),
       If("files_command",
          Line("On SPSE's server, this brings back the missing files: {files_command}"))});
}

Layout ShowUndo(const changes::UndoReport& report, bool dry_run, const Layout& hints) {
  if (report.tables.empty() && report.files.brought.empty()) {
    const bool whole = report.staying.empty() && report.deleted_later.empty() &&
                       report.held_back.empty() && report.files.missing.empty();
    return Stack({ShowWhatStays(), ShowUndoWarnings(),
                  whole ? Line("Nothing was changed, because nothing is left to undo.")
                        : Line("Nothing was changed."),
                  CountWhatStays(), hints});
  }
  if (dry_run) {
    return Stack({ShowUndoPlan(report), ShowWhatStays(), ShowUndoWarnings(), DryRunLine()});
  }
  return Stack(
      {ShowWhatStays(), RaisedSequences(),
       If("lacking_objects",
          Line("Warning: the rows name {lacking_objects:size} large {object|objects} that "
               "neither the database nor the log has.")),
       If("tables",
          Line("Undone: {values} {value|values} and {returned} deleted {row|rows} are back. "
               "SPSE waited up to {locked_seconds} s.")),
       If("files", Line("{files:size} deleted {file is|files are} back.")), CountWhatStays(), hints,
       ShowIncomplete(report),
       NextLine(Msg("tell the committees, so that they check what was computed meanwhile."))});
}

Result<Answer> RunChangeUndo(Context* context, const ChangeOptions& options) {
  const int64_t start_ns = MonoNs();
  changes::UndoOptions undo{.dsn = options.dsn, .dry_run = options.dry_run};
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
  common::Json json = UndoJson(report);
  json["changes"] = undo.changes;
  json["incomplete"] =
      options.dry_run ? common::Json() : IncompleteJson(*context, report, undo.uploads.dir);
  json["dry_run"] = options.dry_run;
  json["seconds"] = SecondsSince(start_ns);
  const std::string for_files = CommandForFiles(*context, undo, report.files);
  json["files_command"] = common::OrNull(!for_files.empty(), for_files);
  return Answer{std::move(json),
                ShowUndo(report, options.dry_run, ShowUndoHints(*context, undo, report))};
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
      .Footer(Msg("It shows what it will do, and asks. Deleted rows come back with their "
                  "files.\nIt deletes no row, and overwrites no file."));
}

}  // namespace kembar::ctl
