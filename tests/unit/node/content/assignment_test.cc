// SPDX-License-Identifier: Apache-2.0
// assignment_test.cc — when a package is unproven, and what attachments ask of other sites.
#include <gtest/gtest.h>

#include "replicator/content/inventory.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/schema/items.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

class AssignmentTest : public ::testing::Test, protected MemoryLog {
 protected:
  AssignmentTest() { Put("paket/1", "row/s.paket/1"); }

  void Put(const std::string& package, const std::string& item, const std::string& payload = {},
           const std::string& source = "postgres/db") {
    AppendRecord({.source = source, .package = package, .item = item, .payload = payload});
  }
  // The package needs the number 7, whose row names the file "a" with this MD5.
  void Attach(const std::string& md5) {
    Put(kNoPackage, AttachmentItem({HolderOfPackage("paket/1"), 2}),
        EncodeAttachment({"row/s.paket/1", "paket/1", {{"s.blob", "7"}}}));
    Put(kNoPackage, FileRowItem(),
        EncodeAttachment({"row/s.blob/7", kNoPackage, {}, "document/a", {0, HashKind::kMd5, md5}}));
  }
  void ReportFiles(int64_t until_us, const std::string& name = "files") {
    Put(kNoPackage, "progress/documents/" + name, EncodeCaptureReport({.until_us = until_us}),
        "agent/spse");
  }
  static std::string FileRowItem() { return AttachmentItem({HolderOfNumber("s.blob", "7"), 1}); }

  PackageInfo Shown(uint64_t mirrored = UINT64_MAX, const std::string& package = "paket/1") const {
    const auto whole = std::make_shared<const Holding>(Holding{UINT64_MAX, 1, {}});
    const InventoryScope scope{.log = kLog,
                               .as_of = last_,
                               .others = {.sites = {{mirrored, whole}}},
                               .documents = {.checked_to = last_}};
    return *FindPackage(store_, scope, package);
  }
  using StatePair = std::pair<PackageState, Assignment>;
  StatePair StatePairNow() const { return {Shown().state, Shown().assignment}; }
};

TEST_F(AssignmentTest, ACapturedPackageIsUnprovenUntilARuleAssignsFiles) {
  Put("manual/1", "document/manual/kontrak.pdf", {}, "import/manual");
  EXPECT_EQ(StatePairNow(), StatePair(PackageState::kComplete, Assignment::kNotNeeded));
  Put(kNoPackage, "progress/documents/files", {}, "agent/spse");
  EXPECT_EQ(StatePairNow(), StatePair(PackageState::kUnproven, Assignment::kNone));
  EXPECT_EQ(Shown(0).state, PackageState::kAtRisk);
  EXPECT_EQ(Shown(UINT64_MAX, "manual/1").state, PackageState::kComplete);
  Put("paket/2", "document/2/a.pdf", {}, "documents/files");  // by a mapping of its own
  EXPECT_EQ(StatePairNow(), StatePair(PackageState::kComplete, Assignment::kByPath));
  Put(kNoPackage, "mapping/postgres/db", "[[document_column]]\n");
  EXPECT_EQ(StatePairNow(), StatePair(PackageState::kComplete, Assignment::kByRows));
}

TEST_F(AssignmentTest, AFileIsUnprovenUntilItsHashIsCompared) {
  Document file{.path = "a"};
  Put(kNoPackage, "document/a", EncodeDocument(file), "documents/files");
  Attach(std::string(32, 'a'));
  EXPECT_EQ(StatePairNow(), StatePair(PackageState::kUnproven, Assignment::kByRows));
  EXPECT_EQ(Shown().unchecked_documents, 1U);
  file.md5 = std::string(32, 'b');
  Put(kNoPackage, "document/a", EncodeDocument(file), "documents/files");
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
  Attach(file.md5);
  EXPECT_EQ(Shown().state, PackageState::kComplete);
  EXPECT_EQ(Shown(last_ - 1).state, PackageState::kAtRisk);  // that site lacks the row of the file
}

TEST_F(AssignmentTest, AnAttachmentThatCannotBeReadMakesItsPackageIncomplete) {
  const Document file{.path = "a", .md5 = std::string(32, 'a'), .received_us = 5};
  EXPECT_EQ(*DecodeDocument(EncodeDocument(file)), file);
  Put(kNoPackage, "document/a", EncodeDocument(file), "documents/files");
  Attach(file.md5);
  EXPECT_EQ(Shown().state, PackageState::kComplete);
  Put(kNoPackage, FileRowItem(), "{");
  EXPECT_EQ(Shown().state, PackageState::kIncomplete);
}

TEST_F(AssignmentTest, APackageIsUnprovenUntilEachDirectoryIsCopiedOrRetired) {
  Put(kNoPackage, "mapping/postgres/db", "[[document]]\n");
  Put(kNoPackage, "writer/documents/files/claim", {}, "documents/files");
  EXPECT_TRUE(Shown().awaits_initial_sync);
  ReportFiles(0);
  Put("paket/2", "document/2/a.pdf", {}, "documents/files");
  EXPECT_EQ(StatePairNow(), StatePair(PackageState::kUnproven, Assignment::kByPath));
  EXPECT_EQ(Shown(UINT64_MAX, "paket/2").state, PackageState::kUnproven);
  ReportFiles(kSecond);
  EXPECT_EQ(Shown().state, PackageState::kComplete);
  Put(kNoPackage, "trouble/documents/second", {}, "agent/spse");
  EXPECT_EQ(Shown().state, PackageState::kUnproven);
  ReportFiles(0, "second");
  EXPECT_EQ(Shown().state, PackageState::kUnproven);
  Put(kNoPackage, "retired/documents/second", {}, "kembarctl/uji");
  EXPECT_EQ(Shown().state, PackageState::kComplete);
}

TEST_F(AssignmentTest, APackageWhoseRowsNameAllItsFilesDoesNotAwaitTheOthers) {
  ReportFiles(0);
  Put(kNoPackage, "mapping/postgres/db", "[[document_column]]\n");
  EXPECT_EQ(Shown().state, PackageState::kComplete);
  Put(kNoPackage, "mapping/postgres/db", "[[document_column]]\n[[document]]\n");
  EXPECT_EQ(StatePairNow(), StatePair(PackageState::kUnproven, Assignment::kByRows));
}

TEST_F(AssignmentTest, TheFirstCopyOfADatabaseMayStillBringRowsThatNameFiles) {
  Put(kNoPackage, "transaction-part/postgres/db");
  EXPECT_EQ(Shown().state, PackageState::kUnproven);
  Put(kNoPackage, "transaction/postgres/db");
  Put(kNoPackage, "transaction-part/postgres/db");
  EXPECT_EQ(Shown().state, PackageState::kComplete);
}

}  // namespace
}  // namespace kembar
