// SPDX-License-Identifier: Apache-2.0
// cmd_restore.cc — `restore postgres` and `sink promote`: restore a database from the log, as it
// was at any point in time.
#include <functional>
#include <set>

#include "replicator/base/escape.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/target/database.h"
#include "tools/common/target/folder.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/restore/cmd_compare.h"
#include "tools/kembarctl/restore/left_out_report.h"
#include "tools/kembarctl/restore/repair_report.h"
#include "tools/kembarctl/restore/restore_planning.h"
#include "tools/kembarctl/restore/restored_rows.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/restore_target.h"
#include "tools/restore/rows/left_out.h"
#include "tools/restore/rows/restore.h"
#include "tools/restore/rows/standby.h"
#include "tools/restore/warm/directory_standby.h"

namespace kembar::ctl {
namespace {

using restore::PlanRequest, restore::RestorePlan, restore::TargetFacts;

constexpr MsgPattern kTrustSchemaHelp(
    "Work as a superuser: functions in the captured schema can then do anything on the server");

struct TargetOptions : ConflictOptions {
  std::string dsn, dir;
  std::vector<std::string> tables, given;
  std::string left_out = restore::kLeftOutFile;
  bool strict = false, roles = false, trust_schema = false;
  bool accept_behind = false, dry_run = false;
};

// ---- restore postgres --------------------------------------------------------------------------

common::Json ColumnJson(
    const std::pair<const std::pair<TableName, std::string>, uint64_t>& left_out) {
  const auto& [column, rows] = left_out;
  return {{"table", column.first.Display()}, {"column", column.second}, {"rows", rows}};
}

// How to restore the documents that fit a restored database.
struct FittingDocuments {
  uint64_t as_of = 0;  // 0: the newest ones
  std::string command;
};

// For a time, the record of the rows may come after files that were written later. So the command
// repeats the time, and a script gets the last record that had `arrived` by then.
FittingDocuments FindFittingDocuments(Context* context, uint64_t arrived) {
  const restore::RestoreTarget& target = context->restore_target;
  const bool by_record = arrived != 0 && target.kind != restore::RestoreTarget::Kind::kTime;
  std::string arguments = "restore documents --to DIR";
  if (target.IsGiven())
    arguments += " --as-of " + (by_record ? std::to_string(arrived) : ShellWord(target.text));
  if (!context->selected.at.empty()) arguments += " --at " + ShellWord(context->selected.at);
  return {arrived, CommandForLog(*context, arguments)};
}

struct DatabaseRestore {
  RestorePlan plan;
  restore::RestoredDatabase restored;
  double seconds = 0;
  LeftOutReport left_out;
  ReportedLosses reported = {};
  FittingDocuments documents = {};

