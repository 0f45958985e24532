// SPDX-License-Identifier: Apache-2.0
// parts.h — the parts of a running node. node.cc starts and stops them, and facts.cc reads them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/chunk_bucket.h"
#include "node/config/config.h"
#include "node/erasure/erasure_runner.h"
#include "node/repair/scrub.h"
#include "node/rpc/revocation_exchange.h"
#include "node/rpc/services.h"
#include "node/service/clock.h"
#include "node/service/http_server.h"
#include "node/service/listener.h"
#include "node/signing/notary.h"
#include "node/store/rocks_store.h"
#include "node/view/follower.h"
#include "node/view/package_counts.h"
#include "node/view/recovery_points.h"
#include "node/view/refused_writers.h"
#include "node/view/sources.h"
#include "node/view/status_cache.h"
#include "node/watch/data_directory.h"
#include "node/watch/hooks.h"
#include "node/watch/outage_history.h"
#include "node/watch/watch.h"
#include "node/web.h"

namespace kembar {

struct NodeParts {
  NodeParts(NodeConfig config_in, std::function<void()> on_failure_in)
      : config(std::move(config_in)), on_failure(std::move(on_failure_in)) {}
  ~NodeParts() { Stop().IgnoreError(); }

  Status Start();
  // If a failure forced the node to stop, the first call returns that failure.
  Status Stop();
  void Reload(const NodeConfig& next);

  Status OpenPorts();
  Status OpenStore();
  Status MakeLinks();
  void MakeRepairs();
  void MakeNotary();
  void MakeErasureRunner();
  Status MakeEngine();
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
  void EvictCarriedChunks(const DiskUse& space);
  void CheckQuotas(const NodeConfig& at);
  void SettleEnds();
  void CheckCertificates();
  LogFacts FactsOf(const std::string& log, ReplicaStatus status, StatusTime now,
                   std::string* unreadable) const;
  enum class Asker : uint8_t { kCaller, kNobody };  // only for a caller are packages counted again
  // Collects the facts that decide the alarms of these logs and of the node itself.
  NodeFacts Facts(Engine::Statuses logs, Asker asker) const;
  void AddProofs(NodeFacts* facts) const;
  // This waits for the disk. State and Snapshot do not; see status_cache.h.
  NodeState Collect(Engine::Statuses logs, Asker asker) const;
  void RefreshStatus();
  NodeState State(Engine::Statuses logs);
  NodeSnapshot Snapshot();
  Result<std::map<std::string, uint64_t>> LogBytes() const;
  bool IsInInitialSync(const std::string& log) const;

  const NodeConfig config;  // as it was at the start; Current() gives what may have changed since
  const std::function<void()> on_failure;
  std::string address;  // where others reach this node
  bool salvage = false;
  std::string rebuilt_from;  // the directory that --rebuild has set aside; empty: none
  const int64_t started_ms = MonoMs();

  mutable Mutex mutex;
  std::shared_ptr<const NodeConfig> current GUARDED_BY(mutex) =
      std::make_shared<NodeConfig>(config);
  bool stopping GUARDED_BY(mutex) = false;
  std::string broken GUARDED_BY(mutex);  // why the node must stop
  CertificateExpiries certificate_files GUARDED_BY(mutex);

  // In the order of their creation. They are destroyed in reverse order.
  std::optional<ListeningSocket> http_socket;
  std::shared_ptr<AccessControl> access;  // null without TLS
  Quotas quotas;
  std::optional<Quotas::Bytes> taken_before;  // at the last watch; all of it is written by now
  std::map<std::string, DiskSpace>
      reported_space;  // what the engine knows of the logs without space
  DataDirectory directory{config.data, config.name};
  std::unique_ptr<RocksStore> store;
  RpcServer server;
  std::unique_ptr<Engine> engine;
  std::optional<AccessGate> gate;
  std::unique_ptr<BlobStore> blobs;
  ChunkBucket bucket;
  std::unique_ptr<DiskWatch> disk;
  std::unique_ptr<DelayHistory> delays;
  std::unique_ptr<DocumentLedgers> ledgers;
  std::unique_ptr<ExchangeRunner> runner;
  std::unique_ptr<SpotChecks> spot_checks;
  std::unique_ptr<SourceTracker> sources;
  std::unique_ptr<RecoveryPoints> recovery_points;
  std::unique_ptr<OutageHistory> outages;
  std::unique_ptr<RefusedWriters> refused_writers;
  std::unique_ptr<PackageCounter> package_counter;
  std::unique_ptr<CheckpointNotary> notary;
  std::unique_ptr<ErasureRunner> erasure_runner;
  std::unique_ptr<CommitFollower> follower;
  std::unique_ptr<Repairs> repairs;
  std::unique_ptr<Scrub> scrub;
  RevocationExchange revocations{[this](const std::string& peer, LinkPayload payload) {
    links->Send(peer, {}, std::move(payload));
  }};
  std::unique_ptr<Links> links;
  StatusCache status_cache{
      [this](Engine::Statuses logs) { return Collect(std::move(logs), Asker::kCaller); }};
  std::unique_ptr<WebFrontend> web;
  std::unique_ptr<Hooks> hooks;
  std::vector<std::unique_ptr<grpc::Service>> services;
  std::unique_ptr<Listener> listener;
  std::unique_ptr<HttpServer> http;
  uint64_t watches = 0;  // how often Watch has run
  EventLoop watch{"kembar-watch"};
  EventLoop refresh{"kembar-status"};  // runs RefreshStatus
};

}  // namespace kembar
