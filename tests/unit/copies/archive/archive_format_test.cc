// SPDX-License-Identifier: Apache-2.0
// archive_format_test.cc — the key on paper, the names of objects, their bytes, and the report.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/service/random.h"
#include "replicator/base/time.h"
#include "replicator/health/evidence/archive.h"
#include "tests/unit/assert_ok.h"
#include "tools/copies/archive/config.h"
#include "tools/copies/archive/format.h"

namespace kembar::archive {
namespace {

using ::testing::HasSubstr;

ArchiveKey CountingKey() {
  std::string secret;
  while (secret.size() < ArchiveKey::kBytes) secret += static_cast<char>(secret.size() * 9);
  return ArchiveKey(secret);
}

TEST(ArchiveKey, IsReadAsPeopleTypeIt) {
  const std::string paper = CountingKey().Paper();
  const std::string signs = paper.substr(paper.find('\n') + 1);
  std::string sloppy = "\xef\xbb\xbf# from the safe\r\n", one_line;
  for (const char c : signs) {
    sloppy += c == '0' ? 'o' : c == '1' ? 'l' : c == ' ' ? '-' : static_cast<char>(std::tolower(c));
    if (c != '\n') one_line += c;
  }
  for (const std::string& typed : {paper, signs, sloppy, one_line}) {
    const Result<ArchiveKey> key = ArchiveKey::FromPaper(typed);
    ASSERT_OK(key) << typed;
    EXPECT_EQ(key->Paper(), paper);
  }
}

TEST(ArchiveKey, EveryTypingMistakeIsFoundInItsLine) {
  const std::string paper = CountingKey().Paper();
  const size_t first = paper.find('\n') + 1, line_bytes = 20;
  for (size_t at = first; at < paper.size(); ++at) {
    if (paper[at] == ' ' || paper[at] == '\n') continue;
    std::vector<std::string> mistakes = {std::string(paper).erase(at, 1), paper};
    std::swap(mistakes[1][at], mistakes[1][at + 1]);
    if (paper[at + 1] == ' ' || paper[at + 1] == '\n' || mistakes[1] == paper) mistakes.pop_back();
    for (const char other : std::string("0123456789ABCDEFGHJKMNPQRSTUVWXYZ?")) {
      if (other != paper[at]) mistakes.emplace_back(paper)[at] = other;
    }
    for (const std::string& typed : mistakes) {
      ASSERT_THAT(ArchiveKey::FromPaper(typed).status().message(),
                  HasSubstr("line " + std::to_string((at - first) / line_bytes + 1)))
          << typed;
    }
  }
  const std::string turned = paper.substr(first + line_bytes) + paper.substr(first, line_bytes);
  EXPECT_FALSE(ArchiveKey::FromPaper(turned).ok());
  EXPECT_FALSE(ArchiveKey::FromPaper("").ok());
}

TEST(ArchiveFormat, NoChangedByteOfANameOrAnObjectPasses) {
  const ArchiveKey key = CountingKey();
  const std::vector<std::string> blocks = {std::string(300, 'a'), RandomBytes(40)};
  StepHead head;
  head.log = "tebo";
  for (const std::string& block : blocks) {
    head.blocks.push_back({BlockKind::kChunk, block.size(), Sha256({block})});
  }
  const std::string bytes = EncodeHead(head), salt = RandomBytes(kSaltBytes);
  const StepName step = NameStep(key, LogFolder(key, "tebo"), nullptr, bytes);
  const std::string name = HeadObject(step), sealed = SealHead(key, step, salt, bytes);
  const std::string pack = SealPack(key, step, salt, blocks);
  const auto opens = [&](const StepName& as, const std::string& object) {
    std::vector<std::string> contents(blocks.size());
    return OpenPack(key, as, head.blocks, object, &contents) && contents == blocks;
  };
  const auto changed = [](std::string text, size_t at) {
    text[at] ^= 1;
    return text;
  };
  ASSERT_TRUE(ParseHeadObject(key, name) == step);
  ASSERT_OK(OpenHead(key, step, sealed));
  ASSERT_TRUE(opens(step, pack));
  EXPECT_LT(pack.size(), 300U) << "it is compressed";
  for (size_t at = 0; at < name.size(); ++at) EXPECT_FALSE(ParseHeadObject(key, changed(name, at)));
  for (size_t at = 0; at < sealed.size(); ++at) {
    EXPECT_EQ(OpenHead(key, step, changed(sealed, at)).status().code(), Code::kCorrupt) << at;
  }
  for (size_t at = 0; at < pack.size(); ++at) {
    EXPECT_FALSE(opens(step, changed(pack, at)) || opens(step, pack.substr(0, at))) << at;
  }
  const StepName next = NameStep(key, step.folder, &step, bytes);
  EXPECT_FALSE(OpenHead(key, next, sealed).ok() || opens(next, pack)) << "moved to another name";
  // Not even an owner of the key can give a name another content.
  head.written_us = 1;
  EXPECT_FALSE(OpenHead(key, step, SealHead(key, step, salt, EncodeHead(head))).ok());
  EXPECT_FALSE(opens(step, SealPack(key, step, salt, {blocks[0], RandomBytes(40)})));
}

TEST(ArchiveFormat, ANewerFormatIsRefusedByName) {
  const ArchiveKey key = CountingKey();
  const StepName step = NameStep(key, LogFolder(key, "tebo"), nullptr, "new");
  std::string object = "KEMBARA\3" + RandomBytes(kSaltBytes);
  ObjectCipher(key, object, HeadObject(step)).Seal(0, "new", &object);
  EXPECT_THAT(OpenHead(key, step, object).status().message(), HasSubstr("has format 3"));
}

TEST(ArchiveConfig, NeedsEitherABucketOrADirectory) {
  const std::string start = "[archive]\nkey_file = 'k'\n", disk = "directory = 'usb'\n";
  const std::string bucket =
      "endpoint = 'https://s3.example'\nbucket = 'arsip'\naccess_key = 'a'\nsecret_key_file = "
      "'s'\n";
  EXPECT_EQ(ParseConfig(start + disk, "/etc/a.toml")->directory, "/etc/usb");
  EXPECT_EQ(ParseConfig(start + bucket, "/etc/a.toml")->name, "arsip");
  for (const std::string& text : {start, start + disk + bucket}) {
    EXPECT_THAT(ParseConfig(text, "a.toml").status().message(), HasSubstr("either a bucket or"));
  }
}

TEST(ArchiveReports, RaiseTheirAlarmsInTime) {
  constexpr int64_t kThen = 1'800'000'000'000'000, kHour = kDayUs / 24;
  ArchiveReport report{.name = "arsip", .begun_us = kThen, .overdue_s = 3 * 3'600};
  const auto alarm_at = [&report](int64_t after_us) {
    const ArchiveReport read = DecodeArchiveReport(EncodeArchiveReport(report));
    const std::vector<Alarm> alarms = ArchiveAlarms(read, kThen + after_us);
    return alarms.empty() ? "" : InfoOf(alarms.front().condition).id;
  };
  EXPECT_EQ(alarm_at(2 * kHour), "");
  EXPECT_EQ(alarm_at(3 * kHour), "archive-late");
  report.failure = "no answer";
  EXPECT_EQ(alarm_at(0), "archive-fails") << "it has never worked";
  report.written_us = kThen + kHour;
  report.locked_until_us = kThen + 365 * kDayUs;
  EXPECT_EQ(alarm_at(3 * kHour), "");
  EXPECT_EQ(alarm_at(334 * kDayUs), "archive-fails");
  EXPECT_EQ(alarm_at(336 * kDayUs), "archive-locks-end");
  report.damage = "step 2";
  EXPECT_EQ(alarm_at(kHour), "archive-damaged");
  report.given_up = true;
  EXPECT_EQ(alarm_at(400 * kDayUs), "");
  EXPECT_NE(DecodeArchiveReport("{}").damage, "");
}

}  // namespace
}  // namespace kembar::archive
