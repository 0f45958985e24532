// SPDX-License-Identifier: Apache-2.0
#include "node/connection/late_close.h"

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

namespace kembar {
namespace {

bool IsConnecting(grpc::Channel* channel) {
  return channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_CONNECTING;
}

class LateCloser {
 public:
  ~LateCloser() {
    const std::lock_guard lock(mutex_);
    ending_ = true;
    changes_.Shutdown();
    has_work_.notify_one();
  }

  void Keep(const std::shared_ptr<grpc::Channel>& channel) {
    // A watch cannot be cancelled. So it is short, and is renewed.
    constexpr std::chrono::milliseconds kWatch(50);
    const std::lock_guard lock(mutex_);
    if (ending_) return;
    kept_[channel.get()] = channel;
    channel->NotifyOnStateChange(GRPC_CHANNEL_CONNECTING, std::chrono::system_clock::now() + kWatch,
                                 &changes_, channel.get());
    has_work_.notify_one();
  }

 private:
  std::shared_ptr<grpc::Channel> Take(void* tag) {
    const std::lock_guard lock(mutex_);
    return std::move(kept_.extract(tag).mapped());
  }

  // A thread that waits in gRPC also reads the sockets of other threads, and must then wake them.
  // So this one waits there only while it keeps a channel.
  bool Next(void** tag, bool* changed) {
    std::unique_lock lock(mutex_);
    has_work_.wait(lock, [this] { return ending_ || !kept_.empty(); });
    lock.unlock();
    return changes_.Next(tag, changed);
  }

  void Run() {
    void* tag = nullptr;
    for (bool changed = false; Next(&tag, &changed);) {
      const std::shared_ptr<grpc::Channel> channel = Take(tag);
      if (!changed) Keep(channel);
    }
  }

  grpc::CompletionQueue changes_;
  std::condition_variable has_work_;
  std::mutex mutex_;  // guards the next two
  bool ending_ = false;
  std::map<void*, std::shared_ptr<grpc::Channel>> kept_;  // by the tag of its watch
  std::jthread thread_{[this] { Run(); }};
};

}  // namespace

std::shared_ptr<grpc::Channel> WithLateClose(std::shared_ptr<grpc::Channel> channel) {
  grpc::Channel* const same = channel.get();
  return {same, [owner = std::move(channel)](grpc::Channel* dropped) {
            if (!IsConnecting(dropped)) return;
            static LateCloser closer;
            closer.Keep(owner);
          }};
}

}  // namespace kembar
