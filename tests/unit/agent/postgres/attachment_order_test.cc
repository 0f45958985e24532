// SPDX-License-Identifier: Apache-2.0
// attachment_order_test.cc — from the server's changes to the states of packages: the order in
// which rows and files arrive does not matter. The real capturer writes into a log in memory.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <random>
#include <set>

#include "replicator/content/file_finder.h"
#include "replicator/content/inventory.h"
#include "replicator/log/items.h"
#include "tests/unit/agent/postgres/pg_bytes.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/memory_log.h"
#include "tools/agent/postgres/rows/capturer.h"

namespace kembar::agent {
namespace {

constexpr char kChainMapping[] = R"(
[[package]]
table = "s.paket"
prefix = "paket/"
[[member]]
table = "s.lelang"
column = "pkt"
parent = "s.paket"
[[member]]
table = "s.peserta"
column = "lls"
parent = "s.lelang"
[[member]]
table = "s.dok"
column = "psr"
parent = "s.peserta"
[[files]]
table = "s.content"
number = "no"
path = "path"
size = "size"
hash = "hash"
algorithm = "sha256"
[[linked]]
table = "s.amplop"
number = "id"
[[attachment]]
table = "s.dok"
column = "no"
[[attachment]]
table = "s.dok"
column = "amplop"
to = "s.amplop"
[[attachment]]
table = "s.amplop"
column = "no"
)";

// A log that the capturer and the test write into.
class ChainWorld final : public CaptureHost, MemoryLog {
 public:
  enum Table : uint32_t { kPaket = 1, kLelang, kPeserta, kDok, kAmplop, kContent };
  using Cells = std::vector<pgbytes::Cell>;

  ChainWorld() {
    Describe(kPaket, "paket", {"id"});
    Describe(kLelang, "lelang", {"id", "pkt"});
    Describe(kPeserta, "peserta", {"id", "lls"});
    Describe(kDok, "dok", {"id", "psr", "no", "amplop"});
    Describe(kAmplop, "amplop", {"id", "no"});
    Describe(kContent, "content", {"id", "no", "path", "size", "hash"});
    Put("mapping/postgres/db", config_.mapping.stored());
  }

  void Commit(const std::string& change) {
    lsn_ += 100;
    Feed(pgbytes::Begin(lsn_, static_cast<uint32_t>(lsn_)));
    Feed(change);
    Feed(pgbytes::Commit(lsn_, lsn_ + 8));
  }
  void Upload(const std::string& path, const std::string& content) {
    const Digest digest = Sha256({content});
    Put(DocumentItem(path),
        EncodeDocument(
            {.path = path, .size = content.size(), .sha256 = digest, .chunks = {digest}}));
  }

  // The flaws of each package, with the number or the file that each is about.
  using Flaws = std::map<std::string, std::set<std::pair<Flaw, std::string>>>;
  Flaws FlawsNow() const {
    const auto whole = std::make_shared<const Holding>(Holding{UINT64_MAX, 1, {}});
    const InventoryScope scope{.log = kLog,
                               .as_of = last_,
                               .others = {.sites = {{UINT64_MAX, whole}}},
                               .documents = {.checked_to = last_}};
    Flaws flaws;
    const auto each = [&](const PackageInfo& package) {
      auto& found = flaws[package.package];
      const auto documents = DocumentsOfPackage(store_, scope, package.package);
      for (const NeededDocument& one : *documents) {
        if (IsLack(one.flaw)) found.emplace(one.flaw, one.item.empty() ? one.number : one.item);
      }
      EXPECT_EQ(package.state, found.empty() ? PackageState::kComplete : PackageState::kIncomplete);
      EXPECT_EQ(package.missing_documents, found.size());
      EXPECT_EQ(EndsOf(package.package, 0), EndsOf(package.package, FileFinder::kLookUpsMax));
      EXPECT_EQ(EndsOf(package.package, 3), EndsOf(package.package, FileFinder::kLookUpsMax));
      return true;
    };
    EXPECT_OK(ForEachPackage(store_, scope, each));
    return flaws;
  }

  Status Emit(Batch batch) override {
    for (const v1::Draft& draft : batch.drafts) {
      AppendRecord({.kind = static_cast<RecordKind>(draft.kind()),
                    .package = draft.package(),
                    .item = draft.item(),
                    .payload = draft.payload()});
    }
    return {};
  }
  Result<std::optional<std::string>> CurrentPayload(const std::string& package,
                                                    const std::string& item) override {
    const Result<ItemVersion> found = FindItem(store_, kLog, last_, package, item);
    if (!found.ok() || found->kind == RecordKind::kDelete) return std::optional<std::string>();
    return std::optional(ReadRecord(store_, kLog, found->index)->payload);
  }
  Status List(history::ListQuery query, const history::LogReader::EachVersion& each) override {
    const ItemQuery items{.package = query.package, .item_prefix = query.item_prefix};
    return ForEachRecord(store_, kLog, items, [&each](const Record& row) {
      return row.kind == RecordKind::kDelete ||
             each({.package = row.package, .item = row.item, .payload = row.payload}).ok();
    });
  }
  Result<std::optional<TableShape>> VisibleShape(uint32_t) override {
    return std::optional<TableShape>();
  }

