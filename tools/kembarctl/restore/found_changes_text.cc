// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/found_changes_text.h"

#include <algorithm>

#include "node/service/language.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/log/record.h"
#include "replicator/text/texts.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/application.h"
#include "tools/common/sql/sql.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/restore/repair_report.h"
#include "tools/kembarctl/terminal/format.h"
#include "tools/restore/repair/row_fitter.h"

namespace kembar::ctl {
namespace {

// A reader may lack the right to read agent.toml, and a password must not be shown.
std::string DsnOfThisServer() {
  const Result<common::Application> here = common::CompleteApplication({});
  const bool is_known =
      here.ok() && !here->dsn.empty() && !postgres::KeywordsOf(here->dsn).contains("password");
  return is_known ? ShellWord(here->dsn) : "DSN";
}

// The commands for packages only add rows. That for the table comes last, because it also sets
// values back, and refuses if there is newer work.
std::vector<std::string> CommandsForFoundChange(const Context& context,
                                                const changes::FoundChange& found) {
  std::vector<std::string> commands;
  if (found.is_dropped) return commands;
  bool needs_table = found.rows.overwritten > 0;
  for (const auto& [package, count] : found.packages) {
    if (package == kNoPackage) needs_table = true;
    if (package == kNoPackage || count.gone == 0) continue;
    commands.push_back(KeepNewerCommand(context, package, found.as_of));
  }
  if (needs_table) {
    commands.push_back("sudo " +
                       CommandForLog(context, "restore postgres --dsn " + DsnOfThisServer() +
                                                  " --table " + ShellWord(found.table.Display()) +
                                                  " --as-of " + std::to_string(found.as_of)));
  }
  return commands;
}

std::string FoundChangeText(const changes::FoundChange& found,
                            const std::vector<std::string>& commands) {
  constexpr size_t kCommandsShown = 10;
  std::vector<std::string> parts;
  if (found.rows.gone > 0)
    parts.push_back(Say("{} {row|rows} deleted", {CountMsg(found.rows.gone)}));
  if (found.rows.overwritten > 0)
    parts.push_back(Say("{} {row|rows} overwritten", {CountMsg(found.rows.overwritten)}));
  std::string text = Say("Found at {}", {TimestampMsg(found.time_us)}) + ": " +
                     Printable(found.table.Display()) + ": " + Join(parts, ", ") + "\n";
  if (found.is_dropped)
    text += "  " + Say("The table is gone; {}", {restore::HowToSeeOldRows(found.as_of)}) + "\n";
  for (const std::string& command : FirstShown(commands, kCommandsShown))
    text += "  " + Printable(command) + "\n";
  if (commands.size() <= kCommandsShown) return text;
  return text + "  " + NotShownLine(commands.size(), kCommandsShown);
}

}  // namespace

FoundCommands CommandsForFoundChanges(const Context& context, const changes::ChangeList& list) {
  FoundCommands commands;
  if (!list.reconciled.ok()) return commands;
  for (const changes::FoundChange& found : *list.reconciled)
    commands.push_back(CommandsForFoundChange(context, found));
  return commands;
}

common::Json FoundChangesJson(const changes::ChangeList& list, const FoundCommands& commands) {
  size_t next = 0;
  const auto describe = [&](const changes::FoundChange& found) -> common::Json {
    std::vector<std::string> packages;
    for (const auto& [package, count] : found.packages) {
      if (package != kNoPackage) packages.push_back(package);
    }
    return {{"time", JsonTime(found.time_us)},   {"as_of", found.as_of},
            {"table", found.table.Display()},    {"deleted", found.rows.gone},
            {"updated", found.rows.overwritten}, {"packages", packages},
            {"commands", commands.at(next++)}};
  };
  return {{"reconciliations",
           list.reconciled.ok() ? common::ListOf(*list.reconciled, describe) : common::Json()},
          {"awaited_tables", common::ListOf(list.awaited, &TableName::Display)}};
}

std::string FoundChangesText(const changes::ChangeList& list, const FoundCommands& commands,
                             size_t top) {
  if (!list.reconciled.ok()) {
    return Say("Warning: this list leaves out what the agent has found when it read tables again: "
               "{}. See kembarctl package history for a package.",
               {list.reconciled.status().what()}) +
           "\n";
  }
  const std::vector<changes::FoundChange>& all = *list.reconciled;
  std::string text;
  if (!all.empty()) {
    text += Say("The agent has found these differences when it read tables again, as after a "
                "reload or a lost slot. They have no number to undo. If one is a mistake, its "
                "commands bring the rows back.") +
            "\n";
  }
  for (size_t i = 0; i < std::min(all.size(), top); ++i)
    text += FoundChangeText(all[i], commands.at(i));
  text += NotShownLine(all.size(), top);
  if (list.awaited.empty()) return text;
  std::vector<std::string> names;
  for (const TableName& table : list.awaited) names.push_back(table.Display());
  return text +
         Say("Warning: the agent has not finished reading {}, so this list may lack changes. See "
             "kembarctl status.",
             {Printable(sql::NamesText(names))}) +
         "\n";
}

}  // namespace kembar::ctl
