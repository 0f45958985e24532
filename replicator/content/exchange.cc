// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/exchange.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "replicator/content/incoming.h"
#include "replicator/content/push.h"
#include "replicator/content/send_order.h"
#include "replicator/schema/limits.h"

namespace kembar::blob {

struct Exchange::Impl {
  explicit Impl(ExchangeOptions options) : options_(options) {}

  static constexpr size_t kAskedUrgent = 8;  // urgent ones come on top
  static constexpr size_t kServedMax = 64;   // chunks that one peer may ask us for at a time
  // Chunks in memory for one peer: one is being sent, and the next ones are being read.
  static constexpr size_t kLoadedMin = 2, kLoadedMax = 4;
  // Bytes of pieces that wait in a link.
  static constexpr size_t kSupplyMin = size_t{64} << 10, kSupplyMax = size_t{1} << 20;
  static constexpr size_t kPeersAtMax = 4;    // with more peers, each gets less of these three
  static constexpr size_t kPartsMax = 64;     // chunks of which a part is kept after a cut
  static constexpr size_t kOfferedMax = 512;  // chunks offered to a mirror at a time, per Ensure
  static constexpr int64_t kPartKeptUs = 1'800'000'000;
  static constexpr int64_t kOfferAgainUs = 5'000'000;
  static constexpr int64_t kOfferAgainBusyUs = 60'000'000;  // while the peer is getting chunks
  static constexpr int64_t kStallUs = 30'000'000;  // after this, a request or piece counts as lost
  static constexpr int64_t kFullWaitUs = 10'000'000;  // the pause after a chunk was not saved
  static constexpr int64_t kSavedUs = 100'000;  // unused rate is saved up for at most this time

  struct Peer {
    std::string name;
    Outgoing out;
    Incoming in;
    bool disk_full = false;  // it refused chunks and has not stored any since
  };
  struct Part {  // the first bytes of a chunk, from a link that was cut
    std::string data;
    int64_t cut_us = 0;
  };
  struct Wanted {
    std::vector<std::string> sources;  // the peers that were not asked yet
    std::string assigned;              // the peer that should send it now
    std::set<std::string> offered_by;  // the peers that offered it
    bool saving = false;
  };
  using Pushes = std::map<uint64_t, Push>;

  Peer* Find(const std::string& name) {
    const auto it = peers_.find(name);
    return it == peers_.end() ? nullptr : &it->second;
  }
  void Emit(Action action) { actions_.push_back(std::move(action)); }
  // One peer's share of memory.
  size_t Share(size_t least, size_t most) const {
    return std::clamp(most * kPeersAtMax / peers_.size(), least, most);
  }

  // ---- Links -----------------------------------------------------------------------------------

  void On(PeerUp& event) {
    On(PeerDown{event.peer});  // the end of the old link may not have been reported yet
    peers_[event.peer] = {.name = event.peer};
    for (auto& [id, push] : pushes_) {
      if (!push.mirrors.contains(event.peer)) continue;
      // All chunks are offered once more, because the mirror may have come back without them.
      push.mirrors[event.peer] = {.todo = push.digests};
      OfferMore(event.peer, push, &push.mirrors[event.peer]);
    }
  }

  void On(const PeerDown& event) {
    const auto gone = peers_.extract(event.peer);
    if (!gone) return;
    for (auto& [id, data] : gone.mapped().in.asked) {
      if (!data.empty() && parts_.size() < kPartsMax) parts_[id] = {std::move(data), now_us_};
    }
    for (const ChunkId& id : gone.mapped().in.assigned) Failed(id, event.peer);
  }

  void On(Received& event) {
    Peer* peer = Find(event.peer);
    if (peer != nullptr) std::visit([&](auto& message) { Take(peer, message); }, event.message);
  }

  // ---- Chunks that come in ---------------------------------------------------------------------

