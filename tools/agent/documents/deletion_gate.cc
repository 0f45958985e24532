// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/deletion_gate.h"

#include <algorithm>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/base/msg.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/percent.h"
#include "tools/common/files/canary.h"

namespace kembar::documents {

agent::DeletionMailbox::Permission DeletionGate::CurrentPermission() const {
  return (mailbox_ == nullptr ? std::nullopt : mailbox_->permission())
      .value_or(agent::DeletionMailbox::Permission());
}

// A missing file is "covered" if the root has become another directory, or a new mount lies above
// it. It probably still exists underneath.
Status DeletionGate::NoteScan(const files::Tree& tree, const files::TreeScan& scan) {
  const std::optional<files::Tree::Id> before = std::exchange(root_, tree.id());
  for (const auto& entry : missing_) {
    const std::string& path = entry.first;
    const auto covers = [&](const std::string& mount) {
      return files::IsBelow(path, mount) && !recorder_.mounts().contains(mount);
    };
    if (!before) at_start_.insert(path);
    if ((before && before != root_) || std::ranges::any_of(scan.mounts, covers)) {
      covered_.insert(path);
    }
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

std::string DeletionGate::WhyOtherTree(const files::Tree& tree, bool other_root) const {
  if (other_root) {
    return Msg("{} is not the directory that was there when the agent started: is it mounted?",
               {options_.dir})
        .English();
  }
  if (files::CompareCanary(tree, recorder_.known()) == files::CanaryState::kGone) {
    return Msg("the canary file is gone: is another directory mounted at {}?", {options_.dir})
        .English();
  }
  for (const std::string& mount : unmounted_) {
    if (LacksFileBelow(mount)) {
      return Msg("the file system at {} is not mounted", {EncodePath(mount)}).English();
    }
  }
  return {};
}

// An approval counts once, and for at most the number of files that it names. The
// mailbox shows it for a while after its use, and must be seen empty before the next one counts.
bool DeletionGate::IsApproved(uint64_t held) {
  const uint64_t released = CurrentPermission().approved;
  if (released == 0) approval_used_ = false;
  return approved_ = !approval_used_ && held > 0 && held <= released;
}

// While an incident about hidden files is open, a disk may also come when the agent does not run.
std::string DeletionGate::WhyCovered(const std::vector<std::string>& paths) const {
  const bool was_hidden = CurrentPermission().hidden;
  const auto is_covered = [&](const std::string& path) {
    return !files::IsOwnFile(path) &&
           (covered_.contains(path) || (was_hidden && at_start_.contains(path)));
  };
  const auto found = std::ranges::find_if(paths, is_covered);
  if (found == paths.end()) return {};
  return Msg("a mount hides files such as {}; to bring them back: kembarctl restore documents "
             "--as-of newest --to {}",
             {EncodePath(*found), ShellWord(options_.dir)})
      .English();
}

// The files that are lost since ResetCount, if these are deleted too.
uint64_t DeletionGate::CountLost(const std::vector<std::string>& paths) const {
  const uint64_t lost = lost_lately_ + paths.size();
  // Moved files are no loss. Below the least number that can trip the limit, they need no search.
  return lost >= options_.mass_delete.min ? lost - files::CountMoved(recorder_.known(), paths)
                                          : lost;
}

// A circuit breaker. Once it has tripped on settled files, the reason is latched in `too_many_`
// until files are deleted or all are back. Files that return one by one do not reset it.
std::string DeletionGate::WhyTooMany(const std::vector<std::string>& paths, bool settled) {
  const size_t known = recorder_.known().size();
  const size_t present = known - std::min(known, recorder_.fill().value_or(FillProgress()).files);
  if (CurrentPermission().expected) return {};
  if (!too_many_.empty()) return too_many_;
  std::string why;
  if (present > 1 && paths.size() >= present) {
    why = Msg("everything in {} is gone: is it mounted?", {options_.dir}).English();
  } else if (options_.mass_delete.IsExceeded(CountLost(paths), present)) {
    why = Msg("more than {} % of all files vanished at once", {options_.mass_delete.percent})
              .English();
  }
  if (settled) too_many_ = why;
  return why;
}

bool DeletionGate::LooksMoved(const files::Tree& tree,
                              const std::vector<std::string>& waiting) const {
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

std::vector<std::string> DeletionGate::TakeLeftOut(std::vector<std::string>* paths) const {
  std::vector<std::string> taken;
  const auto left_out = CurrentPermission().left_out;
  if (!left_out) return taken;
  std::erase_if(*paths, [&](const std::string& path) {
    if (!at_start_.contains(path) || !left_out->contains(DocumentItem(EncodePath(path))))
      return false;
    taken.push_back(path);
    return true;
  });
  return taken;
}

Status DeletionGate::DeleteLeftOut(const std::vector<std::string>& paths) {
  RETURN_IF_ERROR(
      recorder_.RecordFact(kIncidentAcceptPrefix + options_.Source(),
                           EncodeAcceptance({.deletions = paths.size(), .left_out = true})));
  RETURN_IF_ERROR(recorder_.Delete(paths));
  for (const std::string& path : paths) at_start_.erase(path);
  too_many_.clear();
  // A disk of the old server may have seemed to be missing only because of these files.
  std::set<std::string> mounts = recorder_.mounts();
  std::erase_if(unmounted_, [&](const std::string& mount) {
    return !LacksFileBelow(mount) && mounts.erase(mount) > 0;
  });
  return mounts == recorder_.mounts() ? Status() : recorder_.RecordMounts(std::move(mounts));
}

void DeletionGate::Hold(const std::vector<std::string>& paths, bool hidden) {
  back_among_.reset();
  reported_none_ = false;
  if (mailbox_ == nullptr) return;
  int64_t noticed_ns = INT64_MAX;
  for (const std::string& path : paths) noticed_ns = std::min(noticed_ns, missing_.at(path));
  mailbox_->ReportHeld({paths, noticed_ns, hidden});
}

Status DeletionGate::Accept(uint64_t deletions, bool everywhere) {
  RETURN_IF_ERROR(recorder_.RecordFact(kIncidentAcceptPrefix + options_.Source(),
                                       EncodeAcceptance({deletions, everywhere})));
  approval_used_ = CurrentPermission().approved > 0;
  return {};
}

// The acceptance precedes the deletions in the log, so that no reader sees them without it.
// `lost_lately_` sums unconfirmed deletions, so that many small batches reach the limit too.
Status DeletionGate::Delete(const std::vector<std::string>& paths, bool confirmed) {
  const bool expected = CurrentPermission().expected;
  if (mailbox_ != nullptr && (confirmed || expected)) {
    RETURN_IF_ERROR(Accept(paths.size(), approved_ || expected));
  }
  const uint64_t lost = confirmed || expected ? 0 : CountLost(paths);
  RETURN_IF_ERROR(recorder_.Delete(paths));
  lost_lately_ = lost;
  if (confirmed) unmounted_.clear();
  too_many_.clear();
  if (mailbox_ != nullptr) mailbox_->ReportHeld({});
  return {};
}

Status DeletionGate::NoteNoneMissing(const Candidates& candidates, bool rereading) {
  too_many_.clear();
  covered_.clear();
  at_start_.clear();
  if (mailbox_ == nullptr) return {};
  if (!back_among_) back_among_ = candidates.added();
  reported_none_ = reported_none_ || (!rereading && !candidates.HasOneOfFirst(*back_among_));
  if (reported_none_) mailbox_->ReportHeld({});
  return CurrentPermission().approved > 0 && !approval_used_ ? Accept(0, false) : Status::Ok();
}

}  // namespace kembar::documents
