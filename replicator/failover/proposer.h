// SPDX-License-Identifier: Apache-2.0
// proposer.h — carries a failover or switchover out, as the proposer of flexible Paxos: polls the
// nodes, lets the operator decide, collects promises, and promotes the candidate. kembarctl and the
// simulator drive the same object.
//
// A Proposer is a state machine without I/O, threads and clock. Its owner carries out one action at
// a time and gives the answer back:
//
//   for (auto action = proposer.Begin(now); action; action = proposer.Step(answer, now)) {
//     answer = …carry out *action…;
//   }
//   … proposer.result() …
//
// A *promise*, or fence, binds a node to an epoch and its candidate: the node takes no more records
// of an older epoch. The *account* is the text that tells the operator what may be lost. To *drain*
// is to pause a primary that still answers, until the candidate has all its records.
//
// Two operators may do this at the same time, for different candidates. Each node gives its promise
// to one of them. The other one tries again with a higher epoch after a random wait, unless there
// is a new primary by then. If the promises show that the other failover had already ended, and
// that this one has fenced its new primary, this one hands the log back to that primary.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/failover/plan.h"

namespace kembar::failover {

// ---- Actions, each with its answer -------------------------------------------------------------

// Ask a node, or all that are known when `node` is empty, for its status. Answer: Seen.
struct AskStatus {
  std::string node;
};
struct Seen {
  std::vector<NodeFact> nodes;  // a node that does not answer has reachable = false
};

// Show the operator the account and ask whether to go on. Answer: Confirmed.
struct Confirm {
  std::vector<std::string> account;
};
struct Confirmed {
  bool yes = false;
  std::vector<std::string> account;  // the account that the operator saw; it is kept in the log
};

// Pause the primary's appends for `for_ms`; 0: resume them. Answer: Paused.
struct Pause {
  std::string node;
  int64_t for_ms = 0;
};
struct Paused {
  Status status;
};

// Ask these nodes, all at the same time, for their promise. Answer: Fenced.
struct Fence {
  std::vector<std::string> nodes;
  uint64_t epoch = 0;
  std::string candidate;
};
struct Fenced {
  // One for each node: what it holds, if it has promised; kFenced if another promise forbids it.
  std::vector<Result<NodeFact>> answers;
};

// Make the node primary. Answer: Promoted.
struct Promote {
  std::string node;
  uint64_t epoch = 0;
  ControlState state;
};
struct Promoted {
  Status status;
  uint64_t from_index = 0;  // the new epoch begins with this record
};

struct Action {
  // Wait about this long first. The owner adds a random time, so that two operators who have
  // disturbed each other do not do so again.
  int64_t after_ms = 0;
  std::variant<AskStatus, Confirm, Pause, Fence, Promote> what;
};
using Answer = std::variant<Seen, Confirmed, Paused, Fenced, Promoted>;

// ---- The machine -------------------------------------------------------------------------------

struct ProposerResult {
  Status status;  // kFenced: another operator's failover has won
  uint64_t epoch = 0;
  uint64_t from_index = 0;
  bool lossless = false;       // it is proven that nothing was lost
  std::string assurance;       // what the operator vouched for, because it is not proven
  bool acknowledging = false;  // false: the new primary has not yet acknowledged anything
  std::string better;      // the node that holds more than the candidate, if that was the refusal
  std::vector<Msg> notes;  // what else the operator should know
};

class Proposer {
 public:
  // `timeout_ms` counts from the operator's confirmation.
  Proposer(Request request, int64_t timeout_ms)
      : request_(std::move(request)), timeout_ms_(timeout_ms) {}

  // Times are monotonic milliseconds. Both methods return nothing when the failover has ended.
  std::optional<Action> Begin(int64_t now_ms);
  // The answer must be the one that belongs to the last action.
  std::optional<Action> Step(const Answer& answer, int64_t now_ms);

  const Plan& plan() const { return plan_; }  // valid from the first Confirm on
  const ProposerResult& result() const { return result_; }

 private:
  using Next = std::optional<Action>;
  using Handler = Next (Proposer::*)(const Answer&);

  Next Do(decltype(Action::what) what, Handler then, int64_t after_ms = 0);
  int64_t Backoff(int64_t longest_ms);
  Next Fail(Status status);

  Next OnStatus(const Answer& answer);
  Next Listen(const std::vector<NodeFact>& nodes, Handler again);
  Next OnConfirmed(const Answer& answer);
  Next OnStatusAfterQuestion(const Answer& answer);
  Next Proceed();
  Next OnPaused(const Answer& answer);
  Next OnDraining(const Answer& answer);
  Next GiveUpDrain(const Status& why);
  Next OnStatusAfterDrain(const Answer& answer);
  Next OnResumed(const Answer& answer);

  Next BeginFence(const std::string& candidate, uint64_t epoch, uint64_t old_epoch);
  Next AskCandidate(int64_t after_ms);
  Next OnCandidateFenced(const Answer& answer);
  Next OnOthersFenced(const Answer& answer);
  Next RetryFence(const Status& refusal);
  Next OnStatusAfterRefusal(const Answer& answer);
  Next FailOvertaken(const std::string& primary, uint64_t epoch);
  Next OnPromises();
  Next HandBack(const NodeFact& latest);
  Next FailHandBack(const Msg& why);
  Next OnPromoted(const Answer& answer);
  Next OnFirstCommit(const Answer& answer);

  void ForgiveLag(std::vector<NodeFact>* nodes);
  bool AwaitsDocuments(const Completeness& proof) const;
  Status CheckLoss(const Completeness& proof);
  ControlState NextState(const NodeFact& latest, const Completeness& proof) const;
  std::string Command() const;

  const Request request_;
  const int64_t timeout_ms_;
  int64_t now_ms_ = 0;
  Handler next_ = nullptr;
  int64_t wait_ms_ = 0;         // the last pause that Backoff returned
  int64_t deadline_ms_ = 0;     // when everything after the confirmation must have ended
  int64_t phase_until_ms_ = 0;  // when the current wait ends

  int64_t asked_ms_ = 0;  // the last action was not carried out before this time
  std::optional<int64_t> listening_since_ms_;  // only contact with a lost node after this counts

  uint64_t first_commit_ = 0;  // the candidate's commit index when we first asked
  Plan plan_;
  std::vector<std::string> account_;
  bool paused_ = false;  // the old primary takes no records because of us

  std::string candidate_;  // request_.to, or the other operator's primary while handing back
  bool handing_back_ = false;
  uint64_t old_epoch_ = 0;  // a primary of a later epoch was promoted by another operator
  uint64_t epoch_ = 0;      // the epoch for which we ask for promises
  bool fenced_ = false;     // a node has given us its promise
  int attempts_ = 0;
  std::vector<NodeFact> promises_;
  ControlState state_;  // the state with which the candidate is promoted
  ProposerResult result_;
};

}  // namespace kembar::failover
