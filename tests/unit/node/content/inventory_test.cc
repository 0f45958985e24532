// SPDX-License-Identifier: Apache-2.0
// inventory_test.cc — node/inventory over a MemoryStore: folding, deletions, as-of, history,
// states.
#include "replicator/content/inventory.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "replicator/log/items.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

class InventoryTest : public ::testing::Test, protected MemoryLog {
 protected:
  void Append(RecordKind kind, std::string package, std::string item, std::string title = {},
              std::string value = {}) {
    Record record;
    record.kind = kind;
    record.package = std::move(package);
    record.item = std::move(item);
    record.title = std::move(title);
    record.value = std::move(value);
    record.payload = "payload " + std::to_string(last_ + 1);
    AppendRecord(std::move(record));
  }
  void Put(std::string package, std::string item, std::string title = {}, std::string value = {}) {
    Append(RecordKind::kPut, std::move(package), std::move(item), std::move(title),
           std::move(value));
  }
  void Delete(std::string package, std::string item) {
    Append(RecordKind::kDelete, std::move(package), std::move(item));
  }

  // Puts a row that refers to this document.
  void Refer(const std::string& package, const std::string& path) {
    Record record;
    record.package = package;
    record.item = "row/" + path;
    record.documents = {"document/" + path};
    AppendRecord(std::move(record));
  }

  // Another site holds records up to `mirrored`, and all documents.
  InventoryScope Scope(uint64_t as_of, uint64_t mirrored = UINT64_MAX) const {
    return {.log = kLog, .as_of = as_of, .others = {.sites = {{mirrored, Whole()}}}};
  }
  static SharedHolding Lacks(std::vector<uint64_t> missing, uint64_t known_to = UINT64_MAX) {
    return std::make_shared<const Holding>(Holding{known_to, 1, std::move(missing)});
  }
  static SharedHolding Whole() { return Lacks({}); }
  static DocumentsHere Here(uint64_t checked_to, std::set<uint64_t> missing = {}) {
    return {checked_to, std::make_shared<const PackedIndices>(std::move(missing))};
  }
  InventoryScope Now() const { return Scope(last_); }
  static ItemQuery AllOfA(uint64_t as_of = UINT64_MAX) {
    return {.package = "a", .as_of = as_of, .versions_max = UINT64_MAX};
  }

  std::vector<PackageInfo> List(const InventoryScope& scope) const {
    std::vector<PackageInfo> packages;
    const Status status = ForEachPackage(store_, scope, [&packages](const PackageInfo& package) {
      packages.push_back(package);
      return true;
    });
    EXPECT_OK(status);
    return packages;
  }
  std::vector<std::string> Names(const InventoryScope& scope) const {
    std::vector<std::string> names;
    for (const PackageInfo& package : List(scope)) names.push_back(package.package);
    return names;
  }
};

using Strings = std::vector<std::string>;

TEST_F(InventoryTest, OfAnEmptyLogIsEmpty) {
  EXPECT_TRUE(List(Now()).empty());
  EXPECT_EQ(FindPackage(store_, Now(), "rup/1").status().code(), Code::kNotFound);
}

TEST_F(InventoryTest, FoldsItemsIntoPackages) {
  Put("rup/2", "row/1", "Jalan", "100");
  Put("rup/1", "row/1", "Jembatan", "5");
  Put("rup/1", "row/2");
  Put("-", "row/9", "of no package");
  Put("rup/1", "row/1", "", "7.50");
  const std::vector<PackageInfo> packages = List(Now());
  ASSERT_EQ(packages.size(), 2u);
  EXPECT_EQ(packages[0].package, "rup/1");
  EXPECT_EQ(packages[0].title, "Jembatan");
  EXPECT_EQ(packages[0].value, "7.50");
  EXPECT_EQ(packages[0].items, 2u);
  EXPECT_EQ(packages[0].last_index, 5u);
  EXPECT_EQ(packages[0].last_time_us, 5 * kSecond);
  EXPECT_EQ(packages[1].package, "rup/2");
  EXPECT_EQ(packages[1].items, 1u);
  EXPECT_EQ(FindPackage(store_, Now(), "-").status().code(), Code::kNotFound);
}

