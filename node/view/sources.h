// SPDX-License-Identifier: Apache-2.0
// sources.h — the captures that feed a log, when each last made progress, and what is wrong with
// it. So every site sees when a capture has stopped, or fails repeatedly. This fold also keeps the
// last restore drill.
//
// The agent writes this into the log (tools/agent/reporter.h). Other records of a capture do not
// prove progress, because a session that fails at once also appends some. Imports run only when
// somebody starts them, so they are not listed.
//
// Thread-safety: Of may be called from any thread. The follower calls the rest.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/service/mutex.h"
#include "replicator/health/alarms.h"
#include "replicator/log/fold.h"
#include "replicator/log/store.h"

namespace kembar {

class Sources final : public Fold {
 public:
  // The store must outlive this object.
  explicit Sources(const Store* store) : store_(store) {}

  // Ordered by name.
  std::vector<SourceSeen> Of(const std::string& log) const;
  DrillsSeen DrillsOf(const std::string& log) const;

  Applied applied(const std::string& log) const override;
  Status Apply(const std::string& log, std::span<const RecordView> records,
               const Applied& end) override;
  Status Rewind(const std::string& log, const Applied& committed) override;
  Status Forget(const std::string& log) override;

 private:
  struct Source {
    SourceSeen seen;
    bool progressed = false;  // at least once
    int64_t read_ms = 0;      // when this node read that, by its steady clock
  };
  struct Log {
    Applied applied;
    std::map<std::string, Source> sources;
    DrillsSeen drills;
  };
  // Applies one record that says something about a source, or a drill.
  static void Take(const Record& record, Log* log);

  const Store* const store_;
  mutable Mutex mutex_;
  std::map<std::string, Log> logs_ GUARDED_BY(mutex_);
};

}  // namespace kembar
