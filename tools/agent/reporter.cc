// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/reporter.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>

#include "node/service/clock.h"
#include "tools/agent/postgres/log_client.h"

namespace kembar::agent {
namespace {

constexpr std::chrono::seconds kLookEvery{1};
constexpr int64_t kLastsUs = 5'000'000;     // an alarm that ends sooner is not recorded
constexpr int64_t kRewriteUs = 30'000'000;  // the pause before a changed text is written
constexpr int64_t kProgressEveryS = 30;     // for a capture without its own period

// Runs until something fails. The next call reads the log again, because we do not know which
// records have arrived.
Status ReportUntilFailure(const std::stop_token& stop, const AgentConfig& config,
                          const std::function<std::vector<Report>()>& look) {
  LogClient log(config, "agent/" + config.name, client::Millis(3'000));
  RETURN_IF_ERROR(log.Connect());
  std::map<std::string, ReportDiary> diaries;  // by source
  do {
    std::vector<v1::Draft> drafts;
    for (const Report& report : look()) {
      const std::string& source = report.source;
      if (source.empty()) continue;
      if (!diaries.contains(source)) {
        ASSIGN_OR_RETURN(const auto recorded, log.Get(kNoPackage, kTroublePrefix + source));
        diaries.try_emplace(source, source, recorded.value_or(""));
      }
      std::ranges::move(diaries.at(source).Look(report, WallUs()), std::back_inserter(drafts));
    }
    if (!drafts.empty()) RETURN_IF_ERROR(log.Append(std::move(drafts)));
  } while (client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kLookEvery));
  return {};
}

}  // namespace

ReportDiary::ReportDiary(const std::string& source, const std::string& recorded)
    : recorded_(recorded) {
  if (recorded.empty()) return;
  for (const Alarm& alarm : DecodeTrouble(recorded, source)) {
    since_us_[alarm.condition] = alarm.since_us;
  }
}

// Encodes the alarms that have lasted long enough. The result is empty if there are none.
std::string ReportDiary::TroubleOf(const Report& report, int64_t now_us) {
  std::map<Condition, int64_t> since_us;
  std::vector<Alarm> lasting;
  for (Alarm alarm : report.alarms) {
    const auto known = since_us_.find(alarm.condition);
    alarm.since_us = known == since_us_.end() ? now_us : known->second;
    since_us[alarm.condition] = alarm.since_us;
    if (now_us - alarm.since_us >= kLastsUs) lasting.push_back(std::move(alarm));
  }
  since_us_ = std::move(since_us);
  return lasting.empty() ? std::string() : EncodeTrouble(lasting);
}

std::vector<v1::Draft> ReportDiary::Look(const Report& report, int64_t now_us) {
  std::vector<v1::Draft> drafts;
  // Use half of the period, because it is not exact. The clock may also be set back.
  const int64_t every_s = report.every_s > 0 ? report.every_s : kProgressEveryS;
  if (std::abs(report.progress_us - progress_us_) >= every_s * 500'000) {
    progress_us_ = report.progress_us;
    drafts.push_back(PutDraft(kProgressPrefix + report.source, {}));
  }
  std::string trouble = TroubleOf(report, now_us);
  const bool begins_or_ends = trouble.empty() != recorded_.empty();
  if (trouble == recorded_ || (!begins_or_ends && now_us - trouble_written_us_ < kRewriteUs)) {
    return drafts;
  }
  const std::string item = kTroublePrefix + report.source;
  drafts.push_back(trouble.empty() ? DeleteDraft(item) : PutDraft(item, trouble));
  recorded_ = std::move(trouble);
  trouble_written_us_ = now_us;
  return drafts;
}

void ReportToLog(const std::stop_token& stop, const AgentConfig& config,
                 const std::function<std::vector<Report>()>& look) {
  do {
    const Status ended = ReportUntilFailure(stop, config, look);
    if (!ended.ok()) spdlog::debug("cannot write reports to the log: {}", ended.ToString());
  } while (client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kLookEvery));
}

}  // namespace kembar::agent
