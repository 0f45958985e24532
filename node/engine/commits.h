// SPDX-License-Identifier: Apache-2.0
// commits.h — the logs of a node with their commit and local indices, as of the engine's last turn,
// and the calls that wait until an index grows. It is the part of Engine that is read without the
// loop.
//
// Thread-safety: any thread may call any method. `wake` runs on the loop's thread, or on the
// caller's if there is nothing to wait for. It never runs under the lock.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/service/mutex.h"
#include "replicator/log/sight.h"

namespace kembar {

class CommitTracker {
 public:
  struct Reach {
    uint64_t index = 0;  // 0 for an unknown log
    // How often it has fallen below what the caller may have read. Other records may follow then.
    uint64_t falls = 0;
  };
  Reach ReachOf(const std::string& log, Sight sight) const;
  uint64_t CommitIndex(const std::string& log) const {
    return ReachOf(log, Sight::kCommitted).index;
  }
  uint64_t LocalIndex(const std::string& log) const { return ReachOf(log, Sight::kLocal).index; }
  bool Holds(const std::string& log) const;
  std::vector<std::string> Logs() const;
  // Returns the logs whose indices have changed since the last call with this `seen`, and
  // updates `*seen`. If it is 0, all logs are returned.
  std::vector<std::string> LogsSince(uint64_t* seen) const;
  // Calls `wake` once: when the index of this sight is above `index`, which may be at once, when it
  // falls, when the log is not here any more, or when the engine stops. Returns an id for
  // CancelWait.
  uint64_t WaitCommit(const std::string& log, uint64_t index, std::function<void()> wake,
                      Sight sight = Sight::kCommitted);
  void CancelWait(uint64_t id);

 protected:
  // Adds a log, or changes its indices.
  void Publish(const std::string& log, uint64_t commit_index, uint64_t local_index);
  // Removes a log, and wakes everyone who waits for it.
  void Withdraw(const std::string& log);
  // Wakes everyone; later waits wake at once.
  void EndWaits();

 private:
  struct Wait {
    uint64_t index = 0;  // the wait ends when the index of `sight` is above this
    Sight sight = Sight::kCommitted;
    std::function<void()> wake;
  };
  struct Log {
    Reach committed, local;
    uint64_t change = 0;             // the value of changes_ when it was published
    std::map<uint64_t, Wait> waits;  // by id

    const Reach& For(Sight sight) const { return sight == Sight::kLocal ? local : committed; }
  };

  mutable Mutex commits_mutex_;
  std::map<std::string, Log> logs_ GUARDED_BY(commits_mutex_);
  uint64_t changes_ GUARDED_BY(commits_mutex_) = 0;
  uint64_t last_id_ GUARDED_BY(commits_mutex_) = 0;
  bool ended_ GUARDED_BY(commits_mutex_) = false;
};

}  // namespace kembar
