// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/deletion_gate.h"

#include <algorithm>
#include <utility>

#include "replicator/base/msg.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/percent.h"

namespace kembar::documents {

DeletionDesk::Leave DeletionGate::Leave() const {
  return (desk_ == nullptr ? std::nullopt : desk_->leave()).value_or(DeletionDesk::Leave());
}

void DeletionGate::NoteScan(const Tree& tree, const TreeScan& scan) {
  const std::optional<Tree::Id> before = std::exchange(root_, tree.id());
  for (const auto& entry : missing_) {
    const std::string& path = entry.first;
    const auto covers = [&](const std::string& mount) {
      return IsBelow(path, mount) && !recorder_.mounts().contains(mount);
    };
    if (!before) at_start_.insert(path);
    if ((before && before != root_) || std::ranges::any_of(scan.mounts, covers)) {
      covered_.insert(path);
    }
  }
}

bool DeletionGate::IsReleased(uint64_t held) {
  const uint64_t released = Leave().released;
  if (released == 0) release_used_ = false;
  return released_ = !release_used_ && held > 0 && held <= released;
}

// While an incident about hidden files is open, a disk may also come when the agent does not run.
std::string DeletionGate::WhyCovered(const std::vector<std::string>& paths) const {
  const bool was_hidden = Leave().hidden;
  const auto is_covered = [&](const std::string& path) {
    return !IsOwnFile(path) &&
           (covered_.contains(path) || (was_hidden && at_start_.contains(path)));
  };
  const auto found = std::ranges::find_if(paths, is_covered);
  if (found == paths.end()) return {};
  return Msg("a mount hides files such as {}; to bring them back: kembarctl restore documents "
             "--as-of newest --to {}",
             {EncodePath(*found), options_.dir})
      .English();
}

std::string DeletionGate::WhyTooMany(const std::vector<std::string>& paths, bool settled) {
  const KnownFiles& known = recorder_.known();
  lost_ = 0;
  if (Leave().expected) return {};
  if (!too_many_.empty()) return too_many_;
  lost_ = lost_lately_ + paths.size();
  if (lost_ >= options_.mass_delete.min) lost_ -= CountMoved(known, paths);
  std::string why;
  if (known.size() > 1 && paths.size() >= known.size()) {
    why = Msg("everything in {} is gone: is it mounted?", {options_.dir}).English();
  } else if (options_.mass_delete.IsExceeded(lost_, known.size())) {
    why = Msg("more than {} % of all files vanished at once", {options_.mass_delete.percent})
              .English();
  }
  if (settled) too_many_ = why;
  return why;
}

bool DeletionGate::LooksMoved(const Tree& tree, const std::vector<std::string>& waiting) const {
  std::set<std::pair<uint64_t, int64_t>> looks;
  for (const std::string& path : waiting) {
    const Result<FileFacts> facts = tree.Stat(path);
    if (facts.ok()) looks.emplace(facts->size, facts->mtime_ns);
  }
  return std::ranges::any_of(missing_, [&](const auto& entry) {
    const auto known = recorder_.known().find(entry.first);
    return known != recorder_.known().end() &&
           looks.contains({known->second.size, known->second.mtime_ns});
  });
}

void DeletionGate::Hold(const std::vector<std::string>& paths, bool hidden) {
  back_among_.reset();
  told_none_ = false;
  if (desk_ == nullptr) return;
  int64_t noticed_ns = INT64_MAX;
  for (const std::string& path : paths) noticed_ns = std::min(noticed_ns, missing_.at(path));
  desk_->Tell({paths, noticed_ns, hidden});
}

Status DeletionGate::Accept(uint64_t deletions, bool everywhere) {
  RETURN_IF_ERROR(recorder_.RecordFact(kIncidentAcceptPrefix + options_.Source(),
                                       EncodeAcceptance({deletions, everywhere})));
  release_used_ = Leave().released > 0;
  return {};
}

Status DeletionGate::Delete(const std::vector<std::string>& paths, bool confirmed) {
  const bool expected = Leave().expected;
  if (desk_ != nullptr && (confirmed || expected)) {
    RETURN_IF_ERROR(Accept(paths.size(), released_ || expected));
  }
  RETURN_IF_ERROR(recorder_.Delete(paths));
  lost_lately_ = confirmed ? 0 : lost_;
  too_many_.clear();
  if (desk_ != nullptr) desk_->Tell({});
  return {};
}

Status DeletionGate::NoteNoneMissing(const Candidates& candidates, bool rereading) {
  too_many_.clear();
  covered_.clear();
  at_start_.clear();
  if (desk_ == nullptr) return {};
  if (!back_among_) back_among_ = candidates.added();
  told_none_ = told_none_ || (!rereading && !candidates.HasOneOfFirst(*back_among_));
  if (told_none_) desk_->Tell({});
  return Leave().released > 0 && !release_used_ ? Accept(0, false) : Status::Ok();
}

}  // namespace kembar::documents
