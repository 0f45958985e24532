// SPDX-License-Identifier: Apache-2.0
// exchange.cc — see exchange.h. Here: chunks that come in, and requests of Ensure.
#include "replicator/content/exchange.h"

#include <algorithm>
#include <utility>

#include "replicator/schema/limits.h"

namespace kembar::blob {
namespace {

constexpr int64_t kTickUs = 1'000'000;

}  // namespace

Actions Exchange::Step(Event event, int64_t now_us) {
  now_us_ = std::max(now_us_, now_us);
  actions_.clear();
  std::visit([this](auto& e) { On(e); }, event);
  return std::move(actions_);
}

Exchange::Peer* Exchange::Find(const std::string& name) {
  const auto it = peers_.find(name);
  return it == peers_.end() ? nullptr : &it->second;
}

// ---- Links -------------------------------------------------------------------------------------

void Exchange::On(PeerUp& event) {
  PeerDown before{event.peer};  // the end of the old link may not have been reported yet
  On(before);
  Peer& peer = peers_[event.peer];
  peer.name = event.peer;
  peer.out.window = options_.window_min;
  for (auto& [id, promise] : promises_) {
    const auto target = promise.mirrors.find(event.peer);
    if (target == promise.mirrors.end()) continue;
    // All chunks are offered once more, because the mirror may have come back without them.
    target->second.todo.assign(promise.digests.begin(), promise.digests.end());
    target->second.offered.clear();
    OfferMore(event.peer, promise.log, &target->second);
  }
}

void Exchange::On(PeerDown& event) {
  const auto it = peers_.find(event.peer);
  if (it == peers_.end()) return;
  const std::set<ChunkId> lost = std::move(it->second.in.assigned);
  peers_.erase(it);
  for (const ChunkId& id : lost) Failed(id, event.peer);
}

void Exchange::On(Received& event) {
  Peer* peer = Find(event.peer);
  if (peer == nullptr) return;
  std::visit([&](auto& message) { Take(peer, message); }, event.message);
}

// ---- Chunks that come in -----------------------------------------------------------------------

// Offers beyond the limit are dropped. They are repeated later.
void Exchange::Take(Peer* peer, Offer& message) {
  std::deque<Offer>& offered = peer->in.offered;
  size_t room = kDigestsMax;
  for (const Offer& offer : offered) room -= offer.digests.size();
  if (message.digests.size() > room) message.digests.resize(room);
  if (!message.digests.empty()) offered.push_back(std::move(message));
  LookMore(peer);
}

void Exchange::LookMore(Peer* peer) {
  Incoming& in = peer->in;
  if (in.looking || in.offered.empty()) return;
  in.looking = true;
  Emit(Look{peer->name, std::move(in.offered.front().log), std::move(in.offered.front().digests)});
  in.offered.pop_front();
}

void Exchange::On(Looked& event) {
  Peer* peer = Find(event.peer);
  if (peer == nullptr) return;
  peer->in.looking = false;
  LookMore(peer);
  if (!event.held.empty()) Emit(Send{event.peer, Held{event.log, std::move(event.held)}});
  for (const Digest& digest : event.missing) {
    AddWanted({event.log, digest}, {event.peer}, event.peer);
  }
  if (!event.missing.empty() && now_us_ < full_until_us_) Emit(Send{event.peer, DiskFull{}});
}

void Exchange::On(Fetch& event) {
  for (const Digest& digest : event.digests) AddWanted({event.log, digest}, event.sources, {});
}

void Exchange::AddWanted(const ChunkId& id, const std::vector<std::string>& sources,
                         const std::string& tell) {
  Wanted& wanted = wanted_[id];
  for (const std::string& source : sources) {
    const bool known = wanted.assigned == source ||
                       std::count(wanted.sources.begin(), wanted.sources.end(), source) != 0;
    if (!known) wanted.sources.push_back(source);
  }
  if (!tell.empty()) wanted.tell.insert(tell);
  if (wanted.assigned.empty()) Assign(id);
}

// Asks the next source that is linked and has room. If there is none, the chunk is forgotten.
void Exchange::Assign(const ChunkId& id) {
  const auto it = wanted_.find(id);
  Wanted& wanted = it->second;
  Release(id, std::exchange(wanted.assigned, {}));
  while (!wanted.sources.empty()) {
    const std::string source = wanted.sources.front();
    wanted.sources.erase(wanted.sources.begin());
    Peer* peer = Find(source);
    if (peer == nullptr || peer->in.assigned.size() >= options_.wanted_max) continue;
    wanted.assigned = source;
    peer->in.assigned.insert(id);
    peer->in.pending.push_back(id);
    return AskMore(peer);
  }
  wanted_.erase(it);
}

// This peer need not send the chunk any more, so it can send another one.
void Exchange::Release(const ChunkId& id, const std::string& name) {
  Peer* peer = Find(name);
  if (peer == nullptr) return;
  peer->in.asked.erase(id);
  peer->in.assigned.erase(id);
  AskMore(peer);
}

void Exchange::Failed(const ChunkId& id, const std::string& name) {
  const auto it = wanted_.find(id);
  if (it != wanted_.end() && !it->second.saving && it->second.assigned == name) Assign(id);
}

// Sends `news`, if there is any, to all peers that have offered the chunk.
void Exchange::Finish(const ChunkId& id, const std::optional<Message>& news) {
  const auto it = wanted_.find(id);
  if (it == wanted_.end()) return;
  const Wanted wanted = std::move(it->second);
  wanted_.erase(it);
  for (const std::string& peer : wanted.tell) {
    if (news && Find(peer) != nullptr) Emit(Send{peer, *news});
  }
  Release(id, wanted.assigned);
}

void Exchange::AskMore(Peer* peer) {
  Incoming& in = peer->in;
  if (now_us_ < full_until_us_) return;
  if (in.asked.empty()) in.heard_us = now_us_;
  while (in.asked.size() < options_.asked_max && !in.pending.empty()) {
    const ChunkId id = std::move(in.pending.front());
    in.pending.pop_front();
    const auto it = wanted_.find(id);
    if (it == wanted_.end() || it->second.assigned != peer->name) continue;
    if (in.asked.try_emplace(id).second) Emit(Send{peer->name, Request{id.log, {id.digest}}});
  }
}

// Repeats the request for every chunk that has not arrived.
void Exchange::AskAgain(Peer* peer) {
  for (const auto& [id, data] : peer->in.asked) {
    if (!wanted_.at(id).saving) Emit(Send{peer->name, Request{id.log, {id.digest}}});
  }
}

void Exchange::Take(Peer* peer, NotHeld& message) {
  for (const Digest& digest : message.digests) Failed({message.log, digest}, peer->name);
}

void Exchange::Take(Peer* peer, Piece& piece) {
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
void Exchange::On(Saved& event) {
  if (event.status.ok()) return Finish(event.id, Held{event.id.log, {event.id.digest}});
  full_until_us_ = now_us_ + options_.full_wait_us;
  const bool full = event.status.code() == Code::kFull;
  Finish(event.id, full ? std::optional<Message>(DiskFull{}) : std::nullopt);
}

void Exchange::On(Stored& event) {
  for (const Digest& digest : event.digests) {
    Finish({event.log, digest}, Held{event.log, {digest}});
  }
}

// ---- Ensure ------------------------------------------------------------------------------------

void Exchange::On(Ensure& event) {
  Promise& promise = promises_[event.id];
  promise.log = event.log;
  std::set<Digest> seen;
  for (const Digest& digest : event.digests) {
    if (seen.insert(digest).second) promise.digests.push_back(digest);
  }
  EnsureChanged mirrors{event.id, std::move(event.mirrors), event.need};
  On(mirrors);
}

void Exchange::On(EnsureChanged& event) {
  const auto it = promises_.find(event.id);
  if (it == promises_.end()) return;
  Promise& promise = it->second;
  promise.need = event.need;
  std::erase_if(promise.mirrors, [&event](const auto& mirror) {
    return std::count(event.mirrors.begin(), event.mirrors.end(), mirror.first) == 0;
  });
  for (const std::string& mirror : event.mirrors) {
    const auto [target, is_new] = promise.mirrors.try_emplace(mirror);
    if (is_new) target->second.todo.assign(promise.digests.begin(), promise.digests.end());
  }
  Advance(it);
}

// Offers more chunks, and answers the Ensure if enough mirrors hold them. Returns the next Ensure.
Exchange::Promises::iterator Exchange::Advance(Promises::iterator it) {
  Promise& promise = it->second;
  size_t done = 0;
  for (auto& [name, target] : promise.mirrors) {
    OfferMore(name, promise.log, &target);
    if (target.done()) ++done;
  }
  if (done < promise.need) return std::next(it);
  Emit(Ensured{it->first, static_cast<uint32_t>(done + 1)});
  return promises_.erase(it);
}

void Exchange::OfferMore(const std::string& name, const std::string& log, Target* target) {
  if (Find(name) == nullptr || target->offered.size() > options_.offered_max / 2) return;
  Offer offer{.log = log};
  while (target->offered.size() < options_.offered_max && !target->todo.empty()) {
    offer.digests.push_back(target->todo.front());
    target->offered.insert(target->todo.front());
    target->todo.pop_front();
  }
  if (offer.digests.empty()) return;
  target->progress_us = now_us_;
  Emit(Send{name, std::move(offer)});
}

void Exchange::Take(Peer* peer, Held& message) {
  peer->disk_full = false;
  for (auto it = promises_.begin(); it != promises_.end();) {
    const auto target = it->second.mirrors.find(peer->name);
    if (target != it->second.mirrors.end() && it->second.log == message.log) {
      for (const Digest& digest : message.digests) {
        if (target->second.offered.erase(digest) != 0) target->second.progress_us = now_us_;
      }
    }
    it = Advance(it);
  }
}

void Exchange::Take(Peer* peer, DiskFull& /*message*/) { peer->disk_full = true; }

void Exchange::On(GiveUp& event) {
  const auto it = promises_.find(event.id);
  if (it == promises_.end()) return;
  const Promise& promise = it->second;
  std::string lacking;
  for (const auto& [name, target] : promise.mirrors) {
    if (target.done()) continue;
    const Peer* peer = Find(name);
    if (!lacking.empty()) lacking += ", ";
    lacking += "node " + name + " lacks " +
               std::to_string(target.todo.size() + target.offered.size()) + " of " +
               std::to_string(promise.digests.size()) + " chunks";
    if (peer == nullptr) lacking += " and is not linked";
    if (peer != nullptr && peer->disk_full) {
      lacking += " and refuses contents of documents, because its disk is nearly full";
    }
  }
  if (lacking.empty()) lacking = "the log has too few mirrors";
  Emit(GaveUp{event.id, std::move(lacking)});
  promises_.erase(it);
}

// ---- Time --------------------------------------------------------------------------------------

void Exchange::On(Tick& event) {
  if (rate_ != event.bytes_per_s) free_at_us_ = now_us_;
  rate_ = event.bytes_per_s;
  std::vector<std::pair<std::string, ChunkId>> lost;
  for (auto& [name, peer] : peers_) {
    Unstall(&peer.out);
    SayEnd(&peer);
    AskMore(&peer);
    if (now_us_ - peer.in.heard_us <= options_.stall_us) continue;
    for (const auto& [id, data] : peer.in.asked) lost.emplace_back(name, id);
    peer.in.heard_us = now_us_;
  }
  for (const auto& [name, id] : lost) Failed(id, name);
  SendInTurn();
  for (auto& [id, promise] : promises_) {
    for (auto& [name, target] : promise.mirrors) {
      if (target.offered.empty() || Find(name) == nullptr ||
          now_us_ - target.progress_us < options_.offer_again_us) {
        continue;
      }
      target.progress_us = now_us_;
      Emit(Send{name, Offer{promise.log, {target.offered.begin(), target.offered.end()}}});
    }
  }
}

std::map<std::string, size_t> Exchange::wanted_of() const {
  std::map<std::string, size_t> wanted;
  for (const auto& [name, peer] : peers_) wanted[name] = peer.in.assigned.size();
  return wanted;
}

ExchangeCounters Exchange::counters() const {
  ExchangeCounters counters = counters_;
  counters.wanted = wanted_.size();
  return counters;
}

int64_t Exchange::WakeAt(int64_t now_us) const {
  const int64_t tick = now_us + kTickUs;
  // A peer may be waiting until the rate allows the next piece.
  const bool waits = rate_ != 0 && std::any_of(peers_.begin(), peers_.end(), [this](const auto& p) {
                       return MaySend(p.second.out);
                     });
  return waits ? std::clamp(free_at_us_, now_us + 1'000, tick) : tick;
}

}  // namespace kembar::blob
