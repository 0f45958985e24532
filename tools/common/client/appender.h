// SPDX-License-Identifier: Apache-2.0
// appender.h — appends many batches of one source through one pipelined stream, each exactly once.
//
// The appender keeps each batch, in order, until it is acknowledged. When the stream breaks or the
// primary changes, it sends all unacknowledged batches again with the same positions. The log
// ignores a batch that it already holds, and refuses a batch that would skip a position
// (after_position). The appender gives up when nothing was acknowledged for `timeout`. The time
// that a batch needs on a slow link does not count.
//
// The appender has no thread: it sends and receives only inside its methods. Small batches wait
// until they fill a message, or until the caller waits.
//
// Thread-safety: used by one thread, except for Wake. `on_ack` is called on that thread, in order,
// and must not call back into the appender.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "node/connection/completions.h"
#include "tools/common/client/follower.h"

namespace kembar::client {

struct AppenderOptions {
  std::string log;
  std::string source;
  size_t window = 1'024;                  // the most batches that are not acknowledged
  size_t window_bytes = size_t{8} << 20;  // the most bytes in these batches
  Millis timeout = Millis(30'000);        // the longest wait without an acknowledgement
};

class Appender {
 public:
  using AckFn = std::function<void(const v1::AppendResponse&)>;

  // `cluster` outlives the appender. `on_ack` may be null.
  Appender(Cluster* cluster, AppenderOptions options, AckFn on_ack);
  ~Appender();  // forgets unacknowledged batches: call Finish first
  Appender(const Appender&) = delete;
  Appender& operator=(const Appender&) = delete;

  // Asks the log for the last position of the source. The caller continues after it.
  Status Start();
  uint64_t last_position() const { return last_position_; }

  // Takes one atomic batch. Waits while the window is full. `position` must be higher than in every
  // earlier call. After a failure, every call returns the same failure. `await_commit` is as in
  // AppendRequest.
  Status Append(uint64_t position, std::vector<v1::Draft> drafts, bool await_commit = false);
  // Waits until everything is acknowledged.
  Status Finish();
  // Sends and receives until `reached` returns true or `deadline` has come. A thread that changes
  // the answer of `reached` must call Wake afterwards.
  Status WaitUntil(const std::function<bool()>& reached,
                   const Deadline& deadline = Deadline::Never());
  void Wake() { completions_.Wake(); }

 private:
  struct Stream;
  struct Pending {
    v1::AppendRequest request;
    size_t bytes = 0;
  };

  Status Step(const Deadline& deadline);
  Status Open(const Deadline& give_up);
  void Read();
  void Write();
  Status OnResponse(const v1::AppendResponse& response);
  Status OnEnd(const Deadline& give_up);
  void Cancel();

  const AppenderOptions options_;
  const AckFn on_ack_;
  PrimaryFollower follower_;
  Backoff backoff_;
  uint64_t last_position_ = 0;
  Status failed_;
  Status last_trouble_;
  std::deque<Pending> pending_;
  size_t pending_bytes_ = 0;
  size_t sent_ = 0;  // how many of pending_ were written to the open stream
  size_t sent_bytes_ = 0;
  std::chrono::nanoseconds waited_{0};  // time spent waiting since the last acknowledgement
  Completions completions_{std::make_unique<grpc::CompletionQueue>()};
  std::unique_ptr<Stream> stream_;
};

}  // namespace kembar::client
