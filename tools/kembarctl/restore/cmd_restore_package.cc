// SPDX-License-Identifier: Apache-2.0
// cmd_restore_package.cc — `restore package`: brings the rows and files of one package back into
// the running application (page 10 of the guide).
//
// It first compares, and changes nothing if something newer is in the way. Then it fetches the
// files under temporary names, while no table is locked. The files get their names inside the
// transaction that writes the rows, and lose them again if that fails.
#include <unistd.h>

#include <algorithm>
#include <map>
#include <set>

#include "replicator/base/escape.h"
#include "replicator/schema/percent.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/settings/application.h"
#include "tools/common/target/database.h"
#include "tools/common/target/folder.h"
#include "tools/common/target/foreign_files.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/packages/removed_documents.h"
#include "tools/kembarctl/packages/replaced_files.h"
#include "tools/kembarctl/restore/repair_notes.h"
#include "tools/kembarctl/restore/restore_planning.h"
#include "tools/restore/files/staged_files.h"
#include "tools/restore/plan/package_names.h"
#include "tools/restore/repair/repair_plan.h"
#include "tools/restore/repair/replaced_work.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::ctl {
namespace {

struct PackageRestoreOptions : common::Application {
  std::string package, owner;
  std::vector<std::string> also, keep, given;
  bool dry_run = false, overwrite = false, keep_newer = false;
};

struct PackageFiles {
  std::vector<files::PlacedDocument> write;
  std::vector<const files::PlacedDocument*> replacing;  // those that take another file's place
  common::Json listed = common::Json::array();          // those of `write`
  common::Json newer = common::Json::array(), taken = common::Json::array();
  uint64_t bytes = 0, there = 0;
};

std::set<std::string> PathsOf(const restore::WantedPackage& package) {
  std::set<std::string> paths;
  const restore::DocumentSnapshot& found = package.plan.files.found;
  for (const files::PlacedDocument& one : found.documents) paths.insert(one.document.path);
  for (const files::DocumentTrouble& one : found.referenced.dangling) paths.insert(one.path);
  for (const restore::ErasedDocument& one : found.erased) paths.insert(one.placed.document.path);
  return paths;
}

// The newest come first.
common::Json RekeyedRowsJson(const restore::WantedPackage& wanted) {
  std::multimap<uint64_t, common::Json, std::greater<>> rows;
  for (const auto& [item, next] : wanted.rekeyed) {
    rows.emplace(next.as_of, common::Json{{"table", ParseItem(item).table.Display()},
                                          {"key", ParseItem(item).key},
                                          {"new_key", ParseItem(next.item).key},
                                          {"as_of", next.as_of}});
  }
  return common::ListOf(rows, [](const auto& one) -> common::Json { return one.second; });
}

Layout RekeyedRowsLayout() {
  constexpr size_t kRowsShown = 5;
  return If(
      "rekeyed_rows",
      Stack({Line("SPSE has replaced these rows by equal ones with new keys. They are not "
                  "restored, and "
                  "neither are deleted rows that referred to them. To have both rows, repeat the "
                  "command "
                  "with "
                  "--keep-newer --as-of RECORD --also TABLE."),
             FirstRows(
                 "rekeyed_rows", kRowsShown,
                 Rows("rekeyed_rows",
                      "TABLE {table} | KEY {key} | NEW KEY {new_key} | RECORD {as_of:plain}"))}));
}

class PackageRestorer {
 public:
  PackageRestorer(Context* context, PackageRestoreOptions options, restore::PlanRequest request)
      : context_(context), options_(std::move(options)), request_(std::move(request)) {}

  Result<Answer> Run() {
    ASSIGN_OR_RETURN(const restore::GivenValues given, ParseGivenValues(options_.given));
    RETURN_IF_ERROR(Open());
    RETURN_IF_ERROR(CompareFiles());
    shared_ = FindSharedUndos(*context_, package_,
                              wanted_.left.ok() ? wanted_.left->deletions : std::set<uint64_t>());
    wanted_.rules.overwrite = options_.overwrite;
    wanted_.rules.keep_refused = options_.keep_newer;
    wanted_.rules.given = given;
    wanted_.rules.on_wait = [](const Msg& text) { Note(text); };
    wanted_.rules.leaves_dropped_tables = true;
    wanted_.rules.dry_run = true;
    RETURN_IF_ERROR(RunRepair());
    const bool has_work = rows_.Written() > 0 || !files_.write.empty();
    if (has_work && !Refused() && !options_.dry_run) RETURN_IF_ERROR(Write());
    if (options_.dry_run && !Refused() && rows_.Written() > 0) RETURN_IF_ERROR(TryWrite());
    Answer answer = MakeAnswer();
    answer.json = WithRepairNotes(rows_, std::move(answer.json));
    const restore::ReplacedByRepair replaced{rows_.replaced, files_.replacing};
    restore::CountOnlyReplaced(log_.get(), request_,
                               Refused() ? restore::ReplacedByRepair() : replaced, &wanted_.plan);
    return WithPlan(wanted_.plan, {}, std::move(answer));
  }

