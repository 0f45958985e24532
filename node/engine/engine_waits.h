// SPDX-License-Identifier: Apache-2.0
// engine_waits.h — the commit index of every log, as the rest of the node sees it, and the calls
// that wait until it grows.
//
// Owned by Engine. The loop's thread writes it; any thread may read it or wait. `wake` runs on
// the thread that publishes, or on the caller's if there is nothing to wait for. It never runs
// under the lock.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/service/mutex.h"

namespace kembar {

class CommitWatch {
 public:
  using Wake = std::function<void()>;

  // Adds a log, or raises its commit index.
  void Publish(const std::string& log, uint64_t commit_index);
  // Wakes everyone who waits for this log.
  void Remove(const std::string& log);
  std::optional<uint64_t> CommitIndex(const std::string& log) const;  // none: an unknown log
  std::vector<std::string> Logs() const;
  // See Engine::LogsSince.
  std::vector<std::string> LogsSince(uint64_t* seen) const;

  // See Engine::WaitCommit.
  uint64_t Wait(const std::string& log, uint64_t index, Wake wake);
  void Cancel(uint64_t id);
  // Wakes everyone; later waits wake at once.
  void Close();

 private:
  struct Waiter {
    uint64_t id = 0;
    Wake wake;
  };
  using Waiters = std::multimap<uint64_t, Waiter>;  // by the index that must be exceeded

  mutable Mutex mutex_;
  struct Commit {
    uint64_t index = 0;
    uint64_t change = 0;  // the value of changes_ when it was published
  };
  std::map<std::string, Commit> commits_ GUARDED_BY(mutex_);
  uint64_t changes_ GUARDED_BY(mutex_) = 0;
  std::map<std::string, Waiters> waiters_ GUARDED_BY(mutex_);
  std::map<uint64_t, std::pair<std::string, Waiters::iterator>> by_id_ GUARDED_BY(mutex_);
  uint64_t next_id_ GUARDED_BY(mutex_) = 1;
  bool closed_ GUARDED_BY(mutex_) = false;
};

}  // namespace kembar
