// SPDX-License-Identifier: Apache-2.0
// What the detector of a directory expects after a takeover has gone back, and what it does not.
#include "tools/common/incidents/takeover_rewind.h"

#include <gtest/gtest.h>

#include <memory>

#include "replicator/health/evidence/reports.h"
#include "replicator/health/recovery/takeovers.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "replicator/schema/takeover_note.h"
#include "replicator/schema/writer.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/common/history/fake_log.h"
#include "tools/common/incidents/incident_detector.h"
#include "tools/common/mapping/office.h"

namespace kembar::incidents {
namespace {

// A bid names the file "same1", and a row outside the packages names "later1".
class LogWithLicence : public history::FakeLog {
 public:
  Result<client::Needs> NeedsOf(const v1::AsOf&,
                                const std::vector<std::string>& packages) override {
    client::Needs named = needs;
    named.documents["document/same1"] = {"paket/1", {StatedFile()}};
    if (packages == client::AllRows()) named.documents["document/later1"] = {"-", {StatedFile()}};
    return named;
  }
};

// After the good record, five files are overwritten, five are deleted, and five are added.
class GoingBackTest : public testing::Test {
 protected:
  GoingBackTest() {
    log_.source = source_;
    for (const char* name : {"same", "changed", "deleted"}) Files(name, "good");
    Files("excluded", "good");
    good_ = log_.Put(
        "-", mapping::OfficeItem(source_),
        mapping::EncodeOffice(mapping::DocumentsOffice{.keys = {{"exclude", R"(["excluded*"])"}}}));
    for (const char* name : {"changed", "later"}) Files(name, "bad");
    for (const char* name : {"deleted", "excluded"}) Files(name, "");
    const TakeoverRecord record{.stopped_at = log_.last(), .site = "jambi", .as_of = good_};
    log_.source = "kembarctl/siti@jambi";
    log_.Put("-", record.Item(), record.Encode());
    order_ = log_.Put("-", move_, WithTakeoverNote(EncodeWriterOrder({}), {"jambi"}));
    log_.source = source_;
  }
  // An empty `content` deletes them.
  void Files(const std::string& name, const std::string& content) {
    for (const char digit : std::string("12345")) {
      Document file{.path = name + digit, .size = 1};
      file.sha256 = Sha256({file.path, content});
      file.chunks = {file.sha256};
      const std::string item = DocumentItem(file.path);
      content.empty() ? log_.Delete("-", item) : log_.Put("-", item, EncodeDocument(file));
    }
  }
  void Report() { log_.Put("-", kProgressPrefix + source_, EncodeCaptureReport({.until_us = 1})); }
  void Compare(const std::string& of_changed, const std::string& of_deleted) {
    Files("changed", of_changed);
    if (!of_deleted.empty()) Files("deleted", of_deleted);
    Files("later", "");
    Report();
  }
  std::set<std::string> LeftOut() { return *ReadLeftOut(&log_, source_, log_.last()); }
  static LogPoint PointOf(uint64_t index) {
    return {index, static_cast<int64_t>(index) * 1'000'000};
  }

  // A detector that begins at the record `from`, and has read the whole log.
  std::unique_ptr<IncidentDetector> Read(uint64_t from = 1) {
    IncidentRules rules;
    rules.min = 5;
    auto judge = std::make_unique<IncidentDetector>(
        source_, rules, IncidentDetector::Start{.point = PointOf(from), .quiet_until = order_});
    const auto know = [&judge](const history::Version& one) {
      judge->Know(one);
      return Status();
    };
    EXPECT_OK(log_.List({"", kDocumentPrefix, history::AtIndex(from), 1, true}, know));
    const TakeoverRewindReader reader{&log_, source_, PointOf, [this] { return erased_; }};
    judge->Expect(*reader.Read(from, log_.last()));
    std::map<uint64_t, v1::Record> records;
    const auto keep = [&records](const history::Version& one) {
      v1::Record& record = records[one.index];
      record.set_index(one.index);
      record.set_time_us(one.time_us);
      record.set_kind(one.deleted ? v1::RECORD_KIND_DELETE : v1::RECORD_KIND_PUT);
      record.set_source(one.item.starts_with(kProgressPrefix) ? "agent/spse" : one.source);
      record.set_package(one.package);
      record.set_item(one.item);
      record.set_payload(one.payload);
      record.set_batch_end(true);
      return Status();
    };
    EXPECT_OK(log_.List({"", "", {}, history::kAllVersions, true, false, true}, keep));
    for (auto at = records.upper_bound(from); at != records.end(); ++at) judge->Take(at->second);
    judge->Conclude();
    return judge;
  }
  static void ExpectLoss(const IncidentDetector& judge, uint64_t lost, uint64_t last_good) {
    ASSERT_EQ(judge.findings().size(), 1U);
    EXPECT_EQ(judge.findings()[0].loss.lost, lost);
    EXPECT_EQ(judge.findings()[0].incident.last_good_index, last_good);
  }

