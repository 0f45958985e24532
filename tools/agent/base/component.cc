// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/component.h"

#include <fmt/core.h>
#include <algorithm>
#include <atomic>
#include <cmath>
#include <memory>
#include <nlohmann/json.hpp>
#include <ranges>
#include <string_view>
#include <thread>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/base/json.h"
#include "replicator/health/diagnosis/steps.h"
#include "tools/agent/base/log_client.h"
#include "tools/common/client/cluster.h"

namespace kembar::agent {
namespace {

// When the log got the last audit of this source. Without one, when the log began.
Result<int64_t> AuditOwedSince(const common::AgentConfig& config, const std::string& source) {
  LogClient log(config, source, client::Millis(3'000));
  RETURN_IF_ERROR(log.Connect());
  const std::string item = kAuditPrefix + source;
  int64_t since_us = 0;
  RETURN_IF_ERROR(
      log.List({.package = kNoPackage, .item_prefix = item}, [&](const history::Version& version) {
        if (version.item == item) since_us = version.time_us;
        return Status::Ok();
      }));
  if (since_us == 0) {
    client::Cluster cluster(config.nodes);
    cluster.LimitToLog(log.log());
    RETURN_IF_ERROR(cluster.Refresh());
    const client::NodeView* const node = cluster.BestReader(log.log());
    if (node != nullptr) since_us = node->Log(log.log())->begun_us();
  }
  if (since_us == 0) return Status(Code::kUnavailable, Msg("the state of the log is not known"));
  return std::min(since_us, WallUs());
}

// Runs until `stop`. `since_us` receives the result of AuditOwedSince.
void AskForOwedAudit(const std::stop_token& stop, const common::AgentConfig& config,
                     const std::string& source, int64_t every_s, const std::function<void()>& ask,
                     std::atomic<int64_t>* since_us) {
  constexpr int64_t kAgainS = 5, kPollEveryS = 600;
  int64_t asked_for_us = 0, wait_s = 0;
  do {
    const Result<int64_t> since = AuditOwedSince(config, source);
    wait_s = kAgainS;
    if (!since.ok()) {
      LogDebug("cannot read the last audit of {}: {}", source, since.status().ToString());
      continue;
    }
    const int64_t before_us = since_us->exchange(*since);
    // After an audit of this process, the capture's own period is right.
    if (before_us != 0 && *since > before_us) return since_us->store(0);
    const int64_t rest_s = every_s - (WallUs() - *since) / 1'000'000;
    // It asks only once for each overdue audit, and then polls until the log has the result.
    if (rest_s <= 0 && std::exchange(asked_for_us, *since) != *since) ask();
    wait_s = rest_s > 0 ? std::min(rest_s, kPollEveryS) : 6 * kAgainS;
  } while (client::WaitUnlessStopped(
      stop, std::chrono::steady_clock::now() + std::chrono::seconds(wait_s)));
}

}  // namespace

Component WithAuditsOwed(Component capture, const common::AgentConfig& config,
                         const std::string& source, int64_t every_s) {
  if (every_s == 0) return capture;
  struct Owed {
    std::atomic<int64_t> since_us{0};    // 0: not known, or nothing is owed
    std::atomic<int64_t> working_us{0};  // since when this process has a recovery point
  };
  const auto owed = std::make_shared<Owed>();
  const auto run = [=](const std::stop_token& stop) {
    const std::jthread asking([&](const std::stop_token& ends) {
      AskForOwedAudit(ends, config, source, every_s, capture.ask_audit, &owed->since_us);
    });
    return capture.run(stop);
  };
  const auto report = [=](MetricsPage* page) {
    constexpr double kFirstAuditS = 3'600;  // the audit that was asked for has this time
    ComponentReport current = capture.report(page);
    if (current.captured_us != 0 && owed->working_us == 0) owed->working_us = WallUs();
    const bool has_alarm =
        std::ranges::count(current.alarms, Condition::kAuditLate, &Alarm::condition) > 0;
    if (!has_alarm && owed->working_us != 0 &&
        AgeSeconds(owed->working_us, WallUs()) > kFirstAuditS) {
      AddAuditAlarms(0, owed->since_us, every_s, WallUs(), &current.alarms);
    }
    return current;
  };
  return {run, report, capture.ask_audit};
}

HttpAnswer HealthOf(const std::vector<ComponentReport>& reports) {
  std::string text;
  bool critical = false;
  for (const ComponentReport& report : reports) {
    text += PlainLine(report.component + ": " + report.state) + "\n";
    for (const Alarm& alarm : report.alarms) {
      text += AlarmLines(alarm);
      critical = critical || (SeverityOf(alarm) == Severity::kCritical && !IsNote(alarm));
    }
  }
  return {.body = (critical ? "" : "ok\n") + text, .status = critical ? 503 : 200};
}

HttpAnswer AlarmsJsonOf(const std::vector<ComponentReport>& reports) {
  using Json = nlohmann::ordered_json;
  const auto text_or_null = [](std::string_view text) {
    return text.empty() ? Json() : Json(text);
  };
  Json page = {{"alarms", Json::array()}, {"notes", Json::array()}};
  for (const ComponentReport& report : reports) {
    for (const Alarm& alarm : std::views::transform(report.alarms, WithoutFileNames)) {
      Json one = {
          {"task", report.component},
          {"id", InfoOf(alarm.condition).id},
          {"text", PlainLine((IsNote(alarm) ? NoteMsg(alarm) : AlarmMsg(alarm)).English())}};
      if (!IsNote(alarm)) {
        const std::vector<NextStep> steps = StepsOfAlarm({}, {alarm});
        one["severity"] = SeverityName(SeverityOf(alarm));
        one["cause"] = text_or_null(CauseName(alarm.cause));
        one["advice"] = PlainLine(AdviceOf(steps).English());
        one["command"] = text_or_null(steps.empty() ? "" : PlainLine(steps.back().command));
      }
      page[IsNote(alarm) ? "notes" : "alarms"].push_back(std::move(one));
    }
  }
  return {.body = JsonLine(page) + "\n", .type = "application/json"};
}

void SourceMetrics::Health(const ComponentReport& report,
                           std::initializer_list<const char*> states) const {
  for (const char* state : states) {
    page->Gauge(prefix + "state", "1 for the state of this task.", report.state == state,
                {{"source", source}, {"state", state}});
  }
  for (const Severity severity : {Severity::kCritical, Severity::kWarning}) {
    const auto count = std::ranges::count_if(report.alarms, [severity](const Alarm& alarm) {
      return SeverityOf(alarm) == severity && !IsNote(alarm);
    });
    page->Gauge(prefix + "alarms", "Alarms, as /healthz lists them.", count,
                {{"source", source}, {"severity", std::string(SeverityName(severity))}});
  }
}

std::string WholeSeconds(double seconds) { return fmt::format("{:.0f}", std::floor(seconds)); }

void AddAuditAlarms(uint64_t differences, int64_t audit_us, int64_t every_s, int64_t now_us,
                    std::vector<Alarm>* alarms) {
  constexpr int64_t kGraceS = 3'600;
  if (differences > 0) {
    alarms->push_back({Condition::kAuditDifferences, {std::to_string(differences)}});
  }
  const double age = AgeSeconds(audit_us, now_us);
  if (audit_us != 0 && every_s > 0 && age > static_cast<double>(2 * every_s + kGraceS)) {
    alarms->push_back({Condition::kAuditLate, {WholeSeconds(age)}});
  }
}

std::optional<Alarm> FolderBehindAlarm(double age_s, int64_t slack_s, Cause cause) {
  constexpr double kWarnS = 300, kCriticalS = 3'600;
  const double behind_s = age_s - static_cast<double>(slack_s);
  if (behind_s < kWarnS) return std::nullopt;
  return Alarm{.condition = behind_s >= kCriticalS ? Condition::kCaptureFarBehind
                                                   : Condition::kCaptureBehind,
               .values = {WholeSeconds(age_s)},
               .cause = cause};
}

bool IsHarm(Condition condition) {
  using enum Condition;
  return condition == kWalFillsDisk || condition == kWalKept || condition == kSlotLeftBehind ||
         condition == kSlotGivenUp || condition == kUpdatesFail || condition == kRestartWillFail ||
         StopsApplication(condition);
}

}  // namespace kembar::agent
