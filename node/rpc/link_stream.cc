// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/link_stream.h"

#include <algorithm>
#include <utility>

#include "node/connection/credentials.h"
#include "node/service/log.h"
#include "node/service/refusals.h"
#include "proto/wire/release.h"
#include "proto/wire/rpc_status.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr auto kLastWordWait = std::chrono::milliseconds(1'000);

// Estimates the memory that an answer takes while it waits.
size_t AnswerBytes(const blob::Message& answer) {
  const auto digests = [](const auto& m) -> size_t {
    if constexpr (requires { m.digests; }) return m.digests.size();
    if constexpr (requires { m.kept; }) return m.kept.size();
    return 0;
  };
  return sizeof answer + std::visit(digests, answer) * sizeof(Digest);
}

// Finds the kind and the size of a message. Its `what` stays empty.
link::Sender::Queue::Item ItemFor(const std::string& log, const LinkPayload& payload) {
  if (const auto* message = std::get_if<Message>(&payload)) {
    return link::Sender::Queue::MakeItem(log, *message, {});
  }
  link::Sender::Queue::Item item{.log = log};
  const auto* chunks = std::get_if<blob::Message>(&payload);
  if (std::get_if<blob::Piece>(chunks) != nullptr) {
    item.kind = SendKind::kChunkContent;
  } else if (chunks != nullptr) {
    const bool offer = std::holds_alternative<blob::Offer>(*chunks);
    item.kind = offer ? SendKind::kLargeAnswer : SendKind::kChunkAnswer;
    item.bytes = AnswerBytes(*chunks);
  } else if (std::get_if<RecordRepairAnswer>(std::get_if<RepairMessage>(&payload)) != nullptr) {
    // Only a few may wait, because one frame may be very large. The peer asks again.
    item.kind = SendKind::kLargeAnswer;
    item.bytes = SendLimits().answer_bytes / 8;
  } else if (const auto* list = std::get_if<RevocationList>(&payload)) {
    item.kind = SendKind::kChunkAnswer;
    item.bytes = list->certificate.size() + list->revocations.size() * 2 * sizeof(Revocation);
  } else if (const auto* answer = std::get_if<RevocationAnswer>(&payload)) {
    item.kind = SendKind::kChunkAnswer;
    item.bytes = sizeof *answer + answer->verdicts.size();
  }
  return item;
}

}  // namespace

void LinkStream::Dial(const std::string& peer, const std::shared_ptr<grpc::Channel>& channel) {
  peer_ = peer;
  writing_ = true;
  void* const tag = Then([this](bool ok) { ok && !closed_ ? SendHello() : WriteDone(false); });
  dialled_ = v1::Replication::Stub(channel).AsyncLink(&dial_context_, queue(), tag);
  Open();
}

void LinkStream::Request(void* tag) {
  links_->RequestLink(&context, &accepted_, queue(), queue(), tag);
}

void LinkStream::Begin() {
  if (closed_) return;
  Open();
  links_->OnAccepted({shared_from_this(), this});
}

Result<Identity> LinkStream::Certified() const {
  return CertifiedPeer(*(dialled() ? dial_context_.auth_context() : context.auth_context()));
}

int64_t LinkStream::ClocksApartMs() const {
  return std::max<int64_t>({peer_ahead_us_, own_ahead_us_, 0}) / 1000;
}

// Begins to read and to send pings.
void LinkStream::Open() {
  opened_ms_ = MonoMs();
  ReadMore();
  OnTimer();
}

// On a slow link even one packet takes long, so its bytes count as a sign of life.
// Mark sets the count of received bytes from which HasReceived measures.
void LinkStream::WatchConnection() {
  lateness_.NoteRoundTrip(connection_->RoundTripUs());
  const int64_t ping_ms = links_->options_.ping_ms;
  if (SilenceMs() >= ping_ms && connection_->HasReceived()) heard_ms_ = arrived_ms_ = MonoMs();
  if (SilenceMs() < ping_ms) connection_->Mark();
  if (pings_.IsIdle(MonoMs())) connection_->ExpectAnswers();
}

void LinkStream::OnTimer() {
  if (was_link()) WatchConnection();
  // Without a read under way the inbox is full, and the silence is not the peer's fault.
  if (reading_ && SilenceMs() > links_->options_.silence_ms + lateness_.ms()) {
    Close({Code::kTimeout, Msg("nothing heard for {} ms", {SilenceMs()})});
    if (connection_) connection_->Break();
    return;
  }
  const int64_t wall_us = WallUs();
  if (was_link() && pings_.TakeTurn(MonoMs(), {wall_us, peer_ahead_us_})) {
    if (endpoint_) endpoint_->KeepAlive();
    Send({}, Ping{.wall_us = wall_us, .ahead_us = peer_ahead_us_});
  }
  const int64_t ping_ms = links_->options_.ping_ms;
  int64_t pause_ms = was_link() ? pings_.PauseMs(MonoMs()) : ping_ms;
  if (ReportBusyLink()) pause_ms = std::min(pause_ms, ping_ms / 4 + 1);
  SetTimer(EventLoop::Clock::now() + std::chrono::milliseconds(pause_ms), [this] { OnTimer(); });
}

