// SPDX-License-Identifier: Apache-2.0
// engine_disk.cc — see engine_disk.h.
#include "node/engine/engine_disk.h"

#include <spdlog/spdlog.h>

#include <chrono>
#include <map>
#include <set>
#include <string_view>
#include <utility>

namespace kembar {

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
    if (!result.status.ok()) Fail(result.status);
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
    if (status.ok() && write.batch != nullptr) recent_.Add(write.log, write.batch);
  }
  return status;
}

std::string GroupWriter::error() const {
  MutexLock lock(&mutex_);
  return error_;
}

void GroupWriter::Fail(const Status& status) {
  MutexLock lock(&mutex_);
  if (!error_.empty()) return;
  error_ = status.ToString();
  spdlog::critical("store_closed code={} error=\"{}\"", CodeName(status.code()), error_);
}

// ---- Reading -----------------------------------------------------------------------------------

struct CatchUpReader::Room {
  struct Peer {
    size_t held = 0;                    // bytes that were read and are still in memory
    std::vector<Workers::Job> waiting;  // for room
  };
  Workers worker{"kembar-reader", 1};
  Mutex mutex;
  std::map<std::string, Peer> peers GUARDED_BY(mutex);

  // False: there is no room now, and `again` runs later, when there may be some.
  bool Enter(const std::string& name, Workers::Job again) {
    MutexLock lock(&mutex);
    Peer& peer = peers[name];
    if (peer.held < kPeerBytesMax) return true;
    peer.waiting.push_back(std::move(again));
    return false;
  }
  void Hold(const std::string& name, size_t bytes) {
    MutexLock lock(&mutex);
    peers[name].held += bytes;
  }
  void Release(const std::string& name, size_t bytes) {
    MutexLock lock(&mutex);
    Peer& peer = peers[name];
    peer.held -= bytes;
    for (Workers::Job& job : std::exchange(peer.waiting, {})) worker.Run(std::move(job));
  }
};

CatchUpReader::CatchUpReader(Store* store, Engine::SendFn send, DoneFn done)
    : store_(store),
      send_(std::move(send)),
      done_(std::move(done)),
      room_(std::make_shared<Room>()) {}

void CatchUpReader::Stop() { room_->worker.Stop(); }

void CatchUpReader::Submit(const std::string& log, const ReadAndSend& order) {
  room_->worker.Run([this, log, order] { Serve(log, order); });
}

void CatchUpReader::Serve(const std::string& log, const ReadAndSend& order) {
  const std::string& peer = order.peer;
  if (!room_->Enter(peer, [this, log, order] { Serve(log, order); })) return;
  PeerRead read = ReadForPeer(*store_, log, order);
  if (read.entries.batch != nullptr) {
    const size_t bytes = read.entries.batch->bytes;
    room_->Hold(peer, bytes);
    bytes_ += bytes;
    read.entries.claim = std::shared_ptr<void>(
        nullptr, [room = room_, peer, bytes](void*) { room->Release(peer, bytes); });
    send_(peer, log, std::move(read.entries));
  }
  done_(log, std::move(read.done));
}

}  // namespace kembar