  common::Json Json() const {
    const restore::DatabaseCopy& copy = *plan.database;
    const bool other_locale =
        restore::FindLoss(reported.losses, restore::LossKind::kLocale) != nullptr;
    common::Json json = WithBoundary(
        copy.captured.boundary,
        {{"tables", RowsByTableJson(restored.rows.tables)},
         {"sequences", restored.sequences},
         {"large_objects", restored.large_objects},
         {"left_out_columns", common::ListOf(restored.rows.left_out_columns, ColumnJson)},
         {"left_out_tables", RowsByTableJson(restored.rows.left_out_tables)},
         {"incomplete_tables", common::ListOf(copy.captured.incomplete, &TableName::Display)},
         {"createdb", common::OrNull(other_locale, restore::CreatedbCommand(copy.office))},
         {"seconds", seconds}});
    json.update(left_out.Json());
    json["losses"] = restore::LossesJson(reported.losses);
    json.update(restore::UnknownsJson(plan));
    json["documents_as_of"] = common::OrNull(documents.as_of != 0, documents.as_of);
    return json;
  }
  std::string Text() const {
    const history::TransactionBoundary& at = plan.database->captured.boundary;
    const std::string summary = SayLine(
        "restored as of record {as_of}, {boundary_lsn}, {boundary_time:time}: {tables:size} "
        "tables, {sequences} sequences, {large_objects} large objects, in {seconds} s",
        at.index, capture::FormatLsn(at.marker.lsn), at.time_us, restored.rows.tables.size(),
        restored.sequences, restored.large_objects, seconds);
    return reported.WithReminder(RowsByTableText(restored.rows.tables) + left_out.Text() +
                                 summary) +
           NextText(Say("restore the files of that recovery point, with a new folder for DIR: {}",
                        {documents.command}));
  }
  std::string Warnings() const {
    std::string text;
    for (const auto& [column, rows] : restored.rows.left_out_columns) {
      text += SayLine(
          "warning: table {table} has no column {column} any more: it is left out of {rows} "
          "{row|rows}",
          column.first.Display(), column.second, rows);
    }
    for (const auto& [table, rows] : restored.rows.left_out_tables) {
      text +=
          SayLine("warning: there is no table {name} any more: {rows} {row is|rows are} left out",
                  table.Display(), rows);
    }
    for (const LeftOutReport::Part& part : left_out.not_valid)
      text += SayLine("warning: rows violate {name}: it is restored as NOT VALID", part.name);
    return text;
  }
  int ExitCode() const { return reported.ExitCode(); }
  Status Error() const { return left_out.Error(); }
};

Result<TargetFacts> ProbeDatabase(const std::string& dsn) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = dsn}));
  ASSIGN_OR_RETURN(postgres::Locale locale, postgres::ReadLocale(connection.get()));
  return TargetFacts{.locale = std::move(locale)};
}

Result<DatabaseRestore> RestoreDatabase(Context* context, const TargetOptions& options,
                                        RestorePlan plan, const v1::AsOf& as_of) {
  const restore::DatabaseCopy& copy = *plan.database;
  const int64_t start_ns = MonoNs();
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  const int64_t time_us = context->restore_target.point.time_us();
  ASSIGN_OR_RETURN(const uint64_t arrived, time_us == 0 ? Result<uint64_t>(as_of.index())
                                                        : log->IndexAt(time_us, kNewestRecord));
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
  DatabaseRestore done{std::move(plan), restored, SecondsSince(start_ns), left_out.Finish()};
  NoteText(done.Warnings());
  done.reported = ReportLosses(done.plan, target);
  done.documents = FindFittingDocuments(context, arrived);
  return done;
}

Result<Answer> RunRestorePostgres(Context* context, const TargetOptions& options) {
  // With --strict, a damaged record is an error instead of a noted loss.
  if (options.strict) context->handle = context->handle.PastDamage(nullptr);
  const SharedOptions& selected = context->selected;
  std::set<TableName> tables;
  for (const std::string& text : options.tables) {
    ASSIGN_OR_RETURN(TableName table, ParseTableName(text));
    tables.insert(std::move(table));
  }
  const bool whole = selected.packages.empty() && tables.empty();
  ASSIGN_OR_RETURN(const restore::GivenValues given, ParseGivenValues(options.given));
  for (const auto& [option, is_given] : {std::pair("--dry-run", options.dry_run),
                                         {"--set", !given.empty()},
                                         {"--overwrite", options.overwrite},
                                         {"--keep-newer", options.keep_newer}}) {
    if (!is_given || !whole) continue;
    return WrongUsage(Msg("{} goes with --package or --table", {option}),
                      Msg("a whole database can only be restored into an empty one"));
  }
  ASSIGN_OR_RETURN(const PlanRequest request,
                   RequestOfRestore(context, {.files = false, .tables = tables}));
  ASSIGN_OR_RETURN(RestorePlan plan,
                   restore::MakePlan(context->handle, request).Prepend(Msg("restore")));
  if (whole) return AnswerOf(RestoreDatabase(context, options, std::move(plan), request.as_of));
  return AnswerOf(RestoreRows(context, request, &plan,
                              {options.dsn, tables, options.Rule(), given, options.dry_run})
                      .Prepend(Msg("restore")));
}

