// SPDX-License-Identifier: Apache-2.0
// cluster.cc — see cluster.h.
#include "tools/client/cluster.h"

#include <grpcpp/grpcpp.h>
#include <strings.h>

#include <algorithm>
#include <set>
#include <thread>

#include "proto/wire/credentials.h"
#include "proto/wire/rpc_status.h"
#include "replicator/base/config_text.h"

namespace kembar::client {
namespace {

constexpr int kDiscoveryRoundsMax = 4;
constexpr Millis kStatusTimeout(2'000);

struct Mention {
  std::string name;
  std::string address;
};

std::set<std::string> LogsOf(const std::vector<NodeView>& views) {
  std::set<std::string> logs;
  for (const NodeView& view : views) {
    for (const v1::LogStatus& log : view.status.logs()) logs.insert(log.log());
  }
  return logs;
}

// What the views say of the nodes of the log `only`; empty: of all logs. An empty name or address
// means that it is not known.
std::vector<Mention> MentionsOf(const std::vector<NodeView>& views, const std::string& only = "") {
  std::vector<Mention> mentions;
  const auto add = [&mentions](const auto& nodes) {
    for (const auto& node : nodes) mentions.push_back({node.name(), node.address()});
  };
  for (const NodeView& view : views) {
    for (const v1::LogStatus& log : view.status.logs()) {
      if (!only.empty() && !IsSame(log.log(), only)) continue;
      add(log.control().config().members());
      add(log.control().config().left_out());
      add(log.peers());
      mentions.push_back({log.primary(), log.primary_address()});
    }
  }
  return mentions;
}

bool IsMentioned(const NodeView& view, const std::vector<Mention>& mentions) {
  return std::any_of(mentions.begin(), mentions.end(), [&view](const Mention& mention) {
    const bool named = !view.name.empty() && mention.name == view.name;
    return named || (!view.address.empty() && mention.address == view.address);
  });
}

// Asks a node for the status of a log, or of all logs if `log` is empty. Checks that the node has
// the name which its certificate gives it. Without certificates, every name is believed. Returns
// false if a certificate of this connection, ours or the node's, is not valid any more.
bool AskStatus(NodeStubs* stubs, const std::string& log, NodeView* view) {
  grpc::ClientContext context;
  Deadline::After(kStatusTimeout).ApplyTo(&context);
  v1::StatusRequest request;
  request.set_log(log);
  const grpc::Status status = stubs->admin->Status(&context, request, &view->status);
  view->error = FromGrpc(status, context);
  if (!status.ok()) return status.error_code() != grpc::StatusCode::UNAUTHENTICATED;
  if (OwnIdentity() == nullptr) return true;
  const Result<Identity> node = CertifiedPeer(*context.auth_context());
  view->error = node.status();
  if (!node.ok()) return false;
  view->institution = node->institution;
  if (node->kind != Identity::Kind::kNode || node->name != view->status.node()) {
    view->error = {Code::kDenied, "it says that it is node " + view->status.node() +
                                      ", but its certificate is of " + node->ToString()};
  }
  return true;
}

}  // namespace

bool IsSame(const std::string& a, const std::string& b) {
  return strcasecmp(a.c_str(), b.c_str()) == 0;
}

const v1::LogStatus* NodeView::Log(const std::string& log) const {
  const auto found = std::ranges::find(status.logs(), log, &v1::LogStatus::log);
  return reachable && found != status.logs().end() ? &*found : nullptr;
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

std::vector<NodeView> Merge(std::vector<NodeView> views) {
  const std::vector<Mention> mentions = MentionsOf(views);
  for (NodeView& view : views) {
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
  std::stable_sort(merged.begin(), merged.end(),
                   [](const NodeView& a, const NodeView& b) { return a.name < b.name; });
  return merged;
}

std::vector<NodeView> OfLog(const std::vector<NodeView>& views, const std::string& log) {
  const std::vector<Mention> of_log = MentionsOf(views, log);
  const std::vector<Mention> of_all = MentionsOf(views);
  std::vector<NodeView> nodes;
  for (const NodeView& view : views) {
    const bool unknown = !view.reachable && !IsMentioned(view, of_all);
    if (view.Log(log) != nullptr || IsMentioned(view, of_log) || unknown) nodes.push_back(view);
  }
  return nodes;
}

void Cluster::AskAll(std::vector<NodeView>* views) const {
  const auto ask = [this](NodeView* view) {
    const auto ask_about = [&](const std::string& log) {
      // Only a new connection shows certificates that were renewed.
      for (int i = 0; i < 2 && !AskStatus(channels_->Get(view->address).get(), log, view); ++i) {
        channels_->Forget(view->address);
      }
    };
    const std::string log = only_.value_or("");
    ask_about(log);
    // The node may spell the name in another way. If it lacks the log, it still says who it is.
    const Code code = view->error.code();
    if (!log.empty() && (code == Code::kNotFound || code == Code::kDenied)) {
      ask_about("");
    }
    view->reachable = view->error.ok();
    if (!view->reachable) view->status.Clear();
    if (view->reachable) view->name = view->status.node();
  };
  std::vector<std::thread> threads;
  for (size_t i = 1; i < views->size(); ++i) threads.emplace_back(ask, &(*views)[i]);
  if (!views->empty()) ask(&views->front());
  for (std::thread& thread : threads) thread.join();
}

Status Cluster::Refresh() {
  std::vector<NodeView> all;
  std::vector<NodeView> round;
  // Ask the nodes that were known before, too: perhaps no seed answers any more.
  std::set<std::string> addresses;
  for (const std::string& seed : seeds_) {
    if (addresses.insert(seed).second) round.push_back({.address = seed});
  }
  for (const NodeView& view : nodes_) {
    if (addresses.insert(view.address).second) {
      round.push_back({.name = view.name, .address = view.address});
    }
  }
  for (int i = 0; i < kDiscoveryRoundsMax && !round.empty(); ++i) {
    AskAll(&round);
    std::move(round.begin(), round.end(), std::back_inserter(all));
    round = Unasked(all, only_);
  }
  nodes_ = Merge(std::move(all));
  // A silent address that this log does not know may belong to another log. Only the status of all
  // logs tells that. Where a node cannot give it, its first answer stays.
  const auto has_no_name = [](const NodeView& view) { return view.name.empty(); };
  if (!only_.value_or("").empty() && std::ranges::any_of(nodes_, has_no_name)) {
    std::vector<NodeView> again;
    std::ranges::copy_if(nodes_, std::back_inserter(again), &NodeView::reachable);
    Cluster({}, channels_).AskAll(&again);
    again.insert(again.end(), nodes_.begin(), nodes_.end());
    nodes_ = Merge(std::move(again));
  }
  std::string tried;
  for (const NodeView& view : nodes_) {
    if (view.reachable) return Status::Ok();
    const std::string& why = view.error.message();
    tried += (tried.empty() ? "" : "; ") + view.address + ": " + why;
  }
  if (nodes_.size() == 1) return nodes_.front().error.Prepend(nodes_.front().address);
  return Status(Code::kUnavailable, "no site answers: " + tried, nodes_.front().error.hint());
}

NodeView Cluster::Ask(const std::string& name) const {
  const NodeView* known = Find(name);
  if (known == nullptr) return {.name = name, .error = Status(Code::kNotFound, "not known")};
  std::vector<NodeView> views{{.name = name, .address = known->address}};
  AskAll(&views);
  return std::move(views.front());
}

std::set<std::string> Cluster::Logs() const { return LogsOf(nodes_); }

Result<std::string> Cluster::ResolveLog(const std::string& wanted) const {
  const std::set<std::string> logs = Logs();
  for (const std::string& log : logs) {
    if (IsSame(log, wanted)) return log;
  }
  if (logs.empty()) {
    return Status(Code::kNotFound, "there is no log yet", "create one with kembarctl log create");
  }
  if (!wanted.empty()) {
    return Status(Code::kNotFound, "there is no log " + wanted,
                  DidYouMean(wanted, {logs.begin(), logs.end()}));
  }
  if (logs.size() == 1) return *logs.begin();
  return Status(Code::kInvalid, "there are " + std::to_string(logs.size()) + " logs; which one?",
                "--log " + *logs.begin() + ", or once: export KEMBAR_LOG=" + *logs.begin());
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

bool Cluster::IsNode(const std::string& address) const {
  return std::any_of(nodes_.begin(), nodes_.end(), [&address](const NodeView& view) {
    return view.reachable && view.address == address;
  });
}

const NodeView* Cluster::Primary(const std::string& log) const {
  const NodeView* best = nullptr;
  for (const NodeView& view : nodes_) {
    const v1::LogStatus* status = view.Log(log);
    if (status == nullptr || status->role() != v1::ROLE_PRIMARY) continue;
    if (best == nullptr || status->epoch() > best->Log(log)->epoch()) best = &view;
  }
  return best;
}

const NodeView* Cluster::BestReader(const std::string& log) const {
  if (const NodeView* primary = Primary(log)) return primary;
  const NodeView* best = nullptr;
  for (const NodeView& view : nodes_) {
    const v1::LogStatus* holds = view.Log(log);
    if (holds == nullptr) continue;
    if (best == nullptr || holds->commit_index() > best->Log(log)->commit_index()) best = &view;
  }
  return best;
}

Result<const NodeView*> Cluster::WaitForPrimary(const std::string& log, const Deadline& deadline) {
  Backoff backoff;
  while (true) {
    Status status = Refresh();
    if (status.ok()) {
      if (const NodeView* primary = Primary(log)) return primary;
      status = Status(Code::kUnavailable, "log " + log + " has no reachable primary",
                      "see kembarctl status; if its site is lost: kembarctl failover");
    }
    if (!backoff.Wait(deadline)) return status;
  }
}

}  // namespace kembar::client
