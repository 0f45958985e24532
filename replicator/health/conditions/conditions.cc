// SPDX-License-Identifier: Apache-2.0
// conditions.cc — see conditions.h.
#include "replicator/health/conditions/conditions.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "replicator/base/cause.h"
#include "replicator/base/check.h"
#include "replicator/base/escape.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/health/conditions/condition_table.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// All rows, sorted so that a condition's number is its index. `rank` keeps the order in which the
// tables list them.
std::vector<ConditionInfo> JoinedTable() {
  namespace parts = condition_table;
  std::vector<ConditionInfo> table;
  for (const auto part : {parts::ServerRows(), parts::SiteRows(), parts::DataRows(),
                          parts::CaptureRows(), parts::UpkeepRows()}) {
    for (const parts::Row& row : part) table.emplace_back(row.info).rank = table.size();
  }
  std::ranges::sort(table, {}, &ConditionInfo::condition);
  for (size_t i = 0; i < table.size(); ++i) {
    CHECK(static_cast<size_t>(table[i].condition) == i);
    CHECK(table[i].fields.size() == PlacesIn(table[i].sentence.english));
  }
  return table;
}

using Json = nlohmann::ordered_json;

Alarm AlarmOf(const Json& entry) try {
  const auto id = entry.at("id").get<std::string>();
  Alarm alarm{Condition::kCaptureFails, entry.value("values", std::vector<std::string>())};
  if (const auto since = ParseTime(entry.value("since", "")); since.ok()) alarm.since_us = *since;
  if (const ConditionInfo* info = FindCondition(id, alarm.values.size())) {
    alarm.condition = info->condition;
    alarm.subjects = entry.value("subjects", std::vector<std::string>());
    alarm.cause = CauseNamed(entry.value("cause", ""));
    return alarm;
  }
  std::string text = id;
  for (const std::string& value : alarm.values) text += " " + value;
  alarm.values = {std::move(text)};
  return alarm;
} catch (const Json::exception&) {
  return {Condition::kCaptureFails, {"its report cannot be read"}};
}

}  // namespace

std::string_view SeverityName(Severity severity) {
  constexpr std::string_view kNames[] = {"ok", "warning", "critical", "unknown"};
  return kNames[static_cast<size_t>(severity)];
}

std::string SeverityWord(Severity severity, Language language) {
  constexpr MsgPattern kSeverityNames[] = {MsgPattern("Safe"), MsgPattern("Warning"),
                                           MsgPattern("Critical"), MsgPattern("Unknown")};
  return std::string(PatternIn(language, kSeverityNames[static_cast<size_t>(severity)]));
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

Alarm WithoutFileNames(Alarm alarm) {
  alarm.without_files = true;
  const std::string_view sentence = InfoOf(alarm.condition).public_sentence.english;
  if (sentence.empty()) return alarm;
  alarm.values.resize(PlacesIn(sentence));
  for (std::string& subject : alarm.subjects) subject = SubjectOfLack("", IdOfName(subject));
  return alarm;
}

const std::string& Alarm::Get(Field field) const {
  static const std::string kNone;
  const auto& fields = InfoOf(condition).fields;
  const auto place = static_cast<size_t>(std::ranges::find(fields, field) - fields.begin());
  return place < std::min(fields.size(), values.size()) ? values[place] : kNone;
}

std::string CaptureOf(const Alarm& alarm) {
  if (alarm.source.empty()) return alarm.Get(Field::kSource);
  return alarm.source.starts_with(kStandbyPrefix) ? "" : alarm.source;
}

std::string LostSiteCommand(const std::string& lost, const std::string& heir, bool captures,
                            bool hub) {
  const bool is_other = !lost.empty() && lost != heir;
  if (hub && is_other) return "kembarctl invite " + lost;
  const std::string command = captures && !hub ? "kembarctl takeover" : "kembarctl failover";
  return command + " --to " + heir + (is_other ? " --without " + lost : "");
}

// The trouble of one capture does not explain that of another.
bool Explains(const Alarm& cause, const Alarm& symptom) {
  const std::string one = CaptureOf(cause), other = CaptureOf(symptom);
  if (cause.condition == symptom.condition || (!one.empty() && !other.empty() && one != other))
    return false;
  const Effects& effects = InfoOf(cause.condition).effects;
  // A symptom that names a fault as its cause follows only from an alarm about that same fault.
  if (symptom.cause != Cause::kNone && !IsBacklog(symptom.cause)) {
    if (!other.empty() && std::ranges::count(effects.causes, symptom.cause) > 0) return true;
    if (symptom.cause != cause.cause) return false;
  }
  return symptom.Has(effects.traits) ||
         std::ranges::count(effects.conditions, symptom.condition) > 0;
}

std::string IdentityOf(const Alarm& alarm) {
  using enum Field;
  std::string identity = std::string(InfoOf(alarm.condition).id) + " " + alarm.source;
  for (const Field field : {kSite, kSource, kHost, kName, kIncident}) {
    if (!alarm.Get(field).empty()) identity += " " + alarm.Get(field);
  }
  for (const std::string& peer : alarm.peers) identity += " " + peer;
  const bool names_cause = alarm.cause != Cause::kNone && alarm.Has(trait::kHasCauses);
  return names_cause ? identity + " " + std::string(CauseName(alarm.cause)) : identity;
}

// Values are sent and stored as English writes them. One with blanks may be a sentence of ours, so
// it becomes Msg::Finished, which is matched against the patterns for translation.
Msg AlarmMsg(const Alarm& alarm) {
  std::vector<Msg> values;
  const auto& fields = InfoOf(alarm.condition).fields;
  for (const std::string& value : alarm.values) {
    const Field field =
        values.size() < fields.size() ? fields.begin()[values.size()] : Field::kName;
    const std::string amount = field == Field::kWorth ? PlainNumber(value) : "";
    const bool plain = value.find(' ') == value.npos || field == Field::kTable ||
                       field == Field::kDatabase || field == Field::kName;
    values.push_back(!amount.empty() ? RupiahMsg(amount)
                     : plain         ? Msg::Plain(value)
                                     : Msg::Finished(value));
  }
  const ConditionInfo& info = InfoOf(alarm.condition);
  const Cause cause = IsBacklog(alarm.cause) ? Cause::kBacklog : alarm.cause;
  const bool is_other = cause != Cause::kNone && cause == info.other_cause;
  const bool is_public = alarm.without_files && !info.public_sentence.english.empty();
  const MsgPattern& sentence = is_public  ? info.public_sentence
                               : is_other ? info.other_sentence
                                          : info.sentence;
  Msg text(Msg::Kind::kPattern, std::string(sentence.english), std::move(values));
  if (!alarm.source.empty()) text = Msg::Plain(alarm.source) + ": " + text;
  return alarm.since_us == 0
             ? text
             : text + " (" + Msg("since {}", {TimestampMsg(alarm.since_us, 0)}) + ")";
}

Msg SentenceWithoutValues(const ConditionInfo& info) {
  return {Msg::Kind::kPattern, std::string(info.sentence.english),
          std::vector<Msg>(info.fields.size(), Msg::Plain("…"))};
}

std::string AlarmLines(const Alarm& raised) {
  const Alarm alarm = WithoutFileNames(raised);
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
  return JsonLine(list);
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
  return std::ranges::any_of(alarms, [](auto& alarm) { return alarm.Has(trait::kUnhealthy); });
}

}  // namespace kembar
