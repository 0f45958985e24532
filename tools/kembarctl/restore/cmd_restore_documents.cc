// SPDX-License-Identifier: Apache-2.0
// cmd_restore_documents.cc — `restore documents`: restores files from the log into a directory.
#include <unistd.h>

#include <map>
#include <set>

#include "replicator/base/escape.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/settings/application.h"
#include "tools/common/sql/sql.h"
#include "tools/common/target/folder.h"
#include "tools/common/target/foreign_files.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/restore/own_uploads.h"
#include "tools/kembarctl/restore/restore_planning.h"
#include "tools/restore/files/restore.h"
#include "tools/restore/plan/result_losses.h"
#include "tools/restore/plan/target_probes.h"
#include "tools/restore/repair/replaced_work.h"
#include "tools/restore/repair/wanted_package.h"

namespace kembar::ctl {
namespace {

using restore::PlanRequest, restore::RestorePlan;

struct RestoreDocumentsOptions {
  std::string dir, owner;
  std::vector<std::string> paths;
  bool overwrite = false;
};

struct DocumentsRestore {
  RestorePlan plan;
  restore::RestoreReport report;
  std::vector<files::DocumentTrouble> inexact;
  std::optional<files::Owner> owner;  // of most files; nothing: the user who restores
  double seconds = 0;
  std::string next;
  ReportedLosses reported = {};