// The node that accepted the stream sends its reason, and the other node reads it. This may take a
// moment, unless the peer is gone. Then the call is cancelled, which ends all its operations.
void LinkStream::Close(const Status& why) {
  if (std::exchange(closed_, true)) return;
  why_ = why;
  SendGathered();
  if (const auto endpoint = std::exchange(endpoint_, nullptr)) endpoint->Cut();
  // Whether a reason is still to be sent or read. A dialler gets one only if the peer has ended.
  const bool last_word = dialled() ? peer_ended_ : why.code() != Code::kTimeout;
  const auto now = EventLoop::Clock::now();
  SetTimer(last_word ? now + kLastWordWait : now,
           [this] { dialled() ? dial_context_.TryCancel() : context.TryCancel(); });
  FinishWhenIdle();
}

void LinkStream::FinishWhenIdle() {
  if (writing_ || (dialled() && reading_) || std::exchange(finishing_, true)) return;
  void* const tag = Then([this](bool) {
    // The peer's reason replaces ours, unless this node has cancelled the call.
    if (!received_.ok() && received_.error_code() != grpc::StatusCode::CANCELLED &&
        why_.code() != Code::kTimeout) {
      const Status peer_status = FromGrpc(received_, dial_context_);
      Code code = peer_status.code();
      if (received_.error_code() == grpc::StatusCode::UNAUTHENTICATED) code = Code::kDenied;
      // Without Kembar's own code, gRPC's is the same for these two.
      if (code == Code::kNotPrimary) code = Code::kPrecondition;
      why_ = Status(code, Msg::Plain(received_.error_message())).Because(peer_status.cause());
    }
    links_->OnEnd({shared_from_this(), this}, why_);
  });
  dialled() ? dialled_->Finish(&received_, tag) : accepted_.Finish(ToGrpc(why_, &context), tag);
}

// ---- Out ---------------------------------------------------------------------------------------

void LinkStream::SendHello() {
  const LinkOptions& options = links_->options_;
  v1::LinkMessage message;
  v1::LinkHello* hello = message.mutable_hello();
  hello->set_node(options.node);
  hello->set_node_uuid(options.identity.uuid);
  hello->set_created_us(options.identity.created_us);
  hello->set_run(links_->run_);
  hello->set_address(options.address);
  ToProto(ThisRelease(), hello);
  writing_ = true;
  Write(message);
}

void LinkStream::BecomeLink(const v1::LinkHello& hello, std::shared_ptr<link::Endpoint> endpoint) {
  peer_ = hello.node();
  hello_ = hello;
  endpoint_ = std::move(endpoint);
  connection_.emplace(dialled() ? dial_context_.peer() : context.peer());
  lateness_.NoteRoundTrip(connection_->RoundTripUs());
  dialled() ? WriteSoon() : SendHello();
}

void LinkStream::Send(const std::string& log, LinkPayload payload) {
  if (closed_ || !was_link()) return;
  const size_t waiting_bytes = endpoint_->sender().queue().entries_bytes();
  if (waiting_bytes == 0) logged_full_ = false;
  const bool entries = std::get_if<Entries>(std::get_if<Message>(&payload)) != nullptr;
  auto item = ItemFor(log, payload);
  item.what = [this, log, what = std::move(payload)]() mutable {
    return Encode(log, std::move(what));
  };
  if (endpoint_->Add(std::move(item))) return WriteSoon();
  if (entries && !std::exchange(logged_full_, true)) {
    LogWarning("link_queue_full peer={} waiting_bytes={} entries=dropped", peer_, waiting_bytes);
  }
}

RateLimit::Time LinkStream::RateTime() {
  return {.mono_ms = MonoMs(), .minute_of_day = MinuteOfDay(WallUs())};
}