 private:
  Status Open() {
    if (!options_.owner.empty()) {
      const Result<files::Owner> owner = files::ParseOwner(options_.owner);
      if (!owner.ok()) return WrongUsage(Msg("--owner: {}", {owner.status().what()}), Msg());
      ownership_.chosen = *owner;
    }
    ASSIGN_OR_RETURN(log_, history::OpenLog(context_->handle));
    ASSIGN_OR_RETURN(package_, restore::CompletePackage(context_->handle, options_.package));
    if (package_ == kNoPackage) return WrongUsage(Msg("- is no package"), Msg());
    restore::PackageRestoreRequest wish{.with_deleted = !context_->restore_target.IsGiven()};
    for (const std::string& name : options_.also) {
      ASSIGN_OR_RETURN(TableName table, ParseTableName(name));
      wish.also.insert(std::move(table));
    }
    wish.keep = {options_.keep.begin(), options_.keep.end()};
    if (!options_.dsn.empty()) {
      ASSIGN_OR_RETURN(connection_, postgres::OpenForOperator(options_.dsn));
      // The application would have to queue behind a lock that this command waits for.
      RETURN_IF_ERROR(connection_->Execute("SET lock_timeout = '5s'"));
      RETURN_IF_ERROR(common::CheckDatabaseToRepair(log_.get(), connection_.get()));
      ASSIGN_OR_RETURN(wish.keys, postgres::ListForeignKeys(connection_.get()));
      ASSIGN_OR_RETURN(wish.tables, restore::ReadTableShapes(connection_.get()));
      ASSIGN_OR_RETURN(wish.heirs, postgres::ListHeirs(connection_.get()));
    }
    ASSIGN_OR_RETURN(wanted_,
                     restore::FindWantedPackage(context_->handle, package_, request_, wish));
    for (const TableName& table : wish.also) {
      if (wanted_.plan.database && wanted_.plan.database->captured.tables.contains(table)) continue;
      return {Code::kNotFound, Msg("the log does not hold the table {}", {table.Display()})};
    }
    if (!lost_.empty()) FindEarlier(request_.as_of);
    if (!wanted_.rows.empty() && connection_ == nullptr) {
      return WrongUsage(Msg("--dsn is missing"), Msg("name SPSE's database"));
    }
    FindRemoved();
    if (found_.documents.empty()) return {};
    if (options_.dir.empty()) {
      return WrongUsage(Msg("--dir is missing"), Msg("name the folder with SPSE's uploads"));
    }
    ASSIGN_OR_RETURN(folder_, common::InspectFolderToRepair(log_.get(), options_.dir));
    ASSIGN_OR_RETURN(tree_, files::Tree::Open(options_.dir));
    FindReplaced(wish);
    ownership_.places = wanted_.plan.files.places;
    return {};
  }

  // Finds the former documents that this restore does not bring back.
  void FindRemoved() {
    removed_ = FindFormerFiles(*context_, package_, request_.as_of, options_.dir).removed;
    if (!removed_) return;
    std::set<std::string> wanted;
    for (const std::string& path : PathsOf(wanted_)) wanted.insert(common::JsonPath(path));
    std::erase_if(*removed_, [&](const RemovedFile& one) { return wanted.contains(one.path); });
  }

