// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/candidates.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/service/clock.h"
#include "replicator/schema/items.h"
#include "tools/documents/copy_order.h"

namespace kembar::documents {

bool Settling::IsStable(const FileFacts& facts, int64_t now_ns, int64_t wall_ns) {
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

bool Settling::IsLongStable(int64_t now_ns, int64_t wall_ns) const {
  const int64_t long_ns = std::max(10 * settle_ns_, 30 * kSecondNs);
  return now_ns - since_ns_ >= long_ns || wall_ns - long_ns >= seen_.ctime_ns;
}

// A file that was changed once while it waited behind a backlog is not restless. One that only
// grows may be an upload on a thin line.
bool Settling::IsRestless(int64_t now_ns) const {
  return changes_ > 3 &&
         now_ns - first_ns_ >= std::max(30 * settle_ns_, (rewritten_ ? 90 : 1'800) * kSecondNs);
}

void Candidates::Add(const std::string& path) {
  if (const auto ready = ready_.find(path); ready != ready_.end()) {
    ready->second.noticed_again = true;
    return;
  }
  if (settling_.try_emplace(path, Entry{Settling(settle_ns_), added_}).second) ++added_;
}

bool Candidates::HasOneOfFirst(uint64_t count) const {
  const auto is_one = [count](const auto& entry) {
    return entry.second.number < count && entry.first != kCanaryFile;
  };
  return std::ranges::any_of(settling_, is_one) || std::ranges::any_of(ready_, is_one);
}

bool Candidates::HasCalmOneOfFirst(uint64_t count) const {
  constexpr int64_t kOnAndOnNs = 25 * kSecondNs;
  const auto is_one = [count](const auto& file) {
    return file.second.number < count && file.first != kCanaryFile;
  };
  const auto is_calm_one = [&](const auto& file) {
    return is_one(file) && !restless_.contains(file.first) &&
           (file.second.settled || file.second.settling.changing_ns() < kOnAndOnNs);
  };
  return std::ranges::any_of(ready_, is_one) || std::ranges::any_of(settling_, is_calm_one);
}

std::string Candidates::LargestOfFirst(uint64_t count) const {
  const Entries::value_type* largest = nullptr;
  for (const Entries* entries : {&settling_, &ready_}) {
    for (const auto& file : *entries) {
      if (file.second.number >= count || file.first == kCanaryFile) continue;
      if (largest == nullptr ||
          file.second.settling.seen().size > largest->second.settling.seen().size) {
        largest = &file;
      }
    }
  }
  return largest == nullptr ? std::string() : largest->first;
}

void Candidates::Touch(const std::string& path) {
  const auto at = ready_.find(path);
  if (at == ready_.end()) return Add(path);
  at->second.noticed_again = true;
  order_.erase(at->second.place);
  settling_.insert(ready_.extract(at));
}

void Candidates::Erase(const std::string& path) {
  settling_.erase(path);
  restless_.erase(path);
  if (const auto ready = ready_.extract(path)) order_.erase(ready.mapped().place);
}

void Candidates::Move(const std::string& from, const std::string& to) {
  Entries moved;
  for (const Entries* entries : {&settling_, &ready_}) {
    for (auto at = entries->lower_bound(from); at != entries->end() && at->first.starts_with(from);
         ++at) {
      if (IsBelow(at->first, from)) moved.insert(*at);
    }
  }
  for (const auto& [old_path, old] : moved) {
    const std::string path = to + old_path.substr(from.size());
    Erase(old_path);
    Touch(path);
    Entry& entry = settling_.at(path);
    entry.number = std::min(entry.number, old.number);
    entry.settled = entry.settled || old.settled;
    entry.added_at_read = 0;  // what was read under this path is another file
  }
}

std::vector<Departure> Candidates::TakeDepartures(int64_t seen_ns) {
  const auto is_due = [seen_ns](const Departure& one) { return one.due_ns <= seen_ns; };
  std::vector<Departure> taken;
  std::ranges::copy_if(departures_, std::back_inserter(taken), is_due);
  std::erase_if(departures_, is_due);
  return taken;
}

void Candidates::NoteRest(const std::string& path, uint64_t bytes) {
  Entry& entry = ready_.at(path);
  entry.bytes = std::min(entry.bytes, bytes);
}

void Candidates::NoteRead(const std::string& path) {
  Entry& entry = ready_.at(path);
  entry.added_at_read = added_;
  entry.noticed_again = false;
}

void Candidates::NoteRecorded(const std::string& path) {
  const Entries& entries = ready_.contains(path) ? ready_ : settling_;
  const auto found = entries.find(path);
  // It was dropped after it was read, as a deleted file is.
  if (found == entries.end() || found->second.added_at_read == 0) return Add(path);
  const uint64_t number = found->second.added_at_read - 1;
  const bool again = found->second.noticed_again;
  Erase(path);
  if (!again) return;
  Add(path);
  settling_.at(path).number = number;
}

void Candidates::Judge(const JudgeFn& judge) {
  std::vector<Entries::iterator> settled;
  for (auto at = settling_.begin(); at != settling_.end();) {
    const auto entry = at++;
    const Verdict verdict = judge(entry->first, &entry->second.settling);
    if (verdict == Verdict::kWait && entry->second.settling.IsRestless(MonoNs()))
      restless_.insert(entry->first);
    if (verdict == Verdict::kGone && entry->first != kCanaryFile) {
      // A program may delete a file just before it writes the converted one.
      const Entry& gone = entry->second;
      const int64_t due_ns = MonoNs() + (gone.settled ? settle_ns_ : settle_ns_ / 4);
      departures_.push_back({gone.number, due_ns, gone.settled, gone.settling.changing_ns()});
    }
    if (verdict == Verdict::kDrop || verdict == Verdict::kGone) Erase(std::string(entry->first));
    if (verdict != Verdict::kReady) continue;
    entry->second.settled = true;
    entry->second.bytes = entry->second.settling.seen().size;
    settled.push_back(ready_.insert(settling_.extract(entry)).position);
  }
  Enqueue(settled);
}

uint64_t Candidates::Bytes() const {
  uint64_t bytes = 0;
  for (const auto& [path, entry] : ready_) bytes += entry.bytes;
  for (const auto& [path, entry] : settling_) bytes += entry.settling.seen().size;
  return bytes;
}

void Candidates::Enqueue(const std::vector<Entries::iterator>& files) {
  std::vector<FileToCopy> to_copy;
  to_copy.reserve(files.size());
  for (const Entries::iterator& file : files) {
    to_copy.push_back({file->second.bytes, file->second.settling.seen().mtime_ns});
  }
  auto place = order_.begin();
  uint64_t older = 0, together = 0;  // the bytes before `place`: of earlier files, and of these
  for (const size_t number : CopyOrder(to_copy, WallNs())) {
    const Entries::iterator& file = files[number];
    Entry& entry = file->second;
    for (; place != order_.end(); ++place) {
      const uint64_t next = ready_.at(*place).bytes + kOpenBytes;
      if (older + next > entry.bytes) break;
      older += next;
    }
    together += entry.bytes + kOpenBytes;
    entry.urgent = together <= kUrgentBytes;
    entry.place = order_.insert(place, file->first);
  }
}

std::vector<ReadyFile> Candidates::NextFiles(size_t most) const {
  std::vector<ReadyFile> files;
  for (auto path = order_.begin(); path != order_.end() && files.size() < most; ++path) {
    const Entry& entry = ready_.at(*path);
    files.push_back({*path, entry.bytes, entry.urgent});
  }
  return files;
}

std::vector<std::string> Candidates::Next(size_t most) const {
  std::vector<std::string> paths(std::min(most, order_.size()));
  std::copy_n(order_.begin(), paths.size(), paths.begin());
  return paths;
}

}  // namespace kembar::documents
