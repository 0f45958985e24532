// SPDX-License-Identifier: Apache-2.0
// In random logs, `package show`, a restore, a proof, a history and an erasure name the same files.
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

#include "replicator/content/history.h"
#include "replicator/content/inventory.h"
#include "replicator/content/local_log_history.h"
#include "replicator/erasure/survey.h"
#include "replicator/log/items.h"
#include "replicator/proof/gather.h"
#include "replicator/proof/story.h"
#include "tests/unit/node/memory_log.h"
#include "tools/common/client/needs.h"

namespace kembar {
namespace {

// Rows name files, folders and numbers. Numbers form chains and circles, and some have no row.
class TangledLog : MemoryLog {
 public:
  using Files = std::set<std::string>;
  static constexpr size_t kPackages = 3, kFiles = 16, kNumbers = 12;

  explicit TangledLog(unsigned seed) : random_(seed) {
    for (size_t n = 0; n < kFiles; ++n) PutFile(n);
    for (size_t n = 1; n < kNumbers; ++n) PutNumbered(n, /*chained=*/seed % 4 == 0);
    for (size_t n = 0; n < kPackages; ++n) PutRow(n);
  }
  static std::string Package(size_t n) { return "p/" + std::to_string(n); }

  void Change() {
    const size_t file = Any(kFiles), number = Any(kNumbers);
    switch (Any(6)) {
      case 0: return PutFile(file);
      case 1: return PutRow(Any(kPackages));
      case 2: return PutNumbered(number, false);
      case 3: return AppendRecord({.kind = RecordKind::kDelete, .item = Numbered(number)});
      case 4: return AppendRecord({.item = Numbered(number), .payload = "unreadable"});
      default:
        if (living_.erase(File(file)) == 0) return;
        AppendRecord(
            {.kind = RecordKind::kDelete, .package = OwnPackage(file), .item = File(file)});
    }
  }

  // The package gets a folder, which then loses a file. Returns that file.
  std::string LoseFileOfFolder(const std::string& package) {
    AppendRecord({.package = package, .item = "row/s.t/new"});
    const Attachment row{"row/s.t/new", package, {Number(kNumbers)}};
    AppendRecord(
        {.item = AttachmentItem({HolderOfPackage(package), 2}), .payload = EncodeAttachment(row)});
    NameFolder(kPackages);
    AppendRecord({.kind = RecordKind::kDelete, .package = "-", .item = File(kPackages)});
    return File(kPackages);
  }
  void NameFolder(size_t n) {
    const Attachment row{.row = "row/s.f/new", .package = "-", .folder = Folder(n)};
    AppendRecord({.item = Numbered(kNumbers), .payload = EncodeAttachment(row)});
  }

  Files Shown(const std::string& package, bool only_stored) const {
    Files files;
    const auto all = DocumentsOfPackage(store_, {.log = kLog, .as_of = last_}, package);
    for (const NeededDocument& one : *all) {
      if (one.index != 0 || (!only_stored && one.item.ends_with(".pdf"))) files.insert(one.item);
    }
    return files;
  }
  Files Restored(const std::string& package, const std::vector<std::string>& asked) const {
    LocalLogHistory history(&store_, {.log = kLog});
    const auto needs = client::FindNeeds(&history, last_, asked);
    Files files;
    for (size_t n = 0; n < kFiles; ++n) {
      const bool own = OwnPackage(n) == package && living_.contains(File(n));
      if (own || std::ranges::count(needs->PackagesOf(File(n)), package) > 0) files.insert(File(n));
    }
    return files;
  }
  Files Proven(const std::string& package) const {
    const auto gathered = proof::Gather(store_, kLog, last_, package, /*with_shared=*/true);
    std::vector<RecordView> entries;
    for (const auto& frame : gathered->frames) entries.push_back(*ViewRecord(frame.second));
    Files files;
    for (const proof::FileStory& story : proof::FileStories(package, entries)) {
      const auto has_belonged = [](const auto& version) { return version.belongs_from != 0; };
      if (std::ranges::any_of(story.versions, has_belonged)) files.insert(story.item);
    }
    return files;
  }
  Files InHistory(const std::string& package) const {
    Files files;
    const auto history = HistoryOfPackage(store_, kLog, last_, package);
    for (const auto& record : history->records) {
      const std::string item = ReadRecord(store_, kLog, record.first)->item;
      if (IsDocument(item)) files.insert(item);
    }
    return files;
  }
  std::map<std::string, Files> Erased() const {
    std::map<std::string, Files> files;
    for (size_t n = 0; n < kFiles; ++n) {
      ErasureSurvey survey;
      survey.files[File(n)];
      survey.packages = {OwnPackage(n)};
      const auto concerned = PackagesOfErasure({store_, kLog, last_}, survey);
      for (const ConcernedPackage& one : *concerned) files[one.package].insert(File(n));
    }
    return files;
  }

