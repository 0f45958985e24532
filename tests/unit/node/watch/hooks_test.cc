// SPDX-License-Identifier: Apache-2.0
// hooks_test.cc — for which changes the node runs a program, and what it does when one fails.
#include "node/watch/hooks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <mutex>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;

TEST(HookState, SaysRolesAndAlarms) {
  NodeFacts facts;
  facts.logs["tebo"].role = Role::kPrimary;
  facts.logs["tebo"].state = LogState::kSolo;
  facts.disk_full = true;
  facts.failed_hooks["/x"] = "exit status 1";  // no program runs for this alarm
  EXPECT_THAT(HookStateOf(facts),
              ElementsAre(Pair(ElementsAre("alarm", "-", "disk-full"), "critical"),
                          Pair(ElementsAre("alarm", "tebo", "solo"), "critical"),
                          Pair(ElementsAre("role", "tebo"), "primary")));
}

TEST(HookStateOf, AFullLogHasOneAlarm) {
  NodeFacts facts;
  facts.logs["tebo"].space.refused = "disk nearly full";
  EXPECT_TRUE(HookStateOf(facts).contains({"alarm", "tebo", "no-room"}));
  EXPECT_FALSE(HookStateOf(facts).contains({"alarm", "tebo", "log-stopped"}));
}

TEST(FirstChange, TellsWhatBeganChangedAndEnded) {
  const HookState none;
  const HookState mirror = {{{"role", "tebo"}, "mirror"}};
  const HookState alarm = {{{"alarm", "tebo", "solo"}, "critical"}};
  EXPECT_THAT(FirstChange(none, mirror), ElementsAre("role", "tebo", "mirror"));
  EXPECT_THAT(FirstChange(mirror, mirror), IsEmpty());
  EXPECT_THAT(FirstChange(mirror, {{{"role", "tebo"}, "primary"}}),
              ElementsAre("role", "tebo", "primary"));
  EXPECT_THAT(FirstChange(mirror, none), ElementsAre("role", "tebo", "none"));
  EXPECT_THAT(FirstChange(alarm, none), ElementsAre("alarm", "tebo", "solo", "ok"));
}

class HookTest : public ::testing::Test {
 protected:
  HookTest() {
    char name[] = "/tmp/kembar-hook-XXXXXX";
    dir_ = mkdtemp(name);
  }
  ~HookTest() override {
    std::error_code error;
    fs::remove_all(dir_, error);
  }
  // `$out` in the script is the file that Out() reads.
  HookConfig Script(const std::string& text, int64_t timeout_s = 60) const {
    const fs::path path = dir_ / "hook";
    std::ofstream(path) << "#!/bin/sh\nout=" << (dir_ / "out").string() << "\n" << text << "\n";
    fs::permissions(path, fs::perms::owner_all);
    return {.program = path.string(), .timeout_s = timeout_s};
  }
  std::string Out() const {
    std::ifstream file(dir_ / "out");
    return {std::istreambuf_iterator<char>(file), {}};
  }

  fs::path dir_;
};

TEST_F(HookTest, ARunSaysWhyItFailed) {
  const auto run = [](const HookConfig& hook) { return RunHook(hook, {"a b", "$HOME"}, {}); };
  EXPECT_OK(run(Script("echo \"$1,$2\" > $out")));
  EXPECT_EQ(Out(), "a b,$HOME\n") << "no shell reads the arguments";
  EXPECT_EQ(run(Script("exit 3")).message(), "exit status 3");
  EXPECT_EQ(run({.program = "/no/such"}).message(),
            "it cannot be started: No such file or directory");
  EXPECT_EQ(run(Script("sleep 1000", 1)).message(), "it did not end within 1 s");
}

TEST_F(HookTest, IsToldEachChangeOnceAndFailuresAreKept) {
  std::mutex mutex;
  std::condition_variable polled;
  int polls = 0;
  const HookConfig hook = Script("echo $* >> $out; test $1 = role");
  Hooks hooks([&hook] { return std::vector{hook}; },
              [&] {
                const std::lock_guard lock(mutex);
                ++polls;
                polled.notify_all();
                NodeFacts facts;
                facts.logs["tebo"].state = LogState::kProtected;
                facts.logs["tebo"].role = polls == 1 ? Role::kMirror : Role::kPrimary;
                facts.stopping = polls > 2;  // an alarm, which this hook does not take
                return facts;
              });
  hooks.Start();
  {
    std::unique_lock lock(mutex);
    ASSERT_TRUE(polled.wait_for(lock, std::chrono::seconds(60), [&polls] { return polls == 5; }));
  }
  EXPECT_THAT(hooks.Failures(), ElementsAre(Pair(hook.program, "exit status 1")));
  hooks.Stop();
  EXPECT_EQ(Out(), "role tebo mirror\nrole tebo primary\nalarm - stopping warning\n");
}

}  // namespace
}  // namespace kembar