TEST_F(InventoryTest, CallsAPackageDeletedWhateverItLeavesBehind) {
  const auto state = [this](const char* name) { return FindPackage(store_, Now(), name)->state; };
  Put("paket/4", "row/s.paket/4", "Jalan");
  Put("paket/4", "row/s.bid/4");
  Put("paket/4", "row/s.bid/5");
  Delete("paket/4", "row/s.bid/4");
  EXPECT_EQ(state("paket/4"), PackageState::kComplete) << "a bid has the same key by chance";
  Delete("paket/4", "row/s.paket/4");
  EXPECT_EQ(state("paket/4"), PackageState::kDeleted) << "a bid is left";
  Put("paket/4", "row/s.paket/4", "Jalan");
  EXPECT_EQ(state("paket/4"), PackageState::kComplete);

  Put("paket/5", "row/s.paket/5");
  Put("paket/5", "document/a.pdf");
  Delete("paket/5", "row/s.paket/5");
  EXPECT_EQ(state("paket/5"), PackageState::kDeleted) << "a file is left, and it had no title";
  Delete("paket/5", "document/a.pdf");
  EXPECT_EQ(state("paket/5"), PackageState::kDeleted) << "nothing is left";
}

TEST_F(InventoryTest, AnItemThatOnlyLooksLikeItsRowDeletesNoPackage) {
  Put("paket/4", "row/s.paket/4");
  Put("paket/4", "row/4", "Jalan");
  Delete("paket/4", "row/4");
  EXPECT_EQ(FindPackage(store_, Now(), "paket/4")->state, PackageState::kComplete);
}

TEST_F(InventoryTest, TakesTheLatestTitleByIndexWhateverTheItem) {
  Put("p", "z", "old");
  Put("p", "a", "new");
  Put("p", "z", "");
  EXPECT_EQ(FindPackage(store_, Now(), "p")->title, "new");
  Put("p", "z", "newest");
  EXPECT_EQ(FindPackage(store_, Now(), "p")->title, "newest");
  EXPECT_EQ(FindPackage(store_, Scope(3), "p")->title, "new");
}

TEST_F(InventoryTest, LeavesOutPackagesThatAreGone) {
  Put("a", "1", "A");
  Put("b", "1");
  Put("b", "2");
  Delete("a", "1");
  Delete("b", "2");
  EXPECT_EQ(Names(Now()), Strings{"b"});
  EXPECT_EQ(List(Now())[0].items, 1u);
  const Result<PackageInfo> gone = FindPackage(store_, Now(), "a");
  ASSERT_OK(gone);
  EXPECT_EQ(gone->items, 0u);
  EXPECT_EQ(gone->title, "A");
  EXPECT_EQ(gone->last_index, 4u);
  EXPECT_EQ(Names(Scope(3)), (Strings{"a", "b"}));
  Put("a", "1");
  EXPECT_EQ(Names(Now()), (Strings{"a", "b"}));
}

TEST_F(InventoryTest, ShowsAnEarlierMoment) {
  Put("a", "1");
  Put("b", "1");
  EXPECT_TRUE(Names(Scope(0)).empty());
  EXPECT_EQ(Names(Scope(1)), Strings{"a"});
  EXPECT_EQ(FindPackage(store_, Scope(1), "b").status().code(), Code::kNotFound);
}

TEST_F(InventoryTest, StopsWhenTheVisitorHasEnough) {
  for (const char* package : {"a", "b", "c"}) Put(package, "1");
  for (const char* item : {"2", "3"}) Put("a", item);
  int seen = 0;
  EXPECT_OK(ForEachPackage(store_, Now(), [&seen](const PackageInfo&) { return ++seen < 2; }));
  EXPECT_EQ(seen, 2);
  seen = 0;
  EXPECT_OK(ForEachItem(store_, Now(), *InspectPackage(store_, Now(), "a"),
                        [&seen](const ItemInfo&) { return ++seen < 2; }));
  EXPECT_EQ(seen, 2);
}