  common::Json Json() const {
    const restore::DocumentSnapshot& found = plan.files.found;
    const bool knows_newer =
        plan.files.newer > 0 ||
        restore::FindLoss(plan.losses, restore::LossKind::kNotKnown) == nullptr;
    return {{"files", report.files},
            {"bytes", report.bytes},
            {"skipped", report.skipped},
            {"missing", restore::FileProblemsJson(report.missing)},
            {"refused", restore::FileProblemsJson(report.refused)},
            {"released", restore::ErasedDocumentsJson(found.erased)},
            {"referenced", found.referenced.documents.size()},
            {"dangling", restore::FileProblemsJson(found.referenced.dangling)},
            {"differing", restore::FileProblemsJson(found.referenced.differing)},
            {"newer", common::OrNull(knows_newer, plan.files.newer)},
            {"inexact", restore::FileProblemsJson(inexact)},
            {"owner", owner ? common::Json(owner->Text()) : common::Json()},
            {"seconds", seconds},
            {"losses", restore::LossesJson(reported.losses)}};
  }
  std::string Text() const {
    const restore::DocumentSnapshot& found = plan.files.found;
    const auto why = [](const files::DocumentTrouble& one) {
      return Columns(one.package, common::JsonPath(one.path), one.why);
    };
    const auto order = [](const restore::ErasedDocument& one) {
      return Columns(one.placed.package, common::JsonPath(one.placed.document.path), one.order);
    };
    std::string text =
        SayTable("PACKAGE {package} | MISSING {path} | WHY {why}", report.missing, why) +
        SayTable("PACKAGE {package} | NOT OVERWRITTEN {path} | WHY {why}", report.refused, why) +
        SayTable("PACKAGE {package} | ROWS REFER TO IT {path} | WHY {why}",
                 found.referenced.dangling, why) +
        SayTable("PACKAGE {package} | DIFFERS FROM ITS ROW {path} | WHY {why}",
                 found.referenced.differing, why) +
        SayTable("PACKAGE {package} | RELEASED {path} | ORDER {order}", found.erased, order) +
        SayLine(
            "{files} {file|files} restored, {bytes:bytes}; {skipped} {was|were} there already, "
            "{missing:size} missing, {refused:size} not overwritten",
            report.files, report.bytes, report.skipped, report.missing.size(),
            report.refused.size()) +
        ErasedFilesLine(found);
    if (const size_t referenced = found.referenced.documents.size(); referenced > 0) {
      text += SayLine(
          "{referenced} of these only because rows refer to them: recorded later, or deleted "
          "before",
          referenced);
    }
    return reported.WithReminder(text + next);
  }
  int ExitCode() const { return reported.ExitCode(report.IsComplete()); }
};

std::string NextIsLaterFiles(const Context& context, const std::string& dir) {
  return NextText(Say(
      "if the later files are good, bring them back too: {}",
      {CommandForLog(context, "restore documents --to " + ShellWord(dir) + " --as-of newest")}));
}

std::string AfterDocuments(const Context& context, const restore::RestoreReport& report,
                           bool is_own) {
  if (!report.refused.empty())
    return NextText(Say(
        "look at the files that were not overwritten. --overwrite replaces files that differ."));
  return is_own || !report.missing.empty() ? NextStatusText(context) : "";
}

// Returns who gets the files; nullopt: the user who restores. The application could not use files
// of root, so root gives them to the owner of the directory.
Result<std::optional<files::Owner>> ChooseOwner(const RestoreDocumentsOptions& options) {
  const bool root = geteuid() == 0;
  if (options.owner.empty()) {
    std::optional<files::Owner> owner = files::OwnerOf(options.dir);
    if (!root || (owner && owner->user == 0)) owner.reset();
    return owner;
  }
  const Result<files::Owner> owner = files::ParseOwner(options.owner);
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
std::optional<files::OwnershipPlan> ChooseArrangement(const RestoreDocumentsOptions& options,
                                                      const restore::FilesCopy& files,
                                                      const std::optional<files::Owner>& owner) {
  if (files.places.empty()) return std::nullopt;
  files::OwnershipPlan arrangement{.places = files.places, .others = owner};
  if (geteuid() != 0 || !options.owner.empty()) return arrangement;
  arrangement.accounts = files::LocalAccounts(arrangement.places);
  std::set<std::string> unknown;
  for (const auto& [path, metadata] : arrangement.places) {
    const std::string user = metadata.owner.substr(0, metadata.owner.find(':'));
    if (user != "root" && !arrangement.accounts.contains(metadata.owner)) unknown.insert(user);
  }
  if (!unknown.empty()) {
    Note(Msg("Warning: this server lacks these owners of files: {}. Add them, or use --owner.",
             {sql::NamesText({unknown.begin(), unknown.end()})}));
  }
  return arrangement;
}

// Returns who has got the most files; nullopt: the user who restores.
std::optional<files::Owner> UsualOwner(const files::OwnershipPlan& arrangement,
                                       const restore::DocumentSnapshot& found) {
  std::optional<files::Owner> usual = arrangement.others;
  std::map<std::pair<uid_t, gid_t>, uint64_t> counts;
  uint64_t most = 0;
  for (const files::PlacedDocument& placed : found.documents) {
    const auto owner = arrangement.OwnerFor(placed.document.path, false);
    if (!owner || ++counts[{owner->user, owner->group}] <= most) continue;
    ++most;
    usual = owner;
  }
  return usual;
}

// Warns of the documents that cannot be exactly as they were. Returns them.
std::vector<files::DocumentTrouble> WarnOfInexact(const std::vector<files::PlacedDocument>& all) {
  constexpr size_t kWarnings = 10;
  std::vector<files::DocumentTrouble> inexact;
  for (const files::PlacedDocument& placed : all) {
    const Document& document = placed.document;
    if (!document.open && !files::IsTimeLimit(document.mtime_ns)) continue;
    const Msg why = document.open ? Msg("it was still being written when it was recorded")
                                  : Msg("its real time is not within the years 1677 to 2262");
    inexact.push_back({placed.package, document.path, why});
    if (inexact.size() <= kWarnings)
      Note(Msg("warning: {}: {}", {common::JsonPath(document.path), why}));
  }
  if (inexact.size() > kWarnings) Note(Msg("warning: --output json lists more such files"));
  return inexact;
}

Result<PlanRequest> RequestOfDocuments(Context* context, const RestoreDocumentsOptions& options) {
  ASSIGN_OR_RETURN(PlanRequest request, RequestOfRestore(context, {.rows = false}));
  if (!options.paths.empty()) {
    request.scope.pick = [context, &options, as_of = request.as_of](const RestorePlan& plan) {
      return restore::ListDocumentsAtPaths(context->handle, options.paths, options.dir, as_of,
                                           plan.transit);
    };
  }
  return request;
}

// The records of the documents that --overwrite may write over a file.
Result<std::set<uint64_t>> FindOccupied(const RestoreDocumentsOptions& options,
                                        const restore::DocumentSnapshot& found) {
  std::set<uint64_t> occupied;
  const Result<files::Tree> tree = files::Tree::Open(options.dir);
  if (!options.overwrite || tree.status().code() == Code::kNotFound) return occupied;
  RETURN_IF_ERROR(tree.status());
  for (const files::PlacedDocument& placed : found.documents) {
    if (tree->Stat(placed.document.path).ok()) occupied.insert(placed.index);
  }
  return occupied;
}

void NoteOwnerOfRestored(const std::optional<files::Owner>& owner,
                         const restore::RestoreReport& report) {
  if (owner) Note(Msg("The restored files belong to {}.", {owner->Text()}));
  if (!owner && geteuid() == 0 && report.files > 0)
    Note(Msg("The files belong to root. For the application, add --owner USER, or use chown -R."));
}

Result<DocumentsRestore> RunRestoreDocuments(Context* context,
                                             const RestoreDocumentsOptions& options) {
  const int64_t start_ns = MonoNs();
  ASSIGN_OR_RETURN(std::optional<files::Owner> owner, ChooseOwner(options));
  restore::RestoreRules rules{.overwrite = options.overwrite,
                              .owner = owner,
                              .owner_takes_all = !options.owner.empty(),
                              .whole = context->selected.packages.empty() && options.paths.empty()};
  ASSIGN_OR_RETURN(const PlanRequest request, RequestOfDocuments(context, options));
  ASSIGN_OR_RETURN(RestorePlan plan, restore::MakePlan(context->handle, request));
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  const restore::DocumentSnapshot& found = plan.files.found;
  const auto arrangement = ChooseArrangement(options, plan.files, owner);
  if (arrangement) {
    rules.arrangement = &*arrangement;
    owner = UsualOwner(*arrangement, found);
  }
  history::LogReader log(found.node, context->handle.log());
  ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                   common::InspectFolderToRepair(&log, options.dir));
  ASSIGN_OR_RETURN(const bool is_own, common::IsPathOfRunningAgent(&log, options.dir));
  if (options.overwrite)
    RETURN_IF_ERROR(
        common::KeepForeignFiles(inspection, options.dir, found.documents, &context->terminal));
  ASSIGN_OR_RETURN(const std::set<uint64_t> occupied, FindOccupied(options, found));
  // If the trial fails, each file that must be written reports that itself.
  if (const auto keeps = restore::ProbeDisk(options.dir, owner); keeps.ok()) rules.keeps = *keeps;
  client::Fetcher fetcher(context->handle.log(), restore::NodesOf(context->handle, found));
  Result<restore::RestoreReport> report = restore::RestoreDocuments(
      &fetcher, found.documents, options.dir, rules, ShowProgress(Msg("restore documents")));
  if (report.status().code() == Code::kDenied) return report.status();
  RETURN_IF_ERROR(report.status()
                      .Prepend(Msg("restore documents"))
                      .WithHint(Msg("run the same command again: it continues where it stopped")));
  report->missing.insert(report->missing.end(), found.unreadable.begin(), found.unreadable.end());
  // In a folder that is in use, later work is lost only in the files that were really overwritten.
  if (inspection.occupant == common::Occupant::kInUse && !inspection.nested) {
    std::erase_if(report->written, [&](const auto* one) { return !occupied.contains(one->index); });
    restore::CountOnlyReplaced(request, {}, report->written, &plan);
  }
  restore::SettleFileLosses(restore::FindFittingFiles(plan.files, options.dir),
                            restore::NamesSingleFiles(options.paths, options.dir, found), &plan);
  // The running agent's own folder is whole again, so it needs its marker file, and after last-good
  // the newest canary: with an older one, the agent would refuse it as an old copy.
  const bool is_back = is_own && rules.whole && report->IsComplete();
  if (is_back) MarkUploadsAgain(context->handle, options.dir);
  if (is_back && context->restore_target.IsLastGood())
    RETURN_IF_ERROR(RestoreNewestCanary(&log, &fetcher, options.dir, rules));
  // The folder had none of the files, so it now lacks those that are newer than the recovery point.
  const bool lacks_later =
      is_back && occupied.empty() && report->skipped == 0 && plan.files.newer > 0;
  const std::string next = lacks_later ? NextIsLaterFiles(*context, options.dir)
                                       : AfterDocuments(*context, *report, is_own);
  const std::vector<files::DocumentTrouble> inexact = WarnOfInexact(found.documents);
  if (report->files == 0 && found.erased.empty()) NoteDeletions(*context, packages);
  NoteOwnerOfRestored(owner, *report);
  DocumentsRestore done{std::move(plan), *std::move(report),     inexact,
                        owner,           SecondsSince(start_ns), next};
  done.reported = ReportLosses(done.plan, FolderTarget(*context, options.dir, rules));
  return done;
}

}  // namespace

void AddRestoreDocumentsCommand(CommandLine* line) {
  const auto o = std::make_shared<RestoreDocumentsOptions>();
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
}

}  // namespace kembar::ctl
