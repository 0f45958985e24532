// SPDX-License-Identifier: Apache-2.0
#include "node/node.h"

#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "node/rpc/services.h"
#include "node/service/clock.h"
#include "node/service/http_server.h"
#include "node/service/listener.h"
#include "node/store/rocks_store.h"
#include "node/view/data_directory.h"
#include "node/view/follower.h"
#include "node/view/moments.h"
#include "node/view/notified.h"
#include "node/view/package_counts.h"
#include "node/view/refused_writers.h"
#include "node/view/sources.h"
#include "node/view/watch.h"
#include "node/web.h"
#include "proto/wire/connection.h"
#include "proto/wire/limits.h"
#include "replicator/base/config_text.h"
#include "replicator/base/time.h"
#include "replicator/health/disk_space.h"

namespace kembar {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kWatchInterval{1'000};
// Delays are noted only at every fifth watch, because that reads the status of all logs.
constexpr uint64_t kDelaysEveryWatches = 5;

// How many bytes of documents a second the links may send at this time of day; 0: no limit.
uint64_t BlobRate(const std::vector<LinkLimit>& limits) {
  const LinkLimit* const limit = LimitAt(limits, MinuteOfDay(WallUs()));
  return limit == nullptr ? 0 : limit->blob_bytes_per_s;
}

// The parts of a running node.
struct Parts {
  Parts(NodeConfig config_in, std::function<void()> on_failure_in)
      : config(std::move(config_in)), on_failure(std::move(on_failure_in)) {}
  ~Parts() { Stop().IgnoreError(); }

  Status Start();
  // If a failure forced the node to stop, the first call returns that failure.
  Status Stop();
  void Reload(const NodeConfig& next);

  Status OpenPorts();
  Status OpenStore();
  Status MakeLinks();
  Status StartEngine();
  Status StartServer();
  std::shared_ptr<const NodeConfig> Current() const {
    const MutexLock lock(&mutex);
    return current;
  }
  bool IsServing() const {
    const MutexLock lock(&mutex);
    return !stopping && broken.empty();
  }
  void Watch();
  void CheckDisk();
  void CheckQuotas(const NodeConfig& at);
  void SettleEnds();
  LogFacts FactsOf(const std::string& log, ReplicaStatus status, std::string* unreadable) const;
  // Collects the facts that decide the alarms of these logs and of the node itself.
  NodeFacts Facts(Engine::Statuses logs) const;
  void AddProofs(NodeFacts* facts) const;
  NodeSnapshot Snapshot() const;
  Result<std::map<std::string, uint64_t>> LogBytes() const;

  const NodeConfig config;  // as it was at the start; Current() gives what may have changed since
  const std::function<void()> on_failure;
  std::string address;  // where others reach this node
  bool salvage = false;
  const int64_t started_ms = MonoMs();

  mutable Mutex mutex;
  std::shared_ptr<const NodeConfig> current GUARDED_BY(mutex) =
      std::make_shared<NodeConfig>(config);
  bool stopping GUARDED_BY(mutex) = false;
  std::string broken GUARDED_BY(mutex);  // why the node must stop

