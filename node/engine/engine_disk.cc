// SPDX-License-Identifier: Apache-2.0
#include "node/engine/engine_disk.h"

#include <chrono>
#include <set>
#include <string_view>

#include "node/service/log.h"
#include "replicator/core/damage.h"

namespace kembar {

// ---- Recent batches ----------------------------------------------------------------------------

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

// ---- Writing -----------------------------------------------------------------------------------

void GroupWriter::Submit(std::vector<LogWrite> writes) {
  MutexLock lock(&mutex_);
  queue_.Add(std::move(writes));
  if (std::exchange(writing_, true)) return;
  lock.Unlock();
  worker_.Run([this] { WriteNext(); });
}

void GroupWriter::WriteNext() {
  std::vector<LogWrite> group;
  {
    MutexLock lock(&mutex_);
    group = queue_.TakeGroup();
    writing_ = !group.empty();
    if (!writing_) return;
  }
  const Status status = WriteGroup(group);
  std::vector<WriteResult> results = FinishGroup(*store_, group, status);
  for (const WriteResult& result : results) {
    if (result.status.ok()) continue;
    const MutexLock lock(&mutex_);
    if (!error_.empty()) break;
    error_ = result.status.ToString();
    LogCritical("store_closed code={} error=\"{}\"", CodeName(result.status.code()), error_);
  }
  done_(std::move(results));
  worker_.Run([this] { WriteNext(); });
}

Status GroupWriter::WriteGroup(const std::vector<LogWrite>& group) {
  std::set<std::string_view> logs;
  for (const LogWrite& write : group) {
    logs.insert(write.log);
    if (write.truncate || write.remove) recent_.Forget(write.log);
  }
  const auto start = std::chrono::steady_clock::now();
  Status status = store_->Write(group);
  seconds_.Observe(std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count());
  group_logs_ += logs.size();
  for (const LogWrite& write : group) {
    // This line is evidence that a dishonest primary cannot erase, whatever records it sends.
    if (status.ok() && write.truncate) {
      LogWarning("records_quarantined log={} from={} why=\"{}\"", write.log,
                 write.truncate->after + 1, write.truncate->origin);
    }
    // A gap may be repaired, so its readers must ask the store.
    const bool has_records = write.batch != nullptr && write.batch->lost_edge.empty();
    if (status.ok() && has_records) recent_.Add(write.log, write.batch);
  }
  return status;
}

std::string GroupWriter::error() const {
  MutexLock lock(&mutex_);
  return error_;
}

// ---- Reading -----------------------------------------------------------------------------------

struct CatchUpReader::SendBudget {
  struct Peer {
    size_t held = 0;                            // bytes that were read and are still in memory
    std::vector<Workers::Job> waiting;          // jobs that wait until `held` is lower
    std::map<std::string, ReadAndSend> orders;  // by log; one job runs or waits for each
  };
  Workers worker{"kembar-reader", 1};
  Mutex mutex;
  std::map<std::string, Peer> peers GUARDED_BY(mutex);
};

CatchUpReader::CatchUpReader(Store* store, SendToPeer send, DoneFn done, IsLostFn is_lost)
    : store_(store),
      send_(std::move(send)),
      done_(std::move(done)),
      is_lost_(std::move(is_lost)),
      budget_(std::make_shared<SendBudget>()) {}

void CatchUpReader::Stop() { budget_->worker.Stop(); }

void CatchUpReader::Submit(const std::string& log, const ReadAndSend& order) {
  const MutexLock lock(&budget_->mutex);
  const bool is_new = budget_->peers[order.peer].orders.insert_or_assign(log, order).second;
  if (is_new) budget_->worker.Run([this, name = order.peer, log] { Serve(name, log); });
}

void CatchUpReader::Serve(const std::string& name, const std::string& log) {
  MutexLock lock(&budget_->mutex);
  SendBudget::Peer& peer = budget_->peers[name];  // peers are never erased
  if (peer.held >= kPeerBytesMax)
    return peer.waiting.push_back([this, name, log] { Serve(name, log); });
  const ReadAndSend order = std::move(peer.orders.extract(log).mapped());
  lock.Unlock();
  PeerRead read = ReadForPeerPastDamage(
      *store_, log, order, [&](uint64_t index) { return is_lost_ && is_lost_(name, log, index); });
  if (read.entries.batch != nullptr) {
    const size_t bytes = read.entries.batch->bytes;
    bytes_ += bytes;
    lock.Lock();
    peer.held += bytes;
    lock.Unlock();
    // The claim's deleter gives the bytes back to the budget when the link drops the message.
    read.entries.claim = std::shared_ptr<void>(nullptr, [budget = budget_, &peer, bytes](void*) {
      const MutexLock releasing(&budget->mutex);
      peer.held -= bytes;
      for (Workers::Job& job : std::exchange(peer.waiting, {})) budget->worker.Run(std::move(job));
    });
    send_(name, log, std::move(read.entries));
  }
  done_(log, std::move(read.done));
}

}  // namespace kembar
