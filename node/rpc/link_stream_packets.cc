// SPDX-License-Identifier: Apache-2.0
// link_stream_packets.cc — a link of protocol 3. It carries out what its link::Endpoint decides.
#include <algorithm>
#include <utility>

#include "node/rpc/link_stream.h"
#include "node/service/refusals.h"
#include "proto/wire/limits.h"

namespace kembar {
namespace {

static_assert(link::kParcelBytesMax == kMessageBytesMax);

// One packet may bring many large messages. After this much, the loop does other work first.
constexpr size_t kTakenAtOnceBytes = size_t{2} << 20;

}  // namespace

// ---- Out ---------------------------------------------------------------------------------------

std::string LinkStream::Encode(const std::string& log, LinkPayload payload) {
  if (const auto* piece = std::get_if<blob::Piece>(std::get_if<blob::Message>(&payload))) {
    pieces_left_to_ = piece->sent;
  }
  const auto* entries = std::get_if<Entries>(std::get_if<Message>(&payload));
  if (entries != nullptr && entries->catch_up)
    links_->rate_.Take(entries->batch->bytes, RateTime());
  v1::LinkMessage message;
  ToProto(log, std::move(payload), &message);
  return message.SerializeAsString();
}

void LinkStream::WritePacket() {
  const bool catch_up_may_go = !endpoint_->sender().queue().has_catch_up() || RateAllows();
  const uint64_t bodies = endpoint_->sender().packets();
  v1::LinkMessage message;
  message.set_packet(endpoint_->NextPacket(MonoUs(), catch_up_may_go));
  if (message.packet().empty()) {
    if (const auto until_us = endpoint_->sender().paused_until_us()) WriteAt(*until_us);
    return;
  }
  writing_ = true;
  pings_.NoteWrite(MonoMs(), /*has_body=*/endpoint_->sender().packets() != bodies);
  Write(message);
  SendGathered();
  // The exchange learns from this that the link needs more pieces.
  if (const uint64_t sent = std::exchange(pieces_left_to_, 0); sent != 0) {
    links_->options_.on_documents(peer_, {}, blob::Message(blob::PieceAck{sent}));
  }
}

// ---- In ----------------------------------------------------------------------------------------

// gRPC answers each message with a window update. On an idle link, that waits briefly for the
// node's own answer, which saves two of the seven packets of a heartbeat.
void LinkStream::GatherAnswer() {
  constexpr size_t kHeartbeatBytesMax = 256;
  constexpr std::chrono::milliseconds kAnswerWait{2};
  if (!connection_ || gathers_ || in_.packet().size() > kHeartbeatBytesMax ||
      !pings_.IsIdle(MonoMs())) {
    return;
  }
  gathers_ = true;
  connection_->Gather(true);
  loop()->At(EventLoop::Clock::now() + kAnswerWait, IfAlive([this] { SendGathered(); }));
}

void LinkStream::SendGathered() {
  if (std::exchange(gathers_, false)) connection_->Gather(false);
}

// A heartbeat cannot pass what has left before it. Returns whether one may be held up like that:
// bytes have arrived since the last whole message, or since the oldest unacknowledged packet left.
// After half a ping period the engine is told, so that it does not take the delay for silence.
bool LinkStream::ReportBusyLink() {
  if (!endpoint_) return false;
  // What arrives has left the peer before it got the oldest packet that it has not acknowledged.
  const int64_t queued_ms = std::min(endpoint_->sender().waits_since_us() / 1'000, MonoMs());
  const int64_t clear_ms = std::min(queued_ms, endpoint_->whole_us() / 1'000);
  if (arrived_ms_ <= clear_ms) return false;
  if (MonoMs() - clear_ms >= links_->options_.ping_ms / 2)
    links_->engine_->NoteLinkBusy({peer_, queued_ms, arrived_ms_});
  return true;
}

void LinkStream::TakePacket() {
  GatherAnswer();
  const int64_t now_us = MonoUs();
  arrived_ms_ = now_us / 1'000;
  Status taken = endpoint_->Receive(in_.packet(), now_us);
  if (taken.ok()) taken = links_->MakeSpaceFor(*endpoint_);
  v1::LinkMessage().Swap(&in_);  // an idle link holds no buffer
  if (!taken.ok()) RefusePackets(taken);
  TakeMessages();
}

// Hands the messages on that have arrived, as far as the inbox has space. Then it reads more.
void LinkStream::TakeMessages() {
  size_t bytes = 0;
  while (!closed_ && endpoint_->receiver().has_message() && HasSpaceInInbox()) {
    if (bytes >= kTakenAtOnceBytes) return Later([this] { TakeMessages(); });
    v1::LinkMessage message;
    Status parsed;
    if (const Result<std::string> next = endpoint_->NextMessage(); next.ok()) {
      bytes += next->size();
      parsed = ParseFromPacket(*next, &message);
    } else {
      parsed = next.status();
    }
    parsed.ok() ? Take(message.log(), FromProto(&message)) : RefusePackets(parsed);
  }
  reading_ = false;
  // Even if the packet needs no answer, its acknowledgements may have opened the window.
  if (!closed_) WriteSoon();
  ReadMore();
}

// Nothing of this link goes on in the next one.
void LinkStream::RefusePackets(const Status& why) {
  ReportRefusal(RefusalKind::kMessage, peer_, why.ToString());
  Close(why);
  links_->ForgetEndpoint(peer_);
}

}  // namespace kembar
