// SPDX-License-Identifier: Apache-2.0
// recorder_test.cc — what the recorder remembers of the log.
#include "tools/agent/documents/recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>

#include "tests/unit/agent/documents/source_case.h"
#include "tests/unit/assert_ok.h"

namespace kembar::documents {
namespace {

using fixture::FakeNode;
using ::testing::Contains;

class NodeThatHidesMounts : public FakeNode {
 public:
  grpc::Status ListItems(grpc::ServerContext* context, const v1::ListItemsRequest* request,
                         grpc::ServerWriter<v1::ListItemsResponse>* writer) override {
    if (hides && request->item_prefix().starts_with(kMountsPrefix)) {
      return {grpc::StatusCode::UNAVAILABLE, "the node stops"};
    }
    return FakeNode::ListItems(context, request, writer);
  }
  std::atomic<bool> hides = false;
};

// Otherwise the files of a disk that is missing could be taken for deleted.
TEST(Recorder, KeepsTheKnownMountsWhenTheLogCannotBeReadAgain) {
  NodeThatHidesMounts node;
  node.Put("-", kMountsPrefix + std::string("documents/uji"), "arsip\n");
  const Result<mapping::Mapping> mapping = mapping::Mapping::Parse(kSourceMapping, "m");
  Recorder recorder({node.address()}, "", "documents/uji", {}, &*mapping, {});
  ASSERT_OK(recorder.Load());
  node.hides = true;
  EXPECT_FALSE(recorder.Load().ok());
  EXPECT_THAT(recorder.mounts(), Contains("arsip"));
}

class NodeWithLateMirror : public FakeNode {
 public:
  grpc::Status Ensure(grpc::ServerContext* context, const v1::ChunksRequest* request,
                      v1::EnsureResponse* response) override {
    WaitUntil([&] { return !late || context->IsCancelled(); });
    return FakeNode::Ensure(context, request, response);
  }
  std::atomic<bool> late = true;
};

// The first version of "bid" has been read, and waits for the mirror.
class TravellingVersionTest : public SourceCase {
 protected:
  void SetUp() override {
    recorder_.on_waiting = [](const Status&) {};
    ASSERT_OK(recorder_.Load());
    Write("bid", "first");
    Offer("bid");
    ASSERT_TRUE(Send({}));
    ASSERT_TRUE(recorder_.transfers().finished().contains("bid"));
  }
  void Offer(const std::string& path) {
    candidates_.Touch(path);
    candidates_.Judge([this](const std::string& name, SettleTimer* settling) {
      settling->IsStable(*tree_->Stat(name), 1, 0);
      return Candidates::Verdict::kReady;
    });
  }
  bool Send(const std::map<std::string, int64_t>& vanished) {
    const auto is_open = [](const std::string&) { return false; };
    return recorder_.Record(*tree_, &candidates_, is_open, vanished).ok();
  }
  void WriteLookalike(const std::string& path) {
    const auto mtime = std::filesystem::last_write_time(root_ / "bid");
    Write(path, "other");
    std::filesystem::last_write_time(root_ / path, mtime);
  }
  // Lets the first version arrive, and then records the second one under `path`.
  bool IsSecondDoubted(const std::string& path, const std::map<std::string, int64_t>& vanished) {
    candidates_.Erase("bid");
    recorder_.ForgetWrites(candidates_, {});
    fake_node_.late = false;
    EXPECT_TRUE(WaitUntil([&] { return Send({}) && !recorder_.transfers().busy(); }));
    Offer(path);
    EXPECT_TRUE(WaitUntil([&] { return Send(vanished) && !recorder_.transfers().busy(); }));
    EXPECT_EQ(recorder_.known().at(path).sha256, Sha256({"other"}));
    return recorder_.suspects().HasPath(path);
  }

