// SPDX-License-Identifier: Apache-2.0
// agent_config.h — the configuration of an agent: one TOML file, one struct.
//
// The environment is not used. AgentTables describes every key with its default, its range and its
// meaning. docs/reference/agent.md repeats these tables.
//
// All functions are pure, except LoadConfig, which reads the file and the mappings that it names.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/connection/credentials.h"
#include "node/service/config_file.h"
#include "replicator/schema/items.h"
#include "tools/common/files/fetch.h"
#include "tools/common/files/options.h"
#include "tools/common/mapping/mapping.h"

namespace kembar::common {

struct PostgresConfig {
  std::string name;  // the source is called "postgres/NAME"
  std::string dsn;
  std::string slot;
  std::string publication = "kembar";
  std::string application_name;
  std::vector<std::string> include = {"*.*"};
  std::vector<std::string> exclude;
  bool set_replica_identity = false;
  std::string mapping_file;  // empty: none
  mapping::Mapping mapping;  // the contents of mapping_file

  // These periods are in seconds; 0 means never.
  int64_t canary_every_s = 30;
  int64_t sequences_every_s = 10;
  int64_t schema_check_every_s = 60;
  int64_t schema_dump_every_s = 3'600;  // it has no key, and follows a written schema_check_every_s
  int64_t large_objects_every_s = 3'600;
  int64_t audit_every_s = 86'400;
  bool audit_repair = true;

  IncidentRules incidents = {};

  uint64_t retained_wal_warn_bytes = uint64_t{4} << 30;
  uint64_t retained_wal_critical_bytes = uint64_t{16} << 30;
  // When the slot is given up (postgres/harm.h). 0: the limit follows from the server's disk.
  bool guard = true;
  uint64_t wal_free_min_bytes = 0;
  uint64_t retained_wal_max_bytes = 0;
  std::string wal_dir;  // empty: pg_wal in the server's directory
  int64_t lag_warn_s = 60;
  int64_t lag_critical_s = 300;
  uint64_t transaction_records_max = 4'096;
  uint64_t transaction_bytes_max = uint64_t{1} << 20;

  std::string Source() const { return std::string(kDatabaseSources) + name; }
  bool operator==(const PostgresConfig&) const = default;
};

struct DocumentsConfig {
  files::SourceOptions options;
  std::string mapping_file;         // empty: the mapping of [postgres], if there is one
  mapping::Mapping mapping;         // the contents of mapping_file
  bool operator==(const DocumentsConfig&) const = default;
};

// The source that a warm standby follows, and the limits for its lag alarms.
struct StandbyConfig {
  std::string source;  // "postgres/NAME", "documents/NAME"; empty: the only one in the log
  std::string at;      // the node to read from while it is reachable; empty: the primary
  int64_t lag_warn_s = 60;
  int64_t lag_critical_s = 300;
  bool operator==(const StandbyConfig&) const = default;
};

struct DatabaseStandbyConfig : StandbyConfig {
  std::string dsn;
  int64_t quiet_warn_s = 300;  // 0: no alarm
  bool operator==(const DatabaseStandbyConfig&) const = default;
};

struct DirectoryStandbyConfig : StandbyConfig {
  files::DirectoryStandbyOptions options;
  IncidentRules unused = {};  // so that a file with the keys `mass_delete_*` stays valid
  bool operator==(const DirectoryStandbyConfig&) const = default;
};

struct AgentConfig {
  std::string name;
  std::vector<std::string> nodes;  // each is HOST:PORT
  std::string log;                 // empty: the only log of the nodes
  std::string http;                // HOST:PORT; empty: off
  std::string log_level = "info";

  TlsFiles tls;

  std::optional<PostgresConfig> postgres;
  std::optional<DocumentsConfig> documents;
  std::optional<DatabaseStandbyConfig> sink;
  std::optional<DirectoryStandbyConfig> documents_sink;

  // Returns how many of these four sections the file has.
  int sections() const {
    return int{postgres.has_value()} + int{documents.has_value()} + int{sink.has_value()} +
           int{documents_sink.has_value()};
  }
};

enum class ParseMode : uint8_t {
  kStrict,
  kWhatFits,  // for a command that only looks: a key with a mistake keeps its default
};

// `text` is the content of `file`. Relative paths in it are relative to the directory of `file`.
// Does not read the mappings; LoadConfig does.
Result<AgentConfig> ParseConfig(std::string_view text, const std::string& file,
                                ParseMode mode = ParseMode::kStrict);
Result<AgentConfig> LoadConfig(const std::string& file);

// Describes every key of the sections that are configured. Passwords are hidden. The tables point
// into `config`, which must outlive them.
std::vector<ConfigTable> AgentTables(AgentConfig* config);

inline const TableName kCanaryTable{"kembar", "canary"};
// Whether the table matches a pattern of `include` and none of `exclude`. '*' matches any text. The
// table of the canary is always captured, unless the canary is switched off.
bool Captures(const PostgresConfig& config, const TableName& table);

}  // namespace kembar::common
