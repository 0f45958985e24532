// SPDX-License-Identifier: Apache-2.0
// cmd_restore.cc — `restore postgres`, `restore documents` and `sink promote`: restore
// data from the log, as it was at any point in time.
#include <unistd.h>

#include <functional>
#include <set>

#include "replicator/base/escape.h"
#include "tools/common/past/log_reader.h"
#include "tools/common/settings/application.h"
#include "tools/common/target/aside.h"
#include "tools/common/target/database.h"
#include "tools/common/target/folder.h"
#include "tools/kembarctl/commands.h"
#include "tools/kembarctl/deletions.h"
#include "tools/kembarctl/left_out_report.h"
#include "tools/kembarctl/next_step.h"
#include "tools/kembarctl/own_uploads.h"
#include "tools/kembarctl/planned.h"
#include "tools/kembarctl/repair_notes.h"
#include "tools/restore/files/restore.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/moment.h"
#include "tools/restore/repair/package_past.h"
#include "tools/restore/repair/repair.h"
#include "tools/restore/repair/replaced.h"
#include "tools/restore/rows/left_out.h"
#include "tools/restore/rows/restore.h"
#include "tools/restore/rows/standby.h"
#include "tools/restore/warm/directory_sink.h"

namespace kembar::admin {
namespace {

constexpr Words kTrustSchemaHelp(
    "Work as a superuser: functions in the captured schema can then do anything on the server");

struct TargetOptions {
  std::string dsn, dir, owner;
  std::vector<std::string> tables, paths, given;
  std::string left_out = restore::kLeftOutFile;
  bool overwrite = false, strict = false, roles = false, trust_schema = false;
  bool accept_behind = false, dry_run = false;
};

// ---- restore postgres --------------------------------------------------------------------------

Json TablesJson(const std::map<TableName, uint64_t>& tables) {
  return ListOf(tables, [](const auto& table) -> Json {
    return {{"name", table.first.Display()}, {"rows", table.second}};
  });
}

Json ColumnJson(const std::pair<const std::pair<TableName, std::string>, uint64_t>& left_out) {
  const auto& [column, rows] = left_out;
  return {{"table", column.first.Display()}, {"column", column.second}, {"rows", rows}};
}

// Says at the end of the answer how to restore the documents that fit the database.
void NameDocuments(Context* context, restore::LogReader* log, const v1::AsOf& as_of,
                   const restore::Boundary& boundary, Answer* answer) {
  Result<uint64_t> index = IndexOfDocuments(log, as_of, boundary);
  if (!index.ok()) {  // the database is restored already, so the command must not fail
    Note(Msg("warning: the documents cannot be listed: {}", {index.status().what()}));
    index = boundary.index;
  }
  std::string words = "restore documents --to DIR";
  const RestoreTarget& target = context->restore_target;
  if (*index != 0 || target.kind == RestoreTarget::Kind::kNewestState || target.IsLastGoodFiles())
    words += " --as-of " + (*index != 0 ? std::to_string(*index) : target.text);
  if (!context->selected.at.empty()) words += " --at " + ShellWord(context->selected.at);
  answer->json["documents_as_of"] = OrNull(*index != 0, *index);
  answer->layout =
      Stack({answer->layout,
             NextLine(Msg("restore the files of that recovery point, with a new folder for DIR: {}",
                          {CommandForLog(*context, words)}))});
}

Result<TargetFacts> ProbeDatabase(const std::string& dsn) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = dsn}));
  ASSIGN_OR_RETURN(postgres::Locale locale, postgres::ReadLocale(connection.get()));
  return TargetFacts{.locale = std::move(locale)};
}

