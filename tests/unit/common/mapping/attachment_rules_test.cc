// SPDX-License-Identifier: Apache-2.0
// attachment_rules_test.cc — [[files]], [[linked]] and [[attachment]], and the values they name.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sstream>

#include "tools/common/mapping/mapping.h"

#include "tests/unit/assert_ok.h"

namespace kembar::mapping {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kOnePackage[] = "[[package]]\ntable = \"s.paket\"\nprefix = \"p/\"\n";
constexpr char kFilesRule[] =
    "[[files]]\ntable = \"s.blob\"\nnumber = \"no\"\npath = \"m->path\"\n";
constexpr char kAttachmentRule[] = "[[attachment]]\ntable = \"s.paket\"\ncolumn = \"kak\"\n";

TEST(RowTemplate, TakesColumnsFieldsAndFormats) {
  const capture::Row row{{"id", "day", "at", "m", "none", "a b"},
                         {"12345",
                          "2019-07-03",
                          "2019-12-31 18:05:09.5+00",
                          R"({"f": {"name": "a é.pdf", "n": 7}, "l": ["x", "y"], "z": null})",
                          {},
                          "v"}};
  const std::pair<const char*, capture::Value> cases[] = {
      {"a b", "v"},
      {"m->f->name", "a é.pdf"},
      {"m->l->1", "y"},
      {"{day:%Y/%m/%d}/{id}/{m->f->n}.pdf", "2019/07/03/12345/7.pdf"},
      {"{day:%y-%-m-%-d}", "19-7-3"},
      {"{at:%Y/%m/%d %H:%M:%S}", "2020/01/01 01:05:09"},
      {"{id:08}/{id:0..2}/{id:/1000}/{id:%100}/{id:9..12}", "00012345/12/12/45/"},
      {"x/{none}", {}},
      {"absent", {}},
      {"m->z", {}},
      {"m->f", {}},
      {"m->l->2", {}},
      {"day->f", {}},
      {"{id:%Y}", {}},
      {"{day:/10}", {}}};
  for (const auto& [text, value] : cases) {
    const Result<RowTemplate> parsed = RowTemplate::Parse(text);
    ASSERT_OK(parsed) << text;
    EXPECT_EQ(parsed->Of(row, int64_t{7} * 3'600), value) << text;
  }
  for (const char* wrong : {"{a", "a}", "{a}}", "{{a}}", "{}", "a->", "{a:%Q}", "{a:%}", "{a:8}",
                            "{a:3..1}", "{a:/0}", "{a:0999}"}) {
    EXPECT_EQ(RowTemplate::Parse(wrong).status().code(), Code::kInvalid) << wrong;
  }
}

TEST(AttachmentRules, ANumberHasOneSpelling) {
  EXPECT_THAT(NumbersIn("120.00"), ElementsAre("120"));
  EXPECT_THAT(NumbersIn("120  "), ElementsAre("120"));
  EXPECT_THAT(NumbersIn("1.50"), ElementsAre("1.50"));
  EXPECT_THAT(NumbersIn("{1,NULL,2.0}"), ElementsAre("1", "2"));
  EXPECT_THAT(NumbersIn(R"(["a", 2])"), ElementsAre("a", "2"));
  EXPECT_THAT(NumbersIn("a,\xff"), ElementsAre("a%2C%FF"));
  for (const char* none : {"", " ", "{}", "[]"}) EXPECT_THAT(NumbersIn(none), ElementsAre());
}

TEST(AttachmentRules, AHashHasOneSpelling) {
  const std::string md5 = "0cc175b9c0f1b6a831c399e269772661";  // of "a", RFC 1321
  for (const char* written :
       {"0CC175B9C0F1B6A831C399E269772661", "\\x0cc175b9c0f1b6a831c399e269772661",
        "cc175b9c0f1b6a831c399e269772661", "DMF1ucDxtqgxw5niaXcmYQ==\n"}) {
    EXPECT_EQ(HashInHex(written, HashKind::kMd5), md5) << written;
  }
  EXPECT_EQ(HashInHex("no hash", HashKind::kMd5), "no%20hash");
}

TEST(AttachmentRules, SayWhatARowHolds) {
  const Result<Mapping> mapping = Mapping::Parse(
      std::string(kOnePackage) + kFilesRule +
          "base = \"/srv/\"\nsize = \"m->size\"\nhash = \"h\"\nalgorithm = \"sha1\"\n" +
          kAttachmentRule + "none = \"0\"\n",
      "m");
  ASSERT_OK(mapping);
  const AttachmentRules& rules = mapping->attachments();
  EXPECT_THAT(rules.Of({"s", "paket"}, {{"kak"}, {"{7,0,7}"}}).attachment.numbers,
              ElementsAre(AttachmentNumber{"s.blob", "7"}));
  const RowAttachments file = rules.Of(
      {"s", "blob"}, {{"no", "m", "h"}, {"7.0", R"({"path":"/srv/a b","size":"12"})", "ab"}});
  EXPECT_EQ(file.holder, HolderOfNumber("s.blob", "7"));
  EXPECT_EQ(file.attachment.document, "document/a%20b");
  EXPECT_EQ(file.attachment.stated, (StatedFile{12, HashKind::kSha1, std::string(38, '0') + "ab"}));
  EXPECT_EQ(*DecodeAttachment(EncodeAttachment(file.attachment)), file.attachment);
  const RowAttachments outside =
      rules.Of({"s", "blob"}, {{"no", "m", "h"}, {"8", R"({"path":"../etc"})", {}}});
  EXPECT_EQ(outside.attachment.document, "");
  EXPECT_EQ(outside.attachment.stated, StatedFile());
  for (const char* wrong : {"", "[]", R"({"row":1})", R"({"row":"","package":"","numbers":[1]})"}) {
    EXPECT_EQ(DecodeAttachment(wrong).status().code(), Code::kCorrupt) << wrong;
  }
}

TEST(AttachmentRules, GiveAFileItsOwnName) {
  const Result<Mapping> mapping =
      Mapping::Parse(std::string(kOnePackage) + kFilesRule + "name = \"m->name\"\n", "m");
  ASSERT_OK(mapping);
  const auto of = [&mapping](const char* json) {
    return mapping->attachments().Of({"s", "blob"}, {{"no", "m"}, {"7", json}}).attachment;
  };
  const Attachment named = of(R"({"path":"1.bin","name":" Dokumen\nPemilihan.pdf "})");
  EXPECT_EQ(named.name, "Dokumen Pemilihan.pdf");
  EXPECT_EQ(*DecodeAttachment(EncodeAttachment(named)), named);
  EXPECT_EQ(EncodeAttachment(of(R"({"path":"1.bin"})")),
            R"({"row":"","package":"","document":"document/1.bin"})");
  EXPECT_EQ(OwnFileName(std::string("a\xe2\x80") + "\xae" + "fdp.exe\xff"), "a fdp.exe\uFFFD");
  EXPECT_EQ(OwnFileName(std::string(254, 'a') + "é"), std::string(254, 'a'));
}

TEST(AttachmentRules, MistakesAreNamed) {
  const std::string files = kFilesRule, attachment = kAttachmentRule;
  const std::pair<std::string, const char*> cases[] = {
      {attachment, "exactly one [[files]]"},
      {files + files, "s.blob appears twice"},
      {files + "hash = \"h\"\n", "hash and algorithm go together"},
      {files + "hash = \"h\"\nalgorithm = \"crc\"\n", "no known kind of hash"},
      {files + "zone = \"WIB\"\n", "no time zone"},
      {files + "size = \"{n\"\n", "brace"},
      {files + attachment + "to = \"s.other\"\n", "s.other is the table of no [[files]]"},
      {files + "[[attachment]]\ntable = \"s.vendor\"\ncolumn = \"c\"\n", "belongs to no package"}};
  for (const auto& [rules, words] : cases) {
    EXPECT_THAT(Mapping::Parse(kOnePackage + rules, "m").status().message(), HasSubstr(words));
  }
  const capture::TableShape blob{
      .name = {"s", "blob"}, .root = {"s", "blob"}, .columns = {{"no"}, {"mm"}}};
  EXPECT_THAT(Mapping::Parse(files, "m")->CheckAgainst({&blob}).message(),
              HasSubstr("s.blob has no column \"m\""));
}

TEST(StoredMapping, HasOneFormForTheSameRules) {
  EXPECT_EQ(Mapping::Parse(kOnePackage, "m")->stored(),
            Mapping::Parse("# a note\n" + std::string(kOnePackage), "m")->stored());
  const std::string text = std::string(kOnePackage) + kFilesRule + "base = '''\n/é \"\\'''\n" +
                           kAttachmentRule + "optional = true\n";
  const std::string stored = Mapping::Parse(text, "m")->stored();
  for (const std::string& again : {stored, TextOfMapping(stored)}) {
    const Result<Mapping> read = Mapping::Parse(again, "m");
    ASSERT_OK(read);
    EXPECT_EQ(read->stored(), stored);
    EXPECT_EQ(read->attachments().tables().at(0).base, "/é \"\\");
    EXPECT_TRUE(read->attachments().columns().at(0).optional);
  }
}

// Otherwise an upgraded agent would copy its whole database again.
TEST(StoredMapping, TheFormOfEarlierReleasesGivesTheSameRules) {
  const std::string files = "[[files]]\ntable = 's.blob'\nnumber = 'no'\npath = '{no:md5}'\n";
  const std::string today = Mapping::Parse(kOnePackage + files + kAttachmentRule, "m")->stored();
  EXPECT_TRUE(today.contains(" [[files]]\n")) << "0.9.0 counts this text";
  for (const std::string prefix : {"#+ ", "#* ", "#[0.4] "}) {
    std::string old =
        "# The lines that begin with #+ are rules, too. Kembar 0.1 does not know them.\n";
    std::istringstream lines(TextOfMapping(today));
    for (std::string line; std::getline(lines, line);)
      old += (line.empty() ? "" : prefix + line) + "\n";
    EXPECT_EQ(Mapping::Parse(old, "m")->stored(), today);
    EXPECT_EQ(AssignmentOfMapping(old), Assignment::kByRows);
  }
}

TEST(StoredMapping, TellsHowDocumentsAreAssigned) {
  const std::string by_path = "[[ document ]]  # by folder\npath = \"{key}/*\"\npackage = \"p\"\n";
  const std::string column = "[[document_column]]\ncolumn = \"c\"\ntable = ";
  const std::pair<std::string, Assignment> cases[] = {
      {"# [[document]]\n", Assignment::kNone},
      {by_path, Assignment::kByPath},
      {column + "\"s.paket\"\n", Assignment::kByRows},
      {column + "\"s.blob\"\n", Assignment::kNone},
      {kFilesRule, Assignment::kNone},
      {kFilesRule + by_path, Assignment::kByPath},
      {kFilesRule + by_path + kAttachmentRule, Assignment::kByRows}};
  for (const auto& [rules, assignment] : cases) {
    const std::string stored = Mapping::Parse(kOnePackage + rules, "m")->stored();
    EXPECT_EQ(AssignmentOfMapping(stored), assignment) << rules;
    EXPECT_EQ(Mapping::Parse(stored, "m")->stored(), stored);
  }
}

}  // namespace
}  // namespace kembar::mapping
