// SPDX-License-Identifier: Apache-2.0
// delays.h — how far mirrors are behind.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>

#include "node/engine/engine.h"
#include "node/watch/watch.h"

namespace kembar {

// These return how many milliseconds a mirror is behind: 0 if it holds everything, otherwise the
// time since it last did. -1: it never did, or that is not known. The first is for this node, the
// second for a primary's peer.
int64_t MirrorLagMs(const ReplicaStatus& mirror);
int64_t PeerLagMs(const ReplicaStatus& primary, const PeerStatus& mirror);
// The same for the mirror that is least behind, at a primary or at that mirror.
int64_t DelayToMirrorMs(const ReplicaStatus& status);

// Records the current delays of all logs, for the plot of the status page.
void NoteDelays(Engine* engine, DelayHistory* history);

}  // namespace kembar
