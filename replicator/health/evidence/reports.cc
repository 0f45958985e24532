// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/evidence/reports.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "replicator/base/cause.h"
#include "replicator/base/json.h"
#include "replicator/base/msg.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// No report can make a node wait longer than this for the next one.
constexpr int64_t kReportedSlackMaxS = 86'400;
constexpr int64_t kHeartbeatMaxS = 3'600;
constexpr int64_t kReportedBehindMaxMs = int64_t{36'500} * 86'400'000;
constexpr size_t kCarrierBytesMax = 4'096;

constexpr size_t kReportedPackagesMax = 500;

void AddReportedTime(const char* key, int64_t time_us, nlohmann::ordered_json* json) {
  if (time_us != 0) (*json)[key] = JsonTime(time_us);
}

int64_t ReportedTime(const nlohmann::json& json, const char* key) {
  const Result<int64_t> time = ParseTime(json.value(key, ""));
  return time.ok() ? std::max<int64_t>(*time, 0) : 0;
}

nlohmann::ordered_json DoubtJson(const SourceDoubt& doubt) {
  nlohmann::ordered_json json{{"from", doubt.from}};
  if (doubt.level != SourceDoubt::Level::kNone)
    json["level"] = doubt.level == SourceDoubt::Level::kAlarm ? "alarm" : "note";
  AddReportedTime("since", doubt.since_us, &json);
  AddReportedTime("limit", doubt.limit_us, &json);
  AddReportedTime("ended", doubt.ended_us, &json);
  if (!doubt.packages.empty()) json["packages"] = doubt.packages;
  if (doubt.unmatched != 0) json["unmatched"] = doubt.unmatched;
  if (!doubt.file_records.empty()) json["file_records"] = doubt.file_records;
  if (doubt.whole_bids_again) json["whole_bids_again"] = true;
  if (doubt.confirmed_at != 0) json["confirmed_at"] = doubt.confirmed_at;
  AddReportedTime("first_limit", doubt.first_limit_us, &json);
  return json;
}

SourceDoubt DoubtIn(const nlohmann::json& json) {
  SourceDoubt doubt{.since_us = ReportedTime(json, "since"),
                    .limit_us = ReportedTime(json, "limit"),
                    .ended_us = ReportedTime(json, "ended"),
                    .from = json.value("from", uint64_t{0}),
                    .packages = json.value("packages", std::vector<std::string>()),
                    .unmatched = json.value("unmatched", uint64_t{0}),
                    .file_records = json.value("file_records", std::vector<uint64_t>()),
                    .whole_bids_again = json.value("whole_bids_again", false),
                    .confirmed_at = json.value("confirmed_at", uint64_t{0}),
                    .first_limit_us = ReportedTime(json, "first_limit")};
  const std::string level = json.value("level", "");
  if (!level.empty())
    doubt.level = level == "note" ? SourceDoubt::Level::kNote : SourceDoubt::Level::kAlarm;
  if (doubt.packages.size() > kReportedPackagesMax) doubt.packages.resize(kReportedPackagesMax);
  if (doubt.file_records.size() > SourceDoubt::kFilesMax)
    doubt.file_records.resize(SourceDoubt::kFilesMax);
  return doubt;
}

void AddReportedBacklog(const UploadBacklog& backlog, nlohmann::ordered_json* json) {
  (*json)["left_bytes"] = backlog.bytes;
  if (backlog.seconds != 0) (*json)["left_s"] = backlog.seconds;
  if (!backlog.moving) (*json)["stalled"] = true;
  if (backlog.cause != Cause::kNone) (*json)["cause"] = CauseName(backlog.cause);
}

UploadBacklog BacklogIn(const nlohmann::json& json) {
  const uint64_t bytes = json.value("left_bytes", uint64_t{0});
  if (bytes == 0 || json.value("stalled", false)) return {.bytes = bytes};
  const Cause cause = CauseNamed(json.value("cause", ""));
  return {.bytes = bytes,
          .seconds = std::clamp(json.value("left_s", int64_t{0}), int64_t{0},
                                kReportedBehindMaxMs / 1'000),
          .moving = true,
          .cause = IsBacklog(cause) ? cause : Cause::kNone};
}

nlohmann::ordered_json CaptureReportJson(const CaptureReport& report) {
  nlohmann::ordered_json json{{"copied", report.copied}, {"to_copy", report.to_copy}};
  if (report.until_us != 0) {
    json = {{"until", JsonTime(report.until_us)},
            {"behind_ms", report.behind_ms},
            {"slack_s", report.slack_s}};
  }
  if (report.until_us != 0 && report.departed_us != 0)
    json["departed"] = JsonTime(report.departed_us);
  // Older nodes take these keys at the top level for the initial sync.
  if (report.backlog.bytes != 0)
    AddReportedBacklog(report.backlog, report.until_us == 0 ? &json : &json["backlog"]);
  if (!report.waits_for.empty()) json["waits_for"] = ReadableText(report.waits_for);
  AddReportedTime(report.wrote.seen ? "wrote" : "no_write_since", report.wrote.time_us, &json);
  if (report.doubt != SourceDoubt{}) json["doubt"] = DoubtJson(report.doubt);
  if (const auto& fill = report.fill)
    json["fill"] = {{"files", fill->files}, {"left_s", fill->seconds}, {"full", fill->lacks_space}};
  return json;
}

FillProgress FillProgressIn(const nlohmann::json& json) {
  return {json.value("files", uint64_t{0}),
          std::clamp(json.value("left_s", int64_t{0}), int64_t{0}, kReportedBehindMaxMs / 1'000),
          json.value("full", false)};
}

// Throws if a key has the wrong type.
CaptureReport CaptureReportIn(const nlohmann::json& json) {
  const bool wrote = json.contains("wrote");
  return {.until_us = ReportedTime(json, "until"),
          .behind_ms =
              std::clamp(json.value("behind_ms", int64_t{0}), int64_t{0}, kReportedBehindMaxMs),
          .slack_s = std::clamp(json.value("slack_s", int64_t{0}), int64_t{0}, kReportedSlackMaxS),
          .copied = json.value("copied", uint64_t{0}),
          .to_copy = json.value("to_copy", uint64_t{0}),
          .waits_for = ReadableText(json.value("waits_for", "").substr(0, kReportedPathMax)),
          .departed_us = ReportedTime(json, "departed"),
          .backlog = BacklogIn(json.contains("backlog") ? json.at("backlog") : json),
          .wrote = {ReportedTime(json, wrote ? "wrote" : "no_write_since"), wrote},
          .doubt = json.contains("doubt") ? DoubtIn(json.at("doubt")) : SourceDoubt{},
          .fill = json.contains("fill") ? std::optional(FillProgressIn(json.at("fill")))
                                        : std::nullopt};
}

}  // namespace

std::string EncodeCaptureReport(const CaptureReport& report, const CarriedReports& carried) {
  nlohmann::ordered_json json = CaptureReportJson(report);
  for (const auto& [source, other] : carried) json["with"][source] = CaptureReportJson(other);
  return json.dump();
}

std::optional<CaptureReport> DecodeCaptureReport(std::string_view payload) try {
  if (payload.empty()) return std::nullopt;
  return CaptureReportIn(ParseJson(payload));
} catch (const nlohmann::json::exception&) {
  return CaptureReport{};
}

CarriedReports DecodeCarriedReports(std::string_view item, std::string_view payload) try {
  if (!item.starts_with(kProgressPrefix + std::string(kDocumentsSources)) ||
      payload.size() > kCarrierBytesMax || payload.find("\"with\"") == std::string_view::npos) {
    return {};
  }
  const nlohmann::json json = ParseJson(payload);
  CarriedReports carried;
  for (const auto& entry : json.at("with").items()) {
    const CaptureReport report = CaptureReportIn(entry.value());
    if (entry.key().starts_with(kDatabaseSources) && report.until_us != 0) {
      carried[entry.key()] = report;
    }
  }
  return carried;
} catch (const nlohmann::json::exception&) {
  return {};
}

std::optional<CaptureReport> DecodeReportOf(const std::string& source, std::string_view item,
                                            std::string_view payload) {
  if (item == kProgressPrefix + source) return DecodeCaptureReport(payload);
  return DecodeCarriedReports(item, payload)[source];
}

bool MeansDataIsLacking(Condition condition) {
  using enum Condition;
  return std::ranges::count(
             std::initializer_list<Condition>{kInitialSync, kNotCopied, kCaptureBehind,
                                              kCaptureFarBehind, kCaptureBlocked, kCaptureFails,
                                              kFilesNotRecorded, kTablesNotCaptured, kCopyWaits},
             condition) > 0;
}

std::string EncodeStandbyHeartbeat(const StandbyHeartbeat& heartbeat) {
  return "{\"every_s\":" + std::to_string(heartbeat.every_s) +
         ",\"alarms\":" + EncodeTrouble(heartbeat.alarms) + "}";
}

StandbyHeartbeat DecodeStandbyHeartbeat(std::string_view payload, const std::string& standby) try {
  const nlohmann::json json = ParseJson(payload);
  // The values of an alarm are texts. Anything deeper is not written out again.
  nlohmann::json alarms = nlohmann::json::array();
  for (const nlohmann::json& alarm : json.at("alarms")) {
    alarms.push_back({{"id", alarm.at("id").get<std::string>()},
                      {"values", alarm.at("values").get<std::vector<std::string>>()},
                      {"subjects", alarm.value("subjects", std::vector<std::string>())},
                      {"since", alarm.value("since", "")},
                      {"cause", alarm.value("cause", "")}});
  }
  return {.every_s = std::clamp(json.at("every_s").get<int64_t>(), int64_t{1}, kHeartbeatMaxS),
          .alarms = DecodeTrouble(alarms.dump(), standby)};
} catch (const nlohmann::json::exception&) {
  const Alarm unreadable{.condition = Condition::kStandbyFails,
                         .values = {Msg("its report cannot be read").English()},
                         .source = standby};
  return {.every_s = kHeartbeatMaxS, .alarms = {unreadable}};
}

}  // namespace kembar
