// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/final_report.h"

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "node/service/clock.h"
#include "node/service/host.h"
#include "node/service/language.h"
#include "node/service/reader_clock.h"
#include "replicator/base/escape.h"
#include "replicator/health/recovery/recovery_text.h"
#include "replicator/text/paragraphs.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/office/switching/late_data.h"
#include "tools/office/takeover/login.h"
#include "tools/office/takeover/preview_text.h"
#include "tools/office/takeover/repair_commands.h"
#include "tools/restore/rows/left_out.h"

namespace kembar::office {
namespace {

std::string ConfigDirOf(const common::TakeoverOptions& command) {
  return command.config_dir.empty() ? common::kConfigDir : command.config_dir;
}

std::vector<Msg> PasswordTasksOf(const TakeoverJournal& journal) {
  if (!journal.place.empty())
    return PasswordTasks(journal.place, journal.logins, journal.logins_with_password);
  // An earlier release has not noted which roles have a password.
  const std::string place =
      journal.owner_dsn.empty() ? "" : postgres::PlaceOfDsn(journal.owner_dsn);
  return PasswordTasks(place, journal.logins, journal.logins);
}

// Two running SPSEs would both accept bids, so these tasks come before all others.
std::vector<Msg> TasksAtReturnedSites(const TakeoverJournal& journal) {
  std::vector<Msg> tasks;
  tasks.reserve(journal.returned.size());
  for (const std::string& site : journal.returned) {
    tasks.push_back(
        Msg("Stop SPSE in {}. That site responds now, and what SPSE accepts there does not "
            "come here. Then type on its SPSE server:",
            {SiteName(site)}) +
        "\n  kembarctl source leave");
  }
  return tasks;
}

// What needs more rights, or is not allowed in a log, is only a comment in the file.
Msg HintForRefused(const TakeoverJournal& journal, common::TakeoverOptions command) {
  const std::string file = ConfigDirOf(command) + "/" + restore::kLeftOutFile;
  if (std::ranges::any_of(journal.refused, &restore::RefusedPart::LacksRights)) {
    command.trust_schema = true;
    return restore::TrustHint(common::TakeoverCommand(command));
  }
  const bool can_be_run = std::ranges::any_of(journal.refused, [](const restore::RefusedPart& one) {
    return !one.not_valid && restore::CheckSchemaSql(one.object.sql).ok();
  });
  if (!can_be_run || journal.owner_dsn.empty())
    return Msg("read their SQL in {}, and type what you know from your own SPSE into psql", {file});
  return Msg("remove the causes that {} names, and then: {}",
             {file, HostSystem().PostgresProgram("psql") + " " + DsnToType(journal.owner_dsn) +
                        " -f " + ShellWord(file)});
}

Msg RestForPeople(const TakeoverJournal& journal, const PackageLabels& labels, bool has_late,
                  const std::string& config_dir) {
  std::vector<Msg> tasks = TasksAtReturnedSites(journal);
  if (!journal.progress.agent_started) {
    tasks.push_back(Msg("Start the agent:") + "\n  kembar-agent --config " +
                    ShellWord(config_dir + "/agent.toml"));
  }
  for (const Msg& task : PasswordTasksOf(journal)) tasks.push_back(task);
  if (std::error_code error; config_dir == common::kConfigDir &&
                             !std::filesystem::exists(config_dir + "/notify.toml", error)) {
    tasks.push_back(
        Msg("This server can tell nobody of an alarm. See page 3 of the guide, step 3."));
  }
  if (!journal.site_lost && !journal.retires && !journal.former_host.empty()) {
    tasks.push_back(Msg("On {}, where SPSE was:", {journal.former_host}) +
                    "\n  kembarctl source leave");
  }
  if (AreManyRepairs(journal.repairs)) {
    tasks.push_back(Msg("Read this file, delete the commands that are not wanted, and run it:") +
                    "\n  " + RunRepairsCommand(config_dir));
  } else if (!journal.repairs.commands.empty()) {
    tasks.push_back(Msg("Type the commands above, which bring back what was spoiled."));
  }
  tasks.push_back(Msg("Start SPSE. Let the committees check the tenders before it is opened."));
  if (journal.MayLackWork()) {
    tasks.push_back(Msg("Extend all deadlines by the length of the outage."));
    const bool rolled_back =
        restore::FindLoss(journal.losses, restore::LossKind::kLaterWork) != nullptr;
    const Msg ask = AskBiddersMsg(journal.Account(), ReaderNowUs(), rolled_back, labels);
    if (!ask.empty()) tasks.back() += " " + ask;
  }
  if (!journal.rebuilds) {
    tasks.push_back(Msg("Send the letter of the runbook, so that SPSE's address leads to {}.",
                        {SiteName(journal.site)}));
  }
  if (has_late) tasks.push_back(Msg("Give the list of late data to the committees."));
  return Msg("Only people can do the rest:") + "\n" + NumberedList(tasks);
}

// After the takeover, nobody can wait or choose again. Only some faults of this server can be
// repaired.
restore::Losses Settled(const TakeoverJournal& journal, const common::TakeoverOptions& command) {
  restore::Losses losses = journal.losses;
  for (restore::Loss& loss : losses) {
    loss.instead.reset();
    if (!restore::CanBeRepairedLater(loss.kind)) loss.hint = {};
    if (loss.kind == restore::LossKind::kRefusedParts) loss.hint = HintForRefused(journal, command);
  }
  return losses;
}

// A loss that was expected may not have come about, and the reader must then get the new list.
bool AreLossesAsPlanned(const TakeoverJournal& journal) {
  const auto covers = [](const restore::Losses& all, const restore::Losses& some) {
    return std::ranges::all_of(
        some, [&all](const restore::Loss& one) { return restore::IsCovered(one, all); });
  };
  return covers(journal.shown, journal.losses) && covers(journal.losses, journal.shown);
}

// The lists may be long. They come first, so that the last screen has the result and the tasks.
Msg EndText(const TakeoverJournal& journal, const restore::Losses& losses,
            const TakeoverHistory& late, const PackageLabels& labels, const std::string& config_dir,
            bool below_plan) {
  // What the choice of last-good-files means is told once, unless it has grown since the plan.
  restore::Losses listed = losses;
  std::erase_if(listed, [&journal](const restore::Loss& one) {
    // These four kinds, which last-good-files causes, are adjacent in LossKind.
    return one.kind >= restore::LossKind::kFilesLeftOut &&
           one.kind <= restore::LossKind::kUncheckedRows && restore::IsCovered(one, journal.shown);
  });
  if (below_plan && AreLossesAsPlanned(journal))
    std::erase_if(listed, [](const restore::Loss& one) { return one.hint.empty(); });
  Msg account;
  if (journal.StatesRecoveryPoint()) {
    account = AccountText(journal.Account(), labels, journal.site, journal.log);
    listed = BeyondAccount(std::move(listed), journal.Account());
  }
  if (below_plan && account == journal.shown_account) account = {};
  Msg result = Msg("{} has taken over.", {SiteName(journal.site)}) + "\n";
  std::vector<Msg> remarks = journal.remarks;
  if (!journal.database.empty()) {
    result += Msg("SPSE's database: {}", {journal.database});
    if (std::erase(remarks, OldDatabaseRemark(journal)) > 0)
      result += " " + Msg("(the old one: {})", {journal.aside});
    result += "\n";
  }
  if (!journal.dir.empty()) result += Msg("SPSE's uploads: {}", {journal.dir}) + "\n";
  result += restore::LossesAboveText(losses) + LateAboveText(late);
  const bool has_office = !journal.database.empty() || !journal.dir.empty();
  return Paragraphs(
      {restore::PlanText(remarks, listed), RepairsText(journal.repairs, config_dir),
       ConcernedTendersText(listed, journal.repairs, labels), LateText(late, labels), account,
       result,
       has_office ? RestForPeople(journal, labels, !late.Late().empty(), config_dir) : Msg()});
}

}  // namespace

Msg OldDatabaseRemark(const TakeoverJournal& journal) {
  return Msg("The old database of this server is now called {}.", {journal.aside});
}

common::Json TakeoverJson(const TakeoverJournal& journal,
                          const std::map<std::string, std::string>& results, int64_t start_ns) {
  common::Json steps = common::Json::array();
  for (const PlannedStep& step : MakeAgenda({.site = journal.site}).steps) {
    const auto result = results.find(step.name);
    steps.push_back(
        {{"name", step.name}, {"result", result == results.end() ? kStepSkipped : result->second}});
  }
  std::vector<Msg> remarks = journal.remarks;
  for (const restore::Loss& loss : journal.losses) {
    const bool asked =
        restore::PolicyOf(loss.kind, restore::RestoreKind::kTakeover) == restore::LossPolicy::kAsk;
    remarks.push_back(asked ? Msg("This loss was accepted: {}.", {restore::LossError(loss).what()})
                            : restore::LossText(loss));
  }
  return {
      {"primary", journal.site},
      {"database", common::OrNull(!journal.database.empty(), journal.database)},
      {"dir", common::OrNull(!journal.dir.empty(), journal.dir)},
      {"safe_until", common::TimeOrNull(journal.safe_until_us)},
      {"recovery", common::OrNull(journal.StatesRecoveryPoint(), RecoveryJson(journal.Account()))},
      {"steps", std::move(steps)},
      {"seconds", SecondsSince(start_ns)},
      {"as_of", journal.index},
      {"warm", {{"database", journal.warm_database}, {"dir", journal.warm_dir}}},
      {"remarks", remarks},
      {"losses", restore::LossesJson(journal.losses)},
      {"shortfall", journal.repairs.shortfall}};
}

TakeoverResult TakeoverFinalReport(const TakeoverJournal& journal, const TakeoverHistory& late,
                                   const common::TakeoverOptions& command, int64_t start_ns,
                                   bool below_plan, const PackageLabels& labels) {
  const restore::Losses losses = Settled(journal, command);
  const Msg text = EndText(journal, losses, late, labels, ConfigDirOf(command), below_plan);
  TakeoverResult answer{.json = TakeoverJson(journal, StepResults(journal), start_ns),
                        .text = below_plan ? "\n" + text : text};
  for (const restore::Loss& loss : losses) {
    if (restore::PolicyOf(loss.kind, restore::RestoreKind::kTakeover) == restore::LossPolicy::kFail)
      answer.trouble = {Code::kDiverged, Msg("all else is done, but {}", {loss.what}), loss.hint};
  }
  return answer;
}

Msg WhileAgentCompares(const TakeoverJournal& journal, const std::vector<Msg>& already_shown,
                       const common::TakeoverOptions& command) {
  restore::Losses of_server = Settled(journal, command);
  std::erase_if(of_server, [](const restore::Loss& one) {
    return one.hint.empty() && restore::OriginOf(one.kind) != restore::LossOrigin::kResult;
  });
  std::vector<Msg> remarks = journal.remarks;
  std::erase_if(remarks, [&already_shown](const Msg& one) {
    return std::ranges::count(already_shown, one) > 0;
  });
  Msg text = restore::PlanText(remarks, of_server);
  for (const Msg& task : TasksAtReturnedSites(journal)) text += task + "\n";
  for (const Msg& task : PasswordTasksOf(journal)) text += task + "\n";
  if (AreManyRepairs(journal.repairs) || !journal.repairs.shown) {
    text += RepairsText(journal.repairs, ConfigDirOf(command));
  } else if (!journal.repairs.commands.empty()) {
    text += Msg("Type the commands above, which bring back what was spoiled.") + "\n";
  }
  if (text.empty())
    return Msg("The agent compares the log with this server. SPSE may be started meanwhile.");
  return Msg("The agent compares the log with this server. Meanwhile, go on in a second "
             "terminal.") +
         "\n" + text + Msg("After that, SPSE may be started.");
}

}  // namespace kembar::office
