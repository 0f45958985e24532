// SPDX-License-Identifier: Apache-2.0
// silence_proof_test.cc — when a lost site may be left out. The clock and the network are fakes.
#include "tools/common/client/silence_proof.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <utility>

namespace kembar::client {
namespace {

using Verdict = SilenceProof::Verdict;

constexpr int64_t kProofPatienceMs = 9'000;

// What becomes of an attempt, in milliseconds after its start. Negative: it never happens.
struct AttemptFate {
  int64_t connects = -1, bytes = -1, ends = kProofPatienceMs;
  bool answered = false;
};
constexpr AttemptFate kDropped{}, kRefused{.ends = 100}, kHanging{.connects = 1},
    kClosedByProxy{.connects = 1, .ends = 100}, kPrompt{1, 2, 4, true},
    kOverSatellite{2'000, 4'000, 8'000, true}, kSlowBehindProxy{1, 2'000, 6'000, true};

// An address whose attempts have the fate `after` from `change_ms` on.
class FakeAddress {
 public:
  explicit FakeAddress(AttemptFate before, int64_t change_ms = INT64_MAX, AttemptFate after = {})
      : before_(before), after_(after), change_ms_(change_ms) {}

  void RunUntil(int64_t end_ms) {
    while (now_ms_ < end_ms) Tick();
  }
  void SuspendUntil(int64_t end_ms) { now_ms_ = end_ms; }
  // The operator confirms at `confirmed_ms`. Returns the verdict, and its time.
  std::pair<Verdict, int64_t> Decide(int64_t confirmed_ms) {
    RunUntil(confirmed_ms);
    proof.Demand(now_ms_);
    while (proof.Judge(now_ms_) == Verdict::kOpen && now_ms_ < confirmed_ms + 60'000) Tick();
    return {proof.Judge(now_ms_), now_ms_};
  }

  SilenceProof proof{kProofPatienceMs, 0};

 private:
  void Tick() {
    if (proof.NextAttemptMs() <= now_ms_) {
      const AttemptFate fate = now_ms_ < change_ms_ ? before_ : after_;
      const uint64_t attempt = proof.Begin(now_ms_);
      for (const auto& [after_ms, sign] : {std::pair(fate.connects, SignOfLife::kConnection),
                                           std::pair(fate.bytes, SignOfLife::kBytes)}) {
        if (after_ms >= 0)
          events_.emplace(now_ms_ + after_ms,
                          [this, attempt, seen = sign] { proof.Notice(attempt, seen, now_ms_); });
      }
      events_.emplace(now_ms_ + fate.ends,
                      [this, attempt, fate] { proof.End(attempt, fate.answered, now_ms_); });
    }
    ++now_ms_;
    for (; !events_.empty() && events_.begin()->first <= now_ms_; events_.erase(events_.begin()))
      events_.begin()->second();
  }

  const AttemptFate before_, after_;
  const int64_t change_ms_;
  int64_t now_ms_ = 0;
  std::multimap<int64_t, std::function<void()>> events_;
};

std::pair<Verdict, int64_t> LostAt(int64_t ms) { return {Verdict::kLost, ms}; }

TEST(SilenceProof, ThePatiencePassesDuringThePlanAndTheQuestion) {
  EXPECT_EQ(FakeAddress(kDropped).Decide(0), LostAt(9'000));
  EXPECT_EQ(FakeAddress(kDropped).Decide(6'000), LostAt(9'000));
  EXPECT_EQ(FakeAddress(kDropped).Decide(10'300), LostAt(10'800));
  EXPECT_EQ(FakeAddress(kHanging).Decide(0), LostAt(9'001));
  EXPECT_EQ(FakeAddress(kHanging).Decide(30'300), LostAt(30'800));
}

TEST(SilenceProof, NothingIsLostBeforeAVerdictIsDemanded) {
  for (const AttemptFate fate : {kDropped, kRefused}) {
    FakeAddress address(fate);
    address.RunUntil(20'000);
    EXPECT_EQ(address.proof.Judge(20'000), Verdict::kOpen);
  }
}

TEST(SilenceProof, ARefusalAfterTheDemandEndsTheWait) {
  EXPECT_EQ(FakeAddress(kRefused).Decide(300), LostAt(400));
  EXPECT_EQ(FakeAddress(kClosedByProxy).Decide(300), LostAt(400));
  EXPECT_EQ(FakeAddress(kDropped, 3'000, kRefused).Decide(0), LostAt(3'100));
  EXPECT_EQ(FakeAddress(kRefused, 200, kDropped).Decide(300), LostAt(9'000));
}

TEST(SilenceProof, AProxyThatGivesUpAfterSecondsDoesNotBlockTheSwitch) {
  EXPECT_EQ(FakeAddress({.connects = 1, .ends = 5'000}).Decide(2'000), LostAt(11'000));
}

TEST(SilenceProof, ASiteThatIsBackBeforeTheLastAttemptIsHeard) {
  for (const int64_t confirmed_ms : {0, 4'000, 8'700, 12'300}) {
    for (int64_t back_ms = 0; back_ms <= std::max<int64_t>(confirmed_ms, 8'500); back_ms += 100) {
      for (const AttemptFate after : {kPrompt, kSlowBehindProxy}) {
        EXPECT_EQ(FakeAddress(kDropped, back_ms, after).Decide(confirmed_ms).first,
                  Verdict::kAnswers)
            << back_ms << " " << confirmed_ms;
      }
    }
  }
}

TEST(SilenceProof, OneRoundTripOfTwoSecondsIsEnoughToHoldTheSwitch) {
  EXPECT_EQ(FakeAddress(kDropped, 6'000, kOverSatellite).Decide(0).first, Verdict::kAnswers);
  EXPECT_EQ(FakeAddress(kDropped, 17'500, kOverSatellite).Decide(20'000).first, Verdict::kAnswers);
  EXPECT_EQ(FakeAddress(kHanging, 6'000, kSlowBehindProxy).Decide(0).first, Verdict::kAnswers);
}

TEST(SilenceProof, RefusalsDuringTheQuestionProveNothing) {
  for (const AttemptFate before : {kRefused, kClosedByProxy})
    EXPECT_EQ(FakeAddress(before, 20'300, kSlowBehindProxy).Decide(20'300).first,
              Verdict::kAnswers);
}

TEST(SilenceProof, ARefusalDoesNotOvertakeAConnection) {
  EXPECT_EQ(FakeAddress(kSlowBehindProxy, 200, kRefused).Decide(300).first, Verdict::kAnswers);
}

TEST(SilenceProof, AnAnswerCountsForEver) {
  EXPECT_EQ(FakeAddress(kPrompt, 500, kDropped).Decide(60'000).first, Verdict::kAnswers);
}

TEST(SilenceProof, TheTimeOfASuspendedProcessDoesNotCount) {
  FakeAddress address(kDropped);
  address.RunUntil(20'000);
  address.SuspendUntil(40'000);
  EXPECT_EQ(address.Decide(40'000), LostAt(49'000));
  address.SuspendUntil(60'000);
  EXPECT_EQ(address.proof.Judge(60'000), Verdict::kOpen);
  address.RunUntil(68'999);
  EXPECT_EQ(address.proof.Judge(68'999), Verdict::kOpen);
}

}  // namespace
}  // namespace kembar::client
