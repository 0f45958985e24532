// SPDX-License-Identifier: Apache-2.0
// stall_detector.h — detects a session that has waited ten seconds for a standby, or for Kembar.
// PostgreSQL does not show when a wait began, so this needs several probes.
//
// Pure. guard_connection.h takes the probes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "replicator/health/conditions/conditions.h"

namespace kembar::agent {

inline constexpr int64_t kStallMs = 10'000;

struct SessionWait {
  std::string id;                // it stays the same as long as this wait lasts
  std::string holder = {};       // the process of Kembar that is in the way; empty: a commit waits
  std::string holder_name = {};  // its application_name
  bool holder_reads = false;     // it is a copy, an audit or a dump of this agent
  bool of_kembar = false;        // the session that waits is Kembar's, too
};

struct WaitSample {
  std::vector<SessionWait> waits = {};
  bool sees_all = true;            // false: the commits of some roles are hidden from this one
  std::string standby_names = {};  // synchronous_standby_names
  bool catalog_locked = false;     // a session waits for a catalog, so a login may hang
  bool agent_runs = false;
  bool agent_probes = false;  // its watch has just asked, so it is not frozen

  // These describe the slot of this capture.
  bool streams = false;
  uint64_t confirmed = 0;
  uint64_t written = 0;   // the server had written WAL up to here after `waits` were read
  std::string lock = {};  // the lock for which the stream waits; empty: none
};

// The answer for a stalled stream, where nobody can probe. `standby_names` are the last known ones.
std::vector<Alarm> StallAlarmsWithoutProbe(const std::string& standby_names,
                                           const std::string& agent_name);

class StallDetector {
 public:
  explicit StallDetector(std::string agent_name) : agent_name_(std::move(agent_name)) {}

  // Takes the setting as the log has it. It counts until the first probe.
  void Recall(const std::string& standby_names);
  // A probe begins. It may fail, or hang.
  void NoteAsking(int64_t now_ms) { asking_ms_ = asking_ms_.value_or(now_ms); }
  void Take(WaitSample sample, int64_t now_ms);
  // A server that does not run has no session.
  void NoteDown(int64_t now_ms) { Follow({}, now_ms); }

  // The stream has last got on at `moved_ms`. Only a probe ends an alarm.
  const std::vector<Alarm>& Alarms(int64_t now_ms, int64_t moved_ms);
  // When a probe has last given a sure answer. It is not sure while a wait of unknown age goes on.
  std::optional<int64_t> sure_ms() const { return sure_ms_; }
  // The readers for which a session has waited so long at the last probe.
  std::vector<std::string> ReadersInTheWay(int64_t for_ms) const;

 private:
  struct Followed {
    SessionWait wait;
    int64_t since_ms = 0;
    uint64_t written = 0;    // a waiting commit lies before this place
    bool age_known = false;  // a probe just before that time did not have it
  };
  void Follow(const WaitSample& sample, int64_t now_ms);
  Alarm AlarmOf(const Followed& one, const WaitSample& sample) const;

  std::string agent_name_, standby_names_;
  bool has_setting_ = false;  // from the server itself
  std::map<std::string, Followed> waits_;
  std::optional<int64_t> asking_ms_, probed_ms_, sure_ms_;
  std::vector<Alarm> alarms_;
};

}  // namespace kembar::agent
