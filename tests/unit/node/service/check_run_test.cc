// SPDX-License-Identifier: Apache-2.0
// check_run_test.cc — node/service/check_run: checks side by side, and calls that never return.
#include "node/service/check_run.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <latch>
#include <memory>
#include <thread>

#include "node/service/program.h"

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using CheckResults = std::vector<CheckResult>;

// The clock stands still, unless a test moves it.
class CheckRunTest : public ::testing::Test {
 protected:
  [[noreturn]] static CheckResults NeverReturn() {
    while (true) ::pause();
  }
  static Status Passes() { return {}; }
  static Status Fails() { return {Code::kIo, Msg::Plain("it fails")}; }

  // Lets half of the time pass at each look, while the checks wait for exactly these.
  CheckResults WaitWhileOnly(const std::vector<Awaited>& hanging) {
    return run_.Wait([&](const std::vector<Awaited>& awaited) {
      if (awaited == hanging) *now_ms_ += kChecksUsualMs / 2;
    });
  }
  static std::vector<std::string> Names(const CheckResults& checks) {
    std::vector<std::string> names;
    for (const CheckResult& check : checks)
      names.push_back(check.what + (!check.result.ok() ? "!" : check.warning.ok() ? "" : "?"));
    return names;
  }

  const Awaited uploads_{Awaited::kPath, "/srv/uploads"}, other_{Awaited::kPath, "/other"};
  const std::shared_ptr<std::atomic<int64_t>> now_ms_ = std::make_shared<std::atomic<int64_t>>(0);
  CheckRun run_{kChecksUsualMs, [now = now_ms_] { return now->load(); }};
};

TEST_F(CheckRunTest, RunsChecksSideBySideAndKeepsTheirOrder) {
  std::latch both(2);
  for (const char* what : {"first", "second"}) {
    run_.AddOne({what, other_}, [&both] {
      both.arrive_and_wait();
      return Status();
    });
  }
  run_.AddOne({"third", other_}, Fails);
  EXPECT_THAT(Names(run_.Wait()), ElementsAre("first", "second", "third!"));
}

TEST_F(CheckRunTest, NamesWhatACallThatNeverReturnsWaitsForAndKeepsTheRest) {
  run_.AddOne({"before", other_}, Passes);
  const CheckId hangs = run_.Add({"port", other_}, [] {
    const Awaiting awaiting(Awaited::kHostName, "tebo.example");
    return NeverReturn();
  });
  run_.AddOne({"needs it", other_, {hangs}}, Passes);
  run_.AddOne({"behind", other_}, Fails);
  const CheckResults checks = WaitWhileOnly({{Awaited::kHostName, "tebo.example"}});
  ASSERT_THAT(Names(checks), ElementsAre("before", "port!", "behind!"));
  EXPECT_THAT(checks[1].result.message(), HasSubstr("the DNS lookup of tebo.example for 17 s"));
  EXPECT_FALSE(run_.HasEnded(hangs));
  EXPECT_TRUE(HasLateChecks());
}

TEST_F(CheckRunTest, ReportsOneHangingFolderOnce) {
  run_.Add({.what = "space", .awaited = uploads_, .only_warns = true}, NeverReturn);
  run_.Add({"documents", uploads_}, NeverReturn);
  run_.Add({"again", uploads_}, NeverReturn);
  EXPECT_THAT(Names(WaitWhileOnly({uploads_})), ElementsAre("documents!"));
}

TEST_F(CheckRunTest, AWalkThatMakesProgressIsAWarning) {
  const auto steps = std::make_shared<std::atomic<int>>(0);
  const auto may_end = std::make_shared<std::atomic<bool>>(false);
  run_.Add({"documents", uploads_}, [steps, may_end] {
    for (; !*may_end; ++*steps) {
      NoteProgress("2026/a.pdf");
      std::this_thread::yield();
    }
    return CheckResults();
  });
  const CheckResults checks = run_.Wait([&](const std::vector<Awaited>&) {
    *now_ms_ += kChecksUsualMs / 2;
    for (const int seen = *steps; *steps < seen + 2;) std::this_thread::yield();
  });
  *may_end = true;
  ASSERT_THAT(Names(checks), ElementsAre("documents?"));
  EXPECT_THAT(checks[0].warning.hint(), HasSubstr("kembarctl --timeout 600 doctor"));
}

