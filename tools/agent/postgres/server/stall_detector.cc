// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/stall_detector.h"

#include <algorithm>
#include <set>

#include "tools/common/postgres/standby_names.h"

namespace kembar::agent {
namespace {

constexpr int64_t kProbesFollowWithinMs = 5'000;

Msg WhyCommitsWait(const WaitSample& sample) {
  if (!sample.lock.empty()) return Msg("its stream waits for a lock on {}", {sample.lock});
  return sample.streams ? Msg("it does not confirm them") : Msg("it does not read its slot");
}

// If the setting allows others, too, one of them may be confirming the commits.
bool NamesOnly(const std::string& standby_names, const std::string& agent_name) {
  const std::vector<std::string> names = postgres::StandbyNames(standby_names);
  return names.size() == 1 && names[0] != "*" && postgres::NamesStandby(standby_names, agent_name);
}

void AddOnce(Alarm alarm, std::vector<Alarm>* alarms) {
  if (std::ranges::count(*alarms, alarm.condition, &Alarm::condition) == 0)
    alarms->push_back(std::move(alarm));
}

}  // namespace

std::vector<Alarm> StallAlarmsWithoutProbe(const std::string& standby_names,
                                           const std::string& agent_name) {
  if (!postgres::NamesStandby(standby_names, agent_name)) return {};
  return {{Condition::kCommitsWait,
           {Msg("that is the last known setting, and its stream is stalled; Kembar cannot look at "
                "the server")
                .English()}}};
}

void StallDetector::Recall(const std::string& standby_names) {
  if (!has_setting_) standby_names_ = standby_names;
}

void StallDetector::Take(WaitSample sample, int64_t now_ms) {
  has_setting_ = true;
  standby_names_ = sample.standby_names;
  // The stream stands in for the commits that cannot be seen.
  if (!sample.sees_all && sample.confirmed < sample.written &&
      NamesOnly(standby_names_, agent_name_))
    // The id changes with each confirmation, so only a slot that stands still becomes a stall.
    sample.waits.push_back({.id = "stream/" + std::to_string(sample.confirmed)});
  Follow(sample, now_ms);
}

void StallDetector::Follow(const WaitSample& sample, int64_t now_ms) {
  const bool follows = probed_ms_ && now_ms - *probed_ms_ <= kProbesFollowWithinMs;
  probed_ms_ = now_ms;
  asking_ms_.reset();
  const std::map<std::string, Followed> before = std::exchange(waits_, {});
  std::vector<Alarm> alarms;
  bool sure = true;
  for (const SessionWait& wait : sample.waits) {
    const Followed& one = waits_[wait.id] = before.contains(wait.id)
                                                ? before.at(wait.id)
                                                : Followed{wait, now_ms, sample.written, follows};
    if (now_ms - one.since_ms < kStallMs) {
      sure = sure && one.age_known;
    } else if (!wait.of_kembar) {
      AddOnce(AlarmOf(one, sample), &alarms);
    }
  }
  // A wait of unknown age may be a stall already, so the earlier alarms stay.
  if (!sure && alarms.empty()) return;
  alarms_ = std::move(alarms);
  sure_ms_ = now_ms;
}

Alarm StallDetector::AlarmOf(const Followed& one, const WaitSample& sample) const {
  if (!one.wait.holder.empty()) {
    return {Condition::kStatementsWait,
            {Msg("session {} of {} holds it", {one.wait.holder, one.wait.holder_name}).English()}};
  }
  const bool owes =
      postgres::NamesStandby(standby_names_, agent_name_) && sample.confirmed < one.written;
  if (owes || NamesOnly(standby_names_, agent_name_))
    return {Condition::kCommitsWait, {WhyCommitsWait(sample).English()}};
  return {Condition::kCommitsWaitForOther, {standby_names_}};
}

const std::vector<Alarm>& StallDetector::Alarms(int64_t now_ms, int64_t moved_ms) {
  if (asking_ms_ && now_ms - std::max(*asking_ms_, moved_ms) >= kStallMs) {
    for (Alarm& alarm : StallAlarmsWithoutProbe(standby_names_, agent_name_))
      AddOnce(std::move(alarm), &alarms_);
  }
  return alarms_;
}

std::vector<std::string> StallDetector::ReadersInTheWay(int64_t for_ms) const {
  std::set<std::string> readers;
  for (const auto& [id, one] : waits_) {
    if (one.wait.holder_reads && one.since_ms + for_ms <= probed_ms_)
      readers.insert(one.wait.holder);
  }
  return {readers.begin(), readers.end()};
}

}  // namespace kembar::agent
