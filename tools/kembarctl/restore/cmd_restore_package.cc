// SPDX-License-Identifier: Apache-2.0
// cmd_restore_package.cc — `restore package`: brings the rows and files of one package back into
// the running application (page 10 of the guide).
//
// It first compares, and changes nothing if something newer would be overwritten. Then it fetches
// the files under temporary names, while no table is locked. The files get their names inside the
// transaction that writes the rows, and lose them again if that fails.

#include <algorithm>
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
#include "tools/kembarctl/restore/repair_notes.h"
#include "tools/kembarctl/restore/restored_package.h"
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

std::set<std::string> PathsOf(const restore::WantedPackage& package) {
  std::set<std::string> paths;
  const restore::DocumentSnapshot& found = package.plan.files.found;
  for (const files::PlacedDocument& one : found.documents) paths.insert(one.document.path);
  for (const files::DocumentTrouble& one : found.referenced.dangling) paths.insert(one.path);
  for (const restore::ErasedDocument& one : found.erased) paths.insert(one.placed.document.path);
  return paths;
}

class PackageRestorer {
 public:
  PackageRestorer(Context* context, PackageRestoreOptions options, restore::PlanRequest request)
      : context_(context), options_(std::move(options)), request_(std::move(request)) {}

  Result<RestoredPackage> Run() && {
    ASSIGN_OR_RETURN(const restore::GivenValues given, ParseGivenValues(options_.given));
    RETURN_IF_ERROR(Open());
    wanted_.rules.overwrite = options_.overwrite;
    if (tree_) {
      ASSIGN_OR_RETURN(done_.files, restore::ComparePackageFiles(*tree_, ownership_,
                                                                 options_.dry_run, &wanted_));
    }
    done_.shared = FindSharedUndos(
        *context_, package_, wanted_.left.ok() ? wanted_.left->deletions : std::set<uint64_t>());
    wanted_.rules.keep_refused = options_.keep_newer;
    wanted_.rules.given = given;
    wanted_.rules.on_wait = [](const Msg& text) { Note(text); };
    wanted_.rules.patience = context_->handle.timeout();
    wanted_.rules.leaves_dropped_tables = true;
    // The first pass only compares, and takes no locks. Write or TryWrite then repeats it.
    wanted_.rules.dry_run = true;
    RETURN_IF_ERROR(RunRepair());
    if (done_.HasWork() && !done_.Refused() && !options_.dry_run) RETURN_IF_ERROR(Write());
    if (options_.dry_run && !done_.Refused() && done_.rows.Written() > 0)
      RETURN_IF_ERROR(TryWrite());
    restore::ReplacedByRepair replaced;
    if (!done_.Refused()) {
      done_.has_deletions = !done_.HasWork() && NoteDeletions(*context_, {package_});
      NoteLeft();
      replaced.rows = done_.rows.replaced;
      for (const auto& file : done_.files.write) {
        if (file.replaces) replaced.files.push_back(file.placed);
      }
    }
    done_.seconds = SecondsSince(start_ns_);
    restore::CountOnlyReplaced(log_.get(), request_, replaced, &wanted_.plan);
    done_.reported = ReportLosses(wanted_.plan, {});
    return std::move(done_);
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
    done_.removed = FindFormerFiles(*context_, package_, request_.as_of, options_.dir).removed;
    if (!done_.removed) return;
    std::set<std::string> wanted;
    for (const std::string& path : PathsOf(wanted_)) wanted.insert(common::JsonPath(path));
    std::erase_if(*done_.removed,
                  [&](const RemovedFile& one) { return wanted.contains(one.path); });
  }

  // A file that has left the package may belong to another one now, and must not be overwritten.
  void FindReplaced(restore::PackageRestoreRequest wish) {
    restore::PlanRequest newest = request_;
    const v1::AsOf as_of = std::exchange(newest.as_of, {});
    // The package's paths in the newest state. Without --as-of (`with_deleted`), that is what is
    // being restored; otherwise they are looked up when they are first needed.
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
    done_.replaced = FindReplacedVersions(*context_, package_, as_of, options_.dir, is_foreign);
  }

