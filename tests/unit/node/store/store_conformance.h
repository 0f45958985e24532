// SPDX-License-Identifier: Apache-2.0
// store_conformance.h — tests that every implementation of the store must pass.
//
// To use them, write a class with `Store& store()` and `void Reopen()`. Reopen simulates a crash
// after the last Write has returned, and a restart. Then:
//   INSTANTIATE_TYPED_TEST_SUITE_P(Name, StoreConformance, ThatClass);
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/unit/assert_ok.h"
#include "tests/unit/node/store/store_test_log.h"

namespace kembar {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

template <class Subject>
class StoreConformance : public testing::Test {
 protected:
  Store& store() { return subject_.store(); }
  void Reopen() { subject_.Reopen(); }
  Status Write(LogWrite write) { return WriteOne(store(), std::move(write)); }

  // Checks with every read function that the store holds exactly the contents of `log`.
  void ExpectHolds(const TestLog& log) {
    const uint64_t last = log.last();
    for (uint64_t size = 0; size <= last; ++size) {
      auto root = store().RootAt(log.id(), size);
      ASSERT_OK(root);
      EXPECT_EQ(*root, log.Root(size)) << "size " << size;
    }
    EXPECT_EQ(store().RootAt(log.id(), last + 1).status().code(), Code::kNotFound);
    EXPECT_EQ(store().Read(log.id(), last + 1, last + 1, 1).status().code(), Code::kNotFound);
    if (last > 0) {
      auto batch = store().Read(log.id(), 1, UINT64_MAX, SIZE_MAX);
      ASSERT_OK(batch);
      EXPECT_EQ(batch->frames, log.frames());
      EXPECT_EQ(batch->root, log.Root(last));
    }
    auto recovered = store().Recover(log.id());
    ASSERT_OK(recovered);
    EXPECT_EQ(recovered->last_index, last);
    EXPECT_EQ(recovered->frontier.size(), last);
    EXPECT_EQ(recovered->frontier.Root(), log.Root(last));
  }

  uint64_t Position(const std::string& log, const std::string& source, uint64_t position) {
    auto index = store().FindPosition(log, source, position);
    EXPECT_OK(index);
    return index.ok() ? *index : UINT64_MAX;
  }

