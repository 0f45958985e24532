// SPDX-License-Identifier: Apache-2.0
#include "tools/documents/upload.h"

#include <grpcpp/grpcpp.h>

#include "proto/wire/limits.h"

namespace kembar::documents {
namespace {

constexpr size_t kWindowBytes = size_t{16} << 20;
// Chunks are limited separately from bytes, because small files have small chunks.
constexpr size_t kWindowChunks = 4'096;
static_assert(kWindowChunks <= kDigestsMax, "one call asks for a whole window");
// One attempt is short, so that a stop or a dead primary is noticed soon.
constexpr client::Millis kAttempt(5'000);

Status Stopped() { return {Code::kCancelled, "stopping"}; }

}  // namespace

Status Uploader::Call(const client::PrimaryFollower::CallFn& call) {
  return follower_->Call(call, client::Deadline::After(options_.timeout), kAttempt, stop_);
}

Status Uploader::Add(const Digest& digest, std::string bytes) {
  if (stop_.stop_requested()) return Stopped();
  ++totals_.chunks;
  const auto [name, is_new] = given_.emplace(AsBytes(digest));
  if (!is_new) return {};
  window_bytes_ += bytes.size();
  window_.emplace_back(*name, std::move(bytes));
  if (window_bytes_ < kWindowBytes && window_.size() < kWindowChunks) return Status::Ok();
  return Flush();
}

void Uploader::Clear() {
  window_.clear();
  window_bytes_ = 0;
  given_.clear();
}

Status Uploader::Flush() {
  if (window_.empty()) return {};
  auto asked = client::RequestFor<v1::ChunksRequest>(follower_->log());
  for (const auto& [digest, bytes] : window_) asked.add_digests(digest);
  v1::MissingResponse answer;
  const auto ask = [&](client::NodeStubs& node, grpc::ClientContext* context) {
    return node.blob->Missing(context, asked, &answer);
  };
  RETURN_IF_ERROR(Call(ask).Prepend("ask what is missing"));
  const std::set<std::string> missing(answer.digests().begin(), answer.digests().end());
  std::erase_if(window_, [&missing](const auto& chunk) { return !missing.contains(chunk.first); });
  while (!window_.empty()) RETURN_IF_ERROR(Put());
  window_bytes_ = 0;
  return {};
}

// Sends the first chunks of the window, as many as fit into one call.
Status Uploader::Put() {
  auto request = client::RequestFor<v1::PutRequest>(follower_->log());
  uint64_t size = 0;
  do {
    size += window_.front().second.size();
    request.add_chunks(std::move(window_.front().second));
    window_.pop_front();
  } while (!window_.empty() && size + window_.front().second.size() <= kPutBytesMax);
  if (!client::WaitUnlessStopped(stop_, free_at_)) return Stopped();
  if (options_.bytes_per_s > 0) {
    const std::chrono::microseconds takes(size * 1'000'000 / options_.bytes_per_s);
    free_at_ = std::chrono::steady_clock::now() + takes;
  }
  v1::PutResponse response;
  const auto deadline = client::Deadline::After(options_.timeout);
  const auto put = [&](client::NodeStubs& node, grpc::ClientContext* context) {
    // On a slow line, four MiB take longer than other calls. Allow the whole timeout.
    deadline.ApplyTo(context);
    return node.blob->Put(context, request, &response);
  };
  RETURN_IF_ERROR(Call(put).Prepend("send chunks"));
  totals_.sent += static_cast<uint64_t>(request.chunks_size());
  totals_.bytes_sent += size;
  return {};
}

Status Uploader::Ensure() {
  RETURN_IF_ERROR(Flush());
  for (auto next = given_.begin(); next != given_.end();) {
    auto request = client::RequestFor<v1::ChunksRequest>(follower_->log());
    for (size_t i = 0; i < kDigestsMax && next != given_.end(); ++i) request.add_digests(*next++);
    v1::EnsureResponse response;
    const Status status = Call([&](client::NodeStubs& node, grpc::ClientContext* context) {
      return node.blob->Ensure(context, request, &response);
    });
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