Result<Answer> RestoreDatabase(Context* context, const TargetOptions& options,
                               const RestorePlan& plan, const v1::AsOf& as_of) {
  const DatabaseCopy& copy = *plan.database;
  const int64_t start_ns = MonoNs();
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(context->handle));
  RETURN_IF_ERROR(CheckLeftOutPath(options.left_out));
  LeftOut left_out(options.left_out, options.trust_schema, options.strict);
  const restore::RestoreOptions rules{.dsn = options.dsn,
                                      .roles = options.roles,
                                      .trust_schema = options.trust_schema,
                                      .on_refused = std::ref(left_out),
                                      .strict = options.strict};
  ASSIGN_OR_RETURN(TargetFacts target, ProbeDatabase(options.dsn).Prepend(Msg("restore")));
  ASSIGN_OR_RETURN(const restore::Restored restored,
                   restore::RestoreDatabase(log.get(), copy.captured, copy.migration, rules,
                                            ShowProgress(Msg("restore")))
                       .Prepend(Msg("restore")));
  target.values = restored.values;
  const bool other_locale = FindLoss(FitPlan(plan, target), LossKind::kLocale) != nullptr;
  const Json counts = {{"tables", TablesJson(restored.rows.tables)},
                       {"sequences", restored.sequences},
                       {"large_objects", restored.large_objects},
                       {"left_out_columns", ListOf(restored.rows.left_out_columns, ColumnJson)},
                       {"left_out_tables", TablesJson(restored.rows.left_out_tables)},
                       {"incomplete_tables", ListOf(copy.captured.incomplete, &TableName::Display)},
                       {"createdb", OrNull(other_locale, CreatedbCommand(copy.office))},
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
  answer.json.update(UnknownsJson(plan));
  NameDocuments(context, log.get(), as_of, copy.captured.boundary, &answer);
  return answer;
}

Json NotesJson(const std::vector<restore::RowNote>& notes) {
  return ListOf(notes, [](const restore::RowNote& note) -> Json {
    return {{"package", note.package},
            {"table", note.table.Display()},
            {"key", note.key},
            {"columns", note.columns}};
  });
}

