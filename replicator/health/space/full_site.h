// SPDX-License-Identifier: Apache-2.0
// full_site.h — programs also get `log-stopped` for a site without disk space. People see only the
// alarm with the cause.
//
// Pure.
#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/cause.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/health/space/disk_space.h"
#include "replicator/schema/released_phrases.h"

namespace kembar {

inline bool SaysSiteIsFull(const Alarm& alarm) {
  return alarm.condition == Condition::kNoSpace || alarm.condition == Condition::kQuotaFull;
}

// The alarms of one node for metrics, hooks and gRPC: each full log also has one `log-stopped`.
inline std::vector<Alarm> AlarmsForPrograms(std::vector<Alarm> all) {
  std::set<std::string> logs;
  for (size_t i = 0, given = all.size(); i < given; ++i) {
    const Alarm& alarm = all[i];
    if (!SaysSiteIsFull(alarm) || !logs.insert(alarm.log).second) continue;
    const Msg why = alarm.condition == Condition::kNoSpace
                        ? Msg("{}: new records are refused", {alarm.Get(Field::kReason)})
                        : Msg(kOverQuota, {alarm.Get(Field::kNumber) + " MiB"});
    all.push_back({Condition::kLogStopped, {why.English()}, alarm.log});
    all.back().cause = Cause::kNoSpace;
  }
  return WorstFirst(std::move(all));
}

// Whether another alarm of the same node tells people of this one. A node of 0.3.0 has no other.
inline bool IsOnlyForPrograms(const Alarm& alarm, const std::vector<Alarm>& of_node) {
  const auto reports_it = [&alarm](const Alarm& one) {
    return one.log == alarm.log && SaysSiteIsFull(one);
  };
  return alarm.condition == Condition::kLogStopped && alarm.cause == Cause::kNoSpace &&
         std::ranges::any_of(of_node, reports_it);
}

}  // namespace kembar