  Subject subject_;
};
TYPED_TEST_SUITE_P(StoreConformance);

TYPED_TEST_P(StoreConformance, AnUnknownLogIsEmpty) {
  Store& store = this->store();
  EXPECT_THAT(*store.Logs(), IsEmpty());
  for (const std::string& log : {std::string("nobody"), std::string(), std::string(9000, 'x')}) {
    auto recovered = store.Recover(log);
    ASSERT_OK(recovered);
    EXPECT_EQ(recovered->last_index, 0u);
    EXPECT_EQ(recovered->last_batch_end, 0u);
    EXPECT_EQ(recovered->log_uuid, "");
    EXPECT_EQ(recovered->hard, HardState());
    EXPECT_EQ(recovered->frontier.Root(), merkle::EmptyRoot());
    EXPECT_THAT(recovered->positions, IsEmpty());
    EXPECT_EQ(store.Read(log, 1, 1, 1).status().code(), Code::kNotFound);
    EXPECT_EQ(*store.RootAt(log, 0), merkle::EmptyRoot());
    EXPECT_EQ(store.TreeNode(log, 0, 0).status().code(), Code::kNotFound);
    EXPECT_EQ(this->Position(log, "pg", 1), 0u);
    EXPECT_THAT(Items(store, log, ""), IsEmpty());
    EXPECT_THAT(*store.Quarantines(log), IsEmpty());
    EXPECT_EQ(store.QuarantinedFrames(log, 1, 1, 1).status().code(), Code::kNotFound);
  }
  EXPECT_FALSE(store.node_uuid().empty());
}

TYPED_TEST_P(StoreConformance, ReadsWhatWasAppended) {
  TestLog log("tebo");
  ASSERT_OK(this->Write(log.Append(Puts(1))));
  ASSERT_OK(this->Write(log.Append(Puts(6, "second"))));
  this->ExpectHolds(log);
  EXPECT_THAT(*this->store().Logs(), ElementsAre("tebo"));

  auto middle = this->store().Read("tebo", 3, 5, SIZE_MAX);
  ASSERT_OK(middle);
  EXPECT_EQ(middle->first_index, 3u);
  EXPECT_EQ(middle->last_index(), 5u);
  EXPECT_EQ(middle->prev_root, log.Root(2));
  EXPECT_EQ(middle->root, log.Root(5));
  EXPECT_EQ(middle->bytes,
            log.frames()[2].size() + log.frames()[3].size() + log.frames()[4].size());
  EXPECT_EQ(this->store().Read("tebo", 0, 1, 1).status().code(), Code::kInvalid);
  EXPECT_EQ(this->store().Read("tebo", 3, 2, 1).status().code(), Code::kInvalid);
}

TYPED_TEST_P(StoreConformance, AReadStopsAfterBytesMaxButGivesAtLeastOne) {
  TestLog log("tebo");
  ASSERT_OK(this->Write(log.Append({Put("a", "1", std::string(500, 'x')), Put("a", "2"),
                                    Put("a", "3"), Put("a", "4", std::string(500, 'y'))})));
  const size_t small = log.frames()[1].size();
  auto count = [&](uint64_t from, size_t bytes_max) {
    return this->store().Read("tebo", from, 4, bytes_max)->frames.size();
  };
  EXPECT_EQ(count(1, 0), 1u);
  EXPECT_EQ(count(1, 1), 1u);
  EXPECT_EQ(count(2, small), 1u);
  EXPECT_EQ(count(2, small + 1), 2u);
  EXPECT_EQ(count(2, 2 * small + 1), 3u);
}

TYPED_TEST_P(StoreConformance, PicksSingleRecords) {
  TestLog log("tebo");
  for (size_t i = 0; i < 20; ++i) ASSERT_OK(this->Write(log.Append(Puts(5))));
  std::vector<uint64_t> given;
  const auto pick = [&](const std::vector<uint64_t>& indices, size_t count = SIZE_MAX) {
    given.clear();
    return this->store().Pick("tebo", indices, [&](uint64_t index, std::string_view frame) {
      EXPECT_EQ(frame, log.frames()[index - 1]);
      given.push_back(index);
      return given.size() < count;
    });
  };
  for (const std::vector<uint64_t>& indices :
       {std::vector<uint64_t>{}, {1}, {100}, {1, 2, 3, 40, 41, 99, 100}}) {
    ASSERT_OK(pick(indices));
    EXPECT_EQ(given, indices);
  }
  ASSERT_OK(pick({7, 8, 9}, 2));
  EXPECT_THAT(given, ElementsAre(7, 8));
  EXPECT_EQ(pick({100, 101}).code(), Code::kNotFound);
  EXPECT_EQ(pick({0, 1}).code(), Code::kInvalid);
}

TYPED_TEST_P(StoreConformance, TreeNodesAreThoseOfTheNaiveTree) {
  TestLog log("tebo");
  for (size_t i = 0; i < 13; ++i) ASSERT_OK(this->Write(log.Append(Puts(1 + i % 3))));
  const std::span<const std::string> frames(log.frames());
  for (uint8_t level = 0; level < 7; ++level) {
    for (uint64_t offset = 0; offset < 30; ++offset) {
      const uint64_t end = (offset + 1) << level;
      auto node = this->store().TreeNode("tebo", level, offset);
      if (end > log.last()) {
        EXPECT_EQ(node.status().code(), Code::kNotFound) << int{level} << ' ' << offset;
      } else {
        ASSERT_OK(node);
        EXPECT_EQ(*node, NaiveRoot(frames.subspan(offset << level, size_t{1} << level)));
      }
    }
  }
  // Those that records 4 to 6 complete.
  std::string some;
  for (const auto& [level, offset] : {std::pair{0, 3}, {1, 1}, {2, 0}, {0, 4}, {0, 5}, {1, 2}}) {
    some += AsBytes(*this->store().TreeNode("tebo", static_cast<uint8_t>(level),
                                            static_cast<uint64_t>(offset)));
  }
  std::string visited;
  std::vector<std::string> seen;
  ASSERT_OK(
      this->store().VisitStored("tebo", 4, 6, [&](std::string_view frame, std::string_view hashes) {
        seen.emplace_back(frame);
        visited += hashes;
        return true;
      }));
  EXPECT_EQ(visited, some);
  EXPECT_EQ(seen, std::vector<std::string>(log.frames().begin() + 3, log.frames().begin() + 6));
  EXPECT_EQ(this->store().VisitStored("tebo", log.last() + 1, log.last() + 1, {}).code(),
            Code::kCorrupt);
}

TYPED_TEST_P(StoreConformance, LogsDoNotMix) {
  // Names that are prefixes of each other, and a name whose first byte is the length of another
  // one.
  std::vector<TestLog> logs;
  for (const char* id : {"a", "ab", "aa", "b", "\001a", "a/tender"}) logs.emplace_back(id);
  std::vector<LogWrite> writes;
  uint64_t position = 0;
  for (TestLog& log : logs) {
    writes.push_back(log.Append({From("pg", ++position, Put("tender/1", "of " + log.id()))}));
  }
  ASSERT_OK(this->store().Write(writes));
  for (TestLog& log : logs) ASSERT_OK(this->Write(log.Append(Puts(2))));
  this->Reopen();
  EXPECT_THAT(*this->store().Logs(), ElementsAre("\x01"
                                                 "a",
                                                 "a", "a/tender", "aa", "ab", "b"));
  position = 0;
  for (TestLog& log : logs) {
    this->ExpectHolds(log);
    EXPECT_EQ(Items(this->store(), log.id(), "").size(), 3u);
    ++position;
    EXPECT_EQ(this->Position(log.id(), "pg", position), 1u);
    EXPECT_EQ(this->store().Recover(log.id())->positions.at("pg").first, position);
  }
  ASSERT_OK(this->Write(logs[0].Truncate(0)));
  for (const TestLog& log : logs) this->ExpectHolds(log);
}

TYPED_TEST_P(StoreConformance, OneWriteMayHoldManyPartsOfALog) {
  TestLog log("tebo");
  std::vector<LogWrite> writes = {log.Append(Puts(2)), log.Append(Puts(3))};
  writes.push_back(HardWrite("tebo", Promise(2, "a")));
  writes.push_back(HardWrite("tebo", Promise(3, "b")));
  ASSERT_OK(this->store().Write(writes));
  this->Reopen();
  this->ExpectHolds(log);
  EXPECT_EQ(this->store().Recover("tebo")->hard.promised_epoch, 3u);
}

TYPED_TEST_P(StoreConformance, ItemsAreInOrderAsOfAnyIndex) {
  TestLog log("tebo");
  const std::string zero("a\0b", 3);
  ASSERT_OK(this->Write(log.Append({Put("ab", "x"), Put("a", "y"), Put(zero, "z"), Put("a", "x"),
                                    Put("a", zero), Put("a", "ab"), Put("a", "a")})));
  Record gone = Put("a", "x", "why");
  gone.kind = RecordKind::kDelete;
  Record note = Put("a", "note");
  note.kind = RecordKind::kNote;
  ASSERT_OK(this->Write(log.Append({gone, note, Put("a", "")})));

  EXPECT_THAT(Items(this->store(), "tebo", ""),
              ElementsAre("a/@10", "a/a@7", "a/a0b@5", "a/ab@6", "a/x@8", "a/x@4", "a/y@2",
                          "a0b/z@3", "ab/x@1"));
  EXPECT_THAT(Items(this->store(), "tebo", "a"),
              ElementsAre("a/@10", "a/a@7", "a/a0b@5", "a/ab@6", "a/x@8", "a/x@4", "a/y@2"));
  EXPECT_THAT(Items(this->store(), "tebo", "a", 4), ElementsAre("a/x@4", "a/y@2"));
  EXPECT_THAT(Items(this->store(), "tebo", zero), ElementsAre("a0b/z@3"));
  EXPECT_THAT(Items(this->store(), "tebo", "ab"), ElementsAre("ab/x@1"));
  EXPECT_THAT(Items(this->store(), "tebo", "a0b"), IsEmpty());
  EXPECT_THAT(Items(this->store(), "tebo", "", 0), IsEmpty());
}

TYPED_TEST_P(StoreConformance, AVisitPassesOverWhatIsNotWanted) {
  TestLog log("tebo");
  std::vector<Record> records;
  // So many versions that the store does not skip them one by one.
  for (int version = 1; version <= 20; ++version) {
    for (const char* package : {"-", "a"}) {
      for (const char* item : {"row/1", "row/2", "table/1"}) {
        records.push_back(Put(package, item, std::to_string(version)));
      }
    }
  }
  ASSERT_OK(this->Write(log.Append(records)));
  const auto items = [&](const ItemRange& range, Visit next) {
    return Items(this->store(), "tebo", range, next);
  };
  EXPECT_THAT(items({}, Visit::kNextItem),
              ElementsAre("-/row/1@115", "-/row/2@116", "-/table/1@117", "a/row/1@118",
                          "a/row/2@119", "a/table/1@120"));
  EXPECT_THAT(items({}, Visit::kNextPackage), ElementsAre("-/row/1@115", "a/row/1@118"));
  EXPECT_THAT(items({}, Visit::kStop), ElementsAre("-/row/1@115"));
  ItemRange tables{.package = {}, .item_prefix = "table/"};
  EXPECT_THAT(items(tables, Visit::kNextItem), ElementsAre("-/table/1@117", "a/table/1@120"));
  tables.as_of = 11;
  EXPECT_THAT(items(tables, Visit::kNext),
              ElementsAre("-/table/1@9", "-/table/1@3", "a/table/1@6"));
  EXPECT_THAT(items({.package = "a", .item_prefix = "row/2"}, Visit::kNextItem),
              ElementsAre("a/row/2@119"));
  EXPECT_THAT(items({.package = "a", .item_prefix = "row/3"}, Visit::kNext), IsEmpty());
}

TYPED_TEST_P(StoreConformance, LivingItemsAreThoseOfTheirMoment) {
  TestLog log("tebo");
  ASSERT_OK(this->Write(log.Append({Put("a", "x"), Put("a", "y"), Put("b", "x")})));
  ASSERT_OK(this->Write(log.Append({Deletion("a", "x"), Put("a", "y"), Deletion("b", "x")})));
  ASSERT_OK(this->Write(log.Append({Put("a", "x"), Put("c", "x"), Deletion("c", "x")})));
  const auto living = [&](uint64_t as_of, Visit next = Visit::kNextItem) {
    return Items(this->store(), "tebo", ItemRange{.as_of = as_of, .living = true}, next);
  };
  EXPECT_THAT(living(UINT64_MAX), ElementsAre("a/x@7", "a/y@5"));
  EXPECT_THAT(living(9, Visit::kNext), ElementsAre("a/x@7", "a/x@4", "a/x@1", "a/y@5", "a/y@2"));
  EXPECT_THAT(living(8), ElementsAre("a/x@7", "a/y@5", "c/x@8"));
  EXPECT_THAT(living(4), ElementsAre("a/y@2", "b/x@3"));
  EXPECT_THAT(living(3, Visit::kNextPackage), ElementsAre("a/x@1", "b/x@3"));
  EXPECT_THAT(living(0), IsEmpty());
  ASSERT_OK(this->Write(log.Truncate(5)));
  this->Reopen();
  EXPECT_THAT(living(UINT64_MAX), ElementsAre("a/y@5", "b/x@3"));
}

TYPED_TEST_P(StoreConformance, OnlyLivingPackagesShowTheirStatements) {
  TestLog log("tebo");
  std::vector<Record> records = {Put("a", "x"), Put("b", "x"), Deletion("a", "x")};
  records[0].title = records[1].title = "Jalan";
  ASSERT_OK(this->Write(log.Append(records)));
  ItemRange range{.attributes = true, .living = true};
  const auto items = [&] { return Items(this->store(), "tebo", range, Visit::kNextItem); };
  EXPECT_THAT(items(), ElementsAre("b/\1title@2", "b/x@2"));
  range.all_attributes = true;
  EXPECT_THAT(items(), ElementsAre("a/\1deleted other@3", "a/\1title@1", "b/\1title@2", "b/x@2"));
  range.as_of = 1;
  EXPECT_THAT(items(), ElementsAre("a/\1title@1", "a/x@1"));
}

TYPED_TEST_P(StoreConformance, AnItemVersionTellsAllButThePayload) {
  TestLog log("tebo");
  Record record = Put("tender/1", "row", "abc");
  record.unit = "Dinas PUPR";
  record.title = "Jalan \xe2\x80\x94 tahap 2";
  record.value = "200000000.50";
  record.kind = RecordKind::kDelete;
  ASSERT_OK(this->Write(log.Append({record, Put("tender/1", "zzz")})));
  this->Reopen();
  size_t visits = 0;
  const ItemRange range{.package = "tender/1"};
  ASSERT_OK(this->store().VisitItems("tebo", range, [&](const ItemVersion& v) {
    EXPECT_EQ(v.package, "tender/1");
    EXPECT_EQ(v.item, "row");
    EXPECT_EQ(v.index, 1u);
    EXPECT_EQ(v.time_us, record.time_us);
    EXPECT_EQ(v.kind, RecordKind::kDelete);
    EXPECT_EQ(v.payload_bytes, 3u);
    EXPECT_EQ(v.payload_sha256, Sha256({"abc"}));
    EXPECT_EQ(v.title, record.title);
    EXPECT_EQ(v.unit, record.unit);
    EXPECT_EQ(v.value, record.value);
    ++visits;
    return Visit::kStop;
  }));
  EXPECT_EQ(visits, 1u);
}

TYPED_TEST_P(StoreConformance, PositionsTellWhatASourceAppended) {
  TestLog log("tebo");
  ASSERT_OK(this->Write(
      log.Append({From("pg", 10, Put("a", "1"), false), From("pg", 10, Put("a", "2"), false),
                  From("pg", 10, Put("a", "3")), From("pg2", 300, Put("a", "4")),
                  From("docs", 0, Put("a", "5")), Put("a", "no source")})));
  ASSERT_OK(this->Write(log.Append({From("pg", 1000, Put("a", "6"), false)})));
  EXPECT_EQ(this->Position("tebo", "pg", 10), 3u);
  EXPECT_EQ(this->Position("tebo", "pg", 1000), 7u);
  EXPECT_EQ(this->Position("tebo", "pg", 11), 0u);
  EXPECT_EQ(this->Position("tebo", "pg", 300), 0u);
  EXPECT_EQ(this->Position("tebo", "docs", 0), 5u);
  EXPECT_EQ(this->Position("tebo", "p", 10), 0u);
  const auto last = [&](const char* source, uint64_t as_of) {
    return *this->store().LastPosition("tebo", source, as_of);
  };
  EXPECT_EQ(last("pg", UINT64_MAX), (SourcePosition{1000, 7}));
  EXPECT_EQ(last("pg", 6), (SourcePosition{10, 3}));
  EXPECT_EQ(last("pg", 2), SourcePosition()) << "that batch has not ended there";
  EXPECT_EQ(last("docs", 5), (SourcePosition{0, 5}));
  EXPECT_EQ(last("p", 7), SourcePosition());
  // A later Write may contain the rest of a batch.
  ASSERT_OK(this->Write(log.Append({From("pg", 1000, Put("a", "7"))})));
  EXPECT_EQ(this->Position("tebo", "pg", 1000), 8u);

  this->Reopen();
  using Positions = std::map<std::string, std::pair<uint64_t, uint64_t>>;
  EXPECT_EQ(this->store().Recover("tebo")->positions,
            (Positions{{"docs", {0, 5}}, {"pg", {1000, 8}}, {"pg2", {300, 4}}}));
}

TYPED_TEST_P(StoreConformance, RecoversHardStateAndReigns) {
  TestLog log("tebo");
  const ControlState first = Reign("tebo-lpse");
  ControlState later = Reign("cermin", true);
  ASSERT_OK(this->Write(log.Append({Control(RecordKind::kEpochStart, first), Put("a", "1")})));
  log.set_epoch(4);
  ASSERT_OK(this->Write(log.Append({Control(RecordKind::kEpochStart, later)})));
  HardState hard{.promised_epoch = 4,
                 .promised_to = "cermin",
                 .seen_epoch = 4,
                 .commit_index = 2,
                 .alarm = "none",
                 .alarm_index = 2};
  LogWrite write = log.Append({From("pg", 1, Put("a", "2"), false)});
  write.hard = hard;
  ASSERT_OK(this->Write(write));
  ASSERT_OK(this->Write(HardWrite("silent", Promise(9, "x"))));
  this->Reopen();

  auto recovered = this->store().Recover("tebo");
  ASSERT_OK(recovered);
  EXPECT_EQ(recovered->hard, hard);
  EXPECT_EQ(recovered->history.entries(),
            (std::vector<EpochEntry>{{1, 1, false}, {4, 3, true, true}}));
  EXPECT_EQ(recovered->log_uuid, first.log_uuid);
  EXPECT_EQ(recovered->control.config, later.config);
  EXPECT_EQ(recovered->control_index, 3u);
  EXPECT_EQ(recovered->last_index, 4u);
  EXPECT_EQ(recovered->last_batch_end, 3u);
  EXPECT_EQ(this->store().Recover("silent")->hard.promised_epoch, 9u);
  EXPECT_THAT(*this->store().Logs(), ElementsAre("silent", "tebo"));
}

TYPED_TEST_P(StoreConformance, LastBatchEndOfALogThatEndsNone) {
  TestLog log("tebo");
  ASSERT_OK(this->Write(
      log.Append({From("pg", 1, Put("a", "1"), false), From("pg", 1, Put("a", "2"), false)})));
  EXPECT_EQ(this->store().Recover("tebo")->last_batch_end, 0u);
  ASSERT_OK(this->Write(log.Append({From("pg", 1, Put("a", "3"))})));
  EXPECT_EQ(this->store().Recover("tebo")->last_batch_end, 3u);
}

TYPED_TEST_P(StoreConformance, TruncationRewindsEverythingAndKeepsItInQuarantine) {
  TestLog log("tebo");
  ASSERT_OK(
      this->Write(log.Append({Control(RecordKind::kEpochStart, Reign("tebo-lpse")),
                              From("pg", 1, Put("a", "x")), From("pg", 2, Put("a", "x"), false)})));
  log.set_epoch(2);
  ASSERT_OK(this->Write(log.Append({From("pg", 2, Put("a", "y")), From("pg", 3, Put("a", "x")),
                                    Control(RecordKind::kEpochStart, Reign("cermin")),
                                    From("docs", 9, Put("b", "z"))})));
  const std::vector<std::string> all = log.frames();
  LogWrite write = log.Truncate(3, "tebo epoch 2");
  write.hard = Promise(5, "cermin");
  ASSERT_OK(this->Write(write));
  for (int round = 0; round < 2; ++round, this->Reopen()) {
    this->ExpectHolds(log);
    EXPECT_THAT(Items(this->store(), "tebo", ""), ElementsAre("a/x@3", "a/x@2"));
    auto recovered = this->store().Recover("tebo");
    EXPECT_EQ(recovered->hard.promised_epoch, 5u);
    EXPECT_EQ(recovered->history.entries().size(), 1u);
    EXPECT_EQ(recovered->control.primary, "tebo-lpse");
    EXPECT_EQ(recovered->control_index, 1u);
    EXPECT_EQ(recovered->last_batch_end, 2u);
    EXPECT_EQ(this->Position("tebo", "pg", 1), 2u);
    EXPECT_EQ(this->Position("tebo", "pg", 2), 3u) << "what is left of a batch cut in two";
    EXPECT_EQ(this->Position("tebo", "pg", 3), 0u);
    EXPECT_EQ(this->Position("tebo", "docs", 9), 0u);
    EXPECT_EQ(recovered->positions.size(), 1u);
    EXPECT_EQ(recovered->positions["pg"], (std::pair<uint64_t, uint64_t>{2, 3}));

    auto infos = this->store().Quarantines("tebo");
    ASSERT_EQ(infos->size(), 1u);
    const QuarantineInfo& info = infos->front();
    EXPECT_EQ(info.id, 1u);
    EXPECT_EQ(info.origin, "tebo epoch 2");
    EXPECT_EQ(info.time_us, 77);
    EXPECT_EQ(info.first_index, 4u);
    EXPECT_EQ(info.last_index, 7u);
    EXPECT_EQ(info.acknowledged_to, 4u);
    auto frames = [&](uint64_t from, size_t bytes_max) {
      return *this->store().QuarantinedFrames("tebo", 1, from, bytes_max);
    };
    EXPECT_EQ(frames(0, SIZE_MAX), std::vector(all.begin() + 3, all.end()));
    EXPECT_EQ(frames(6, SIZE_MAX), std::vector(all.begin() + 5, all.end()));
    EXPECT_EQ(frames(4, 1), std::vector(all.begin() + 3, all.begin() + 4));
    EXPECT_EQ(this->store().QuarantinedFrames("tebo", 1, 8, 1).status().code(), Code::kNotFound);
    EXPECT_EQ(this->store().QuarantinedFrames("tebo", 2, 1, 1).status().code(), Code::kNotFound);
  }
}

TYPED_TEST_P(StoreConformance, AppendsAgainAfterTruncation) {
  TestLog log("tebo");
  ASSERT_OK(this->Write(log.Append(Puts(9))));
  ASSERT_OK(this->Write(log.Replace(5, {Put("new", "a"), From("pg", 4, Put("new", "b"))})));
  this->ExpectHolds(log);
  ASSERT_OK(this->Write(log.Append(Puts(3))));
  this->Reopen();
  this->ExpectHolds(log);
  EXPECT_EQ(this->Position("tebo", "pg", 4), 7u);
  EXPECT_EQ(Items(this->store(), "tebo", "new"), (std::vector<std::string>{"new/a@6", "new/b@7"}));
  EXPECT_EQ(Items(this->store(), "tebo", "tender/1").size(), 8u);

  ASSERT_OK(this->Write(log.Truncate(0, "second")));
  ASSERT_OK(this->Write(log.Truncate(0, "nothing to move")));
  this->Reopen();
  this->ExpectHolds(log);
  EXPECT_THAT(Items(this->store(), "tebo", ""), IsEmpty());
  EXPECT_THAT(this->store().Recover("tebo")->positions, IsEmpty());
  auto infos = this->store().Quarantines("tebo");
  ASSERT_EQ(infos->size(), 2u);
  EXPECT_EQ(infos->at(1).id, 2u);
  EXPECT_EQ(infos->at(1).first_index, 1u);
  EXPECT_EQ(infos->at(1).last_index, 10u);
  EXPECT_EQ(this->store().QuarantinedFrames("tebo", 2, 1, SIZE_MAX)->size(), 10u);
  EXPECT_EQ(this->store().QuarantinedFrames("tebo", 1, 1, SIZE_MAX)->size(), 4u);
  ASSERT_OK(this->Write(log.Append(Puts(2))));
  this->ExpectHolds(log);
}

TYPED_TEST_P(StoreConformance, ARebuiltIndexIsTheSame) {
  TestLog log("tebo");
  TestLog other("muna");
  ASSERT_OK(this->Write(other.Append({From("pg", 3, Put("a", "z"))})));
  ASSERT_OK(this->Write(log.Append(
      {Control(RecordKind::kEpochStart, Reign("tebo-lpse")), From("pg", 1, Put("a", "x")),
       From("pg", 2, Put("a", "x"), false), From("pg", 2, Put("b", "y"))})));
  ASSERT_OK(this->Write(log.Append({From("docs", 7, Put("a", "y")), Put("c", "z")})));
  ASSERT_OK(this->Write(log.Truncate(3)));  // in the middle of a batch
  const auto expect_index = [&](const std::vector<std::string>& items, SourcePosition last) {
    EXPECT_EQ(Items(this->store(), "tebo", ""), items);
    EXPECT_EQ(*this->store().LastPosition("tebo", "pg", UINT64_MAX), last);
    EXPECT_EQ(*this->store().LastPosition("tebo", "docs", UINT64_MAX), SourcePosition());
    EXPECT_THAT(Items(this->store(), "muna", ""), ElementsAre("a/z@1"));
    EXPECT_EQ(this->Position("muna", "pg", 3), 1u);
  };
  expect_index({"a/x@3", "a/x@2"}, {2, 3});
  ASSERT_OK(this->store().MarkStale());
  expect_index({"a/x@3", "a/x@2"}, {2, 3});  // unchanged until the restart
  this->Reopen();
  expect_index({"a/x@3", "a/x@2"}, {2, 3});
  ASSERT_OK(this->Write(log.Append({From("pg", 5, Put("a", "w"))})));
  expect_index({"a/w@4", "a/x@3", "a/x@2"}, {5, 4});
  ASSERT_OK(this->Write(log.Truncate(2)));
  expect_index({"a/x@2"}, {1, 2});
}

TYPED_TEST_P(StoreConformance, ARemovedLogLeavesNothingAndMayBeginAgain) {
  TestLog log("tebo");
  TestLog other("tebo2");
  ASSERT_OK(this->Write(log.Append({Control(RecordKind::kEpochStart, Reign("tebo-lpse")),
                                    From("pg", 1, Put("a", "x")), Put("a", "y")})));
  ASSERT_OK(this->Write(log.Truncate(2)));
  ASSERT_OK(this->Write(HardWrite("tebo", Promise(5, "cermin"))));
  ASSERT_OK(this->Write(other.Append(Puts(3))));
  ASSERT_OK(this->Write({.log = "tebo", .remove = true}));
  for (int round = 0; round < 4; ++round, this->Reopen()) {
    this->ExpectHolds(TestLog("tebo"));
    EXPECT_EQ(this->store().Recover("tebo")->hard, HardState());
    EXPECT_THAT(Items(this->store(), "tebo", ""), IsEmpty());
    EXPECT_THAT(*this->store().Quarantines("tebo"), IsEmpty());
    EXPECT_EQ(this->store().QuarantinedFrames("tebo", 1, 1, 1).status().code(), Code::kNotFound);
    EXPECT_EQ(this->Position("tebo", "pg", 1), 0u);
    EXPECT_THAT(*this->store().Logs(), ElementsAre("tebo2"));
    this->ExpectHolds(other);
    if (round < 2) {
      EXPECT_THAT(*this->store().Removed(), ElementsAre("tebo")) << "known until it is finished";
    } else {
      EXPECT_THAT(*this->store().Removed(), IsEmpty());
    }
    if (round == 1) ASSERT_OK(this->store().FinishRemoval("tebo"));
  }
  TestLog again("tebo");
  ASSERT_OK(this->Write(again.Append(Puts(2, "new"))));
  this->Reopen();
  this->ExpectHolds(again);
}

TYPED_TEST_P(StoreConformance, WhatWasWrittenSurvivesACrash) {
  TestLog log("tebo");
  TestLog other("muna");
  const std::string uuid = this->store().node_uuid();
  for (size_t i = 1; i <= 6; ++i) {
    std::vector<LogWrite> writes = {log.Append(Puts(i)), other.Append(Puts(1))};
    ASSERT_OK(this->store().Write(writes));
    this->Reopen();
    this->ExpectHolds(log);
    this->ExpectHolds(other);
  }
  EXPECT_EQ(this->store().node_uuid(), uuid);
}

TYPED_TEST_P(StoreConformance, AGapIsABrokenInvariant) {
  // The child dies before it opens the store, and must not create a directory of its own.
  testing::FLAGS_gtest_death_test_style = "fast";
  TestLog log("tebo");
  ASSERT_OK(this->Write(log.Append(Puts(2))));
  TestLog ahead = log;
  ahead.Append(Puts(1));
  LogWrite gap = ahead.Append(Puts(1));
  EXPECT_DEATH((void)this->Write(gap), "CHECK");
}

REGISTER_TYPED_TEST_SUITE_P(StoreConformance, AnUnknownLogIsEmpty, ReadsWhatWasAppended,
                            AReadStopsAfterBytesMaxButGivesAtLeastOne, PicksSingleRecords,
                            TreeNodesAreThoseOfTheNaiveTree, LogsDoNotMix,
                            OneWriteMayHoldManyPartsOfALog, ItemsAreInOrderAsOfAnyIndex,
                            AVisitPassesOverWhatIsNotWanted, LivingItemsAreThoseOfTheirMoment,
                            OnlyLivingPackagesShowTheirStatements,
                            AnItemVersionTellsAllButThePayload, PositionsTellWhatASourceAppended,
                            RecoversHardStateAndReigns, LastBatchEndOfALogThatEndsNone,
                            TruncationRewindsEverythingAndKeepsItInQuarantine,
                            AppendsAgainAfterTruncation, ARebuiltIndexIsTheSame,
                            ARemovedLogLeavesNothingAndMayBeginAgain, WhatWasWrittenSurvivesACrash,
                            AGapIsABrokenInvariant);

}  // namespace kembar