  // A file that has left the package may belong to another one now, and must not be overwritten.
  void FindReplaced(restore::PackageRestoreRequest wish) {
    restore::PlanRequest newest = request_;
    const v1::AsOf as_of = std::exchange(newest.as_of, {});
    std::optional<std::set<std::string>> own;
    if (std::exchange(wish.with_deleted, true)) own = PathsOf(wanted_);
    const auto is_foreign = [&](const std::string& path) {
      if (wanted_.rules.taken.contains(DocumentItem(EncodePath(path)))) return true;
      if (!tree_->Stat(path).ok()) return false;
      if (!own) {
        const Result<restore::WantedPackage> now =
            restore::FindWantedPackage(context_->handle, package_, newest, wish);
        if (!now.ok() && now.status().code() != Code::kNotFound)
          Note(Msg("warning: {}", {now.status().what()}));
        own = now.ok() ? PathsOf(*now) : std::set<std::string>();
      }
      return !own->contains(path);
    };
    replaced_ = FindReplacedVersions(*context_, package_, as_of, options_.dir, is_foreign);
  }

  // The content of a missing file may be in an earlier version of its row, or in an earlier file.
  void FindEarlier(const v1::AsOf& as_of) {
    earlier_ = FindEarlierRowsOrWarn(*context_, package_, as_of);
    never_had_ = lost_.size();
    if (!earlier_) return;
    const std::set files(earlier_->spoiled.files.begin(), earlier_->spoiled.files.end());
    for (files::DocumentTrouble& lost : lost_) {
      std::string number = kAttachmentPrefix + lost.path;  // if that is "TABLE NUMBER"
      std::ranges::replace(number, ' ', '/');
      if (!files.contains(common::JsonPath(lost.path)) && !files.contains(number)) continue;
      lost.why = Msg("it has not arrived, but the log has what was there before");
      --never_had_;
    }
  }

  // A row may lead another package to a file that the log has not seen yet.
  Result<bool> NoteIfTaken(const std::string& path, bool differs) {
    const std::string item = DocumentItem(EncodePath(path));
    std::string taker;
    if (wanted_.rules.taken.contains(item)) {
      taker = wanted_.rules.taken.at(item);
    } else if (differs) {
      ASSIGN_OR_RETURN(taker, wanted_.takers->Of(item));
    }
    if (taker.empty()) return false;
    files_.taken.push_back({{"package", taker}, {"path", common::JsonPath(path)}});
    if (!options_.overwrite) wanted_.rules.files_away.insert(item);
    return true;
  }

  Status CompareFiles() {
    using restore::PathOccupant;
    for (const files::PlacedDocument& placed : found_.documents) {
      const Document& document = placed.document;
      const std::string path = common::JsonPath(document.path);
      ASSIGN_OR_RETURN(const PathOccupant occupant, restore::PathOccupantOf(*tree_, document));
      if (occupant == PathOccupant::kNoFile) {
        return {Code::kExists, Msg("a folder or a link is in the way of {}", {path}),
                Msg("move it away; nothing was changed")};
      }
      if (occupant == PathOccupant::kSame) {
        ++files_.there;
        continue;
      }
      const bool differs = occupant == PathOccupant::kOtherFile;
      ASSIGN_OR_RETURN(const bool taken, NoteIfTaken(document.path, differs));
      if ((differs || taken) && !options_.overwrite) {
        files_.newer.push_back({{"path", path}});
      } else {
        ASSIGN_OR_RETURN(const files::Owner owner, OwnerFor(document.path));
        files_.listed.push_back({{"path", path},
                                 {"bytes", document.size},
                                 {"owner", owner.Text()},
                                 {"replaces", differs}});
        files_.write.push_back(placed);
        if (differs) files_.replacing.push_back(&placed);
        files_.bytes += document.size;
      }
    }
    return {};
  }

  Result<files::Owner> OwnerFor(const std::string& path) const {
    Result<files::Owner> owner = ownership_.Of(*tree_, path, false);
    if (!owner.ok() || options_.dry_run || geteuid() == 0 || geteuid() == owner->user) return owner;
    return Status(Code::kDenied, Msg("only root can give the files to {}", {owner->Text()}),
                  Msg("run the command with sudo"));
  }

  Status RunRepair() {
    if (wanted_.rows.empty()) return {};
    Result<restore::RepairReport> report =
        restore::RepairRows(connection_.get(), log_.get(), wanted_.plan.database->captured,
                            wanted_.rows, wanted_.rules);
    if (!report.ok() && connection_->sqlstate() == "55P03") {
      return report.status().WithHint(Msg("SPSE is busy with these tables; try again in a minute"));
    }
    ASSIGN_OR_RETURN(rows_, std::move(report));
    return {};
  }

