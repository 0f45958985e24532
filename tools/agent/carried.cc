// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/carried.h"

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
  return CarriedOfSection(&config, "[postgres]");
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
