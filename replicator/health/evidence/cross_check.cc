// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/evidence/cross_check.h"

#include <algorithm>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr size_t kHalvesMax = 2'000, kUnclearHalvesMax = 16, kNamesOfHalfMax = 32;
constexpr size_t kChangedPackagesMax = 1'000, kDoubtedPackagesMax = 500;
// An alarm limits the recovery point to at least this long before the first lone bid.
constexpr int64_t kBeforeBidUs = 1'000'000;

std::string_view PathOfFile(std::string_view file) {
  return file.substr(std::min(file.size(), sizeof kDocumentPrefix - 1));
}

// The file, and the folders by which a row may name it.
std::vector<std::string_view> NamesOfFile(std::string_view file) {
  std::vector<std::string_view> names = FoldersOfDocument(file);
  names.push_back(file);
  return names;
}

}  // namespace

void CompactNames::Add(std::string_view name) {
  constexpr size_t kRecentLeast = 1'024;
  const NameId id = IdOfName(name);
  if (std::ranges::binary_search(sorted_, id)) return;
  recent_.insert(id);
  if (recent_.size() < std::max(kRecentLeast, sorted_.size() / 16)) return;
  const auto added = sorted_.insert(sorted_.end(), recent_.begin(), recent_.end());
  std::inplace_merge(sorted_.begin(), added, sorted_.end());
  recent_.clear();
}

bool CompactNames::Has(std::string_view name) const {
  const NameId id = IdOfName(name);
  return recent_.contains(id) || std::ranges::binary_search(sorted_, id);
}

void FileCensus::AddReference(std::string_view row, std::string_view file) {
  references_.Add(row);
  references_.Add(file);
}

void FileCensus::AddFile(std::string_view file) {
  for (const std::string_view name : NamesOfFile(file)) files_.Add(name);
}

bool FileCensus::IsNamed(std::string_view file) const {
  return std::ranges::any_of(NamesOfFile(file),
                             [this](std::string_view name) { return references_.Has(name); });
}

void FileCensus::Learn(std::string_view file, FilePatterns::Kind kind) {
  patterns_.Learn(PathOfFile(file), kind);
}

FilePatterns::Likeness FileCensus::Compare(std::string_view file) const {
  return patterns_.Compare(PathOfFile(file));
}

bool FileCensus::NeverComes(std::string_view file) const {
  return patterns_.NeverComes(PathOfFile(file));
}

// Once the alarm is raised, a stray write to the old place proves nothing.
void CrossCheck::OtherSourceWrote(int64_t time_us) {
  if (raised()) return;
  last_other_write_us_ = time_us;
  for (Half& half : halves_) {
    if (std::max(half.event.done_us, half.confirmed_us) <= time_us)
      half.next_write_us = std::min(half.next_write_us, time_us);
  }
  DropAnsweredHalves();
}

// A write to the other source answers the halves before it. But if bids have kept coming alone
// while a capture was down, the write is too late: a running agent would have raised the alarm.
// The uploads that a crash has cut off do not count, because they all have about the same time.
void CrossCheck::DropAnsweredHalves() {
  std::map<int64_t, std::vector<int64_t>> overdue;  // the times of bids, by the write after them
  for (const Half& half : halves_) {
    if (half.kind != Half::Kind::kUnclear && half.kind != Half::Kind::kConfirmed &&
        half.event.done_us + kOtherHalfWithinUs < half.next_write_us)
      overdue[half.next_write_us].push_back(half.event.done_us);
  }
  std::erase_if(overdue, [](const auto& run) {
    const auto [first_us, last_us] = std::ranges::minmax(run.second);
    return run.second.size() < kBidsForDoubt || last_us - first_us <= kOtherHalfWithinUs;
  });
  overdue.erase(INT64_MAX);
  std::erase_if(halves_, [&overdue](const Half& half) {
    return half.next_write_us != INT64_MAX && !overdue.contains(half.next_write_us);
  });
  if (overdue.empty()) state_.other_wrote_us = last_other_write_us_;
}

void CrossCheck::AddHalf(Half half) {
  const int64_t limit_us =
      before_confirmation_ ? state_.doubt.first_limit_us : state_.doubt.limit_us;
  const int64_t after_us = raised() ? limit_us : last_other_write_us_;
  if (half.event.done_us <= after_us || halves_.size() >= kHalvesMax) return;
  if (half.kind == Half::Kind::kUnclear && HalvesOf({half.kind}).size() >= kUnclearHalvesMax)
    return;
  if (halves_.empty() || halves_.back().kind == Half::Kind::kConfirmed) with_known_files_ = 0;
  halves_.push_back(std::move(half));
}

