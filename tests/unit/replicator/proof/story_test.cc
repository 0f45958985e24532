// SPDX-License-Identifier: Apache-2.0
// story_test.cc — what a proof tells of each document, and what it keeps of other packages.
#include "replicator/proof/story.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/unit/assert_ok.h"
#include "tests/unit/replicator/proof/proven_log.h"

namespace kembar::proof {
namespace {

// The contents of the tests have different sizes, so a size names a content.
class ProofStoryTest : public ProvenLog {
 protected:
  // "PATH STATE: SIZE WAY END, …; PATH …". The way is "?" if the version never belonged.
  std::string StoriesText(bool with_shared = false) {
    SignBoth();
    const Result<ProofFile> file = Make({.with_shared = with_shared});
    if (!file.ok()) return file.status().ToString();
    for (const BytesWithPath& record : file->records) {
      EXPECT_TRUE(with_shared || record.bytes.find("RAHASIA") == std::string::npos);
    }
    const Result<Verified> verified = Verify(Sealed(FormatProof(*file)), kept_.keys);
    if (!verified.ok()) return verified.status().ToString();
    std::string text;
    for (const FileStory& story : FileStories(kOurs, verified->entries)) {
      text += (text.empty() ? "" : "; ") + StoryText(story);
    }
    return text;
  }

