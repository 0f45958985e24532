// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/links.h"

#include <algorithm>
#include <utility>

#include "node/connection/connection.h"
#include "node/connection/credentials.h"
#include "node/connection/probe.h"
#include "node/rpc/link_codec.h"
#include "node/rpc/link_stream.h"
#include "node/service/clock.h"
#include "node/service/data_mount.h"
#include "node/service/log.h"
#include "node/service/refusals.h"
#include "proto/wire/release.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

// The pause before a peer is dialled again doubles with each failure.
constexpr int64_t kBackoffMinMs = 100;
constexpr int64_t kBackoffMaxMs = 2'000;
// After a link that lived this long, the next dial waits no longer than the first one.
constexpr int64_t kSettledMs = 2'000;
constexpr std::chrono::seconds kDialProbeWait{8};
constexpr int64_t kDialProbeEveryMs = 20'000;
// The texts of a hello are stored, logged and shown, so their size is limited.
constexpr size_t kHelloBytesMax = 4'096;
constexpr size_t kUuidBytesMax = 64;
// The limit for the parts of messages that have arrived, on all links together.
constexpr size_t kAllPartsBytesMax = size_t{128} << 20;
// After a cut, both nodes keep the records that were under way for this time.
constexpr std::chrono::minutes kEndpointKept{30};

}  // namespace

Links::Links(RpcServer* server, LinkOptions options, Engine* engine)
    : options_(std::move(options)), server_(server), engine_(engine) {
  for (const auto& [name, identity] : options_.known) {
    peers_[name].identity = identity;
    engine_->NoteProtocol({name, identity.protocol});
  }
  server->builder()->RegisterService(this);
  server->Serve<LinkStream>(this);
}

void Links::Configure(const std::vector<PeerConfig>& peers, std::vector<LinkLimit> limits) {
  rate_.SetLimits(std::move(limits));
  server_->loop()->RunAndWait([&] {
    for (auto& [name, peer] : peers_) {
      if (!peer.listed || std::ranges::count(peers, peer.config) != 0) continue;
      peer.listed = false;
      peer.refused.clear();
      peer.unreached = {};
      for (const Stream& stream : {peer.link, peer.dialling}) {
        if (stream) stream->Close({Code::kUnavailable, Msg("the configuration has changed")});
      }
    }
    for (const PeerConfig& config : peers) {
      Peer& peer = peers_[config.name];
      if (std::exchange(peer.listed, true)) continue;
      peer.config = config;
      peer.channel.reset();
      peer.needs_all_cas = false;
      peer.backoff_ms = kBackoffMinMs;
      // The node whose stream would stay dials first. Then the other one usually need not dial.
      ScheduleDial(&peer, options_.node < config.name ? 0 : 2 * kBackoffMinMs);
    }
  });
}

void Links::Stop() {
  server_->loop()->RunAndWait([this] {
    stopping_ = true;
    for (const Stream& stream : streams_) {
      stream->Close({Code::kUnavailable, Msg("node {} is stopping", {options_.node})});
    }
  });
  stop_probes_.request_stop();
  probes_.Stop();
}

void Links::Send(const std::string& to, const std::string& log, LinkPayload payload) {
  if (!server_->loop()->IsCurrent()) {
    return server_->loop()->Run(
        [=, this, what = std::move(payload)]() mutable { Send(to, log, std::move(what)); });
  }
  const auto it = peers_.find(to);
  if (it != peers_.end() && it->second.link) it->second.link->Send(log, std::move(payload));
}

PeerView Links::Peer::View() const {
  return {.institution = institution(),
          .refused = refused,
          .linked = link != nullptr,
          .address = link ? link->hello().address() : "",
          .clocks_apart_ms = link ? link->ClocksApartMs() : 0,
          .release = release,
          .dialled_at = listed ? config.address : "",
          .refused_cause = refused_cause,
          .unreached = unreached};
}

PeerViews Links::Peers() const {
  PeerViews views;
  server_->loop()->RunAndWait([&] {
    for (const auto& [name, peer] : peers_) views[name] = peer.View();
  });
  return views;
}

PeerView Links::ViewOf(const std::string& name) const {
  PeerView view;
  server_->loop()->RunAndWait([&] {
    if (peers_.contains(name)) view = peers_.at(name).View();
  });
  return view;
}

