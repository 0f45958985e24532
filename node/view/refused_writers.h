// SPDX-License-Identifier: Apache-2.0
// refused_writers.h — a fold of the agents that run but may not record their source
// (replicator/schema/writer.h). So every site names them, even if the real writer is down.
//
// Thread-safety: Of may be called from any thread. The follower calls the rest.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/service/mutex.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/log/fold.h"
#include "replicator/log/store.h"

namespace kembar {

class RefusedWriters final : public Fold {
 public:
  // The store must outlive this object.
  explicit RefusedWriters(const Store* store) : store_(store) {}

  // Returns an alarm for each agent that has said lately that it is refused.
  std::vector<Alarm> Of(const std::string& log, int64_t now_us) const;

  Applied applied(const std::string& log) const override;
  Status Apply(const std::string& log, std::span<const RecordView> records,
               const Applied& end) override;
  Status Rewind(const std::string& log, const Applied& committed) override;
  Status Forget(const std::string& log) override;

 private:
  struct Agent {
    Alarm alarm;
    int64_t time_us = 0;
  };
  struct Log {
    Applied applied;
    std::map<std::string, Agent> agents;  // by item
  };
  static void Take(const Record& record, Log* state);

  const Store* const store_;
  mutable Mutex mutex_;
  std::map<std::string, Log> logs_ GUARDED_BY(mutex_);
};

}  // namespace kembar
