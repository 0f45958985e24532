// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/agent_config.h"

#include <fnmatch.h>

#include <algorithm>
#include <cctype>

#include "replicator/base/config_text.h"

namespace kembar::common {
namespace {

constexpr int64_t kKiB = 1024;
constexpr int64_t kMiB = 1024 * kKiB;
constexpr int64_t kTiB = 1024 * 1024 * kMiB;
constexpr int64_t kYearS = 31'536'000;
constexpr size_t kSlotBytesMax = 63;

// Hides the password in a connection string, in both notations of libpq.
std::string SafeDsn(const std::string& dsn) {
  std::string safe = dsn;
  if (const size_t scheme = safe.find("://"); scheme != std::string::npos) {
    const size_t at = safe.find('@', scheme);
    const size_t colon = safe.find(':', scheme + 3);
    if (at != std::string::npos && colon < at) safe.replace(colon, at - colon, ":…");
  }
  const size_t password = safe.find("password");
  if (password != std::string::npos) safe.replace(password, std::string::npos, "password=…");
  return safe;
}

// PostgreSQL allows only lower-case letters, digits and underscores in the name of a slot.
bool FitsSlot(char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; }

std::string SlotFor(const std::string& name) {
  std::string slot = "kembar_";
  for (const char c : name) {
    const auto lower = static_cast<char>(std::tolower(c));  // a name is ASCII
    slot += FitsSlot(lower) ? lower : '_';
  }
  return slot.substr(0, kSlotBytesMax);
}

Status CheckSlot(const std::string& text) {
  if (text.size() <= kSlotBytesMax && std::all_of(text.begin(), text.end(), FitsSlot)) return {};
  return {Code::kInvalid,
          Msg("{} is not a slot name: use lower-case letters, digits and '_'", {Quoted(text)})};
}

Status CheckSource(const std::string& text, std::string_view kind, const Msg& what) {
  if (text.starts_with(kind) && text.size() > kind.size()) return {};
  return {Code::kInvalid, Msg("{} is not a source of {}", {Quoted(text), what}),
          Msg("write e.g. source = \"{}epns_prod\"", {kind})};
}

constinit const ConfigRange kDsn{.text = "a connection string of libpq", .show = SafeDsn};
constinit const ConfigRange kTables{
    .text = "a list of `SCHEMA.TABLE` with `*` and `?`",
    .check = [](const std::string& text) { return ParseTableName(text).status(); }};
constinit const ConfigRange kPaths{
    .text = "a list of patterns",
    .check = [](const std::string& text) { return mapping::PathPattern::Parse(text).status(); }};
constinit const ConfigRange kSlot{.text = "lower-case letters, digits, '_'", .check = CheckSlot};
constinit const ConfigRange kRowSource{.text = "`postgres/NAME`",
                                       .check = [](const std::string& text) {
                                         return CheckSource(text, kDatabaseSources, Msg("rows"));
                                       }};
constinit const ConfigRange kFileSource{
    .text = "`documents/NAME`", .check = [](const std::string& text) {
      return CheckSource(text, kDocumentsSources, Msg("documents"));
    }};
constexpr ConfigRange kPeriod = Between(0, kYearS);
constexpr ConfigRange kLag = Between(1, kYearS);
constexpr ConfigRange kBytesPerSecond = BytesBetween(0, kTiB);

// These texts describe keys that occur in two sections.
constexpr char kAtMeaning[] =
    "node to read from while it is reachable, preferably at the same site; empty: the primary";
constexpr char kStandbyWarnMeaning[] = "a warning when the warm standby is this far behind the log";
constexpr char kUnusedMeaning[] = "no effect: the key of `[documents]` decides";

std::vector<ConfigKey> AgentKeys(AgentConfig* c) {
  return {
      {"name", &c->name, kValidName, "the agent's name in logs and metrics", "spse"},
      {"nodes", &c->nodes, kDial, "addresses of nodes; one reachable node is enough",
       "10.1.0.5:7401"},
      {"log", &c->log, kAnyText, "name of the log; empty: the only one"},
      {"http", &c->http, kListen, "`/metrics`, `/healthz` and `/alarms`; empty: off"},
      {"log_level", &c->log_level, kLogLevel, "least severe messages on standard error"},
  };
}

std::vector<ConfigKey> PostgresKeys(PostgresConfig* c) {
  return {
      {"name", &c->name, kValidName, "the source is `postgres/NAME`; keep it for ever",
       "epns_prod"},
      {"dsn", &c->dsn, kDsn, "the database; a password belongs in `~/.pgpass`",
       "host=/var/run/postgresql dbname=epns_prod"},
      {"slot", &c->slot, kSlot, "replication slot; empty: `kembar_NAME`"},
      {"publication", &c->publication, kNotEmpty, "publication"},
      {"application_name", &c->application_name, kAnyText,
       "name for `synchronous_standby_names`; empty: `name`"},
      {"include", &c->include, kTables, "tables to capture"},
      {"exclude", &c->exclude, kTables,
       "tables not to capture; a table that is excluded later is deleted in the log"},
      {"set_replica_identity",
       &c->set_replica_identity,
       {},
       "run `ALTER TABLE … REPLICA IDENTITY FULL` on tables without a key"},
      {"mapping", &c->mapping_file, {.text = "a file"}, "says which row belongs to which package"},
      {"canary_every_s", &c->canary_every_s, kPeriod, "how often the canary row is written"},
      {"sequences_every_s", &c->sequences_every_s, kPeriod, "how often sequences are read"},
      {"schema_check_every_s", &c->schema_check_every_s, kPeriod,
       "how often to read the schema, even if no change was noticed; if the file lacks this key, "
       "`pg_dump` runs only hourly"},
      {"large_objects_every_s", &c->large_objects_every_s, kPeriod,
       "how often large objects are read"},
      {"audit_every_s", &c->audit_every_s, kPeriod,
       "how often all tables are compared with the log"},
      {"audit_repair", &c->audit_repair, {}, "an audit corrects the log; false: it only reports"},
      {"retained_wal_warn", &c->retained_wal_warn_bytes, BytesBetween(1, 1024 * kTiB),
       "a warning when the server keeps this much WAL for the slot"},
      {"retained_wal_critical", &c->retained_wal_critical_bytes, BytesBetween(1, 1024 * kTiB),
       "a critical alarm when it keeps this much"},
      {"guard", &c->guard, {}, "give up the slot before its WAL fills the server's disk"},
      {"wal_free_min", &c->wal_free_min_bytes, BytesBetween(0, 1024 * kTiB),
       "the guard acts below this free space; 0: a fifth of the disk, at most 5 GiB"},
      {"retained_wal_max", &c->retained_wal_max_bytes, BytesBetween(0, 1024 * kTiB),
       "the guard also acts when the slot keeps this much; 0: only if nothing else protects the "
       "disk"},
      {"wal_dir", &c->wal_dir, kAbsolutePath,
       "a directory on the disk of the server's WAL; empty: ask the server"},
      {"lag_warn_s", &c->lag_warn_s, kLag,
       "a warning when the log is this far behind the database"},
      {"lag_critical_s", &c->lag_critical_s, kLag, "a critical alarm when it is this far behind"},
      {"incident_percent", &c->incidents.percent, Between(1, 100),
       "an incident when this share of the rows or of the packages is lost"},
      {"incident_min", &c->incidents.min, Between(1, 1'000'000'000),
       "an incident only if at least this many rows are lost"},
      {"transaction_records_max", &c->transaction_records_max, Between(2, 100'000),
       "most records in one batch; a larger transaction is split"},
      {"transaction_bytes_max", &c->transaction_bytes_max, BytesBetween(kKiB, 16 * kMiB),
       "most bytes in one batch"},
  };
}

std::vector<ConfigKey> DocumentsKeys(DocumentsConfig* c) {
  files::SourceOptions* o = &c->options;
  return {
      {"name", &o->name, kValidName, "the source is `documents/NAME`", "file_prod"},
      {"dir", &o->dir, kAbsolutePath, "the uploads directory; one for each agent",
       "/home/file/file_prod"},
      {"settle_ms", &o->settle_ms, Between(0, 3'600'000),
       "how long a file must stay unchanged before it is recorded"},
      {"reconcile_every_s", &o->reconcile_every_s, Between(1, kYearS),
       "how often the whole directory tree is scanned"},
      {"canary_every_s", &o->canary_every_s, kPeriod,
       "how often the file `.kembar-canary` is written; 0: never"},
      {"exclude", &o->exclude, kPaths, "files not to capture; patterns as in a mapping"},
      {"upload_limit", &o->upload_limit, kBytesPerSecond,
       "most bytes to send in a second; 0: no limit"},
      {"incident_percent", &o->incidents.percent, Between(1, 100),
       "an incident when this share of the files or of the packages is lost"},
      {"incident_min", &o->incidents.min, Between(1, 1'000'000'000),
       "an incident only if at least this many files are lost"},
      {"mass_delete_percent", &o->incidents.percent, Between(0, 100),
       "sets `incident_percent`, even if that is given too; 0 counts as 1"},
      {"mass_delete_min", &o->incidents.min, Between(1, 1'000'000'000),
       "sets `incident_min`, even if that is given too"},
      {"audit_every_s", &o->audit_every_s, kPeriod,
       "how often every byte is compared with the log; 0: only when asked for"},
      {"audit_limit", &o->audit_limit, kBytesPerSecond,
       "most bytes that an audit reads in a second; 0: no limit"},
      {"mapping", &c->mapping_file, {.text = "a file"}, "mapping; empty: that of `[postgres]`"},
  };
}

std::vector<ConfigKey> DatabaseStandbyKeys(DatabaseStandbyConfig* c) {
  return {
      {"dsn", &c->dsn, kDsn,
       "the warm database, empty at first; docs/more/warm-copies.md says which user it needs",
       "host=/var/run/postgresql dbname=epns_siaga"},
      {"source", &c->source, kRowSource, "the captured database; empty: the newest in the log"},
      {"at", &c->at, kAnyText, kAtMeaning},
      {"lag_warn_s", &c->lag_warn_s, kLag, kStandbyWarnMeaning},
      {"lag_critical_s", &c->lag_critical_s, kLag, "a critical alarm when it is this far behind"},
      {"quiet_warn_s", &c->quiet_warn_s, kPeriod,
       "a note when the log's newest transaction is this old; 0: no note"},
  };
}

std::vector<ConfigKey> DirectoryStandbyKeys(DirectoryStandbyConfig* c) {
  return {
      {"dir", &c->options.dir, kAbsolutePath,
       "the warm directory, empty at first; the agent must be allowed to write there",
       "/home/file/file_siaga"},
      {"source", &c->source, kFileSource, "the captured directory; empty: the only one in the log"},
      {"at", &c->at, kAnyText, kAtMeaning},
      {"lag_warn_s", &c->lag_warn_s, kLag, kStandbyWarnMeaning},
      {"lag_critical_s", &c->lag_critical_s, kLag, "a critical alarm when it is this far behind"},
      {"mass_delete_percent", &c->unused.percent, Between(0, 100), kUnusedMeaning},
      {"mass_delete_min", &c->unused.min, Between(1, 1'000'000'000), kUnusedMeaning},
  };
}

Status CheckLags(const ConfigSection& section, const auto& config) {
  if (config.lag_critical_s >= config.lag_warn_s) return {};
  return section.Error("lag_critical_s", Msg("is less than lag_warn_s"));
}

// Sets the defaults that depend on other keys, and checks related keys against each other.
Status CompletePostgres(const ConfigSection& section, const std::string& file, PostgresConfig* c) {
  if (c->slot.empty()) c->slot = SlotFor(c->name);
  if (c->application_name.empty()) c->application_name = c->name;
  if (!section.Json("schema_check_every_s").empty())
    c->schema_dump_every_s = c->schema_check_every_s;
  c->mapping_file = BesideFile(c->mapping_file, file);
  if (c->retained_wal_critical_bytes < c->retained_wal_warn_bytes) {
    return section.Error("retained_wal_critical", Msg("is less than retained_wal_warn"));
  }
  return CheckLags(section, *c);
}

// An empty file name leaves `mapping` as it is.
Status LoadMapping(const std::string& file, mapping::Mapping* mapping) {
  if (file.empty()) return {};
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  ASSIGN_OR_RETURN(*mapping, mapping::Mapping::Parse(text, file));
  return {};
}

bool Matches(const std::vector<std::string>& patterns, const std::string& name) {
  return std::any_of(patterns.begin(), patterns.end(), [&](const std::string& pattern) {
    return ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
  });
}

}  // namespace

Result<AgentConfig> ParseConfig(std::string_view text, const std::string& file, ParseMode mode) {
  const bool strict = mode == ParseMode::kStrict;
  std::vector<std::string_view> sections = {"[agent]",     "[tls]",  "[postgres]",
                                            "[documents]", "[sink]", "[documents_sink]"};
  if (!strict) sections.push_back(kTopOfFile);
  ASSIGN_OR_RETURN(const ConfigFile toml, ConfigFile::Parse(text, file, sections));
  AgentConfig config;
  if (toml.Has("postgres")) config.postgres.emplace();
  if (toml.Has("documents")) config.documents.emplace();
  if (toml.Has("sink")) config.sink.emplace();
  if (toml.Has("documents_sink")) config.documents_sink.emplace();
  for (const ConfigTable& table : AgentTables(&config)) {
    const std::string_view name = table.name.substr(1, table.name.size() - 2);  // without brackets
    if (strict) {
      RETURN_IF_ERROR(toml.One(name).Read(table.keys));
      continue;
    }
    for (const ConfigKey& key : table.keys) toml.One(name).ReadKnown({key}).IgnoreError();
  }
  for (std::string* path : {&config.tls.certificate, &config.tls.key, &config.tls.authorities}) {
    *path = BesideFile(*path, file);
  }
  if (auto& c = config.postgres) {
    const Status complete = CompletePostgres(toml.One("postgres"), file, &*c);
    if (strict) RETURN_IF_ERROR(complete);
  }
  if (auto& c = config.documents) {
    c->mapping_file = BesideFile(c->mapping_file, file);
    c->options.incidents.percent = std::max<uint64_t>(c->options.incidents.percent, 1);
  }
  if (!strict) return config;
  if (const auto& c = config.sink) RETURN_IF_ERROR(CheckLags(toml.One("sink"), *c));
  if (const auto& c = config.documents_sink) {
    RETURN_IF_ERROR(CheckLags(toml.One("documents_sink"), *c));
  }
  if (config.sections() == 0) {
    return Status(Code::kInvalid,
                  Msg("{}: there is nothing to capture and nothing to fill", {file}),
                  Msg("write a section [postgres], [documents], [sink] or [documents_sink]"));
  }
  return config;
}

Result<AgentConfig> LoadConfig(const std::string& file) {
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  ASSIGN_OR_RETURN(AgentConfig config, ParseConfig(text, file));
  if (auto& c = config.postgres) RETURN_IF_ERROR(LoadMapping(c->mapping_file, &c->mapping));
  if (auto& c = config.documents) {
    if (config.postgres) c->mapping = config.postgres->mapping;
    RETURN_IF_ERROR(LoadMapping(c->mapping_file, &c->mapping));
    if (config.postgres) c->mapping.TakeAttachmentsOf(config.postgres->mapping);
  }
  return config;
}

std::vector<ConfigTable> AgentTables(AgentConfig* c) {
  std::vector<ConfigTable> tables = {
      {"[agent]", AgentKeys(c)},
      {"[tls]", TlsKeys(&c->tls.certificate, &c->tls.key, &c->tls.authorities)}};
  if (c->postgres) tables.push_back({"[postgres]", PostgresKeys(&*c->postgres)});
  if (c->documents) tables.push_back({"[documents]", DocumentsKeys(&*c->documents)});
  if (c->sink) tables.push_back({"[sink]", DatabaseStandbyKeys(&*c->sink)});
  if (c->documents_sink) {
    tables.push_back({"[documents_sink]", DirectoryStandbyKeys(&*c->documents_sink)});
  }
  return tables;
}

bool Captures(const PostgresConfig& config, const TableName& table) {
  if (table == kCanaryTable && config.canary_every_s > 0) return true;
  const std::string name = table.Display();
  return Matches(config.include, name) && !Matches(config.exclude, name);
}

}  // namespace kembar::common
