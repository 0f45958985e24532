// SPDX-License-Identifier: Apache-2.0
#include "node/node.h"

#include <grpcpp/ext/proto_server_reflection_plugin.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <thread>
#include <utility>

#include "node/certificate_files.h"
#include "node/connection/connection.h"
#include "node/parts.h"
#include "node/service/files.h"
#include "node/service/log.h"
#include "proto/wire/limits.h"
#include "proto/wire/signed_order.h"
#include "replicator/base/cause.h"
#include "replicator/base/time.h"
#include "replicator/content/chunk_rule.h"
#include "replicator/health/space/disk_space.h"

namespace kembar {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kWatchInterval{1'000};
// Delays are noted only at every fifth watch, because that reads the status of all logs.
constexpr uint64_t kDelaysEveryWatches = 5;
constexpr uint64_t kCertificatesEveryWatches = 3;
// So many records are indexed quickly. Any more are indexed while the node works.
constexpr uint64_t kIndexedAtStartMax = 20'000;

}  // namespace

Status NodeParts::Start() {
  RETURN_IF_ERROR(UseTls(config.tls));
  RETURN_IF_ERROR(CheckExposure(config));
  RETURN_IF_ERROR(CheckMounted(config.data));
  RETURN_IF_ERROR(OpenPorts());
  RETURN_IF_ERROR(OpenStore());
  RETURN_IF_ERROR(revocations.Open(config.data, rebuilt_from));
  RETURN_IF_ERROR(StartEngine());
  RETURN_IF_ERROR(StartServer());
  watch.After(kWatchInterval, [this] { Watch(); });
  return {};
}

// This runs first, so that a port in use is noticed before anything is opened, and the engine knows
// the address that it sends to mirrors. Clients that connect early wait until the servers run.
Status NodeParts::OpenPorts() {
  ASSIGN_OR_RETURN(ListeningSocket socket, ListeningSocket::Open(config.listen));
  address = config.address == config.listen ? socket.address() : config.address;
  if (OwnIdentity() != nullptr) {
    access = std::make_shared<AccessControl>(OwnIdentity()->institution, config.access);
    RETURN_IF_ERROR(access->trouble());
    LimitThreadsOfCallers();
  }
  const size_t most = RaiseDescriptorLimit() / 2;  // half of the descriptors are for files
  const Listener::Limits limits{std::min(config.connections, most),
                                std::min(config.connections_per_address, most),
                                access ? config.handshakes_per_s : 0};
  listener = std::make_unique<Listener>(std::move(socket), limits);
  if (config.http.empty()) return {};
  ASSIGN_OR_RETURN(http_socket, ListeningSocket::Open(config.http));
  return {};
}

Status NodeParts::OpenStore() {
  ASSIGN_OR_RETURN(store, RocksStore::Open({.dir = config.data,
                                            .node_name = config.name,
                                            .now_us = WallUs(),
                                            .new_uuid = directory.new_uuid(),
                                            .block_cache_bytes = config.cache_bytes,
                                            .write_buffer_bytes = config.write_buffer_bytes,
                                            .salvage = salvage,
                                            .index_at_open_max = kIndexedAtStartMax}));
  directory.Opened(store->node_uuid());
  RETURN_IF_ERROR(DeleteUnfinishedFiles(config.data));
  std::error_code error;
  std::filesystem::permissions(config.data, std::filesystem::perms::owner_all, error);
  if (error) return {Code::kIo, Msg("protect {}: {}", {config.data, ErrnoMsg(error.value())})};
  LogInfo("store_open dir=\"{}\" node_uuid={}", config.data, store->node_uuid());

  // The chunks are inside the data directory, so that a copy of that directory is complete.
  ASSIGN_OR_RETURN(blobs, bucket.Open(config, {.dir = config.data + "/blobs",
                                               .quotas = &quotas,
                                               .salvage = salvage,
                                               .cache_of = store->database()}));
  disk = std::make_unique<DiskWatch>(config.data);
  delays = std::make_unique<DelayHistory>(config.data);
  outages = std::make_unique<OutageHistory>(store.get(), config.data);
  const BlobStats stats = blobs->Stats();
  LogInfo("blobs_open chunks={} bytes={} damaged={}", stats.chunks, stats.bytes, stats.aside);
  return {};
}

Status NodeParts::MakeLinks() {
  LinkOptions options{.node = config.name,
                      .identity = {store->node_uuid(), store->created_us()},
                      .address = address,
                      .access = access.get()};
  ASSIGN_OR_RETURN(options.known, store->Peers());
  options.remember = std::bind_front(&RocksStore::SavePeer, store.get());
  options.on_link = [this](const std::string& peer, bool up) {
    up ? runner->PeerConnected(peer) : runner->PeerDisconnected(peer);
    up ? ledgers->PeerConnected(peer) : ledgers->PeerDisconnected(peer);
    up ? repairs->PeerConnected(peer) : repairs->PeerDisconnected(peer);
    up ? notary->PeerConnected(peer, links->ViewOf(peer).institution)
       : notary->PeerDisconnected(peer);
    revocations.OnLink(peer, up);
  };
  options.on_documents = [this](const std::string& peer, const std::string& log,
                                LinkPayload payload) {
    if (auto* chunks = std::get_if<blob::Message>(&payload)) {
      runner->Receive(peer, std::move(*chunks));
    } else if (auto* holding = std::get_if<Holding>(&payload)) {
      ledgers->Receive(peer, log, std::move(*holding));
    } else if (auto* check = std::get_if<SpotCheck>(&payload)) {
      spot_checks->Receive(peer, log, std::move(*check));
    } else if (auto* checkpoint = std::get_if<CheckpointMessage>(&payload)) {
      notary->Receive(peer, log, std::move(*checkpoint));
    } else if (auto* repair = std::get_if<RepairMessage>(&payload)) {
      repairs->Receive(peer, log, std::move(*repair));
    } else if (auto* list = std::get_if<RevocationList>(&payload)) {
      revocations.Receive(peer, std::move(*list));
    } else if (auto* answer = std::get_if<RevocationAnswer>(&payload)) {
      revocations.Receive(peer, std::move(*answer));
    }
  };
  links = std::make_unique<Links>(&server, std::move(options), engine.get());
  return {};
}

void NodeParts::MakeRepairs() {
  RepairsOptions options{.dir = config.data};
  options.send = [this](const std::string& peer, const std::string& log, RepairMessage message) {
    links->Send(peer, log, std::move(message));
  };
  options.reread = std::bind_front(&CommitFollower::Reread, follower.get());
  repairs = std::make_unique<Repairs>(std::move(options), engine.get(), store.get(), blobs.get(),
                                      ledgers.get());
  scrub = std::make_unique<Scrub>(
      ScrubOptions{config.data, [this] { return Current()->scrub_every_s; }}, engine.get(),
      store.get(), blobs.get(), repairs.get());
}

void NodeParts::MakeNotary() {
  NotaryOptions options{.data = config.data,
                        .rebuilt_from = rebuilt_from,
                        .node = config.name,
                        .institution = access ? OwnIdentity()->institution : ""};
  options.send = [this](const std::string& peer, const std::string& log, CheckpointMessage note) {
    links->Send(peer, log, std::move(note));
  };
  options.every_ms = [this] { return Current()->checkpoint_ms; };
  options.institution_of = [this](const std::string& peer) {
    return links->ViewOf(peer).institution;
  };
  // Returns the institution of the person who has ordered this epoch; empty: no valid order. This
  // node cannot know which people of another institution may give orders, so it accepts all.
  options.ordered_by = [this](const std::string& log, uint64_t epoch, const ControlState& control) {
    const Result<Identity> who = SignerOfOrder(control.order.value_or(""),
                                               OrderText(control.log_uuid, epoch, control.primary));
    if (!who.ok() || who->kind != Identity::Kind::kPerson) return std::string();
    const bool may = who->institution != OwnIdentity()->institution ||
                     access->Judge(*who, {.right = Right::kAdminister, .log = log}).allowed;
    return may ? who->institution : std::string();
  };
  notary = std::make_unique<CheckpointNotary>(std::move(options), engine.get());
}

void NodeParts::MakeErasureRunner() {
  ErasureRunnerOptions options{.data = config.data, .node = config.name};
  options.wait_s = [this] { return Current()->release_wait_s; };
  erasure_runner = std::make_unique<ErasureRunner>(std::move(options), engine.get(), blobs.get(),
                                                   ledgers.get(), notary.get());
}

// The parts call each other in a circle. So the callbacks reach `links` and `repairs` through
// `this`, although these are made last. No part may be started before this has returned.
Status NodeParts::MakeEngine() {
  const auto send = [this](const std::string& peer, const std::string& log, auto message) {
    links->Send(peer, log, std::move(message));
  };
  EngineOptions engine_options{.node = config.name,
                               .address = address,
                               .logs_per_peer_max = config.logs_per_peer,
                               .sources_max = config.sources_per_log,
                               .heartbeat_ms = config.heartbeat_ms,
                               .silence_ms = config.silence_ms,
                               .queue_max = config.queue_max,
                               .loop = server.loop(),
                               .quotas = &quotas};
  engine_options.accept_log = [this](const std::string& log, const std::string& peer) {
    return AcceptsLog(*Current(), log, peer);
  };
  engine_options.is_lost = [this](const auto&... record) { return repairs->IsLost(record...); };
  engine = std::make_unique<Engine>(std::move(engine_options), store.get(), send);
  LedgersOptions ledgers_options{.send = send};
  ledgers_options.early_logs_max = std::max(ledgers_options.early_logs_max, config.logs_per_peer);
  ledgers =
      std::make_unique<DocumentLedgers>(std::move(ledgers_options), engine.get(), blobs.get());
  ExchangeRunnerOptions runner_options{.node = config.name};
  runner_options.rate = [this] {
    return BlobLimitAt(Current()->link_limits, MinuteOfDay(WallUs()));
  };
  runner_options.send = [this](const std::string& peer, blob::Message message) {
    links->Send(peer, {}, std::move(message));
  };
  runner = std::make_unique<ExchangeRunner>(std::move(runner_options), engine.get(), blobs.get(),
                                            ledgers.get());
  PackageCounterOptions counter_options;
  counter_options.documents = std::bind_front(&DocumentLedgers::Documents, ledgers.get());
  counter_options.first_threads = std::clamp(std::thread::hardware_concurrency() / 2, 1U, 8U);
  counter_options.certified = access != nullptr;
  counter_options.peer_holdings = std::bind_front(&DocumentLedgers::HoldingsOfPeers, ledgers.get());
  spot_checks = std::make_unique<SpotChecks>(send, engine.get(), blobs.get(), ledgers.get());
  package_counter =
      std::make_unique<PackageCounter>(engine.get(), store.get(), std::move(counter_options));
  sources = std::make_unique<SourceTracker>(store.get(), config.name,
                                            access ? OwnIdentity()->institution : "");
  recovery_points = std::make_unique<RecoveryPoints>(store.get());
  refused_writers = std::make_unique<RefusedWriters>(store.get());
  MakeNotary();
  MakeErasureRunner();
  follower = std::make_unique<CommitFollower>(
      engine.get(),
      std::vector<Fold*>{sources.get(), refused_writers.get(), package_counter.get(),
                         erasure_runner.get(), ledgers.get()},
      CommitFollowerOptions{.needs_no_index = ledgers.get(), .needs_commit = erasure_runner.get()});
  blobs->OnStored([this](const std::string& log, std::span<const Digest> digests) {
    ledgers->OnStored(log, digests);
    runner->Stored(log, digests);
  });
  blobs->OnDamage(std::bind_front(&DocumentLedgers::OnDamage, ledgers.get()));
  MakeRepairs();
  return MakeLinks();
}

Status NodeParts::StartEngine() {
  RETURN_IF_ERROR(MakeEngine());
  RETURN_IF_ERROR(engine->Start());
  RETURN_IF_ERROR(ledgers->Start());
  repairs->Start();
  scrub->Start();
  runner->Start();
  spot_checks->Start();
  notary->Start();
  erasure_runner->Start();
  follower->Start();
  package_counter->Start();
  CheckDisk();
  links->Configure(config.peers, config.link_limits);
  web = std::make_unique<WebFrontend>(config.name, engine.get(), ledgers.get(), access != nullptr,
                                      store.get(), [this] { return Snapshot(); });
  hooks =
      std::make_unique<Hooks>([this] { return Current()->hooks; }, [this] { return Snapshot(); });
  hooks->Start();
  refresh.Run([this] { RefreshStatus(); });
  refresh.Every(milliseconds(StatusCache::kRefreshMs), [this] { RefreshStatus(); });
  return {};
}

Status NodeParts::StartServer() {
  // The office is where its log was created.
  const auto office_of = [this](const std::string& log) {
    const Result<Record> first = ReadRecord(*store, log, 1);
    return first.ok() ? links->ViewOf(OriginalSiteOf(first->payload)).institution : "";
  };
  const ServiceParts parts{
      .server = &server,
      .engine = engine.get(),
      .gate = &gate.emplace(engine.get(), access.get(), office_of),
      .blobs = blobs.get(),
      .runner = runner.get(),
      .ledgers = ledgers.get(),
      .repairs = repairs.get(),
      .notary = notary.get(),
      .erasure_runner = erasure_runner.get(),
      .revocations = &revocations,
      .node = config.name,
      .address = address,
      .peers = std::bind_front(&Links::Peers, links.get()),
      .config = std::bind_front(&NodeParts::Current, this),
      .state = std::bind_front(&NodeParts::State, this),
      .collect = [this](Engine::Statuses logs) { return Collect(std::move(logs), Asker::kCaller); },
      .raise = std::bind_front(&SourceTracker::RaiseFor, sources.get()),
      .check_files = [this] { return repairs->CheckFiles(); },
      .statement = std::bind_front(&WebFrontend::WriteStatement, web.get()),
      .summaries = store.get(),
      .serving = std::bind_front(&NodeParts::IsServing, this),
      .wait_ms = config.append_wait_ms};
  for (const auto make : {NewLogService, NewAdminService, NewTenderService, NewBlobService,
                          NewCheckpointsService, NewErasureService, NewHealthService}) {
    server.builder()->RegisterService(services.emplace_back(make(parts)).get());
  }
  std::function<void(int)> take =
      TakeConnections(server.builder(), access, config.network_buffer_bytes);
  RETURN_IF_ERROR(server.Start());
  listener->Start(std::move(take));
  web->Serve(config.page);
  if (!http_socket) return {};
  ASSIGN_OR_RETURN(http,
                   HttpServer::Start(*http_socket, HandlerOfPages(web->PlainPages(config.http))));
  return {};
}

// Tells the engine and the store of chunks which logs have no space for new data.
void NodeParts::CheckDisk() {
  const std::shared_ptr<const NodeConfig> at = Current();
  CheckQuotas(*at);
  const bool changed = disk->Poll(
      {.reserve_bytes = at->disk_reserve_bytes, .shares = at->shares}, MeasureDisk(config.data),
      {[this] { return LogBytes(); }, std::bind_front(&NodeParts::IsInInitialSync, this)});
  const DiskUse space = disk->Space();
  ChunkBucket::Refused refused;
  for (const auto& [log, why] : RefusedLogs(space))
    refused[log] = Status(Code::kFull, Msg::Finished(why)).Because(Cause::kNoSpace);
  blobs->SetLimits(kBlobReserves * at->disk_reserve_bytes, bucket.AddRefused(refused, *engine));
  if (changed) {
    LogAt(refused.empty() && !space.full ? LogSeverity::kInfo : LogSeverity::kError,
          "disk_space full={} free_bytes={} refused_logs={}", space.full, space.free_bytes,
          refused.size());
  }
  EvictCarriedChunks(space);
  const std::set<std::string> given_up = blobs->LogsWithGivenUp();
  std::map<std::string, DiskSpace> space_by_log;
  for (const auto& [log, one] : space.logs) {
    const bool releases = erasure_runner->IsDue(log);
    if (one.contents_refused.empty() && !releases) continue;
    // The third field is `catches_up`: this node frees space as soon as it holds all records.
    space_by_log[log] = {one.refused, one.spare_bytes, releases || given_up.contains(log),
                         one.contents_refused};
  }
  if (std::exchange(reported_space, space_by_log) == space_by_log && !changed) return;
  engine->SetRefused({space.full ? WhyDiskRefuses(space) : ""}, std::move(space_by_log));
}

// Tells the ledgers which logs must evict their carried chunks: those that only `import contents`
// has asked for, and that no record names. Chunks in a bucket take no space on the disk.
void NodeParts::EvictCarriedChunks(const DiskUse& space) {
  const bool on_disk = !bucket.Facts(), nearly_full = blobs->Stats().disk_full;
  const std::vector<std::string> lacking = ledgers->Lacking();
  std::map<std::string, SpaceOfLog> space_by_log;
  for (const auto& [log, one] : space.logs) {
    space_by_log[log] = {.over_quota = one.quota_bytes != 0 && one.bytes > one.quota_bytes,
                         .disk_refuses = on_disk && (nearly_full || !one.refused.empty()),
                         .waits = !one.refused.empty() ||
                                  std::ranges::binary_search(lacking, log) ||
                                  blobs->AwaitsNeeded(log)};
  }
  ledgers->SetGivingWay(LogsThatGiveWay(space_by_log));
}

// Measures the logs exactly at the start, and when one may have reached its quota.
void NodeParts::CheckQuotas(const NodeConfig& at) {
  Quotas::Bytes own;
  for (const LogShare& share : at.shares) own[share.log] = share.quota_bytes;
  const uint64_t others = own["*"];
  quotas.SetQuotas(std::move(own), others);
  // What the logs had taken of their quotas at the last watch is written by now, so a measurement
  // includes it. Unset: this is the first call.
  const std::optional<Quotas::Bytes> written = std::exchange(taken_before, quotas.Taken());
  DiskUse space = disk->Space();
  const auto refuses_contents = [&space](const std::string& log) {
    return !space.logs[log].contents_refused.empty();
  };
  const auto refuses_records = [&space](const std::string& log) {
    return !space.logs[log].refused.empty();
  };
  // No measurement is needed while each log that has used up its quota is refused already.
  if (written && std::ranges::all_of(quotas.Full(), refuses_contents) &&
      std::ranges::all_of(quotas.FullOfRecords(), refuses_records)) {
    return;
  }
  const Status flushed = written ? store->Flush() : Status();
  const auto sizes = flushed.ok() ? LogBytes() : flushed;
  if (!sizes.ok()) return LogError("log_sizes_unknown error=\"{}\"", sizes.status().ToString());
  quotas.SetSizes(*sizes, written.value_or(Quotas::Bytes()));
  taken_before = quotas.Taken();
  disk->MeasureAtNextPoll();
}

void NodeParts::SettleEnds() {
  for (const auto& [log, end] : store->lost_ends()->Unsettled()) {
    const auto statuses = engine->ReadStatus(log);
    if (!statuses.ok() || !SettlesLostEnd(end, statuses->at(log))) continue;
    const Status saved = store->lost_ends()->Settle(log);
    if (!saved.ok()) LogError("lost_ends_unwritten error=\"{}\"", saved.ToString());
  }
}

void NodeParts::CheckCertificates() {
  const std::shared_ptr<const NodeConfig> at = Current();
  web->TakeRenewedCertificate();
  CertificateExpiries ends = CertificateFileExpiries(*at);
  const MutexLock lock(&mutex);
  certificate_files = std::move(ends);
}

// Runs once a second, until the store is closed.
void NodeParts::Watch() {
  directory.ExitIfCovered();
  revocations.Poll();
  CheckDisk();
  SettleEnds();
  if (watches % kCertificatesEveryWatches == 0) CheckCertificates();
  if (watches++ % kDelaysEveryWatches == 0) NoteDelays(engine.get(), delays.get());
  std::string error = engine->stats().store_error;
  if (!error.empty()) {
    error = Msg("the store is closed after a failed write: {}", {error}).English();
  } else if (error = store->BackgroundError(); !error.empty()) {
    error = Msg("the store is closed after a failure in the background: {}", {error}).English();
    LogCritical("store_closed error=\"{}\"", error);
  } else if (const Status chunks = blobs->failure(); !chunks.ok()) {
    error = chunks.ToString();
    LogCritical("blobs_closed error=\"{}\"", error);
  }
  if (error.empty()) {
    watch.After(kWatchInterval, [this] { Watch(); });
    return;
  }
  {
    const MutexLock lock(&mutex);
    broken = error;
  }
  on_failure();
}

void NodeParts::Reload(const NodeConfig& next) {
  {
    const MutexLock lock(&mutex);
    current = std::make_shared<const NodeConfig>(next);
  }
  links->Configure(next.peers, next.link_limits);
  web->Serve(next.page);
  bucket.Reload(next.blobs);
}

Status NodeParts::Stop() {
  {
    const MutexLock lock(&mutex);
    if (std::exchange(stopping, true)) return {};
  }
  directory.ExitIfCovered();
  watch.Stop();
  refresh.Stop();
  if (web) outages->Note(Snapshot());  // an outage of this site may begin now
  status_cache.Stop();
  if (hooks) hooks->Stop();
  if (web) web->Stop();
  if (http) http->Stop();
  if (listener) listener->Stop();
  bucket.Stop();
  // These parts ask the engine, so they stop first. The runner answers every waiting Ensure.
  if (erasure_runner) erasure_runner->Stop();
  if (notary) notary->Stop();
  if (scrub) scrub->Stop();
  if (repairs) repairs->Stop();
  if (follower) follower->Stop();
  if (package_counter) package_counter->Stop();
  if (ledgers) ledgers->Stop();
  if (spot_checks) spot_checks->Stop();
  if (runner) runner->Stop();
  // The engine answers every waiting append, so that the server's calls end by themselves.
  if (engine) engine->Stop();
  if (links) links->Stop();
  server.Stop(milliseconds(Current()->stop_ms));
  const MutexLock lock(&mutex);
  return broken.empty() ? Status() : Status(Code::kIo, Msg::Finished(broken));
}

namespace {

class Node final : public Daemon {
 public:
  Node(NodeConfig config, std::function<void()> on_failure, OlderFormats older)
      : config_(std::move(config)), on_failure_(std::move(on_failure)), older_(std::move(older)) {}

