// SPDX-License-Identifier: Apache-2.0
#include "node/service/check_run.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <deque>
#include <exception>
#include <system_error>
#include <thread>
#include <utility>

#include "node/service/mutex.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/base/postgres_command.h"

namespace kembar {
namespace {

constexpr std::chrono::milliseconds kLookAtChecksEvery(100);
constexpr size_t kChecksAtOnceMax = 64;  // a hub has a check for each of its hundreds of peers
std::atomic<bool> has_late_checks = false;

// Silence does not tell the cause, so this only says where to look.
Msg WhereToLookAtSilence(const Awaited& awaited) {
  switch (awaited.kind) {
    case Awaited::kHostName:
      return Msg("check the DNS servers in /etc/resolv.conf, or add the name to /etc/hosts");
    case Awaited::kNode: return Msg("see which site is not responding: kembarctl status");
    case Awaited::kPostgres: return Msg(kSeeWhyPostgresIsSilent);
    case Awaited::kBucket: return Msg("check that server, and the network to it");
    case Awaited::kProgram: return Msg("see why it hangs: journalctl -p warning -n 20");
    case Awaited::kPath: break;
  }
  return Msg("check the disk or the file server that holds it: journalctl -k -n 20");
}

CheckResult ResultNamedBy(const CheckSpec& spec, Status result) {
  return {spec.what, std::move(result), {}, spec.program, spec.blocks};
}

std::vector<CheckResult> CheckCouldNotRun(const CheckSpec& spec, const std::exception& error) {
  return {ResultNamedBy(spec, {Code::kIo, Msg("the check \"{}\" could not be run: {}",
                                              {Msg::Finished(spec.what), error.what()})})};
}

}  // namespace

CheckResult JudgeLateCheck(const LateCheck& late, int64_t limit_ms) {
  CheckResult check = ResultNamedBy(late.spec, {});
  const bool is_silent = late.silent_ms >= kCheckSilentMs;
  Awaited exactly = late.awaited;
  if (is_silent && !late.below.empty()) exactly.name += "/" + PlainLine(late.below);
  const Msg what = Msg::Finished(check.what);
  if (is_silent && !late.spec.only_warns) {
    check.result = {Code::kTimeout,
                    Msg("the check \"{}\" got no answer from {} for {} s",
                        {what, exactly.ToMsg(), late.silent_ms / 1'000}),
                    WhereToLookAtSilence(late.awaited)};
    if (late.awaited.kind == Awaited::kPath)
      check.result = check.result.Because(Cause::kMountSilent);
    return check;
  }
  // Ten times the present limit, in seconds.
  const int64_t longer_s = std::clamp<int64_t>(limit_ms / 100, 600, 86'400);
  check.warning = {Code::kTimeout,
                   Msg("the check \"{}\" has not finished; it was still waiting for {}",
                       {what, exactly.ToMsg()}),
                   Msg("to let it finish: sudo kembarctl --timeout {} doctor", {longer_s})};
  return check;
}

class CheckRun::State : public std::enable_shared_from_this<State> {
 public:
  State(int64_t limit_ms, std::function<int64_t()> now_ms)
      : now_ms_(std::move(now_ms)), limit_ms_(limit_ms), end_ms_(now_ms_() + limit_ms) {}

  CheckId Add(CheckSpec spec, Work work) {
    const MutexLock lock(&mutex_);
    checks_.emplace_back(std::move(spec), std::move(work));
    return checks_.size() - 1;
  }
  void Sequence(CheckId first, CheckId then) {
    const MutexLock lock(&mutex_);
    checks_.at(then).spec.after.push_back(first);
  }
  bool HasEnded(CheckId id) {
    const MutexLock lock(&mutex_);
    return checks_.at(id).phase == Phase::kEnded;
  }
  std::vector<CheckResult> ResultsOf(CheckId id) {
    const MutexLock lock(&mutex_);
    return checks_.at(id).results;
  }
  int64_t left_ms() const { return end_ms_ - now_ms_(); }

  // Waits a moment, and lists what the checks wait for. False: the run is over.
  bool Step(std::vector<Awaited>* awaited) {
    MutexLock lock(&mutex_);
    BeginWhatIsReady();
    if (!Running().empty())
      ended_.WaitUntil(&lock, std::chrono::steady_clock::now() + kLookAtChecksEvery);
    BeginWhatIsReady();
    const std::vector<Check*> running = Running();
    for (const Check* check : running) {
      if (std::ranges::count(*awaited, check->seen.awaited) == 0)
        awaited->push_back(check->seen.awaited);
    }
    return !running.empty() && left_ms() > 0;
  }

  std::vector<CheckResult> End() {
    std::vector<CheckResult> all;
    std::vector<Work> unused;  // each may hold a copy of the run
    std::vector<std::thread> ended;
    MutexLock lock(&mutex_);
    ReportLate();
    for (Check& check : checks_) {
      all.insert(all.end(), check.results.begin(), check.results.end());
      if (check.phase == Phase::kLate) continue;
      unused.push_back(std::exchange(check.work, nullptr));
      if (check.thread.joinable()) ended.push_back(std::move(check.thread));
    }
    lock.Unlock();
    for (std::thread& thread : ended) thread.join();
    return all;
  }

 private:
  enum class Phase : uint8_t { kWaiting, kRunning, kEnded, kLeftOut, kLate };
  struct Check {
    Check(CheckSpec given, Work to_do)
        : spec(std::move(given)), work(std::move(to_do)), note(spec.awaited) {}
    CheckSpec spec;
    Work work;
    WaitNote note;
    WaitNote::State seen;
    int64_t progress_ms = 0;  // when `seen` has last changed
    Phase phase = Phase::kWaiting;
    std::vector<CheckResult> results;
    std::thread thread;
  };

  Phase NextPhase(const CheckSpec& spec) const REQUIRES(mutex_) {
    bool is_ready = true;
    for (const CheckId id : spec.after) {
      if (checks_.at(id).phase == Phase::kLeftOut) return Phase::kLeftOut;
      is_ready = is_ready && checks_.at(id).phase == Phase::kEnded;
    }
    for (const CheckId id : spec.wants) {
      const Phase phase = checks_.at(id).phase;
      if (phase != Phase::kEnded && phase != Phase::kLeftOut && left_ms() > kCheckLastCallMs)
        is_ready = false;
    }
    return is_ready ? Phase::kRunning : Phase::kWaiting;
  }

  void BeginWhatIsReady() REQUIRES(mutex_) {
    size_t running = Running().size();
    for (bool changed = true; std::exchange(changed, false);) {
      for (Check& check : checks_) {
        if (check.phase != Phase::kWaiting || running >= kChecksAtOnceMax) continue;
        check.phase = NextPhase(check.spec);
        changed = changed || check.phase != Phase::kWaiting;
        if (check.phase == Phase::kRunning) Begin(&check);
        if (check.phase == Phase::kRunning) ++running;
      }
    }
  }

  void Begin(Check* check) REQUIRES(mutex_) {
    check->progress_ms = now_ms_();
    try {
      check->thread = std::thread([this, check] { Run(check); });
    } catch (const std::system_error& error) {
      check->results = CheckCouldNotRun(check->spec, error);
      check->phase = Phase::kLeftOut;
    }
  }

  void Run(Check* check) {
    check->note.Adopt();
    std::vector<CheckResult> results;
    try {
      results = check->work();
    } catch (const std::exception& error) {  // std::filesystem throws if a disk fails in a loop
      results = CheckCouldNotRun(check->spec, error);
    }
    const MutexLock lock(&mutex_);
    if (check->phase == Phase::kLate) return;
    check->results = std::move(results);
    check->phase = Phase::kEnded;
    ended_.NotifyOne();
  }

  // The longest silence comes first.
  std::vector<Check*> Running() REQUIRES(mutex_) {
    std::vector<Check*> running;
    for (Check& check : checks_) {
      if (check.phase != Phase::kRunning) continue;
      const uint64_t steps = std::exchange(check.seen, check.note.Read()).steps;
      if (steps != check.seen.steps) check.progress_ms = now_ms_();
      running.push_back(&check);
    }
    std::ranges::stable_sort(running, {}, &Check::progress_ms);
    return running;
  }

  void ReportLate() REQUIRES(mutex_) {
    std::vector<Check*> late = Running();
    if (late.empty()) return;
    // A call that hangs cannot be interrupted. So its thread cannot be joined, and this state
    // stays.
    static auto* const kept = new std::vector<std::shared_ptr<State>>;
    kept->push_back(shared_from_this());
    has_late_checks = true;
    for (Check& check : checks_) {
      if (check.phase == Phase::kWaiting &&
          NextPhase(check.spec) == Phase::kRunning)  // it has had no turn
        check.results = {JudgeLateCheck({check.spec, check.spec.awaited}, limit_ms_)};
    }
    // Only the first fault is reported for each awaited thing, so checks that can fail come first.
    std::stable_partition(late.begin(), late.end(),
                          [](const Check* one) { return !one->spec.only_warns; });
    std::vector<Awaited> named;
    for (Check* check : late) {
      check->phase = Phase::kLate;
      check->note.GiveUp();
      const WaitNote::State& seen = check->seen;
      if (std::ranges::count(named, seen.awaited) > 0) continue;
      check->results = {JudgeLateCheck(
          {check->spec, seen.awaited, seen.below, now_ms_() - check->progress_ms}, limit_ms_)};
      if (!check->results.front().result.ok()) named.push_back(seen.awaited);
    }
  }

  const std::function<int64_t()> now_ms_;
  const int64_t limit_ms_, end_ms_;
  Mutex mutex_;
  CondVar ended_;
  std::deque<Check> checks_ GUARDED_BY(mutex_);  // a deque does not move its elements
};

CheckRun::CheckRun(int64_t limit_ms, std::function<int64_t()> now_ms)
    : state_(std::make_shared<State>(limit_ms, std::move(now_ms))) {}

CheckId CheckRun::Add(CheckSpec spec, Work work) {
  return state_->Add(std::move(spec), std::move(work));
}

CheckId CheckRun::AddOne(const CheckSpec& spec, std::function<Status()> work) {
  return Add(spec,
             [spec, one = std::move(work)] { return std::vector{ResultNamedBy(spec, one())}; });
}

void CheckRun::Sequence(CheckId first, CheckId then) { state_->Sequence(first, then); }

std::vector<CheckResult> CheckRun::Wait(const OnWait& on_wait) {
  for (std::vector<Awaited> awaited; state_->Step(&awaited); awaited.clear()) {
    if (on_wait) on_wait(awaited);
  }
  return state_->End();
}

bool CheckRun::HasEnded(CheckId id) const { return state_->HasEnded(id); }

std::vector<CheckResult> CheckRun::ResultsOf(const std::vector<CheckId>& ids) const {
  std::vector<CheckResult> all;
  for (const CheckId id : ids) {
    for (CheckResult& one : state_->ResultsOf(id)) all.push_back(std::move(one));
  }
  return all;
}

int64_t CheckRun::left_ms() const { return state_->left_ms(); }

bool HasLateChecks() { return has_late_checks; }

}  // namespace kembar
