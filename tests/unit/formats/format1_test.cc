// SPDX-License-Identifier: Apache-2.0
// format1_test.cc — the rules for format 1, in the cases that the frozen example does not have.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/migrate/format1_epochs.h"
#include "node/migrate/format1_items.h"
#include "replicator/core/enough.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/store/store_test_log.h"

namespace kembar::format1 {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr uint64_t OldEpoch(uint64_t number, uint64_t restarts) { return number << 20 | restarts; }

Record OldControl(uint64_t epoch, const std::string& primary, const std::string& solo = "false") {
  return {.index = 1,
          .epoch = epoch,
          .kind = RecordKind::kEpochStart,
          .payload = "log_uuid=u\nprimary=" + primary + "\nmember=tebo t:1\nmember=jambi \n" +
                     "sync_mirrors=1\nmode=max-protection\nsolo_after_ms=1\nsolo=" + solo +
                     "\nlossy=false\nreason=r\nactor=a\nknown=\n"};
}

uint64_t EpochOfNode(uint64_t number, const char* node) {
  return MakeEpoch(number, DirectoryOf(UuidOf(node)));
}

TEST(Format1Epochs, EachChangeBeginsAnEpochOfItsPrimary) {
  EpochConverter epochs;
  std::vector<Record> log = {
      OldControl(OldEpoch(1, 0), "tebo"), OldControl(OldEpoch(1, 0), "tebo", "true"),
      OldControl(OldEpoch(1, 7), "tebo"), OldControl(OldEpoch(12, 0), "jambi")};
  log[1].kind = kConfigKind;
  for (Record& record : log) ASSERT_OK(epochs.Convert(&record));
  const uint64_t first = EpochOfNode(1, "tebo");
  EXPECT_THAT((std::vector{log[0].epoch, log[1].epoch, log[2].epoch, log[3].epoch}),
              ElementsAre(first, first + 1, first + 2, EpochOfNode(12, "jambi")));
  const ControlState solo = *DecodeControl(log[1].payload);
  EXPECT_THAT(solo.config.members, ElementsAre(Member{"tebo", "t:1", DirectoryOf(UuidOf("tebo"))}));
  EXPECT_THAT(solo.config.left_out, ElementsAre(Member{"jambi", "", DirectoryOf(UuidOf("jambi"))}));
  EXPECT_NE(solo.assurance, "");
  EXPECT_EQ(solo.unknown, "");

  Record back = OldControl(OldEpoch(3, 0), "tebo");
  EXPECT_EQ(epochs.Convert(&back).code(), Code::kCorrupt);
  Record stray{.index = 9, .epoch = OldEpoch(13, 0)};
  EXPECT_EQ(epochs.Convert(&stray).code(), Code::kCorrupt);
}

TEST(Format1Epochs, PromisesAndDoubtsStay) {
  EpochConverter epochs;
  Record first = OldControl(OldEpoch(1, 0), "tebo");
  ASSERT_OK(epochs.Convert(&first));
  const auto converted = [&](uint64_t promised, const char* to, uint64_t seen, uint64_t reach) {
    return epochs.Convert({.hard = {promised, to, seen, 1}, .must_reach = reach}, 5);
  };
  const auto may_take_over = [&](const HardState& hard) {
    const Witness jambi{.name = "jambi",
                        .directory = DirectoryOf(UuidOf("jambi")),
                        .durable_index = 5,
                        .seen_epoch = hard.seen_epoch,
                        .history = EpochHistory({{first.epoch, 1}}),
                        .control = *DecodeControl(first.payload)};
    return Enough({jambi}, "jambi", /*own=*/false).doubts.empty();
  };
  const uint64_t held = OldEpoch(1, 0);
  EXPECT_EQ(converted(held, "tebo", held, 5), (HardState{first.epoch, "tebo", first.epoch, 1}));
  EXPECT_TRUE(may_take_over(converted(held, "tebo", held, 5)));
  // It has acknowledged a record that it lacks; it has heard of a restart that it does not hold.
  EXPECT_FALSE(may_take_over(converted(held, "tebo", held, 6)));
  EXPECT_FALSE(may_take_over(converted(OldEpoch(1, 4), "tebo", OldEpoch(1, 4), 0)));
  EXPECT_EQ(converted(OldEpoch(1, 4), "tebo", held, 0).promised_epoch, first.epoch + 1);
  EXPECT_EQ(converted(OldEpoch(2, 0), "jambi", held, 0),
            (HardState{EpochOfNode(2, "jambi"), "jambi", first.epoch, 1}));
  EXPECT_EQ(EpochConverter().Convert(Promises{}, 0), HardState());
}

std::vector<Record> ConvertedItems(std::vector<Record> log) {
  for (size_t i = 0; i < log.size(); ++i) log[i].index = i + 1;
  ItemConverter items([log](uint64_t index) { return log.at(index - 1); });
  for (const Record& record : log) items.Survey(record);
  for (Record& record : log) EXPECT_OK(items.Convert(&record));
  return log;
}

TEST(Format1Items, ARowOfAPartitionGetsTheDocumentsOfItsRoot) {
  const std::vector<Record> log = ConvertedItems(
      {Put("p/1", "row/s.d_2019/1", R"({"path":"/up//./a b.pdf","other":"../x"})"),
       Put("-", "table/s.d_2019",
           R"({"schema":"s","table":"d_2019","root":{"schema":"s","table":"d"}})"),
       Put("-", "mapping/postgres/p",
           "document_column = [{table='s.d', column='path', base='/up/'}, {table='s.d', "
           "column='other'}]"),
       Put("-", "transaction/postgres/p", R"({"committed":"2026-11-24T10:00:00.123456+07:00"})")});
  EXPECT_THAT(log[0].documents, ElementsAre("document/a%20b.pdf"));
  EXPECT_EQ(log[3].payload, R"({"committed":"2026-11-24T03:00:00.123456Z"})");
}

// A mirror that is behind converts only the beginning of the log.
TEST(Format1Items, ALaterMappingDoesNotChangeEarlierRecords) {
  const std::vector<Record> old = {
      Put("p/1", "row/s.d/1", R"({"path":"a"})"),
      Put("-", "transaction/postgres/p", "{}"),
      Put("-", "mapping/postgres/p", "document_column = [{table='s.d', column='path'}]"),
      Put("-", "transaction/postgres/p", "{}"),
      Put("p/1", "reference/a", R"({"table":"s.d","key":"1"})"),
      Put("p/1", "reference/a", R"({"table":"s.d","key":"1"})"),
      Put("p/1", "reference/late", R"({"table":"s.d","key":"1"})")};
  const std::vector<Record> whole = ConvertedItems(old);
  EXPECT_THAT(whole[0].documents, IsEmpty());
  EXPECT_EQ(whole[4].item + whole[4].payload, old[0].item + old[0].payload);
  EXPECT_THAT(whole[4].documents, ElementsAre("document/a"));
  EXPECT_EQ(whole[5].kind, RecordKind::kNote);
  EXPECT_EQ(whole[6].kind, RecordKind::kNote);
  for (auto end = old.begin() + 1; end != old.end(); ++end) {
    for (const Record& record : ConvertedItems({old.begin(), end})) {
      EXPECT_EQ(EncodeRecord(record), EncodeRecord(whole[record.index - 1]));
    }
  }
}

TEST(Format1Items, ACorrectedRuleReachesAPartitionWithoutAKey) {
  const std::string row = "row/s.d_1/~" + ToHex(Sha256({"row"})) + "/1";
  const std::string names_row = R"({"table":"s.d","key":")" + row.substr(10) + "\"}";
  Record wrong_one = Put("p/1", "reference/up/a", "");
  wrong_one.kind = RecordKind::kDelete;
  const std::vector<Record> log = ConvertedItems(
      {Put("p/1", row, R"({"path":"/up/a"})"),
       Put("-", "table/s.d_1", R"({"root":{"schema":"s","table":"d"}})"),
       Put("-", "mapping/postgres/p", "document_column = [{table='s.d', column='path'}]"),
       Put("-", "transaction/postgres/p", "{}"), Put("p/1", "reference/up/a", names_row),
       Put("-", "mapping/postgres/p",
           "document_column = [{table='s.d', column='path', base='/up'}]"),
       Put("-", "transaction/postgres/p", "{}"), wrong_one, Put("p/1", "reference/a", names_row)});
  EXPECT_THAT(log[0].documents, ElementsAre("document/up/a"));
  EXPECT_EQ(log[7].item, row);
  EXPECT_THAT(log[7].documents, IsEmpty());
  EXPECT_EQ(log[8].item, row);
  EXPECT_THAT(log[8].documents, ElementsAre("document/a"));
  EXPECT_EQ(log[2].payload.find('#'), std::string::npos);
  EXPECT_NE(log[5].payload.find("\n#"), std::string::npos);
}

TEST(Format1Items, AContractGetsTodaysSpellingOfItsNumber) {
  const auto contract = [](const std::string& entered) {
    return Put("p/1", "manual/27%E2%80%93A", R"({"contract_number":"27–A","entered":)" + entered);
  };
  const std::vector<Record> log = ConvertedItems({contract("false}"), contract("true}")});
  EXPECT_EQ(log[0].item, "manual/27–A");
  EXPECT_EQ(log[1].item, "manual-entered/27–A");
}

TEST(Format1Items, WhatPeopleAppendedStaysAsItIs) {
  const std::string deep = R"({"entered":)" + std::string(100'000, '[');
  for (Record record : {Put("-", "table/s.t", "no JSON"), Put("-", "mapping/x", "= ="),
                        Put("p/1", "manual/1", deep), Put("p/1", "storage/gudang", "{}"),
                        From("kembarctl/siti", 1, Put("-", "pending/surat", "{}"))}) {
    record.index = 1;
    EXPECT_EQ(EncodeRecord(ConvertedItems({record})[0]), EncodeRecord(record)) << record.item;
  }
  const Record reference = ConvertedItems({From("kembarctl/siti", 1, Put("p", "reference/a"))})[0];
  EXPECT_EQ(reference.kind, RecordKind::kPut);
  EXPECT_THAT(reference.documents, ElementsAre("document/a"));
}

TEST(Format1Items, AnEnteredContractWithoutAnEarlierVersionIsKept) {
  const Record entered = Put("p/1", "manual/1", R"({"title":"t","entered":true,"spse_code":"7"})");
  const std::vector<Record> log = ConvertedItems({entered, entered});
  EXPECT_EQ(log[0].item + log[0].payload, entered.item + entered.payload);
  EXPECT_EQ(log[1].item, "manual-entered/1");
}

TEST(Format1Frames, OtherBytesAreRefused) {
  Record record = Put("p/1", "item");
  record.index = 1;
  const std::string todays = EncodeRecord(record);
  for (size_t size = 0; size <= todays.size(); ++size) {
    // Without its last two texts, a frame of today is one of format 1.
    const bool fits = size == todays.size() - record.payload.size() - 2;
    EXPECT_EQ(DecodeFrame(std::string_view(todays).substr(0, size)).ok(), fits) << size;
  }
}

}  // namespace
}  // namespace kembar::format1
