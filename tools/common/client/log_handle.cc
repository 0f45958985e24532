// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/log_handle.h"

#include <absl/strings/str_split.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>

#include "node/connection/credentials.h"
#include "replicator/text/texts.h"

namespace kembar::client {

std::string HostName() {
  char host[256] = "";
  return gethostname(host, sizeof host - 1) == 0 ? host : "";
}

std::string Actor() {
  if (const Identity* self = OwnIdentity()) return self->ToString();
  const passwd* user = getpwuid(geteuid());
  const std::string name = user != nullptr ? user->pw_name : std::to_string(geteuid());
  return name + "@" + (HostName().empty() ? "unknown-host" : HostName());
}

// Shared by the copies of a handle, and filled lazily: Connect sets `cluster`, Open sets `log`, and
// Follower sets `follower`. A failed step leaves its member empty, so the next call tries again.
struct LogHandle::Connection {
  std::unique_ptr<Cluster> cluster;
  std::string log;
  bool warned_uncommitted = false, warned_one_site = false;
  std::unique_ptr<PrimaryFollower> follower;
  std::map<std::string, uint64_t> positions;  // source -> the last position that Append chose
};

LogHandle::LogHandle(Options options, Audience* audience)
    : options_(std::move(options)),
      audience_(audience),
      connection_(std::make_shared<Connection>()) {}

LogHandle LogHandle::At(std::string site) const {
  LogHandle copy = *this;
  copy.at_ = std::move(site);
  return copy;
}

LogHandle LogHandle::PastDamage(std::shared_ptr<DamageLosses> losses) const {
  LogHandle copy = *this;
  copy.losses_ = std::move(losses);
  return copy;
}

LogHandle LogHandle::WithNewConnection(Options options) const {
  return LogHandle(std::move(options), audience_).At(at_).PastDamage(losses_);
}

LogHandle LogHandle::NotAwaitingAbsentSites() const {
  Options changed = options_;
  changed.awaits_absent = false;
  return WithNewConnection(std::move(changed));
}

LogHandle LogHandle::AskingWholeHub() const {
  Options changed = options_;
  changed.whole_hub = true;
  return WithNewConnection(std::move(changed));
}

LogHandle LogHandle::WithSight(Sight sight) const {
  Options changed = options_;
  changed.sight = sight;
  return WithNewConnection(std::move(changed));
}

LogHandle LogHandle::OfLog(std::string log) const {
  return WithNewConnection({.nodes = options_.nodes,
                            .log = std::move(log),
                            .timeout = timeout(),
                            .awaits_absent = options_.awaits_absent,
                            .sight = options_.sight});
}

LogHandle LogHandle::OfNodes(std::string nodes) const {
  return WithNewConnection({std::move(nodes), options_.log, timeout()});
}

LogHandle LogHandle::OfOnlyNode(std::string address) const {
  return WithNewConnection({std::move(address), options_.log, timeout(), /*only_these=*/true});
}

Cluster* LogHandle::cluster() const { return connection_->cluster.get(); }

const std::string& LogHandle::log() const { return connection_->log; }

Result<Cluster*> LogHandle::Connect(const std::vector<std::string>& lost) const {
  if (connection_->cluster) return cluster();
  std::vector<std::string> addresses =
      absl::StrSplit(options_.nodes, absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty());
  if (addresses.empty()) {
    return WrongUsage(Msg("no site is given"),
                      Msg("to set up this server: sudo kembarctl init. To ask another one: {}",
                          {Msg("--node HOST:PORT, or once: export KEMBAR_NODE=HOST:PORT")}));
  }
  auto fresh = std::make_unique<Cluster>(
      std::move(addresses), std::make_shared<ChannelPool>(PatienceFor(timeout()), options_.sight));
  fresh->LimitToLog(options_.log);
  if (options_.only_these) fresh->DisableDiscovery();
  if (options_.awaits_absent) fresh->AwaitAbsentSites();
  if (options_.whole_hub) fresh->AskWholeHub();
  fresh->Require(at_);
  for (const std::string& site : lost) fresh->PresumeLost(site);
  RETURN_IF_ERROR(fresh->Refresh());
  connection_->cluster = std::move(fresh);
  return cluster();
}

Status LogHandle::Open() const {
  if (!connection_->log.empty()) return {};
  RETURN_IF_ERROR(Connect().status());
  ASSIGN_OR_RETURN(connection_->log, cluster()->ResolveLog(options_.log));
  return {};
}

Result<const NodeView*> LogHandle::Site(const std::string& name) const {
  RETURN_IF_ERROR(Open());
  const NodeView* node = cluster()->Find(name);
  if (node == nullptr) {
    return Status(Code::kNotFound, Msg("no site is called {}", {name}),
                  Msg("see kembarctl status"));
  }
  if (!node->reachable) return node->error.Prepend(Msg::Plain(node->name));
  return node;
}

Result<const NodeView*> LogHandle::BestNode() const {
  RETURN_IF_ERROR(Open());
  const NodeView* node = cluster()->BestReader(connection_->log);
  if (node == nullptr)
    return Status(Code::kUnavailable, Msg("no reachable site holds log {}", {connection_->log}));
  RETURN_IF_ERROR(AwaitIndex(*node));
  return node;
}

Status LogHandle::AwaitIndex(const NodeView& node) const {
  const Status indexed = node.CheckIndexed(log());
  if (indexed.ok()) return {};
  audience_->Note(Msg("note: {}. This command waits for that", {indexed.what()}));
  return cluster()->AwaitIndex(node, log(), deadline());
}

Result<std::shared_ptr<NodeStubs>> LogHandle::Reader() const {
  ASSIGN_OR_RETURN(const NodeView* node, at_.empty() ? BestNode() : Site(at_));
  RETURN_IF_ERROR(AwaitIndex(*node));
  std::shared_ptr<NodeStubs> stubs = cluster()->Stubs(node->address);
  // The cluster keeps the stubs, so what is attached here also holds for the handle's other copies.
  const v1::LogStatus* const status = node->Log(connection_->log);
  if (status == nullptr) return stubs;
  const auto holds = [this](const NodeView& view) { return view.Log(connection_->log) != nullptr; };
  const bool alone = std::ranges::count_if(cluster()->nodes(), holds) == 1;
  if (losses_ && !stubs->losses && (alone || status->damage().records() > 0))
    stubs->losses = losses_;
  // Without a primary, nobody commits the records that a mirror holds beyond its commit index.
  const bool more = cluster()->Primary(connection_->log) == nullptr &&
                    status->durable_index() > ReadableIndex(*status);
  if (more && !std::exchange(connection_->warned_uncommitted, true)) {
    audience_->Note(
        Msg("note: {} holds {} more {record|records}, which can be read only after a failover",
            {node->name, CountMsg(status->durable_index() - ReadableIndex(*status))}));
  }
  return stubs;
}

void LogHandle::OmitUncommittedNote() const { connection_->warned_uncommitted = true; }

Result<PrimaryFollower*> LogHandle::Follower() const {
  RETURN_IF_ERROR(Open());
  if (!connection_->follower)
    connection_->follower = std::make_unique<PrimaryFollower>(cluster(), connection_->log);
  return connection_->follower.get();
}

Result<std::shared_ptr<NodeStubs>> LogHandle::Primary() const {
  ASSIGN_OR_RETURN(PrimaryFollower * follower, Follower());
  return follower->Get(deadline());
}

Result<v1::AppendResponse> LogHandle::Append(v1::Draft draft, const std::string& source,
                                             uint64_t position) const {
  ASSIGN_OR_RETURN(PrimaryFollower * follower, Follower());
  if (position == 0) {
    auto appended = AppendNext(follower, source, {std::move(draft)},
                               &connection_->positions[source], timeout());
    if (appended.ok() && appended->uncommitted() &&
        !std::exchange(connection_->warned_one_site, true))
      audience_->Note(
          Msg("This holds at this site only, until the link to the other site returns."));
    return appended;
  }
  auto request = RequestFor<v1::AppendRequest>(follower->log());
  request.set_source(source);
  request.set_position(position);
  *request.add_drafts() = std::move(draft);
  return AppendOnce(follower, request, timeout());
}

Result<v1::AppendResponse> LogHandle::Put(const std::string& package, const std::string& item,
                                          std::string payload) const {
  return Append(MakeDraft(v1::RECORD_KIND_PUT, package, item, std::move(payload)));
}

Result<std::unique_ptr<Appender>> LogHandle::StartAppender(const std::string& source,
                                                           Appender::AckFn on_ack) const {
  const AppenderOptions rules{.log = connection_->log, .source = source, .timeout = timeout()};
  auto appender = std::make_unique<Appender>(cluster(), rules, std::move(on_ack));
  RETURN_IF_ERROR(appender->Start());
  return appender;
}

}  // namespace kembar::client
