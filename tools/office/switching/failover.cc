// SPDX-License-Identifier: Apache-2.0
#include "tools/office/switching/failover.h"

#include <fmt/core.h>

#include <algorithm>
#include <future>
#include <optional>

#include "node/service/clock.h"
#include "node/service/language.h"
#include "proto/wire/convert.h"
#include "proto/wire/signed_order.h"
#include "replicator/base/msg.h"
#include "replicator/failover/proposer.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/status/verdict_facts.h"
#include "tools/office/switching/failover_summary.h"
#include "tools/office/switching/split_brain.h"

namespace kembar::office {
namespace {

using failover::NodeFact;

constexpr client::Millis kCallTimeout{5'000};
// How long we wait until the note about the repair is committed. The repair itself is done before.
constexpr client::Millis kRepairNoteWait{10'000};
constexpr size_t kPackagesNamedMax = 20;
constexpr uint64_t kRecordsExamined = 200;

// Copies a node's answer into `fact`. An answer that cannot be read counts as an alarm.
void FillWitness(const v1::FenceResponse& answer, NodeFact* fact) {
  fact->promised_epoch = answer.promised_epoch();
  fact->promised_to = answer.promised_to();
  fact->commit_index = answer.commit_index();
  fact->end_lost = answer.end_lost();
  const v1::DocumentsHeld& documents = answer.documents();
  fact->documents = {.checked_to = documents.checked_to(),
                     .missing = documents.missing(),
                     .packages = {documents.packages().begin(), documents.packages().end()}};
  fact->documents.never_arrived = documents.never_arrived();
  const v1::DamageHeld& damage = answer.damage();
  fact->documents.damaged_records = damage.records();
  fact->documents.damaged_packages = {damage.packages().begin(), damage.packages().end()};
  fact->documents.damaged_files = damage.files();
  Witness& held = fact->held;
  held = {.name = fact->name,
          .directory = answer.directory(),
          .durable_index = answer.durable_index(),
          .seen_epoch = answer.seen_epoch(),
          .alarm = answer.alarm()};
  if (held.durable_index == 0) return;
  Status readable = FromProto(answer.history(), &held.history);
  if (readable.ok()) readable = FromProto(answer.control(), &held.control);
  if (!readable.ok())
    held.alarm = Msg("what it says cannot be read: {}", {readable.what()}).English();
}

// One line for each package. A node that is slow must not delay a failover, so it leaves bare keys.
std::vector<Msg> Described(client::NodeStubs* node, const std::string& log,
                           const std::vector<std::string>& packages) {
  const Result<PackageLabels> read =
      client::ReadLabels(*node, log, packages, client::Deadline::After(client::Millis(3'000)));
  const PackageLabels labels = read.ok() ? *read : PackageLabels();
  std::vector<Msg> lines;
  for (const std::string& package : packages) {
    const PackageLabel label = LabelIn(labels, package);
    lines.push_back(TenderWithKeyMsg(label));
    if (!label.value.empty()) lines.back() += "  " + RupiahMsg(label.value);
  }
  return lines;
}

class FailoverRun {
 public:
  FailoverRun(const client::LogHandle& handle, failover::Request request)
      : handle_(handle),
        cluster_(handle.cluster()),
        log_(handle.log()),
        request_(std::move(request)),
        proposer_(request_, handle.timeout().count()) {}

  // If it is set, it gets the account and gives the answer, and the operator is not asked.
  std::function<bool(const FailoverPreview& foreseen)> decide;

  Result<FailoverOutcome> Run() {
    // Check the approval first. A later refusal would leave the log without a primary.
    if (request_.accept_loss && !request_.emergency) {
      RETURN_IF_ERROR(Approve(handle_, request_.to, /*ask=*/true, /*remove=*/false));
    }
    for (const std::string& name : request_.without) cluster_->PresumeLost(name);
    std::optional<failover::Action> action = proposer_.Begin(MonoMs());
    while (action) {
      const client::Millis wait(action->after_ms);
      if (wait.count() > 0) client::Backoff(wait, wait).Wait(client::Deadline::Never());
      if (std::holds_alternative<failover::Pause>(action->what) ||
          std::holds_alternative<failover::Fence>(action->what))
        is_at_switch_ = false;
      const failover::Answer answer =
          std::visit([this](const auto& what) { return CarryOut(what); }, action->what);
      action = proposer_.Step(answer, MonoMs());
    }
    const double seconds = SecondsSince(confirmed_ns_);
    if (has_confirmed_) cluster_->StopAskingLostSites();
    const failover::ProposerResult& result = proposer_.result();
    for (const Msg& note : result.notes) handle_.audience()->Note(Msg("note: {}", {note}));
    RETURN_IF_ERROR(result.status);
    return FailoverOutcome{
        result.epoch,     result.from_index, result.lossless && result.acknowledging,
        result.assurance, safe_until_us_,    seconds,
        not_waited_for_};
  }

  bool has_asked() const { return has_asked_; }

  // What the nodes report now. It changes nothing.
  std::vector<NodeFact> FactsOfNodes() {
    std::vector<NodeFact> facts;
    for (const client::NodeView& view : cluster_->nodes()) facts.push_back(FactOfNode(view));
    return facts;
  }

 private:
  // Calls a method of the node's Admin service.
  template <class Request, class Response>
  Result<Response> Call(const std::string& node, const Msg& doing,
                        grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*,
                                                                const Request&, Response*),
                        const Request& request) {
    const client::NodeView* view = cluster_->Find(node);
    if (view == nullptr) return Status(Code::kNotFound, Msg("site {} is not known", {node}));
    return client::Call(cluster_->Stubs(view->address)->admin.get(), method, request,
                        std::min(kCallTimeout, handle_.timeout()), doing + " " + Msg::Plain(node));
  }

  failover::Answer CarryOut(const failover::AskStatus& action) {
    facts_.clear();
    if (!action.node.empty()) {
      facts_.push_back(FactOfNode(cluster_->Ask(action.node)));
      return failover::Seen{facts_};
    }
    // Just before the switch, each site of --without must be proven silent again. AwaitLostSites
    // returns true if one has answered instead, and then the facts are read once more.
    // The links of the other sites are read after the wait, and that reading takes time too.
    if (is_at_switch_) cluster_->AwaitLostSites();
    LookAtNodes();
    if (is_at_switch_ && cluster_->AwaitLostSites(/*afresh=*/false)) LookAtNodes();
    return failover::Seen{facts_};
  }

  void LookAtNodes() {
    // If no node answers, the facts show that.
    cluster_->Refresh().IgnoreError();
    facts_ = FactsOfNodes();
  }

  // Asks for the same facts that the node reports with a promise. So the summary before the
  // question and the decision after it are based on the same facts.
  NodeFact FactOfNode(const client::NodeView& view) {
    // A site whose link comes and goes is not lost.
    NodeFact fact{.name = view.label(),
                  .address = view.address,
                  .reachable = view.reachable || cluster_->LostSiteHasAnswered(view.name)};
    const v1::LogStatus* status = view.Log(log_);
    if (status == nullptr) return fact;
    fact.is_primary = status->role() == v1::ROLE_PRIMARY;
    fact.epoch = status->epoch();
    fact.last_index = status->last_index();
    fact.contact_ms_ago = status->primary_contact_ms_ago();
    fact.in_sync_ms_ago = status->in_sync_ms_ago();
    const bool follows = !fact.is_primary && status->state() != v1::LOG_STATE_NO_PRIMARY;
    if (follows && fact.contact_ms_ago >= 0)
      fact.linked_ms_ago[status->primary()] = fact.contact_ms_ago;
    for (const v1::PeerStatus& peer : status->peers()) {
      if (peer.connected() && peer.contact_ms_ago() >= 0)
        fact.linked_ms_ago[peer.name()] = peer.contact_ms_ago();
    }
    const Status asked = AskPromise({}, &fact);
    if (asked.ok()) return fact;
    if (asked.code() == Code::kDenied) {
      return {.name = fact.name,
              .address = fact.address,
              .refusal = asked.message(),
              .is_primary = fact.is_primary};
    }
    handle_.audience()->Note(Msg("note: {}", {asked.ToMsg()}));
    // A node that goes on answering, but can make no promise, may be left out.
    const bool link_failed =
        cluster_->LostSiteHasAnswered(view.name) && !cluster_->Ask(view.name).reachable;
    return {.name = fact.name, .address = fact.address, .reachable = link_failed};
  }

  // The log keeps `account` in English. The operator reads `lines`.
  struct Known {
    std::vector<std::string> account;
    std::vector<Msg> lines;

    void Add(Msg line) { account.push_back(lines.emplace_back(std::move(line)).English()); }
    void AddPackages(Msg title, const std::vector<Msg>& packages) {
      if (!packages.empty()) Add(std::move(title));
      for (const Msg& package : packages)
        account.push_back("  " + lines.emplace_back("- " + package).English());
    }
  };

  // Names the packages that a possible loss would affect.
  void AddPackagesInDoubt(Known* known) {
    const failover::Plan& plan = proposer_.plan();
    const NodeFact& candidate = *failover::FindNode(facts_, request_.to);
    known->AddPackages(
        Msg("packages that lack documents:"),
        Described(cluster_->Stubs(candidate.address).get(), log_, candidate.documents.packages));
    if (plan.outlook.records_proven || plan.drains) return;
    const auto list = [&](const std::string& node, uint64_t from, uint64_t to, Msg title) {
      const client::NodeView* view = cluster_->Find(node);
      if (view == nullptr || from > to) return;
      known->AddPackages(std::move(title),
                         PackagesOf(cluster_->Stubs(view->address).get(), log_, from, to));
    };
    if (const NodeFact* better = failover::FindNode(facts_, plan.outlook.better)) {
      list(better->name, candidate.held.durable_index + 1, better->commit_index,
           Msg("packages that would lose records which {} holds:", {better->name}));
    }
    const uint64_t last = candidate.commit_index;
    list(request_.to, last > kRecordsExamined ? last - kRecordsExamined + 1 : 1, last,
         Msg("packages of the last records that {} holds, which are most likely to lack records:",
             {request_.to}));
  }

  // Says up to when each source was captured. What it accepted later was never in the log.
  void AddSources(Known* known) {
    const client::NodeView* view = cluster_->Find(request_.to);
    if (view == nullptr || view->Log(log_) == nullptr) return;
    const VerdictFacts facts = common::ProofOfNodes({view}, log_);
    for (const PartProof& capture : facts.proof.captures) {
      known->Add(capture.time_us == 0 ? Msg("{} has never been captured completely", {capture.name})
                                      : Msg("{} had been captured up to {}; what it accepted after "
                                            "that may not be in the log",
                                            {capture.name, FormatTime(capture.time_us)}));
    }
    safe_until_us_ = JudgeSafety(facts).UntilAt(request_.to);
    known->Add(safe_until_us_ == 0
                   ? Msg("No recovery point is known for {}.", {SiteName(request_.to)})
                   : Msg("Data up to {} is safe in {}.",
                         {FormatTime(safe_until_us_), SiteName(request_.to)}));
  }

  failover::Answer CarryOut(const failover::Confirm& action) {
    has_asked_ = true;
    failover::Confirmed answer = AskOperator(action);
    has_confirmed_ = is_at_switch_ = answer.yes;
    return answer;
  }

  failover::Confirmed AskOperator(const failover::Confirm& action) {
    Known known{action.account, FailoverSummary(facts_, request_, proposer_.plan())};
    AddPackagesInDoubt(&known);
    AddSources(&known);
    failover::Confirmed answer{.account = std::move(known.account)};
    // A report reads the recovery point from this line.
    if (safe_until_us_ != 0) answer.account.push_back("safe_until=" + JsonTime(safe_until_us_));
    if (decide) {
      const failover::Completeness& outlook = proposer_.plan().outlook;
      const failover::DocumentsHeld& held = failover::FindNode(facts_, request_.to)->documents;
      const bool damaged = held.damaged_records > 0 || !held.damaged_files.empty();
      std::vector<Msg> doubts = outlook.doubts;
      if (outlook.checking) doubts.pop_back();  // it names the progress, which always changes
      answer.yes = decide({known.lines, std::move(doubts), damaged, damaged || held.missing > 0});
      return answer;
    }
    client::Audience* const audience = handle_.audience();
    audience->Note(Msg("{} of log {} to {}: what is known",
                       {request_.switchover ? "switchover" : "failover", log_, request_.to}));
    for (const Msg& line : known.lines) audience->Note("  " + line);
    answer.yes = audience->Agrees(
        Msg("type the name of the site that becomes primary to continue:"), request_.to);
    if (answer.yes && request_.switchover) AwaitAgents();
    confirmed_ns_ = MonoNs();
    return answer;
  }

  // The agents follow the new primary, so the switchover goes on even if one has not caught up.
  void AwaitAgents() {
    const Result<std::vector<common::AwaitedSource>> awaited = common::AwaitSources(handle_);
    const std::vector<common::AwaitedSource> unknown = {{"SPSE", "", awaited.status().what()}};
    for (const common::AwaitedSource& one : awaited.ok() ? *awaited : unknown) {
      if (one.why_not.empty()) continue;
      not_waited_for_.push_back(one);
    }
  }

  failover::Answer CarryOut(const failover::Pause& action) {
    auto request = client::RequestFor<v1::PauseAppendsRequest>(log_);
    request.set_for_ms(action.for_ms);
    return failover::Paused{
        Call(action.node, Msg("pause appends on"), &v1::Admin::Stub::PauseAppends, request)
            .status()};
  }

  // Adds the node's answer to `fact`. The node also makes a promise, unless `action` is empty.
  Status AskPromise(const failover::Fence& action, NodeFact* fact) {
    auto request = client::RequestFor<v1::FenceRequest>(log_);
    request.set_epoch(action.epoch);
    request.set_candidate(action.candidate);
    ASSIGN_OR_RETURN(const v1::FenceResponse response,
                     Call(fact->name, Msg("fence site"), &v1::Admin::Stub::Fence, request));
    FillWitness(response, fact);
    return {};
  }

  failover::Answer CarryOut(const failover::Fence& action) {
    const auto ask = [&](const std::string& node) -> Result<NodeFact> {
      NodeFact fact{.name = node, .reachable = true};
      RETURN_IF_ERROR(AskPromise(action, &fact));
      fact.address = cluster_->Find(node)->address;
      fact.epoch = fact.held.history.LastEpoch();
      fact.last_index = fact.held.durable_index;
      return fact;
    };
    std::vector<std::future<Result<NodeFact>>> calls;
    for (const std::string& node : action.nodes) {
      calls.push_back(std::async(std::launch::async, ask, node));
    }
    std::vector<Result<NodeFact>> answers;
    answers.reserve(calls.size());
    for (auto& call : calls) answers.push_back(call.get());
    return failover::Fenced{std::move(answers)};
  }

  failover::Answer CarryOut(const failover::Promote& action) {
    auto request = client::RequestFor<v1::PromoteRequest>(log_);
    request.set_epoch(action.epoch);
    request.set_emergency(request_.emergency);
    ToProto(action.state, request.mutable_control());
    const auto order = SignOrder(OrderText(action.state.log_uuid, action.epoch, action.node));
    if (order.ok()) request.set_signed_order(*order);
    if (!order.ok())
      handle_.audience()->Note(Msg("note: the order is not signed: {}", {order.status().what()}));
    const auto promoted = Call(action.node, Msg("promote"), &v1::Admin::Stub::Promote, request);
    return failover::Promoted{promoted.status(), promoted.ok() ? promoted->index() : 0};
  }

  const client::LogHandle handle_;
  client::Cluster* const cluster_;
  const std::string log_;
  const failover::Request request_;
  failover::Proposer proposer_;
  std::vector<NodeFact> facts_;  // the answers to the last AskStatus
  bool has_asked_ = false, has_confirmed_ = false;
  bool is_at_switch_ = false;  // the operator has confirmed, and nothing is changed yet
  int64_t confirmed_ns_ = 0;
  int64_t safe_until_us_ = 0;  // of the site that becomes primary, when the operator was asked
  std::vector<common::AwaitedSource> not_waited_for_;
};

// A refusal before the question may have wrong advice, if a lost site is just returning or is only
// slow to answer. So it holds only if that site stays silent.
Result<FailoverOutcome> RunAndReconsider(const client::LogHandle& handle, failover::Request request,
                                         const decltype(FailoverRun::decide)& decide) {
  FailoverRun first(handle, request), second(handle, std::move(request));
  first.decide = second.decide = decide;
  Result<FailoverOutcome> outcome = first.Run();
  if (first.has_asked() || !handle.cluster()->AwaitLostSites()) return outcome;
  return second.Run();
}

}  // namespace

std::vector<Msg> PackagesOf(client::NodeStubs* node, const std::string& log, uint64_t from,
                            uint64_t to) {
  auto request = client::RequestFor<v1::ReadRequest>(log);
  request.set_from(from);
  request.set_to(to);
  const client::Deadline deadline = client::Deadline::After(client::Millis(3'000));
  std::vector<std::string> names;
  const Status read = client::ReadRecords(node, request, deadline, [&](const v1::Record& record) {
    if (record.package() == kNoPackage) return true;
    std::erase(names, record.package());
    names.insert(names.begin(), record.package());
    return true;
  });
  if (names.size() > kPackagesNamedMax) names.resize(kPackagesNamedMax);
  std::vector<Msg> lines = Described(node, log, names);
  if (!read.ok()) lines.push_back(Msg("not all are known: {}", {read.ToMsg()}));
  return lines;
}

Status Approve(const client::LogHandle& handle, const std::string& node, bool ask, bool remove) {
  ASSIGN_OR_RETURN(const client::NodeView* view, handle.Site(node));
  auto request = client::RequestFor<v1::ApproveRequest>(handle.log());
  request.set_ask(ask);
  request.set_remove(remove);
  return client::Call(handle.cluster()->Stubs(view->address)->admin.get(),
                      &v1::Admin::Stub::Approve, request, kCallTimeout, Msg("node {}", {node}))
      .status();
}

Result<v1::OrderResponse> RepairSite(const client::LogHandle& handle, const std::string& name,
                                     const std::string& reason) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, handle.Site(name));
  client::Cluster* const cluster = handle.cluster();
  const std::string& log = handle.log();
  const client::NodeView* const primary = cluster->Primary(log);
  if (primary == nullptr)
    return Status(Code::kUnavailable, Msg("log {} has no reachable primary", {log}));
  auto request = client::RequestFor<v1::RepairRequest>(log);
  request.set_actor(client::Actor());
  request.set_reason(reason);
  ASSIGN_OR_RETURN(
      const v1::OrderResponse done,
      client::Call(cluster->Stubs(node->address)->admin.get(), &v1::Admin::Stub::Repair, request,
                   handle.timeout(), Msg("repair {}", {name})));
  auto note = client::RequestFor<v1::AppendNoteRequest>(log);
  note.set_text(
      fmt::format("repair of node {} by {}: {}\nalarm: {}\nquarantined there: {} records from {}",
                  node->name, client::Actor(), reason.empty() ? "no reason given" : reason,
                  node->Log(log)->hard().alarm(), done.quarantined(), done.index()));
  const auto noted =
      client::Call(cluster->Stubs(primary->address)->admin.get(), &v1::Admin::Stub::AppendNote,
                   note, kRepairNoteWait, Msg("the log"));
  if (!noted.ok()) {
    const Msg why =
        noted.status().code() == Code::kDenied ? Msg("refused") : Msg("not committed yet");
    handle.audience()->Note(Msg("note: the repair is done, but its note in the log is {}: {}",
                                {why, noted.status().ToMsg()}));
  }
  if (const std::string other = DivergedSite(handle, node->name); !other.empty()) {
    handle.audience()->Note(
        Msg("note: the log of {} has diverged too; see kembarctl status", {SiteName(other)}));
    return done;
  }
  RETURN_IF_ERROR(AwaitRecordsAccepted(handle, primary->name, {node->name, done.index()})
                      .Prepend(Msg("the repair is done")));
  return done;
}

Status OpenWithout(const client::LogHandle& handle, const std::string& to,
                   std::vector<std::string> without) {
  std::erase_if(without, [&to](const std::string& site) { return client::IsSame(site, to); });
  RETURN_IF_ERROR(handle.Connect(without).status());
  return handle.Open();
}

Result<FailoverOutcome> FailOver(const client::LogHandle& handle, failover::Request request) {
  return RunAndReconsider(handle, std::move(request), {});
}

SituationFacts::Failover AskFailoverPlanner(const client::LogHandle& handle) {
  const auto planned = failover::PlanWithoutPrimary(FailoverRun(handle, {}).FactsOfNodes());
  if (!planned.ok()) return {};
  const failover::Completeness& outlook = planned->second.outlook;
  return {planned->first, outlook.proven() || (outlook.records_proven && outlook.checking)};
}

Result<FailoverPreview> PreviewFailover(const client::LogHandle& handle,
                                        failover::Request request) {
  std::optional<FailoverPreview> known;
  FailoverRun run(handle, std::move(request));
  run.decide = [&known](const FailoverPreview& foreseen) {
    known = foreseen;
    return false;
  };
  const Status refused = run.Run().status();
  if (known) return *std::move(known);
  return refused;
}

Status FailOverAsAgreed(const client::LogHandle& handle, const failover::Request& request,
                        const FailoverPreview& shown) {
  const auto decide = [&](const FailoverPreview& now) {
    const auto was_shown = [&shown](const Msg& doubt) {
      return std::ranges::count(shown.doubts, doubt) != 0;
    };
    if (!request.accept_loss || std::ranges::all_of(now.doubts, was_shown)) return true;
    handle.audience()->Note(Msg("What may be lost has changed. This is known now:"));
    for (const Msg& line : now.lines) handle.audience()->Note("  " + line);
    return handle.audience()->Agrees(Msg("Type {} to continue:", {request.to}), request.to);
  };
  return RunAndReconsider(handle, request, decide).status();
}

}  // namespace kembar::office
