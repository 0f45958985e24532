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

TEST(DsnOfKeywords, EmptyValuesAreKeptOnlyOnRequest) {
  const DsnKeywords keywords = {{"dbname", "epns"}, {"host", ""}};
  EXPECT_EQ(DsnOfKeywords(keywords), "dbname='epns'");
  EXPECT_EQ(DsnOfKeywords(keywords, EmptyValues::kKeep), "dbname='epns' host=''");
  EXPECT_EQ(DsnOfKeywords({{"host", ""}}), "");
}

}  // namespace
}  // namespace kembar::postgres
