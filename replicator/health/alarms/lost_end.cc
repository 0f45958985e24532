// SPDX-License-Identifier: Apache-2.0
// lost_end.cc — when the doubt about the end of a log is over; see alarms.h.
#include <algorithm>

#include "replicator/health/alarms/alarms.h"

namespace kembar {

// A mirror that holds more than its primary is never in sync with it: the primary fetches those
// records first, or the mirror stops the log.
bool SettlesLostEnd(const LostEnd& end, const ReplicaStatus& status) {
  if (status.control.lossy && status.control_index > end.last_index) return true;
  if (status.role == Role::kMirror) return status.in_sync_ms_ago >= 0;
  return std::ranges::any_of(status.peers,
                             [](const PeerStatus& peer) { return peer.in_sync_ms_ago >= 0; });
}

}  // namespace kembar
