// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/carried.h"

#include <algorithm>

namespace kembar::agent {
namespace {

capture::CarriedKeys CarriedOfSection(AgentConfig* config, std::string_view section) {
  AgentConfig defaults;
  defaults.postgres.emplace();
  defaults.documents.emplace();
  const auto keys_of = [section](AgentConfig* of) {
    const std::vector<ConfigTable> tables = AgentTables(of);
    return std::ranges::find(tables, section, &ConfigTable::name)->keys;
  };
  return capture::KeysToCarry(keys_of(config), keys_of(&defaults));
}

}  // namespace

capture::CarriedKeys CarriedOfDatabase(AgentConfig config) {
  capture::CarriedKeys keys = CarriedOfSection(&config, "[postgres]");
  // If this key is written, its default value has an effect too.
  if (config.postgres->schema_dump_every_s == config.postgres->schema_check_every_s)
    keys["schema_check_every_s"] = std::to_string(config.postgres->schema_check_every_s);
  return keys;
}

std::string DescribeDocuments(AgentConfig config) {
  const DocumentsConfig& section = *config.documents;
  const bool shared = config.postgres && config.postgres->mapping == section.mapping;
  return capture::EncodeOffice(
      capture::DocumentsOffice{.dir = section.options.dir,
                               .mapping = shared ? "" : section.mapping.text(),
                               .keys = CarriedOfSection(&config, "[documents]")});
}

}  // namespace kembar::agent
