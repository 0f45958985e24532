// SPDX-License-Identifier: Apache-2.0
// cmd_restore.cc — `restore postgres` and `sink promote`: restore a database from the log, as it
// was at any point in time.
#include <functional>
#include <set>

#include "replicator/base/escape.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/settings/application.h"
#include "tools/common/target/database.h"
#include "tools/common/target/folder.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/restore/cmd_compare.h"
#include "tools/kembarctl/restore/left_out_report.h"
#include "tools/kembarctl/restore/repair_notes.h"
#include "tools/kembarctl/restore/restore_planning.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/restore_target.h"
#include "tools/restore/repair/repair.h"
#include "tools/restore/repair/replaced_work.h"
#include "tools/restore/repair/wanted_package.h"
#include "tools/restore/rows/left_out.h"
#include "tools/restore/rows/restore.h"
#include "tools/restore/rows/standby.h"
#include "tools/restore/warm/directory_standby.h"

namespace kembar::ctl {
namespace {

using common::Json, restore::PlanRequest, restore::RestorePlan, restore::TargetFacts;

constexpr MsgPattern kTrustSchemaHelp(
    "Work as a superuser: functions in the captured schema can then do anything on the server");

struct TargetOptions {
  std::string dsn, dir;
  std::vector<std::string> tables, given;
  std::string left_out = restore::kLeftOutFile;
  bool overwrite = false, strict = false, roles = false, trust_schema = false;
  bool accept_behind = false, dry_run = false;
};

// ---- restore postgres --------------------------------------------------------------------------

Json TablesJson(const std::map<TableName, uint64_t>& tables) {
  return common::ListOf(tables, [](const auto& table) -> Json {
    return {{"name", table.first.Display()}, {"rows", table.second}};
  });
}

Json ColumnJson(const std::pair<const std::pair<TableName, std::string>, uint64_t>& left_out) {
  const auto& [column, rows] = left_out;
  return {{"table", column.first.Display()}, {"column", column.second}, {"rows", rows}};
}

// Says at the end of the answer how to restore the documents that fit the database.
void NameDocuments(Context* context, history::LogReader* log, const v1::AsOf& as_of,
                   const history::TransactionBoundary& boundary, Answer* answer) {
  Result<uint64_t> index = restore::IndexOfDocuments(log, as_of, boundary);
  if (!index.ok()) {  // the database is restored already, so the command must not fail
    Note(Msg("warning: the documents cannot be listed: {}", {index.status().what()}));
    index = boundary.index;
  }
  std::string arguments = "restore documents --to DIR";
  const restore::RestoreTarget& target = context->restore_target;
  if (*index != 0 || target.kind == restore::RestoreTarget::Kind::kNewestState ||
      target.IsLastGoodFiles())
    arguments += " --as-of " + (*index != 0 ? std::to_string(*index) : target.text);
  if (!context->selected.at.empty()) arguments += " --at " + ShellWord(context->selected.at);
  answer->json["documents_as_of"] = common::OrNull(*index != 0, *index);
  answer->layout =
      Stack({answer->layout,
             NextLine(Msg("restore the files of that recovery point, with a new folder for DIR: {}",
                          {CommandForLog(*context, arguments)}))});
}

Result<TargetFacts> ProbeDatabase(const std::string& dsn) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = dsn}));
  ASSIGN_OR_RETURN(postgres::Locale locale, postgres::ReadLocale(connection.get()));
  return TargetFacts{.locale = std::move(locale)};
}

