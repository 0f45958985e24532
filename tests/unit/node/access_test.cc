// SPDX-License-Identifier: Apache-2.0
// access_test.cc — who may call what: every method has a right, and the file decides before kinds
// do.
#include "node/rpc/access.h"

#include <gmock/gmock.h>
#include <google/protobuf/descriptor.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "kembar/v1/admin.pb.h"
#include "kembar/v1/blob.pb.h"
#include "kembar/v1/log.pb.h"
#include "kembar/v1/replication.pb.h"
#include "kembar/v1/tender.pb.h"
#include "replicator/base/time.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

using ::testing::HasSubstr;

constexpr char kOwnInstitution[] = "tebo.go.id";

Identity Who(const std::string& uri) { return *ParseIdentity(uri); }

TEST(AccessTest, EveryMethodNeedsARight) {
  size_t methods = 0;
  for (const auto* message : {v1::StatusRequest::descriptor(), v1::AppendRequest::descriptor(),
                              v1::ListItemsRequest::descriptor(), v1::PutRequest::descriptor(),
                              v1::LinkMessage::descriptor()}) {
    const google::protobuf::FileDescriptor* file = message->file();
    for (int s = 0; s < file->service_count(); ++s) {
      for (int m = 0; m < file->service(s)->method_count(); ++m, ++methods) {
        const std::string path =
            "/" + file->service(s)->full_name() + "/" + file->service(s)->method(m)->name();
        EXPECT_OK(RightFor(path)) << path << " has no line in access.cc";
      }
    }
  }
  EXPECT_GT(methods, 20u);
  EXPECT_FALSE(RightFor("/kembar.v1.Admin/Unknown").ok());
}

TEST(AccessTest, WithoutAFileEachKindMayDoWhatItNeeds) {
  const AccessRules none;
  const auto may = [&none](const char* who, Right right) {
    return none.Judge(Who(who), {.right = right}, kOwnInstitution, 0).allowed;
  };
  EXPECT_TRUE(may("spiffe://jambi.go.id/node/jambi", Right::kReplicate));
  EXPECT_FALSE(may("spiffe://jambi.go.id/node/jambi", Right::kRead));
  EXPECT_FALSE(may("spiffe://jambi.go.id/node/jambi", Right::kAdminister));
  EXPECT_TRUE(may("spiffe://tebo.go.id/agent/spse", Right::kAppend));
  EXPECT_FALSE(may("spiffe://tebo.go.id/agent/spse", Right::kAdminister));
  EXPECT_TRUE(may("spiffe://jambi.go.id/agent/spse", Right::kStatus));
  EXPECT_FALSE(may("spiffe://jambi.go.id/agent/spse", Right::kRead));
  EXPECT_FALSE(may("spiffe://jambi.go.id/agent/spse", Right::kAppend));
  EXPECT_TRUE(may("spiffe://tebo.go.id/person/siti", Right::kAdminister));
  EXPECT_FALSE(may("spiffe://tebo.go.id/person/siti", Right::kReplicate));
  EXPECT_TRUE(may("spiffe://jambi.go.id/person/budi", Right::kStatus));
  EXPECT_FALSE(may("spiffe://jambi.go.id/person/budi", Right::kRead));
}

TEST(AccessTest, TheSampleOfAHubKeepsEachOfficeToItsOwnLog) {
  const auto rules = AccessRules::Load(KEMBAR_SOURCE_DIR "/deploy/config/hub-access.toml");
  ASSERT_OK(rules);
  const auto may = [&rules](const std::string& who, Right right, const char* log) {
    return rules->Judge(Who("spiffe://" + who), {right, log}, "jambi.go.id", 0).allowed;
  };
  EXPECT_TRUE(may("tebo.go.id/node/tebo", Right::kReplicate, "tebo"));
  EXPECT_TRUE(may("tebo.go.id/agent/spse", Right::kAppend, "tebo"));
  EXPECT_TRUE(may("tebo.go.id/person/siti", Right::kAdminister, "tebo"));
  EXPECT_TRUE(may("jambi.go.id/agent/drill", Right::kReport, "tebo"));
  EXPECT_FALSE(may("jambi.go.id/agent/drill", Right::kAppend, "tebo"));
  EXPECT_EQ(rules->mistake().message() + rules->FindExcess(0).message(), "");
  for (const char* who : {"bungo.go.id/node/bungo", "bungo.go.id/node/tebo", "bungo.go.id/agent/a",
                          "bungo.go.id/person/a", "muna.go.id/node/muna"}) {
    for (const Right right :
         {Right::kStatus, Right::kRead, Right::kAppend, Right::kReplicate, Right::kAdminister}) {
      EXPECT_FALSE(may(who, right, "tebo")) << who << " " << RightName(right);
    }
  }
}

AccessRules Parse(const char* text) {
  Result<AccessRules> rules = AccessRules::Parse(text, "access.toml");
  EXPECT_OK(rules);
  return *std::move(rules);
}

