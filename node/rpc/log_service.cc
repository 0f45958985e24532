// SPDX-License-Identifier: Apache-2.0
// log_service.cc — see services.h and calls.h: the service, unary Append, SourcePosition.
#include <algorithm>
#include <utility>

#include "node/rpc/calls.h"
#include "proto/wire/convert.h"
#include "proto/wire/rpc_status.h"
#include "replicator/log/items.h"

namespace kembar {
namespace {

class AppendCall final : public WaitingCall<v1::AppendRequest, v1::AppendResponse> {
 public:
  AppendCall(RpcServer* server, const LogCalls* calls)
      : WaitingCall(server, &calls->gate), calls_(calls) {}

  void Request(void* tag) {
    calls_->service->RequestAppend(&context, &request_, &responder_, queue(), queue(), tag);
  }
  void Begin() {
    const Result<std::string> log = gate_->LogToAppend(context, request_.log(), request_.source());
    AppendRequest append;
    const Status status = log.ok() ? FromProto(&request_, &append) : log.status();
    if (!status.ok()) return End(status);
    const Ticket ticket = calls_->Append(*log, std::move(append), Kept([this](const Reply& reply) {
      FillResponse(reply, request_.position(), &response_);
      End(reply.status);
    }));
    Wait(calls_->options.append_wait_ms,
         [this, log = *log, ticket] { calls_->engine->GiveUp(log, ticket); });
  }

 private:
  const LogCalls* const calls_;
};

class PositionCall final
    : public WaitingCall<v1::SourcePositionRequest, v1::SourcePositionResponse> {
 public:
  PositionCall(RpcServer* server, const LogCalls* calls)
      : WaitingCall(server, &calls->gate), calls_(calls) {}

  void Request(void* tag) {
    calls_->service->RequestSourcePosition(&context, &request_, &responder_, queue(), queue(), tag);
  }
  void Begin() {
    calls_->workers->Run(Kept([this] { End(Find()); }));
  }

 private:
  Status Find() {
    ASSIGN_OR_RETURN(const std::string log, gate_->Log(context, Right::kRead, request_.log()));
    if (request_.source().empty()) return {Code::kInvalid, "source: must be named"};
    const Engine& engine = *calls_->engine;
    ASSIGN_OR_RETURN(const SourcePosition last,
                     engine.store()->LastPosition(log, request_.source(), engine.CommitIndex(log)));
    response_.set_position(last.position);
    response_.set_index(last.index);
    return {};
  }

  const LogCalls* const calls_;
};

class LogService final : public v1::Log::AsyncService {
 public:
  LogService(RpcServer* server, const Gate& gate, const LogServiceOptions& options)
      : calls_{this, gate, gate.engine(), options, &workers_} {
    server->Serve<AppendCall>(&calls_);
    server->Serve<PositionCall>(&calls_);
    ServeAppendStream(server, &calls_);
    ServeReadAndWatch(server, &calls_);
  }

 private:
  Workers workers_{"kembar-log", 2};
  const LogCalls calls_;
};

}  // namespace

std::chrono::steady_clock::time_point GiveUpTime(const grpc::ServerContextBase& call,
                                                 int64_t wait_ms) {
  using std::chrono::milliseconds;
  std::chrono::nanoseconds wait = milliseconds(wait_ms);
  const std::chrono::nanoseconds left = call.deadline() - std::chrono::system_clock::now();
  if (left < std::chrono::hours(24 * 365)) {  // above this, the client has set no deadline
    const auto margin =
        std::clamp<std::chrono::nanoseconds>(left / 10, milliseconds(5), milliseconds(200));
    wait = std::max(left - margin, std::chrono::nanoseconds(0));
  }
  return std::chrono::steady_clock::now() + wait;
}

Ticket LogCalls::Append(const std::string& log, AppendRequest request, Engine::ReplyFn then) const {
  return engine->Append(
      log, std::move(request), [this, log, then = std::move(then)](const Reply& reply) {
        if (!reply.status.ok() || reply.repeated == nullptr) return then(reply);
        workers->Run([this, log, reply, then] {
          const AppendRequest& asked = *reply.repeated;
          Reply whole = reply;
          const Result<uint64_t> last =
              FindBatch(*engine->store(), log, asked.source, asked.position, asked.drafts);
          whole.status = last.status();
          if (last.ok()) whole.index = *last;
          then(whole);
        });
      });
}

void FillResponse(const Reply& reply, uint64_t position, v1::AppendResponse* out) {
  out->set_index(reply.index);
  out->set_epoch(reply.epoch);
  out->set_sites(reply.sites);
  out->set_duplicate(reply.repeated != nullptr);
  out->set_position(position);
}

std::unique_ptr<grpc::Service> NewLogService(RpcServer* server, const Gate& gate,
                                             const LogServiceOptions& options) {
  return std::make_unique<LogService>(server, gate, options);
}

}  // namespace kembar
