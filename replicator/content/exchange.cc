// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/exchange.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "replicator/schema/limits.h"

namespace kembar::blob {

// How many bytes may be in flight on one link. The window grows while pieces are acknowledged about
// as fast as on the quiet link, and is halved when they are not.
class Window {
 public:
  explicit Window(const ExchangeOptions& options)
      : min_(options.window_min), max_(options.window_max), bytes_(min_) {}

  size_t bytes() const { return bytes_; }

  // `taken` more bytes were acknowledged. The last of them were sent at `sent_us`.
  void Acknowledged(size_t taken, int64_t sent_us, int64_t now_us) {
    const int64_t delay_us = now_us - sent_us;
    delays_.push_back(delay_us);
    if (delays_.size() > kDelays) delays_.pop_front();
    if (now_us >= minute_ends_us_) {
      last_minute_us_ = std::exchange(this_minute_us_, INT64_MAX);
      minute_ends_us_ = now_us + kMinuteUs + 1;
    }
    this_minute_us_ = std::min(this_minute_us_, delay_us);
    if (sent_us >= changed_us_) {
      delay_sum_ += delay_us;
      ++delay_count_;
    }
    const int64_t quiet_us = std::min(last_minute_us_, this_minute_us_);
    if (std::ranges::min(delays_) - quiet_us <= std::max(kDelayTargetUs, quiet_us / 2)) {
      bytes_ = std::min(max_, bytes_ + taken / 8);
    } else if (delay_count_ >= kSamples) {
      Shrink(delay_sum_ / delay_count_, now_us);
    }
  }

 private:
  // A PieceAck may take this much longer than on the quiet link, or half as long again if that is
  // more. A record's acknowledgement takes about as long as a PieceAck, so it is delayed little.
  static constexpr int64_t kDelayTargetUs = 600;
  static constexpr size_t kDelays = 3;    // the shortest of this many delays counts
  static constexpr int64_t kSamples = 4;  // a change is judged after this many delays
  static constexpr int64_t kMinuteUs = 60'000'000;

  // Halving the window must shorten the delay. If it does not, the delay has another cause: busy
  // processors, or jitter on the line. Then the window may become larger than before.
  void Shrink(int64_t mean_us, int64_t now_us) {
    if (before_ > 0 && mean_us > before_us_ * 7 / 8) {
      bytes_ = std::min(max_, before_ + before_ / 4);
      before_ = 0;
    } else {
      before_ = bytes_;
      before_us_ = mean_us;
      bytes_ = std::max(min_, bytes_ / 2);
    }
    changed_us_ = now_us;
    delay_sum_ = delay_count_ = 0;
  }

  size_t min_, max_, bytes_;
  std::deque<int64_t> delays_;  // the delays of the last acknowledged pieces
  // The shortest delays of two minutes. The shorter one counts as that of the quiet link.
  int64_t last_minute_us_ = INT64_MAX, this_minute_us_ = INT64_MAX, minute_ends_us_ = 0;
  // Delays of the pieces that were sent since the window was last reduced or restored.
  int64_t changed_us_ = 0, delay_sum_ = 0, delay_count_ = 0;
  // The window before it was reduced, and the mean delay then; 0: the window was restored.
  size_t before_ = 0;
  int64_t before_us_ = 0;
};

struct Exchange::Impl {
  explicit Impl(ExchangeOptions options) : options_(options) {}

  static constexpr size_t kAskedMax = 8;      // chunks that we ask one peer for at a time
  static constexpr size_t kServedMax = 64;    // chunks that one peer may ask us for at a time
  static constexpr size_t kLoadedMax = 2;     // one is being sent, the next is being read
  static constexpr size_t kOfferedMax = 512;  // chunks offered to a mirror at a time, per Ensure
  static constexpr size_t kPieceBytesMin = size_t{1} << 10;
  static constexpr int64_t kOfferAgainUs = 5'000'000;
  static constexpr int64_t kStallUs = 30'000'000;  // after this, a request or piece counts as lost
  static constexpr int64_t kFullWaitUs = 10'000'000;  // the pause after a chunk was not saved
  static constexpr int64_t kSavedUs = 100'000;  // unused rate is saved up for at most this time

