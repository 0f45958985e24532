// SPDX-License-Identifier: Apache-2.0
// The service Log (log.proto): clients append and read records.
#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "kembar/v1/log.grpc.pb.h"
#include "node/connection/connection.h"
#include "node/rpc/lost_records.h"
#include "node/rpc/services.h"
#include "proto/wire/convert.h"
#include "proto/wire/gathered_watch.h"
#include "proto/wire/limits.h"
#include "replicator/log/items.h"
#include "replicator/text/texts.h"

namespace kembar {
namespace {

constexpr size_t kWaitingBytesMax = size_t{8} << 20;  // unanswered requests of one stream
// The first answer is small, and each answer that the client reads doubles the size of the next. So
// a client that reads nothing costs little.
constexpr size_t kFirstBatchBytes = size_t{16} << 10;
constexpr size_t kBatchBytesMax = size_t{256} << 10;
constexpr size_t kRecentBytesMax = size_t{16} << 20;  // a larger batch is read from the store
constexpr size_t kLoopBytesMax = size_t{64} << 10;    // for so little, no worker is woken

void FillResponse(const Reply& reply, uint64_t position, v1::AppendResponse* out) {
  out->set_index(reply.index);
  out->set_epoch(reply.epoch);
  out->set_sites(reply.sites);
  out->set_duplicate(reply.repeated != nullptr);
  out->set_position(position);
  out->set_uncommitted(reply.uncommitted);
}

Status CheckParsed(const v1::AppendRequest& request) {
  const auto& unknown = v1::AppendRequest::GetReflection()->GetUnknownFields(request);
  if (unknown.empty() || unknown.field(0).number() != kRefusedField) return {};
  return {Code::kInvalid,
          Msg("the append is malformed, or has more than {} drafts and documents in all",
              {CountMsg(kMessageElementsMax)}),
          Msg("append it in smaller batches")};
}

Result<AppendRequest> AppendOf(v1::AppendRequest* request, Sight of_call) {
  AppendRequest append;
  RETURN_IF_ERROR(FromProto(request, &append));
  if (!request->await_commit()) append.sight = of_call;
  return append;
}

struct LogService final : v1::Log::AsyncService {
  using AppendCall = WaitingCall<LogService, v1::AppendRequest, v1::AppendResponse>;
  using PositionCall =
      WaitingCall<LogService, v1::SourcePositionRequest, v1::SourcePositionResponse>;

  explicit LogService(ServiceParts parts_in) : parts(std::move(parts_in)) {}

  Status OnAppend(const std::shared_ptr<AppendCall>& call) {
    v1::AppendRequest& request = call->request;
    RETURN_IF_ERROR(CheckParsed(request));
    ASSIGN_OR_RETURN(const std::string log,
                     parts.gate->LogToAppend(call->context, request.log(), request.source()));
    ASSIGN_OR_RETURN(AppendRequest append, AppendOf(&request, SightOf(call->context)));
    RETURN_IF_ERROR(parts.gate->CheckAuthors(call->context, log, append.source, append.drafts));
    const Ticket ticket = Submit(log, std::move(append), [call](const Reply& reply) {
      FillResponse(reply, call->request.position(), &call->response);
      call->End(reply.status);
    });
    call->Wait([this, log, ticket] { parts.engine->GiveUp(log, ticket); });
    return {};
  }

  Status OnPosition(const std::shared_ptr<PositionCall>& call) {
    ASSIGN_OR_RETURN(const std::string log,
                     parts.gate->Log(call->context, Right::kRead, call->request.log()));
    if (call->request.source().empty()) return {Code::kInvalid, Msg("source: must be named")};
    workers.Run([call, log, engine = parts.engine, sight = SightOf(call->context)] {
      const auto last = engine->store()->LastPosition(log, call->request.source(),
                                                      engine->ReachOf(log, sight).index);
      if (!last.ok()) return call->End(last.status());
      call->response.set_position(last->position);
      call->response.set_index(last->index);
      call->End({});
    });
    return {};
  }

