// SPDX-License-Identifier: Apache-2.0
// check_run.h — runs checks side by side under one deadline, for `doctor` and for `--check`.
//
// Each check has a thread. One that has not ended by the deadline is reported with what it was
// waiting for (awaiting.h), and its thread is left behind. So a check must own what it uses,
// through a shared_ptr, unless that lives until the process ends. The process must then end through
// ExitDespiteThreads (expendable_process.h).
//
// Thread-safety: one thread calls Add, Sequence and Wait. Any thread may ask for results.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/service/awaiting.h"
#include "node/service/check_result.h"
#include "node/service/clock.h"

namespace kembar {

// With the start and the end of the program, the answer comes within 20 s.
inline constexpr int64_t kChecksUsualMs = 17'000;
// A check that has made no progress for this time has got no answer.
inline constexpr int64_t kCheckSilentMs = 5'000;
// So long before the deadline, a check stops waiting for those that it only `wants`.
inline constexpr int64_t kCheckLastCallMs = 2'500;

using CheckId = size_t;

struct CheckSpec {
  std::string what;  // the name under which it is reported if it is late
  Awaited awaited;   // what it waits for, where its code says nothing else
  // It begins when these have ended. If one never does, that one is reported, and this one is not.
  std::vector<CheckId> after = {};
  // It reads their results, but also begins without them when time runs out.
  std::vector<CheckId> wants = {};
  bool only_warns = false;  // it is no fault if it gets no answer
  std::string program = {};
  bool blocks = true;  // these two are as in CheckResult
};

// A check that has not ended by the deadline.
struct LateCheck {
  CheckSpec spec;
  Awaited awaited;
  std::string below = {};  // as in WaitNote::State
  int64_t silent_ms = 0;   // since its last progress
};
// Returns a fault if it got no answer, and otherwise a warning with the command that gives it more
// time than `limit_ms`. Pure.
CheckResult JudgeLateCheck(const LateCheck& late, int64_t limit_ms);

class CheckRun {
 public:
  using Work = std::function<std::vector<CheckResult>()>;
  // Gets what the running checks wait for; the longest silence comes first.
  using OnWait = std::function<void(const std::vector<Awaited>&)>;

  // The deadline is `limit_ms` from now. Copies of this object are the same run.
  explicit CheckRun(int64_t limit_ms, std::function<int64_t()> now_ms = MonoMs);

  // Nothing begins before Wait.
  CheckId Add(CheckSpec spec, Work work);
  // The same for a check with one result, which has the name of `spec`.
  CheckId AddOne(const CheckSpec& spec, std::function<Status()> work);
  // Lets `then` come after `first`, even if it was added earlier.
  void Sequence(CheckId first, CheckId then);

  // Runs the checks, and returns their results in the order of Add. Several that hang on the same
  // thing are reported once. Meanwhile it calls `on_wait` several times a second. Call it once.
  std::vector<CheckResult> Wait(const OnWait& on_wait = {});

  // If it has ended in time, all that it has written may be read.
  bool HasEnded(CheckId id) const;
  // Of those that have ended. After Wait, also of those that were late.
  std::vector<CheckResult> ResultsOf(const std::vector<CheckId>& ids) const;
  int64_t left_ms() const;

 private:
  class State;
  std::shared_ptr<State> state_;
};

// Whether a run of this process has left a thread behind.
bool HasLateChecks();

}  // namespace kembar
