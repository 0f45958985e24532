// SPDX-License-Identifier: Apache-2.0
// writer_watch.h — keeps a capture from recording unless its agent is the source's one writer
// (replicator/schema/writer.h).
//
// The capture asks the gate before it records. Beside it, a thread reads the writer's items every
// second. That thread tells the capture when it must stop or catch up, answers other agents and
// people, and names a refused agent in the log.
//
// Thread-safety: the capture's thread uses the gate. Any thread may call Amend.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/service/mutex.h"
#include "tools/agent/base/component.h"
#include "tools/common/client/writer_gate.h"

namespace kembar::agent {

class WriterWatch final : public client::WriterGate {
 public:
  // `accept`: the agent was started with --accept-new-database.
  WriterWatch(const common::AgentConfig& config, std::string source, bool accept);

  // Returns `capture` with the thread of the watch beside it. `wake` must make the capture look at
  // the gate soon.
  static Component Around(const std::shared_ptr<WriterWatch>& watch, Component capture,
                          std::function<void()> wake);

  Result<Admission> Admit(const Reading& reading, const std::stop_token& stop) override;
  void Claimed() override;
  bool holds() const override;
  int64_t flush_us() const override;
  void Flushed(int64_t flush_us, uint64_t left) override;

  // Why this agent may not record; nothing: it may, or that is not known yet.
  std::optional<Condition> refusal() const;

 private:
  // What the capture and the watch tell each other.
  struct Shared {
    bool holds = false;
    bool polled = false;      // the watch has read the log at least once
    bool may_report = false;  // its reports about the source belong into the log
    std::optional<Alarm> refusal;
    std::string refused_item;  // the item under which the refusal is announced
    // The last order to flush: its record, when it was read, and the work left (0: it is done).
    uint64_t flush_index = 0;
    int64_t flush_us = 0;
    uint64_t left = 0;
  };

  Result<WriterDecision> Decide(const std::stop_token& stop) REQUIRES(log_mutex_);
  Result<Liveness> AskClaimant(const std::stop_token& stop) REQUIRES(log_mutex_);
  Status Refuse(WriterDecision ruling) REQUIRES(log_mutex_);
  Status ReadItems() REQUIRES(log_mutex_);
  Result<uint64_t> Append(v1::Draft draft) REQUIRES(log_mutex_);
  Status Poll(const std::function<void()>& wake);
  Status Reply(const Shared& now) REQUIRES(log_mutex_);
  Status Announce(const Shared& now) REQUIRES(log_mutex_);
  void Leave(bool failed);
  void Amend(ComponentReport* report) const;
  Shared shared() const;

  const std::string source_;
  const std::string appends_as_;

  Mutex log_mutex_;  // it is held during calls to the log, and taken before mutex_
  client::Cluster cluster_ GUARDED_BY(log_mutex_);
  client::PrimaryFollower follower_ GUARDED_BY(log_mutex_);
  client::WriterItemsReader reader_ GUARDED_BY(log_mutex_);
  bool log_found_ GUARDED_BY(log_mutex_) = false;
  WriterItems items_ GUARDED_BY(log_mutex_);
  WriterApplicant self_ GUARDED_BY(log_mutex_);
  bool accept_ GUARDED_BY(log_mutex_);
  std::string admitted_id_ GUARDED_BY(log_mutex_);  // it is held once the claim is in the log
  bool has_rival_ GUARDED_BY(log_mutex_) = false;   // another agent has answered as the writer
  std::string announced_ GUARDED_BY(log_mutex_);    // the payload of our refusal in the log
  std::string announced_item_ GUARDED_BY(log_mutex_);
  int64_t announced_ms_ GUARDED_BY(log_mutex_) = 0;
  int64_t replied_ms_ GUARDED_BY(log_mutex_) = 0;

  mutable Mutex mutex_;
  Shared shared_ GUARDED_BY(mutex_);
};

}  // namespace kembar::agent
