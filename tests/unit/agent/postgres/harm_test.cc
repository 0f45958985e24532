// SPDX-License-Identifier: Apache-2.0
// harm_test.cc — when a slot is given up, when it never is, and which alarms tell of harm.
#include "tools/agent/postgres/server/harm.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/agent/postgres/server/database.h"

namespace kembar::agent {
namespace {

class HarmTest : public ::testing::Test {
 protected:
  static constexpr uint64_t Mebi(uint64_t count) { return count << 20; }
  static constexpr uint64_t Gibi(uint64_t count) { return count << 30; }

  HarmTest() {
    config_.application_name = "epns";
    config_.slot = "kembar_epns";
    facts_.slots = {{.name = "kembar_epns"}};
    facts_.disk = WalDisk{.total_bytes = Gibi(100), .free_bytes = Gibi(50)};
  }

  bool GivesUp(uint64_t kept, uint64_t free) {
    facts_.slots.front().retained_bytes = kept;
    if (facts_.disk) facts_.disk->free_bytes = free;
    return !SlotsToGiveUp(facts_, config_).empty();
  }
  std::string Alarms() const {
    std::string ids;
    for (const Alarm& alarm : HarmAlarms(facts_, config_)) {
      EXPECT_TRUE(IsHarm(alarm.condition));
      ids += std::string(InfoOf(alarm.condition).id) + " ";
    }
    return ids;
  }

  common::PostgresConfig config_;
  ServerFacts facts_;
};

TEST_F(HarmTest, GivesUpBelowTheLimitOfFreeRoom) {
  EXPECT_FALSE(GivesUp(Gibi(90), Gibi(5)));
  EXPECT_TRUE(GivesUp(Gibi(90), Gibi(5) - 1));
  config_.wal_free_min_bytes = Gibi(20);
  EXPECT_TRUE(GivesUp(Gibi(70), Gibi(19)));
}

TEST_F(HarmTest, ASmallDiskHasASmallerLimit) {
  facts_.disk->total_bytes = Mebi(500);
  EXPECT_FALSE(GivesUp(Mebi(300), Mebi(100)));
  EXPECT_TRUE(GivesUp(Mebi(300), Mebi(99)));
}

TEST_F(HarmTest, KeepsASlotThatIsNotWhatFillsTheDisk) {
  EXPECT_FALSE(GivesUp(Mebi(200), Gibi(1)));
  EXPECT_TRUE(GivesUp(Mebi(512), Gibi(1)));
  EXPECT_FALSE(GivesUp(Mebi(16), 0));
}

TEST_F(HarmTest, LimitsTheKeptWalIfNothingElseProtectsTheDisk) {
  EXPECT_FALSE(GivesUp(Gibi(40), Gibi(50)));
  facts_.disk->certain = false;
  EXPECT_TRUE(GivesUp(Gibi(40), Gibi(50)));
  facts_.disk.reset();
  EXPECT_FALSE(GivesUp(Gibi(31), 0));
  EXPECT_TRUE(GivesUp(Gibi(32), 0));
  facts_.limits_wal = true;
  EXPECT_FALSE(GivesUp(Gibi(40), 0));
  config_.retained_wal_max_bytes = Gibi(1);
  EXPECT_TRUE(GivesUp(Gibi(1), 0));
}

TEST_F(HarmTest, NeverGivesUpWhileCommitsWaitOrWhenSwitchedOff) {
  facts_.standby_names = "epns";
  EXPECT_FALSE(GivesUp(Gibi(3), Gibi(4)));
  EXPECT_EQ(Alarms(), "wal-fills-disk ");
  facts_.standby_names = "replika";
  EXPECT_TRUE(GivesUp(Gibi(3), Gibi(4)));
  config_.guard = false;
  EXPECT_FALSE(GivesUp(Gibi(3), Gibi(4)));
}

TEST_F(HarmTest, GivesUpAnotherSlotOnlyIfItIsLeftBehind) {
  facts_.slots.front().own = false;
  EXPECT_FALSE(GivesUp(Mebi(1), Gibi(50)));
  EXPECT_EQ(Alarms(), "slot-left-behind ");
  EXPECT_TRUE(GivesUp(Gibi(90), Gibi(1)));
  facts_.standby_names = "lain";
  EXPECT_FALSE(GivesUp(Gibi(90), Gibi(1)));
  facts_.standby_names = "";
  facts_.slots.front().active = true;
  EXPECT_FALSE(GivesUp(Gibi(90), Gibi(1)));
  EXPECT_EQ(Alarms(), "");
}

TEST_F(HarmTest, ReadsEveryFormOfTheStandbyNames) {
  for (const char* names : {"epns", "EPNS", "a, epns", "*", "2 (a,epns)", "FIRST 1 (epns , b)",
                            "ANY 2 (a, \"epns\")", "\"a(b\", epns", "\"*\""}) {
    EXPECT_TRUE(NamesStandby(names, "epns")) << names;
  }
  for (const char* names : {"", "epns2", "\"a, epns\"", "FIRST 1 (a)", "\"ep ns\""}) {
    EXPECT_FALSE(NamesStandby(names, "epns")) << names;
  }
  EXPECT_TRUE(NamesStandby("\"a\"\"b\"", "a\"b"));
  EXPECT_FALSE(NamesStandby("FIRST 1 (a)", "first"));
}

TEST_F(HarmTest, ADirectoryAboveStandsForTheWalOnlyOnTheSameDisk) {
  const std::string root = "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n";
  const auto same = [&root](const std::string& mount) {
    return IsOnDiskOf(root + mount, "/var/lib/pg sql", "/var/lib/pg sql/10/data/pg_wal");
  };
  EXPECT_TRUE(same(""));
  EXPECT_TRUE(same("23 22 8:2 / /var/lib/pg\\040sql rw - xfs /dev/sdb rw\n"));
  EXPECT_TRUE(same("23 22 8:2 / /var/lib/pg\\040sql/1 rw - xfs /dev/sdb rw\n"));
  EXPECT_FALSE(same("23 22 8:2 / /var/lib/pg\\040sql/10 rw - xfs /dev/sdb rw\n"));
  EXPECT_FALSE(same("23 22 0:9 /systemd/inaccessible/dir /var/lib ro - tmpfs tmpfs rw\n"));
  EXPECT_FALSE(IsOnDiskOf("", "/a", "/a/b"));
}

}  // namespace
}  // namespace kembar::agent