  // A chunk that a peer asked for.
  struct Asked {
    ChunkId id;
    bool loading = false;         // a Load was requested
    SharedChunk chunk = nullptr;  // null: no answer yet
    size_t offset = 0;            // bytes of the chunk that were sent
  };
  struct Outgoing {
    // A window holds several pieces: one is always on the wire, and the delay is measured often.
    size_t NextPieceBytes() const {
      const size_t most = std::clamp(window.bytes() / 4, kPieceBytesMin, kPieceBytesMax);
      return std::min(most, asked.front().chunk->size() - asked.front().offset);
    }
    // Whether a piece is ready and the window has room for it. The rate is checked apart.
    bool MaySend() const {
      if (asked.empty() || asked.front().chunk == nullptr) return false;
      return sent == taken || sent - taken + NextPieceBytes() <= window.bytes();
    }

    Window window;
    std::deque<Asked> asked;       // the first is being sent, and the next is read
    uint64_t sent = 0, taken = 0;  // bytes of pieces: sent, and acknowledged
    uint64_t end_said = 0;         // `sent` when the last empty Piece (the end mark) was sent
    // For each piece in flight: `sent` after it, and the time.
    std::deque<std::pair<uint64_t, int64_t>> flights;
  };
  // The chunks that come from a peer.
  struct Incoming {
    std::set<ChunkId> assigned;   // all chunks that this peer should send
    std::deque<ChunkId> pending;  // not yet asked for; some may no longer be wanted
    // Chunks that were requested and are not saved yet, each with the bytes received so far.
    std::map<ChunkId, std::string> asked;
    uint64_t seen = 0;  // highest Piece::sent that has arrived
    int64_t heard_us = 0;
    std::deque<Offer> offered;  // not yet looked up
    bool looking = false;       // one Look at a time
  };
  struct Peer {
    std::string name;
    Outgoing out;
    Incoming in;
    bool disk_full = false;  // it refused chunks and has not stored any since
  };
  struct Wanted {
    std::vector<std::string> sources;  // the peers that were not asked yet
    std::string assigned;              // the peer that should send it now
    std::set<std::string> tell;        // the peers that offered it
    bool saving = false;
  };
  struct Target {              // what one mirror still lacks for an Ensure
    std::deque<Digest> todo;   // not yet offered
    std::set<Digest> offered;  // offered, and not yet held
    int64_t progress_us = 0;
    bool done() const { return todo.empty() && offered.empty(); }
  };
  struct Push {  // an Ensure that has no answer yet
    std::string log;
    std::deque<Digest> digests;
    std::map<std::string, Target> mirrors;
    size_t need = 0;
  };
  using Pushes = std::map<uint64_t, Push>;

  Peer* Find(const std::string& name) {
    const auto it = peers_.find(name);
    return it == peers_.end() ? nullptr : &it->second;
  }
  void Emit(Action action) { actions_.push_back(std::move(action)); }

  // ---- Links -----------------------------------------------------------------------------------

  void On(PeerUp& event) {
    On(PeerDown{event.peer});  // the end of the old link may not have been reported yet
    peers_.emplace(event.peer, Peer{.name = event.peer, .out = {.window = Window(options_)}});
    for (auto& [id, push] : pushes_) {
      if (!push.mirrors.contains(event.peer)) continue;
      // All chunks are offered once more, because the mirror may have come back without them.
      push.mirrors[event.peer] = {.todo = push.digests};
      OfferMore(event.peer, push.log, &push.mirrors[event.peer]);
    }
  }

  void On(const PeerDown& event) {
    const auto gone = peers_.extract(event.peer);
    if (!gone) return;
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
    size_t room = kDigestsInMessageMax;
    for (const Offer& offer : offered) room -= offer.digests.size();
    if (message.digests.size() > room) message.digests.resize(room);
    if (!message.digests.empty()) offered.push_back(std::move(message));
    LookMore(peer);
  }