  // The answer of a dry run stands without this. So it needs no right to write. It waits only as
  // long as a short query, such as one of the agent, holds its lock.
  Status TryWrite() {
    RETURN_IF_ERROR(connection_->Execute("SET lock_timeout = '100ms'"));
    wanted_.rules.dry_run = false;
    wanted_.rules.rehearses = true;
    Status tried = RunRepair();
    write_tried_ = tried.ok();
    if (write_tried_) return {};
    not_tried_ = restore::WhyCannotWrite(connection_->sqlstate(), tried);
    if (!not_tried_) return tried;
    connection_.reset();  // this frees its locks
    return {};
  }

  bool Refused() const {
    return !options_.keep_newer && (!rows_.refused.empty() || !files_.newer.empty());
  }

  Status Write() {
    std::optional<restore::StagedFiles> staged;
    if (!files_.write.empty()) {
      ASSIGN_OR_RETURN(const auto node, context_->handle.Reader());
      client::Fetcher fetcher(context_->handle.log(),
                              restore::NodesOf(context_->handle, {.node = node}));
      const Status fetched =
          staged.emplace(*tree_, ownership_)
              .Fetch(&fetcher, files_.write, ShowProgress(Msg("restore package")));
      RETURN_IF_ERROR(fetched.Prepend(Msg("nothing was changed")));
      RETURN_IF_ERROR(
          common::KeepForeignFiles(folder_, options_.dir, files_.write, &context_->terminal));
    }
    const auto place = [&] { return staged ? staged->Place(options_.overwrite) : Status(); };
    if (rows_.Written() == 0) {
      RETURN_IF_ERROR(place());
    } else {
      wanted_.rules.dry_run = false;
      wanted_.rules.before_commit = place;
      const Status written = RunRepair();
      wanted_.rules.before_commit = {};
      RETURN_IF_ERROR(written);
    }
    // The application may have written a row since the comparison. Then nothing was placed.
    if (staged && !Refused()) staged->Keep();
    return {};
  }

  // How many rows of each table were deleted with the package, and stay away.
  std::map<TableName, uint64_t> LeftTables() const {
    std::map<TableName, uint64_t> tables;
    if (!wanted_.left.ok()) return tables;
    for (const std::string& item : wanted_.left->items) {
      if (!rows_.parents.contains(item)) ++tables[ParseItem(item).table];
    }
    return tables;
  }

  // It works before and after the package is back.
  std::string CommandForLeft() const {
    std::string command = "restore package " + ShellWord(package_) + " --as-of " +
                          std::to_string(wanted_.before_rows) + " --keep-newer";
    std::set<std::string> tables(options_.also.begin(), options_.also.end());
    for (const auto& table : LeftTables()) tables.insert(table.first.Display());
    for (const std::string& table : tables) command += " --also " + ShellWord(table);
    const std::string& log = context_->handle.options().log;
    return common::ApplicationCommand(command) + (log.empty() ? "" : " --log " + ShellWord(log));
  }

  Layout LeftLayout() const {
    if (!wanted_.left.ok()) {
      Note(Msg("warning: it is not known what else was deleted with the package: {}",
               {wanted_.left.status().what()}));
    }
    return Stack(
        {shared_.empty() ? If("left_packages",
                              Line("Warning: the same transaction deleted rows of {left_packages}. "
                                   "Restore each of these packages separately."))
                         : Fixed(SharedChangesText(shared_)),
         If("left_tables", Stack({Line("Warning: these rows were deleted with the package, but are "
                                       "not restored. No rule "
                                       "and no foreign key ties them to it."),
                                  Rows("left_tables", "TABLE {name} | ROWS {rows}"),
                                  Line("If they belong to it, this command brings them back:"),
                                  Fixed("  " + CommandForLeft() + "\n")}))});
  }

