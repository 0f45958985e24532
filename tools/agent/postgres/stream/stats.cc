// SPDX-License-Identifier: Apache-2.0
// stats.cc — see stats.h. docs/reference lists every metric and alarm.
#include "tools/agent/postgres/stream/stats.h"

#include <algorithm>
#include <ranges>

#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/schema/attachment.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {
namespace {

void AddUnseenNotes(const SourceStats& s, const common::PostgresConfig& config, int64_t now_us,
                    std::vector<Alarm>* alarms) {
  constexpr size_t kNotesMax = 4;  // a report must stay short
  std::vector<UnseenNote> notes;
  for (const auto& [index, note] : s.unseen | std::views::reverse) {
    if (now_us - note.time_us < kUnseenShownUs) notes.push_back(note);
  }
  if (notes.empty()) return;
  alarms->append_range(UnseenAlarms(notes, DsnForPeople(config.dsn)) | std::views::take(kNotesMax));
}

// Whether the stream is behind because of a copy that makes progress. Then a person can only wait.
bool WaitsForCopy(const SourceStats& s, const common::PostgresConfig& config, int64_t now_us) {
  return s.trouble.empty() && s.copy_moved_us > s.caught_up_us &&
         AgeSeconds(s.copy_moved_us, now_us) < static_cast<double>(config.lag_critical_s) &&
         AgeSeconds(s.caught_up_us, now_us) >= static_cast<double>(config.lag_warn_s);
}

// A capture may lack a recovery point after its initial sync, too, because a table cannot be
// captured.
bool IsInInitialSync(const SourceStats& s) {
  return s.caught_up_us == 0 && ((s.earlier_us == 0 && !s.log_unread) || s.state == "copying");
}

void AddTablesLeftOut(const SourceStats& s, const common::PostgresConfig& config, int64_t now_us,
                      std::vector<Alarm>* alarms) {
  const bool copies = WaitsForCopy(s, config, now_us);
  std::vector<std::string> tables, names;
  Cause cause = Cause::kNone;
  for (const auto& [name, table] : s.not_captured) {
    const bool early = table.passes && (copies || AgeSeconds(table.since_us, now_us) <
                                                      static_cast<double>(config.lag_critical_s));
    if (early) continue;
    tables.push_back(name + " (" + table.why + ")");
    names.push_back(SubjectOf(name, table));
    if (cause == Cause::kNone) cause = table.cause;
  }
  if (!tables.empty()) {
    Alarm& alarm = alarms->emplace_back(Alarm{.condition = Condition::kTablesNotCaptured,
                                              .values = {sql::NamesText(tables)},
                                              .cause = cause});
    alarm.subjects = std::move(names);
    // This is for the agent's own pages. Each node decides for itself what is a note.
    if (const std::vector<Alarm> parts = s.accepted.Split(alarm);
        std::ranges::all_of(parts, IsNote)) {
      alarm.accepted_by = parts.front().accepted_by;
      alarm.reason = parts.front().reason;
    }
  }
}

std::vector<Alarm> PostgresAlarms(const SourceStats& s, const common::PostgresConfig& config,
                                  int64_t now_us) {
  std::vector<Alarm> alarms;
  const auto add = [&](Condition condition, std::vector<std::string> values = {},
                       Cause cause = {}) {
    alarms.push_back({.condition = condition, .values = std::move(values), .cause = cause});
  };
  const double lag = AgeSeconds(s.caught_up_us, now_us);
  const auto critical_lag = static_cast<double>(config.lag_critical_s);
  const bool copies = WaitsForCopy(s, config, now_us);
  // This process has never caught up, so there is no lag to measure. A long copy is normal. It
  // becomes critical only if it has been failing, or without progress, for the critical lag.
  if (s.caught_up_us == 0) {
    const int64_t since_us =
        s.failing_since_us != 0 ? s.failing_since_us : std::max(s.progress_us, s.started_us);
    const bool stuck = !copies && AgeSeconds(since_us, now_us) >= critical_lag;
    if (IsInInitialSync(s)) {
      add(stuck ? Condition::kNotCopied : Condition::kInitialSync, {}, s.trouble_cause);
    } else {
      add(stuck ? Condition::kCaptureFarBehind : Condition::kCaptureBehind,
          {WholeSeconds(AgeSeconds(s.log_unread ? s.started_us : s.earlier_us, now_us))},
          s.trouble_cause);
    }
  } else if (lag >= static_cast<double>(config.lag_warn_s)) {
    add(lag >= critical_lag && !copies ? Condition::kCaptureFarBehind : Condition::kCaptureBehind,
        {WholeSeconds(lag)}, s.trouble_cause);
  }
  for (Alarm& alarm : HarmAlarms(s.server, config)) alarms.push_back(std::move(alarm));
  if (!s.trouble.empty()) {
    add(s.wrong_setup ? Condition::kCaptureBlocked : Condition::kCaptureFails, {s.trouble},
        s.trouble_cause);
  } else if (!s.side_trouble.empty()) {
    add(Condition::kCaptureFails, {s.side_trouble}, s.side_cause);
  }
  if (s.history_gap) add(Condition::kHistoryGap);
  AddUnseenNotes(s, config, now_us, &alarms);
  AddTablesLeftOut(s, config, now_us, &alarms);
  if (!s.schema_trouble.empty())
    add(Condition::kSchemaNotCaptured, {s.schema_trouble}, s.schema_cause);
  if (!s.mapping_mistake.empty()) add(Condition::kMappingMistaken, {s.mapping_mistake});
  if (!s.waits_for.empty()) add(Condition::kCopyWaits, {s.waits_for});
  const double canary = AgeSeconds(s.canary_us, now_us);
  if (s.canary_on && s.canary_us != 0 && s.caught_up_us != 0 && canary >= critical_lag && !copies) {
    add(Condition::kCanaryOld, {WholeSeconds(canary)});
  }
  if (!s.canary_on && !s.canary_why_off.empty())
    add(Condition::kCanaryOff, {s.canary_why_off}, s.canary_cause);
  uint64_t replaced = 0;
  for (const auto& [table, rows] : s.audit_replaced) replaced += rows;
  AddAuditAlarms(std::max(s.audit_differences, replaced), s.audit_us, config.audit_every_s, now_us,
                 &alarms);
  if (const auto audit = std::ranges::find(alarms, Condition::kAuditDifferences, &Alarm::condition);
      audit != alarms.end()) {
    for (const auto& [table, rows] : s.audit_replaced) audit->subjects.push_back(table);
  }
  return WorstFirst(std::move(alarms));
}

}  // namespace

