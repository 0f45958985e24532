// SPDX-License-Identifier: Apache-2.0
// agent_file.h — agent.toml, for the commands that look at it and write it. It is read as the agent
// reads it (agent_config.h).
//
// Thread-safety: any thread. The functions that return a text are pure.
#pragma once

#include <string>
#include <vector>

#include "tools/common/mapping/office.h"
#include "tools/common/settings/agent_config.h"
#include "tools/common/settings/saved_sites.h"

namespace kembar::common {

inline constexpr char kUsualAgentHttp[] = "127.0.0.1:7490";

inline constexpr char kMappingFile[] = "spse-mapping.toml";

// That of the installed agent.
inline std::string AgentFilePath() { return std::string(kConfigDir) + "/agent.toml"; }

// So that its databases are the same in every shell (postgres::DsnOfService).
AgentConfig WithDsnsOfService(AgentConfig config);

struct AgentFile {
  std::string text;
  // What the commands ask for most. An empty value is not configured. Paths are resolved.
  std::string http = {}, dsn = {}, documents = {}, mapping = {}, documents_mapping = {};
  AgentConfig config = {};
};
// A mistake in one key does not hide the others. It does not read the mappings.
Result<AgentFile> ReadAgentFile(const std::string& file);

struct AgentSource {
  std::string source;   // "postgres/NAME" or "documents/NAME"
  std::string place;    // the DSN or the directory
  std::string mapping;  // its text; empty: it has none
  mapping::CarriedKeys keys;

  bool is_database() const { return source.starts_with(kDatabaseSources); }
  std::string MappingFile() const {
    return is_database() ? kMappingFile : "documents-mapping.toml";
  }
};

struct NewAgent {
  std::string name, log, http;
  std::vector<std::string> nodes;
  TlsFiles tls;
  std::vector<AgentSource> sources;
};

// `command` is the one that writes the file, such as "init".
std::string AgentFileText(const std::string& command, const NewAgent& agent);
// The end of that text, which says what is recorded.
std::string SourceSections(const std::vector<AgentSource>& sources);

}  // namespace kembar::common
