// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/appender.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>

#include "node/connection/tcp_connection.h"
#include "proto/wire/limits.h"
#include "replicator/base/check.h"

namespace kembar::client {
namespace {

// Small batches are sent together, in messages of at most this size.
constexpr size_t kSharedMessageBytes = size_t{128} << 10;
// While an acknowledgement is late, the appender looks this often whether its data still leaves.
constexpr Millis kCheckLinkEvery{250};

}  // namespace

// One AppendStream call. A read is always pending until the stream has ended.
struct Appender::Stream {
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<v1::AppendRequest, v1::AppendResponse>> call;
  v1::AppendResponse response;
  grpc::Status status;
  bool writing = false;
  bool broken = false;    // nothing more can be written
  bool finished = false;  // `status` is set

  bool ended() const { return finished && !writing; }
  // Returns the tag for a write.
  void* BeginWrite() {
    writing = true;
    return Completions::Then([this](bool ok) {
      writing = false;
      broken = broken || !ok;
    });
  }
};

Appender::Appender(Cluster* cluster, AppenderOptions options, AckFn on_ack)
    : options_(std::move(options)), on_ack_(std::move(on_ack)), follower_(cluster, options_.log) {}

Appender::~Appender() { Cancel(); }

void Appender::Cancel() {
  failed_ = Status(Code::kCancelled, Msg("the stream was cancelled"));
  if (!stream_) return;
  stream_->context.TryCancel();
  while (!stream_->ended()) completions_.Poll(Deadline::Never().when());
}

Status Appender::Start() {
  const Deadline deadline = Deadline::After(options_.timeout);
  ASSIGN_OR_RETURN(const v1::SourcePositionResponse answer,
                   ReadSourcePosition(&follower_, options_.source, deadline)
                       .Prepend(Msg("ask for the position of {}", {options_.source})));
  last_position_ = answer.position();
  return Status::Ok();
}

Status Appender::Append(uint64_t position, std::vector<v1::Draft> drafts, bool await_commit) {
  CHECK(position > last_position_);
  auto request = RequestFor<v1::AppendRequest>(options_.log);
  request.set_source(options_.source);
  request.set_position(position);
  request.set_after_position(last_position_);
  request.set_await_commit(await_commit);
  for (v1::Draft& draft : drafts) *request.add_drafts() = std::move(draft);
  const size_t bytes = request.ByteSizeLong();
  RETURN_IF_ERROR(WaitUntil([&] {
    return pending_.size() < options_.window &&
           (pending_.empty() || pending_bytes_ + bytes <= options_.window_bytes);
  }));
  pending_.push_back({std::move(request), bytes});
  pending_bytes_ += bytes;
  last_position_ = position;
  return WaitUntil([this] { return pending_bytes_ - sent_bytes_ < kSharedMessageBytes; });
}

Status Appender::Finish() {
  return WaitUntil([this] { return pending_.empty(); });
}

Status Appender::WaitUntil(const std::function<bool()>& reached, const Deadline& deadline) {
  while (failed_.ok() && !reached() && !deadline.expired()) {
    const auto began = std::chrono::steady_clock::now();
    const size_t before = pending_.size();
    if (const Status status = Step(deadline); !status.ok()) failed_ = status;
    waited_ += std::chrono::steady_clock::now() - began;
    if (pending_.empty() || pending_.size() < before) waited_ = {};
  }
  return failed_;
}

// Takes the next possible step, or waits until one is possible.
Status Appender::Step(const Deadline& deadline) {
  const Deadline give_up = Deadline::After(std::chrono::ceil<Millis>(options_.timeout - waited_));
  if (stream_ && stream_->ended()) return OnEnd(give_up);
  if (sent_ < pending_.size()) {
    if (!stream_) return Open(give_up);
    if (!stream_->writing && !stream_->broken) {
      Write();
      return {};
    }
  }
  const Deadline next_check = pending_.empty() ? give_up : give_up.Within(kCheckLinkEvery);
  const bool handled = completions_.Poll(std::min(deadline.when(), next_check.when()));
  if (!handled && next_check.expired() && stream_ &&
      TcpConnection(stream_->context.peer()).IsSending()) {
    waited_ = {};  // a large batch is still on its way over a slow link
    return {};
  }
  if (handled || pending_.empty() || !give_up.expired()) return {};
  Cancel();
  return last_trouble_.ok() ? follower_.WhyNotAcknowledged(options_.timeout) : last_trouble_;
}

Status Appender::Open(const Deadline& give_up) {
  const Result<std::shared_ptr<NodeStubs>> stubs = follower_.Get(give_up);
  if (!stubs.ok()) return last_trouble_.ok() ? stubs.status() : last_trouble_;
  stream_ = std::make_unique<Stream>();
  stream_->call = (*stubs)->log->AsyncAppendStream(&stream_->context, completions_.queue(),
                                                   stream_->BeginWrite());
  Read();
  return {};
}

// Handles the end of a stream. OK: another one may be opened.
Status Appender::OnEnd(const Deadline& give_up) {
  const bool silent = IsUnexplained(stream_->status);
  Status status = FromGrpc(stream_->status, stream_->context);
  if (status.ok()) status = Status(Code::kUnavailable, Msg("the node closed the stream"));
  follower_.Failed(PrimaryFrom(stream_->context));
  stream_.reset();
  sent_ = sent_bytes_ = 0;
  if (!IsRetryable(status.code())) return status;
  if (pending_.empty()) return {};
  // An end without a reason must not replace an earlier error that has one.
  if (!silent || last_trouble_.ok()) last_trouble_ = status;
  if (backoff_.Wait(give_up)) return {};
  return last_trouble_.code() == Code::kTimeout && silent
             ? follower_.WhyNotAcknowledged(options_.timeout)
             : last_trouble_;
}

// Sends several batches in one message. It only points to the later ones, so nothing is copied.
void Appender::Write() {
  v1::AppendRequest& message = pending_[sent_].request;
  size_t bytes = pending_[sent_++].bytes;
  auto* const more = message.mutable_more();
  while (sent_ < pending_.size() && more->size() + 1 < kAppendsInMessageMax &&
         bytes + pending_[sent_].bytes <= kSharedMessageBytes) {
    more->UnsafeArenaAddAllocated(&pending_[sent_].request);
    bytes += pending_[sent_++].bytes;
  }
  sent_bytes_ += bytes;
  stream_->call->Write(message, stream_->BeginWrite());
  more->UnsafeArenaExtractSubrange(0, more->size(), nullptr);
}

void Appender::Read() {
  stream_->call->Read(&stream_->response, Completions::Then([this](bool ok) {
    if (!ok) {
      stream_->broken = true;
      return stream_->call->Finish(&stream_->status,
                                   Completions::Then([this](bool) { stream_->finished = true; }));
    }
    if (failed_.ok()) failed_ = OnResponse(stream_->response);
    for (const v1::AppendResponse& next : stream_->response.more()) {
      if (failed_.ok()) failed_ = OnResponse(next);
    }
    Read();
  }));
}

Status Appender::OnResponse(const v1::AppendResponse& response) {
  if (sent_ == 0 || pending_.front().request.position() != response.position()) {
    return {Code::kInternal, Msg("answer for position {} of {}, which was not sent",
                                 {response.position(), options_.source})};
  }
  if (on_ack_) on_ack_(response);
  pending_bytes_ -= pending_.front().bytes;
  sent_bytes_ -= pending_.front().bytes;
  pending_.pop_front();
  --sent_;
  backoff_.Reset();
  last_trouble_ = Status::Ok();
  return {};
}

}  // namespace kembar::client
