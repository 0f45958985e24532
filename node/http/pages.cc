// SPDX-License-Identifier: Apache-2.0
#include "node/http/pages.h"

#include <charconv>
#include <nlohmann/json.hpp>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/escape.h"
#include "replicator/base/json.h"
#include "replicator/health/alarms/site_contacts.h"

namespace kembar {
namespace {

HttpAnswer Health(const NodeSnapshot& snapshot) {
  const std::vector<Alarm> alarms = NodeAlarms(snapshot);
  const bool unhealthy = IsUnhealthy(alarms);
  std::string text = unhealthy ? "" : "ok\n";
  for (const auto& [log, status] : snapshot.logs) {
    text += "log " + log + ": " + std::string(LogStateName(status.state)) + "\n";
  }
  for (const Alarm& alarm : alarms) {
    if (!alarm.log.empty()) text += "log " + alarm.log + ": ";
    text += AlarmLines(alarm);
  }
  return {.body = std::move(text), .status = unhealthy ? 503 : 200};
}

// For load balancers: answers 200 if `good` is true for the log in `?log=`. That parameter may be
// left out if the node has only one log.
HttpAnswer AskLog(const NodeSnapshot& snapshot, const HttpQuery& query,
                  const std::function<bool(const ReplicaStatus&)>& good) {
  const std::string name = Parameter(query, "log");
  const auto log =
      name.empty() && snapshot.logs.size() == 1 ? snapshot.logs.begin() : snapshot.logs.find(name);
  nlohmann::json json = {{"node", snapshot.node}, {"log", name}};
  bool yes = false;
  if (log == snapshot.logs.end()) {
    json["error"] = "this node does not have this log";
  } else {
    const ReplicaStatus& status = log->second;
    const int64_t lag_ms = status.role == Role::kPrimary ? 0 : MirrorLagMs(status);
    yes = good(status);
    json["log"] = log->first;
    json["role"] = status.role == Role::kPrimary ? "primary" : "mirror";
    json["state"] = LogStateName(status.state);
    json["lag_seconds"] = nullptr;
    if (lag_ms >= 0) json["lag_seconds"] = static_cast<double>(lag_ms) / 1'000;
  }
  return {.body = JsonLine(json) + "\n", .status = yes ? 200 : 503, .type = "application/json"};
}

bool IsWritablePrimary(const ReplicaStatus& status) {
  return status.role == Role::kPrimary && !status.paused && TakesRecords(status.state);
}

// A mirror that hears its primary and is at most `?max_lag=` seconds behind.
HttpAnswer MirrorPage(const NodeSnapshot& snapshot, const HttpQuery& query) {
  const std::string text = Parameter(query, "max_lag");
  int32_t max_lag_s = text.empty() ? INT32_MAX : -1;  // stays -1 if the text is not a number
  std::from_chars(text.data(), text.data() + text.size(), max_lag_s);
  return AskLog(snapshot, query, [max_lag_s](const ReplicaStatus& status) {
    const int64_t lag_ms = MirrorLagMs(status);
    return status.role == Role::kMirror && status.state != LogState::kNoPrimary && lag_ms >= 0 &&
           lag_ms <= int64_t{max_lag_s} * 1'000;
  });
}

}  // namespace

MsgPattern FailurePattern(const Status& failure) {
  switch (failure.code()) {
    case Code::kNotFound:
      return MsgPattern("There is no such page, or it is not among the packages that you may see.");
    case Code::kDenied: return MsgPattern("Packages are shown only after a login.");
    case Code::kInvalid:
      return MsgPattern("Name one package. Search for the code to see which packages have it.");
    case Code::kTimeout:
      return MsgPattern(
          "The list of packages is being built. This page reloads until it is ready.");
    default:
      LogWarning("page_failed error=\"{}\"", PlainLine(failure.ToString()));
      return MsgPattern("This cannot be read now. Tell the IT staff of the LPSE.");
  }
}

HttpAnswer RenderFailure(const HttpQuery& query, const Status& failure, const Account* account) {
  const std::map<Code, int> statuses = {
      {Code::kInvalid, 400}, {Code::kDenied, 403}, {Code::kNotFound, 404}};
  // Only wrong times are shown again, so that all hidden and all missing pages look alike.
  const bool of_times = failure.code() == Code::kInvalid && Parameter(query, "package").empty();
  HtmlPage page(of_times ? query : HttpQuery{{"lang", Parameter(query, "lang")}}, WallUs());
  page.Head("Kembar");
  if (failure.code() == Code::kTimeout) page.ReloadSoon();
  constexpr MsgPattern kTimes(
      "Give a start that lies before the end. Neither may be in the future.");
  page.Html("<main class=login><h1>{}</h1>\n",
            {page.Say(of_times ? kTimes : FailurePattern(failure))});
  if (of_times) page.TimesForm();
  page.Html("<p>");
  page.Link("/", {{"log", Parameter(query, "log")}}, page.Say(MsgPattern("Back to the state")));
  page.Html("</p>\n");
  HttpAnswer answer = page.End({}, account);
  answer.status = statuses.contains(failure.code()) ? statuses.at(failure.code()) : 503;
  return answer;
}

HttpPages NodePages(const std::function<NodeSnapshot()>& snapshot, const PackageReader& packages) {
  const PackageReader lists = packages.only_counts ? PackageReader() : packages;
  return {
      {"/", [=](const HttpQuery& query) { return RenderStatusPage(snapshot(), query, packages); }},
      {"/package", [=](const HttpQuery& query) { return RenderPackage(snapshot(), query, lists); }},
      {"/report", [=](const HttpQuery& query) { return RenderReport(snapshot(), query, lists); }},
      {"/guide", [](const HttpQuery& query) { return RenderGuide(query); }},
      {"/runbook", [](const HttpQuery& query) { return RenderRunbook(query); }},
      {"/alarm", [](const HttpQuery& query) { return RenderAlarm(query); }},
      {"/healthz", [=](const HttpQuery&) { return Health(snapshot()); }},
      {"/metrics",
       [=](const HttpQuery&) {
         return HttpAnswer{.body = RenderMetrics(snapshot()), .type = kMetricsType};
       }},
      {"/primary",
       [=](const HttpQuery& query) { return AskLog(snapshot(), query, IsWritablePrimary); }},
      {"/mirror", [=](const HttpQuery& query) { return MirrorPage(snapshot(), query); }},
  };
}

}  // namespace kembar
