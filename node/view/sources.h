// SPDX-License-Identifier: Apache-2.0
// sources.h — a fold of what agents and people report in a log: when each capture last made
// progress and what is wrong with it, how the warm standbys are, the last restore drill, the
// archives, and which alarms are acknowledged. So every site sees when a capture has stopped, or
// fails repeatedly.
//
// The agent writes its reports into the log (tools/agent/base/reporter.h). Other records of a
// capture do not prove progress, because a session that fails at once also appends some. Imports
// run only when somebody starts them, so they are not listed.
//
// Each record is read once, and only if it counts (replicator/schema/authors.h). Every report has
// a limit of size, because one status tells of all logs of a hub.
//
// Thread-safety: Of, Describe and RaiseFor may be called from any thread. The follower calls the
// rest.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/service/clock.h"
#include "node/service/mutex.h"
#include "replicator/health/alarms/alarms.h"
#include "replicator/health/recovery/takeovers.h"
#include "replicator/log/fold.h"
#include "replicator/log/store.h"
#include "replicator/schema/incident.h"

namespace kembar {

// One reading of both clocks for a whole status. With two, its recovery point would go back by
// their gap.
struct StatusTime {
  int64_t wall_us = WallUs();
  int64_t mono_ms = MonoMs();
};

// The first primary site of a log, from the payload of its first record; empty: it is unreadable.
std::string OriginalSiteOf(std::string_view first_payload);

class SourceTracker final : public Fold {
 public:
  // The store must outlive this object. Only people of `institution` can end the alarms of `node`.
  // Without certificates (`institution` is empty) nobody knows who a person is: every
  // acknowledgement counts, and nobody asks for a second person.
  SourceTracker(const Store* store, std::string node, std::string institution)
      : store_(store), node_(std::move(node)), institution_(std::move(institution)) {}

  // Returns the captures of a log, ordered by name. Their silence is measured up to `now`.
  std::vector<SourceSeen> Of(const std::string& log, StatusTime now = {}) const;
  // Adds the sources, the drills and the acknowledgements to `facts`, which has the log's status.
  Status Describe(const std::string& log, LogFacts* facts, StatusTime now = {}) const;

  // Raises alarms of a capture for a while, beside those in the log. They replace those of the last
  // call. `trouble` is as in the log; empty: there are none.
  void RaiseFor(const std::string& log, const std::string& source, std::string_view trouble,
                int64_t for_ms);

  Applied applied(const std::string& log) const override;
  Status Apply(const std::string& log, std::span<const RecordView> records,
               const Applied& end) override;
  Status Rewind(const std::string& log, const Applied& committed) override;
  Status Forget(const std::string& log) override;

 private:
  struct Source {
    SourceSeen seen;
    bool progressed = false;  // it has reported progress at least once
    std::string reporter;     // who has appended its last own report
    int64_t read_ms = 0;      // when this node read the record, by its steady clock
  };
  struct Standby {
    PartProof seen;
    uint64_t index = 0;
    int64_t every_s = 0;
    int64_t read_ms = 0;
  };
  struct Raised {
    std::vector<Alarm> alarms;
    int64_t until_ms = 0;  // by the steady clock
  };
  struct Log {
    Applied applied;
    std::map<std::string, Source> sources;
    std::map<std::string, Standby> standbys;
    // The notes about what is excluded from a capture (ExclusionNote).
    std::map<std::string, Alarm> excluded;  // by source
    // Rows and files that an old server had accepted, and that a takeover did not bring (LateFind).
    struct LateData {
      std::string site;
      uint64_t amount = 0;
      bool of_clone = false;
    };
    std::map<std::string, LateData> late;  // by item
    WriterItems of_folder;                 // only the move and the fill
    std::optional<FillProgress> fill_left;  // as the agent has reported it since the fill began
    std::string original_site;
    TakeoverRecord last_takeover;  // only its site and its records
    DrillsSeen drills;
    DrillSelector drill_history;
    std::map<std::string, ArchiveReport> archives;
    IncidentRegistry incidents;
    // By Alarm::key: the newest record in which one of our people has acknowledged it at this node.
    std::map<std::string, uint64_t> acknowledged;
    // By Alarm::key and person: the newest record that acknowledges it, at any node.
    std::map<std::pair<std::string, std::string>, uint64_t> people;
    // What our people have accepted at this node. It is replaced, because statuses share it.
    std::shared_ptr<const AcceptedGaps> accepted;
  };

  std::optional<Log> CopyOf(const std::string& log) const EXCLUDES(mutex_);
  // What the records up to `as_of` say.
  Result<Log> Read(const std::string& log, uint64_t as_of) const;
  void Take(const Record& record, Log* state) const;
  static void TakeTakeover(const Record& record, Log* state);
  static void TakeFill(const Record& record, Log* state);
  static void TakeCarried(const Record& record, Log* state);
  static void TakeStandby(const Record& record, Log* state);
  static std::vector<PartProof> StandbysOf(const Log& state);
  void TakeAcknowledgement(const Record& record, Log* state) const;
  Status AddAcknowledged(const std::string& log, const Log& state, LogFacts* facts) const;

  const Store* const store_;
  const std::string node_, institution_;
  mutable Mutex mutex_;
  std::map<std::string, Log> logs_ GUARDED_BY(mutex_);
  // By log and by source: the alarms that did not come through the log.
  std::map<std::string, std::map<std::string, Raised>> raised_ GUARDED_BY(mutex_);
};

}  // namespace kembar
