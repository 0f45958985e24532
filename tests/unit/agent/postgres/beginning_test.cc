// SPDX-License-Identifier: Apache-2.0
// beginning_test.cc — how a session begins, and how soon it follows one that has failed.
#include "tools/common/target/start_plan.h"

#include <gtest/gtest.h>

#include "tools/agent/postgres/session_pause.h"

#include <functional>
#include <vector>

namespace kembar::agent {
namespace {

using StartEvent = std::function<void(common::StartFacts*)>;

template <class Member, class Value>
StartEvent StartWith(Member common::StartFacts::*member, Value value) {
  return [=](common::StartFacts* facts) { facts->*member = static_cast<Member>(value); };
}

std::string BeginningAfter(const std::vector<StartEvent>& events) {
  common::StartFacts facts{.marker = {.lsn = 100, .xid = 7},
                           .has_state = true,
                           .in_place = true,
                           .flushed = 200,
                           .canary = common::StartFacts::Canary::kLast,
                           .confirmed = 90};
  for (const StartEvent& event : events) event(&facts);
  const common::StartPlan plan = common::DecideStart(facts);
  const std::vector<std::string> ways = {"stream", "copy", "wait", "count"};
  const std::vector<std::string> verdicts = {"", " " + std::string(IncidentKindName(plan.kind)),
                                             " end", " end-later", " accept"};
  return ways.at(static_cast<size_t>(plan.way)) + verdicts.at(static_cast<size_t>(plan.verdict)) +
         (plan.stream == capture::Continuity::kDoubted ? " doubt" : "") +
         (plan.new_slot ? " new-slot" : "") + (plan.lost.empty() || plan.expected ? "" : " gap");
}

TEST(Beginning, FollowsFromTheFacts) {
  using F = common::StartFacts;
  using enum capture::Continuity;
  const auto no_slot = StartWith(&F::slot, F::Slot::kMissing);
  const auto reset = StartWith(&F::slot, F::Slot::kWalGone);
  const auto other = StartWith(&F::server, F::Server::kOther);
  const auto older = StartWith(&F::canary, F::Canary::kOlder);
  const auto idle = StartWith(&F::canary, F::Canary::kIdleSince);
  const auto behind = StartWith(&F::flushed, 50), ahead = StartWith(&F::confirmed, 150);
  const auto equal = StartWith(&F::lacking, F::Lacking{0, 0});
  const auto lacks = StartWith(&F::lacking, F::Lacking{1, 0});
  const auto differs = StartWith(&F::lacking, F::Lacking{0, 1});
  const auto reloaded = StartWith(&F::reloaded, true), accepts = StartWith(&F::accepts, true);
  const auto open = StartWith(&F::open, IncidentKind::kSetBack);
  const auto unpublished = StartWith(&F::has_publication, false);
  const auto cut = [](capture::Continuity stream) {
    return StartWith(&F::marker, capture::Marker{.lsn = 100, .last = false, .stream = stream});
  };
  const std::vector<std::pair<std::vector<StartEvent>, std::string>> table = {
      {{}, "stream"},
      {{StartWith(&F::marker, capture::Marker{}), no_slot}, "copy new-slot"},
      {{cut(kUnbroken)}, "stream"},
      {{cut(kUnbroken), ahead}, "copy gap"},
      {{cut(kUnbroken), behind}, "count"},
      {{cut(kBroken)}, "copy"},
      {{cut(kDoubted)}, "copy doubt"},
      {{cut(kDoubted), accepts}, "copy accept"},
      {{no_slot}, "copy new-slot gap"},
      {{StartWith(&F::slot, F::Slot::kGivenUp)}, "copy new-slot gap"},
      {{ahead}, "copy gap"},
      {{reset}, "copy doubt new-slot gap"},
      {{reset, older, lacks}, "wait database-set-back"},
      {{no_slot, reloaded}, "copy doubt new-slot gap"},
      {{no_slot, reloaded, open, differs}, "copy end doubt new-slot gap"},
      {{no_slot, reloaded, open, lacks}, "wait database-set-back"},
      {{no_slot, unpublished, differs}, "wait database-made-anew"},
      {{no_slot, unpublished, reloaded, accepts}, "copy accept new-slot"},
      {{StartWith(&F::emptied, true), equal}, "wait end"},
      {{other, no_slot, behind}, "copy doubt new-slot"},
      {{other}, "copy doubt new-slot"},
      {{other, older, differs}, "wait database-made-anew"},
      {{other, StartWith(&F::in_place, false), equal}, "wait end"},
      {{other, StartWith(&F::writes_canary, false)}, "count"},
      {{other, StartWith(&F::canary, F::Canary::kUnknown)}, "count"},
      {{other, older, no_slot, accepts}, "copy accept new-slot"},
      {{StartWith(&F::server, F::Server::kNewTimeline), no_slot}, "copy doubt new-slot gap"},
      {{StartWith(&F::server, F::Server::kOldTimeline)}, "wait"},
      {{older, differs}, "wait database-set-back"},
      {{idle, behind}, "copy doubt gap"},
      {{idle, other, no_slot}, "copy doubt new-slot"},
      {{idle, other, StartWith(&F::in_place, false), differs}, "wait database-made-anew"},
      {{older, equal}, "copy end gap"},
      {{behind, lacks}, "wait database-set-back"},
      {{StartWith(&F::diverged, true)}, "count"},
      {{open}, "stream end-later"},
      {{open, ahead, differs}, "wait database-set-back"},
      {{older, StartWith(&F::accepted, true)}, "copy accept"},
      {{accepts}, "stream accept"}};
  for (size_t line = 0; line < table.size(); ++line) {
    EXPECT_EQ(BeginningAfter(table[line].first), table[line].second) << line;
  }
}

TEST(Beginning, TheSameFailureGetsAGrowingPause) {
  using enum SessionPause::Reach;
  SessionPause pause;
  for (const int ms : {200, 400, 800, 1'600, 3'200, 6'400, 12'800, 25'600, 51'200, 60'000}) {
    EXPECT_EQ(pause.After("no segment " + std::to_string(ms), kBegun).count(), ms);
  }
  EXPECT_EQ(pause.After("no server", kNotBegun).count(), 3'000);
  EXPECT_EQ(pause.After("no server", kNotBegun).count(), 3'000);
  EXPECT_EQ(pause.After("no server", kWorked).count(), 200);
}

}  // namespace
}  // namespace kembar::agent