// ---- From streams ------------------------------------------------------------------------------

void Links::OnAccepted(const Stream& stream) {
  streams_.insert(stream);
  if (stopping_) stream->Close({Code::kUnavailable, Msg("node {} is stopping", {options_.node})});
}

Status Links::OnHello(const Stream& stream, const v1::LinkHello& hello) {
  Status status = Admit(stream, hello);
  if (!status.ok() && NoteFailure(stream->dialled() ? stream->peer() : hello.node(), status)) {
    // This lasts until somebody upgrades a node, and the alarm lasts as long. One line is enough.
    const bool logged =
        status.cause() == Cause::kVersionsDiffer && peers_.contains(hello.node()) &&
        std::exchange(peers_.at(hello.node()).logged, status.message()) == status.message();
    if (logged) return status;
    const Result<Identity> who = stream->Certified();
    ReportRefusal(RefusalKind::kLink, who.ok() ? who->ToString() : hello.node(), status.message());
  }
  return status;
}

void Links::OnMessage(const std::string& from, const std::string& log, LinkPayload payload,
                      int64_t late_ms) {
  // A Holding is about the sender alone. It is accepted from a stranger too, because the sender
  // does not repeat it after it has become a member. Revocations concern no log.
  const bool about_sender = std::holds_alternative<Holding>(payload) ||
                            std::holds_alternative<RevocationList>(payload) ||
                            std::holds_alternative<RevocationAnswer>(payload);
  const bool stranger = !about_sender && engine_->IsStranger(from, log);
  if (stranger) ReportRefusal(RefusalKind::kMessage, from, "it is not a node of log " + log);
  // The replica tells a stranger why it does not listen.
  if (auto* message = std::get_if<Message>(&payload)) {
    return engine_->PeerMessage(from, log, std::move(*message), late_ms);
  }
  if (!stranger) options_.on_documents(from, log, std::move(payload));
}

void Links::OnEnd(const Stream& stream, const Status& why) {
  streams_.erase(stream);
  const auto found = peers_.find(stream->peer());
  if (found == peers_.end()) return;
  auto& [name, peer] = *found;
  if (peer.dialling == stream) peer.dialling.reset();
  // Only a new connection shows certificates that were renewed. A silent one may be dead.
  if (why.code() == Code::kDenied || why.code() == Code::kTimeout) peer.channel.reset();
  // kMisfit: the peer's certificate does not fit the CAs of its institution, which may be another
  // one, or not known yet. One more dial, which trusts all CAs, tells what is wrong.
  if (stream->dialled() && why.cause() == Cause::kMisfit && !peer.link &&
      !std::exchange(peer.needs_all_cas, true)) {
    peer.channel.reset();
    return ScheduleDial(&peer, 0);
  }
  if (peer.link == stream) {
    SetLink(name, nullptr);
    if (stream->AgeMs() >= kSettledMs) peer.backoff_ms = kBackoffMinMs;
    if (!stopping_) LogWarning("link_down peer={} why=\"{}\"", name, why.message());
  } else if (!stream->was_link() && !peer.link && NoteFailure(name, why) &&
             std::exchange(peer.logged, why.message()) != why.message()) {
    LogWarning("link_failed peer=\"{}\" why=\"{}\"", name, peer.logged);
  }
  if (peer.link || peer.dialling) return;
  if (stream->dialled() && !stream->was_link()) ExplainFailedDial(&peer, why);
  ScheduleDial(&peer, std::uniform_int_distribution(peer.backoff_ms / 2, peer.backoff_ms)(random_));
  peer.backoff_ms = std::min(peer.backoff_ms * 2, kBackoffMaxMs);
}

bool Links::MayReplicate(const Identity& peer, const std::string& log) const {
  return options_.access == nullptr ||
         options_.access->Judge(peer, {.right = Right::kReplicate, .log = log}).allowed;
}

