// SPDX-License-Identifier: Apache-2.0
#include "replicator/failover/proposer.h"

#include <algorithm>
#include <utility>

#include "replicator/base/check.h"
#include "replicator/base/join.h"
#include "replicator/base/msg.h"
#include "replicator/log/epoch_history.h"

namespace kembar::failover {
namespace {

constexpr int kAttemptsMax = 12;
constexpr int64_t kPauseMs = 15'000;        // the old primary resumes appends after this time
constexpr int64_t kDrainMs = kPauseMs / 2;  // the candidate must have caught up by then
constexpr int64_t kDocumentsMs = 2'000;     // for a candidate that still checks its documents
constexpr int64_t kFirstCommitMs = 3'000;
// A living node is heard within its heartbeat_ms, which is at most ten seconds.
constexpr int64_t kListenMs = 12'000;
constexpr int64_t kListenEveryMs = 250;

template <class T>
const T& As(const Answer& answer) {
  CHECK(std::holds_alternative<T>(answer));
  return std::get<T>(answer);
}

const NodeFact* PrimaryOf(const std::vector<NodeFact>& nodes) {
  const NodeFact* primary = nullptr;
  for (const NodeFact& node : nodes) {
    if (!node.reachable || !node.is_primary) continue;
    if (primary == nullptr || node.epoch > primary->epoch) primary = &node;
  }
  return primary;
}

// Whether the candidate holds everything that the paused primary holds.
Status CheckCaughtUp(const std::vector<NodeFact>& nodes, const std::string& primary,
                     const Request& request) {
  const std::string& candidate = request.to;
  const NodeFact* from = FindNode(nodes, primary);
  const NodeFact* to = FindNode(nodes, candidate);
  for (const auto& [node, name] : {std::pair(from, primary), std::pair(to, candidate)}) {
    if (node == nullptr || !node->reachable) {
      return Status(Code::kUnavailable, Msg("{} has stopped responding", {name}));
    }
  }
  if (!from->is_primary)
    return {Code::kNotPrimary, Msg("{} is not the primary any more", {primary})};
  const uint64_t held_there = to->held.durable_index;
  if (held_there == from->last_index && from->held.durable_index == from->last_index) return {};
  const Msg held = Msg("{} holds {} {record|records}, {} {}",
                       {candidate, held_there, primary, from->last_index});
  return Status(Code::kTimeout, held,
                held_there < from->last_index
                    ? Msg("wait until kembarctl status shows that it is in sync")
                    : Msg("if the log of {} is the right one: kembarctl {} --to {} --accept-loss",
                          {candidate, request.command, candidate}));
}

}  // namespace

Proposer::Next Proposer::Do(decltype(Action::what) what, Handler then, int64_t after_ms) {
  next_ = then;
  asked_ms_ = now_ms_ + after_ms;
  return Action{after_ms, std::move(what)};
}

// Twice as long each time, up to `longest_ms`.
int64_t Proposer::Backoff(int64_t longest_ms) {
  wait_ms_ = std::min(std::max<int64_t>(2 * wait_ms_, 5), longest_ms);
  return wait_ms_;
}

std::optional<Action> Proposer::Begin(int64_t now_ms) {
  now_ms_ = now_ms;
  phase_until_ms_ = now_ms + kDocumentsMs;
  return Do(AskStatus{}, &Proposer::OnStatus);
}

std::optional<Action> Proposer::Step(const Answer& answer, int64_t now_ms) {
  now_ms_ = now_ms;
  return (this->*next_)(answer);
}

// Ends the failover with an error. A paused primary resumes appends, unless it was fenced.
Proposer::Next Proposer::Fail(Status status) {
  result_.status = std::move(status);
  if (!std::exchange(paused_, false)) return std::nullopt;
  return Do(Pause{plan_.old_primary, 0}, &Proposer::OnResumed);
}

Proposer::Next Proposer::OnResumed(const Answer& answer) {
  if (!As<Paused>(answer).status.ok() && !fenced_) {
    result_.notes.push_back(Msg("{} accepts records again automatically within {} s",
                                {plan_.old_primary, kPauseMs / 1000}));
  }
  return std::nullopt;
}

// ---- Before anything is changed ----------------------------------------------------------------

Proposer::Next Proposer::OnStatus(const Answer& answer) {
  std::vector<NodeFact> nodes = As<Seen>(answer).nodes;
  ForgiveLag(&nodes);
  Result<Plan> plan = MakePlan(nodes, request_);
  if (!plan.ok()) return Fail(plan.status());
  plan_ = *std::move(plan);
  if (Next again = Listen(nodes, &Proposer::OnStatus); again || !result_.status.ok()) return again;
  const Completeness& outlook = plan_.outlook;
  // Records that the candidate lacks do not matter yet if the old primary can still send them.
  if (!plan_.drains || (outlook.records_proven && !outlook.checking)) {
    if (AwaitsDocuments(outlook)) return Do(AskStatus{}, &Proposer::OnStatus, Backoff(100));
    if (Status status = CheckLoss(outlook); !status.ok()) return Fail(std::move(status));
  }
  return Do(Confirm{AccountLines(nodes, request_, plan_)}, &Proposer::OnConfirmed);
}

// `Request::without` names lost nodes, but the tool may be the only one that cannot reach them. So
// it polls until no node is linked to them, or kListenMs have passed. It fails if a node hears one
// meanwhile. Returns nothing when the wait is over, and also after a failure: see result_.status.
Proposer::Next Proposer::Listen(const std::vector<NodeFact>& nodes, Handler again) {
  if (!listening_since_ms_) listening_since_ms_ = now_ms_;
  const int64_t since_ms = asked_ms_ - *listening_since_ms_;
  if (Status lost = CheckLost(nodes, request_, since_ms); !lost.ok()) return Fail(std::move(lost));
  if (!MayHearLost(nodes, request_) || since_ms >= kListenMs) return std::nullopt;
  phase_until_ms_ = now_ms_ + kListenEveryMs + kDocumentsMs;
  return Do(AskStatus{}, again, kListenEveryMs);
}

// While records still arrive, the candidate's check of its documents is always slightly behind. It
// is enough that the check has reached what was committed when we first asked.
void Proposer::ForgiveLag(std::vector<NodeFact>* nodes) {
  for (NodeFact& node : *nodes) {
    if (node.name != request_.to) continue;
    if (first_commit_ == 0) first_commit_ = node.commit_index;
    uint64_t& checked_to = node.documents.checked_to;
    if (checked_to >= first_commit_) checked_to = std::max(checked_to, node.commit_index);
  }
}

// The candidate checks its documents in the background, and is at times slightly behind.
bool Proposer::AwaitsDocuments(const Completeness& proof) const {
  return proof.checking && !request_.accept_loss && now_ms_ < phase_until_ms_;
}

// A possible loss needs the operator's consent. That is --accept-loss, or an *assurance*: with
// --without he vouches that the lost nodes have not gone on alone, if that is the only doubt.
Status Proposer::CheckLoss(const Completeness& proof) {
  if (proof.proven() || request_.accept_loss || !AssuranceOf(request_, proof).empty()) return {};
  result_.better = proof.better;
  Msg why = Msg("not provably complete: {}", {proof.doubts.front()});
  if (fenced_) {
    why = Msg("{}; the sites are fenced, so the log has no primary until a failover completes",
              {why});
  }
  const std::string regardless = Command() + " --accept-loss";
  Msg hint = Msg("bring a site back that holds more, or go on regardless: {}", {regardless});
  if (plan_.candidate_stopped) {
    hint =
        Msg("if the log of the primary is the right one: kembarctl repair --node {}; if the log of "
            "{} is: {}",
            {request_.to, request_.to, regardless});
  } else if (!proof.better.empty()) {
    hint = Msg("fail over to {}, or go on regardless: {}", {proof.better, regardless});
  } else if (proof.records_proven) {
    hint =
        Msg("wait until {} has its documents, or go on regardless: {}", {request_.to, regardless});
  }
  return Status(Code::kInvalid, std::move(why), std::move(hint));
}

std::string Proposer::Command() const {
  std::string command = "kembarctl " + request_.command + " --to " + request_.to;
  for (const std::string& name : request_.without) command += " --without " + name;
  return command;
}

Proposer::Next Proposer::OnConfirmed(const Answer& answer) {
  const Confirmed& confirmed = As<Confirmed>(answer);
  if (!confirmed.yes) return Fail({Code::kCancelled, Msg("not confirmed; nothing was changed")});
  account_ = confirmed.account;
  if (request_.without.empty()) return Proceed();
  listening_since_ms_.reset();
  return Do(AskStatus{}, &Proposer::OnStatusAfterQuestion);
}

// The site may have come back while the operator was reading.
Proposer::Next Proposer::OnStatusAfterQuestion(const Answer& answer) {
  Next again = Listen(As<Seen>(answer).nodes, &Proposer::OnStatusAfterQuestion);
  if (again || !result_.status.ok()) return again;
  return Proceed();
}

Proposer::Next Proposer::Proceed() {
  deadline_ms_ = now_ms_ + timeout_ms_;
  if (!plan_.drains) return BeginFence(request_.to, plan_.epoch, plan_.old_epoch);
  paused_ = true;
  return Do(Pause{plan_.old_primary, kPauseMs}, &Proposer::OnPaused);
}

// ---- The old primary answers: the candidate catches up with it first ---------------------------

Proposer::Next Proposer::OnPaused(const Answer& answer) {
  if (const Status& status = As<Paused>(answer).status; !status.ok()) return GiveUpDrain(status);
  phase_until_ms_ = std::min(now_ms_ + kDrainMs, deadline_ms_);
  wait_ms_ = 0;
  return Do(AskStatus{}, &Proposer::OnDraining);
}

Proposer::Next Proposer::OnDraining(const Answer& answer) {
  const std::vector<NodeFact>& nodes = As<Seen>(answer).nodes;
  Status status = CheckCaughtUp(nodes, plan_.old_primary, request_);
  if (status.code() == Code::kTimeout && now_ms_ < phase_until_ms_) {
    return Do(AskStatus{}, &Proposer::OnDraining, Backoff(100));
  }
  if (!status.ok()) return GiveUpDrain(status);
  Result<Plan> plan = MakePlan(nodes, request_);
  if (!plan.ok()) return GiveUpDrain(plan.status());
  if (AwaitsDocuments(plan->outlook)) {
    return Do(AskStatus{}, &Proposer::OnDraining, Backoff(100));
  }
  plan_ = *std::move(plan);
  account_ = AccountLines(nodes, request_, plan_);
  if (status = CheckLoss(plan_.outlook); !status.ok()) return GiveUpDrain(status);
  return BeginFence(request_.to, plan_.epoch, plan_.old_epoch);
}

Proposer::Next Proposer::GiveUpDrain(const Status& why) {
  if (request_.switchover || !request_.accept_loss) {
    return Fail(
        why.Prepend(Msg("switchover given up, {} goes on as primary", {plan_.old_primary})));
  }
  result_.notes.push_back(Msg("{}; went on regardless, because of --accept-loss", {why.ToMsg()}));
  return Do(AskStatus{}, &Proposer::OnStatusAfterDrain);
}

Proposer::Next Proposer::OnStatusAfterDrain(const Answer& answer) {
  const std::vector<NodeFact>& nodes = As<Seen>(answer).nodes;
  Result<Plan> plan = MakePlan(nodes, request_);
  if (!plan.ok()) return Fail(plan.status());
  plan_ = *std::move(plan);
  account_ = AccountLines(nodes, request_, plan_);
  return BeginFence(request_.to, plan_.epoch, plan_.old_epoch);
}

// ---- Promises ----------------------------------------------------------------------------------

Proposer::Next Proposer::BeginFence(const std::string& candidate, uint64_t epoch,
                                    uint64_t old_epoch) {
  candidate_ = candidate;
  epoch_ = epoch;
  old_epoch_ = old_epoch;
  attempts_ = 0;
  wait_ms_ = 0;
  phase_until_ms_ = now_ms_ + kDocumentsMs;
  return AskCandidate(0);
}

// The candidate comes first: where two operators have different candidates, each candidate refuses
// the other operator before any third node is asked.
Proposer::Next Proposer::AskCandidate(int64_t after_ms) {
  promises_.clear();
  return Do(Fence{{candidate_}, epoch_, candidate_}, &Proposer::OnCandidateFenced, after_ms);
}

Proposer::Next Proposer::OnCandidateFenced(const Answer& answer) {
  const auto& answers = As<Fenced>(answer).answers;
  CHECK(answers.size() == 1);
  if (const Status status = answers.front().status(); !status.ok()) {
    if (status.code() == Code::kFenced) return RetryFence(status);
    if (handing_back_) return FailHandBack(status.what());
    return Fail({status.code(), status.what(), Msg("see kembarctl status, then: {}", {Command()})});
  }
  promises_ = {*answers.front()};
  fenced_ = true;
  // Another operator had the same candidate, and has already begun this epoch. Only his failover
  // can report what was lost.
  if (const uint64_t last = answers.front()->held.history.LastEpoch(); last >= epoch_) {
    return FailOvertaken(candidate_, last);
  }
  std::vector<std::string> others = plan_.to_fence;
  if (candidate_ != request_.to) others.push_back(request_.to);
  std::erase(others, candidate_);
  if (others.empty()) return OnPromises();
  return Do(Fence{std::move(others), epoch_, candidate_}, &Proposer::OnOthersFenced);
}

// A node that does not answer is left out of the judgement; one that refuses forbids the epoch.
Proposer::Next Proposer::OnOthersFenced(const Answer& answer) {
  for (const Result<NodeFact>& fact : As<Fenced>(answer).answers) {
    if (fact.ok()) {
      promises_.push_back(*fact);
    } else if (fact.status().code() == Code::kFenced) {
      return RetryFence(fact.status());
    }
  }
  return OnPromises();
}

Proposer::Next Proposer::RetryFence(const Status& refusal) {
  if (++attempts_ >= kAttemptsMax || now_ms_ >= deadline_ms_) {
    return Fail({Code::kFenced, Msg("another failover is under way: {}", {refusal.what()}),
                 Msg("agree on one operator and try again")});
  }
  return Do(AskStatus{}, &Proposer::OnStatusAfterRefusal, std::max<int64_t>(Backoff(1'000), 50));
}

Proposer::Next Proposer::OnStatusAfterRefusal(const Answer& answer) {
  const std::vector<NodeFact>& nodes = As<Seen>(answer).nodes;
  const NodeFact* primary = PrimaryOf(nodes);
  if (primary != nullptr && EpochNumber(primary->epoch) > EpochNumber(old_epoch_)) {
    // Our candidate, and whoever else has promised to it, would refuse the new primary.
    const bool in_the_way = !promises_.empty() && epoch_ > primary->epoch;
    if (in_the_way && !handing_back_) return HandBack(*primary);
    return FailOvertaken(primary->name, primary->epoch);
  }
  epoch_ = std::max(NextEpoch(epoch_), FirstFreeEpoch(nodes, candidate_));
  return AskCandidate(0);
}

Proposer::Next Proposer::FailOvertaken(const std::string& primary, uint64_t epoch) {
  return Fail({Code::kFenced,
               Msg("another failover has made {} primary in epoch {}", {primary, EpochText(epoch)}),
               Msg("see kembarctl status")});
}

// The nodes that have promised are fenced: they take no more records of the old epoch. So their
// logs cannot grow, and the loss is judged again from that, whatever the plan expected.
Proposer::Next Proposer::OnPromises() {
  const NodeFact* latest = MostAdvanced(promises_);
  if (latest == nullptr) return Fail({Code::kInternal, Msg("no promise holds a record")});
  const Completeness proof = JudgeCompleteness(candidate_, promises_);
  if (handing_back_) {
    if (!proof.records_proven) return FailHandBack(proof.doubts.front());
    state_ = latest->held.control;
    state_.reason =
        Msg("goes on; a failover to {} happened at the same time", {request_.to}).English();
    state_.actor = request_.actor;
    state_.known.clear();
    state_.lossy = false;
    state_.assurance.clear();
    return Do(Promote{candidate_, epoch_, state_}, &Proposer::OnPromoted);
  }
  // Another operator's failover has ended meanwhile, and our promises have fenced its primary. If
  // our candidate may lack its records, the log goes back to it.
  const bool overtaken = EpochNumber(latest->held.history.LastEpoch()) > EpochNumber(old_epoch_);
  if (overtaken && !proof.records_proven && latest->held.control.primary != candidate_) {
    return HandBack(*latest);
  }
  if (AwaitsDocuments(proof)) return AskCandidate(Backoff(100));
  if (Status status = CheckLoss(proof); !status.ok()) return Fail(std::move(status));
  result_.lossless = proof.proven();
  result_.assurance = proof.proven() ? DiskAssuranceOf(plan_) : AssuranceOf(request_, proof);
  state_ = NextState(*latest, proof);
  return Do(Promote{candidate_, epoch_, state_}, &Proposer::OnPromoted);
}

// Another operator's failover ended between our status request and our fence. The fence then
// deposed its primary or took its mirrors away. That primary continues in an epoch above our fence.
Proposer::Next Proposer::HandBack(const NodeFact& latest) {
  handing_back_ = true;
  const uint64_t last = latest.held.history.LastEpoch();
  return BeginFence(latest.held.control.primary,
                    MakeEpoch(EpochNumber(epoch_) + 1, EpochDirectory(last)), last);
}

Proposer::Next Proposer::FailHandBack(const Msg& why) {
  return Fail(
      {Code::kFenced,
       Msg("another failover to {} happened at the same time, and the log has no primary now: {}",
           {candidate_, why}),
       Msg("agree on one operator, then: kembarctl {} --to {}", {request_.command, candidate_})});
}

ControlState Proposer::NextState(const NodeFact& latest, const Completeness& proof) const {
  ControlState state = latest.held.control;
  state.primary = request_.to;
  state.config = NextConfig(state.config, request_);
  state.assurance = AssuranceOf(request_, proof);
  state.lossy = !proof.records_proven && state.assurance.empty();
  for (Member& member : state.config.members) {
    const NodeFact* node = FindNode(promises_, member.name);
    // A member counts only with the data directory that the epoch names. The candidate's must
    // count; where a loss is accepted, the new disks of the others may count at once too.
    if (node != nullptr && (state.lossy || member.name == request_.to)) {
      member.directory = node->held.directory;
    }
  }
  state.reason = request_.reason;
  state.actor = request_.actor;
  state.known = Join(account_, "\n");
  for (const Msg& doubt : proof.doubts) state.known += "\naccepted: " + doubt.English();
  return state;
}

// ---- The new primary ---------------------------------------------------------------------------

Proposer::Next Proposer::OnPromoted(const Answer& answer) {
  const Promoted& promoted = As<Promoted>(answer);
  const Status& status = promoted.status;
  // The node may have become primary nevertheless; it answers the same when it is asked again.
  const bool unknown = status.code() == Code::kUnavailable || status.code() == Code::kTimeout;
  if (unknown && now_ms_ < deadline_ms_) {
    return Do(Promote{candidate_, epoch_, state_}, &Proposer::OnPromoted, Backoff(500));
  }
  if (!status.ok()) {
    return Fail(
        {status.code(), status.what(), Msg("the log has no primary now; run: {}", {Command()})});
  }
  if (handing_back_) {
    return Fail({Code::kFenced,
                 Msg("another failover has made {} primary at the same time; it goes on as primary "
                     "in epoch {}",
                     {candidate_, EpochText(epoch_)}),
                 Msg("see kembarctl status")});
  }
  result_.epoch = epoch_;
  result_.from_index = promoted.from_index;
  phase_until_ms_ = std::min(now_ms_ + kFirstCommitMs, deadline_ms_);
  wait_ms_ = 0;
  return Do(AskStatus{candidate_}, &Proposer::OnFirstCommit);
}

// Another failover may cross this one and hand the log back to our primary in a later epoch.
Proposer::Next Proposer::OnFirstCommit(const Answer& answer) {
  const NodeFact* node = FindNode(As<Seen>(answer).nodes, candidate_);
  const bool answers = node != nullptr && node->reachable;
  // Our epoch may have ended at once, and the node may be primary again with a log that lacks it.
  const bool has_epoch = answers && node->held.history.EpochOf(result_.from_index) == epoch_;
  if (has_epoch && node->is_primary && node->commit_index >= result_.from_index) {
    result_.acknowledging = true;
    result_.epoch = node->epoch;
    return std::nullopt;
  }
  if (now_ms_ < phase_until_ms_) {
    return Do(AskStatus{candidate_}, &Proposer::OnFirstCommit, Backoff(100));
  }
  if (answers && !node->promised_to.empty() && (!has_epoch || node->promised_to != candidate_)) {
    return Fail({Code::kFenced,
                 Msg("{} became primary, but another failover followed at once: it has promised "
                     "epoch {} to {}",
                     {candidate_, EpochText(node->promised_epoch), node->promised_to}),
                 Msg("see kembarctl status")});
  }
  result_.notes.push_back(Msg(
      "{} is primary but has not acknowledged anything yet; see kembarctl status", {candidate_}));
  return std::nullopt;
}

}  // namespace kembar::failover