  // Offers beyond the limit are dropped. They are repeated later.
  void Take(Peer* peer, Offer& message) {
    std::deque<Offer>& offered = peer->in.offered;
    size_t capacity = kDigestsInMessageMax;
    for (const Offer& offer : offered) capacity -= offer.digests.size();
    if (message.digests.size() > capacity) message.digests.resize(capacity);
    if (!message.digests.empty()) offered.push_back(std::move(message));
    LookUpMore(peer);
  }

  void LookUpMore(Peer* peer) {
    Incoming& in = peer->in;
    if (in.looking_up || in.offered.empty()) return;
    in.looking_up = true;
    Offer& offer = in.offered.front();
    in.lookup_is_urgent = offer.urgent;
    Emit(Lookup{peer->name, std::move(offer.log), std::move(offer.digests), offer.claim});
    in.offered.pop_front();
  }

  void On(LookupDone& event) {
    Peer* peer = Find(event.peer);
    if (peer == nullptr) return;
    peer->in.looking_up = false;
    const bool urgent = std::exchange(peer->in.lookup_is_urgent, false);
    LookUpMore(peer);
    if (!event.held.empty()) Emit(Send{event.peer, Held{event.log, std::move(event.held)}});
    // The missing chunks are refused. The peer is told why only if the cause is disk space.
    if (!event.no_space.empty()) {
      if (event.missing.empty() || event.no_space_cause != Cause::kNoSpace) return;
      return Emit(Send{event.peer, DiskFull{event.log, event.no_space}});
    }
    for (const Digest& digest : event.missing) {
      wanted_[{event.log, digest}].offered_by.insert(event.peer);
      Want({event.log, digest}, {event.peer});
    }
    if (urgent) AskFirst(peer, event.log, event.missing);
    if (!event.missing.empty() && now_us_ < full_until_us_) Emit(Send{event.peer, DiskFull{}});
  }

  void On(Fetch& event) {
    for (const Digest& digest : event.digests) Want({event.log, digest}, event.sources);
  }

  void Want(const ChunkId& id, const std::vector<std::string>& sources) {
    Wanted& wanted = wanted_[id];
    for (const std::string& source : sources) {
      const bool known =
          wanted.assigned == source || std::ranges::count(wanted.sources, source) != 0;
      if (!known) wanted.sources.push_back(source);
    }
    if (wanted.assigned.empty()) Assign(id);
  }

  // Asks the next source that is linked and can take more. If there is none, the chunk is
  // forgotten.
  void Assign(const ChunkId& id) {
    const auto it = wanted_.find(id);
    Wanted& wanted = it->second;
    Release(id, std::exchange(wanted.assigned, {}));
    while (!wanted.sources.empty()) {
      Peer* peer = Find(wanted.sources.front());
      wanted.sources.erase(wanted.sources.begin());
      if (peer == nullptr || peer->in.assigned.size() >= options_.wanted_max) continue;
      wanted.assigned = peer->name;
      peer->in.assigned.insert(id);
      peer->in.pending[id.log].push_back(id.digest);
      return AskMore(peer);
    }
    wanted_.erase(it);
  }

  // This peer need not send the chunk any more, so it can send another one.
  void Release(const ChunkId& id, const std::string& name) {
    Peer* peer = Find(name);
    if (peer == nullptr) return;
    peer->in.asked.erase(id);
    peer->in.assigned.erase(id);
    AskMore(peer);
  }

  void Failed(const ChunkId& id, const std::string& name) {
    const auto it = wanted_.find(id);
    if (it != wanted_.end() && !it->second.saving && it->second.assigned == name) Assign(id);
  }

  // Sends `news`, if there is any, to all peers that have offered the chunk.
  void Finish(const ChunkId& id, const std::optional<Message>& news) {
    parts_.erase(id);
    const auto done = wanted_.extract(id);
    if (!done) return;
    for (const std::string& peer : done.mapped().offered_by) {
      if (news && Find(peer) != nullptr) Emit(Send{peer, *news});
    }
    Release(id, done.mapped().assigned);
  }

