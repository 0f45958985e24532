// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/incident_watcher.h"

#include <algorithm>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "proto/wire/gathered_watch.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/percent.h"
#include "replicator/schema/takeover_note.h"
#include "replicator/schema/writer.h"
#include "tools/agent/base/deletion_mailbox.h"
#include "tools/common/client/failure_cause.h"
#include "tools/common/client/follower.h"
#include "tools/common/client/read_incidents.h"
#include "tools/common/incidents/expiry.h"
#include "tools/common/incidents/incident_reader.h"

namespace kembar::agent {
namespace {

constexpr client::Millis kWatcherTick{250};
constexpr client::Millis kWatcherRetry{1'000};
constexpr client::Millis kWatcherTimeout{3'000};  // short, so that a stop is noticed
constexpr int64_t kIncidentRewriteNs = 2 * kSecondNs;
constexpr size_t kIncidentTablesMax = 20;
constexpr size_t kPassedPointsMax = 14'400;  // those of an hour

class IncidentWatcher {
 public:
  IncidentWatcher(const common::AgentConfig& config, std::string source, const IncidentRules& rules,
                  std::shared_ptr<DeletionMailbox> mailbox)
      : source_(std::move(source)),
        writer_(IncidentsWriter(config, source_)),
        rules_(rules),
        mailbox_(std::move(mailbox)),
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
      ASSIGN_OR_RETURN(const std::vector<incidents::DetectedIncident> findings, Tick(passed_ns));
      if (!noted_ || !findings.empty()) {
        const ComponentReport report = get_report();
        if (report.source.empty()) continue;
        // An agent that is about to refuse its start leaves nothing in the log.
        if (!noted_ && report.state != "starting" && report.state != "waiting") {
          RETURN_IF_ERROR(Append(kIncidentWatchPrefix + source_, EncodeWatchNote(note_)));
          noted_ = true;
        }
        for (const incidents::DetectedIncident& finding : findings)
          RETURN_IF_ERROR(Write(finding, stop));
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
    const Result<const client::NodeView*> primary = FindPrimary();
    if (!primary.ok() && mailbox_)
      mailbox_->Grant(std::nullopt);  // an announcement may end meanwhile
    RETURN_IF_ERROR(primary.status());
    const client::NodeView* const node = *primary;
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
    passed_ = {{MonoNs(), newest}};
    news_ = 0;
    written_.clear();
    if (mailbox_) RETURN_IF_ERROR(GrantFirstPermission(registry, newest));
    ASSIGN_OR_RETURN(detector_, incident_reader_.Prepare(source_, note_, registry, newest, stop));
    return {};
  }

  // Deletions need not wait for the detector, unless it must say what a takeover has left out.
  Status GrantFirstPermission(const IncidentRegistry& registry, const incidents::LogPoint& newest) {
    history::LogReader log(incident_reader_.node, incident_reader_.log);
    ASSIGN_OR_RETURN(const auto order,
                     log.Get(kNoPackage, move_item_, history::AtIndex(newest.index)));
    taken_over_at_ = order && !TakeoverNoteIn(order->payload).site.empty() ? order->index : 0;
    orders_read_to_ = newest.index;
    moved_ = false;
    left_out_.reset();
    const incidents::TakeoverRewindReader reader{&log, source_};
    ASSIGN_OR_RETURN(const auto awaited, reader.AwaitedOrder(newest.index));
    awaited ? mailbox_->Grant(std::nullopt) : GrantPermission(registry, newest.time_us);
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
      moved_ = mailbox_ && record.index() > orders_read_to_ && record.item() == move_item_;
      if (moved_) break;
      detector_->Take(record);
    }
    if (moved_) mailbox_->Grant(std::nullopt);
    return detector_->point().index >= response.commit_index();
  }

  // Returns the findings, once the detector has reached the end of the log.
  Result<std::vector<incidents::DetectedIncident>> Tick(int64_t passed_ns) {
    const std::lock_guard lock(mutex_);
    if (ended_) return *ended_;
    if (moved_ || detector_->point().index < newest_)
      return std::vector<incidents::DetectedIncident>();
    if (passed_.back().second == detector_->point()) {
      detector_->Wait(passed_ns / 1'000);
    } else {
      passed_.emplace_back(MonoNs(), detector_->point());
      if (passed_.size() > kPassedPointsMax) passed_.pop_front();
    }
    if (!detector_->is_rewinding()) {
      left_out_.reset();
    } else if (!left_out_) {
      left_out_ = std::make_shared<const std::set<std::string>>(detector_->LeftOut());
    }
    GrantPermission(detector_->registry(), detector_->log_time_us());
    if (const auto held = mailbox_ ? mailbox_->TakeChange(&news_) : std::nullopt) TakeHeld(*held);
    return detector_->findings();
  }

  // Tells the capture of a directory which deletions people have allowed. An approval is an
  // incident that a person has closed, or an open expiry. It counts only if it is newer than the
  // last use of one, and not while another incident holds deletions back.
  void GrantPermission(const IncidentRegistry& registry, int64_t now_us) const {
    if (!mailbox_) return;
    DeletionMailbox::Permission permission{.expected = registry.Expects(source_, now_us),
                                           .left_out = left_out_};
    // The capture writes an acceptance when it has used an approval. A takeover closes incidents
    // too, but it brings their held files back.
    const uint64_t used_at = std::max(registry.AcceptanceOf(source_).index, taken_over_at_);
    bool holds = false;  // an open incident is about held deletions
    for (const Incident& incident : registry.All(source_)) {
      const std::optional<IncidentEnd>& end = incident.end;
      if (!end && incident.kind == IncidentKind::kHidden) permission.hidden = true;
      if (!end) permission.expected = false;  // an announcement does not excuse an earlier loss
      const bool closed = end && !end->by.empty() && end->index > used_at;
      if (closed) permission.approved = std::max(permission.approved, incident.held);
      holds = holds || (!end && incident.held > 0);
    }
    for (const Incident& expiry : registry.Expiries(source_)) {
      if (expiry.end || expiry.index < used_at) continue;
      permission.approved = std::max(permission.approved, expiry.held);
    }
    if (holds) permission.approved = 0;
    mailbox_->Grant(permission);
  }

  // The last good recovery point is the last one that had passed when the files vanished. It must
  // not be that of an earlier incident, because it gives the incident its id.
  void TakeHeld(const HeldDeletions& held) {
    incidents::LogPoint before = passed_.front().second;
    for (const auto& [seen_ns, point] : passed_) {
      if (seen_ns <= held.noticed_ns) before = point;
    }
    for (const Incident& incident : detector_->registry().All(source_)) {
      if (incident.end && incident.end->index > before.index) {
        before = {incident.end->index, incident.end->time_us};
      }
    }
    std::vector<std::string> items;
    items.reserve(held.paths.size());
    for (const std::string& path : held.paths) items.push_back(DocumentItem(EncodePath(path)));
    detector_->Hold(std::move(items), before, held.hidden);
  }

  // Writes a new incident, a loss that has grown, or the end.
  Status Write(const incidents::DetectedIncident& finding, const std::stop_token& stop) {
    const auto written = written_.find(finding.incident.id);
    Incident incident = written != written_.end() ? written->second : finding.incident;
    const bool is_new = finding.incident.index == 0 && written == written_.end();
    if (incident.end) return {};
    if (finding.restored) {
      if (incident.routine && incident.held == 0) return {};  // it was never reported
      incident.end = IncidentEnd{.reason = "nothing is missing any more"};
      RETURN_IF_ERROR(Append(IncidentEndItem(incident), EncodeIncidentEnd(*incident.end)));
      LogInfo("source={} incident {} has ended: {}", source_, incident.id, incident.end->reason);
      written_[finding.incident.id] = std::move(incident);
      return {};
    }
    // A disk that comes back brings files, and may hide others.
    const bool hides = incident.kind == IncidentKind::kHidden && finding.loss.held > 0;
    const bool differs =
        (hides ? finding.loss.lost != incident.lost : finding.loss.lost > incident.lost) ||
        finding.incident.held > incident.held ||
        (incident.expiry && incidents::Outgrows(finding.loss, incident));
    if (!is_new && (!differs || MonoNs() < written_ns_ + kIncidentRewriteNs)) return {};
    incident.lost = finding.loss.lost;
    incident.tables = finding.loss.tables;
    incident.tables.resize(std::min(incident.tables.size(), kIncidentTablesMax));
    incident.held = std::max(incident.held, finding.incident.held);
    Status described =
        appraiser_.Describe(incident_reader_, finding.loss.packages, finding.loss.files, &incident);
    if (IsRetryable(described.code())) return described;
    if (!described.ok()) {  // the alarm matters more than its numbers
      LogError("source={} the value of a loss is not known: {}", source_, described.ToString());
      incident.packages = finding.loss.packages.size();
    }
    // Only a new loss or an earlier expiry may be judged an expiry. An incident never becomes one.
    const bool was_harmless = is_new || incident.expiry;
    incident.expiry = incident.routine = false;
    if (was_harmless && described.ok()) {
      const std::optional<incidents::ExpiryQuestion> question = QuestionAbout(finding);
      if (!question) return {};
      history::LogReader log(incident_reader_.node, incident_reader_.log, stop);
      Status judged = incidents::JudgeExpiry(&log, *question, &incident);
      if (IsRetryable(judged.code()) || stop.stop_requested()) return judged;
      if (!judged.ok())
        LogError("source={} a loss may be an expiry: {}", source_, judged.ToString());
    }
    if (is_new) incident.subjects = incident.tables.empty() ? incident.examples : incident.tables;
    RETURN_IF_ERROR(Append(IncidentItem(incident), EncodeIncident(incident)));
    if (was_harmless && !incident.expiry) {
      LogError("{}", AlarmText(IncidentAlarm(incident)));
    } else if (is_new) {
      LogInfo("source={} clean-up {} has deleted {} items", source_, incident.id, incident.lost);
    }
    written_[finding.incident.id] = std::move(incident);
    written_ns_ = MonoNs();
    return {};
  }

  // Nothing: the finding has ended meanwhile.
  std::optional<incidents::ExpiryQuestion> QuestionAbout(
      const incidents::DetectedIncident& finding) {
    const std::lock_guard lock(mutex_);
    auto deleted = detector_->DeletedDuring(finding);
    if (!deleted) return std::nullopt;
    return incidents::ExpiryQuestion{finding.loss, *std::move(deleted),
                                     detector_->registry().routines(), rules_};
  }

  Status Append(const std::string& item, std::string payload) {
    const v1::Draft draft =
        client::MakeDraft(v1::RECORD_KIND_PUT, kNoPackage, item, std::move(payload));
    return client::AppendNext(&follower_, writer_, {draft}, &position_, kWatcherTimeout).status();
  }

  const std::string source_, writer_;
  const std::string move_item_ = WriterItemName(source_, WriterItem::kMove);
  const IncidentRules rules_;
  const std::shared_ptr<DeletionMailbox> mailbox_;
  client::Cluster cluster_;
  client::PrimaryFollower follower_;
  uint64_t position_ = 0;
  incidents::IncidentReader incident_reader_;
  incidents::LossAppraiser appraiser_;
  uint64_t newest_ = 0;  // the end of the log when the watcher connected
  WatchNote note_;
  bool noted_ = false;                                          // the log has note_
  std::deque<std::pair<int64_t, incidents::LogPoint>> passed_;  // each with the steady clock's time
  // How many of the mailbox's changes were taken.
  uint64_t news_ = 0;
  std::map<std::string, Incident> written_;  // what this watcher appended last, by id
  int64_t written_ns_ = 0;
  uint64_t orders_read_to_ =
      0;  // the detector knows the orders to move the source up to this record
  uint64_t taken_over_at_ = 0;  // the last of them, if it is that of a takeover
  std::shared_ptr<const std::set<std::string>> left_out_;

  std::mutex mutex_;    // guards these three while the reading thread runs
  bool moved_ = false;  // a later order has come, so a new detector is needed
  std::unique_ptr<incidents::IncidentDetector> detector_;
  std::optional<Status> ended_;
  mutable std::mutex trouble_mutex_;
  Status trouble_;
};

}  // namespace

Component WithIncidents(Component capture, const common::AgentConfig& config,
                        const std::string& source, const IncidentRules& rules,
                        std::shared_ptr<DeletionMailbox> mailbox) {
  const auto watcher = std::make_shared<IncidentWatcher>(config, source, rules, std::move(mailbox));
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
