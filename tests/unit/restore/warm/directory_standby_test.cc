// SPDX-License-Identifier: Apache-2.0
// directory_standby_test.cc — the decisions of a warm directory: which capture it follows, what is
// done with each file, which deletions count as a loss, and whose the directory is.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>

#include "tests/unit/assert_ok.h"
#include "tests/unit/common/files/fake_node.h"
#include "tools/restore/warm/directory_standby.h"

namespace kembar::restore {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

v1::LogStatus LogWith(const std::vector<std::string>& sources) {
  v1::LogStatus log;
  log.set_log("tebo");
  for (const std::string& source : sources) log.add_sources()->set_source(source);
  return log;
}

TEST(FindCapture, TakesTheOnlyDirectoryOrTheOneThatIsNamed) {
  v1::LogStatus log = LogWith({"postgres/epns", "documents/epns"});
  EXPECT_EQ(*FindCapture(log, ""), "documents/epns");
  log.add_sources()->set_source("documents/conf");
  EXPECT_EQ(FindCapture(log, "").status().code(), Code::kInvalid);
  EXPECT_THAT(FindCapture(log, "").status().message(), HasSubstr("documents/epns, documents/conf"));
  EXPECT_EQ(*FindCapture(log, "documents/conf"), "documents/conf");
  log.mutable_sources(2)->set_retired(true);
  EXPECT_EQ(*FindCapture(log, ""), "documents/epns");
  // A wrong name must not look like a log that has deleted everything.
  EXPECT_EQ(FindCapture(log, "documents/epn").status().code(), Code::kNotFound);
  EXPECT_EQ(FindCapture(LogWith({"postgres/epns"}), "").status().code(), Code::kNotFound);
}

TEST(TaskFor, ReadsAFileAgainOnlyIfItsRecordIsNew) {
  files::PlacedDocument wanted{.package = "-", .index = 7, .document = {}};
  wanted.document.size = 3;
  wanted.document.mode = 04644;  // set-uid is not restored
  wanted.document.mtime_ns = 5;
  const files::FileFacts right{.size = 3, .mtime_ns = 5, .mode = 0644};
  EXPECT_EQ(StandbyFileActionFor(&wanted, &right, 7), StandbyFileAction::kNothing);
  EXPECT_EQ(StandbyFileActionFor(&wanted, &right, 6), StandbyFileAction::kWrite)
      << "another content may have these facts";
  EXPECT_EQ(StandbyFileActionFor(&wanted, nullptr, 7), StandbyFileAction::kWrite);
  for (const files::FileFacts& wrong : {files::FileFacts{.size = 4, .mtime_ns = 5, .mode = 0644},
                                        files::FileFacts{.size = 3, .mtime_ns = 6, .mode = 0644},
                                        files::FileFacts{.size = 3, .mtime_ns = 5, .mode = 0640}}) {
    EXPECT_EQ(StandbyFileActionFor(&wanted, &wrong, 7), StandbyFileAction::kWrite);
  }
  EXPECT_EQ(StandbyFileActionFor(nullptr, &right, 7), StandbyFileAction::kDelete);
  EXPECT_EQ(StandbyFileActionFor(nullptr, nullptr, 7), StandbyFileAction::kNothing);
}

class ClaimTest : public ::testing::Test {
 protected:
  ClaimTest() {
    char name[] = "/tmp/kembar-claim-XXXXXX";
    dir_ = mkdtemp(name);
  }
  ~ClaimTest() override {
    std::error_code error;
    fs::remove_all(dir_, error);
  }
  files::Tree Open() const {
    Result<files::Tree> tree = files::Tree::Open(dir_.string());
    EXPECT_OK(tree);
    return *std::move(tree);
  }
  Result<files::StandbyClaimState> Take(uint64_t newest, bool accept_behind = false) const {
    return files::TakeOver(dir_.string(), newest, client::Millis(1), accept_behind);
  }