Result<Answer> RestoreDatabase(Context* context, const TargetOptions& options,
                               const RestorePlan& plan, const v1::AsOf& as_of) {
  const restore::DatabaseCopy& copy = *plan.database;
  const int64_t start_ns = MonoNs();
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  RETURN_IF_ERROR(CheckLeftOutPath(options.left_out));
  LeftOut left_out(options.left_out, options.trust_schema, options.strict);
  const restore::RestoreOptions rules{.dsn = options.dsn,
                                      .roles = options.roles,
                                      .trust_schema = options.trust_schema,
                                      .on_refused = std::ref(left_out),
                                      .strict = options.strict};
  ASSIGN_OR_RETURN(TargetFacts target, ProbeDatabase(options.dsn).Prepend(Msg("restore")));
  ASSIGN_OR_RETURN(const restore::RestoredDatabase restored,
                   restore::RestoreDatabase(log.get(), copy.captured, copy.migration, rules,
                                            ShowProgress(Msg("restore")))
                       .Prepend(Msg("restore")));
  target.values = restored.values;
  const bool other_locale = restore::FindLoss(restore::LossesOnTarget(plan, target),
                                              restore::LossKind::kLocale) != nullptr;
  const Json counts = {
      {"tables", TablesJson(restored.rows.tables)},
      {"sequences", restored.sequences},
      {"large_objects", restored.large_objects},
      {"left_out_columns", common::ListOf(restored.rows.left_out_columns, ColumnJson)},
      {"left_out_tables", TablesJson(restored.rows.left_out_tables)},
      {"incomplete_tables", common::ListOf(copy.captured.incomplete, &TableName::Display)},
      {"createdb", common::OrNull(other_locale, restore::CreatedbCommand(copy.office))},
      {"seconds", SecondsSince(start_ns)}};
  const Layout layout =
      Stack({Rows("tables", "TABLE {name} | ROWS {rows}"), ShowLeftOut(),
             Line("restored as of record {as_of}, {boundary_lsn}, {boundary_time:time}"
                  ": {tables:size} tables, {sequences} sequences, "
                  "{large_objects} large objects, in {seconds} s")});
  Answer answer = left_out.AddTo({WithBoundary(copy.captured.boundary, counts), layout});
  const Layout warnings = Stack(
      {Each("left_out_columns", Line("warning: table {table} has no column {column} any more: it "
                                     "is left out of {rows} {row|rows}")),
       Each("left_out_tables",
            Line("warning: there is no table {name} any more: {rows} {row is|rows are} left out")),
       Each("not_valid", Line("warning: rows violate {name}: it is restored as NOT VALID"))});
  NoteText(warnings(answer.json));
  answer = WithPlan(plan, target, std::move(answer));
  answer.json.update(restore::UnknownsJson(plan));
  NameDocuments(context, log.get(), as_of, copy.captured.boundary, &answer);
  return answer;
}

Json NotesJson(const std::vector<restore::RowNote>& notes) {
  return common::ListOf(notes, [](const restore::RowNote& note) -> Json {
    return {{"package", note.package},
            {"table", note.table.Display()},
            {"key", note.key},
            {"columns", note.columns}};
  });
}

Json RepairedJson(const restore::RepairReport& report, double seconds) {
  const Json tables = common::ListOf(report.tables, [](const auto& repaired) -> Json {
    const auto& [name, table] = repaired;
    return {{"name", name.Display()},
            {"inserted", table.inserted},
            {"updated", table.updated},
            {"deleted", table.deleted},
            {"unchanged", table.unchanged}};
  });
  return WithBoundary(report.boundary, {{"tables", tables},
                                        {"refused", NotesJson(report.refused)},
                                        {"deleted_in_log", NotesJson(report.deleted_in_log)},
                                        {"sequences_raised", report.sequences.size()},
                                        {"seconds", seconds}});
}

Layout ShowNotes(const std::string& path, size_t shown, Layout title) {
  const Layout notes =
      Rows(path, "PACKAGE {package} | TABLE {table} | KEY {key} | COLUMNS {columns}");
  return If(path, Stack({std::move(title), FirstRows(path, shown, notes)}));
}