  Status Load(const std::string& file) override {
    ASSIGN_OR_RETURN(config_, LoadConfig(file));
    return {};
  }
  std::vector<ConfigTable> Tables() override { return NodeTables(&config_); }
  void AddChecks(CheckRun* run) override {
    AddNodeChecks(config_, run);
    if (!older_.check) return;
    run->Add({"data format", {Awaited::kPath, config_.data}},
             [this] { return std::vector{older_.check(config_.data)}; });
  }
  std::string LogLevel() const override { return config_.log_level; }

  Result<std::string> Start(const std::set<std::string>& options) override {
    const bool repairs = options.contains(kRebuildOption) || options.contains(kSalvageOption);
    if (older_.enter) RETURN_IF_ERROR(older_.enter(config_, repairs));
    std::string aside;
    if (options.contains(kRebuildOption)) {
      ASSIGN_OR_RETURN(aside, SetDataAside(config_, WallUs() / 1'000'000));
      std::fprintf(stderr,
                   "kembard rebuild: %s was moved to %s; node %s starts as an empty mirror and "
                   "fetches everything from its peers\n",
                   config_.data.c_str(), aside.c_str(), config_.name.c_str());
    }
    if (older_.prepare) RETURN_IF_ERROR(older_.prepare(config_.data));
    grpc::reflection::InitProtoReflectionServerBuilderPlugin();  // before the server is made
    auto parts = std::make_unique<NodeParts>(config_, on_failure_);
    parts->salvage = options.contains(kSalvageOption);
    parts->rebuilt_from = aside;
    if (const Status started = parts->Start(); !started.ok()) {
      parts.reset();
      return started.cause() == Cause::kDamagedLog ? WithRecoveryHint(config_, started) : started;
    }
    parts_ = std::move(parts);
    return "node=" + config_.name + " grpc=" + parts_->listener->address() +
           " http=" + (parts_->http ? parts_->http->address() : "-");
  }

