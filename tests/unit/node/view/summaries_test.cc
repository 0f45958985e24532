// SPDX-License-Identifier: Apache-2.0
// summaries_test.cc — the stored summaries always give what a full pass over the log gives.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "node/view/catalog.h"
#include "node/view/follower.h"
#include "node/view/package_counts.h"
#include "node/view/tender_list.h"
#include "replicator/base/bytes.h"
#include "replicator/base/time.h"
#include "tests/fold_trial.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/engine_fixture.h"
#include "tests/unit/node/memory_summaries.h"
#include "tests/unit/node/view/random_office.h"

namespace kembar {
namespace {

std::vector<std::string> LinesOfTenders(const std::vector<TenderInfo>& tenders) {
  std::vector<std::string> lines;
  for (const TenderInfo& one : tenders) {
    std::string line = fmt::format(
        "{} '{}' '{}' '{}' state={} items={} documents={}/{}/{}/{} last={}@{} flags={}{}{}{} "
        "assignment={} codes={} former={} unassigned={} lacks={}",
        one.package, one.title, one.value, UnitsText(one), static_cast<int>(one.state), one.items,
        one.documents, one.missing_documents, one.unchecked_documents, one.arriving_documents,
        one.last_index, one.last_time_us, one.gone, one.deleted, one.regrouped,
        one.awaits_initial_sync, static_cast<int>(one.assignment), fmt::join(one.codes, ","),
        fmt::join(one.former_codes, ","), fmt::join(one.unassigned_documents, ","),
        fmt::join(one.lacks, ","));
    for (const TenderStage& stage : one.stages) {
      line += fmt::format(" {}:{}-{}", stage.name, stage.begins_us, stage.ends_us);
    }
    lines.push_back(std::move(line));
  }
  return lines;
}

class SummariesTest : public ::testing::Test {
 protected:
  SummariesTest() {
    EXPECT_OK(node_.engine->Start());
    CreateLog create{.state = fixture::MakeControl({"tebo"}, Mode::kMaxPerformance)};
    create.state.config.sync_mirrors = 0;
    EXPECT_OK(node_.Order("tebo", create).status);
    Restart();
  }
  ~SummariesTest() override { Stop(); }