TEST(AccessTest, TheFirstEntryThatNamesCallerAndLogDecides) {
  const AccessRules rules = Parse(R"(
[[caller]]
who = "spiffe://jambi.go.id/person/budi"
may = ["status", "read"]
until = "2027-03-01T00:00:00Z"
letter = "094/ST/2026"
[[caller]]
who = "spiffe://jambi.go.id/*"
may = []
)");
  const auto may = [&rules](const char* who, Right right, int64_t now_us = 0) {
    return rules.Judge(Who(who), {.right = right, .log = "tebo"}, kOwnInstitution, now_us);
  };
  const char* const budi = "spiffe://jambi.go.id/person/budi";
  const int64_t end = *ParseTime("2027-03-01T00:00:00Z");
  EXPECT_TRUE(may(budi, Right::kRead, end - 1).allowed);
  EXPECT_EQ(may(budi, Right::kRead, end - 1).letter, "094/ST/2026");
  EXPECT_FALSE(may(budi, Right::kRead, end).allowed);
  EXPECT_FALSE(may(budi, Right::kAppend).allowed);
  EXPECT_FALSE(may("spiffe://jambi.go.id/node/jambi", Right::kReplicate).allowed);
  EXPECT_TRUE(may("spiffe://tebo.go.id/node/tebo", Right::kReplicate).allowed);
}

TEST(AccessTest, TheEntriesOfEarlierReleasesWorkAndAreCalledTooWide) {
  const auto entry = [](const std::string& who, const std::string& may) {
    return "[[caller]]\nwho = \"spiffe://prov.go.id/" + who + "\"\nmay = [" + may +
           "]\nlogs = [\"tebo\"]\n";
  };
  const auto excess = [](const std::string& text) {
    return Parse(text.c_str()).FindExcess(0).message();
  };
  const std::string agents = entry("agent/*", R"("read", "append")");
  const Identity drill = Who("spiffe://prov.go.id/agent/drill");
  EXPECT_TRUE(
      Parse(agents.c_str()).Judge(drill, {Right::kReport, "tebo"}, kOwnInstitution, 0).allowed);
  EXPECT_THAT(excess(agents), HasSubstr("spiffe://prov.go.id/agent/drill write rows"));
  EXPECT_EQ(excess(entry("agent/drill", R"("read", "report")") + agents), "");
  EXPECT_THAT(excess(entry("person/*", R"("append")")), HasSubstr("person/* append data"));
  EXPECT_EQ(excess(entry("person/*", R"("append", "administer")")), "");
  EXPECT_EQ(excess(entry("person/budi", R"("append")")), "");
}

TEST(AccessTest, RightsHoldForOneLogAndOneSource) {
  const AccessRules rules = Parse(R"(
[[caller]]
who = "spiffe://tebo.go.id/agent/spse"
may = ["status", "append:postgres/*"]
logs = ["tebo"]
[[caller]]
who = "spiffe://tebo.go.id/agent/*"
may = ["read"]
logs = ["bungo", "uji-*"]
[[caller]]
who = "*"
may = []
)");
  const auto may = [&rules](Right right, const char* log, const char* source = "") {
    const AccessRequest wish{.right = right, .log = log, .source = source};
    return rules.Judge(Who("spiffe://tebo.go.id/agent/spse"), wish, kOwnInstitution, 0).allowed;
  };
  EXPECT_TRUE(may(Right::kAppend, "tebo", "postgres/epns"));
  EXPECT_FALSE(may(Right::kAppend, "tebo", "documents/file"));
  EXPECT_FALSE(may(Right::kAppend, "bungo", "postgres/epns"));
  EXPECT_FALSE(may(Right::kRead, "tebo"));
  EXPECT_TRUE(may(Right::kRead, "bungo"));
  EXPECT_TRUE(may(Right::kRead, "uji-1"));
  // Of a call whose log is not known yet: on any log.
  EXPECT_TRUE(may(Right::kRead, ""));
  EXPECT_TRUE(may(Right::kAppend, ""));
  EXPECT_FALSE(may(Right::kAdminister, ""));
}

TEST(AccessTest, AMistakeInTheFileIsNamedWithItsLine) {
  const auto error = [](const char* text) {
    return AccessRules::Parse(text, "access.toml").status().ToString();
  };
  EXPECT_THAT(error("[[caller]]\nwho = \"siti\"\nmay = []\n"), HasSubstr("access.toml:2"));
  EXPECT_THAT(error("[[caller]]\nwho = \"spiffe://a/node/b\"\nmay = [\"raed\"]\n"),
              HasSubstr("did you mean read?"));
}

TEST(AccessTest, AFileThatBecomesWrongIsNamedAndChangesNothing) {
  const std::string file =
      ::testing::TempDir() + "access-wrong-" + std::to_string(getpid()) + ".toml";
  const auto write = [&file](const char* text) {
    std::ofstream(file) << text;
    // Two changes within one tick of the file system's clock would look like one.
    static int changes = 0;
    std::filesystem::last_write_time(
        file, std::filesystem::file_time_type::clock::now() + std::chrono::hours(++changes));
  };
  write("[[caller]]\nwho = \"spiffe://tebo.go.id/person/agus\"\nmay = [\"read\"]\n");
  AccessControl access(kOwnInstitution, file);
  ASSERT_OK(access.trouble());
  const auto reads = [&access] {
    return access.Judge(Who("spiffe://tebo.go.id/person/agus"), {.right = Right::kRead});
  };
  const auto wait_for_trouble = [&access](bool wanted) {
    while (access.trouble().ok() == wanted) std::this_thread::yield();
  };
  EXPECT_TRUE(reads().allowed);
  write("[[caller]]\nwho = \"spiffe://tebo.go.id/person/agus\"\nmay = [\n");
  wait_for_trouble(true);
  EXPECT_THAT(access.trouble().message(), HasSubstr(".toml:"));
  EXPECT_TRUE(reads().allowed);
  write("[[caller]]\nwho = \"spiffe://tebo.go.id/person/agus\"\nmay = []\n");
  wait_for_trouble(false);
  EXPECT_FALSE(reads().allowed);
}

}  // namespace
}  // namespace kembar
