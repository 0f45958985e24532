// SPDX-License-Identifier: Apache-2.0
// agent_causes.h — brings about each condition that an agent sees, for outlets_test.cc.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "replicator/health/evidence/exclusions.h"
#include "tests/unit/common/node_views.h"
#include "tests/unit/replicator/health/warm_standby_causes.h"
#include "tools/agent/documents/churn.h"
#include "tools/agent/postgres/server/stall_detector.h"
#include "tools/agent/postgres/stream/stats.h"
#include "tools/agent/tasks.h"

namespace kembar::agent_causes {

using common::kNow;

inline std::vector<Alarm> OfDocuments(const std::function<void(documents::SourceStatus*)>& cause) {
  documents::SourceStatus status;
  status.started_us = status.caught_up_us = status.canary_us = status.audit_us = kNow;
  cause(&status);
  MetricsPage page;
  return agent::ReportOf(status, {}, kNow, &page).alarms;
}

inline std::vector<Alarm> OfPostgres(const std::function<void(agent::SourceStats*)>& cause) {
  agent::SourceStats stats;
  stats.state = "streaming";
  stats.caught_up_us = stats.canary_us = stats.audit_us = kNow;
  stats.canary_on = true;
  cause(&stats);
  common::PostgresConfig config;
  config.retained_wal_warn_bytes = 100;
  config.retained_wal_critical_bytes = 200;
  MetricsPage page;
  return agent::ReportOf(stats, config, kNow, &page).alarms;
}

inline std::vector<Alarm> AfterWaiting(const agent::SessionWait& wait,
                                       const std::string& standbys) {
  agent::StallDetector blockage("epns");
  for (const int64_t ms : {0, 10'000})
    blockage.Take({.waits = {wait}, .standby_names = standbys}, ms);
  return blockage.Alarms(10'000, 0);
}

constexpr int64_t Ago(int64_t seconds) { return kNow - seconds * 1'000'000; }

inline std::map<Condition, std::vector<Alarm>> AgentAlarms() {
  std::map<Condition, std::vector<Alarm>> alarms = {
      {Condition::kCaptureBlocked, OfDocuments([](auto* s) { s->held = "9 deletions wait"; })},
      {Condition::kCaptureFails, OfDocuments([](auto* s) { s->trouble = "no node answers"; })},
      {Condition::kCaptureFarBehind, OfPostgres([](auto* s) { s->caught_up_us = Ago(301); })},
      {Condition::kCaptureBehind, OfDocuments([](auto* s) { s->captured_us = Ago(301); })},
      {Condition::kInitialSync, OfPostgres([](auto* s) {
         s->caught_up_us = 0;
         s->started_us = kNow;
       })},
      {Condition::kNotCopied, OfPostgres([](auto* s) { s->caught_up_us = 0; })},
      {Condition::kCanaryOld, OfPostgres([](auto* s) { s->canary_us = Ago(301); })},
      {Condition::kCanaryOff, OfPostgres([](auto* s) {
         s->canary_on = false;
         s->canary_why_off = "no right to write";
       })},
      {Condition::kFilesNotRecorded, OfDocuments([](auto* s) { s->unreadable = 1; })},
      {Condition::kUploadDamaged, OfDocuments([](auto* s) { s->damaged = {"a/<1>.pdf"}; })},
      {Condition::kUploadsNotSynced, OfDocuments([](auto* s) {
         s->unsynced = {1, {"a/<1>.pdf"}, "sync: Input/output error"};
       })},
      {Condition::kFilesKeepChanging, {agent::ChurnAlarm({{"a/<1>.log", 750'000'000}}, {})}},
      {Condition::kTablesNotCaptured,
       OfPostgres([](auto* s) { s->not_captured["public.a"] = {.why = "it has no key"}; })},
      {Condition::kSchemaNotCaptured,
       OfPostgres([](auto* s) { s->schema_trouble = "no pg_dump"; })},
      {Condition::kMappingMistaken, OfPostgres([](auto* s) { s->mapping_mistake = "pkt_idd"; })},
      {Condition::kCopyWaits, OfPostgres([](auto* s) { s->waits_for = "session 7"; })},
      {Condition::kDocumentRecordsUnreadable,
       OfDocuments([](auto* s) { s->unreadable_records = 1; })},
      {Condition::kUnwatched, OfDocuments([](auto* s) { s->unwatched = 1; })},
      {Condition::kWalFillsDisk, OfPostgres([](auto* s) {
         s->server.slots.push_back(agent::KembarSlot{.retained_bytes = 200});
       })},
      {Condition::kWalKept, OfPostgres([](auto* s) {
         s->server.slots.push_back(agent::KembarSlot{.retained_bytes = 100});
       })},
      {Condition::kSlotGivenUp, OfPostgres([](auto* s) { s->server.given_up = "it kept 9 MiB"; })},
      {Condition::kSlotLeftBehind, OfPostgres([](auto* s) {
         s->server.slots.push_back(agent::KembarSlot{.name = "kembar_a", .own = false});
       })},
      {Condition::kRestartWillFail, OfPostgres([](auto* s) {
         s->server.fatal_settings.push_back(agent::FatalSetting{"wal_level", "logical"});
       })},
      {Condition::kCommitsWait,
       OfPostgres([](auto* s) { s->server.stall_alarms = AfterWaiting({"1"}, "epns"); })},
      {Condition::kCommitsWaitForOther,
       OfPostgres([](auto* s) { s->server.stall_alarms = AfterWaiting({"1"}, "replika"); })},
      {Condition::kStatementsWait, OfPostgres([](auto* s) {
         s->server.stall_alarms = AfterWaiting({"1", "7", "kembar"}, "");
       })},
      {Condition::kUpdatesFail, OfPostgres([](auto* s) {
         s->server.failing.push_back(TableName{"public", "a"});
       })},
      {Condition::kHistoryGap, OfPostgres([](auto* s) { s->history_gap = true; })},
      {Condition::kDeletionsUnseen, OfPostgres([](auto* s) {
         s->NoteUnseen({2, {"paket/1"}}, 9, Ago(5));
       })},
      {Condition::kExcluded, {*ExclusionNote(R"({"keys":{"exclude":["tmp"]}})", /*source=*/"")}},
      {Condition::kAuditDifferences, OfPostgres([](auto* s) { s->audit_differences = 1; })},
      {Condition::kAuditLate, OfPostgres([](auto* s) { s->audit_us = Ago(200'000); })},
  };
  alarms.merge(warm_copy::Alarms());
  return alarms;
}

}  // namespace kembar::agent_causes
