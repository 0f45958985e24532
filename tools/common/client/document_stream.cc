// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/document_stream.h"

#include <grpc/support/time.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "proto/wire/rpc_status.h"
#include "replicator/schema/limits.h"

namespace kembar::client {

// A call of Blob.Get. It is asynchronous, because each of its answers has a time limit of its own.
class DocumentStream::ChunkCall {
 public:
  ChunkCall(NodeStubs* node, const v1::ChunksRequest& request, Millis silence)
      : node_(node),
        silence_(silence),
        reader_(node->blob->AsyncGet(&context_, request, &queue_, this)) {
    open_ = Await();
  }
  ~ChunkCall() {
    if (!ended_) {
      context_.TryCancel();
      End().IgnoreError();  // nobody wants the rest
    }
    queue_.Shutdown();
    void* tag = nullptr;
    for (bool ok = false; queue_.Next(&tag, &ok);) {
    }
  }

  const NodeStubs* node() const { return node_; }

  // Nothing: no more chunks come, and End says why.
  std::optional<std::string> Read() {
    if (!open_) return std::nullopt;
    v1::GetResponse answer;
    reader_->Read(&answer, this);
    open_ = Await();
    return open_ ? std::optional(std::move(*answer.mutable_chunk())) : std::nullopt;
  }

  Status End() {
    grpc::Status status;
    reader_->Finish(&status, this);
    Await();
    ended_ = true;
    if (silent_) status = {grpc::StatusCode::DEADLINE_EXCEEDED, "Deadline Exceeded"};
    return FromGrpc(status, context_);
  }

 private:
  // Waits for the one operation that is under way. False: it has failed.
  bool Await() {
    void* tag = nullptr;
    bool ok = false;
    const gpr_timespec until = gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                                            gpr_time_from_millis(silence_.count(), GPR_TIMESPAN));
    if (queue_.AsyncNext(&tag, &ok, until) == grpc::CompletionQueue::GOT_EVENT) return ok;
    silent_ = true;
    context_.TryCancel();
    queue_.Next(&tag, &ok);
    return false;
  }

  const NodeStubs* const node_;
  const Millis silence_;
  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  const std::unique_ptr<grpc::ClientAsyncReader<v1::GetResponse>> reader_;
  bool open_ = false, silent_ = false, ended_ = false;
};

DocumentStream::DocumentStream(Fetcher* fetcher, std::span<const Document* const> documents)
    : fetcher_(fetcher), starts_{0} {
  for (const Document* const document : documents) {
    for (const Digest& digest : document->chunks)
      chunks_.push_back({digest, std::min<uint64_t>(document->size, kChunkBytesMax)});
    starts_.push_back(chunks_.size());
  }
}

DocumentStream::~DocumentStream() = default;

// With `ahead`, a new call also asks for the chunks that follow.
Result<std::string> DocumentStream::GetFrom(NodeStubs* node, size_t at, bool ahead) {
  constexpr uint64_t kBytesOfCall = uint64_t{8} << 20;  // they may all wait in memory
  if (!call_ || call_->node() != node || next_ != at) {
    auto request = RequestFor<v1::ChunksRequest>(fetcher_->log_);
    const size_t last = std::min(chunks_.size(), at + (ahead ? Fetcher::kChunksAtOnce : 1));
    uint64_t bytes = 0;
    for (next_ = end_ = at; end_ < last && bytes < kBytesOfCall; ++end_) {
      request.add_digests(std::string(AsBytes(chunks_[end_].digest)));
      bytes += chunks_[end_].bytes_max;
    }
    call_ = std::make_unique<ChunkCall>(node, request, fetcher_->silence_);
  }
  std::optional<std::string> chunk = call_->Read();
  const bool intact = chunk && Sha256({*chunk}) == chunks_[at].digest;
  if (intact && ++next_ < end_) return *std::move(chunk);
  const std::unique_ptr<ChunkCall> last_use = std::move(call_);
  if (intact) {
    last_use->End().IgnoreError();  // all its chunks have come
    return *std::move(chunk);
  }
  if (!chunk) RETURN_IF_ERROR(last_use->End());
  return Status(Code::kNotFound, Msg());
}

Result<std::string> DocumentStream::Get(size_t at) {
  const Nodes& nodes = fetcher_->nodes_;
  const size_t first = fetcher_->first_;
  Status silent;
  for (size_t turn = 0; turn < nodes.size(); ++turn) {
    RETURN_IF_ERROR(fetcher_->stopped());
    const size_t node = (first + turn) % nodes.size();
    Result<std::string> chunk = GetFrom(nodes[node].get(), at, /*ahead=*/turn == 0);
    if (chunk.ok()) return chunk;
    if (Fetcher::HasAnswered(chunk.status())) continue;
    silent = chunk.status().Prepend(Msg("node {}", {nodes[node]->address}));
    if (node == fetcher_->first_) fetcher_->first_ = (node + 1) % nodes.size();
  }
  // Say "missing" only if all nodes have answered.
  if (silent.ok()) return Status(Code::kNotFound, Msg("missing at every reachable site"));
  return Status(Code::kTimeout, Msg("not fetched: {}", {silent.what()}));
}

Status DocumentStream::Fetch(size_t number, const std::function<Status(std::string_view)>& each) {
  const size_t count = starts_.at(number + 1) - starts_[number];
  for (size_t i = 0; i < count; ++i) {
    const Result<std::string> chunk = Get(starts_[number] + i);
    if (!chunk.ok()) return chunk.status().Prepend(Msg("chunk {} of {}", {i + 1, count}));
    RETURN_IF_ERROR(each(*chunk));
  }
  return {};
}

}  // namespace kembar::client
