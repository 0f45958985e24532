// SPDX-License-Identifier: Apache-2.0
// drill_limits.h — a drill's limits of disk space and time, and the age of its recovery point. The
// log is untrusted input, and the disk may be that of the node. So a drill is measured before it
// begins, and watched while it runs.
//
// Thread-safety: the functions are pure, except MeasureDrillSpace. DrillWatchdog is thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>

#include "tools/common/client/deadline.h"
#include "tools/restore/plan/restore_plan.h"

namespace kembar::office {

// Disk space: what is free, what is needed, or what must stay.
struct DrillSpace {
  uint64_t bytes = 0;
  uint64_t files = 0;
};
Result<DrillSpace> MeasureDrillSpace(const std::string& directory);

// What the restored office takes. The log stores equal files once, and a restore does not.
DrillSpace SpaceOfRestored(const restore::RestorePlan& copy);
// What must stay free. `configured` is drill.reserve, and `node_bytes` is what the node needs to
// take documents; 0: not said.
DrillSpace DrillReserve(uint64_t configured, uint64_t node_bytes);
// kFull: `needed` does not fit into `free` beside the reserve.
Status CheckDrillSpace(const std::string& directory, const DrillSpace& free,
                       const DrillSpace& needed, const DrillSpace& reserve);
// After how many seconds a drill is stopped. `configured` is drill.seconds_max.
int64_t DrillSeconds(int64_t configured, const DrillSpace& restored);

// The age of the recovery point, in seconds. Without one, nothing is proven since the log has
// begun.
double AgeOfPlan(const restore::RestorePlan& plan, int64_t log_begun_us, int64_t now_us);

// Stops a drill at its deadline, or when its disk is down to the reserve.
class DrillWatchdog {
 public:
  struct Limits {
    std::string directory;
    DrillSpace reserve;
    int64_t seconds = 0;  // only to be shown
    client::Deadline deadline = client::Deadline::Never();
  };
  // `on_stop` is called once, on another thread.
  DrillWatchdog(Limits limits, std::function<void()> on_stop);

  std::stop_token token() const { return stopped_.get_token(); }
  // Why the drill was stopped. kTimeout: by the deadline. OK: it was not.
  Status reason() const;

 private:
  Status Probe() const;
  void Run(const std::stop_token& ended);

  const Limits limits_;
  const std::function<void()> on_stop_;
  mutable std::mutex mutex_;
  Status reason_;  // guarded by mutex_
  std::stop_source stopped_;
  std::jthread thread_;  // the last member, so it ends first
};

}  // namespace kembar::office
