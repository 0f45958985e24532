// SPDX-License-Identifier: Apache-2.0
// log_copy_test.cc — a copy of a log in files goes on after an interruption, and damage is found.
#include "node/copy/log_copy.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "replicator/base/bytes.h"
#include "replicator/base/time.h"
#include "replicator/log/record.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/erasure_records.h"

namespace kembar::copies {
namespace {

namespace fs = std::filesystem;

class LogCopyTest : public ::testing::Test {
 protected:
  LogCopyTest() {
    dir_ = ::testing::TempDir() + "log-copy-" + std::to_string(getpid());
    fs::remove_all(dir_);
  }
  ~LogCopyTest() override { fs::remove_all(dir_); }

  static std::string Frame(uint64_t index, const std::string& item, const std::string& payload) {
    Record record;
    record.index = index;
    record.source = "uji";
    record.position = index;
    record.item = item;
    record.payload = payload;
    return EncodeRecord(record);
  }
  static std::string DocumentFrame(uint64_t index, const std::string& content) {
    const Digest digest = Sha256({content});
    return Frame(
        index, DocumentItem("a.pdf"),
        EncodeDocument(
            {.path = "a.pdf", .size = content.size(), .sha256 = digest, .chunks = {digest}}));
  }
  LogCopy Open(bool write = true) {
    Result<LogCopy> copy = LogCopy::Open(dir_, "tebo", write);
    EXPECT_OK(copy);
    return *std::move(copy);
  }
  std::string Path(const std::string& what) const { return dir_ + "/tebo." + what; }
  // Adds a document as an export does. Returns whether it has read the whole copy.
  bool Export(const std::string& content, int64_t now_us = kDayUs) {
    LogCopy copy = *LogCopy::Resume(dir_, "tebo", now_us);
    EXPECT_OK(copy.AddRecord(DocumentFrame(copy.records() + 1, content)));
    if (!copy.Missing().empty()) {
      EXPECT_OK(copy.AddChunk(content));
    }
    EXPECT_EQ(copy.Sync().ToString(), "ok");
    EXPECT_EQ(copy.ReadBack(now_us).ToString(), "ok");
    return !copy.read_whole_us();
  }

