// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/reporter.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <memory>
#include <set>
#include <tuple>

#include "node/connection/credentials.h"
#include "node/service/clock.h"
#include "node/service/log.h"
#include "proto/wire/release.h"
#include "replicator/base/cause.h"
#include "replicator/health/conditions/gaps.h"
#include "tools/agent/base/cross_checker.h"
#include "tools/agent/base/log_client.h"
#include "tools/common/client/reader.h"

namespace kembar::agent {
namespace {

constexpr std::chrono::seconds kReportPollEvery{1};
constexpr int64_t kLastsUs = 5'000'000;  // an alarm that ends sooner is not recorded
constexpr int64_t kRewriteMs = 30'000;   // the pause before a changed text is written
constexpr int64_t kProgressEveryS = 30;  // for a capture without its own period
// A newer recovery point is written this often, and sooner if it covers new data.
constexpr int64_t kRecoveryPointEveryMs = 30'000, kRecoveryPointSoonMs = 5'000;
constexpr int64_t kBacklogEveryMs = 20'000;
constexpr int64_t kRaiseEveryMs = 10'000;
constexpr int64_t kRaisedForMs = 150'000;  // the guard's timer tells them every minute
constexpr int64_t kAwayAfterMs = 7'000;    // less than the timer allows the watch
constexpr int64_t kDeniedPauseMs = 60'000;

// The agents of two institutions may have the same name.
std::string StandbyItemsOf(const common::AgentConfig& config) {
  const Identity* const self = OwnIdentity();
  return kStandbyPrefix + (self == nullptr ? "" : self->institution + "/") + config.name + "/";
}

// Somebody who has chosen so short a period wants to see each step of this capture.
bool ReportsBriskly(const ComponentReport& report) {
  return report.every_s > 0 && report.every_s < kProgressEveryS;
}

// A trouble that gets worse or better goes on. Otherwise the log would lack its alarm for kLastsUs.
Condition MildFormOf(Condition condition) {
  switch (condition) {
    case Condition::kCaptureBlocked: return Condition::kCaptureFails;
    case Condition::kCaptureFarBehind: return Condition::kCaptureBehind;
    case Condition::kNotCopied: return Condition::kInitialSync;
    case Condition::kWalFillsDisk: return Condition::kWalKept;
    default: return condition;
  }
}

class LogReporter {
 public:
  explicit LogReporter(const common::AgentConfig& config) : config_(config), checker_(config) {}

  void Publish(std::vector<ComponentReport> reports) {
    const PollTime now{WallUs(), MonoMs()};
    if (now.mono_ms < denied_until_ms_) return;
    const Status written = Write(&reports, now);
    if (!written.ok()) {
      // The next call reads the log again, because we do not know which records have arrived.
      log_.reset();
      const bool denied = written.code() == Code::kDenied;
      if (denied) denied_until_ms_ = now.mono_ms + kDeniedPauseMs;
      LogAt(denied ? LogSeverity::kWarning : LogSeverity::kDebug,
            "cannot write reports to the log: {}", written.ToString());
    }
    for (const ComponentReport& report : reports) {
      if (report.source.starts_with(kDatabaseSources)) RaiseHarm(report, !written.ok(), now);
      if (written.ok()) PassAcceptedGaps(report, now);
    }
  }

  // When the agent ends, the log gets the newest recovery points, unless it has just failed to take
  // records.
  void PublishLast(std::vector<ComponentReport> reports) {
    DropUnchecked(&reports);
    if (log_ != nullptr) CrossCheckIfSynced(&reports);
    std::vector<v1::Draft> drafts;
    const PollTime now{WallUs(), MonoMs()};
    for (const ComponentReport& report : reports) {
      if (report.source.empty()) continue;
      if (log_ == nullptr || !schedulers_[report.source].known()) return;
      if (auto draft = schedulers_[report.source].LastPoll(report, now)) drafts.push_back(*draft);
    }
    const Status written = drafts.empty() ? Status::Ok() : log_->Append(std::move(drafts), epoch_);
    if (!written.ok()) LogInfo("the last report was not written: {}", written.ToString());
  }

