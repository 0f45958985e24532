// SPDX-License-Identifier: Apache-2.0
#include "node/config/config.h"

#include <algorithm>
#include <set>

#include "replicator/base/config_text.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/identity.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

constexpr size_t kPeersMax = 1'024;
constexpr int64_t kKiB = 1024;
constexpr int64_t kMiB = 1024 * kKiB;
constexpr int64_t kGiB = 1024 * kMiB;
constexpr int64_t kTiB = 1024 * kGiB;
constexpr ConfigRange kHeartbeatMs = Between(10, 10'000);
constexpr ConfigRange kSilenceMs = Between(100, 600'000);
// One lost heartbeat must not look like silence.
constexpr int64_t kHeartbeatsPerSilence = 3;
static_assert(kSilenceMs.max >= kHeartbeatsPerSilence * kHeartbeatMs.max);

Status CheckLogPattern(const std::string& log) {
  if (log == "*" || log.find_first_of(" *") == std::string::npos) return {};
  return {Code::kInvalid, Msg("{} is not a log id", {Quoted(log)}),
          Msg("\"*\" alone stands for every log")};
}
constinit const ConfigRange kLogIds{.text = "a list of log ids, or `[\"*\"]`",
                                    .check = CheckLogPattern};

Status CheckHubNode(const std::string& text) {
  const size_t sign = text.find('=');
  if (sign != text.npos && kValidName.check(text.substr(0, sign)).ok() &&
      kDial.check(text.substr(sign + 1)).ok())
    return {};
  return {Code::kInvalid, Msg("\"{}\" is not NAME=HOST:PORT", {text}),
          Msg("write e.g. \"hub1=10.3.0.5:7401\"")};
}

std::vector<ConfigKey> NodeKeys(NodeConfig* c) {
  return {
      {"name", &c->name, kValidName, "the node's own name; it cannot be changed later", "tebo"},
      {"listen", &c->listen, kListen, "where the gRPC server listens"},
      {"address", &c->address, kDial,
       "where other nodes and clients reach this node; empty: the value of `listen`"},
      {"http", &c->http, kListen, "status page, `/metrics` and `/healthz`; empty: off"},
      {"data", &c->data, {.text = "a directory"}, "holds the store", "/var/lib/kembar"},
      {"disk_reserve", &c->disk_reserve_bytes, BytesBetween(kMiB, 1024 * kTiB),
       "with less free space than this, appends are refused"},
      {"scrub_every_s", &c->scrub_every_s, Between(1, 31'536'000),
       "all data is read from the disk again within this time"},
      {"release_wait_s", &c->release_wait_s, Between(1, 31'536'000),
       "after all sites have signed an erasure, this node runs for so long before it deletes"},
      {"log_level", &c->log_level, kLogLevel, "of the log on standard error"},
  };
}

std::vector<ConfigKey> TlsKeysOf(NodeConfig* c) {
  std::vector<ConfigKey> keys = TlsKeys(&c->tls.certificate, &c->tls.key, &c->tls.authorities);
  keys.push_back(
      {"access",
       &c->access,
       {.text = "a file"},
       "says what callers may do; empty: what their kind needs (docs/auditor/security.md)"});
  return keys;
}

std::vector<ConfigKey> PageKeysOf(PageConfig* page) {
  return {
      {"listen", &page->listen, kListen,
       "where the committee's page is served over HTTPS; empty: off"},
      {"certificate",
       &page->certificate,
       {.text = "a file"},
       "the certificate that browsers get, with its chain"},
      {"key", &page->key, {.text = "a file"}, "its key; empty: it is in the certificate's file"},
  };
}

Status ReadPage(const ConfigSection& section, const std::string& file, PageConfig* page) {
  RETURN_IF_ERROR(section.Read(PageKeysOf(page)));
  page->certificate = BesideFile(page->certificate, file);
  page->key = BesideFile(page->key, file);
  if (page->listen.empty() || !page->certificate.empty()) return {};
  return section.Error(
      "listen", Msg("the page needs a certificate"),
      Msg("make one with kembar-certificates page HOST, and name it in page.certificate"));
}

std::vector<ConfigKey> PeerKeys(PeerConfig* peer) {
  return {
      {"name", &peer->name, kValidName, "the other node's `node.name`", "jambi"},
      {"address", &peer->address, kDial, "where this node dials it; empty: the other node dials"},
      {"institution", &peer->institution, kAnyText,
       "the domain in its certificate; empty: the first one seen is remembered"},
  };
}

std::vector<ConfigKey> LinkLimitKeys(LinkLimit* limit) {
  return {
      {"from", &limit->from_minute, {}, "when the limit begins", "07:00"},
      {"to", &limit->to_minute, {}, "when it ends; if not after `from`, on the next day", "17:00"},
      {"catch_up", &limit->bytes_per_s, BytesBetween(16 * kKiB, kTiB),
       "bytes a second for mirrors that catch up", "500KiB"},
      {"blobs", &limit->blob_bytes_per_s, BytesBetween(0, kTiB),
       "bytes a second for contents of documents; 0: no limit"},
  };
}

std::vector<ConfigKey> ShareKeys(LogShare* share) {
  return {
      {"id",
       &share->log,
       {.text = "a log's id, or `\"*\"`"},
       "the log; `\"*\"`: each log without a section of its own",
       "tebo"},
      {"quota", &share->quota_bytes, BytesBetween(0, 1024 * kTiB),
       "beyond this size, contents are refused, and later records; 0: no quota"},
      {"reserve", &share->reserve_bytes, BytesBetween(0, 1024 * kTiB),
       "disk space that other logs leave to this one"},
  };
}

std::vector<ConfigKey> HookKeys(HookConfig* hook) {
  return {
      {"program", &hook->program, kAbsolutePath,
       "it gets the change as arguments; no shell is used", "/usr/local/bin/kembar-role"},
      {"timeout_s", &hook->timeout_s, Between(1, 3'600), "after this time it is killed"},
  };
}

std::vector<ConfigKey> LimitKeys(NodeConfig* c) {
  return {
      {"heartbeat_ms", &c->heartbeat_ms, kHeartbeatMs,
       "how often a primary sends a heartbeat to its mirrors; an idle log sends only two or three "
       "within `silence_ms`"},
      {"silence_ms", &c->silence_ms, kSilenceMs,
       "after this silence, a site counts as unreachable; at least 3 heartbeats"},
      {"append_wait_ms", &c->append_wait_ms, Between(100, 3'600'000),
       "how long an append waits to be committed when its client sets no deadline"},
      {"source_silence_s", &c->source_silence_s, Between(0, 31'536'000),
       "after this time without progress, a capture raises an alarm; 0: no alarm"},
      {"checkpoint_ms", &c->checkpoint_ms, Between(1'000, 60'000),
       "a primary signs new records at most once in this time"},
      {"stop_ms", &c->stop_ms, Between(100, 15'000),
       "how long calls may go on after the node begins to stop"},
      {"queue_max", &c->queue_max, Between(64, 10'000'000),
       "requests that may wait for the engine; beyond, appends are refused"},
      {"sources_per_log", &c->sources_per_log, Between(100, 10'000'000),
       "names of sources in one log; beyond, its primary refuses a new one"},
      {"connections", &c->connections, Between(16, 1'000'000),
       "connections of nodes and clients at a time; beyond, new ones are closed"},
      {"connections_per_address", &c->connections_per_address, Between(16, 1'000'000),
       "of these, how many may come from one address"},
      {"handshakes_per_s", &c->handshakes_per_s, Between(1, 1'000'000),
       "new connections with TLS in a second; beyond, they wait, and addresses take turns"},
      {"network_buffer", &c->network_buffer_bytes, BytesBetween(128 * kMiB, kTiB),
       "memory for messages that are being received; beyond, calls are cancelled"},
      {"cache", &c->cache_bytes, BytesBetween(kMiB, kTiB), "memory for blocks read from disk"},
      {"write_buffer", &c->write_buffer_bytes, BytesBetween(kMiB, 64 * kGiB),
       "memory for recent writes, over all logs"},
  };
}

std::vector<ConfigKey> MirrorKeys(NodeConfig* c) {
  return {{"accept_logs", &c->accept_logs, kLogIds,
           "logs that this node begins to mirror when a peer offers them"},
          {"logs_per_peer", &c->logs_per_peer, Between(1, 100'000),
           "how many logs of one peer this node mirrors; beyond, new ones are refused"},
          {"hub_for", &c->hub_for, kLogIds,
           "logs whose SPSE cannot run here; empty: all, if the files are those of `init --hub`"},
          {"hub_nodes",
           &c->hub_nodes,
           {.text = "a list of `\"NAME=HOST:PORT\"`", .check = CheckHubNode},
           "all nodes of this hub, in the same order on each of them"}};
}

Status CheckBlobsStore(const std::string& store) {
  if (store == "disk" || store == "s3") return {};
  return {Code::kInvalid, Msg("{} is neither \"disk\" nor \"s3\"", {Quoted(store)})};
}

std::vector<ConfigKey> BlobsKeys(BlobsConfig* blobs) {
  std::vector<ConfigKey> keys = {
      {"store",
       &blobs->store,
       {.text = "`\"disk\"` or `\"s3\"`", .check = CheckBlobsStore},
       "where the contents of documents are kept"},
      {"local_room", &blobs->local_room_bytes, BytesBetween(32 * kMiB, 1024 * kTiB),
       "with `\"s3\"`: how much of them may be on the local disk"},
      {"upload_after_s", &blobs->upload_after_s, Between(1, 31'536'000),
       "with `\"s3\"`: after this time, a pack goes to the bucket although it is not full"}};
  for (const ConfigKey& key : BucketKeys(&blobs->bucket)) keys.push_back(key);
  return keys;
}

Status ReadBlobs(const ConfigSection& section, const std::string& file, BlobsConfig* blobs) {
  RETURN_IF_ERROR(section.Read(BlobsKeys(blobs)));
  RETURN_IF_ERROR(FinishBucketConfig(section, file, &blobs->bucket));
  if (blobs->store == "disk" || !blobs->bucket.endpoint.empty()) return {};
  return section.Error("store", Msg("\"s3\" needs a bucket"),
                       Msg("add endpoint, bucket, access_key and secret_key_file"));
}

Status ReadNode(const ConfigSection& section, const std::string& file, NodeConfig* config) {
  RETURN_IF_ERROR(section.Read(NodeKeys(config)));
  config->data = BesideFile(config->data, file);
  ASSIGN_OR_RETURN(const HostPort listen, ParseHostPort(config->listen));
  if (config->address.empty() && IsWildcard(listen.host)) {
    return section.Error("listen", Msg("no one can connect to {}", {listen.host}),
                         Msg("set node.address to where the other site reaches this node"));
  }
  if (config->address.empty()) config->address = config->listen;
  return {};
}

Status ReadLinkLimits(const std::vector<ConfigSection>& sections, NodeConfig* config) {
  for (const ConfigSection& section : sections) {
    LinkLimit limit;
    RETURN_IF_ERROR(section.Read(LinkLimitKeys(&limit)));
    for (const LinkLimit& other : config->link_limits) {
      if (!Overlap(limit, other)) continue;
      return section.Error("from",
                           Msg("overlaps the limit from {} to {}",
                               {MinuteText(other.from_minute), MinuteText(other.to_minute)}));
    }
    config->link_limits.push_back(limit);
  }
  return {};
}

// Reads all sections of one kind. Each has its own value of `key`, which is stored in `id`.
template <class One>
Status ReadEach(const std::vector<ConfigSection>& sections, std::vector<ConfigKey> (*keys)(One*),
                std::string_view key, std::string One::*id, std::vector<One>* all) {
  std::set<std::string> seen;
  for (const ConfigSection& section : sections) {
    One& one = all->emplace_back();
    RETURN_IF_ERROR(section.Read(keys(&one)));
    if (!seen.insert(one.*id).second)
      return section.Error(key, Msg("{} occurs twice", {Quoted(one.*id)}));
  }
  return {};
}

Status ReadPeers(const std::vector<ConfigSection>& sections, NodeConfig* config) {
  RETURN_IF_ERROR(ReadEach(sections, PeerKeys, "name", &PeerConfig::name, &config->peers));
  for (size_t i = 0; i < sections.size(); ++i) {
    if (config->peers[i].name == config->name) {
      return sections[i].Error("name", Msg("{} is this node's own name", {Quoted(config->name)}));
    }
  }
  if (sections.size() <= kPeersMax) return {};
  return sections[kPeersMax].Error("name", Msg("more than {} peers", {kPeersMax}));
}

Status ReadLimits(const ConfigSection& section, NodeConfig* config) {
  RETURN_IF_ERROR(section.Read(LimitKeys(config)));
  if (config->silence_ms >= kHeartbeatsPerSilence * config->heartbeat_ms) return {};
  return section.Error("silence_ms",
                       Msg("{} is less than {} heartbeats of {} ms",
                           {config->silence_ms, kHeartbeatsPerSilence, config->heartbeat_ms}),
                       Msg("raise silence_ms or lower heartbeat_ms"));
}

// Each of these mistakes would leave a node unwatched.
Status CheckHubNodes(const ConfigSection& section, const NodeConfig& config) {
  std::set<std::string> seen;
  for (const auto& [name, address] : HubNodesOf(config)) {
    for (const std::string& word : {name, address}) {
      if (!seen.insert(word).second)
        return section.Error("hub_nodes", Msg("node {} is named twice", {word}));
    }
  }
  if (seen.empty() || seen.contains(config.name)) return {};
  return section.Error("hub_nodes", Msg("lacks this node"),
                       Msg("add {}", {Quoted(config.name + "=" + config.address)}));
}

Status FindMistakes(const ConfigFile& toml, const NodeConfig& config) {
  ConfigMistakes mistakes;
  const auto check_log = [&mistakes](const ConfigSection& section, const char* key,
                                     const std::string& log) {
    if (log == "*" || IsPlainName(log, kLogIdBytesMax)) return;
    mistakes.Add(section.Error(key, Msg("no log can have the id {}", {Quoted(log)}),
                               Msg("an id has only letters, digits, '-', '_' and '.'")));
  };
  for (const std::string& log : config.accept_logs)
    check_log(toml.One("mirror"), "accept_logs", log);
  for (const std::string& log : config.hub_for) check_log(toml.One("mirror"), "hub_for", log);
  for (size_t i = 0; i < config.shares.size(); ++i)
    check_log(toml.All("log")[i], "id", config.shares[i].log);
  for (size_t i = 0; i < config.peers.size(); ++i) {
    const std::string& institution = config.peers[i].institution;
    if (institution.empty() || IsPlainName(institution, kIdentityPartBytesMax)) continue;
    mistakes.Add(toml.All("peer")[i].Error(
        "institution", Msg("no certificate can have the institution {}", {Quoted(institution)}),
        Msg("write e.g. \"jambi.go.id\"")));
  }
  if (!config.access.empty() && config.tls.certificate.empty()) {
    mistakes.Add(toml.One("tls").Error("access",
                                       Msg("nobody is refused while tls.certificate is empty"),
                                       Msg("give the node a certificate, or remove this line")));
  }
  return mistakes.status();
}

}  // namespace

Result<NodeConfig> ParseConfig(std::string_view text, const std::string& file) {
  ASSIGN_OR_RETURN(const ConfigFile toml,
                   ConfigFile::Parse(text, file,
                                     {"[node]", "[[peer]]", "[[link_limit]]", "[[log]]", "[[hook]]",
                                      "[limits]", "[mirror]", "[blobs]", "[page]", "[tls]"}));
  NodeConfig config;
  RETURN_IF_ERROR(ReadNode(toml.One("node"), file, &config));
  RETURN_IF_ERROR(ReadPeers(toml.All("peer"), &config));
  RETURN_IF_ERROR(ReadLinkLimits(toml.All("link_limit"), &config));
  RETURN_IF_ERROR(ReadEach(toml.All("log"), ShareKeys, "id", &LogShare::log, &config.shares));
  RETURN_IF_ERROR(
      ReadEach(toml.All("hook"), HookKeys, "program", &HookConfig::program, &config.hooks));
  RETURN_IF_ERROR(ReadLimits(toml.One("limits"), &config));
  RETURN_IF_ERROR(toml.One("mirror").Read(MirrorKeys(&config)));
  RETURN_IF_ERROR(CheckHubNodes(toml.One("mirror"), config));
  RETURN_IF_ERROR(ReadBlobs(toml.One("blobs"), file, &config.blobs));
  RETURN_IF_ERROR(ReadPage(toml.One("page"), file, &config.page));
  RETURN_IF_ERROR(toml.One("tls").Read(TlsKeysOf(&config)));
  for (std::string* path :
       {&config.tls.certificate, &config.tls.key, &config.tls.authorities, &config.access}) {
    *path = BesideFile(*path, file);
  }
  config.mistake = FindMistakes(toml, config);
  return config;
}

Result<NodeConfig> LoadConfig(const std::string& file) {
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  ASSIGN_OR_RETURN(NodeConfig config, ParseConfig(text, file));
  config.file = file;
  return config;
}

std::vector<ConfigTable> NodeTables(NodeConfig* config) {
  std::vector<ConfigTable> tables = {{"[node]", NodeKeys(config)}};
  for (PeerConfig& peer : config->peers) tables.push_back({"[[peer]]", PeerKeys(&peer)});
  for (LinkLimit& limit : config->link_limits) {
    tables.push_back({"[[link_limit]]", LinkLimitKeys(&limit)});
  }
  for (LogShare& share : config->shares) tables.push_back({"[[log]]", ShareKeys(&share)});
  for (HookConfig& hook : config->hooks) tables.push_back({"[[hook]]", HookKeys(&hook)});
  tables.push_back({"[limits]", LimitKeys(config)});
  tables.push_back({"[mirror]", MirrorKeys(config)});
  tables.push_back({"[blobs]", BlobsKeys(&config->blobs)});
  tables.push_back({"[page]", PageKeysOf(&config->page)});
  tables.push_back({"[tls]", TlsKeysOf(config)});
  return tables;
}

std::vector<std::string> KeepFixed(const NodeConfig& running, NodeConfig* next) {
  // The list names the keys and sections that may change. So may all [[repeated]] sections.
  NodeConfig before = running;
  return KeepFixed(
      NodeTables(&before), NodeTables(next),
      {"node.disk_reserve", "node.log_level", "node.scrub_every_s", "node.release_wait_s",
       "limits.checkpoint_ms", "limits.source_silence_s", "limits.stop_ms", "mirror.accept_logs",
       "mirror.hub_for", "mirror.hub_nodes", "blobs.local_room", "blobs.upload_after_s", "page"});
}

std::vector<std::pair<std::string, std::string>> HubNodesOf(const NodeConfig& config) {
  std::vector<std::pair<std::string, std::string>> nodes;
  for (const std::string& text : config.hub_nodes) {
    const size_t sign = text.find('=');
    nodes.emplace_back(text.substr(0, sign), text.substr(sign + 1));
  }
  return nodes;
}

bool AcceptsLog(const NodeConfig& config, std::string_view log, std::string_view peer) {
  const auto fits = [log](const std::string& one) { return one == "*" || one == log; };
  return std::ranges::any_of(config.accept_logs, fits) &&
         std::ranges::count(config.peers, peer, &PeerConfig::name) != 0;
}

}  // namespace kembar
