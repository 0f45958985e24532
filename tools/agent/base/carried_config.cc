// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/base/carried_config.h"

#include <algorithm>

namespace kembar::agent {
namespace {

mapping::CarriedKeys CarriedOfSection(common::AgentConfig* config, std::string_view section) {
  common::AgentConfig defaults;
  defaults.postgres.emplace();
  defaults.documents.emplace();
  const auto keys_of = [section](common::AgentConfig* of) {
    const std::vector<ConfigTable> tables = common::AgentTables(of);
    return std::ranges::find(tables, section, &ConfigTable::name)->keys;
  };
  return mapping::KeysToCarry(keys_of(config), keys_of(&defaults));
}

}  // namespace

mapping::CarriedKeys CarriedOfDatabase(common::AgentConfig config) {
  mapping::CarriedKeys keys = CarriedOfSection(&config, "[postgres]");
  // If this key is written, its default value has an effect too.
  if (config.postgres->schema_dump_every_s == config.postgres->schema_check_every_s)
    keys["schema_check_every_s"] = std::to_string(config.postgres->schema_check_every_s);
  return keys;
}

std::string DescribeDocuments(common::AgentConfig config) {
  const common::DocumentsConfig& section = *config.documents;
  const bool shared = config.postgres && config.postgres->mapping == section.mapping;
  return mapping::EncodeOffice(
      mapping::DocumentsOffice{.dir = section.options.dir,
                               .mapping = shared ? "" : section.mapping.text(),
                               .keys = CarriedOfSection(&config, "[documents]")});
}

}  // namespace kembar::agent
