// SPDX-License-Identifier: Apache-2.0
// failover_plan_test.cc — what a failover may claim, must refuse, and tells the operator.
#include "replicator/failover/plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/log/epoch_history.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/english.h"
#include "tests/unit/replicator/failover/failover_facts.h"

namespace kembar::failover {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const ControlState kTwo = MakeControl(Mode::kMaxProtection, {"tebo", "jambi"});
const ControlState kThree = MakeControl(Mode::kMaxProtection, {"tebo", "jambi", "padang"});

TEST(MakePlan, LostPrimaryIsReplacedWithoutDoubt) {
  const auto plan =
      MakePlan({MakeSilent("tebo"), MakeNode("jambi", kTwo)}, {.to = "jambi", .without = {"tebo"}});
  ASSERT_OK(plan);
  EXPECT_TRUE(plan->outlook.proven());
  EXPECT_EQ(plan->old_primary, "tebo");
  EXPECT_FALSE(plan->old_primary_answers);
  EXPECT_EQ(plan->epoch, MakeEpoch(2, DirectoryOf("jambi")));
  EXPECT_THAT(plan->to_fence, IsEmpty());
  EXPECT_THAT(plan->config.members,
              ElementsAre(Member{"jambi", "jambi:7301", DirectoryOf("jambi")}));
  EXPECT_THAT(plan->config.left_out, ElementsAre(Member{"tebo", "tebo:7301", DirectoryOf("tebo")}));
  EXPECT_EQ(plan->config.RequiredMirrors(), 0u);
  EXPECT_EQ(plan->config.sync_mirrors, 1u);
}

TEST(JudgeCompleteness, ANodeThatHasLostItsEndVouchesForNothing) {
  const auto proven = [](const ControlState& control, const std::vector<std::string>& names,
                         const std::string& lost) {
    std::vector<NodeFact> nodes;
    nodes.reserve(names.size());
    for (const std::string& name : names) {
      nodes.emplace_back(MakeNode(name, control)).end_lost = name == lost;
    }
    return JudgeCompleteness("jambi", nodes).records_proven;
  };
  EXPECT_FALSE(proven(kTwo, {"jambi"}, "jambi"));
  EXPECT_TRUE(proven(kTwo, {"tebo", "jambi"}, "jambi")) << "the primary has no more";
  EXPECT_TRUE(proven(kTwo, {"tebo", "jambi"}, "tebo")) << "jambi has all that was acknowledged";
  EXPECT_TRUE(proven(kThree, {"jambi", "padang"}, ""));
  EXPECT_FALSE(proven(kThree, {"jambi", "padang"}, "padang")) << "it may have been the only mirror";
}

TEST(MakePlan, OnlyTheOperatorVouchesForAMirrorThatHasHeardNobody) {
  NodeFact jambi = MakeNode("jambi", kTwo);
  const Request request{.to = "jambi", .without = {"tebo"}};
  jambi.contact_ms_ago = 60'000;
  EXPECT_EQ(DiskAssuranceOf(*MakePlan({MakeSilent("tebo"), jambi}, request)), "");
  jambi.contact_ms_ago = -1;
  const Plan plan = *MakePlan({MakeSilent("tebo"), jambi}, request);
  EXPECT_THAT(DiskAssuranceOf(plan), HasSubstr("disk of jambi is not an old copy"));
  EXPECT_THAT(AccountLines({MakeSilent("tebo"), jambi}, request, plan),
              Contains(HasSubstr("snapshot")));
}

TEST(MakePlan, RefusesWhenTheTargetDoesNotAnswer) {
  const auto plan = MakePlan({MakeNode("tebo", kTwo), MakeSilent("jambi")}, {.to = "jambi"});
  ASSERT_FALSE(plan.ok());
  EXPECT_THAT(plan.status().message(), HasSubstr("jambi is not responding"));
}

TEST(MakePlan, RefusesAnUnknownTargetAndAnUnknownWithout) {
  const std::vector<NodeFact> nodes{MakeSilent("tebo"), MakeNode("jambi", kTwo)};
  EXPECT_FALSE(MakePlan(nodes, {.to = "medan"}).ok());
  EXPECT_FALSE(MakePlan(nodes, {.to = "jambi", .without = {"tebo", "medan"}}).ok());
  EXPECT_FALSE(MakePlan(nodes, {.to = "jambi", .without = {"jambi"}}).ok());
}

TEST(MakePlan, RefusesToLeaveOutANodeThatAnswers) {
  const auto plan = MakePlan({MakeNode("tebo", kTwo), MakeNode("jambi", kTwo)},
                             {.to = "jambi", .without = {"tebo"}});
  ASSERT_FALSE(plan.ok());
  EXPECT_THAT(plan.status().hint(), HasSubstr("switchover"));
}

// By default, people of one institution may only read the status of the other one's node.
TEST(MakePlan, ANodeThatRefusesTheOperatorIsNotLost) {
  NodeFact tebo = MakeSilent("tebo");
  tebo.refusal = "budi may not call Fence here";
  const auto plan = [&tebo](const Request& request) {
    return MakePlan({tebo, MakeNode("jambi", kThree), MakeNode("padang", kThree)}, request);
  };
  const Status status = plan({.to = "jambi", .without = {"tebo"}}).status();
  EXPECT_EQ(status.code(), Code::kDenied);
  EXPECT_THAT(status.message(), HasSubstr("tebo responds, but refuses you: budi may not"));
  EXPECT_EQ(plan({.to = "tebo"}).status().code(), Code::kDenied);
  EXPECT_OK(plan({.to = "jambi"})) << "two of three nodes suffice";
  tebo.is_primary = true;
  EXPECT_EQ(plan({.to = "jambi"}).status().code(), Code::kDenied);
  EXPECT_EQ(plan({.to = "jambi", .switchover = true}).status().code(), Code::kDenied);
}

TEST(MakePlan, RefusesAPrimaryThatCouldNotAcknowledge) {
  const auto plan = MakePlan({MakeSilent("tebo"), MakeNode("jambi", kTwo)}, {.to = "jambi"});
  ASSERT_FALSE(plan.ok());
  EXPECT_THAT(plan.status().message(), HasSubstr("needs 1 mirror"));
  EXPECT_THAT(plan.status().hint(), HasSubstr("--without tebo"));
}

TEST(MakePlan, ASilentMemberStaysOneWhileOthersSuffice) {
  const auto plan = MakePlan(
      {MakeSilent("tebo"), MakeNode("jambi", kThree), MakeNode("padang", kThree)}, {.to = "jambi"});
  ASSERT_OK(plan);
  EXPECT_TRUE(plan->outlook.proven());
  EXPECT_EQ(plan->config.members.size(), 3u);
  EXPECT_THAT(plan->to_fence, ElementsAre("padang"));
}

TEST(MakePlan, RefusesEmptyNodesAndDoubtsStoppedOnes) {
  NodeFact empty = MakeSilent("jambi");
  empty.reachable = true;
  EXPECT_FALSE(MakePlan({MakeNode("tebo", kTwo), empty}, {.to = "jambi"}).ok());
  NodeFact stopped = MakeNode("jambi", kTwo);
  stopped.held.alarm = "differs from record 7 on";
  const auto plan = MakePlan({MakeSilent("tebo"), stopped}, {.to = "jambi", .without = {"tebo"}});
  // Which of two contradicting logs is the truth, only --accept-loss can say.
  ASSERT_OK(plan);
  EXPECT_TRUE(plan->candidate_stopped);
  ASSERT_FALSE(plan->outlook.proven());
  EXPECT_THAT(plan->outlook.doubts.front().English(), HasSubstr("record 7"));
  // Nor is anything proven for a sound candidate while another node contradicts its primary.
  EXPECT_FALSE(JudgeCompleteness("tebo", {MakeNode("tebo", kTwo), stopped}).proven());
}

TEST(MakePlan, NothingToDoWhenTheTargetReigns) {
  EXPECT_FALSE(MakePlan({MakeNode("tebo", kTwo), MakeNode("jambi", kTwo)}, {.to = "tebo"}).ok());
  // But a dead mirror may be left out that way, on the operator's assurance.
  const Request request{.to = "tebo", .without = {"jambi"}};
  const auto plan = MakePlan({MakeNode("tebo", kTwo), MakeSilent("jambi")}, request);
  ASSERT_OK(plan);
  EXPECT_FALSE(plan->outlook.proven());
  EXPECT_THAT(AssuranceOf(request, plan->outlook), HasSubstr("jambi did not go on without tebo"));
  EXPECT_EQ(AssuranceOf({.to = "tebo"}, plan->outlook), "");
}

TEST(MakePlan, APrimaryThatItsMirrorsRefuseMayBeginANewEpoch) {
  NodeFact jambi = MakeNode("jambi", kTwo);
  jambi.promised_epoch = 3 * kFirstEpoch;  // a failover to jambi was cut off
  jambi.promised_to = "jambi";
  const auto plan = MakePlan({MakeNode("tebo", kTwo), jambi}, {.to = "tebo"});
  ASSERT_OK(plan);
  EXPECT_EQ(plan->epoch, MakeEpoch(4, DirectoryOf("tebo")));
  EXPECT_FALSE(plan->drains);
  // The same when the last change of the membership dropped the node that refuses.
  const ControlState alone = MakeControl(Mode::kMaxProtection, {"tebo"});
  EXPECT_OK(MakePlan({MakeNode("tebo", alone), jambi}, {.to = "tebo"}));
}

TEST(MakePlan, EpochIsAboveEveryPromise) {
  NodeFact jambi = MakeNode("jambi", kThree);
  jambi.promised_epoch = 7 * kFirstEpoch;
  NodeFact padang = MakeNode("padang", kThree);
  padang.held.seen_epoch = 9 * kFirstEpoch + 3;  // after three restarts
  const auto plan = MakePlan({MakeSilent("tebo"), jambi, padang}, {.to = "jambi"});
  ASSERT_OK(plan);
  EXPECT_EQ(plan->epoch, MakeEpoch(10, DirectoryOf("jambi")));
}

TEST(MakePlan, ASwitchoverIsSeenAsOne) {
  const auto plan = MakePlan({MakeNode("tebo", kTwo), MakeNode("jambi", kTwo)}, {.to = "jambi"});
  ASSERT_OK(plan);
  EXPECT_TRUE(plan->old_primary_answers);
  EXPECT_TRUE(plan->outlook.proven());
  EXPECT_EQ(plan->config.members.size(), 2u);
  EXPECT_TRUE(plan->config.left_out.empty());
}

TEST(MakePlan, ALeftOutNodeThatIsChosenBecomesAMember) {
  ControlState control = MakeControl(Mode::kMaxProtection, {"jambi"});
  control.config.left_out.push_back({"tebo", "tebo:7301"});
  const Config next = NextConfig(control.config, {.to = "tebo"});
  EXPECT_EQ(next.members.size(), 2u);
  EXPECT_TRUE(next.left_out.empty());
}

TEST(MakePlan, AGuestMustCountBeforeItTakesOver) {
  ControlState alone = MakeControl(Mode::kMaxPerformance, {"tebo"});
  alone.config.left_out.push_back({"jambi", "jambi:7301"});
  const std::vector<NodeFact> nodes{MakeNode("tebo", alone), MakeNode("jambi", alone)};
  EXPECT_FALSE(JudgeCompleteness("jambi", nodes).proven());
  EXPECT_EQ(JudgeCompleteness("jambi", nodes).better, "tebo");
  EXPECT_THAT(MakePlan(nodes, {.to = "jambi", .switchover = true}).status().hint(),
              HasSubstr("wait until"));
  EXPECT_OK(MakePlan(nodes, {.to = "jambi", .accept_loss = true}));
}

TEST(MakePlan, FollowsTheLatestMembership) {
  ControlState later = MakeControl(Mode::kMaxProtection, {"tebo", "jambi", "medan"});
  NodeFact jambi = MakeNode("jambi", later);
  const auto plan =
      MakePlan({MakeSilent("tebo"), jambi, MakeNode("medan", kTwo, 40)}, {.to = "jambi"});
  ASSERT_OK(plan);
  EXPECT_TRUE(plan->config.HasMember("medan"));
}

TEST(JudgeCompleteness, TheMostAdvancedIsNeeded) {
  const auto result =
      JudgeCompleteness("jambi", {MakeNode("jambi", kThree, 90), MakeNode("padang", kThree, 95)});
  EXPECT_FALSE(result.proven());
  EXPECT_EQ(result.better, "padang");
}

TEST(JudgeCompleteness, AHigherEpochBeatsALongerLog) {
  const auto result = JudgeCompleteness(
      "jambi", {MakeNode("jambi", kThree, 200, 1), MakeNode("padang", kThree, 95, 2)});
  EXPECT_EQ(result.better, "padang");
  const auto other = JudgeCompleteness(
      "padang", {MakeNode("jambi", kThree, 200, 1), MakeNode("padang", kThree, 95, 2)});
  EXPECT_TRUE(other.better.empty());
}

TEST(JudgeCompleteness, TooFewPromisesProveNothing) {
  const auto result = JudgeCompleteness("padang", {MakeNode("padang", kThree)});
  ASSERT_FALSE(result.proven());
  EXPECT_THAT(result.doubts.front().English(),
              HasSubstr("only padang of 3 sites that count has promised"));
}

TEST(JudgeCompleteness, AWipedDiskPromisesNothing) {
  NodeFact wiped = MakeSilent("jambi");
  wiped.reachable = true;
  EXPECT_FALSE(JudgeCompleteness("padang", {MakeNode("padang", kThree), wiped}).proven());
  NodeFact older = MakeNode("jambi", kThree, 50);
  older.held.directory = 7;  // a new disk, which has fetched half of the log
  EXPECT_FALSE(JudgeCompleteness("padang", {MakeNode("padang", kThree), older}).proven());
}

TEST(JudgeCompleteness, AReignThatNobodyHereHoldsIsADoubt) {
  NodeFact jambi = MakeNode("jambi", kTwo);
  jambi.held.seen_epoch = 2 * kFirstEpoch;
  const auto result = JudgeCompleteness("jambi", {jambi});
  EXPECT_THAT(English(result.doubts), Contains(HasSubstr("epoch 2")));
}

// Of two sites, the mirror alone proves everything, and the primary alone does not: the mirror may
// have taken over since.
TEST(JudgeCompleteness, OfTwoNodesTheMirrorHasTheCastingVote) {
  EXPECT_TRUE(JudgeCompleteness("jambi", {MakeNode("jambi", kTwo)}).proven());
  const auto alone = JudgeCompleteness("tebo", {MakeNode("tebo", kTwo)});
  EXPECT_FALSE(alone.proven());
  EXPECT_THAT(alone.silent, ElementsAre("jambi"));
  NodeFact replaced = MakeNode("jambi", kTwo, 10);
  replaced.held.directory = 7;  // its old disk is gone, and its promises with it
  EXPECT_TRUE(JudgeCompleteness("tebo", {MakeNode("tebo", kTwo), replaced}).proven());
  EXPECT_FALSE(JudgeCompleteness("jambi", {MakeNode("tebo", kTwo), replaced}).proven());
}

TEST(JudgeCompleteness, LogsThatPartedByAWordProveNothing) {
  NodeFact tebo = MakeNode("tebo", kTwo, 120);
  tebo.held.history = EpochHistory({{kFirstEpoch, 1}, {2 * kFirstEpoch, 90, false, true}});
  NodeFact jambi = MakeNode("jambi", kTwo, 110);
  jambi.held.history = EpochHistory({{kFirstEpoch, 1}, {3 * kFirstEpoch, 95}});
  const auto result = JudgeCompleteness("jambi", {tebo, jambi});
  EXPECT_THAT(English(result.doubts), Contains(HasSubstr("parted after record 89")));
  EXPECT_TRUE(result.silent.empty());  // no assurance can end that
}

TEST(JudgeCompleteness, WeakerModesNeedTheOldPrimary) {
  for (const Mode mode : {Mode::kMaxAvailability, Mode::kMaxPerformance}) {
    const ControlState control = MakeControl(mode, {"tebo", "jambi"});
    EXPECT_FALSE(JudgeCompleteness("jambi", {MakeNode("jambi", control)}).proven());
    EXPECT_TRUE(JudgeCompleteness("jambi", {MakeNode("jambi", control), MakeNode("tebo", control)})
                    .proven());
    // Back, but with an empty disk: what it held is not to be had.
    NodeFact wiped = MakeSilent("tebo");
    wiped.reachable = true;
    EXPECT_FALSE(JudgeCompleteness("jambi", {MakeNode("jambi", control), wiped}).proven());
  }
}

TEST(JudgeCompleteness, ALeftOutNodeCannotProveAnything) {
  ControlState alone = MakeControl(Mode::kMaxProtection, {"tebo"});
  alone.config.left_out.push_back({"jambi", "jambi:7301"});
  EXPECT_FALSE(JudgeCompleteness("jambi", {MakeNode("jambi", alone)}).proven());
}

TEST(JudgeCompleteness, MissingDocumentsAreADoubtAboutDocumentsOnly) {
  NodeFact jambi = MakeNode("jambi", kTwo);
  jambi.documents.missing = 3;
  jambi.documents.packages = {"tender/1", "tender/2"};
  const auto alone = JudgeCompleteness("jambi", {jambi});
  EXPECT_TRUE(alone.records_proven);
  EXPECT_FALSE(alone.checking);
  EXPECT_THAT(English(alone.doubts),
              ElementsAre("3 documents are missing at jambi, of tender/1, tender/2"));
  NodeFact tebo = MakeNode("tebo", kTwo);
  EXPECT_TRUE(JudgeCompleteness("jambi", {jambi, tebo}).proven());  // it fetches them from there
  tebo.documents.missing = 1;
  EXPECT_FALSE(JudgeCompleteness("jambi", {jambi, tebo}).proven());
  // What another node lacks is no matter.
  EXPECT_TRUE(JudgeCompleteness("tebo", {jambi, MakeNode("tebo", kTwo)}).proven());
}

TEST(JudgeCompleteness, DocumentsThatWereNotCheckedYetAreADoubt) {
  NodeFact jambi = MakeNode("jambi", kTwo);
  jambi.documents.checked_to = 40;
  const auto result = JudgeCompleteness("jambi", {jambi});
  EXPECT_TRUE(result.checking);
  EXPECT_THAT(English(result.doubts), ElementsAre(HasSubstr("only up to record 40 of 100")));
}

TEST(JudgeCompleteness, WithoutTheCandidatesPromiseNothingIsProven) {
  EXPECT_FALSE(JudgeCompleteness("jambi", {MakeNode("tebo", kTwo)}).proven());
  EXPECT_FALSE(JudgeCompleteness("jambi", {}).proven());
}

TEST(AccountLines, SayWhatEachHoldsAndWhatIsProven) {
  const std::vector<NodeFact> nodes{MakeSilent("tebo"), MakeNode("jambi", kTwo)};
  const Request request{.to = "jambi", .without = {"tebo"}};
  const auto plan = MakePlan(nodes, request);
  ASSERT_OK(plan);
  const auto lines = AccountLines(nodes, request, *plan);
  EXPECT_THAT(lines, Contains(HasSubstr("tebo (tebo:7301): does not answer")));
  EXPECT_THAT(lines, Contains(HasSubstr("durable 100, committed 100, last contact with its primary "
                                        "5 s ago, last in sync 6 s ago")));
  EXPECT_THAT(lines, Contains(HasSubstr("complete: site jambi holds records 1 to 100")));
  EXPECT_THAT(lines, Contains(HasSubstr("provided that nobody has let tebo go on without jambi")));
}

TEST(AccountLines, SayWhatMayBeLostAndSinceWhen) {
  const ControlState control = MakeControl(Mode::kMaxPerformance, {"tebo", "jambi"});
  const std::vector<NodeFact> nodes{MakeSilent("tebo"), MakeNode("jambi", control)};
  const Request request{.to = "jambi", .without = {"tebo"}};
  const auto plan = MakePlan(nodes, request);
  ASSERT_OK(plan);
  const auto lines = AccountLines(nodes, request, *plan);
  EXPECT_THAT(lines, Contains(HasSubstr("NOT provably complete")));
  EXPECT_THAT(lines, Contains(HasSubstr("after record 100, in the last 7 s")));
}

}  // namespace
}  // namespace kembar::failover