  void Stop() {
    follower_.reset();
    counter_.reset();
  }
  // The counter works only when it is asked.
  void Restart() {
    Stop();
    PackageCounterOptions options{.pause_ms = 3'600'000, .wait_ms = 60'000, .burst_ms = 3'600'000};
    options.documents = [this](const std::string&) { return Here(); };
    counter_ = std::make_unique<PackageCounter>(node_.engine.get(), &summaries_, options);
    follower_ =
        std::make_unique<CommitFollower>(node_.engine.get(), std::vector<Fold*>{counter_.get()},
                                         CommitFollowerOptions{.turn_ms = 1});
    follower_->Start();
    Follow();
    counter_->Start();
    ASSERT_TRUE(fixture::WaitUntil([this] { return counter_->Uncounted().empty(); }));
  }
  void Follow() {
    last_ = node_.engine->CommitIndex("tebo");
    ASSERT_TRUE(fixture::WaitUntil([this] { return counter_->applied("tebo").index == last_; }));
  }
  void Append(const Record& record) {
    AppendRequest request;
    request.source = record.source;
    request.position = ++position_;
    request.drafts.push_back({.kind = record.kind,
                              .package = record.package,
                              .item = record.item,
                              .payload = record.payload});
    Draft& draft = request.drafts.back();
    std::tie(draft.title, draft.value, draft.unit, draft.documents) =
        std::tie(record.title, record.value, record.unit, record.documents);
    const Reply reply = node_.Append("tebo", std::move(request)).get();
    ASSERT_OK(reply.status) << record.item;
    last_ = reply.index;
  }
  void AppendRow(const std::string& package, const std::string& file = {}) {
    Record row{.source = "postgres/db", .package = package, .item = "row/s.t/1", .payload = "{}"};
    if (!file.empty()) row.documents = {file};
    Append(row);
  }
  PackageCounts Count() {
    Follow();
    return counter_->CountsNow(*node_.engine->ReadStatus({})).at("tebo");
  }

  LogReadContext ReadContext(uint64_t as_of) {
    return {.store = node_.engine->store(),
            .scope = {.log = "tebo", .as_of = as_of, .documents = Here(), .mark_lacks = true},
            .summaries = &summaries_};
  }
  DocumentsHere Here() const {
    return {.checked_to = UINT64_MAX, .damaged = damaged_ ? no_package_ : nullptr};
  }
  static bool Always() { return true; }
  std::optional<std::vector<TenderInfo>> Stored(const LogReadContext& context) {
    return *StoredTenders(context, *SettingsOfSummaries(context), Always);
  }
  // Returns whether the stored summaries could answer.
  bool ExpectSameList(const LogReadContext& context) {
    const auto stored = Stored(context);
    if (!stored) return false;
    const std::vector<TenderInfo> full =
        *ReadTenders(context, *SettingsOfSummaries(context), Always);
    EXPECT_EQ(LinesOfTenders(*stored), LinesOfTenders(full)) << "as of " << context.scope.as_of;
    return true;
  }
  void ExpectSameSearch(const std::string& key) {
    LogReadContext context = ReadContext(last_);
    const std::vector<TenderInfo> all = *ReadTenders(context, {}, Always);
    std::vector<const TenderInfo*> among;
    among.reserve(all.size());
    for (const TenderInfo& one : all) among.push_back(&one);
    const auto filtered = *TendersWithKey(context, among, key, Always);
    context.summaries = nullptr;
    EXPECT_EQ(filtered, *TendersWithKey(context, among, key, Always)) << key;
  }
  void ExpectSameCounts() {
    const PackageCounts counts = Count();
    LogReadContext context = ReadContext(counts.as_of);
    context.scope.arriving_after = *ArrivingAfter(
        *context.store, "tebo", counts.as_of, node_.engine->ReadStatus({})->at("tebo"), WallUs());
    context.scope.without_rows = *PackagesWithoutRows(*context.store, "tebo", counts.as_of);
    std::map<PackageState, uint64_t> states;
    ASSERT_OK(ForEachPackage(*context.store, context.scope, [&states](const PackageInfo& one) {
      ++states[one.state];
      return true;
    }));
    EXPECT_EQ(std::tie(counts.incomplete, counts.at_risk, counts.arriving),
              std::tie(states[PackageState::kIncomplete], states[PackageState::kAtRisk],
                       states[PackageState::kArriving]));
    EXPECT_OK(VerifySummaries(context, Always));
  }
  // Rewrites the stored table as a faulty program would, with a right checksum.
  void Falsify(const std::function<void(TenderSummary*)>& change) {
    SummaryTable table(&summaries_, "tebo");
    SummaryHeader header = **table.Header();
    header.checksum = 0;
    const auto rewrite = [&](TenderSummary one, uint64_t /*checksum*/) {
      change(&one);
      header.checksum += ChecksumOf(one);
      return table.Put(one);
    };
    ASSERT_TRUE(*table.Read([](const SummaryHeader&) { return true; }, rewrite));
    ASSERT_OK(table.Commit(header));
  }

  fixture::TestNode node_{"tebo", nullptr};
  MemorySummaries summaries_;
  std::atomic<bool> damaged_ = false;
  const std::shared_ptr<const std::set<std::string>> no_package_ =
      std::make_shared<const std::set<std::string>>();
  std::unique_ptr<PackageCounter> counter_;
  std::unique_ptr<CommitFollower> follower_;
  uint64_t position_ = 0, last_ = 0;
};

class SeededSummariesTest : public SummariesTest, public ::testing::WithParamInterface<uint32_t> {
 protected:
  static constexpr uint32_t kSeeds = 4;

