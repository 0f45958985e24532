// SPDX-License-Identifier: Apache-2.0
// space_test.cc — which tables, folders and files take the space, and which grow.
#include "node/view/space.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "replicator/base/time.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

class SpaceTallyTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kChunk = kChunkBytesMax;
  static constexpr uint64_t kRecord = 1'000;  // what each record of this test takes

  void Add(int64_t day, const std::string& source, const std::string& item,
           const std::string& payload = "", const std::string& package = "-") {
    RecordView record;
    record.package = package;
    record.time_us = day * kDayUs;
    record.source = source;
    record.item = item;
    record.payload = payload;
    ASSERT_OK(tally_.Add(record, kRecord - 100));
  }

  // Each letter stands for one chunk. The last chunk has 10 bytes.
  void AddFile(int64_t day, const std::string& path, const std::string& letters) {
    Document document{.path = path, .size = (letters.size() - 1) * kChunk + 10};
    for (const char letter : letters) document.chunks.push_back(Sha256({std::string(1, letter)}));
    document.sha256 = letters.size() == 1 ? document.chunks.front() : Sha256({letters});
    Add(day, "documents/uploads", DocumentItem(path), EncodeDocument(document));
  }

  static uint64_t BytesIn(const std::vector<SpaceConsumer>& list, const std::string& name) {
    const auto found = std::ranges::find(list, name, &SpaceConsumer::name);
    return found == list.end() ? 0 : found->bytes;
  }
  uint64_t Size(const std::string& name) { return BytesIn(tally_.Lists(10, 0).largest, name); }
  uint64_t ADay(const std::string& name) { return BytesIn(tally_.Lists(10, 0).growing, name); }

  // Today is day 100. The chunk "x" is not stored.
  SpaceTally tally_{100 * kDayUs, [](std::span<const Digest> chunks) {
                      std::vector<Digest> missing(chunks.begin(), chunks.end());
                      std::erase_if(missing,
                                    [](const Digest& one) { return one != Sha256({"x"}); });
                      return missing;
                    }};
};

TEST_F(SpaceTallyTest, AChunkCountsOnceAndOnlyWhileItIsStored) {
  AddFile(1, "paket/1/a.pdf", "aabz");
  AddFile(1, "paket/2/copy.pdf", "aabz");
  AddFile(2, "paket/1/a.pdf", "acxy");
  EXPECT_EQ(Size("paket/1/a.pdf"), 3 * kChunk + 20 + 2 * kRecord);
  EXPECT_EQ(Size("paket/2/copy.pdf"), kRecord);
  EXPECT_EQ(Size("paket/1"), Size("paket/1/a.pdf"));
  EXPECT_EQ(tally_.Lists(10, 0).largest.front(),
            (SpaceConsumer{"folder", "paket", 3 * kChunk + 20 + 3 * kRecord}));
  EXPECT_THAT(tally_.Lists(1, 0).largest, ::testing::SizeIs(2));  // a folder and a file
}

TEST_F(SpaceTallyTest, AFirstCopyOfFilesIsNoGrowth) {
  AddFile(95, "old.pdf", "abz");
  Add(95, "agent/spse", "progress/documents/uploads", EncodeCaptureReport({.until_us = 1}));
  AddFile(96, "dump.sql", "cdz");
  AddFile(99, "dump.sql", "efz");
  AddFile(100, "new.pdf", "gz");
  EXPECT_EQ(ADay("old.pdf"), 0U);
  EXPECT_EQ(ADay("dump.sql"), kChunk + 2 * kRecord / 4);
  EXPECT_EQ(ADay("new.pdf"), kChunk + kRecord);  // it is not projected to a whole day
}

TEST_F(SpaceTallyTest, TablesHaveAllTheirVersionsAndGrowAfterTheFirstCopy) {
  Add(90, "postgres/epns", "transaction/postgres/epns");
  Add(94, "postgres/epns", "row/public.paket/1");
  Add(94, "postgres/epns", "row/public.akses%20log/1");
  Add(94, "postgres/epns", "transaction/postgres/epns");
  Add(98, "postgres/epns", "payload-part/1");
  Add(98, "postgres/epns", "row/public.akses%20log/1");
  EXPECT_EQ(Size("public.paket"), kRecord);
  EXPECT_EQ(Size("public.akses log"), 3 * kRecord);
  EXPECT_EQ(ADay("public.paket"), 0U);
  EXPECT_EQ(ADay("public.akses log"), kRecord);
  EXPECT_EQ(Size("other records"), 2 * kRecord);
}

TEST_F(SpaceTallyTest, OtherDataOfAPackageIsNoPartOfTheDatabase) {
  for (const char* item : {"large-object/7/0", "row/17", "payload-part/1"}) {
    Add(90, "keuangan", item, "", "paket/1");
  }
  EXPECT_EQ(Size("other records"), 3 * kRecord);
}

TEST_F(SpaceTallyTest, RecordsOfALargeLogCountAsTheyAreCompressed) {
  for (int i = 0; i < 100'000; ++i) Add(1, "postgres/epns", "row/public.paket/1");
  EXPECT_EQ(BytesIn(tally_.Lists(10, 25'000 * kRecord).largest, "public.paket"), 25'000 * kRecord);
  EXPECT_THAT(tally_.Lists(10, 0).growing, ::testing::IsEmpty());
}

TEST_F(SpaceTallyTest, ARecordThatIsNoDocumentTakesOnlyItsOwnBytes) {
  Add(1, "kembarctl/siti", "document/a.pdf", "{");
  EXPECT_EQ(Size("a.pdf"), kRecord);
}

TEST_F(SpaceTallyTest, WhatNoRecordNamesIsListedToo) {
  AddFile(1, "a.pdf", "ab");
  AddFile(1, kCanaryFile, "c");
  tally_.AddUnnamed(6 * kChunk + 20);
  EXPECT_EQ(Size("contents without a record"), 5 * kChunk);
  EXPECT_EQ(Size("other records"), kRecord + 10);
}

}  // namespace
}  // namespace kembar