void CrossCheck::AddWholeBid(const Event& event) {
  if (!raised()) return;
  whole_bids_.insert(event.index);
  if (whole_bids_.size() > kBidsForDoubt) whole_bids_.erase(whole_bids_.begin());
}

// For a directory as the witness. Nothing: the file is no lone half of a bid. `state_.known` is the
// census of the files and references that the log has held.
std::optional<CrossCheck::Half::Kind> CrossCheck::KindOfFile(const std::string& file,
                                                             const std::string& package,
                                                             const Event& written) {
  const auto changed = changed_us_.find(package);
  if (changed != changed_us_.end() && changed->second > written.done_us - kRowBeforeFileUs) {
    if (state_.known && !state_.known->HasFile(file)) AddWholeBid(written);
    return {};
  }
  if (!state_.known) return Half::Kind::kUnexamined;
  FileCensus& known = *state_.known;
  if (known.HasFile(file)) return {};  // it was rewritten or restored
  if (known.IsNamed(file)) {
    known.Learn(file, FilePatterns::Kind::kWithRow);
    AddWholeBid(written);
    return {};
  }
  switch (known.Compare(file)) {
    case FilePatterns::Likeness::kBid:
      return written.copied ? Half::Kind::kUnclear : Half::Kind::kBid;
    case FilePatterns::Likeness::kUnclear: return Half::Kind::kUnclear;
    case FilePatterns::Likeness::kOther: break;
  }
  return {};
}

void CrossCheck::TakeFile(const std::string& file, const std::string& package,
                          const Event& written) {
  if (state_.witness == Witness::kDatabase) {
    // Files are not recorded in the order of their times.
    const int64_t latest_us = std::min(last_other_write_us_, written.logged_us);
    OtherSourceWrote(written.done_us);
    if (latest_us > written.done_us) OtherSourceWrote(latest_us);
    for (const std::string_view name : NamesOfFile(file)) {
      const std::string arrived(name);
      std::erase_if(halves_, [&](const Half& half) {
        if (!half.names.contains(arrived)) return false;
        if (written.done_us < half.event.done_us + kOtherHalfWithinUs) AddWholeBid(half.event);
        return true;
      });
      if (open_.names.contains(arrived)) open_.names_known_file = true;
    }
  } else if (const auto kind = KindOfFile(file, package, written)) {
    const auto is_it = [&file](const Half& half) { return half.names.contains(file); };
    if (std::ranges::none_of(halves_, is_it)) AddHalf({*kind, written, package, {file}});
  }
  if (state_.known) state_.known->AddFile(file);
}

void CrossCheck::TakeRow(const std::string& package) {
  open_.changes = true;
  if (state_.witness == Witness::kDatabase || package == kNoPackage) return;
  const auto waits = [&package](const Half& half) { return half.package == package; };
  if (open_.packages.size() < kChangedPackagesMax || std::ranges::any_of(halves_, waits))
    ++open_.packages[package];
}

void CrossCheck::TakeReference(const std::string& row, const std::string& file) {
  std::optional<FileCensus>& known = state_.known;
  if (state_.witness == Witness::kDirectory) {
    std::erase_if(halves_, [&file](const Half& half) {
      const std::string& own = *half.names.begin();
      return file.ends_with('/') ? own.starts_with(file) : own == file;
    });
    if (known && known->HasFile(file) && !known->IsNamed(file)) {
      known->Learn(file, FilePatterns::Kind::kWithRow);
      open_.completes_bid = true;
    }
  } else if (known && known->HasFile(file)) {
    open_.names_known_file = open_.names_known_file || !known->NamesAFile(row);
    open_.completes_bid = open_.completes_bid || !known->IsNamed(file);
  } else if (!known ||
             !(known->IsNamed(file) || known->NamesAFile(row) || known->NeverComes(file))) {
    // Only a new row with a new file is a half. A row that had a file has only changed its path,
    // and a file that was named before, or is of a kind that never comes, proves nothing.
    if (open_.names.size() < kNamesOfHalfMax) open_.names.insert({file, row});
  }
  if (known) known->AddReference(row, file);
}

void CrossCheck::TakeDeletion(const std::string& item) {
  std::erase_if(halves_, [&item](const Half& half) { return half.names.contains(item); });
}

// No row names a file that only its path assigns, so any row of its package may be the other half.
// A late row stands for only one file, because it may also be a stray write.
void CrossCheck::MatchByPackage(OpenTransaction* ended, const std::optional<Event>& committed) {
  std::erase_if(halves_, [&](const Half& half) {
    const auto rows = ended->packages.find(half.package);
    if (rows == ended->packages.end()) return false;
    if (!raised() || !committed) return true;
    if (committed->done_us < half.event.done_us + kOtherHalfWithinUs) {
      ended->completes_bid = true;
      return true;
    }
    if (rows->second == 0) return false;
    --rows->second;
    return true;
  });
}

