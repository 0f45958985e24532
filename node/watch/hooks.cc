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

namespace kembar {
namespace {

constexpr std::chrono::seconds kHookPollEvery{1};
constexpr int64_t kTryAgainNs = 60 * kSecondNs;

Status JudgeExit(const siginfo_t& ended, int64_t timeout_s) {
  const int code = ended.si_status;
  if (ended.si_code != CLD_EXITED) return {Code::kIo, Msg("it was ended by signal {}", {code})};
  constexpr int kTimedOut = 124, kNotStarted = 126, kNotFound = 127;
  if (code == 0) return {};
  if (code == kTimedOut) {
    return {Code::kTimeout, Msg("it did not end within {} s", {timeout_s})};
  }
  if (code != kNotStarted && code != kNotFound) return {Code::kIo, Msg("exit status {}", {code})};
  return {Code::kIo, Msg("it cannot be started") + ": " +
                         (code == kNotFound ? ErrnoMsg(ENOENT) : Msg("it is not executable"))};
}

}  // namespace

HookState HookStateOf(const NodeFacts& facts) {
  HookState state;
  for (const auto& [log, status] : facts.logs) {
    state[{"role", log}] = status.role == Role::kPrimary ? "primary" : "mirror";
  }
  for (const Alarm& alarm : WorstFirst(NodeAlarms(facts))) {  // the worst first
    if (alarm.condition == Condition::kHookFailed) continue;
    state.try_emplace(
        {"alarm", alarm.log.empty() ? "-" : alarm.log, std::string(InfoOf(alarm.condition).id)},
        SeverityName(SeverityOf(alarm)));
  }
  return state;
}

std::vector<std::string> FirstChange(const HookState& reported, const HookState& now) {
  const auto with = [](std::vector<std::string> key, const std::string& value) {
    key.push_back(value);
    return key;
  };
  for (const auto& [key, value] : reported) {
    if (!now.contains(key)) return with(key, key.front() == "role" ? "none" : "ok");
  }
  for (const auto& [key, value] : now) {
    const auto before = reported.find(key);
    if (before == reported.end() || before->second != value) return with(key, value);
  }
  return {};
}

Status RunHook(const HookConfig& hook, const std::vector<std::string>& change,
               const std::stop_token& stop) {
  // timeout(1) ends a program and all its children when the time is up, or when it gets a signal.
  std::vector<std::string> argv = {"timeout", "--kill-after=1", std::to_string(hook.timeout_s),
                                   hook.program};
  argv.insert(argv.end(), change.begin(), change.end());
  // What the program writes goes into our log.
  ASSIGN_OR_RETURN(const pid_t child, StartProgram({argv}));
  siginfo_t ended{};
  {
    // WNOWAIT leaves the child unreaped, so the callback cannot signal a pid that was reused.
    const std::stop_callback end(stop, [child] { kill(child, SIGTERM); });
    waitid(P_PID, static_cast<id_t>(child), &ended, WEXITED | WNOWAIT);
  }
  WaitForProgram(child);
  return JudgeExit(ended, hook.timeout_s);
}

void Hooks::Start() {
  loop_.Run([this] { Poll(); });
}

void Hooks::Stop() {
  stop_.request_stop();
  loop_.Stop();
}

std::map<std::string, std::string> Hooks::Failures() const {
  const MutexLock lock(&mutex_);
  return failures_;
}

void Hooks::Poll() {
  const std::vector<HookConfig> hooks = configured_();
  const HookState now = hooks.empty() ? HookState() : HookStateOf(read_facts_());
  std::map<std::string, std::string> failures;
  for (const HookConfig& hook : hooks) {
    ProgramState& reported = reported_[hook.program];
    Notify(hook, now, &reported);
    if (!reported.failure.empty()) failures[hook.program] = reported.failure;
  }
  loop_.After(kHookPollEvery, [this] { Poll(); });
  const MutexLock lock(&mutex_);
  failures_ = std::move(failures);
}

void Hooks::Notify(const HookConfig& hook, const HookState& now, ProgramState* reported) {
  while (!stop_.stop_requested() && MonoNs() >= reported->try_at_ns) {
    std::vector<std::string> change = FirstChange(reported->state, now);
    if (change.empty()) return reported->failure.clear();
    const Status status = RunHook(hook, change, stop_.get_token());
    LogAt(status.ok() ? LogSeverity::kInfo : LogSeverity::kWarning,
          "hook program=\"{}\" told=\"{}\" result=\"{}\"", hook.program, Join(change, " "),
          status.ok() ? "ok" : status.message());
    reported->failure = status.message();
    reported->try_at_ns = status.ok() ? 0 : MonoNs() + kTryAgainNs;
    if (!status.ok()) return;
    change.pop_back();  // what remains is the key
    reported->state.erase(change);
    if (const auto is = now.find(change); is != now.end()) reported->state.insert(*is);
  }
}

}  // namespace kembar
