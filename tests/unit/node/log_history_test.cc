// SPDX-License-Identifier: Apache-2.0
// The conformance suite of LogHistory. Each case reads one node's log from its store, and through
// its services.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>

#include "node/rpc/services.h"
#include "replicator/content/local_log_history.h"
#include "replicator/plan/folder_files.h"
#include "replicator/schema/document.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/engine_fixture.h"
#include "tools/common/client/losses.h"
#include "tools/common/client/needs.h"
#include "tools/common/history/log_reader.h"

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

enum class HistorySide : uint8_t { kLocal, kRemote };

class LogHistoryTest : public ::testing::TestWithParam<HistorySide> {
 protected:
  using Lines = std::vector<std::string>;

  void SetUp() override {
    CreateLog create{.state = fixture::MakeControl({"tebo"}, Mode::kMaxPerformance)};
    create.state.config.sync_mirrors = 0;
    ASSERT_OK(node_.Order("tebo", create).status);
    for (const auto& service : services_) server_.builder()->RegisterService(service.get());
    int port = 0;
    Listen("127.0.0.1:0", server_.builder(), &port);
    ASSERT_OK(server_.Start());
    stubs_ = channels_.Get("127.0.0.1:" + std::to_string(port));
    Append({.package = "p/1", .item = "a", .payload = "a1"});  // record 2
    Append({.package = "p/1", .item = "b", .payload = "b1"});
    Append({.package = "p/1", .item = "a", .payload = "a2"});
    Append({.package = "p/2", .item = "c", .payload = "c1", .documents = {"document/x"}});
    Append({.kind = RecordKind::kDelete, .package = "p/1", .item = "b"});
    Append({.package = "p/1", .item = "a", .payload = "a3"});  // record 7
  }
  void TearDown() override {
    node_.engine->Stop();
    server_.Stop(std::chrono::seconds(5));
  }

  void Append(Draft draft) {
    AppendRequest request;
    request.source = "kembarctl/uji";
    request.position = last_;
    request.drafts.push_back(std::move(draft));
    const Reply reply = node_.Append("tebo", request).get();
    ASSERT_OK(reply.status);
    ASSERT_EQ(reply.index, ++last_);
  }
  void Damage(uint64_t index) { ASSERT_TRUE(node_.store.CorruptFrame("tebo", index)); }
  void SkipDamage() {
    rules_.skipped = [this](const SkippedRecords& one) { skipped_.push_back(one); };
  }
  void SetDeadline() {
    rules_.left_ms = [this] { return left_ms_; };
  }

  std::unique_ptr<LogHistory> Log() {
    if (GetParam() == HistorySide::kRemote)
      return std::make_unique<history::LogReader>(stubs_, "tebo", rules_);
    return std::make_unique<LocalLogHistory>(&node_.store,
                                             InventoryScope{.log = "tebo", .as_of = last_}, rules_);
  }
  // Collects "ITEM@INDEX=PAYLOAD", or "ITEM@INDEX-" for a deletion.
  LogHistory::Each Into(Lines* lines) {
    return [this, lines](const LoggedVersion& one) {
      lines->push_back(one.item + "@" + std::to_string(one.index) +
                       (one.deleted ? "-" : "=" + one.payload));
      newest_ = one;
      left_ms_ -= ms_for_each_;
      return lines->size() < most_;
    };
  }
  Lines Versions(const HistoryQuery& query, Code code = Code::kOk) {
    Lines lines;
    const Status status = Log()->Versions(query, Into(&lines));
    EXPECT_EQ(status.code(), code) << status.ToString();
    return lines;
  }
  Lines Records(uint64_t after, uint64_t to, Code code = Code::kOk) {
    Lines lines;
    const Status status = Log()->Records(after, to, Into(&lines));
    EXPECT_EQ(status.code(), code) << status.ToString();
    return lines;
  }