  Result<std::vector<std::string>> Reload(const std::string& file) override {
    ASSIGN_OR_RETURN(NodeConfig next, LoadConfig(file));
    std::vector<std::string> fixed = KeepFixed(config_, &next);
    parts_->Reload(next);
    config_ = std::move(next);
    return fixed;
  }

  void WaitForParts() override { (void)parts_->engine->ReadStatus({}); }
  Status Stop() override { return std::exchange(parts_, nullptr)->Stop(); }

 private:
  NodeConfig config_;
  const std::function<void()> on_failure_;
  const OlderFormats older_;
  std::unique_ptr<NodeParts> parts_;
};

}  // namespace

std::unique_ptr<Daemon> NewNode(NodeConfig config, std::function<void()> on_failure,
                                OlderFormats older) {
  return std::make_unique<Node>(std::move(config), std::move(on_failure), std::move(older));
}

Result<std::string> SetDataAside(const NodeConfig& config, int64_t wall_s) {
  if (config.peers.empty()) {
    return Status(Code::kInvalid,
                  Msg("no [[peer]] is configured, so the data could not be fetched from anywhere"),
                  Msg("add the other site; without one, this directory is the only copy"));
  }
  std::string dir = config.data;
  while (dir.size() > 1 && dir.back() == '/') dir.pop_back();
  const std::string to = dir + ".damaged-" + FormatTime(wall_s * 1'000'000, "%Y%m%d-%H%M%S");
  RETURN_IF_ERROR(RocksStore::MoveAside(dir, to).Prepend(Msg("--rebuild")));
  return to;
}

}  // namespace kembar
