// SPDX-License-Identifier: Apache-2.0
// document_mapping_test.cc — documents in a mapping: packages by path, references by column.
#include <gtest/gtest.h>

#include "tools/common/mapping/mapping.h"

#include "tests/unit/assert_ok.h"

namespace kembar::mapping {
namespace {

constexpr char kText[] = R"(
[[package]]
table = "public.paket"
prefix = "paket/"

[[document]]
path = "paket/{key}/**"
package = "paket/{key}"

[[document]]
path = "umum/*.pdf"
package = "umum"

[[document_column]]
table = "public.dokumen"
column = "dok_path"
base = "/home/file_prod/"

[[document_column]]
table = "public.dokumen"
column = "dok_salinan"
)";

Mapping Parse(std::string_view text) {
  Result<Mapping> mapping = Mapping::Parse(text, "m.toml");
  EXPECT_OK(mapping);
  return mapping.ok() ? *std::move(mapping) : Mapping();
}

std::string ErrorOf(std::string_view text) {
  const Result<Mapping> mapping = Mapping::Parse(text, "m.toml");
  EXPECT_FALSE(mapping.ok());
  return mapping.status().message();
}

TEST(DocumentMapping, PackageByTheFirstPatternThatMatches) {
  const Mapping mapping = Parse(kText);
  EXPECT_EQ(mapping.PackageOfDocument("paket/12/a/b.rhs"), "paket/12");
  EXPECT_EQ(mapping.PackageOfDocument("paket/1.2/a"), "paket/1%2E2") << "as a row's package";
  EXPECT_EQ(mapping.PackageOfDocument("umum/a.pdf"), "umum");
  EXPECT_EQ(mapping.PackageOfDocument("umum/a.doc"), std::nullopt);
  EXPECT_EQ(mapping.PackageOfDocument("paket/readme"), std::nullopt);
}

TEST(DocumentMapping, DocumentsOfARow) {
  const Mapping mapping = Parse(kText);
  using Items = std::vector<std::string>;
  const auto documents = [&](capture::Value path, capture::Value copy,
                             const char* table = "dokumen") {
    const capture::Row row{{"dok_id", "dok_path", "dok_salinan"},
                           {"17", std::move(path), std::move(copy)}};
    return mapping.DocumentsOf({"public", table}, row);
  };
  EXPECT_EQ(documents("/home/file_prod/paket/1/a b.pdf", std::nullopt),
            Items{"document/paket/1/a%20b.pdf"});
  EXPECT_EQ(documents("/home/file_prod/x", "x"), Items{"document/x"});
  EXPECT_EQ(documents("/home/file_prod/x", "y").size(), 2U);
  EXPECT_TRUE(documents("/home/file_prod/../x", "").empty());
  EXPECT_TRUE(documents("/home/file_prod/x", "x", "lain").empty());
}

TEST(DocumentMapping, ErrorsNameTheKey) {
  EXPECT_NE(ErrorOf("[[document]]\npath = \"/a\"\npackage = \"p\"\n").find("document.path"),
            std::string::npos);
  EXPECT_NE(ErrorOf("[[document]]\npath = \"a\"\npackage = \"{key}\"\n").find("document.package"),
            std::string::npos);
  EXPECT_NE(ErrorOf("[[document]]\npath = \"a\"\n").find("document.package"), std::string::npos);
  EXPECT_NE(ErrorOf("[[document]]\npath = \"a\"\npackage = \"p\"\nbase = \"b\"\n").find("base"),
            std::string::npos);
  EXPECT_NE(ErrorOf("[[document_column]]\ntable = \"a.b\"\n").find("document_column.column"),
            std::string::npos);
}

}  // namespace
}  // namespace kembar::mapping
