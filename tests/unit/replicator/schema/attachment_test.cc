// SPDX-License-Identifier: Apache-2.0
// attachment_test.cc — the short way to decode an attachment agrees with the JSON parser.
#include "replicator/schema/attachment.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace kembar {
namespace {

// Only the JSON parser accepts a space at the beginning.
void ExpectSameAsParsedAttachment(const std::string& payload) {
  const Result<Attachment> usual = DecodeAttachment(payload);
  const Result<Attachment> parsed = DecodeAttachment(" " + payload);
  ASSERT_EQ(usual.ok(), parsed.ok()) << payload;
  EXPECT_TRUE(!usual.ok() || *usual == *parsed) << payload;
}

TEST(AttachmentPayload, EachChangeOfOneByteIsReadAsByTheJsonParser) {
  const Attachment rows[] = {
      {.row = "row/public.dokumen/7",
       .package = "paket/1",
       .numbers = {{"public.content", "12"}, {"public.blob", "3", true}}},
      {.row = "row/public.content/12",
       .package = "-",
       .document = "document/a.pdf",
       .stated = {.size = 1'050, .algorithm = HashKind::kMd5, .hash = "0af3"},
       .name = "surat  penawaran.pdf"}};
  for (const Attachment& row : rows) {
    const std::string payload = EncodeAttachment(row);
    EXPECT_TRUE(*DecodeAttachment(payload) == row) << payload;
    for (size_t at = 0; at < payload.size(); ++at) {
      ExpectSameAsParsedAttachment(payload.substr(0, at));
      ExpectSameAsParsedAttachment(std::string(payload).erase(at, 1));
      for (const char byte : std::string_view("\"\\,:{}[]0-e. \n\x7f\xc3")) {
        ExpectSameAsParsedAttachment(std::string(payload).replace(at, 1, 1, byte));
        ExpectSameAsParsedAttachment(std::string(payload).insert(at, 1, byte));
      }
    }
  }
}

class RandomAttachments {
 public:
  explicit RandomAttachments(uint64_t seed) : random_(seed) {}

  Attachment Next() {
    Attachment row{.row = Text(), .package = Text()};
    for (size_t left = Below(3); left > 0; --left)
      row.numbers.push_back({Text(), Text(), Below(2) == 0});
    if (Below(2) == 0) row.document = Text();
    if (Below(8) == 0) row.folder = "document/a/";
    if (Below(8) == 0) row.watched.documents = {Text()};
    if (Below(2) == 0) row.name = Text();
    if (Below(2) == 0) row.stated.size = UINT64_MAX >> Below(64);
    row.stated.algorithm = static_cast<HashKind>(Below(4));
    if (row.stated.algorithm != HashKind::kNone) row.stated.hash = Text();
    return row;
  }

  // Puts a piece of `other`, which is often a whole field, in the place of some bytes.
  void Splice(const std::string& other, std::string* payload) {
    const auto at_field = [this](const std::string& text) {
      const size_t at = Below(text.size() + 1);
      return Below(4) == 0 ? at : std::min(text.find_first_of(",}", at), text.size());
    };
    const size_t from = at_field(other), to = std::max(from, at_field(other));
    const size_t at = at_field(*payload);
    const size_t replaced = Below(2) == 0 ? 0 : Below(20);
    payload->replace(at, replaced, other, from, to - from);
  }

 private:
  size_t Below(size_t end) { return random_() % end; }
  std::string Text() {
    constexpr std::string_view kOdd[] = {"\"",   "\\", "\n", "\x7f", "\xc3\xa9",
                                         "\xff", ",",  "}",  " "};
    std::string text(Below(4), 'a');
    if (Below(10) == 0) text += kOdd[Below(std::size(kOdd))];
    return text;
  }

  std::mt19937_64 random_;
};

TEST(AttachmentPayload, RandomRowsAndTheirMixturesAreReadAsByTheJsonParser) {
  for (uint64_t seed = 1; seed <= 3'000; ++seed) {
    SCOPED_TRACE(seed);
    RandomAttachments rows(seed);
    std::string payload = EncodeAttachment(rows.Next());
    for (int round = 0; round < 4; ++round) {
      ExpectSameAsParsedAttachment(payload);
      rows.Splice(EncodeAttachment(rows.Next()), &payload);
    }
  }
}

}  // namespace
}  // namespace kembar
