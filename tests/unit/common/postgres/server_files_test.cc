// SPDX-License-Identifier: Apache-2.0
// server_files_test.cc — reads PostgreSQL's configuration files, its PID file and its log.
#include "tools/common/postgres/server_files.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tools/common/postgres/server_log.h"

namespace kembar::postgres {
namespace {

TEST(ServerFiles, TheLastValueCountsAndAlterSystemComesLast) {
  std::string dir = ::testing::TempDir() + "kembar-conf-XXXXXX";
  ASSERT_NE(::mkdtemp(dir.data()), nullptr);
  std::filesystem::create_directory(dir + "/conf.d");
  std::ofstream(dir + "/main")
      << "A = 1 # one\n#b = 1\nc 'it''s #\\'x'\r\nd=1\ninclude_dir 'conf.d'\n"
         "include_if_exists 'none'\ne = 1";
  std::ofstream(dir + "/conf.d/2.conf") << "d = 3";
  std::ofstream(dir + "/conf.d/1.conf") << "d = 2";
  std::ofstream(dir + "/conf.d/3.conf.old") << "d = 4";
  std::ofstream(dir + "/postgresql.auto.conf") << "e = '2'";
  const FileSettings read = ReadFileSettings(dir + "/main", dir);
  EXPECT_TRUE(read.complete);
  EXPECT_EQ(read.values, (std::map<std::string, std::string>{
                             {"a", "1"}, {"c", "it's #'x"}, {"d", "3"}, {"e", "2"}}));
  for (const char* line : {"include 'none'", "include '../main'"}) {
    std::ofstream(dir + "/conf.d/1.conf") << line;
    EXPECT_FALSE(ReadFileSettings(dir + "/main", dir).complete);
  }
  std::filesystem::remove_all(dir);
}

TEST(ServerFiles, ThePidFileTellsServersWithTheSamePathsApart) {
  const std::string text = "17\n/srv/my pg\n1000\n5432\n/tmp\n";
  EXPECT_TRUE(IsPidFileOf(text, "5432", 1001));
  EXPECT_FALSE(IsPidFileOf(text, "5433", 1001));
  EXPECT_FALSE(IsPidFileOf(text, "5432", 2000));
  EXPECT_FALSE(IsPidFileOf("", "5432", 0));
}

std::string LastServerError(const std::string& log) { return FindStoppingError(log); }

constexpr char kServerIsReady[] = "1 LOG:  database system is ready to accept connections\n";

TEST(LastServerError, HasTheEntriesThatExplainIt) {
  EXPECT_EQ(
      LastServerError(
          "1 LOG:  invalid value for parameter \"work_mem\"\n1 HINT:  Use MB.\n"
          "1 FATAL:  configuration file \"a\" contains errors\npg_ctl: could not start server\n"),
      "1 FATAL:  configuration file \"a\" contains errors: invalid value for parameter "
      "\"work_mem\"; Use MB");
  EXPECT_EQ(
      LastServerError("2 PANIC:  could not write\n1 LOG:  process was terminated by signal 6\n"
                      "1 DETAIL:  Failed process was running: INSERT a bid\n"
                      "3 FATAL:  the database system is in recovery mode\n"),
      "2 PANIC:  could not write");
  EXPECT_EQ(LastServerError("Starting PostgreSQL...\nError: invalid line 3\nFailed to start\n"),
            "Error: invalid line 3");
}

TEST(LastServerError, IsNoErrorOfASessionOrOfAnEarlierStart) {
  for (const char* log :
       {"", ":  ", "FATAL:  old\nLOG:  database system is ready to accept connections\n",
        "FATAL:  old\nStarting PostgreSQL...\n", "FATAL:  role \"root\" does not exist\n",
        ("FATAL:  terminating connection due to administrator command\nLOG:  database system is "
         "shut down\n"),
        "STATEMENT:  SELECT 'FATAL:  a\n\tPANIC:  b'\n"})
    EXPECT_EQ(LastServerError(log), "") << log;
}

TEST(LastServerError, IsOfAStartThatFailsAfterTheServerWasKilled) {
  const std::string killed = kServerIsReady + std::string("7 FATAL:  out of memory\n");
  EXPECT_EQ(LastServerError(killed), "") << "it has ended only a session";
  EXPECT_EQ(
      LastServerError("7 FATAL:  out of memory\n1 LOG:  process was terminated by signal 9\n"),
      "1 LOG:  process was terminated by signal 9");
  EXPECT_EQ(
      LastServerError("7 FATAL:  no checkpoint\n1 LOG:  startup process exited with exit code 1\n"),
      "7 FATAL:  no checkpoint");
  const std::string failed = "pg_ctl: could not start server\nExamine the log output.\n";
  EXPECT_EQ(LastServerError(killed + "8 FATAL:  lock file is empty\n" + failed),
            "8 FATAL:  lock file is empty");
  EXPECT_EQ(LastServerError(killed + "postgres: could not find the database system\nExpected it\n" +
                            "but could not open file \"pg_control\"\n" + failed),
            "postgres: could not find the database system, but could not open file \"pg_control\"");
  EXPECT_EQ(LastServerError("8 FATAL:  alt\n" + failed + "9 LOG:  Logausgabe wird umgeleitet\n"),
            "");
}

TEST(LastServerError, NamesTheWrongLineOfAFile) {
  EXPECT_EQ(LastServerError("1 LOG:  invalid authentication method \"md6\"\n1 CONTEXT:  line 9\n"
                            "1 FATAL:  could not load pg_hba.conf\n"
                            "1 LOG:  database system is shut down\n"),
            "1 FATAL:  could not load pg_hba.conf: invalid authentication method \"md6\"; line 9");
}

TEST(LastServerError, IsNotFromBeforeTheFirstDay) {
  const std::string old = "2027-01-01 08:00:00 PANIC:  old";
  EXPECT_EQ(FindStoppingError(old + "\n", "2027-01-01"), old);
  EXPECT_EQ(FindStoppingError(old + "\n", "2027-01-02"), "");
}

TEST(LastServerError, HasNothingOfASessionsStatement) {
  for (const std::string& before : {std::string(), std::string(kServerIsReady)}) {
    EXPECT_EQ(LastServerError(before + "2 PANIC:  no space\n2 CONTEXT:  COPY t, line 1: a bid\n"),
              "2 PANIC:  no space");
  }
  EXPECT_EQ(LastServerError("1 LOG:  starting PostgreSQL\n2 PANIC:  no space\n2 DETAIL:  a bid\n"
                            "2 STATEMENT:  INSERT a bid\n"),
            "2 PANIC:  no space");
}

}  // namespace
}  // namespace kembar::postgres
