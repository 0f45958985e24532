// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/deletion_gate.h"

#include <algorithm>
#include <utility>

#include "node/service/clock.h"
#include "replicator/base/check.h"
#include "replicator/base/escape.h"
#include "replicator/base/msg.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/percent.h"
#include "tools/common/files/canary.h"

namespace kembar::documents {

// A missing file is "covered" if the root has become another directory, or a new mount lies above
// it. It probably still exists underneath. If deletions were held when the agent stopped, the disk
// may have come since.
Status DeletionGate::NoteScan(const files::Tree& tree, const files::TreeScan& scan) {
  const std::optional<files::Tree::Id> before = std::exchange(root_, tree.id());
  if (!before) began_bare_ = LacksAllFiles();
  const bool exchanged = before ? before != root_ : recorder_.missing() == MissingState::kHeld;
  for (const auto& entry : missing_) {
    const std::string& path = entry.first;
    const auto covers = [&](const std::string& mount) {
      return files::IsBelow(path, mount) &&
             (!recorder_.mounts().contains(mount) || unmounted_.contains(mount));
    };
    if (exchanged || std::ranges::any_of(scan.mounts, covers)) covered_.insert(path);
  }
  return NoteMounts(scan);
}

// Finds directories that are no longer mounted: all their files seem to be deleted. The log
// remembers what was mounted, because a disk can be missing after a restart. A directory that has
// all its files without a mount needs none any more, for example at the other site.
Status DeletionGate::NoteMounts(const files::TreeScan& scan) {
  unmounted_ = files::Unmounted(recorder_.mounts(), recorder_.known(), scan);
  std::set<std::string> mounts = scan.mounts;
  mounts.insert(unmounted_.begin(), unmounted_.end());
  return mounts == recorder_.mounts() ? Status() : recorder_.RecordMounts(std::move(mounts));
}

bool DeletionGate::LacksFileBelow(const std::string& mount) const {
  return std::ranges::any_of(missing_, [&](const auto& entry) {
    return files::IsBelow(entry.first, mount) && recorder_.known().contains(entry.first);
  });
}

// Files that a takeover has yet to restore do not count. A single file may simply be deleted.
bool DeletionGate::LacksAllFiles() const {
  const size_t known = recorder_.known().size();
  const size_t present = known - std::min(known, recorder_.fill().value_or(FillProgress()).files);
  return present > 1 && missing_.size() >= present;
}

Status DeletionGate::NoteMissing() {
  constexpr int64_t kFullSitePauseNs = 60 * kSecondNs;
  const auto is_back = [this](const std::string& path) { return !missing_.contains(path); };
  std::erase_if(covered_, is_back);
  std::erase_if(awaited_, is_back);
  MissingState state = MissingState::kFew;
  if (missing_.empty()) {
    began_bare_ = holds_ = false;
    left_out_.reset();
  } else if (holds_ || recorder_.missing() == MissingState::kHeld) {
    state = MissingState::kHeld;
  } else if (missing_.size() >= options_.incidents.min) {
    state = MissingState::kMany;
  }
  if (state == recorder_.missing() || MonoNs() < record_at_ns_) return {};
  const Status recorded = recorder_.RecordMissing(state);
  // A full site still takes deletions, so the next turns must get to them.
  if (recorded.code() == Code::kFull) record_at_ns_ = MonoNs() + kFullSitePauseNs;
  return recorded;
}

std::optional<Msg> DeletionGate::Hold(const files::Tree& tree, const Paths& paths,
                                      bool other_root) {
  const std::optional<Msg> hidden = WhyHidden(paths);
  std::optional<Msg> why = WhyOtherFolder(tree, paths, other_root);
  if (why) awaited_.insert(paths.begin(), paths.end());
  // Another directory that has most of the files is no bare mount point. The rest can be restored.
  const bool lacks_few =
      other_root && unmounted_.empty() && 2 * missing_.size() < recorder_.known().size();
  if (hidden && lacks_few) why = hidden;
  const auto unmounted = std::ranges::find_if(
      unmounted_, [this](const std::string& mount) { return LacksFileBelow(mount); });
  if (!why && unmounted != unmounted_.end())
    why = Msg("the file system at {} is not mounted", {EncodePath(*unmounted)});
  if (!why) why = hidden;
  // A restore brings the files one by one, and the others must stay in the log meanwhile.
  const auto awaited = std::ranges::find_if(
      paths, [this](const std::string& path) { return awaited_.contains(path); });
  if (!why && awaited != paths.end()) {
    why = Msg("files such as {} are still missing; to bring them back: {}",
              {EncodePath(*awaited), RestoreCommand()});
  }
  holds_ = why.has_value();
  return why;
}

std::optional<Msg> DeletionGate::WhyOtherFolder(const files::Tree& tree, const Paths& paths,
                                                bool other_root) const {
  if (other_root) {
    return Msg("{} is not the directory that was there when the agent started: is it mounted?",
               {options_.dir});
  }
  if (files::CompareCanary(tree, recorder_.known()) == files::CanaryState::kGone)
    return Msg("the canary file is gone: is another directory mounted at {}?", {options_.dir});
  // SPSE may have written new files into a bare mount point, and not every folder has a canary. But
  // if the new files are the missing ones, these were moved while the agent was stopped.
  const auto are_moved = [&] {
    return files::CountMoved(recorder_.known(), paths) == paths.size();
  };
  if (LacksAllFiles() || (began_bare_ && awaited_.empty() && !are_moved()))
    return Msg("everything in {} is gone: is it mounted?", {options_.dir});
  return std::nullopt;
}

std::optional<Msg> DeletionGate::WhyHidden(const Paths& paths) const {
  const auto found = std::ranges::find_if(paths, [this](const std::string& path) {
    return !files::IsOwnFile(path) && covered_.contains(path);
  });
  if (found == paths.end()) return std::nullopt;
  return Msg("a mount hides files such as {}; to bring them back: {}",
             {EncodePath(*found), RestoreCommand()});
}

std::string DeletionGate::RestoreCommand() const {
  return "kembarctl restore documents --as-of newest --to " + ShellWord(options_.dir);
}

bool DeletionGate::LooksMoved(const files::Tree& tree, const Paths& waiting) const {
  std::set<std::pair<uint64_t, int64_t>> sizes_and_times;
  for (const std::string& path : waiting) {
    const Result<files::FileFacts> facts = tree.Stat(path);
    if (facts.ok()) sizes_and_times.emplace(facts->size, facts->mtime_ns);
  }
  return std::ranges::any_of(missing_, [&](const auto& entry) {
    const auto known = recorder_.known().find(entry.first);
    return known != recorder_.known().end() &&
           sizes_and_times.contains({known->second.size, known->second.mtime_ns});
  });
}

Result<DeletionGate::Paths> DeletionGate::LeftOutAmong(const Paths& paths) {
  if (!left_out_) {
    ASSIGN_OR_RETURN(left_out_, recorder_.ReadLeftOut());
  }
  Paths left_out;
  for (const std::string& path : paths) {
    if (left_out_->contains(DocumentItem(EncodePath(path)))) left_out.push_back(path);
  }
  return left_out;
}

// The acceptance precedes the deletions in the log, so that no reader sees them without it.
Status DeletionGate::Delete(const Paths& paths, bool confirmed) {
  if (confirmed) {
    RETURN_IF_ERROR(recorder_.RecordFact(kIncidentAcceptPrefix + options_.Source(),
                                         EncodeAcceptance({.deletions = paths.size()})));
  }
  RETURN_IF_ERROR(recorder_.Delete(paths));
  if (confirmed) unmounted_.clear();
  began_bare_ = false;
  return {};
}

Status DeletionGate::DeleteLeftOut(const Paths& paths) {
  CHECK(left_out_);
  RETURN_IF_ERROR(recorder_.Delete(paths));
  for (const std::string& path : paths) left_out_->erase(DocumentItem(EncodePath(path)));
  holds_ = began_bare_ = false;
  // A disk of the old server may have seemed to be missing only because of these files.
  std::set<std::string> mounts = recorder_.mounts();
  std::erase_if(unmounted_, [&](const std::string& mount) {
    return !LacksFileBelow(mount) && mounts.erase(mount) > 0;
  });
  return mounts == recorder_.mounts() ? Status() : recorder_.RecordMounts(std::move(mounts));
}

}  // namespace kembar::documents
