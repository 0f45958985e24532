// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/deadline.h"

#include <grpcpp/grpcpp.h>

#include <condition_variable>
#include <mutex>
#include <random>

namespace kembar::client {

void Deadline::ApplyTo(grpc::ClientContext* context) const {
  context->set_deadline(std::chrono::system_clock::now() + remaining());
}

bool WaitUnlessStopped(const std::stop_token& stop, std::chrono::steady_clock::time_point until) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any stopped;
  stopped.wait_until(lock, stop, until, [] { return false; });
  return !stop.stop_requested();
}

SilenceWatch::SilenceWatch(grpc::ClientContext* context, Millis limit) {
  if (limit == Millis::max()) return;
  thread_ = std::jthread([this, context, limit](const std::stop_token& stop) {
    // A pause of this whole process, such as after Ctrl-Z, counts as one slice.
    constexpr int kSlices = 10;
    const Millis slice = std::max(limit / kSlices, Millis(1));
    Time seen = Time::max();
    for (int silent = 0; silent < kSlices;) {
      if (!WaitUnlessStopped(stop, std::chrono::steady_clock::now() + slice)) return;
      const Time since = since_;
      silent = since == seen && since != Time::max() ? silent + 1 : 0;
      seen = since;
    }
    cancelled_ = true;
    context->TryCancel();
  });
}

bool Backoff::Wait(const Deadline& deadline) {
  if (deadline.expired()) return false;
  thread_local std::mt19937 generator{std::random_device{}()};
  const Millis jittered = next_ / 2 + next_ * std::uniform_int_distribution(0, 99)(generator) / 100;
  next_ = std::min(next_ * 2, longest_);
  return WaitUnlessStopped({}, deadline.Within(jittered).when());  // nobody stops it
}

}  // namespace kembar::client
