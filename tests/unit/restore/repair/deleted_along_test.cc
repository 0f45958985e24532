// SPDX-License-Identifier: Apache-2.0
// deleted_along_test.cc — the rows that go with a package without belonging to it.
#include "tools/restore/repair/deleted_along.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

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

}  // namespace
}  // namespace kembar::restore
