// SPDX-License-Identifier: Apache-2.0
// dsn_test.cc — connection strings that are built from keywords.
#include "tools/common/postgres/dsn.h"

#include <gtest/gtest.h>

#include "tools/common/postgres/connection.h"

namespace kembar::postgres {
namespace {

TEST(DsnOfKeywords, LibpqReadsEachValueBack) {
  const DsnKeywords keywords = {
      {"dbname", "epns prod"}, {"password", "a\\' host='other"}, {"port", "5433"}};
  EXPECT_EQ(KeywordsOf(DsnOfKeywords(keywords)), keywords);
  EXPECT_EQ(DsnOfKeywords(KeywordsOf("postgresql://kembar@db:5433/epns")),
            "dbname='epns' host='db' port='5433' user='kembar'");
}

TEST(DsnOfService, NoVariableLeadsItElsewhere) {
  const std::string dsn = "host=/run/postgresql dbname=epns";
  EXPECT_EQ(DsnOfService(dsn), dsn);
  for (const char* name : {"PGPORT", "PGHOST", "PGHOSTADDR", "PGPASSWORD"}) ::setenv(name, "1", 1);
  const DsnKeywords whole = {
      {"host", "/run/postgresql"}, {"hostaddr", ""}, {"port", "5432"}, {"dbname", "epns"}};
  EXPECT_EQ(KeywordsOf(DsnOfService(dsn)), whole);
  EXPECT_EQ(KeywordsOf(DsnOfService("postgresql:///epns")).at("host"), kSocketDir);
  for (const char* name : {"PGPORT", "PGHOST", "PGHOSTADDR", "PGPASSWORD"}) ::unsetenv(name);
}

TEST(DsnOfKeywords, EmptyValuesAreKeptOnlyOnRequest) {
  const DsnKeywords keywords = {{"dbname", "epns"}, {"host", ""}};
  EXPECT_EQ(DsnOfKeywords(keywords), "dbname='epns'");
  EXPECT_EQ(DsnOfKeywords(keywords, EmptyValues::kKeep), "dbname='epns' host=''");
  EXPECT_EQ(DsnOfKeywords({{"host", ""}}), "");
}

}  // namespace
}  // namespace kembar::postgres
