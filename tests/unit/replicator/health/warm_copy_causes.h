// SPDX-License-Identifier: Apache-2.0
// warm_copy_causes.h — a cause for each alarm of a warm standby, for outlets_test.cc.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "tools/agent/tasks.h"

namespace kembar::warm_copy {

inline constexpr int64_t kNow = 1'800'000'000'000'000;
constexpr int64_t Ago(int64_t seconds) { return kNow - seconds * 1'000'000; }

inline std::vector<Alarm> OfSink(const std::function<void(restore::SinkStatus*)>& cause) {
  restore::SinkStatus status{{.state = "following"}};
  status.applied_index = status.newest_index = 9;
  status.applied_time_us = status.newest_time_us = status.in_sync_us = kNow;
  cause(&status);
  MetricsPage page;
  return agent::ReportOf(status, {}, kNow, &page).alarms;
}

inline std::vector<Alarm> OfDocumentsSink(
    const std::function<void(documents::DirectorySinkStatus*)>& cause) {
  documents::DirectorySinkStatus status;
  status.state = "following";
  status.in_sync_us = kNow;
  cause(&status);
  MetricsPage page;
  return agent::ReportOf(status, {}, kNow, &page).alarms;
}

inline std::map<Condition, std::vector<Alarm>> Alarms() {
  return {
      {Condition::kSinkStopped, OfSink([](auto* s) { s->state = "stopped"; })},
      {Condition::kSinkFails, OfSink([](auto* s) { s->state = "failing"; })},
      {Condition::kStandbyFarBehind,
       OfSink([](auto* s) { s->applied_time_us = s->in_sync_us = Ago(9'000); })},
      {Condition::kStandbyBehind,
       OfSink([](auto* s) { s->applied_time_us = s->in_sync_us = Ago(70); })},
      {Condition::kStandbyFilling, OfSink([](auto* s) { *s = {{.state = "filling"}}; })},
      {Condition::kStandbyEmpty,
       OfSink([](auto* s) { *s = {{.state = "following", .found_empty = true}}; })},
      {Condition::kStandbyHeld, OfDocumentsSink([](auto* s) { s->held = 120; })},
      {Condition::kStandbyAtLastGood, OfSink([](auto* s) { s->last_good_index = 7; })},
      {Condition::kStandbyIncomplete, OfDocumentsSink([](auto* s) {
         s->refused = 1;
         s->why_refused = "a.pdf: a directory has this name";
       })},
      {Condition::kStandbyLeftOut, OfSink([](auto* s) {
         s->refused = 2;
         s->why_refused = "TABLE public.lokasi: type \"earth\" does not exist";
       })},
      {Condition::kSourceQuiet, OfSink([](auto* s) { s->newest_time_us = Ago(9'000); })},
  };
}

}  // namespace kembar::warm_copy
