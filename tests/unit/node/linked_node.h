// SPDX-License-Identifier: Apache-2.0
// linked_node.h — a node for the tests of links. Its store is in memory.
#pragma once

#include <gtest/gtest.h>

#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "node/connection/connection.h"
#include "node/rpc/links.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/engine_fixture.h"

namespace kembar::fixture {

inline std::string AddressOf(int port) { return "127.0.0.1:" + std::to_string(port); }

struct More {
  int64_t created_us = 0;
  std::map<std::string, PeerIdentity> known;
  std::vector<LinkLimit> limits;
  decltype(LinkOptions::on_link) on_link = [](auto...) {};
  decltype(LinkOptions::on_documents) on_documents = [](auto...) {};
  size_t inbox_bytes_max = size_t{64} << 20;
  int64_t silence_ms = 600;
};

// A node with engine, links and a server.
class LinkedNode {
 public:
  LinkedNode(const std::string& name, int port, const std::vector<PeerConfig>& peers,
             const std::string& uuid = {}, More more = {})
      : store_("uuid-" + (uuid.empty() ? name : uuid)) {
    EngineOptions engine;
    engine.node = name;
    engine.address = AddressOf(port);
    engine.heartbeat_ms = 50;
    engine.loop = server_.loop();
    engine.accept_log = [](const std::string&, const std::string&) { return true; };
    engine_ = std::make_unique<Engine>(
        engine, &store_, [this](const std::string& to, const std::string& log, Message message) {
          links_->Send(to, log, std::move(message));
        });
    LinkOptions options;
    options.node = name;
    options.identity = {store_.node_uuid(), more.created_us};
    options.address = AddressOf(port);
    options.ping_ms = 100;
    options.silence_ms = more.silence_ms;
    options.known = std::move(more.known);
    options.on_link = more.on_link;
    options.on_documents = more.on_documents;
    options.inbox_bytes_max = more.inbox_bytes_max;
    options.remember = [this](const std::string& peer, const PeerIdentity& identity) {
      std::lock_guard lock(mutex_);
      remembered_[peer] = identity;
      return Status();
    };
    links_ = std::make_unique<Links>(&server_, options, engine_.get());
    EXPECT_OK(engine_->Start());
    int bound = 0;
    Listen(AddressOf(port), server_.builder(), &bound);
    links_->Configure(peers, more.limits);
    EXPECT_OK(server_.Start());
  }
  ~LinkedNode() {
    engine_->Stop();
    links_->Stop();
    server_.Stop(std::chrono::seconds(2));
  }

  Engine& engine() { return *engine_; }
  // The address of each peer that has a link.
  std::map<std::string, std::string> Linked() const {
    std::map<std::string, std::string> addresses;
    for (const auto& [name, peer] : links_->Peers()) {
      if (peer.linked) addresses[name] = peer.address;
    }
    return addresses;
  }
  std::map<std::string, std::string> Refused() const {
    std::map<std::string, std::string> reasons;
    for (const auto& [name, peer] : links_->Peers()) {
      if (!peer.refused.empty()) reasons[name] = peer.refused;
    }
    return reasons;
  }
  Status Unreached(const std::string& peer) const { return links_->Peers()[peer].unreached; }
  int64_t ClocksApartMs(const std::string& peer) const {
    return links_->Peers()[peer].clocks_apart_ms;
  }
  MemoryStore& store() { return store_; }
  PeerIdentity Remembered(const std::string& peer) {
    std::lock_guard lock(mutex_);
    return remembered_[peer];
  }
  Reply Do(const std::string& log, Event order) {
    std::promise<Reply> promise;
    engine_->Order(log, std::move(order), [&](const Reply& r) { promise.set_value(r); });
    return promise.get_future().get();
  }
  std::future<Reply> Append(const std::string& log, AppendRequest request) {
    auto promise = std::make_shared<std::promise<Reply>>();
    engine_->Append(log, std::move(request), [promise](const Reply& r) { promise->set_value(r); });
    return promise->get_future();
  }

 private:
  std::mutex mutex_;
  std::map<std::string, PeerIdentity> remembered_;
  MemoryStore store_;
  RpcServer server_;
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<Links> links_;
};

}  // namespace kembar::fixture
