// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/incident_watcher.h"

#include <algorithm>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "proto/wire/gathered_watch.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/writer.h"
#include "tools/common/client/failure_cause.h"
#include "tools/common/client/follower.h"
#include "tools/common/client/read_incidents.h"
#include "tools/common/incidents/incident_reader.h"

namespace kembar::agent {
namespace {

constexpr client::Millis kWatcherTick{250};
constexpr client::Millis kWatcherRetry{1'000};
constexpr client::Millis kWatcherTimeout{3'000};  // short, so that a stop is noticed
constexpr int64_t kIncidentRewriteNs = 2 * kSecondNs;
constexpr int64_t kJudgedNoteNs = 30 * kSecondNs;  // no more often than the capture reports
constexpr size_t kIncidentTablesMax = 20;

class IncidentWatcher {
 public:
  IncidentWatcher(const common::AgentConfig& config, std::string source, const IncidentRules& rules)
      : source_(std::move(source)),
        writer_(IncidentsWriter(config, source_)),
        rules_(rules),
        cluster_(config.nodes, Sight::kLocal),
        follower_(&cluster_, config.log) {}

  // `get_report` returns the capture's report. It names the source only while this agent is its
  // writer.
  void Run(const std::stop_token& stop, const std::function<ComponentReport()>& get_report) {
    do {
      const Status ended = Follow(stop, get_report);
      if (ended.ok() || stop.stop_requested()) continue;
      follower_.Failed();
      // The capture raises the alarm when the nodes cannot be reached.
      const bool lasts = !IsRetryable(ended.code()) && ended.code() != Code::kGap &&
                         ended.code() != Code::kCancelled && !get_report().source.empty();
      NoteTrouble(lasts ? ended.Prepend(Msg("incidents are not noticed")) : Status());
      LogDebug("source={} the watcher of incidents starts again: {}", source_, ended.ToString());
    } while (client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kWatcherRetry));
  }

  Status trouble() const {
    const std::lock_guard lock(trouble_mutex_);
    return trouble_;
  }

 private:
  struct Verdict {
    std::vector<incidents::DetectedIncident> findings;
    std::optional<uint64_t> judged;  // set if it is time to tell the log, see WatchNote
  };

  void NoteTrouble(const Status& why) {
    const std::lock_guard lock(trouble_mutex_);
    if (std::exchange(trouble_, why).message() == why.message() || why.ok()) return;
    LogError("source={} {}", source_, why.ToString());
  }

  // One thread reads the log. This one lets time pass, and writes what the detector has found.
  Status Follow(const std::stop_token& stop, const std::function<ComponentReport()>& get_report) {
    RETURN_IF_ERROR(Connect(stop));
    ended_.reset();
    const std::jthread reader([this](const std::stop_token& ends) {
      const Status status = Read(ends);
      const std::lock_guard lock(mutex_);
      ended_ =
          status.ok() ? Status(Code::kUnavailable, Msg("the node has ended the watch")) : status;
    });
    int64_t ticked_ns = MonoNs();
    while (client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kWatcherTick)) {
      const int64_t passed_ns = MonoNs() - ticked_ns;
      ticked_ns += passed_ns;
      ASSIGN_OR_RETURN(const Verdict verdict, Tick(passed_ns));
      if (!noted_ || !verdict.findings.empty() || verdict.judged) {
        const ComponentReport report = get_report();
        if (report.source.empty()) continue;
        // An agent that is about to refuse its start leaves nothing in the log.
        if (!noted_ && report.state != "starting" && report.state != "waiting")
          RETURN_IF_ERROR(WriteNote(note_.judged));
        for (const incidents::DetectedIncident& finding : verdict.findings)
          RETURN_IF_ERROR(Write(finding));
        if (noted_ && verdict.judged) RETURN_IF_ERROR(WriteNote(*verdict.judged));
      }
      NoteTrouble({});
    }
    return {};
  }

  // Only the primary is read. Nothing is recorded without it, and a mirror would answer each
  // question over the slow link.
  Result<const client::NodeView*> FindPrimary() {
    RETURN_IF_ERROR(follower_.FindLog());
    const std::string& log = follower_.log();
    cluster_.LimitToLog(log);
    if (const client::NodeView* const node = cluster_.Primary(log)) return node;
    return Status(Code::kUnavailable, Msg("log {} has no reachable primary", {log}));
  }

  // Keeps the detector if the log still has the last record that it took.
  Status Connect(const std::stop_token& stop) {
    ASSIGN_OR_RETURN(const client::NodeView* const node, FindPrimary());
    const std::string log = follower_.log();
    newest_ = client::ReadableIndex(*node->Log(log));
    if (newest_ == 0)
      return {Code::kUnavailable, Msg("no node has committed a record of log {}", {log})};
    incident_reader_ = {cluster_.Stubs(node->address), log};
    cluster_.HangUpExcept(node->address);
    if (detector_ && !moved_) {
      ASSIGN_OR_RETURN(const v1::Record last,
                       incident_reader_.RecordAt(std::min(newest_, detector_->point().index)));
      if (detector_->point() == incidents::LogPoint{last.index(), RecordTime(last)}) return {};
    }
    detector_.reset();
    ASSIGN_OR_RETURN(const v1::Record last, incident_reader_.RecordAt(newest_));
    const incidents::LogPoint newest{newest_, RecordTime(last)};
    ASSIGN_OR_RETURN(
        const IncidentRegistry registry,
        client::ReadIncidentRegistry(incident_reader_.node.get(), log, history::AtIndex(newest_)));
    const auto known = registry.watched().find(source_);
    noted_ = known != registry.watched().end() && known->second.rules == rules_;
    note_ = noted_ ? known->second : WatchNote{rules_, newest_};
    ticked_at_ = newest;
    orders_read_to_ = newest.index;
    moved_ = false;
    written_.clear();
    changes_ = 0;
    ASSIGN_OR_RETURN(detector_, incident_reader_.Prepare(source_, note_, registry, newest, stop));
    return {};
  }

  Status Read(const std::stop_token& ends) {
    grpc::ClientContext context;
    context.AddMetadata(kGatherKey, "1");  // findings are written only at each tick
    const std::stop_callback cancel(ends, [&context] { context.TryCancel(); });
    auto request = client::RequestFor<v1::ReadRequest>(incident_reader_.log);
    {
      const std::lock_guard lock(mutex_);
      request.set_from(detector_->point().index + 1);
    }
    const auto stream = incident_reader_.node->log->Watch(&context, request);
    const auto is_new_epoch = [this](const v1::Record& record) {
      return record.kind() == v1::RECORD_KIND_EPOCH_START && record.index() > newest_;
    };
    for (v1::ReadResponse response; !moved_;) {
      const auto asked = std::chrono::steady_clock::now();
      if (!stream->Read(&response)) break;
      const auto came = std::chrono::steady_clock::now();
      const bool node_pauses =
          Take(response) && context.GetServerInitialMetadata().contains(kGatherKey);
      if (std::ranges::any_of(response.records(), is_new_epoch)) break;  // it may be a mirror now
      // Inside gRPC, this thread would wake for each message of the others. So it spends most of
      // the node's pause outside. But if this answer was there already, more may be waiting.
      if (node_pauses && came - asked >= kGatherPause / 50)
        client::WaitUnlessStopped(ends, came + kGatherPause * 9 / 10);
    }
    context.TryCancel();  // a message that cannot be decoded leaves the call open
    return FromGrpc(stream->Finish(), context);
  }

  // Returns whether the detector has all that was committed at the time of this answer.
  bool Take(const v1::ReadResponse& response) {
    const std::lock_guard lock(mutex_);
    for (const v1::Record& record : response.records()) {
      moved_ = of_files_ && record.index() > orders_read_to_ && record.item() == move_item_;
      if (moved_) break;
      detector_->Take(record);
      if (record.source() == source_ && incidents::MayLose(record)) ++changes_;
    }
    return detector_->point().index >= response.commit_index();
  }

  // Returns the findings, once the detector has reached the end of the log.
  Result<Verdict> Tick(int64_t passed_ns) {
    const std::lock_guard lock(mutex_);
    if (ended_) return *ended_;
    if (moved_ || detector_->point().index < newest_) return Verdict();
    if (std::exchange(ticked_at_, detector_->point()) == detector_->point())
      detector_->Wait(passed_ns / 1'000);
    const bool tells = changes_ >= incidents::WorthSearching(rules_) && detector_->has_judged() &&
                       MonoNs() >= noted_ns_ + kJudgedNoteNs;
    if (!tells) return Verdict{detector_->findings(), std::nullopt};
    changes_ = 0;
    return Verdict{detector_->findings(), detector_->point().index};
  }

  Status WriteNote(uint64_t judged) {
    note_.judged = judged;
    RETURN_IF_ERROR(Append(kIncidentWatchPrefix + source_, EncodeWatchNote(note_)));
    noted_ = true;
    noted_ns_ = MonoNs();
    return {};
  }

  // Writes a new incident, a loss that has grown, or the end.
  Status Write(const incidents::DetectedIncident& finding) {
    const auto written = written_.find(finding.incident.id);
    Incident incident = written != written_.end() ? written->second : finding.incident;
    const bool is_new = finding.incident.index == 0 && written == written_.end();
    if (incident.end || incident.expiry) return {};
    if (finding.loss.back) {
      incident.end = IncidentEnd{.reason = "nothing is missing any more"};
      RETURN_IF_ERROR(Append(IncidentEndItem(incident), EncodeIncidentEnd(*incident.end)));
      LogInfo("source={} incident {} has ended: {}", source_, incident.id, incident.end->reason);
      written_[finding.incident.id] = std::move(incident);
      return {};
    }
    const bool has_grown = finding.loss.lost > incident.lost;
    if (!is_new && (!has_grown || MonoNs() < written_ns_ + kIncidentRewriteNs)) return {};
    incident.lost = finding.loss.lost;
    incident.tables = finding.loss.tables;
    incident.tables.resize(std::min(incident.tables.size(), kIncidentTablesMax));
    Status described = appraiser_.Describe(incident_reader_, finding.loss, rules_, &incident);
    if (IsRetryable(described.code())) return described;
    if (!described.ok()) {  // the alarm matters more than its numbers
      LogError("source={} the value of a loss is not known: {}", source_, described.ToString());
      incident.packages = finding.loss.packages.size();
    }
    if (is_new) incident.subjects = incident.tables.empty() ? incident.examples : incident.tables;
    RETURN_IF_ERROR(Append(IncidentItem(incident), EncodeIncident(incident)));
    if (is_new) LogError("{}", AlarmText(IncidentAlarm(incident)));
    written_[finding.incident.id] = std::move(incident);
    written_ns_ = MonoNs();
    return {};
  }

  Status Append(const std::string& item, std::string payload) {
    const v1::Draft draft =
        client::MakeDraft(v1::RECORD_KIND_PUT, kNoPackage, item, std::move(payload));
    return client::AppendNext(&follower_, writer_, {draft}, &position_, kWatcherTimeout).status();
  }

  const std::string source_, writer_;
  const std::string move_item_ = WriterItemName(source_, WriterItem::kMove);
  const IncidentRules rules_;
  const bool of_files_ = source_.starts_with(kDocumentsSources);
  client::Cluster cluster_;
  client::PrimaryFollower follower_;
  uint64_t position_ = 0;
  incidents::IncidentReader incident_reader_;
  incidents::LossAppraiser appraiser_;
  uint64_t newest_ = 0;  // the end of the log when the watcher connected
  WatchNote note_;
  bool noted_ = false;  // the log has note_
  int64_t noted_ns_ = MonoNs();
  incidents::LogPoint ticked_at_;            // where the detector stood at the last tick
  std::map<std::string, Incident> written_;  // what this watcher appended last, by id
  int64_t written_ns_ = 0;
  uint64_t orders_read_to_ =
      0;  // the detector knows the orders to move the source up to this record

  std::mutex mutex_;    // guards these four while the reading thread runs
  bool moved_ = false;  // a later order has come, so a new detector is needed
  std::unique_ptr<incidents::IncidentDetector> detector_;
  uint64_t changes_ = 0;  // the records that may have lost something, since the last note
  std::optional<Status> ended_;
  mutable std::mutex trouble_mutex_;
  Status trouble_;
};

}  // namespace

Component WithIncidents(Component capture, const common::AgentConfig& config,
                        const std::string& source, const IncidentRules& rules) {
  const auto watcher = std::make_shared<IncidentWatcher>(config, source, rules);
  const auto get_report = [report = capture.report] {
    MetricsPage unused;
    return report(&unused);
  };
  capture.run = [watcher, get_report, run = capture.run](const std::stop_token& stop) {
    const std::jthread thread([&](const std::stop_token& ends) { watcher->Run(ends, get_report); });
    return run(stop);
  };
  capture.report = [watcher, report = capture.report](MetricsPage* page) {
    ComponentReport answer = report(page);
    if (const Status trouble = watcher->trouble(); !trouble.ok()) {
      answer.alarms.push_back({.condition = Condition::kCaptureFails,
                               .values = {trouble.ToString()},
                               .cause = client::CauseOf(trouble)});
    }
    return answer;
  };
  return capture;
}

}  // namespace kembar::agent