// Whether records may go to a mirror that catches up. If not, WriteMore is called when they may.
bool LinkStream::RateAllows() {
  const int64_t wait_ms = links_->rate_.WaitMs(RateTime());
  if (wait_ms != 0) WriteAt(MonoUs() + wait_ms * 1'000);
  return wait_ms == 0;
}

// There is one timer. It stays as it is, unless this time is at least a millisecond earlier.
void LinkStream::WriteAt(int64_t mono_us) {
  if (mono_us >= write_at_us_ - 1'000) return;
  write_at_us_ = mono_us;
  const EventLoop::Clock::time_point when{std::chrono::microseconds(mono_us)};
  loop()->Cancel(write_timer_);
  write_timer_ = loop()->At(when, IfAlive([this] {
                              write_at_us_ = INT64_MAX;
                              WriteMore();
                            }));
}

// The other messages of the engine's turn come first, so that they share one write.
void LinkStream::WriteSoon() {
  if (!std::exchange(writing_, true)) Later([this] { WriteDone(true); });
}

// Begins the next write if there is one and none is under way.
void LinkStream::WriteMore() {
  if (endpoint_ && !writing_) WritePacket();
}

// No other write and no finish begins while writing_ is set.
void LinkStream::Write(const v1::LinkMessage& message) {
  void* const tag = Then([this](bool ok) { WriteDone(ok); });
  dialled() ? dialled_->Write(message, tag) : accepted_.Write(message, tag);
}

void LinkStream::WriteDone(bool ok) {
  writing_ = false;
  if (closed_) return FinishWhenIdle();
  if (ok) WriteMore();  // after a failure the read ends too
}

// ---- In ----------------------------------------------------------------------------------------

void LinkStream::ReadMore() {
  if (closed_) return FinishWhenIdle();
  if (reading_ || !HasSpaceInInbox()) return;
  reading_ = true;
  heard_ms_ = MonoMs();
  if (endpoint_ && endpoint_->receiver().has_message()) return TakeMessages();
  void* const tag = Then([this](bool ok) { OnRead(ok); });
  dialled() ? dialled_->Read(&in_, tag) : accepted_.Read(&in_, tag);
}

void LinkStream::OnRead(bool ok) {
  peer_ended_ = !ok;
  heard_ms_ = MonoMs();
  if (!ok) Close({Code::kUnavailable, Msg("the peer ended the link")});
  if (endpoint_ && in_.has_packet()) return TakePacket();
  if (was_link() || !in_.has_hello())
    Close({Code::kInvalid, Msg("the first message must be hello, and all others packets")});
  const auto take = [this](const Status& saved) {
    if (!saved.ok()) Close(saved);
    TakeHello();
  };
  if (closed_ || !links_->SavesIdentity({shared_from_this(), this}, in_.hello(), Kept(take)))
    take({});
}

void LinkStream::TakeHello() {
  if (!closed_) {
    const Status admitted = links_->OnHello({shared_from_this(), this}, in_.hello());
    if (!admitted.ok()) Close(admitted);
  }
  reading_ = false;
  ReadMore();
}

// Counts the records against the inbox's limit until they are durable or refused.
void LinkStream::Count(Entries* entries) {
  const size_t bytes = entries->batch->bytes;
  inbox_bytes_ += bytes;
  entries->claim = std::shared_ptr<void>(nullptr, [this, bytes, weak = weak_from_this()](void*) {
    const auto alive = weak.lock();
    if (!alive) return;
    Later([this, bytes] {
      inbox_bytes_ -= bytes;
      ReadMore();
    });
  });
}

bool LinkStream::MaySpeak(const std::string& log) {
  if (links_->options_.access == nullptr) return true;
  const Result<Identity> peer = Certified();
  if (!peer.ok() || !links_->MayReplicate(*peer, "")) {
    Close({Code::kDenied, peer.ok() ? Msg("{} may not replicate here", {peer->ToString()})
                                    : Msg("node {}: {}", {peer_, peer.status().what()})});
    return false;
  }
  if (log.empty() || links_->MayReplicate(*peer, log)) return true;
  ReportRefusal(RefusalKind::kMessage, peer->ToString(), "no right to replicate log " + log);
  return false;
}

void LinkStream::Take(const std::string& log, Result<LinkPayload> read) {
  if (!MaySpeak(log)) return;
  if (!read.ok()) {
    const Status bad = read.status().Prepend(Msg("message of log {}", {log}));
    ReportRefusal(RefusalKind::kMessage, peer_, bad.ToString());
    // A newer node may send what this one does not understand.
    if (bad.code() != Code::kUnimplemented) Close(bad.Prepend(Msg("malformed")));
  } else if (const auto* ping = std::get_if<Ping>(&*read)) {
    // The ping took some time to arrive, so the peer's clock is ahead by at least this much.
    peer_ahead_us_ = std::max<int64_t>(ping->wall_us, 0) - WallUs();
    own_ahead_us_ = ping->ahead_us;
  } else {
    if (auto* entries = std::get_if<Entries>(std::get_if<Message>(&*read))) Count(entries);
    if (auto* position = std::get_if<Position>(std::get_if<Message>(&*read))) {
      position->overtook = endpoint_->sender().Overtook(log);
    }
    if (auto* list = std::get_if<RevocationList>(&*read)) {
      const auto connection = dialled() ? dial_context_.auth_context() : context.auth_context();
      if (OwnIdentity() != nullptr) list->link_certificate = CertificateOfPeer(*connection);
    }
    links_->OnMessage(peer_, log, *std::move(read), lateness_.ms());
  }
}

}  // namespace kembar
