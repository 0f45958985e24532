// SPDX-License-Identifier: Apache-2.0
// metrics.cc — see pages.h. docs/configuration.md lists the metrics to alert on.
#include "node/http/pages.h"

#include <algorithm>
#include <array>
#include <limits>
#include <set>
#include <utility>

#include "node/service/metrics_page.h"
#include "node/service/refusals.h"
#include "replicator/log/epoch_history.h"

namespace kembar {
namespace {

uint64_t RecordsBetween(uint64_t held, uint64_t last) { return last > held ? last - held : 0; }
// -1 means "never" or "not known".
double Seconds(int64_t ms) {
  return ms < 0 ? std::numeric_limits<double>::infinity() : static_cast<double>(ms) / 1000;
}

void AddNode(const NodeSnapshot& s, MetricsPage* page) {
  page->Gauge("kembar_build_info", "Program version and identity of the node; always 1.", 1,
              {{"version", s.version}, {"node", s.node}, {"node_uuid", s.node_uuid}});
  page->Gauge("kembar_uptime_seconds", "Time since the node became ready.", Seconds(s.uptime_ms));
  page->Gauge("kembar_healthy", "Whether /healthz answers 200.", !IsUnhealthy(NodeAlarms(s)));
  page->Gauge("kembar_store_closed", "Whether a failed write closed the store (fail-stop).",
              !s.store_error.empty());
  page->Gauge("kembar_store_bytes", "Size of all files of the store.", s.store_bytes);
  page->Gauge("kembar_disk_free_bytes", "Free space where the store is.", s.disk_free_bytes);
  page->Gauge("kembar_disk_reserve_bytes", "Free space below which appends are refused.",
              s.disk_reserve_bytes);
  page->Gauge("kembar_disk_full", "Whether appends are refused because the disk is nearly full.",
              s.disk_full);
  page->Gauge("kembar_threads", "Threads of the process, with those that calls hold.",
              s.process.threads);
  page->Gauge("kembar_resident_bytes",
              "Memory of the process, with what fills limits.network_buffer.",
              s.process.resident_bytes);
  for (const auto& [what, count] : CountRefusals()) {
    page->Counter("kembar_refused_total", "What was refused because of a right or a limit.", count,
                  {{"what", what}});
  }
  std::set<std::string> peers(s.peers.begin(), s.peers.end());
  peers.insert(s.linked.begin(), s.linked.end());
  for (const std::string& peer : peers) {
    const bool linked = std::find(s.linked.begin(), s.linked.end(), peer) != s.linked.end();
    page->Gauge("kembar_peer_refused",
                "Whether the link to the peer is refused because of an identity: an old or copied "
                "data directory.",
                s.refused_links.contains(peer), {{"peer", peer}});
    page->Gauge("kembar_peer_linked", "Whether there is a live link to the peer.", linked,
                {{"peer", peer}});
  }
}

void AddStats(const Engine::Stats& stats, MetricsPage* page) {
  page->Counter("kembar_appended_records_total",
                "Records appended here as primary and acknowledged.", stats.appended_records);
  page->Counter("kembar_appended_bytes_total", "Bytes appended here as primary and acknowledged.",
                stats.appended_bytes);
  page->Histogram("kembar_append_seconds", "Time until an append was acknowledged to its client.",
                  stats.append_seconds);
  page->Counter("kembar_refused_appends_total", "Appends refused.", stats.refused_appends);
  page->Histogram("kembar_write_seconds", "Time of a synced write of the store (group commit).",
                  stats.write_seconds);
  page->Counter("kembar_write_group_logs_total",
                "Logs in the synced writes of the store, summed over all writes.",
                stats.write_group_logs);
  page->Counter("kembar_catch_up_bytes_total", "Bytes sent to peers that catch up.",
                stats.catch_up_bytes);
}

void AddBlobs(const BlobSnapshot& s, MetricsPage* page) {
  const auto gauge = [page](const std::string& name, const char* help, uint64_t value) {
    page->Gauge("kembar_blob_" + name, help, value);
  };
  const auto counter = [page](const std::string& name, const char* help, uint64_t value) {
    page->Counter("kembar_blob_" + name, help, value);
  };
  gauge("chunks", "Chunks of documents held.", s.store.chunks);
  gauge("bytes", "Bytes of chunks of documents held.", s.store.bytes);
  gauge("disk_bytes", "Size of all files of the store of chunks.", s.disk_bytes);
  gauge("aside", "Damaged chunks that are kept as evidence.", s.store.aside);
  gauge("disk_full", "1: contents of documents are refused, because the disk is nearly full.",
        s.store.disk_full);
  counter("refused_chunks_total", "Chunks refused because the disk was nearly full.",
          s.store.refused_chunks);
  gauge("wanted", "Chunks expected from other nodes.", s.exchange.wanted);
  counter("stored_chunks_total", "New chunks stored.", s.store.put_chunks);
  counter("stored_bytes_total", "Bytes of new chunks stored.", s.store.put_bytes);
  counter("duplicate_chunks_total", "Chunks received that were held already.", s.store.duplicates);
  counter("failed_checks_total", "Chunks that were found damaged when they were read.",
          s.store.failed_checks);
  counter("exchange_sent_bytes_total", "Bytes of chunks sent to other nodes.",
          s.exchange.sent_bytes);
  counter("exchange_sent_chunks_total", "Chunks sent to other nodes.", s.exchange.sent_chunks);
  counter("exchange_received_bytes_total", "Bytes of chunks received from other nodes.",
          s.exchange.received_bytes);
  counter("exchange_received_chunks_total", "Complete chunks received from other nodes.",
          s.exchange.received_chunks);
  counter("exchange_bad_chunks_total",
          "Chunks from other nodes whose content did not match their name.", s.exchange.bad_chunks);
  for (const auto& [log, held] : s.store.logs) {
    page->Gauge("kembar_log_blob_bytes", "Bytes of the log's documents that are held here.",
                held.bytes, {{"log", log}});
  }
  for (const auto& [log, stats] : s.logs) {
    page->Gauge("kembar_log_documents_missing",
                "Versions of documents that are not whole here, up to the checked index.",
                stats.documents_missing, {{"log", log}});
    page->Gauge("kembar_log_documents_checked_index",
                "Last record that was checked for missing documents.", stats.checked_to,
                {{"log", log}});
  }
}

void AddPackages(const NodeSnapshot& snapshot, MetricsPage* page) {
  for (const auto& [log, facts] : snapshot.logs) {
    if (!facts.packages) continue;
    const std::array states = {std::pair("complete", facts.packages->complete),
                               std::pair("incomplete", facts.packages->incomplete),
                               std::pair("at-risk", facts.packages->at_risk)};
    for (const auto& [state, count] : states) {
      page->Gauge("kembar_log_packages", "Packages by state, as this node knows them.", count,
                  {{"log", log}, {"state", state}});
    }
    page->Gauge("kembar_log_packages_counted_index",
                "Last record that was included when packages were counted.", facts.packages->as_of,
                {{"log", log}});
  }
}

void AddOneHot(const std::string& log, const ReplicaStatus& s, MetricsPage* page) {
  for (const Role role : {Role::kPrimary, Role::kMirror}) {
    page->Gauge("kembar_log_role", "1 for the role that this node has in the log.", s.role == role,
                {{"log", log}, {"role", role == Role::kPrimary ? "primary" : "mirror"}});
  }
  constexpr std::array kStates = {LogState::kProtected, LogState::kCatchingUp, LogState::kStalled,
                                  LogState::kSolo, LogState::kNoPrimary};
  for (const LogState state : kStates) {
    page->Gauge("kembar_log_state", "1 for the state of the log as this node sees it.",
                s.state == state, {{"log", log}, {"state", std::string(LogStateName(state))}});
  }
  for (const Mode mode : {Mode::kMaxProtection, Mode::kMaxAvailability, Mode::kMaxPerformance}) {
    page->Gauge("kembar_log_mode", "1 for the protection mode of the log.",
                s.control.config.mode == mode,
                {{"log", log}, {"mode", std::string(ModeName(mode))}});
  }
}

void AddPositions(const std::string& log, const ReplicaStatus& s, MetricsPage* page) {
  const auto gauge = [&](const std::string& name, const char* help, auto value) {
    page->Gauge("kembar_log_" + name, help, value, {{"log", log}});
  };
  gauge("epoch", "Epoch that this node follows or leads.", EpochNumber(s.epoch));
  gauge("promised_epoch", "Lowest epoch that this node still follows.",
        EpochNumber(s.hard.promised_epoch));
  gauge("seen_epoch", "Highest epoch that is known to have had a primary.",
        EpochNumber(s.hard.seen_epoch));
  gauge("source_names", "Sources that have ever appended; see limits.sources_per_log.",
        s.source_names);
  gauge("last_index", "Last record appended or received here.", s.last_index);
  gauge("durable_index", "Last record synced to disk here.", s.durable_index);
  gauge("commit_index", "Last record known to be committed.", s.commit_index);
  gauge("sync_mirrors", "Mirrors that an acknowledgement should wait for.",
        s.control.config.sync_mirrors);
  gauge("paused", "Whether appends are paused (switchover).", s.paused);
  if (s.role != Role::kMirror) return;
  gauge("lag_records", "Mirror: records that the primary has and this node lacks.",
        RecordsBetween(s.durable_index, s.primary_last_index));
  gauge("lag_seconds", "Mirror: time since this node was last in sync; +Inf: never.",
        Seconds(MirrorLagMs(s)));
  gauge("primary_contact_age_seconds", "Mirror: time since the primary was heard; +Inf: never.",
        Seconds(s.primary_contact_ms_ago));
}

void AddPeers(const std::string& log, const ReplicaStatus& s, MetricsPage* page) {
  for (const PeerStatus& peer : s.peers) {
    const auto gauge = [&](const std::string& name, const char* help, auto value) {
      page->Gauge("kembar_log_peer_" + name, help, value, {{"log", log}, {"peer", peer.name}});
    };
    gauge("member", "Primary: whether the peer counts as a mirror.", peer.member);
    gauge("connected", "Primary: whether the peer is connected.", peer.connected);
    gauge("durable_index", "Primary: last index that the peer acknowledged, its root verified.",
          peer.durable_index);
    gauge("lag_records", "Primary: records that the peer does not hold.",
          RecordsBetween(peer.durable_index, s.last_index));
    gauge("lag_bytes",
          "Primary: bytes that the peer does not hold; estimated if not in memory any more.",
          peer.lag_bytes);
    gauge("lag_seconds", "Primary: time since the peer was last in sync; +Inf: not in this epoch.",
          Seconds(LagMs(peer.durable_index, s.last_index, peer.level_ms_ago)));
    gauge("contact_age_seconds", "Primary: time since the peer was heard; +Inf: never.",
          Seconds(peer.contact_ms_ago));
    gauge("trouble", "Primary: whether the peer diverged or refuses.", !peer.trouble.empty());
  }
}

void AddSources(const std::string& log, const std::vector<SourceSeen>& sources, MetricsPage* page) {
  for (const SourceSeen& source : sources) {
    if (source.retired) continue;
    page->Gauge("kembar_log_source_age_seconds",
                "Time since a capture last made progress, as the committed log says.",
                Seconds(source.silent_ms), {{"log", log}, {"source", source.source}});
  }
}

void AddDrill(const std::string& log, const Drill& last, int64_t now_us, MetricsPage* page) {
  if (last.time_us == 0) return;
  page->Gauge("kembar_log_drill_age_seconds", "Time since the last restore drill began.",
              Seconds((now_us - last.time_us) / 1'000), {{"log", log}});
  page->Gauge("kembar_log_drill_passed", "Whether the last restore drill restored everything.",
              last.result == DrillResult::kPassed, {{"log", log}});
  page->Gauge("kembar_log_drill_seconds", "How long the last restore drill took.", last.seconds,
              {{"log", log}});
}

// Logs without an alarm have their two counts too, so that a rule on them can be tested.
void AddAlarms(const NodeSnapshot& snapshot, MetricsPage* page) {
  std::map<std::pair<std::string, Condition>, uint64_t> counts;
  std::map<std::pair<std::string, Severity>, uint64_t> of_log;
  for (const Alarm& alarm : NodeAlarms(snapshot)) {
    ++counts[{alarm.log, alarm.condition}];
    ++of_log[{alarm.log, SeverityOf(alarm)}];
  }
  for (const auto& [what, count] : counts) {
    const ConditionInfo& info = InfoOf(what.second);
    page->Gauge("kembar_alarm", "Alarms by condition; those of the node itself have no log.", count,
                {{"log", what.first},
                 {"id", std::string(info.id)},
                 {"severity", std::string(SeverityName(info.severity))}});
  }
  for (const auto& [log, facts] : snapshot.logs) {
    for (const Severity severity : {Severity::kCritical, Severity::kWarning}) {
      page->Gauge("kembar_log_alarms", "Alarms of the log, as the status page lists them.",
                  of_log[{log, severity}],
                  {{"log", log}, {"severity", std::string(SeverityName(severity))}});
    }
    page->Gauge("kembar_log_quarantines", "Sets of divergent records in quarantine.",
                facts.quarantines, {{"log", log}});
  }
}

}  // namespace

std::string RenderMetrics(const NodeSnapshot& snapshot) {
  MetricsPage page;
  AddNode(snapshot, &page);
  AddStats(snapshot.stats, &page);
  AddBlobs(snapshot.blobs, &page);
  AddPackages(snapshot, &page);
  page.Gauge("kembar_logs", "Logs that this node holds.", snapshot.logs.size());
  for (const auto& [log, facts] : snapshot.logs) {
    AddOneHot(log, facts, &page);
    AddPositions(log, facts, &page);
    AddPeers(log, facts, &page);
    AddSources(log, facts.sources, &page);
    AddDrill(log, facts.drills.last, snapshot.wall_us, &page);
  }
  AddAlarms(snapshot, &page);
  return page.Text();
}

}  // namespace kembar
