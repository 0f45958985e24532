// SPDX-License-Identifier: Apache-2.0
#include "node/repair/scrub.h"

#include <algorithm>
#include <chrono>
#include <sstream>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/store/rescue.h"
#include "node/store/small_file.h"

namespace kembar {
namespace {

constexpr uint64_t kScrubRateMin = uint64_t{1} << 20;
// A pass that is late, because the node was off or the records compress well, reads this fast.
constexpr uint64_t kScrubRateLate = uint64_t{32} << 20;
constexpr size_t kScrubStepBytes = size_t{256} << 10;
constexpr int64_t kScrubSaveMs = 10'000;
constexpr std::chrono::milliseconds kScrubIdle{250};
constexpr std::chrono::milliseconds kScrubAfterError{1'000};

}  // namespace

// A pass is planned to take a third of `every_s`. It is late at an age of three quarters of it.
uint64_t ScrubRate(uint64_t bytes, int64_t every_s, int64_t age_s) {
  const uint64_t planned = std::max(3 * bytes / static_cast<uint64_t>(every_s), kScrubRateMin);
  return 4 * age_s >= 3 * every_s ? std::max(2 * planned, kScrubRateLate) : planned;
}

// Without the file, the last reading is not known, and may be as old as the directory.
void Scrub::Start() {
  const Result<std::string> text = LoadSmallFile(options_.dir + kScrubFile);
  if (text.status().code() == Code::kCorrupt) {
    LogError("file_damaged error=\"{}\"", text.status().ToString());
  }
  std::istringstream in(text.ok() ? *text : "");
  int64_t scrubbed_us = 0;
  std::string place;
  if (in >> scrubbed_us >> begun_us_ >> part_ >> index_ >> place && part_ < kParts) {
    place_ = FromHex(place.substr(1)).value_or("");
  } else {
    scrubbed_us = store_->created_us();
    begun_us_ = 0;
  }
  scrubbed_us_ = scrubbed_us;
  const bool has_unread_packs = blobs_->adopting();
  if (has_unread_packs) BeginPass();
  if (has_unread_packs || !text.ok()) Save();
  thread_.Run([this] { Turn(); });
}

void Scrub::Stop() {
  {
    const MutexLock lock(&mutex_);
    if (std::exchange(stopping_, true)) return;
  }
  wake_.NotifyAll();
  thread_.Stop();
  if (begun_us_ != 0) Save();
}

// After an error, the next start begins at an earlier place.
void Scrub::Save() {
  std::ostringstream text;
  // With the "x", even an empty `place_` is read back as a word.
  text << scrubbed_us_ << ' ' << begun_us_ << ' ' << part_ << ' ' << index_ << " x" << ToHex(place_)
       << '\n';
  const Status saved = SaveSmallFile(options_.dir + kScrubFile, text.str());
  if (!saved.ok()) LogWarning("scrub_not_saved error=\"{}\"", saved.ToString());
  save_at_ms_ = MonoMs() + kScrubSaveMs;
}

void Scrub::BeginPass() {
  begun_us_ = WallUs();
  part_ = kLogFiles;
  place_.clear();
  bytes_ = index_ = 0;
}

void Scrub::Turn() {
  // A reading in the future means that the clock was set back.
  const int64_t age_us = WallUs() - scrubbed_us_;
  if (begun_us_ == 0 && age_us >= 0 && age_us < options_.every_s() * 1'000'000 / 3) {
    thread_.After(kScrubIdle, [this] { Turn(); });
    return;
  }
  if (begun_us_ == 0) BeginPass();
  // Only the packs that the index lists are read, and only they set the pace.
  if (part_ == kChunks && place_.empty()) {
    bytes_ = 0;
    if (blobs_->adopting()) {
      thread_.After(kScrubIdle, [this] { Turn(); });
      return;
    }
  }
  // The records are read twice: as files, and as records. Packs may be on another machine.
  if (bytes_ == 0) {
    bytes_ = 2 * store_->DiskBytes() + std::max(blobs_->DiskBytes(), blobs_->Stats().bytes);
  }
  const Status stepped = Step();
  if (stepped.code() == Code::kCancelled) return;
  if (!stepped.ok() && std::exchange(failed_, stepped.ToString()) != stepped.ToString()) {
    LogError("scrub_failed error=\"{}\"", failed_);  // if it lasts, the scrub is overdue
  }
  if (stepped.ok() && place_.empty() && ++part_ == kParts) {
    scrubbed_us_ = std::exchange(begun_us_, 0);
    part_ = kLogFiles;
    repairs_->CheckOwnFile();
    LogDebug("scrub_done bytes={} seconds={}", bytes_, (WallUs() - scrubbed_us_) / 1'000'000);
    Save();
  }
  if (MonoMs() >= save_at_ms_) Save();
  thread_.After(stepped.ok() ? std::chrono::milliseconds(0) : kScrubAfterError, [this] { Turn(); });
}

// The check of a blob file drops it from the kernel's cache. So its chunks come from the disk too.
Status Scrub::Step() {
  if (part_ == kRecords) return StepInRecords();
  if (part_ == kChunks) {
    ASSIGN_OR_RETURN(const size_t bytes, blobs_->CheckSome(&place_, kScrubStepBytes));
    Wait(bytes);
    return {};
  }
  DatabaseRescue& files = part_ == kLogFiles     ? store_->log_files()
                          : part_ == kIndexFiles ? store_->index_files()
                                                 : blobs_->files();
  ASSIGN_OR_RETURN(place_, files.CheckNext(place_, [this](size_t bytes) { return Wait(bytes); }));
  return {};
}

// Records that are appended meanwhile are new enough. Otherwise a pass would never end while the
// log grows faster than it is read.
Status Scrub::StepInRecords() {
  if (last_ == 0 && !place_.empty()) last_ = engine_->CommitIndex(place_);
  if (index_ < last_) {
    ASSIGN_OR_RETURN(const CheckedRecords checked,
                     CheckRecords(*store_, place_, index_ + 1, last_, kScrubStepBytes));
    if (!checked.damaged.empty()) repairs_->Suspect(place_, checked.damaged);
    index_ = checked.next - 1;
    Wait(checked.bytes);
    if (!checked.ended) return {};
  }
  std::vector<std::string> logs = engine_->Logs();
  std::ranges::sort(logs);
  const auto next = std::ranges::upper_bound(logs, place_);
  place_ = next == logs.end() ? "" : *next;
  index_ = last_ = 0;
  return {};
}

// A token bucket: at most 100 ms of unused time are saved up. False: the scrub is stopping.
bool Scrub::Wait(size_t bytes) {
  const int64_t age_s = (WallUs() - scrubbed_us_) / 1'000'000;
  const uint64_t rate = ScrubRate(bytes_, options_.every_s(), age_s);
  read_until_us_ =
      std::max(read_until_us_, MonoUs() - 100'000) + static_cast<int64_t>(bytes * 1'000'000 / rate);
  const EventLoop::Clock::time_point until{std::chrono::microseconds(read_until_us_)};
  MutexLock lock(&mutex_);
  while (!stopping_ && EventLoop::Clock::now() < until) wake_.WaitUntil(&lock, until);
  return !stopping_;
}

}  // namespace kembar