  NodeWithLateMirror fake_node_;
  const mapping::Mapping rules_ = *mapping::Mapping::Parse(kSourceMapping, "m");
  const Result<files::Tree> tree_ = files::Tree::Open(root_.string());
  Candidates candidates_{0};
  Recorder recorder_{{fake_node_.address()}, "", "documents/uji", {}, &rules_, {}};
};

TEST_F(TravellingVersionTest, AWriteBeforeAnUnseenMoveIsRemembered) {
  WriteLookalike("bid");
  recorder_.NoteEvents(*tree_, {{FileEvent::Kind::kWritten, "bid"}});
  std::filesystem::rename(root_ / "bid", root_ / "moved");
  EXPECT_FALSE(IsSecondDoubted("moved", {{"bid", 0}}));
}

TEST_F(TravellingVersionTest, AChangeWithoutAWriteIsDoubted) {
  WriteLookalike("bid");
  std::filesystem::rename(root_ / "bid", root_ / "moved");
  EXPECT_TRUE(IsSecondDoubted("moved", {{"bid", 0}}));
}

TEST_F(TravellingVersionTest, AFileFromOutsideReplacesIt) {
  WriteLookalike("outside");
  std::filesystem::rename(root_ / "outside", root_ / "bid");
  recorder_.NoteEvents(*tree_, {{FileEvent::Kind::kMoved, "bid"}});
  EXPECT_FALSE(IsSecondDoubted("bid", {}));
}

// Two directories have recorded an equal file.
class TwoFoldersTest : public SourceCase {
 protected:
  void SetUp() override {
    Write("bid", "equal");
    for (const std::string name : {"first", "second"}) {
      options_.name = name;
      node_.Put("-", kProgressPrefix + options_.Source(), "{}");
      Start();
      ASSERT_TRUE(CaughtUp(1));
      Stop();
      Recorder& recorder = name == "first" ? first_ : second_;
      recorder.on_waiting = [](const Status&) {};
      ASSERT_OK(recorder.Load());
    }
  }
  std::string HolderAfterDeletionBy(Recorder* recorder) {
    EXPECT_OK(recorder->Delete({"bid"}));
    EXPECT_TRUE(recorder->known().empty());
    return LivingDocuments() == 0 ? "nobody" : List()->front().document.source;
  }

  const mapping::Mapping rules_ = *mapping::Mapping::Parse(kSourceMapping, "m");
  Recorder first_{{node_.address()}, "", "documents/first", {}, &rules_, {}};
  Recorder second_{{node_.address()}, "", "documents/second", {}, &rules_, {}};
};

TEST_F(TwoFoldersTest, TheFirstKeepsWhatTheSecondDeletes) {
  EXPECT_EQ(HolderAfterDeletionBy(&second_), "documents/first");
  EXPECT_EQ(HolderAfterDeletionBy(&first_), "nobody");
}

TEST_F(TwoFoldersTest, TheSecondKeepsWhatTheFirstDeletes) {
  EXPECT_EQ(HolderAfterDeletionBy(&first_), "documents/second");
  EXPECT_EQ(HolderAfterDeletionBy(&second_), "nobody");
}

TEST_F(TwoFoldersTest, ARetiredOneKeepsNothing) {
  node_.Put("-", kRetiredPrefix + std::string("documents/first"), "{}");
  EXPECT_EQ(HolderAfterDeletionBy(&second_), "nobody");
}

TEST(Recorder, NobodyHoldsAPathThatBothLeftOrThatWasDeleted) {
  const Document of_a{.path = "p", .source = "a"}, of_b{.path = "p", .source = "b"};
  const Document to_a{.path = "p", .source = "a", .left_by = "b"};
  const Document to_b{.path = "p", .source = "b", .left_by = "a"};
  EXPECT_EQ(files::StillHeld({to_a, to_b, of_b, of_a}, {"a"}), nullptr);
  EXPECT_EQ(files::StillHeld({of_b, Document(), of_a}, {"a"}), nullptr);
}

}  // namespace
}  // namespace kembar::documents
