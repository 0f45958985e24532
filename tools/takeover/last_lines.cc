// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/last_lines.h"

#include <filesystem>
#include <utility>
#include <vector>

#include "node/service/clock.h"
#include "node/service/language.h"
#include "replicator/base/escape.h"
#include "tools/site/this_server.h"
#include "tools/switching/late_list.h"
#include "tools/takeover/login.h"
#include "tools/takeover/repairs.h"

namespace kembar::admin {
namespace {

Msg RestForPeople(const TakeoverJournal& journal, const std::string& config_dir) {
  std::vector<Msg> tasks;
  if (!journal.results.contains(kAgentStep) || journal.results.at(kAgentStep) != kStepDone) {
    tasks.push_back(Msg("Start the agent:") + "\n  kembar-agent --config " +
                    ShellWord(config_dir + "/agent.toml") + "\n");
  }
  if (!journal.logins.empty()) {
    tasks.push_back(Msg("The log has no passwords. Give SPSE's roles theirs:") + "\n");
    for (const std::string& role : journal.logins) tasks.back() += PasswordCommand(role);
  }
  if (std::error_code error;
      config_dir == kConfigDir && !std::filesystem::exists(config_dir + "/notify.toml", error)) {
    tasks.push_back(
        Msg("This server can tell nobody of an alarm. See page 3 of the guide, step 3.") + "\n");
  }
  if (!journal.site_lost && !journal.former_host.empty()) {
    tasks.push_back(Msg("On {}, where SPSE was:", {journal.former_host}) +
                    "\n  kembarctl source leave\n" +
                    Msg("If its Kembar is older than 0.3.0, upgrade it first.") + "\n");
  }
  if (!journal.repairs.commands.empty()) tasks.push_back(RepairsText(journal.repairs));
  tasks.push_back(Msg("Start SPSE. Let the committees check the tenders before it is opened.") +
                  "\n");
  if (journal.site_lost || !journal.newest) {
    tasks.push_back(Msg("Extend all deadlines by the length of the outage."));
    if (journal.safe_until_us != 0) {
      tasks.back() += " " + Msg("Ask the bidders to send again what they sent after {}.",
                                {MomentMsg(journal.safe_until_us)});
    }
    tasks.back() += "\n";
  }
  tasks.push_back(Msg("Send the letter of the runbook, so that SPSE's address leads to {}.",
                      {SiteName(journal.site)}) +
                  "\n");
  Msg text = Msg("Only people can do the rest:") + "\n";
  for (size_t i = 0; i < tasks.size(); ++i) text += std::to_string(i + 1) + ". " + tasks[i];
  return text;
}

// After the takeover, nobody can wait or choose again. Only some faults of this server can be
// mended.
Losses Settled(Losses losses) {
  for (Loss& loss : losses) {
    loss.instead.reset();
    if (loss.kind < LossKind::kRoleSettings || loss.kind > LossKind::kStoredPaths) loss.hint = {};
  }
  return losses;
}

}  // namespace

Json TakeoverJson(const TakeoverJournal& journal, const std::map<std::string, std::string>& results,
                  int64_t start_ns) {
  Json steps = Json::array();
  for (const PlannedStep& step : MakeAgenda({.site = journal.site}).steps) {
    const auto result = results.find(step.name);
    steps.push_back(
        {{"name", step.name}, {"result", result == results.end() ? kStepSkipped : result->second}});
  }
  std::vector<Msg> remarks = journal.remarks;
  for (const Loss& loss : journal.losses) {
    const bool asked = PolicyOf(loss.kind, Restoring::kTakeover) == Policy::kAsk;
    remarks.push_back(asked ? Msg("This loss was accepted: {}.", {LossError(loss).what()})
                            : LossText(loss));
  }
  return {{"primary", journal.site},
          {"database", OrNull(!journal.database.empty(), journal.database)},
          {"dir", OrNull(!journal.dir.empty(), journal.dir)},
          {"safe_until", TimeOrNull(journal.safe_until_us)},
          {"steps", std::move(steps)},
          {"seconds", SecondsSince(start_ns)},
          {"as_of", journal.index},
          {"warm", {{"database", journal.warm_database}, {"dir", journal.warm_dir}}},
          {"remarks", remarks},
          {"losses", LossesJson(journal.losses)},
          {"shortfall", journal.repairs.shortfall}};
}

TakenOver LastLines(const TakeoverJournal& journal, const TakeoverBook& late,
                    const std::string& config_dir, int64_t start_ns) {
  Msg text = Msg("{} has taken over.", {SiteName(journal.site)}) + "\n";
  if (!journal.database.empty()) text += Msg("SPSE's database: {}", {journal.database}) + "\n";
  if (!journal.dir.empty()) text += Msg("SPSE's uploads: {}", {journal.dir}) + "\n";
  text += PlanText(journal.remarks, Settled(journal.losses)) + LateText(late);
  if (!journal.database.empty() || !journal.dir.empty()) {
    text += RestForPeople(journal, config_dir);
  }
  TakenOver answer{TakeoverJson(journal, journal.results, start_ns), text};
  if (journal.left_out.empty()) return answer;
  answer.trouble = {Code::kDiverged,
                    Msg("all else is done, but parts of the database were refused, such as {}",
                        {journal.left_out}),
                    Msg("fix the causes, then run {} with psql, as the owner of the database",
                        {Msg("{}/kembar-left-out.sql", {config_dir})})};
  return answer;
}

}  // namespace kembar::admin
