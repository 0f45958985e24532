// SPDX-License-Identifier: Apache-2.0
// upload.cc — see upload.h.
#include "tools/documents/upload.h"

#include <grpcpp/grpcpp.h>

#include "proto/wire/limits.h"

namespace kembar::documents {
namespace {

constexpr size_t kWindowBytes = size_t{16} << 20;
// Chunks are limited separately from bytes, because small files have small chunks.
constexpr size_t kWindowChunks = 4'096;
static_assert(kWindowChunks <= kDigestsMax, "one call asks for a whole window");
// For one attempt; short, so that a stop or a dead primary is noticed.
constexpr client::Millis kAttempt(5'000);

Status Stopped() { return {Code::kCancelled, "stopping"}; }

std::string Bytes(const Digest& digest) { return std::string(AsBytes(digest)); }

}  // namespace

Uploader::Uploader(client::PrimaryFollower* follower, UploadOptions options, std::stop_token stop)
    : follower_(follower), options_(options), stop_(std::move(stop)) {}

// Calls the primary until it answers, a retry cannot solve the error, or the deadline passes.
template <class Call>
Status Uploader::CallPrimary(const client::Deadline& deadline, const Call& call) {
  client::Backoff backoff;
  Status last;
  do {
    if (stop_.stop_requested()) return Stopped();
    Result<std::shared_ptr<client::NodeStubs>> node = follower_->Get(deadline.Within(kAttempt));
    if (!node.ok()) {
      last = node.status();
      continue;
    }
    grpc::ClientContext context;
    deadline.Within(kAttempt).ApplyTo(&context);
    const grpc::Status result = call(**node, &context);
    if (result.ok()) return Status::Ok();
    const bool silent = IsUnexplained(result);
    Status status = FromGrpc(result, context);
    if (!IsRetryable(status.code())) return status;
    follower_->Failed(PrimaryFrom(context));
    if (last.ok() || !silent) last = std::move(status);
  } while (backoff.Wait(deadline));
  return last;
}

Status Uploader::Add(const Digest& digest, std::string bytes) {
  ++totals_.chunks;
  given_.insert(digest);
  window_bytes_ += bytes.size();
  window_.emplace_back(digest, std::move(bytes));
  if (window_bytes_ < kWindowBytes && window_.size() < kWindowChunks) return Status::Ok();
  return Flush();
}

void Uploader::Clear() {
  window_.clear();
  window_bytes_ = 0;
  given_.clear();
}

Status Uploader::Flush() {
  if (window_.empty()) return Status::Ok();
  auto asked = client::RequestFor<v1::MissingRequest>(follower_->log());
  for (const auto& [digest, bytes] : window_) asked.add_digests(Bytes(digest));
  v1::MissingResponse answer;
  const auto ask = [&](client::NodeStubs& node, auto* context) {
    return node.blob->Missing(context, asked, &answer);
  };
  const Status status = CallPrimary(client::Deadline::After(options_.timeout), ask);
  RETURN_IF_ERROR(status.Prepend("ask what is missing"));
  std::set<std::string> missing(answer.digests().begin(), answer.digests().end());
  auto request = client::RequestFor<v1::PutRequest>(follower_->log());
  size_t size = 0;
  for (auto& [digest, bytes] : window_) {
    if (missing.erase(Bytes(digest)) == 0) continue;
    if (size + bytes.size() > kPutBytesMax) {
      RETURN_IF_ERROR(Put(&request));
      size = 0;
    }
    size += bytes.size();
    request.add_chunks(std::move(bytes));
  }
  RETURN_IF_ERROR(Put(&request));
  window_.clear();
  window_bytes_ = 0;
  return Status::Ok();
}

// Sends these chunks, and removes them from the request.
Status Uploader::Put(v1::PutRequest* request) {
  if (request->chunks().empty()) return Status::Ok();
  uint64_t size = 0;
  for (const std::string& chunk : request->chunks()) size += chunk.size();
  if (!client::WaitUnlessStopped(stop_, free_at_)) return Stopped();
  if (options_.bytes_per_s > 0) {
    const std::chrono::duration<double> takes(static_cast<double>(size) /
                                              static_cast<double>(options_.bytes_per_s));
    free_at_ = std::chrono::steady_clock::now() +
               std::chrono::duration_cast<std::chrono::steady_clock::duration>(takes);
  }
  v1::PutResponse response;
  const auto deadline = client::Deadline::After(options_.timeout);
  const Status status = CallPrimary(deadline, [&](client::NodeStubs& node, auto* context) {
    // On a slow line, four MiB take longer than other calls. Allow the whole timeout.
    deadline.ApplyTo(context);
    return node.blob->Put(context, *request, &response);
  });
  RETURN_IF_ERROR(status.Prepend("send chunks"));
  totals_.sent += static_cast<uint64_t>(request->chunks_size());
  totals_.bytes_sent += size;
  request->clear_chunks();
  return Status::Ok();
}

Status Uploader::Ensure() {
  RETURN_IF_ERROR(Flush());
  for (auto next = given_.begin(); next != given_.end();) {
    auto request = client::RequestFor<v1::EnsureRequest>(follower_->log());
    for (size_t i = 0; i < kDigestsMax && next != given_.end(); ++i) {
      request.add_digests(Bytes(*next++));
    }
    v1::EnsureResponse response;
    const auto ensure = [&](client::NodeStubs& node, auto* context) {
      return node.blob->Ensure(context, request, &response);
    };
    const Status status = CallPrimary(client::Deadline::After(options_.timeout), ensure);
    // The primary lacks some chunks: it is a new primary, and we sent them to the old one.
    if (status.code() == Code::kPrecondition) {
      return Status(Code::kGap, "the primary changed: " + status.message());
    }
    RETURN_IF_ERROR(status.Prepend("keep chunks at both sites"));
  }
  Clear();
  return Status::Ok();
}

}  // namespace kembar::documents