  // Appends, and returns the ticket. `then` receives the reply on any thread. If the position was
  // taken already, a worker first compares what the log holds there with the request: kGap if they
  // differ.
  Ticket Submit(const std::string& log, AppendRequest request, Engine::ReplyFn then) {
    return parts.engine->Append(
        log, std::move(request), [this, log, then = std::move(then)](const Reply& reply) {
          if (!reply.status.ok() || reply.repeated == nullptr) return then(reply);
          workers.Run([this, log, reply, then] {
            const AppendRequest& asked = *reply.repeated;
            Reply whole = reply;
            const Result<uint64_t> last =
                FindBatch(*parts.engine->store(), log, asked.source, asked.position, asked.drafts);
            whole.status = last.status();
            if (last.ok()) whole.index = *last;
            then(whole);
          });
        });
  }

  const ServiceParts parts;
  StreamLimit readers{1'024};  // limits the calls of Read and Watch
  Workers workers{"kembar-log", 2};
};

// Reads a bounded number of requests ahead, appends them as they come, and answers in order. The
// first failure ends the stream.
class AppendStream final : public AsyncCall {
 public:
  AppendStream(RpcServer* server, LogService* service) : AsyncCall(server), service_(service) {}

  void Request(void* tag) override {
    service_->RequestAppendStream(&context, &stream_, queue(), queue(), tag);
  }
  void Begin() override {
    sight_ = SightOf(context);
    ReadMore();
  }
  // Gives up all requests that have no answer yet.
  void OnCancel() override {
    ended_ = true;
    for (const Pending& pending : std::exchange(pending_, {})) {
      if (!pending.reply) engine_->GiveUp(pending.log, pending.ticket);
    }
  }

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
        pending_.size() >= service_->parts.stream_requests_max || bytes_ >= kWaitingBytesMax;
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
    const auto give_up_at = GiveUpTime(service_->parts.wait_ms);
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
    RETURN_IF_ERROR(CheckParsed(*request));
    // The caller's right is checked once for each message, and again when log or source change.
    pending->log = request->log();
    if (first || request->log() != last_log_ || request->source() != last_source_) {
      ASSIGN_OR_RETURN(pending->log, service_->parts.gate->LogToAppend(context, request->log(),
                                                                       request->source()));
    }
    ASSIGN_OR_RETURN(AppendRequest append, AppendOf(request, sight_));
    RETURN_IF_ERROR(
        service_->parts.gate->CheckAuthors(context, pending->log, append.source, append.drafts));
    // Each request continues the one before it. If that one is refused, this one is refused too, so
    // that the client can send both again in order.
    if (pending->log == last_log_ && append.source == last_source_ && !append.after_position) {
      append.after_position = last_position_;
    }
    last_log_ = pending->log;
    last_source_ = append.source;
    last_position_ = append.position;
    pending->ticket =
        service_->Submit(pending->log, std::move(append),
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
      if (!pending.reply) engine_->GiveUp(pending.log, pending.ticket);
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
    // In this loop `writing_` says that `response` has its first reply. Further ones go into
    // `more`. A failure waits for the next call, so that the replies before it are still sent.
    while (!pending_.empty() && pending_.front().reply && (grouped_ || !writing_)) {
      const Pending& next = pending_.front();
      if (!next.reply->status.ok()) {
        if (writing_) break;
        return End(service_->parts.gate->Answer(next.log, next.reply->status, &context));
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

  LogService* const service_;
  Engine* const engine_ = service_->parts.engine;
  grpc::ServerAsyncReaderWriter<v1::AppendResponse, v1::AppendRequest> stream_{&context};
  Sight sight_ = Sight::kCommitted;
  v1::AppendRequest request_;
  std::deque<Pending> pending_;
  size_t bytes_ = 0;  // the size of pending_
  std::string last_log_, last_source_;
  uint64_t last_position_ = 0;
  bool reading_ = false;
  bool writing_ = false;
  bool timed_ = false;    // the timer is set
  bool grouped_ = false;  // the client understands `more`
  bool no_more_ = false;  // the client has sent everything, or a request has failed
  bool ended_ = false;
};

// Read and Watch send the records that their caller may see, in batches. A call waits for one
// thing at a time: for a commit, for a worker, for a write, or for the end of a pause.
class ReadCall final : public AsyncCall {
 public:
  ReadCall(RpcServer* server, LogService* service, bool follow)
      : AsyncCall(server), service_(service), follow_(follow) {}

  void Request(void* tag) override {
    follow_ ? service_->RequestWatch(&context, &request_, &writer_, queue(), queue(), tag)
            : service_->RequestRead(&context, &request_, &writer_, queue(), queue(), tag);
  }
  void Begin() override {
    next_ = std::max<uint64_t>(request_.from(), 1);
    sight_ = SightOf(context);
    gathers_ = follow_ && context.client_metadata().contains(kGatherKey);
    if (gathers_) context.AddInitialMetadata(kGatherKey, "1");
    Continue(/*woken=*/false);
  }
  void OnCancel() override {
    cancelled_ = true;
    engine_->CancelWait(wait_id_);
    loop()->Cancel(pause_id_);
  }

 private:
  void Continue(bool woken) {
    if (cancelled_) return;
    if (const Status allowed = Admit(); !allowed.ok()) return End(allowed);
    const uint64_t to = request_.to() == 0 ? UINT64_MAX : request_.to();
    const Engine::Reach reach = engine_->ReachOf(log_, sight_);
    if (std::exchange(falls_, reach.falls).value_or(reach.falls) != reach.falls) {
      return End({Code::kUnavailable, Msg("this node is no longer the primary"),
                  Msg("go on at another node")});
    }
    const uint64_t commit = reach.index;
    if (const uint64_t limit = std::min(to, commit); next_ <= limit) {
      AccessGate::NoteReading(context, log_);
      if (const auto few = Recent(limit, kLoopBytesMax); !few.empty()) {
        return Send(few, limit, commit);
      }
      return service_->workers.Run(
          Kept([this, limit, commit] { Send(Recent(limit, kRecentBytesMax), limit, commit); }));
    }
    if (next_ > to || !follow_) return End({});
    // The engine wakes a call without a new record only when it stops.
    if (woken)
      return End({Code::kUnavailable, Msg("the node is stopping"), Msg("go on at another node")});
    wait_id_ = engine_->WaitCommit(
        log_, next_ - 1, Kept([this] { Later([this] { Continue(/*woken=*/true); }); }), sight_);
  }

  // This runs before each answer, because the caller may lose the right while it follows the log.
  Status Admit() {
    ASSIGN_OR_RETURN(log_, service_->parts.gate->Log(context, Right::kRead, request_.log()));
    if (entered_) return {};
    ASSIGN_OR_RETURN(entered_, service_->readers.Enter(context));
    return {};
  }

  void End(const Status& status) {
    writer_.Finish(ToGrpc(status, &context), Then([](bool) {}));
  }

  // Returns the batches from record next_ on, if the engine still has them in memory. A watch
  // usually wants what was just written, which is not worth reading back from the store.
  std::vector<SharedBatch> Recent(uint64_t limit, size_t bytes_max) const {
    if (!follow_) return {};
    return engine_->recent().Read(log_, batch_first_ != 0 ? batch_first_ : next_, limit, bytes_max);
  }

  // This runs on a worker, unless all records are in memory and are few.
  void Send(const std::vector<SharedBatch>& recent, uint64_t limit, uint64_t commit) {
    response_.Clear();
    response_.set_commit_index(commit);
    batch_first_ = 0;
    const Status read = recent.empty() ? FillFromStore(limit) : FillFrom(recent);
    if (!read.ok()) return End(read);
    batch_bytes_ = std::min(2 * batch_bytes_, kBatchBytesMax);
    writer_.Write(response_, Then([this](bool ok) { ok ? OnSent() : context.TryCancel(); }));
  }

  void OnSent() {
    if (cancelled_ || !gathers_ || next_ <= response_.commit_index())
      return Continue(/*woken=*/false);
    pause_id_ = loop()->After(kGatherPause, Kept([this] { Continue(/*woken=*/false); }));
  }

  Status FillFrom(const std::vector<SharedBatch>& recent) {
    size_t bytes = 0;
    for (const SharedBatch& batch : recent) {
      while (next_ <= batch->last_index()) {
        if (bytes >= batch_bytes_) {
          batch_first_ = batch->first_index;
          return {};
        }
        const std::string& frame = batch->frames[next_ - batch->first_index];
        bytes += frame.size();
        RETURN_IF_ERROR(Add(frame));
      }
    }
    return {};
  }

  Status FillFromStore(uint64_t limit) {
    // A watch stops where a batch in memory begins, so that its next answer needs no store.
    if (follow_) limit = std::min(limit, engine_->recent().NextBegin(log_, next_) - 1);
    // A reader needs no roots, so a gap never costs it the records that follow.
    const Store& store = *engine_->store();
    ASSIGN_OR_RETURN(const auto batch, ReadRecordsOrGap(store, log_, next_, limit, batch_bytes_));
    if (batch.frames.empty()) {
      if (!request_.past_damage()) return store.Read(log_, next_, next_, 1).status();
      const uint64_t first = std::exchange(next_, batch.last + 1);
      return DescribeGap(service_->parts, log_, first, batch.last, response_.add_lost());
    }
    for (const std::string& frame : batch.frames) RETURN_IF_ERROR(Add(frame));
    return {};
  }

  Status Add(const std::string& frame) {
    v1::Record* const record = response_.add_records();
    const Status status = FrameToProto(frame, request_.with_frames(), record);
    if (!status.ok()) return status.Prepend(Msg("log {} index {}", {log_, next_}));
    for (const char* prefix : {kRowPrefix, kPayloadPartPrefix, kLargeObjectPrefix}) {
      if (request_.without_row_payloads() && record->item().starts_with(prefix))
        record->clear_payload();
    }
    ++next_;
    return {};
  }

  LogService* const service_;
  Engine* const engine_ = service_->parts.engine;
  const bool follow_;
  v1::ReadRequest request_;
  v1::ReadResponse response_;
  grpc::ServerAsyncWriter<v1::ReadResponse> writer_{&context};
  std::string log_;
  std::optional<std::shared_ptr<void>> entered_;  // counts this call
  Sight sight_ = Sight::kCommitted;
  std::optional<uint64_t> falls_;  // as in Engine::Reach
  uint64_t next_ = 1;
  uint64_t batch_first_ = 0;  // where the batch in memory with record next_ begins; 0: not known
  size_t batch_bytes_ = kFirstBatchBytes;
  uint64_t wait_id_ = 0, pause_id_ = 0;
  bool gathers_ = false;  // the client wants a pause whenever it has all committed records
  bool cancelled_ = false;
};

}  // namespace

std::unique_ptr<grpc::Service> NewLogService(const ServiceParts& parts) {
  auto service = std::make_unique<LogService>(parts);
  RpcServer& server = *parts.server;
  server.Serve<LogService::AppendCall>(service.get(), &LogService::RequestAppend,
                                       &LogService::OnAppend);
  server.Serve<LogService::PositionCall>(service.get(), &LogService::RequestSourcePosition,
                                         &LogService::OnPosition);
  server.Serve<AppendStream>(service.get());
  for (const bool follow : {false, true}) server.Serve<ReadCall>(service.get(), follow);
  return service;
}

}  // namespace kembar