  // This seed's share of the samples, which together have each kind of record (any_record_test.cc).
  static std::vector<Record> Samples() {
    const std::filesystem::directory_iterator seeds(KEMBAR_SOURCE_DIR
                                                    "/tests/fuzz/seeds/folds_fuzz");
    std::vector<Record> records;
    uint32_t nth = 0;
    for (const std::filesystem::path& file : std::set<std::filesystem::path>(begin(seeds), {})) {
      if (nth++ % kSeeds != GetParam() % kSeeds) continue;
      std::ifstream in(file);
      const auto some = FoldTrial::RecordsOf(std::string(std::istreambuf_iterator<char>(in), {}));
      records.insert(records.end(), some.begin(), some.end());
    }
    return records;
  }
};

TEST_P(SeededSummariesTest, EqualAFullPassAfterEveryRecord) {
  RandomOffice office(GetParam());
  Append({.source = "postgres/db",
          .package = kNoPackage,
          .item = "mapping/postgres/db",
          .payload =
              "[[document_column]]\n# Kembar finds the codes of tenders in public.kode:kode\n"});
  Count();
  const std::vector<Record> samples = Samples();
  size_t steps = 0, answered = 0;
  for (size_t sample = 0; (sample < samples.size() || steps < 150) && !HasFailure();) {
    const bool of_sample = sample < samples.size() && steps > 60 && office.Below(3) == 0;
    for (const Record& record : of_sample ? std::vector{samples[sample++]} : office.Next()) {
      SCOPED_TRACE(record.package + " " + record.item);
      Append(record);
      ++steps;
      LogReadContext context = ReadContext(last_);
      context.scope.arriving_after = last_ - office.Below(last_);
      if (ExpectSameList(context)) ++answered;
      ExpectSameSearch("100" + std::to_string(office.Below(3)));
      if (office.Below(4) != 0) ExpectSameCounts();
      ExpectSameList(ReadContext(last_ - office.Below(std::min<uint64_t>(last_, 6))));
      if (office.Below(25) == 0) Restart();
    }
  }
  EXPECT_GT(answered, steps * 3 / 4);
}

TEST_P(SeededSummariesTest, PatchedOnesEqualAFullPass) {
  RandomOffice office(GetParam());
  Append({.source = "postgres/db",
          .package = kNoPackage,
          .item = "mapping/postgres/db",
          .payload = "# Kembar finds the codes of tenders in public.kode:kode\n"});
  for (int count = 0; count < 150 && !HasFailure(); ++count) {
    SCOPED_TRACE(count);
    const bool restarts = office.Below(20) == 0;
    if (restarts) Stop();
    for (uint32_t left = 1 + office.Below(4); left > 0; --left) {
      for (const Record& record : office.NextOfDailyWork()) Append(record);
    }
    if (restarts) Restart();
    ExpectSameCounts();
    EXPECT_TRUE(ExpectSameList(ReadContext(last_)));
  }
}
INSTANTIATE_TEST_SUITE_P(Seeds, SeededSummariesTest, ::testing::Range(0U, 4U));

TEST_F(SummariesTest, ARestartGoesOnFromTheTableAndFollowsWhatWasWrittenMeanwhile) {
  AppendRow("paket/1");
  AppendRow("paket/2");
  Count();
  Stop();
  Falsify([](TenderSummary* one) { one->items = 7; });  // a full pass would not find this
  AppendRow("paket/2", "document/a");
  Restart();
  EXPECT_EQ(Count().rows, 7U + 1U);
  EXPECT_EQ(Count().incomplete, 1U);
}

TEST_F(SummariesTest, APlainRowIsAppliedWithoutReadingItsPackage) {
  AppendRow("paket/1");
  Count();
  Stop();
  Falsify([](TenderSummary* one) {
    one->items = 7;  // a reading would correct this
    one->row_keys = {HashOfRowKey("1")};
  });
  Restart();
  AppendRow("paket/1");
  EXPECT_EQ(Count().rows, 7U);
  Append({.source = "postgres/db", .package = "paket/1", .item = "row/s.t/2", .payload = "{}"});
  EXPECT_EQ(Count().rows, 8U);
  EXPECT_EQ(VerifySummaries(ReadContext(0), Always).code(), Code::kCorrupt);
  AppendRow("paket/1");
  EXPECT_EQ(Count().rows, 2U);
}

TEST_F(SummariesTest, ASummaryThatWasDamagedInTheTableIsNotPatched) {
  AppendRow("paket/1");
  for (const std::string key : {"ppaket/1", "rpaket/1"}) {
    Count();
    ASSERT_OK(summaries_.PutSummaries("tebo", {{key, summaries_.Of("tebo").at(key) + "x"}}));
    AppendRow("paket/1");
    ExpectSameCounts();
    EXPECT_TRUE(ExpectSameList(ReadContext(last_))) << key;
  }
}

TEST_F(SummariesTest, VerifyFindsAWrongSummaryAndTheCounterRebuildsIt) {
  AppendRow("paket/1", "document/a");
  Count();
  Falsify([](TenderSummary* one) { one->flawed.clear(); });
  const Status verified = VerifySummaries(ReadContext(0), Always);
  EXPECT_EQ(verified.code(), Code::kCorrupt);
  EXPECT_THAT(verified.message(), testing::HasSubstr("paket/1"));
  EXPECT_FALSE(Stored(ReadContext(last_)));
  AppendRow("paket/2");
  EXPECT_EQ(Count().incomplete, 1U);
  EXPECT_TRUE(ExpectSameList(ReadContext(last_)));
}

TEST_F(SummariesTest, ACountThatOverlapsVerifyDoesNotBringTheWrongSummaryBack) {
  AppendRow("paket/1", "document/a");
  Count();
  Stop();
  Falsify([](TenderSummary* one) { one->flawed.clear(); });
  SummaryTable of_count(&summaries_, "tebo");
  const SummaryHeader seen_by_count = **of_count.Header();
  EXPECT_EQ(VerifySummaries(ReadContext(0), Always).code(), Code::kCorrupt);
  ASSERT_OK(of_count.Commit(seen_by_count));
  EXPECT_FALSE(Stored(ReadContext(last_)));
  Restart();
  EXPECT_EQ(Count().incomplete, 1U);
  EXPECT_TRUE(ExpectSameList(ReadContext(last_)));
}

// A rebuild of the table "tebo" that ends just before its header is read for the next time.
class RebuiltSummaries final : public SummaryStore {
 public:
  explicit RebuiltSummaries(MemorySummaries* store) : store_(store), table_(store->Of("tebo")) {}

