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

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

#include "replicator/base/digest.h"
#include "tools/client/follower.h"

namespace kembar::documents {

struct UploadOptions {
  client::Millis timeout = client::Millis(30'000);  // the limit for one call, with its retries
  uint64_t bytes_per_s = 0;                         // 0: no limit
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
  // If the mirrors take a while, `add_next` is called once. It may Add chunks that a later Ensure
  // will need, so that the line to the mirrors stays busy. They must be added again then.
  Status Ensure(const std::function<Status()>& add_next = {});
  // Forgets all chunks since the last Ensure. Call it after a failure, before you add others.
  void Clear();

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
  Status SendAll();
  bool IsEnsuredSoon(const v1::ChunksRequest& request);
  Status Call(const client::PrimaryFollower::CallFn& call);

  client::PrimaryFollower* const follower_;
  const UploadOptions options_;
  const std::stop_token stop_;
  Window window_;
  size_t window_bytes_ = 0;
  std::deque<std::future<std::shared_ptr<Attempt>>> under_way_;
  size_t under_way_max_ = 1;     // more on a fast line
  std::stop_source abandon_;     // ends the attempts that are under way
  std::set<std::string> given_;  // the digests of the chunks that were added since the last Ensure
  UploadTotals totals_;
  std::chrono::steady_clock::time_point free_at_;  // when the rate limit allows the next call
};

}  // namespace kembar::documents
