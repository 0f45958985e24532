// SPDX-License-Identifier: Apache-2.0
// replica_fixture.h — the replicas of a few nodes, each in its Pump with a store in memory, joined
// by a perfect network. Faults are the simulator's business (tests/sim); here each rule is shown
// once, readably.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "replicator/core/pump.h"
#include "tests/memory_store.h"
#include "tests/unit/assert_ok.h"

namespace kembar {

inline constexpr char kLog[] = "tebo";

struct ReplicaNode {
  std::unique_ptr<MemoryStore> store_;
  std::unique_ptr<Pump> pump_;  // null while the node is down
  std::unique_ptr<PumpOwner> owner_;
  WriteQueue writes_{SIZE_MAX};
};

class ReplicaTest : public ::testing::Test {
 protected:
  void Start(const std::string& name, ReplicaOptions options = {}) {
    ReplicaNode& node = nodes_[name];
    if (!node.store_) node.store_ = std::make_unique<MemoryStore>("uuid-" + name);
    node.owner_ = std::make_unique<Owner>(this, name);
    options.self = name;
    options.address = name + ":7401";
    node.pump_ =
        std::make_unique<Pump>(std::move(options), node.store_.get(), node.owner_.get(), true);
    ASSERT_OK(node.pump_->Open(kLog, now_));
    for (auto& [other, peer] : nodes_) {
      if (other == name || !peer.pump_) continue;
      Event(name, Connected{other});
      Event(other, Connected{name});
    }
  }
  void Kill(const std::string& name) {
    nodes_[name].pump_.reset();
    for (auto& [other, peer] : nodes_) {
      if (peer.pump_) Event(other, Disconnected{name});
    }
  }
  void Event(const std::string& name, kembar::Event event) {
    queue_.emplace_back(name, std::move(event));
    if (draining_) return;
    draining_ = true;
    while (!queue_.empty()) {
      auto [to, next] = std::move(queue_.front());
      queue_.pop_front();
      ReplicaNode& node = nodes_[to];
      if (!node.pump_) continue;
      node.pump_->Step(kLog, std::move(next), now_);
      node.pump_->Finish(now_);
      while (!node.writes_.empty()) {
        const std::vector<LogWrite> group = node.writes_.TakeGroup();
        const Status status = node.store_->Write(group);
        node.pump_->Written(FinishGroup(*node.store_, group, status), now_);
        node.pump_->Finish(now_);
      }
    }
    draining_ = false;
  }
  // What a node's pump gives out.
  struct Owner : PumpOwner {
    Owner(ReplicaTest* test, std::string name) : test_(test), name_(std::move(name)) {}
    void OnSend(const std::string& /*log*/, Send send) override {
      if (test_->cut_.contains({name_, send.peer})) return;
      test_->queue_.emplace_back(send.peer,
                                 Received{name_, std::move(send.message), test_->late_ms_});
    }
    void OnWrites(std::vector<LogWrite> writes) override {
      test_->nodes_[name_].writes_.Add(std::move(writes));
    }
    void OnRead(const std::string& log, ReadAndSend order) override {
      PeerRead read = ReadForPeer(*test_->nodes_[name_].store_, log, std::move(order));
      ASSERT_OK(read.done.status);
      OnSend(log, {read.done.peer, std::move(read.entries)});
      test_->queue_.emplace_back(name_, std::move(read.done));
    }
    void OnReply(const std::string& /*log*/, const Reply& reply) override {
      test_->replies_[reply.ticket] = reply;
    }
    void OnCommit(const std::string& /*log*/, uint64_t /*commit*/, uint64_t /*local*/) override {}

    ReplicaTest* const test_;
    const std::string name_;
  };
  void Pass(int64_t ms) {
    for (int64_t end = now_.mono_ms + ms; now_.mono_ms < end;) {
      now_.mono_ms += 100;
      now_.wall_us += 100'000;
      for (auto& [name, node] : nodes_) {
        if (node.pump_) Event(name, Tick{});
      }
    }
  }
  static Config MakeConfig(std::initializer_list<std::string> names,
                           Mode mode = Mode::kMaxProtection) {
    Config config;
    for (const std::string& name : names) {
      config.members.push_back({name, name + ":7401", DirectoryOf("uuid-" + name)});
    }
    config.mode = mode;
    return config;
  }
  void Create(const std::string& name, Config config) {
    CreateLog order{++ticket_, {.log_uuid = "log-1", .config = std::move(config)}};
    Event(name, order);
    ASSERT_OK(replies_.at(ticket_).status);
  }
  // Returns the ticket.
  Ticket Append(const std::string& name, uint64_t position, const std::string& payload = "row") {
    AppendRequest request;
    request.ticket = ++ticket_;
    request.source = "spse";
    request.position = position;
    request.drafts = {Draft{.package = "tender/1", .item = "row", .payload = payload}};
    Event(name, request);
    return request.ticket;
  }
  bool Acknowledged(Ticket ticket) {
    auto it = replies_.find(ticket);
    return it != replies_.end() && it->second.status.ok();
  }
  Reply Fence(const std::string& name, uint64_t epoch, const std::string& candidate) {
    Event(name, FenceRequest{++ticket_, epoch, candidate});
    return replies_.at(ticket_);
  }
  Reply Promote(const std::string& name, uint64_t epoch, Config config, bool lossy = false) {
    Event(name,
          PromoteRequest{
              ++ticket_, epoch, {.config = std::move(config), .lossy = lossy, .reason = "test"}});
    return replies_.at(ticket_);
  }
  uint64_t EpochFor(const std::string& name, uint64_t number) {
    return MakeEpoch(number, DirectoryOf(nodes_[name].store_->node_uuid()));
  }
  ReplicaStatus Status_(const std::string& name) {
    return nodes_[name].pump_->Find(kLog)->status(now_);
  }

  int64_t late_ms_ = 0;  // of all links
  Now now_{1'000, 1'700'000'000'000'000};
  std::map<std::string, ReplicaNode> nodes_;
  std::deque<std::pair<std::string, kembar::Event>> queue_;
  std::set<std::pair<std::string, std::string>> cut_;
  std::map<Ticket, Reply> replies_;
  Ticket ticket_ = 0;
  bool draining_ = false;
};

}  // namespace kembar
