// SPDX-License-Identifier: Apache-2.0
// mailed_text_test.cc — proofs, keys and passwords as mail programs and people leave them.
#include "tools/copies/import/mailed_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"

namespace kembar::import {
namespace {

std::string MailedAsUtf16(std::string_view ascii) {
  std::string bytes = "\xff\xfe";
  for (const char c : ascii) bytes += {c, '\0'};
  return bytes;
}

TEST(Mailed, AProofGetsBackItsBytes) {
  const std::string written = "kembar-proof/v1\nrecord QQ== Qg==\n\n\u2014 tebo c2ln\n";
  for (const std::string& mailed :
       {written, "\uFEFF" + written + "\n\n", "\n" + written.substr(0, written.size() - 1),
        std::string("kembar-proof/v1\r\nrecord QQ== Qg== \r\n\r\n\u2014 tebo c2ln\r\n"),
        std::string("kembar-proof/v1\rrecord QQ== Qg==\r\r- tebo c2ln\r"),
        std::string("kembar-proof/v1\r\r\nrecord QQ== Qg==\r\r\n? tebo c2ln")}) {
    EXPECT_EQ(*ProofAsWritten(mailed), written) << mailed;
  }
  EXPECT_EQ(*ProofAsWritten(" \n"), "");
}

TEST(Mailed, KeysAreReadAsTheyAreTypedFromALetter) {
  const std::string key = "tebo.go.id/tebo+f5170eac+AT0zjl4+0Z/YwA7cMcoJGdu8XsYV6oZ56gtpTu349VbM";
  for (const std::string& typed :
       {"\uFEFF " + key + "\u00a0\r\n\r\n" + key, std::string("# Surat 7\r\n" + key + "\r\n"),
        std::string(
            "Tebo.go.id/tebo + F5170EAC + AT0z jl4+0Z/YwA7cMcoJ\nGdu8XsYV6oZ56gtpTu349VbM")}) {
    const auto keys = ReadTypedKeys(typed);
    ASSERT_OK(keys);
    ASSERT_EQ(keys->size(), 1U);
    EXPECT_EQ(FormatNoteKey(keys->front()), key);
  }
  std::string wrong = key;
  wrong[wrong.find("l4")] = 'I';
  const Status refused = ReadTypedKeys(key + "\n\n" + wrong + "\n" + key).status();
  EXPECT_THAT(refused.message(), testing::HasSubstr("line 3: the id"));
}

TEST(Mailed, APasswordIsItsFirstLine) {
  for (const std::string& file :
       {std::string("\uFEFFkata sandi\r\nlain"), std::string("\n kata sandi \t\r"),
        std::string("kata sandi\r\n")}) {
    EXPECT_EQ(*FirstTypedLine(file), "kata sandi");
  }
}

TEST(Mailed, OtherTextThanUtf8IsRefused) {
  for (const std::string& bytes :
       {MailedAsUtf16("a\n"), MailedAsUtf16("a\n").substr(2), std::string("caf\xe9")}) {
    for (const Status& refused : {FirstTypedLine(bytes).status(), ProofAsWritten(bytes).status(),
                                  ReadTypedKeys(bytes).status()})
      EXPECT_THAT(refused.ToString(), testing::HasSubstr("line 1 is not UTF-8"));
  }
}

}  // namespace
}  // namespace kembar::import
