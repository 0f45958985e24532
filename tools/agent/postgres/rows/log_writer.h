// SPDX-License-Identifier: Apache-2.0
// log_writer.h — appends the batches of a database's capture.
#pragma once

#include <poll.h>
#include <atomic>
#include <deque>
#include <thread>

#include "node/service/fd.h"
#include "node/service/mutex.h"
#include "tools/agent/base/log_client.h"
#include "tools/agent/postgres/rows/capturer.h"

namespace kembar::agent {

// Lets other threads wake a thread that waits in poll.
//
// Thread-safety: any thread may call Wake. Only the waiting thread calls the rest.
class Wakeup {
 public:
  void Wake() {
    if (!woken_.exchange(true)) Signal(fd_);
  }
  // The descriptor is readable after Wake, until Wait is called.
  int fd() const { return fd_.get(); }
  // Waits until Wake is called or the timeout expires.
  void Wait(int timeout_ms) {
    pollfd waiting{.fd = fd(), .events = POLLIN, .revents = 0};
    eventfd_t count = 0;
    if (::poll(&waiting, 1, timeout_ms) <= 0) return;
    ::eventfd_read(fd(), &count);
    woken_ = false;
  }

 private:
  const Fd fd_ = MakeSignal();
  std::atomic<bool> woken_ = false;  // fd_ is readable
};

// Appends batches on its own thread, so that the session's thread can answer the PostgreSQL server
// while a node is unreachable.
//
// Thread-safety: used by one thread. Acknowledgements arrive on another thread and wake it.
class LogWriter {
 public:
  // Starts at the position from LogClient::Fence. Gives up when nothing was acknowledged for 20 s.
  // Acknowledgements and failures wake `wakeup`, which must outlive the writer. The destructor
  // drops unacknowledged batches.
  LogWriter(const LogClient& log, const SourceCursor& cursor, Wakeup* wakeup);

  // Many batches at once cost little more than one, so they are collected for up to this time.
  static constexpr client::Millis kGatherFor{100};

  // Takes a batch and never waits. The caller must wait for capacity. A synchronous one leaves at
  // once, and is acknowledged only when it is committed.
  void Push(Batch batch);
  // Sends the collected batches at once.
  void Expedite();

  struct Progress {
    Status status;       // why the writer has given up
    size_t waiting = 0;  // batches that are not acknowledged
    size_t waiting_bytes = 0;
    // The following fields describe what was acknowledged; 0: nothing yet.
    Lsn boundary = 0;          // the LSN of the last marker that ends a transaction
    Lsn committed = 0;         // the last boundary that is known to be at both sites
    uint64_t position = 0, epoch = 0;
    uint64_t index = 0;        // the index of the last record
    int64_t canary_us = 0;     // when the last canary was acknowledged
    int64_t committed_us = 0;  // the commit time of the last whole transaction
    uint64_t batches = 0;      // how many batches

    bool HasCapacity() const;
  };
  Progress progress() const {
    const MutexLock lock(&mutex_);
    return progress_;
  }

 private:
  Status Write(const std::stop_token& stop, const std::string& source, uint64_t position);
  std::vector<Batch> TakeCollected();
  void OnAck(const v1::AppendResponse& response);

  Wakeup* const wakeup_;
  // Only thread_ uses these four.
  client::Cluster cluster_;
  client::Appender appender_;
  std::deque<Batch> sent_;  // batches that are not acknowledged; the appender has their drafts
  int acks_to_come_ = 0;    // in the message that is being read

  mutable Mutex mutex_;
  std::vector<Batch> collected_ GUARDED_BY(mutex_);
  bool expedite_ GUARDED_BY(mutex_) = false;
  Progress progress_ GUARDED_BY(mutex_);
  std::jthread thread_;
};

}  // namespace kembar::agent
