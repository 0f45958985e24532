// SPDX-License-Identifier: Apache-2.0
// document_snapshot_test.cc — which records leave a list of documents true.
#include "tools/restore/plan/document_snapshot.h"

#include <gtest/gtest.h>

#include <string>

#include "replicator/log/record.h"

namespace kembar::restore {
namespace {

v1::Record LaterRecord(const std::string& package, const std::string& item) {
  v1::Record record;
  record.set_index(9);
  record.set_kind(v1::RECORD_KIND_PUT);
  record.set_source(item.starts_with(kDocumentPrefix) ? "documents/spse" : "postgres/spse");
  record.set_package(package);
  record.set_item(item);
  return record;
}

TEST(BringForward, WhatMayLeadToAFileNeedsANewList) {
  DocumentSnapshot found;
  v1::Record row = LaterRecord("paket/1", "row/public.peserta/1");
  EXPECT_TRUE(RollSnapshotForward(row, &found));
  row.add_documents("document/a.pdf");
  EXPECT_FALSE(RollSnapshotForward(row, &found));
  for (const std::string& item : {DocumentItem("a.pdf"), AttachmentItem({1, 2})}) {
    v1::Record record = LaterRecord(kNoPackage, item);
    EXPECT_FALSE(RollSnapshotForward(record, &found)) << item;
    record.set_kind(v1::RECORD_KIND_DELETE);
    EXPECT_FALSE(RollSnapshotForward(record, &found)) << item;
  }
}

TEST(BringForward, ARowMayHaveBeenTheLastToNameADeletedFile) {
  DocumentSnapshot found;
  found.referenced.documents.emplace_back();
  EXPECT_FALSE(RollSnapshotForward(LaterRecord("paket/1", "row/public.peserta/1"), &found));
  EXPECT_FALSE(RollSnapshotForward(LaterRecord(kNoPackage, "row/public.rekanan/1"), &found));
  EXPECT_TRUE(RollSnapshotForward(LaterRecord(kNoPackage, "transaction/postgres/spse"), &found));
}

TEST(BringForward, ANewCanaryTakesThePlaceOfTheOld) {
  Document canary;
  canary.path = kCanaryFile;
  DocumentSnapshot none, found{.documents = {{kNoPackage, 3, canary}}};
  canary.mtime_ns = 77;
  v1::Record record = LaterRecord(kNoPackage, DocumentItem(kCanaryFile));
  record.set_payload(EncodeDocument(canary));
  EXPECT_FALSE(RollSnapshotForward(record, &none));
  ASSERT_TRUE(RollSnapshotForward(record, &found));
  ASSERT_EQ(found.documents.size(), 1u);
  EXPECT_EQ(found.documents[0].index, 9u);
  EXPECT_EQ(found.documents[0].document.mtime_ns, 77);
}

}  // namespace
}  // namespace kembar::restore