Result<Answer> RepairDatabase(Context* context, const PlanRequest& request, RestorePlan* plan,
                              restore::RepairOptions options) {
  options.on_wait = [](const Msg& text) { Note(text); };
  const int64_t start_ns = MonoNs();
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  RETURN_IF_ERROR(common::CheckDatabaseToRepair(log.get(), options.dsn).Prepend(Msg("restore")));
  if (!options.dry_run)
    RETURN_IF_ERROR(restore::RebuildDamagedIndexes(context->handle, options.dsn, options.tables));
  ASSIGN_OR_RETURN(const history::TransactionBoundary newest,
                   history::FindBoundary(log.get(), {}, ""));
  ASSIGN_OR_RETURN(
      const restore::RepairReport report,
      restore::Repair(log.get(), plan->database->captured, options).Prepend(Msg("restore")));
  restore::CountOnlyReplaced(log.get(), request, {report.replaced}, plan);
  Json json = WithRepairNotes(report, RepairedJson(report, SecondsSince(start_ns)));
  json["dry_run"] = options.dry_run;
  json["later_work"] = LaterWorkJson(log.get(), report, newest.index);
  const Layout later = ShowLaterWork(!report.refused.empty(), options.dry_run, newest.index);
  const Layout deleted =
      ShowNotes("deleted_in_log", SIZE_MAX,
                Line("Deleted in the log, but still in the database (they stay):"));
  if (report.refused.empty()) {
    const Layout tables = Rows("tables",
                               "TABLE {name} | INSERTED {inserted} | UPDATED {updated} | DELETED "
                               "{deleted} | UNCHANGED {unchanged}");
    if (report.Written() == 0) NoteDeletions(*context, options.packages);
    const Layout done =
        report.Written() == 0 ? Line(
                                    "Nothing was restored: the database lacks no row that the log "
                                    "has at that recovery point.")
        : options.dry_run
            ? DryRunLine()
            : Line(
                  "repaired as of record {as_of}, {boundary_lsn}, {boundary_time:time}"
                  ", in {seconds} s");
    const Layout next = options.dry_run ? Stack({}) : NextIsStatus(*context);
    return Answer{std::move(json),
                  Stack({deleted, tables, RepairNotes(report), later, done, next})};
  }
  const restore::RowNote& first = report.refused.front();
  const Status trouble(
      Code::kDiverged,
      Msg("restore: {} {row is|rows are} newer in the database or not ours, such as {} {} ({}); "
          "nothing was written to the database",
          {report.refused.size(), first.table.Display(), first.key, first.package}),
      Msg("change list and change undo keep later work; --overwrite takes the log's state for all "
          "of these rows"));
  constexpr size_t kRefusedShown = 3;  // the whole refusal must fit on one screen
  const Layout refused =
      ShowNotes("refused", kRefusedShown,
                Line("These rows are newer than that recovery point, or not ours:"));
  const Layout kept = If("deleted_in_log", Line("The database also has {deleted_in_log:size} "
                                                "{row|rows} that the log had deleted by then."));
  return Answer{std::move(json), Stack({refused, kept, TakenNotes(kRefusedShown), later}),
                kExitFailed, trouble};
}

Result<Answer> RunRestorePostgres(Context* context, const TargetOptions& options) {
  if (options.strict) context->handle = context->handle.PastDamage(nullptr);
  const SharedOptions& selected = context->selected;
  std::set<TableName> tables;
  for (const std::string& text : options.tables) {
    ASSIGN_OR_RETURN(TableName table, ParseTableName(text));
    tables.insert(std::move(table));
  }
  const bool whole = selected.packages.empty() && tables.empty();
  ASSIGN_OR_RETURN(const restore::GivenValues given, ParseGivenValues(options.given));
  if ((options.overwrite || options.dry_run || !given.empty()) && whole) {
    return WrongUsage(Msg("{} goes with --package or --table", {options.dry_run ? "--dry-run"
                                                                : given.empty() ? "--overwrite"
                                                                                : "--set"}),
                      Msg("a whole database can only be restored into an empty one"));
  }
  ASSIGN_OR_RETURN(const PlanRequest request,
                   RequestOfRestore(context, {.files = false, .tables = tables}));
  ASSIGN_OR_RETURN(RestorePlan plan,
                   restore::MakePlan(context->handle, request).Prepend(Msg("restore")));
  if (whole) return RestoreDatabase(context, options, plan, request.as_of);
  ASSIGN_OR_RETURN(Answer answer, RepairDatabase(context, request, &plan,
                                                 {options.dsn, request.scope.packages, tables,
                                                  options.overwrite, given, options.dry_run}));
  return WithPlan(plan, {}, std::move(answer));
}

