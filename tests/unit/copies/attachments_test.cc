// SPDX-License-Identifier: Apache-2.0
// attachments_test.cc — the attachments of contracts stand beside the imported file.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "tools/copies/attachments.h"
#include "tools/copies/import/import.h"
#include "tools/kembarctl/base/commands.h"

namespace kembar::import {
namespace {

using ::testing::HasSubstr;

constexpr char kContractsHeader[] =
    "package,title,unit,value,method,vendor,contract_number,contract_date,recommendation_letter,"
    "attachments\n";

class Attachments : public ::testing::Test {
 protected:
  Attachments() {
    if (::mkdtemp(folder_.data()) == nullptr) std::abort();
    std::filesystem::create_directories(folder_ + "/csv/scan");
    for (const char* file : {"/secret", "/csv/ba.pdf", "/csv/scan/spk.pdf"}) {
      std::ofstream(folder_ + file) << file;
    }
    std::filesystem::create_symlink(folder_ + "/secret", folder_ + "/csv/link.pdf");
    std::filesystem::create_directory_symlink(folder_, folder_ + "/csv/up");
  }
  ~Attachments() override {
    std::error_code ignored;
    std::filesystem::remove_all(folder_, ignored);
  }

  ImportFile Described(const std::string& attachments) const {
    ImportFile file =
        *ParseImport(ImportFormat::kManual, "m.csv",
                     std::string(kContractsHeader) + "paket/1,J,U,5,PL,CV,027/SPK,2019-08-05,,\"" +
                         attachments + "\"\n");
    file.path = folder_ + "/csv/m.csv";
    copies::DescribeAttachments(&file);
    return file;
  }

  std::string folder_ = ::testing::TempDir() + "kembar_manual_XXXXXX";
};

TEST_F(Attachments, StandBesideTheFileOrBelow) {
  for (const char* name : {"ba.pdf", "./ba.pdf", "scan/spk.pdf", "scan//spk.pdf"}) {
    const ImportFile file = Described(name);
    ASSERT_EQ(file.drafts.size(), 1U) << name;
    const common::Json attachment = common::Json::parse(file.drafts[0].payload)["attachments"][0];
    EXPECT_EQ(attachment["name"], name);
    EXPECT_THAT(attachment["path"].get<std::string>(),
                ::testing::StartsWith("manual/paket/1/027%252FSPK/"));
    EXPECT_GT(attachment["size"], 0);
  }
}

TEST_F(Attachments, MayBeNamedAsOnWindows) {
  for (const char* name : {"scan\\spk.pdf", ".\\Scan\\SPK.PDF"}) {
    EXPECT_EQ(Described(name).drafts.at(0).payload, Described("scan/spk.pdf").drafts.at(0).payload);
  }
  EXPECT_TRUE(Described("..\\secret").drafts.empty());
  EXPECT_TRUE(Described("UP\\secret").drafts.empty());
}

TEST_F(Attachments, AreNothingElseOfTheMachine) {
  for (const std::string& name :
       {std::string("link.pdf"), std::string("up/secret"), std::string("../secret"),
        folder_ + "/csv/ba.pdf", std::string("scan"), std::string("nowhere.pdf"), std::string("."),
        std::string("ba.pdf;./ba.pdf")}) {
    const ImportFile file = Described(name);
    EXPECT_TRUE(file.drafts.empty()) << name;
    ASSERT_EQ(file.rejected.size(), 1U) << name;
    EXPECT_THAT(file.rejected[0].reason.English(), HasSubstr("\"attachments\": "));
  }
  EXPECT_THAT(Described("link.pdf").rejected[0].reason.English(), HasSubstr("symbolic links"));
}

// Otherwise a row that was rejected for want of its attachment would never be taken.
TEST_F(Attachments, AreContentsOfTheFile) {
  const std::string before = Described("ba.pdf").sha256_hex;
  EXPECT_EQ(Described("ba.pdf").sha256_hex, before);
  std::ofstream(folder_ + "/csv/ba.pdf") << "another";
  EXPECT_NE(Described("ba.pdf").sha256_hex, before);
}

}  // namespace
}  // namespace kembar::import
