// SPDX-License-Identifier: Apache-2.0
// replica_ahead.cc — a primary runs ahead while a needed mirror is silent: its local index follows
// its own disk. That changes nothing about epochs, promises or commits.
#include <algorithm>

#include "replicator/base/feature.h"
#include "replicator/core/replica.h"

namespace kembar {

uint64_t Replica::local_index() const {
  return is_primary() || asking_ ? std::max(ahead_to_, commit_index_) : commit_index_;
}

// Afterwards a mirror gets records before their contents, and must be able to take over meanwhile.
bool Replica::MayRunAhead() const {
  const Config& config = control_.config;
  const auto is_ready = [this](const Member& member) {
    const auto seen = protocols_.find(member.name);
    return member.name == options_.self ||
           (seen != protocols_.end() && Understands(seen->second, Feature::kRunningAhead));
  };
  return config.mode == Mode::kMaxProtection && config.RequiredMirrors() > 0 &&
         std::ranges::all_of(config.members, is_ready);
}

// A mirror that is slow, full or refuses is not silent.
bool Replica::LacksMirror() const {
  if (!is_primary() && !asking_) return false;
  const auto answers = [this](const Member& member) {
    if (!links_.contains(member.name)) return false;
    if (!is_primary()) return true;  // it has restarted, and keeps no times of contact yet
    const Peer& peer = primary_->peers.at(member.name);
    return Hears(peer.name, std::max(peer.contact_ms, peer.refused_ms), now_);
  };
  const Config& config = control_.config;
  return std::ranges::count_if(config.members, answers) < config.RequiredMirrors();
}

// It goes on until the mirrors have caught up. Otherwise each append would wait for the backlog.
void Replica::ReviewRunningAhead() {
  if (!LacksMirror()) mirrors_heard_ms_ = now_.mono_ms;
  if (!is_primary()) return;
  if (!MayRunAhead() || MirrorsInSync(now_) >= control_.config.RequiredMirrors()) {
    primary_->runs_ahead = false;
  } else if (now_.mono_ms - mirrors_heard_ms_ >= options_.ahead_after_ms) {
    primary_->runs_ahead = true;
  }
}

void Replica::AdvanceLocalIndex() {
  // A new epoch may have brought an older member since the last tick.
  if (primary_->runs_ahead && MayRunAhead()) ahead_to_ = durable_index_;
  AnswerUpTo(local_index(), &primary_->local_waiters);
}

// A restarted primary stops waiting for a promise. Its own is enough for safety, but it can no
// longer fetch what its disk may have forgotten (see Resume).
void Replica::OnCallerWaits() {
  if (!stopped_.ok() || !asking_ || is_primary() || !MayRunAhead()) return;
  if (now_.mono_ms - mirrors_heard_ms_ >= options_.unpromised_after_ms)
    asking_->until_ms = now_.mono_ms;
}

}  // namespace kembar