  void AskMore(Peer* peer) {
    Incoming& in = peer->in;
    if (now_us_ < full_until_us_) return;
    if (in.asked.empty()) in.heard_us = now_us_;
    const size_t most = Share(kAskedMin, in.asked_max);
    for (; in.asked.size() < most + kAskedUrgent && !in.urgent.empty(); in.urgent.pop_front()) {
      Ask(peer, in.urgent.front());
    }
    while (in.asked.size() < most && !in.pending.empty()) {
      auto turn = in.pending.upper_bound(in.last_log);
      if (turn == in.pending.end()) turn = in.pending.begin();
      in.last_log = turn->first;
      Ask(peer, {turn->first, turn->second.front()});
      turn->second.pop_front();
      if (turn->second.empty()) in.pending.erase(turn);
    }
  }

  // The first chunks do not even wait for those of earlier urgent offers.
  void AskFirst(Peer* peer, const std::string& log, const std::vector<Digest>& digests) {
    Incoming& in = peer->in;
    for (size_t i = 0; i < digests.size(); ++i) {
      if (i < kAskedUrgent && in.asked.size() < kServedMax && now_us_ >= full_until_us_) {
        Ask(peer, {log, digests[i]});
      } else {
        in.urgent.push_front({log, digests[i]});
      }
    }
    in.urgent.resize(std::min(in.urgent.size(), kUrgentKept));
    AskMore(peer);
  }

  void Ask(Peer* peer, const ChunkId& id) {
    Incoming& in = peer->in;
    if (!in.assigned.contains(id) || in.asked.contains(id)) return;
    std::string& data = in.asked[id];
    const auto part = parts_.extract(id);
    if (part) data = std::move(part.mapped().data);
    Emit(Send{peer->name, Request{id.log, {id.digest}, data.size()}});
  }

  // The peer ignores a request for a chunk that still waits.
  void AskForOverdue(Peer* peer) {
    for (const ChunkId& id : peer->in.TakeOverdue(now_us_)) {
      const size_t offset = peer->in.asked.at(id).size();
      if (!wanted_.at(id).saving) Emit(Send{peer->name, Request{id.log, {id.digest}, offset}});
    }
  }

  void Take(Peer* peer, NotHeld& message) {
    for (const Digest& digest : message.digests) Failed({message.log, digest}, peer->name);
  }

  void Take(Peer* peer, Piece& piece) {
    Incoming& in = peer->in;
    if (piece.data.empty()) return;
    counters_.received_bytes += piece.data.size();
    const auto asked = in.asked.find(piece.id);
    if (asked == in.asked.end() || wanted_.at(piece.id).saving) return;  // it came late
    std::string& data = asked->second;
    if (piece.offset == 0) data.clear();
    // After a lost piece, the rest of the chunk is of no use. It is asked for again at the end.
    const bool fits = piece.offset == data.size() && piece.total <= kChunkBytesMax &&
                      piece.data.size() + data.size() <= piece.total;
    if (!fits) return;
    in.heard_us = now_us_;
    data.reserve(piece.total);
    data += piece.data;
    if (data.size() < piece.total) return;
    auto chunk = std::make_shared<const std::string>(std::exchange(data, {}));
    if (Sha256({*chunk}) != piece.id.digest) {
      ++counters_.bad_chunks;
      return Failed(piece.id, peer->name);
    }
    ++counters_.received_chunks;
    in.asked_max = std::min(in.asked_max + 1, kAskedMax);
    wanted_.at(piece.id).saving = true;
    Emit(Save{piece.id, std::move(chunk)});
  }

  // After a failure, whoever needs the chunk will ask for it again.
  void On(Saved& event) {
    if (event.status.ok()) return Finish(event.id, Held{event.id.log, {event.id.digest}});
    full_until_us_ = now_us_ + kFullWaitUs;
    for (auto& [name, peer] : peers_) peer.in.asked_max = kAskedMin;
    const bool full = event.status.code() == Code::kFull;
    if (full && event.status.cause() == Cause::kNoSpace) {
      // The rest of a large file must not stand before a small one that fits.
      std::vector<ChunkId> waiting;
      for (const auto& [id, wanted] : wanted_) {
        if (id.log == event.id.log && !wanted.saving) waiting.push_back(id);
      }
      for (const ChunkId& id : waiting) Finish(id, std::nullopt);
      return Finish(event.id, DiskFull{event.id.log, event.status.message()});
    }
    Finish(event.id, full ? std::optional<Message>(DiskFull{}) : std::nullopt);
  }

