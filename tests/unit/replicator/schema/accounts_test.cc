// SPDX-License-Identifier: Apache-2.0
// accounts_test.cc — passwords, what an account allows, and the settings of the page.
#include "replicator/schema/accounts.h"

#include <gtest/gtest.h>

#include "replicator/base/bytes.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

// The second example of RFC 7914, section 12: the first 32 bytes of its result.
PasswordHash HashOfTheRfc() {
  return {1'024, 8, 16, "NaCl",
          *FromHex("fdbabe1c9d3472007856e7190d01e9fe7c6ad7cbc8237830e77376634b373162")};
}

TEST(Accounts, CheckPasswordsWithScrypt) {
  EXPECT_TRUE(*IsPassword("password", HashOfTheRfc()));
  EXPECT_FALSE(*IsPassword("Password", HashOfTheRfc()));
  EXPECT_FALSE(*IsPassword("", {.n = 2})) << "a name without an account has no hash";
}

TEST(Accounts, AreReadAsTheyWereWritten) {
  const PasswordHash password{.salt = std::string(kSaltBytes, 's'), .hash = HashOfTheRfc().hash};
  const std::string payload =
      EncodeAccount({.name = "siti", .units = {"Dinas \"PU\""}, .password = password});
  EXPECT_EQ(EncodeAccount(*DecodeAccount("siti", payload)), payload);
  EXPECT_OK(DecodeAccount("siti", "{\"later\":[1]," + payload.substr(1)));
  for (const char* odd : {"", "[]", "{}", "\xff", R"({"all":"yes"})"}) {
    EXPECT_EQ(DecodeAccount("siti", odd).status().code(), Code::kCorrupt) << odd;
  }
}

TEST(Accounts, CannotChooseWhatAHashCosts) {
  const std::string hash = HashOfTheRfc().hash;
  for (const PasswordHash& costs : {PasswordHash{uint64_t{1} << 30, 8, 1, "", hash},
                                    {1'024, uint64_t{1} << 60, 1, "", hash},
                                    {1'024, 8, 1'000'000, "", hash},
                                    {1'000, 8, 1, "", hash},
                                    {1'024, 0, 1, "", hash},
                                    {1 << 15, 8, 4, "", hash},
                                    {1 << 16, 8, 3, "", hash},
                                    {1 << 15, 8, 2, "", hash},
                                    {1 << 15, 8, 3, std::string(100'000, 's'), hash},
                                    {1 << 15, 8, 3, "", ""}}) {
    EXPECT_FALSE(DecodeAccount("a", EncodeAccount({.password = costs})).ok()) << costs.n;
  }
}

TEST(Accounts, SeeWholeNamesOfUnitsOnly) {
  const Account account{.units = {"Dinas PUPR", " "}};
  EXPECT_TRUE(account.Sees(" DINAS  pupr "));
  for (const char* other : {"Dinas", "Dinas PUPR Provinsi", "", " "}) {
    EXPECT_FALSE(account.Sees(other)) << other;
  }
  EXPECT_TRUE(Account{.all = true}.Sees(""));
}

TEST(Accounts, ComeFromPeopleOnly) {
  EXPECT_TRUE(IsFromPerson("kembarctl/spiffe://tebo.go.id/person/siti", true));
  EXPECT_FALSE(IsFromPerson("kembarctl/spiffe://tebo.go.id/agent/spse", true));
  EXPECT_FALSE(IsFromPerson("import/kembarctl/spiffe://tebo.go.id/person/siti", true));
  EXPECT_FALSE(IsFromPerson("kembarctl/root@tebo", true));
  EXPECT_TRUE(IsFromPerson("kembarctl/root@tebo", false));
}

TEST(PageSettings, KeepTheUsualValuesAndRefuseWrongOnes) {
  EXPECT_EQ(*DecodePageSettings(R"({"office":"LPSE Tebo","later":1})"),
            PageSettings{.office = "LPSE Tebo"});
  const PageSettings own{.calls = {"Budi 0744"}, .tenders = {}, .stages = "", .zone = "WIT"};
  EXPECT_EQ(*DecodePageSettings(EncodePageSettings(own)), own);
  for (const char* odd : {"7", R"({"zone":"+07"})", R"({"schedules":["a.b:c"]})",
                          R"({"stages":"a.b"})", R"({"tenders":["a"]})", R"({"office":"a\nb"})"}) {
    EXPECT_FALSE(DecodePageSettings(odd).ok()) << odd;
  }
}

}  // namespace
}  // namespace kembar