Json RepairedJson(const restore::RepairReport& report, double seconds) {
  const Json tables = ListOf(report.tables, [](const auto& repaired) -> Json {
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
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(context->handle));
  RETURN_IF_ERROR(CheckDatabaseToRepair(log.get(), options.dsn).Prepend(Msg("restore")));
  if (!options.dry_run)
    RETURN_IF_ERROR(RebuildDamagedIndexes(context->handle, options.dsn, options.tables));
  ASSIGN_OR_RETURN(const restore::Boundary newest, restore::FindBoundary(log.get(), {}, ""));
  ASSIGN_OR_RETURN(
      const restore::RepairReport report,
      restore::Repair(log.get(), plan->database->captured, options).Prepend(Msg("restore")));
  CountOnlyReplaced(log.get(), request, {report.replaced}, plan);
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
  const Selection& selected = context->selected;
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
  ASSIGN_OR_RETURN(RestorePlan plan, MakePlan(context->handle, request).Prepend(Msg("restore")));
  if (whole) return RestoreDatabase(context, options, plan, request.as_of);
  ASSIGN_OR_RETURN(Answer answer, RepairDatabase(context, request, &plan,
                                                 {options.dsn, request.scope.packages, tables,
                                                  options.overwrite, given, options.dry_run}));
  return WithPlan(plan, {}, std::move(answer));
}

// ---- restore documents -------------------------------------------------------------------------

Json TroublesJson(const std::vector<documents::Trouble>& troubles) {
  return ListOf(troubles, [](const documents::Trouble& trouble) -> Json {
    return {{"package", trouble.package}, {"path", JsonPath(trouble.path)}, {"why", trouble.why}};
  });
}

Layout ShowDocuments() {
  return Stack({Rows("missing", "PACKAGE {package} | MISSING {path} | WHY {why}"),
                Rows("refused", "PACKAGE {package} | NOT OVERWRITTEN {path} | WHY {why}"),
                Rows("dangling", "PACKAGE {package} | ROWS REFER TO IT {path} | WHY {why}"),
                Rows("differing", "PACKAGE {package} | DIFFERS FROM ITS ROW {path} | WHY {why}"),
                Rows("released", "PACKAGE {package} | RELEASED {path} | ORDER {order}"),
                Line("{files} files restored, {bytes:bytes}; {skipped} were there already, "
                     "{missing:size} missing, {refused:size} not overwritten"),
                If("released", Line("The sites have erased the contents of {released:size} "
                                    "{file|files} on purpose. See kembarctl release list.")),
                If("referenced", Line("{referenced} of these only because rows refer to them: "
                                      "recorded later, or deleted before"))});
}

Layout NextIsLaterFiles(const Context& context, const std::string& dir) {
  return NextLine(Msg(
      "if the later files are good, bring them back too: {}",
      {CommandForLog(context, "restore documents --to " + ShellWord(dir) + " --as-of newest")}));
}

Layout AfterDocuments(const Context& context, const documents::RestoreReport& report, bool is_own) {
  if (!report.refused.empty())
    return NextLine(Msg(
        "look at the files that were not overwritten. --overwrite replaces files that differ."));
  return is_own || !report.missing.empty() ? NextIsStatus(context) : Stack({});
}

// Returns who gets the files; nullopt: the user who restores. The application could not use files
// of root, so root gives them to the owner of the directory.
Result<std::optional<documents::Owner>> ChooseOwner(const TargetOptions& options) {
  const bool root = geteuid() == 0;
  if (options.owner.empty()) {
    std::optional<documents::Owner> owner = documents::OwnerOf(options.dir);
    if (!root || (owner && owner->user == 0)) owner.reset();
    return owner;
  }
  const Result<documents::Owner> owner = documents::ParseOwner(options.owner);
  if (!owner.ok()) {
    return WrongUsage(Msg("--owner: {}", {owner.status().what()}),
                      Msg("name the application's user as USER or USER:GROUP"));
  }
  if (!root && owner->user != geteuid()) {
    return WrongUsage(Msg("--owner: only root can give files to another user"),
                      Msg("run the command with sudo"));
  }
  return std::optional(*owner);
}

// Root gives each file to the user whom the log names, unless --owner names one. nullopt: an older
// agent has written the log, which knows no owners.
std::optional<documents::Arrangement> ChooseArrangement(
    const TargetOptions& options, const FilesCopy& files,
    const std::optional<documents::Owner>& owner) {
  if (files.places.empty()) return std::nullopt;
  documents::Arrangement arrangement{.places = files.places, .others = owner};
  if (geteuid() != 0 || !options.owner.empty()) return arrangement;
  arrangement.accounts = documents::LocalAccounts(arrangement.places);
  std::set<std::string> unknown;
  for (const auto& [path, place] : arrangement.places) {
    const std::string user = place.owner.substr(0, place.owner.find(':'));
    if (user != "root" && !arrangement.accounts.contains(place.owner)) unknown.insert(user);
  }
  if (!unknown.empty()) {
    Note(Msg("Warning: this server lacks these owners of files: {}. Add them, or use --owner.",
             {restore::NamesText({unknown.begin(), unknown.end()})}));
  }
  return arrangement;
}

// Returns who has got the most files; nullopt: the user who restores.
std::optional<documents::Owner> UsualOwner(const documents::Arrangement& arrangement,
                                           const DocumentsOfMoment& found) {
  std::optional<documents::Owner> usual = arrangement.others;
  std::map<std::pair<uid_t, gid_t>, uint64_t> counts;
  uint64_t most = 0;
  for (const documents::PlacedDocument& placed : found.documents) {
    const auto owner = arrangement.OwnerFor(placed.document.path, false);
    if (!owner || ++counts[{owner->user, owner->group}] <= most) continue;
    ++most;
    usual = owner;
  }
  return usual;
}

// Warns of the documents that cannot be exactly as they were. Returns them.
Json WarnOfInexact(const std::vector<documents::PlacedDocument>& all) {
  constexpr size_t kWarnings = 10;
  std::vector<documents::Trouble> inexact;
  for (const documents::PlacedDocument& placed : all) {
    const Document& document = placed.document;
    if (!document.open && !documents::IsTimeLimit(document.mtime_ns)) continue;
    const Msg why = document.open ? Msg("it was still being written when it was recorded")
                                  : Msg("its real time is not within the years 1677 to 2262");
    inexact.push_back({placed.package, document.path, why});
    if (inexact.size() <= kWarnings) Note(Msg("warning: {}: {}", {JsonPath(document.path), why}));
  }
  if (inexact.size() > kWarnings) Note(Msg("warning: --output json lists more such files"));
  return TroublesJson(inexact);
}

Result<PlanRequest> RequestOfDocuments(Context* context, const TargetOptions& options) {
  ASSIGN_OR_RETURN(PlanRequest request, RequestOfRestore(context, {.rows = false}));
  if (!options.paths.empty()) {
    request.scope.pick = [context, &options, as_of = request.as_of](const RestorePlan&) {
      return ListDocumentsAtPaths(context->handle, options.paths, options.dir, as_of);
    };
  }
  return request;
}

// How many documents are too new for --as-of; null: that is not known.
Json NewerJson(const RestorePlan& plan) {
  const uint64_t newer = plan.files.newer;
  return OrNull(newer > 0 || FindLoss(plan.losses, LossKind::kNotKnown) == nullptr, newer);
}

// The records of the documents that --overwrite may write in the place of a file.
Result<std::set<uint64_t>> FindOccupied(const TargetOptions& options,
                                        const DocumentsOfMoment& found) {
  std::set<uint64_t> occupied;
  const Result<documents::Tree> tree = documents::Tree::Open(options.dir);
  if (!options.overwrite || tree.status().code() == Code::kNotFound) return occupied;
  RETURN_IF_ERROR(tree.status());
  for (const documents::PlacedDocument& placed : found.documents) {
    if (tree->Stat(placed.document.path).ok()) occupied.insert(placed.index);
  }
  return occupied;
}

Result<Answer> RunRestoreDocuments(Context* context, const TargetOptions& options) {
  const int64_t start_ns = MonoNs();
  ASSIGN_OR_RETURN(std::optional<documents::Owner> owner, ChooseOwner(options));
  documents::RestoreRules rules{
      .overwrite = options.overwrite,
      .owner = owner,
      .owner_takes_all = !options.owner.empty(),
      .whole = context->selected.packages.empty() && options.paths.empty()};
  ASSIGN_OR_RETURN(const PlanRequest request, RequestOfDocuments(context, options));
  ASSIGN_OR_RETURN(RestorePlan plan, MakePlan(context->handle, request));
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  const DocumentsOfMoment& found = plan.files.found;
  const auto arrangement = ChooseArrangement(options, plan.files, owner);
  if (arrangement) {
    rules.arrangement = &*arrangement;
    owner = UsualOwner(*arrangement, found);
  }
  restore::LogReader log(found.node, context->handle.log());
  ASSIGN_OR_RETURN(const TargetInspection look, LookAtFolderToRepair(&log, options.dir));
  ASSIGN_OR_RETURN(const bool is_own, IsPathOfRunningAgent(&log, options.dir));
  if (options.overwrite)
    RETURN_IF_ERROR(KeepForeignFiles(look, options.dir, found.documents, &context->terminal));
  ASSIGN_OR_RETURN(const std::set<uint64_t> occupied, FindOccupied(options, found));
  // If the trial fails, each file that must be written reports that itself.
  if (const auto keeps = documents::TryDisk(options.dir, owner); keeps.ok()) rules.keeps = *keeps;
  documents::Fetcher fetcher(context->handle.log(), NodesOf(context->handle, found));
  Result<documents::RestoreReport> report = documents::RestoreDocuments(
      &fetcher, found.documents, options.dir, rules, ShowProgress(Msg("restore documents")));
  if (report.status().code() == Code::kDenied) return report.status();
  RETURN_IF_ERROR(report.status()
                      .Prepend(Msg("restore documents"))
                      .WithHint(Msg("run the same command again: it continues where it stopped")));
  report->missing.insert(report->missing.end(), found.unreadable.begin(), found.unreadable.end());
  if (look.occupant == Occupant::kInUse && !look.nested) {
    std::erase_if(report->written, [&](const auto* one) { return !occupied.contains(one->index); });
    CountOnlyReplaced(&log, request, {.files = report->written}, &plan);
  }
  AcceptFilesInPlace(options.dir, &plan);
  if (NamesSingleFiles(options.paths, options.dir, found))  // the rest of a sync is no loss then
    std::erase_if(plan.losses, [](const Loss& one) { return one.kind == LossKind::kFirstCopy; });
  const bool is_back = is_own && rules.whole && report->missing.empty() && report->refused.empty();
  if (is_back) MarkUploadsAgain(context->handle, options.dir);
  if (is_back && context->restore_target.IsLastGood())
    RETURN_IF_ERROR(RestoreNewestCanary(&log, &fetcher, options.dir, rules));
  const bool lacks_later =
      is_back && occupied.empty() && report->skipped == 0 && plan.files.newer > 0;
  const Layout next = lacks_later ? NextIsLaterFiles(*context, options.dir)
                                  : AfterDocuments(*context, *report, is_own);
  const Json inexact = WarnOfInexact(found.documents);
  if (report->files == 0 && found.released.empty()) NoteDeletions(*context, packages);
  if (owner) Note(Msg("The restored files belong to {}.", {owner->Text()}));
  if (!owner && geteuid() == 0 && report->files > 0)
    Note(Msg("The files belong to root. For the application, add --owner USER, or use chown -R."));
  Answer answer{{{"files", report->files},
                 {"bytes", report->bytes},
                 {"skipped", report->skipped},
                 {"missing", TroublesJson(report->missing)},
                 {"refused", TroublesJson(report->refused)},
                 {"released", ReleasedJson(found.released)},
                 {"referenced", found.referenced.documents.size()},
                 {"dangling", TroublesJson(found.referenced.dangling)},
                 {"differing", TroublesJson(found.referenced.differing)},
                 {"newer", NewerJson(plan)},
                 {"inexact", inexact},
                 {"owner", owner ? Json(owner->Text()) : Json()},
                 {"seconds", SecondsSince(start_ns)}},
                Stack({ShowDocuments(), next}),
                report->missing.empty() && report->refused.empty() ? kExitOk : kExitFailed};
  return WithPlan(plan, FolderTarget(*context, options.dir, rules), std::move(answer));
}

// ---- sink promote ------------------------------------------------------------------------------

Result<Answer> PromoteDatabase(Context* context, const TargetOptions& options) {
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(context->handle));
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
  ASSIGN_OR_RETURN(const restore::Promoted promoted,
                   restore::PromoteStandby(log.get(), rules).Prepend(Msg("promote")));
  const Layout next = Line(
      "the database is at record {as_of}, {boundary_lsn}, {boundary_time:time}, and no agent "
      "writes to it any more.\nNow give its roles passwords, point the application at it, and "
      "capture it: kembar-agent with [postgres]\nand --accept-new-database, under the name of "
      "{source}");
  Json json = WithBoundary(promoted.boundary, {{"sequences", promoted.sequences}});
  ASSIGN_OR_RETURN(
      const PlanRequest request,
      RequestAtSite(context->handle, {restore::AtIndex(promoted.boundary.index),
                                      {.files = false, .source = promoted.boundary.source}}));
  ASSIGN_OR_RETURN(const RestorePlan plan, MakePlan(context->handle, request));
  json.update(UnknownsJson(plan));
  return WithPlan(plan, target, left_out.AddTo({std::move(json), Stack({ShowLeftOut(), next})}));
}

