// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/agent_file.h"

#include <absl/strings/str_join.h>

#include "replicator/base/config_text.h"
#include "tools/common/postgres/dsn.h"

namespace kembar::common {

AgentConfig WithDsnsOfService(AgentConfig config) {
  if (config.postgres) config.postgres->dsn = postgres::DsnOfService(config.postgres->dsn);
  if (config.sink) config.sink->dsn = postgres::DsnOfService(config.sink->dsn);
  return config;
}

Result<AgentFile> ReadAgentFile(const std::string& file) {
  AgentFile read;
  ASSIGN_OR_RETURN(read.text, ReadConfigFile(file));
  ASSIGN_OR_RETURN(read.config, ParseConfig(read.text, file, ParseMode::kWhatFits));
  read.config = WithDsnsOfService(std::move(read.config));
  read.http = read.config.http;
  if (const auto& postgres = read.config.postgres) {
    read.dsn = postgres->dsn;
    read.mapping = postgres->mapping_file;
  }
  if (const auto& documents = read.config.documents) {
    read.documents = documents->options.dir;
    read.documents_mapping = documents->mapping_file;
  }
  return read;
}

std::string AgentFileText(const std::string& command, const NewAgent& agent) {
  const auto quote = [](std::string* list, const std::string& node) { *list += Quoted(node); };
  std::string text =
      "# Written by kembarctl " + command + ". Every key: docs/reference/agent.md\n[agent]\n" +
      KeyLine("name", agent.name) + "nodes = [" + absl::StrJoin(agent.nodes, ", ", quote) + "]\n" +
      KeyLine("log", agent.log) + KeyLine("http", agent.http);
  if (!agent.tls.certificate.empty()) {
    text += "\n[tls]\n" + KeyLine("certificate", agent.tls.certificate) +
            KeyLine("key", agent.tls.key) + KeyLine("authorities", agent.tls.authorities);
  }
  return text + SourceSections(agent.sources);
}

std::string SourceSections(const std::vector<AgentSource>& sources) {
  std::string text;
  for (const AgentSource& source : sources) {
    text += source.is_database() ? "\n[postgres]\n" : "\n[documents]\n";
    text += KeyLine("name", source.source.substr(source.source.find('/') + 1));
    text += KeyLine(source.is_database() ? "dsn" : "dir", source.place);
    if (!source.mapping.empty()) text += KeyLine("mapping", source.MappingFile());
    for (const auto& [key, value] : source.keys)
      text.append(key).append(" = ").append(value) += "\n";
  }
  return text;
}

}  // namespace kembar::common
