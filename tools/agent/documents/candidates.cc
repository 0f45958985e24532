// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/candidates.h"

#include <iterator>
#include <utility>

#include "node/service/clock.h"
#include "replicator/schema/items.h"

namespace kembar::documents {

bool SettleTimer::IsStable(const files::FileFacts& facts, int64_t now_ns, int64_t wall_ns) {
  if (since_ns_ == 0 || !(facts == seen_)) {
    rewritten_ = rewritten_ || (since_ns_ != 0 && facts.size <= seen_.size);
    seen_ = facts;
    since_ns_ = now_ns;
    if (changes_++ == 0) first_ns_ = now_ns;
  }
  // The kernel sets ctime at every change. If it is old, the file is stable.
  const bool old = facts.ctime_ns <= wall_ns && wall_ns - facts.ctime_ns >= settle_ns_;
  return old || now_ns - since_ns_ >= settle_ns_;
}

bool SettleTimer::IsLongStable(int64_t now_ns, int64_t wall_ns) const {
  const int64_t long_ns = std::max(10 * settle_ns_, 30 * kSecondNs);
  return now_ns - since_ns_ >= long_ns || wall_ns - long_ns >= seen_.ctime_ns;
}

// A file that was changed once while it waited behind a backlog is not restless. One that only
// grows may be an upload on a slow link, so it gets far more time. The numbers are heuristics.
bool SettleTimer::IsRestless(int64_t now_ns) const {
  return changes_ > 3 &&
         now_ns - first_ns_ >= std::max(30 * settle_ns_, (rewritten_ ? 90 : 1'800) * kSecondNs);
}

bool SettleTimer::KeepsChanging() const {
  return changes_ > 3 && since_ns_ - first_ns_ >= 25 * kSecondNs;
}

// A candidate is in exactly one of `settling_` and `ready_`. Each ready one also has a position in
// `queue_`, and `deferred_` names only ready ones.
Candidates::Entry* Candidates::Find(const std::string& path) {
  for (Entries* entries : {&settling_, &ready_}) {
    if (const auto found = entries->find(path); found != entries->end()) return &found->second;
  }
  return nullptr;
}

void Candidates::Add(const std::string& path) {
  if (Find(path) == nullptr) Touch(path);
  Entry& entry = *Find(path);
  entry.holds = entry.noticed_again = true;
}

void Candidates::Touch(const std::string& path) {
  const auto at = ready_.find(path);
  if (at == ready_.end()) {
    if (settling_.try_emplace(path, Entry{SettleTimer(settle_ns_), added_}).second) ++added_;
    return;
  }
  at->second.noticed_again = true;
  queue_.Erase(at->second.place);
  deferred_.erase(path);
  settling_.insert(ready_.extract(at));
}

void Candidates::Erase(const std::string& path) {
  if (const Entry* const entry = Find(path)) Depart(entry->owes, 0);
  settling_.erase(path);
  restless_.erase(path);
  deferred_.erase(path);
  if (const auto ready = ready_.extract(path)) queue_.Erase(ready.mapped().place);
}

void Candidates::Move(const std::string& from, const std::string& to) {
  Entries moved;
  for (const Entries* entries : {&settling_, &ready_}) {
    for (auto at = entries->lower_bound(from); at != entries->end() && at->first.starts_with(from);
         ++at) {
      if (files::IsBelow(at->first, from)) moved.insert(*at);
    }
  }
  for (const auto& [old_path, old] : moved) {
    const std::string path = to + old_path.substr(from.size());
    Erase(old_path);
    NoteLoss(path, {}, /*removed=*/true);
    Touch(path);
    Entry& entry = settling_.at(path);
    entry.Inherit(old.age);
    entry.own = old.own;
    entry.holds = true;
    entry.heard = old.heard && old_path == from;  // a directory loses its watches briefly
    entry.settled = old.settled;
    entry.refused = old.refused;
    entry.read = false;  // what was read under this path is another file
  }
}

void Candidates::Compare(const std::string& directory, const files::TreeScan& scan) {
  for (auto next = ready_.lower_bound(directory);
       next != ready_.end() && next->first.starts_with(directory);) {
    const auto& [path, entry] = *next++;
    const auto found = scan.files.find(path);
    if (found != scan.files.end() && found->second == entry.settling.seen()) continue;
    if (files::IsBelow(path, directory)) Touch(std::string(path));
  }
}

// ---- Following contents ------------------------------------------------------------------------

// The times are rounded up, so that a mass deletion makes few entries.
void Candidates::Depart(const Age& age, int64_t after_ns) {
  if (age.waits == UINT64_MAX) return;
  const int64_t step_ns = after_ns / 16 + 1;
  int64_t due_ns = (MonoNs() + after_ns + step_ns - 1) / step_ns * step_ns;
  constexpr size_t kDeparturesMax = 256;
  if (departures_.size() >= kDeparturesMax) {
    const auto last = departures_.extract(std::prev(departures_.end()));
    due_ns = std::max(due_ns, last.key());
    departures_[due_ns] = last.mapped();
  }
  departures_[due_ns].Inherit(age);
  NoteUnseenUntil(due_ns);
}

Candidates::Age Candidates::Departing() const {
  Age all;
  for (const auto& [due_ns, age] : departures_) all.Inherit(age);
  return all;
}

void Candidates::NoteBegun(const std::string& path) {
  Touch(path);
  Entry& entry = settling_.at(path);
  entry.holds = entry.heard = true;
  entry.missed = false;
}

// The content's number must not vanish with it, or the recovery point would pass a content that
// lives on in an unrecorded copy. Known heirs inherit the number at once. It also becomes a
// "departure", which all candidates inherit when any copy must have been noticed (Follow). If the
// events have `traced` all copies, those others wait for such a number, but do not pass it on.
bool Candidates::NoteLoss(const std::string& path, const Whereabouts& where, bool removed) {
  Entry* const entry = Find(path);
  if (entry == nullptr || !entry->holds || path == kCanaryFile) return false;
  entry->Inherit(Departing());
  const bool travels = entry->read && !entry->noticed_again;
  const bool traced = where.known && entry->heard && (!entry->settled || travels);
  if (!traced || where.unheard_source) entry->age.carries = entry->age.waits;
  const uint64_t number = entry->age.carries;
  for (const std::string& name : where.heirs) {
    if (Entry* const heir = Find(name)) heir->Inherit({number, number});
  }
  // The program that has written a file needs no reading to copy it.
  const Age passed{number, traced && !where.anywhere ? entry->own : number};
  if (removed && number < entry->own) passing_ = {path, number, MonoNs()};
  entry->own = added_++;
  if (removed) {
    // A program may delete a file just before it writes the converted one.
    Depart(passed, entry->settled ? settle_ns_ : settle_ns_ / 4);
    entry->age = {entry->own, entry->own};
    entry->holds = entry->heard = entry->missed = false;
  } else if (entry->settling.KeepsChanging()) {
    entry->owes.Inherit(passed);
  } else {
    Depart(passed, 0);
  }
  entry->settled = false;
  Touch(path);
  return true;
}

void Candidates::NoteEventsLost() {
  for (Entries* entries : {&settling_, &ready_}) {
    for (auto& [path, entry] : *entries) entry.heard = false;
  }
}

void Candidates::NoteScan(int64_t due_ns, bool eluded) {
  Age missed{added_, added_};
  if (eluded) missed.Inherit(Departing());
  departures_[due_ns].Inherit(missed);
  ++added_;
}

void Candidates::Follow(int64_t seen_ns) {
  Age due;
  while (searching() && departures_.begin()->first <= seen_ns) {
    due.Inherit(departures_.extract(departures_.begin()).mapped());
  }
  if (due.waits == UINT64_MAX) return;
  for (Entries* entries : {&settling_, &ready_}) {
    for (auto& [path, entry] : *entries) entry.Inherit(due);
  }
}

// The numbers are a logical clock, and the least one that still waits is its low-water mark.
bool Candidates::HasOneOfFirst(uint64_t count) const {
  const auto is_one = [count](const auto& file) {
    return std::min(file.second.age.waits, file.second.owes.waits) < count &&
           file.first != kCanaryFile;
  };
  return Departing().waits < count || std::ranges::any_of(settling_, is_one) ||
         std::ranges::any_of(ready_, is_one);
}

bool Candidates::HasCalmOneOfFirst(uint64_t count) const {
  const auto is_one = [&](const auto& file) {
    return file.second.age.waits < count && file.first != kCanaryFile &&
           !deferred_.contains(file.first);
  };
  const auto is_calm_one = [&](const auto& file) {
    return is_one(file) && !restless_.contains(file.first) &&
           (file.second.settled || !file.second.settling.KeepsChanging());
  };
  return Departing().waits < count || std::ranges::any_of(ready_, is_one) ||
         std::ranges::any_of(settling_, is_calm_one);
}

std::string Candidates::HolderOfFirst(uint64_t count) const {
  const Entries::value_type* largest = nullptr;
  const auto rank = [count](const Entry& entry) {
    return std::pair(entry.own < count, entry.settling.seen().size);
  };
  for (const Entries* entries : {&settling_, &ready_}) {
    for (const auto& file : *entries) {
      if (file.second.age.waits >= count || file.first == kCanaryFile) continue;
      if (largest == nullptr || rank(file.second) > rank(largest->second)) largest = &file;
    }
  }
  if (largest != nullptr && largest->second.own < count) return largest->first;
  if (passing_.number < count && MonoNs() - passing_.at_ns < 30 * kSecondNs) return passing_.path;
  return largest == nullptr ? std::string() : largest->first;
}

// ---- Files without space -----------------------------------------------------------------------

void Candidates::Defer(const std::string& largest, int64_t now_ns) {
  constexpr int64_t kPauseNs = 2 * kSecondNs;
  for (auto& [path, entry] : ready_) {
    entry.refused = true;
    entry.read = false;
    const uint64_t bytes = entry.settling.seen().size;
    queue_.Pause(entry.place, bytes);
    if (path == largest) {
      // Each attempt takes the link and the last free space, so a large file makes few.
      const auto most_s = static_cast<int64_t>(std::min<uint64_t>(10 + (bytes >> 20), 3'600));
      entry.pause_ns = std::min(4 * entry.pause_ns + kPauseNs, most_s * kSecondNs);
    }
    deferred_.try_emplace(path, now_ns + kPauseNs + (path == largest ? entry.pause_ns : 0));
  }
}

void Candidates::ResumeDeferred(uint64_t free_bytes, int64_t now_ns) {
  for (const SendQueue::File& file : queue_.files()) {
    const auto paused = deferred_.find(file.path);
    const uint64_t bytes = file.bytes + files::kOpenBytes;
    if (paused != deferred_.end()) {
      if (now_ns < paused->second + (bytes <= free_bytes ? 0 : 3'600 * kSecondNs)) continue;
      deferred_.erase(paused);
      queue_.Resume(ready_.at(file.path).place);
    }
    free_bytes -= std::min(free_bytes, bytes);
  }
}

bool Candidates::HasRefused() const {
  const auto is_one = [](const auto& file) {
    return file.second.refused && file.first != kCanaryFile;
  };
  return std::ranges::any_of(settling_, is_one) || std::ranges::any_of(ready_, is_one);
}

std::vector<WaitingFile> Candidates::Waiting() const {
  std::vector<WaitingFile> files;
  for (const Entries* entries : {&settling_, &ready_}) {
    for (const auto& [path, entry] : *entries) {
      if (path == kCanaryFile) continue;
      files.push_back(
          {path, entry.settling.seen(), entry.settling.since_ns(), entry.refused, entry.read});
    }
  }
  return files;
}

bool Candidates::HasOneLike(const std::string& path, uint64_t size) const {
  const auto has_size = [size](const auto& file) {
    return file.second.settling.seen().size == size;
  };
  return Has(path) || std::ranges::any_of(settling_, has_size) ||
         std::ranges::any_of(ready_, has_size);
}

// ---- The queue ---------------------------------------------------------------------------------

void Candidates::NoteRest(const std::string& path, uint64_t bytes) {
  queue_.NoteRest(ready_.at(path).place, bytes);
}

void Candidates::NoteRead(const std::string& path) {
  Entry& entry = ready_.at(path);
  queue_.NoteSent(entry.place);
  entry.read = true;
  entry.since_read = {added_ - 1, added_ - 1};
  entry.noticed_again = false;
}

void Candidates::NoteRecorded(const std::string& path) {
  const Entry* const found = Find(path);
  // It was dropped after it was read, as a deleted file is.
  if (found == nullptr) return Touch(path);
  if (!found->read) return Add(path);
  const Entry old = *found;
  Erase(path);
  if (!old.noticed_again) return;
  Touch(path);
  Entry& entry = settling_.at(path);
  entry.Inherit(old.since_read);
  entry.own = std::max(old.own, old.since_read.carries);
  entry.holds = old.holds;
  entry.heard = old.heard;
}

// Also finds the losses that no event has reported.
Candidates::Verdict Candidates::JudgeOne(const JudgeFn& judge, const std::string& path,
                                         Entry* entry) {
  const SettleTimer before = entry->settling;
  const Verdict verdict = judge(path, &entry->settling);
  if (verdict == Verdict::kGone) {
    // Wait one turn for the event of the removal, which tells where the content may have gone.
    if (entry->heard && !std::exchange(entry->missed, true)) return Verdict::kWait;
    NoteLoss(path, {}, /*removed=*/true);
    return verdict;
  }
  const files::FileFacts &then = before.seen(), &now = entry->settling.seen();
  const bool changed = before.was_seen() && (verdict == Verdict::kDrop || now != then);
  const bool grows = now.inode == then.inode && now.size > then.size && !entry->settled;
  if (changed && !entry->heard && grows) {
    // Slow uploads grow side by side, so they pass on only what is their own.
    entry->owes.Inherit({entry->age.carries, entry->own});
  } else if (changed && (!entry->heard || (entry->settled && now.mtime_ns != then.mtime_ns))) {
    NoteLoss(path, {}, /*removed=*/false);
  }
  entry->holds = true;
  return verdict;
}

void Candidates::Judge(const JudgeFn& judge) {
  std::vector<Entries::iterator> settled;
  for (auto at = settling_.begin(); at != settling_.end();) {
    const auto entry = at++;
    const Verdict verdict = JudgeOne(judge, entry->first, &entry->second);
    if (verdict == Verdict::kWait && entry->second.settling.IsRestless(MonoNs()))
      restless_.insert(entry->first);
    if (verdict == Verdict::kDrop || verdict == Verdict::kGone) Erase(std::string(entry->first));
    if (verdict != Verdict::kReady) continue;
    entry->second.settled = true;
    settled.push_back(ready_.insert(settling_.extract(entry)).position);
  }
  Enqueue(settled);
}

Candidates::Totals Candidates::Sum() const {
  Totals totals;
  for (const auto& [path, entry] : ready_) {
    if (path == kCanaryFile || entry.place->paused) continue;
    totals.any_ready = true;
    if (!entry.read || entry.noticed_again) totals.ready_bytes += entry.place->bytes;
    totals.since_ns = std::min(totals.since_ns, entry.settling.first_ns());
  }
  for (const auto& [path, entry] : settling_) {
    if (!entry.settling.was_seen() || restless_.contains(path) || path == kCanaryFile) continue;
    totals.settling_bytes += entry.settling.seen().size;
    totals.since_ns = std::min(totals.since_ns, entry.settling.first_ns());
  }
  return totals;
}

void Candidates::Enqueue(const std::vector<Entries::iterator>& files) {
  std::vector<std::string> paths;
  std::vector<files::FileToCopy> to_copy;
  for (const Entries::iterator& file : files) {
    const files::FileFacts& facts = file->second.settling.seen();
    paths.push_back(file->first);
    to_copy.push_back({facts.size, facts.mtime_ns});
  }
  const std::vector<SendQueue::Place> places = queue_.Add(std::move(paths), to_copy, WallNs());
  for (size_t i = 0; i < files.size(); ++i) files[i]->second.place = places[i];
}

std::vector<std::string> Candidates::Next(size_t most) const {
  std::vector<std::string> paths;
  for (ReadyFile& file : NextFiles(most)) paths.push_back(std::move(file.path));
  return paths;
}

}  // namespace kembar::documents
