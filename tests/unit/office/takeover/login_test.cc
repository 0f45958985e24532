// SPDX-License-Identifier: Apache-2.0
// login_test.cc — which servers would not let SPSE log in.
#include "tools/office/takeover/login.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::office {
namespace {

using ::testing::HasSubstr;

LoginRule LoopbackRule(const std::string& method) {
  return {7, "host", {"all"}, {"all"}, "127.0.0.1", "255.255.255.255", method};
}

LoginFacts LoginBy(std::vector<LoginRule> rules) {
  return {.role = "epns",
          .database = "epns_prod",
          .groups = {"epns", "apps"},
          .rules = std::move(rules),
          .matches = {{"/^epns_", "epns_prod"}}};
}

std::string LoginText(const LoginFacts& facts) {
  return Msg::Join(JudgeLogin(facts), " ").English();
}

TEST(Login, TheFirstRuleThatFitsDecides) {
  EXPECT_EQ(LoginText(LoginBy({LoopbackRule("md5"), LoopbackRule("ident")})), "");
  EXPECT_THAT(LoginText(LoginBy({LoopbackRule("ident"), LoopbackRule("md5")})),
              HasSubstr("line 7 of pg_hba.conf says ident"));
  EXPECT_THAT(LoginText(LoginBy({})), HasSubstr("host epns_prod epns 127.0.0.1/32 md5"));
}

TEST(Login, APasswordIsNotEnoughWhereACertificateIsAskedFor) {
  LoginFacts facts =
      LoginBy({{2, "hostssl", {"all"}, {"all"}, "all", "", "md5", "more.conf", true}});
  facts.ssl = true;
  EXPECT_THAT(LoginText(facts), HasSubstr("line 2 of more.conf says clientcert"));
}

TEST(Login, ARuleMustFitInEachColumn) {
  const auto admits = [](const LoginRule& rule) { return JudgeLogin(LoginBy({rule})).empty(); };
  EXPECT_TRUE(admits({1, "host", {"a", "epns_prod"}, {"+apps"}, "0.0.0.0", "0.0.0.0", "md5"}));
  EXPECT_TRUE(admits({1, "hostnossl", {"/^epns_"}, {"epns"}, "samehost", "", "md5"}));
  EXPECT_FALSE(admits({1, "local", {"all"}, {"all"}, "", "", "md5"}));
  EXPECT_FALSE(admits({1, "hostssl", {"all"}, {"all"}, "all", "", "md5"}));
  EXPECT_FALSE(admits({1, "host", {"sameuser", "replication"}, {"all"}, "all", "", "md5"}));
  EXPECT_FALSE(admits({1, "host", {"all"}, {"+others", "apps"}, "all", "", "md5"}));
  EXPECT_FALSE(admits({1, "host", {"all"}, {"all"}, "10.0.0.0", "255.0.0.0", "md5"}));
  EXPECT_FALSE(admits({1, "host", {"all"}, {"all"}, "::", "::", "md5"}));
}

TEST(Login, TheServerAndTheRoleCountToo) {
  LoginFacts facts = LoginBy({LoopbackRule("scram-sha-256")});
  facts.rules[0].type = "hostssl";
  facts.ssl = true;
  EXPECT_EQ(LoginText(facts), "");
  facts.md5_passwords = facts.locked = facts.file_is_newer = true;
  facts.listen_addresses = "10.2.0.5";
  for (const char* phrase : {"with its password", "ALTER ROLE", "Reload it", "listen_addresses"})
    EXPECT_THAT(LoginText(facts), HasSubstr(phrase));
  EXPECT_THAT(LoginText(LoginBy({LoopbackRule("md5"), {.line = 9}})), HasSubstr("Line 9"));
}

TEST(PasswordTasks, ARoleThatHasAPasswordGetsACondition) {
  const std::string place = "host=/run/postgresql port=5433 dbname=postgres";
  const std::vector<Msg> tasks = PasswordTasks(place, {"epns", "laporan"}, {"epns"});
  ASSERT_EQ(tasks.size(), 2U);
  EXPECT_THAT(tasks[0].English(), testing::EndsWith("psql -p 5433 -c '\\password laporan'"));
  EXPECT_THAT(tasks[0].English(), testing::Not(testing::HasSubstr("epns")));
  EXPECT_THAT(tasks[1].English(),
              testing::ContainsRegex("Only if .*\n.*-p 5433 .*password epns'$"));
  EXPECT_TRUE(PasswordTasks(place, {}, {}).empty());
}

}  // namespace
}  // namespace kembar::office
