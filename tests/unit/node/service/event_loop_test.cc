// SPDX-License-Identifier: Apache-2.0
// event_loop_test.cc — the order of jobs and timers, and that no wake-up is lost.
#include <gtest/gtest.h>

#include <future>
#include <utility>

#include "node/service/workers.h"

namespace kembar {
namespace {

TEST(EventLoop, JobsOfManyThreadsRunOneAtATimeAndInOrder) {
  EventLoop loop("test");
  int all = 0;
  const auto post = [&] {
    int own = 0;
    for (int i = 1; i <= 500; ++i) {
      loop.Run([&] { ++own, ++all; });
      loop.RunAndWait([&] { EXPECT_EQ(own, i); });
    }
  };
  std::thread other(post);
  post();
  other.join();
  EXPECT_EQ(all, 1'000);
}

TEST(EventLoop, AJobThatRepeatsItselfDoesNotStarveTimers) {
  EventLoop loop("test");
  const EventLoop::Job again = [&] { loop.Run(again); };
  loop.Run(again);
  std::promise<void> fired;
  loop.RunAndWait([&] { loop.Cancel(loop.After({}, [] { FAIL() << "it was cancelled"; })); });
  loop.After(std::chrono::milliseconds(1), [&] { fired.set_value(); });
  fired.get_future().wait();
  loop.Stop();
}

TEST(EventLoop, JobsAndTimersWakeAPoller) {
  Mutex mutex;
  CondVar wake;
  bool woken = false;
  const auto poll = [&](EventLoop::Clock::time_point until) {
    MutexLock lock(&mutex);
    while (!std::exchange(woken, false) && wake.WaitUntil(&lock, until)) {
    }
  };
  const auto notify = [&] {
    const MutexLock lock(&mutex);
    woken = true;
    wake.NotifyOne();
  };
  EventLoop loop("test", {.poll = poll, .wake = notify});
  for (int i = 0; i < 200; ++i) {
    std::promise<void> fired;
    const std::future<void> done = fired.get_future();
    loop.After({}, [&] { fired.set_value(); });
    done.wait();
    loop.RunAndWait([] {});
  }
}

TEST(EventLoop, EveryRepeatsItsJobUntilStop) {
  EventLoop loop("test");
  std::promise<void> third;
  int runs = 0;
  loop.Every(std::chrono::milliseconds(1), [&] {
    if (++runs == 3) third.set_value();
  });
  third.get_future().wait();
  loop.Stop();
}

TEST(EventLoop, RunAndWaitWorksOnTheLoopAndAfterStop) {
  EventLoop loop("test");
  int runs = 0;
  loop.RunAndWait([&] { loop.RunAndWait([&] { runs += loop.IsCurrent() ? 1 : 0; }); });
  loop.Stop();
  loop.Run([] { FAIL() << "the loop has stopped"; });
  loop.RunAndWait([&] { runs += loop.IsCurrent() ? 0 : 1; });
  EXPECT_EQ(runs, 2);
}

}  // namespace
}  // namespace kembar
