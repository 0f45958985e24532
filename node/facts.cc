// SPDX-License-Identifier: Apache-2.0
// facts.cc — a node's own status: the methods of NodeParts that collect it from all parts.
#include <algorithm>
#include <set>

#include "node/config/role.h"
#include "node/connection/connection.h"
#include "node/parts.h"
#include "node/watch/hooks.h"
#include "node/watch/notified.h"
#include "proto/wire/limits.h"
#include "replicator/base/cause.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/health/space/disk_space.h"
#include "replicator/log/items.h"

namespace kembar {
namespace {

// The packages of the first few missing documents. Each costs the reading of one record.
std::set<std::string> PackagesOfMissing(const Store& store, const std::string& log,
                                        const DocumentsHere& here) {
  constexpr size_t kDocumentsReadMax = 20;
  std::set<std::string> packages;
  if (here.missing == nullptr) return packages;
  size_t read = 0;
  for (const uint64_t index : *here.missing) {
    if (++read > kDocumentsReadMax) break;
    // A record that cannot be read counts as missing, but its package is not known.
    const Result<Record> record = ReadRecord(store, log, index);
    if (record.ok()) packages.insert(ReadableText(record->package));
  }
  return packages;
}

}  // namespace

// The size of each log's records and documents.
Result<std::map<std::string, uint64_t>> NodeParts::LogBytes() const {
  ASSIGN_OR_RETURN(auto bytes, store->LogBytes());
  for (const auto& [log, chunks] : blobs->Stats().logs) bytes[log] += chunks.bytes;
  return bytes;
}

// Whether a source is copied for the first time, or this site fetches what the others have long
// had. With a bucket, that takes no space on the disk.
bool NodeParts::IsInInitialSync(const std::string& log) const {
  auto status = engine->ReadStatus(log);
  if (!status.ok() || bucket.Facts()) return false;
  const NodeFacts facts = Facts(*std::move(status), Asker::kCaller);
  const LogProof& proof = facts.logs.at(log).proof;
  const auto here = std::ranges::find(proof.sites, config.name, &SiteProof::name);
  // A capture has the time 0 until it has a recovery point. A site is `fresh` if it has lacked no
  // record and no document for long.
  return std::ranges::count(proof.captures, 0, &PartProof::time_us) > 0 ||
         (here != proof.sites.end() && !here->fresh);
}

// If some facts cannot be read, `unreadable` receives the reason.
LogFacts NodeParts::FactsOf(const std::string& log, ReplicaStatus status, StatusTime now,
                            std::string* unreadable) const {
  LogFacts facts{std::move(status)};
  if (const auto quarantines = store->Quarantines(log); quarantines.ok()) {
    facts.quarantines = quarantines->size();
  } else {
    *unreadable = quarantines.status().ToString();
  }
  facts.signing = notary->FactsOf(log, facts);
  facts.erasures = erasure_runner->AlarmsOf(log);
  facts.packs_read_percent = blobs->PercentRecovered(log);
  if (!facts.packs_read_percent) facts.filling = ledgers->FillingOf(log);
  facts.damage = repairs->DamageOf(log);
  facts.lost_end = store->lost_ends()->Of(log);
  if (facts.lost_end && SettlesLostEnd(*facts.lost_end, facts)) facts.lost_end->settled = true;
  if (directory.ReplacesAnother(*store, log, facts.history)) facts.began_empty = config.data;
  facts.indexed_to = store->IndexedTo(log);
  // It is set only while the log's index is being built. The facts below need that index.
  if (facts.indexed_to) {
    facts.followed = false;
    return facts;
  }
  facts.refused_writers = refused_writers->Of(log, now.wall_us);
  Status followed = sources->Describe(log, &facts, now);
  if (followed.ok()) followed = follower->status(log);
  facts.followed = followed.ok();
  if (!followed.ok()) {
    facts.sources.clear();  // they would seem to be silent
    facts.drills = {};
    facts.archives.clear();
    *unreadable = followed.ToString();
  }
  return facts;
}

// A log whose proof cannot be read has none, and so is not safe.
void NodeParts::AddProofs(NodeFacts* facts) const {
  RecoveryPointFacts known{.node = facts->node,
                           .now_us = facts->wall_us,
                           .source_silence_ms = facts->source_silence_ms,
                           .clocks_apart_ms = facts->clocks_apart_ms,
                           .uptime_ms = MonoMs() - started_ms};
  for (auto& [log, one] : facts->logs) {
    known.here = ledgers->Documents(log);
    known.holdings = ledgers->HoldingsOfPeers(log);
    known.held_nowhere = ledgers->HeldNowhere(log, one.primary);
    const Status proven = one.followed ? recovery_points->Prove(log, known, &one) : Status::Ok();
    if (!proven.ok() || !one.followed) one.proof = {};
    // kNotFound: the log has just been removed.
    if (!proven.ok() && proven.code() != Code::kNotFound) facts->unreadable = proven.ToString();
  }
}

NodeFacts NodeParts::Facts(Engine::Statuses logs, Asker asker) const {
  NodeFacts facts;
  facts.node = config.name;
  facts.node_uuid = store->node_uuid();
  const StatusTime now;
  facts.wall_us = now.wall_us;
  spot_checks->AddTroubles(&logs);
  std::set<std::string> uncounted = package_counter->Uncounted();
  const std::map<std::string, PackageCounts> counts =
      asker == Asker::kCaller ? package_counter->CountsNow(logs) : package_counter->Counts();
  uncounted.merge(package_counter->Uncounted());  // a count may have failed meanwhile
  const DiskUse space = disk->Space();
  const std::shared_ptr<const NodeConfig> at = Current();
  const DiskLimits limits{.shares = at->shares};
  for (auto& [log, status] : logs) {
    LogFacts& known = facts.logs[log] = FactsOf(log, std::move(status), now, &facts.unreadable);
    if (counts.contains(log) && !known.indexed_to) known.packages = counts.at(log);
    known.hub = IsHubFor(*at, log);
    known.uncounted = uncounted.contains(log) || known.indexed_to.has_value();
    if (space.logs.contains(log)) known.space = space.logs.at(log);
    known.space.quota_bytes = limits.Of(log).quota_bytes;  // also before a new log is measured
  }
  facts.source_silence_ms = at->source_silence_s * 1000;
  for (const auto& [name, peer] : links->Peers()) {
    if (!peer.refused.empty()) {
      facts.refused_links[name] = peer.refused;
      if (peer.refused_cause == Cause::kVersionsDiffer) facts.versions_differ.insert(name);
    }
    if (!peer.unreached.ok()) facts.unreached[name] = peer.unreached;
    if (peer.linked) facts.clocks_apart_ms[name] = peer.clocks_apart_ms;
    if (OwnIdentity() != nullptr && peer.institution != OwnIdentity()->institution) {
      facts.foreign_peers[name] = peer.institution;
    }
  }
  facts.blob_limit = BlobLimitAt(at->link_limits, MinuteOfDay(now.wall_us));
  facts.failed_hooks = hooks->Failures();
  DescribeReceivers(config.file, config.data, &facts);
  DescribeNotify(config.file, config.data, MonoMs() - started_ms, &facts);
  AddProofs(&facts);
  facts.certificate_s = OwnSecondsValid();
  facts.ends.ca_certificates = CaExpiriesInUse();
  if (access) facts.access_unreadable = access->trouble().message();
  if (access) facts.access_mistake = access->mistake().message();
  facts.revocation_mistake = RevocationMistake().message();
  facts.page_fault = web->fault();
  facts.config_mistake = at->mistake.message();
  facts.disk_free_bytes = space.free_bytes;
  facts.disk_reserve_bytes = at->disk_reserve_bytes;
  facts.space_needed_bytes = kBlobReserves * at->disk_reserve_bytes;
  facts.documents_refused = blobs->Stats().disk_full;
  facts.bucket = bucket.Facts();
  facts.disk_full = space.full;
  facts.disk_health = {repairs->files(), repairs->count(), scrub->scrubbed_us(), at->scrub_every_s};
  facts.disk_full_us = space.full_us;
  facts.disk_fill = space.fill;
  const ProcessUse use = ReadProcessUse();
  facts.no_connections = listener->full() || use.no_descriptors;
  facts.no_descriptors = use.no_descriptors;
  // The node's own threads count too, so the alarm comes a little before the first refusal.
  facts.no_threads = use.threads >= uint64_t{kCallThreadsMax};
  facts.store_error = engine->stats().store_error;
  const MutexLock lock(&mutex);
  if (facts.store_error.empty()) facts.store_error = broken;
  facts.stopping = stopping;
  facts.ends.files = certificate_files.files;
  facts.ends.of_page = certificate_files.of_page;
  return facts;
}

NodeState NodeParts::Collect(Engine::Statuses logs, Asker asker) const {
  NodeState state{Facts(std::move(logs), asker)};
  state.blobs = blobs->Stats();
  state.exchange = runner->counters();
  for (const auto& [log, facts] : state.logs) {
    const DocumentsHere& here = state.documents[log] = ledgers->Documents(log);
    state.lacking_packages[log] = PackagesOfMissing(*store, log, here);
    if (facts.damage.here.any()) state.lost_records[log] = repairs->LostRecords(log);
  }
  state.has_all_logs = state.logs.size() == engine->Logs().size();
  if (!state.has_all_logs) return state;
  state.store_bytes = store->DiskBytes();
  state.blob_disk_bytes = blobs->DiskBytes();
  return state;
}

void NodeParts::RefreshStatus() {
  Result<Engine::Statuses> logs = engine->ReadStatus({});
  if (!logs.ok()) return;  // the engine stops
  const auto collect = [this](auto all) { return Collect(std::move(all), Asker::kNobody); };
  outages->Note(status_cache.Refresh(collect, *std::move(logs)));
}

// These two must touch nothing that may wait for the disk. Such facts belong in Collect.
NodeState NodeParts::State(Engine::Statuses logs) {
  NodeState state = status_cache.Of(std::move(logs));
  state.node = config.name;
  state.node_uuid = store->node_uuid();
  return state;
}

NodeSnapshot NodeParts::Snapshot() {
  auto logs = engine->ReadStatus({});
  NodeSnapshot snapshot{State(logs.ok() ? *logs : Engine::Statuses())};
  if (!logs.ok()) snapshot.unreadable = logs.status().ToString();
  snapshot.version = KEMBAR_VERSION;
  snapshot.uptime_ms = MonoMs() - started_ms;
  for (const PeerConfig& peer : Current()->peers) {
    // A peer has an entry about its clock only while it is linked.
    snapshot.peers[peer.name] = snapshot.clocks_apart_ms.contains(peer.name);
  }
  snapshot.stats = engine->stats();
  snapshot.process = ReadProcessUse();
  snapshot.delays = delays.get();
  snapshot.outages = outages.get();
  return snapshot;
}

}  // namespace kembar
