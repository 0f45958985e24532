// SPDX-License-Identifier: Apache-2.0
// network.h — links between nodes. What waits for a slow link stands in the SendQueue of kembard's
// links, which drops what does not fit. Each message may be lost, late, doubled, overtaken, its
// frames damaged; a direction may be cut; a link breaks when a side dies or, after the keepalive
// time, when nothing comes through, and comes up again by itself.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "replicator/core/replica.h"
#include "replicator/core/send_queue.h"

namespace kembar::sim {

class World;

struct NetworkOptions {
  uint32_t loss_per_mille = 0;
  uint32_t double_per_mille = 0;
  uint32_t damage_per_mille = 0;  // of Entries: a bit flips, or a record is another than was sent
  bool ordered = true;            // as in a gRPC stream; false: messages overtake each other
  int64_t delay_us = 500;
  int64_t spike_us = 0;  // now and then a message takes up to so long
  int64_t keepalive_us = 3'000'000;
  size_t link_bytes_per_s = 0;  // of records, each way; 0: any number
  size_t queue_bytes = SIZE_MAX;
};

class Network {
 public:
  explicit Network(World* world) : world_(world) {}

  void Begin();  // looks after the links from now on
  void Send(const std::string& from, const std::string& to, const std::string& log,
            Message message);
  void Cut(const std::string& from, const std::string& to) { cut_.insert({from, to}); }
  void Heal(const std::string& from, const std::string& to) { cut_.erase({from, to}); }
  void HealAll() { cut_.clear(); }
  void set_quiet() { quiet_ = true; }  // no more loss, damage, doubling, overtaking or spikes
  bool quiet() const { return quiet_; }
  bool IsCut(const std::string& from, const std::string& to) const {
    return cut_.contains({from, to});
  }
  // The link breaks now (and comes back when it can).
  void Break(const std::string& a, const std::string& b);
  // A node's process ended: its links break, sooner or later noticed by the others.
  void OnDown(const std::string& node);

 private:
  struct Link {
    bool up = false;
    uint64_t session = 0;
    uint64_t lives = 0;  // the sum of both incarnations: a process that restarted is another
    int64_t down_us = -1'000'000;
    int64_t bad_since_us = -1;  // nothing comes through since then
  };
  struct Direction {  // one direction of a link
    SendQueue<Message> queue;
    int64_t free_us = 0;  // when the message that is being sent has left
    bool planned = false;
  };
  using Pair = std::pair<std::string, std::string>;  // in order of name

  static Pair PairOf(const std::string& a, const std::string& b) {
    return a < b ? Pair(a, b) : Pair(b, a);
  }
  void Review();
  void ReviewLink(const Pair& pair, Link* link);
  Direction& DirectionOf(const std::string& from, const std::string& to);
  void SendWaiting(const std::string& from, const std::string& to);
  void Transmit(const std::string& from, const std::string& to, const std::string& log,
                Message message);
  void Damage(Message* message);
  void Deliver(const std::string& from, const std::string& to, uint64_t session,
               const std::string& log, Message message);

  World* const world_;
  std::map<Pair, Link> links_;
  std::map<std::pair<std::string, std::string>, Direction> directions_;  // from, to
  std::set<std::pair<std::string, std::string>> cut_;
  std::map<std::pair<std::string, std::string>, int64_t> last_arrival_us_;
  bool quiet_ = false;
};

}  // namespace kembar::sim