  std::string dir_;
};

TEST_F(LogCopyTest, AnInterruptedExportGoesOn) {
  Digest root;
  {
    LogCopy copy = Open();
    EXPECT_EQ(copy.root(), merkle::EmptyRoot());
    ASSERT_OK(copy.AddRecord(Frame(1, "row", "isi")));
    root = copy.root();
    ASSERT_OK(copy.AddRecord(DocumentFrame(2, "berkas")));
    EXPECT_EQ(copy.AddRecord(Frame(9, "row", "isi")).code(), Code::kCorrupt) << "a gap";
    ASSERT_OK(copy.AddChunk("berkas"));
    ASSERT_OK(copy.Sync());
  }
  fs::resize_file(Path("records"), fs::file_size(Path("records")) - 1);
  fs::resize_file(Path("chunks"), 3);
  LogCopy copy = Open();
  EXPECT_EQ(copy.records(), 1u);
  EXPECT_EQ(copy.root(), root);
  EXPECT_TRUE(copy.Missing().empty());
  ASSERT_OK(copy.AddRecord(DocumentFrame(2, "berkas")));
  EXPECT_EQ(copy.Missing(), std::vector{Sha256({"berkas"})});
  ASSERT_OK(copy.AddChunk("berkas"));
  ASSERT_OK(copy.Sync());

  LogCopy again = Open(/*write=*/false);
  EXPECT_EQ(again.records(), 2u);
  EXPECT_EQ(again.root(), copy.root());
  EXPECT_TRUE(again.Missing().empty());
  EXPECT_EQ(*again.ReadChunk(Sha256({"berkas"})), "berkas");
  uint64_t seen = 0;
  EXPECT_OK(again.ForEachRecord([&](std::string_view frame) {
    EXPECT_EQ(ViewRecord(frame)->index, ++seen);
    return Status();
  }));
  EXPECT_EQ(seen, 2u);
}

TEST_F(LogCopyTest, AGapKeepsTheRootAndIsFilledOnlyByTheSameRecords) {
  merkle::Frontier tree;
  std::vector<merkle::Node> completed;
  std::string edge;
  for (uint64_t index = 1; index <= 4; ++index) {
    tree.Append(merkle::HashLeaf(Frame(index, "a", "x")), &completed);
    if (index != 3) continue;
    for (const Digest& hash : tree.edge()) edge += AsBytes(hash);
  }
  {
    LogCopy copy = Open();
    ASSERT_OK(copy.AddRecord(Frame(1, "a", "x")));
    EXPECT_EQ(copy.AddGap(3, "short").code(), Code::kCorrupt);
    ASSERT_OK(copy.AddGap(3, edge));
    ASSERT_OK(copy.AddRecord(Frame(4, "a", "x")));
    ASSERT_OK(copy.Sync());
  }
  for (const std::string payload : {"another history", "x"}) {
    LogCopy copy = Open();
    EXPECT_EQ(copy.root(), tree.Root());
    EXPECT_EQ(copy.gaps(), (std::map<uint64_t, uint64_t>{{2, 3}}));
    ASSERT_TRUE(*copy.BeginWithoutGaps());
    for (uint64_t index = 1; index <= 4; ++index) {
      ASSERT_OK(copy.AddRecord(Frame(index, "a", index == 2 ? payload : "x")));
    }
    EXPECT_EQ(copy.Sync().ok(), payload == "x");
  }
  EXPECT_TRUE(Open(/*write=*/false).gaps().empty());
}

TEST_F(LogCopyTest, ACopyThatWasCutIsNotWhole) {
  LogCopy copy = Open();
  ASSERT_OK(copy.AddRecord(Frame(1, "row", "isi")));
  const uint64_t one = fs::file_size(Path("records"));
  EXPECT_EQ(Open(false).CheckEnd().code(), Code::kCorrupt) << "the export has not finished";
  ASSERT_OK(copy.AddRecord(Frame(2, "row", "isi")));
  ASSERT_OK(copy.Sync());
  EXPECT_OK(Open(false).CheckEnd());
  ASSERT_OK(copy.AddRecord(Frame(3, "row", "isi")));
  EXPECT_OK(Open(false).CheckEnd()) << "the next export was interrupted";
  for (const uint64_t bytes : {one + 7, one, uint64_t{0}}) {
    fs::resize_file(Path("records"), bytes);
    EXPECT_EQ(Open(false).CheckEnd().code(), Code::kCorrupt) << bytes;
  }
}

TEST_F(LogCopyTest, AnotherHistoryIsNoticed) {
  ASSERT_OK(Open().AddRecord(Frame(1, "row", "isi")));
  EXPECT_OK(Open().CheckLast(Frame(1, "row", "isi")));
  EXPECT_EQ(Open().CheckLast(Frame(1, "row", "lain")).code(), Code::kDiverged);
}

// An export of format 1 could write a new root over a damaged record.
TEST_F(LogCopyTest, AnEndWithoutAFormatVouchesForNothing) {
  const std::vector<std::string> frames = {Frame(1, "row", "isi"), Frame(2, "row", "isi")};
  uint64_t sent = 0;
  const auto node = [&](uint64_t from, const LogCopy::EachFrame& each) {
    for (; from <= frames.size(); ++from) {
      ++sent;
      if (!each(frames[from - 1])) break;
    }
    return Status();
  };
  LogCopy damaged = Open();
  ASSERT_OK(damaged.AddRecord(Frame(1, "row", "isj")));
  ASSERT_OK(damaged.AddRecord(frames[1]));
  std::ofstream(Path("end")) << "2 " << ToHex(damaged.root()) << "\n";

  LogCopy copy = Open();
  EXPECT_TRUE(*copy.CheckAgainst(node));
  ASSERT_OK(copy.AddRecord(frames[0]));
  EXPECT_EQ(Open(false).root(), damaged.root())
      << "the old records stay until all new ones are there";
  ASSERT_OK(copy.AddRecord(frames[1]));
  ASSERT_OK(copy.Sync());
  EXPECT_NE(Open(false).root(), damaged.root());
  sent = 0;
  EXPECT_FALSE(*Open().CheckAgainst(node));
  EXPECT_EQ(sent, 0u) << "an intact copy is not fetched again";

  std::ofstream(Path("end")) << "2 " << ToHex(copy.root()) << "\nformat 3\n";
  EXPECT_EQ(LogCopy::Open(dir_, "tebo", true).status().code(), Code::kPrecondition);
}

TEST_F(LogCopyTest, TheDirectoryMayBeASymbolicLink) {
  fs::create_directories(dir_ + "/disk");
  fs::create_directory_symlink("disk", dir_ + "/link");
  Result<LogCopy> copy = LogCopy::Open(dir_ + "/link", "tebo", /*write=*/true);
  ASSERT_OK(copy);
  EXPECT_EQ(copy->Sync().ToString(), "ok");
}

TEST_F(LogCopyTest, ADamagedRecordIsNamedWithItsFile) {
  ASSERT_OK(Open().AddRecord(Frame(1, "row", "isi")));
  std::ofstream(Path("records"), std::ios::app) << std::string("\0\0\0\1x", 5);
  EXPECT_EQ(LogCopy::Open(dir_, "tebo", false).status().message(),
            "record 2 in " + Path("records") + " is damaged");
}

TEST_F(LogCopyTest, ARepeatedExportReadsOnlyWhatItAdds) {
  EXPECT_TRUE(Export("c"));
  for (const char* content : {"a", "d", "b"}) EXPECT_FALSE(Export(content)) << content;
  const uint64_t bytes = fs::file_size(Path("chunks"));
  for (const char* content : {"a", "b", "c", "d"}) EXPECT_FALSE(Export(content)) << content;
  EXPECT_EQ(fs::file_size(Path("chunks")), bytes) << "each chunk is stored once";
  const LogCopy read = Open(/*write=*/false);
  EXPECT_EQ(read.records(), 8U);
  EXPECT_TRUE(read.CheckEnd().ok() && read.Missing().empty());
}

TEST_F(LogCopyTest, TheWholeCopyIsReadWhenItsSummaryIsInDoubt) {
  EXPECT_TRUE(Export("a"));
  EXPECT_FALSE(Export("a", kSummaryDays * kDayUs));
  EXPECT_TRUE(Export("a", (kSummaryDays + 1) * kDayUs)) << "a short export is no new reading";
  EXPECT_TRUE(Export("a")) << "the clock was set back";
  for (const char* file : {"records", "chunks"}) {
    fs::last_write_time(Path(file), fs::last_write_time(Path(file)) - std::chrono::hours(1));
    EXPECT_TRUE(Export("a")) << file;
  }
  std::fstream(Path("summary")).seekp(20).put('X');
  EXPECT_TRUE(Export("a"));
  fs::remove(Path("end"));
  EXPECT_TRUE(Export("a"));
  EXPECT_FALSE(Export("a"));
}

TEST_F(LogCopyTest, AMissingChunkIsRememberedAndWhatIsAddedIsReadBack) {
  LogCopy first = *LogCopy::Resume(dir_, "tebo", kDayUs);
  ASSERT_OK(first.AddRecord(DocumentFrame(1, "berkas")));
  ASSERT_TRUE(first.Sync().ok() && first.ReadBack(kDayUs).ok());
  LogCopy copy = *LogCopy::Resume(dir_, "tebo", kDayUs);
  ASSERT_TRUE(copy.read_whole_us());
  EXPECT_EQ(copy.Missing(), std::vector{Sha256({"berkas"})});
  ASSERT_TRUE(copy.AddChunk("berkas").ok() && copy.Sync().ok());
  std::fstream(Path("chunks")).seekp(5).put('X');
  EXPECT_EQ(copy.ReadBack(kDayUs).code(), Code::kCorrupt);
}

TEST_F(LogCopyTest, OnlyAnOrderThatTheExportHasCheckedExplainsAMissingChunk) {
  LogCopy copy = Open();
  uint64_t index = 0;
  for (const char* content : {"gone", "shared", "shared", "held"}) {
    ASSERT_OK(copy.AddRecord(DocumentFrame(++index, content)));
  }
  const ErasureRecords erasure({1, 2, 4}, index);
  Record order;
  order.index = ++index;
  std::tie(order.item, order.payload) = erasure.Order();
  ASSERT_TRUE(copy.AddRecord(EncodeRecord(order)).ok() && copy.AddChunk("held").ok());
  ASSERT_OK(copy.LeaveOutErased());
  EXPECT_EQ(copy.Missing().size(), 2U);
  ASSERT_TRUE(copy.NoteErased({{1, erasure.Id()}}).ok() && copy.LeaveOutErased().ok());
  EXPECT_EQ(copy.Missing(), std::vector{Sha256({"shared"})});
  EXPECT_EQ(copy.held_erased(), std::set{Sha256({"held"})});
  ASSERT_OK(copy.AddRecord(DocumentFrame(++index, "gone")));
  EXPECT_EQ(copy.Missing().size(), 2U) << "a new upload needs the content again";
}

TEST_F(LogCopyTest, DamageIsFound) {
  {
    LogCopy copy = Open();
    ASSERT_OK(copy.AddRecord(DocumentFrame(1, "berkas")));
    ASSERT_OK(copy.AddChunk("berkas"));
  }
  std::fstream(Path("chunks")).seekp(5).put('X');
  EXPECT_EQ(Open(false).Missing(), std::vector{Sha256({"berkas"})});
  std::fstream(Path("records")).seekp(0).put('X');
  EXPECT_EQ(LogCopy::Open(dir_, "tebo", false).status().code(), Code::kCorrupt);
  EXPECT_EQ(LogCopy::Open(dir_ + "/nowhere", "tebo", false).status().code(), Code::kIo);
}

}  // namespace
}  // namespace kembar::copies
