// SPDX-License-Identifier: Apache-2.0
#include "node/view/status_cache.h"

#include <algorithm>
#include <optional>

#include "node/service/log.h"
#include "node/view/recovery_points.h"
#include "replicator/text/texts.h"

namespace kembar {
namespace {

// What was collected about a log, if it still holds. Committed records are cut off only in a new
// epoch, or by an order that lowers the local index.
const LogFacts* CachedFactsOf(const NodeFacts& cached, const std::string& log,
                              const ReplicaStatus& now) {
  const auto found = cached.logs.find(log);
  if (found == cached.logs.end()) return nullptr;
  const LogFacts& then = found->second;
  const bool holds = then.control.log_uuid == now.control.log_uuid && then.epoch == now.epoch &&
                     then.local_index() <= now.local_index();
  return holds ? &then : nullptr;
}

// The engine does not know the troubles that spot checks have found at a peer.
LogFacts WithPresentStatus(LogFacts facts, ReplicaStatus now) {
  for (PeerStatus& peer : now.peers) {
    const auto then = std::ranges::find(facts.peers, peer.name, &PeerStatus::name);
    if (then == facts.peers.end() || !peer.trouble.empty()) continue;
    peer.trouble = then->trouble;
    peer.trouble_cause = then->trouble_cause;
  }
  static_cast<ReplicaStatus&>(facts) = std::move(now);
  if (facts.packages) facts.packages->outdated = true;
  return facts;
}

// A capture's last known report proves the present no longer than it would have anyway.
void AgeReports(int64_t age_ms, int64_t source_silence_ms, LogFacts* facts) {
  for (SourceSeen& source : facts->sources) {
    source.silent_ms += age_ms;
    if (source_silence_ms == 0 || source.silent_ms <= ReportStaleMs(source_silence_ms)) continue;
    const auto capture = std::ranges::find(facts->proof.captures, source.source, &PartProof::name);
    if (capture != facts->proof.captures.end()) capture->fresh = false;
  }
}

}  // namespace

std::shared_ptr<const StatusCache::Collected> StatusCache::Last() const {
  const MutexLock lock(&mutex_);
  return last_;
}

NodeState StatusCache::Refresh(const Collect& collect, Engine::Statuses logs) {
  const int64_t begun_ms = options_.now_ms();
  NodeState state = collect(std::move(logs));
  if (const int64_t took_ms = options_.now_ms() - begun_ms; took_ms > options_.first_wait_ms)
    LogWarning("status_slow took_ms={}", took_ms);
  if (!state.has_all_logs) return state;
  auto collected = std::make_shared<const Collected>(Collected{state, begun_ms});
  const MutexLock lock(&mutex_);
  if (last_ == nullptr || last_->begun_ms <= begun_ms) last_.swap(collected);
  return state;
}

NodeState StatusCache::Of(Engine::Statuses logs) {
  const std::shared_ptr<const Collected> last = Last();
  const auto is_cached = [&last](const auto& log) {
    return CachedFactsOf(last->state, log.first, log.second) != nullptr;
  };
  const bool can_answer = last != nullptr && std::ranges::all_of(logs, is_cached);
  std::optional<NodeState> fresh =
      calls_.Call<NodeState>(can_answer ? options_.wait_ms : options_.first_wait_ms,
                             [this, logs] { return Refresh(collect_, logs); });
  return fresh ? *std::move(fresh) : FromMemory(std::move(logs));
}

NodeState StatusCache::FromMemory(Engine::Statuses logs) const {
  const std::shared_ptr<const Collected> last = Last();
  NodeState state = last != nullptr ? last->state : NodeState();
  state.wall_us = WallUs();
  state.from_memory = true;
  state.logs.clear();
  bool knows_all = last != nullptr;
  const int64_t age_ms = knows_all ? options_.now_ms() - last->begun_ms : 0;
  for (auto& [log, status] : logs) {
    if (const LogFacts* const cached = last ? CachedFactsOf(last->state, log, status) : nullptr) {
      state.logs[log] = WithPresentStatus(*cached, std::move(status));
      AgeReports(age_ms, state.source_silence_ms, &state.logs[log]);
      continue;
    }
    LogFacts& unknown = state.logs[log] = LogFacts{std::move(status)};
    unknown.followed = knows_all = false;
    unknown.uncounted = true;
    state.documents.erase(log);
    state.lacking_packages.erase(log);
    state.lost_records.erase(log);
  }
  if (!knows_all) {
    state.unreadable = Msg("a read has not finished in time").English();
  } else if (age_ms > options_.age_ms_max) {
    state.unreadable = Msg("a read has not finished in time, and the last complete one was {} ago",
                           {DurationMsg(age_ms)})
                           .English();
  }
  return state;
}

}  // namespace kembar
