// SPDX-License-Identifier: Apache-2.0
// recent.cc — see recent.h.
#include "node/engine/recent.h"

namespace kembar {
namespace {

constexpr size_t kBytesMax = size_t{32} << 20;  // of frames, over all logs

}  // namespace

void RecentBatches::Add(const std::string& log, SharedBatch batch) {
  const MutexLock lock(&mutex_);
  const Place place(log, batch->first_index);
  bytes_ += batch->bytes;
  batches_[place] = std::move(batch);
  oldest_.push(place);
  while (bytes_ > kBytesMax) {
    const auto old = batches_.find(oldest_.front());
    oldest_.pop();
    if (old == batches_.end()) continue;
    bytes_ -= old->second->bytes;
    batches_.erase(old);
  }
}

void RecentBatches::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  auto batch = batches_.lower_bound({log, 0});
  while (batch != batches_.end() && batch->first.first == log) {
    bytes_ -= batch->second->bytes;
    batch = batches_.erase(batch);
  }
}

std::vector<SharedBatch> RecentBatches::Read(const std::string& log, uint64_t from, uint64_t to,
                                             size_t bytes_max) const {
  std::vector<SharedBatch> found;
  const MutexLock lock(&mutex_);
  size_t bytes = 0;
  auto batch = batches_.find({log, from});
  for (; batch != batches_.end() && batch->first == Place(log, from); ++batch) {
    bytes += batch->second->bytes;
    from = batch->second->last_index() + 1;
    if (bytes > bytes_max || batch->second->last_index() > to) break;
    found.push_back(batch->second);
  }
  return found;
}

uint64_t RecentBatches::NextBegin(const std::string& log, uint64_t index) const {
  const MutexLock lock(&mutex_);
  const auto next = batches_.upper_bound({log, index});
  return next != batches_.end() && next->first.first == log ? next->first.second : UINT64_MAX;
}

}  // namespace kembar
