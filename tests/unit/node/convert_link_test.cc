// SPDX-License-Identifier: Apache-2.0
// convert_link_test.cc — messages between nodes survive the wire, and whatever else comes over it
// is refused by name.
#include "node/rpc/convert_link.h"

#include <gmock/gmock.h>
#include <google/protobuf/stubs/logging.h>
#include <gtest/gtest.h>

#include <numeric>
#include <random>

#include "kembar/v1/replication.pb.h"
#include "proto/wire/limits.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

Digest DigestOf(const std::string& text) { return Sha256({text}); }

SharedBatch MakeBatch(uint64_t first, const std::vector<std::string>& payloads) {
  auto batch = std::make_shared<FrameBatch>();
  batch->first_index = first;
  for (const std::string& payload : payloads) {
    batch->frames.push_back(
        EncodeRecord({.index = first + batch->frames.size(), .epoch = 7, .payload = payload}));
    batch->bytes += batch->frames.back().size();
  }
  batch->prev_root = DigestOf("before");
  batch->root = DigestOf("after");
  return batch;
}

EpochHistory History() { return EpochHistory({{1, 1, false}, {3, 9, true, true}}); }

Result<Message> RoundTrip(const Message& in) {
  v1::LinkMessage wire;
  ToProto("log", in, &wire);
  EXPECT_EQ(wire.log(), "log");
  v1::LinkMessage parsed;
  EXPECT_TRUE(parsed.ParseFromString(wire.SerializeAsString()));
  ASSIGN_OR_RETURN(LinkPayload payload, FromProto(&parsed));
  return std::get<Message>(std::move(payload));
}

v1::LinkMessage EntriesWire(const std::vector<std::string>& payloads) {
  Entries entries;
  entries.batch = MakeBatch(5, payloads);
  v1::LinkMessage wire;
  ToProto("log", entries, &wire);
  return wire;
}

TEST(ConvertLink, SmallMessagesSurvive) {
  const Heartbeat beat{.epoch = 3,
                       .primary = "jambi",
                       .primary_address = "j:1",
                       .log_uuid = "u",
                       .seq = 4,
                       .last_index = 12,
                       .commit_index = 11,
                       .probe_index = 9,
                       .probe_root = DigestOf("p")};
  auto got = RoundTrip(beat);
  ASSERT_OK(got);
  const auto& h = std::get<Heartbeat>(*got);
  EXPECT_EQ(std::tie(h.epoch, h.primary, h.primary_address, h.log_uuid, h.seq, h.last_index,
                     h.commit_index, h.probe_index, h.probe_root),
            std::tie(beat.epoch, beat.primary, beat.primary_address, beat.log_uuid, beat.seq,
                     beat.last_index, beat.commit_index, beat.probe_index, beat.probe_root));

  const Position position{.epoch = 3,
                          .seq = 4,
                          .directory = 5,
                          .log_uuid = "u",
                          .history = History(),
                          .received_index = 12,
                          .durable_index = 11,
                          .durable_root = DigestOf("d"),
                          .commit_index = 10,
                          .probe_index = 9,
                          .probe_match = true,
                          .busy = true};
  got = RoundTrip(position);
  ASSERT_OK(got);
  const auto& p = std::get<Position>(*got);
  EXPECT_EQ(std::tie(p.epoch, p.seq, p.log_uuid, p.received_index, p.durable_index, p.durable_root,
                     p.commit_index, p.probe_index, p.probe_match, p.busy),
            std::tie(position.epoch, position.seq, position.log_uuid, position.received_index,
                     position.durable_index, position.durable_root, position.commit_index,
                     position.probe_index, position.probe_match, position.busy));
  EXPECT_EQ(p.history, position.history);
  EXPECT_EQ(p.directory, 5u);

  got = RoundTrip(Fetch{.epoch = 3, .first_index = 8});
  ASSERT_OK(got);
  EXPECT_EQ(std::get<Fetch>(*got).first_index, 8u);

  got =
      RoundTrip(Ack{.epoch = 1, .directory = 6, .durable_index = 2, .durable_root = DigestOf("a")});
  ASSERT_OK(got);
  EXPECT_EQ(std::get<Ack>(*got).directory, 6u);
  EXPECT_EQ(std::get<Ack>(*got).durable_root, DigestOf("a"));

  got = RoundTrip(Refusal{Refusal::Why::kDiverged, 5, "jambi", 17, "differs"});
  ASSERT_OK(got);
  EXPECT_EQ(std::get<Refusal>(*got).why, Refusal::Why::kDiverged);
  EXPECT_EQ(std::get<Refusal>(*got).index, 17u);
  EXPECT_EQ(std::get<Refusal>(*got).text, "differs");
}

