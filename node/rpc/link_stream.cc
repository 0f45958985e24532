// SPDX-License-Identifier: Apache-2.0
// link_stream.cc — see link_stream.h.
#include "node/rpc/link_stream.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "node/rpc/convert_link.h"
#include "node/service/clock.h"
#include "node/service/refusals.h"
#include "proto/wire/credentials.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"

namespace kembar {
namespace {

constexpr uint32_t kProtocol = 1;
// The texts of a hello are stored, logged and shown, so their size is limited.
constexpr size_t kHelloBytesMax = 4'096;
constexpr size_t kUuidBytesMax = 64;
// Entries up to this size are converted at once, larger ones on a worker.
constexpr size_t kLightBytes = size_t{64} << 10;
constexpr size_t kCompressFromBytes = size_t{64} << 10;
constexpr size_t kWriteMessagesMax = 1'000;
constexpr auto kLastWordWait = std::chrono::milliseconds(1'000);

// Estimates the memory that an answer takes while it waits.
size_t AnswerBytes(const blob::Message& answer) {
  const auto digests = [](const auto& m) -> size_t {
    if constexpr (requires { m.digests; }) return m.digests.size();
    return 0;
  };
  return sizeof answer + std::visit(digests, answer) * sizeof(Digest);
}

bool IsCompressed(const v1::LinkMessage& in) { return !in.entries().frames_zstd().empty(); }

RateLimit::Time RateTime() { return {.mono_ms = MonoMs(), .minute_of_day = MinuteOfDay(WallUs())}; }

}  // namespace

LinkStream::LinkStream(RpcServer* server, const LinkContext* context, bool dialled,
                       std::string peer)
    : Call(server), context_(context), dialled_(dialled), peer_(std::move(peer)) {}

std::chrono::milliseconds LinkStream::Silence() const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - heard_);
}

int64_t LinkStream::ClocksApartMs() const {
  return std::max<int64_t>({peer_ahead_us_, own_ahead_us_, 0}) / 1000;
}

void LinkStream::Open() {
  started_ = Clock::now();
  ReadMore();
  OnTimer();
}

// ---- Out ---------------------------------------------------------------------------------------

void LinkStream::SayHello() {
  const LinkOptions& options = context_->options;
  v1::LinkMessage message;
  v1::LinkHello* hello = message.mutable_hello();
  hello->set_node(options.node);
  hello->set_node_uuid(options.node_uuid);
  hello->set_born_us(options.born_us);
  hello->set_run(options.run);
  hello->set_protocol(kProtocol);
  hello->set_address(options.address);
  hello->set_program_version(options.version);
  writing_ = true;
  Write(message);
}

void LinkStream::Admit(const std::string& peer) {
  peer_ = peer;
  if (!dialled_) SayHello();
  was_link_ = true;
}

void LinkStream::Send(const std::string& log, LinkPayload payload) {
  Queue::Item item{.log = log};
  if (const auto* message = std::get_if<Message>(&payload)) {
    item = Queue::MakeItem(log, *message, {});
  } else if (const auto* chunks = std::get_if<blob::Message>(&payload)) {
    const bool content = std::holds_alternative<blob::Piece>(*chunks) ||
                         std::holds_alternative<blob::Offer>(*chunks);
    item.kind = content ? SendKind::kChunkContent : SendKind::kChunkAnswer;
    item.bytes = content ? 0 : AnswerBytes(*chunks);
  }
  item.what = std::move(payload);
  if (closed_ || !was_link_) return;
  if (queue_.entries_bytes() == 0) told_full_ = false;
  const bool entries = item.first_index != 0;
  if (queue_.Add(std::move(item))) {
    // The other messages of the engine's turn come first, so that they share one write.
    if (!std::exchange(writing_, true)) Later([this] { WriteDone(true); });
    return;
  }
  if (entries && !std::exchange(told_full_, true)) {
    spdlog::warn("link_queue_full peer={} waiting_bytes={} entries=dropped", peer_,
                 queue_.entries_bytes());
  }
}

