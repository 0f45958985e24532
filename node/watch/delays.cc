// SPDX-License-Identifier: Apache-2.0
#include "node/watch/delays.h"

#include "node/service/clock.h"

namespace kembar {

int64_t DelayToMirrorMs(const ReplicaStatus& status) {
  if (status.role != Role::kPrimary) return MirrorLagMs(status);
  int64_t best_ms = -1;
  for (const PeerStatus& peer : status.peers) {
    // A disconnected mirror may hold everything, but is known to exist only up to the last contact.
    int64_t ms = PeerLagMs(status, peer);
    if (ms == 0 && !peer.connected) ms = peer.contact_ms_ago;
    if (peer.member && ms >= 0 && (best_ms < 0 || ms < best_ms)) best_ms = ms;
  }
  return best_ms;
}

int64_t MirrorLagMs(const ReplicaStatus& mirror) {
  // Without contact nobody knows what the primary has appended since, so silence counts as lag.
  const bool heard = mirror.state != LogState::kNoPrimary && !mirror.news_wait;
  return heard && mirror.durable_index >= mirror.primary_last_index ? 0 : mirror.in_sync_ms_ago;
}

int64_t PeerLagMs(const ReplicaStatus& primary, const PeerStatus& mirror) {
  return mirror.durable_index >= primary.last_index ? 0 : mirror.in_sync_ms_ago;
}

void NoteDelays(Engine* engine, DelayHistory* history) {
  const auto logs = engine->ReadStatus({});
  if (!logs.ok()) return;
  std::map<std::string, int64_t> now;
  for (const auto& [log, status] : *logs) now[log] = DelayToMirrorMs(status);
  history->Note(WallUs(), now);
}

}  // namespace kembar
