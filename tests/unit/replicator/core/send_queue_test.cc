// SPDX-License-Identifier: Apache-2.0
// SendQueue: what goes first, and what is dropped.
#include "replicator/core/send_queue.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace kembar {
namespace {

using Queue = SendQueue<std::string>;

Queue::Item Records(SendKind kind, const std::string& log, uint64_t first, size_t bytes = 10) {
  return {.kind = kind,
          .log = log,
          .bytes = bytes,
          .records = {first, first, 1},
          .what = log + std::to_string(first)};
}

std::string All(Queue* queue, bool catch_up_may_go = true) {
  std::string order;
  while (const auto* next = queue->Next(catch_up_may_go)) order += queue->Take(*next).what + " ";
  return order;
}

TEST(SendQueue, LiveRecordsPassTheCatchUpOfOtherLogsButNotTheirOwn) {
  Queue queue({});
  queue.Add({.kind = SendKind::kChunkContent, .what = "piece"});
  queue.Add(Records(SendKind::kCatchUp, "a", 1));
  queue.Add(Records(SendKind::kCatchUp, "a", 5));
  queue.Add(Records(SendKind::kCatchUp, "b", 1));
  queue.Add(Records(SendKind::kEntries, "a", 9));
  queue.Add(Records(SendKind::kEntries, "c", 1));
  queue.Add({.what = "ack"});
  EXPECT_EQ(All(&queue), "ack c1 a1 b1 a5 a9 piece ");
}

TEST(SendQueue, NewRecordsOfSeveralLogsTakeTurns) {
  Queue queue({});
  for (uint64_t first : {1u, 2u, 3u}) queue.Add(Records(SendKind::kEntries, "a", first));
  queue.Add({.kind = SendKind::kLargeAnswer, .log = "a", .what = "mended"});
  queue.Add(Records(SendKind::kEntries, "b", 1));
  EXPECT_EQ(All(&queue), "a1 b1 a2 a3 mended ");
  EXPECT_TRUE(queue.empty());
}

TEST(SendQueue, TheRateLimitHoldsBackOnlyWhatWasReadFromDisk) {
  Queue queue({});
  queue.Add(Records(SendKind::kCatchUp, "a", 1));
  queue.Add(Records(SendKind::kCatchUp, "b", 1));
  queue.Add(Records(SendKind::kEntries, "b", 5));
  queue.Add({.kind = SendKind::kChunkContent, .what = "piece"});
  EXPECT_EQ(All(&queue, false), "piece ");
  EXPECT_EQ(queue.Take(*queue.Next(true)).what, "a1");
  EXPECT_EQ(queue.Take(*queue.Next(true)).what, "b1");
  EXPECT_EQ(All(&queue, false), "b5 ");
}

TEST(SendQueue, RecordsThatFindNoRoomAreDropped) {
  Queue queue({.entries_bytes = 100});
  EXPECT_TRUE(queue.Add(Records(SendKind::kEntries, "a", 1, 500)));  // one always fits
  EXPECT_FALSE(queue.Add(Records(SendKind::kEntries, "a", 2, 1)));
  EXPECT_FALSE(queue.Add(Records(SendKind::kCatchUp, "b", 1, 1)));
  EXPECT_TRUE(queue.Add({.what = "ack"}));
  EXPECT_EQ(All(&queue), "ack a1 ");
  EXPECT_EQ(queue.entries_bytes(), 0u);
  EXPECT_TRUE(queue.Add(Records(SendKind::kEntries, "a", 2, 1)));
}

TEST(SendQueue, ANewReadingTakesThePlaceOfAnOlderOne) {
  Queue queue({});
  for (uint64_t first : {1u, 5u, 9u}) queue.Add(Records(SendKind::kCatchUp, "a", first));
  queue.Add(Records(SendKind::kCatchUp, "a", 5));
  EXPECT_EQ(queue.entries_bytes(), 20u);
  EXPECT_EQ(All(&queue), "a1 a5 ");
}

TEST(SendQueue, SmallMessagesThatAreRepeatedAnywayAreBounded) {
  Queue queue({.small_messages = 2, .answer_bytes = 100, .contents = 1});
  EXPECT_TRUE(queue.Add({.kind = SendKind::kChunkAnswer, .bytes = 60, .what = "answer"}));
  EXPECT_FALSE(queue.Add({.kind = SendKind::kChunkAnswer, .bytes = 60, .what = "answer"}));
  EXPECT_TRUE(queue.Add({.kind = SendKind::kHeartbeat, .what = "beat"}));
  EXPECT_FALSE(queue.Add({.kind = SendKind::kHeartbeat, .what = "beat"}));
  EXPECT_TRUE(queue.Add({.what = "ack"}));
  EXPECT_TRUE(queue.Add({.kind = SendKind::kChunkContent, .what = "piece"}));
  EXPECT_FALSE(queue.Add({.kind = SendKind::kChunkContent, .what = "piece"}));
  EXPECT_EQ(All(&queue), "answer beat ack piece ");
  EXPECT_TRUE(queue.Add({.kind = SendKind::kChunkAnswer, .bytes = 60, .what = "answer"}));
}

TEST(SendQueue, MessagesOfTheCoreFindTheirKind) {
  auto batch = std::make_shared<FrameBatch>();
  batch->first_index = 7;
  batch->bytes = 30;
  Entries entries;
  entries.batch = batch;
  EXPECT_EQ(Queue::MakeItem("a", Heartbeat{}, "").kind, SendKind::kHeartbeat);
  EXPECT_EQ(Queue::MakeItem("a", Ack{}, "").kind, SendKind::kSmall);
  const Queue::Item live = Queue::MakeItem("a", entries, "");
  EXPECT_EQ(live.kind, SendKind::kEntries);
  EXPECT_EQ(live.bytes, 30u);
  EXPECT_EQ(live.records.first, 7u);
  entries.catch_up = true;
  EXPECT_EQ(Queue::MakeItem("a", entries, "").kind, SendKind::kCatchUp);
}

}  // namespace
}  // namespace kembar