  Result<std::optional<std::string>> GetSummary(const std::string& log,
                                                const std::string& key) const override {
    if (key == "h") RETURN_IF_ERROR(store_->PutSummaries(log, {table_.begin(), table_.end()}));
    return store_->GetSummary(log, key);
  }
  Status VisitSummaries(const std::string& log, const std::string& from,
                        const EntryVisitor& each) const override {
    return store_->VisitSummaries(log, from, each);
  }
  Status PutSummaries(const std::string& log, const Entries& entries) override {
    return store_->PutSummaries(log, entries);
  }
  Status DropSummaries(const std::string& log) override { return store_->DropSummaries(log); }
  Status SyncSummaries() override { return {}; }

 private:
  MemorySummaries* const store_;
  const MemorySummaries::Table table_;
};

TEST_F(SummariesTest, ARebuildDuringVerifyIsNotReportedAsCorruption) {
  AppendRow("paket/1");
  Count();
  Stop();
  RebuiltSummaries rebuilt(&summaries_);
  LogReadContext context = ReadContext(0);
  context.summaries = &rebuilt;
  bool begun = false;
  EXPECT_OK(
      VerifySummaries(context, [&] { return begun = summaries_.DropSummaries("tebo").ok(); }));
  EXPECT_TRUE(begun);
}

TEST_F(SummariesTest, VerifyFindsWrongRowKeys) {
  AppendRow("paket/1");
  Count();
  Stop();
  Falsify([](TenderSummary* one) { one->row_keys = {1}; });
  EXPECT_EQ(VerifySummaries(ReadContext(0), Always).code(), Code::kCorrupt);
}

TEST_F(SummariesTest, ADamagedTableIsNeverUsed) {
  AppendRow("paket/1", "document/a");
  AppendRow("paket/2");
  Count();
  Stop();
  const MemorySummaries::Table sound = summaries_.Of("tebo");
  for (const std::string key : {"h", "ppaket/1"}) {
    for (size_t at = 0; at <= sound.at(key).size(); ++at) {
      MemorySummaries::Table damaged = sound;
      if (at < sound.at(key).size()) damaged[key][at] ^= 1;
      if (at == sound.at(key).size()) damaged.erase(key);
      ASSERT_OK(summaries_.DropSummaries("tebo"));
      ASSERT_OK(summaries_.PutSummaries("tebo", {damaged.begin(), damaged.end()}));
      EXPECT_FALSE(Stored(ReadContext(last_))) << key << " " << at;
    }
  }
  ASSERT_OK(summaries_.PutSummaries("tebo", {{"h", sound.at("h")}}));  // paket/1 is still lost
  Restart();
  EXPECT_EQ(Count().incomplete, 1U);
  EXPECT_TRUE(ExpectSameList(ReadContext(last_)));
}

TEST_F(SummariesTest, TheTableOfAnotherHistoryIsNeverUsedAndLeavesNothingBehind) {
  AppendRow("paket/1");
  Count();
  Stop();
  Falsify([](TenderSummary* one) { one->package = "paket/truncated"; });
  SummaryTable table(&summaries_, "tebo");
  SummaryHeader header = **table.Header();
  header.applied.root.front() ^= 1;
  ASSERT_OK(table.Commit(header));
  EXPECT_FALSE(Stored(ReadContext(last_)));
  Restart();
  EXPECT_THAT(
      summaries_.Of("tebo"),
      testing::ElementsAre(testing::Key("h"), testing::Key("ppaket/1"), testing::Key("rpaket/1")));
}

TEST_F(SummariesTest, ThoseMadeFromADamagedLogAreNotUsedAfterItsRepair) {
  AppendRow("paket/1");
  Count();
  Stop();
  Falsify([](TenderSummary* one) { one->items = 0; });
  SummaryTable table(&summaries_, "tebo");
  SummaryHeader header = **table.Header();
  header.damaged = true;
  ASSERT_OK(table.Commit(header));
  EXPECT_FALSE(Stored(ReadContext(last_)));
  Restart();
  EXPECT_EQ(Count().rows, 1U);
}

TEST_F(SummariesTest, TheTableIsUsableAfterAMappingThatChangesNoPackage) {
  AppendRow("paket/1");
  Count();
  Append({.source = "postgres/db",
          .package = kNoPackage,
          .item = "mapping/postgres/db",
          .payload = "#"});
  Count();
  EXPECT_TRUE(ExpectSameList(ReadContext(last_)));
}

TEST_F(SummariesTest, AScheduleIsReadInTheZoneOfTheOfficeAtEverySite) {
  Append({.source = "postgres/db",
          .package = "paket/1",
          .item = "row/public.jadwal/1",
          .payload = R"({"dtj_tglawal":"2026-01-01","dtj_tglakhir":"2026-02-10 15:00:00"})"});
  const auto record_zone = [this](const std::string& zone, const std::string& machine = "") {
    Append({.source = "postgres/db",
            .package = kNoPackage,
            .item = "office/postgres/db",
            .payload = R"({"settings":{"timezone":)" + zone + "}" +
                       (machine.empty() ? "" : R"(,"zone":)" + machine) + "}"});
  };
  const auto expect_deadline = [this](const std::string& time) {
    AppendRow("paket/2");  // this counter waits for a change of a package
    Count();
    const auto stored = Stored(ReadContext(last_));
    ASSERT_TRUE(stored) << time;
    EXPECT_EQ(JsonTime(stored.value().at(0).stages.at(0).ends_us), JsonTime(*ParseTime(time)));
  };
  const std::string in_own_zone = "2026-02-10 15:00";
  expect_deadline(in_own_zone);
  record_zone(R"("Asia/Makassar")");
  expect_deadline("2026-02-10T07:00:00Z");
  for (const char* unknown : {R"("Etc/UTC")", "7", "not JSON"}) {
    record_zone(unknown);
    expect_deadline(in_own_zone);
  }
  record_zone(R"("Asia/Jayapura")");
  expect_deadline("2026-02-10T06:00:00Z");
  const uint64_t older_agent = last_;
  for (const char* machine : {R"("UTC")", "7"}) {
    record_zone(R"("Asia/Jayapura")", machine);
    expect_deadline("2026-02-10T06:00:00Z");
  }
  record_zone(R"("Asia/Jakarta")", R"("WITA")");
  expect_deadline("2026-02-10T07:00:00Z");
  EXPECT_EQ(ReadPageSettings(ReadContext(last_), older_agent)->zone, "WIT");
  EXPECT_EQ(ReadPageSettings(ReadContext(last_), 1)->zone, "WITA") << "none was known then";
  const uint64_t office = last_;
  Append({.source = "kembarctl/operator",
          .package = kNoPackage,
          .item = kPageSettingsItem,
          .payload = EncodePageSettings({.zone = "WIB"})});
  expect_deadline("2026-02-10T08:00:00Z");
  EXPECT_EQ(ReadPageSettings(ReadContext(last_), older_agent)->zone, "WIB");

  ASSERT_TRUE(node_.store.CorruptFrame("tebo", office));
  EXPECT_OK(ReadPageSettings(ReadContext(office)).status()) << "the pages still come up";
}

TEST_F(SummariesTest, DamageOutsideOfAPackageIsNotHiddenByItsSummary) {
  AppendRow("paket/1");
  Append({.source = "postgres/db",
          .package = kNoPackage,
          .item = AttachmentItem({HolderOfPackage("paket/1"), 2}),
          .payload = EncodeAttachment({"row/s.t/1", "paket/1"})});
  const uint64_t attachment = last_;
  AppendRow("paket/2");
  EXPECT_EQ(Count().incomplete, 0U);
  ASSERT_TRUE(node_.store.CorruptFrame("tebo", attachment));
  damaged_ = true;
  EXPECT_FALSE(Stored(ReadContext(last_)));
  EXPECT_EQ(Count().incomplete, 1U);
  EXPECT_TRUE(ExpectSameList(ReadContext(last_)));
}

TEST_F(SummariesTest, APageWaitsForThoseOfALargeLogAndNeverGetsAnOldList) {
  const PackageCatalog catalog("tebo", node_.engine.get(), nullptr, false, &summaries_);
  const auto append_rows = [this](const std::string& prefix, int rows) {
    AppendRequest request;
    request.source = "postgres/db";
    request.position = ++position_;
    for (int row = 0; row < rows; ++row) {
      request.drafts.push_back(
          {.package = prefix == kNoPackage ? prefix : prefix + std::to_string(row),
           .item = "row/s.t/1",
           .payload = "{}"});
    }
    const Reply reply = node_.Append("tebo", std::move(request)).get();
    ASSERT_OK(reply.status);
    last_ = reply.index;
  };
  const auto list = [&] { return catalog.Current(ReadContext(last_), {}, 59'000); };
  Stop();
  append_rows("paket/", 100);
  EXPECT_EQ((*list())->size(), 100U);  // a small log needs no summaries
  for (int batch = 0; batch < 20; ++batch) append_rows(kNoPackage, 1'000);
  EXPECT_EQ(list().status().code(), Code::kTimeout);
  Restart();
  Stop();
  AppendRow("paket/new");
  EXPECT_EQ((*list())->size(), 101U);
  append_rows("paket/", 100);
  EXPECT_EQ(list().status().code(), Code::kTimeout);
}

// Acknowledgements in the log name these marks.
TEST_F(SummariesTest, TheMarksOfMissingFilesKeepTheirReleasedValues) {
  const auto attach = [this](NameId holder, const Attachment& attachment) {
    Append({.source = "postgres/db",
            .package = kNoPackage,
            .item = AttachmentItem({holder, 2}),
            .payload = EncodeAttachment(attachment)});
  };
  const auto marks = [this] { return ReadTender(ReadContext(last_), "paket/1")->lacks; };
  AppendRow("paket/1", "document/a");
  attach(HolderOfPackage("paket/1"), {"row/s.t/1", "paket/1", {{"s.blob", "7"}}});
  EXPECT_EQ(marks(), (std::vector{IdOfName("document/a@0"), IdOfName("s.blob/7")}));
  attach(HolderOfNumber("s.blob", "7"), {"row/s.blob/7", kNoPackage, {}, "document/b"});
  EXPECT_EQ(marks().back(), IdOfName("document/b@0"));
  Append({.kind = RecordKind::kDelete,
          .source = "documents/d",
          .package = kNoPackage,
          .item = "document/b"});
  EXPECT_EQ(marks().back(), IdOfName("document/b@" + std::to_string(last_)));
}

// Summaries format 1. Other bytes need another number.
TEST(SummaryTable, WritesItsFormat) {
  TenderSummary summary{{{2, 300, 4, false, false, false, true, true}, "p", "Jalan", "15", {"PU"}}};
  summary.sound = {5};
  summary.flawed = {{Flaw::kNoFile, 0, 6, 7, 8}};
  summary.attachments_to = 9;
  summary.unassigned_documents = {"d"};
  summary.names = {10};
  summary.codes = {"c"};
  summary.former_codes = {"f"};
  summary.stages = {{"s", 11, 12}};
  summary.row_keys = {HashOfRowKey("row/s.t/a")};
  MemorySummaries store;
  SummaryTable table(&store, "tebo");
  ASSERT_OK(table.Put(summary));
  ASSERT_OK(table.Commit({{300, {}}, 13, 1, ChecksumOf(summary), false, {14, 15, 16, 17, true}}));
  std::string text;
  for (const auto& [key, value] : store.Of("tebo")) text += key + " " + ToHex(value) + "\n";
  std::ifstream frozen(KEMBAR_SOURCE_DIR "/tests/formats/bytes/summaries-1.txt");
  EXPECT_EQ(text, std::string(std::istreambuf_iterator<char>(frozen), {}));
}

}  // namespace
}  // namespace kembar
