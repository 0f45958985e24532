// SPDX-License-Identifier: Apache-2.0
// cmd_restore_package.cc — `restore package`: brings the rows and files of one package back into
// the running application (page 10 of the guide).

#include <algorithm>
#include <ranges>
#include <set>

#include "node/service/free_memory.h"
#include "replicator/base/escape.h"
#include "replicator/schema/percent.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/settings/application.h"
#include "tools/common/target/database.h"
#include "tools/common/target/folder.h"
#include "tools/common/target/foreign_files.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/restore/repair_report.h"
#include "tools/kembarctl/restore/restored_package.h"
#include "tools/restore/plan/package_names.h"
#include "tools/restore/repair/replaced_work.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::ctl {
namespace {

struct PackageRestoreOptions : common::Application, ConflictOptions {
  std::string package, owner;
  std::vector<std::string> also, keep, given;
  bool dry_run = false;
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
    done_.shared = FindSharedUndos(
        *context_, package_, wanted_.left.ok() ? wanted_.left->deletions : std::set<uint64_t>());
    RETURN_IF_ERROR(Repair(given));
    if (!done_.report.refused) {
      done_.has_deletions = !done_.report.HasWork() && NoteDeletions(*context_, {package_});
      NoteLeft();
    }
    done_.seconds = SecondsSince(start_ns_);
    std::vector<const files::PlacedDocument*> replacing;
    for (const restore::BroughtFile& file : done_.report.files.brought) {
      if (file.replaces) replacing.push_back(&file.placed);
    }
    restore::CountOnlyReplaced(request_, done_.report.replaced, replacing, &wanted_.plan);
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
    }
    ReturnFreeMemoryAtOnce();  // a row may be very large
    ASSIGN_OR_RETURN(wanted_, restore::FindWantedPackage(context_->handle, package_, request_, wish,
                                                         &takers_.emplace(log_.get(), package_)));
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
      const auto file = wanted_.files.find(DocumentItem(EncodePath(path)));
      if (file != wanted_.files.end() && file->second.taker) return true;
      if (!tree_->Stat(path).ok()) return false;
      if (!own) {
        const Result<restore::WantedPackage> now =
            restore::FindWantedPackage(context_->handle, package_, newest, wish, &*takers_);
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

  Status Repair(const restore::GivenValues& given) {
    restore::FilePlanner files(context_->handle, log_.get(), {options_.dir}, &*takers_,
                               options_.overwrite);
    ownership_.places = wanted_.plan.files.places;
    RETURN_IF_ERROR(files.Want({std::from_range, std::views::values(wanted_.files)},
                               {std::from_range, options_.keep}, ownership_, options_.dry_run));
    std::unique_ptr<restore::EarlierState> rows;
    if (!wanted_.rows.empty()) {
      ASSIGN_OR_RETURN(rows, restore::EarlierState::Select(log_.get(), connection_.get(),
                                                           wanted_.plan.database->captured,
                                                           std::move(wanted_.rows), &*takers_,
                                                           {.given = given,
                                                            .overwrite = options_.overwrite,
                                                            .leaves_dropped_tables = true,
                                                            .earlier = wanted_.earlier}));
    }
    const auto keep_foreign_files = [this](const restore::RepairReport& plan) {
      const std::vector documents(
          std::from_range,
          plan.files.brought | std::views::transform(&restore::BroughtFile::placed));
      if (documents.empty()) return Status();
      return common::KeepForeignFiles(folder_, options_.dir, documents, &context_->terminal);
    };
    ASSIGN_OR_RETURN(done_.report,
                     restore::Repair(context_->handle, {.log = log_.get(),
                                                        .connection = connection_.get(),
                                                        .selection = rows.get(),
                                                        .files = &files,
                                                        .at_conflict = options_.Rule(),
                                                        .dry_run = options_.dry_run,
                                                        .tries_write = true,
                                                        .on_fetched = keep_foreign_files}));
    // Some were restored after all, because other rows need them.
    if (rows != nullptr && wanted_.left.ok())
      std::erase_if(wanted_.left->items, [&](const std::string& item) { return rows->Has(item); });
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
  std::optional<restore::Takers> takers_;
  std::optional<files::Tree> tree_;
  common::TargetInspection folder_;
  RestoredPackage done_{.dry_run = options_.dry_run,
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
      .Option("--keep-newer", &o->keep_newer, kKeepNewerHelp, {.excludes = "--overwrite"})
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