void LinkStream::WriteMore() {
  if (closed_ || writing_) return;
  const int64_t wait_ms = queue_.has_catch_up() ? context_->rate->WaitMs(RateTime()) : 0;
  if (queue_.Next(wait_ms == 0) == nullptr) {
    if (wait_ms == 0 || std::exchange(waits_for_rate_, true)) return;
    loop()->After(std::chrono::milliseconds(wait_ms), IfAlive([this] {
                    waits_for_rate_ = false;
                    WriteMore();
                  }));
    return;
  }
  writing_ = true;
  std::vector<Queue::Item> items = TakeWrite(wait_ms == 0);
  const bool heavy = items.front().first_index != 0 && items.front().bytes > kLightBytes;
  auto write = [this, items = std::move(items)]() mutable {
    v1::LinkMessage message;
    for (size_t i = 0; i < items.size(); ++i) {
      ToProto(items[i].log, std::move(items[i].what), i == 0 ? kCompressFromBytes : 0,
              i == 0 ? &message : message.add_more());
    }
    Write(message);
  };
  heavy ? context_->workers->Run(Kept(std::move(write))) : write();
}

std::vector<LinkStream::Queue::Item> LinkStream::TakeWrite(bool catch_up_may_go) {
  std::vector<Queue::Item> items;
  size_t bytes = 0;
  const Queue::Item* next = queue_.Next(catch_up_may_go);
  do {
    bytes += next->bytes;
    if (next->kind == SendKind::kCatchUp) context_->rate->Take(next->bytes, RateTime());
    items.push_back(queue_.Take(catch_up_may_go));
    next = queue_.Next(catch_up_may_go);
  } while (next != nullptr && next->kind < SendKind::kCatchUp &&
           bytes + next->bytes <= kLightBytes && items.size() < kWriteMessagesMax);
  return items;
}

// A worker may call this too. No other write and no finish begins while writing_ is set.
void LinkStream::Write(const v1::LinkMessage& message) {
  WriteCall(message, Then([this](bool ok) { WriteDone(ok); }));
}

void LinkStream::WriteDone(bool ok) {
  writing_ = false;
  if (closed_) return FinishWhenIdle();
  if (ok) WriteMore();  // after a failure the read ends too
}

// ---- In ----------------------------------------------------------------------------------------

void LinkStream::ReadMore() {
  if (closed_) return FinishWhenIdle();
  if (reading_ || inbox_bytes_ > context_->options.inbox_bytes_max) return;
  reading_ = true;
  heard_ = Clock::now();
  ReadCall(&in_, Then([this](bool ok) { OnRead(ok); }));
}

void LinkStream::OnRead(bool ok) {
  peer_ended_ = !ok;
  heard_ = Clock::now();
  if (!ok) Close({grpc::StatusCode::UNAVAILABLE, "the peer ended the link"});
  // The limit of the inbox holds only if one read brings at most one large message.
  if (static_cast<size_t>(in_.more_size()) >= kWriteMessagesMax ||
      std::any_of(in_.more().begin(), in_.more().end(), IsCompressed)) {
    Close({grpc::StatusCode::INVALID_ARGUMENT, "more: too many messages, or a compressed one"});
  }
  if (closed_ || !was_link_) return TakeAll(Status(Code::kInvalid, "the stream is not a link"));
  if (!IsCompressed(in_)) return TakeAll(FromProto(&in_));
  context_->workers->Run(Kept(
      [this] { Later([this, first = FromProto(&in_)]() mutable { TakeAll(std::move(first)); }); }));
}

