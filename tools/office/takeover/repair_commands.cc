// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/repair_commands.h"

#include <algorithm>
#include <string>

#include "node/service/files.h"
#include "node/service/language.h"
#include "replicator/base/escape.h"
#include "replicator/text/paragraphs.h"
#include "tools/common/settings/saved_sites.h"

namespace kembar::office {
namespace {

// The command logs in as the agent does, because a superuser must not run the functions of a log.
std::string CommandAfterTakeover(const TakeoverSetting& setting, const Preflight& preflight,
                                 const Spoiled& spoiled) {
  const TakeoverFacts& facts = preflight.facts;
  const bool installed = setting.options.config_dir == common::kConfigDir;
  const std::string dir =
      facts.directory && !facts.directory->dir.empty() ? ShellWord(facts.directory->dir) : "DIR";
  std::string command = spoiled.Command();
  if (!spoiled.IsOfRows()) {
    command += " --to " + dir;
  } else if (!installed) {
    const bool known = preflight.server && facts.database;
    command +=
        " --dsn " + (known ? DsnToType(preflight.server->AgentDsn(facts.database->name)) : "DSN");
    if (facts.directory) command += " --dir " + dir;
  }
  return RepairCommand(setting, command);
}

std::string RepairsPath(const std::string& config_dir) {
  return config_dir + "/takeover-repairs.sh";
}

}  // namespace

// Quotes within quotes are hard to type, and plain values need none.
std::string DsnToType(std::string dsn) {
  const auto is_plain = [](const auto& option) {
    return ShellWord(option.second) == option.second;
  };
  if (std::ranges::all_of(postgres::KeywordsOf(dsn), is_plain)) std::erase(dsn, '\'');
  return ShellWord(dsn);
}

RepairCommands RepairsOf(const TakeoverSetting& setting, const Preflight& preflight) {
  const auto command_of = [&](const Spoiled& one) {
    return CommandAfterTakeover(setting, preflight, one);
  };
  RepairCommands repairs{.shortfall =
                             ShortfallJson<common::Json>(preflight.plan.shortfall, command_of)};
  for (const Spoiled& one : preflight.plan.shortfall.spoiled)
    repairs.commands.emplace_back(one.What(), command_of(one));
  return repairs;
}

bool AreManyRepairs(const RepairCommands& found) {
  constexpr size_t kPrintedMax = 5;
  return found.commands.size() > kPrintedMax;
}

Msg RepairsText(const RepairCommands& found, const std::string& config_dir) {
  if (found.commands.empty()) return {};
  const Msg count = CountMsg(found.commands.size());
  if (AreManyRepairs(found) && !config_dir.empty()) {
    return Msg("Before SPSE starts, bring back what later changes have spoiled. The {} commands "
               "are in {}.",
               {count, RepairsPath(config_dir)}) +
           "\n";
  }
  Msg text = Msg("Bring back what later changes have spoiled. Type these commands after the "
                 "takeover, and before SPSE starts. Each undoes the later changes of what it "
                 "names.") +
             "\n";
  for (const auto& [what, command] : found.commands) {
    text += ListItem("- ", what + "\n  " + Msg::Plain(command));
    if (AreManyRepairs(found)) {
      return text +
             Msg("These are {} of {} commands. --output json lists all.", {CountMsg(1), count}) +
             "\n";
    }
  }
  return text;
}

Status WriteRepairs(const RepairCommands& found, const std::string& config_dir) {
  if (!AreManyRepairs(found)) return {};
  std::string script;
  for (const auto& [what, command] : found.commands) {
    std::string comment = TextIn(ReaderLanguage(), what);
    std::ranges::replace(comment, '\n', ' ');  // it has names from the log
    script += "# " + comment + "\n" + command + "\n";
  }
  return WriteFile(RepairsPath(config_dir), script);
}

std::string RunRepairsCommand(const std::string& config_dir) {
  return (config_dir == common::kConfigDir ? "sudo sh " : "sh ") +
         ShellWord(RepairsPath(config_dir));
}

}  // namespace kembar::office
