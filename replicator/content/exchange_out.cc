// SPDX-License-Identifier: Apache-2.0
// exchange_out.cc — see exchange.h. Here: chunks that go out, and how much of them at a time.
#include <algorithm>

#include "replicator/content/exchange.h"
#include "replicator/schema/limits.h"

namespace kembar::blob {
namespace {

constexpr size_t kAskedMax = 64;  // chunks that one peer may ask for; a peer asks for fewer
constexpr size_t kLoadedMax = 2;  // one is being sent, the next is being read
constexpr size_t kPieceBytesMin = size_t{1} << 10;
constexpr size_t kDelays = 3;    // the shortest of this many delays counts; noise only adds delay
constexpr int64_t kSamples = 4;  // delays after a change of the window, before it is judged
constexpr int64_t kQuietUs = 60'000'000;
constexpr int64_t kSavedUs = 100'000;  // unused rate is saved up for at most this time

}  // namespace

void Exchange::Take(Peer* peer, Request& message) {
  std::deque<Asked>& asked = peer->out.asked;
  for (const Digest& digest : message.digests) {
    const ChunkId id{message.log, digest};
    const bool known = std::any_of(asked.begin(), asked.end(),
                                   [&id](const Asked& chunk) { return chunk.id == id; });
    if (!known && asked.size() < kAskedMax) asked.push_back({id});
  }
  LoadMore(peer);
}

// While one chunk is sent, the next one is read.
void Exchange::LoadMore(Peer* peer) {
  std::deque<Asked>& asked = peer->out.asked;
  for (size_t i = 0; i < std::min(kLoadedMax, asked.size()); ++i) {
    if (!std::exchange(asked[i].loading, true)) Emit(Load{peer->name, asked[i].id});
  }
}

void Exchange::On(Loaded& event) {
  Peer* peer = Find(event.peer);
  if (peer == nullptr) return;
  std::deque<Asked>& asked = peer->out.asked;
  const auto chunk = std::find_if(asked.begin(), asked.end(), [&event](const Asked& one) {
    return one.id == event.id && one.loading && one.chunk == nullptr;
  });
  if (chunk == asked.end()) return;
  if (event.chunk == nullptr || event.chunk->empty()) {
    Emit(Send{event.peer, NotHeld{event.id.log, {event.id.digest}}});
    asked.erase(chunk);
    LoadMore(peer);
  } else {
    chunk->chunk = std::move(event.chunk);
  }
  SendInTurn();
}

// Sends what the windows and the rate allow. The peers take turns, one piece each.
void Exchange::SendInTurn() {
  auto next = peers_.upper_bound(served_);
  for (size_t passed = 0; passed < peers_.size() && now_us_ >= free_at_us_;) {
    if (next == peers_.end()) next = peers_.begin();
    Peer& peer = next++->second;
    if (!MaySend(peer.out)) {
      ++passed;
      continue;
    }
    SendPiece(&peer);
    served_ = peer.name;
    passed = 0;
  }
}

void Exchange::SendPiece(Peer* peer) {
  Outgoing& out = peer->out;
  Asked& chunk = out.asked.front();
  const size_t bytes = PieceBytes(out);
  out.sent += bytes;
  out.flights.emplace_back(out.sent, now_us_);
  Emit(Send{peer->name, Piece{.id = chunk.id,
                              .offset = chunk.offset,
                              .total = chunk.chunk->size(),
                              .data = chunk.chunk->substr(chunk.offset, bytes),
                              .sent = out.sent}});
  chunk.offset += bytes;
  counters_.sent_bytes += bytes;
  if (rate_ != 0) {
    free_at_us_ =
        std::max(free_at_us_, now_us_ - kSavedUs) + static_cast<int64_t>(bytes * 1'000'000 / rate_);
  }
  if (chunk.offset < chunk.chunk->size()) return;
  ++counters_.sent_chunks;
  out.asked.pop_front();
  LoadMore(peer);
}

size_t Exchange::PieceBytes(const Outgoing& out) const {
  const Asked& chunk = out.asked.front();
  // A window holds several pieces: one is always on the wire, and the delay is measured often.
  const size_t most = std::clamp(out.window / 4, kPieceBytesMin, kPieceBytesMax);
  return std::min(most, chunk.chunk->size() - chunk.offset);
}

bool Exchange::MaySend(const Outgoing& out) const {
  if (out.asked.empty() || out.asked.front().chunk == nullptr) return false;
  const uint64_t under_way = out.sent - out.taken;
  return under_way == 0 || under_way + PieceBytes(out) <= out.window;
}

void Exchange::Take(Peer* peer, PieceAck& message) {
  Outgoing& out = peer->out;
  if (message.sent <= out.taken || message.sent > out.sent) return;
  const size_t bytes = message.sent - out.taken;
  out.taken = message.sent;
  int64_t sent_at = -1;
  while (!out.flights.empty() && out.flights.front().first <= out.taken) {
    sent_at = out.flights.front().second;
    out.flights.pop_front();
  }
  if (sent_at >= 0) Adjust(&out, sent_at, bytes);
  SendInTurn();
}

void Exchange::Adjust(Outgoing* out, int64_t sent_at, size_t taken_bytes) {
  const int64_t delay_us = now_us_ - sent_at;
  out->delays.push_back(delay_us);
  if (out->delays.size() > kDelays) out->delays.pop_front();
  // The least delay of the last one to two minutes counts as that of the quiet link.
  if (out->quiet_since == 0) {
    out->quiet_us = out->quiet_next_us = delay_us;
    out->quiet_since = now_us_;
  }
  if (now_us_ - out->quiet_since > kQuietUs) {
    out->quiet_us = out->quiet_next_us;
    out->quiet_next_us = delay_us;
    out->quiet_since = now_us_;
  }
  out->quiet_next_us = std::min(out->quiet_next_us, delay_us);
  out->quiet_us = std::min(out->quiet_us, out->quiet_next_us);
  if (sent_at >= out->changed_at) {
    out->delay_sum += delay_us;
    ++out->delay_count;
  }

  const int64_t least = *std::min_element(out->delays.begin(), out->delays.end());
  if (least - out->quiet_us <= std::max(options_.delay_target_us, out->quiet_us / 2)) {
    out->window = std::min(options_.window_max, out->window + taken_bytes / 8);
  } else if (out->delay_count >= kSamples) {
    Shrink(out, out->delay_sum / out->delay_count);
  }
}

// Halving the window must shorten the delay. If it does not, the delay has another cause: busy
// processors, or jitter on the line. Then the window may become larger than before.
void Exchange::Shrink(Outgoing* out, int64_t mean_us) {
  if (out->before > 0 && mean_us > out->before_us * 7 / 8) {
    out->window = std::min(options_.window_max, out->before + out->before / 4);
    out->before = 0;
  } else {
    out->before = out->window;
    out->before_us = mean_us;
    out->window = std::max(options_.window_min, out->window / 2);
  }
  out->changed_at = now_us_;
  out->delay_sum = out->delay_count = 0;
}

// Sends the end mark. Without it, the peer would notice a lost last piece only by a timeout.
void Exchange::SayEnd(Peer* peer) {
  Outgoing& out = peer->out;
  if (!out.asked.empty() || out.end_said == out.sent) return;
  out.end_said = out.sent;
  Emit(Send{peer->name, Piece{.id = {}, .data = {}, .sent = out.sent}});
}

// If no PieceAck arrives in time, the piece or its PieceAck was lost.
void Exchange::Unstall(Outgoing* out) {
  if (out->flights.empty() || now_us_ - out->flights.front().second <= options_.stall_us) return;
  out->flights.clear();
  out->taken = out->sent;
  out->asked.clear();
}

}  // namespace kembar::blob
