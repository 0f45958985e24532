// SPDX-License-Identifier: Apache-2.0
// postgres_log_test.cc — which lines of PostgreSQL's log `doctor` shows.
#include "tools/office/site/postgres_log.h"

#include <gtest/gtest.h>

namespace kembar::admin {
namespace {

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
        "FATAL:  terminating connection due to administrator command\nLOG:  database system is "
        "shut down\n",
        "STATEMENT:  SELECT 'FATAL:  a\n\tPANIC:  b'\n"})
    EXPECT_EQ(LastServerError(log), "") << log;
}

}  // namespace
}  // namespace kembar::admin