  // In the order of their creation. They are destroyed in reverse order.
  std::optional<ListeningSocket> http_socket;
  std::shared_ptr<Access> access;  // null without TLS
  Quotas quotas;
  std::optional<Quotas::Bytes> taken_before;  // at the last watch; all of it is written by now
  DataDirectory directory{config.data, config.name};
  std::unique_ptr<RocksStore> store;
  RpcServer server;
  std::unique_ptr<Engine> engine;
  std::optional<Gate> gate;
  std::unique_ptr<BlobStore> blobs;
  std::unique_ptr<DiskWatch> disk;
  std::unique_ptr<DelayHistory> delays;
  std::unique_ptr<Ledgers> ledgers;
  std::unique_ptr<BlobRunner> runner;
  std::unique_ptr<SpotChecks> spot_checks;
  std::unique_ptr<Sources> sources;
  std::unique_ptr<Moments> moments;
  std::unique_ptr<RefusedWriters> refused_writers;
  std::unique_ptr<PackageCounter> package_counter;
  std::unique_ptr<Follower> follower;
  std::unique_ptr<Links> links;
  std::unique_ptr<Web> web;
  std::unique_ptr<Hooks> hooks;
  std::vector<std::unique_ptr<grpc::Service>> services;
  std::unique_ptr<Listener> listener;
  std::unique_ptr<HttpServer> http;
  uint64_t watches = 0;  // how often Watch has run
  EventLoop watch{"kembar-watch"};
};

Status Parts::Start() {
  RETURN_IF_ERROR(UseTls(config.tls));
  RETURN_IF_ERROR(CheckExposure(config));
  RETURN_IF_ERROR(OpenPorts());
  RETURN_IF_ERROR(OpenStore());
  RETURN_IF_ERROR(StartEngine());
  RETURN_IF_ERROR(StartServer());
  watch.After(kWatchInterval, [this] { Watch(); });
  return {};
}

// This runs first, so that a port in use is noticed before anything is opened, and the engine knows
// the address that it sends to mirrors. Clients that connect early wait until the servers run.
Status Parts::OpenPorts() {
  ASSIGN_OR_RETURN(ListeningSocket socket, ListeningSocket::Open(config.listen));
  address = config.address == config.listen ? socket.address() : config.address;
  if (OwnIdentity() != nullptr) {
    access = std::make_shared<Access>(OwnIdentity()->institution, config.access);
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

Status Parts::OpenStore() {
  ASSIGN_OR_RETURN(store, RocksStore::Open({.dir = config.data,
                                            .node_name = config.name,
                                            .now_us = WallUs(),
                                            .new_uuid = directory.new_uuid(),
                                            .block_cache_bytes = config.cache_bytes,
                                            .write_buffer_bytes = config.write_buffer_bytes,
                                            .salvage = salvage}));
  std::error_code error;
  std::filesystem::permissions(config.data, std::filesystem::perms::owner_all, error);
  if (error) return {Code::kIo, "protect " + config.data + ": " + error.message()};
  directory.Opened(store->node_uuid());
  spdlog::info("store_open dir=\"{}\" node_uuid={}", config.data, store->node_uuid());

  // The chunks are inside the data directory, so that a copy of that directory is complete.
  ASSIGN_OR_RETURN(
      blobs,
      BlobStore::Open({.dir = config.data + "/blobs", .quotas = &quotas, .salvage = salvage}));
  disk = std::make_unique<DiskWatch>(config.data);
  delays = std::make_unique<DelayHistory>(config.data);
  const BlobStats stats = blobs->Stats();
  spdlog::info("blobs_open chunks={} bytes={} damaged={}", stats.chunks, stats.bytes, stats.aside);
  return {};
}

Status Parts::MakeLinks() {
  LinkOptions options{.node = config.name,
                      .identity = {store->node_uuid(), store->created_us()},
                      .address = address,
                      .access = access.get()};
  ASSIGN_OR_RETURN(options.known, store->Peers());
  options.remember = std::bind_front(&RocksStore::SavePeer, store.get());
  options.on_link = [this](const std::string& peer, bool up) {
    up ? runner->PeerConnected(peer) : runner->PeerDisconnected(peer);
    up ? ledgers->PeerConnected(peer) : ledgers->PeerDisconnected(peer);
  };
  options.on_documents = [this](const std::string& peer, const std::string& log,
                                LinkPayload payload) {
    if (auto* chunks = std::get_if<blob::Message>(&payload)) {
      runner->Receive(peer, std::move(*chunks));
    } else if (auto* holding = std::get_if<Holding>(&payload)) {
      ledgers->Receive(peer, log, std::move(*holding));
    } else if (auto* check = std::get_if<SpotCheck>(&payload)) {
      spot_checks->Receive(peer, log, std::move(*check));
    }
  };
  links = std::make_unique<Links>(&server, std::move(options), engine.get());
  return {};
}

Status Parts::StartEngine() {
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
  engine = std::make_unique<Engine>(std::move(engine_options), store.get(), send);
  LedgersOptions ledgers_options{.send = send};
  ledgers_options.early_logs_max = std::max(ledgers_options.early_logs_max, config.logs_per_peer);
  ledgers = std::make_unique<Ledgers>(std::move(ledgers_options), engine.get(), blobs.get());
  BlobRunnerOptions runner_options{.node = config.name};
  runner_options.rate = [this] { return BlobRate(Current()->link_limits); };
  runner_options.send = [this](const std::string& peer, blob::Message message) {
    links->Send(peer, {}, std::move(message));
  };
  runner = std::make_unique<BlobRunner>(std::move(runner_options), engine.get(), blobs.get(),
                                        ledgers.get());
  PackageCounterOptions counter_options;
  counter_options.documents = std::bind_front(&Ledgers::Documents, ledgers.get());
  counter_options.told = std::bind_front(&Ledgers::Others, ledgers.get());
  spot_checks = std::make_unique<SpotChecks>(send, engine.get(), blobs.get(), ledgers.get());
  package_counter = std::make_unique<PackageCounter>(engine.get(), std::move(counter_options));
  sources =
      std::make_unique<Sources>(store.get(), config.name, access ? OwnIdentity()->institution : "");
  moments = std::make_unique<Moments>(store.get());
  refused_writers = std::make_unique<RefusedWriters>(store.get());
  follower = std::make_unique<Follower>(
      engine.get(), std::vector<Fold*>{sources.get(), refused_writers.get(), package_counter.get(),
                                       ledgers.get()});
  blobs->OnStored([this](const std::string& log, std::span<const Digest> digests) {
    ledgers->OnStored(log, digests);
    runner->Stored(log, digests);
  });
  blobs->OnDamage(std::bind_front(&Ledgers::OnDamage, ledgers.get()));
  RETURN_IF_ERROR(MakeLinks());
  RETURN_IF_ERROR(engine->Start());
  RETURN_IF_ERROR(ledgers->Start());
  runner->Start();
  spot_checks->Start();
  follower->Start();
  package_counter->Start();
  CheckDisk();
  links->Configure(config.peers, config.link_limits);
  web = std::make_unique<Web>(config.name, engine.get(), ledgers.get(), access != nullptr,
                              [this] { return Snapshot(); });
  hooks =
      std::make_unique<Hooks>([this] { return Current()->hooks; }, [this] { return Snapshot(); });
  hooks->Start();
  return {};
}

Status Parts::StartServer() {
  const ServiceParts parts{.server = &server,
                           .engine = engine.get(),
                           .gate = &gate.emplace(engine.get(), access.get()),
                           .blobs = blobs.get(),
                           .runner = runner.get(),
                           .ledgers = ledgers.get(),
                           .node = config.name,
                           .address = address,
                           .peers = std::bind_front(&Links::Peers, links.get()),
                           .facts = std::bind_front(&Parts::Facts, this),
                           .raise = std::bind_front(&Sources::RaiseFor, sources.get()),
                           .check_files = [this] { return store->CheckFiles(); },
                           .statement = std::bind_front(&Web::WriteStatement, web.get()),
                           .serving = std::bind_front(&Parts::IsServing, this),
                           .wait_ms = config.append_wait_ms};
  for (const auto make :
       {NewLogService, NewAdminService, NewTenderService, NewBlobService, NewHealthService}) {
    server.builder()->RegisterService(services.emplace_back(make(parts)).get());
  }
  std::function<void(int)> take =
      TakeConnections(server.builder(), access, config.network_buffer_bytes);
  RETURN_IF_ERROR(server.Start());
  listener->Start(std::move(take));
  web->Serve(config.page);
  if (!http_socket) return {};
  http = std::make_unique<HttpServer>(*std::move(http_socket), web->PlainPages(config.http));
  return {};
}

// Tells the engine and the store of chunks which logs have no room for new data.
void Parts::CheckDisk() {
  const std::shared_ptr<const NodeConfig> at = Current();
  CheckQuotas(*at);
  const bool changed = disk->Look({.reserve_bytes = at->disk_reserve_bytes, .shares = at->shares},
                                  store->FreeBytes(), [this] { return LogBytes(); });
  const DiskUse space = disk->Space();
  std::map<std::string, std::string> refused = RefusedLogs(space);
  blobs->SetLimits(kBlobReserves * at->disk_reserve_bytes, refused);
  if (!changed) return;
  spdlog::log(refused.empty() && !space.full ? spdlog::level::info : spdlog::level::err,
              "disk_space full={} free_bytes={} refused_logs={}", space.full, space.free_bytes,
              refused.size());
  engine->SetRefused(space.full ? kDiskNearlyFull : "", std::move(refused));
}

// Measures the logs exactly at the start, and when one may have reached its quota.
void Parts::CheckQuotas(const NodeConfig& at) {
  Quotas::Bytes own;
  for (const LogShare& share : at.shares) own[share.log] = share.quota_bytes;
  const uint64_t others = own["*"];
  quotas.SetQuotas(std::move(own), others);
  const std::optional<Quotas::Bytes> written = std::exchange(taken_before, quotas.Taken());
  const std::map<std::string, std::string> refused = RefusedLogs(disk->Space());
  const auto is_refused = [&refused](const std::string& log) { return refused.contains(log); };
  if (written && std::ranges::all_of(quotas.Full(), is_refused)) return;
  const Status flushed = written ? store->Flush() : Status();
  const auto sizes = flushed.ok() ? LogBytes() : flushed;
  if (!sizes.ok())
    return spdlog::error("log_sizes_unknown error=\"{}\"", sizes.status().ToString());
  quotas.SetSizes(*sizes, written.value_or(Quotas::Bytes()));
  taken_before = quotas.Taken();
  disk->MeasureAtNextLook();
}

void Parts::SettleEnds() {
  for (const auto& [log, end] : store->lost_ends()->Unsettled()) {
    const auto statuses = engine->ReadStatus(log);
    if (!statuses.ok() || !SettlesLostEnd(end, statuses->at(log))) continue;
    const Status saved = store->lost_ends()->Settle(log);
    if (!saved.ok()) spdlog::error("lost_ends_unwritten error=\"{}\"", saved.ToString());
  }
}

// Runs once a second, until the store is closed.
void Parts::Watch() {
  directory.ExitIfCovered();
  CheckDisk();
  SettleEnds();
  if (watches++ % kDelaysEveryWatches == 0) NoteDelays(engine.get(), *sources, delays.get());
  std::string error = engine->stats().store_error;
  if (!error.empty()) {
    error = "the store is closed after a failed write: " + error;
  } else if (error = store->BackgroundError(); !error.empty()) {
    error = "the store is closed after a failure in the background: " + error;
    spdlog::critical("store_closed error=\"{}\"", error);
  } else if (const Status chunks = blobs->failure(); !chunks.ok()) {
    error = chunks.ToString();
    spdlog::critical("blobs_closed error=\"{}\"", error);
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

void Parts::Reload(const NodeConfig& next) {
  {
    const MutexLock lock(&mutex);
    current = std::make_shared<const NodeConfig>(next);
  }
  links->Configure(next.peers, next.link_limits);
  web->Serve(next.page);
}

Status Parts::Stop() {
  {
    const MutexLock lock(&mutex);
    if (std::exchange(stopping, true)) return {};
  }
  directory.ExitIfCovered();
  watch.Stop();
  if (hooks) hooks->Stop();
  if (web) web->Stop();
  if (http) http->Stop();
  if (listener) listener->Stop();
  // These parts ask the engine, so they stop first. The runner answers every waiting Ensure.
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
  return broken.empty() ? Status() : Status(Code::kIo, broken);
}

// The size of each log's records and documents.
Result<std::map<std::string, uint64_t>> Parts::LogBytes() const {
  ASSIGN_OR_RETURN(auto bytes, store->LogBytes());
  for (const auto& [log, chunks] : blobs->Stats().logs) bytes[log] += chunks.bytes;
  return bytes;
}

// If some facts cannot be read, `unreadable` receives the reason.
LogFacts Parts::FactsOf(const std::string& log, ReplicaStatus status,
                        std::string* unreadable) const {
  LogFacts facts{std::move(status)};
  if (const auto quarantines = store->Quarantines(log); quarantines.ok()) {
    facts.quarantines = quarantines->size();
  } else {
    *unreadable = quarantines.status().ToString();
  }
  facts.lost_end = store->lost_ends()->Of(log);
  if (facts.lost_end && SettlesLostEnd(*facts.lost_end, facts)) facts.lost_end->settled = true;
  if (directory.ReplacesAnother(*store, log, facts.history)) facts.began_empty = config.data;
  facts.refused_writers = refused_writers->Of(log, WallUs());
  Status followed = sources->Describe(log, &facts);
  if (followed.ok()) followed = follower->status(log);
  facts.followed = followed.ok();
  if (!followed.ok()) {
    facts.sources.clear();  // they would seem to be silent
    facts.drills = {};
    *unreadable = followed.ToString();
  }
  return facts;
}

// A log whose proof cannot be read has none, and so is not safe.
void Parts::AddProofs(NodeFacts* facts) const {
  MomentFacts known{.node = facts->node,
                    .now_us = facts->wall_us,
                    .source_silence_ms = facts->source_silence_ms,
                    .clocks_apart_ms = facts->clocks_apart_ms,
                    .uptime_ms = MonoMs() - started_ms};
  for (auto& [log, one] : facts->logs) {
    known.here = ledgers->Documents(log);
    known.told = ledgers->Others(log);
    const Status proven = one.followed ? moments->Prove(log, known, &one) : Status::Ok();
    if (!proven.ok() || !one.followed) one.proof = {};
    // kNotFound: the log has just been removed.
    if (!proven.ok() && proven.code() != Code::kNotFound) facts->unreadable = proven.ToString();
  }
}

NodeFacts Parts::Facts(Engine::Statuses logs) const {
  NodeFacts facts;
  facts.node = config.name;
  facts.node_uuid = store->node_uuid();
  facts.wall_us = WallUs();
  spot_checks->AddTroubles(&logs);
  const std::map<std::string, PackageCounts> counts = package_counter->Counts();
  const DiskUse space = disk->Space();
  for (auto& [log, status] : logs) {
    LogFacts& known = facts.logs[log] = FactsOf(log, std::move(status), &facts.unreadable);
    if (counts.contains(log)) known.packages = counts.at(log);
    if (space.logs.contains(log)) known.space = space.logs.at(log);
  }
  const std::shared_ptr<const NodeConfig> at = Current();
  facts.source_silence_ms = at->source_silence_s * 1000;
  for (const auto& [name, peer] : links->Peers()) {
    if (!peer.refused.empty()) facts.refused_links[name] = peer.refused;
    if (peer.linked) facts.clocks_apart_ms[name] = peer.clocks_apart_ms;
  }
  facts.failed_hooks = hooks->Failures();
  facts.undelivered = ReadUndelivered(config.data);
  DescribeNotify(config.file, config.data, MonoMs() - started_ms, &facts);
  AddProofs(&facts);
  facts.certificate_s = OwnSecondsValid();
  if (access) facts.access_unreadable = access->trouble().message();
  if (access) facts.access_mistake = access->mistake().message();
  facts.page_fault = web->fault();
  facts.config_mistake = at->mistake.message();
  facts.not_mounted = directory.not_mounted();
  facts.disk_free_bytes = space.free_bytes;
  facts.disk_reserve_bytes = at->disk_reserve_bytes;
  facts.documents_refused = blobs->Stats().disk_full;
  facts.disk_full = space.full;
  facts.disk_full_us = space.full_us;
  const ProcessUse use = ReadProcessUse();
  facts.no_connections = listener->full() || use.no_descriptors;
  // The node's own threads count too, so the alarm comes a little before the first refusal.
  facts.no_threads = use.threads >= uint64_t{kCallThreadsMax};
  facts.store_error = engine->stats().store_error;
  const MutexLock lock(&mutex);
  if (facts.store_error.empty()) facts.store_error = broken;
  facts.stopping = stopping;
  return facts;
}

NodeSnapshot Parts::Snapshot() const {
  auto logs = engine->ReadStatus({});
  NodeSnapshot snapshot{Facts(logs.ok() ? *logs : Engine::Statuses())};
  if (!logs.ok()) snapshot.unreadable = logs.status().ToString();
  snapshot.version = KEMBAR_VERSION;
  snapshot.uptime_ms = MonoMs() - started_ms;
  for (const PeerConfig& peer : Current()->peers) {
    // A peer has an entry about its clock only while it is linked.
    snapshot.peers[peer.name] = snapshot.clocks_apart_ms.contains(peer.name);
  }
  snapshot.stats = engine->stats();
  snapshot.process = ReadProcessUse();
  snapshot.store_bytes = store->DiskBytes();
  snapshot.blobs = blobs->Stats();
  snapshot.blob_disk_bytes = blobs->DiskBytes();
  snapshot.exchange = runner->counters();
  for (const auto& [log, facts] : snapshot.logs) snapshot.documents[log] = ledgers->Documents(log);
  snapshot.delays = delays.get();
  return snapshot;
}

class Node final : public Daemon {
 public:
  Node(NodeConfig config, std::function<void()> on_failure, OlderFormats older)
      : config_(std::move(config)), on_failure_(std::move(on_failure)), older_(std::move(older)) {}

  Status Load(const std::string& file) override {
    ASSIGN_OR_RETURN(config_, LoadConfig(file));
    return {};
  }
  std::vector<ConfigTable> Tables() override { return NodeTables(&config_); }
  std::vector<Check> Checks() override {
    std::vector<Check> checks = CheckNode(config_);
    if (older_.check) checks.push_back(older_.check(config_.data));
    return checks;
  }
  std::string LogLevel() const override { return config_.log_level; }

  Result<std::string> Start(const std::set<std::string>& options) override {
    if (options.contains(kRebuildOption)) {
      ASSIGN_OR_RETURN(const std::string aside, SetDataAside(config_, WallUs() / 1'000'000));
      std::fprintf(stderr,
                   "kembard rebuild: %s was moved to %s; node %s starts as an empty mirror and "
                   "fetches everything from its peers\n",
                   config_.data.c_str(), aside.c_str(), config_.name.c_str());
    }
    if (older_.prepare) RETURN_IF_ERROR(older_.prepare(config_.data));
    grpc::reflection::InitProtoReflectionServerBuilderPlugin();  // before the server is made
    auto parts = std::make_unique<Parts>(config_, on_failure_);
    parts->salvage = options.contains(kSalvageOption);
    if (const Status started = parts->Start(); !started.ok()) {
      parts.reset();
      return started.hint().ends_with(kDamageHint) ? WithWayOut(config_, started) : started;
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
  std::unique_ptr<Parts> parts_;
};

}  // namespace

std::unique_ptr<Daemon> NewNode(NodeConfig config, std::function<void()> on_failure,
                                OlderFormats older) {
  return std::make_unique<Node>(std::move(config), std::move(on_failure), std::move(older));
}

Result<std::string> SetDataAside(const NodeConfig& config, int64_t wall_s) {
  if (config.peers.empty()) {
    return Status(Code::kInvalid,
                  "no [[peer]] is configured, so the data could not be fetched from anywhere",
                  "add the other site; without one, this directory is the only copy");
  }
  std::string dir = config.data;
  while (dir.size() > 1 && dir.back() == '/') dir.pop_back();
  const std::string to = dir + ".damaged-" + FormatTime(wall_s * 1'000'000, "%Y%m%d-%H%M%S");
  RETURN_IF_ERROR(RocksStore::MoveAside(dir, to).Prepend("--rebuild"));
  return to;
}

}  // namespace kembar
