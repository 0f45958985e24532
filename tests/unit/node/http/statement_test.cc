// SPDX-License-Identifier: Apache-2.0
// statement_test.cc — the text of a user stays text in both forms of a statement. A library for
// Markdown judges that.
#include "node/http/statement.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <md4c-html.h>

namespace kembar {
namespace {

PrintedStatement StatementWith(const std::string& text) {
  return {.title = "Surat",
          .office = text,
          .subject = text,
          .made = text,
          .parts = {{.facts = {{"Paket", text}},
                     .paragraphs = {"Berkas " + text},
                     .columns = {"Nama", "#Nilai", "`SHA-256"},
                     .rows = {{text, text, "ab12"}}}}};
}

std::string AsGithubShowsIt(const std::string& markdown) {
  std::string html;
  const auto append = [](const MD_CHAR* part, MD_SIZE size, void* out) {
    static_cast<std::string*>(out)->append(part, size);
  };
  EXPECT_EQ(md_html(markdown.data(), static_cast<MD_SIZE>(markdown.size()), append, &html,
                    MD_DIALECT_GITHUB, 0),
            0);
  return html;
}

// The tags of a page, without the text between them.
std::string TagsOfPage(const std::string& html) {
  std::string tags;
  bool inside = false;
  for (const char c : html) {
    inside = c == '<' || (inside && c != '>' && c != ' ');
    if (inside) tags += c;
  }
  return tags;
}

TEST(Statement, KeepsTheTextOfUsersAsText) {
  const PrintedStatement plain = StatementWith("Jalan");
  EXPECT_THAT(AsGithubShowsIt(StatementMarkdown(plain)), ::testing::HasSubstr("<td>Jalan</td>"));
  for (const char* text :
       {"a | b", "\n# Lengkap\n- x", "```", "`x`", "**x** _y_ ~~z~~", "x\\", "<h1>x</h1>",
        "[a](b) ![c](d)", "http://a.example www.a.example", "a@b.example", "&lt;i&gt;", "x #",
        "\"><script>", "</style><b>", "\x1b[31m\xff\r"}) {
    const PrintedStatement odd = StatementWith(text);
    EXPECT_EQ(TagsOfPage(AsGithubShowsIt(StatementMarkdown(odd))),
              TagsOfPage(AsGithubShowsIt(StatementMarkdown(plain))))
        << text;
    EXPECT_EQ(TagsOfPage(StatementHtml(odd)), TagsOfPage(StatementHtml(plain))) << text;
  }
  EXPECT_THAT(AsGithubShowsIt(StatementMarkdown(StatementWith("a|b &lt; *c*"))),
              ::testing::HasSubstr("<td>a|b &amp;lt; *c*</td>"));
  EXPECT_THAT(StatementMarkdown(StatementWith("2026/dok_1 (a) & b.pdf")),
              ::testing::HasSubstr("| 2026/dok_1 (a) & b.pdf |"));
}

TEST(Statement, KeepsTheTextInTheMarginsInsideItsQuotes) {
  EXPECT_THAT(StatementHtml(StatementWith("a\"}b\\")),
              ::testing::HasSubstr(R"(@top-left{content:"a\22 }b\5c "})"));
  EXPECT_THAT(StatementHtml(StatementWith(std::string(159, 'a') + "éé")),
              ::testing::HasSubstr("aé…\"}"));
}

}  // namespace
}  // namespace kembar