  void On(Stored& event) {
    for (const Digest& digest : event.digests) {
      Finish({event.log, digest}, Held{event.log, {digest}});
    }
  }

  // ---- Chunks that go out ----------------------------------------------------------------------

  void Take(Peer* peer, Request& message) {
    std::deque<Asked>& asked = peer->out.asked;
    for (const Digest& digest : message.digests) {
      const ChunkId id{message.log, digest};
      if (std::ranges::count(asked, id, &Asked::id) != 0 || asked.size() >= kServedMax) continue;
      order_.Insert(id, message.offset, &asked);
    }
    LoadMore(peer);
  }

  // While one chunk is sent, the next ones are read. One that many have passed is read again later.
  void LoadMore(Peer* peer) {
    std::deque<Asked>& asked = peer->out.asked;
    for (size_t i = 0; i < std::min(Share(kLoadedMin, kLoadedMax), asked.size()); ++i) {
      if (!std::exchange(asked[i].loading, true)) Emit(Load{peer->name, asked[i].id});
    }
    for (size_t i = 2 * kLoadedMax; i < asked.size(); ++i) asked[i].Unload();
  }

  void On(Loaded& event) {
    Peer* peer = Find(event.peer);
    if (peer == nullptr) return;
    std::deque<Asked>& asked = peer->out.asked;
    const auto chunk = std::ranges::find(asked, event.id, &Asked::id);
    if (chunk == asked.end() || !chunk->loading || chunk->chunk != nullptr) return;
    if (event.chunk == nullptr || event.chunk->empty()) {
      Emit(Send{event.peer, NotHeld{event.id.log, {event.id.digest}}});
      asked.erase(chunk);
      LoadMore(peer);
    } else {
      chunk->chunk = std::move(event.chunk);
      if (chunk->offset >= chunk->chunk->size()) chunk->offset = 0;
    }
    SendInTurn();
  }

  static size_t NextPieceBytes(const Peer& peer) {
    const Asked& first = peer.out.asked.front();
    return std::min<size_t>(kPieceBytesMax, first.chunk->size() - first.offset);
  }

  // Whether a piece is ready and the link can take it. The rate is checked apart.
  bool MaySend(const Peer& peer) const {
    const Outgoing& out = peer.out;
    if (out.asked.empty() || out.asked.front().chunk == nullptr) return false;
    const size_t supply = out.supply.Bytes(kSupplyMin, Share(kSupplyMin, kSupplyMax));
    return out.sent == out.taken || out.sent - out.taken + NextPieceBytes(peer) <= supply;
  }

  // Sends what the links and the rate allow. The peers take turns, one piece each.
  void SendInTurn() {
    auto next = peers_.upper_bound(served_);
    for (size_t passed = 0; passed < peers_.size() && now_us_ >= free_at_us_;) {
      if (next == peers_.end()) next = peers_.begin();
      Peer& peer = next++->second;
      ++passed;
      if (!MaySend(peer)) continue;
      SendPiece(&peer);
      served_ = peer.name;
      passed = 0;
    }
  }

  void SendPiece(Peer* peer) {
    Outgoing& out = peer->out;
    Asked& chunk = out.asked.front();
    const size_t bytes = NextPieceBytes(*peer);
    if (out.sent == out.taken) out.moved_us = now_us_;
    out.sent += bytes;
    Emit(Send{peer->name, Piece{.id = chunk.id,
                                .offset = chunk.offset,
                                .total = chunk.chunk->size(),
                                .data = chunk.chunk->substr(chunk.offset, bytes),
                                .sent = out.sent}});
    chunk.offset += bytes;
    counters_.sent_bytes += bytes;
    if (rate_ != 0) {
      free_at_us_ = std::max(free_at_us_, now_us_ - kSavedUs) +
                    static_cast<int64_t>(bytes * 1'000'000 / rate_);
    }
    if (chunk.offset < chunk.chunk->size()) return;
    ++counters_.sent_chunks;
    out.asked.pop_front();
    LoadMore(peer);
  }

