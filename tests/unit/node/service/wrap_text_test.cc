// SPDX-License-Identifier: Apache-2.0
// wrap_text_test.cc — lines fit the terminal, and commands can still be copied.
#include "node/service/wrap_text.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

TEST(FoldText, KeepsATitleBesideItsTenderCode) {
  EXPECT_EQ(WrapText("1002  Jalan Desa Sumay\n", 17), "1002  Jalan Desa\n      Sumay\n");
}

TEST(FoldText, BreaksAtBlanksAndKeepsTheIndent) {
  EXPECT_EQ(WrapText("  - satu dua tiga émpat lima\nenam\n", 17),
            "  - satu dua tiga\n    émpat lima\nenam\n");
  EXPECT_EQ(WrapText("satu dua", 0), "satu dua");
  EXPECT_EQ(WrapText("satuduatiga empat", 5), "satuduatiga\nempat");
}

TEST(FoldText, ItemsAndLabelsHaveAHangingIndent) {
  EXPECT_EQ(WrapText("12. satu dua tiga", 12), "12. satu dua\n    tiga");
  EXPECT_EQ(WrapText("[1/7] satu dua", 12), "[1/7] satu\n      dua");
  EXPECT_EQ(WrapText("Note: satu dua", 12), "Note: satu\n  dua");
  EXPECT_EQ(WrapText("12 satu dua tiga", 12), "12 satu dua\ntiga");
}

TEST(FoldText, KeepsACommandInOnePiece) {
  EXPECT_EQ(WrapText("if it is lost: kembarctl failover --to jambi; then wait", 40),
            "if it is lost:\n  kembarctl failover --to jambi;\nthen wait");
  EXPECT_EQ(WrapText("  sudo psql -c 'SELECT a, b FROM c' -d epns", 30),
            "  sudo psql -c \\\n      'SELECT a, b FROM c' \\\n      -d epns");
}

TEST(FoldText, KeepsALineOfAConfigurationInOnePiece) {
  EXPECT_EQ(WrapText(R"(the line exclude = ["a b", "c"] ends that)", 20),
            "the line\nexclude = [\"a b\", \"c\"]\nends that");
}

TEST(FoldHelp, KeepsTheDescriptionInItsColumn) {
  const std::string blanks(30, ' ');
  EXPECT_EQ(WrapHelp("  --to" + blanks.substr(6) + "satu dua tiga\n", 40),
            "  --to" + blanks.substr(6) + "satu dua\n" + blanks + "tiga\n");
}

}  // namespace
}  // namespace kembar