  fs::path dir_;
};

TEST_F(ClaimTest, SaysHowFarTheDirectoryIs) {
  EXPECT_EQ(files::StandbyClaim::Lock(Open()).status().code(), Code::kNotFound);
  {
    Result<files::StandbyClaim> claim = files::StandbyClaim::Make(Open(), "tebo documents/epns");
    ASSERT_OK(claim);
    EXPECT_OK(claim->Write({.index = 12'345, .waiting = 2, .owner = "tebo documents/epns"}));
    EXPECT_OK(claim->Write({.index = 9, .waiting = 2, .owner = "tebo documents/epns"}));
    EXPECT_EQ(files::StandbyClaim::Lock(Open()).status().code(), Code::kUnavailable)
        << "it is locked";
  }
  const Result<files::StandbyClaim> again = files::StandbyClaim::Lock(Open());
  ASSERT_OK(again);
  EXPECT_EQ(again->state(),
            (files::StandbyClaimState{.index = 9, .waiting = 2, .owner = "tebo documents/epns"}));
}

TEST_F(ClaimTest, IsNotMadeWhereSomebodyHasFiles) {
  std::ofstream(dir_ / "tender.pdf") << "x";
  const Status status = files::StandbyClaim::Make(Open(), "tebo documents/epns").status();
  EXPECT_EQ(status.code(), Code::kExists);
  EXPECT_THAT(status.message(), HasSubstr("tender.pdf"));
}

TEST_F(ClaimTest, IsTakenOverWhenTheDirectoryIsLevel) {
  EXPECT_EQ(Take(0).status().code(), Code::kNotFound);
  ASSERT_OK(files::StandbyClaim::Make(Open(), "o"));
  ASSERT_OK(files::StandbyClaim::Lock(Open())->Write({.index = 8, .waiting = 1, .owner = "o"}));
  EXPECT_EQ(Take(8).status().code(), Code::kPrecondition) << "one file waits";
  ASSERT_OK(files::StandbyClaim::Lock(Open())->Write({.index = 8, .waiting = 0, .owner = "o"}));
  EXPECT_EQ(Take(9).status().code(), Code::kPrecondition);
  EXPECT_EQ(Take(8)->index, 8U);
  EXPECT_EQ(Take(8).status().code(), Code::kNotFound) << "it was taken already";
  ASSERT_OK(files::StandbyClaim::Make(Open(), "o"));
  EXPECT_EQ(Take(9, true)->index, 0U);
}

// Its log ends at record 2. As at a real node, a watch stays open after the last record.
class NodeWithTwoRecords : public fixture::FakeNode {
 public:
  grpc::Status Read(grpc::ServerContext*, const v1::ReadRequest* request,
                    grpc::ServerWriter<v1::ReadResponse>* writer) override {
    v1::ReadResponse response;
    v1::Record* const record = response.add_records();
    record->set_index(2);
    record->set_batch_end(true);
    if (request->from() <= 2) writer->Write(response);
    return grpc::Status::OK;
  }
  grpc::Status Watch(grpc::ServerContext* context, const v1::ReadRequest* request,
                     grpc::ServerWriter<v1::ReadResponse>* writer) override {
    grpc::Status status = Read(context, request, writer);
    client::Backoff backoff;
    while (!context->IsCancelled()) backoff.Wait(client::Deadline::Never());
    return status;
  }
};

TEST_F(ClaimTest, ARecordThatCameBetweenTwoWatchesIsAppliedAtOnce) {
  NodeWithTwoRecords node;
  client::ChannelPool channels;
  std::atomic<int> asked = 0;
  const auto newest = [&asked]() -> Result<uint64_t> { return uint64_t{++asked == 1 ? 1U : 2U}; };
  DirectoryStandby standby({.dir = dir_.string()}, [&]() -> Result<FoundCapture> {
    return FoundCapture{channels.Get(node.address()), "tebo", "documents/uji", newest};
  });
  standby.on_note = [](bool, const std::string&) {};
  const std::jthread running(
      [&standby](const std::stop_token& stop) { standby.Run(stop).IgnoreError(); });
  const auto deadline = client::Deadline::After(client::Millis(20'000));  // a long watch takes 30 s
  client::Backoff backoff;
  while (standby.status().applied_index < 2 && backoff.Wait(deadline)) {
  }
  EXPECT_EQ(standby.status().applied_index, 2U) << standby.status().error;
}

}  // namespace
}  // namespace kembar::restore
