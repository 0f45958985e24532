// SPDX-License-Identifier: Apache-2.0
#include "node/connection/completions.h"

namespace kembar {

Completions::~Completions() {
  queue_->Shutdown();
  void* tag = nullptr;
  for (bool ok = false; queue_->Next(&tag, &ok);) delete static_cast<Handler*>(tag);
}

bool Completions::Poll(std::chrono::steady_clock::time_point until) {
  // gRPC rounds each time up to a millisecond, so "now" would sleep.
  const std::chrono::nanoseconds left = until - std::chrono::steady_clock::now();
  const gpr_timespec deadline = left.count() > 0 ? gpr_time_from_nanos(left.count(), GPR_TIMESPAN)
                                                 : gpr_time_0(GPR_CLOCK_MONOTONIC);
  void* tag = nullptr;
  bool ok = false;
  if (queue_->AsyncNext(&tag, &ok, deadline) != grpc::CompletionQueue::GOT_EVENT) return false;
  const std::unique_ptr<Handler> handler(static_cast<Handler*>(tag));
  (*handler)(ok);
  return true;
}

void Completions::Wake() {
  if (woken_.exchange(true)) return;
  alarm_.Set(queue_.get(), gpr_time_0(GPR_CLOCK_MONOTONIC), Then([this](bool) { woken_ = false; }));
}

}  // namespace kembar
