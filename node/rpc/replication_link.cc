// SPDX-License-Identifier: Apache-2.0
// replication_link.cc — see replication_link.h. Here: dialling, hellos, and the choice of links.
#include "node/rpc/replication_link.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <utility>

#include "node/rpc/link_stream.h"
#include "node/service/clock.h"
#include "node/service/refusals.h"
#include "node/service/workers.h"
#include "proto/wire/connection.h"
#include "proto/wire/credentials.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

using std::chrono::milliseconds;

// The pause before a peer is dialled again doubles with each failure.
constexpr int64_t kBackoffMinMs = 100;
constexpr int64_t kBackoffMaxMs = 2'000;
// After a link that lived this long, the next dial waits no longer than the first one.
constexpr auto kSettled = std::chrono::seconds(2);
constexpr size_t kWorkers = 2;
// A directory that claims to be made later than this from now was made with a wrong clock.
constexpr int64_t kClockErrorUs = int64_t{86'400} * 1'000'000;

// Only the server's loop uses the members.
struct Links final : LinkManager, LinkOwner, v1::Replication::AsyncService {
  struct Peer {
    PeerConfig config;
    bool listed = false;  // in the configuration; what is known of others is kept
    std::shared_ptr<grpc::Channel> channel;
    std::shared_ptr<LinkStream> link;
    std::string run;  // of the peer's program, from the hello of the link
    std::shared_ptr<LinkStream> dialling;
    uint64_t dial_timer = 0;
    int64_t backoff_ms = 0;
    PeerIdentity identity;  // uuid empty: not known
    std::string address;    // where clients reach it, as its last hello said
    std::string refused;    // because of its identity, or of ours
    std::string told;       // what was logged last, so that each problem is logged once

    // Whose authority must vouch for it; empty: none has yet.
    const std::string& home() const {
      return config.institution.empty() ? identity.institution : config.institution;
    }
  };

  Links(RpcServer* server_in, LinkOptions options_in, Engine* engine_in)
      : rate(options_in.limits),
        context{std::move(options_in), this, &rate, &workers},
        server(server_in),
        loop(server->loop()),
        engine(engine_in),
        random(static_cast<uint32_t>(std::hash<std::string>()(context.options.node_uuid))) {
    for (const auto& [name, identity] : context.options.known) peers[name].identity = identity;
    for (const PeerConfig& config : context.options.peers) List(config);
    ServeLinks(server, &context, this);
  }

  // ---- From any thread -------------------------------------------------------------------------

  void Start() override {
    loop->RunAndWait([this] {
      started = true;
      for (auto& [name, peer] : peers) ScheduleFirstDial(name, &peer);
    });
  }

  void Configure(const std::vector<PeerConfig>& now, std::vector<LinkLimit> limits) override {
    rate.SetLimits(std::move(limits));
    loop->RunAndWait([&] {
      for (auto& [name, peer] : peers) {
        if (!peer.listed || std::count(now.begin(), now.end(), peer.config) != 0) continue;
        peer.listed = false;
        peer.refused.clear();
        for (const auto& stream : {peer.link, peer.dialling}) {
          if (stream)
            stream->Close({grpc::StatusCode::UNAVAILABLE, "the configuration has changed"});
        }
      }
      for (const PeerConfig& config : now) {
        Peer& peer = peers[config.name];
        if (peer.listed) continue;
        List(config);
        ScheduleFirstDial(config.name, &peer);
      }
    });
  }

  void Stop() override {
    loop->RunAndWait([this] {
      stopping = true;
      for (const auto& stream : live) {
        stream->Close(
            {grpc::StatusCode::UNAVAILABLE, "node " + context.options.node + " is stopping"});
      }
    });
  }

  void Send(const std::string& to, const std::string& log, LinkPayload payload) override {
    if (!loop->IsCurrent()) {
      return loop->Run(
          [=, this, what = std::move(payload)]() mutable { Send(to, log, std::move(what)); });
    }
    const auto it = peers.find(to);
    if (it != peers.end() && it->second.link) it->second.link->Send(log, std::move(payload));
  }

  std::map<std::string, std::string> Linked() const override {
    std::map<std::string, std::string> addresses;
    ForEachPeer([&](const std::string& name, const Peer& peer) {
      if (peer.link) addresses[name] = peer.address;
    });
    return addresses;
  }

  std::set<std::string> PeersOf(const std::string& institution) const override {
    std::set<std::string> names;
    ForEachPeer([&](const std::string& name, const Peer& peer) {
      if (peer.home() == institution) names.insert(name);
    });
    return names;
  }

  std::map<std::string, int64_t> ClocksApart() const override {
    std::map<std::string, int64_t> apart;
    ForEachPeer([&](const std::string& name, const Peer& peer) {
      if (peer.link) apart[name] = peer.link->ClocksApartMs();
    });
    return apart;
  }

  std::map<std::string, std::string> Refused() const override {
    std::map<std::string, std::string> refused;
    ForEachPeer([&](const std::string& name, const Peer& peer) {
      if (!peer.refused.empty()) refused[name] = peer.refused;
    });
    return refused;
  }

  void ForEachPeer(const std::function<void(const std::string&, const Peer&)>& each) const {
    loop->RunAndWait([&] {
      for (const auto& [name, peer] : peers) each(name, peer);
    });
  }

  grpc::Service* service() override { return this; }

  // ---- From streams ----------------------------------------------------------------------------

  void OnAccepted(const std::shared_ptr<LinkStream>& stream) override {
    live.insert(stream);
    if (started && !stopping) return;
    stream->Close(
        {grpc::StatusCode::UNAVAILABLE, "node " + context.options.node + " takes no links now"});
  }

  grpc::Status OnHello(const std::shared_ptr<LinkStream>& stream,
                       const v1::LinkHello& hello) override {
    std::shared_ptr<LinkStream> replaced;
    grpc::Status status = CheckHello(*stream, hello);
    if (status.ok()) status = Choose(*stream, hello, &replaced);
    if (status.ok()) status = Know(*stream, hello);
    if (!status.ok()) {
      NoteRefusal(stream->dialled() ? stream->peer() : hello.node(), status);
      const Result<Identity> who = stream->Certified();
      if (IsProblem(status)) {
        ReportRefusal(Refused::kLink, who.ok() ? who->ToString() : hello.node(),
                      status.error_message());
      }
      return status;
    }
    Peer& peer = peers[hello.node()];
    peer.address = hello.address();
    peer.refused.clear();
    peer.told.clear();
    if (peer.dialling == stream) peer.dialling.reset();
    if (replaced) Down(hello.node());
    peer.link = stream;
    peer.run = hello.run();
    stream->Admit(hello.node());
    Up(hello.node());
    spdlog::info("link_up peer={} dialled_by={} identity={} version={}", hello.node(),
                 stream->dialled() ? context.options.node : hello.node(), hello.node_uuid(),
                 hello.program_version());
    if (replaced) {
      replaced->Close(grpc::Status(grpc::StatusCode::ALREADY_EXISTS, "replaced by another stream"));
    }
    return grpc::Status::OK;
  }

  // Saves the peer's identity durably before anything is sent on the link. The loop waits for the
  // disk here, but only when a peer is new or has a new directory.
  grpc::Status Know(const LinkStream& stream, const v1::LinkHello& hello) {
    const PeerIdentity before = peers.at(hello.node()).identity;
    const Result<Identity> peer = stream.Certified();
    PeerIdentity now{hello.node_uuid(), hello.born_us(),
                     peer.ok() ? peer->institution : before.institution};
    if (now == before) return grpc::Status::OK;
    if (context.options.remember) {
      const Status kept = context.options.remember(hello.node(), now);
      if (!kept.ok()) return {grpc::StatusCode::UNAVAILABLE, kept.ToString()};
    }
    if (now.uuid != before.uuid && !before.uuid.empty()) {
      spdlog::warn("link_identity_changed peer={} was={} now={} made={}", hello.node(), before.uuid,
                   now.uuid, FormatTime(now.born_us));
    }
    peers.at(hello.node()).identity = now;
    return grpc::Status::OK;
  }

  void OnMessage(const LinkStream& stream, const std::string& log, LinkPayload payload) override {
    // A Holding is about the sender alone. It counts only once the sender is a member, and it is
    // not repeated then.
    const bool stranger =
        !std::holds_alternative<Holding>(payload) && engine->IsStranger(stream.peer(), log);
    if (stranger) ReportRefusal(Refused::kMessage, stream.peer(), "it is no node of log " + log);
    // The replica tells a stranger why it does not listen.
    if (auto* message = std::get_if<Message>(&payload)) {
      return engine->PeerMessage(stream.peer(), log, std::move(*message));
    }
    const LinkBlobs& blobs = context.options.blobs;
    if (blobs.receive && !stranger) blobs.receive(stream.peer(), log, std::move(payload));
  }

  void OnEnd(const std::shared_ptr<LinkStream>& stream, const grpc::Status& why) override {
    auto it = peers.find(stream->peer());
    if (it != peers.end()) {
      Peer& peer = it->second;
      if (peer.dialling == stream) peer.dialling.reset();
      // Only a new connection shows certificates that were renewed.
      if (why.error_code() == grpc::StatusCode::PERMISSION_DENIED ||
          why.error_code() == grpc::StatusCode::UNAUTHENTICATED) {
        peer.channel.reset();
      }
      if (peer.link == stream) {
        peer.link.reset();
        Down(it->first);
        if (LinkStream::Clock::now() - stream->started() >= kSettled) {
          peer.backoff_ms = kBackoffMinMs;
        }
        if (!stopping) {
          spdlog::warn("link_down peer={} why=\"{}\"", it->first, why.error_message());
        }
      } else if (stream->dialled() && !stream->was_link() && !peer.link) {
        NoteRefusal(it->first, why);
        if (IsProblem(why) &&
            std::exchange(peer.told, why.error_message()) != why.error_message()) {
          spdlog::warn("link_failed peer=\"{}\" why=\"{}\"", it->first, peer.told);
        }
      }
      if (!peer.link && !peer.dialling) ScheduleDial(&peer, NextBackoff(&peer));
    }
    live.erase(stream);
  }

  // ---- Peers -----------------------------------------------------------------------------------

  void List(const PeerConfig& config) {
    Peer& peer = peers[config.name];
    peer.config = config;
    peer.listed = true;
    peer.channel.reset();
    peer.backoff_ms = kBackoffMinMs;
  }
  bool IsListed(const std::string& name) const {
    const auto it = peers.find(name);
    return it != peers.end() && it->second.listed;
  }
  void Up(const std::string& name) {
    engine->PeerConnected(name);
    if (context.options.blobs.up) context.options.blobs.up(name);
  }
  void Down(const std::string& name) {
    engine->PeerDisconnected(name);
    if (context.options.blobs.down) context.options.blobs.down(name);
  }

  grpc::Status CheckHello(const LinkStream& stream, const v1::LinkHello& hello) const {
    const std::string& self = context.options.node;
    if (OwnIdentity() != nullptr) {
      const Result<Identity> peer = stream.Certified();
      if (!peer.ok() || peer->kind != Identity::Kind::kNode || peer->name != hello.node()) {
        return {grpc::StatusCode::PERMISSION_DENIED,
                "node " + self + " is greeted as node " + hello.node() +
                    ", but the certificate is of " + (peer.ok() ? peer->ToString() : "nobody")};
      }
    }
    if (stream.dialled() && hello.node() != stream.peer()) {
      return {grpc::StatusCode::FAILED_PRECONDITION,
              "at " + peers.at(stream.peer()).config.address + " is node " + hello.node() +
                  ", not " + stream.peer() + ": the configuration of node " + self + " is wrong"};
    }
    // The refusals below raise an alarm about this peer, so only he himself may come so far.
    if (hello.node() != self) {
      if (grpc::Status may = CheckRights(stream, hello.node()); !may.ok()) return may;
    }
    if (hello.node() == self || hello.node_uuid() == context.options.node_uuid) {
      return {grpc::StatusCode::FAILED_PRECONDITION,
              "node " + hello.node() + " has the " +
                  (hello.node() == self ? "name" : "identity " + hello.node_uuid()) + " of node " +
                  self + ": a copied data directory or configuration"};
    }
    if (hello.node_uuid().empty()) {
      return {grpc::StatusCode::INVALID_ARGUMENT, "node " + hello.node() + " names no identity"};
    }
    for (const auto& [name, peer] : peers) {
      if (name != hello.node() && peer.identity.uuid == hello.node_uuid()) {
        return {grpc::StatusCode::FAILED_PRECONDITION,
                "node " + hello.node() + " has the identity " + peer.identity.uuid + " of node " +
                    name + ": a copied data directory"};
      }
    }
    return CheckAge(hello);
  }

  // Each authority that is trusted here could make a certificate for a node of this name.
  grpc::Status CheckRights(const LinkStream& stream, const std::string& name) const {
    if (!IsListed(name)) {
      return {grpc::StatusCode::PERMISSION_DENIED,
              "node " + name + " is not among the peers of node " + context.options.node};
    }
    const std::string& home = peers.at(name).home();
    const Result<Identity> shown = stream.Certified();
    if (shown.ok() && context.options.may_speak && !context.options.may_speak(*shown, "")) {
      return {grpc::StatusCode::PERMISSION_DENIED,
              shown->ToString() + " may not replicate at node " + context.options.node};
    }
    if (!shown.ok() || home.empty() || shown->institution == home) return grpc::Status::OK;
    return {grpc::StatusCode::PERMISSION_DENIED,
            "node " + name + " belongs to " + home + ", but the certificate is of " +
                shown->ToString() + " (if it has moved: set peer.institution)"};
  }

  grpc::Status CheckAge(const v1::LinkHello& hello) const {
    const PeerIdentity& known = peers.at(hello.node()).identity;
    if (known.uuid == hello.node_uuid()) return grpc::Status::OK;
    const int64_t latest_us = WallUs() + kClockErrorUs;
    if (hello.born_us() > latest_us) {
      return {grpc::StatusCode::FAILED_PRECONDITION,
              "the directory of " + hello.node() + " says that it was made on " +
                  FormatTime(hello.born_us()) + " (set the clock of " + hello.node() +
                  " and start it once with --rebuild)"};
    }
    if (known.uuid.empty() || known.born_us > latest_us || hello.born_us() > known.born_us) {
      return grpc::Status::OK;
    }
    return {grpc::StatusCode::FAILED_PRECONDITION,
            "an older directory of " + hello.node() + " has come back: identity " +
                hello.node_uuid() + ", made " + FormatTime(hello.born_us()) + "; " + known.uuid +
                ", made " + FormatTime(known.born_us) + ", has taken its place (if the clock of " +
                hello.node() + " was wrong when it was made, set it and start " + hello.node() +
                " once with --rebuild)"};
  }

  void NoteRefusal(const std::string& name, const grpc::Status& why) {
    auto it = peers.find(name);
    if (it == peers.end() || why.error_code() != grpc::StatusCode::FAILED_PRECONDITION) return;
    it->second.refused = why.error_message();
  }

  // Which of two streams with the same peer stays? See replication_link.h.
  grpc::Status Choose(const LinkStream& stream, const v1::LinkHello& hello,
                      std::shared_ptr<LinkStream>* replaced) const {
    const std::string& name = hello.node();
    const Peer& peer = peers.at(name);
    if (!peer.link) return grpc::Status::OK;
    const bool dialled_by_smaller = stream.dialled() == (context.options.node < name);
    const bool same_dialler = peer.link->dialled() == stream.dialled();
    const bool old_is_alive = peer.link->Silence().count() < 2 * context.options.ping_ms;
    if (peer.run != hello.run() && old_is_alive) {
      return {grpc::StatusCode::FAILED_PRECONDITION,
              "two programs run as node " + name + " at the same time, with the identity " +
                  hello.node_uuid() + ": a copied data directory or server"};
    }
    if (!same_dialler && !dialled_by_smaller && old_is_alive) {
      return {grpc::StatusCode::ALREADY_EXISTS,
              "nodes " + context.options.node + " and " + name + " are linked already"};
    }
    *replaced = peer.link;
    return grpc::Status::OK;
  }

  // The node whose stream would stay dials first. Then the other one usually need not dial.
  void ScheduleFirstDial(const std::string& name, Peer* peer) {
    const bool first = context.options.node < name;
    if (started) ScheduleDial(peer, milliseconds(first ? 0 : 2 * kBackoffMinMs));
  }

  void ScheduleDial(Peer* peer, milliseconds delay) {
    if (stopping || !peer->listed || peer->config.address.empty() || peer->dial_timer != 0) return;
    peer->dial_timer = loop->After(delay, [this, name = peer->config.name] { Dial(name); });
  }

  milliseconds NextBackoff(Peer* peer) {
    const int64_t base = peer->backoff_ms;
    peer->backoff_ms = std::min(base * 2, kBackoffMaxMs);
    return milliseconds(std::uniform_int_distribution<int64_t>(base / 2, base)(random));
  }

  bool IsProblem(const grpc::Status& why) const {
    return !stopping && why.error_code() != grpc::StatusCode::ALREADY_EXISTS;
  }

  void Dial(const std::string& name) {
    Peer& peer = peers.at(name);
    peer.dial_timer = 0;
    if (stopping || !peer.listed || peer.link || peer.dialling) return;
    if (!peer.channel) peer.channel = Connect(peer.config.address, /*is_link=*/true);
    peer.dialling = DialLink(server, &context, name, peer.channel);
    live.insert(peer.dialling);
  }

  Workers workers{"kembar-link", kWorkers};
  RateLimit rate;
  const LinkContext context;
  RpcServer* const server;
  EventLoop* const loop;
  Engine* const engine;

  std::map<std::string, Peer> peers;  // none is removed
  std::set<std::shared_ptr<LinkStream>> live;
  std::minstd_rand random;
  bool started = false;
  bool stopping = false;
};

}  // namespace

std::unique_ptr<LinkManager> NewLinkManager(RpcServer* server, LinkOptions options,
                                            Engine* engine) {
  return std::make_unique<Links>(server, std::move(options), engine);
}

}  // namespace kembar