  const std::string source_ = "documents/a";
  const std::string move_ = WriterItemName(source_, WriterItem::kMove);
  LogWithLicence log_;
  ErasedPuts erased_;
  uint64_t good_ = 0, order_ = 0;
};

TEST_F(GoingBackTest, ALicenceIsExpectedOnlyIfTheTakeoverHasAskedAllRows) {
  for (const bool all_rows : {false, true}) {
    const TakeoverRecord record{.stopped_at = log_.last(),
                                .site = "jambi",
                                .as_of = log_.last(),
                                .good_files = good_,
                                .all_rows = all_rows};
    log_.source = "kembarctl/siti@jambi";
    log_.Put("-", record.Item(), record.Encode());
    order_ = log_.Put("-", move_, WithTakeoverNote(EncodeWriterOrder({}), {"jambi"}));
    EXPECT_EQ(LeftOut().size(), all_rows ? 4U : 5U);
  }
}

TEST_F(GoingBackTest, TheFirstComparisonIsNoLossWhereverAJudgeBegins) {
  EXPECT_EQ(LeftOut().size(), 5U);
  Compare("good", "good");
  for (uint64_t from = 1; from <= log_.last(); ++from) {
    EXPECT_TRUE(Read(from)->findings().empty()) << from;
    EXPECT_FALSE(Read(from)->is_rewinding()) << from;
  }
}

TEST_F(GoingBackTest, AnotherContentIsALossSinceTheRestoredRecord) {
  Compare("worse", "worse");
  ExpectLoss(*Read(), 10, good_);
}

TEST_F(GoingBackTest, TheDeletionsThatAreExpectedExcuseNoOthers) {
  Files("same", "");
  Compare("good", "good");
  ExpectLoss(*Read(), 5, good_);
}

TEST_F(GoingBackTest, ARestoredFileThatNeverComesIsLostUnlessItWasReleased) {
  Compare("good", "");
  ExpectLoss(*Read(), 5, good_);
  for (uint64_t put = 11; put <= 15; ++put) erased_[put] = "order";
  EXPECT_TRUE(Read()->findings().empty());
}

TEST_F(GoingBackTest, ALaterFileThatARowNeedsIsNotLeftOut) {
  for (const std::string& item : LeftOut()) log_.needs.documents[item] = {"paket/1"};
  EXPECT_TRUE(LeftOut().empty());
  Compare("good", "good");
  ExpectLoss(*Read(), 5, order_ + 10);
}

TEST_F(GoingBackTest, AFileThatTheFirstComparisonHasFoundCountsAgain) {
  for (const char* name : {"changed", "deleted"}) Files(name, "good");
  Report();
  const uint64_t compared = log_.last();
  Files("later", "");
  for (const uint64_t from : {good_, compared}) ExpectLoss(*Read(from), 5, compared);
}

TEST_F(GoingBackTest, NothingIsExpectedOfATakeoverThatWasGivenUp) {
  log_.Delete("-", move_);
  EXPECT_FALSE(Read()->is_rewinding());
  log_.Put("-", move_, WithTakeoverNote(EncodeWriterOrder({}), {}));
  EXPECT_FALSE(Read()->is_rewinding());
}

}  // namespace
}  // namespace kembar::incidents
