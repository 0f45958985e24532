// SPDX-License-Identifier: Apache-2.0
// append_stream.cc — AppendStream reads a bounded number of requests ahead, appends them as they
// come, and answers in order. The first failure ends the stream.
#include <deque>
#include <optional>
#include <utility>

#include "node/rpc/calls.h"
#include "proto/wire/convert.h"
#include "proto/wire/limits.h"

namespace kembar {
namespace {

constexpr size_t kWaitingBytesMax = size_t{8} << 20;  // of requests that have no answer yet

class AppendStream final : public Call {
 public:
  AppendStream(RpcServer* server, const LogCalls* calls) : Call(server), calls_(calls) {}

  void Request(void* tag) {
    calls_->service->RequestAppendStream(&context, &stream_, queue(), queue(), tag);
  }
  void Begin() { ReadMore(); }
  // Gives up all requests that have no answer yet.
  void OnCancel() {
    ended_ = true;
    for (const Pending& pending : std::exchange(pending_, {})) {
      if (!pending.reply) calls_->engine->GiveUp(pending.log, pending.ticket);
    }
  }
  grpc::ServerContext context;

 private:
  // A request whose answer has not been sent yet.
  struct Pending {
    uint64_t position = 0;
    size_t bytes = 0;
    std::string log;
    Ticket ticket = 0;
    EventLoop::Clock::time_point give_up_at;
    std::optional<Reply> reply;
  };

  void ReadMore() {
    const bool full =
        pending_.size() >= calls_->options.stream_requests_max || bytes_ >= kWaitingBytesMax;
    if (ended_ || no_more_ || full || std::exchange(reading_, true)) return;
    stream_.Read(&request_, Then([this](bool ok) {
      reading_ = false;
      if (!ok) no_more_ = true;
      if (!ended_ && !no_more_) TakeMessage();
      Proceed();
    }));
  }

  void TakeMessage() {
    // If there are too many, they stay in the first request, and FromProto refuses that one.
    google::protobuf::RepeatedPtrField<v1::AppendRequest> more;
    if (request_.more_size() < kAppendsInMessageMax) more.Swap(request_.mutable_more());
    grouped_ = grouped_ || !more.empty();
    const auto give_up_at = GiveUpTime(context, calls_->options.append_wait_ms);
    if (!std::exchange(timed_, true)) SetTimer(give_up_at, [this] { OnTimer(); });
    for (int i = 0; i <= more.size() && !no_more_; ++i) {
      v1::AppendRequest& request = i == 0 ? request_ : more[i - 1];
      Pending& pending = pending_.emplace_back(Pending{.position = request.position(),
                                                       .bytes = request.ByteSizeLong(),
                                                       .give_up_at = give_up_at});
      bytes_ += pending.bytes;
      const Status status = Append(&request, /*first=*/i == 0, &pending);
      if (!status.ok()) OnReply(&pending, {.status = status});
    }
  }

  Status Append(v1::AppendRequest* request, bool first, Pending* pending) {
    // The caller's right is checked once for each message, and again when log or source change.
    pending->log = request->log();
    if (first || request->log() != last_log_ || request->source() != last_source_) {
      ASSIGN_OR_RETURN(pending->log,
                       calls_->gate.LogToAppend(context, request->log(), request->source()));
    }
    AppendRequest append;
    RETURN_IF_ERROR(FromProto(request, &append));
    // Each request continues the one before it. If that one is refused, this one is refused too, so
    // that the client can send both again in order.
    if (pending->log == last_log_ && append.source == last_source_ && !append.after_position) {
      append.after_position = last_position_;
    }
    last_log_ = pending->log;
    last_source_ = append.source;
    last_position_ = append.position;
    pending->ticket =
        calls_->Append(pending->log, std::move(append),
                       Kept([this, pending](const Reply& reply) { OnReply(pending, reply); }));
    return {};
  }

  // Any thread may call this. `pending` stays in its place until it has a reply or the stream ends.
  void OnReply(Pending* pending, const Reply& reply) {
    if (!loop()->IsCurrent()) return Later([=, this] { OnReply(pending, reply); });
    if (ended_) return;
    pending->reply = reply;
    if (!reply.status.ok()) no_more_ = true;
    // The other replies of the engine's turn come first, so that they share one message.
    if (pending == &pending_.front()) Later([this] { Proceed(); });
  }

  void OnTimer() {
    for (const Pending& pending : pending_) {
      if (pending.give_up_at > EventLoop::Clock::now()) {
        return SetTimer(pending.give_up_at, [this] { OnTimer(); });
      }
      if (!pending.reply) calls_->engine->GiveUp(pending.log, pending.ticket);
    }
    timed_ = false;
  }

  void Proceed() {
    if (!ended_ && !writing_) Answer();
    ReadMore();
  }

  void Answer() {
    if (pending_.empty() && no_more_) return End(grpc::Status::OK);
    v1::AppendResponse response;
    while (!pending_.empty() && pending_.front().reply && (grouped_ || !writing_)) {
      const Pending& next = pending_.front();
      if (!next.reply->status.ok()) {
        if (writing_) break;
        return End(calls_->gate.Answer(next.log, next.reply->status, &context));
      }
      FillResponse(*next.reply, next.position, writing_ ? response.add_more() : &response);
      writing_ = true;
      bytes_ -= next.bytes;
      pending_.pop_front();
    }
    if (!writing_) return;
    stream_.Write(response, Then([this](bool ok) {
                    writing_ = false;
                    ok ? Proceed() : context.TryCancel();
                  }));
  }

  void End(const grpc::Status& status) {
    stream_.Finish(status, Then([](bool) {}));
    OnCancel();
  }

  const LogCalls* const calls_;
  grpc::ServerAsyncReaderWriter<v1::AppendResponse, v1::AppendRequest> stream_{&context};
  v1::AppendRequest request_;
  std::deque<Pending> pending_;
  size_t bytes_ = 0;  // of pending_
  std::string last_log_, last_source_;
  uint64_t last_position_ = 0;
  bool reading_ = false;
  bool writing_ = false;
  bool timed_ = false;    // the timer is set
  bool grouped_ = false;  // the client understands `more`
  bool no_more_ = false;  // the client has sent everything, or a request has failed
  bool ended_ = false;
};

}  // namespace

void ServeAppendStream(RpcServer* server, const LogCalls* calls) {
  server->Serve<AppendStream>(calls);
}

}  // namespace kembar