void CrossCheck::TakeCommit(const std::optional<Event>& committed) {
  OpenTransaction ended = std::exchange(open_, {});
  if (state_.witness == Witness::kDatabase) {
    if (!committed) return;
    if (ended.completes_bid) AddWholeBid(*committed);
    if (ended.names_known_file) {
      ++with_known_files_;
    } else if (!ended.names.empty()) {
      const auto kind = state_.known ? Half::Kind::kBid : Half::Kind::kUnexamined;
      AddHalf({.kind = kind, .event = *committed, .names = std::move(ended.names)});
    }
    return;
  }
  MatchByPackage(&ended, committed);
  if (!committed || !ended.changes) return;
  if (ended.completes_bid) AddWholeBid(*committed);
  OtherSourceWrote(committed->done_us);
  if (changed_us_.size() >= kChangedPackagesMax) {
    const int64_t old_us = committed->logged_us - kOtherHalfWithinUs;
    std::erase_if(changed_us_, [old_us](const auto& one) { return one.second < old_us; });
  }
  for (const auto& [package, rows] : ended.packages) changed_us_[package] = committed->logged_us;
}

void CrossCheck::TakeWriteOfOther(int64_t time_us) {
  if (time_us > last_other_write_us_) OtherSourceWrote(time_us);
}

void CrossCheck::TakeConfirmation(uint64_t index, int64_t time_us) {
  const SourceDoubt before = state_.doubt;
  if (!raised() && before.confirmed_at == 0) return End(time_us);
  std::vector<Half> kept = std::exchange(halves_, {});
  std::erase_if(kept, [](const Half& half) { return half.kind == Half::Kind::kUnclear; });
  kept.resize(std::min(kept.size(), kHalvesMax / 2));  // new halves must still fit
  for (Half& half : kept) {
    half.kind = Half::Kind::kConfirmed;
    half.confirmed_us = time_us;
    half.next_write_us = INT64_MAX;
  }
  End(time_us);
  halves_ = std::move(kept);
  SourceDoubt& doubt = state_.doubt;
  if (index <= before.confirmed_at) {  // the reported doubt is newer than this record
    doubt = before;
    before_confirmation_ = index < before.confirmed_at;
    return;
  }
  doubt.from = before.from;
  doubt.confirmed_at = index;
  doubt.first_limit_us =
      before.level == SourceDoubt::Level::kAlarm ? before.limit_us : before.first_limit_us;
}

void CrossCheck::End(int64_t time_us) {
  SourceDoubt& doubt = state_.doubt;
  // After an alarm, the limit on the recovery point stays until the other capture has passed
  // `ended_us`, because a new database or folder needs its initial sync first.
  const bool limited = raised() || doubt.ended_us != 0;
  doubt = limited ? SourceDoubt{.limit_us = doubt.limit_us, .ended_us = time_us} : SourceDoubt{};
  state_.other_wrote_us = last_other_write_us_ = time_us;
  halves_.clear();
  whole_bids_.clear();
  most_bids_ = 0;
  before_confirmation_ = false;
}

std::vector<const CrossCheck::Half*> CrossCheck::HalvesOf(
    std::initializer_list<Half::Kind> kinds) const {
  std::vector<const Half*> found;
  for (const Half& half : halves_) {
    if (std::ranges::count(kinds, half.kind) > 0) found.push_back(&half);
  }
  return found;
}

// Some uploads are abandoned, and some files are lost. So most of the other halves suffice.
// A crash can lose the files of some bids. If whole ones follow, the folder is still in use, and
// those packages stay incomplete. Nothing else would tell of lost rows, so a database gets no such
// pardon.
void CrossCheck::DecideWhileRaised(int64_t other_until_us, int64_t now_us) {
  needs_census_ = !state_.known;
  if (needs_census_) return;
  const std::vector<const Half*> bids = HalvesOf({Half::Kind::kBid});
  const auto overdue = std::ranges::count_if(bids, [other_until_us](const Half* bid) {
    return other_until_us > bid->event.logged_us + kOtherHalfWithinUs;
  });
  most_bids_ = std::max(most_bids_, static_cast<size_t>(overdue));
  const bool folder_in_use =
      state_.witness == Witness::kDatabase && whole_bids_.size() >= kBidsForDoubt;
  if (bids.empty() || bids.size() * 2 < most_bids_ || folder_in_use) return End(now_us);
  ReportEvidence(other_until_us);
}

