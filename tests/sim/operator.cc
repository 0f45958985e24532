// SPDX-License-Identifier: Apache-2.0
// operator.cc — see operator.h.
#include "tests/sim/operator.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "tests/sim/world.h"

namespace kembar::sim {
namespace {

constexpr int64_t kInFlightUs = 1'500'000;
constexpr int64_t kToolMs = 8'000;  // --timeout
constexpr int kRunsMax = 5;

}  // namespace

Operator::Operator(World* world, OperatorOrder order)
    : world_(world),
      order_(std::move(order)),
      number_(static_cast<int64_t>(world->operators().size()) + 1) {}

void Operator::Say(const std::string& text) {
  if (world_->saying(true)) world_->Say(order_.name + ": " + text, true);
}

void Operator::Begin() {
  AskStatus("", [this] { OnStatus(); });
}

void Operator::Finish(bool succeeded, const std::string& outcome) {
  if (finished_) return;
  ++waiting_;
  succeeded_ = succeeded;
  outcome_ = outcome;
  Say(outcome);
  // What was sent may still arrive.
  world_->After(succeeded || !world_->options().chance ? 0 : kInFlightUs,
                [this] { finished_ = true; });
}

// ---- Asking ------------------------------------------------------------------------------------

void Operator::AskEach(const std::vector<std::string>& nodes, const MakeEvent& make, int64_t us,
                       std::function<void(const Replies&)> then) {
  auto replies = std::make_shared<Replies>();
  for (const std::string& name : nodes) {
    if (order_.unreachable.contains(name)) continue;
    const Ticket ticket = world_->NewTicket([this, replies, name](const Reply& reply) {
      (*replies)[name] = reply;
      Poll();
    });
    world_->After(world_->Delay(500), [this, name, event = make(ticket)]() mutable {
      world_->node(name).Post(std::move(event), order_.log);
    });
  }
  Await(
      us, [replies, count = nodes.size()] { return replies->size() == count; },
      [replies, then = std::move(then)] { then(*replies); });
}

void Operator::AskStatus(const std::string& node, std::function<void()> then) {
  statuses_.clear();
  asked_us_ = world_->now_us();
  size_t expected = 0;
  for (const auto& [name, ignored] : world_->nodes()) {
    if (order_.unreachable.contains(name) || (!node.empty() && name != node)) continue;
    ++expected;
    world_->After(world_->Delay(500), [this, name = name] {
      world_->node(name).PostQuery(
          [this, name](const ReplicaStatus& status) {
            world_->After(world_->Delay(500), [this, name, status] {
              statuses_[name] = status;
              Poll();
            });
          },
          order_.log);
    });
  }
  Await(
      kAnswerUs, [this, expected] { return statuses_.size() >= expected; }, std::move(then));
}

void Operator::Await(int64_t us, std::function<bool()> ready, std::function<void()> then) {
  const uint64_t id = ++waiting_;
  ready_ = std::move(ready);
  then_ = std::move(then);
  world_->After(us, [this, id] {
    if (id != waiting_ || finished_) return;
    ++waiting_;
    ready_ = nullptr;
    const auto go_on = std::move(then_);
    go_on();
  });
  Poll();
}

void Operator::Poll() {
  if (finished_ || !ready_ || !ready_()) return;
  ready_ = nullptr;
  const uint64_t id = ++waiting_;
  // Not within the answer's own call.
  world_->After(0, [this, id, go_on = std::exchange(then_, nullptr)] {
    if (id == waiting_ && !finished_) go_on();
  });
}

// ---- What the person does ----------------------------------------------------------------------

void Operator::OnStatus() {
  uint64_t epoch = 0;
  for (const auto& [name, status] : statuses_) {
    if (status.role != Role::kPrimary || status.epoch < epoch) continue;
    epoch = status.epoch;
    primary_ = name;
  }
  switch (order_.kind) {
    case OperatorOrder::Kind::kChange:
    case OperatorOrder::Kind::kNote: return BeginChange();
    case OperatorOrder::Kind::kRepair: return BeginRepair();
    case OperatorOrder::Kind::kFailover:
    case OperatorOrder::Kind::kSwitchover: break;
  }
  request_.to = order_.to.empty() ? MostAdvanced() : order_.to;
  if (request_.to.empty()) return Finish(false, "no node that answers holds the log");
  request_.without = order_.without;
  request_.switchover = order_.kind == OperatorOrder::Kind::kSwitchover;
  request_.accept_loss = order_.insist && order_.accept_loss;
  request_.reason = "failover";
  request_.actor = order_.name;
  RunTool();
}

void Operator::BeginRepair() {
  if (primary_.empty() || primary_ == order_.to || !statuses_.contains(order_.to)) {
    return Finish(false, "repair refused: another node must reign, and the node must answer");
  }
  const auto make = [this](Ticket ticket) { return RepairRequest{ticket, order_.name, "sim"}; };
  AskEach({order_.to}, make, 2 * kAnswerUs, [this](const Replies& replies) {
    if (replies.empty()) return Finish(false, "repair not answered");
    const Reply& reply = replies.begin()->second;
    Finish(reply.status.ok(), reply.status.ok()
                                  ? "repaired " + order_.to + " from record " +
                                        std::to_string(reply.index) + " on, " +
                                        std::to_string(reply.quarantined) + " to quarantine"
                                  : "repair refused: " + reply.status.message());
  });
}

void Operator::BeginChange() {
  if (primary_.empty()) return Finish(false, "change refused: no primary answers");
  Config config = statuses_[primary_].control.config;
  if (order_.change) order_.change(&config);
  const auto make = [this, config](Ticket ticket) -> Event {
    if (order_.kind == OperatorOrder::Kind::kNote) return AppendNote{ticket, "a note"};
    return ChangeConfig{ticket, config, order_.name, "asked for"};
  };
  AskEach({primary_}, make, 3 * kAnswerUs, [this](const Replies& replies) {
    if (replies.empty()) return Finish(false, "change not answered");
    const Reply& reply = replies.begin()->second;
    if (reply.status.ok()) return Finish(true, "changed at " + std::to_string(reply.index));
    const std::string why = reply.status.message();
    if (why.find("nothing has changed") != std::string::npos) {
      world_->truth(order_.log).OnRefused(order_.name);
    }
    Finish(false, "change refused: " + why);
  });
}

// ---- Failover and switchover -------------------------------------------------------------------

// The tool shows only whether documents are missing; the simulation of documents has the details.
failover::DocumentsHeld Operator::Documents(const std::string& node, uint64_t commit) const {
  failover::DocumentsHeld held{.checked_to = commit};
  if (!world_->node(node).has_documents()) {
    held.missing = 1;
    held.packages = {"tender/1"};
  }
  return held;
}

std::vector<failover::NodeFact> Operator::Facts() const {
  std::vector<failover::NodeFact> facts;
  for (const auto& [name, ignored] : world_->nodes()) {
    const auto found = statuses_.find(name);
    if (found == statuses_.end()) {
      facts.push_back({.name = name, .address = name});
      continue;
    }
    const ReplicaStatus& status = found->second;
    facts.push_back({.name = name,
                     .address = name,
                     .reachable = true,
                     .is_primary = status.role == Role::kPrimary,
                     .epoch = status.epoch,
                     .last_index = status.last_index,
                     .commit_index = status.commit_index,
                     .promised_epoch = status.hard.promised_epoch,
                     .promised_to = status.hard.promised_to,
                     .contact_ms_ago = status.primary_contact_ms_ago,
                     .in_sync_ms_ago = status.in_sync_ms_ago,
                     .held = {.name = name,
                              .directory = status.directory,
                              .durable_index = status.durable_index,
                              .seen_epoch = status.hard.seen_epoch,
                              .history = status.history,
                              .control = status.control,
                              .alarm = status.hard.alarm},
                     .documents = Documents(name, status.commit_index)});
  }
  return facts;
}

// Whom a person would make primary after a look at `kembarctl status`.
std::string Operator::MostAdvanced() const {
  const std::vector<failover::NodeFact> facts = Facts();
  const failover::NodeFact* best = failover::MostAdvanced(facts);
  if (best == nullptr) return "";
  const bool guest = failover::JudgeCompleteness(best->name, facts).guest;
  return guest && !primary_.empty() ? primary_ : best->name;
}

void Operator::RunTool() {
  ++runs_;
  tool_.emplace(request_, kToolMs);
  GoOn(tool_->Begin(world_->now_us() / 1000));
}

void Operator::GoOn(std::optional<failover::Action> action) {
  if (!action) return OnToolEnded();
  if (step_++ == order_.dies_at) return Finish(false, "the tool dies");
  // Without chance the second operator is the slower one.
  const int64_t wait_us = action->after_ms * 1'000;
  world_->After(world_->options().chance ? world_->Delay(wait_us) : wait_us * number_,
                [this, what = std::move(action->what)] {
                  if (!finished_) std::visit([this](const auto& order) { CarryOut(order); }, what);
                });
}

void Operator::Answer(const failover::Answer& answer) {
  GoOn(tool_->Step(answer, world_->now_us() / 1000));
}

void Operator::CarryOut(const failover::AskStatus& action) {
  AskStatus(action.node, [this] { Answer(failover::Seen{Facts()}); });
}

// The person reads the account and says yes.
void Operator::CarryOut(const failover::Confirm& action) {
  const failover::Plan& plan = tool_->plan();
  if (plan.outlook.proven() && !plan.drains) {
    world_->truth(order_.log)
        .OnComplete(request_.to, statuses_.at(request_.to).durable_index, asked_us_);
  }
  world_->After(order_.reads_us, [this, account = action.account] {
    if (!finished_) Answer(failover::Confirmed{true, account});
  });
}

void Operator::CarryOut(const failover::Pause& action) {
  const auto make = [for_ms = action.for_ms](Ticket ticket) -> Event {
    return PauseAppends{ticket, for_ms};
  };
  AskEach({action.node}, make, kAnswerUs, [this, action](const Replies& replies) {
    const Status status = replies.empty()
                              ? Status(Code::kTimeout, Msg("{} is not responding", {action.node}))
                              : replies.begin()->second.status;
    if (status.ok()) Say((action.for_ms == 0 ? "resumed " : "paused ") + action.node);
    Answer(failover::Paused{status});
  });
}

void Operator::CarryOut(const failover::Fence& action) {
  const auto make = [action](Ticket ticket) {
    return FenceRequest{ticket, action.epoch, action.candidate};
  };
  AskEach(action.nodes, make, kAnswerUs, [this, action](const Replies& replies) {
    failover::Fenced fenced;
    for (const std::string& node : action.nodes) {
      const auto reply = replies.find(node);
      fenced.answers.push_back(
          Promise(node, action, reply == replies.end() ? nullptr : &reply->second));
    }
    Answer(fenced);
  });
}

Result<failover::NodeFact> Operator::Promise(const std::string& node, const failover::Fence& fence,
                                             const Reply* reply) {
  if (reply == nullptr) return Status(Code::kTimeout, Msg("{} is not responding", {node}));
  if (!reply->fence) return reply->status;
  const FenceAnswer& answer = *reply->fence;
  Say((reply->status.ok() ? "fenced " : "refused by ") + node + " for epoch " +
      EpochText(fence.epoch) + " of " + fence.candidate + ": holds " +
      EpochText(answer.held.history.LastEpoch()) + "/" + std::to_string(answer.held.durable_index));
  if (!reply->status.ok()) return reply->status;
  promised_[fence.epoch].insert(node);
  failover::NodeFact fact{.name = node,
                          .address = node,
                          .reachable = true,
                          .last_index = answer.held.durable_index,
                          .commit_index = answer.commit_index,
                          .promised_epoch = answer.promised_epoch,
                          .promised_to = answer.promised_to,
                          .held = answer.held,
                          .documents = Documents(node, answer.commit_index)};
  if (fact.documents.missing == 0) with_documents_.insert(fence.epoch);
  return fact;
}

void Operator::CarryOut(const failover::Promote& action) {
  promote_sent_ = true;
  promoted_epoch_ = action.epoch;
  if (action.state.lossy) Say("accepts a loss");
  if (!action.state.assurance.empty()) Say("gives the word: " + action.state.assurance);
  const auto make = [epoch = action.epoch, state = action.state](Ticket ticket) {
    return PromoteRequest{ticket, epoch, state};
  };
  AskEach({action.node}, make, 2 * kAnswerUs, [this, action](const Replies& replies) {
    if (replies.empty()) {
      return Answer(
          failover::Promoted{Status(Code::kTimeout, Msg("{} is not responding", {action.node}))});
    }
    const Reply& reply = replies.begin()->second;
    Answer(failover::Promoted{reply.status, reply.index});
  });
}

// The person does what the hint says, as far as the order allows.
void Operator::OnToolEnded() {
  const failover::ProposerResult& result = tool_->result();
  if (result.status.ok()) {
    if (result.lossless && result.acknowledging) {
      world_->truth(order_.log).OnNothingLost(promoted_epoch_, promised_[promoted_epoch_]);
      if (!with_documents_.contains(promoted_epoch_)) {
        Fail("P5: \"lost: none\", but no site that stays with " + request_.to +
             " has the documents");
      }
    }
    return Finish(
        true, "promoted " + request_.to + ", epoch " + EpochText(result.epoch) + " from record " +
                  std::to_string(result.from_index) +
                  (result.lossless && result.acknowledging ? ", lost: none" : ", lost: unknown"));
  }
  const bool goes_on = order_.kind == OperatorOrder::Kind::kFailover && !order_.insist &&
                       result.status.code() != Code::kFenced && runs_ < kRunsMax;
  if (goes_on && !result.better.empty()) {
    Say(result.status.message());
    request_.to = result.better;
    return RunTool();
  }
  if (goes_on && order_.accept_loss && !request_.accept_loss) {
    request_.accept_loss = true;
    return RunTool();
  }
  Finish(false, result.status.message());
}

}  // namespace kembar::sim
