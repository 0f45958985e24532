// SPDX-License-Identifier: Apache-2.0
// hooks.h — runs the programs of this site ([[hook]]) when a role or an alarm changes.
//
// The node runs a program once for each change, in order. The arguments name the change: `role LOG
// primary|mirror|none` or `alarm LOG ID critical|warning|unknown|ok`. When the node has started, it
// reports all present roles and alarms. If the program fails, it runs again a minute later.
//
// Thread-safety: any thread may call Failures. One thread calls Start and Stop.
#pragma once

#include <functional>
#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "node/config/hook_config.h"
#include "node/service/workers.h"
#include "replicator/base/status.h"
#include "replicator/health/alarms/alarms.h"

namespace kembar {

// {"role", LOG} or {"alarm", LOG, ID} -> the role or the severity.
using HookState = std::map<std::vector<std::string>, std::string>;
// Pure. The log "-" means the whole node. The alarm about failed hooks is left out.
HookState HookStateOf(const NodeFacts& facts);
// The arguments for the first change from `reported` to `now`; empty: nothing has changed. Pure.
std::vector<std::string> FirstChange(const HookState& reported, const HookState& now);

// Runs a program without a shell, and waits. Returns an error unless it exits with status 0 within
// `hook.timeout_s` and before `stop`.
Status RunHook(const HookConfig& hook, const std::vector<std::string>& change,
               const std::stop_token& stop);

// Once a second, its own thread calls `configured` and `read_facts`, and runs the programs.
class Hooks {
 public:
  Hooks(std::function<std::vector<HookConfig>()> configured, std::function<NodeFacts()> read_facts)
      : configured_(std::move(configured)), read_facts_(std::move(read_facts)) {}
  ~Hooks() { Stop(); }
  void Start();
  void Stop();  // also ends a program that is still running

  // Why the last run of a program failed, by program.
  std::map<std::string, std::string> Failures() const;

 private:
  // What one program has been told.
  struct ProgramState {
    HookState state;
    int64_t try_at_ns = 0;  // when the program may be tried next; steady clock
    std::string failure;
  };
  void Poll();
  void Notify(const HookConfig& hook, const HookState& now, ProgramState* reported);

  const std::function<std::vector<HookConfig>()> configured_;
  const std::function<NodeFacts()> read_facts_;
  std::map<std::string, ProgramState> reported_;  // by program; only the loop uses it
  mutable Mutex mutex_;
  std::map<std::string, std::string> failures_ GUARDED_BY(mutex_);
  std::stop_source stop_;
  EventLoop loop_{"kembar-hooks"};
};

}  // namespace kembar
