// SPDX-License-Identifier: Apache-2.0
// churn_test.cc — which files keep changing, and the line that leaves them out.
#include "tools/agent/documents/churn.h"

#include <gtest/gtest.h>

#include "replicator/base/time.h"
#include "replicator/schema/limits.h"
#include "tests/unit/assert_ok.h"
#include "tools/agent/postgres/server/space_checks.h"
#include "tools/common/mapping/path_pattern.h"

namespace kembar::agent {
namespace {

constexpr int64_t kOneMinuteUs = 60'000'000;

// Version `n` has `size(n)` bytes. With `appended`, only its last chunk differs from earlier ones.
std::vector<TimedDocument> VersionsEvery(int64_t pause_us, int count, bool appended,
                                         const std::function<uint64_t(uint64_t)>& size) {
  std::vector<TimedDocument> versions;
  for (int n = 0; n < count; ++n) {
    const std::string version = std::to_string(n);
    Document document{.path = "a", .size = size(static_cast<uint64_t>(n))};
    document.sha256 = Sha256({version});
    for (uint64_t i = 1; i <= ChunkCount(document.size); ++i) {
      const bool stays = appended && i < ChunkCount(document.size);
      document.chunks.push_back(Sha256({std::to_string(i), "/", stays ? "" : version}));
    }
    versions.push_back({(n + 1) * pause_us, document});
  }
  return versions;
}

std::vector<TimedDocument> Rewritten(int64_t pause_us, int count, uint64_t size) {
  return VersionsEvery(pause_us, count, false, [size](uint64_t) { return size; });
}

TEST(Churn, ALogFileCostsItsLastChunkEachTime) {
  const auto log =
      VersionsEvery(kOneMinuteUs, 6, true, [](uint64_t) { return 7 * kChunkBytesMax + 499'500; });
  const std::optional<Churn> churn = JudgeChurn(log, false);
  ASSERT_TRUE(churn);
  EXPECT_EQ(churn->bytes_per_day, 720'000'000U);
  EXPECT_EQ(churn->until_us, 6 * kOneMinuteUs + kDayUs);
}

TEST(Churn, ANightlyDumpCountsFromItsFifthNight) {
  EXPECT_FALSE(JudgeChurn(Rewritten(kDayUs, 4, 500'000'000), false));
  const std::optional<Churn> churn = JudgeChurn(Rewritten(kDayUs, 5, 500'000'000), false);
  ASSERT_TRUE(churn);
  EXPECT_EQ(churn->bytes_per_day, 500'000'500U);
  EXPECT_EQ(churn->until_us, 9 * kDayUs);
}

TEST(Churn, ABidThatIsReplacedIsNoAlarm) {
  EXPECT_FALSE(JudgeChurn(Rewritten(kOneMinuteUs, 3, 800'000'000), false));
  EXPECT_FALSE(JudgeChurn(Rewritten(kOneMinuteUs, 8, 800'000'000), true));
  EXPECT_TRUE(JudgeChurn(Rewritten(kOneMinuteUs, 9, 800'000'000), true));
  EXPECT_FALSE(JudgeChurn(Rewritten(30 * kDayUs, 16, 800'000'000), false));
}

TEST(Churn, AnUploadThatPausesIsNoAlarm) {
  const auto grown = [](uint64_t n) { return (n + 1) * 20 * kChunkBytesMax + 900'000; };
  EXPECT_FALSE(JudgeChurn(VersionsEvery(kOneMinuteUs, 10, true, grown), false));
}

TEST(Churn, ASmallFileCountsOnlyIfItChangesVeryOften) {
  EXPECT_FALSE(JudgeChurn(Rewritten(kOneMinuteUs, 15, 20'000), false));
  EXPECT_TRUE(JudgeChurn(Rewritten(kOneMinuteUs, 16, 20'000), false));
  EXPECT_FALSE(JudgeChurn(Rewritten(60 * kOneMinuteUs, 16, 20'000), false));
}

TEST(Churn, ANewTimeOrModeIsNoChange) {
  std::vector<TimedDocument> versions = Rewritten(kOneMinuteUs, 16, 50'000'000);
  for (TimedDocument& version : versions) version.document = versions.front().document;
  EXPECT_FALSE(JudgeChurn(versions, false));
}

TEST(Churn, TheLineKeepsOldPatternsAndMatchesAnyName) {
  const Alarm alarm =
      ChurnAlarm({{"logs/a b.log", 20'000'000}, {"d\".sql", 30'000'000}}, {"tmp/**"});
  const std::string line = R"(exclude = ["tmp/**", "d\".sql", "logs/a b.log"])";
  EXPECT_EQ(
      AlarmText(alarm),
      "the versions of d%22.sql, logs/a%20b.log take 50 MB a day at each site. In [documents] "
      "of agent.toml, the line " +
          line + " excludes them");
  EXPECT_NE(AlarmText(alarm, Language::kIndonesian).find(line), std::string::npos);
  for (const std::string path : {"{key}/a**b", "**", "caf\xe9\n.log", "résumé"}) {
    const Result<mapping::PathPattern> pattern = mapping::PathPattern::Parse(PatternForPath(path));
    ASSERT_OK(pattern) << path;
    EXPECT_TRUE(pattern->Matches(path, nullptr)) << path;
  }
}

TEST(WatchLimit, IsToldBeforeItIsReached) {
  EXPECT_OK(CheckWatchLimit(6'000, 8'192));
  EXPECT_OK(CheckWatchLimit(7'000, 0));
  EXPECT_TRUE(
      CheckWatchLimit(7'000, 8'192).hint().starts_with("echo fs.inotify.max_user_watches=28000 |"));
}

}  // namespace
}  // namespace kembar::agent
