// SPDX-License-Identifier: Apache-2.0
// exchange_world.h — nodes that exchange chunks in memory, and the network between them.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <random>
#include <string>

#include "replicator/base/cause.h"
#include "replicator/content/exchange.h"

namespace kembar::blob {

// Nodes and their net. Time is virtual; everything that is under way waits in one queue.
class World {
 public:
  struct Node {
    explicit Node(const ExchangeOptions& options) : exchange(options) {}
    Exchange exchange;
    std::map<Digest, std::string> held;
    std::map<uint64_t, uint32_t> ensured;
    std::map<uint64_t, std::string> gave_up;
    bool disk_full = false;
    Status why_full = Status(Code::kFull, Msg("full"));
    Cause gave_up_for = {};
    int lies = 0;  // so many pieces that it sends are altered
    size_t saves = 0;
  };

  explicit World(uint64_t seed = 1) : random(seed) {}

  Node& Add(const std::string& name) { return nodes.emplace(name, Node(options)).first->second; }
  void Do(const std::string& name, Event event) {
    for (Action& action : nodes.at(name).exchange.Step(std::move(event), now_us)) {
      std::visit([&](auto& a) { Carry(name, a); }, action);
    }
  }
  void Link(const std::string& a, const std::string& b, bool up) {
    ++links[{std::min(a, b), std::max(a, b)}].epoch;
    links[{std::min(a, b), std::max(a, b)}].up = up;
    for (const auto& [from, to] : {std::pair(a, b), std::pair(b, a)}) {
      up ? Do(from, PeerUp{to}) : Do(from, PeerDown{to});
    }
  }
  // Until nothing waits but for time, or `done`.
  bool Run(const std::function<bool()>& done, int64_t for_us = 600'000'000) {
    const int64_t until = now_us + for_us;
    while (!done() && now_us < until) {
      int64_t tick = until;
      for (const auto& [name, node] : nodes) tick = std::min(tick, node.exchange.WakeAt(last_tick));
      if (queue.empty() || queue.begin()->first > tick) {
        now_us = last_tick = std::max(now_us, tick);
        for (auto& [name, node] : nodes) Do(name, Tick{rate});
        continue;
      }
      auto first = queue.begin();
      now_us = std::max(now_us, first->first);
      auto act = std::move(first->second);
      queue.erase(first);
      act();
    }
    return done();
  }

  std::map<std::string, Node> nodes;
  std::mt19937_64 random;
  ExchangeOptions options;
  int64_t now_us = 1'000'000;
  int64_t last_tick = 1'000'000;
  int64_t delay_us = 1'000, jitter_us = 0;
  int lose_percent = 0, repeat_percent = 0;
  double link_bytes_per_s = 0;  // 0: no limit
  uint64_t rate = 0;            // the nodes' own limit; 0: none
  uint64_t piece_bytes = 0;     // that went over the net
  size_t most_queued = 0;       // bytes that stood in a link's queue at once
  std::function<void(const Message&)> seen;
  std::function<bool(const Message&)> lose;

 private:
  struct LinkState {
    bool up = false;
    uint64_t epoch = 0;
  };

  void At(int64_t when, std::function<void()> act) { queue.emplace(when, std::move(act)); }
  bool Chance(int percent) { return static_cast<int>(random() % 100) < percent; }

  void Carry(const std::string& name, Send& send) {
    if (auto* piece = std::get_if<Piece>(&send.message)) {
      Node& node = nodes.at(name);
      piece_bytes += piece->data.size();
      if (!piece->data.empty() && node.lies > 0 && node.lies-- > 0)
        piece->data[0] = static_cast<char>(piece->data[0] ^ 1);
    }
    if (seen) seen(send.message);
    if (const auto* piece = std::get_if<Piece>(&send.message)) {
      // The link answers by itself when the piece leaves.
      const int64_t leaves_us = std::max(now_us, wire[{name, send.peer}]);
      At(leaves_us,
         [this, name, left = Received{send.peer, PieceAck{piece->sent}}] { Do(name, left); });
    }
    const bool lost = (lose && lose(send.message)) || Chance(lose_percent);
    const int copies = lost ? 0 : Chance(repeat_percent) ? 2 : 1;
    const LinkState link = links[{std::min(name, send.peer), std::max(name, send.peer)}];
    for (int i = 0; i < copies; ++i) {
      int64_t when = now_us + delay_us;
      const bool ordered = std::holds_alternative<Piece>(send.message) ||
                           std::holds_alternative<Offer>(send.message);
      if (jitter_us > 0 && !ordered)
        when += static_cast<int64_t>(random() % static_cast<uint64_t>(jitter_us));
      if (link_bytes_per_s > 0) when = Queue(name, send) + delay_us;
      At(when, [this, from = name, to = send.peer, message = send.message, link] {
        const LinkState now = links[{std::min(from, to), std::max(from, to)}];
        if (now.up && now.epoch == link.epoch) Do(to, Received{from, message});
      });
    }
  }
  // When the link has put this message on the wire.
  int64_t Queue(const std::string& name, const Send& send) {
    size_t bytes = 60;
    if (const auto* piece = std::get_if<Piece>(&send.message)) bytes += piece->data.size();
    if (const auto* offer = std::get_if<Offer>(&send.message)) bytes += 32 * offer->digests.size();
    int64_t& free_at = wire[{name, send.peer}];
    const double waiting_us = static_cast<double>(std::max<int64_t>(0, free_at - now_us));
    most_queued =
        std::max(most_queued, bytes + static_cast<size_t>(waiting_us * link_bytes_per_s / 1e6));
    free_at = std::max(free_at, now_us) +
              static_cast<int64_t>(static_cast<double>(bytes) * 1e6 / link_bytes_per_s);
    return free_at;
  }
  void Carry(const std::string& name, Lookup& lookup) {
    At(now_us + 100, [this, name, lookup] {
      LookupDone lookup_done{.peer = lookup.peer, .log = lookup.log};
      for (const Digest& digest : lookup.digests) {
        (nodes.at(name).held.contains(digest) ? lookup_done.held : lookup_done.missing)
            .push_back(digest);
      }
      Do(name, std::move(lookup_done));
    });
  }
  void Carry(const std::string& name, Load& load) {
    At(now_us + 500, [this, name, load] {
      const auto& held = nodes.at(name).held;
      const auto it = held.find(load.id.digest);
      Do(name, Loaded{load.peer, load.id,
                      it == held.end() ? nullptr : std::make_shared<std::string>(it->second)});
    });
  }
  void Carry(const std::string& name, Save& save) {
    At(now_us + 1'000, [this, name, save] {
      Node& node = nodes.at(name);
      EXPECT_EQ(Sha256({*save.chunk}), save.id.digest);
      ++node.saves;
      if (!node.disk_full) node.held[save.id.digest] = *save.chunk;
      Do(name, Saved{save.id, node.disk_full ? node.why_full : Status()});
    });
  }
  void Carry(const std::string& name, Ensured& ensured) {
    nodes.at(name).ensured[ensured.id] = ensured.sites;
  }
  void Carry(const std::string& name, GaveUp& gave_up) {
    nodes.at(name).gave_up[gave_up.id] = gave_up.lacking.English();
    nodes.at(name).gave_up_for = gave_up.cause;
  }

  std::multimap<int64_t, std::function<void()>> queue;
  std::map<std::pair<std::string, std::string>, LinkState> links;
  std::map<std::pair<std::string, std::string>, int64_t> wire;
};

}  // namespace kembar::blob