// ---- sink promote ------------------------------------------------------------------------------

Result<Answer> PromoteDatabase(Context* context, const TargetOptions& options) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  ASSIGN_OR_RETURN(const v1::AsOf as_of, context->AsOf());
  LeftOut left_out(options.left_out, options.trust_schema, options.strict);
  const restore::PromoteOptions rules{.dsn = options.dsn,
                                      .source = context->selected.source,
                                      .as_of = as_of,
                                      .timeout = context->handle.timeout(),
                                      .accept_behind = options.accept_behind,
                                      .trust_schema = options.trust_schema,
                                      .on_refused = std::ref(left_out)};
  ASSIGN_OR_RETURN(const TargetFacts target, ProbeDatabase(options.dsn).Prepend(Msg("promote")));
  ASSIGN_OR_RETURN(const restore::PromotedStandby promoted,
                   restore::PromoteStandby(log.get(), rules).Prepend(Msg("promote")));
  const Layout next = Line(
      "the database is at record {as_of}, {boundary_lsn}, {boundary_time:time}, and no agent "
      "writes to it any more.\nNow give its roles passwords, point the application at it, and "
      "capture it: kembar-agent with [postgres]\nand --accept-new-database, under the name of "
      "{source}");
  Json json = WithBoundary(promoted.boundary, {{"sequences", promoted.sequences}});
  ASSIGN_OR_RETURN(const PlanRequest request,
                   restore::RequestAtSite(context->handle,
                                          {history::AtIndex(promoted.boundary.index),
                                           {.files = false, .source = promoted.boundary.source}}));
  ASSIGN_OR_RETURN(const RestorePlan plan, restore::MakePlan(context->handle, request));
  json.update(restore::UnknownsJson(plan));
  return WithPlan(plan, target, left_out.AddTo({std::move(json), Stack({ShowLeftOut(), next})}));
}

Result<Json> PromoteDirectory(Context* context, const TargetOptions& options) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->handle.BestNode());
  ASSIGN_OR_RETURN(const files::StandbyClaimState state,
                   files::TakeOver(options.dir, node->Log(context->handle.log())->commit_index(),
                                   context->handle.timeout(), options.accept_behind));
  return Json{{"dir", options.dir}, {"index", state.index}, {"incomplete", state.waiting}};
}

// Both are inspected before one is promoted.
Status CheckWarmStandbys(Context* context, const TargetOptions& options) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  if (!options.dir.empty())
    RETURN_IF_ERROR(common::InspectFolderToRepair(log.get(), options.dir).status());
  if (options.dsn.empty()) return {};
  RETURN_IF_ERROR(CheckLeftOutPath(options.left_out));
  return common::CheckDatabaseToRepair(log.get(), options.dsn);
}

Result<Answer> RunPromote(Context* context, const TargetOptions& options) {
  if (options.dsn.empty() && options.dir.empty()) {
    return WrongUsage(Msg("nothing to promote"),
                      Msg("name the warm standby with --dsn, --dir or both"));
  }
  RETURN_IF_ERROR(restore::CheckPromotion(context->handle, context->restore_target));
  RETURN_IF_ERROR(CheckWarmStandbys(context, options).Prepend(Msg("promote")));
  Json directory;
  if (!options.dir.empty()) {
    ASSIGN_OR_RETURN(directory, PromoteDirectory(context, options).Prepend(Msg("promote")));
  }
  const Layout show_directory = Line(
      "{directory.dir} has the documents up to record {directory.index:plain}, and no agent writes "
      "to it any more.\nNow give it to the application's user: chown -R USER {directory.dir}");
  if (options.dsn.empty()) return Answer{{{"directory", std::move(directory)}}, show_directory};
  Result<Answer> answer = PromoteDatabase(context, options);
  if (directory.is_null()) return answer;
  if (!answer.ok()) {
    return answer.status().Prepend(Msg("{} was promoted, but the database was not", {options.dir}));
  }
  answer->json["directory"] = std::move(directory);
  answer->layout = Stack({show_directory, answer->layout});
  return answer;
}

}  // namespace