// A link within its equal share always passes. Beyond that it may use what the others leave, and
// the parts that are kept for cut links are given up first.
Status Links::MakeSpaceFor(const link::Endpoint& endpoint) {
  if (endpoint.receiver().parts_bytes() <= kAllPartsBytesMax / peers_.size()) return {};
  const auto all_fit = [this] {
    size_t bytes = 0;
    for (const auto& [name, peer] : peers_) {
      if (peer.endpoint) bytes += peer.endpoint->receiver().parts_bytes();
    }
    return bytes <= kAllPartsBytesMax;
  };
  if (all_fit()) return {};
  for (auto& [name, peer] : peers_) {
    if (!peer.link) peer.endpoint.reset();
  }
  if (all_fit()) return {};
  return {Code::kFull, Msg("node {} receives too many large messages at a time", {options_.node})};
}

// ---- Hellos ------------------------------------------------------------------------------------

// Says why the stream cannot be the link to its peer. A kPrecondition raises an alarm about the
// peer. CheckName comes first, so that only the real peer can cause that alarm.
Status Links::CheckHello(const LinkStream& stream, const v1::LinkHello& hello) const {
  if (hello.ByteSizeLong() > kHelloBytesMax || !IsPlainName(hello.node_uuid(), kUuidBytesMax)) {
    return {Code::kInvalid, Msg("hello: it is too long, or its identity is malformed")};
  }
  RETURN_IF_ERROR(CheckName(stream, hello));
  RETURN_IF_ERROR(CheckTogether(Msg("node {}", {hello.node()}), ReleaseOf(hello),
                                Msg("node {}", {options_.node}), ThisRelease()));
  RETURN_IF_ERROR(CheckDirectory(hello));
  return CheckAgainstLink(stream, hello);
}

PeerIdentity Links::IdentityIn(const LinkStream& stream, const v1::LinkHello& hello) const {
  const Result<Identity> shown = stream.Certified();
  return {hello.node_uuid(), hello.created_us(),
          shown.ok() ? shown->institution : peers_.at(hello.node()).identity.institution,
          ReleaseOf(hello).newest_protocol};
}

// A new identity is durable before anything is sent on the link. The loop does not wait for that.
bool Links::SavesIdentity(const Stream& stream, const v1::LinkHello& hello,
                          std::function<void(const Status&)> then) {
  if (!CheckHello(*stream, hello).ok()) return false;
  Peer* const peer = &peers_.at(hello.node());
  const PeerIdentity now = IdentityIn(*stream, hello);
  if (now == peer->identity || (peer->savers > 0 && now != peer->saving)) return false;
  peer->saving = now;
  ++peer->savers;
  disk_.Run([this, peer, now, name = hello.node(), done = std::move(then)]() mutable {
    const Status saved = options_.remember(name, now);
    server_->loop()->Run([peer, now, name, saved, finish = std::move(done)] {
      --peer->savers;
      const std::string before = peer->identity.uuid;
      if (saved.ok()) peer->identity = now;
      if (before != peer->identity.uuid && !before.empty()) {
        LogWarning("link_identity_changed peer={} was={} now={} made={}", name, before, now.uuid,
                   FormatTime(now.created_us));
      }
      finish(saved.ok() ? Status() : Status(Code::kUnavailable, saved.ToMsg()));
    });
  });
  return true;
}

// Makes the stream the link to its peer, or says why it cannot be that.
Status Links::Admit(const Stream& stream, const v1::LinkHello& hello) {
  RETURN_IF_ERROR(CheckHello(*stream, hello));
  const std::string& name = hello.node();
  Peer& peer = peers_.at(name);
  const PeerIdentity now = IdentityIn(*stream, hello);
  if (now != peer.identity || (peer.savers > 0 && now != peer.saving)) {
    return {Code::kUnavailable, Msg("another identity of node {} is being saved", {name})};
  }
  peer.release = ReleaseOf(hello);
  engine_->NoteProtocol({name, now.protocol});
  peer.refused.clear();
  peer.logged.clear();
  if (peer.dialling == stream) peer.dialling.reset();
  // Both ends would ping on the connection of an earlier dial for ever. A call under way keeps it.
  if (!stream->dialled()) peer.channel.reset();
  if (peer.link) {
    peer.link->Close({Code::kExists, Msg("replaced by another stream")});
    SetLink(name, nullptr);
  }
  RenewEndpoint(&peer, hello);
  stream->BecomeLink(hello, peer.endpoint);
  SetLink(name, stream);
  LogInfo("link_up peer={} dialled_by={} identity={} version={}", name,
          stream->dialled() ? options_.node : name, now.uuid, hello.program_version());
  return {};
}

