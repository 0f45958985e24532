// SPDX-License-Identifier: Apache-2.0
// kembar-tables prints, as JSON, the tables of the programs that none of them prints itself: the
// alarms, and the keys with their ranges. tests/harness/reference.py makes docs/reference of them.
#include <iostream>
#include <nlohmann/json.hpp>

#include "node/config/config.h"
#include "replicator/health/conditions.h"
#include "tools/common/settings/agent_config.h"

namespace kembar {
namespace {

nlohmann::ordered_json AlarmEntries(Language language) {
  nlohmann::ordered_json entries = nlohmann::ordered_json::array();
  for (const ConditionInfo& info : Conditions()) {
    entries.push_back({{"id", info.id},
                       {"severity", SeverityWord(info.severity, language)},
                       {"note", info.demand == Demand::kNothing},
                       {"acceptable", info.demand == Demand::kActOrAccept},
                       {"runbook", info.remedy.page},
                       {"sentence", TextIn(language, SentenceWithoutValues(info))},
                       {"meaning", TextIn(language, info.meaning)},
                       {"advice", TextIn(language, AdviceOf(Alarm{info.condition}))}});
  }
  return entries;
}

nlohmann::ordered_json KeyRows(const std::vector<ConfigTable>& tables) {
  nlohmann::ordered_json sections;
  for (const ConfigTable& table : tables) {
    for (const ConfigKey& key : table.keys) {
      sections[std::string(table.name)].push_back(ConfigRow(key));
    }
  }
  return sections;
}

nlohmann::ordered_json TablesOfPrograms() {
  NodeConfig of_node;
  of_node.peers.emplace_back();
  of_node.link_limits.emplace_back();
  of_node.shares.emplace_back();
  of_node.hooks.emplace_back();
  common::AgentConfig of_agent;
  of_agent.postgres.emplace();
  of_agent.documents.emplace();
  of_agent.sink.emplace();
  of_agent.documents_sink.emplace();
  nlohmann::ordered_json tables;
  tables["alarms"]["en"] = AlarmEntries(Language::kEnglish);
  tables["alarms"]["id"] = AlarmEntries(Language::kIndonesian);
  tables["keys"]["kembard"] = KeyRows(NodeTables(&of_node));
  tables["keys"]["kembar-agent"] = KeyRows(common::AgentTables(&of_agent));
  return tables;
}

}  // namespace
}  // namespace kembar

int main() try {
  std::cout << kembar::TablesOfPrograms().dump(1) << std::endl;
  return std::cout.good() ? 0 : 1;
} catch (const std::exception& error) {
  std::cerr << "error: " << error.what() << '\n';
  return 1;
}