 private:
  Status Connect() {
    log_ = std::make_unique<LogClient>(config_, "agent/" + config_.name, client::Millis(3'000));
    loaded_.clear();
    read_in_ = 0;
    ask_primary_ms_ = 0;
    RETURN_IF_ERROR(log_->Connect());
    if (std::exchange(epoch_, log_->found_epoch()) == log_->found_epoch()) return {};
    for (auto& [source, scheduler] : schedulers_) scheduler.ForgetRecoveryPoint();
    return {};
  }

  // Reports are appended only in epoch_, so no recovery point reaches a log that lacks its records.
  void DropUnchecked(std::vector<ComponentReport>* reports) const {
    for (ComponentReport& report : *reports) {
      if (!report.on_epoch || report.checked_in == epoch_) continue;
      report.captured_us = 0;
      report.on_epoch(epoch_);
    }
  }

  // An append that has failed, or that of a killed process, may still be committed. Only a later
  // acknowledgement rules that out. A new primary may also lack the last records.
  Status ReadAgainIfUnsure() {
    if (read_in_ != 0 && read_in_ == log_->acknowledged_in()) return {};
    read_in_ = log_->acknowledged_in();
    for (const std::string& source : loaded_) {
      if (source.starts_with(kStandbyPrefix)) continue;  // each of its reports has all its alarms
      ASSIGN_OR_RETURN(const auto trouble, log_->Get(kNoPackage, kTroublePrefix + source));
      schedulers_[source].TakeRecorded(trouble.value_or(""));
    }
    standbys_.clear();
    return log_->List({.package = kNoPackage, .item_prefix = StandbyItemsOf(config_)},
                      [this](const history::Version& version) {
                        if (!version.deleted) standbys_.insert(version.item);
                        return Status::Ok();
                      });
  }

  // The payload of a capture's newest report, which a report of the directory may carry.
  Result<std::optional<std::string>> LastProgress(const std::string& source) {
    ASSIGN_OR_RETURN(auto progress, log_->Get(kNoPackage, kProgressPrefix + source));
    if (!progress || !source.starts_with(kDatabaseSources)) return progress;
    const CaptureReport own = DecodeCaptureReport(*progress).value_or(CaptureReport{});
    if (own.doubt.limit_us != 0) return progress;  // a later recovery point may be an older report
    const int64_t own_us = own.until_us;
    const auto take = [&](const history::Version& version) {
      const CaptureReport carried = DecodeCarriedReports(version.item, version.payload)[source];
      if (version.source == "agent/" + config_.name && own_us != 0 && carried.until_us > own_us) {
        progress = EncodeCaptureReport(carried);
      }
      return Status::Ok();
    };
    const std::string carriers = kProgressPrefix + std::string(kDocumentsSources);
    const Status listed = log_->List({.package = kNoPackage,
                                      .item_prefix = carriers,
                                      .with_payload = true,
                                      .in_log_order = true},
                                     take);
    if (listed.code() != Code::kCorrupt) RETURN_IF_ERROR(listed);  // the own report is true, too
    return progress;
  }

  Status Load(const std::string& source, PollTime now) {
    if (loaded_.contains(source)) return {};
    ASSIGN_OR_RETURN(const auto trouble, log_->Get(kNoPackage, kTroublePrefix + source));
    ASSIGN_OR_RETURN(const auto progress, LastProgress(source));
    schedulers_[source].Load(trouble.value_or(""), progress, now);
    loaded_.insert(source);
    return {};
  }

  // Learns its rate limit.
  void AskPrimary(PollTime now) {
    if (now.mono_ms < ask_primary_ms_) return;
    ask_primary_ms_ = now.mono_ms + kRecoveryPointEveryMs;
    const Result<v1::StatusResponse> primary = log_->PrimaryStatus();
    if (!primary.ok()) return LogDebug("cannot ask the primary: {}", primary.status().ToString());
    const auto mirrors =
        std::ranges::count(primary->logs(0).peers(), true, &v1::PeerStatus::connected);
    link_limit_ = primary->blob_limit() / static_cast<uint64_t>(std::max<int64_t>(mirrors, 1));
  }

  // An agent has at most one capture of each kind.
  std::vector<v1::Draft> PollCaptures(const std::vector<ComponentReport>& reports, PollTime now) {
    const ComponentReport *files = nullptr, *rows = nullptr;
    for (const ComponentReport& report : reports) {
      if (report.source.empty()) continue;
      (report.source.starts_with(kDatabaseSources) ? rows : files) = &report;
    }
    if (files == nullptr || rows == nullptr) {
      const ComponentReport* const only = files != nullptr ? files : rows;
      return only == nullptr ? std::vector<v1::Draft>()
                             : schedulers_[only->source].Poll(*only, now);
    }
    return ReportScheduler::PollBoth({&schedulers_[files->source], files},
                                     {&schedulers_[rows->source], rows}, now);
  }

  // An initial sync has no recovery point, and its records need not be read again.
  void CrossCheckIfSynced(std::vector<ComponentReport>* reports) {
    size_t captures = 0;
    for (const ComponentReport& report : *reports) {
      if (report.source.empty()) continue;
      if (!schedulers_[report.source].IsSynced(report)) return;
      ++captures;
    }
    captures == 0 ? checker_.Forget() : checker_.Check(log_.get(), reports);
  }

  Status Write(std::vector<ComponentReport>* reports, PollTime now) {
    const auto is_later = [this](const ComponentReport& one) { return one.checked_in > epoch_; };
    if (log_ == nullptr || log_->acknowledged_in() > epoch_ ||
        std::ranges::any_of(*reports, is_later))
      RETURN_IF_ERROR(Connect());
    DropUnchecked(reports);
    RETURN_IF_ERROR(ReadAgainIfUnsure());
    // A recovery point of one capture would pass for that of the whole log, while another is not
    // named yet.
    bool all_known = true;
    for (const ComponentReport& report : *reports) {
      all_known = all_known && !report.undecided;
      if (report.source.empty()) continue;
      RETURN_IF_ERROR(Load(report.source, now));
      all_known = all_known && schedulers_[report.source].known();
    }
    for (ComponentReport& report : *reports) {
      if (!all_known) report.captured_us = 0;
      if (report.backlog.seconds != 0) AskPrimary(now);
      report.backlog.BlameLimit(link_limit_, Cause::kLinkLimit);
    }
    CrossCheckIfSynced(reports);
    std::vector<v1::Draft> drafts = PollCaptures(*reports, now);
    std::set<std::string> standbys;
    for (const ComponentReport& report : *reports) {
      if (report.standby.empty()) continue;
      const std::string& item = *standbys.insert(StandbyItemsOf(config_) + report.standby).first;
      if (loaded_.insert(item).second) schedulers_[item].Load({}, std::nullopt, now);
      std::vector<v1::Draft> more = schedulers_[item].PollStandby(item, report, now);
      std::ranges::move(more, std::back_inserter(drafts));
    }
    // A standby that has left the configuration is not missed. During a reload, all may be away.
    if (reports->size() == last_count_) {
      for (const std::string& item : standbys_) {
        if (standbys.contains(item)) continue;
        drafts.push_back(DeleteDraft(item));
        loaded_.erase(item);
      }
      standbys_.clear();
    }
    standbys_.merge(standbys);
    last_count_ = reports->size();
    return drafts.empty() ? Status::Ok() : log_->Append(std::move(drafts), epoch_);
  }

  // The primary site decides, as it does by `exclude`. Its node knows who may accept a gap.
  void PassAcceptedGaps(const ComponentReport& report, PollTime now) {
    const auto& alarms = report.alarms;
    if (!report.on_accepted || now.mono_ms < ask_accepted_ms_ ||
        std::ranges::count(alarms, Condition::kTablesNotCaptured, &Alarm::condition) == 0) {
      return;
    }
    ask_accepted_ms_ = now.mono_ms + kRecoveryPointSoonMs;
    client::Cluster cluster(config_.nodes);
    cluster.LimitToLog(log_->log());
    const Status asked = cluster.Refresh();
    if (!asked.ok()) return LogDebug("cannot ask for accepted gaps: {}", asked.ToString());
    const client::NodeView* const node = cluster.BestReader(log_->log());
    if (node == nullptr) return;
    AcceptedGaps tables;
    for (const v1::Alarm& note : node->status.notes()) {
      if (note.id() != InfoOf(Condition::kTablesNotCaptured).id) continue;
      if (note.log() != log_->log() || note.source() != report.source) continue;
      const Alarm own{.condition = Condition::kTablesNotCaptured,
                      .subjects = {note.subjects().begin(), note.subjects().end()}};
      tables.Add({note.accepted_by(), note.reason(), GapsOf(own)});
    }
    report.on_accepted(std::move(tables));
  }

  // The guard's timer raises the same alarms while this agent does not look. So they are corrected
  // when it looks again, and when one ends.
  void RaiseHarm(const ComponentReport& report, bool log_is_closed, PollTime now) {
    std::vector<Alarm> alarms = report.alarms;
    std::erase_if(alarms, [](const Alarm& alarm) { return !IsHarm(alarm.condition); });
    const std::optional<int64_t> before_ms = std::exchange(sure_ms_, report.sure_ms);
    // `sure_ms` is the time of this agent's last conclusive probe. After a gap in these, the timer
    // may have rewritten the alarms in the log, so they are loaded again.
    const bool returns = sure_ms_ && (!before_ms || *sure_ms_ - *before_ms > kAwayAfterMs);
    if (returns && before_ms) loaded_.erase(report.source);
    const bool ended = std::exchange(harms_, alarms.size()) > alarms.size();
    if (!log_is_closed) alarms.clear();
    const bool due = alarms.empty() ? raised_ms_.has_value()
                                    : !raised_ms_ || now.mono_ms - *raised_ms_ >= kRaiseEveryMs;
    if (!due && !returns && !ended) return;
    raised_ms_ = alarms.empty() ? std::nullopt : std::optional(now.mono_ms);
    const Status raised = RaiseAtNodes(config_, report.source, alarms);
    if (!raised.ok()) LogDebug("cannot tell any node of alarms: {}", raised.ToString());
  }

  const common::AgentConfig& config_;
  CrossChecker checker_;
  std::unique_ptr<LogClient> log_;                     // null: not connected
  std::map<std::string, ReportScheduler> schedulers_;  // by source, or by the item of a standby
  std::set<std::string> loaded_;                       // the schedulers that know the log
  std::set<std::string> standbys_;                     // the items of standbys that the log holds
  uint64_t read_in_ = 0;              // LogClient::acknowledged_in, when the alarms were read
  size_t last_count_ = 0;             // how many reports the last poll had
  std::optional<int64_t> raised_ms_;  // when the nodes were last notified of harm directly
  std::optional<int64_t> sure_ms_;    // these two are those of the last report
  size_t harms_ = 0;
  int64_t denied_until_ms_ = 0;
  int64_t ask_accepted_ms_ = 0;
  int64_t ask_primary_ms_ = 0;
  uint64_t epoch_ = 0;       // the primary's, when it was last searched
  uint64_t link_limit_ = 0;  // bytes a second for each mirror; 0: none
};

}  // namespace

void ReportScheduler::Load(const std::string& trouble, const std::optional<std::string>& progress,
                           PollTime now) {
  recorded_ = trouble;
  has_progress_ = progress.has_value();
  progress_us_ = 0;
  written_ms_.reset();
  own_us_ = 0;  // the next report is a record of its own, which marks the end of an outage
  written_ = DecodeCaptureReport(progress.value_or("")).value_or(CaptureReport{});
  checked_ = {written_.wrote, written_.doubt};
  // The recovery point of an earlier process stays true. One in the future comes from a wrong
  // clock.
  if (until_us_ == 0 && written_.until_us != 0 && written_.until_us <= now.wall_us) {
    until_us_ = written_.until_us;
    departed_us_ = written_.departed_us;
    until_ms_ = now.mono_ms - std::max((now.wall_us - until_us_) / 1'000, written_.behind_ms);
  }
  if (trouble.empty()) return;
  for (const Alarm& alarm : DecodeTrouble(trouble, "")) since_us_[alarm.condition] = alarm.since_us;
}

std::vector<Alarm> ReportScheduler::Lasting(const ComponentReport& report, int64_t now_us) {
  std::map<Condition, int64_t> since_us;
  std::vector<Alarm> lasting;
  std::vector<Alarm> alarms = report.alarms;
  // A backlog is as old as the recovery point in the log, however often the agent restarts.
  if (report.captured_us == 0 && until_us_ != 0 && IsBacklog(report.backlog.cause)) {
    std::erase_if(alarms, [](const Alarm& one) {
      return MildFormOf(one.condition) == Condition::kCaptureBehind;
    });
    const auto behind =
        FolderBehindAlarm(AgeSeconds(until_us_, now_us), report.slack_s, report.backlog.cause);
    if (behind) alarms.push_back(*behind);
  }
  // Keep the previous agent's alarm that SPSE is blocked, until this agent has asked PostgreSQL
  // itself.
  for (Alarm& old : report.sure_ms || report.source.empty() || recorded_.empty()
                        ? std::vector<Alarm>()
                        : DecodeTrouble(recorded_, "")) {
    if (StopsApplication(old.condition) &&
        std::ranges::count(alarms, old.condition, &Alarm::condition) == 0)
      alarms.insert(alarms.begin(), std::move(old));
  }
  for (Alarm& alarm : alarms) {
    auto known = since_us_.find(alarm.condition);
    if (known == since_us_.end()) {
      known = std::ranges::find(since_us_, MildFormOf(alarm.condition),
                                [](const auto& one) { return MildFormOf(one.first); });
    }
    // The clock may have been set back.
    alarm.since_us = known == since_us_.end() ? now_us : std::min(known->second, now_us);
    since_us[alarm.condition] = alarm.since_us;
    if (now_us - alarm.since_us >= kLastsUs || StopsApplication(alarm.condition))
      lasting.push_back(std::move(alarm));
  }
  since_us_ = std::move(since_us);
  return lasting;
}

// A new recovery point is put on the steady clock at once, so that it stays right if the wall clock
// is set.
void ReportScheduler::NoteRecoveryPoint(const ComponentReport& report, PollTime now) {
  if (std::exchange(work_, report.work) != report.work) worked_us_ = now.wall_us;
  worked_us_ = std::min(worked_us_, now.wall_us);  // the clock may have been set back
  if (report.checked) checked_ = *report.checked;
  const bool known = report.captured_us != 0 && report.captured_us <= now.wall_us;
  int64_t until_us = known ? report.captured_us : until_us_;
  if (checked_.doubt.limit_us != 0) until_us = std::min(until_us, checked_.doubt.limit_us);
  if (until_us == until_us_) return;
  until_us_ = until_us;
  if (known) departed_us_ = report.departed_us;
  until_ms_ = now.mono_ms - (now.wall_us - until_us_) / 1'000;
}

// A restarted agent takes these from the capture's own report, so they are never only carried.
bool ReportScheduler::HasDoubtChanged() const {
  const SourceDoubt &is = checked_.doubt, &was = written_.doubt;
  return is.level != was.level || is.ended_us != was.ended_us ||
         (is.limit_us != 0 && is.limit_us < written_.until_us);
}

// A report counts as progress, so a backlog that has stalled is reported only once.
bool ReportScheduler::IsBacklogDue(const UploadBacklog& backlog, int64_t waited_ms) const {
  const UploadBacklog& written = written_.backlog;
  if (!backlog.moving && !written.moving) return false;
  const auto state = [](const UploadBacklog& one) {
    return std::tuple(one.moving, one.cause, one.seconds != 0);
  };
  // During the initial sync (no recovery point) any change is news; later only a new state is.
  const bool is_news = until_us_ == 0 ? backlog != written : state(backlog) != state(written);
  return waited_ms >= (is_news ? kRecoveryPointSoonMs : kBacklogEveryMs);
}

bool ReportScheduler::IsProgressDue(const ComponentReport& report, PollTime now) const {
  if (HasDoubtChanged()) return true;
  if (report.backlog_unknown && written_.backlog.moving) return false;  // that report still holds
  // Use half of the period, because it is not exact. The clock may also be set back.
  const int64_t every_s = report.every_s > 0 ? report.every_s : kProgressEveryS;
  const int64_t waited_ms = written_ms_ ? now.mono_ms - *written_ms_ : kRecoveryPointEveryMs;
  if (std::abs(report.progress_us - progress_us_) >= every_s * 500'000 &&
      (ReportsBriskly(report) || until_us_ == 0 || waited_ms >= kRecoveryPointEveryMs)) {
    return true;
  }
  // A capture that cannot begin is named by its alarm instead.
  if (!has_progress_) return report.state != "starting" && report.state != "waiting";
  if (report.waits_for != written_.waits_for && waited_ms >= kRecoveryPointSoonMs) return true;
  // While a doubt holds the recovery point back, new data does not bring a newer one.
  if (checked_.doubt.limit_us != 0 && waited_ms >= kRecoveryPointSoonMs &&
      (checked_.wrote != written_.wrote || checked_.doubt != written_.doubt)) {
    return true;
  }
  if (IsBacklogDue(report.backlog, waited_ms)) return true;
  if (until_us_ == 0) return report.copied > written_.copied && waited_ms >= kRecoveryPointSoonMs;
  if (until_us_ == written_.until_us) return false;
  // The first recovery point, or the first after a long time.
  if (std::abs(until_us_ - written_.until_us) >= 2 * kRecoveryPointEveryMs * 1'000) return true;
  return waited_ms >=
         (written_.until_us < worked_us_ ? kRecoveryPointSoonMs : kRecoveryPointEveryMs);
}

bool ReportScheduler::HasNews(const ComponentReport& report) const {
  return until_us_ != 0 && (until_us_ != written_.until_us || report.progress_us != progress_us_);
}

// A record of its own tells readers where a pause or the initial sync has ended.
bool ReportScheduler::MayBeCarried(PollTime now) const {
  return !HasDoubtChanged() && written_.until_us != 0 &&
         std::abs(now.wall_us - own_us_) < kOwnReportEveryUs && written_ms_ &&
         now.mono_ms - *written_ms_ < 2 * kRecoveryPointEveryMs;
}

CaptureReport ReportScheduler::NoteWritten(const ComponentReport& report, PollTime now) {
  has_progress_ = true;
  progress_us_ = report.progress_us;
  written_ms_ = now.mono_ms;
  written_ = {.until_us = until_us_,
              .behind_ms = now.mono_ms - until_ms_,
              .slack_s = report.slack_s,
              .copied = report.copied,
              .to_copy = report.to_copy,
              .waits_for = report.waits_for,
              .departed_us = departed_us_,
              .backlog = report.backlog,
              .wrote = checked_.wrote,
              .doubt = checked_.doubt,
              .fill = report.fill};
  return written_;
}

v1::Draft ReportScheduler::Progress(const ComponentReport& report, PollTime now,
                                    const CarriedReports& carried) {
  own_us_ = now.wall_us;
  return PutDraft(kProgressPrefix + report.source,
                  EncodeCaptureReport(NoteWritten(report, now), carried));
}

std::optional<v1::Draft> ReportScheduler::LastPoll(const ComponentReport& report, PollTime now) {
  NoteRecoveryPoint(report, now);
  if (until_us_ == 0 || until_us_ == written_.until_us) return std::nullopt;
  return Progress(report, now);
}

std::vector<v1::Draft> ReportScheduler::Poll(const ComponentReport& report, PollTime now) {
  std::vector<v1::Draft> drafts;
  NoteRecoveryPoint(report, now);
  if (IsProgressDue(report, now)) drafts.push_back(Progress(report, now));
  AddTrouble(report, now, &drafts);
  return drafts;
}

std::vector<v1::Draft> ReportScheduler::PollBoth(Capture files, Capture rows, PollTime now) {
  bool joint = !ReportsBriskly(*files.report) && !ReportsBriskly(*rows.report);
  files.scheduler->NoteRecoveryPoint(*files.report, now);
  rows.scheduler->NoteRecoveryPoint(*rows.report, now);
  joint = joint && files.scheduler->checked_.doubt.packages.empty();  // a carrier must be small
  // New data is safe only when the recovery points of both captures cover it. Rows change so often
  // that the directory follows them only if that costs no record.
  rows.scheduler->worked_us_ = std::max(rows.scheduler->worked_us_, files.scheduler->worked_us_);
  // Contents may have left the directory for a row up to `departed_us`, so rows must soon cover
  // that time. But without events (`slack_s` is not 0) each scan sets it, which is no reason.
  if (files.report->slack_s == 0) {
    rows.scheduler->worked_us_ =
        std::max(rows.scheduler->worked_us_, files.scheduler->written_.departed_us);
  }
  if (joint) files.scheduler->worked_us_ = rows.scheduler->worked_us_;
  files.scheduler->worked_us_ = std::max(files.scheduler->worked_us_, rows.report->departed_us);
  bool files_due = files.scheduler->IsProgressDue(*files.report, now);
  bool rows_due = rows.scheduler->IsProgressDue(*rows.report, now);
  if (joint && (files_due || rows_due)) {
    files_due = files_due || files.scheduler->HasNews(*files.report);
    rows_due = rows_due || rows.scheduler->HasNews(*rows.report);
  }
  std::vector<v1::Draft> drafts;
  CarriedReports carried;
  if (joint && files_due && rows_due && rows.scheduler->MayBeCarried(now)) {
    carried[rows.report->source] = rows.scheduler->NoteWritten(*rows.report, now);
  } else if (rows_due) {
    drafts.push_back(rows.scheduler->Progress(*rows.report, now));
  }
  if (files_due) drafts.push_back(files.scheduler->Progress(*files.report, now, carried));
  rows.scheduler->AddTrouble(*rows.report, now, &drafts);
  files.scheduler->AddTrouble(*files.report, now, &drafts);
  return drafts;
}

void ReportScheduler::AddTrouble(const ComponentReport& report, PollTime now,
                                 std::vector<v1::Draft>* drafts) {
  const std::vector<Alarm> lasting = Lasting(report, now.wall_us);
  std::string trouble = lasting.empty() ? std::string() : EncodeTrouble(lasting);
  if (trouble == recorded_) return;
  const auto kind = [](const Alarm& alarm) { return std::pair(alarm.condition, alarm.cause); };
  const bool only_texts_differ =
      !trouble.empty() && !recorded_.empty() &&
      std::ranges::is_permutation(DecodeTrouble(trouble, ""), DecodeTrouble(recorded_, ""), {},
                                  kind, kind);
  if (only_texts_differ && now.mono_ms - trouble_written_ms_ < kRewriteMs) return;
  const std::string item = kTroublePrefix + report.source;
  drafts->push_back(trouble.empty() ? DeleteDraft(item) : PutDraft(item, trouble));
  recorded_ = std::move(trouble);
  trouble_written_ms_ = now.mono_ms;
}

// That a standby is not filled is reported at once: its first report must not say that it works.
std::vector<v1::Draft> ReportScheduler::PollStandby(const std::string& item,
                                                    const ComponentReport& report, PollTime now) {
  StandbyHeartbeat heartbeat{.every_s = report.every_s, .alarms = Lasting(report, now.wall_us)};
  if (heartbeat.alarms.empty() && report.state != "following") heartbeat.alarms = report.alarms;
  std::string kinds;
  for (const Alarm& alarm : heartbeat.alarms) kinds.append(InfoOf(alarm.condition).id).append(" ");
  const bool due = !written_ms_ || now.mono_ms - *written_ms_ >= report.every_s * 1'000;
  if (std::exchange(recorded_, kinds) == kinds && !due) return {};
  written_ms_ = now.mono_ms;
  return {PutDraft(item, EncodeStandbyHeartbeat(heartbeat))};
}

void ReportToLog(const std::stop_token& stop, const common::AgentConfig& config,
                 const std::function<std::vector<ComponentReport>()>& get_reports) {
  LogReporter reporter(config);
  do {
    reporter.Publish(get_reports());
  } while (client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kReportPollEvery));
  reporter.PublishLast(get_reports());
}

Status RaiseAtNodes(const common::AgentConfig& config, const std::string& source,
                    const std::vector<Alarm>& alarms) {
  auto request = client::RequestFor<v1::RaiseAlarmsRequest>(config.log);
  request.set_reporter("agent/" + config.name);
  request.set_source(source);
  if (!alarms.empty()) {
    request.set_alarms(EncodeTrouble(alarms));
    request.set_for_ms(kRaisedForMs);
  }
  client::Cluster cluster(config.nodes);
  cluster.LimitToLog(config.log);
  cluster.DisableDiscovery();
  RETURN_IF_ERROR(cluster.Refresh(client::kBriefRefresh));
  Status last(Code::kUnavailable, Msg("no node is known"));
  bool taken = false;
  for (const client::NodeView& node : cluster.nodes()) {
    if (!node.reachable) continue;
    const std::string& address = node.address;
    last = client::Call(cluster.Stubs(address)->admin.get(), &v1::Admin::Stub::RaiseAlarms, request,
                        client::Millis(2'000), Msg::Plain(address))
               .status();
    taken = taken || last.ok();
  }
  return taken ? Status::Ok() : last;
}

}  // namespace kembar::agent
