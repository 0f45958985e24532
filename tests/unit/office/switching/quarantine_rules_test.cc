// SPDX-License-Identifier: Apache-2.0
// quarantine_rules_test.cc — which quarantined records are appended again, and which would undo
// something newer.

#include <gtest/gtest.h>

#include "replicator/base/digest.h"
#include "tools/office/switching/quarantine.h"

namespace kembar::office {
namespace {

constexpr uint64_t kPartedAt = 10;

v1::Record Row(uint64_t epoch, uint64_t index, const std::string& item,
               const std::string& payload) {
  v1::Record record;
  record.set_epoch(epoch);
  record.set_index(index);
  record.set_kind(v1::RECORD_KIND_PUT);
  record.set_package("tender/1");
  record.set_item(item);
  record.set_payload(payload);
  return record;
}

QuarantinedRecords MakeQuarantine(const std::string& node, const std::vector<v1::Record>& records) {
  QuarantinedRecords quarantine{.node = node};
  quarantine.entry.set_first_index(kPartedAt);
  for (const v1::Record& record : records) AddRecord(record, &quarantine);
  return quarantine;
}

QuarantineStanding After(const std::string& payload, uint64_t index,
                         v1::RecordKind kind = v1::RECORD_KIND_PUT) {
  const std::vector<QuarantinedRecords> quarantines = {
      MakeQuarantine("tebo", {Row(2, 11, "row", "a")})};
  v1::ItemVersion latest;
  latest.set_kind(kind);
  latest.set_index(index);
  latest.set_payload_sha256(std::string(AsBytes(Sha256({payload}))));
  return StandingOf(NewestOfItems(quarantines).begin()->second, &latest, {});
}

TEST(Quarantine, RecordsOfTheLogItselfStayBehind) {
  v1::Record start = Row(2, 10, "", "epoch=2");
  start.set_kind(v1::RECORD_KIND_EPOCH_START);
  const QuarantinedRecords quarantine = MakeQuarantine("tebo", {start, Row(2, 11, "row", "a")});
  EXPECT_EQ(quarantine.control_records, 1u);
  EXPECT_EQ(quarantine.records.size(), 1u);
}

TEST(Quarantine, OfEachItemTheNewestCounts) {
  const std::vector<QuarantinedRecords> quarantines = {
      MakeQuarantine("tebo",
                     {Row(2, 11, "row", "a"), Row(2, 12, "row", "b"), Row(2, 13, "other", "c")}),
      // A later reign wrote later, though its index is lower.
      MakeQuarantine("jambi", {Row(3, 10, "other", "d")})};
  const auto items = NewestOfItems(quarantines);
  ASSERT_EQ(items.size(), 2u);
  EXPECT_EQ(items.at({"tender/1", "row"}).record->payload(), "b");
  EXPECT_EQ(items.at({"tender/1", "other"}).record->payload(), "d");
}

TEST(Quarantine, WhatTheLogSaidSinceTheHistoriesPartedDecides) {
  const std::vector<QuarantinedRecords> quarantines = {
      MakeQuarantine("tebo", {Row(2, 11, "row", "a")})};
  EXPECT_EQ(StandingOf(NewestOfItems(quarantines).begin()->second, nullptr, {}),
            QuarantineStanding::kAbsent);
  EXPECT_EQ(After("before", kPartedAt - 1), QuarantineStanding::kAbsent);
  EXPECT_EQ(After("a", kPartedAt), QuarantineStanding::kPresent);
  EXPECT_EQ(After("newer", kPartedAt), QuarantineStanding::kSuperseded);
  EXPECT_EQ(After("", 99, v1::RECORD_KIND_DELETE), QuarantineStanding::kSuperseded);
}

TEST(Quarantine, TheAlarmOfALostAgentIsNotRepeated) {
  v1::Record report = Row(2, 11, "trouble/postgres/spse", "a");
  report.set_source("agent/spse");
  EXPECT_EQ(StandingOf({&report, kPartedAt}, nullptr, {}), QuarantineStanding::kSuperseded);
}

TEST(Quarantine, ABidThatOnlyTheLostSiteHadIsMissing) {
  const auto standing = [](const std::string& item) {
    v1::Record row = Row(2, 11, item, "a");
    row.set_source("postgres/spse");
    const std::vector<QuarantinedRecords> quarantines = {MakeQuarantine("tebo", {row})};
    return StandingOf(NewestOfItems(quarantines).begin()->second, nullptr, {kPartedAt});
  };
  EXPECT_EQ(standing("row/public.bid/7"), QuarantineStanding::kMissing);
  EXPECT_EQ(standing("document/bid.pdf"), QuarantineStanding::kMissing);
  EXPECT_EQ(standing("row/kembar.canary/spse"), QuarantineStanding::kSuperseded);
  EXPECT_EQ(standing("transaction/postgres/spse"), QuarantineStanding::kSuperseded);
}

TEST(Quarantine, ANewRowWithTheNumberOfALostBidDoesNotSupersedeIt) {
  v1::Record row = Row(2, 11, "row/public.bid/7", "a");
  row.set_source("postgres/spse");
  const NewestInQuarantine lost{&row, kPartedAt};
  v1::ItemVersion other;
  other.set_kind(v1::RECORD_KIND_PUT);
  other.set_index(20);
  EXPECT_EQ(StandingOf(lost, &other, {.last = 20, .moved = 12}), QuarantineStanding::kMissing);
  EXPECT_EQ(StandingOf(lost, &other, {.last = 20}), QuarantineStanding::kSuperseded);
  EXPECT_EQ(StandingOf(lost, &other, {20, 12, /*had_content=*/true}),
            QuarantineStanding::kSuperseded);
}

TEST(Quarantine, ACaptureThatWentOnHasSaidEverything) {
  v1::Record row = Row(2, 11, "row", "a");
  const auto standing = [&row](const std::string& source, uint64_t source_index) {
    row.set_source(source);
    const std::vector<QuarantinedRecords> quarantines = {MakeQuarantine("tebo", {row})};
    return StandingOf(NewestOfItems(quarantines).begin()->second, nullptr, {source_index});
  };
  EXPECT_EQ(standing("postgres/spse", kPartedAt), QuarantineStanding::kSuperseded);
  EXPECT_EQ(standing("postgres/spse", kPartedAt - 1), QuarantineStanding::kAbsent)
      << "it has ended";
  EXPECT_EQ(standing("kembarctl/budi@tebo", kPartedAt), QuarantineStanding::kAbsent);
}

}  // namespace
}  // namespace kembar::office
