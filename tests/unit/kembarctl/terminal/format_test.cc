// SPDX-License-Identifier: Apache-2.0
// format_test.cc — what people see: exact money, tables that fit, clean bars.
#include "tools/kembarctl/terminal/format.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <limits>

namespace kembar {
namespace {

// The reader's language for one test.
struct Reads {
  explicit Reads(const char* language) { setenv("KEMBAR_LANG", language, 1); }
  ~Reads() { unsetenv("KEMBAR_LANG"); }
};

TEST(ReaderLanguage, ComesFromTheEnvironment) {
  const Reads reader("");  // as if it were not set
  setenv("LC_ALL", "id_ID.UTF-8", 1);
  EXPECT_EQ(ReaderLanguage(), Language::kIndonesian);
  setenv("KEMBAR_LANG", "en", 1);
  EXPECT_EQ(ReaderLanguage(), Language::kEnglish);
  unsetenv("LC_ALL");
}

TEST(FormatRupiah, GroupsAsTheReaderDoes) {
  const Reads indonesian("id");
  EXPECT_EQ(ctl::FormatRupiah("999995334.78"), "Rp 999.995.334,78");
  const Reads english("en");
  EXPECT_EQ(ctl::FormatRupiah("1234567890"), "Rp 1,234,567,890");
  EXPECT_EQ(ctl::FormatRupiah("899369196.4"), "Rp 899,369,196.40");
  EXPECT_EQ(ctl::FormatRupiah("0"), "Rp 0");
  EXPECT_EQ(ctl::FormatRupiah("0001000.00"), "Rp 1,000");
  EXPECT_EQ(ctl::FormatRupiah("-1500.5"), "-Rp 1,500.50");
  EXPECT_EQ(ctl::FormatRupiah("123456789012345678901234567.05"),
            "Rp 123,456,789,012,345,678,901,234,567.05");
}

TEST(FormatRupiah, NeitherRoundsNorInvents) {
  EXPECT_EQ(ctl::FormatRupiah("1.005"), "Rp 1.005");
  EXPECT_EQ(ctl::FormatRupiah("1.999000"), "Rp 1.999");
  EXPECT_EQ(ctl::FormatRupiah("1.5000"), "Rp 1.50");
  EXPECT_EQ(ctl::FormatRupiah(""), "-");
  for (const char* odd : {"1e9", "1.", "-", "n/a"}) EXPECT_EQ(ctl::FormatRupiah(odd), odd);
}

TEST(FormatNumbers, CountsAndBytes) {
  EXPECT_EQ(ctl::FormatCount(std::numeric_limits<uint64_t>::max()), "18,446,744,073,709,551,615");
  EXPECT_EQ(BytesText(0, ReaderLanguage()), "0 B");
  EXPECT_EQ(BytesText(999, ReaderLanguage()), "999 B");
  EXPECT_EQ(BytesText(1000, ReaderLanguage()), "1 kB");
  EXPECT_EQ(BytesText(14950, ReaderLanguage()), "14.9 kB");
  EXPECT_EQ(BytesText(800'000'000, ReaderLanguage()), "800 MB");
  EXPECT_EQ(BytesText(std::numeric_limits<uint64_t>::max(), ReaderLanguage()), "18.4 EB");
}

TEST(Display, CountsColumnsNotBytes) {
  EXPECT_EQ(DisplayWidth(""), 0U);
  EXPECT_EQ(DisplayWidth("Rehab"), 5U);
  EXPECT_EQ(DisplayWidth("é…"), 2U);
  EXPECT_EQ(DisplayWidth("e\u0301"), 1U);
  EXPECT_EQ(DisplayWidth("漢字"), 4U);
  EXPECT_EQ(DisplayWidth("🚧"), 2U);
  EXPECT_EQ(DisplayWidth("\xff\xc3"), 2U);
}

TEST(Display, MakesTextHarmless) {
  EXPECT_EQ(ctl::Printable("a\r\nb\tc"), "a  b c");
  EXPECT_EQ(ctl::Printable("a\x1b[31mb\x7f"), "a\ufffd[31mb\ufffd");
  EXPECT_EQ(ctl::Printable("a\u009b31m"), "a\ufffd31m");
  EXPECT_EQ(ctl::Printable("a\u202eb"), "a\ufffdb");
  EXPECT_EQ(ctl::Printable("a\xff\xed\xa0\x80z"), "a\ufffd\ufffd\ufffd\ufffdz");
  EXPECT_EQ(ctl::Printable("é漢🏗"), "é漢🏗");
}

std::string Packages(size_t width) {
  return ctl::TableText({{"PACKAGE", "TITLE", "VALUE"},
                         {"rup/1", "Pengadaan Bus Sekolah Koridor Empat", "Rp 1"},
                         {"rup/352749", "Gedung é", "Rp 4,500,000"}},
                        width, {2});
}

TEST(TableTest, AlignsColumns) {
  EXPECT_EQ(Packages(0),
            "PACKAGE     TITLE                                       VALUE\n"
            "rup/1       Pengadaan Bus Sekolah Koridor Empat          Rp 1\n"
            "rup/352749  Gedung é                             Rp 4,500,000\n");
}

TEST(TableTest, WithoutHeadersHasNoLineForThem) {
  EXPECT_EQ(ctl::TableText({ctl::Cells{"", ""}, ctl::Cells{"tebo", "x"}}, 0), "tebo  x\n");
}

TEST(TableTest, WrapsTheWidestTextToTheTerminal) {
  const std::string text = Packages(45);
  EXPECT_EQ(text,
            "PACKAGE     TITLE                       VALUE\n"
            "rup/1       Pengadaan Bus                Rp 1\n"
            "            Sekolah Koridor\n"
            "            Empat\n"
            "rup/352749  Gedung é             Rp 4,500,000\n");
  for (size_t width : {40U, 60U, 64U, 200U}) {
    const std::string fitted = Packages(width);
    for (size_t at = 0; at < fitted.size();) {
      size_t end = fitted.find('\n', at);
      EXPECT_LE(DisplayWidth(fitted.substr(at, end - at)), width);
      at = end + 1;
    }
  }
}

TEST(TableTest, NeverCutsNamesOrNumbers) {
  std::string text = Packages(10);
  EXPECT_NE(text.find("Rp 4,500,000"), std::string::npos);
  EXPECT_NE(text.find("PACKAGE  rup/352749\nTITLE    Gedung é\n"), std::string::npos) << text;
}

TEST(TableTest, WrapsWideCharactersWhole) {
  const std::vector<ctl::Cells> table = {{"T"}, {"漢字漢字漢字漢"}};
  EXPECT_EQ(ctl::TableText(table, 13), "T\n漢字漢字漢字\n漢\n");
  EXPECT_EQ(ctl::TableText(table, 14), "T\n漢字漢字漢字漢\n");
}

TEST(WrappedTable, KeepsAKeyInOnePiece) {
  const std::vector<ctl::Cells> table = {{"SITE", "PACKAGES"},
                                         {"tebo", "paket/10024518000, paket/10024592000"}};
  for (size_t width = 19; width < 50; ++width)
    EXPECT_NE(ctl::TableText(table, width).find("paket/10024518000"), std::string::npos) << width;
}

TEST(TableTest, FoldedCellsLoseNothing) {
  const std::vector<ctl::Cells> table = {{"Tebo", "data up to 15 Nov 2023 05:13:17 WIB", "silent"},
                                         {"Jambi", "a\nb", ""}};
  EXPECT_EQ(ctl::FoldedTableText(table, 0), ctl::TableText(table, 0));
  EXPECT_EQ(ctl::FoldedTableText(table, 60), ctl::TableText(table, 0));
  EXPECT_EQ(ctl::FoldedTableText(table, 45),
            "Tebo   data up to 15 Nov 2023 05:13:17 WIB\n"
            "       silent\n"
            "Jambi  a b\n");
  EXPECT_NE(ctl::FoldedTableText(table, 10).find("05:13:17"), std::string::npos);
}

TEST(TableTest, OneWideCellBreaksNoOtherRow) {
  const std::vector<ctl::Cells> table = {
      {"a", "b", "a wide last cell"}, {"cc", "dd", "e"}, {"f", "a wide middle cell", "g"}};
  EXPECT_EQ(ctl::FoldedTableText(table, 30),
            "a   b   a wide last cell\n"
            "cc  dd  e\n"
            "f   a wide middle cell  g\n");
}

TEST(Coloured, MarksTheVerdictAndWhatToType) {
  EXPECT_EQ(ctl::Coloured("Critical: x\nNext: kembarctl status\nkembarctl\n"),
            "\x1b[37;41mCritical:\x1b[0m x\nNext: \x1b[1mkembarctl status\x1b[0m\nkembarctl\n");
}

TEST(TableTest, CellsCannotCommandTheTerminal) {
  const std::vector<ctl::Cells> table = {{"T"}, {"a\x1b]0;x\a\nb"}};
  EXPECT_EQ(ctl::TableText(table, 0), "T\na\ufffd]0;x\ufffd b\n");
}

TEST(ProgressTest, ShowsShareAndTimeLeft) {
  EXPECT_EQ(ctl::ProgressText("import", 500, 2000, 5000), "import  25 %  500 of 2,000  15 s left");
  EXPECT_EQ(ctl::ProgressText("import", 3000, 2000, 5000), "import  100 %  2,000 of 2,000");
  EXPECT_EQ(ctl::ProgressText("import", 0, 2000, 0), "import  0 %  0 of 2,000");
  EXPECT_EQ(ctl::ProgressText("verify", 1500, 0, 1000), "verify  1,500");
}

std::string Drawn(bool shown, int64_t delay_ms) {
  char* text = nullptr;
  size_t size = 0;
  std::FILE* out = open_memstream(&text, &size);
  {
    const client::ProgressFn bar = ctl::DrawProgress("import", shown ? out : nullptr, delay_ms);
    for (uint64_t i = 0; i <= 3; ++i) bar(i, 3);
  }
  std::fclose(out);
  std::string drawn(text, size);
  std::free(text);
  return drawn;
}

TEST(ProgressTest, LeavesNothingBehind) {
  const std::string drawn = Drawn(true, 0);
  EXPECT_TRUE(drawn.starts_with("\rimport  0 %")) << drawn;
  EXPECT_TRUE(drawn.ends_with("\r\x1b[K"));
  EXPECT_EQ(drawn.find('\n'), drawn.npos);
}

TEST(ProgressTest, IsSilentWhenNotShownOrShort) {
  EXPECT_EQ(Drawn(false, 0), "");
  EXPECT_EQ(Drawn(true, 3'600'000), "");
}

}  // namespace
}  // namespace kembar