// Is the other end the peer that it claims to be, and may it replicate here?
Status Links::CheckName(const LinkStream& stream, const v1::LinkHello& hello) const {
  const std::string& self = options_.node;
  const std::string& name = hello.node();
  const Result<Identity> shown = stream.Certified();
  const bool certified = shown.ok() && shown->kind == Identity::Kind::kNode && shown->name == name;
  if (OwnIdentity() != nullptr && !certified) {
    return {Code::kDenied,
            Msg("node {} is greeted as node {}, but the certificate is of {}",
                {self, name, shown.ok() ? Msg::Plain(shown->ToString()) : Msg("nobody")})};
  }
  if (stream.dialled() && name != stream.peer()) {
    return {Code::kPrecondition,
            Msg("at {} is node {}, not {}: the configuration of node {} is wrong",
                {peers_.at(stream.peer()).config.address, name, stream.peer(), self})};
  }
  if (name == self) {
    return {Code::kPrecondition,
            Msg("node {} has the name of node {}: a copied data directory or configuration",
                {name, self})};
  }
  const auto peer = peers_.find(name);
  if (peer == peers_.end() || !peer->second.listed) {
    return {Code::kDenied, Msg("node {} is not among the peers of node {}", {name, self})};
  }
  if (!shown.ok()) return {};  // there is no TLS
  if (!MayReplicate(*shown, "")) {
    return {Code::kDenied, Msg("{} may not replicate at node {}", {shown->ToString(), self})};
  }
  // Each CA that is trusted here could make a certificate for a node of this name.
  const std::string& bound_to = peer->second.institution();
  if (bound_to.empty() || shown->institution == bound_to) return {};
  return {Code::kDenied, Msg("node {} belongs to {}, but the certificate is of {} (if it has "
                             "moved: set peer.institution)",
                             {name, bound_to, shown->ToString()})};
}

// Is the peer's data directory its own, and not older than the one that is known here?
Status Links::CheckDirectory(const v1::LinkHello& hello) const {
  const std::string& name = hello.node();
  const std::string& uuid = hello.node_uuid();
  const auto copied_from = [&](const std::string& owner) {
    return Status(Code::kPrecondition,
                  Msg("node {} has the identity {} of node {}: a copied data directory",
                      {name, uuid, owner}));
  };
  if (uuid == options_.identity.uuid) return copied_from(options_.node);
  for (const auto& [other, peer] : peers_) {
    if (other != name && peer.identity.uuid == uuid) return copied_from(other);
  }
  const PeerIdentity& known = peers_.at(name).identity;
  if (known.uuid == uuid) return {};
  const int64_t latest_us = WallUs() + kDayUs;  // a later time comes from a wrong clock
  if (hello.created_us() > latest_us) {
    return {Code::kPrecondition, Msg("the directory of {} says that it was made on {} (set the "
                                     "clock of {} and start it once with --rebuild)",
                                     {name, FormatTime(hello.created_us()), name})};
  }
  // A stand-in is a directory that was made on an empty mount point. Now the real disk is back.
  if (IsStandIn(known.uuid)) return {};
  if (known.uuid.empty() || known.created_us > latest_us || hello.created_us() > known.created_us) {
    return {};
  }
  return {Code::kPrecondition, Msg("an older directory of {} has come back: identity {}, made {}; "
                                   "{}, made {}, has taken its place (if the clock of {} was wrong "
                                   "when it was made, set it and start {} once with --rebuild)",
                                   {name, uuid, FormatTime(hello.created_us()), known.uuid,
                                    FormatTime(known.created_us), name, name})};
}

// If the peer has a link already, may the new stream replace it? See links.h.
Status Links::CheckAgainstLink(const LinkStream& stream, const v1::LinkHello& hello) const {
  const std::string& name = hello.node();
  const Stream& link = peers_.at(name).link;
  // A link that has missed two pings does not count as alive, and any new stream may replace it.
  if (!link || link->SilenceMs() >= 2 * options_.ping_ms) return {};
  if (link->hello().run() != hello.run()) {
    return {Code::kPrecondition, Msg("two programs run as node {} at the same time, with the "
                                     "identity {}: a copied data directory or server",
                                     {name, hello.node_uuid()})};
  }
  const bool same_dialler = link->dialled() == stream.dialled();
  const bool dialled_by_smaller = stream.dialled() == (options_.node < name);
  if (same_dialler || dialled_by_smaller) return {};
  return {Code::kExists, Msg("nodes {} and {} are linked already", {options_.node, name})};
}