TEST(ConvertLink, WhatANodeHoldsSurvives) {
  const Holding holding{
      .known_to = 900, .epoch = 7, .missing = {3, 4, 900}, .cancelled = {"00ff00ff00ff00ff"}};
  v1::LinkMessage wire, parsed;
  ToProto("log", holding, &wire);
  ASSERT_TRUE(parsed.ParseFromString(wire.SerializeAsString()));
  EXPECT_EQ(parsed.log(), "log");
  const auto got = FromProto(&parsed);
  ASSERT_OK(got);
  EXPECT_EQ(std::get<Holding>(*got), holding);
  const auto refused = [&wire](std::vector<uint64_t> missing) {
    wire.mutable_blob_holding()->mutable_missing()->Assign(missing.begin(), missing.end());
    return FromProto(&wire).status().code() == Code::kInvalid;
  };
  EXPECT_FALSE(refused({}));
  EXPECT_TRUE(refused({3, 3}));
  EXPECT_TRUE(refused({4, 3}));
  EXPECT_TRUE(refused({901}));
  std::vector<uint64_t> many(kHoldingMissingMax + 1);
  std::iota(many.begin(), many.end(), 1);
  wire.mutable_blob_holding()->set_known_to(many.size());
  EXPECT_TRUE(refused(many));
  many.pop_back();
  EXPECT_FALSE(refused(many));
  wire.mutable_blob_holding()->add_cancelled("no id");
  EXPECT_TRUE(refused({}));
  wire.mutable_blob_holding()->clear_cancelled();
  wire.clear_log();
  EXPECT_TRUE(refused({}));
}

TEST(ConvertLink, MessagesAboutChunksSurviveWithTheirLog) {
  const blob::Message sent[] = {
      blob::Held{.log = "log", .digests = {DigestOf("a"), DigestOf("b")}},
      blob::Piece{{"log", DigestOf("a")}, /*offset=*/1, /*total=*/9, "data", /*sent=*/70},
      blob::PieceAck{.sent = 70}, blob::Piece{.sent = 70}};  // ends an answer, and names no log
  std::vector<blob::Message> got;
  for (const blob::Message& message : sent) {
    v1::LinkMessage wire;
    ToProto("", message, &wire);
    const auto payload = FromProto(&wire);
    ASSERT_OK(payload);
    got.push_back(std::get<blob::Message>(*payload));
  }
  EXPECT_EQ(std::get<blob::Held>(got[0]).log, "log");
  EXPECT_THAT(std::get<blob::Held>(got[0]).digests, ElementsAre(DigestOf("a"), DigestOf("b")));
  const auto& piece = std::get<blob::Piece>(got[1]);
  EXPECT_EQ(piece.id, (blob::ChunkId{"log", DigestOf("a")}));
  EXPECT_EQ(std::tuple(piece.offset, piece.total, piece.data, piece.sent),
            std::tuple(1u, 9u, "data", 70u));
  EXPECT_EQ(std::get<blob::PieceAck>(got[2]).sent, 70u);
  EXPECT_EQ(std::get<blob::Piece>(got[3]).sent, 70u);
}

TEST(ConvertLink, EntriesSurvive) {
  const std::vector<std::string> payloads = {std::string(100'000, 'a'), "b", ""};
  v1::LinkMessage wire = EntriesWire(payloads);
  auto got = FromProto(&wire);
  ASSERT_OK(got);
  const FrameBatch& batch = *std::get<Entries>(std::get<Message>(*got)).batch;
  const SharedBatch sent = MakeBatch(5, payloads);
  EXPECT_EQ(batch.first_index, 5U);
  EXPECT_EQ(batch.frames, sent->frames);
  EXPECT_EQ(batch.bytes, sent->bytes);
  EXPECT_EQ(batch.prev_root, sent->prev_root);
  EXPECT_EQ(batch.root, sent->root);
}

TEST(ConvertLink, MalformedMessagesAreRefusedByName) {
  const auto refused = [](v1::LinkMessage wire, const char* field) {
    auto got = FromProto(&wire);
    ASSERT_FALSE(got.ok()) << field;
    EXPECT_THAT(got.status().message(), HasSubstr(field));
  };
  v1::LinkMessage wire = EntriesWire({"a", "b"});
  auto broken = wire;
  broken.clear_log();
  refused(broken, "log");
  broken = wire;
  broken.mutable_entries()->set_root("short");
  refused(broken, "root");
  broken = wire;
  broken.mutable_entries()->clear_frames();
  refused(broken, "frames");
  broken = wire;
  broken.mutable_entries()->add_frames("");
  refused(broken, "frames");
  broken = wire;
  broken.mutable_entries()->set_first_index(0);
  refused(broken, "first_index");
  broken = wire;
  broken.mutable_entries()->set_first_index(UINT64_MAX - 1);
  refused(broken, "first_index");
  broken = wire;
  for (int i = 0; i < 2; ++i) broken.mutable_entries()->add_history()->set_epoch(4);
  refused(broken, "history");
  broken = wire;
  broken.mutable_ack()->set_durable_root("");
  refused(broken, "durable_root");
  broken = wire;
  broken.mutable_refusal()->set_why(9);
  refused(broken, "why");
  broken = wire;
  broken.clear_body();
  refused(broken, "body");
}

TEST(ConvertLink, RandomBytesNeverCrash) {
  const google::protobuf::LogSilencer quiet;  // it tells of every string that is not UTF-8
  std::mt19937_64 random(2);
  const std::string good = EntriesWire({std::string(2'000, 'a')}).SerializeAsString();
  for (int round = 0; round < 20'000; ++round) {
    std::string bytes = good;
    for (int flips = 0; flips < 3; ++flips)
      bytes[random() % bytes.size()] = static_cast<char>(random());
    v1::LinkMessage wire;
    if (wire.ParseFromString(bytes)) (void)FromProto(&wire);
  }
}

}  // namespace
}  // namespace kembar