TEST_F(InventoryTest, CountsVersionsOfItems) {
  Put("a", "1");
  Put("a", "2");
  Put("a", "1");
  Delete("a", "2");
  Put("b", "1");
  std::vector<std::string> items;
  const auto add = [&items](const ItemInfo& item) {
    items.push_back(item.latest.package + "/" + item.latest.item + "@" +
                    std::to_string(item.latest.index) + "x" + std::to_string(item.versions));
    return true;
  };
  ASSERT_OK(ForEachItem(store_, Now(), *InspectPackage(store_, Now(), "a"), add));
  EXPECT_EQ(items, (Strings{"a/1@3x2", "a/2@4x2"}));
  items.clear();
  ASSERT_OK(ForEachItem(store_, Scope(2), *InspectPackage(store_, Scope(2), "a"), add));
  EXPECT_EQ(items, (Strings{"a/1@1x1", "a/2@2x1"}));
}

TEST_F(InventoryTest, GivesAPackagesRecordsOldestFirst) {
  Put("a", "2");
  Put("a", "1");
  Put("b", "1");
  Delete("a", "2");
  std::vector<std::string> payloads;
  const auto add = [&payloads](const Record& record) {
    payloads.push_back(record.payload);
    return true;
  };
  ASSERT_OK(ForEachRecord(store_, kLog, AllOfA(), add));
  EXPECT_EQ(payloads, (Strings{"payload 1", "payload 2", "payload 4"}));
  payloads.clear();
  ASSERT_OK(ForEachRecord(store_, kLog, AllOfA(2), add));
  EXPECT_EQ(payloads, (Strings{"payload 1", "payload 2"}));
}

TEST_F(InventoryTest, ReadsEachLivingRecordOnceAndInTheOrderOfTheLog) {
  std::vector<uint64_t> newest;
  for (int version = 1; version <= 3; ++version) {
    newest.clear();
    for (int row = 5'000; row > 0; --row) {
      Put("a", "row/" + std::to_string(row));
      newest.push_back(last_);
    }
  }
  std::vector<uint64_t> given;
  ASSERT_OK(ForEachRecord(store_, kLog, {.item_prefix = "row/"}, [&given](const Record& record) {
    given.push_back(record.index);
    return true;
  }));
  EXPECT_EQ(given, newest);
  EXPECT_EQ(store_.picked, newest);
  EXPECT_EQ(store_.reads, 0U);
}

TEST_F(InventoryTest, ReportsADamagedRecord) {
  Put("a", "1");
  ASSERT_TRUE(store_.CorruptFrame(kLog, 1));
  const Status status = ForEachRecord(store_, kLog, AllOfA(), [](const Record&) { return true; });
  EXPECT_EQ(status.code(), Code::kCorrupt);
}

TEST_F(InventoryTest, FindsTheIndexOfATime) {
  EXPECT_EQ(*IndexAtTime(store_, kLog, 0, kSecond), 0u);
  for (int i = 0; i < 10; ++i) Put("a", std::to_string(i));
  EXPECT_EQ(*IndexAtTime(store_, kLog, 10, 0), 0u);
  EXPECT_EQ(*IndexAtTime(store_, kLog, 10, kSecond), 1u);
  EXPECT_EQ(*IndexAtTime(store_, kLog, 10, 7 * kSecond + 1), 7u);
  EXPECT_EQ(*IndexAtTime(store_, kLog, 10, 8 * kSecond - 1), 7u);
  EXPECT_EQ(*IndexAtTime(store_, kLog, 10, 1000 * kSecond), 10u);
  EXPECT_EQ(*IndexAtTime(store_, kLog, 6, 1000 * kSecond), 6u);
  time_us_ -= kSecond;  // the next two records have equal times
  Put("a", "x");
  EXPECT_EQ(*IndexAtTime(store_, kLog, 11, 10 * kSecond), 11u);
}

