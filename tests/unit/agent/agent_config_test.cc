// SPDX-License-Identifier: Apache-2.0
// agent_config_test.cc — the agent's configuration: defaults, and errors that name file, line and
// key.
#include <gtest/gtest.h>

#include <iterator>

#include "tests/unit/assert_ok.h"
#include "tools/agent/base/carried_config.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {
namespace {

constexpr char kSmall[] =
    "[agent]\nname = \"spse\"\nnodes = [\"127.0.0.1:7401\"]\n"
    "[postgres]\nname = \"Epns-prod\"\ndsn = \"host=/tmp password=secret dbname=x\"\n";

std::string Error(const std::string& text) {
  return common::ParseConfig(text, "a.toml").status().ToString();
}

std::string Printed(common::AgentConfig config) { return ConfigText(common::AgentTables(&config)); }

TEST(AgentConfig, SmallestAndItsDefaults) {
  const Result<common::AgentConfig> config = common::ParseConfig(kSmall, "a.toml");
  ASSERT_OK(config);
  ASSERT_TRUE(config->postgres);
  EXPECT_EQ(config->postgres->Source(), "postgres/Epns-prod");
  EXPECT_EQ(config->postgres->slot, "kembar_epns_prod");
  EXPECT_EQ(config->postgres->application_name, "Epns-prod");
  EXPECT_EQ(config->postgres->canary_every_s, 30);
}

TEST(AgentConfig, AWrittenPeriodOfTheSchemaHoldsForItsDumpAlsoAfterATakeover) {
  const Result<common::AgentConfig> usual = common::ParseConfig(kSmall, "a.toml");
  EXPECT_EQ(usual->postgres->schema_dump_every_s, 3'600);
  EXPECT_FALSE(CarriedOfDatabase(*usual).contains("schema_check_every_s"));
  for (const std::string period : {"0", "60", "7200"}) {
    const auto config =
        common::ParseConfig(kSmall + ("schema_check_every_s = " + period), "a.toml");
    EXPECT_EQ(std::to_string(config->postgres->schema_dump_every_s), period);
    EXPECT_EQ(CarriedOfDatabase(*config)["schema_check_every_s"], period);
  }
}

TEST(AgentConfig, WhatIsPrintedGivesTheSameAgainAndNoPassword) {
  const Result<common::AgentConfig> config = common::ParseConfig(kSmall, "a.toml");
  ASSERT_OK(config);
  const std::string printed = Printed(*config);
  EXPECT_EQ(printed.find("secret"), std::string::npos);
  const Result<common::AgentConfig> again = common::ParseConfig(printed, "b.toml");
  ASSERT_OK(again);
  EXPECT_EQ(Printed(*again), printed);
}

TEST(AgentConfig, ErrorsNameTheLineAndTheKey) {
  EXPECT_EQ(Error(std::string(kSmall) + "slots = \"x\"\n"),
            "a.toml:7: postgres.slots: unknown key (hint: did you mean slot?)");
  EXPECT_NE(
      Error(std::string(kSmall) + "include = [\"paket\"]\n").find("a.toml:7: postgres.include"),
      std::string::npos);
  EXPECT_NE(Error(std::string(kSmall) + "slot = \"A b\"\n").find("not a slot name"),
            std::string::npos);
  EXPECT_NE(Error(std::string(kSmall) + "lag_warn_s = 900\n").find("postgres.lag_critical_s"),
            std::string::npos);
  EXPECT_NE(Error("[agent]\nname = \"a\"\nnodes = [\"x\"]\n").find("a.toml:3: agent.nodes"),
            std::string::npos);
  EXPECT_NE(Error("[agent\n").find("a.toml:1: not TOML"), std::string::npos);
}

TEST(AgentConfig, TakesTheKeysOfTheFirstRelease) {
  const std::string text =
      std::string(kSmall) + "audit_repair = false\n[documents]\nname = \"a\"\ndir = \"/a\"\n";
  const Result<common::AgentConfig> config =
      common::ParseConfig(text + "references_every_s = 1\n", "a.toml");
  ASSERT_OK(config);
  EXPECT_FALSE(config->postgres->audit_repair);
  EXPECT_TRUE(common::ParseConfig(kSmall, "a.toml")->postgres->audit_repair);
}

constexpr char kStandbyConfig[] =
    "[agent]\nname = \"siaga\"\nnodes = [\"127.0.0.1:7401\"]\n"
    "[sink]\ndsn = \"host=/tmp password=secret dbname=x\"\n";

TEST(AgentConfig, SinkAlone) {
  const Result<common::AgentConfig> config = common::ParseConfig(kStandbyConfig, "a.toml");
  ASSERT_OK(config);
  EXPECT_FALSE(config->postgres || config->documents);
  ASSERT_TRUE(config->sink);
  EXPECT_EQ(config->sink->source, "");
  EXPECT_EQ(config->sink->at, "");
  EXPECT_EQ(config->sink->lag_critical_s, 300);
  const std::string printed = Printed(*config);
  EXPECT_EQ(printed.find("secret"), std::string::npos);
  const Result<common::AgentConfig> again = common::ParseConfig(printed, "b.toml");
  ASSERT_OK(again);
  EXPECT_EQ(Printed(*again), printed);
  EXPECT_OK(common::ParseConfig(std::string(kSmall) + "[sink]\ndsn = \"dbname=y\"\n", "a.toml"));
}

TEST(AgentConfig, ErrorsOfTheSink) {
  EXPECT_EQ(Error(std::string(kStandbyConfig) + "sourc = \"x\"\n"),
            "a.toml:6: sink.sourc: unknown key (hint: did you mean source?)");
  EXPECT_NE(
      Error(std::string(kStandbyConfig) + "source = \"epns\"\n").find("a.toml:6: sink.source"),
      std::string::npos);
  EXPECT_NE(
      Error(std::string(kStandbyConfig) + "lag_critical_s = 5\n").find("is less than lag_warn_s"),
      std::string::npos);
  EXPECT_NE(
      Error("[agent]\nname = \"a\"\nnodes = [\"h:1\"]\n[sink]\n").find("sink.dsn: is missing"),
      std::string::npos);
  EXPECT_NE(Error("[agent]\nname = \"a\"\nnodes = [\"h:1\"]\n").find("nothing to fill"),
            std::string::npos);
}

TEST(AgentConfig, DirectorySinkBesideTheSink) {
  const std::string text = std::string(kStandbyConfig) + "[documents_sink]\ndir = \"/siaga\"\n";
  const Result<common::AgentConfig> config = common::ParseConfig(text, "a.toml");
  ASSERT_OK(config);
  EXPECT_EQ(config->sections(), 2);
  EXPECT_NE(Error(text + "source = \"postgres/x\"\n").find("is not a source of documents"),
            std::string::npos);
  EXPECT_NE(Error(text + "lag_critical_s = 5\n").find("documents_sink.lag_critical_s"),
            std::string::npos);
  // A reload restarts only the components whose sections differ.
  EXPECT_TRUE(config->sink == common::ParseConfig(kStandbyConfig, "a.toml")->sink);
  EXPECT_FALSE(config->documents_sink ==
               common::ParseConfig(kStandbyConfig, "a.toml")->documents_sink);
  EXPECT_OK(common::ParseConfig(text + "mass_delete_min = 5\n", "a.toml"));
}

TEST(AgentConfig, TheKeysOfMassDeletionsSetTheRulesOfIncidents) {
  const auto rules_of = [](const std::string& keys) {
    const std::string text = std::string(kStandbyConfig) + "[documents]\nname = 'a'\ndir = '/a'\n";
    return common::ParseConfig(text + keys, "a.toml")->documents->options.incidents;
  };
  EXPECT_EQ(rules_of("incident_min = 7\nmass_delete_percent = 0"), (IncidentRules{1, 7}));
  EXPECT_EQ(rules_of("mass_delete_min = 5\nincident_min = 7"), (IncidentRules{20, 5}));
}

TEST(AgentConfig, ReadsItsSample) {
  const Result<common::AgentConfig> config =
      common::LoadConfig(KEMBAR_SOURCE_DIR "/deploy/config/agent.toml");
  ASSERT_OK(config);
  EXPECT_EQ(config->postgres->Source(), "postgres/epns_prod");
}

TEST(AgentConfig, PatternsTakeInAndOut) {
  common::PostgresConfig config;
  config.include = {"public.*", "ekontrak.kontrak"};
  config.exclude = {"public.temp_*"};
  EXPECT_TRUE(common::Captures(config, {"public", "paket"}));
  EXPECT_FALSE(common::Captures(config, {"public", "temp_1"}));
  EXPECT_TRUE(common::Captures(config, {"ekontrak", "kontrak"}));
  EXPECT_FALSE(common::Captures(config, {"ekontrak", "kontrak2"}));
}

}  // namespace
}  // namespace kembar::agent
