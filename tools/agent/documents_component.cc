// SPDX-License-Identifier: Apache-2.0
// documents_component.cc — see component.h: the source `documents`.
#include <utility>

#include "node/service/clock.h"
#include "tools/agent/component.h"

namespace kembar::agent {
namespace {

constexpr double kBehindWarnS = 300;
constexpr double kBehindCriticalS = 3'600;

// A time that was never set must not look healthy, so it counts as the start of this process.
int64_t SinceOrStart(int64_t then_us, const documents::SourceStatus& status) {
  return then_us != 0 ? then_us : status.started_us;
}

}  // namespace

std::vector<Alarm> DocumentsAlarms(const documents::SourceStatus& status,
                                   const documents::SourceOptions& options, int64_t now_us) {
  std::vector<Alarm> alarms;
  const auto add = [&alarms](Condition condition, std::vector<std::string> values) {
    alarms.push_back({condition, std::move(values)});
  };
  if (!status.held.empty()) add(Condition::kCaptureBlocked, {status.held});
  if (!status.trouble.empty()) {
    add(status.needs_operator ? Condition::kCaptureBlocked : Condition::kCaptureFails,
        {status.trouble});
  }
  const double behind = AgeSeconds(SinceOrStart(status.caught_up_us, status), now_us);
  if (status.held.empty() && behind >= kBehindWarnS) {
    add(behind >= kBehindCriticalS ? Condition::kCaptureFarBehind : Condition::kCaptureBehind,
        {WholeSeconds(behind)});
  }
  const double canary = AgeSeconds(SinceOrStart(status.canary_us, status), now_us);
  const auto stale_s = static_cast<double>(3 * options.canary_every_s) + kBehindWarnS;
  if (options.canary_every_s > 0 && canary > stale_s) {
    add(Condition::kCanaryOld, {WholeSeconds(canary)});
  }
  if (status.unreadable > 0) {
    add(Condition::kFilesNotRecorded, {std::to_string(status.unreadable), options.dir});
  }
  if (status.unreadable_records > 0) {
    add(Condition::kDocumentRecordsUnreadable, {std::to_string(status.unreadable_records)});
  }
  if (status.unwatched > 0) {
    add(Condition::kUnwatched,
        {std::to_string(status.unwatched), std::to_string(options.reconcile_every_s)});
  }
  AddAuditAlarms(status.audit_differences, SinceOrStart(status.audit_us, status),
                 options.audit_every_s, now_us, &alarms);
  return WorstFirst(std::move(alarms));
}

void AddDocumentsMetrics(const documents::SourceStatus& s, const std::vector<Alarm>& alarms,
                         int64_t now_us, MetricsPage* page) {
  SourceMetrics out("kembar_agent_documents_", s.source, now_us, page);
  out.State(s.state, {"starting", "reconciling", "watching", "waiting", "stopped"});
  out.Gauge("files", "Files in the log that are not deleted.", s.files);
  out.Gauge("pending", "Changed files that are not recorded yet.", s.pending);
  out.Gauge("held_deletions", "Deletions that wait for an operator's confirmation.",
            s.held_deletions);
  out.Gauge("symlinks", "Symbolic links, which are skipped.", s.symlinks);
  out.Gauge("special_files", "Pipes, sockets and devices, which are skipped.", s.special);
  out.Gauge("unreadable", "Files and directories that could not be read.", s.unreadable);
  out.Gauge("unreadable_records", "Records of documents in the log that cannot be read.",
            s.unreadable_records);
  out.Gauge("watches", "Directories that are watched.", s.watches);
  out.Gauge("unwatched", "Directories that could not be watched.", s.unwatched);
  out.Age("lag_seconds", "Time since the log last had every known change; +Inf: never.",
          s.caught_up_us);
  out.Age("reconciled_age_seconds", "Time since the whole tree was last scanned; +Inf: never.",
          s.reconciled_us);
  out.Age("canary_age_seconds", "Age of the newest canary file that is in the log; +Inf: none.",
          s.canary_us);
  out.Gauge("audit_running", "Whether an audit runs.", s.auditing);
  out.Age("audit_age_seconds", "Time since the last audit began; +Inf: none yet.", s.audit_us);
  out.Gauge("audit_differences", "Files that differed in the last audit.", s.audit_differences);
  out.Gauge("audit_unsettled", "Files that the last audit could not compare, because they changed.",
            s.audit_unsettled);
  out.Counter("audit_repaired_total",
              "Files that were recorded again because an audit found a difference.",
              s.audit_repaired);
  out.Counter("recorded_total", "Versions of documents that were recorded.", s.recorded);
  out.Counter("deleted_total", "Deletions that were recorded.", s.deleted);
  out.Counter("bytes_sent_total", "Bytes of contents that were sent.", s.bytes_sent);
  out.Counter("chunks_sent_total", "Chunks that were sent.", s.chunks_sent);
  out.Counter("chunks_known_total", "Chunks that the node had already.", s.chunks_known);
  out.Counter("reconciliations_total", "Times that the whole tree was scanned.", s.reconciliations);
  out.Counter("events_lost_total", "Times that events were lost.", s.events_lost);
  out.Alarms(alarms);
}

namespace {

class DocumentsComponent : public Component {
 public:
  explicit DocumentsComponent(const AgentConfig& config)
      : options_(config.documents->options),
        source_(options_, config.nodes, config.log, config.documents->mapping) {
    source_.on_note = LogNotesOf("source " + options_.Source());
  }

  Status Run(const std::stop_token& stop) override {
    source_.Run(stop);
    return {};
  }

  Report Now(MetricsPage* page) const override {
    const documents::SourceStatus status = source_.status();
    const int64_t now_us = WallUs();
    std::vector<Alarm> alarms = DocumentsAlarms(status, options_, now_us);
    if (page != nullptr) AddDocumentsMetrics(status, alarms, now_us, page);
    return {.component = "source " + status.source,
            .state = status.state,
            .alarms = std::move(alarms),
            .source = status.source,
            .progress_us = options_.canary_every_s > 0 ? status.canary_us : status.caught_up_us,
            .every_s = options_.canary_every_s};
  }

  void AskAudit() override { source_.AskAudit(); }

 private:
  const documents::SourceOptions options_;
  documents::DocumentsSource source_;
};

}  // namespace

Result<std::shared_ptr<Component>> MakeDocuments(const AgentConfig& config) {
  return std::shared_ptr<Component>(std::make_shared<DocumentsComponent>(config));
}

}  // namespace kembar::agent
