// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/fill.h"

#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <span>
#include <unordered_set>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "replicator/text/file_names.h"
#include "tools/common/files/trace.h"
#include "tools/common/target/handover.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

using files::PlacedDocument;

constexpr char kFillService[] = "kembar-fill";
constexpr size_t kFilesOfFillBatch = 512;
constexpr uint64_t kBytesOfFillBatch = uint64_t{256} << 20;
// The node fetches in nearly the same order, so a pass ends after so many batches in vain. Now and
// then one goes through, in case that the first files never come.
constexpr int kBatchesInVainMax = 4, kWholePassEvery = 30;

void PauseFill() {
  constexpr client::Millis kPause{1'000};
  client::Backoff(kPause, kPause).Wait(client::Deadline::Never());
}

Status NoFolderOfFill(const std::string& dir) {
  return {Code::kPrecondition, Msg("{} is not the folder of the open fill any more", {dir}),
          Msg("kembarctl status")};
}

class Filler {
 public:
  // `handle` reads at the site of the fill. The caller holds the lock.
  Filler(client::LogHandle handle, std::string dir, FolderFill* folder)
      : handle_(std::move(handle)), dir_(std::move(dir)), folder_(folder) {}

  // `gives_up`: it does not wait, but asks whether the rest is lost.
  Status Run(bool gives_up) {
    RETURN_IF_ERROR(ListPending());
    for (int pass = 1; !left_.empty(); ++pass) {
      RETURN_IF_ERROR(Pass(gives_up || pass % kWholePassEvery == 0));
      if (left_.empty() || gives_up) break;
      PauseFill();
    }
    handle_.audience()->Update(Msg());
    if (!left_.empty()) RETURN_IF_ERROR(ConfirmLoss());
    FileFill ended = fill();
    ended.ended = true;
    RETURN_IF_ERROR(CheckStillOpen());
    return common::PutFill(handle_, folder_->source, ended);
  }

 private:
  const FileFill& fill() const { return folder_->pending.fill(); }

  Status ListPending() {
    ASSIGN_OR_RETURN(log_, history::OpenLog(handle_));
    ASSIGN_OR_RETURN(left_, files::ListDocuments(log_.get(), {}, {.source = folder_->source}));
    std::erase_if(left_, [this](const PlacedDocument& one) { return !folder_->pending.Has(one); });
    std::ranges::stable_sort(left_, std::greater{},
                             [](const PlacedDocument& one) { return one.document.mtime_ns; });
    restore::FilesCopy copy{.usual_owner = fill().usual_owner};
    ASSIGN_OR_RETURN(copy.places, files::ListPlaces(log_.get(), history::AtIndex(fill().restored)));
    // The name comes from the log, so it must not stand for root.
    const Result<files::Owner> owner = files::ParseOwner(fill().owner);
    TakeoverSetting chosen;
    if (owner.ok() && owner->user != 0) chosen.owner = *owner;
    arrangement_ = ArrangementHere(chosen, copy, dir_);
    return {};
  }

  // The folder may have been unmounted, or another takeover may have come.
  Status CheckStillOpen() const {
    ASSIGN_OR_RETURN(const WriterItems items, common::ReadWriterItems(log_.get(), folder_->source));
    ASSIGN_OR_RETURN(const files::Tree now, files::Tree::Open(dir_));
    if (items.OpenFill() != nullptr && items.fill->mark == fill().mark &&
        now.id() == folder_->tree.id() && files::ReadTakeoverMark(now) == fill().mark)
      return {};
    return NoFolderOfFill(dir_);
  }

  Status Pass(bool is_whole) {
    std::vector<PlacedDocument> all = std::exchange(left_, {});
    std::span<PlacedDocument> rest(all);
    for (int in_vain = 0; !rest.empty() && (is_whole || in_vain < kBatchesInVainMax);) {
      ASSIGN_OR_RETURN(const uint64_t space, files::SpaceForFill(folder_->tree));
      const uint64_t count = left_.size() + rest.size();
      handle_.audience()->Update(
          space == 0 ? Msg("The disk is nearly full, so {} old {file waits|files wait}.",
                           {CountMsg(count)})
                     : Msg("Still to come: {} old {file|files}", {CountMsg(count)}));
      if (space == 0) break;
      RETURN_IF_ERROR(Deliver(TakeBatch(&rest, std::min(space, kBytesOfFillBatch))));
      in_vain = left_.size() + rest.size() == count ? in_vain + 1 : 0;
    }
    left_.append_range(rest | std::views::as_rvalue);
    return {};
  }

  // It has at least one file.
  static std::span<PlacedDocument> TakeBatch(std::span<PlacedDocument>* rest, uint64_t bytes_max) {
    size_t count = 1;
    for (uint64_t bytes = rest->front().document.size;
         count < std::min(kFilesOfFillBatch, rest->size()); ++count) {
      bytes += (*rest)[count].document.size;
      if (bytes > bytes_max) break;
    }
    return std::exchange(*rest, rest->subspan(count)).first(count);
  }

  // Those that have not come go back into `left_`. It reads only at its own node, which fetches
  // them anyway.
  Status Deliver(std::span<PlacedDocument> batch) {
    RETURN_IF_ERROR(CheckStillOpen());
    std::vector<PlacedDocument> wanted;
    for (PlacedDocument& one : batch) {
      const std::string item = DocumentItem(EncodePath(one.document.path));
      ASSIGN_OR_RETURN(const auto newest, log_->Get(one.package, item, {}));
      if (newest && newest->index == one.index) wanted.push_back(std::move(one));
    }
    ASSIGN_OR_RETURN(const auto node, handle_.Reader());
    client::Fetcher fetcher(handle_.log(), {node});
    ASSIGN_OR_RETURN(
        const restore::RestoreReport report,
        restore::RestoreDocuments(&fetcher, wanted, dir_,
                                  {.arrangement = &arrangement_, .spares_staged = true},
                                  [](uint64_t, uint64_t) {}));
    const std::unordered_set<const PlacedDocument*> written(std::from_range, report.written);
    for (PlacedDocument& one : wanted) {
      // A person may have restored it. A file of SPSE gets no note, so that the end can name it.
      const Result<files::FileFacts> there = folder_->tree.Stat(one.document.path);
      if (written.contains(&one) || (there.ok() && restore::LooksRestored(*there, one.document))) {
        folder_->pending.NoteDelivered(one.document);
      } else if (!there.ok()) {
        left_.push_back(std::move(one));
      }
    }
    return folder_->pending.Save(folder_->tree);
  }

  Status ConfirmLoss() const {
    std::set<std::string> paths;
    for (const PlacedDocument& one : left_)
      paths.insert(ShownPath(common::JsonPath(one.document.path)));
    handle_.audience()->Note(
        Msg("These {} old {file has|files have} not come, and will be recorded as deleted: {}",
            {CountMsg(paths.size()), restore::AbbreviatedList(paths)}));
    return handle_.audience()->Confirm(Msg("Type {} to continue:", {fill().site}), fill().site,
                                       Msg("not confirmed; the fill stays open"));
  }

  const client::LogHandle handle_;
  const std::string dir_;
  FolderFill* const folder_;
  std::unique_ptr<history::LogReader> log_;
  files::OwnershipPlan arrangement_;
  std::vector<PlacedDocument> left_;  // the newest first
};

// An old row may lead to a path at which SPSE has put a file of its own.
Result<Msg> EndOfFillText(const client::LogHandle& handle, const FolderFill& folder) {
  const files::PendingFiles undelivered(folder.pending.fill(), folder.tree);
  std::set<std::string> taken;
  const auto note = [&](const PlacedDocument& one) {
    if (!undelivered.Has(one)) return;
    const Result<files::FileFacts> there = folder.tree.Stat(one.document.path);
    if (there.ok() && !restore::LooksRestored(*there, one.document))
      taken.insert(ShownPath(common::JsonPath(one.document.path)));
  };
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  RETURN_IF_ERROR(files::ForEachDocument(log.get(), history::AtIndex(undelivered.fill().restored),
                                         {.source = folder.source}, note, nullptr));
  const Msg text = Msg("The fill has ended. No old files are to come.") + "\n";
  if (taken.empty()) return text;
  return text +
         Msg("SPSE has written other files under these old names, and those stay: {}",
             {restore::AbbreviatedList(taken)}) +
         "\n";
}

// While another process has the lock, this one waits for the end, or for its turn.
Result<Msg> FillFolder(const client::LogHandle& given, const std::string& dir,
                       const FolderFill& begun, bool gives_up) {
  ::umask(022);  // the agent must be able to read the notes
  const client::LogHandle handle = given.At(begun.pending.fill().site);
  ASSIGN_OR_RETURN(const Fd lock, begun.tree.OpenFile(files::kTakeoverMark));
  while (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return SystemError(Msg("lock {}", {dir}));
    if (gives_up) {
      return Status(Code::kUnavailable, Msg("the fill is still running"),
                    Msg::Plain("systemctl stop kembar-fill"));
    }
    PauseFill();
  }
  RETURN_IF_ERROR(handle.cluster()->Refresh());
  ASSIGN_OR_RETURN(std::optional<FolderFill> folder, FindFill(handle, dir));
  if (folder) RETURN_IF_ERROR(Filler(handle, dir, &*folder).Run(gives_up));
  return EndOfFillText(handle, begun);
}

}  // namespace