void LinkStream::TakeAll(Result<LinkPayload> first) {
  Take(in_, std::move(first));
  for (v1::LinkMessage& message : *in_.mutable_more()) {
    if (!closed_) Take(message, FromProto(&message));
  }
  reading_ = false;
  ReadMore();
}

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
  const auto& may_speak = context_->options.may_speak;
  if (!may_speak) return true;
  const Result<Identity> peer = Certified();
  if (!peer.ok() || !may_speak(*peer, "")) {
    Close(grpc::Status(grpc::StatusCode::PERMISSION_DENIED,
                       peer.ok() ? peer->ToString() + " may not replicate here"
                                 : "node " + peer_ + ": " + peer.status().message()));
    return false;
  }
  if (log.empty() || may_speak(*peer, log)) return true;
  ReportRefusal(Refused::kMessage, peer->ToString(), "no right to replicate log " + log);
  return false;
}

void LinkStream::Take(const v1::LinkMessage& message, Result<LinkPayload> read) {
  if (closed_) return;
  if (!was_link_) {
    if (message.has_hello()) return TakeHello(message.hello());
    return Close(grpc::Status(grpc::StatusCode::INVALID_ARGUMENT,
                              "the first message of a link must be hello"));
  }
  if (!MaySpeak(message.log())) return;
  const std::string& log = message.log();
  if (read.ok()) {
    if (const auto* ping = std::get_if<Ping>(&*read)) {
      // The ping took some time to arrive, so the peer's clock is ahead by at least this much.
      peer_ahead_us_ = std::max<int64_t>(ping->wall_us, 0) - WallUs();
      own_ahead_us_ = ping->ahead_us;
      return;
    }
    auto* about_records = std::get_if<Message>(&*read);
    auto* entries = about_records == nullptr ? nullptr : std::get_if<Entries>(about_records);
    if (entries != nullptr) Count(entries);
    return context_->owner->OnMessage(*this, log, *std::move(read));
  }
  const Status bad = read.status().Prepend("message of log " + log);
  ReportRefusal(Refused::kMessage, peer_, bad.ToString());
  // A newer node may send what this one does not understand.
  if (bad.code() == Code::kUnimplemented) return;
  Close(grpc::Status(bad.code() == Code::kCorrupt ? grpc::StatusCode::DATA_LOSS
                                                  : grpc::StatusCode::INVALID_ARGUMENT,
                     "malformed: " + bad.ToString()));
}

void LinkStream::TakeHello(const v1::LinkHello& hello) {
  grpc::Status status;
  const std::string& uuid = hello.node_uuid();
  if (hello.ByteSizeLong() > kHelloBytesMax ||
      (!uuid.empty() && !IsPlainName(uuid, kUuidBytesMax))) {
    status = {grpc::StatusCode::INVALID_ARGUMENT,
              "hello: it is too long, or its identity is malformed"};
    const Result<Identity> who = Certified();
    ReportRefusal(Refused::kLink, who.ok() ? who->ToString() : hello.node(),
                  status.error_message());
  } else if (hello.protocol() != kProtocol) {
    status = grpc::Status(grpc::StatusCode::FAILED_PRECONDITION,
                          "node " + hello.node() + " (" + hello.program_version() +
                              ") speaks link protocol " + std::to_string(hello.protocol()) +
                              ", this node " + std::to_string(kProtocol));
  } else {
    status = context_->owner->OnHello(self(), hello);
  }
  if (!status.ok()) Close(status);
}

// ---- The end -----------------------------------------------------------------------------------

// The node that accepted the stream sends its reason, and the other node reads it. This may take a
// moment, unless the peer is gone. Then the call is cancelled, which ends all its operations.
void LinkStream::Close(const grpc::Status& why) {
  if (std::exchange(closed_, true)) return;
  why_ = status_ = why;
  queue_ = Queue({});
  const bool last_word =
      dialled_ ? peer_ended_ : why.error_code() != grpc::StatusCode::DEADLINE_EXCEEDED;
  SetTimer(last_word ? Clock::now() + kLastWordWait : Clock::now(), [this] { CancelCall(); });
  FinishWhenIdle();
}

