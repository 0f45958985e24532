// SPDX-License-Identifier: Apache-2.0
// cmd_change.cc — `change list` and `change undo`: find a wrong transaction of the application, and
// undo it while all later work stays (docs/more/undo.md).
#include <algorithm>

#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/base/utf8.h"
#include "tools/common/settings/application.h"
#include "tools/kembarctl/commands.h"
#include "tools/kembarctl/next_step.h"
#include "tools/kembarctl/repair_notes.h"
#include "tools/restore/changes/change_list.h"
#include "tools/restore/changes/undo.h"
#include "tools/restore/plan/moment.h"

namespace kembar::admin {
namespace {

struct ChangeOptions {
  std::string table, since = "7d", dsn;
  uint64_t top = 10;
  std::vector<std::string> numbers;
  bool dry_run = false;
};

std::string FirstCharactersOf(std::string_view text, size_t count) {
  size_t bytes = 0;
  for (; count > 0 && bytes < text.size(); --count)
    bytes += FirstCharacter(text.substr(bytes)).bytes;
  return std::string(text.substr(0, bytes)) + (bytes < text.size() ? "…" : "");
}

// ---- change list -------------------------------------------------------------------------------

// Returns the last record before the span. Here a day means its beginning.
Result<uint64_t> RecordBeforeSpan(restore::LogReader* log, const std::string& since) {
  const int64_t now_us = WallUs();
  Result<v1::AsOf> start = ParseAsOf(IsDate(since) ? since + " 00:00" : since, now_us);
  if (start.ok() && start->has_index()) return start->index() - 1;
  if (const std::optional<int64_t> seconds = ParseSeconds(since)) {
    start = v1::AsOf();
    start->set_time_us(now_us - std::min(*seconds, now_us / 1'000'000) * 1'000'000);
  }
  if (!start.ok() || !start->has_time_us() || start->time_us() > now_us) {
    return WrongUsage(Msg("--since {} is not a time in the past", {since}),
                      Msg("--since 30d, --since 2026-12-16 or --since \"2026-12-16 14:30\""));
  }
  const Result<restore::Boundary> before = restore::FindBoundary(log, *start, "");
  if (before.status().code() == Code::kNotFound) return uint64_t{0};
  RETURN_IF_ERROR(before.status());
  return before->index;
}

Json ListedChangeJson(const changes::ListedChange& change) {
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

// Two lines. The second has the tables: those that were asked for, and then those with the most
// overwritten rows.
std::string ListedChangeText(const changes::ListedChange& change,
                             const std::set<TableName>& asked) {
  constexpr size_t kLineCharacters = 76;
  std::multimap<std::pair<bool, uint64_t>, std::string, std::greater<>> by_rows;
  for (const auto& [name, table] : change.tables) {
    std::vector<std::string> parts;
    const std::string columns = Join({table.columns.begin(), table.columns.end()}, ", ");
    if (table.deleted != 0)
      parts.push_back(Say("{} {row|rows} deleted", {CountMsg(table.deleted)}));
    if (table.inserted != 0)
      parts.push_back(Say("{} {row|rows} inserted", {CountMsg(table.inserted)}));
    if (table.updated != 0) {
      parts.push_back(Say("{} {row|rows} updated ({})",
                          {CountMsg(table.updated),
                           columns.empty() ? Msg("the same values") : Msg::Plain(columns)}));
    }
    by_rows.emplace(std::pair(asked.contains(name), table.updated + table.deleted),
                    Printable(name.Display()) + ": " + Join(parts, ", "));
  }
  std::string tables;
  for (const auto& table : by_rows) tables += (tables.empty() ? "" : "; ") + table.second;
  const Msg packages = change.packages.size() == 1
                           ? Msg::Plain(*change.packages.begin())
                           : Msg("in {} {package|packages}", {CountMsg(change.packages.size())});
  return Say("Change {} at {}: {} {row|rows}, {}",
             {change.end.index, MomentMsg(change.end.time_us), CountMsg(change.rows), packages}) +
         "\n  " + FirstCharactersOf(tables, kLineCharacters) + "\n";
}

Result<Answer> RunChangeList(Context* context, const ChangeOptions& options) {
  changes::ChangeQuery query{.top = options.top, .by_harm = context->globals.output != "json"};
  if (!options.table.empty()) {
    ASSIGN_OR_RETURN(query.table, ParseTableName(options.table));
  }
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(context->handle));
  ASSIGN_OR_RETURN(query.after, RecordBeforeSpan(log.get(), options.since));
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  query.packages = {packages.begin(), packages.end()};
  ASSIGN_OR_RETURN(const changes::ChangeList list, changes::ListChanges(log.get(), query));
  std::string text;
  for (const changes::ListedChange& one : list.largest) text += ListedChangeText(one, list.tables);
  if (list.found > list.largest.size()) {
    text +=
        Say("{} changes have overwritten or deleted rows. Choose with --table, --package, --since "
            "or --top.",
            {CountMsg(list.found)}) +
        "\n";
  }
  if (list.largest.empty())
    text += Say("No change in that time has overwritten or deleted such rows. --since looks "
                "further back.") +
            "\n";
  text += Say("The log knows the database up to {}. If that is too early, see kembarctl status.",
              {MomentMsg(list.known_until_us)}) +
          "\n";
  // Kembar cannot know which change was a mistake. An undo looks the same, and is newer.
  const std::string table = options.table.empty() ? "TABLE" : ShellWord(options.table);
  const Msg next =
      list.largest.empty()
          ? Msg("if rows are missing all the same, such as after a TRUNCATE on PostgreSQL 10, "
                "restore them as of a time before that: {}",
                {"sudo " + CommandForLog(*context, "restore postgres --dsn DSN --table " + table +
                                                       " --as-of TIME")})
          : Msg("undo the wrong change, with its number for N: {}",
                {"sudo " + CommandForLog(*context, "change undo N")});
  return Answer{{{"changes", ListOf(list.largest, ListedChangeJson)},
                 {"found", list.found},
                 {"known_until", JsonTime(list.known_until_us)}},
                Stack({Fixed(text), NextLine(next)})};
}

// ---- change undo -------------------------------------------------------------------------------

Json NamedRowJson(const changes::NamedRow& row) {
  Json json = {{"package", row.package}, {"table", row.table.Display()}, {"key", row.key}};
  if (!row.columns.empty()) json["columns"] = row.columns;
  return json;
}

Json UndoJson(const changes::UndoReport& report) {
  changes::TableUndo all;
  const Json tables = ListOf(report.tables, [&all](const auto& one) -> Json {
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
          {"staying", ListOf(report.staying, NamedRowJson)},
          {"deleted_later", ListOf(report.deleted_later, NamedRowJson)},
          {"inserted", ListOf(report.inserted, NamedRowJson)},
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
  return If(
      "tables",
      Stack({Rows("tables",
                  "TABLE {name} | VALUES TO SET BACK {values} | ROWS TO BRING BACK {returned}"),
             Line("For example:"), Fixed(examples)}));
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
       If("deleted_later", Line("These rows were deleted later, so they stay away:")),
       rows("deleted_later"),
       If("inserted", Line("These rows were inserted. The undo does not delete them:")),
       rows("inserted")});
}

Layout ShowUndoWarnings() {
  return Stack({If("dropped_columns", Line("Warning: these columns were dropped, so their values "
                                           "stay away: {dropped_columns}")),
                If("tables", Line("Warning: what was computed from a wrong value stays wrong. No "
                                  "file is touched."))});
}

Status ConfirmUndo(Context* context, const changes::UndoReport& report) {
  const Layout preview = Stack(
      {ShowUndoPlan(report), If("staying", Line("Later values stay in {staying:size} {row|rows}.")),
       If("deleted_later",
          Line("{deleted_later:size} {row was|rows were} deleted later, and will stay away.")),
       If("inserted", Line("{inserted:size} inserted {row is|rows are} not deleted.")),
       ShowUndoWarnings(), Line("SPSE waits for these tables while the undo writes.")});
  NoteText(preview(UndoJson(report)));
  return context->terminal.Confirm(Msg("Type {} to go on:", {"undo"}), "undo");
}

Layout ShowUndo(const changes::UndoReport& report, bool dry_run) {
  if (report.tables.empty()) {
    return Stack({ShowWhatStays(), ShowUndoWarnings(),
                  Line("Nothing was changed, because nothing is left to undo.")});
  }
  if (dry_run) {
    return Stack({ShowUndoPlan(report), ShowWhatStays(), ShowUndoWarnings(), DryRunLine()});
  }
  return Stack(
      {ShowWhatStays(), RaisedSequences(),
       If("lacking_objects",
          Line("Warning: the rows name {lacking_objects:size} large {object|objects} that "
               "neither the database nor the log has.")),
       Line("Undone: {values} {value|values} and {returned} deleted {row|rows} are back. "
            "SPSE waited up to {locked_seconds} s."),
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
  if (undo.dsn.empty()) {
    ASSIGN_OR_RETURN(const Application found, CompleteApplication({}));
    undo.dsn = found.dsn;
  }
  if (undo.dsn.empty()) return WrongUsage(Msg("--dsn is missing"), Msg("name SPSE's database"));
  undo.confirm = [context](const changes::UndoReport& plan) { return ConfirmUndo(context, plan); };
  ASSIGN_OR_RETURN(const changes::UndoReport report, changes::Undo(context->handle, undo));
  Json json = UndoJson(report);
  json["changes"] = undo.changes;
  json["dry_run"] = options.dry_run;
  json["seconds"] = SecondsSince(start_ns);
  return Answer{std::move(json), ShowUndo(report, options.dry_run)};
}

}  // namespace

void AddChangeCommands(CommandLine* line) {
  const auto o = std::make_shared<ChangeOptions>();
  line->Add("change", Msg("Find a wrong UPDATE or DELETE, and undo it"))
      .Is({.group = Group::kBadDay, .brief = Words("Find a wrong UPDATE or DELETE, and undo it")});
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
      .Option("--dry-run", &o->dry_run, Msg("Show what would be restored, and change nothing"))
      .Footer(Msg("It shows what it will do, and asks. It deletes no row, and touches no file."));
}

}  // namespace kembar::admin