TEST_F(InventoryTest, FindsATimeWhileTheClockIsBehindTheLog) {
  const auto put_at = [this](int64_t clock_us) {
    time_us_ -= kSecond;  // the log's time does not advance
    Record record;
    record.package = "a";
    record.item = "row/1";
    record.clock_us = clock_us;
    AppendRecord(std::move(record));
  };
  Put("a", "1");
  Put("a", "2");
  time_us_ = 999 * kSecond;
  Put("a", "the clock stood ahead");
  for (const int64_t second : {3, 4, 5}) put_at(second * kSecond);
  for (const auto& [second, index] :
       std::map<int64_t, uint64_t>{{0, 0}, {1, 1}, {2, 2}, {3, 4}, {4, 5}, {5, 6}, {2'000, 6}}) {
    EXPECT_EQ(*IndexAtTime(store_, kLog, 6, second * kSecond), index) << second;
  }
  put_at(1);  // now the clock itself is wrong
  EXPECT_EQ(*IndexAtTime(store_, kLog, 7, 2 * kSecond), 2u);
}

TEST_F(InventoryTest, FindsATimeAfterTheClockHasCaughtUp) {
  const auto put_at = [this](int64_t second, int64_t clock_second) {
    time_us_ = (second - 1) * kSecond;
    Record record;
    record.package = "a";
    record.item = "row/1";
    record.clock_us = clock_second * kSecond;
    AppendRecord(std::move(record));
  };
  put_at(10, 0);
  for (const int64_t ahead : {1'011, 1'012, 1'013}) put_at(ahead, 0);
  for (const int64_t clock : {15, 16}) put_at(1'013, clock);
  put_at(1'020, 0);  // it jumps again
  for (const int64_t clock : {21, 500}) put_at(1'020, clock);
  const auto version = FindItem(store_, kLog, 9, "a", "row/1");
  ASSERT_OK(version);
  EXPECT_EQ(version->time_us, 500 * kSecond);
  for (int64_t second = 1'021; second <= 1'100; ++second) put_at(second, 0);
  for (const auto& [second, index] : std::map<int64_t, uint64_t>{
           {9, 0}, {14, 1}, {15, 5}, {20, 6}, {21, 8}, {499, 8}, {500, 9}, {1'021, 10}}) {
    EXPECT_EQ(*IndexAtTime(store_, kLog, 89, second * kSecond), index) << second;
  }
}

TEST_F(InventoryTest, IsAtRiskBeyondWhatAnotherSiteHolds) {
  Put("a", "1");
  Put("b", "1");
  const std::vector<PackageInfo> packages = List(Scope(2, 1));
  EXPECT_EQ(packages[0].state, PackageState::kComplete);
  EXPECT_EQ(packages[1].state, PackageState::kAtRisk);
}

ReplicaStatus Primary() {
  ReplicaStatus status;
  status.role = Role::kPrimary;
  status.state = LogState::kProtected;
  status.last_index = status.durable_index = status.commit_index = 10;
  status.control.config.members = {{"tebo", ""}, {"jambi", ""}};
  PeerStatus peer;
  peer.name = "jambi";
  peer.member = true;
  peer.connected = true;
  peer.contact_ms_ago = 5;
  peer.durable_index = 8;
  status.peers.push_back(peer);
  return status;
}

uint64_t RecordsAt(const ReplicaStatus& status) {
  const OtherSites others = OtherSitesOf(status, {});
  return others.sites.empty() ? 0 : others.sites.front().records_to;
}

TEST(OtherSites, OfAPrimaryHoldWhatTheyAcknowledged) {
  ReplicaStatus status = Primary();
  EXPECT_EQ(RecordsAt(status), 8u);
  status.peers[0].connected = false;  // it acknowledged that, and nobody left it out
  EXPECT_EQ(RecordsAt(status), 8u);
  status.peers[0].durable_index = 0;  // after a restart, it has not been heard yet
  EXPECT_EQ(RecordsAt(status), 0u);
  status.peers[0].durable_index = 10;
  status.peers[0].member = false;  // left out
  EXPECT_EQ(OtherSitesOf(status, {}).sites.size(), 0u);
  status.peers.clear();
  EXPECT_EQ(OtherSitesOf(status, {}).sites.size(), 0u);
}

TEST(OtherSites, OfAMirrorAreThePrimary) {
  ReplicaStatus status = Primary();
  status.role = Role::kMirror;
  status.primary = "tebo";
  status.peers.clear();
  EXPECT_EQ(RecordsAt(status), 10u);
  status.control.config.mode =
      Mode::kMaxPerformance;  // no quorum with a mirror, but the primary is there
  status.primary_contact_ms_ago = 3;
  EXPECT_EQ(RecordsAt(status), 10u);
  status.state = LogState::kNoPrimary;
  EXPECT_EQ(RecordsAt(status), 0u);
  const auto holding = std::make_shared<const Holding>(Holding{.known_to = 4});
  const OtherSites others = OtherSitesOf(status, {{"tebo", holding}, {"kerinci", nullptr}});
  ASSERT_EQ(others.sites.size(), 1u);
  EXPECT_EQ(others.sites[0].documents, holding);
  EXPECT_EQ(others.needed, 1u);
}

TEST(OtherSites, AsManyAreNeededAsAWriteIsMeantToReach) {
  ReplicaStatus status = Primary();
  Config& config = status.control.config;
  const auto needed = [&status] { return OtherSitesOf(status, {}).needed; };
  EXPECT_EQ(needed(), 1u);
  config.sync_mirrors = 2;
  EXPECT_EQ(needed(), 1u);  // there is only one
  config.members.push_back({"kerinci", ""});
  EXPECT_EQ(needed(), 2u);
  config.mode = Mode::kMaxPerformance;  // whatever it makes do with now
  EXPECT_EQ(needed(), 2u);
  config.sync_mirrors = 0;
  EXPECT_EQ(needed(), 1u);
}

TEST_F(InventoryTest, IsCompleteOnceAsManySitesHoldItAsAreNeeded) {
  Put("a", "1");
  Put("b", "document/x");
  const uint64_t x = last_;
  InventoryScope scope = Now();
  scope.documents = Here(last_);
  const auto states = [&](std::vector<SiteHolds> sites, size_t needed) {
    scope.others = {std::move(sites), needed};
    std::string all;
    for (const PackageInfo& package : List(scope)) {
      all += package.state == PackageState::kComplete ? 'c' : 'r';
    }
    return all;
  };
  EXPECT_EQ(states({}, 1), "rr");
  EXPECT_EQ(states({{last_, Whole()}}, 1), "cc");
  EXPECT_EQ(states({{last_, Whole()}, {0, Whole()}}, 1), "cc");
  EXPECT_EQ(states({{last_, Whole()}, {0, Whole()}}, 2), "rr");
  EXPECT_EQ(states({{last_, Whole()}, {1, Whole()}}, 2), "cr");
  EXPECT_EQ(states({{last_, Whole()}, {last_, Lacks({x})}}, 2), "cr");
  EXPECT_EQ(states({{last_, Whole()}, {last_, Whole()}}, 2), "cc");
  // One holds the records and another the documents: neither holds the package.
  EXPECT_EQ(states({{last_, Lacks({x})}, {1, Whole()}}, 1), "cr");
}

TEST_F(InventoryTest, IsAtRiskUntilAnotherSiteIsKnownToHoldEveryDocument) {
  Put("paket/1", "document/a.pdf");
  const uint64_t old = last_;
  Put("paket/1", "document/a.pdf");
  const uint64_t a = last_;
  Put("paket/1", "document/b.pdf");
  Put("paket/1", "public.dokumen/17");
  const auto state = [&](SharedHolding holding) {
    InventoryScope scope = Now();
    scope.documents = Here(last_);
    scope.others.sites = {{last_, std::move(holding)}};
    return FindPackage(store_, scope, "paket/1")->state;
  };
  EXPECT_EQ(state(nullptr), PackageState::kAtRisk);  // it has said nothing yet
  EXPECT_EQ(state(Whole()), PackageState::kComplete);
  EXPECT_EQ(state(Lacks({a})), PackageState::kAtRisk);
  EXPECT_EQ(state(Lacks({old})), PackageState::kComplete);  // not living any more
  EXPECT_EQ(state(Lacks({}, a)), PackageState::kAtRisk);    // b.pdf is not spoken of
  EXPECT_EQ(state(Lacks({}, a + 1)), PackageState::kComplete);
}

TEST_F(InventoryTest, ADocumentOfAnotherPackageIsTheOneReferredToToo) {
  Put("-", "document/lepas.pdf");
  Put("paket/A", "document/bersama.pdf");
  const uint64_t shared = last_;
  Refer("paket/B", "bersama.pdf");
  Refer("paket/B", "lepas.pdf");
  Put("paket/C", "document/hilang.pdf");
  Delete("paket/C", "document/hilang.pdf");
  Refer("paket/C", "hilang.pdf");
  InventoryScope scope = Now();
  const auto find = [&](DocumentsHere here, SharedHolding there) {
    scope.documents = std::move(here);
    scope.others.sites = {{last_, std::move(there)}};
    return *FindPackage(store_, scope, "paket/B");
  };
  PackageInfo package = find(Here(last_), Whole());
  EXPECT_EQ(package.state, PackageState::kComplete);
  EXPECT_EQ(package.documents, 2u);
  EXPECT_EQ(package.missing_documents, 0u);
  package = find(Here(last_, {shared}), Whole());
  EXPECT_EQ(package.state, PackageState::kIncomplete);
  EXPECT_EQ(package.missing_documents, 1u);
  EXPECT_EQ(find(Here(shared - 1), Whole()).state, PackageState::kAtRisk);  // not looked at
  EXPECT_EQ(find(Here(last_), Lacks({shared})).state, PackageState::kAtRisk);
  find(Here(last_), Whole());
  EXPECT_EQ(FindPackage(store_, scope, "paket/C")->state, PackageState::kIncomplete);  // nowhere
  std::string all;
  for (const PackageInfo& each : List(scope)) {
    all += each.package + (each.state == PackageState::kComplete ? " complete " : " incomplete ");
  }
  EXPECT_EQ(all, "paket/A complete paket/B complete paket/C incomplete ");
}

TEST_F(InventoryTest, TheNewestDocumentOfAPathCountsWhereverItIs) {
  Put("paket/A", "document/x.pdf");
  Put("paket/B", "document/x.pdf");
  const uint64_t newest = last_;
  Refer("paket/C", "x.pdf");
  InventoryScope scope = Now();
  scope.documents = Here(last_, {newest});
  EXPECT_EQ(FindPackage(store_, scope, "paket/C")->state, PackageState::kIncomplete);
  scope.documents = Here(last_, {newest - 1});
  EXPECT_EQ(FindPackage(store_, scope, "paket/C")->state, PackageState::kComplete);
}

// Visits packages as `whole` does, but fails after the first of all documents.
struct IndexThatFails final : MemoryStore {
  explicit IndexThatFails(const Store* whole) : MemoryStore("other"), index(whole) {}
  Status VisitItems(const std::string& log, const ItemRange& range,
                    const ItemVisitor& each) const override {
    if (!range.item_prefix.starts_with("document/x")) return index->VisitItems(log, range, each);
    RETURN_IF_ERROR(index->VisitItems(log, range, [&each](const ItemVersion& version) {
      each(version);
      return Visit::kStop;
    }));
    return {Code::kIo, Msg("the disk has failed")};
  }
  Status Pick(const std::string& log, std::span<const uint64_t> indices,
              const FrameVisitor& each) const override {
    return index->Pick(log, indices, each);
  }
  const Store* index;
};

TEST_F(InventoryTest, APackageIsNotShownIfItsDocumentsCannotBeLookedUp) {
  Put("paket/A", "document/x.pdf");
  Put("paket/C", "document/x.pdf");
  const uint64_t newest = last_;
  Refer("paket/B", "x.pdf");
  InventoryScope scope = Now();
  scope.documents = Here(last_, {newest});
  Strings shown;
  const auto show = [&shown](const PackageInfo& package) {
    shown.push_back(package.package);
    return true;
  };
  EXPECT_EQ(ForEachPackage(IndexThatFails(&store_), scope, show).code(), Code::kIo);
  EXPECT_EQ(shown, Strings{"paket/A"});  // paket/B would seem to be complete
}

TEST_F(InventoryTest, ItemsSayWhichDocumentsAreMissing) {
  Put("paket/1", "document/a.pdf");
  const uint64_t a = last_;
  Put("paket/1", "document/b.pdf");
  Put("paket/1", "document/gone.pdf");
  Delete("paket/1", "document/gone.pdf");
  for (const char* path : {"a.pdf", "b.pdf", "gone.pdf"}) {
    Refer("paket/1", path);
  }
  Refer("paket/2", "a.pdf");
  Refer("paket/2", "b.pdf");
  InventoryScope scope = Now();
  scope.documents = Here(last_, {a});
  std::vector<std::string> missing;
  const auto add = [&missing](const ItemInfo& item) {
    for (const std::string& document : item.missing) {
      missing.push_back(item.latest.package + " " + document);
    }
    return true;
  };
  ASSERT_OK(ForEachItem(store_, scope, *InspectPackage(store_, scope, "paket/1"), add));
  ASSERT_OK(ForEachItem(store_, scope, *InspectPackage(store_, scope, "paket/2"), add));
  EXPECT_EQ(missing, (Strings{"paket/1 document/a.pdf", "paket/1 document/gone.pdf",
                              "paket/2 document/a.pdf"}));
}

TEST_F(InventoryTest, DocumentsAreCountedApartAndDecideWhetherAPackageIsWhole) {
  Put("paket/1", "public.dokumen/17");
  Refer("paket/1", "a.pdf");
  Refer("paket/1", "b.pdf");
  Put("paket/1", "document/a.pdf");
  const uint64_t a = last_;
  Put("paket/1", "document/c.pdf");
  Put("paket/1", "document/gone.pdf");
  Delete("paket/1", "document/gone.pdf");
  const auto find = [&](uint64_t checked_to, std::set<uint64_t> missing) {
    InventoryScope scope = Now();
    scope.documents = Here(checked_to, std::move(missing));
    return *FindPackage(store_, scope, "paket/1");
  };
  PackageInfo package = find(last_, {});
  EXPECT_EQ(package.items, 3u);
  EXPECT_EQ(package.documents, 2u);
  EXPECT_EQ(package.missing_documents, 1u);  // b.pdf
  EXPECT_EQ(package.state, PackageState::kIncomplete);
  Put("paket/1", "document/b.pdf");
  EXPECT_EQ(find(last_, {}).state, PackageState::kComplete);
  EXPECT_EQ(find(a, {}).state, PackageState::kAtRisk);  // not looked at yet
  package = find(last_, {a});
  EXPECT_EQ(package.missing_documents, 1u);
  EXPECT_EQ(package.state, PackageState::kIncomplete);
  EXPECT_EQ(FindPackage(store_, Now(), "paket/1")->state, PackageState::kAtRisk);
}

}  // namespace
}  // namespace kembar
