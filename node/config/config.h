// SPDX-License-Identifier: Apache-2.0
// config.h — the configuration of a node: one TOML file, one struct.
//
// Nothing is read from the environment. NodeTables describes every key, with its default, its range
// and what it is for; docs/reference/configuration.md repeats these tables.
//
// Only LoadConfig does I/O. Thread-safety: value types.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/config/hook_config.h"
#include "node/config/page_config.h"
#include "node/connection/credentials.h"
#include "node/objects/bucket_config.h"
#include "node/service/config_file.h"
#include "node/service/peer.h"
#include "node/service/rate_limit.h"
#include "replicator/base/status.h"
#include "replicator/core/replica.h"
#include "replicator/health/space/disk_space.h"

namespace kembar {

// Contents of documents are refused when less than this many times the disk's reserve is free, so
// that records still have space.
inline constexpr uint64_t kBlobReserves = 2;

// Where the packs with the contents of documents are kept.
struct BlobsConfig {
  std::string store = "disk";  // or "s3"
  BucketConfig bucket;
  uint64_t local_room_bytes = uint64_t{8} << 30;
  int64_t upload_after_s = 86'400;
};

struct NodeConfig {
  std::string file;  // from which this was loaded; empty: from none
  std::string name;
  std::string listen = "127.0.0.1:7401";
  std::string address;  // where others reach this node; never empty after parsing
  std::string http;     // where the status page listens; empty: HTTP is off
  std::string data;     // absolute, or relative to the working directory of the process
  uint64_t disk_reserve_bytes = uint64_t{512} << 20;
  int64_t scrub_every_s = 604'800;
  int64_t release_wait_s = 1'209'600;
  std::string log_level = "info";

  TlsFiles tls;
  std::string access;  // the file with the callers' rights; empty: the default rights apply

  PageConfig page;
  BlobsConfig blobs;

  std::vector<PeerConfig> peers;
  std::vector<LinkLimit> link_limits;  // their periods do not overlap
  std::vector<LogShare> shares;        // quotas and reserves of logs on the disk
  std::vector<HookConfig> hooks;
  Status mistake;  // the lines that have no effect; see ConfigMistakes

  int64_t heartbeat_ms = kDefaultHeartbeatMs;
  int64_t silence_ms = kDefaultSilenceMs;
  int64_t append_wait_ms = 30'000;
  int64_t source_silence_s = 1'800;
  int64_t checkpoint_ms = 1'000;
  int64_t stop_ms = 3'000;
  uint64_t queue_max = 65'536;
  uint64_t sources_per_log = 10'000;
  uint64_t connections = 4'096;
  uint64_t connections_per_address = 1'024;
  int64_t handshakes_per_s = 100;
  uint64_t network_buffer_bytes = uint64_t{384} << 20;
  uint64_t cache_bytes = uint64_t{64} << 20;
  uint64_t write_buffer_bytes = uint64_t{128} << 20;

  std::vector<std::string> accept_logs = {"*"};
  uint64_t logs_per_peer = 1'000;
  std::vector<std::string> hub_for;    // see role.h
  std::vector<std::string> hub_nodes;  // each is NAME=HOST:PORT
};

// `text` is the content of `file`. Relative paths in it are relative to the file's directory.
Result<NodeConfig> ParseConfig(std::string_view text, const std::string& file);
Result<NodeConfig> LoadConfig(const std::string& file);

// Every key of every section. The tables point into `config`, which must outlive them.
std::vector<ConfigTable> NodeTables(NodeConfig* config);

// Some keys cannot change while the node runs. Resets each of them in `next` to its value in
// `running`, and returns the names of those that differed, such as "node.listen".
std::vector<std::string> KeepFixed(const NodeConfig& running, NodeConfig* next);

// The names and addresses in `hub_nodes`, in their order.
std::vector<std::pair<std::string, std::string>> HubNodesOf(const NodeConfig& config);

// Whether a log that a peer offers may be mirrored here.
bool AcceptsLog(const NodeConfig& config, std::string_view log, std::string_view peer);

}  // namespace kembar
