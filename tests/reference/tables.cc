// SPDX-License-Identifier: Apache-2.0
// kembar-tables prints, as JSON, the tables of the programs that none of them prints itself: the
// alarms, the keys with their ranges, and the policies for losses. tests/harness/reference.py makes
// docs/reference of them.
#include <iostream>
#include <nlohmann/json.hpp>

#include "node/config/config.h"
#include "replicator/health/conditions/conditions.h"
#include "tools/common/settings/agent_config.h"
#include "tools/common/settings/drill_file.h"
#include "tools/common/settings/takeover_file.h"
#include "tools/copies/archive/config.h"
#include "tools/notify/keys.h"
#include "tools/restore/plan/loss.h"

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

// By the headings of files.md.
nlohmann::ordered_json KeyRowsOfSmallFiles() {
  common::TakeoverConfig takeover;
  archive::ArchiveConfig archive;
  common::DrillConfig drill;
  common::DrillCheck check;
  nlohmann::ordered_json sections = KeyRows({{"takeover.toml", common::TakeoverKeys(&takeover)},
                                             {"archive.toml", archive::ArchiveKeys(&archive)},
                                             {"drill.toml", common::DrillKeys(&drill)},
                                             {"[[drill_check]]", common::DrillCheckKeys(&check)}});
  constexpr const char* kHeadings[] = {"notify.toml", "[[mail]]", "[[webhook]]"};
  for (const notify::NotifierKey& key : notify::NotifierKeys()) {
    std::string row = "| `" + std::string(key.name) + "` |";
    for (const std::string_view cell : {key.by_default, key.range, key.help})
      row.append(" ").append(cell).append(" |");
    sections[kHeadings[static_cast<size_t>(key.section)]].push_back(row);
  }
  return sections;
}

const char* PolicyCell(restore::LossPolicy policy) {
  switch (policy) {
    case restore::LossPolicy::kAsk: return "asks";
    case restore::LossPolicy::kFail: return "finishes, then fails";
    case restore::LossPolicy::kRefuse: return "fails";
    case restore::LossPolicy::kWait: return "cannot run";
    case restore::LossPolicy::kNote: break;
  }
  return "";
}

// The cells of each kind in losses.md.
nlohmann::ordered_json LossPolicyCells() {
  using enum restore::RestoreKind;
  nlohmann::ordered_json cells;
  for (size_t number = 0; number < restore::kLossKinds; ++number) {
    const auto kind = static_cast<restore::LossKind>(number);
    for (const restore::RestoreKind command : {kTakeover, kDryRun, kRehearsal, kDrill, kRestore})
      cells[std::string(LossId(kind))].push_back(PolicyCell(PolicyOf(kind, command)));
  }
  return cells;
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
  tables["keys"]["files"] = KeyRowsOfSmallFiles();
  tables["losses"] = LossPolicyCells();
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
