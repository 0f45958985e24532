// SPDX-License-Identifier: Apache-2.0
#include "node/watch/hooks.h"

#include <sys/wait.h>

#include <chrono>
#include <csignal>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/program.h"
#include "replicator/base/join.h"
#include "replicator/health/full_site.h"

namespace kembar {
namespace {

constexpr std::chrono::seconds kLookEvery{1};
constexpr int64_t kTryAgainNs = 60 * kSecondNs;

Status JudgeExit(int code, int64_t timeout_s) {
  constexpr int kTimedOut = 124, kNotStarted = 126, kNotFound = 127;
  if (code == 0) return {};
  if (code == kTimedOut) {
    return {Code::kTimeout, Msg("it did not end within {} s", {timeout_s})};
  }
  const bool started = code != kNotStarted && code != kNotFound;
  return {Code::kIo, started ? Msg("exit status {}", {code}) : Msg("it cannot be started")};
}

}  // namespace

HookState HookStateOf(const NodeFacts& facts) {
  HookState state;
  for (const auto& [log, status] : facts.logs) {
    state[{"role", log}] = status.role == Role::kPrimary ? "primary" : "mirror";
  }
  for (const Alarm& alarm : AlarmsForPrograms(NodeAlarms(facts))) {  // the worst first
    if (alarm.condition == Condition::kHookFailed) continue;
    state.try_emplace(
        {"alarm", alarm.log.empty() ? "-" : alarm.log, std::string(InfoOf(alarm.condition).id)},
        SeverityName(SeverityOf(alarm)));
  }
  return state;
}

std::vector<std::string> FirstChange(const HookState& told, const HookState& now) {
  const auto with = [](std::vector<std::string> key, const std::string& value) {
    key.push_back(value);
    return key;
  };
  for (const auto& [key, value] : told) {
    if (!now.contains(key)) return with(key, key.front() == "role" ? "none" : "ok");
  }
  for (const auto& [key, value] : now) {
    const auto before = told.find(key);
    if (before == told.end() || before->second != value) return with(key, value);
  }
  return {};
}

Status RunHook(const HookConfig& hook, const std::vector<std::string>& change,
               const std::stop_token& stop) {
  // timeout(1) ends a program and all its children when the time is up, or when it gets a signal.
  std::vector<std::string> words = {"timeout", "--kill-after=1", std::to_string(hook.timeout_s),
                                    hook.program};
  words.insert(words.end(), change.begin(), change.end());
  // What the program writes goes into our log.
  ASSIGN_OR_RETURN(const pid_t child, StartProgram({words}));
  siginfo_t ended{};
  {
    const std::stop_callback end(stop, [child] { kill(child, SIGTERM); });
    waitid(P_PID, static_cast<id_t>(child), &ended, WEXITED | WNOWAIT);
  }
  WaitForProgram(child);
  return JudgeExit(ended.si_status, hook.timeout_s);
}

void Hooks::Start() {
  loop_.Run([this] { Look(); });
}

void Hooks::Stop() {
  stop_.request_stop();
  loop_.Stop();
}

std::map<std::string, std::string> Hooks::Failures() const {
  const MutexLock lock(&mutex_);
  return failures_;
}

void Hooks::Look() {
  const std::vector<HookConfig> hooks = configured_();
  const HookState now = hooks.empty() ? HookState() : HookStateOf(look_());
  std::map<std::string, std::string> failures;
  for (const HookConfig& hook : hooks) {
    Told& told = told_[hook.program];
    Tell(hook, now, &told);
    if (!told.failure.empty()) failures[hook.program] = told.failure;
  }
  loop_.After(kLookEvery, [this] { Look(); });
  const MutexLock lock(&mutex_);
  failures_ = std::move(failures);
}

void Hooks::Tell(const HookConfig& hook, const HookState& now, Told* told) {
  while (!stop_.stop_requested() && MonoNs() >= told->try_at_ns) {
    std::vector<std::string> change = FirstChange(told->state, now);
    if (change.empty()) return told->failure.clear();
    const Status status = RunHook(hook, change, stop_.get_token());
    LogAt(status.ok() ? Loudness::kInfo : Loudness::kWarning,
          "hook program=\"{}\" told=\"{}\" result=\"{}\"", hook.program, Join(change, " "),
          status.ok() ? "ok" : status.message());
    told->failure = status.message();
    told->try_at_ns = status.ok() ? 0 : MonoNs() + kTryAgainNs;
    if (!status.ok()) return;
    change.pop_back();  // what remains is the key
    told->state.erase(change);
    if (const auto is = now.find(change); is != now.end()) told->state.insert(*is);
  }
}

}  // namespace kembar
