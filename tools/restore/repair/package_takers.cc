// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/package_takers.h"

#include <algorithm>
#include <vector>

#include "replicator/log/record.h"

namespace kembar::restore {

void PackageTakers::NoteHeld(const std::string& item, const HeldUntil& until) {
  HeldUntil& known = held_.try_emplace(item, until).first->second;
  if (until.index > known.index) known = until;
}

HeldUntil PackageTakers::Held(const std::string& item) const {
  return held_.contains(item) ? held_.at(item) : HeldUntil();
}

Result<std::string> PackageTakers::Newcomer(const std::string& item,
                                            const std::set<std::string>& ours) {
  uint64_t index = 0;
  for (const std::string& one : ours) index = std::max(index, Held(one).index);
  // UINT64_MAX: our package still has one of the items, so nobody has taken them.
  if (index == 0 || index == UINT64_MAX) return std::string();
  if (!now_) {
    ASSIGN_OR_RETURN(now_, log_.NeedsOf({}, {}));
  }
  for (const std::string& other : now_->PackagesOf(item)) {
    if (other == package_ || other == kNoPackage) continue;
    const std::pair key(other, index);
    if (!then_.contains(key)) {
      ASSIGN_OR_RETURN(then_[key], log_.NeedsOf(history::AtIndex(index), {other}));
    }
    const auto shared = [&](const std::string& one) {
      return !then_.at(key).PackagesOf(one).empty();
    };
    if (std::ranges::none_of(ours, shared)) return other;
  }
  return std::string();
}

Status PackageTakers::NoteTaker(const std::set<std::string>& living,
                                const std::set<std::string>& ours, RowRules* rules) {
  for (const std::string& item : living) {
    if (ours.contains(item)) continue;
    ASSIGN_OR_RETURN(const std::string taker, Newcomer(item, ours));
    if (taker.empty()) continue;
    for (const std::string& one : ours) rules->taken[one] = taker;
    break;
  }
  return {};
}

Status PackageTakers::FollowFolder(const Attachment& row, RowRules* rules) {
  std::set<std::string> living, ours;
  for (auto at = held_.lower_bound(row.folder);
       at != held_.end() && at->first.starts_with(row.folder); ++at) {
    ours.insert(at->first);
    rules->ties[at->first].insert(row.row);
  }
  RETURN_IF_ERROR(log_.List({.item_prefix = row.folder}, [&living](const history::Version& file) {
    living.insert(file.item);
    return Status::Ok();
  }));
  return NoteTaker(living, ours, rules);
}

Status PackageTakers::FollowNumbers(uint64_t index, RowRules* rules) {
  std::vector<NameId> holders = {HolderOfPackage(package_)};
  std::set<NameId> seen;
  for (size_t next = 0; next < holders.size(); ++next) {
    const std::string number = AttachmentsOf(holders[next]);
    ASSIGN_OR_RETURN(const auto items, ListVersions(&log_, kNoPackage, number, {}, true));
    std::set<std::string> living, ours;
    for (const auto& [item, versions] : items) {
      const history::Version* const then = NewestPut(versions, history::AtIndex(index));
      if (then == nullptr && versions[0].deleted) continue;
      const auto row = DecodeAttachment((then != nullptr ? *then : versions[0]).payload);
      if (!row.ok()) continue;  // the needs of the package name such a record
      if (!versions[0].deleted) living.insert(row->row);
      if (then == nullptr || !held_.contains(row->row)) continue;
      ours.insert(row->row);
      if (row->document) rules->ties[*row->document].insert(row->row);
      if (!row->folder.empty()) RETURN_IF_ERROR(FollowFolder(*row, rules));
      for (const AttachmentNumber& one : row->numbers) {
        const NameId holder = HolderOfNumber(one.table, one.number);
        rules->ties[AttachmentsOf(holder)].insert(row->row);
        if (seen.insert(holder).second) holders.push_back(holder);
      }
    }
    if (next == 0) continue;  // these are the package's own rows
    for (const std::string& row : ours) {
      rules->ties[number].insert(row);
      rules->ties[row].insert(number);
    }
    RETURN_IF_ERROR(NoteTaker(living, ours, rules));
  }
  return {};
}

}  // namespace kembar::restore