  void LookMore(Peer* peer) {
    Incoming& in = peer->in;
    if (in.looking || in.offered.empty()) return;
    in.looking = true;
    Offer& offer = in.offered.front();
    Emit(Look{peer->name, std::move(offer.log), std::move(offer.digests)});
    in.offered.pop_front();
  }

  void On(Looked& event) {
    Peer* peer = Find(event.peer);
    if (peer == nullptr) return;
    peer->in.looking = false;
    LookMore(peer);
    if (!event.held.empty()) Emit(Send{event.peer, Held{event.log, std::move(event.held)}});
    for (const Digest& digest : event.missing) {
      wanted_[{event.log, digest}].tell.insert(event.peer);
      Want({event.log, digest}, {event.peer});
    }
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

  // Asks the next source that is linked and has room. If there is none, the chunk is forgotten.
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
      peer->in.pending.push_back(id);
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
    const auto done = wanted_.extract(id);
    if (!done) return;
    for (const std::string& peer : done.mapped().tell) {
      if (news && Find(peer) != nullptr) Emit(Send{peer, *news});
    }
    Release(id, done.mapped().assigned);
  }

  void AskMore(Peer* peer) {
    Incoming& in = peer->in;
    if (now_us_ < full_until_us_) return;
    if (in.asked.empty()) in.heard_us = now_us_;
    while (in.asked.size() < kAskedMax && !in.pending.empty()) {
      const ChunkId id = std::move(in.pending.front());
      in.pending.pop_front();
      if (!in.assigned.contains(id)) continue;
      if (in.asked.try_emplace(id).second) Emit(Send{peer->name, Request{id.log, {id.digest}}});
    }
  }

  // Repeats the request for every chunk that has not arrived.
  void AskAgain(Peer* peer) {
    for (const auto& [id, data] : peer->in.asked) {
      if (!wanted_.at(id).saving) Emit(Send{peer->name, Request{id.log, {id.digest}}});
    }
  }

  void Take(Peer* peer, NotHeld& message) {
    for (const Digest& digest : message.digests) Failed({message.log, digest}, peer->name);
  }

  void Take(Peer* peer, Piece& piece) {
    Incoming& in = peer->in;
    // This is the first piece of this link. Earlier numbers belong to the link that it replaced.
    if (piece.sent == piece.data.size()) in.seen = 0;
    in.seen = std::max(in.seen, piece.sent);
    Emit(Send{peer->name, PieceAck{in.seen}});
    if (piece.data.empty()) return AskAgain(peer);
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
    auto chunk = std::make_shared<const std::string>(std::move(data));
    if (Sha256({*chunk}) != piece.id.digest) {
      ++counters_.bad_chunks;
      return Failed(piece.id, peer->name);
    }
    ++counters_.received_chunks;
    wanted_.at(piece.id).saving = true;
    Emit(Save{piece.id, std::move(chunk)});
  }

  // After a failure, whoever needs the chunk will ask for it again.
  void On(Saved& event) {
    if (event.status.ok()) return Finish(event.id, Held{event.id.log, {event.id.digest}});
    full_until_us_ = now_us_ + kFullWaitUs;
    const bool full = event.status.code() == Code::kFull;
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
      const bool known = std::ranges::count(asked, id, &Asked::id) != 0;
      if (!known && asked.size() < kServedMax) asked.push_back({id});
    }
    LoadMore(peer);
  }