  common::Json Facts() const {
    const common::Json left_tables =
        common::ListOf(LeftTables(), [](const auto& table) -> common::Json {
          return {{"name", table.first.Display()}, {"rows", table.second}};
        });
    const common::Json tables = common::ListOf(rows_.tables, [](const auto& table) -> common::Json {
      return {{"name", table.first.Display()},
              {"inserted", table.second.inserted},
              {"updated", table.second.updated},
              {"unchanged", table.second.unchanged}};
    });
    const common::Json newer_rows =
        common::ListOf(rows_.refused, [](const restore::RowNote& row) -> common::Json {
          return {{"table", row.table.Display()}, {"key", row.key}, {"columns", row.columns}};
        });
    const common::Json missing =
        common::ListOf(lost_, [](const files::DocumentTrouble& lost) -> common::Json {
          return {{"path", common::JsonPath(lost.path)}, {"why", lost.why}};
        });
    const bool refused = Refused();
    return {{"package", package_},
            {"dry_run", options_.dry_run},
            {"write_tried", write_tried_},
            {"rows", refused ? 0 : rows_.Written()},
            {"files", refused ? 0 : files_.write.size()},
            {"bytes", refused ? 0 : files_.bytes},
            {"skipped", files_.there},
            {"tables", refused ? common::Json::array() : tables},
            {"documents", refused ? common::Json::array() : files_.listed},
            {"newer_rows", newer_rows},
            {"newer_files", files_.newer},
            {"taken_files", files_.taken},
            {"missing", missing},
            {"earlier", EarlierJson(earlier_)},
            {"replaced_files", ReplacedFilesJson(replaced_)},
            {"removed_documents", RemovedDocumentsJson(removed_)},
            {"rekeyed_rows", RekeyedRowsJson(wanted_)},
            {"released", restore::ErasedDocumentsJson(found_.erased)},
            {"left_tables", common::OrNull(wanted_.left.ok(), left_tables)},
            {"left_packages",
             wanted_.left.ok() ? common::Json(wanted_.left->packages) : common::Json()},
            {"shared_changes", SharedChangesJson(shared_)},
            {"seconds", SecondsSince(start_ns_)}};
  }

  // It says that SPSE lacks nothing only if the log has nothing else of the package.
  Layout ExplainNothing() const {
    if (NoteDeletions(*context_, {package_}) || earlier_ || !rows_.misfits.empty() ||
        !rows_.taken.empty() || !rows_.tied.empty() || !files_.taken.empty() || !removed_ ||
        !removed_->empty() || (replaced_ && !replaced_->empty()) || !wanted_.rekeyed.empty())
      return Line("Nothing was restored.");
    if (!context_->restore_target.IsGiven())
      return Line("Nothing was restored: SPSE lacks nothing that the log has of {package:tender}.");
    return Line(
        "Nothing was restored: SPSE lacks nothing that the log has of {package:tender} at that "
        "recovery point.");
  }

  Answer MakeAnswer() const {
    const Layout newer =
        Stack({Rows("newer_rows", "CHANGED ROW {table} | KEY {key} | COLUMNS {columns}"),
               Rows("newer_files", "CHANGED FILE {path}"),
               If("taken_files", Line("Warning: other packages have these paths now, and "
                                      "--overwrite replaces their files.")),
               Rows("taken_files", "PACKAGE {package} | FILE {path}")});
    if (Refused()) {
      return {Facts(), Stack({newer, TakenNotes()}), kExitFailed,
              Status(Code::kDiverged,
                     Msg("SPSE has rows or files of {} in another state; nothing was changed",
                         {package_}),
                     Msg("--keep-newer brings back only what is missing; --overwrite also replaces "
                         "what has changed"))};
    }
    const bool nothing = rows_.Written() == 0 && files_.write.empty();
    const Layout summary = nothing            ? ExplainNothing()
                           : options_.dry_run ? Line(
                                                    "Nothing was changed. Without --dry-run, "
                                                    "{package:tender} gets back {rows} {row|rows} "
                                                    "and {files} {file|files}.")
                                              : Line(
                                                    "Restored: {package:tender} has got back "
                                                    "{rows} {row|rows} and {files} {file|files}.");
    std::vector<Layout> parts = {newer,
                                 Rows("missing", "NOT IN THE LOG {path}"),
                                 Rows("released", "RELEASED {path} | ORDER {order}"),
                                 RepairNotes(rows_),
                                 Fixed(ReplacedFilesText(replaced_)),
                                 Fixed(RemovedDocumentsText(removed_)),
                                 RekeyedRowsLayout(),
                                 summary};
    if (!nothing) {
      parts.insert(parts.begin(),
                   {Rows("tables",
                         "TABLE {name} | INSERTED {inserted} | UPDATED {updated} | UNCHANGED "
                         "{unchanged}"),
                    Rows("documents", "FILE {path} | SIZE {bytes:bytes} | OWNER {owner}")});
    }
    if (!rows_.refused.empty() || !files_.newer.empty()) {
      parts.push_back(Line("The changed rows and files stay as they are."));
    }
    if (not_tried_) {
      parts.push_back(Fixed(Msg("Note: the write was not tried, because {}. So it is not known "
                                "whether the database accepts these rows.",
                                {*not_tried_}) +
                            "\n"));
    }
    parts.push_back(LeftLayout());
    parts.push_back(If("released", Line("The sites have erased the contents of {released:size} "
                                        "{file|files} on purpose. See kembarctl release list.")));
    if (lost_.empty()) {
      if (!nothing && !options_.dry_run && LeftTables().empty())
        parts.push_back(NextLine(Msg("ask the committee to check this tender in SPSE.")));
      return {Facts(), Stack(std::move(parts)), LeavesRows(rows_) ? kExitFailed : kExitOk};
    }
    if (never_had_ > 0) {
      parts.push_back(
          Fixed(Msg("Warning: the log never had {} of its files.", {CountMsg(never_had_)}) + "\n"));
      parts.push_back(Fixed(NextText(Say("ask the committee to upload them again in SPSE."))));
    }
    parts.push_back(Fixed(EarlierAdvice(earlier_)));
    return {Facts(), Stack(std::move(parts)), kExitFailed};
  }

