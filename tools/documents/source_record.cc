// SPDX-License-Identifier: Apache-2.0
// source_record.cc — see source.h: records stable files, records deletions, and writes the canary.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "node/service/clock.h"
#include "replicator/schema/percent.h"
#include "tools/documents/content.h"
#include "tools/documents/source.h"

namespace kembar::documents {
namespace {

constexpr int64_t kLateNs = 30'000 * kMsNs;
constexpr char kCanaryTemporary[] = ".kembar-canary.tmp";
constexpr uint64_t kLargeBytes = uint64_t{8} << 20;

}  // namespace

// Decides whether a file that may have changed is ready to be recorded.
Candidates::Verdict DocumentsSource::Judge(const Tree& tree, const std::string& path,
                                           Settling* settling) {
  using Verdict = Candidates::Verdict;
  const int64_t now = MonoNs();
  const Result<FileFacts> facts = tree.Stat(path);
  if (!facts.ok()) {
    // The file was deleted or is no longer a regular file. After kIo we do not know; a later
    // reconciliation checks it again.
    const bool gone = facts.status().code() != Code::kIo;
    if (!gone) {
      unreadable_.insert(path);
    } else if (recorder_->known().contains(path)) {
      vanished_.try_emplace(path, now);
    } else {
      differing_.erase(path);
    }
    return Verdict::kDrop;
  }
  if (!Differs(path, *facts)) return Verdict::kDrop;
  // Never record the canary of a wrong directory, which would then look like the right one.
  if (other_root_ && path == kCanaryFile) return Verdict::kDrop;
  if (!settling->IsStable(*facts, now, WallNs())) return Verdict::kWait;
  const Result<Fd> fd = tree.OpenFile(path);
  const bool busy = fd.ok() && IsOpenForWriting(fd->get()) && !settling->IsLongStable(now);
  if (busy) return Verdict::kWait;
  return facts->size >= kLargeBytes ? Verdict::kLarge : Verdict::kSmall;
}

// Records one batch of ready files. The next turn records the next batch, so that events, the
// canary and deletions do not wait behind a long backlog.
Status DocumentsSource::RecordReady(const Tree& tree) {
  constexpr size_t kOffered = 1'024;  // more than fit into one batch
  candidates_.Judge(
      [&](const std::string& path, Settling* settling) { return Judge(tree, path, settling); });
  const std::vector<std::string> paths = candidates_.Next(kOffered);
  if (paths.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const Recorder::Outcomes outcomes, recorder_->Record(tree, paths));
  for (const auto& [path, status] : outcomes) {
    switch (status.code()) {
      case Code::kOk:
        candidates_.Erase(path);
        vanished_.erase(path);
        facts_.audit_repaired += differing_.erase(path);
        ++facts_.recorded;
        if (path == kCanaryFile) facts_.canary_us = recorder_->known().at(path).mtime_ns / 1'000;
        break;
      case Code::kUnavailable: candidates_.PutBack(path); break;
      case Code::kNotFound: candidates_.Touch(path); break;  // the next turn finds it deleted
      default:
        candidates_.Erase(path);
        NoteUnreadable(path, status.message());
        break;
    }
  }
  Publish("watching", Status::Ok());
  return Status::Ok();
}

// Why this may be the wrong directory; empty: it is the right one.
std::string DocumentsSource::WhyOtherTree(const Tree& tree) const {
  if (other_root_) {
    return options_.dir +
           " is not the directory that was there when the agent started: is it mounted?";
  }
  if (recorder_->known().contains(kCanaryFile) && !tree.Stat(kCanaryFile).ok()) {
    return "the canary file is gone: is another directory mounted at " + options_.dir + "?";
  }
  for (const std::string& mount : unmounted_) {
    const bool lost = std::any_of(vanished_.begin(), vanished_.end(), [&mount](const auto& entry) {
      return IsBelow(entry.first, mount);
    });
    if (lost) return "the file system at " + EncodePath(mount) + " is not mounted";
  }
  return {};
}

// Why these deletions need an operator's confirmation; empty: they do not. `lost` counts the files
// that are gone by now, without those that were only moved.
std::string DocumentsSource::WhyTooMany(size_t deletions, uint64_t lost) const {
  const size_t known = recorder_->known().size();
  if (known > 1 && deletions >= known) {
    return "everything in " + options_.dir + " is gone: is it mounted?";
  }
  if (options_.mass_delete.IsExceeded(lost, known)) {
    return "more than " + std::to_string(options_.mass_delete.percent) +
           " % of all files vanished at once";
  }
  return {};
}

void DocumentsSource::PublishHeld(const std::string& why, uint64_t held) {
  std::string text;
  if (!why.empty()) {
    text = why + "; " + std::to_string(held) + " deletions are held; to confirm them: touch " +
           options_.dir + "/" + kConfirmFile;
  }
  NoteChange(&facts_.held, text, "deletions are recorded again");
  facts_.held_deletions = held;
}

Status DocumentsSource::DeleteVanished(const Tree& tree) {
  const std::vector<std::string> paths = SurelyVanished(tree);
  if (vanished_.empty()) {
    too_many_.clear();
    PublishHeld(other_root_ ? WhyOtherTree(tree) : "", 0);
    return Status::Ok();
  }
  // Record renamed files under their new names first, so that the guard can count them as new. But
  // do not wait for ever: some files never settle.
  const bool late = std::any_of(paths.begin(), paths.end(), [this](const std::string& path) {
    return MonoNs() - vanished_.at(path) >= std::max(10 * options_.settle_ms * kMsNs, kLateNs);
  });
  if (paths.empty() || (!candidates_.empty() && !late)) return Status::Ok();
  return DeleteOrHold(tree, paths);
}

// The files that are missing for long enough. Removes files from vanished_ that came back, or that
// a symbolic link has replaced: those may have moved to another disk.
std::vector<std::string> DocumentsSource::SurelyVanished(const Tree& tree) {
  const int64_t now = MonoNs();
  std::vector<std::string> paths;
  for (auto at = vanished_.begin(); at != vanished_.end();) {
    const Result<FileFacts> facts = tree.Stat(at->first);
    const std::string link = facts.ok() ? "" : tree.LinkOnTheWayTo(at->first);
    if (!link.empty()) {
      NoteLink(link);
      at = vanished_.erase(at);
      continue;
    }
    const bool gone = !facts.ok() && facts.status().code() != Code::kIo;
    if (gone && now - at->second >= options_.settle_ms * kMsNs) paths.push_back(at->first);
    if (facts.ok()) candidates_.Add(at->first);
    // A file that cannot be read may still exist. It stays in vanished_.
    at = facts.ok() ? vanished_.erase(at) : std::next(at);
  }
  return paths;
}

// If too many files vanished, the deletions are held back until an operator confirms them. In a
// wrong directory, they are held back only until the right one returns.
Status DocumentsSource::DeleteOrHold(const Tree& tree, const std::vector<std::string>& paths) {
  std::string why = confirmed_ ? "" : WhyOtherTree(tree);
  uint64_t lost = lost_lately_ + paths.size();
  if (why.empty() && !confirmed_) {
    const bool many = too_many_.empty() && lost >= options_.mass_delete.min;
    if (many) lost -= CountMoved(recorder_->known(), paths);
    why = too_many_.empty() ? WhyTooMany(paths.size(), lost) : too_many_;
    // Decide finally only when no file is left that may be a vanished file under a new name.
    if (candidates_.empty()) too_many_ = why;
  }
  if (!why.empty()) {
    PublishHeld(why, paths.size());
    return Status::Ok();
  }
  RETURN_IF_ERROR(recorder_->Delete(paths));
  lost_lately_ = lost;
  for (const std::string& path : paths) {
    vanished_.erase(path);
    differing_.erase(path);
  }
  PublishHeld("", 0);
  if (confirmed_) {
    too_many_.clear();
    unmounted_.clear();
    lost_lately_ = 0;
    SpendConfirmation(tree);
  }
  facts_.deleted += paths.size();
  return Status::Ok();
}

// Writes a small file. Its age in the mirror's log shows how far behind the capture is.
Status DocumentsSource::WriteCanary(const Tree& tree) {
  // A wrong directory, such as an empty mount point, must not get a canary.
  if (other_root_)
    return Status(Code::kPrecondition, "not written, because this is not the known directory");
  if (recorder_->known().contains(kCanaryFile) && !tree.Stat(kCanaryFile).ok() && !confirmed_) {
    return Status(Code::kPrecondition, "not written, because the last one was deleted");
  }
  ASSIGN_OR_RETURN(const Fd root, tree.OpenDirectory(""));
  unlinkat(root.get(), kCanaryTemporary, 0);
  const Fd fd(openat(root.get(), kCanaryTemporary,
                     O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644));
  const std::string text =
      options_.Source() + " " + std::to_string(WallNs() / 1'000'000'000) + "\n";
  const bool written =
      fd.ok() && write(fd.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
      renameat(root.get(), kCanaryTemporary, root.get(), kCanaryFile) == 0;
  if (!written) return Status(Code::kIo, std::string("write: ") + std::strerror(errno));
  candidates_.Touch(kCanaryFile);
  return Status::Ok();
}

}  // namespace kembar::documents
