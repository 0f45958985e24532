// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/deleter.h"

#include <algorithm>

#include "node/service/clock.h"

namespace kembar::documents {
namespace {

// After this time, deletions are judged although files still wait.
constexpr int64_t kLateNs = 30 * kSecondNs;
constexpr size_t kOfferedFiles = 1'024;  // so many ready files are looked at for moves
constexpr int64_t kRestsPerLookAtExcluded = 100;

}  // namespace

void Deleter::NoteScan(const std::string& directory, const TreeScan& scan) {
  for (const std::string& path : Vanished(known_, directory, scan)) {
    if (parts_.skips(path)) {
      excluded_.insert(path);
    } else {
      vanished_.try_emplace(path, MonoNs());
    }
  }
}

void Deleter::LookAtExcluded(const Tree& tree, TreeScan* scan) {
  const int64_t began_ns = MonoNs();
  if (scan == nullptr && began_ns < look_at_ns_) return;
  std::erase_if(excluded_, [this](const std::string& path) { return !known_.contains(path); });
  for (const std::string& path : excluded_) {
    const Result<FileFacts> there = tree.Stat(path);
    if (there.ok() && scan != nullptr) scan->files.emplace(path, *there);
    if (!there.ok() && there.status().code() != Code::kIo && tree.LinkOnTheWayTo(path).empty())
      vanished_.try_emplace(path, began_ns);
  }
  look_at_ns_ = MonoNs() + kRestsPerLookAtExcluded * (MonoNs() - began_ns);
}

std::set<std::string> Deleter::MountsOfExcluded(std::set<std::string> mounts) const {
  std::erase_if(mounts, [this](const std::string& mount) {
    const auto first = excluded_.lower_bound(mount + "/");
    return first == excluded_.end() || !IsBelow(*first, mount);
  });
  return mounts;
}

Result<std::vector<std::string>> Deleter::Continue(const Tree& tree, const Turn& turn) {
  using Paths = std::vector<std::string>;
  Paths paths = SurelyVanished(tree);
  if (vanished_.empty()) {
    parts_.on_held(turn.other_root ? gate_.WhyOtherTree(tree, true) : "", 0);
    RETURN_IF_ERROR(gate_.NoteNoneMissing(parts_.candidates, turn.rereading));
    return Paths();
  }
  SpareMoved(&paths);
  // Record renamed files under their new names first, so that they do not count as lost. But do
  // not wait for ever: some files never settle.
  const bool late = std::ranges::any_of(paths, [this](const std::string& path) {
    return MonoNs() - vanished_.at(path) >=
           std::max(10 * parts_.options.settle_ms * kMsNs, kLateNs);
  });
  if (paths.empty() || (!IsSettled() && !late) || !gate_.IsReady()) return Paths();
  if (gate_.LooksMoved(tree, parts_.candidates.Next(kOfferedFiles))) return Paths();
  if (!turn.confirmed) {
    if (Holds(tree, paths, turn.other_root)) return Paths();
    // The log keeps a file for as long as its only copy may still be on its way.
    std::erase_if(paths, [&](const auto& path) { return vanished_.at(path) > turn.deletable_ns; });
  }
  if (paths.empty()) return paths;
  RETURN_IF_ERROR(gate_.Delete(paths, turn.confirmed));
  for (const std::string& path : paths) vanished_.erase(path);
  parts_.on_held("", 0);
  return paths;
}

// Returns the files that have been missing for long enough. Removes files from vanished_ that
// came back, or that a symbolic link has replaced: those may have moved to another disk.
std::vector<std::string> Deleter::SurelyVanished(const Tree& tree) {
  const int64_t since_ns = MonoNs() - parts_.options.settle_ms * kMsNs;
  std::vector<std::string> paths;
  std::erase_if(vanished_, [&](const auto& entry) {
    const std::string& path = entry.first;
    if (!known_.contains(path)) return true;  // a turn that failed has recorded its deletion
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

// A deletion does not wait for a file without room, unless that looks like the deleted one.
void Deleter::SpareMoved(std::vector<std::string>* paths) const {
  std::set<uint64_t> sizes, inodes;
  for (const FileFacts& file : parts_.candidates.Refused()) {
    sizes.insert(file.size);
    inodes.insert(file.inode);
  }
  std::erase_if(*paths, [&](const std::string& path) {
    const Known& file = known_.at(path);
    return sizes.contains(file.size) || (file.inode != 0 && inodes.contains(file.inode));
  });
}

// If too many files vanished, the deletions are held back until an operator confirms them. In a
// wrong directory, they are held back only until the right one returns.
bool Deleter::Holds(const Tree& tree, const std::vector<std::string>& paths, bool other_root) {
  std::string why = gate_.WhyOtherTree(tree, other_root);
  // A missing canary alone may have been cleaned away.
  bool hidden =
      !why.empty() && (other_root || gate_.lacks_mount() || 2 * paths.size() > known_.size());
  if (why.empty()) {
    why = gate_.WhyCovered(paths);
    hidden = !why.empty();
    if (!hidden) why = gate_.WhyTooMany(paths, parts_.candidates.empty());
  }
  if (why.empty()) return false;
  parts_.on_held(why, paths.size());
  gate_.Hold(paths, hidden);
  return true;
}

}  // namespace kembar::documents
