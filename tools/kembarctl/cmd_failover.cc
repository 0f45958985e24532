// SPDX-License-Identifier: Apache-2.0
// cmd_failover.cc — the commands that decide whose records count. `failover` and `switchover` carry
// out what the Proposer (replicator/failover) asks for: they call the nodes, ask the operator, and
// print the result. `repair` gives the primary's log to a node whose records contradict it.
#include <fmt/core.h>

#include <algorithm>
#include <future>

#include "proto/wire/convert.h"
#include "proto/wire/signed_order.h"
#include "replicator/failover/proposer.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/record.h"
#include "tools/kembarctl/commands.h"
#include "tools/recover/failover.h"
#include "tools/recover/failover_words.h"
#include "tools/recover/handover.h"
#include "tools/status/verdict_facts.h"
#include "tools/takeover/takeover.h"

namespace kembar::ctl {
namespace {

using failover::NodeFact;

constexpr client::Millis kCallTimeout{5'000};
constexpr size_t kPackagesNamedMax = 20;
constexpr uint64_t kRecordsLookedAt = 200;

struct FailoverOptions {
  std::string to;  // the node that the command is about
  std::vector<std::string> without;
  bool accept_loss = false, emergency = false;
  bool switchover = false;
  bool remove = false;  // only for `approve`
};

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
  if (!readable.ok()) held.alarm = "what it says cannot be read: " + readable.message();
}

// Describes a package by its name, title and value.
std::string Described(client::NodeStubs* node, const std::string& log, const std::string& name) {
  auto request = client::RequestFor<v1::ShowPackageRequest>(log);
  request.set_package(name);
  v1::Package package;
  const auto take_first = [&package](const v1::ShowPackageResponse& part) {
    package = part.package();
    return false;
  };
  client::ReadStream(node->tender, &v1::Tender::Stub::ShowPackage, request, take_first,
                     client::Deadline::After(client::Millis(1'000)))
      .IgnoreError();
  std::string line = name;
  if (!package.title().empty()) line += "  " + package.title();
  if (!package.value().empty()) line += "  " + FormatRupiah(package.value());
  return line;
}

// Lists the packages of the records from..to at this node, the latest first. After an error, the
// last line says why packages may be missing, because the operator decides by what he sees.
std::vector<std::string> PackagesOf(client::NodeStubs* node, const std::string& log, uint64_t from,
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
  for (std::string& name : names) name = Described(node, log, name);
  if (!read.ok()) names.push_back("not all are known: " + read.ToString());
  return names;
}

// Approves that a colleague destroys data of the log at `node`. With `ask`, it only checks whether
// somebody has approved. With `remove`, the act is to remove the log; otherwise to accept a loss.
Status Approve(Context* context, const std::string& node, bool ask, bool remove) {
  ASSIGN_OR_RETURN(const client::NodeView* view, context->Site(node));
  auto request = client::RequestFor<v1::ApproveRequest>(context->log());
  request.set_ask(ask);
  request.set_remove(remove);
  return Call(context->cluster()->Stubs(view->address)->admin.get(), &v1::Admin::Stub::Approve,
              request, kCallTimeout, "node " + node)
      .status();
}

class FailoverRun {
 public:
  FailoverRun(Context* context, failover::Request request)
      : context_(context),
        cluster_(context->cluster()),
        log_(context->log()),
        request_(std::move(request)),
        proposer_(request_, context->timeout().count()) {}

  // If it is set, it gets the account and gives the answer, and the operator is not asked.
  std::function<bool(const std::vector<std::string>& account)> decide;

  Result<Answer> Run() {
    // Check the approval first. A later refusal would leave the log without a primary.
    if (request_.accept_loss && !request_.emergency) {
      RETURN_IF_ERROR(Approve(context_, request_.to, /*ask=*/true, /*remove=*/false));
    }
    std::optional<failover::Action> action = proposer_.Begin(MonoMs());
    while (action) {
      const client::Millis wait(action->after_ms);
      if (wait.count() > 0) client::Backoff(wait, wait).Wait(client::Deadline::Never());
      const failover::Answer answer =
          std::visit([this](const auto& what) { return CarryOut(what); }, action->what);
      action = proposer_.Step(answer, MonoMs());
    }
    const double seconds = SecondsSince(confirmed_ns_);
    const failover::ProposerResult& result = proposer_.result();
    for (const std::string& note : result.notes) Note("note: " + note);
    RETURN_IF_ERROR(result.status);
    const std::string lost = result.lossless && result.acknowledging ? "none" : "unknown";
    const std::string loss = !result.assurance.empty() ? Say("nothing, on your word")
                             : lost == "none"          ? Say("none")
                                                       : Say("unknown");
    const std::string text = Say("{} is primary of log {} now, after {} s, lost: {}",
                                 {request_.to, log_, FormatTenths(seconds), loss}) +
                             "\n";
    return Answer{
        {{"epoch", EpochNumber(result.epoch)},
         {"primary", request_.to},
         {"from_index", result.from_index},
         {"lost", lost},
         {"assurance", result.assurance},
         {"safe_until", TimeOrNull(safe_until_us_)},
         {"seconds", seconds},
         {"not_waited_for", not_waited_for_}},
        Stack(
            {Each("not_waited_for",
                  Line("Warning: the newest data of {source} may not be in the log: {why:word}.")),
             Fixed(text)})};
  }

 private:
  // Calls a method of the node's Admin service.
  template <class Request, class Response>
  Result<Response> Call(const std::string& node, const char* doing,
                        grpc::Status (v1::Admin::Stub::*method)(grpc::ClientContext*,
                                                                const Request&, Response*),
                        const Request& request) {
    const client::NodeView* view = cluster_->Find(node);
    if (view == nullptr) return Status(Code::kNotFound, "node " + node + " is not known");
    return ctl::Call(cluster_->Stubs(view->address)->admin.get(), method, request,
                     std::min(kCallTimeout, context_->timeout()), doing + (" " + node));
  }

  failover::Answer CarryOut(const failover::AskStatus& action) {
    facts_.clear();
    if (!action.node.empty()) {
      facts_.push_back(Look(cluster_->Ask(action.node)));
      return failover::Seen{facts_};
    }
    // If no node answers, the facts show that.
    cluster_->Refresh().IgnoreError();
    for (const client::NodeView& view : cluster_->nodes()) facts_.push_back(Look(view));
    return failover::Seen{facts_};
  }

  // Asks for the same facts that the node reports with a promise. So the summary before the
  // question and the decision after it are based on the same facts.
  NodeFact Look(const client::NodeView& view) {
    NodeFact fact{.name = view.label(), .address = view.address, .reachable = view.reachable};
    const v1::LogStatus* status = view.Log(log_);
    if (status == nullptr) return fact;
    fact.is_primary = status->role() == v1::ROLE_PRIMARY;
    fact.epoch = status->epoch();
    fact.last_index = status->last_index();
    fact.contact_ms_ago = status->primary_contact_ms_ago();
    fact.in_sync_ms_ago = status->in_sync_ms_ago();
    const Status asked = AskPromise({}, &fact);
    if (asked.ok()) return fact;
    if (asked.code() == Code::kDenied) {
      return {.name = fact.name,
              .address = fact.address,
              .refusal = asked.message(),
              .is_primary = fact.is_primary};
    }
    Note("note: " + asked.ToString());
    return {.name = fact.name, .address = fact.address};
  }

  // Names the packages that a possible loss would affect.
  void AddPackagesInDoubt(std::vector<std::string>* account) {
    const failover::Plan& plan = proposer_.plan();
    const NodeFact& candidate = *failover::FindNode(facts_, request_.to);
    const auto stubs = cluster_->Stubs(candidate.address);
    if (!candidate.documents.packages.empty()) account->push_back("packages that lack documents:");
    for (const std::string& package : candidate.documents.packages) {
      account->push_back("  - " + Described(stubs.get(), log_, package));
    }
    if (plan.outlook.records_proven || plan.drains) return;
    const auto list = [&](const std::string& node, uint64_t from, uint64_t to, std::string title) {
      const client::NodeView* view = cluster_->Find(node);
      if (view == nullptr || from > to) return;
      for (const std::string& package :
           PackagesOf(cluster_->Stubs(view->address).get(), log_, from, to)) {
        if (!title.empty()) account->push_back(std::exchange(title, ""));
        account->push_back("  - " + package);
      }
    };
    if (const NodeFact* better = failover::FindNode(facts_, plan.outlook.better)) {
      list(better->name, candidate.held.durable_index + 1, better->commit_index,
           "packages that would lose records which " + better->name + " holds:");
    }
    const uint64_t last = candidate.commit_index;
    list(request_.to, last > kRecordsLookedAt ? last - kRecordsLookedAt + 1 : 1, last,
         "packages of the last records that " + request_.to +
             " holds, which are most likely to lack records:");
  }

  // Says up to when each source was captured. What it accepted later was never in the log.
  void AddSources(std::vector<std::string>* account) {
    const client::NodeView* view = cluster_->Find(request_.to);
    if (view == nullptr || view->Log(log_) == nullptr) return;
    const VerdictFacts facts = ProofOfNodes({view}, log_);
    for (const PartProof& capture : facts.proof.captures) {
      account->push_back(capture.time_us == 0
                             ? capture.name + " has never been captured completely"
                             : capture.name + " had been captured up to " +
                                   FormatTime(capture.time_us) +
                                   "; what it accepted after that may not be in the log");
    }
    safe_until_us_ = JudgeSafety(facts).UntilAt(request_.to);
    account->push_back(
        safe_until_us_ == 0
            ? Say("No moment is known up to which {} has everything.", {SiteName(request_.to)})
            : Say("Data up to {} is safe in {}.",
                  {FormatTime(safe_until_us_), SiteName(request_.to)}));
  }

  // What the operator reads. `account` is that of `action`, with the lines that were added to it.
  std::vector<std::string> WordsOf(const failover::Confirm& action,
                                   const std::vector<std::string>& account) const {
    std::vector<std::string> lines = FailoverWords(facts_, request_, proposer_.plan());
    for (size_t i = action.account.size(); i < account.size(); ++i) {
      const bool names_package = account[i].starts_with("  - ");
      lines.push_back(names_package ? account[i].substr(2)
                                    : Translate(account[i], ReaderLanguage()));
    }
    return lines;
  }

  failover::Answer CarryOut(const failover::Confirm& action) {
    failover::Confirmed answer{.account = action.account};
    AddPackagesInDoubt(&answer.account);
    AddSources(&answer.account);
    if (decide) {
      answer.yes = decide(WordsOf(action, answer.account));
      if (safe_until_us_ != 0) answer.account.push_back("safe_until=" + JsonTime(safe_until_us_));
      return answer;
    }
    Note("{} of log {} to {}: what is known",
         {request_.switchover ? "switchover" : "failover", log_, request_.to});
    for (const std::string& line : WordsOf(action, answer.account)) Note("  {}", {line});
    // The log keeps the account. A report reads the moment from this line.
    if (safe_until_us_ != 0) answer.account.push_back("safe_until=" + JsonTime(safe_until_us_));
    constexpr char kQuestion[] = "type the name of the site that becomes primary to continue:";
    answer.yes = context_->Confirm(kQuestion, request_.to).ok();
    if (answer.yes && request_.switchover) AwaitAgents();
    confirmed_ns_ = MonoNs();
    return answer;
  }

  // The agents follow the new primary, so the switchover goes on even if one has not caught up.
  void AwaitAgents() {
    const Result<std::vector<AwaitedSource>> awaited = AwaitSources(context_);
    const std::vector<AwaitedSource> unknown = {{"SPSE", "", awaited.status().message()}};
    for (const AwaitedSource& one : awaited.ok() ? *awaited : unknown) {
      if (one.why_not.empty()) continue;
      not_waited_for_.push_back({{"source", one.source}, {"why", one.why_not}});
    }
  }

  failover::Answer CarryOut(const failover::Pause& action) {
    auto request = client::RequestFor<v1::PauseAppendsRequest>(log_);
    request.set_for_ms(action.for_ms);
    return failover::Paused{
        Call(action.node, "pause appends on", &v1::Admin::Stub::PauseAppends, request).status()};
  }

  // Adds the node's answer to `fact`. The node also makes a promise, unless `action` is empty.
  Status AskPromise(const failover::Fence& action, NodeFact* fact) {
    auto request = client::RequestFor<v1::FenceRequest>(log_);
    request.set_epoch(action.epoch);
    request.set_candidate(action.candidate);
    ASSIGN_OR_RETURN(const v1::FenceResponse response,
                     Call(fact->name, "fence node", &v1::Admin::Stub::Fence, request));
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
    if (!order.ok()) Note("note: the order is not signed: {}", {order.status().message()});
    const auto promoted = Call(action.node, "promote", &v1::Admin::Stub::Promote, request);
    return failover::Promoted{promoted.status(), promoted.ok() ? promoted->index() : 0};
  }

  Context* const context_;
  client::Cluster* const cluster_;
  const std::string log_;
  const failover::Request request_;
  failover::Proposer proposer_;
  std::vector<NodeFact> facts_;  // the answers to the last AskStatus
  int64_t confirmed_ns_ = 0;
  int64_t safe_until_us_ = 0;  // of the site that becomes primary, when the operator was asked
  Json not_waited_for_ = Json::array();
};

Result<Answer> RunApprove(Context* context, const FailoverOptions& options) {
  RETURN_IF_ERROR(Approve(context, options.to, /*ask=*/false, options.remove));
  return Answer{
      {{"node", options.to}, {"log", context->log()}},
      options.remove
          ? Line("within an hour, a colleague may remove log {log} at {node}")
          : Line("within an hour, a colleague may accept one loss of log {log} at {node}")};
}

Result<Answer> RunFailover(Context* context, const FailoverOptions& options) {
  RETURN_IF_ERROR(context->Open());
  failover::Request request{
      .to = context->cluster()->NameOf(options.to),
      .accept_loss = options.accept_loss,
      .emergency = options.emergency,
      .switchover = options.switchover,
      .reason = context->ReasonOr(options.switchover ? "switchover" : "failover"),
      .actor = Context::Actor()};
  for (const std::string& typed : options.without) {
    request.without.insert(context->cluster()->NameOf(typed));
  }
  return FailoverRun(context, std::move(request)).Run();
}

// ---- repair -------------------------------------------------------------------------------------

// How long we wait until the note about the repair is committed. The repair itself is done before.
constexpr client::Millis kNoteWait{10'000};

// The node checks all this, too. Check it here, so that errors come before the question.
Status CheckRepair(const client::NodeView& node, const client::NodeView* primary,
                   const std::string& log) {
  const std::string name = "node " + node.name;
  if (node.Log(log) == nullptr) return {Code::kNotFound, name + " does not hold log " + log};
  if (primary == &node) {
    return {Code::kPrecondition, name + " is the primary of log " + log,
            "repair gives other nodes the primary's log; if another node's log is right: "
            "kembarctl failover --to NAME --accept-loss"};
  }
  if (node.Log(log)->hard().alarm().empty()) {
    return {Code::kPrecondition,
            name + " has no alarm in log " + log + ": there is nothing to repair",
            "for a damaged disk, see \"A disk with errors\" in the runbook"};
  }
  if (primary != nullptr) return {};
  return {Code::kUnavailable, "log " + log + " has no reachable primary",
          "bring it back or fail over first: kembarctl failover --to NAME"};
}

void PrintAccount(client::Cluster* cluster, const std::string& log, const client::NodeView& node,
                  const client::NodeView& primary) {
  const v1::LogStatus& own = *node.Log(log);
  const v1::LogStatus& theirs = *primary.Log(log);
  const uint64_t from = own.hard().alarm_index();
  const std::string site = SiteName(node.name);
  Note("repair of log {} at {}", {log, site});
  Note("  Its alarm: {}", {Translate(own.hard().alarm(), ReaderLanguage())});
  Note("  {} holds records 1 to {}.", {site, std::to_string(own.durable_index())});
  Note("  The primary site {} holds records 1 to {}. They are taken as correct.",
       {SiteName(primary.name), std::to_string(theirs.durable_index())});
  if (from == 0) {
    Note("  It is not known where they differ, so ALL records of {} go to quarantine.", {site});
  } else {
    Note("  The records of {} from {} on go to quarantine.", {site, std::to_string(from)});
  }
  if (own.commit_index() >= std::max<uint64_t>(from, 1)) {
    Note("  Kembar may have CONFIRMED some of them as stored.", {});
  }
  for (const client::NodeView* side : {&node, &primary}) {
    const uint64_t to = side->Log(log)->commit_index();
    if (from == 0 || from > to) continue;
    Note("  Records {} to {} of {} concern these packages:",
         {std::to_string(from), std::to_string(to), SiteName(side->name)});
    for (const auto& package : PackagesOf(cluster->Stubs(side->address).get(), log, from, to)) {
      Note("    {}", {package});
    }
  }
}

Result<Answer> RunRepair(Context* context, const FailoverOptions& options) {
  const std::string& name = options.to;
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->Site(name));
  client::Cluster* const cluster = context->cluster();
  const std::string& log = context->log();
  const client::NodeView* const primary = cluster->Primary(log);
  RETURN_IF_ERROR(CheckRepair(*node, primary, log));
  PrintAccount(cluster, log, *node, *primary);
  RETURN_IF_ERROR(context->Confirm("type the name of the node to repair:", name));
  auto request = client::RequestFor<v1::RepairRequest>(log);
  request.set_actor(Context::Actor());
  request.set_reason(context->selected.reason);
  ASSIGN_OR_RETURN(const v1::OrderResponse done,
                   Call(cluster->Stubs(node->address)->admin.get(), &v1::Admin::Stub::Repair,
                        request, context->timeout(), "repair " + name));
  auto note = client::RequestFor<v1::AppendNoteRequest>(log);
  note.set_text(
      fmt::format("repair of node {} by {}: {}\nalarm: {}\nquarantined there: {} records from {}",
                  node->name, Context::Actor(), context->ReasonOr("no reason given"),
                  node->Log(log)->hard().alarm(), done.quarantined(), done.index()));
  const auto noted = Call(cluster->Stubs(primary->address)->admin.get(),
                          &v1::Admin::Stub::AppendNote, note, kNoteWait, "the log");
  if (!noted.ok()) {
    const std::string why =
        noted.status().code() == Code::kDenied ? "refused" : "not committed yet";
    Note("note: the repair is done, but its note in the log is " + why + ": " +
         noted.status().ToString());
  }
  return Answer{{{"node", name},
                 {"log", log},
                 {"quarantined", done.quarantined()},
                 {"from_index", done.index()}},
                Line("{node} follows the primary of log {log} again: {quarantined} records from "
                     "{from_index} on are in quarantine there")};
}

}  // namespace

Result<std::vector<std::string>> PreviewFailover(Context* context, failover::Request request) {
  std::optional<std::vector<std::string>> known;
  FailoverRun run(context, std::move(request));
  run.decide = [&known](const std::vector<std::string>& account) {
    known = account;
    return false;
  };
  const Status refused = run.Run().status();
  if (known) return *std::move(known);
  return refused;
}

Status FailOverAsAgreed(Context* context, failover::Request request) {
  FailoverRun run(context, std::move(request));
  run.decide = [](const std::vector<std::string>&) { return true; };
  return run.Run().status();
}

void AddFailoverCommands(CommandLine* line) {
  AddTakeoverCommand(line);
  const auto o = std::make_shared<FailoverOptions>();
  const auto planned = std::make_shared<FailoverOptions>(FailoverOptions{.switchover = true});
  line->Add("failover", "Make another node primary when the primary's site is lost", RunFailover, o)
      .Option("--to", &o->to, "The node that becomes primary", kRequired)
      .Option("--without", &o->without, "A lost node, left out from now on; may be repeated",
              {.one_value = true})
      .Option("--accept-loss", &o->accept_loss,
              "Continue although records or documents may be missing; this is logged")
      .Option("--emergency", &o->emergency,
              "Accept a loss without approval, if no colleague can be reached")
      .Shared({"--reason"})
      .Footer(
          "First prints what each node that answers holds, what is provably complete and what\n"
          "could be lost. Then asks for the name of the site. Refuses without --accept-loss when\n"
          "completeness cannot be proven. A node that answers can't be left out.");
  line->Add("approve", "Allow a colleague to accept a loss of data, once and within an hour",
            RunApprove, o)
      .Option("node", &o->to, "The node that becomes primary", kRequired)
      .Option("--remove", &o->remove, "Allow the colleague to remove the log there instead");
  line->Add("switchover", "Make another node primary, planned; nothing can be lost", RunFailover,
            planned)
      .Option("--to", &planned->to, "The node that becomes primary", kRequired)
      .Shared({"--reason"});
  line->Add("repair",
            "Give a node with contradicting records the primary's log; its own go to quarantine",
            RunRepair, o)
      .Option("--node", &o->to, "The node with the alarm, by name", kRequired)
      .Shared({"--reason"})
      .Footer(
          "For a node that has stopped a log because its records contradict those of the primary.\n"
          "The primary's log is taken as correct. What differs on the node goes to quarantine\n"
          "there, and the node catches up. If the node's log is correct instead:\n"
          "kembarctl failover --to NODE --accept-loss. For a damaged disk, see the runbook.");
}

}  // namespace kembar::ctl