void LinkStream::FinishWhenIdle() {
  if (writing_ || (dialled_ && reading_) || std::exchange(finishing_, true)) return;
  FinishCall(&status_, Then([this](bool) {
    const bool cancelled = status_.error_code() == grpc::StatusCode::CANCELLED;
    context_->owner->OnEnd(self(), cancelled ? why_ : status_);
  }));
}

void LinkStream::OnTimer() {
  if (reading_ && Silence().count() > context_->options.silence_ms) {
    return Close({grpc::StatusCode::DEADLINE_EXCEEDED,
                  "nothing heard for " + std::to_string(Silence().count()) + " ms"});
  }
  Send({}, Ping{.wall_us = WallUs(), .ahead_us = peer_ahead_us_});
  SetTimer(Clock::now() + std::chrono::milliseconds(context_->options.ping_ms),
           [this] { OnTimer(); });
}

// ---- The two kinds -----------------------------------------------------------------------------

namespace {

class DialledStream final : public LinkStream {
 public:
  DialledStream(RpcServer* server, const LinkContext* context, const std::string& peer)
      : LinkStream(server, context, /*dialled=*/true, peer) {}

  void Dial(const std::shared_ptr<grpc::Channel>& channel) {
    writing_ = true;
    stream_ = v1::Replication::Stub(channel).AsyncLink(
        &call_, queue(), Then([this](bool ok) { ok && !closed_ ? SayHello() : WriteDone(false); }));
    Open();
  }
  Result<Identity> Certified() const override { return CertifiedPeer(*call_.auth_context()); }

 private:
  void ReadCall(v1::LinkMessage* into, void* tag) override { stream_->Read(into, tag); }
  void WriteCall(const v1::LinkMessage& out, void* tag) override { stream_->Write(out, tag); }
  void FinishCall(grpc::Status* status, void* tag) override { stream_->Finish(status, tag); }
  void CancelCall() override { call_.TryCancel(); }

  grpc::ClientContext call_;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<v1::LinkMessage, v1::LinkMessage>> stream_;
};

class AcceptedStream final : public LinkStream {
 public:
  AcceptedStream(RpcServer* server, const LinkContext* links,
                 v1::Replication::AsyncService* service)
      : LinkStream(server, links, /*dialled=*/false, ""), service_(service) {}

  void Request(void* tag) { service_->RequestLink(&context, &stream_, queue(), queue(), tag); }
  void Begin() {
    if (closed_) return;
    Open();
    context_->owner->OnAccepted(self());
  }
  void OnCancel() { Close({grpc::StatusCode::CANCELLED, "the peer is gone or ended the link"}); }
  Result<Identity> Certified() const override { return CertifiedPeer(*context.auth_context()); }
  grpc::ServerContext context;

 private:
  void ReadCall(v1::LinkMessage* into, void* tag) override { stream_.Read(into, tag); }
  void WriteCall(const v1::LinkMessage& out, void* tag) override { stream_.Write(out, tag); }
  void FinishCall(grpc::Status* status, void* tag) override { stream_.Finish(*status, tag); }
  void CancelCall() override { context.TryCancel(); }

  v1::Replication::AsyncService* const service_;
  grpc::ServerAsyncReaderWriter<v1::LinkMessage, v1::LinkMessage> stream_{&context};
};

}  // namespace

std::shared_ptr<LinkStream> DialLink(RpcServer* server, const LinkContext* context,
                                     const std::string& peer,
                                     const std::shared_ptr<grpc::Channel>& channel) {
  auto stream = std::make_shared<DialledStream>(server, context, peer);
  stream->Dial(channel);
  return stream;
}

void ServeLinks(RpcServer* server, const LinkContext* context,
                v1::Replication::AsyncService* service) {
  server->Serve<AcceptedStream>(context, service);
}

}  // namespace kembar
