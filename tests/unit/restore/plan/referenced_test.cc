// SPDX-License-Identifier: Apache-2.0
// referenced_test.cc — documents that rows refer to but that are not living as of then: the nearest
// version of each, by the rows themselves, and what the log never had.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/common/files/fake_node.h"
#include "tools/common/history/log_reader.h"
#include "tools/restore/plan/document_snapshot.h"

namespace kembar::restore {
namespace {

using fixture::FakeNode, files::PlacedDocument, files::DocumentTrouble;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class ReferencedTest : public ::testing::Test {
 protected:
  // Each returns the index of its record.
  uint64_t Write(const std::string& path, uint64_t mtime_ns) {
    Document document;
    document.path = path;
    document.mtime_ns = static_cast<int64_t>(mtime_ns);
    node_.Put("paket/1", DocumentItem(EncodePath(document.path)), EncodeDocument(document));
    return node_.records();
  }
  uint64_t Remove(const std::string& path) {
    Document document;
    document.path = path;
    node_.Remove("paket/1", DocumentItem(EncodePath(document.path)));
    return node_.records();
  }
  uint64_t Refer(const std::string& id, const std::string& path,
                 const std::string& package = "paket/1") {
    node_.Put(package, "row/public.dokumen/" + id, "{}", {DocumentItem(EncodePath(path))});
    return node_.records();
  }

  // "path@index" of what is added to the living documents as of then; 0: now.
  std::vector<std::string> Added(uint64_t index, const std::vector<std::string>& packages = {}) {
    v1::AsOf as_of;
    if (index > 0) as_of.set_index(index);
    history::LogReader history(stubs_, "tebo");
    const auto listed =
        ListDocumentSnapshot(&history, packages, as_of, {index > 0 ? index : kNewestRecord});
    EXPECT_OK(listed);
    const ReferencedDocuments* const found = &listed->referenced;
    living_ = listed->documents.size() - found->documents.size();
    dangling_.clear();
    for (const DocumentTrouble& trouble : found->dangling) {
      dangling_.push_back(trouble.package + " " + trouble.path);
    }
    std::vector<std::string> added;
    for (const PlacedDocument& placed : found->documents) {
      added.push_back(placed.document.path + "@" + std::to_string(placed.index));
    }
    return added;
  }

  FakeNode node_;
  client::ChannelPool channels_;
  std::shared_ptr<client::NodeStubs> stubs_ = channels_.Get(node_.address());
  std::vector<std::string> dangling_;
  size_t living_ = 0;  // documents as of then, of the packages and of others that they refer to
};

TEST_F(ReferencedTest, WhatIsLivingIsNotAdded) {
  Write("a.pdf", 1);
  Refer("1", "a.pdf");
  Write("b.pdf", 1);  // no row refers to it
  EXPECT_THAT(Added(0), IsEmpty());
  EXPECT_THAT(dangling_, IsEmpty());
}

TEST_F(ReferencedTest, ADocumentThatIsRecordedAfterItsRowComesFromThere) {
  const uint64_t row = Refer("1", "a.pdf");
  const uint64_t first = Write("a.pdf", 1);
  Write("a.pdf", 2);
  EXPECT_THAT(Added(row), ElementsAre("a.pdf@" + std::to_string(first)));
  EXPECT_THAT(Added(first), IsEmpty());
}

TEST_F(ReferencedTest, ADocumentThatIsDeletedBeforeItsRowComesFromBefore) {
  Write("a.pdf", 1);
  const uint64_t second = Write("a.pdf", 2);
  Refer("1", "a.pdf");
  const uint64_t gone = Remove("a.pdf");
  const uint64_t later = Write("a.pdf", 3);  // another upload of that name
  EXPECT_THAT(Added(gone), ElementsAre("a.pdf@" + std::to_string(second)));
  EXPECT_THAT(Added(later), IsEmpty());
}

TEST_F(ReferencedTest, AVersionThatCannotBeReadIsNeverTheNearest) {
  const uint64_t first = Write("a", 1);
  node_.Put("paket/1", "document/a", "{}");
  Remove("a");
  Refer("1", "a");
  EXPECT_THAT(Added(0), ElementsAre("a@" + std::to_string(first)));
}

TEST_F(ReferencedTest, RowsThatAreGoneReferToNothing) {
  Write("a.pdf", 1);
  Refer("1", "a.pdf");
  node_.Remove("paket/1", "row/public.dokumen/1");
  EXPECT_THAT(Added(Remove("a.pdf")), IsEmpty());
}

TEST_F(ReferencedTest, WhatTheLogNeverHadIsTold) {
  Refer("1", "a b.pdf");
  EXPECT_THAT(Added(0), IsEmpty());
  EXPECT_THAT(dangling_, ElementsAre("paket/1 a b.pdf"));
}

TEST_F(ReferencedTest, OnlyThePackagesAskedForCount) {
  Refer("1", "a.pdf");
  const uint64_t rows = Refer("2", "b.pdf", "paket/2");
  Write("a.pdf", 1);
  const uint64_t b = Write("b.pdf", 1);
  EXPECT_THAT(Added(rows, {"paket/2"}), ElementsAre("b.pdf@" + std::to_string(b)));
}

TEST_F(ReferencedTest, ADocumentOfAnotherPackageBelongsToTheMomentToo) {
  Write("a.pdf", 1);
  const uint64_t row = Refer("1", "a.pdf", "paket/2");
  EXPECT_THAT(Added(row, {"paket/2"}), IsEmpty());
  EXPECT_EQ(living_, 1u);
  EXPECT_THAT(dangling_, IsEmpty());
}

}  // namespace
}  // namespace kembar::restore
