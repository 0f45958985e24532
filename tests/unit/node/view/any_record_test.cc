// SPDX-License-Identifier: Apache-2.0
// No record ends a node or stops a fold. Each value of each kind of record is replaced by odd ones,
// which a fuzzer of bytes finds only slowly.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>

#include "replicator/schema/authors.h"
#include "tests/fold_trial.h"

namespace kembar {
namespace {

// Each is a few records that belong together.
std::vector<std::vector<Record>> SampleLogs() {
  std::vector<std::vector<Record>> logs;
  for (const auto& file :
       std::filesystem::directory_iterator(KEMBAR_SOURCE_DIR "/tests/fuzz/seeds/folds_fuzz")) {
    std::ifstream in(file.path());
    logs.push_back(FoldTrial::RecordsOf(std::string(std::istreambuf_iterator<char>(in), {})));
  }
  return logs;
}

std::string DeepObject(size_t depth) {
  return R"({"a":)" + std::string(depth, '[') + std::string(depth, ']') + R"(,"b":1,"c":2})";
}

std::vector<std::string> OddPayloads(const std::string& payload) {
  using nlohmann::json;
  std::vector<std::string> odd = {"", "\xff", "null", "[]", "{}", DeepObject(30'000)};
  const json whole = json::parse(payload, nullptr, false);
  if (!whole.is_structured()) return odd;
  const json leaves = whole.flatten();
  const json values = {nullptr, "", "9999-12-31T23:59:59Z", INT64_MAX, INT64_MIN, 1e300, {{}}};
  std::set<std::string> places;
  for (const auto& leaf : leaves.items()) {
    for (json::json_pointer at(leaf.key()); !at.empty(); at.pop_back()) {
      if (!places.insert(at.to_string()).second) break;
      for (const json& value : values) {
        json changed = whole;
        changed[at] = value;
        odd.push_back(changed.dump());
      }
      odd.push_back(whole.patch({{{"op", "remove"}, {"path", at.to_string()}}}).dump());
    }
  }
  return odd;
}

TEST(AnyRecordTest, TheSamplesHaveEachKind) {
  std::set<std::string_view> kinds;
  for (const std::vector<Record>& log : SampleLogs()) {
    for (const Record& record : log) {
      EXPECT_TRUE(CountsFrom(record.source, record.package, record.item)) << record.item;
      kinds.insert(RuleOf(record.package, record.item).name);
    }
  }
  for (const ItemRule& rule : ItemRules()) EXPECT_TRUE(kinds.contains(rule.name)) << rule.name;
}

TEST(AnyRecordTest, OddPayloadsAndNamesAreFollowed) {
  for (const std::vector<Record>& log : SampleLogs()) {
    for (size_t at = 0; at < log.size(); ++at) {
      std::vector<Record> odd = log;
      for (const std::string& payload : OddPayloads(log[at].payload)) {
        SCOPED_TRACE(log[at].item + " " + payload.substr(0, 500));
        odd[at].payload = payload;
        EXPECT_NO_THROW(EXPECT_EQ(FoldTrial(odd).taken, log.size()));
      }
      odd = log;
      for (std::string& item = odd[at].item; item.find('/') != item.npos;) {
        item.resize(item.ends_with('/') ? item.size() - 1 : item.rfind('/') + 1);
        EXPECT_NO_THROW(EXPECT_EQ(FoldTrial(odd).taken, log.size())) << item;
      }
    }
  }
}

TEST(AnyRecordTest, ADeepReportIsShownAsUnreadable) {
  for (const char* item : {"drill/jambi", "readiness/jambi", "archive/arsip",
                           "standby/spse/database", "trouble/postgres/epns"}) {
    const Record report{.source = "kembarctl/siti", .item = item, .payload = DeepObject(200'000)};
    EXPECT_THAT(FoldTrial({report}).output, testing::HasSubstr("cannot be read")) << item;
  }
}

}  // namespace
}  // namespace kembar
