// SPDX-License-Identifier: Apache-2.0
// deleted_along_test.cc — the rows that go with a package without belonging to it.
#include "tools/restore/repair/deleted_along.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"
#include "tests/unit/common/history/fake_log.h"
#include "tools/restore/repair/dependents.h"

namespace kembar::restore {
namespace {

std::vector<std::string> TextsOfAlong(const DeletedAlong& along) {
  std::vector<std::string> texts;
  for (const DeletedAlong::Row& row : along.rows()) {
    texts.push_back(row.item + " " + row.package + (row.same_transaction ? "" : " perhaps"));
  }
  return texts;
}

TEST(DeletedAlong, TellsItsTransactionFromItsNeighbours) {
  DeletedAlong along({"own"});
  along.Delete("session", "-", 1);  // daily work
  along.Put("other session");
  along.EndTransaction();
  along.Delete("watcher", "-", 4);
  along.EndTransaction();
  EXPECT_THAT(TextsOfAlong(along), testing::IsEmpty());
  along.Delete("own", "p", 6);
  along.Delete("journal", "-", 7);
  along.Delete("moved", "q", 8);
  along.Put("moved");
  along.Delete("orphan", "q", 10);
  along.Put("orphan");
  along.Delete("orphan", "-", 12);
  along.EndTransaction();
  EXPECT_THAT(TextsOfAlong(along),
              testing::ElementsAre("watcher - perhaps", "journal -", "orphan q"));
}

TEST(Inherited, RowsThatAnEarlierAgentLeftWithoutAPackageAreFound) {
  history::FakeLog log;
  log.Put("-", "row/s.bid_2026/7", R"({"id":"7","paket":"1"})");
  log.Put("-", "row/s.bid_2026/8", R"({"id":"8","paket":"2"})");
  const uint64_t end = log.Put("-", "row/s.price/1", R"({"id":"1","bid":"7"})");
  history::CapturedDatabase captured;
  for (const char* table : {"paket", "bid", "bid_2026", "price"}) {
    captured.tables[{"s", table}] = {
        .name = {"s", table}, .root = {"s", table}, .columns = {}, .key = {"id"}};
  }
  captured.mapping =
      "[[package]]\ntable = 's.paket'\nprefix = 'paket/'\n"
      "[[member]]\ntable = 's.bid'\ncolumn = 'paket'\nparent = 's.paket'\n"
      "[[member]]\ntable = 's.price'\ncolumn = 'bid'\nparent = 's.bid'\n";
  postgres::Heirs heirs;
  heirs[{"s", "bid"}].insert(TableName{"s", "bid_2026"});
  const auto found = FindInherited(&log, captured, heirs, end, "paket/1", {});
  ASSERT_OK(found);
  ASSERT_EQ(found->size(), 2U);
  EXPECT_EQ(found->front().version.item, "row/s.bid_2026/7");
  EXPECT_EQ(found->back().version.item, "row/s.price/1");
}

}  // namespace
}  // namespace kembar::restore
