// SPDX-License-Identifier: Apache-2.0
// channel.h — connections to nodes. All parts of a program share them.
//
// Thread-safety: ChannelPool and NodeStubs may be used from many threads.
#pragma once

#include <grpcpp/channel.h>

#include <algorithm>
#include <climits>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "kembar/v1/admin.grpc.pb.h"
#include "kembar/v1/blob.grpc.pb.h"
#include "kembar/v1/checkpoint.grpc.pb.h"
#include "kembar/v1/log.grpc.pb.h"
#include "kembar/v1/release.grpc.pb.h"
#include "kembar/v1/tender.grpc.pb.h"
#include "node/connection/connection.h"
#include "tools/common/client/deadline.h"

namespace kembar::client {

class DamageLosses;

// A node whose disk hangs still answers pings, so its connection stays. A stream therefore ends if
// the node sends nothing for so long. A search of a large log on a slow disk is silent for minutes.
inline constexpr Millis kSilenceMax = std::chrono::minutes(10);

struct NodeStubs {
  std::string address;
  std::unique_ptr<v1::Admin::Stub> admin;
  std::unique_ptr<v1::Log::Stub> log;
  std::unique_ptr<v1::Tender::Stub> tender;
  std::unique_ptr<v1::Blob::Stub> blob;
  // If this is set, items whose records the node cannot read are noted here, and are no error.
  std::shared_ptr<DamageLosses> losses = nullptr;
  std::unique_ptr<v1::Checkpoints::Stub> checkpoints = nullptr;
  std::shared_ptr<grpc::Channel> channel = nullptr;
  std::unique_ptr<v1::ContentRelease::Stub> erasure = nullptr;
  Millis silence = kSilenceMax;  // a longer --timeout extends it
};

// Returns an empty request for this log.
template <class Request>
Request RequestFor(const std::string& log) {
  Request request;
  request.set_log(log);
  return request;
}

// How long a node may take to answer on a new connection. TCP, TLS, HTTP/2 and the call are four
// round trips, of up to two seconds each. Monitoring systems end a check after ten seconds.
inline constexpr Millis kUsualPatience{9'000};

// The same for a command with this --timeout, which is 30 s by default.
inline Millis PatienceFor(Millis timeout) {
  return std::max(std::clamp(timeout, Millis(2'000), kUsualPatience), timeout * 3 / 10);
}

class ChannelPool {
 public:
  explicit ChannelPool(Millis patience = kUsualPatience, Sight sight = Sight::kCommitted)
      : patience_(patience), sight_(sight) {}
  Sight sight() const { return sight_; }
  Millis patience() const { return patience_; }

  // Connects when first used; the same address gives the same connection.
  std::shared_ptr<NodeStubs> Get(const std::string& address) {
    const std::lock_guard lock(mutex_);
    auto& node = nodes_[address];
    if (!node) {
      const auto expected = institutions_.find(address);
      const auto channel =
          Connect(address, static_cast<int>(std::min<int64_t>(patience_.count(), INT_MAX)),
                  expected == institutions_.end() ? std::nullopt : expected->second, sight_);
      node = std::make_shared<NodeStubs>(
          NodeStubs{address, v1::Admin::NewStub(channel), v1::Log::NewStub(channel),
                    v1::Tender::NewStub(channel), v1::Blob::NewStub(channel)});
      node->checkpoints = v1::Checkpoints::NewStub(channel);
      node->erasure = v1::ContentRelease::NewStub(channel);
      node->silence = std::max(kSilenceMax, patience_ / 3 * 10);
      node->channel = channel;
    }
    return node;
  }

  // New connections to this address need only the CAs of this institution (credentials.h).
  void ExpectInstitution(const std::string& address, const std::string& institution) {
    const std::lock_guard lock(mutex_);
    institutions_.try_emplace(address, institution);
  }
  // They need all CAs from now on. Returns whether that is a change.
  bool ExpectAnyInstitution(const std::string& address) {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(institutions_[address], std::nullopt)) return false;
    nodes_.erase(address);
    return true;
  }

  // The next Get makes a new connection. Callers that hold the old one can still use it.
  void Forget(const std::string& address) {
    const std::lock_guard lock(mutex_);
    nodes_.erase(address);
  }

  // The same for all addresses but this one.
  void ForgetAllBut(const std::string& address) {
    const std::lock_guard lock(mutex_);
    std::erase_if(nodes_, [&address](const auto& node) { return node.first != address; });
  }

  // Returns when the patience with this address ends. It begins with the first call after an
  // answer, so a lost site costs a program that time only once.
  Deadline BeginToAsk(const std::string& address) {
    const std::lock_guard lock(mutex_);
    return unanswered_.try_emplace(address, Deadline::After(patience_)).first->second;
  }
  // The address has answered, or has refused the connection.
  void EndWaitFor(const std::string& address) {
    const std::lock_guard lock(mutex_);
    unanswered_.erase(address);
  }

 private:
  const Millis patience_;
  const Sight sight_;
  std::mutex mutex_;
  std::map<std::string, Deadline> unanswered_;
  std::map<std::string, std::optional<std::string>> institutions_;  // by address
  std::map<std::string, std::shared_ptr<NodeStubs>> nodes_;
};

}  // namespace kembar::client
