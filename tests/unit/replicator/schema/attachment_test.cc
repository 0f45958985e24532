// SPDX-License-Identifier: Apache-2.0
// attachment_test.cc — the short way to decode an attachment agrees with the JSON parser.
#include "replicator/schema/attachment.h"

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace kembar