void SourceStats::NoteUnseen(const UnseenDeletions& more, uint64_t index, int64_t now_us) {
  if (more.rows == 0) return;
  UnseenNote& note = unseen[index];
  note.deletions.Add(more);
  note.index = index;
  note.time_us = std::max(note.time_us, now_us);
}

std::string DsnForPeople(const std::string& dsn) {
  const std::map<std::string, std::string> keywords = postgres::KeywordsOf(dsn);
  std::string shown;
  for (const std::string keyword : {"service", "host", "hostaddr", "port", "dbname", "user"}) {
    if (!keywords.contains(keyword)) continue;
    const std::string& value = keywords.at(keyword);
    if (ShellWord(value) == value) {
      shown.append(" ").append(keyword).append("=").append(value);
    } else {
      postgres::AppendOption(keyword, value, &shown);
    }
  }
  return shown.erase(0, 1);
}

std::string SubjectOf(const std::string& name, const LeftOutTable& table) {
  return MarkedSubject(
      name, table.passes ? std::string(kLackedHere) : std::to_string(IdOfName(table.why)));
}

ComponentReport ReportOf(const SourceStats& s, const common::PostgresConfig& config, int64_t now_us,
                         MetricsPage* page) {
  ComponentReport report{
      .component = "source " + config.Source(),
      .state = s.state,
      .alarms = PostgresAlarms(s, config, now_us),
      .source = config.Source(),
      .progress_us = s.progress_us,
      .every_s = config.canary_every_s,
      .captured_us = s.captured_us,
      .slack_s = std::max(config.schema_check_every_s,
                          s.has_large_objects ? config.large_objects_every_s : 0),
      .work = s.counts.transactions - s.counts.canaries + s.reconciliations,
      .copied = IsInInitialSync(s) ? s.copy_steps : 0,
      .to_copy = IsInInitialSync(s) ? s.rows_estimate : 0};
  report.departed_us = s.copied_us;
  if (s.state == "streaming" && s.trouble.empty()) report.streamed_us = s.caught_up_us;
  // Progress is reported only as long as the canary reaches the log, too.
  if (s.canary_on && s.canary_us != 0) {
    const int64_t next_canary_us = s.canary_us + config.canary_every_s * 1'000'000;
    report.progress_us = std::min(s.progress_us, next_canary_us);
    report.captured_us = std::min(s.captured_us, next_canary_us);
  }
  if (WaitsForCopy(s, config, now_us))
    report.progress_us = std::max(report.progress_us, s.copy_moved_us);
  const SourceMetrics out{"kembar_agent_", report.source, now_us, page};
  out.Health(report, {"starting", "copying", "streaming", "waiting"});
  out.Gauge("retained_wal_bytes",
            "WAL that the server keeps for the slot; as of the last answer of the server.",
            s.server.RetainedBytes());
  if (s.server.disk) {
    out.Gauge("wal_disk_free_bytes", "Free space on the disk of the server's WAL.",
              s.server.disk->free_bytes);
  }
  out.Gauge("lag_bytes", "WAL that is not covered by the log yet.", s.lag_bytes);
  out.Age("lag_seconds",
          "Time since all that the server had committed was in the log; +Inf: it never was.",
          s.caught_up_us);
  out.Age("server_age_seconds", "Time since the server last answered.", s.server_seen_us);
  out.Gauge("committed_timestamp_seconds",
            "Commit time of the last transaction that is in the log; 0: none.",
            static_cast<double>(s.committed_us) / 1e6);
  out.Gauge("copy_rows", "Rows that the running copy has read, in steps of 4,096.", s.copy_steps);
  out.Gauge("canary_on", "Whether a canary row is written.", s.canary_on);
  out.Age("canary_age_seconds",
          "Time since a canary last came into the log; +Inf: none is expected.", s.canary_us);
  out.Gauge("synchronous", "Whether commits of the server wait for this source.",
            s.slot.synchronous || NamesStandby(s.server.standby_names, config.application_name));
  out.Gauge("not_captured_tables", "Tables that should be in the log, and are not.",
            s.not_captured.size());
  out.Age("audit_age_seconds", "Time since the last audit; +Inf: none yet.", s.audit_us);
  out.Gauge("audit_differences", "Rows that differed in the last audit.", s.audit_differences);
  out.Counter("rows_total", "Rows written to the log.", s.counts.rows);
  out.Counter("transactions_total", "Transactions written to the log.", s.counts.transactions);
  out.Counter("batches_total", "Batches that the log acknowledged.", s.batches);
  out.Counter("reconnects_total", "Sessions after the first.", s.reconnects);
  out.Counter("slots_lost_total", "Times that changes were lost and copied again.", s.slots_lost);
  out.Counter("reconciliations_total", "Reconciliations, first copies included.",
              s.reconciliations);
  out.Counter("reconciled_rows_total", "Rows that reconciliations wrote or deleted.",
              s.reconciled_rows);
  out.Counter("incomplete_changes_total",
              "Changes whose row was not known; their tables were reconciled.",
              s.counts.incomplete);
  out.Counter("audit_repaired_total", "Rows that audits found and repaired.", s.audit_repaired);
  for (const auto& [table, rows] : s.counts.unmapped) {
    page->Counter("kembar_agent_unmapped_rows_total", "Rows that belong to no package.", rows,
                  {{"source", report.source}, {"table", table.Display()}});
  }
  return report;
}

}  // namespace kembar::agent