  Context* const context_;
  const PackageRestoreOptions options_;
  const restore::PlanRequest request_;
  const int64_t start_ns_ = MonoNs();
  std::string package_;
  restore::Ownership ownership_;
  std::unique_ptr<history::LogReader> log_;
  std::unique_ptr<postgres::Connection> connection_;
  std::optional<files::Tree> tree_;
  common::TargetInspection folder_;
  restore::WantedPackage wanted_;
  restore::DocumentSnapshot& found_ = wanted_.plan.files.found;
  std::vector<files::DocumentTrouble>& lost_ = found_.referenced.dangling;
  std::optional<restore::EarlierRows> earlier_;
  RemovedFiles removed_;
  std::vector<SharedUndo> shared_;
  ReplacedVersions replaced_ = std::vector<ReplacedVersion>();
  size_t never_had_ = 0;  // the missing files for which earlier_ has nothing
  PackageFiles files_;
  restore::RepairReport rows_;
  bool write_tried_ = false;      // a dry run has written its rows, and rolled them back
  std::optional<Msg> not_tried_;  // why it could not
};

Result<Answer> RunRestorePackage(Context* context, const PackageRestoreOptions& given) {
  ASSIGN_OR_RETURN(restore::PlanRequest request,
                   RequestOfRestore(context, {.packages = {given.package}}));
  PackageRestoreOptions options = given;
  ASSIGN_OR_RETURN(const common::Application found,
                   common::CompleteApplication({given.dsn, given.dir}));
  options.dsn = found.dsn;
  options.dir = found.dir;
  return PackageRestorer(context, std::move(options), std::move(request)).Run();
}

}  // namespace

void AddRestorePackageCommand(CommandLine* line) {
  const auto o = std::make_shared<PackageRestoreOptions>();
  line->Add("restore package", Msg("Bring a package's rows and files back into the running SPSE"),
            RunRestorePackage, o)
      .Is({.past_damage = true, .restores = true})
      .Option("package", &o->package,
              Msg("Its tender code or its key, such as 10074391000 or paket/4711"), kRequired)
      .Option("--dsn", &o->dsn, Msg("SPSE's database (default: that of this server's agent)"))
      .Option("--dir", &o->dir, Msg("The folder with SPSE's uploads (default: that of the agent)"))
      .Option("--dry-run", &o->dry_run, Msg("Show what would be restored, and change nothing"))
      .Option("--overwrite", &o->overwrite, Msg("Also replace rows and files that have changed"))
      .Option("--keep-newer", &o->keep_newer,
              Msg("Bring back what is missing, and keep the rows and files that have changed"),
              {.excludes = "--overwrite"})
      .Option("--keep", &o->keep,
              Msg("Leave this item as it is, such as document/PATH; may be repeated"),
              {.one_value = true})
      .Option("--also", &o->also,
              Msg("Also the rows of this SCHEMA.TABLE that were deleted with it; may be repeated"),
              {.one_value = true})
      .Option("--set", &o->given, kSetValueHelp, {.one_value = true})
      .Option("--owner", &o->owner,
              Msg("USER[:GROUP] who gets the files (default: the owner that they had)"))
      .Shared({"--as-of", "--source", "--at"})
      .Footer(Msg("Without --as-of, it brings back what was deleted last, and all else that SPSE "
                  "lacks.\nIt deletes nothing. After a failure, the database and the folder are as "
                  "they were."));
}

}  // namespace kembar::ctl
