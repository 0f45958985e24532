// SPDX-License-Identifier: Apache-2.0
// upload.h — sends chunks to the primary of a log. It sends only chunks that the primary lacks, and
// makes sure that enough sites have them.
//
// The uploader collects chunks until a window is full. Then it asks the primary which chunks it
// lacks, and sends these. Full windows travel in the background, so that the caller can read and
// hash meanwhile; a later call returns their errors. Call Ensure before you append the record that
// names the chunks. Failed calls are repeated until the timeout, also when the primary changes.
// After an interruption, simply upload everything again.
//
// Thread-safety: none; used by one thread. The stop token ends long calls.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/digest.h"
#include "tools/common/client/claims.h"
#include "tools/common/client/follower.h"

namespace kembar::files {

struct UploadOptions {
  client::Millis timeout = client::Millis(30'000);  // the limit for one call, with its retries
  uint64_t bytes_per_s = 0;                         // 0: no limit
  // A claim names the uploader in its requests, so that it can later release its unused chunks.
  const client::ChunkClaims* claims = nullptr;  // null: no chunk can be given up
};

struct UploadTotals {
  uint64_t chunks = 0;  // chunks that were passed to Add
  uint64_t sent = 0;    // chunks that were sent, because the primary lacked them
  uint64_t bytes_sent = 0;
};

class Uploader {
 public:
  // `follower` outlives the uploader.
  Uploader(client::PrimaryFollower* follower, UploadOptions options, std::stop_token stop)
      : follower_(follower), options_(options), stop_(std::move(stop)) {}
  ~Uploader() { Clear(); }

  // Adds one chunk. Sends the window when it is full.
  Status Add(const Digest& digest, std::string bytes);
  // Sends the last window. Returns when all chunks since the last Ensure are durable at the primary
  // and at as many mirrors as an append needs. kGap: the primary has changed and lacks some chunks:
  // add them all again. kUnimplemented: this version of the node stores no documents.
  Status Ensure();
  // Returns when the primary has all chunks that were added.
  Status Flush();
  // In the place of Ensure, after Flush: returns the digests for a MirrorWait, and calls Clear.
  std::set<std::string> TakeDigests();
  // Forgets all chunks since the last Ensure. Call it after a failure, before you add others.
  void Clear();

  // How long the rate limit holds the next window back, if `credit` bytes may go ahead of it.
  client::Millis Pause(uint64_t credit) const;
  // Until Clear, windows do not wait for the rate limit. Later ones make up for that.
  void Expedite() { expedites_ = true; }

  const UploadTotals& totals() const { return totals_; }

 private:
  using Window = std::deque<std::pair<std::string, std::string>>;  // each chunk's digest and bytes
  struct Attempt;

  // Gives the window to a thread, which tries once to send it.
  Status SendAhead();
  // Waits until at most this many windows are under way, and sends again those that have failed.
  Status Await(size_t most);
  // These two send in the caller's thread, with retries.
  Status Send(Window window);
  Status Put(Window* window);
  Window TakeWindow();
  std::chrono::microseconds TimeOf(uint64_t bytes) const;  // at the rate limit
  Status Call(const client::PrimaryFollower::CallFn& call);

  client::PrimaryFollower* const follower_;
  const UploadOptions options_;
  const std::stop_token stop_;
  Window window_;
  size_t window_bytes_ = 0;
  std::deque<std::future<std::shared_ptr<Attempt>>> under_way_;
  size_t under_way_max_ = 1;     // more on a fast link
  std::stop_source abandon_;     // ends the attempts that are under way
  std::set<std::string> given_;  // the digests of the chunks that were added since the last Ensure
  UploadTotals totals_;
  std::chrono::steady_clock::time_point free_at_;  // when the rate limit allows the next call
  bool expedites_ = false;
};

// Does what Uploader::Ensure does for chunks that the primary has, on a thread of its own. A slow
// link is no failure: it waits for as long as the mirrors are in sync.
class MirrorWait {
 public:
  // `urgency` and `claim` are as in ChunksRequest. With a claim, kFull says that a mirror has no
  // space. After one `timeout`, the digests in `watched` are awaited one by one, so that the caller
  // can tell a slow link from a stalled one.
  MirrorWait(const client::PrimaryFollower& follower, const std::set<std::string>& digests,
             uint64_t urgency, client::Millis timeout, const v1::UploadClaim& claim = {},
             const std::set<std::string>& watched = {});
  ~MirrorWait() { abandon_.request_stop(); }

  // Waits at most this long. True: it has ended, and there is a result.
  bool Wait(client::Millis longest) const {
    return result_.wait_for(longest) == std::future_status::ready;
  }
  const Status& result() const { return result_.get(); }
  // After a failure, goes on where it has stopped.
  void Repeat();
  // The share of `watched` that the mirrors are known to hold so far.
  double confirmed() const;

 private:
  Status Run();
  Status AwaitWatched();

  client::Cluster cluster_;
  client::PrimaryFollower follower_;
  std::deque<v1::ChunksRequest> requests_;  // those without an answer
  const std::vector<std::string> watched_;
  std::atomic<size_t> confirmed_ = 0;  // the first so many of them
  const client::Millis timeout_;
  std::stop_source abandon_;
  std::shared_future<Status> result_;  // its destructor waits for the thread
};

}  // namespace kembar::files
