// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/deleter.h"

#include <algorithm>

#include "node/service/clock.h"
#include "replicator/base/escape.h"
#include "replicator/schema/percent.h"
#include "tools/agent/documents/likely_copies.h"

namespace kembar::documents {
namespace {

// After this time, deletions are judged although files still wait.
constexpr int64_t kLateNs = 30 * kSecondNs;
constexpr size_t kOfferedFiles = 1'024;  // so many ready files are checked for moves
constexpr int64_t kRestsPerExcludedCheck = 100;

}  // namespace

void Deleter::NoteScan(const std::string& directory, const files::TreeScan& scan) {
  for (const std::string& path : files::Vanished(known_, directory, scan)) {
    if (parts_.skips(path)) {
      excluded_.insert(path);
    } else {
      vanished_.try_emplace(path, MonoNs());
    }
  }
}

void Deleter::CheckExcluded(const files::Tree& tree, files::TreeScan* scan) {
  const int64_t began_ns = MonoNs();
  if (scan == nullptr && began_ns < check_at_ns_) return;
  std::erase_if(excluded_, [this](const std::string& path) { return !known_.contains(path); });
  for (const std::string& path : excluded_) {
    const Result<files::FileFacts> there = tree.Stat(path);
    if (there.ok() && scan != nullptr) scan->files.emplace(path, *there);
    if (!there.ok() && there.status().code() != Code::kIo && tree.LinkOnTheWayTo(path).empty())
      vanished_.try_emplace(path, began_ns);
  }
  check_at_ns_ = MonoNs() + kRestsPerExcludedCheck * (MonoNs() - began_ns);
}

std::set<std::string> Deleter::MountsOfExcluded(std::set<std::string> mounts) const {
  std::erase_if(mounts, [this](const std::string& mount) {
    const auto first = excluded_.lower_bound(mount + "/");
    return first == excluded_.end() || !files::IsBelow(*first, mount);
  });
  return mounts;
}

Result<std::vector<std::string>> Deleter::Continue(const files::Tree& tree, const Turn& turn) {
  using Paths = std::vector<std::string>;
  Paths paths = SurelyVanished(tree);
  const bool all_are_sure = paths.size() == vanished_.size();
  SpareCopied(turn.confirmed, &paths);
  if (vanished_.empty()) {
    ReportHeld(std::nullopt, 0);
    return Paths();
  }
  // Record renamed files under their new names first, so that they do not count as lost. But do
  // not wait for ever: some files never settle.
  const bool late = std::ranges::any_of(paths, [this](const std::string& path) {
    return MonoNs() - vanished_.at(path) >=
           std::max(10 * parts_.options.settle_ms * kMsNs, kLateNs);
  });
  if (paths.empty() || (!IsSettled() && !late)) return Paths();
  if (gate_.LooksMoved(tree, parts_.candidates.Next(kOfferedFiles))) return Paths();
  std::optional<Msg> held;
  if (!turn.confirmed) {
    held = gate_.Hold(tree, paths, turn.other_root);
    // The log keeps a file for as long as its only copy may still be on its way. The change
    // of its row should come first too, or else its package would seem to be incomplete.
    const int64_t until_ns = late ? turn.deletable_ns : std::min(turn.deletable_ns, turn.rows_ns);
    const auto waits = [&](const auto& path) { return vanished_.at(path) > until_ns; };
    if (held) {
      // What a takeover has left out may be the only reason, so the next turn judges the others.
      ASSIGN_OR_RETURN(Paths left_out, gate_.LeftOutAmong(paths));
      if (left_out.empty()) ReportHeld(held, paths.size());
      paths = std::move(left_out);
    } else if (!late && !all_are_sure && vanished_.size() >= parts_.options.incidents.min) {
      return Paths();  // somebody may be deleting the whole folder, and then all its files are held
    }
    std::erase_if(paths, waits);
  }
  if (paths.empty()) return paths;
  for (const std::string& path : paths) parts_.disk.Note(path);
  parts_.disk.SyncNoted(tree);
  RETURN_IF_ERROR(held ? gate_.DeleteLeftOut(paths) : gate_.Delete(paths, turn.confirmed));
  for (const std::string& path : paths) vanished_.erase(path);
  if (!held) ReportHeld(std::nullopt, 0);
  return paths;
}

// Returns the files that have been missing for long enough. Removes files from vanished_ that
// came back, or that a symbolic link has replaced: those may have moved to another disk.
std::vector<std::string> Deleter::SurelyVanished(const files::Tree& tree) {
  const int64_t since_ns = MonoNs() - parts_.options.settle_ms * kMsNs;
  std::vector<std::string> paths;
  std::erase_if(vanished_, [&](const auto& entry) {
    const std::string& path = entry.first;
    if (!known_.contains(path)) return true;  // a turn that failed has recorded its deletion
    if (known_.at(path).pending) return true;
    const Status there = tree.Stat(path).status();
    const std::string link = there.ok() ? "" : tree.LinkOnTheWayTo(path);
    if (there.ok() && !parts_.skips(path)) parts_.candidates.Add(path);
    if (!link.empty() && !parts_.skips(path)) parts_.on_link(link);
    if (there.ok() || !link.empty()) return true;
    // A file that cannot be read may still exist.
    if (there.code() != Code::kIo && entry.second <= since_ns) paths.push_back(path);
    return false;
  });
  return paths;
}

// A deletion does not wait for a file without space, unless that may be its copy. A person says
// that a file was not converted by confirming its deletion, or by excluding it.
void Deleter::SpareCopied(bool confirmed, std::vector<std::string>* paths) {
  const std::map<std::string, uint64_t> before = std::exchange(converted_, {});
  if (paths->empty() || (before.empty() && !parts_.candidates.HasRefused())) return;
  const LikelyCopies copies(parts_.candidates.Waiting(), parts_.options.settle_ms * kMsNs);
  std::erase_if(*paths, [&](const std::string& path) {
    const files::KnownVersion& file = known_.at(path);
    const auto last = before.find(path);
    const std::optional<uint64_t> copy =
        copies.FindConverted(path, file.size, vanished_.at(path),
                             last == before.end() ? std::nullopt : std::optional(last->second));
    if (copy && !confirmed && !parts_.skips(path) && !files::IsOwnFile(path))
      converted_[path] = *copy;
    return converted_.contains(path) || copies.HasMoved(file);
  });
  if (!before.empty() || converted_.empty()) return;
  parts_.on_note(
      false,
      EncodePath(converted_.begin()->first) +
          " stays in the log, because a file without room may be its copy; if it is none: touch " +
          ShellWord(parts_.options.dir + "/" + files::kConfirmFile));
}

void Deleter::ReportHeld(const std::optional<Msg>& why, uint64_t held) const {
  if (!why) return parts_.on_held("", 0);
  const Msg text = Msg(
      "{}; {} {deletion is|deletions are} held; only if {that file was|those files were} "
      "deleted on purpose: {}",
      {why->English(), held, "touch " + ShellWord(parts_.options.dir + "/" + files::kConfirmFile)});
  parts_.on_held(text.English(), held);
}

}  // namespace kembar::documents
