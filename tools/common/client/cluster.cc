// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/cluster.h"

#include <grpcpp/grpcpp.h>
#include <strings.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "node/connection/credentials.h"
#include "node/connection/probe.h"
#include "proto/wire/release.h"
#include "proto/wire/rpc_status.h"
#include "replicator/base/cause.h"
#include "replicator/base/config_text.h"
#include "replicator/health/conditions/conditions.h"
#include "tools/common/client/hub_nodes.h"
#include "tools/common/client/lost_site_watch.h"
#include "tools/common/client/mentions.h"
#include "tools/common/client/reader.h"

namespace kembar::client {
namespace {

constexpr int kDiscoveryRoundsMax = 4;
// A call on a connection that stands gets at least this time: one slow round trip.
constexpr Millis kRoundTripWait(3'000);
constexpr Millis kSilentNodeWait(1'000);  // for a node whose time is over
// How much later than the others an absent site may answer. On a usual link, this is enough to find
// one that has become the primary of a newer epoch.
constexpr Millis kAbsentSiteGrace(250);

const v1::Alarm* AlarmOfNode(const NodeView& node, const std::string& log, Condition condition) {
  for (const v1::Alarm& alarm : node.status.alarms()) {
    if (alarm.log() == log && alarm.id() == InfoOf(condition).id) return &alarm;
  }
  return nullptr;
}
constexpr Millis kSecondCallPause(100);

std::set<std::string> LogsOf(const std::vector<NodeView>& views) {
  std::set<std::string> logs;
  for (const NodeView& view : views) {
    for (const v1::LogStatus& log : view.status.logs()) logs.insert(log.log());
  }
  return logs;
}

// A hub tells the institutions of its offices. That proves nothing, and only saves work.
void ExpectInstitutions(const std::vector<NodeView>& views, ChannelPool* channels) {
  for (const NodeView& view : views) {
    const auto& institutions = view.status.hub().institutions();
    for (const v1::LogStatus& log : view.status.logs()) {
      for (const Mention& site : MentionsIn(log)) {
        const auto its = institutions.find(site.name);
        if (its != institutions.end()) channels->ExpectInstitution(site.address, its->second);
      }
    }
  }
}

bool IsPresumedLost(const std::string& name, const AbsenceRules& rules) {
  return std::ranges::any_of(rules.presumed_lost,
                             [&name](const std::string& lost) { return IsSame(lost, name); });
}

bool WatchWasAnswered(const LostSiteWatch& watch) {
  return watch.Judge() == SilenceProof::Verdict::kAnswers;
}

// Whether a site is absent from a log, by the answers about that log. Only the primary of the
// newest epoch knows who is left out.
bool IsAbsentSite(const std::string& name, const std::vector<const v1::LogStatus*>& answers,
                  const AbsenceRules& rules) {
  const auto rank = [](const v1::LogStatus* status) {
    return std::pair(status->epoch(), status->role() == v1::ROLE_PRIMARY);
  };
  const auto is_linked = [&name](const v1::PeerStatus& peer) {
    return peer.name() == name && peer.connected();
  };
  if (IsSame(name, rules.required)) return false;
  const v1::LogStatus* newest = nullptr;
  for (const v1::LogStatus* const status : answers) {
    if (std::ranges::any_of(status->peers(), is_linked)) return false;
    if (newest == nullptr || rank(status) > rank(newest)) newest = status;
  }
  if (IsPresumedLost(name, rules)) return true;
  return newest != nullptr && newest->role() == v1::ROLE_PRIMARY &&
         std::ranges::count(newest->control().config().left_out(), name, &v1::Member::name) > 0;
}

// Checks that a node has the name which its certificate gives it. Without certificates, every name
// is believed. Sets `expired` if the node's certificate is not valid any more.
Status CheckName(const grpc::ClientContext& answered, NodeView* view, bool* expired) {
  if (OwnIdentity() == nullptr) return {};
  const Result<Identity> node = CertifiedPeer(*answered.auth_context());
  *expired = !node.ok();
  RETURN_IF_ERROR(node.status());
  view->institution = node->institution;
  if (node->kind == Identity::Kind::kNode && node->name == view->status.node()) return {};
  return {Code::kDenied, Msg("it says that it is node {}, but its certificate is of {}",
                             {view->status.node(), node->ToString()})};
}

// Asks once. Returns gRPC's code. After all but a timeout of a connection that is still being made,
// the next call gets a new connection: the old one may be dead, or have an expired certificate.
grpc::StatusCode CallStatus(ChannelPool* channels, const std::string& log, Millis wait,
                            const std::stop_token& stop, NodeView* view) {
  std::shared_ptr<NodeStubs> node = channels->Get(view->address);
  if (node->channel->GetState(false) == GRPC_CHANNEL_TRANSIENT_FAILURE) {
    channels->Forget(view->address);
    node = channels->Get(view->address);
  }
  const bool stood = node->channel->GetState(false) == GRPC_CHANNEL_READY;
  grpc::ClientContext context;
  const std::stop_callback cancel(stop, [&context] { context.TryCancel(); });
  Deadline::After(std::max(wait, stood ? kRoundTripWait : kSilentNodeWait)).ApplyTo(&context);
  auto request = RequestFor<v1::StatusRequest>(log);
  ToProto(ThisRelease(), request.mutable_caller());
  const grpc::Status status = node->admin->Status(&context, request, &view->status);
  bool expired = false;
  view->error = status.ok() ? CheckName(context, view, &expired) : FromGrpc(status, context);
  const grpc::StatusCode code = expired ? grpc::UNAUTHENTICATED : status.error_code();
  if (code == grpc::UNAUTHENTICATED || code == grpc::UNAVAILABLE ||
      (code == grpc::DEADLINE_EXCEEDED && stood)) {
    channels->Forget(view->address);
  }
  return code;
}

// Asks the node at the address of `view` about a log, or about all logs if `log` is empty. One
// missed call does not make it silent.
NodeView AskNode(ChannelPool* channels, NodeView view, const std::string& log, Millis longest,
                 const std::stop_token& stop = {}) {
  const Deadline end = channels->BeginToAsk(view.address).Within(longest);
  // The probe runs beside the last call, so it adds nothing to the wait for a silent node.
  std::optional<SideProbe> probe;
  if (end.expired()) probe.emplace(view.address, kSilentNodeWait);
  // The first call gets only a part of the time, so that a second can try a new connection.
  grpc::StatusCode code = CallStatus(channels, log, end.remaining() / 3, stop, &view);
  // A connection may have only the CAs of the expected institution. If it rejects the certificate,
  // the call is repeated with all CAs, because only that tells whether the certificate fits.
  const auto lacked_cas = [&] {
    return view.error.cause() == Cause::kMisfit && channels->ExpectAnyInstitution(view.address);
  };
  const auto is_unreached = [&code] {
    return code == grpc::UNAVAILABLE || code == grpc::DEADLINE_EXCEEDED;
  };
  if (!probe && is_unreached() && (code == grpc::UNAVAILABLE || !end.expired()))
    probe.emplace(view.address, std::max(end.remaining(), kSilentNodeWait));
  if (code == grpc::UNAVAILABLE) Backoff(kSecondCallPause).Wait(Deadline::Never());
  if (lacked_cas() || code == grpc::UNAVAILABLE || code == grpc::UNAUTHENTICATED ||
      (code == grpc::DEADLINE_EXCEEDED && !end.expired())) {
    code = CallStatus(channels, log, end.remaining(), stop, &view);
  }
  if (lacked_cas()) code = CallStatus(channels, log, end.remaining(), stop, &view);
  if (code == grpc::CANCELLED && stop.stop_requested())
    view.error = Status(Code::kUnavailable, Msg("it was left out, and is not responding"));
  // A connection that was given up after its time counts as silence, and not as a refusal.
  const bool silent = code == grpc::DEADLINE_EXCEEDED ||
                      (code == grpc::UNAVAILABLE && end.remaining() < kSilentNodeWait);
  if (probe && is_unreached()) {
    const bool may_wait = !silent && !stop.stop_requested();
    view.error = probe->Explain(view.error,
                                may_wait ? std::min(end.remaining(), kRoundTripWait) : Millis(0));
  }
  if (!silent) channels->EndWaitFor(view.address);
  // Ask about all logs: the node may spell this one differently, and we need the node's name.
  const bool refused = view.error.code() == Code::kNotFound || view.error.code() == Code::kDenied;
  if (refused && !log.empty()) return AskNode(channels, std::move(view), "", longest, stop);
  if (view.error.ok()) {
    view.name = view.status.node();
    view.error = CheckTogether(Msg("node {}", {view.name}), ReleaseOf(view.status),
                               Msg("this program"), ThisRelease());
  }
  view.reachable = view.error.ok();
  if (!view.reachable) view.status.Clear();
  return view;
}

}  // namespace

bool IsSame(const std::string& a, const std::string& b) {
  return strcasecmp(a.c_str(), b.c_str()) == 0;
}

const v1::LogStatus* NodeView::Log(const std::string& log) const {
  const auto found = std::ranges::find(status.logs(), log, &v1::LogStatus::log);
  return reachable && found != status.logs().end() ? &*found : nullptr;
}

// It may also be named as the hub of each of its logs.
bool NodeView::IsHub() const {
  return status.hub().only_hub() ||
         (status.logs_size() > 0 && status.hub().logs_size() == status.logs_size());
}

std::vector<NodeView> Unasked(const std::vector<NodeView>& views,
                              const std::optional<std::string>& only) {
  if (only && only->empty() && LogsOf(views).size() > 1) return {};
  std::set<std::string> addresses;
  std::set<std::string> answered;
  for (const NodeView& view : views) {
    addresses.insert(view.address);
    if (view.reachable) answered.insert(view.name);
  }
  std::vector<NodeView> fresh;
  for (const Mention& mention : MentionsOf(views, only.value_or(""))) {
    if (mention.name.empty() || mention.address.empty() || answered.contains(mention.name) ||
        !addresses.insert(mention.address).second) {
      continue;
    }
    fresh.push_back({.name = mention.name, .address = mention.address});
  }
  return fresh;
}

std::set<std::string> AbsentAddresses(const std::vector<NodeView>& views, const std::string& only,
                                      const AbsenceRules& rules) {
  std::set<std::string> absent;
  std::set<std::string> present;
  std::map<std::string, std::vector<const v1::LogStatus*>> by_log;
  for (const NodeView& view : views) {
    for (const v1::LogStatus& log : view.status.logs()) {
      if (only.empty() || IsSame(log.log(), only)) by_log[log.log()].push_back(&log);
    }
  }
  for (const auto& [log, answers] : by_log) {
    for (const v1::LogStatus* const answer : answers) {
      for (const Mention& site : MentionsIn(*answer))
        (IsAbsentSite(site.name, answers, rules) ? absent : present).insert(site.address);
    }
  }
  for (const std::string& address : present) absent.erase(address);
  return absent;
}

std::vector<NodeView> Merge(std::vector<NodeView> views) {
  const std::vector<Mention> mentions = MentionsOf(views);
  for (NodeView& view : views) {
    if (!view.name.empty()) continue;
    for (const Mention& mention : mentions) {
      if (view.name.empty() && mention.address == view.address) view.name = mention.name;
    }
  }
  std::stable_partition(views.begin(), views.end(), [](const NodeView& v) { return v.reachable; });
  std::vector<NodeView> merged;
  std::set<std::string> seen;
  for (NodeView& view : views) {
    if (seen.insert(view.label()).second) merged.push_back(std::move(view));
  }
  std::ranges::stable_sort(merged, {}, &NodeView::name);
  return merged;
}

std::vector<NodeView> OfLog(const std::vector<NodeView>& views, const std::string& log) {
  const std::vector<Mention> of_log = MentionsOf(views, log);
  const std::vector<Mention> of_all = MentionsOf(views);
  std::vector<NodeView> nodes;
  for (const NodeView& view : views) {
    const bool unknown = !view.reachable && !view.in_hub_list && !IsMentioned(view, of_all);
    if (view.Log(log) != nullptr || IsMentioned(view, of_log) || unknown) nodes.push_back(view);
  }
  return nodes;
}

std::set<std::string> Cluster::NotAwaited(const std::vector<NodeView>& views) const {
  if (awaits_absent_ && watched_.empty()) return {};  // this is asked after each answer
  std::set<std::string> absent = AbsentAddresses(views, only_.value_or(""), absence_);
  std::erase_if(absent, [this](const std::string& address) {
    const auto site = watched_.find(address);
    return site == watched_.end() ? awaits_absent_ : WatchWasAnswered(*site->second.watch);
  });
  return absent;
}

void Cluster::AskTogether(const std::vector<NodeView>& round, Millis longest,
                          std::vector<NodeView>* views) {
  const std::string log = only_.value_or("");
  // A refused connection fails sooner. A router may need seconds to report an unreachable host.
  const Deadline prompt_failure = Deadline::After(kSilentNodeWait);
  size_t slot = views->size();
  views->insert(views->end(), round.begin(), round.end());
  std::set<std::string> pending;
  for (const NodeView& node : round) pending.insert(node.address);
  std::mutex mutex;  // guards `views`, `pending`, `silent_` and `watched_`
  std::condition_variable answered;
  const auto ask = [&](const std::stop_token& stop, const NodeView& node, size_t index) {
    NodeView view = AskNode(channels_.get(), node, log, longest, stop);
    const std::lock_guard guard(mutex);
    silent_.erase(node.address);
    if (!view.reachable && (stop.stop_requested() || prompt_failure.expired()))
      silent_[node.address] = view.error;
    (*views)[index] = std::move(view);
    WatchLostSites(*views);
    pending.erase(node.address);
    answered.notify_one();
  };
  std::vector<std::jthread> calls;  // its destructor cancels those that are still pending
  calls.reserve(round.size());
  for (const NodeView& node : round) calls.emplace_back(ask, node, slot++);
  std::unique_lock lock(mutex);
  const auto has_enough = [&] {
    return pending.empty() || std::ranges::includes(NotAwaited(*views), pending);
  };
  do {  // an answer during the grace period may show that another site is not absent
    answered.wait(lock, has_enough);
    answered.wait_for(lock, kAbsentSiteGrace, [&pending] { return pending.empty(); });
  } while (!has_enough());
}

std::vector<NodeView> Cluster::NextToAsk(std::vector<NodeView>* views) const {
  if (!asks_whole_hub_) return Unasked(*views, only_);
  const auto is_wanted = [this](const std::string& log) { return only_ && IsSame(log, *only_); };
  if (std::ranges::none_of(LogsOf(*views), is_wanted)) {
    if (std::vector<NodeView> nodes = UnaskedHubNodes(*views); !nodes.empty()) return nodes;
  }
  std::vector<NodeView> sites;
  for (NodeView& site : Unasked(*views, only_)) {
    site.trusted_only_at = OnlyNodeThatTrusts(site.name, *views);
    if (!site.trusted_only_at.empty())
      site.error = {Code::kDenied, Msg("only {} trusts its CA", {site.trusted_only_at})};
    (site.trusted_only_at.empty() ? &sites : views)->push_back(std::move(site));
  }
  return sites;
}

std::vector<NodeView> Cluster::Discover(Millis longest) {
  for (const auto& [address, site] : watched_) {
    // It gets the whole patience again, on a new connection.
    if (!WatchWasAnswered(*site.watch) || silent_.erase(address) == 0) continue;
    channels_->EndWaitFor(address);
    channels_->Forget(address);
  }
  std::vector<NodeView> all;
  std::vector<NodeView> unasked;
  std::set<std::string> addresses;
  const auto add = [&](const std::string& name, const std::string& address) {
    if (addresses.insert(address).second) unasked.push_back({.name = name, .address = address});
  };
  for (const std::string& seed : seeds_) add("", seed);
  // Ask the nodes that were known before, too: perhaps no seed answers any more.
  for (const NodeView& view : nodes_) {
    if (view.trusted_only_at.empty()) add(view.name, view.address);
  }
  for (int i = 0; i < kDiscoveryRoundsMax; ++i) {
    // The previous answers only postpone a site. The new ones decide whether it is still absent.
    std::set<std::string> absent;
    if (!silent_.empty())
      absent = AbsentAddresses(i == 0 ? nodes_ : all, only_.value_or(""), absence_);
    std::vector<NodeView> round;
    for (NodeView& node : std::exchange(unasked, {})) {
      const bool skips = absent.contains(node.address) && silent_.contains(node.address);
      (skips ? unasked : round).push_back(std::move(node));
    }
    if (round.empty()) break;
    AskTogether(round, longest, &all);
    ExpectInstitutions(all, channels_.get());
    if (!discovers_) continue;
    for (const NodeView& view : NextToAsk(&all)) add(view.name, view.address);
  }
  for (NodeView& node : unasked) {
    const auto silent = silent_.find(node.address);
    if (silent == silent_.end()) continue;
    channels_->Forget(node.address);  // gRPC would keep trying to connect
    node.error = silent->second;
    all.push_back(std::move(node));
  }
  if (asks_whole_hub_) MarkHubNodes(&all);
  return all;
}

void Cluster::PresumeLost(const std::string& name) {
  absence_.presumed_lost.insert(name);
  watches_ = true;
  WatchLostSites(nodes_);
}

void Cluster::WatchLostSites(const std::vector<NodeView>& views) {
  if (!watches_) return;
  std::vector<Mention> sites = MentionsOf(views, only_.value_or(""));
  for (const NodeView& view : views) sites.push_back({view.name, view.address});
  const Millis patience = channels_->patience();
  for (const Mention& site : sites) {
    if (site.address.empty() || watched_.contains(site.address) ||
        !IsPresumedLost(site.name, absence_))
      continue;
    const auto ask = [site, patience, log = only_.value_or("")](const std::stop_token& stop) {
      ChannelPool fresh(patience);
      return AskNode(&fresh, {.address = site.address}, log, Millis::max(), stop).reachable;
    };
    watched_[site.address] = {site.name,
                              std::make_shared<LostSiteWatch>(site.address, patience, ask)};
  }
}

bool Cluster::AwaitLostSites(bool afresh) {
  for (auto& [address, site] : watched_) {
    if (!std::exchange(site.is_awaited, true) || afresh) site.watch->Demand();
  }
  for (Backoff backoff(Millis(10), Millis(10));; backoff.Wait(Deadline::Never())) {
    std::set<SilenceProof::Verdict> verdicts;
    for (const auto& [address, site] : watched_) verdicts.insert(site.watch->Judge());
    if (verdicts.contains(SilenceProof::Verdict::kAnswers)) return true;
    if (!verdicts.contains(SilenceProof::Verdict::kOpen)) return false;
  }
}

bool Cluster::LostSiteHasAnswered(const std::string& name) const {
  return std::ranges::any_of(watched_, [&name](const auto& one) {
    return IsSame(one.second.name, name) && WatchWasAnswered(*one.second.watch);
  });
}

void Cluster::StopAskingLostSites() {
  watches_ = false;
  watched_.clear();
}

Status Cluster::Refresh(Millis longest) {
  const std::string log = only_.value_or("");
  nodes_ = Merge(Discover(longest));
  // A silent address without a name may belong to another log. The status of all logs tells that.
  if (!log.empty() && std::ranges::count(nodes_, "", &NodeView::name) > 0) {
    for (NodeView& view : nodes_) {
      NodeView whole = view.reachable ? AskNode(channels_.get(), view, "", longest) : view;
      if (whole.reachable) view = std::move(whole);
    }
    nodes_ = Merge(std::move(nodes_));
  }
  std::vector<Msg> tried;
  for (const NodeView& view : nodes_) {
    if (view.reachable) return Status::Ok();
    tried.push_back(Msg::Plain(view.address) + ": " + view.error.what());
  }
  RETURN_IF_ERROR(CheckVersions());
  const Status& first = nodes_.front().error;
  const Status silent =
      nodes_.size() == 1
          ? first.Prepend(Msg::Plain(nodes_.front().address))
          : Status(Code::kUnavailable, Msg("no site responds: {}", {Msg::Join(tried, "; ")}),
                   first.advice());
  const bool is_away = first.cause() == Cause::kNone &&
                       (first.code() == Code::kUnavailable || first.code() == Code::kTimeout);
  return silent.Because(is_away ? Cause::kNodeUnreachable : first.cause());
}

Status Cluster::CheckVersions() const {
  for (const NodeView& view : nodes_) {
    if (view.error.cause() == Cause::kVersionsDiffer) return view.error;
  }
  return {};
}

NodeView Cluster::Ask(const std::string& name) const {
  const NodeView* known = Find(name);
  if (known == nullptr) return {.name = name, .error = Status(Code::kNotFound, Msg("not known"))};
  return AskNode(channels_.get(), {.name = name, .address = known->address}, only_.value_or(""),
                 Millis::max());
}

std::set<std::string> Cluster::Logs() const { return LogsOf(nodes_); }

Result<std::string> Cluster::ResolveLog(const std::string& wanted) const {
  const std::set<std::string> logs = Logs();
  for (const std::string& log : logs) {
    if (IsSame(log, wanted)) return log;
  }
  if (logs.empty() || !wanted.empty()) RETURN_IF_ERROR(CheckVersions());  // that node may hold it
  if (!wanted.empty()) RETURN_IF_ERROR(CheckWholeHubAnswered(nodes_, wanted));
  if (logs.empty()) {
    return Status(Code::kNotFound, Msg("there is no log yet"),
                  Msg("if this server has just joined a site, wait until the log arrives from "
                      "there; otherwise create one with kembarctl log create"));
  }
  if (!wanted.empty()) {
    return Status(Code::kNotFound, Msg("there is no log {}", {wanted}),
                  DidYouMean(wanted, {logs.begin(), logs.end()}));
  }
  if (logs.size() == 1) return *logs.begin();
  return Status(Code::kInvalid, Msg("there are {} {log|logs}; which one?", {logs.size()}),
                Msg("--log {}, or once: export KEMBAR_LOG={}", {*logs.begin(), *logs.begin()}));
}

Status NodeView::CheckIndexed(const std::string& log) const {
  const v1::Alarm* const alarm = AlarmOfNode(*this, log, Condition::kIndexBuilding);
  if (alarm == nullptr) return {};
  return {Code::kUnavailable, Msg::Finished(alarm->text()),
          Msg("try again later, or ask another site")};
}

bool NodeView::MakesAnIndex(const std::string& log) const {
  return !CheckIndexed(log).ok() || AlarmOfNode(*this, log, Condition::kPacksUnread) != nullptr;
}

Status Cluster::AwaitIndex(const NodeView& node, const std::string& log, const Deadline& deadline) {
  Status indexed = node.CheckIndexed(log);
  for (Backoff backoff; !indexed.ok() && backoff.Wait(deadline);) {
    const NodeView fresh = Ask(node.name);
    if (fresh.Log(log) == nullptr) continue;  // it may be restarting
    indexed = fresh.CheckIndexed(log);
    if (!indexed.ok()) continue;
    v1::StatusResponse& known = nodes_.at(static_cast<size_t>(&node - nodes_.data())).status;
    *known.mutable_alarms() = fresh.status.alarms();
    known.set_wall_us(fresh.status.wall_us());
    for (v1::LogStatus& one : *known.mutable_logs()) {
      if (one.log() == log) one = *fresh.Log(log);
    }
  }
  return indexed;
}

const NodeView* Cluster::Find(const std::string& name) const {
  for (const NodeView& view : nodes_) {
    if (IsSame(view.name, name)) return &view;
  }
  return nullptr;
}

std::string Cluster::NameOf(const std::string& typed) const {
  const NodeView* node = Find(typed);
  return node == nullptr ? typed : node->name;
}

const NodeView* Cluster::Primary(const std::string& log) const {
  const NodeView* best = BestReader(log);
  return best != nullptr && best->Log(log)->role() == v1::ROLE_PRIMARY ? best : nullptr;
}

const NodeView* Cluster::BestReader(const std::string& log) const {
  const auto rank = [&log](const NodeView& view) {
    const v1::LogStatus& status = *view.Log(log);
    const bool primary = status.role() == v1::ROLE_PRIMARY;
    return std::pair(primary, primary ? status.epoch() : ReadableIndex(status));
  };
  const NodeView* best = nullptr;
  for (const NodeView& view : nodes_) {
    if (view.Log(log) != nullptr && (best == nullptr || rank(view) > rank(*best))) best = &view;
  }
  return best;
}

std::vector<std::shared_ptr<NodeStubs>> Cluster::Holders(const std::string& log,
                                                         const std::shared_ptr<NodeStubs>& first) {
  std::vector<std::shared_ptr<NodeStubs>> holders = {first};
  for (const NodeView& view : nodes_) {
    if (view.Log(log) != nullptr && view.address != first->address)
      holders.push_back(Stubs(view.address));
  }
  return holders;
}

// It names itself as the primary, but has the role of a mirror until it has a promise.
void Cluster::TellRestartedPrimary(const std::string& log) {
  const NodeView* const best = BestReader(log);
  if (best == nullptr || best->Log(log)->primary() != best->name) return;
  auto request = RequestFor<v1::StatusRequest>(log);
  request.set_awaits_primary(true);
  Call(Stubs(best->address)->admin.get(), &v1::Admin::Stub::Status, request, kBriefRefresh, Msg())
      .status()
      .IgnoreError();  // the next round tells it again
}

Result<const NodeView*> Cluster::WaitForPrimary(const std::string& log, const Deadline& deadline) {
  Backoff backoff;
  while (true) {
    Status status = Refresh(kBriefRefresh);
    if (status.ok()) {
      if (const NodeView* primary = Primary(log)) return primary;
      if (channels_->sight() == Sight::kLocal) TellRestartedPrimary(log);
      status = Status(Code::kUnavailable, Msg("log {} has no reachable primary", {log}),
                      Msg("this shows what to do: kembarctl status"));
    }
    // A node of another version may be the primary. A failover would be the wrong advice.
    if (const Status versions = CheckVersions(); !versions.ok()) status = versions;
    if (!backoff.Wait(deadline)) return status;
  }
}

}  // namespace kembar::client
