// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/repairs.h"

#include <algorithm>
#include <string>
#include <vector>

#include "replicator/base/escape.h"
#include "tools/common/settings/saved_sites.h"

namespace kembar::admin {
namespace {

// The command logs in as the agent does, because a superuser must not run the functions of a log.
std::string CommandAfterTakeover(const TakeoverSetting& setting, const Survey& survey,
                                 const Spoiled& spoiled) {
  const TakeoverFacts& facts = survey.facts;
  const bool installed = setting.options.config_dir == kConfigDir;
  const std::string dir =
      facts.directory && !facts.directory->dir.empty() ? ShellWord(facts.directory->dir) : "DIR";
  std::string command = (installed ? "sudo kembarctl " : "kembarctl ") + spoiled.Command();
  if (!spoiled.IsOfRows()) {
    command += " --to " + dir;
  } else if (!installed) {
    const bool known = survey.server && facts.database;
    command +=
        " --dsn " + (known ? DsnToType(survey.server->AgentDsn(facts.database->name)) : "DSN");
    if (facts.directory) command += " --dir " + dir;
  }
  if (setting.owner) command += " --owner " + ShellWord(setting.options.owner);
  if (!setting.handle.options().log.empty()) command += " --log " + ShellWord(setting.handle.log());
  return command;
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

Repairs RepairsOf(const TakeoverSetting& setting, const Survey& survey) {
  const auto command_of = [&](const Spoiled& one) {
    return CommandAfterTakeover(setting, survey, one);
  };
  Repairs repairs{.shortfall = ShortfallJson<Json>(survey.plan.shortfall, command_of)};
  for (const Spoiled& one : survey.plan.shortfall.spoiled)
    repairs.commands.emplace_back(one.What(), command_of(one));
  return repairs;
}

Msg RepairsText(const Repairs& found) {
  if (found.commands.empty()) return {};
  const Msg text = Msg("Bring back what later changes have spoiled. Type these commands after the "
                       "takeover, and before SPSE starts. Each undoes the later changes of what it "
                       "names.") +
                   "\n";
  constexpr size_t kPrinted = 100;
  std::vector<Msg> lines;
  for (const auto& [what, command] : found.commands) {
    if (lines.size() < kPrinted) lines.push_back(what + "\n  " + Msg::Plain(command));
  }
  if (found.commands.size() > kPrinted) {
    lines.push_back(Msg("These are {} of {} commands. --output json lists all.",
                        {CountMsg(kPrinted), CountMsg(found.commands.size())}));
  }
  return text + Msg::Join(lines, "\n") + "\n";
}

}  // namespace kembar::admin
