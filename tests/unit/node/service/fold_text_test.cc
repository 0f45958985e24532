// SPDX-License-Identifier: Apache-2.0
// fold_text_test.cc — lines fit the terminal, and commands can still be copied.
#include "node/service/fold_text.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

TEST(FoldText, BreaksAtBlanksAndKeepsTheIndent) {
  EXPECT_EQ(FoldText("  - satu dua tiga émpat lima\nenam\n", 17),
            "  - satu dua tiga\n    émpat lima\nenam\n");
  EXPECT_EQ(FoldText("satu dua", 0), "satu dua");
  EXPECT_EQ(FoldText("satuduatiga empat", 5), "satuduatiga\nempat");
}

TEST(FoldText, ItemsAndLabelsHaveAHangingIndent) {
  EXPECT_EQ(FoldText("12. satu dua tiga", 12), "12. satu dua\n    tiga");
  EXPECT_EQ(FoldText("[1/7] satu dua", 12), "[1/7] satu\n      dua");
  EXPECT_EQ(FoldText("Note: satu dua", 12), "Note: satu\n  dua");
  EXPECT_EQ(FoldText("12 satu dua tiga", 12), "12 satu dua\ntiga");
}

TEST(FoldText, KeepsACommandInOnePiece) {
  EXPECT_EQ(FoldText("if it is lost: kembarctl failover --to jambi; then wait", 40),
            "if it is lost:\n  kembarctl failover --to jambi;\nthen wait");
  EXPECT_EQ(FoldText("  sudo psql -c 'SELECT a, b FROM c' -d epns", 30),
            "  sudo psql -c \\\n      'SELECT a, b FROM c' \\\n      -d epns");
}

TEST(FoldText, KeepsALineOfAConfigurationInOnePiece) {
  EXPECT_EQ(FoldText(R"(the line exclude = ["a b", "c"] ends that)", 20),
            "the line\nexclude = [\"a b\", \"c\"]\nends that");
}

TEST(FoldHelp, KeepsTheDescriptionInItsColumn) {
  const std::string blanks(30, ' ');
  EXPECT_EQ(FoldHelp("  --to" + blanks.substr(6) + "satu dua tiga\n", 40),
            "  --to" + blanks.substr(6) + "satu dua\n" + blanks + "tiga\n");
}

}  // namespace
}  // namespace kembar