 private:
  // What a finder answers that reads everything after so many look-ups.
  std::multiset<std::pair<Flaw, uint64_t>> EndsOf(const std::string& package, size_t after) const {
    const Result<FilesOfPackage> files = FileFinder(store_, kLog, last_, after).Follow(package);
    std::multiset<std::pair<Flaw, uint64_t>> ends;
    for (const FileEnd& end : files->ends) ends.emplace(end.flaw, end.index);
    return ends;
  }
  void Put(const std::string& item, const std::string& payload) {
    AppendRecord({.item = item, .payload = payload});
  }
  void Feed(const std::string& bytes) {
    const Status status = capturer_.Handle(*postgres::DecodePgMessage(bytes));
    ASSERT_OK(status);
  }
  void Describe(Table id, const std::string& name, const std::vector<std::string>& columns) {
    TableShape shape{.name = {"s", name}, .root = {"s", name}};
    std::vector<pgbytes::Column> sent;
    for (const std::string& column : columns) {
      shape.columns.push_back({column, "text", false});
      sent.push_back({column, column == "id"});
    }
    shape.key = {"id"};
    shape.storage = "1/1/";
    state_.tables[shape.name] = shape;
    Feed(pgbytes::Relation(id, "s", name, sent));
  }

  const common::PostgresConfig config_{.name = "db",
                                       .mapping = *mapping::Mapping::Parse(kChainMapping, "m")};
  CapturedState state_{&config_.mapping};
  CaptureCounts counts_;
  BatchWriter batches_{config_, this};
  Capturer capturer_{config_, &state_, &batches_, this, &counts_};
  uint64_t lsn_ = 0;
};

// An office of a few packages, and what must be said about them in the end.
class ChainOffice {
 public:
  using Event = std::function<void(ChainWorld*)>;
  // The events of one row or file keep their order.
  std::vector<std::vector<Event>> stories;
  ChainWorld::Flaws flaws;

  explicit ChainOffice(std::mt19937* random) : random_(*random) {
    for (size_t number = 0; number < kNumbers; ++number) AddNumber(std::to_string(number));
    for (size_t package = 0; package < kPackages; ++package) AddPackage(std::to_string(package));
  }

 private:
  static constexpr size_t kNumbers = 10, kPackages = 5;

  size_t Below(size_t end) { return random_() % end; }
  static Event Change(const std::string& bytes) {
    return [bytes](ChainWorld* world) { world->Commit(bytes); };
  }
  // Some rows first point somewhere else. `link` is the column that does.
  void AddRow(ChainWorld::Table table, const ChainWorld::Cells& row, size_t link) {
    ChainWorld::Cells first = row;
    if (link == 0 || Below(3) > 0) return stories.push_back({Change(pgbytes::Insert(table, row))});
    first[link] = std::to_string(Below(kNumbers));
    stories.push_back(
        {Change(pgbytes::Insert(table, first)), Change(pgbytes::Update(table, 0, {}, row))});
  }

  void AddNumber(const std::string& number) {
    auto& lacks = of_number_[number];
    const size_t files = Below(8) == 0 ? 0 : 1 + Below(2);
    for (size_t i = 0; i < std::max<size_t>(files, 1); ++i) {
      const std::string path = number + "-" + std::to_string(i), sent = "bid " + path;
      const ChainWorld::Cells row = {path, number, path, std::to_string(sent.size()),
                                     ToHex(Sha256({sent}))};
      if (files == 0) {
        lacks.emplace(Flaw::kNoRow, number);
        stories.push_back({Change(pgbytes::Insert(ChainWorld::kContent, row)),
                           Change(pgbytes::Delete(ChainWorld::kContent, 'K', row))});
        continue;
      }
      AddRow(ChainWorld::kContent, row, 1);
      const size_t fate = Below(12);
      constexpr Flaw kFates[] = {Flaw::kNoFile, Flaw::kSizeDiffers, Flaw::kHashDiffers};
      if (fate < std::size(kFates)) lacks.emplace(kFates[fate], DocumentItem(path));
      if (fate == 0) continue;
      const std::string stored = fate == 1 ? "b" : fate == 2 ? "BID " + path : sent;
      stories.push_back({[path](ChainWorld* world) { world->Upload(path, "half"); },
                         [path, stored](ChainWorld* world) { world->Upload(path, stored); }});
    }
  }

  void AddPackage(const std::string& id) {
    AddRow(ChainWorld::kPaket, {id}, 0);
    AddRow(ChainWorld::kLelang, {id, id}, 1);
    AddRow(ChainWorld::kPeserta, {id, id}, 1);
    const std::string direct = std::to_string(Below(kNumbers));
    const std::string wrapped = std::to_string(Below(kNumbers));
    AddRow(ChainWorld::kDok, {id, id, direct, id}, 1 + Below(3));
    AddRow(ChainWorld::kAmplop, {id, wrapped}, 1);
    for (const std::string& number : {direct, wrapped}) {
      flaws["paket/" + id].insert(of_number_[number].begin(), of_number_[number].end());
    }
  }

  std::mt19937& random_;
  ChainWorld::Flaws of_number_;
};

TEST(AttachmentOrder, DoesNotMatter) {
  std::set<Flaw> seen;
  size_t whole = 0;
  for (uint32_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937 random(seed);
    const ChainOffice office(&random);
    std::vector<size_t> turns, steps_done(office.stories.size());
    for (size_t i = 0; i < steps_done.size(); ++i)
      turns.insert(turns.end(), office.stories[i].size(), i);
    std::ranges::shuffle(turns, random);
    ChainWorld world;
    for (const size_t story : turns) office.stories[story][steps_done[story]++](&world);
    ASSERT_EQ(world.FlawsNow(), office.flaws);
    for (const auto& [package, flaws] : office.flaws) {
      if (flaws.empty()) ++whole;
      for (const auto& [flaw, what] : flaws) seen.insert(flaw);
    }
  }
  EXPECT_EQ(seen.size(), 4U);
  EXPECT_GT(whole, 20U);
}

}  // namespace
}  // namespace kembar::agent
