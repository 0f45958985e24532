// SPDX-License-Identifier: Apache-2.0
// metrics_test.cc — node/http/metrics: what is exported, and that nothing unknown looks well.
#include "node/http/pages.h"

#include <gtest/gtest.h>

#include <map>
#include <regex>
#include <set>
#include <sstream>
#include <string>

namespace kembar {
namespace {

bool Has(const std::string& text, const std::string& line) {
  return ("\n" + text).find("\n" + line + "\n") != std::string::npos;
}

NodeSnapshot Node() {
  NodeSnapshot snapshot;
  snapshot.node = "tebo";
  snapshot.node_uuid = "u-1";
  snapshot.version = "0.1.0";
  snapshot.peers["jambi"] = true;
  snapshot.disk_free_bytes = 1000;
  snapshot.disk_reserve_bytes = 10;
  snapshot.stats.appended_records = 12;
  snapshot.stats.write_seconds.histogram = {
      .sample_count = 3, .sample_sum = 2.5, .bucket = {{.cumulative_count = 2, .upper_bound = 1}}};
  return snapshot;
}

ReplicaStatus PrimaryStatus() {
  ReplicaStatus status;
  status.role = Role::kPrimary;
  status.state = LogState::kProtected;
  status.epoch = 3 * kFirstEpoch;
  status.primary = "tebo";
  status.last_index = status.durable_index = 100;
  status.commit_index = 98;
  status.hard.promised_epoch = 3 * kFirstEpoch;
  status.peers.push_back({.name = "jambi",
                          .address = "10.0.0.2:7401",
                          .member = true,
                          .connected = true,
                          .durable_index = 98,
                          .commit_index = 97,
                          .in_sync_ms_ago = 1500,
                          .contact_ms_ago = 20,
                          .trouble = {}});
  return status;
}

ReplicaStatus Mirror() {
  ReplicaStatus status;
  status.role = Role::kMirror;
  status.state = LogState::kProtected;
  status.primary = "tebo";
  status.durable_index = status.last_index = 90;
  status.primary_last_index = 100;
  status.primary_contact_ms_ago = 250;
  status.in_sync_ms_ago = 4000;
  return status;
}

TEST(Metrics, DescribeANodeWithoutLogs) {
  const std::string text = RenderMetrics(Node());
  EXPECT_TRUE(Has(text, "kembar_build_info{version=\"0.1.0\",node=\"tebo\",node_uuid=\"u-1\"} 1"))
      << text;
  EXPECT_TRUE(Has(text, "kembar_appended_records_total 12"));
  EXPECT_TRUE(Has(text, "kembar_write_seconds_sum 2.5"));
  EXPECT_TRUE(Has(text, "kembar_write_seconds_bucket{le=\"1\"} 2"));
  EXPECT_TRUE(Has(text, "kembar_peer_linked{peer=\"jambi\"} 1"));
  EXPECT_TRUE(Has(text, "kembar_logs 0"));
  EXPECT_TRUE(Has(text, "kembar_healthy 1"));
}

TEST(Metrics, CountAppendsAndWrites) {
  NodeSnapshot snapshot = Node();
  snapshot.stats.append_seconds.histogram.sample_count = 7;
  const std::string text = RenderMetrics(snapshot);
  EXPECT_TRUE(Has(text, "kembar_acknowledged_batches_total 7")) << text;
  EXPECT_TRUE(Has(text, "kembar_write_groups_total 3"));
}

TEST(Metrics, NameTheIndexThatAMirrorWithAnOldDiskMustReach) {
  ReplicaStatus mirror = Mirror();
  mirror.history.Append({.epoch = kFirstEpoch, .first_index = 1});
  mirror.hard.seen_epoch = kFirstEpoch;
  NodeSnapshot snapshot = Node();
  snapshot.logs["behind"] = {mirror};
  mirror.hard.seen_epoch = kFirstEpoch + 1;
  snapshot.logs["old"] = {mirror};
  const std::string text = RenderMetrics(snapshot);
  EXPECT_TRUE(Has(text, "kembar_log_must_reach_index{log=\"behind\"} 0")) << text;
  EXPECT_TRUE(Has(text, "kembar_log_must_reach_index{log=\"old\"} 100"));
}

TEST(Metrics, CountPackagesByState) {
  NodeSnapshot snapshot = Node();
  snapshot.logs["tebo"].packages = {.as_of = 90, .complete = 7, .incomplete = 2, .at_risk = 1};
  const std::string text = RenderMetrics(snapshot);
  EXPECT_TRUE(Has(text, "kembar_log_packages{log=\"tebo\",state=\"complete\"} 7")) << text;
  EXPECT_TRUE(Has(text, "kembar_log_packages{log=\"tebo\",state=\"incomplete\"} 2"));
  EXPECT_TRUE(Has(text, "kembar_log_packages{log=\"tebo\",state=\"at-risk\"} 1"));
  EXPECT_TRUE(Has(text, "kembar_log_packages_counted_index{log=\"tebo\"} 90"));
}

TEST(Metrics, DescribeAPrimary) {
  NodeSnapshot snapshot = Node();
  snapshot.logs["tebo"] = {PrimaryStatus()};
  const std::string text = RenderMetrics(snapshot);
  EXPECT_TRUE(Has(text, "kembar_log_role{log=\"tebo\",role=\"primary\"} 1")) << text;
  EXPECT_TRUE(Has(text, "kembar_log_role{log=\"tebo\",role=\"mirror\"} 0"));
  EXPECT_TRUE(Has(text, "kembar_log_state{log=\"tebo\",state=\"protected\"} 1"));
  EXPECT_TRUE(Has(text, "kembar_log_state{log=\"tebo\",state=\"solo\"} 0"));
  EXPECT_TRUE(Has(text, "kembar_log_epoch{log=\"tebo\"} 3"));
  EXPECT_TRUE(Has(text, "kembar_log_commit_index{log=\"tebo\"} 98"));
  EXPECT_TRUE(Has(text, "kembar_log_peer_lag_records{log=\"tebo\",peer=\"jambi\"} 2"));
  EXPECT_TRUE(Has(text, "kembar_log_peer_lag_seconds{log=\"tebo\",peer=\"jambi\"} 1.5"));
  EXPECT_TRUE(Has(text, "kembar_log_alarms{log=\"tebo\",severity=\"critical\"} 0"));
  EXPECT_EQ(text.find("kembar_log_lag_seconds"), std::string::npos);
}

TEST(Metrics, DescribeAMirror) {
  NodeSnapshot snapshot = Node();
  snapshot.logs["tebo"] = {Mirror()};
  const std::string text = RenderMetrics(snapshot);
  EXPECT_TRUE(Has(text, "kembar_log_lag_records{log=\"tebo\"} 10")) << text;
  EXPECT_TRUE(Has(text, "kembar_log_lag_seconds{log=\"tebo\"} 4"));
  EXPECT_TRUE(Has(text, "kembar_log_primary_contact_age_seconds{log=\"tebo\"} 0.25"));
}

TEST(Metrics, AMirrorIsLevelOnlyByFreshNews) {
  for (const bool news_wait : {false, true}) {
    ReplicaStatus mirror = Mirror();
    mirror.durable_index = mirror.primary_last_index;
    mirror.news_wait = news_wait;
    NodeSnapshot snapshot = Node();
    snapshot.logs["tebo"] = {mirror};
    const std::string lag = news_wait ? "4" : "0";
    EXPECT_TRUE(Has(RenderMetrics(snapshot), "kembar_log_lag_seconds{log=\"tebo\"} " + lag));
  }
}

TEST(Metrics, NeverShowTheUnknownAsWell) {
  NodeSnapshot snapshot = Node();
  ReplicaStatus mirror;  // has never heard of a primary
  snapshot.logs["new"] = {mirror};
  ReplicaStatus primary = PrimaryStatus();
  primary.peers[0].in_sync_ms_ago = -1;
  primary.peers[0].contact_ms_ago = -1;
  primary.peers[0].durable_index = 0;
  snapshot.logs["old"] = {primary};
  const std::string text = RenderMetrics(snapshot);
  EXPECT_TRUE(Has(text, "kembar_log_lag_seconds{log=\"new\"} +Inf")) << text;
  EXPECT_TRUE(Has(text, "kembar_log_primary_contact_age_seconds{log=\"new\"} +Inf"));
  EXPECT_TRUE(Has(text, "kembar_log_peer_lag_seconds{log=\"old\",peer=\"jambi\"} +Inf"));
  EXPECT_TRUE(Has(text, "kembar_log_alarms{log=\"new\",severity=\"critical\"} 1"));
}

TEST(Metrics, EscapeLabels) {
  NodeSnapshot snapshot = Node();
  snapshot.logs["a\"b\nc"] = {PrimaryStatus()};
  EXPECT_TRUE(Has(RenderMetrics(snapshot), "kembar_log_epoch{log=\"a\\\"b\\nc\"} 3"));
}

// Each family once, with HELP and TYPE, whatever the number of logs; each series once.
TEST(Metrics, AreWellFormed) {
  NodeSnapshot snapshot = Node();
  snapshot.logs["a"] = {PrimaryStatus()};
  snapshot.logs["b"] = {Mirror()};
  snapshot.logs["b"].quarantines = 2;
  std::istringstream lines(RenderMetrics(snapshot));
  std::map<std::string, int> helps, types;
  std::set<std::string> series;
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string hash, what, name;
    words >> hash >> what >> name;
    if (hash == "#" && what == "HELP") ++helps[name];
    if (hash == "#" && what == "TYPE") ++types[name];
    if (hash == "#") continue;
    EXPECT_EQ(line.find("kembar_"), 0u) << line;
    EXPECT_TRUE(series.insert(line.substr(0, line.rfind(' '))).second) << line;
    // The samples of a histogram have an ending of their own.
    const std::string family = std::regex_replace(line.substr(0, line.find_first_of("{ ")),
                                                  std::regex("_(bucket|count|sum)$"), "");
    EXPECT_EQ(helps[family], 1) << line;
  }
  EXPECT_EQ(helps, types);
  for (const auto& [name, count] : helps) EXPECT_EQ(count, 1) << name;
}

// Tebo, 2019: the backup recorded nothing for eleven days, and all lights were green.
TEST(Metrics, ShowASilentCapture) {
  constexpr int64_t kDayMs = int64_t{86'400} * 1'000;
  NodeSnapshot snapshot = Node();
  snapshot.logs["tebo"] = {PrimaryStatus()};
  snapshot.source_silence_ms = 1'800'000;
  snapshot.logs["tebo"].sources = {
      {.source = "documents/file_prod", .index = 90, .silent_ms = 60'000},
      {.source = "postgres/epns", .index = 80, .silent_ms = 11 * kDayMs}};
  const std::string text = RenderMetrics(snapshot);
  EXPECT_TRUE(
      Has(text, "kembar_log_source_age_seconds{log=\"tebo\",source=\"documents/file_prod\"} 60"));
  EXPECT_TRUE(Has(text, "kembar_log_alarms{log=\"tebo\",severity=\"critical\"} 1"));
  EXPECT_TRUE(Has(text, "kembar_alarm{log=\"tebo\",id=\"source-silent\",severity=\"critical\"} 1"));
}

}  // namespace
}  // namespace kembar
