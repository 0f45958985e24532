// SPDX-License-Identifier: Apache-2.0
// index_test.cc — the index of RocksStore: made again from the log, and written as files when there
// are many items. What a visit costs.
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include <filesystem>
#include <random>
#include <utility>
#include <vector>

#include "node/store/format.h"
#include "tests/memory_store.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/engine_fixture.h"
#include "tests/unit/node/store/logged_lines.h"
#include "tests/unit/node/store/open_store.h"
#include "tests/unit/node/store/rocks_test_util.h"
#include "tests/unit/node/store/store_test_log.h"

namespace kembar {
namespace {

class RebuiltIndex : public testing::Test {
 protected:
  static constexpr uint64_t kRecords = 90;
  RebuiltIndex() : log_("tebo") {
    auto store = MustOpen(Options(dir_.path()));
    for (uint64_t at = 0; at < kRecords; at += 3) {
      EXPECT_OK(WriteOne(*store, log_.Append({From("pg", at + 1, Put("a", "x")), Put("b", "y"),
                                              Put("b", std::to_string(at))})));
    }
    items_ = Items(*store, "tebo", "");
  }
  void ExpectRebuilt(std::vector<uint64_t> reported) {
    const LoggedLines logged;
    auto store = MustOpen(Options(dir_.path()));
    ASSERT_NE(store, nullptr);
    std::vector<std::string> lines;
    lines.reserve(reported.size());
    for (const uint64_t done : reported) {
      lines.push_back(fmt::format("index_rebuild log=tebo records={} of={}", done, kRecords));
    }
    EXPECT_EQ(logged.With("index_rebuild"), lines);
    EXPECT_EQ(Items(*store, "tebo", ""), items_);
    EXPECT_EQ(*store->LastPosition("tebo", "pg", 30), (SourcePosition{28, 28}));
    ASSERT_OK(WriteOne(*store, log_.Append({Put("c", "z")})));
    EXPECT_EQ(Items(*store, "tebo", "c").size(), 1u);
  }
  std::string index() const { return dir_.path() + "/data/index"; }