  fixture::Nodes nodes_;
  fixture::TestNode& node_ = nodes_.Add("tebo");
  AccessGate gate_{node_.engine.get(), nullptr};
  RpcServer server_;
  const ServiceParts parts_{
      .server = &server_, .engine = node_.engine.get(), .gate = &gate_, .entries_per_answer = 2};
  const std::unique_ptr<grpc::Service> services_[2] = {NewLogService(parts_),
                                                       NewTenderService(parts_)};
  client::ChannelPool channels_{client::Millis(60'000)};
  std::shared_ptr<client::NodeStubs> stubs_;
  uint64_t last_ = 1;

  ReadRules rules_;
  std::vector<SkippedRecords> skipped_;
  int64_t left_ms_ = 600'000, ms_for_each_ = 0;  // the clock of the deadline
  size_t most_ = SIZE_MAX;
  LoggedVersion newest_;
};

TEST_P(LogHistoryTest, ListsByNameAndTheNewestFirst) {
  EXPECT_THAT(Versions({"", "", kNewestRecord}), ElementsAre("a@7=", "b@6-", "c@5="));
  EXPECT_THAT(Versions({"p/1", "", 4, true, true}), ElementsAre("a@4=a2", "a@2=a1", "b@3=b1"));
  EXPECT_THAT(Versions({.prefix = "a", .as_of = 7, .older = true, .older_max = 2}),
              ElementsAre("a@7=", "a@4="));
  EXPECT_THAT(Versions({.as_of = 7, .package_prefix = "p/2"}), ElementsAre("c@5="));
  EXPECT_THAT(Versions({"", "", 0}), IsEmpty());
  EXPECT_THAT(Versions({"p/9", "", 7}), IsEmpty());
}

TEST_P(LogHistoryTest, ListsWholeNamesAndFolders) {
  for (const char* item : {"ab", "d/1", "d/2", "d1"}) Append({.package = "p/2", .item = item});
  HistoryQuery query{.as_of = last_, .with_payload = true, .names = {"c", "none", "d/", "a"}};
  EXPECT_THAT(Versions(query), ElementsAre("c@5=c1", "d/1@9=", "d/2@10=", "a@7=a3"));
  query.names.insert(query.names.begin() + 1, 2'500, "none");
  EXPECT_THAT(Versions(query), ElementsAre("c@5=c1", "d/1@9=", "d/2@10=", "a@7=a3"));
  query.any_order = true;
  EXPECT_THAT(Versions(query), UnorderedElementsAre("c@5=c1", "d/1@9=", "d/2@10=", "a@7=a3"));
  query.any_order = false;
  most_ = 1;
  EXPECT_THAT(Versions(query), ElementsAre("c@5=c1"));
}

TEST_P(LogHistoryTest, SelectsLivingAndReferringItems) {
  EXPECT_THAT(Versions({.as_of = 7, .living = true}), ElementsAre("a@7=", "c@5="));
  EXPECT_THAT(Versions({.as_of = 7, .referring = true}), ElementsAre("c@5="));
  EXPECT_EQ(newest_.package, "p/2");
  EXPECT_EQ(newest_.bytes, 2U);
  EXPECT_EQ(newest_.sha256, Sha256({"c1"}));
  EXPECT_THAT(newest_.documents, ElementsAre("document/x"));
}

TEST_P(LogHistoryTest, AnyOrderGivesTheSameVersionsWithPayloads) {
  EXPECT_THAT(Versions({.as_of = 7, .any_order = true}),
              UnorderedElementsAre("a@7=a3", "b@6-", "c@5=c1"));
  EXPECT_THAT(Versions({.as_of = 7, .living = true, .any_order = true}),
              UnorderedElementsAre("a@7=a3", "c@5=c1"));
  EXPECT_THAT(Versions({.as_of = 7, .referring = true, .any_order = true}), ElementsAre("c@5=c1"));
}

TEST_P(LogHistoryTest, RecordsAreThePutsAndDeletionsOfARange) {
  EXPECT_THAT(Records(0, 3), ElementsAre("a@2=a1", "b@3=b1"));
  EXPECT_THAT(Records(3, 3), IsEmpty());
  EXPECT_THAT(Records(5, kNewestRecord), ElementsAre("b@6-", "a@7=a3"));
  EXPECT_EQ(newest_.source, "kembarctl/uji");
  EXPECT_NE(newest_.epoch, 0U);
}

TEST_P(LogHistoryTest, TheCallerCanStop) {
  most_ = 1;
  EXPECT_THAT(Versions({"", "", 7}), ElementsAre("a@7="));
  EXPECT_EQ(Versions({.as_of = 7, .any_order = true}).size(), 1U);
  EXPECT_THAT(Records(0, 7), ElementsAre("a@2=a1"));
}

TEST_P(LogHistoryTest, FindsDocumentsAndTimes) {
  const auto documents = Log()->Documents("p/2", kNewestRecord);
  ASSERT_OK(documents);
  ASSERT_EQ(documents->size(), 1U);
  EXPECT_EQ(documents->front().item, "document/x");
  EXPECT_EQ(documents->front().flaw, Flaw::kNoFile);
  EXPECT_THAT(*Log()->Documents("p/2", 4), IsEmpty());
  EXPECT_EQ(client::FindNeeds(Log().get(), 7, {})->documents.at("document/x").package, "p/2");
  Records(6, 7);
  EXPECT_EQ(*Log()->IndexAt(newest_.time_us, kNewestRecord), 7U);
  EXPECT_EQ(*Log()->IndexAt(newest_.time_us, 4), 4U);
  EXPECT_EQ(*Log()->IndexAt(1, 7), 0U);
}

TEST_P(LogHistoryTest, AFolderLacksItsDeletedFilesButNotItsRenamedOnes) {
  const auto put = [this](const std::string& item, const std::string& content) {
    const Digest digest = Sha256({content});
    const Document file{.path = item, .size = 1, .sha256 = digest, .chunks = {digest}};
    Append({.package = "p/3", .item = item, .payload = EncodeDocument(file)});
  };
  put("f/old", "1");  // record 8
  put("f/gone", "2");
  put("f/new", "1");
  for (const char* item : {"f/old", "f/gone", "f/gone"})
    Append({.kind = RecordKind::kDelete, .package = "p/3", .item = item});
  using Ends = std::map<std::string, uint64_t>;
  const auto ends = [this](uint64_t since) {
    std::vector<FileInFolder> listed;
    EXPECT_OK(ListFilesBelow(Log().get(), "f/", last_,
                             [&listed](const FileInFolder& file) { listed.push_back(file); }));
    return *EndsInFolder(Log().get(), listed, [since] { return since; });
  };
  EXPECT_EQ(ends(0), (Ends{{"f/gone", 0}, {"f/new", 10}}));
  EXPECT_EQ(ends(13), (Ends{{"f/new", 10}}));  // the first deletion counts
  Damage(8);
  EXPECT_EQ(ends(0), (Ends{{"f/gone", 0}, {"f/new", 10}, {"f/old", 0}}));
}

TEST_P(LogHistoryTest, DamageIsAnErrorUnlessTheRulesSkipIt) {
  Damage(7);
  Versions({"", "", 7, false, true}, Code::kCorrupt);
  Versions({.as_of = 7, .any_order = true}, Code::kCorrupt);
  Records(0, 7, Code::kCorrupt);
  EXPECT_THAT(Versions({"", "a", 7}), ElementsAre("a@7="));  // the index knows it
  SkipDamage();
  Versions({.as_of = 7, .with_payload = true, .strict = true}, Code::kCorrupt);
  EXPECT_THAT(skipped_, IsEmpty());
}

TEST_P(LogHistoryTest, ASkippedVersionIsNotedAndAnOlderOneStandsIn) {
  SkipDamage();
  for (const uint64_t index : {4U, 5U, 7U}) Damage(index);
  for (const bool any_order : {false, true}) {
    EXPECT_THAT(Versions({.as_of = 7, .with_payload = true, .any_order = any_order}),
                UnorderedElementsAre("a@2=a1", "b@6-"));
    EXPECT_THAT(std::exchange(skipped_, {}),
                UnorderedElementsAre(SkippedRecords{7, 7, "p/1", "a", 2},
                                     SkippedRecords{5, 5, "p/2", "c", 0}));
    const HistoryQuery all{
        .prefix = "a", .as_of = 7, .older = true, .with_payload = true, .any_order = any_order};
    EXPECT_THAT(Versions(all), ElementsAre("a@2=a1"));
    EXPECT_EQ(std::exchange(skipped_, {}).size(), 2U);
  }
}

TEST_P(LogHistoryTest, NothingStandsInForADamagedDeletion) {
  SkipDamage();
  Damage(6);
  EXPECT_THAT(Versions({"", "b", 7, false, true}), IsEmpty());
  EXPECT_THAT(skipped_, ElementsAre(SkippedRecords{6, 6, "p/1", "b", 0}));
}

TEST_P(LogHistoryTest, SkippedRecordsAreNotedAsARange) {
  SkipDamage();
  for (const uint64_t index : {3U, 4U}) Damage(index);
  EXPECT_THAT(Records(0, 5), ElementsAre("a@2=a1", "c@5=c1"));
  EXPECT_THAT(skipped_, ElementsAre(SkippedRecords{3, 4}));
  EXPECT_EQ(*Log()->IndexAt(INT64_MAX / 2, 7), 7U);
}

TEST_P(LogHistoryTest, NothingIsReadAfterTheDeadline) {
  SetDeadline();
  EXPECT_EQ(Versions({"", "", 7}).size(), 3U);
  left_ms_ = 0;
  EXPECT_THAT(Versions({"", "", 7}, Code::kTimeout), IsEmpty());
  EXPECT_THAT(Records(0, 7, Code::kTimeout), IsEmpty());
  EXPECT_EQ(Log()->Documents("p/2", 7).status().message(), ReadRules::TooLate().message());
  EXPECT_EQ(Log()->IndexAt(1, 7).status().code(), Code::kTimeout);
}

TEST_P(LogHistoryTest, TheDeadlineEndsAReadingThatMakesProgress) {
  SetDeadline();
  left_ms_ = ms_for_each_ = 600'000;
  EXPECT_THAT(Versions({"", "", 7}, Code::kTimeout), ElementsAre("a@7="));
  left_ms_ = ms_for_each_;
  EXPECT_EQ(Versions({.as_of = 7, .any_order = true}, Code::kTimeout).size(), 1U);
  left_ms_ = ms_for_each_;
  EXPECT_THAT(Records(0, 7, Code::kTimeout), ElementsAre("a@2=a1"));
}

INSTANTIATE_TEST_SUITE_P(Both, LogHistoryTest,
                         ::testing::Values(HistorySide::kLocal, HistorySide::kRemote),
                         [](const auto& side) {
                           return side.param == HistorySide::kLocal ? "Local" : "Remote";
                         });

// What only the remote one does.
class LogReaderTest : public LogHistoryTest {};

TEST_F(LogReaderTest, OnlyWhatACommandCopiesIsOneOfItsLosses) {
  Damage(7);
  SkipDamage();
  stubs_->losses = std::make_shared<client::DamageLosses>();
  history::LogReader log(stubs_, "tebo", rules_);
  Lines lines;
  EXPECT_OK(log.Versions({"", "a", 7, false, true}, Into(&lines)));
  EXPECT_FALSE(log.IsLost("p/1", "a"));
  EXPECT_EQ(log.Strict()->Get("p/1", "a", {}).status().code(), Code::kCorrupt);
  EXPECT_OK(log.AsOf({}).Versions({"", "a", kNewestRecord, false, true}, Into(&lines)));
  EXPECT_TRUE(log.IsLost("p/1", "a"));
  EXPECT_OK(log.AsOf(history::AtIndex(3)).Versions({"", "a", kNewestRecord}, Into(&lines)));
  EXPECT_THAT(lines, ElementsAre("a@4=a2", "a@4=a2", "a@2="));
  EXPECT_EQ(skipped_.size(), 1U);
}

TEST_F(LogReaderTest, AStreamedAppendWithTooManyDraftsIsRefusedWithTheLimit) {
  v1::AppendRequest append;
  append.set_log("tebo");
  for (int i = 0; i <= kMessageElementsMax; ++i) append.add_drafts();
  grpc::ClientContext context;
  const auto stream = stubs_->log->AppendStream(&context);
  stream->Write(append);
  v1::AppendResponse response;
  EXPECT_FALSE(stream->Read(&response));
  EXPECT_THAT(stream->Finish().error_message(), testing::HasSubstr("more than 600,000 drafts"));
}

// A node whose disk hangs: it answers pings, and no listing.
class HangingNodeTest : public ::testing::Test, public v1::Tender::Service {
 protected:
  void SetUp() override {
    grpc::ServerBuilder builder;
    builder.RegisterService(this);
    int port = 0;
    Listen("127.0.0.1:0", &builder, &port);
    server_ = builder.BuildAndStart();
    stubs_ = channels_.Get("127.0.0.1:" + std::to_string(port));
  }
  void TearDown() override {
    ended_.set_value();
    server_->Shutdown();
  }
  grpc::Status ListItems(grpc::ServerContext*, const v1::ListItemsRequest*,
                         grpc::ServerWriter<v1::ListItemsResponse>*) override {
    end_.wait();
    return grpc::Status::OK;
  }
  Status ListWith(ReadRules rules) {
    return history::LogReader(stubs_, "tebo", std::move(rules))
        .Versions({"", "", kNewestRecord}, [](const LoggedVersion&) { return true; });
  }

  std::promise<void> ended_;
  const std::shared_future<void> end_ = ended_.get_future();
  std::unique_ptr<grpc::Server> server_;
  client::ChannelPool channels_;
  std::shared_ptr<client::NodeStubs> stubs_;
};

// Its log has each item that is asked for, and one more with a longer name.
class CountingNodeTest : public HangingNodeTest {
 protected:
  grpc::Status ListItems(grpc::ServerContext*, const v1::ListItemsRequest* request,
                         grpc::ServerWriter<v1::ListItemsResponse>* writer) override {
    ++calls_;
    v1::ListItemsResponse answer;
    answer.set_by_names(knows_names_);
    std::vector<std::string> items = {request->item_prefix(), request->item_prefix() + ".bak"};
    if (knows_names_) items.assign_range(request->names());
    for (const std::string& item : items) {
      answer.add_items()->set_item(item);
      answer.mutable_items()->rbegin()->set_kind(v1::RECORD_KIND_DELETE);
    }
    writer->Write(answer);
    return grpc::Status::OK;
  }
  int CallsToList(int count) {
    HistoryQuery query;
    for (int n = 0; n < count; ++n) query.names.push_back("document/" + std::to_string(n));
    std::vector<std::string> listed;
    EXPECT_OK(history::LogReader(stubs_, "tebo").Versions(query, [&listed](const auto& one) {
      listed.push_back(one.item);
      return true;
    }));
    EXPECT_EQ(listed, query.names);
    return calls_;
  }

  std::atomic<int> calls_ = 0;
  std::atomic<bool> knows_names_ = true;
};

TEST_F(CountingNodeTest, ManyNamesNeedFewCalls) { EXPECT_EQ(CallsToList(3'000), 3); }

TEST_F(CountingNodeTest, ANodeThatKnowsNoNamesIsAskedForEach) {
  knows_names_ = false;
  EXPECT_EQ(CallsToList(5), 5);
}

TEST_F(HangingNodeTest, TheDeadlineEndsTheWait) {
  EXPECT_EQ(ListWith({.left_ms = [] { return 50; }}).message(), ReadRules::TooLate().message());
}

TEST_F(HangingNodeTest, WithoutADeadlineItsSilenceEndsTheWait) {
  stubs_->silence = client::Millis(50);
  EXPECT_THAT(ListWith({}).message(), ::testing::HasSubstr("has sent nothing"));
}

TEST(SilenceWatchTest, TheTimeOfTheCallerDoesNotCount) {
  grpc::ClientContext of_busy, of_waiting;
  client::SilenceWatch busy(&of_busy, client::Millis(1)), waiting(&of_waiting, client::Millis(50));
  waiting.Await();
  ASSERT_TRUE(fixture::WaitUntil([&waiting] { return waiting.has_cancelled(); }));
  EXPECT_FALSE(busy.has_cancelled());
  busy.Await();
  EXPECT_TRUE(fixture::WaitUntil([&busy] { return busy.has_cancelled(); }));
}

}  // namespace
}  // namespace kembar
