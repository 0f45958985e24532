// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/upload.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>

#include "proto/wire/limits.h"

namespace kembar::files {
namespace {

// A window fits into one call. Its chunks are limited too, because small files have small chunks.
constexpr size_t kWindowChunks = 4'096;
static_assert(kWindowChunks <= kDigestsMax, "one call asks for a whole window");
// One attempt is short, so that a stop or a dead primary is noticed soon.
constexpr client::Millis kAttempt(5'000);
// Several windows travel at once only while each is this quick. On a slow link they would share the
// link, and all pass their timeout together.
constexpr client::Millis kQuickWindow(1'000);
constexpr size_t kWindowsOnFastLink = 3;
// The mirrors must confirm these within one attempt, also on a slow link.
constexpr int kEnsuredAtOnce = 1'024;
static_assert(kEnsuredAtOnce <= kDigestsMax);

Status Stopped() { return {Code::kCancelled, Msg("stopping")}; }

v1::UploadClaim ClaimOfUpload(const UploadOptions& options) {
  return options.claims == nullptr ? v1::UploadClaim() : options.claims->current();
}

template <class Request>
Request ClaimedRequest(const std::string& log, const v1::UploadClaim& claim) {
  auto request = client::RequestFor<Request>(log);
  if (claim.uploader() != 0) *request.mutable_claim() = claim;
  return request;
}

template <class Chunks>
v1::ChunksRequest QuestionAbout(const std::string& log, const v1::UploadClaim& claim,
                                const Chunks& window) {
  auto asked = ClaimedRequest<v1::ChunksRequest>(log, claim);
  for (const auto& [digest, bytes] : window) asked.add_digests(digest);
  return asked;
}

template <class Chunks>
void KeepOnlyMissing(const v1::MissingResponse& answer, Chunks* window) {
  const std::set<std::string> missing(answer.digests().begin(), answer.digests().end());
  std::erase_if(*window, [&missing](const auto& chunk) { return !missing.contains(chunk.first); });
}

std::deque<v1::ChunksRequest> EnsureRequests(const std::string& log,
                                             const std::set<std::string>& digests, uint64_t urgency,
                                             const v1::UploadClaim& claim) {
  std::deque<v1::ChunksRequest> requests;
  for (const std::string& digest : digests) {
    if (requests.empty() || requests.back().digests_size() == kEnsuredAtOnce) {
      requests.push_back(ClaimedRequest<v1::ChunksRequest>(log, claim));
      requests.back().set_urgency(urgency);
    }
    requests.back().add_digests(digest);
  }
  return requests;
}

// Removes each request that has succeeded. Each has the whole `timeout`.
Status EnsureEach(client::PrimaryFollower* follower, std::deque<v1::ChunksRequest>* requests,
                  client::Millis timeout, const std::stop_token& stop) {
  const auto ensure = [&](client::NodeStubs& node, grpc::ClientContext* context) {
    const std::stop_callback on_stop(stop, [context] { context->TryCancel(); });
    v1::EnsureResponse response;
    return node.blob->Ensure(context, requests->front(), &response);
  };
  for (; !requests->empty(); requests->pop_front()) {
    const Status status = follower->Call(ensure, client::Deadline::After(timeout), kAttempt, stop);
    // The primary lacks some chunks: it is a new primary, and we sent them to the old one.
    if (status.code() == Code::kPrecondition) {
      return Status(Code::kGap, Msg("the primary changed: {}", {status.what()}));
    }
    RETURN_IF_ERROR(status.Prepend(Msg("keep chunks at both sites")));
  }
  return {};
}

bool AreMirrorsInSync(client::Cluster* cluster, const std::string& log) {
  const client::NodeView* const primary =
      cluster->Refresh(kAttempt).ok() ? cluster->Primary(log) : nullptr;
  return primary != nullptr && primary->Log(log)->state() == v1::LOG_STATE_PROTECTED;
}

}  // namespace

// One try to send a window, in a thread of its own. It does not use the follower.
struct Uploader::Attempt {
  void Run(client::NodeStubs* node, const std::string& log, client::Millis timeout) {
    const client::Deadline quick_until = client::Deadline::After(kQuickWindow);
    v1::MissingResponse answer;
    const auto ask = [&](grpc::ClientContext* context) {
      return node->blob->Missing(context, QuestionAbout(log, claim, window), &answer);
    };
    if (!Once(ask, std::min(kAttempt, timeout)).ok()) return;
    KeepOnlyMissing(answer, &window);
    if (window.empty()) return;
    auto request = ClaimedRequest<v1::PutRequest>(log, claim);
    for (auto& [digest, bytes] : window) {
      sent_bytes += bytes.size();
      request.add_chunks(std::move(bytes));
    }
    v1::PutResponse response;
    const client::Deadline deadline = client::Deadline::After(timeout);
    const Status put = Once(
        [&](grpc::ClientContext* context) { return node->blob->Put(context, request, &response); },
        timeout);
    if (put.ok()) {
      sent_chunks = std::exchange(window, {}).size();
      quick = !quick_until.expired();
      return;
    }
    sent_bytes = 0;
    if (deadline.expired()) timed_out = put;
    int number = 0;
    for (auto& [digest, bytes] : window) bytes = std::move(*request.mutable_chunks(number++));
  }

  template <class Fn>
  Status Once(const Fn& call, client::Millis timeout) const {
    grpc::ClientContext context;
    client::Deadline::After(timeout).ApplyTo(&context);
    const auto cancel = [&context] { context.TryCancel(); };
    const std::stop_callback on_stop(stop, cancel), on_abandon(abandon, cancel);
    return FromGrpc(call(&context), context);
  }

  Window window;  // afterwards: what must be sent again
  v1::UploadClaim claim;
  std::stop_token stop, abandon;
  Status timed_out;  // no time is left for another try
  uint64_t sent_chunks = 0, sent_bytes = 0;
  bool quick = false;
};

Status Uploader::Call(const client::PrimaryFollower::CallFn& call) {
  return follower_->Call(call, client::Deadline::After(options_.timeout), kAttempt, stop_);
}

Status Uploader::Add(const Digest& digest, std::string bytes) {
  if (stop_.stop_requested()) return Stopped();
  ++totals_.chunks;
  const auto [name, is_new] = given_.emplace(AsBytes(digest));
  if (!is_new) return {};
  // One Put carries at most kPutBytesMax, so the window leaves before this chunk would overfill it.
  if (window_bytes_ + bytes.size() > kPutBytesMax) RETURN_IF_ERROR(SendAhead());
  window_bytes_ += bytes.size();
  window_.emplace_back(*name, std::move(bytes));
  // A window that fills by its number of chunks is sent in this thread. It may pass those in the
  // background: chunks are named by their digests, so their order does not matter.
  return window_.size() < kWindowChunks ? Status() : Send(TakeWindow());
}

void Uploader::Clear() {
  if (!under_way_.empty()) std::exchange(abandon_, {}).request_stop();
  under_way_.clear();  // waits for the threads
  TakeWindow();
  given_.clear();
  expedites_ = false;
}

std::set<std::string> Uploader::TakeDigests() {
  std::set<std::string> digests = std::exchange(given_, {});
  Clear();
  return digests;
}

std::chrono::microseconds Uploader::TimeOf(uint64_t bytes) const {
  if (options_.bytes_per_s == 0) return {};
  return std::chrono::microseconds(bytes * 1'000'000 / options_.bytes_per_s);
}

client::Millis Uploader::Pause(uint64_t credit) const {
  const auto pause = free_at_ - std::chrono::steady_clock::now() - TimeOf(credit);
  return std::max(std::chrono::ceil<client::Millis>(pause), client::Millis(0));
}

Uploader::Window Uploader::TakeWindow() {
  window_bytes_ = 0;
  return std::exchange(window_, {});
}

Status Uploader::SendAhead() {
  // Only Put keeps the rate limit, and an Attempt does not.
  if (options_.bytes_per_s > 0) return Send(TakeWindow());
  RETURN_IF_ERROR(Await(under_way_max_ - 1));
  auto node = follower_->Get(client::Deadline::After(std::min(kAttempt, options_.timeout)));
  if (!node.ok()) return Send(TakeWindow());  // it goes on searching
  auto attempt = std::make_shared<Attempt>();
  attempt->window = TakeWindow();
  attempt->claim = ClaimOfUpload(options_);
  attempt->stop = stop_;
  attempt->abandon = abandon_.get_token();
  under_way_.push_back(std::async(
      std::launch::async,
      [attempt, stubs = *std::move(node), log = follower_->log(), timeout = options_.timeout] {
        attempt->Run(stubs.get(), log, timeout);
        return attempt;
      }));
  return {};
}

Status Uploader::Await(size_t most) {
  while (under_way_.size() > most) {
    const std::shared_ptr<Attempt> attempt = under_way_.front().get();
    under_way_.pop_front();
    totals_.sent += attempt->sent_chunks;
    totals_.bytes_sent += attempt->sent_bytes;
    under_way_max_ = attempt->quick ? kWindowsOnFastLink : 1;
    if (!attempt->timed_out.ok()) follower_->Failed();
    RETURN_IF_ERROR(attempt->timed_out.Prepend(Msg("send chunks")));
    RETURN_IF_ERROR(Send(std::move(attempt->window)));
  }
  return {};
}

Status Uploader::Send(Window window) {
  if (window.empty()) return {};
  const v1::ChunksRequest asked = QuestionAbout(follower_->log(), ClaimOfUpload(options_), window);
  v1::MissingResponse answer;
  const auto ask = [&](client::NodeStubs& node, grpc::ClientContext* context) {
    return node.blob->Missing(context, asked, &answer);
  };
  RETURN_IF_ERROR(Call(ask).Prepend(Msg("ask what is missing")));
  KeepOnlyMissing(answer, &window);
  return window.empty() ? Status() : Put(&window);
}

Status Uploader::Put(Window* window) {
  auto request = ClaimedRequest<v1::PutRequest>(follower_->log(), ClaimOfUpload(options_));
  uint64_t size = 0;
  for (auto& [digest, bytes] : *window) {
    size += bytes.size();
    request.add_chunks(std::move(bytes));
  }
  if (!expedites_ && !client::WaitUnlessStopped(stop_, free_at_)) return Stopped();
  free_at_ = std::max(free_at_, std::chrono::steady_clock::now()) + TimeOf(size);
  v1::PutResponse response;
  const auto deadline = client::Deadline::After(options_.timeout);
  const auto put = [&](client::NodeStubs& node, grpc::ClientContext* context) {
    // On a slow link, four MiB take longer than other calls. Allow the whole timeout.
    deadline.ApplyTo(context);
    return node.blob->Put(context, request, &response);
  };
  RETURN_IF_ERROR(Call(put).Prepend(Msg("send chunks")));
  totals_.sent += static_cast<uint64_t>(request.chunks_size());
  totals_.bytes_sent += size;
  return {};
}

Status Uploader::Flush() {
  RETURN_IF_ERROR(Await(under_way_max_ - 1));
  RETURN_IF_ERROR(Send(TakeWindow()));
  return Await(0);
}

Status Uploader::Ensure() {
  RETURN_IF_ERROR(Flush());
  std::deque<v1::ChunksRequest> requests =
      EnsureRequests(follower_->log(), given_, 0, ClaimOfUpload(options_));
  RETURN_IF_ERROR(EnsureEach(follower_, &requests, options_.timeout, stop_));
  Clear();
  return {};
}

MirrorWait::MirrorWait(const client::PrimaryFollower& follower,
                       const std::set<std::string>& digests, uint64_t urgency,
                       client::Millis timeout, const v1::UploadClaim& claim,
                       const std::set<std::string>& watched)
    : cluster_(follower.cluster()),
      follower_(follower.On(&cluster_)),
      requests_(EnsureRequests(follower.log(), digests, urgency, claim)),
      watched_(watched.begin(), watched.end()),
      timeout_(timeout) {
  Repeat();
}

void MirrorWait::Repeat() {
  result_ = std::async(std::launch::async, &MirrorWait::Run, this).share();
}

double MirrorWait::confirmed() const {
  // The answer for all chunks together is the last step.
  return static_cast<double>(confirmed_) / static_cast<double>(watched_.size() + 1);
}

Status MirrorWait::AwaitWatched() {
  const v1::ChunksRequest& all = requests_.front();
  // Urgent chunks are not fetched in their order, so the awaited one must pass them.
  const uint64_t urgency = all.urgency() == 0 ? 0 : all.urgency() + 1;
  for (; confirmed_ < watched_.size(); ++confirmed_) {
    auto one = EnsureRequests(follower_.log(), {watched_[confirmed_]}, urgency, all.claim());
    RETURN_IF_ERROR(EnsureEach(&follower_, &one, timeout_, abandon_.get_token()));
  }
  return {};
}

// The mirrors go on fetching between two attempts.
Status MirrorWait::Run() {
  for (bool is_slow = false;; is_slow = true) {
    Status status = is_slow ? AwaitWatched() : Status();
    if (status.ok()) status = EnsureEach(&follower_, &requests_, timeout_, abandon_.get_token());
    if (status.code() != Code::kTimeout || !AreMirrorsInSync(&cluster_, follower_.log())) {
      return status;
    }
  }
}

}  // namespace kembar::files