Json WithBoundary(const history::TransactionBoundary& boundary, const Json& more) {
  Json json = {{"source", boundary.source},
               {"as_of", boundary.index},
               {"boundary_lsn", capture::FormatLsn(boundary.marker.lsn)},
               {"boundary_time", JsonTime(boundary.time_us)}};
  json.update(more);
  return json;
}

void AddRestoreCommands(CommandLine* line) {
  const auto o = std::make_shared<TargetOptions>();
  std::vector<std::string>* const packages = &line->selected()->packages;
  line->Add("restore", Msg("Restore a database or documents from the log"))
      .Is({.brief = MsgPattern("Bring back a package, a database or files")})
      .Footer(Msg("One database transaction: after a failure the database is as it was, and the "
                  "same\ncommand can be run again. docs/more/restore.md has the whole procedure."));
  line->Add("restore postgres",
            Msg("Restore into an empty PostgreSQL database, or packages into one in use"),
            RunRestorePostgres, o)
      .Is({.past_damage = true, .restores = true})
      .Option("--dsn", &o->dsn, Msg("The database to write to (libpq DSN)"), kRequired)
      .Option("--overwrite", &o->overwrite,
              Msg("With --package or --table: also replace newer rows, which undoes later work, "
                  "and delete rows that are deleted in the log"))
      .Option("--dry-run", &o->dry_run,
              Msg("With --package or --table: show what would be written, and change nothing"))
      .Option("--roles", &o->roles,
              Msg("Also create the source's roles (no passwords), with owners and rights"))
      .Option("--strict", &o->strict,
              Msg("Write nothing when the server refuses any object or row"))
      .Option("--package", packages, Msg("Repair only these packages, in a database in use"))
      .Option("--table", &o->tables,
              Msg("Repair only these tables (SCHEMA.TABLE), in a database in use"),
              {.excludes = "--package"})
      .Option("--set", &o->given, kSetValueHelp, {.one_value = true})
      .Option("--trust-schema", &o->trust_schema, kTrustSchemaHelp)
      .Option("--left-out", &o->left_out, Msg("The file for the SQL of what the server refuses"))
      .Shared({"--as-of", "--source", "--at"});
  AddRestoreDocumentsCommand(line);
  AddRestorePackageCommand(line);
  line->Add("sink", Msg("The warm standby that kembar-agent keeps"));
  line->Add("sink promote",
            Msg("Promote the warm standbys: stop filling them, set sequences, roles and rights"),
            RunPromote, o)
      .Is({.restores = true})
      .Option("--dsn", &o->dsn, Msg("The warm database (libpq DSN)"))
      .Option("--dir", &o->dir, Msg("The warm directory; it must be on this machine"))
      .Option("--accept-behind", &o->accept_behind,
              Msg("Promote them even if they are not in sync with the log after --timeout"))
      .Option("--trust-schema", &o->trust_schema, kTrustSchemaHelp)
      .Option("--left-out", &o->left_out, Msg("The file for the SQL of what the server refuses"))
      .Option("--as-of", &line->selected()->as_of,
              Msg("last-good: promote them at the last good recovery point of an open incident"),
              {.choices = {restore::kLastGood, restore::kNewest}})
      .Shared({"--source", "--at"});
}

}  // namespace kembar::ctl
