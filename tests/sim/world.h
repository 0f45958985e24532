// SPDX-License-Identifier: Apache-2.0
// world.h — the whole simulated world: nodes, network, clients, operators, time and chance.
//
// Everything happens in one thread, from one seed. World owns all and answers the questions that
// the parts have about each other; what goes wrong, and when, is decided by chaos.h.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/client.h"
#include "tests/sim/network.h"
#include "tests/sim/node.h"
#include "tests/sim/operator.h"
#include "tests/sim/random.h"
#include "tests/sim/scheduler.h"
#include "tests/sim/trace.h"
#include "tests/sim/truth.h"

namespace kembar::sim {

// What kind of run it is; drawn from the seed (chaos.cc) or fixed by a scenario.
struct WorldOptions {
  std::vector<std::string> nodes = {"a", "b"};
  std::vector<std::string> logs = {kLog};  // all on the same nodes and links
  uint32_t sync_mirrors = 1;
  Mode mode = Mode::kMaxProtection;
  uint32_t solo_after_ms = 5'000;
  // Every assurance that an operator gives is true, and nobody accepts a loss (see Truth).
  bool honest = false;
  bool runs_ahead = false;           // some clients have Sight::kLocal
  std::set<std::string> older = {};  // these nodes have a release without Feature::kRunningAhead
  bool chance = true;          // false: all delays are fixed and small (scenarios)
  bool trace_messages = true;  // false: only events (scenarios)
  NetworkOptions network;
  ReplicaOptions replica;             // names and address are filled in
  size_t group_bytes_max = SIZE_MAX;  // of one Store::Write
};

class World {
 public:
  World(uint64_t seed, WorldOptions options, Trace* trace);
  ~World();

  // Time and chance.
  int64_t now_us() const { return scheduler_.now_us(); }
  void After(int64_t delay_us, std::function<void()> action) {
    scheduler_.After(delay_us, std::move(action));
  }
  void RunFor(int64_t us) { scheduler_.RunUntil(scheduler_.now_us() + us); }
  uint64_t steps() const { return scheduler_.steps(); }
  Random& random() { return random_; }
  // A delay around `typical_us`; exactly that without chance.
  int64_t Delay(int64_t typical_us);

  // Parts.
  const WorldOptions& options() const { return options_; }
  Node& node(const std::string& name) { return *nodes_.at(name); }
  const std::map<std::string, std::unique_ptr<Node>>& nodes() const { return nodes_; }
  Network& network() { return network_; }
  Truth& truth(const std::string& log = kLog) { return logs_.at(log)->truth; }
  SourceBatches& submitted_batches(const std::string& log = kLog) {
    return logs_.at(log)->submitted_batches;
  }
  // Nodes that people know not to ask, in an honest run: an old disk was put back there, or
  // somebody gave his assurance on them.
  std::set<std::string>& avoided(const std::string& log = kLog) { return logs_.at(log)->avoided; }
  std::vector<std::unique_ptr<Client>>& clients() { return clients_; }
  std::vector<std::unique_ptr<Operator>>& operators() { return operators_; }
  const std::vector<std::unique_ptr<Operator>>& operators() const { return operators_; }
  Client& AddClient(const std::string& source, const std::string& log = kLog);
  Operator& AddOperator(OperatorOrder order);

  // Starts all nodes and creates the logs: the first log on the first node, and so on.
  void Begin();
  // The node that reigns in the highest epoch; empty: none.
  std::string ReigningNode(const std::string& log = kLog) const;

  // Requests from clients and tools: `done` gets the reply if it comes back.
  Ticket NewTicket(std::function<void(const Reply&)> done);
  Ticket NewAppendTicket(const Client& client, size_t batch,
                         std::function<void(const Reply&)> done);
  // Checks an acknowledgement when it is given, then carries the reply to who waits.
  void AnswerTicket(Node* node, const std::string& log, const Reply& reply);

  // A line for the trace. `important` ones are shown in scenarios too.
  void Say(const std::string& text, bool important = false);
  bool saying(bool important = false) const {
    return trace_->wanted() && (important || options_.trace_messages);
  }
  void Mix(uint64_t value) { trace_->Mix(value); }
  void Mix(std::string_view text) { trace_->Mix(text); }

 private:
  const WorldOptions options_;
  Trace* const trace_;
  Scheduler scheduler_;
  Random random_;
  struct LogParts {
    LogParts(const std::string& log, const Scheduler* time, const WorldOptions& options);
    SourceBatches submitted_batches;  // by source; each source appends to one log
    Truth truth;
    std::set<std::string> avoided;
  };
  std::map<std::string, std::unique_ptr<LogParts>> logs_;
  Network network_;
  std::map<std::string, std::unique_ptr<Node>> nodes_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<std::unique_ptr<Operator>> operators_;
  struct Waiting {
    std::function<void(const Reply&)> done;
    std::string source;  // of an append
    size_t batch = 0;
    Sight sight = Sight::kCommitted;
  };
  std::map<Ticket, Waiting> tickets_;
  Ticket next_ticket_ = 1;
};

std::string Describe(const Message& message);

}  // namespace kembar::sim
