// SPDX-License-Identifier: Apache-2.0
// pages.cc — see pages.h.
#include "node/http/pages.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

#include "node/service/clock.h"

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
  return {.body = json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n",
          .status = yes ? 200 : 503,
          .type = "application/json"};
}

bool TakesRecords(const ReplicaStatus& status) {
  return status.role == Role::kPrimary && !status.paused && status.state != LogState::kStalled &&
         status.state != LogState::kNoPrimary;
}

// A mirror that hears its primary and is at most `?max_lag=` seconds behind.
HttpAnswer MirrorPage(const NodeSnapshot& snapshot, const HttpQuery& query) {
  const std::string text = Parameter(query, "max_lag");
  int64_t max_lag_s = text.empty() ? INT32_MAX : -1;  // a value that is not a number gives 503
  std::from_chars(text.data(), text.data() + text.size(), max_lag_s);
  return AskLog(snapshot, query, [max_lag_s](const ReplicaStatus& status) {
    const int64_t lag_ms = MirrorLagMs(status);
    return status.role == Role::kMirror && status.state != LogState::kNoPrimary && lag_ms >= 0 &&
           lag_ms <= max_lag_s * 1'000;
  });
}

// The delay to the mirror that is least behind, and the delays of the sources in use.
Delays DelaysOf(const ReplicaStatus& status, const std::vector<SourceSeen>& sources) {
  Delays delays;
  if (status.role != Role::kPrimary) delays.other_site_ms = MirrorLagMs(status);
  for (const PeerStatus& peer : status.peers) {
    const int64_t behind = peer.member ? PeerDelayMs(status, peer) : -1;
    const bool first = delays.other_site_ms < 0;
    if (behind >= 0 && (first || behind < delays.other_site_ms)) delays.other_site_ms = behind;
  }
  for (const SourceSeen& source : sources) {
    if (!source.retired) delays.source_ms = std::max(delays.source_ms, source.silent_ms);
  }
  return delays;
}

}  // namespace

int64_t LagMs(uint64_t held_index, uint64_t last_index, int64_t level_ms_ago) {
  return held_index >= last_index ? 0 : level_ms_ago;
}

int64_t MirrorLagMs(const ReplicaStatus& status) {
  // Without contact nobody knows what the primary has appended since, so silence counts as lag.
  if (status.state == LogState::kNoPrimary) return status.level_ms_ago;
  return LagMs(status.durable_index, status.primary_last_index, status.level_ms_ago);
}

// A disconnected mirror may hold everything, but it is known to exist only up to the last contact.
int64_t PeerDelayMs(const ReplicaStatus& primary, const PeerStatus& mirror) {
  const int64_t behind = LagMs(mirror.durable_index, primary.last_index, mirror.level_ms_ago);
  return behind == 0 && !mirror.connected ? mirror.contact_ms_ago : behind;
}

void NoteDelays(Engine* engine, const Sources& sources, DelayHistory* history) {
  const auto logs = engine->ReadStatus({});
  if (!logs.ok()) return;
  std::map<std::string, Delays> now;
  for (const auto& [log, status] : *logs) now[log] = DelaysOf(status, sources.Of(log));
  history->Note(WallUs(), now);
}

HttpPages NodePages(const std::function<NodeSnapshot()>& snapshot, const PackageReader& packages) {
  return {
      {"/",
       [snapshot, packages](const HttpQuery& query) {
         return HttpAnswer{.body = RenderStatusPage(snapshot(), query, packages),
                           .type = "text/html; charset=utf-8"};
       }},
      {"/package",
       [packages](const HttpQuery& query) {
         return PackagePage(packages, query, LanguageFrom(Parameter(query, "lang")), WallUs());
       }},
      {"/runbook",
       [](const HttpQuery& query) {
         return HttpAnswer{.body = RenderRunbook(Parameter(query, "section"),
                                                 LanguageFrom(Parameter(query, "lang")), WallUs()),
                           .type = "text/html; charset=utf-8"};
       }},
      {"/healthz", [snapshot](const HttpQuery&) { return Health(snapshot()); }},
      {"/metrics",
       [snapshot](const HttpQuery&) {
         return HttpAnswer{.body = RenderMetrics(snapshot()), .type = kMetricsType};
       }},
      {"/primary",
       [snapshot](const HttpQuery& query) { return AskLog(snapshot(), query, TakesRecords); }},
      {"/mirror", [snapshot](const HttpQuery& query) { return MirrorPage(snapshot(), query); }},
  };
}

}  // namespace kembar