void CrossCheck::ReportEvidence(int64_t other_until_us) {
  SourceDoubt& doubt = state_.doubt;
  std::vector<const Half*> bids = HalvesOf({Half::Kind::kBid, Half::Kind::kConfirmed});
  std::set<std::string> packages;
  for (const Half* bid : bids) {
    const bool assigned = !bid->package.empty() && bid->package != kNoPackage;
    if (assigned && packages.size() < kDoubtedPackagesMax) packages.insert(bid->package);
  }
  doubt.packages.assign(packages.begin(), packages.end());
  doubt.whole_bids_again = false;
  if (whole_bids_.size() >= kBidsForDoubt) {
    const auto is_later = [this](const Half* bid) {
      return bid->event.index > *whole_bids_.begin();
    };
    // Among whole bids, the row of a new file is probably still on its way.
    std::erase_if(bids, [&](const Half* bid) {
      return is_later(bid) && other_until_us <= bid->event.logged_us + kOtherHalfWithinUs;
    });
    doubt.whole_bids_again = !bids.empty() && std::ranges::none_of(bids, is_later);
  }
  doubt.unmatched = bids.size();
  doubt.file_records.clear();
  for (const Half* bid : bids) {
    if (state_.witness == Witness::kDirectory && doubt.file_records.size() < SourceDoubt::kFilesMax)
      doubt.file_records.push_back(bid->event.index);
  }
}

// The first kBidsForDoubt lone bids stop the recovery point just before the last of them
// (`limit_us`). They raise the alarm once the other capture has passed them by kOtherHalfWithinUs.
void CrossCheck::DecideWhileCalm(int64_t other_until_us) {
  DropAnsweredHalves();
  SourceDoubt& doubt = state_.doubt;
  // The limit of an ended alarm is still waiting to be lifted (see End). No new alarm begins then.
  const bool lifts = doubt.ended_us != 0 && other_until_us <= doubt.ended_us;
  const SourceDoubt before = std::exchange(
      doubt,
      lifts ? SourceDoubt{.limit_us = doubt.limit_us, .ended_us = doubt.ended_us} : SourceDoubt{});
  if (!halves_.empty()) doubt.from = halves_.front().event.index;
  const auto confirmed = HalvesOf({Half::Kind::kConfirmed});
  if (!confirmed.empty()) {
    doubt.confirmed_at = before.confirmed_at;
    doubt.first_limit_us = before.first_limit_us;
  }
  const auto is_overdue = [other_until_us](const std::vector<const Half*>& halves) {
    return halves.size() >= kBidsForDoubt &&
           other_until_us > halves[kBidsForDoubt - 1]->event.logged_us + kOtherHalfWithinUs;
  };
  if (const auto files = HalvesOf({Half::Kind::kBid, Half::Kind::kUnclear}); is_overdue(files)) {
    doubt.level = SourceDoubt::Level::kNote;
    doubt.since_us = files.front()->event.done_us;
  }
  const auto bids = HalvesOf({Half::Kind::kBid, Half::Kind::kUnexamined});
  if (lifts || bids.size() < kBidsForDoubt) return;
  // At least as many new rows have found their files in the log, so the folder is still in use.
  if (bids.size() <= with_known_files_) {
    doubt.level = SourceDoubt::Level::kNone;
    doubt.since_us = 0;
    return;
  }
  std::vector<int64_t> times_us;  // a backlog is not recorded in the order of its times
  times_us.reserve(bids.size());
  for (const Half* bid : bids) times_us.push_back(bid->event.done_us);
  std::ranges::sort(times_us);
  if (other_until_us < times_us[kBidsForDoubt - 1]) return;  // the other capture sets the limit
  doubt.limit_us = times_us[kBidsForDoubt - 1] - 1;
  needs_census_ = !state_.known;
  if (needs_census_ || !is_overdue(bids)) return;
  doubt.level = SourceDoubt::Level::kAlarm;
  doubt.since_us = times_us.front();
  doubt.limit_us = times_us.front() - kBeforeBidUs;
  // Work without a file may have gone to the other database at any time since the last write.
  if (state_.witness == Witness::kDirectory && state_.other_wrote_us > 0)
    doubt.limit_us = std::min(doubt.limit_us, state_.other_wrote_us);
  if (doubt.first_limit_us != 0) doubt.limit_us = std::min(doubt.limit_us, doubt.first_limit_us);
  for (const Half* bid : confirmed) doubt.since_us = std::min(doubt.since_us, bid->event.done_us);
}

const SourceDoubt& CrossCheck::Decide(int64_t other_until_us, int64_t now_us) {
  needs_census_ = before_confirmation_ = false;
  // No `else`: an alarm that is raised here gets its evidence in the same call.
  if (!raised()) DecideWhileCalm(other_until_us);
  if (raised()) DecideWhileRaised(other_until_us, now_us);
  return state_.doubt;
}

}  // namespace kembar