Result<Json> PromoteDirectory(Context* context, const TargetOptions& options) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->handle.BestNode());
  ASSIGN_OR_RETURN(
      const documents::ClaimStanding standing,
      documents::TakeOver(options.dir, node->Log(context->handle.log())->commit_index(),
                          context->handle.timeout(), options.accept_behind));
  return Json{{"dir", options.dir}, {"index", standing.index}, {"incomplete", standing.waiting}};
}

// Both are looked at before one is promoted.
Status CheckWarmCopies(Context* context, const TargetOptions& options) {
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(context->handle));
  if (!options.dir.empty()) RETURN_IF_ERROR(LookAtFolderToRepair(log.get(), options.dir).status());
  if (options.dsn.empty()) return {};
  RETURN_IF_ERROR(CheckLeftOutPath(options.left_out));
  return CheckDatabaseToRepair(log.get(), options.dsn);
}

Result<Answer> RunPromote(Context* context, const TargetOptions& options) {
  if (options.dsn.empty() && options.dir.empty()) {
    return WrongUsage(Msg("nothing to promote"),
                      Msg("name the warm standby with --dsn, --dir or both"));
  }
  RETURN_IF_ERROR(CheckPromotion(context->handle, context->restore_target));
  RETURN_IF_ERROR(CheckWarmCopies(context, options).Prepend(Msg("promote")));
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

Json WithBoundary(const restore::Boundary& boundary, const Json& more) {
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
      .Is({.brief = Words("Bring back a package, a database or files")})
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
  line->Add("restore documents",
            Msg("Restore files into a directory; skips equal ones, so you can repeat it"),
            RunRestoreDocuments, o)
      .Is({.past_damage = true, .restores = true})
      .Option("--to", &o->dir, Msg("The directory to write to"), kRequired)
      .Option("--overwrite", &o->overwrite, Msg("Replace files that differ"))
      .Option("--owner", &o->owner,
              Msg("USER[:GROUP] who gets the files (default for root: as at the source)"))
      .Shared({"--package", "--as-of", "--source", "--at"})
      .Option("--path", &o->paths,
              Msg("Only this file or folder of the uploads, even if it is deleted"),
              {.excludes = "--package"});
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
              {.choices = {kLastGood, kNewest}})
      .Shared({"--source", "--at"});
}

}  // namespace kembar::admin