// ---- Peers -------------------------------------------------------------------------------------

// What was under way goes on only with the same run of the peer's program.
void Links::RenewEndpoint(Peer* peer, const v1::LinkHello& hello) {
  if (std::exchange(peer->endpoint_run, hello.run()) != hello.run()) peer->endpoint.reset();
  if (!peer->endpoint) {
    peer->endpoint = std::make_shared<link::Endpoint>(std::make_unique<LinkCodec>(), MonoUs());
  }
}

void Links::SetLink(const std::string& name, Stream link) {
  const bool up = link != nullptr;
  Peer* const peer = &peers_.at(name);
  peer->link = std::move(link);
  peer->unreached = {};
  peer->needs_all_cas = false;
  server_->loop()->Cancel(peer->endpoint_timer);
  if (!up) {
    peer->endpoint_timer =
        server_->loop()->After(kEndpointKept, [peer] { peer->endpoint.reset(); });
  }
  up ? engine_->PeerConnected(name) : engine_->PeerDisconnected(name);
  options_.on_link(name, up);
}

// Keeps the reason if it is an alarm. Returns whether it is worth a line in the log.
bool Links::NoteFailure(const std::string& name, const Status& why) {
  const bool alarm = why.code() == Code::kPrecondition && peers_.contains(name);
  if (alarm) {
    peers_[name].refused = why.message();
    peers_[name].refused_cause = why.cause();
  }
  return !stopping_ && why.code() != Code::kExists;
}

// The address is probed only when the backoff is at its maximum, because a peer that merely
// restarts is back before that.
void Links::ExplainFailedDial(Peer* peer, const Status& why) {
  if (stopping_ || !peer->listed || why.code() == Code::kExists) return;
  const std::string& address = peer->config.address;
  if (why.code() != Code::kUnavailable && why.code() != Code::kTimeout) {
    peer->unreached = why.Prepend(Msg::Plain(address));  // a node has given its reason
    return;
  }
  if (peer->backoff_ms < kBackoffMaxMs || MonoMs() < peer->probe_at_ms) return;
  peer->probe_at_ms = INT64_MAX;  // no second probe until this one has ended
  probes_.Run([this, peer, why, address] {
    const Status probed = ProbeAddress(address, kDialProbeWait, stop_probes_.get_token());
    const bool explains = !probed.ok() && probed.code() != Code::kInvalid;
    server_->loop()->Run([this, peer, address, seen = explains ? probed : why] {
      peer->probe_at_ms = MonoMs() + kDialProbeEveryMs;
      if (stopping_ || peer->link || peer->config.address != address) return;
      const Status before = std::exchange(peer->unreached, seen.Prepend(Msg::Plain(address)));
      if (before.message() == peer->unreached.message()) return;
      LogWarning("peer_unreachable peer=\"{}\" why=\"{}\"", peer->config.name,
                 peer->unreached.ToString());
    });
  });
}

void Links::ScheduleDial(Peer* peer, int64_t delay_ms) {
  if (std::exchange(peer->dial_scheduled, true)) return;
  server_->loop()->After(std::chrono::milliseconds(delay_ms), [this, peer] {
    peer->dial_scheduled = false;
    const std::string& address = peer->config.address;
    if (stopping_ || !peer->listed || address.empty() || peer->link || peer->dialling) return;
    const uint64_t generation = TlsGeneration();
    if (std::exchange(peer->tls_generation, generation) != generation || !peer->channel) {
      peer->channel =
          Connect(address, kConnectAttemptMs,
                  peer->needs_all_cas ? std::nullopt : std::optional(peer->institution()));
    }
    peer->dialling = std::make_shared<LinkStream>(server_, this);
    streams_.insert(peer->dialling);
    peer->dialling->Dial(peer->config.name, peer->channel);
  });
}

}  // namespace kembar