Result<std::optional<FolderFill>> FindFill(const client::LogHandle& handle,
                                           const std::string& dir) {
  Result<files::Tree> tree = files::Tree::Open(dir);
  if (!tree.ok() || files::ReadTakeoverMark(*tree).empty()) return std::optional<FolderFill>();
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle));
  for (const auto& [source, items] : writers) {
    if (auto pending = files::PendingFiles::OfFolder(items, *tree))
      return std::optional(FolderFill{source, *std::move(tree), *std::move(pending)});
  }
  return std::optional<FolderFill>();
}

// The log may have files that the plan has left out, as after ransomware. They get a note too, so
// that the fill does not bring them.
Status BeginFill(const TakeoverSetting& setting, const restore::RestorePlan& plan,
                 const std::string& dir, const std::string& mark) {
  const restore::FilesCopy& copy = plan.files;
  if (copy.later.empty()) return {};
  const std::string& source = copy.sources.front();
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(setting.handle));
  ASSIGN_OR_RETURN(const WriterItems items, common::ReadWriterItems(log.get(), source));
  if (items.fill && items.fill->mark == mark) return {};  // an interrupted run has begun it
  const FileFill fill{.mark = mark,
                      .site = setting.options.to,
                      .restored = plan.index,
                      .files = copy.later.size(),
                      .owner = setting.owner ? setting.owner->Text() : "",
                      .usual_owner = copy.usual_owner};
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(dir));
  files::PendingFiles pending(fill, tree);
  std::unordered_set<uint64_t> later(std::from_range,
                                     copy.later | std::views::transform(&PlacedDocument::index));
  const auto note = [&](const PlacedDocument& one) {
    if (later.erase(one.index) == 0) pending.NoteDelivered(one.document);
  };
  RETURN_IF_ERROR(files::ForEachDocument(log.get(), {}, {.source = source}, note, nullptr));
  // The old site has changed such a file meanwhile, so it cannot wait. The next run restores it.
  if (!later.empty())
    return {Code::kUnavailable, Msg("the log has changed since the plan was made")};
  RETURN_IF_ERROR(pending.Save(tree));
  return common::PutFill(setting.handle, source, fill);
}