TEST_F(CheckRunTest, ACheckThatOnlyWantsAnotherBeginsAtTheLastCall) {
  const CheckId hangs = run_.Add({"documents", uploads_}, NeverReturn);
  const CheckId wants =
      run_.AddOne({.what = "journal", .awaited = other_, .wants = {hangs}}, Passes);
  const CheckResults checks = run_.Wait([&](const std::vector<Awaited>&) {
    EXPECT_TRUE(*now_ms_ > 0 || !run_.HasEnded(wants));
    *now_ms_ = kChecksUsualMs - (run_.HasEnded(wants) ? 0 : kCheckLastCallMs);
  });
  EXPECT_THAT(Names(checks), ElementsAre("documents!", "journal"));
}

TEST_F(CheckRunTest, AnEarlierCheckCanComeAfterALaterOne) {
  bool has_run = false;
  const CheckId then =
      run_.AddOne({"then", other_}, [&has_run] { return has_run ? Passes() : Fails(); });
  const CheckId first = run_.AddOne({"first", other_}, [&has_run] {
    has_run = true;
    return Fails();
  });
  run_.Sequence(first, then);
  EXPECT_THAT(Names(run_.Wait()), ElementsAre("then", "first!"));
}

TEST_F(CheckRunTest, ACheckThatHasHadNoTurnIsAWarning) {
  for (int i = 0; i < 100; ++i) run_.Add({"peer", uploads_}, NeverReturn);
  run_.AddOne({"last", other_}, Fails);
  const std::vector<std::string> names = Names(WaitWhileOnly({uploads_}));
  EXPECT_EQ(names.front(), "peer!");
  EXPECT_EQ(names.back(), "last?");
}

TEST_F(CheckRunTest, AnExceptionIsAFaultWithItsText) {
  run_.Add({"files", other_}, [] {
    const std::filesystem::directory_iterator missing("/proc/self/no-such-folder");
    return CheckResults();
  });
  const CheckResults checks = run_.Wait();
  ASSERT_THAT(Names(checks), ElementsAre("files!"));
  EXPECT_THAT(checks[0].result.message(), HasSubstr("No such file or directory"));
}

TEST_F(CheckRunTest, AProgramThatHangsIsNamedAndKilled) {
  const auto ended = std::make_shared<std::promise<std::string>>();
  run_.Add({"running", other_}, [ended] {
    ended->set_value(RunProgram({{"sleep", "infinity"}})->failure);
    return CheckResults();
  });
  const CheckResults checks = WaitWhileOnly({{Awaited::kProgram, "sleep"}});
  ASSERT_THAT(Names(checks), ElementsAre("running!"));
  EXPECT_THAT(checks[0].result.message(), HasSubstr("the program sleep"));
  EXPECT_EQ(ended->get_future().get(), "killed by signal 9");
}

TEST(JudgeLateCheck, OnlySilenceIsAFault) {
  LateCheck late{{"documents", {}}, {Awaited::kPath, "/srv/uploads"}, "2026", kCheckSilentMs};
  EXPECT_THAT(JudgeLateCheck(late, kChecksUsualMs).result.message(),
              HasSubstr("/srv/uploads/2026"));
  late.silent_ms = kCheckSilentMs - 1;
  EXPECT_TRUE(JudgeLateCheck(late, kChecksUsualMs).result.ok());
  EXPECT_THAT(JudgeLateCheck(late, 600'000).warning.hint(), HasSubstr("--timeout 6000 "));
  late.silent_ms = kChecksUsualMs;
  late.spec.only_warns = true;
  const CheckResult advisory = JudgeLateCheck(late, kChecksUsualMs);
  EXPECT_TRUE(advisory.result.ok());
  EXPECT_THAT(advisory.warning.message(), HasSubstr("/srv/uploads"));
}

}  // namespace
}  // namespace kembar