  // The content of a missing file may be in an earlier version of its row, or in an earlier file.
  void FindEarlier(const v1::AsOf& as_of) {
    done_.earlier = FindEarlierRowsOrWarn(*context_, package_, as_of);
    done_.never_had = lost_.size();
    if (!done_.earlier) return;
    const std::set files(done_.earlier->spoiled.files.begin(), done_.earlier->spoiled.files.end());
    for (files::DocumentTrouble& lost : lost_) {
      std::string number = kAttachmentPrefix + lost.path;  // if that is "TABLE NUMBER"
      std::ranges::replace(number, ' ', '/');
      if (!files.contains(common::JsonPath(lost.path)) && !files.contains(number)) continue;
      lost.why = Msg("it has not arrived, but the log has what was there before");
      --done_.never_had;
    }
  }

  Status RunRepair() {
    if (wanted_.rows.empty()) return {};
    ASSIGN_OR_RETURN(done_.rows, restore::RepairRows(connection_.get(), log_.get(),
                                                     wanted_.plan.database->captured, wanted_.rows,
                                                     wanted_.rules));
    return {};
  }

  // The answer of a dry run stands without this. So it needs no right to write, and tries once.
  Status TryWrite() {
    wanted_.rules.dry_run = false;
    wanted_.rules.rehearses = true;
    Status tried = RunRepair();
    done_.write_tried = tried.ok();
    if (done_.write_tried) return {};
    done_.not_tried = restore::WhyCannotWrite(connection_->sqlstate(), tried);
    if (!done_.not_tried) return tried;
    connection_.reset();  // this frees its locks
    return {};
  }

  Status Write() {
    std::vector<files::PlacedDocument> documents;
    for (const auto& file : done_.files.write) documents.push_back(*file.placed);
    std::optional<restore::StagedFiles> staged;
    if (!documents.empty()) {
      ASSIGN_OR_RETURN(const auto node, context_->handle.Reader());
      client::Fetcher fetcher(context_->handle.log(),
                              restore::NodesOf(context_->handle, {.node = node}));
      const Status fetched = staged.emplace(*tree_, ownership_)
                                 .Fetch(&fetcher, documents, ShowProgress(Msg("restore package")));
      RETURN_IF_ERROR(fetched.Prepend(Msg("nothing was changed")));
      RETURN_IF_ERROR(
          common::KeepForeignFiles(folder_, options_.dir, documents, &context_->terminal));
    }
    const auto name_files = [&] { return staged ? staged->Place(options_.overwrite) : Status(); };
    if (done_.rows.Written() == 0) {
      RETURN_IF_ERROR(name_files());
    } else {
      wanted_.rules.dry_run = false;
      wanted_.rules.before_commit = name_files;
      const Status written = RunRepair();
      wanted_.rules.before_commit = {};
      RETURN_IF_ERROR(written);
    }
    // The application may have written a row since the comparison. Then no file got its name.
    if (staged && !done_.Refused()) staged->Keep();
    return {};
  }

  // The command for the rows that stay away works before and after the package is back.
  void NoteLeft() {
    if (!wanted_.left.ok()) {
      Note(Msg("warning: it is not known what else was deleted with the package: {}",
               {wanted_.left.status().what()}));
    }
    std::set<std::string> tables(options_.also.begin(), options_.also.end());
    for (const auto& table : done_.LeftTables()) tables.insert(table.first.Display());
    std::string also;
    for (const std::string& table : tables) also += " --also " + ShellWord(table);
    done_.left_command = KeepNewerCommand(*context_, package_, wanted_.before_rows, also);
  }

  Context* const context_;
  const PackageRestoreOptions options_;
  const restore::PlanRequest request_;
  const int64_t start_ns_ = MonoNs();
  restore::Ownership ownership_;
  std::unique_ptr<history::LogReader> log_;
  std::unique_ptr<postgres::Connection> connection_;
  std::optional<files::Tree> tree_;
  common::TargetInspection folder_;
  RestoredPackage done_{.dry_run = options_.dry_run,
                        .keep_newer = options_.keep_newer,
                        .has_as_of = context_->restore_target.IsGiven()};
  std::string& package_ = done_.package;
  restore::WantedPackage& wanted_ = done_.wanted;
  restore::DocumentSnapshot& found_ = wanted_.plan.files.found;
  std::vector<files::DocumentTrouble>& lost_ = found_.referenced.dangling;
};

Result<RestoredPackage> RunRestorePackage(Context* context, const PackageRestoreOptions& given) {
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
