// SPDX-License-Identifier: Apache-2.0
// operator.h — a person with kembarctl: fails over, switches over, repairs, changes membership and
// mode; from a place that reaches some nodes only, at any time, perhaps while a colleague does the
// same, perhaps with a tool that dies half-way.
//
// Failover and switchover are carried out by the Proposer that kembarctl uses. The simulated person
// gives it the answers of the simulated nodes, and when it refuses does what its hint says. What
// the tool claims is judged (truth.h).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/core/replica.h"
#include "replicator/failover/proposer.h"
#include "tests/sim/truth.h"

namespace kembar::sim {

class World;

struct OperatorOrder {
  enum class Kind : uint8_t { kFailover, kSwitchover, kChange, kNote, kRepair };
  Kind kind = Kind::kFailover;
  std::string name;        // of the operator, for the trace and the log
  std::string log = kLog;  // the one that is meant
  std::string to;          // failover: empty: whoever is the most advanced. repair: the node
  // failover: `to` and nobody else, because the operator takes its log for the truth
  bool insist = false;
  std::set<std::string> without;  // sites declared lost
  bool accept_loss = false;
  std::set<std::string> unreachable;  // from where this operator sits
  int64_t reads_us = 0;               // how long this person reads the account
  int dies_at = -1;                   // the tool dies before this step
  std::function<void(Config*)> change;
};

class Operator {
 public:
  Operator(World* world, OperatorOrder order);
  void Begin();

  bool active() const { return !finished_; }
  bool succeeded() const { return succeeded_; }
  const std::string& outcome() const { return outcome_; }
  const OperatorOrder& order() const { return order_; }
  // Somebody may have become primary by this order.
  bool promoted() const { return promote_sent_; }

 private:
  static constexpr int64_t kAnswerUs = 600'000;  // how long the tool waits for answers
  using Replies = std::map<std::string, Reply>;
  using MakeEvent = std::function<Event(Ticket)>;

  void Finish(bool succeeded, const std::string& outcome);
  void Say(const std::string& text);

  // Sends an order to each of the nodes. `then` is called with the answers when all have come, or
  // after `us`.
  void AskEach(const std::vector<std::string>& nodes, const MakeEvent& make, int64_t us,
               std::function<void(const Replies&)> then);
  // The same for the status of `node`, or of all nodes when it is empty.
  void AskStatus(const std::string& node, std::function<void()> then);
  // Calls `then` once: after `us`, or as soon as `ready` (looked at on each answer).
  void Await(int64_t us, std::function<bool()> ready, std::function<void()> then);
  void Poll();

  void OnStatus();
  void BeginChange();
  void BeginRepair();

  // Failover and switchover: one run of the tool after the other.
  std::string MostAdvanced() const;
  void RunTool();
  void GoOn(std::optional<failover::Action> action);
  void Answer(const failover::Answer& answer);
  void CarryOut(const failover::AskStatus& action);
  void CarryOut(const failover::Confirm& action);
  void CarryOut(const failover::Pause& action);
  void CarryOut(const failover::Fence& action);
  void CarryOut(const failover::Promote& action);
  void OnToolEnded();
  std::vector<failover::NodeFact> Facts() const;
  failover::DocumentsHeld Documents(const std::string& node, uint64_t commit) const;
  Result<failover::NodeFact> Promise(const std::string& node, const failover::Fence& fence,
                                     const Reply* reply);

  World* const world_;
  const OperatorOrder order_;
  const int64_t number_;  // 1 for the first operator of this world
  std::map<std::string, ReplicaStatus> statuses_;
  int64_t asked_us_ = 0;  // for the statuses
  std::string primary_;
  int step_ = 0;
  bool finished_ = false;
  bool succeeded_ = false;
  std::string outcome_;
  uint64_t waiting_ = 0;  // names the Await that is under way
  std::function<bool()> ready_;
  std::function<void()> then_;

  failover::Request request_;
  std::optional<failover::Proposer> tool_;
  int runs_ = 0;
  std::set<uint64_t> with_documents_;  // the epochs that a node with all documents has promised
  bool promote_sent_ = false;
  std::map<uint64_t, std::set<std::string>> promised_;  // who, by epoch
  uint64_t promoted_epoch_ = 0;
};

}  // namespace kembar::sim
