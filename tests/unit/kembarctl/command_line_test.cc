// SPDX-License-Identifier: Apache-2.0
// command_line_test.cc — kembarctl's command line: exit codes, one-line errors, small texts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "tests/unit/assert_ok.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/office/site/members.h"
#include "tools/restore/plan/cut.h"
#include "tools/restore/plan/restore_target.h"

namespace kembar::ctl {
namespace {

using ::testing::HasSubstr;

struct Ran {
  int code = 0;
  std::string out;
  std::string err;
};

Ran RunTool(std::vector<std::string> words) {
  words.insert(words.begin(), "kembarctl");
  std::vector<char*> argv;
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  Ran ran;
  ran.code = Main(static_cast<int>(words.size()), argv.data());
  ran.out = testing::internal::GetCapturedStdout();
  ran.err = testing::internal::GetCapturedStderr();
  return ran;
}

TEST(CommandLine, WrongUsageIsOneLineAndExitCode2) {
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {},
           {"nonsense"},
           {"status", "--no-such"},
           {"failover"},
           {"package", "show"},
           {"package", "list", "--state", "whole"},
           {"package", "list", "--min-value", "fifty"},
           {"--output", "xml", "status"},
           {"config", "set"},
           {"append", "--package", "p", "--item", "i", "--file", "f", "--position", "7"},
           {"--tls-ca", "ca.pem", "status"}}) {
    const Ran ran = RunTool(words);
    EXPECT_EQ(ran.code, 2) << testing::PrintToString(words);
    EXPECT_EQ(ran.out, "");
    EXPECT_EQ(std::count(ran.err.begin(), ran.err.end(), '\n'), 1) << ran.err;
    EXPECT_THAT(ran.err, testing::StartsWith("error: "));
  }
}

TEST(CommandLine, ProposesTheNearestWord) {
  for (const auto& [words, answer] : std::vector<std::pair<std::vector<std::string>, std::string>>{
           {{"statsu"}, "there is no command statsu (hint: did you mean status?)"},
           {{"paket", "show", "1"}, "there is no command paket (hint: did you mean package?)"},
           {{"package", "shwo"}, "there is no command shwo (hint: did you mean show?)"},
           {{"failover", "--witout"}, "did you mean --without?"},
           {{"status", "now"}, "now is one word too many (hint: see kembarctl status --help)"}}) {
    EXPECT_THAT(RunTool(words).err, HasSubstr(answer));
  }
}

TEST(CommandLine, AWordThatResemblesNoCommandGetsTheCommonOnesInGroups) {
  const std::string err = RunTool({"xyzzyxyzzy"}).err;
  EXPECT_THAT(err, HasSubstr("(hint: Set up: init, invite, "));
  EXPECT_THAT(err, HasSubstr(". A bad day: takeover, restore, "));
  EXPECT_THAT(err, testing::EndsWith(". All commands: kembarctl --help-all)\n"));
  EXPECT_THAT(err, testing::Not(HasSubstr("rotate-keys")));
}

TEST(CommandLine, BothHelpsBeginABadDayWithTakeoverAndNameTheGuide) {
  for (const char* option : {"--help", "--help-all"}) {
    const std::string help = RunTool({option}).out;
    EXPECT_THAT(help, HasSubstr("\nA bad day:\n  takeover "));
    EXPECT_THAT(help, HasSubstr("\nGuide: /usr/share/doc/kembar-tools/docs/guide/README.md\n"));
  }
}

TEST(CommandLine, HelpAllListsEachCommandOnce) {
  const std::string script = RunTool({"completion", "bash"}).out, key = "[\"kembarctl\"]=\"";
  std::istringstream names(script.substr(script.find(key) + key.size()));
  const std::string help = RunTool({"--help-all"}).out;
  size_t count = 0;
  for (std::string name; names >> name && !name.starts_with('-'); ++count) {
    const std::string row = "\n  " + name + "  ";
    EXPECT_THAT(help, HasSubstr(row)) << "add it to kCommandGroups";
    EXPECT_EQ(help.find(row), help.rfind(row)) << name;
  }
  EXPECT_GT(count, 40u);
}

