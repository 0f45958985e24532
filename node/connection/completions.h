// SPDX-License-Identifier: Apache-2.0
// completions.h — runs the handlers of gRPC's asynchronous operations on the thread that polls.
//
//   stream->Read(&message, Completions::Then([](bool ok) { … }));
//
// That thread also reads the sockets, so a message reaches its handler without a change of threads.
// With gRPC's callback API, each message wakes three to four threads
// (docs/internals/performance.md).
//
// Thread-safety: Then and Wake from any thread, Poll from one. All operations must have completed
// before the destructor runs.
#pragma once

#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>

namespace kembar {

class Completions {
 public:
  using Handler = std::function<void(bool ok)>;

  explicit Completions(std::unique_ptr<grpc::CompletionQueue> queue) : queue_(std::move(queue)) {}
  ~Completions();

  grpc::CompletionQueue* queue() const { return queue_.get(); }
  // Returns the tag for one operation. Poll calls the handler and frees it.
  static Handler* Then(Handler handler) { return new Handler(std::move(handler)); }

  // Waits for the next completion or for Wake, and handles it. False: `until` was reached first.
  bool Poll(std::chrono::steady_clock::time_point until);
  void Wake();

 private:
  const std::unique_ptr<grpc::CompletionQueue> queue_;
  grpc::Alarm alarm_;
  std::atomic<bool> woken_ = false;  // the alarm is in the queue
};

}  // namespace kembar
