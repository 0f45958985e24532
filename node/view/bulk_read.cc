// SPDX-License-Identifier: Apache-2.0
// bulk_read.cc — see bulk_read.h.
#include "node/view/bulk_read.h"

#include <atomic>
#include <future>
#include <optional>
#include <utility>

#include "node/service/mutex.h"

namespace kembar {
namespace {

constexpr uint64_t kWorthReading = 10'000;

// Passes records from the thread that finds them to the one that reads them.
class Found {
 public:
  // False: nobody wants more.
  bool Add(uint64_t index) {
    const MutexLock lock(&mutex_);
    records_.Add(index);
    if (++count_ == kWorthReading) changed_.NotifyOne();
    return !ended_;
  }
  void End() {
    const MutexLock lock(&mutex_);
    ended_ = true;
    changed_.NotifyOne();
  }
  // Waits until many records, or all, were found. Returns nothing when there are no more.
  std::optional<IndexSet> Take() {
    MutexLock lock(&mutex_);
    while (count_ < kWorthReading && !ended_) changed_.Wait(&lock);
    if (std::exchange(count_, 0) == 0) return std::nullopt;
    return std::exchange(records_, {});
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  IndexSet records_ GUARDED_BY(mutex_);
  uint64_t count_ GUARDED_BY(mutex_) = 0;
  bool ended_ GUARDED_BY(mutex_) = false;
};

}  // namespace

Status ReadMany(const Store& store, const std::string& log, const ItemQuery& query,
                const ManyVisitor& each) {
  Found found;
  std::atomic<uint64_t> all{0};
  std::future<Status> search = std::async(std::launch::async, [&] {
    ItemQuery brief = query;
    brief.brief = true;
    uint64_t count = 0;
    Status searched = ForEachVersion(store, log, brief, [&](const ItemVersion& version) {
      ++count;
      return found.Add(version.index);
    });
    all = count;
    found.End();
    return searched;
  });
  Status read;
  bool going = true;
  while (going && read.ok()) {
    std::optional<IndexSet> records = found.Take();
    if (!records) break;
    read = ForEachFrame(store, log, *std::move(records),
                        [&](uint64_t /*index*/, std::string_view frame) {
                          going = each(frame, all);
                          return going;
                        });
  }
  found.End();
  const Status searched = search.get();
  return read.ok() ? searched : read;
}

}  // namespace kembar