TEST(CommandLine, AnAliasStandsForItsCommand) {
  EXPECT_THAT(RunTool({"erase", "order", "--help"}).out, HasSubstr("kembarctl release order ["));
  EXPECT_THAT(RunTool({"help", "undo"}).out, HasSubstr("kembarctl change undo ["));
  EXPECT_THAT(RunTool({"--yes", "--log", "a", "--output=json", "undo"}).err,
              HasSubstr("index is required"));
  EXPECT_THAT(RunTool({"undoo"}).err, HasSubstr("did you mean undo?"));
  EXPECT_THAT(RunTool({"completion", "bash"}).out, HasSubstr("[\"erase order\"]="));
  // Anywhere else it is an ordinary word.
  EXPECT_THAT(RunTool({"--log", "undo", "status", "--help"}).out, HasSubstr("kembarctl status ["));
  EXPECT_THAT(RunTool({"status", "erase"}).err, HasSubstr("erase is one word too many"));
}

TEST(CommandLine, SpeaksTheReadersLanguage) {
  setenv("KEMBAR_LANG", "id", 1);
  EXPECT_EQ(RunTool({"statsu"}).err,
            "gagal: tidak ada perintah statsu (saran: maksudnya status?)\n");
  EXPECT_EQ(RunTool({"--node", "127.0.0.1:1", "status"})
                .err.find("gagal: 127.0.0.1:1: tidak ada layanan"),
            0u);
  unsetenv("KEMBAR_LANG");
}

TEST(CommandLine, CheckNeverCallsItsOwnTroubleCritical) {
  const Ran ran = RunTool({"check", "--no-such"});
  EXPECT_EQ(ran.code, 3);
  EXPECT_THAT(ran.out, testing::StartsWith("KEMBAR UNKNOWN - "));
  const Ran nobody = RunTool({"--node", "127.0.0.1:1", "check"});
  EXPECT_EQ(nobody.code, 3);
}

TEST(CommandLine, NobodyAnswersIsExitCode1) {
  const Ran ran = RunTool({"--node", "127.0.0.1:1", "--timeout", "1", "status"});
  EXPECT_EQ(ran.code, 1);
  EXPECT_THAT(ran.err,
              HasSubstr("error: 127.0.0.1:1: nothing listens there: Connection refused (hint: "));
}

TEST(CommandLine, EveryCommandHasHelp) {
  for (const char* command : {"status", "check", "import", "append", "log", "package", "failover",
                              "switchover", "config", "member", "quarantine", "verify"}) {
    const Ran ran = RunTool({command, "--help"});
    EXPECT_EQ(ran.code, 0) << command;
    EXPECT_THAT(ran.out, HasSubstr(command));
  }
}

TEST(CommandLine, CompletionKnowsCommandsAndOptions) {
  const Ran ran = RunTool({"completion", "bash"});
  EXPECT_EQ(ran.code, 0);
  EXPECT_THAT(ran.out, HasSubstr("[\"quarantine resubmit\"]="));
  EXPECT_THAT(ran.out, HasSubstr("--accept-loss"));
  EXPECT_THAT(ran.out, HasSubstr("--solo-after"));
}

// The runbook lets people type KEMBAR_NODE first. What `init` has saved still counts for the rest.
TEST(SavedSites, FillWhatIsNotGiven) {
  const std::string dir = ::testing::TempDir() + "kembarctl-saved";
  std::filesystem::create_directories(dir);
  std::ofstream(dir + "/" + common::kSavedSitesFile)
      << "[sites]\nnode = \"tebo:1\"\nhere = \"tebo\"\ntls-cert = \"siti.pem\"\n"
         "tls-ca = \"all.pem\"\n";
  const Result<common::SavedSites> saved = common::ReadSavedSites(dir);
  ASSERT_OK(saved);
  GlobalOptions globals;
  globals.node = "jambi:1";
  UseSavedSites(*saved, /*unattended=*/false, &globals);
  EXPECT_EQ(globals.node, "jambi:1");
  EXPECT_EQ(globals.here, "tebo");
  EXPECT_EQ(globals.tls.certificate, "siti.pem");
  EXPECT_EQ(globals.tls.authorities, "all.pem");
  globals = {};
  globals.tls.certificate = "budi.pem";
  UseSavedSites(*saved, /*unattended=*/false, &globals);
  EXPECT_EQ(globals.node, "tebo:1");
  EXPECT_EQ(globals.tls.certificate, "budi.pem");
  EXPECT_OK(common::ReadSavedSites("/nowhere"));
}

