// SPDX-License-Identifier: Apache-2.0
// warm_standby_causes.h — a cause for each alarm of a warm standby, for outlets_test.cc.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "tools/agent/tasks.h"

namespace kembar::warm_copy {

inline constexpr int64_t kNow = 1'800'000'000'000'000;
constexpr int64_t Ago(int64_t seconds) { return kNow - seconds * 1'000'000; }

inline std::vector<Alarm> OfDatabaseStandby(
    const std::function<void(restore::DatabaseStandbyStatus*)>& cause) {
  restore::DatabaseStandbyStatus status{{.state = "following"}};
  status.applied_index = status.newest_index = 9;
  status.applied_time_us = status.newest_time_us = status.in_sync_us = kNow;
  cause(&status);
  MetricsPage page;
  return agent::ReportOf(status, {}, kNow, &page).alarms;
}

inline std::vector<Alarm> OfDirectoryStandby(
    const std::function<void(restore::DirectoryStandbyStatus*)>& cause) {
  restore::DirectoryStandbyStatus status;
  status.state = "following";
  status.in_sync_us = kNow;
  cause(&status);
  MetricsPage page;
  return agent::ReportOf(status, {}, kNow, &page).alarms;
}

inline std::map<Condition, std::vector<Alarm>> Alarms() {
  return {
      {Condition::kStandbyStopped, OfDatabaseStandby([](auto* s) { s->state = "stopped"; })},
      {Condition::kStandbyFails, OfDatabaseStandby([](auto* s) { s->state = "failing"; })},
      {Condition::kStandbyFarBehind,
       OfDatabaseStandby([](auto* s) { s->applied_time_us = s->in_sync_us = Ago(9'000); })},
      {Condition::kStandbyBehind,
       OfDatabaseStandby([](auto* s) { s->applied_time_us = s->in_sync_us = Ago(70); })},
      {Condition::kStandbyFilling, OfDatabaseStandby([](auto* s) { *s = {{.state = "filling"}}; })},
      {Condition::kStandbyEmpty,
       OfDatabaseStandby([](auto* s) { *s = {{.state = "following", .found_empty = true}}; })},
      {Condition::kStandbyHeld, {{Condition::kStandbyHeld, {"120"}}}},  // of release 0.9.0
      {Condition::kStandbyAtLastGood, OfDatabaseStandby([](auto* s) { s->last_good_index = 7; })},
      {Condition::kStandbyIncomplete, OfDirectoryStandby([](auto* s) {
         s->refused = 1;
         s->why_refused = "a.pdf: a directory has this name";
       })},
      {Condition::kStandbyLeftOut, OfDatabaseStandby([](auto* s) {
         s->refused = 2;
         s->why_refused = "TABLE public.lokasi: type \"earth\" does not exist";
       })},
      {Condition::kSourceQuiet, OfDatabaseStandby([](auto* s) { s->newest_time_us = Ago(9'000); })},
  };
}

}  // namespace kembar::warm_copy