 private:
  size_t Any(size_t count) { return random_() % count; }
  static std::string Folder(size_t n) { return "document/" + std::to_string(n % 7) + "/"; }
  static std::string File(size_t n) { return Folder(n) + std::to_string(n) + ".pdf"; }
  static std::string OwnPackage(size_t file) { return file < kPackages ? Package(file) : "-"; }
  static std::string Numbered(size_t n) {
    return AttachmentItem({HolderOfNumber("s.f", std::to_string(n)), 1});
  }
  AttachmentNumber Number(size_t n) { return {"s.f", std::to_string(n), Any(3) == 0}; }

  void PutFile(size_t n) {
    const Digest digest = Sha256({std::to_string(last_)});
    const Document file{
        .path = ParseItem(File(n)).key, .size = 1, .sha256 = digest, .chunks = {digest}};
    AppendRecord({.package = OwnPackage(n), .item = File(n), .payload = EncodeDocument(file)});
    living_.insert(File(n));
  }
  void PutNumbered(size_t n, bool chained) {
    Attachment row{"row/s.f/" + std::to_string(n), "-"};
    if (chained || Any(2) == 0) row.numbers = {Number(chained ? n + 1 : Any(kNumbers))};
    if (Any(4) == 0) {
      row.folder = Folder(Any(kFiles));
    } else {
      row.document = Any(8) == 0 ? "" : File(Any(kFiles));
    }
    AppendRecord({.item = Numbered(n), .payload = EncodeAttachment(row)});
  }
  void PutRow(size_t n) {
    const Attachment row{"row/s.t/" + std::to_string(n), Package(n), {Number(Any(kNumbers))}};
    AppendRecord({.package = row.package,
                  .item = row.row,
                  .documents = {File(Any(kFiles))},
                  .payload = std::to_string(last_)});
    AppendRecord({.item = AttachmentItem({HolderOfPackage(row.package), 2}),
                  .payload = EncodeAttachment(row)});
  }

  std::mt19937 random_;
  Files living_;
};

TEST(SameFilesTest, AllWalksAgree) {
  for (unsigned seed = 0; seed < 8; ++seed) {
    TangledLog log(seed);
    std::map<std::string, TangledLog::Files> ever, erased = log.Erased();
    for (int step = 0; step < 15; ++step) {
      if (step > 0) log.Change();
      for (size_t n = 0; n < TangledLog::kPackages; ++n) {
        const std::string package = TangledLog::Package(n);
        SCOPED_TRACE(testing::Message() << "seed " << seed << ", step " << step << ", " << package);
        const TangledLog::Files shown = log.Shown(package, false);
        ASSERT_EQ(log.Restored(package, {package}), shown);
        ASSERT_EQ(log.Restored(package, {}), shown);
        ever[package].merge(log.Shown(package, true));
        ASSERT_EQ(log.Proven(package), ever[package]);
        ASSERT_EQ(log.InHistory(package), ever[package]);
        ASSERT_TRUE(step > 0 || erased[package] == shown);
      }
    }
    // An erasure joins rows of different times, so it may warn of one package too many.
    erased = log.Erased();
    for (const auto& [package, files] : ever) {
      EXPECT_TRUE(std::ranges::includes(erased[package], files)) << "seed " << seed;
    }
  }
}

TEST(SameFilesTest, AFolderMissesItsFileAsLongAsItsRowNamesItWithoutABreak) {
  TangledLog log(1);
  const std::string lost = log.LoseFileOfFolder("p/new");
  for (int again = 0; again < 2; ++again) log.NameFolder(TangledLog::kPackages);
  EXPECT_TRUE(log.Shown("p/new", false).contains(lost));
  EXPECT_EQ(log.Restored("p/new", {"p/new"}), log.Shown("p/new", false));
  log.NameFolder(0);
  log.NameFolder(TangledLog::kPackages);
  EXPECT_FALSE(log.Shown("p/new", false).contains(lost));
  EXPECT_EQ(log.Restored("p/new", {}), log.Shown("p/new", false));
}

}  // namespace
}  // namespace kembar
