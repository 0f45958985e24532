// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/receiver_scope.h"

#include <algorithm>
#include <array>
#include <map>

namespace kembar::notify {
namespace {

// The values of these are errors, which may quote a file with the names of all offices.
bool MayNameAnyOffice(Condition condition) {
  using enum Condition;
  constexpr std::array kQuoting = {
      kStoreClosed, kStatusUnreadable, kFilesDamaged,   kBucketAway,           kDocumentsWait,
      kNotErased,   kAccessUnreadable, kAccessMistaken, kRevocationUnreadable, kConfigMistaken};
  return std::ranges::count(kQuoting, condition) > 0;
}

// Removes the quoted errors. The notifier itself raises "unknown" (a state cannot be asked for) and
// "notify" (a failed delivery, or a mistake in notify.toml).
AlarmNotice WithoutOtherOffices(AlarmNotice alarm) {
  const ConditionInfo* const info = FindCondition(alarm.id);
  if (alarm.id == "unknown") {
    alarm.text =
        InBoth(Msg("{}: the state is not known", {alarm.log.empty() ? "Kembar" : alarm.log}));
  } else if (alarm.log.empty()) {
    alarm.text = InBoth(Msg("messages from this site do not reach everybody"));
    alarm.advice = InBoth(Msg("tell the staff of that site"));
  } else if (info != nullptr && MayNameAnyOffice(info->condition)) {
    const std::vector<std::string> dots(PlacesIn(info->sentence.english), "…");
    alarm.text = InBoth(Msg::Plain(alarm.log) + ": " + AlarmMsg({info->condition, dots}));
  }
  return alarm;
}

// A fault of the node is an alarm of each log. So one without a log is either the notifier's own,
// or about a peer that has no log.
std::map<std::string, AlarmNotice> AlarmsOfLogs(const std::vector<std::string>& logs,
                                                const std::map<std::string, AlarmNotice>& all) {
  std::map<std::string, AlarmNotice> alarms;
  for (const auto& [key, alarm] : all) {
    const bool of_site = alarm.log.empty() && (alarm.id == "unknown" || alarm.id == "notify");
    if (of_site || std::ranges::count(logs, alarm.log) > 0)
      alarms[key] = WithoutOtherOffices(alarm);
  }
  return alarms;
}

}  // namespace

ReceiverScope ScopeOfReceiver(const std::vector<std::string>& logs, const NotifyState& state,
                              const Observation& seen) {
  ReceiverScope scope;
  if (logs.empty()) {
    scope.state.alarms = state.alarms;
    scope.seen = seen;
    return scope;
  }
  scope.state.alarms = AlarmsOfLogs(logs, state.alarms);
  scope.seen.alarms = AlarmsOfLogs(logs, seen.alarms);
  scope.seen.unknown_logs = seen.unknown_logs;  // no letter shows these
  for (const std::string& log : logs) {
    scope.seen.logs[log] = seen.logs.contains(log) ? seen.logs.at(log) : LogSafety();
  }
  for (const LogNote& note : seen.notes) {
    if (scope.seen.logs.contains(note.log)) scope.seen.notes.push_back(note);
  }
  return scope;
}

News NewsInScope(const ReceiverScope& scope, const std::string& receiver, int64_t now,
                 NotifyState* state) {
  NotifyState::Receiver& its = state->receivers[receiver];
  std::erase_if(its.known,
                [&scope](const std::string& key) { return !scope.state.alarms.contains(key); });
  NotifyState own = scope.state;
  own.receivers[receiver] = its;
  return own.NewsFor(receiver, scope.seen, now);
}

}  // namespace kembar::notify
