// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/invariants.h"

#include "replicator/base/check.h"
#include "replicator/core/replica.h"

namespace kembar {

void Invariants::Check(const Replica& r) {
  CHECK(r.local_index() <= r.durable_index_ && r.durable_index_ <= r.last_index_);
  CHECK(r.last_batch_end_ <= r.last_index_ && r.control_index_ <= r.last_index_);
  CHECK(r.frontier_.size() == r.last_index_);
  CHECK(r.durable_promise_ <= r.hard_.promised_epoch);
  CHECK(r.hard_.seen_epoch <= r.hard_.promised_epoch);
  CHECK(r.history_.LastEpoch() <= r.hard_.promised_epoch);
  // Records that are not durable are being written, or wait for the batch of this turn.
  const bool gathers = r.primary_ && !r.primary_->turn.frames.empty();
  CHECK(r.durable_index_ == r.last_index_ || !r.pending_.empty() || gathers || !r.stopped_.ok());
  CHECK(r.following_.verified_index <= r.last_index_);
  if (r.is_primary()) CheckPrimary(r);

  // What may change since the last call. Only a truncation takes records away.
  CHECK(r.hard_.promised_epoch >= promised_epoch_ && r.hard_.seen_epoch >= seen_epoch_);
  CHECK(r.durable_promise_ >= durable_promise_);
  if (!recovering_ && !r.recovering_) {
    CHECK(r.durable_index_ >= durable_index_ && r.commit_index_ >= commit_index_);
  }
  if (r.is_primary()) {
    CHECK(was_primary_ ? r.primary_->epoch >= own_epoch_ : r.primary_->epoch > own_epoch_);
  }

  recovering_ = r.recovering_;
  promised_epoch_ = r.hard_.promised_epoch;
  seen_epoch_ = r.hard_.seen_epoch;
  durable_promise_ = r.durable_promise_;
  durable_index_ = r.durable_index_;
  commit_index_ = r.commit_index_;
  was_primary_ = r.is_primary();
  if (was_primary_) own_epoch_ = r.primary_->epoch;
}

void Invariants::CheckPrimary(const Replica& r) {
  const Replica::Primary& primary = *r.primary_;
  CHECK(r.hard_.promised_to == r.options_.self);
  CHECK(r.hard_.promised_epoch == (r.asking_ ? r.asking_->order.epoch : primary.epoch));
  CHECK(r.history_.LastEpoch() == primary.epoch);
  CHECK(r.following_.epoch == 0 && r.hard_.alarm.empty() && !r.recovering_);
  CHECK(primary.start <= r.last_index_);
  // The batches in memory reach to the end of the log.
  const uint64_t closed = r.last_index_ - primary.turn.frames.size();
  CHECK(!primary.tail.empty() && primary.tail.back()->last_index() == closed);
  for (const auto& [name, peer] : primary.peers) peer.progress.CheckInvariants(r.last_index_);
}

}  // namespace kembar
