// SPDX-License-Identifier: Apache-2.0
// The page /metrics of a node. docs/reference/monitoring.md lists the metrics to alert on.
#include "node/http/pages.h"

#include <limits>
#include <utility>

#include "node/service/metrics_page.h"
#include "node/service/refusals.h"
#include "replicator/health/alarms/verdict.h"
#include "replicator/log/epoch_history.h"

namespace kembar {
namespace {

uint64_t RecordsBetween(uint64_t held, uint64_t last) { return last > held ? last - held : 0; }
// -1 means "never" or "not known".
double Seconds(int64_t ms) {
  return ms < 0 ? std::numeric_limits<double>::infinity() : static_cast<double>(ms) / 1000;
}

// Metrics whose names begin alike and that have some labels in common.
struct MetricGroup {
  MetricsPage* page;
  std::string prefix;
  MetricsPage::Labels labels = {};

  void Gauge(const std::string& name, const char* help, auto value) const {
    page->Gauge(prefix + name, help, value, labels);
  }
  void Counter(const std::string& name, const char* help, uint64_t value) const {
    page->Counter(prefix + name, help, value, labels);
  }
  // The same group with one more label.
  MetricGroup With(const std::string& label, std::string_view value) const {
    MetricGroup more = *this;
    more.labels.emplace_back(label, value);
    return more;
  }
};

void AddNode(const MetricGroup& m, const NodeSnapshot& s) {
  m.page->Gauge("kembar_build_info", "Program version and identity of the node; always 1.", 1,
                {{"version", s.version}, {"node", s.node}, {"node_uuid", s.node_uuid}});
  m.Gauge("uptime_seconds", "Time since the node started.", Seconds(s.uptime_ms));
  m.Gauge("logs", "Logs that this node holds.", s.logs.size());
  m.Gauge("store_closed", "Whether a failed write closed the store.", !s.store_error.empty());
  m.Gauge("store_bytes", "Size of all files of the store.", s.store_bytes);
  m.Gauge("disk_free_bytes", "Free space where the store is.", s.disk_free_bytes);
  m.Gauge("disk_reserve_bytes", "Appends are refused when less is free.", s.disk_reserve_bytes);
  m.Gauge("disk_full", "Whether appends are refused because the disk is nearly full.", s.disk_full);
  m.Gauge("scrubbed_timestamp_seconds", "All data was read from the disk since this time.",
          static_cast<double>(s.disk_health.scrubbed_us) / 1e6);
  m.Gauge("disk_repairs", "How often this data directory had damage.", s.disk_health.repairs);
  m.Gauge("threads", "Threads of the process, with those that calls hold.", s.process.threads);
  m.Gauge("resident_bytes", "Memory of the process, with its buffers.", s.process.resident_bytes);
  for (const auto& [what, count] : CountRefusals()) {
    m.With("what", what).Counter("refused_total", "Refusals because of a right or a limit.", count);
  }
  for (const auto& [name, linked] : s.peers) {
    const MetricGroup peer = m.With("peer", name);
    peer.Gauge("peer_refused", "Whether the link is refused: a data directory is old or copied.",
               s.refused_links.contains(name));
    peer.Gauge("peer_linked", "Whether there is a live link to the peer.", linked);
  }
}

void AddEngine(const MetricGroup& m, const Engine::Stats& s) {
  m.Counter("appended_records_total", "Primary: records acknowledged.", s.appended_records);
  m.Counter("appended_bytes_total", "Primary: bytes acknowledged.", s.appended_bytes);
  m.Counter("refused_appends_total", "Appends refused.", s.refused_appends);
  m.Counter("write_group_logs_total", "Logs in synced writes, summed up.", s.write_group_logs);
  m.Counter("catch_up_bytes_total", "Bytes sent to peers that catch up.", s.catch_up_bytes);
  const auto& writes = s.write_seconds.histogram;
  m.Counter("acknowledged_batches_total", "Appends acknowledged to clients.",
            s.append_seconds.histogram.sample_count);
  m.Counter("write_groups_total", "Synced writes of the store.", writes.sample_count);
  m.page->Histogram("kembar_append_seconds", "Time to acknowledge an append.", s.append_seconds);
  m.page->Histogram("kembar_write_seconds", "Time of a synced write.", s.write_seconds);
}

void AddBlobs(const MetricGroup& m, const BlobStats& s, uint64_t disk_bytes) {
  m.Gauge("chunks", "Chunks of documents held.", s.chunks);
  m.Gauge("bytes", "Bytes of chunks of documents held.", s.bytes);
  m.Gauge("disk_bytes", "Size of all files of the store of chunks.", disk_bytes);
  m.Gauge("aside", "Damaged chunks that are kept as evidence.", s.aside);
  m.Gauge("disk_full", "Whether chunks are refused because the disk is nearly full.", s.disk_full);
  m.Counter("refused_chunks_total", "Chunks refused for lack of disk space.", s.refused_chunks);
  m.Counter("stored_chunks_total", "New chunks stored.", s.put_chunks);
  m.Counter("stored_bytes_total", "Bytes of new chunks stored.", s.put_bytes);
  m.Counter("duplicate_chunks_total", "Chunks received that were held already.", s.duplicates);
  m.Counter("failed_checks_total", "Chunks found damaged when they were read.", s.failed_checks);
}

void AddBucket(const MetricGroup& m, const BucketFacts& s) {
  m.Gauge("away", "Whether the bucket cannot be used.", !s.fault.empty());
  m.Gauge("room_bytes", "How much the packs on the local disk may take.", s.local_limit_bytes);
  m.Gauge("local_bytes", "Size of the packs on the local disk.", s.local_bytes);
  m.Gauge("packs", "Packs in the bucket.", s.packs);
  m.Gauge("bytes", "Size of the packs in the bucket.", s.bytes);
  m.Counter("writes_total", "Packs sent to the bucket.", s.writes);
  m.Counter("reads_total", "Reads of packs in the bucket.", s.reads);
  m.Counter("deletions_total", "Packs erased from the bucket.", s.deletions);
  m.Counter("failures_total", "Attempts to use the bucket that have failed.", s.failures);
}

void AddExchange(const MetricGroup& m, const blob::ExchangeCounters& s) {
  m.Gauge("wanted", "Chunks expected from other nodes.", s.wanted);
  m.Counter("exchange_sent_bytes_total", "Bytes of chunks sent to other nodes.", s.sent_bytes);
  m.Counter("exchange_sent_chunks_total", "Chunks sent to other nodes.", s.sent_chunks);
  m.Counter("exchange_received_bytes_total", "Bytes of chunks from other nodes.", s.received_bytes);
  m.Counter("exchange_received_chunks_total", "Whole chunks from other nodes.", s.received_chunks);
  m.Counter("exchange_bad_chunks_total", "Chunks that did not match their name.", s.bad_chunks);
}

// When a mirror holds less than it has acknowledged, its primary begins a new epoch. So a mirror
// that has seen an epoch whose first record it lacks cannot prove that it has forgotten nothing.
// Returns the primary's last index then, and else 0.
uint64_t MustReach(const ReplicaStatus& s) {
  const bool unproven = s.role == Role::kMirror && s.hard.seen_epoch > s.history.LastEpoch();
  return unproven ? s.primary_last_index : 0;
}

void AddReplica(const MetricGroup& m, const ReplicaStatus& s) {
  using enum LogState;
  for (const Role role : {Role::kPrimary, Role::kMirror}) {
    m.With("role", role == Role::kPrimary ? "primary" : "mirror")
        .Gauge("role", "1 for the role that this node has in the log.", s.role == role);
  }
  for (const LogState state : {kProtected, kCatchingUp, kStalled, kSolo, kNoPrimary}) {
    m.With("state", LogStateName(state)).Gauge("state", "1 for the log's state.", s.state == state);
  }
  const Config& config = s.control.config;
  for (const Mode mode : {Mode::kMaxProtection, Mode::kMaxAvailability, Mode::kMaxPerformance}) {
    m.With("mode", ModeName(mode)).Gauge("mode", "1 for the protection mode.", config.mode == mode);
  }
  m.Gauge("epoch", "Epoch that this node follows or leads.", EpochNumber(s.epoch));
  m.Gauge("promised_epoch", "Lowest epoch that it follows.", EpochNumber(s.hard.promised_epoch));
  m.Gauge("seen_epoch", "Highest epoch that has had a primary.", EpochNumber(s.hard.seen_epoch));
  m.Gauge("source_names", "Sources that have appended; see sources_per_log.", s.source_names);
  m.Gauge("last_index", "Last record appended or received here.", s.last_index);
  m.Gauge("durable_index", "Last record synced to disk here.", s.durable_index);
  m.Gauge("commit_index", "Last record known to be committed.", s.commit_index);
  m.Gauge("must_reach_index", "Above the durable index, this node may lack what it acknowledged.",
          MustReach(s));
  m.Gauge("solo", "Whether the primary has left out its mirrors, as max-availability allows.",
          config.mode == Mode::kMaxAvailability && config.members.size() == 1 &&
              !config.left_out.empty());
  m.Gauge("sync_mirrors", "Mirrors that an acknowledgement should wait for.", config.sync_mirrors);
  m.Gauge("paused", "Whether appends are paused (switchover).", s.paused);
  if (s.role != Role::kMirror) return;
  m.Gauge("lag_records", "Mirror: records that the primary has and this node lacks.",
          RecordsBetween(s.durable_index, s.primary_last_index));
  m.Gauge("lag_seconds", "Mirror: time since it was in sync; +Inf: never.",
          Seconds(MirrorLagMs(s)));
  m.Gauge("primary_contact_age_seconds", "Mirror: time since the primary was heard; +Inf: never.",
          Seconds(s.primary_contact_ms_ago));
}

void AddPeer(const MetricGroup& m, const ReplicaStatus& s, const PeerStatus& peer) {
  m.Gauge("peer_member", "Primary: whether the peer counts as a mirror.", peer.member);
  m.Gauge("peer_connected", "Primary: whether the peer is connected.", peer.connected);
  m.Gauge("peer_durable_index", "Primary: last record durable at the peer.", peer.durable_index);
  m.Gauge("peer_lag_records", "Primary: records that the peer does not hold.",
          RecordsBetween(peer.durable_index, s.last_index));
  m.Gauge("peer_lag_bytes", "Primary: about how many bytes the peer lacks.", peer.lag_bytes);
  m.Gauge("peer_lag_seconds", "Primary: time since the peer was in sync; +Inf: not in this epoch.",
          Seconds(PeerLagMs(s, peer)));
  m.Gauge("peer_contact_age_seconds", "Primary: time since the peer was heard; +Inf: never.",
          Seconds(peer.contact_ms_ago));
  m.Gauge("peer_trouble", "Primary: whether the peer diverged or refuses.", !peer.trouble.empty());
}

void AddContents(const MetricGroup& m, const LogFacts& log, int64_t now_us) {
  m.Gauge("quarantines", "Sets of divergent records in quarantine.", log.quarantines);
  const SigningFacts& signing = log.signing;
  m.Gauge("signed_index", "The newest checkpoint covers records up to this.", signing.signed_index);
  m.Gauge("cosigned_index", "The same for one that a mirror has cosigned.", signing.cosigned_index);
  m.Gauge("cosigned_timestamp_seconds", "When that was; 0: never.", signing.cosigned_s);
  m.Gauge("damaged_records", "Records that cannot be read here.", log.damage.here.records);
  if (const auto& counts = log.packages) {
    const char* const help = "Packages by state, as this node knows them.";
    m.With("state", "complete").Gauge("packages", help, counts->complete);
    m.With("state", "incomplete").Gauge("packages", help, counts->incomplete);
    m.With("state", "at-risk").Gauge("packages", help, counts->at_risk);
    m.With("state", "unproven").Gauge("packages", help, counts->unproven);
    m.With("state", "arriving").Gauge("packages", help, counts->arriving);
    m.Gauge("packages_counted_index", "Packages are counted up to this record.", counts->as_of);
    m.Gauge("packages_outdated", "1 if the count of packages is out of date.",
            counts->outdated ? 1 : 0);
  }
  for (const SourceSeen& source : log.sources) {
    if (source.retired) continue;
    m.With("source", source.source)
        .Gauge("source_age_seconds", "Time since a capture made progress.",
               Seconds(source.silent_ms));
  }
  const Drill& drill = log.drills.last;
  if (drill.time_us == 0) return;
  m.Gauge("drill_age_seconds", "Time since the last restore drill began.",
          Seconds((now_us - drill.time_us) / 1'000));
  m.Gauge("drill_passed", "Whether the last drill passed.", drill.result == DrillResult::kPassed);
  m.Gauge("drill_seconds", "How long the last restore drill took.", drill.seconds);
  m.Gauge("drill_sample", "Whether the last drill took only a sample of the files.",
          drill.kind == DrillKind::kSample);
}

// A log without alarms exports its two counts as 0, so that an alert rule always finds them.
void AddAlarms(const MetricGroup& m, const NodeSnapshot& snapshot) {
  const std::vector<Alarm> alarms = WorstFirst(NodeAlarms(snapshot));
  m.Gauge("healthy", "Whether /healthz answers 200.", !IsUnhealthy(alarms));
  std::map<std::pair<std::string, Condition>, uint64_t> counts;
  std::map<std::pair<std::string, Severity>, uint64_t> of_log;
  for (const Alarm& alarm : alarms) {
    ++counts[{alarm.log, alarm.condition}];
    ++of_log[{alarm.log, SeverityOf(alarm)}];
  }
  for (const auto& [what, count] : counts) {
    const ConditionInfo& info = InfoOf(what.second);
    const MetricGroup alarm = m.With("log", what.first).With("id", info.id);
    alarm.With("severity", SeverityName(info.severity))
        .Gauge("alarm", "Alarms by condition; those of the node itself have no log.", count);
  }
  std::map<std::pair<std::string, Condition>, uint64_t> notes;
  for (const Alarm& note : NodeNotes(snapshot)) ++notes[{note.log, note.condition}];
  for (const auto& [what, count] : notes) {
    m.With("log", what.first)
        .With("id", InfoOf(what.second).id)
        .Gauge("note", "Notes by condition; they ask nobody to act.", count);
  }
  for (const auto& [log, facts] : snapshot.logs) {
    const LogVerdict verdict = VerdictOf(snapshot, log, alarms);
    m.With("log", log)
        .Gauge("log_safe", "Whether the log is safe, as this node sees it.", verdict.safe);
    m.With("log", log)
        .Gauge("log_safe_until_timestamp_seconds",
               "The other site can restore all that was accepted before; 0: nothing.",
               verdict.SafeUntil() / 1'000'000);
    for (const Severity severity : {Severity::kCritical, Severity::kWarning}) {
      const MetricGroup group = m.With("log", log).With("severity", SeverityName(severity));
      group.Gauge("log_alarms", "Alarms of the log by severity.", of_log[{log, severity}]);
    }
  }
}

}  // namespace

std::string RenderMetrics(const NodeSnapshot& snapshot) {
  MetricsPage page;
  const MetricGroup node{&page, "kembar_"}, blobs{&page, "kembar_blob_"};
  const MetricGroup logs{&page, "kembar_log_"};
  AddNode(node, snapshot);
  AddEngine(node, snapshot.stats);
  AddAlarms(node, snapshot);
  AddBlobs(blobs, snapshot.blobs, snapshot.blob_disk_bytes);
  AddExchange(blobs, snapshot.exchange);
  if (snapshot.bucket) AddBucket({&page, "kembar_bucket_"}, *snapshot.bucket);
  for (const auto& [name, facts] : snapshot.logs) {
    const MetricGroup log = logs.With("log", name);
    AddReplica(log, facts);
    for (const PeerStatus& peer : facts.peers) AddPeer(log.With("peer", peer.name), facts, peer);
    AddContents(log, facts, snapshot.wall_us);
  }
  for (const auto& [name, held] : snapshot.blobs.logs) {
    logs.With("log", name).Gauge("blob_bytes", "Bytes of the log's documents here.", held.bytes);
  }
  for (const auto& [name, s] : snapshot.documents) {
    const MetricGroup log = logs.With("log", name);
    log.Gauge("documents_missing", "Versions of documents not whole here.", s.missing->size());
    log.Gauge("documents_checked_index", "Documents are checked up to this record.", s.checked_to);
  }
  return page.Text();
}

}  // namespace kembar
