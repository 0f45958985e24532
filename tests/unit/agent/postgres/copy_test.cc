// SPDX-License-Identifier: Apache-2.0
// copy_test.cc — how far a copy gets ahead of the link, and what the agent says about a copy.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/agent/postgres/stream/copy_window.h"
#include "tools/agent/postgres/stream/stats.h"

namespace kembar::agent {
namespace {

class AgentCopy : public ::testing::Test {
 protected:
  static constexpr int64_t kNowUs = int64_t{1'800'000'000} * 1'000'000;
  static int64_t Before(int64_t seconds) { return kNowUs - seconds * 1'000'000; }
  ComponentReport CurrentReport() const {
    MetricsPage page;
    return ReportOf(stats_, {.dsn = "dbname=a password=b"}, kNowUs, &page);
  }
  std::string Ids() const {
    std::string ids;
    for (const Alarm& alarm : CurrentReport().alarms) ids.append(InfoOf(alarm.condition).id) += " ";
    return ids;
  }
  SourceStats stats_;
};

TEST_F(AgentCopy, TheWindowIsWhatTheLineHasJustCarried) {
  constexpr uint64_t kBatch = 1 << 20;
  CopyWindow window;
  EXPECT_TRUE(window.HasCapacity(0, 0, kBatch));
  window.NoteSent(kBatch);
  EXPECT_FALSE(window.HasCapacity(0, kBatch, kBatch));
  window.NoteSent(9 * kBatch);
  EXPECT_TRUE(window.HasCapacity(1'000, 3 * kBatch, kBatch));
  EXPECT_FALSE(window.HasCapacity(5'000, 2 * kBatch, kBatch));
}

TEST_F(AgentCopy, ALongCopyIsAWarningWhileItMoves) {
  stats_.started_us = stats_.progress_us = stats_.caught_up_us = stats_.canary_us = Before(3'600);
  stats_.canary_on = true;
  stats_.not_captured["public.a"] = {"it is not copied yet", Before(3'600), true};
  stats_.copy_moved_us = Before(10);
  EXPECT_EQ(Ids(), "capture-behind ");
  EXPECT_EQ(CurrentReport().progress_us, Before(10));
  stats_.trouble = "the line is cut";
  EXPECT_THAT(Ids(), ::testing::HasSubstr("capture-far-behind"));
  stats_.trouble.clear();
  stats_.caught_up_us = 0;
  EXPECT_EQ(Ids(), "first-copy ");
  stats_.copy_moved_us = Before(300);
  EXPECT_THAT(Ids(), ::testing::HasSubstr("not-copied"));
}

TEST_F(AgentCopy, UnseenDeletionsAreNotedWithTheirCommandsForOverAWeek) {
  stats_.caught_up_us = kNowUs;
  const UnseenNote note =
      DecodeUnseen(EncodeUnseen({{3, {"paket/1", "paket/2"}, {"public.a"}}, 9}));
  stats_.NoteUnseen(note.deletions, 4, kNowUs - kUnseenShownUs);
  stats_.NoteUnseen(note.deletions, note.index, Before(int64_t{7} * 86'400));
  ASSERT_EQ(Ids(), "deletions-unseen ");
  EXPECT_THAT(
      CurrentReport().alarms[0].values,
      ::testing::ElementsAre("3", "paket/1, paket/2, public.a",
                             "kembarctl restore package paket/1 --as-of 9 --keep-newer; kembarctl "
                             "restore postgres --dsn dbname=a --table public.a --as-of 9"));
  EXPECT_EQ(DecodeUnseen("{\"rows\":1}").deletions.rows, 0u);
}

TEST(SuspectTableTest, ItIsStoredAndCountsRowsOutsideThePackagesOnlyIfAsked) {
  const UnseenNote stored{.index = 9, .suspect = SuspectTable{{"s.1", "a"}, {"s", "b"}, true}};
  const UnseenNote note = DecodeUnseen(EncodeUnseen(stored));
  EXPECT_TRUE(note.IsAbout(stored) && !note.is_counted());
  SuspectTable suspect = note.suspect.value_or(SuspectTable());
  EXPECT_EQ(suspect.heir.Display(), "s.b");
  const std::map<std::string, history::GoneRows::Count> gone = {
      {"-", {4, 0}}, {"paket/1", {2, 1}}, {"paket/2", {0, 1}}};
  EXPECT_EQ(suspect.Among(gone).rows, 6u);
  suspect.outside = false;
  EXPECT_EQ(suspect.Among(gone).rows, 2u);
  EXPECT_THAT(suspect.Among(gone).packages, ::testing::ElementsAre("paket/1"));
}

TEST(SuspectTableTest, AllReloadsOfATableAreOneNoteThatNamesAllPackages) {
  const auto reload = [](uint64_t index, const char* table, const char* package) {
    return UnseenNote{{.rows = 2, .packages = {package}, .reloaded = {{"s", table}}}, index};
  };
  const std::vector<Alarm> alarms =
      UnseenAlarms({reload(40, "a", "paket/1"), reload(30, "b", "paket/3"),
                    reload(20, "a", "paket/1"), reload(10, "a", "paket/2")},
                   "");
  ASSERT_EQ(alarms.size(), 2U);
  EXPECT_THAT(alarms[0].values,
              ::testing::ElementsAre("6", "paket/1, paket/2",
                                     "kembarctl restore package paket/1 --as-of 40 --keep-newer; "
                                     "kembarctl restore package paket/1 --as-of 20 --keep-newer; "
                                     "kembarctl restore package paket/2 --as-of 10 --keep-newer"));
  EXPECT_EQ(alarms[1].values[1], "paket/3");
}

}  // namespace
}  // namespace kembar::agent
