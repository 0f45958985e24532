// SPDX-License-Identifier: Apache-2.0
// conditions.cc — see conditions.h.
#include "replicator/health/conditions.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/cause.h"
#include "replicator/base/check.h"
#include "replicator/base/escape.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/health/condition_table.h"
#include "replicator/health/disk_space.h"
#include "replicator/health/gaps.h"

namespace kembar {
namespace {

// All rows, so that a condition's number is its place.
std::vector<ConditionInfo> JoinedTable() {
  std::vector<ConditionInfo> table;
  for (const auto part :
       {condition_table::NodeRows(), condition_table::LogRows(), condition_table::AgentRows()}) {
    table.insert(table.end(), part.begin(), part.end());
  }
  std::ranges::sort(table, {}, &ConditionInfo::condition);
  for (size_t i = 0; i < table.size(); ++i) CHECK(static_cast<size_t>(table[i].condition) == i);
  return table;
}

using Json = nlohmann::ordered_json;

Alarm AlarmOf(const Json& entry) try {
  const auto id = entry.at("id").get<std::string>();
  Alarm alarm{Condition::kCaptureFails, entry.value("values", std::vector<std::string>())};
  if (const auto since = ParseTime(entry.value("since", "")); since.ok()) alarm.since_us = *since;
  if (const ConditionInfo* info = FindCondition(id, alarm.values.size())) {
    alarm.condition = info->condition;
    alarm.cause = CauseNamed(entry.value("cause", ""));
    alarm.subjects = entry.value("subjects", std::vector<std::string>());
    return alarm;
  }
  std::string text = id;
  for (const std::string& value : alarm.values) text += " " + value;
  alarm.values = {std::move(text)};
  return alarm;
} catch (const Json::exception&) {
  return {Condition::kCaptureFails, {"its report cannot be read"}};
}

bool IsAmong(Condition condition, std::initializer_list<Condition> any) {
  return std::ranges::count(any, condition) > 0;
}

}  // namespace

std::string_view SeverityName(Severity severity) {
  constexpr std::string_view kNames[] = {"ok", "warning", "critical", "unknown"};
  return kNames[static_cast<size_t>(severity)];
}

std::string SeverityWord(Severity severity, Language language) {
  constexpr Words kWords[] = {Words("Safe"), Words("Warning"), Words("Critical"), Words("Unknown")};
  return std::string(PatternIn(language, kWords[static_cast<size_t>(severity)]));
}

std::span<const ConditionInfo> Conditions() {
  static const std::vector<ConditionInfo> table = JoinedTable();
  return table;
}

const ConditionInfo& InfoOf(Condition condition) {
  const auto row = static_cast<size_t>(condition);
  CHECK(row < Conditions().size());
  return Conditions()[row];
}

const ConditionInfo* FindCondition(std::string_view id) {
  const auto found = std::ranges::find(Conditions(), id, &ConditionInfo::id);
  return found == Conditions().end() ? nullptr : &*found;
}

const ConditionInfo* FindCondition(std::string_view id, size_t places) {
  const ConditionInfo* info = FindCondition(id);
  return info != nullptr && PlacesIn(info->sentence.english) == places ? info : nullptr;
}

Severity SeverityOf(const Alarm& alarm) { return InfoOf(alarm.condition).severity; }

bool CountsFor(const Alarm& alarm, const std::string& log) {
  if (!alarm.log.empty()) return alarm.log == log;
  return (alarm.peers.empty() && alarm.only_logs.empty()) ||
         std::ranges::count(alarm.only_logs, log) > 0;
}

bool IsNote(const Alarm& alarm) {
  return InfoOf(alarm.condition).demand == Demand::kNothing || !alarm.accepted_by.empty();
}

// A node says `log-stopped` also when it is only full (full_site.h).
const ConditionInfo& RemedyOf(const Alarm& alarm) {
  const bool is_full =
      IsAmong(alarm.condition, {Condition::kLogStopped, Condition::kPeerTrouble}) &&
      !alarm.values.empty() && IsLackOfRoom(alarm.values.back());
  return InfoOf(is_full ? Condition::kNoRoom : alarm.condition);
}

Msg ConditionInfo::WholeAdvice() const {
  if (command.empty()) return advice;
  return Msg(advice) + ": " + Msg::Plain(command.substr(0, command.find('{')));
}

// The last two values of this alarm are the table and its database.
std::string VanishedRowsCommand(const Alarm& alarm) {
  const size_t count = alarm.values.size();
  if (count < 2) return "kembarctl incident list";
  return "kembarctl restore postgres --dsn " + ShellWord(alarm.values[count - 1]) + " --table " +
         ShellWord(alarm.values[count - 2]) + " --as-of newest";
}

Msg AdviceOf(const Alarm& alarm) {
  if (alarm.condition == Condition::kRowsVanished)
    return Msg("stop SPSE, and type this on its server: {}", {VanishedRowsCommand(alarm)});
  if (alarm.condition == Condition::kPackagesIncomplete &&
      std::ranges::any_of(alarm.subjects, IsLackedHere)) {
    return Msg(
        "see which: kembarctl package list --state incomplete. If no other site can send "
        "their files, bring a copy of them: kembarctl import contents DIR --at SITE");
  }
  if (alarm.command.empty()) return RemedyOf(alarm).WholeAdvice();
  switch (RemedyOf(alarm).condition) {
    case Condition::kQuotaFull:
      return Msg("raise the quota, or free room; see what takes it: {}", {alarm.command});
    case Condition::kNoRoom:
      return Msg("make room at that site; see what takes it: {}", {alarm.command});
    default: return Msg("call that site; only if it is lost: {}", {alarm.command});
  }
}

std::string LostSiteCommand(const std::string& lost, const std::string& heir, bool captures,
                            bool hub) {
  const bool is_other = !lost.empty() && lost != heir;
  if (hub && is_other) return "kembarctl invite " + lost;
  const std::string command = captures && !hub ? "kembarctl takeover" : "kembarctl failover";
  return command + " --to " + heir + (is_other ? " --without " + lost : "");
}

bool Explains(Condition cause, Condition symptom) {
  using enum Condition;
  if (cause == symptom) return false;
  const bool of_line = IsAmong(symptom, {kStalled, kSolo, kFarBehind, kBehind, kLagUnknown,
                                         kCatchingUp, kNotHeld, kNotCosigned, kStandbySilent});
  const bool of_capture = IsAmong(symptom, {kSourceStale, kSourceLate, kCaptureBehind,
                                            kCaptureFarBehind, kCanaryOld, kWalKept});
  // While the log takes no records, no agent can report.
  if (IsAmong(cause, {kNoPrimary, kStalled, kNeededNodeSilent, kNoRoom})) {
    return of_line || of_capture || IsAmong(symptom, {kSourceSilent, kCaptureFails});
  }
  if (IsAmong(cause, {kSolo, kNodeSilent})) return of_line;
  if (IsAmong(cause, {kIndexBuilding, kPacksUnread})) return symptom == kNotHeld;
  if (cause == kQuotaFull) return IsAmong(symptom, {kNotHeld, kSourceStale, kCanaryOld});
  if (cause == kBeingFilled) return symptom == kPackagesIncomplete;
  if (cause == kSourceInDoubt) return IsAmong(symptom, {kPackagesIncomplete, kSourceStale});
  if (cause == kWriterStopped) return of_capture || symptom == kSourceSilent;
  if (IsAmong(cause, {kSourceSilent, kSourceLate, kCaptureBlocked, kCaptureFails})) {
    return of_capture;
  }
  // These can last for weeks, and hold only the moment back.
  if (IsAmong(cause, {kFilesNotRecorded, kTablesNotCaptured, kSchemaNotCaptured})) {
    return symptom == kSourceStale;
  }
  const bool incident = IsAmong(
      cause, {kFilesLost, kRowsLost, kDirectoryHidden, kDatabaseSetBack, kDatabaseMadeAnew});
  return incident && IsAmong(symptom, {kStandbyAtLastGood, kPackagesIncomplete, kSourceStale});
}

bool ComesWithRestart(Condition condition) {
  using enum Condition;
  return IsAmong(condition,
                 {kStopping, kNoPrimary, kStalled, kSolo, kNeededNodeSilent, kNodeSilent,
                  kLagUnknown, kCatchingUp, kNotHeld, kNotCounted, kIndexBuilding, kPacksUnread});
}

// Values are sent and stored as English writes them.
Msg AlarmMsg(const Alarm& alarm) {
  std::vector<Msg> values;
  for (std::string value : alarm.values) {
    if (value.starts_with("Rp ")) {
      std::erase(value, ',');
      values.push_back(RupiahMsg(value.substr(3)));
    } else {
      const bool plain = value.find(' ') == value.npos || value.starts_with("exclude = [") ||
                         (alarm.condition == Condition::kRowsVanished && values.size() > 3);
      values.push_back(plain ? Msg::Plain(value) : Msg::Finished(value));
    }
  }
  Msg text(Msg::Kind::kPattern, std::string(InfoOf(alarm.condition).sentence.english),
           std::move(values));
  if (!alarm.source.empty()) text = Msg::Plain(alarm.source) + ": " + text;
  return alarm.since_us == 0 ? text
                             : text + " (" + Msg("since {}", {MomentMsg(alarm.since_us, 0)}) + ")";
}

std::string AlarmLines(const Alarm& alarm) {
  const ConditionInfo& info = InfoOf(alarm.condition);
  if (IsNote(alarm)) return "note: " + PlainLine(NoteMsg(alarm).English()) + "\n";
  return std::string(SeverityName(info.severity)) + ": " + PlainLine(AlarmText(alarm)) +
         "\n  what to do: " + PlainLine(AdviceOf(alarm).English()) + "\n";
}

std::string EncodeTrouble(const std::vector<Alarm>& alarms) {
  constexpr size_t kSubjectBytesMax = size_t{8} << 10;  // a node reads only 64 KiB of a report
  Json list = Json::array();
  for (const Alarm& alarm : alarms) {
    list.push_back({{"id", InfoOf(alarm.condition).id},
                    {"values", alarm.values},
                    {"since", JsonTime(alarm.since_us)}});
    if (alarm.cause != Cause::kNone) list.back()["cause"] = CauseName(alarm.cause);
    if (alarm.subjects.empty()) continue;
    list.back()["subjects"] = FewSubjects(alarm.subjects, kSubjectBytesMax);
  }
  return list.dump(-1, ' ', false, Json::error_handler_t::replace);
}

std::vector<Alarm> DecodeTrouble(std::string_view payload, const std::string& source) {
  Json list = ParseJson<Json>(payload);
  if (!list.is_array()) list = Json::array({nullptr});  // one entry that cannot be read
  std::vector<Alarm> alarms;
  for (const Json& entry : list) alarms.emplace_back(AlarmOf(entry)).source = source;
  return alarms;
}

bool IsWorse(Severity a, Severity b) {
  return b != Severity::kCritical && (a == Severity::kCritical || a > b);
}

bool StopsApplication(Condition condition) {
  using enum Condition;
  return IsAmong(condition, {kCommitsWait, kCommitsWaitForOther, kStatementsWait});
}

std::vector<Alarm> WorstFirst(std::vector<Alarm> alarms) {
  std::ranges::stable_sort(alarms, IsWorse, SeverityOf);
  std::ranges::stable_sort(alarms, {},
                           [](const Alarm& one) { return !StopsApplication(one.condition); });
  return alarms;
}

Severity WorstOf(const std::vector<Alarm>& alarms) {
  Severity worst = Severity::kOk;
  for (const Alarm& alarm : alarms) worst = std::min(worst, SeverityOf(alarm), IsWorse);
  return worst;
}

bool IsUnhealthy(const std::vector<Alarm>& alarms) {
  return std::ranges::any_of(alarms, [](auto& alarm) { return InfoOf(alarm.condition).unhealthy; });
}

}  // namespace kembar
