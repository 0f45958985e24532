// SPDX-License-Identifier: Apache-2.0
// outage_history.h — the one account of a log's outages. The verdict of the page, its history and
// the outage report all read it, during an outage and after it.
//
// The log does not show which site was unreachable, or what the recovery point was meanwhile. So a
// node notes what it sees whenever it looks, and keeps that in the file `outages`. A long time
// between two looks is an outage of this site itself. node/view/outage.h adds what the log shows.
//
// The file is written when an outage begins or ends, and once a minute while logs get records. The
// time of the last look is its modification time, so an idle node writes no data.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/service/mutex.h"
#include "node/view/outage.h"

namespace kembar {

struct OutageAccount {
  std::vector<Outage> outages = {};  // the latest first
  // Of earlier times, the account has only what the log shows.
  int64_t watched_since_us = INT64_MAX;
  // When the log last had no mirror, and when uploads last had a backlog; 0: never. Neither is an
  // outage.
  int64_t alone_us = 0, backlog_us = 0;
  int64_t interrupted_us = 0;  // the end of the last outage, even if it is too short for the list
};

class OutageHistory {
 public:
  // `store` must outlive this object.
  OutageHistory(const Store* store, const std::string& dir);

  // Looks at all logs, and saves the file. The owner calls it several times a minute.
  void Note(const NodeFacts& node);
  // Looks at this log, and returns its outages that had not ended before `since_us`.
  Result<OutageAccount> Of(const NodeFacts& node, const std::string& log, int64_t since_us);

 private:
  // Its `outages` are those that this node has seen, the oldest first. They may overlap.
  struct Watched : OutageAccount {
    Outage last = {};      // the last look: its `start_us`, `as_of` and `safe_until_us`
    int64_t awake_us = 0;  // the end of this site's own last outage
  };
  Result<std::vector<Outage>> Present(const NodeFacts& node, const std::string& log,
                                      const Watched& watched);
  Result<Watched*> Look(const NodeFacts& node, const std::string& log) REQUIRES(mutex_);
  void Save(int64_t now_us) REQUIRES(mutex_);

  const Store* const store_;
  RecordingHistory recording_;
  const std::string file_;
  Mutex mutex_;
  std::map<std::string, Watched> logs_ GUARDED_BY(mutex_);  // by the log's id and its UUID
  bool is_newer_ = false;  // the file has a later format, so it is neither read nor written
  bool urgent_ GUARDED_BY(mutex_) = false;  // an outage has begun or ended since the last write
  bool moved_ GUARDED_BY(mutex_) = false;   // a log has got records since then
  int64_t written_us_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kembar