  static std::string StoryText(const FileStory& story) {
    constexpr const char* kStates[] = {"present", "deleted", "detached", "missing", "withheld"};
    constexpr const char* kWays[] = {" own", " row", " number"};
    constexpr const char* kEnds[] = {"", " replaced", " deleted", " withheld"};
    std::string text = story.item.substr(story.item.find('/') + 1) + " ";
    text += kStates[static_cast<size_t>(story.state)];
    if (story.withheld > 0) text += " (" + std::to_string(story.withheld) + " withheld)";
    for (const FileVersion& version : story.versions) {
      text += &version == &story.versions.front() ? ": " : ", ";
      text += std::to_string(version.document.size);
      text += version.belongs_from == 0 ? " ?" : kWays[static_cast<size_t>(version.way)];
      text += kEnds[static_cast<size_t>(version.end)];
      if (version.contradicted) text += " contradicted";
    }
    return text;
  }
};

TEST_F(ProofStoryTest, ShowsEachVersionOfAnOwnDocument) {
  File(kOurs, "a", "1");
  File(kTheirs, "b", "RAHASIA");
  File(kOurs, "a", "1");
  EXPECT_EQ(StoriesText(), "a present: 1 own");
  File(kOurs, "a", "22");
  File(kOurs, "a", "1");
  Delete(kOurs, "document/a");
  EXPECT_EQ(StoriesText(), "a deleted: 1 own replaced, 2 own replaced, 1 own deleted");
  File(kOurs, "a", "1");
  EXPECT_EQ(StoriesText(), "a present: 1 own replaced, 2 own replaced, 1 own deleted, 1 own");
}

TEST_F(ProofStoryTest, FollowsARowThatNamesAnotherFile) {
  Row(kOurs, "row/bid", "a");
  EXPECT_EQ(StoriesText(), "a missing");
  File(kNoPackage, "a", "1");
  File(kNoPackage, "aa", "RAHASIA");
  File(kNoPackage, "b", "22");
  EXPECT_EQ(StoriesText(), "a present: 1 row");
  Row(kOurs, "row/bid", "b");
  EXPECT_EQ(StoriesText(), "a detached: 1 row; b present: 2 row");
}

TEST_F(ProofStoryTest, FollowsNumbersInAnyOrderAndThroughACircle) {
  File(kNoPackage, "a", "1");
  Number("7", Attachment{.row = "row/amplop/7",
                         .package = kNoPackage,
                         .numbers = {{"content", "7"}, {"content", "8"}}});
  Row(kOurs, "row/bid");
  const std::string held = Hold(kOurs, "row/bid", "7");
  Hold(kTheirs, "row/their-bid", "7");
  Number("8", Attachment{.row = "row/content/8",
                         .package = kNoPackage,
                         .document = "document/a",
                         .stated = {.size = 1}});
  EXPECT_EQ(StoriesText(), "a present: 1 number");
  File(kNoPackage, "a", "22");
  EXPECT_EQ(StoriesText(), "a present: 1 number replaced, 2 number contradicted");
  Delete(kNoPackage, held);
  EXPECT_EQ(StoriesText(), "a detached: 1 number replaced, 2 number contradicted");
}

TEST_F(ProofStoryTest, ANumberThatIsUsedAgainGivesNoFileOfAnotherPackage) {
  Row(kOurs, "row/bid");
  const std::string held = Hold(kOurs, "row/bid", "7");
  Number("7", "a");
  File(kNoPackage, "a", "1");
  Delete(kNoPackage, held);
  Hold(kTheirs, "row/their-bid", "7");
  File(kNoPackage, "a", "22");
  File(kNoPackage, "a", "333");
  Number("7", "RAHASIA");
  File(kNoPackage, "RAHASIA", "4444");
  EXPECT_EQ(StoriesText(), "a detached (1 withheld): 1 number withheld");
}

TEST_F(ProofStoryTest, ADeletedNumberLeadsNowhere) {
  Row(kOurs, "row/bid");
  Hold(kOurs, "row/bid", "7");
  File(kNoPackage, "a", "1");
  Delete(kNoPackage, Number("7", "a"));
  File(kNoPackage, "a", "22");
  EXPECT_EQ(StoriesText(), "a detached: 1 number replaced, 2 ?");
}

TEST_F(ProofStoryTest, ShowsAnEarlierContentUnlessAnotherPackageHadThePath) {
  for (const char* path : {"a", "b"}) File(kNoPackage, path, "1");
  Row(kTheirs, "row/their-bid", "b");
  Delete(kTheirs, "row/their-bid");
  for (const char* path : {"a", "b"}) {
    File(kNoPackage, path, "22");
    Row(kOurs, std::string("row/") + path, path);
  }
  EXPECT_EQ(StoriesText(), "a present: 1 ? replaced, 2 row; b present (1 withheld): 2 row");
}

TEST_F(ProofStoryTest, AChangedMappingIsNoDeletion) {
  File(kNoPackage, "a", "1");
  File(kTheirs, "b", "22");
  Move(kNoPackage, kOurs, "a", "1");
  Move(kTheirs, kOurs, "b", "22");
  EXPECT_EQ(StoriesText(), "a present: 1 own; b present (1 withheld): 2 own");
  Move(kOurs, kNoPackage, "a", "1");
  Move(kOurs, kTheirs, "b", "22");
  File(kTheirs, "b", "333");
  EXPECT_EQ(StoriesText(), "a detached: 1 own; b detached (2 withheld): 2 own withheld");
  EXPECT_EQ(StoriesText(/*with_shared=*/true),
            "a detached: 1 own; b detached: 2 own replaced, 3 ?");
}

TEST_F(ProofStoryTest, WithholdsRecordsThatNameAnotherPackageUnlessAsked) {
  File(kTheirs, "a", "1");
  Row(kOurs, "row/bid", "a");
  File(kNoPackage, "b", "22");
  Number("7", "b", kTheirs);
  Hold(kOurs, "row/bid", "7");
  EXPECT_EQ(StoriesText(), "a withheld (1 withheld)");
  EXPECT_EQ(Make()->withheld.size(), 2U);
  EXPECT_EQ(StoriesText(/*with_shared=*/true), "a present: 1 row; b present: 2 number");
}

TEST_F(ProofStoryTest, TakesNoRecordOfAnotherPackageAsItsOwn) {
  Row(kOurs, "row/paket");
  File(kTheirs, "a", "1");
  File(kNoPackage, "b", "22");
  Row(kTheirs, "row/their-bid", "b");
  Hold(kTheirs, "row/their-bid", "7");
  Number("7", "b");
  SignBoth();
  // A dishonest maker adds true records of the other package.
  ProofFile file = *Make();
  const ProofFile theirs = *Make({.package = kTheirs});
  file.records.insert(file.records.end(), theirs.records.begin(), theirs.records.end());
  const Result<Verified> verified = VerifyContent(file, kept_.keys);
  ASSERT_OK(verified);
  EXPECT_EQ(FileStories(kTheirs, verified->entries).size(), 2U);
  EXPECT_TRUE(FileStories(kOurs, verified->entries).empty());
}

TEST(ProofItemStories, FindAContentInEachVersionThatIsNoDeletion) {
  std::vector<RecordView> entries;
  const auto add = [&entries](const char* package, const char* item, const char* payload,
                              RecordKind kind = RecordKind::kPut) {
    RecordView& record = entries.emplace_back();
    record.index = entries.size();
    record.kind = kind;
    record.package = package;
    record.item = item;
    record.payload = payload;
  };
  add("ours", "row/same", "1");
  add("ours", "row/same", "1");
  add("theirs", "row/same", "2");
  add("ours", "row/edited", "2");
  add("ours", "row/edited", "1");
  add("ours", "row/gone", "1");
  add("ours", "row/gone", "1", RecordKind::kDelete);
  std::string text;
  for (const ContentMatch& one : FindContent({}, ItemStories("ours", entries), Sha256({"1"}))) {
    text += one.item + " " + std::to_string(one.version) + "/" + std::to_string(one.versions) +
            " from " + std::to_string(one.belongs_from) + (one.changed ? " changed; " : "; ");
  }
  EXPECT_EQ(text,
            "row/edited 2/2 from 5 changed; row/gone 1/2 from 6 changed; row/same 1/2 from 1; "
            "row/same 2/2 from 2; ");
}

}  // namespace
}  // namespace kembar::proof