Status StopFill(const TakeoverSetting& setting, const std::string& dir) {
  if (!setting.starts_agent) return {};
  ASSIGN_OR_RETURN(const auto folder, FindFill(setting.handle, dir));
  return folder ? RunToEnd({"systemctl", "stop", kFillService}) : Status();
}

Result<TakeoverResult> EndWithFill(const TakeoverSetting& setting, TakeoverResult result) {
  const client::LogHandle& handle = setting.handle;
  const std::string dir = ReadLocalAgent(setting.options.config_dir, handle.log()).dir;
  ASSIGN_OR_RETURN(const auto folder, FindFill(handle, dir));
  result.json["old_files_follow"] = folder && setting.WaitsForOpen();
  if (!folder) return result;
  if (setting.starts_agent) {
    RETURN_IF_ERROR(RunToEnd({"systemctl", "enable", "--now", kFillService})
                        .WithHint(Msg("type the same command again: it continues")));
  }
  result.text += "\n" +
                 Msg("SPSE may start now, although old files are still to come. Until they are "
                     "all back, run no clean-up job of SPSE, and no chown -R on its uploads.") +
                 "\n";
  if (setting.WaitsForOpen()) {
    if (!setting.starts_agent)
      result.text += Msg("To bring them, type the command again without --wait-for.") + "\n";
    return result;
  }
  handle.audience()->Note(std::exchange(result.text, {}));
  handle.audience()->Note(Msg("This command waits for them. If it is interrupted, type it again."));
  ASSIGN_OR_RETURN(result.text, FillFolder(handle, dir, *folder, /*gives_up=*/false));
  return result;
}

Result<TakeoverResult> RunFill(const client::LogHandle& given,
                               const common::TakeoverOptions& options) {
  ASSIGN_OR_RETURN(const common::AgentConfig agent,
                   common::LoadConfig(options.config_dir + "/agent.toml"));
  const client::LogHandle handle = given.options().log.empty() ? given.OfLog(agent.log) : given;
  RETURN_IF_ERROR(handle.Open());
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle));
  const auto writer = writers.find(agent.documents ? agent.documents->options.Source() : "");
  const FileFill* const fill = writer == writers.end() ? nullptr : writer->second.OpenFill();
  Msg text = Msg("No old files are to come.") + "\n";
  if (fill != nullptr && (options.here.empty() || client::IsSame(options.here, fill->site))) {
    const std::string& dir = agent.documents->options.dir;
    // At boot the folder may not be mounted yet. After an error, the service tries again.
    ASSIGN_OR_RETURN(const auto folder, FindFill(handle, dir));
    if (!folder) return NoFolderOfFill(dir);
    ASSIGN_OR_RETURN(text, FillFolder(handle, dir, *folder, options.accept_loss));
  }
  return TakeoverResult{{{"old_files_follow", false}}, text};
}

}  // namespace kembar::office
