// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/evidence/drill.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "replicator/base/json.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array<MsgPattern, 3> kDrillResultNames = {MsgPattern("passed"), MsgPattern("failed"),
                                                         MsgPattern("could-not-run")};
constexpr std::array<std::string_view, 3> kDrillKinds = {"whole", "sample", "rehearsal"};
// A drill runs each month. A new log has the same time for its first drill.
constexpr int64_t kLateDays = 40;

std::vector<Alarm> LastDrillAlarms(const DrillsSeen& seen, bool holds_packages, int64_t now_us) {
  const Drill& last = seen.last;
  if (last.time_us != 0 && last.result != DrillResult::kPassed) {
    const bool failed = last.result == DrillResult::kFailed;
    std::string why = last.troubles.empty() ? "?" : last.troubles.front();
    if (last.kind != DrillKind::kWhole) why = WithDrillKind(Msg::Plain(why), last.kind).English();
    return {{.condition = failed ? Condition::kDrillFailed : Condition::kDrillImpossible,
             .values = {why},
             .since_us = last.time_us}};
  }
  const int64_t since_us = std::max(last.time_us, seen.log_begun_us);
  const int64_t days = (now_us - since_us) / kDayUs;
  if (since_us == 0 || !holds_packages || days < kLateDays) return {};
  return {{.condition = Condition::kDrillLate, .values = {std::to_string(days)}}};
}

}  // namespace

std::string_view DrillResultName(DrillResult result) {
  return kDrillResultNames.at(static_cast<size_t>(result)).english;
}

Msg WithDrillKind(const Msg& result, DrillKind kind) {
  if (kind == DrillKind::kSample) return Msg("{} (sample of the files)", {result});
  return kind == DrillKind::kRehearsal ? Msg("{} (rehearsal with SPSE)", {result}) : result;
}

Msg DrillResultMsg(const Drill& drill) {
  return WithDrillKind(Msg::Finished(DrillResultName(drill.result)), drill.kind);
}

void DrillSelector::Take(const Drill& drill) {
  // Only a whole drill repeats all checks, and a rehearsal repeats those of a rehearsal. A sample
  // covers no failure, not even that of another sample, because it may take other files.
  const bool covers_failure =
      !failure_ || drill.kind == DrillKind::kWhole ||
      (drill.kind == DrillKind::kRehearsal && failure_->kind == DrillKind::kRehearsal);
  if (!covers_failure) {
    counting_ = drill.result == DrillResult::kFailed ? drill : *failure_;
    if (drill.result == DrillResult::kFailed && drill.kind == DrillKind::kSample) failure_ = drill;
    return;
  }
  counting_ = drill;
  if (drill.result == DrillResult::kFailed) failure_ = drill;
  if (drill.result == DrillResult::kPassed) failure_.reset();
}

std::string EncodeDrill(const Drill& drill) {
  const Json json = {{"site", drill.site},
                     {"time", JsonTime(drill.time_us)},
                     {"result", DrillResultName(drill.result)},
                     {"seconds", drill.seconds},
                     {"age_seconds", drill.age_seconds},
                     {"as_of", drill.as_of},
                     {"rows", drill.rows},
                     {"files", drill.files},
                     {"troubles", drill.troubles},
                     {"kind", kDrillKinds.at(static_cast<size_t>(drill.kind))}};
  return JsonLine(json);
}

Drill DecodeDrill(std::string_view payload, int64_t recorded_us) {
  Drill drill{.time_us = recorded_us, .result = DrillResult::kFailed};
  try {
    const Json json = ParseJson<Json>(payload);
    drill.site = json.at("site").get<std::string>();
    const std::string result = json.at("result").get<std::string>();
    if (const Result<int64_t> time = ParseTime(json.at("time").get<std::string>()); time.ok()) {
      drill.time_us = *time;
    }
    drill.seconds = json.at("seconds").get<double>();
    drill.age_seconds = json.at("age_seconds").get<double>();
    drill.as_of = json.at("as_of").get<uint64_t>();
    drill.rows = json.at("rows").get<uint64_t>();
    drill.files = json.at("files").get<uint64_t>();
    drill.troubles = json.at("troubles").get<std::vector<std::string>>();
    // Version 0.3.0 names no kind. One that is not known here proves no more than a sample.
    const auto* const kind = std::ranges::find(kDrillKinds, json.value("kind", "whole"));
    drill.kind = kind == kDrillKinds.end() ? DrillKind::kSample
                                           : static_cast<DrillKind>(kind - kDrillKinds.begin());
    const auto* const known = std::ranges::find(kDrillResultNames, result, &MsgPattern::english);
    if (known != kDrillResultNames.end())
      drill.result = static_cast<DrillResult>(known - kDrillResultNames.begin());
  } catch (const Json::exception&) {
    drill.troubles = {Msg("its result cannot be read").English()};
  }
  return drill;
}

std::string EncodeReadiness(const std::vector<std::string>& lacks) {
  return JsonLine(Json{{"lacks", lacks}});
}

std::vector<std::string> DecodeReadiness(std::string_view payload) try {
  return ParseJson<Json>(payload).at("lacks").get<std::vector<std::string>>();
} catch (const Json::exception&) {
  return {Msg("its report cannot be read").English()};
}

bool IsDrillDue(const DrillsSeen& seen, int64_t every_days, int64_t now_us) {
  // The timer that starts drills is not exact.
  constexpr int64_t kHourUs = kDayUs / 24;
  const bool again = seen.last.time_us != 0 && seen.last.result != DrillResult::kPassed;
  const int64_t since_us = std::max(seen.last.time_us, seen.log_begun_us);
  return now_us - since_us >= (again ? 1 : every_days) * kDayUs - kHourUs;
}

std::vector<Alarm> DrillAlarms(const DrillsSeen& seen, bool holds_packages, int64_t now_us) {
  std::vector<Alarm> alarms = LastDrillAlarms(seen, holds_packages, now_us);
  for (const auto& [site, lack] : seen.unready) {
    alarms.push_back({.condition = Condition::kNotReady, .values = {site, lack}});
  }
  return alarms;
}

}  // namespace kembar