// ---- sink promote ------------------------------------------------------------------------------

// It has a directory, a database, or both.
struct WarmPromotion {
  std::string dir;
  std::optional<files::StandbyClaimState> directory = {};
  std::optional<restore::PromotedStandby> database = {};
  RestorePlan plan = {};
  LeftOutReport left_out = {};
  ReportedLosses reported = {};

  common::Json Json() const {
    common::Json json;
    if (database) {
      json = WithBoundary(database->boundary, {{"sequences", database->sequences}});
      json.update(restore::UnknownsJson(plan));
      json.update(left_out.Json());
      json["losses"] = restore::LossesJson(reported.losses);
    }
    if (directory)
      json["directory"] = {
          {"dir", dir}, {"index", directory->index}, {"incomplete", directory->waiting}};
    return json;
  }
  std::string Text() const {
    std::string text;
    if (directory) {
      text += SayLine(
          "{directory.dir} has the documents up to record {directory.index:plain}, and no agent "
          "writes "
          "to it any more.\nNow give it to the application's user: chown -R USER {directory.dir}",
          dir, directory->index);
    }
    if (!database) return text;
    const history::TransactionBoundary& at = database->boundary;
    const std::string next = SayLine(
        "the database is at record {as_of}, {boundary_lsn}, {boundary_time:time}, and no agent "
        "writes to it any more.\nNow give its roles passwords, point the application at it, and "
        "capture it: kembar-agent with [postgres]\nand --accept-new-database, under the name of "
        "{source}",
        at.index, capture::FormatLsn(at.marker.lsn), at.time_us, at.source);
    return text + reported.WithReminder(left_out.Text() + next);
  }
  int ExitCode() const { return reported.ExitCode(); }
  Status Error() const { return left_out.Error(); }
};

Status PromoteDatabase(Context* context, const TargetOptions& options, WarmPromotion* done) {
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
  ASSIGN_OR_RETURN(const PlanRequest request,
                   restore::RequestAtSite(context->handle,
                                          {history::AtIndex(promoted.boundary.index),
                                           {.files = false, .source = promoted.boundary.source}}));
  ASSIGN_OR_RETURN(done->plan, restore::MakePlan(context->handle, request));
  done->database = promoted;
  done->left_out = left_out.Finish();
  done->reported = ReportLosses(done->plan, target);
  return {};
}

Result<files::StandbyClaimState> PromoteDirectory(Context* context, const TargetOptions& options) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->handle.BestNode());
  return files::TakeOver(options.dir, node->Log(context->handle.log())->commit_index(),
                         context->handle.timeout(), options.accept_behind);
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

Result<WarmPromotion> RunPromote(Context* context, const TargetOptions& options) {
  if (options.dsn.empty() && options.dir.empty()) {
    return WrongUsage(Msg("nothing to promote"),
                      Msg("name the warm standby with --dsn, --dir or both"));
  }
  RETURN_IF_ERROR(restore::CheckPromotion(context->handle, context->restore_target));
  RETURN_IF_ERROR(CheckWarmStandbys(context, options).Prepend(Msg("promote")));
  WarmPromotion done{options.dir};
  if (!options.dir.empty()) {
    ASSIGN_OR_RETURN(done.directory, PromoteDirectory(context, options).Prepend(Msg("promote")));
  }
  const Status promoted = options.dsn.empty() ? Status() : PromoteDatabase(context, options, &done);
  if (promoted.ok()) return done;
  if (!done.directory) return promoted;
  return promoted.Prepend(Msg("{} was promoted, but the database was not", {options.dir}));
}

}  // namespace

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
      .Option("--keep-newer", &o->keep_newer, kKeepNewerHelp, {.excludes = "--overwrite"})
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