  void Take(Peer* peer, PieceAck& message) {
    Outgoing& out = peer->out;
    if (message.sent <= out.taken || message.sent > out.sent) return;
    out.supply.NoteTaken(message.sent - out.taken, now_us_);
    out.taken = message.sent;
    out.moved_us = now_us_;
    SendInTurn();
  }

  // ---- Ensure ----------------------------------------------------------------------------------

  void On(Ensure& event) {
    Push& push = pushes_[event.id];
    push.log = event.log;
    push.claim = event.claim;
    push.SetDigests(event.digests);
    push.urgent = event.urgency != 0;
    if (push.urgent) {
      order_.MakeUrgent(push.log, push.digests, event.urgency);
      for (auto& [name, peer] : peers_) {
        order_.Sort(&peer.out.asked);
        LoadMore(&peer);
      }
    }
    On(EnsureChanged{event.id, std::move(event.mirrors), event.need});
  }

  void On(const EnsureChanged& event) {
    const auto it = pushes_.find(event.id);
    if (it == pushes_.end()) return;
    Push& push = it->second;
    push.need = event.need;
    std::erase_if(push.mirrors, [&event](const auto& mirror) {
      return std::ranges::count(event.mirrors, mirror.first) == 0;
    });
    for (const std::string& mirror : event.mirrors) {
      if (!push.mirrors.contains(mirror)) push.mirrors[mirror].todo = push.digests;
    }
    Advance(it);
  }

  // Offers more chunks, and answers the Ensure if enough mirrors hold them. Returns the next push.
  Pushes::iterator Advance(Pushes::iterator it) {
    Push& push = it->second;
    size_t done = 0;
    for (auto& [name, target] : push.mirrors) {
      OfferMore(name, push, &target);
      if (target.done()) ++done;
    }
    if (done < push.need) return std::next(it);
    Emit(Ensured{it->first, static_cast<uint32_t>(done + 1)});
    return pushes_.erase(it);
  }

  void OfferMore(const std::string& name, const Push& push, PushTarget* target) {
    if (Find(name) == nullptr || target->offered.size() > kOfferedMax / 2) return;
    Offer offer{.log = push.log, .urgent = push.urgent, .claim = push.claim};
    while (target->offered.size() < kOfferedMax && !target->todo.empty()) {
      offer.digests.push_back(target->todo.front());
      target->offered.insert(target->todo.front());
      target->todo.pop_front();
    }
    if (offer.digests.empty()) return;
    target->progress_us = now_us_;
    Emit(Send{name, std::move(offer)});
  }

  void Take(Peer* peer, Held& message) {
    peer->disk_full = false;
    for (auto it = pushes_.begin(); it != pushes_.end();) {
      const auto target = it->second.mirrors.find(peer->name);
      if (target != it->second.mirrors.end() && it->second.log == message.log) {
        for (const Digest& digest : message.digests) {
          if (target->second.offered.erase(digest) != 0) target->second.progress_us = now_us_;
        }
      }
      it = Advance(it);
    }
  }

  void Take(Peer* peer, DiskFull& message) {
    if (message.log.empty()) peer->disk_full = true;
    for (auto& [id, push] : pushes_) push.NoteRefusal(peer->name, message);
  }
  void Take(Peer* /*peer*/, Abandon& /*message*/) {}  // it concerns the store of chunks

  void On(GiveUp& event) {
    const auto it = pushes_.find(event.id);
    if (it == pushes_.end()) return;
    const Push& push = it->second;
    std::vector<Msg> lacking;
    Cause cause = Cause::kNone;
    for (const auto& [name, target] : push.mirrors) {
      if (target.done()) continue;
      const Peer* peer = Find(name);
      const bool disk_full = peer != nullptr && peer->disk_full;
      lacking.push_back(target.Lacks(name, push.digests.size(), peer != nullptr, disk_full));
      if (disk_full || (peer != nullptr && !target.no_space.empty())) cause = Cause::kNoSpace;
    }
    if (lacking.empty()) lacking.emplace_back(Msg("the log has too few mirrors"));
    Emit(GaveUp{event.id, Msg::Join(lacking, ", "), push.LacksSpace(), cause});
    pushes_.erase(it);
  }