TEST(Parse, Members) {
  const Result<Member> member = office::ParseMember("tebo=10.1.2.3:7301");
  ASSERT_OK(member);
  EXPECT_EQ(*member, (Member{"tebo", "10.1.2.3:7301"}));
  EXPECT_OK(office::ParseMember("tebo=[::1]:7301"));
  for (const char* bad : {"", "tebo", "=a:1", "tebo=", "tebo=a", "tebo=a:", "tebo=:1", "tebo=a:x",
                          "tebo=a:99999", "te bo=a:1"}) {
    EXPECT_FALSE(office::ParseMember(bad).ok()) << bad;
  }
}

TEST(Parse, NumbersAsTheyArePrinted) {
  for (const auto& [text, number] :
       std::vector<std::pair<std::string, std::string>>{{"1285340", "1285340"},
                                                        {"1,285,340", "1285340"},
                                                        {"1.285.340", "1285340"},
                                                        {"50.000", "50000"},
                                                        {"Rp 9.275.400.000,50", "9275400000.50"},
                                                        {"Rp 9,275,400,000.50", "9275400000.50"},
                                                        {"999995334.78", "999995334.78"},
                                                        {"1.28.340", ""},
                                                        {"1,5,0", ""},
                                                        {"x", ""},
                                                        {"", ""},
                                                        {"1,285,", ""}}) {
    EXPECT_EQ(PlainNumber(text), number) << text;
  }
}

TEST(Parse, AsOf) {
  setenv("TZ", "Asia/Jakarta", 1);
  const int64_t noon = 1'562'562'000'000'000;  // 2019-07-08 12:00 in Jakarta
  const auto time = [&](const std::string& text) {
    return restore::ParseAsOf(text, noon)->time_us();
  };
  EXPECT_EQ(restore::ParseAsOf("", 0)->at_case(), v1::AsOf::AT_NOT_SET);
  EXPECT_EQ(restore::ParseAsOf("1,017", 0)->index(), 1'017u);
  for (const char* text : {"2019-07-08T12:00:00+07:00", "2019-07-08 12:00", "12:00:00 WIB",
                           "12.00.00 WIB", "8 Jul 2019 12:00:00 WIB"}) {
    EXPECT_EQ(time(text), noon) << text;
  }
  EXPECT_EQ(time("17 Agu 2019 12.00.00 WIB"), noon + int64_t{40} * 86'400'000'000);
  EXPECT_EQ(time("2019-07-08"), noon + int64_t{12} * 3'600'000'000 - 1) << "the end of the day";
  for (const char* bad : {"0", "yesterday", "99999999999999999999999", "31 Feb 2019 12:00"}) {
    EXPECT_FALSE(restore::ParseAsOf(bad, noon).ok()) << bad;
  }
  unsetenv("TZ");
}

TEST(CommandLine, BlanksAndEmptyPartsOfTheAddressesAreIgnored) {
  EXPECT_THAT(RunTool({"--node", " 127.0.0.1:1 ,,", "status"}).err,
              HasSubstr("error: 127.0.0.1:1: nothing listens there"));
  EXPECT_THAT(RunTool({"--node", " , ", "status"}).err, HasSubstr("no site is given"));
}

TEST(JsonText, PayloadsKeepEveryByte) {
  common::Json json;
  common::SetPayload("teks \xc3\xa9", &json);
  EXPECT_EQ(json["payload"], "teks \xc3\xa9");
  common::Json binary;
  common::SetPayload(std::string("\xff\x00z", 3), &binary);
  EXPECT_EQ(binary["payload_base64"], "/wB6");
  common::SetPayload("\xff", &binary);
  EXPECT_EQ(binary["payload_base64"], "/w==");
}

}  // namespace
}  // namespace kembar::ctl
