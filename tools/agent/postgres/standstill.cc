// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/standstill.h"

#include <algorithm>
#include <set>

#include "tools/common/postgres/standby_names.h"

namespace kembar::agent {
namespace {

constexpr int64_t kLooksFollowWithinMs = 5'000;

Msg WhyCommitsWait(const WaitSample& look) {
  if (!look.lock.empty()) return Msg("its stream waits for a lock on {}", {look.lock});
  return look.streams ? Msg("it does not confirm them") : Msg("it does not read its slot");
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

std::vector<Alarm> StandstillWithoutLook(const std::string& standby_names,
                                         const std::string& agent_name) {
  if (!postgres::NamesStandby(standby_names, agent_name)) return {};
  return {{Condition::kCommitsWait,
           {Msg("that is the last known setting, and its stream is stalled; Kembar cannot look at "
                "the server")
                .English()}}};
}

void Standstill::Recall(const std::string& standby_names) {
  if (!has_setting_) standby_names_ = standby_names;
}

void Standstill::Take(WaitSample look, int64_t now_ms) {
  has_setting_ = true;
  standby_names_ = look.standby_names;
  // The stream stands in for the commits that cannot be seen.
  if (!look.sees_all && look.confirmed < look.written && NamesOnly(standby_names_, agent_name_))
    look.waits.push_back({.id = "stream/" + std::to_string(look.confirmed)});
  Follow(look, now_ms);
}

void Standstill::Follow(const WaitSample& look, int64_t now_ms) {
  const bool follows = looked_ms_ && now_ms - *looked_ms_ <= kLooksFollowWithinMs;
  looked_ms_ = now_ms;
  asking_ms_.reset();
  const std::map<std::string, Followed> before = std::exchange(waits_, {});
  std::vector<Alarm> alarms;
  bool sure = true;
  for (const SessionWait& wait : look.waits) {
    const Followed& one = waits_[wait.id] = before.contains(wait.id)
                                                ? before.at(wait.id)
                                                : Followed{wait, now_ms, look.written, follows};
    if (now_ms - one.since_ms < kStandstillMs) {
      sure = sure && one.age_known;
    } else if (!wait.of_kembar) {
      AddOnce(AlarmOf(one, look), &alarms);
    }
  }
  if (!sure && alarms.empty()) return;
  alarms_ = std::move(alarms);
  sure_ms_ = now_ms;
}

Alarm Standstill::AlarmOf(const Followed& one, const WaitSample& look) const {
  if (!one.wait.holder.empty()) {
    return {Condition::kStatementsWait,
            {Msg("session {} of {} holds it", {one.wait.holder, one.wait.holder_name}).English()}};
  }
  const bool owes =
      postgres::NamesStandby(standby_names_, agent_name_) && look.confirmed < one.written;
  if (owes || NamesOnly(standby_names_, agent_name_))
    return {Condition::kCommitsWait, {WhyCommitsWait(look).English()}};
  return {Condition::kCommitsWaitForOther, {standby_names_}};
}

const std::vector<Alarm>& Standstill::Alarms(int64_t now_ms, int64_t moved_ms) {
  if (asking_ms_ && now_ms - std::max(*asking_ms_, moved_ms) >= kStandstillMs) {
    for (Alarm& alarm : StandstillWithoutLook(standby_names_, agent_name_))
      AddOnce(std::move(alarm), &alarms_);
  }
  return alarms_;
}

std::vector<std::string> Standstill::ReadersInTheWay(int64_t for_ms) const {
  std::set<std::string> readers;
  for (const auto& [id, one] : waits_) {
    if (one.wait.holder_reads && one.since_ms + for_ms <= looked_ms_)
      readers.insert(one.wait.holder);
  }
  return {readers.begin(), readers.end()};
}

}  // namespace kembar::agent
