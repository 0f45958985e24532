// SPDX-License-Identifier: Apache-2.0
// many_tables_test.cc — the work of a proposal grows with the tables, and not with their square.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"
#include "tests/unit/office/propose/fake_survey.h"
#include "tools/office/propose/propose.h"
#include "tools/office/propose/study.h"

namespace kembar::propose {
namespace {

// Each look at a table's name, key or size goes through tables(), so its calls measure the work.
class CountingSurvey : public FakeSurvey {
 public:
  const std::vector<SurveyedTable>& tables() const override {
    ++looks;
    return FakeSurvey::tables();
  }
  mutable size_t looks = 0;
};

// `key` gives the keys of each table.
size_t LooksToLink(int tables, const std::function<int64_t(int table, int row)>& key) {
  CountingSurvey survey;
  survey.Add("paket", 30, {Serial("id"), Titles("nama"), Amounts("pagu")});
  for (int table = 0; table < tables; ++table) {
    survey.Add("t" + std::to_string(table), 5 + table % 3,
               {Numbers("id", std::bind_front(key, table)), Serial("paket_id"), Serial("urut")});
  }
  Study study(&survey, {});
  EXPECT_OK(study.Load());
  EXPECT_EQ(std::ranges::count(study.links.found, 0U, &Link::parent), tables);
  return survey.looks;
}

TEST(ManyTablesTest, NotEachColumnIsTriedAgainstEachKey) {
  const auto counting = [](int, int row) { return row; };
  const auto apart = [](int table, int row) { return 1'000 * (table + 1) + row; };
  EXPECT_LT(LooksToLink(400, counting), 12 * LooksToLink(40, counting));
  EXPECT_LT(LooksToLink(400, apart), 12 * LooksToLink(40, apart));
}

TEST(ManyTablesTest, ADoubtConcernsTheLastOfManyEqualTables) {
  FakeSurvey survey;
  survey.Add("paket", 200, {Serial("id"), Titles("nama"), Amounts("pagu")});
  for (int table = 0; table < 20; ++table)
    survey.Add("t" + std::to_string(table), 10, {Serial("id")});
  survey.Add("tahap", 10, {Serial("id"), Numbers("paket_id", [](int n) { return 20 * n; })});
  survey.Add("catatan", 50, {Serial("id"), Numbers("asal", [](int n) { return n * 7 % 10 + 1; })});
  const Result<Proposal> proposal = ProposeMapping(&survey, {});
  ASSERT_OK(proposal);
  const auto found = std::ranges::find(proposal->tables, "s.catatan", &UnassignedTable::table);
  ASSERT_NE(found, proposal->tables.end());
  EXPECT_THAT(found->why, testing::HasSubstr("asal may refer to s.t0 or s.t1 or s.t2 or s.t3,"));
}

}  // namespace
}  // namespace kembar::propose