  // While one chunk is sent, the next one is read.
  void LoadMore(Peer* peer) {
    std::deque<Asked>& asked = peer->out.asked;
    for (size_t i = 0; i < std::min(kLoadedMax, asked.size()); ++i) {
      if (!std::exchange(asked[i].loading, true)) Emit(Load{peer->name, asked[i].id});
    }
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
    }
    SendInTurn();
  }

  // Sends what the windows and the rate allow. The peers take turns, one piece each.
  void SendInTurn() {
    auto next = peers_.upper_bound(served_);
    for (size_t passed = 0; passed < peers_.size() && now_us_ >= free_at_us_;) {
      if (next == peers_.end()) next = peers_.begin();
      Peer& peer = next++->second;
      ++passed;
      if (!peer.out.MaySend()) continue;
      SendPiece(&peer);
      served_ = peer.name;
      passed = 0;
    }
  }

  void SendPiece(Peer* peer) {
    Outgoing& out = peer->out;
    Asked& chunk = out.asked.front();
    const size_t bytes = out.NextPieceBytes();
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
    const size_t bytes = message.sent - out.taken;
    out.taken = message.sent;
    int64_t sent_at = -1;
    while (!out.flights.empty() && out.flights.front().first <= out.taken) {
      sent_at = out.flights.front().second;
      out.flights.pop_front();
    }
    if (sent_at >= 0) out.window.Acknowledged(bytes, sent_at, now_us_);
    SendInTurn();
  }

  // ---- Ensure ----------------------------------------------------------------------------------

  void On(Ensure& event) {
    Push& push = pushes_[event.id];
    push.log = event.log;
    std::set<Digest> seen;
    for (const Digest& digest : event.digests) {
      if (seen.insert(digest).second) push.digests.push_back(digest);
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
      OfferMore(name, push.log, &target);
      if (target.done()) ++done;
    }
    if (done < push.need) return std::next(it);
    Emit(Ensured{it->first, static_cast<uint32_t>(done + 1)});
    return pushes_.erase(it);
  }

  void OfferMore(const std::string& name, const std::string& log, Target* target) {
    if (Find(name) == nullptr || target->offered.size() > kOfferedMax / 2) return;
    Offer offer{.log = log};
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

  void Take(Peer* peer, DiskFull& /*message*/) { peer->disk_full = true; }

  void On(GiveUp& event) {
    const auto it = pushes_.find(event.id);
    if (it == pushes_.end()) return;
    const Push& push = it->second;
    std::string lacking;
    for (const auto& [name, target] : push.mirrors) {
      if (target.done()) continue;
      const Peer* peer = Find(name);
      if (!lacking.empty()) lacking += ", ";
      lacking += "node " + name + " lacks " +
                 std::to_string(target.todo.size() + target.offered.size()) + " of " +
                 std::to_string(push.digests.size()) + " chunks";
      if (peer == nullptr) lacking += " and is not linked";
      if (peer != nullptr && peer->disk_full) {
        lacking += " and refuses contents of documents, because its disk is nearly full";
      }
    }
    if (lacking.empty()) lacking = "the log has too few mirrors";
    Emit(GaveUp{event.id, std::move(lacking)});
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
      if (!out.flights.empty() && now_us_ - out.flights.front().second > kStallUs) {
        out.flights.clear();
        out.taken = out.sent;
        out.asked.clear();
      }
      // Without the end mark, the peer would notice a lost last piece only by a timeout.
      if (out.asked.empty() && out.end_said != out.sent) {
        out.end_said = out.sent;
        Emit(Send{name, Piece{.sent = out.sent}});
      }
      AskMore(&peer);
      if (now_us_ - peer.in.heard_us <= kStallUs) continue;
      for (const auto& [id, data] : peer.in.asked) lost.emplace_back(name, id);
      peer.in.heard_us = now_us_;
    }
    for (const auto& [name, id] : lost) Failed(id, name);
    SendInTurn();
    for (auto& [id, push] : pushes_) {
      for (auto& [name, target] : push.mirrors) {
        const bool due = now_us_ - target.progress_us >= kOfferAgainUs;
        if (!due || target.offered.empty() || Find(name) == nullptr) continue;
        target.progress_us = now_us_;
        Emit(Send{name, Offer{push.log, {target.offered.begin(), target.offered.end()}}});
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
  Pushes pushes_;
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
  const auto waits = [](const auto& peer) { return peer.second.out.MaySend(); };
  if (impl_->rate_ == 0 || std::ranges::none_of(impl_->peers_, waits)) return tick;
  return std::clamp(impl_->free_at_us_, now_us + 1'000, tick);
}

}  // namespace kembar::blob
