// SPDX-License-Identifier: Apache-2.0
// log_evidence_test.cc — tools/office/site/log_evidence and wal_use: which log is read, and what
// `doctor` and `space` say of what they have seen.
#include "tools/office/site/log_evidence.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <fstream>

#include "tools/office/site/wal_use.h"

namespace kembar::office {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class ServerLogPlacesTest : public ::testing::Test {
 protected:
  ServerLogPlacesTest() {
    cluster_.data_dir =
        std::filesystem::temp_directory_path() / ("kembar-logs-" + std::to_string(::getpid()));
    cluster_.settings.values["logging_collector"] = "on";
    Write("postmaster.opts");
  }
  ~ServerLogPlacesTest() override { std::filesystem::remove_all(cluster_.data_dir); }

  // Each file is newer than those before it.
  std::filesystem::path Write(const std::string& name, const std::string& text = {}) {
    std::filesystem::path file = cluster_.data_dir / name;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text;
    std::filesystem::last_write_time(file, now_ += std::chrono::seconds(1));
    return file;
  }

  InstalledCluster cluster_;
  std::filesystem::file_time_type now_ = std::filesystem::file_time_type::clock::now();
};

TEST_F(ServerLogPlacesTest, AFailedStartHasBothItsFiles) {
  const auto plain = Write("log/postgresql-1.log");
  Write("log/postgresql-1.csv");
  Write("log/postgresql-1.json");
  cluster_.startup_log = Write("startup.log");
  EXPECT_THAT(FindServerLogs(cluster_, "").files, ElementsAre(cluster_.startup_log, plain));

  Write("postmaster.opts");
  const ServerLogPlaces later = FindServerLogs(cluster_, "");
  EXPECT_THAT(later.files, IsEmpty()) << "they are of an earlier start";
  EXPECT_EQ(later.unparsed, cluster_.data_dir / "log");
}

TEST_F(ServerLogPlacesTest, TheCollectorSaysWhereItWrites) {
  Write("log/postgresql-newer.log");
  Write("current_logfiles", "csvlog log/a.csv\nstderr /srv/my logs/a.log\n");
  ServerLogPlaces places = FindServerLogs(cluster_, "pipe:[1]");
  EXPECT_THAT(places.files, ElementsAre("/srv/my logs/a.log"));
  EXPECT_EQ(places.unparsed, "");

  Write("current_logfiles", "jsonlog log/a.json\n");
  places = FindServerLogs(cluster_, "pipe:[1]");
  EXPECT_THAT(places.files, IsEmpty());
  EXPECT_EQ(places.unparsed, cluster_.data_dir / "log/a.json");
}

TEST_F(ServerLogPlacesTest, WithoutACollectorItIsTheStandardErrorOrSyslog) {
  cluster_.settings.values.clear();
  EXPECT_THAT(FindServerLogs(cluster_, "/srv/pg.log").files, ElementsAre("/srv/pg.log"));
  EXPECT_TRUE(FindServerLogs(cluster_, "socket:[1]").in_journal);
  cluster_.settings.values["log_destination"] = "syslog";
  EXPECT_TRUE(FindServerLogs(cluster_, "/srv/pg.log").in_journal);
}

TEST(ExplainWalUse, NamesWhatKeepsTheWal) {
  constexpr uint64_t kGb = 1'000'000'000;
  WalUse wal{.dir = "/pg/pg_wal",
             .place = "host=/run/postgresql port=5432 dbname=epns",
             .disk = {.id = "", .used_bytes = 15 * kGb, .free_bytes = 2 * kGb},
             .files = {.bytes = kGb}};
  const auto said = [&wal] { return Msg::Join(ExplainWalUse(wal), "\n").English(); };
  EXPECT_EQ(said(), "");

  wal.files.bytes = 14 * kGb;
  wal.slots = {{"kembar_epns", 1000, true, true}};
  EXPECT_THAT(said(), HasSubstr("max_wal_size"));
  EXPECT_THAT(said(), HasSubstr("Never delete anything in /pg/pg_wal"));
  wal.asked = {Code::kUnavailable, Msg::Plain("it is down")};
  EXPECT_THAT(said(), HasSubstr("is not known: it is down"));
  EXPECT_THAT(said(), ::testing::Not(HasSubstr("Neither")));

  wal.asked = {};
  wal.files.unarchived_bytes = 13 * kGb;
  wal.archiving_fails = true;
  EXPECT_THAT(said(), HasSubstr("archive_command fails"));
  EXPECT_THAT(said(), ::testing::Not(HasSubstr("slot")));

  wal.slots = {{"kembar_epns", 13 * kGb, true, false}, {"old", 13 * kGb, false, false}};
  EXPECT_THAT(said(), HasSubstr("pg_drop_replication_slot('old')"));
  EXPECT_THAT(said(), ::testing::Not(HasSubstr("pg_drop_replication_slot('kembar")));
}

}  // namespace
}  // namespace kembar::office