  TempDir dir_;
  TestLog log_;
  std::vector<std::string> items_;
};

TEST_F(RebuiltIndex, IsLeftAloneWhenItIsSound) { ExpectRebuilt({}); }

TEST_F(RebuiltIndex, WhenItIsMissing) {
  std::filesystem::remove_all(index());
  ExpectRebuilt({kRecords});
}

TEST_F(RebuiltIndex, WhenItHasAnotherFormat) {
  Tamper(index(), [](rocksdb::DB* db, const auto& family) {
    ASSERT_OK(db->Put({}, family("positions"), keys::NodeKey("format"), "0"));
    ASSERT_OK(db->Put({}, family("items"), keys::ItemsPrefix("tebo"), "of that format"));
  });
  ExpectRebuilt({kRecords});
}

// What is before the place where it stopped is not read again: the entry that is missing there
// stays missing.
TEST_F(RebuiltIndex, GoesOnWhereACrashInterruptedIt) {
  Tamper(index(), [this](rocksdb::DB* db, const auto& family) {
    const LogEnd applied{.last_index = 60, .root = log_.Root(60)};
    for (const uint64_t index : {uint64_t{5}, uint64_t{80}}) {
      ASSERT_OK(db->Delete({}, family("items"),
                           keys::VersionKey(keys::ItemKey("tebo", "b", "y"), index)));
    }
    ASSERT_OK(db->Put({}, family("positions"), keys::AppliedKey("tebo"), EncodeLogEnd(applied)));
  });
  std::erase(items_, "b/y@5");
  ExpectRebuilt({kRecords});
}

TEST_F(RebuiltIndex, BeginsAnewWhenItIsOfAnotherLog) {
  Tamper(index(), [](rocksdb::DB* db, const auto& family) {
    const LogEnd applied{.last_index = 60, .root = Sha256({"another"})};
    ASSERT_OK(
        db->Put({}, family("items"), keys::VersionKey(keys::ItemKey("tebo", "b", "gone"), 5), "x"));
    ASSERT_OK(db->Put({}, family("positions"), keys::AppliedKey("tebo"), EncodeLogEnd(applied)));
  });
  ExpectRebuilt({kRecords});
}

// Writes the same to a store in memory, and expects the same items.
class ManyItems : public testing::Test {
 protected:
  void Write(const LogWrite& write) {
    ASSERT_OK(WriteOne(*store_, write));
    ASSERT_OK(WriteOne(memory_, write));
  }
  // The rows of a table, with the numbers from `first` on.
  void WriteRows(uint64_t first, uint64_t count) {
    std::vector<Record> rows;
    for (uint64_t id = first; id < first + count; ++id)
      rows.push_back(Put("-", "row/t/" + std::to_string(id)));
    Write(log_.Append(std::move(rows)));
  }
  void DeleteRows(uint64_t first, uint64_t count) {
    std::vector<Record> rows;
    for (uint64_t id = first; id < first + count; ++id)
      rows.push_back(Deletion("-", "row/t/" + std::to_string(id)));
    Write(log_.Append(std::move(rows)));
  }
  // How many keys RocksDB compares for a visit, which must give `count` items.
  uint64_t WorkOf(const ItemRange& range, size_t count) const {
    Items(*store_, "tebo", "none");  // stores the waiting entries
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
    rocksdb::get_perf_context()->Reset();
    EXPECT_EQ(Items(*store_, "tebo", range, Visit::kNextItem).size(), count);
    return rocksdb::get_perf_context()->user_key_comparison_count;
  }
  // The sweep has a thread of its own, so this may take a moment.
  bool WorkFallsTo(uint64_t most, const ItemRange& range, size_t count) const {
    return fixture::WaitUntil([&] { return WorkOf(range, count) <= most; });
  }
  void ExpectSame(const RocksStore& store) {
    EXPECT_EQ(Items(store, "tebo", ""), Items(memory_, "tebo", ""));
    for (const uint64_t as_of : {uint64_t{8'000}, UINT64_MAX}) {
      const ItemRange newest{.as_of = as_of, .brief = true, .living = true};
      EXPECT_EQ(Items(store, "tebo", newest, Visit::kNextItem),
                Items(memory_, "tebo", newest, Visit::kNextItem));
    }
  }
  // A file of the index that holds many items.
  bool HasFiles() const {
    bool found = false;
    Tamper(copy_.path() + "/data/index", [&found](rocksdb::DB* db, const auto& family) {
      std::unique_ptr<rocksdb::Iterator> it(db->NewIterator({}, family("many_items")));
      it->SeekToFirst();
      found = it->Valid();
    });
    return found;
  }

  TempDir dir_;
  TempDir copy_;
  TestLog log_{"tebo"};
  MemoryStore memory_{"memory"};
  std::unique_ptr<RocksStore> store_ = MustOpen(Options(dir_.path()));
};

TEST_F(ManyItems, AReadOfOlderRecordsStoresNoNewerEntries) {
  const auto writes_for = [this](uint64_t as_of) {
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableTime);
    rocksdb::get_perf_context()->Reset();
    const ItemRange range{.as_of = as_of, .living = true};
    EXPECT_EQ(Items(*store_, "tebo", range, Visit::kNextItem),
              Items(memory_, "tebo", range, Visit::kNextItem));
    return rocksdb::GetPerfLevel() == rocksdb::PerfLevel::kDisable;  // each write does that
  };
  WriteRows(1, 20);
  EXPECT_TRUE(writes_for(10));
  const uint64_t stored = log_.last();
  DeleteRows(1, 5);
  EXPECT_FALSE(writes_for(stored));
  EXPECT_TRUE(writes_for(stored + 1));
}

TEST_F(ManyItems, AreFoundAmongTheOthersAndSurviveACrash) {
  // 10,000 keys of equal length make a file.
  WriteRows(9'900, 11'000);
  Write(log_.Append({Put("-", "column/t/a"), Put("-", "row/t/20000"), Put("-", "sequence/s")}));
  ExpectSame(*store_);
  WriteRows(21'000, 10'000);
  Write(log_.Truncate(log_.last() - 1'000));
  ExpectSame(*store_);
  WriteRows(10'000, 10'000);  // a second version of each
  ExpectSame(*store_);
  Write(log_.Truncate(log_.last() - 1'000));
  ExpectSame(*store_);
  WriteRows(70'000, 1'000);  // these wait in memory
  // What a crash leaves behind.
  std::filesystem::copy(dir_.path(), copy_.path(), std::filesystem::copy_options::recursive);
  ExpectSame(*MustOpen(Options(copy_.path())));
  EXPECT_TRUE(HasFiles());
}

TEST_F(ManyItems, AreDeletedAndComeBackInWhicheverFamily) {
  WriteRows(10'000, 12'000);
  ExpectSame(*store_);
  WriteRows(10'000, 10);
  ExpectSame(*store_);
  DeleteRows(10'005, 11'000);
  ExpectSame(*store_);
  WriteRows(10'500, 10'000);
  ExpectSame(*store_);
  Write(log_.Truncate(log_.last() - 10'500));
  ExpectSame(*store_);
  store_.reset();
  ExpectSame(*MustOpen(Options(dir_.path())));
}

TEST_F(ManyItems, CostNothingOnceTheyAreDeleted) {
  constexpr uint64_t kRows = 12'000;
  for (uint64_t first = 100'000; first < 100'000 + 3 * kRows; first += kRows) {
    WriteRows(first, kRows);
    EXPECT_GT(WorkOf({.living = true}, kRows), kRows);
    DeleteRows(first, kRows);
  }
  WriteRows(1, 20);
  const uint64_t earlier = log_.last();
  DeleteRows(1, 5);
  EXPECT_TRUE(WorkFallsTo(1'000, {.living = true}, 15));
  EXPECT_TRUE(WorkFallsTo(2'000, {.as_of = earlier, .living = true}, 20));
  // A few items of an early state do not cost all the deletions since.
  EXPECT_LT(WorkOf({.package = "-", .item_prefix = "row/t/10000", .as_of = 5, .living = true}, 5),
            5'000u);
}

TEST_F(ManyItems, ADocumentIsFoundWithoutALookIntoEachPackage) {
  std::vector<Record> records = {Put("-", "document/7")};
  for (int i = 0; i < 3'000; ++i) {
    records.push_back(Put("paket/" + std::to_string(i), "document/" + std::to_string(i) + ".pdf"));
  }
  Write(log_.Append(std::move(records)));
  EXPECT_LT(WorkOf({.item_prefix = "document/77.pdf"}, 1), 1'000u);
  for (const char* prefix : {"document/", "document/7", "document/2", "document/none"}) {
    const ItemRange range{.item_prefix = prefix};
    EXPECT_EQ(Items(*store_, "tebo", range), Items(memory_, "tebo", range)) << prefix;
  }
}

TEST_F(ManyItems, EveryKindOfRangeGivesWhatTheStoreInMemoryGives) {
  std::mt19937_64 random(53);
  const auto one_of = [&random](std::vector<std::string> texts) {
    return texts[random() % texts.size()];
  };
  for (int step = 0; step < 300; ++step) {
    const std::string package = one_of({"-", "p/1", "p/12", "q/1"});
    const std::string item = one_of({"row/t/1", "row/t/2", "row/u/1", "document/a", "document/ab"});
    Record record = random() % 2 == 0 ? Put(package, item) : Deletion(package, item);
    if (random() % 6 == 0) record.title = "Jalan";
    Write(step % 25 == 24 ? log_.Truncate(log_.last() - random() % 10) : log_.Append({record}));
    for (uint64_t asked = 0; asked < 10; ++asked) {
      const ItemRange range{
          .package = one_of({"", "", "", "-", "p/1"}),
          .item_prefix = one_of({"", "", "row/t/", "document/", "document/a"}),
          .as_of = log_.last() - random() % std::min<uint64_t>(log_.last(), 1 + asked * asked),
          .attributes = random() % 2 == 0,
          .living = random() % 4 != 0,
          .all_attributes = random() % 2 == 0,
          .package_prefix = one_of({"", "", "", "p/"})};
      const auto next = static_cast<Visit>(random() % 4);
      ASSERT_EQ(Items(*store_, "tebo", range, next), Items(memory_, "tebo", range, next))
          << step << " " << asked;
    }
  }
}

}  // namespace
}  // namespace kembar