  // ---- Time ------------------------------------------------------------------------------------

  void On(Tick& event) {
    if (rate_ != event.bytes_per_s) free_at_us_ = now_us_;
    rate_ = event.bytes_per_s;
    std::vector<std::pair<std::string, ChunkId>> lost;
    for (auto& [name, peer] : peers_) {
      Outgoing& out = peer.out;
      // If no PieceAck arrives in time, the piece or its PieceAck was lost.
      if (out.sent != out.taken && now_us_ - out.moved_us > kStallUs) {
        out.taken = out.sent;
        out.asked.clear();
      }
      AskMore(&peer);
      AskForOverdue(&peer);
      if (now_us_ - peer.in.heard_us <= kStallUs) continue;
      for (const auto& [id, data] : peer.in.asked) lost.emplace_back(name, id);
      peer.in.heard_us = now_us_;
    }
    for (const auto& [name, id] : lost) Failed(id, name);
    std::erase_if(parts_,
                  [this](auto& part) { return now_us_ - part.second.cut_us > kPartKeptUs; });
    SendInTurn();
    for (auto& [id, push] : pushes_) {
      for (auto& [name, target] : push.mirrors) {
        const Peer* peer = Find(name);
        if (peer == nullptr || target.offered.empty()) continue;
        const bool busy = now_us_ - peer->out.moved_us < kOfferAgainUs;
        if (now_us_ - target.progress_us < (busy ? kOfferAgainBusyUs : kOfferAgainUs)) continue;
        target.progress_us = now_us_;
        Emit(Send{name, Offer{push.log,
                              {target.offered.begin(), target.offered.end()},
                              push.urgent,
                              push.claim}});
      }
    }
  }

  const ExchangeOptions options_;
  int64_t now_us_ = 0;
  Actions actions_;                    // what this step has decided so far
  std::map<std::string, Peer> peers_;  // linked ones
  uint64_t rate_ = 0;
  int64_t free_at_us_ = 0;  // the rate limit allows no piece before this time
  std::string served_;      // the peer that got the last piece
  std::map<ChunkId, Wanted> wanted_;
  std::map<ChunkId, Part> parts_;
  Pushes pushes_;
  SendOrder order_;
  // After a failed Save, no new chunk is requested before this time.
  int64_t full_until_us_ = 0;
  ExchangeCounters counters_;
};

Exchange::Exchange(ExchangeOptions options) : impl_(std::make_unique<Impl>(options)) {}
Exchange::Exchange(Exchange&&) noexcept = default;
Exchange::~Exchange() = default;

Actions Exchange::Step(Event event, int64_t now_us) {
  impl_->now_us_ = std::max(impl_->now_us_, now_us);
  std::visit([this](auto& e) { impl_->On(e); }, event);
  impl_->counters_.wanted = impl_->wanted_.size();
  return std::exchange(impl_->actions_, {});
}

ExchangeCounters Exchange::counters() const { return impl_->counters_; }

std::map<std::string, size_t> Exchange::wanted_of() const {
  std::map<std::string, size_t> wanted;
  for (const auto& [name, peer] : impl_->peers_) wanted[name] = peer.in.assigned.size();
  return wanted;
}

int64_t Exchange::WakeAt(int64_t now_us) const {
  const int64_t tick = now_us + 1'000'000;
  // A peer may be waiting until the rate allows the next piece.
  const auto waits = [this](const auto& peer) { return impl_->MaySend(peer.second); };
  if (impl_->rate_ == 0 || std::ranges::none_of(impl_->peers_, waits)) return tick;
  return std::clamp(impl_->free_at_us_, now_us + 1'000, tick);
}

}  // namespace kembar::blob
