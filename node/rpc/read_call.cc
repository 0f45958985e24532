// SPDX-License-Identifier: Apache-2.0
// read_call.cc — Read and Watch send committed records in batches, which a worker reads. A Watch
// that has caught up holds no thread.
#include <algorithm>
#include <utility>

#include "node/rpc/calls.h"
#include "proto/wire/convert.h"
#include "proto/wire/rpc_status.h"

namespace kembar {
namespace {

// The first answer is small, and each answer that the client reads doubles the size of the next. So
// a client that reads nothing costs little.
constexpr size_t kFirstBatchBytes = size_t{16} << 10;
constexpr size_t kBatchBytesMax = size_t{256} << 10;

// A call waits for one thing at a time: for a commit, for a worker, or for a write.
class ReadCall final : public Call {
 public:
  ReadCall(RpcServer* server, const LogCalls* calls, bool follow)
      : Call(server), calls_(calls), follow_(follow) {}

  void Request(void* tag) {
    follow_ ? calls_->service->RequestWatch(&context, &request_, &writer_, queue(), queue(), tag)
            : calls_->service->RequestRead(&context, &request_, &writer_, queue(), queue(), tag);
  }
  void Begin() {
    next_ = std::max<uint64_t>(request_.from(), 1);
    Continue(/*woken=*/false);
  }
  void OnCancel() {
    cancelled_ = true;
    calls_->engine->CancelWait(wait_id_);
  }
  grpc::ServerContext context;

 private:
  void Continue(bool woken) {
    if (cancelled_) return;
    if (const Status allowed = Admit(); !allowed.ok()) return End(allowed);
    const uint64_t to = request_.to() == 0 ? UINT64_MAX : request_.to();
    const uint64_t commit = calls_->engine->CommitIndex(log_);
    if (const uint64_t limit = std::min(to, commit); next_ <= limit) {
      return calls_->workers->Run(Kept([this, limit, commit] { Send(limit, commit); }));
    }
    if (next_ > to || !follow_) return End({});
    // The engine wakes a call without a new record only when it stops.
    if (woken) return End({Code::kUnavailable, "the node is stopping", "go on at another node"});
    wait_id_ = calls_->engine->WaitCommit(
        log_, next_ - 1, Kept([this] { Later([this] { Continue(/*woken=*/true); }); }));
  }

  // This runs before each answer, because the caller may lose his right while he follows the log.
  Status Admit() {
    ASSIGN_OR_RETURN(log_, calls_->gate.Log(context, Right::kRead, request_.log()));
    if (entered_) return {};
    ASSIGN_OR_RETURN(entered_, calls_->readers.Enter(context));
    return {};
  }

  void End(const Status& status) {
    writer_.Finish(ToGrpc(status, &context), Then([](bool) {}));
  }

  // This runs on a worker.
  void Send(uint64_t limit, uint64_t commit) {
    if (const Status read = Fill(limit, commit); !read.ok()) return End(read);
    batch_bytes_ = std::min(2 * batch_bytes_, kBatchBytesMax);
    writer_.Write(response_,
                  Then([this](bool ok) { ok ? Continue(/*woken=*/false) : context.TryCancel(); }));
  }

  Status Fill(uint64_t limit, uint64_t commit) {
    Result<FrameBatch> batch = calls_->engine->store()->Read(log_, next_, limit, batch_bytes_);
    if (!batch.ok()) return batch.status();
    response_.Clear();
    response_.set_commit_index(commit);
    for (const std::string& frame : batch->frames) {
      Status status = FrameToProto(frame, request_.with_frames(), response_.add_records());
      if (!status.ok()) return status.Prepend("log " + log_ + " index " + std::to_string(next_));
      ++next_;
    }
    return {};
  }

  const LogCalls* const calls_;
  const bool follow_;
  v1::ReadRequest request_;
  v1::ReadResponse response_;
  grpc::ServerAsyncWriter<v1::ReadResponse> writer_{&context};
  std::string log_;
  std::optional<std::shared_ptr<void>> entered_;  // counts this call
  uint64_t next_ = 1;
  size_t batch_bytes_ = kFirstBatchBytes;
  uint64_t wait_id_ = 0;
  bool cancelled_ = false;
};

}  // namespace

void ServeReadAndWatch(RpcServer* server, const LogCalls* calls) {
  for (const bool follow : {false, true}) server->Serve<ReadCall>(calls, follow);
}

}  // namespace kembar
