// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/evidence/archive.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "replicator/base/json.h"
#include "replicator/base/msg.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

// Whoever may append can write a report, so its numbers must not overflow.
constexpr int64_t kArchiveOverdueMaxS = int64_t{366} * 86'400;

nlohmann::ordered_json ArchiveTime(int64_t time_us) {
  return time_us == 0 ? nlohmann::ordered_json() : nlohmann::ordered_json(JsonTime(time_us));
}

int64_t ArchiveTimeAt(const nlohmann::ordered_json& json, const char* key) {
  if (json.at(key).is_null()) return 0;
  const Result<int64_t> time = ParseTime(json.at(key).get<std::string>());
  return time.ok() ? *time : 0;
}

}  // namespace

std::string EncodeArchiveReport(const ArchiveReport& report) {
  const nlohmann::ordered_json json = {{"name", report.name},
                                       {"place", report.place},
                                       {"begun", ArchiveTime(report.begun_us)},
                                       {"written", ArchiveTime(report.written_us)},
                                       {"records", report.records},
                                       {"overdue_s", report.overdue_s},
                                       {"locked_until", ArchiveTime(report.locked_until_us)},
                                       {"sampled", ArchiveTime(report.sampled_us)},
                                       {"failure", report.failure},
                                       {"damage", report.damage},
                                       {"damaged_step", report.damaged_step},
                                       {"given_up", report.given_up},
                                       {"renewal", report.renewal},
                                       {"disk", report.disk},
                                       {"mount_point", report.mount_point}};
  return JsonLine(json);
}

ArchiveReport DecodeArchiveReport(std::string_view payload) try {
  const auto json = ParseJson<nlohmann::ordered_json>(payload);
  return {
      .name = json.at("name").get<std::string>(),
      .place = json.at("place").get<std::string>(),
      .begun_us = ArchiveTimeAt(json, "begun"),
      .written_us = ArchiveTimeAt(json, "written"),
      .records = json.at("records").get<uint64_t>(),
      .overdue_s = std::clamp<int64_t>(json.at("overdue_s").get<int64_t>(), 0, kArchiveOverdueMaxS),
      .locked_until_us = ArchiveTimeAt(json, "locked_until"),
      .sampled_us = ArchiveTimeAt(json, "sampled"),
      .failure = json.at("failure").get<std::string>(),
      .damage = json.at("damage").get<std::string>(),
      .damaged_step = json.at("damaged_step").get<uint64_t>(),
      .given_up = json.at("given_up").get<bool>(),
      .renewal = json.value("renewal", ""),
      .disk = json.value("disk", ""),
      .mount_point = json.value("mount_point", "")};
} catch (const nlohmann::ordered_json::exception&) {
  return {.damage = Msg("its report cannot be read").English()};
}

std::vector<Alarm> ArchiveAlarms(const ArchiveReport& report, int64_t now_us) {
  constexpr int64_t kLockWarningUs = 30 * kDayUs;
  if (report.given_up) return {};
  if (!report.damage.empty()) {
    return {Alarm{Condition::kArchiveDamaged, {report.name, report.damage}}};
  }
  const int64_t since_us = report.written_us != 0 ? report.written_us : report.begun_us;
  const int64_t due_us = since_us + report.overdue_s * 1'000'000;
  const bool never_worked = report.written_us == 0 && !report.failure.empty();
  if (now_us < due_us && !never_worked) return {};
  // Short locks are nearly always about to end, so only their last third counts.
  const int64_t rest_us = report.locked_until_us - now_us;
  if (report.locked_until_us != 0 &&
      rest_us < std::min(kLockWarningUs, (report.locked_until_us - since_us) / 3)) {
    const int64_t days = std::max<int64_t>(rest_us, 0) / kDayUs;
    return {Alarm{Condition::kArchiveLocksExpire, {report.name, std::to_string(days)}}};
  }
  if (!report.failure.empty()) {
    return {Alarm{Condition::kArchiveFails, {report.name, report.failure}}};
  }
  const int64_t hours = (now_us - since_us) / (kDayUs / 24);
  return {Alarm{Condition::kArchiveLate, {report.name, std::to_string(hours)}}};
}

const Alarm* FindArchiveAlarm(const std::vector<Alarm>& alarms, const std::string& name) {
  const auto found = std::ranges::find_if(alarms, [&name](const Alarm& alarm) {
    const Condition is = alarm.condition;
    return (is == Condition::kArchiveDamaged || is == Condition::kArchiveLocksExpire ||
            is == Condition::kArchiveFails || is == Condition::kArchiveLate) &&
           alarm.Get(Field::kName) == name;
  });
  return found == alarms.end() ? nullptr : &*found;
}

}  // namespace kembar
