// SPDX-License-Identifier: Apache-2.0
// channel.h — connections to nodes. All parts of a program share them.
//
// Thread-safety: ChannelPool and NodeStubs may be used from many threads.
#pragma once

#include <grpcpp/channel.h>

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "kembar/v1/admin.grpc.pb.h"
#include "kembar/v1/blob.grpc.pb.h"
#include "kembar/v1/checkpoint.grpc.pb.h"
#include "kembar/v1/log.grpc.pb.h"
#include "kembar/v1/tender.grpc.pb.h"
#include "proto/wire/connection.h"

namespace kembar::client {

class Losses;

struct NodeStubs {
  std::string address;
  std::unique_ptr<v1::Admin::Stub> admin;
  std::unique_ptr<v1::Log::Stub> log;
  std::unique_ptr<v1::Tender::Stub> tender;
  std::unique_ptr<v1::Blob::Stub> blob;
  // If this is set, items whose records the node cannot read are noted here, and are no error.
  std::shared_ptr<Losses> losses = nullptr;
  std::unique_ptr<v1::Checkpoints::Stub> checkpoints = nullptr;
};

// Returns an empty request for this log.
template <class Request>
Request RequestFor(const std::string& log) {
  Request request;
  request.set_log(log);
  return request;
}

class ChannelPool {
 public:
  // Connects when first used; the same address gives the same connection.
  std::shared_ptr<NodeStubs> Get(const std::string& address) {
    const std::lock_guard lock(mutex_);
    auto& node = nodes_[address];
    if (!node) {
      const auto channel = Connect(address);
      node = std::make_shared<NodeStubs>(
          NodeStubs{address, v1::Admin::NewStub(channel), v1::Log::NewStub(channel),
                    v1::Tender::NewStub(channel), v1::Blob::NewStub(channel)});
      node->checkpoints = v1::Checkpoints::NewStub(channel);
    }
    return node;
  }

  // The next Get makes a new connection. Callers that hold the old one can still use it.
  void Forget(const std::string& address) {
    const std::lock_guard lock(mutex_);
    nodes_.erase(address);
  }

 private:
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<NodeStubs>> nodes_;
};

}  // namespace kembar::client
