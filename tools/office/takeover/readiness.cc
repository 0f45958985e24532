// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/readiness.h"

#include <absl/strings/match.h>
#include <unistd.h>

#include <filesystem>

#include "node/service/clock.h"
#include "node/service/host.h"
#include "replicator/log/record.h"
#include "replicator/text/paragraphs.h"
#include "replicator/text/texts.h"
#include "tools/common/client/package_labels.h"
#include "tools/office/leftovers/drill_records.h"
#include "tools/office/leftovers/rehearsal_end.h"
#include "tools/office/rebuild/own_office.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/this_server.h"
#include "tools/office/switching/lost_agents.h"
#include "tools/office/takeover/login.h"
#include "tools/office/takeover/old_files.h"
#include "tools/office/takeover/preview_text.h"
#include "tools/office/takeover/repair_commands.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/remote_account.h"

namespace kembar::office {
namespace {

// A restart would disturb the users of a server that has databases.
Status PrepareUnusedPostgres(client::Audience* audience) {
  const std::vector<std::string> ports = LocalPostgresPorts();
  if (ports.size() != 1) return {};
  ASSIGN_OR_RETURN(const std::vector<FoundDatabase> databases, ListDatabases(ports));
  if (!databases.empty()) return {};
  ASSIGN_OR_RETURN(TargetServer server, TargetServer::Open("", ports.front()));
  return server.PrepareSettings(audience);
}

// While the site that is left out still answers, its failover cannot be judged.
void PreviewSwitch(const TakeoverSetting& setting, const Preflight& preflight,
                   TakeoverAgenda* agenda, restore::Losses* losses) {
  const auto answers = [&setting](const std::string& site) {
    return setting.handle.Site(site).ok();
  };
  if (std::ranges::any_of(setting.options.without, answers)) return;
  const Result<PlannedSwitch> planned = PlanSwitch(setting, preflight.facts);
  if (planned.ok()) {
    losses->insert(losses->begin(), planned->losses.begin(), planned->losses.end());
    return;
  }
  if (!setting.options.without.empty())
    return agenda->lacks.push_back({kFailoverStep, planned.status()});
  // This does not hinder a takeover after the loss of the other site.
  agenda->warnings.push_back(Msg("While the other site lives, the takeover would be refused: {}",
                                 {planned.status().ToMsg()}));
}

// With --remember, the place is a choice for a later restore. Otherwise the takeover would refuse.
void JudgeOtherPlace(const TakeoverSetting& setting, const Preflight& preflight,
                     TakeoverAgenda* agenda) {
  const Status refusal = RefuseOtherPlace(setting, preflight);
  if (refusal.ok() || !setting.restore_target.IsNewest()) return;  // going back restores
  if (!setting.options.remember) return agenda->lacks.push_back({"takeover", refusal});
  setting.handle.audience()->Note(Msg("Note: {}", {refusal.ToMsg()}));
}

// Says how long the takeover will take, and warns of what SPSE would meet after it.
TakeoverTime ForecastTakeover(const client::LogHandle& handle, const Preflight& preflight,
                              const std::optional<Reopening>& reopening, TakeoverAgenda* agenda) {
  if (preflight.runs_here) return {};
  for (const Msg& warning : LoginWarnings(preflight)) agenda->warnings.push_back(warning);
  const Result<DrillRecords> drill_records = ReadDrillRecords(handle);
  if (!drill_records.ok())
    return {std::nullopt, Msg("It is not known how long the takeover will take: {}",
                              {drill_records.status().what()})};
  agenda->warnings.append_range(WarningsOfDrills(*drill_records, preflight.facts.site));
  if (reopening) return {reopening->all_seconds, reopening->text, reopening->open_seconds};
  return ExpectTakeoverTime(*drill_records, preflight.facts);
}

// A choice that lacks something is remembered, because the operator fixes one problem after the
// other. But a mistake is not.
bool HasTargetOfOthers(const TakeoverFacts& facts, const common::TakeoverOptions& typed) {
  return !facts.foreign_agent.ok() ||
         (!typed.dir.empty() && facts.directory &&
          facts.directory->occupant == common::Occupant::kInUse) ||
         (!(typed.database + typed.set_aside).empty() && facts.database &&
          facts.database->occupant == common::Occupant::kInUse);
}

std::vector<std::string> LastingLacks(const TakeoverAgenda& agenda) {
  std::vector<std::string> lacks;
  lacks.reserve(agenda.lacks.size());
  for (const CheckResult& lack : agenda.lacks) {
    if (lack.what != restore::kTransientProblem) lacks.push_back(lack.result.message());
  }
  return lacks;
}

common::Json DryRunJson(const Preflight& preflight, const TakeoverAgenda& agenda,
                        const restore::Losses& losses, const restore::Losses& noted) {
  const TakeoverFacts& facts = preflight.facts;
  std::vector<Msg> warnings = agenda.warnings;
  warnings.insert(warnings.end(), preflight.plan.notes.begin(), preflight.plan.notes.end());
  for (const restore::Loss& loss : noted) warnings.push_back(restore::LossText(loss));
  const auto step_json = [](const PlannedStep& step) -> common::Json {
    return {{"name", step.name}, {"result", step.text.empty() ? "skipped" : "planned"}};
  };
  const auto lack_json = [](const CheckResult& lack) -> common::Json {
    return {{"what", lack.result.what()}, {"hint", lack.result.advice()}};
  };
  common::Json json = {
      {"primary", facts.site},
      {"database", facts.database ? common::Json(facts.database->name) : common::Json()},
      {"dir", common::OrNull(!preflight.target.dir.empty(), preflight.target.dir)},
      {"safe_until", common::TimeOrNull(preflight.plan.safe_until_us)},
      {"steps", common::ListOf(agenda.steps, step_json)},
      {"ready", agenda.lacks.empty()},
      {"lacks", common::ListOf(agenda.lacks, lack_json)},
      {"warnings", warnings},
      {"losses", restore::LossesJson(losses)}};
  json.update(restore::UnknownsJson(preflight.plan));
  return json;
}

// While the office lives, its last rows and files are still to come.
Result<restore::PlanRequest> RequestOfDryRun(const TakeoverSetting& setting,
                                             const common::LogView& view,
                                             const std::vector<Incident>& open) {
  const common::TakeoverOptions& options = setting.options;
  ASSIGN_OR_RETURN(restore::PlanRequest request, RequestOfTakeover(setting, open));
  request.seeks_repairs = !options.due && (request.as_of.has_index() || !options.without.empty() ||
                                           !view.primary_reachable ||
                                           !FindLostAgents(setting.handle, options.to).empty());
  return request;
}

// Nothing: the takeover would wait for the office's last rows and files.
std::optional<RecoveryAccount> AccountOfDryRun(const TakeoverSetting& setting,
                                               const restore::PlanRequest& request,
                                               const restore::RestorePlan& plan,
                                               const restore::Losses& losses) {
  if (!request.seeks_repairs && (setting.options.due || request.doubted.empty()))
    return std::nullopt;
  return restore::AccountWithLosses(restore::AccountOfPlan(setting.handle, request, plan), losses);
}

// Unset: the person has not agreed.
std::optional<common::TakeoverOptions> AskAboutDatabase(client::Audience* audience,
                                                        const DatabaseFacts& database) {
  audience->Note(
      Msg("The database {} exists, and is not that of this office. After a new install of SPSE, "
          "nobody needs it.",
          {database.name}));
  if (!audience->Agrees(Msg("Type {} to keep it under another name:", {"set-aside"}), "set-aside"))
    return {};
  return common::TakeoverOptions{.set_aside = database.name};
}

// The office's path comes from the log, so Enter does not accept it.
std::optional<common::TakeoverOptions> AskAboutFolder(client::Audience* audience,
                                                      const DirectoryFacts& folder) {
  const bool is_foreign = folder.occupant == common::Occupant::kForeign;
  if (!is_foreign && !folder.dir.empty()) return {};
  audience->Note(is_foreign ? Msg("{} has {} {file|files} that this office does not have.",
                                  {folder.dir, CountMsg(folder.other_files)})
                            : Msg("The office has its uploads in {}. On this server, that is not "
                                  "an empty folder of SPSE's user.",
                                  {folder.office_dir.substr(0, 200)}));
  const std::string typed = audience->Prompt(
      is_foreign ? Msg("Type {} to move them aside, or the path of another folder:", {"set-aside"})
                 : Msg("Type the full path of SPSE's uploads folder on this server:"));
  if (is_foreign && absl::EqualsIgnoreCase(typed, "set-aside"))
    return common::TakeoverOptions{.dir = folder.dir, .set_aside_dir = folder.dir};
  if (!typed.starts_with('/')) return {};
  return common::TakeoverOptions{
      .dir = (std::filesystem::path(typed) / "").lexically_normal().parent_path()};
}

// Asks about the first place that is in the way. Unset: none is, or there is no answer.
std::optional<common::TakeoverOptions> AskAboutPlace(const TakeoverSetting& setting,
                                                     const TakeoverFacts& facts) {
  const std::optional<DatabaseFacts>& database = facts.database;
  // A rehearsal avoids a database that the agent may be about to fill.
  if (database && database->occupant == common::Occupant::kForeign && database->can_set_aside &&
      !(setting.options.rehearse && database->standby.empty() && setting.local.KeepsWarmDatabase()))
    return AskAboutDatabase(setting.handle.audience(), *database);
  if (!facts.directory || setting.options.for_program) return {};
  return AskAboutFolder(setting.handle.audience(), *facts.directory);
}

}  // namespace

Status AskAboutPlaces(TakeoverSetting* setting, Preflight* preflight) {
  common::TakeoverOptions& options = setting->options;
  while (setting->handle.audience()->CanAsk()) {
    std::optional<common::TakeoverOptions> answer = AskAboutPlace(*setting, preflight->facts);
    if (!answer) break;
    if (!answer->dir.empty()) options.dir = setting->typed.dir = answer->dir;
    if (!answer->set_aside.empty()) options.set_aside = answer->set_aside;
    if (!answer->set_aside_dir.empty()) options.set_aside_dir = answer->set_aside_dir;
    ASSIGN_OR_RETURN(*preflight,
                     RunPreflight(*setting, std::exchange(preflight->plan, {}), /*resumed=*/false));
    // A path that does not work is not remembered.
    const std::optional<DirectoryFacts>& folder = preflight->facts.directory;
    if (!answer->dir.empty() && folder &&
        (folder->occupant == common::Occupant::kForeign || !folder->trouble.ok()))
      continue;
    if (HasTargetOfOthers(preflight->facts, *answer)) break;
    answer->log = setting->handle.log();
    RETURN_IF_ERROR(common::RememberInTakeoverConfig(options.config_dir, *answer));
    setting->handle.audience()->Note(
        Msg("Your answer is saved in {}.", {options.config_dir + "/" + common::kTakeoverFile}));
  }
  return {};
}

Status RememberOptions(const TakeoverSetting& setting) {
  common::TakeoverOptions all = setting.options;  // the others have come from that file
  all.log = setting.handle.log();
  return common::RememberInTakeoverConfig(all.config_dir, all);
}

Status RecordReadiness(const client::LogHandle& handle, const std::string& site,
                       const std::vector<std::string>& lacks) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  const std::string item = kReadinessPrefix + site;
  ASSIGN_OR_RETURN(const auto recorded, log->Get(kNoPackage, item, {}));
  if (recorded ? DecodeReadiness(recorded->payload) == lacks : lacks.empty()) return {};
  return handle.Put(kNoPackage, item, EncodeReadiness(lacks)).status();
}

Result<Readiness> CheckReadiness(const client::LogHandle& given,
                                 const common::TakeoverOptions& options) {
  const int64_t start_ns = MonoNs();
  std::error_code error;
  // --due is the unattended check. Only a site with takeover.toml was set up to take over.
  if (options.due &&
      !std::filesystem::exists(options.config_dir + "/" + common::kTakeoverFile, error)) {
    return Readiness{};
  }
  ASSIGN_OR_RETURN(const TakeoverSetting setting, CompleteOptions(given, options));
  const client::LogHandle& handle = setting.handle;
  const std::string& site = setting.options.to;
  ASSIGN_OR_RETURN(const std::vector<Incident> open, restore::OpenIncidents(handle));
  const common::LogView view = common::MakeLogView(handle.cluster()->nodes(), handle.log());
  ASSIGN_OR_RETURN(const restore::PlanRequest request, RequestOfDryRun(setting, view, open));
  ASSIGN_OR_RETURN(restore::RestorePlan plan, restore::MakePlan(handle, request));
  std::vector<Msg> of_rehearsal;
  ASSIGN_OR_RETURN(Preflight preflight,
                   PreflightBehindRehearsal(setting, std::move(plan), &of_rehearsal));
  preflight.facts.may_replace |= !setting.restore_target.IsNewest();
  const bool remembers = options.remember && !HasTargetOfOthers(preflight.facts, options);
  if (remembers) RETURN_IF_ERROR(RememberOptions(setting));
  ASSIGN_OR_RETURN(const std::optional<Reopening> reopening, ForecastReopening(setting, preflight));
  restore::Losses losses = preflight.runs_here ? preflight.plan.losses : preflight.AllLosses();
  TakeoverAgenda agenda = preflight.runs_here
                              ? TakeoverAgenda()
                              : MakeAgenda(preflight.facts, losses, restore::RestoreKind::kDryRun);
  agenda.warnings.insert(agenda.warnings.end(), of_rehearsal.begin(), of_rehearsal.end());
  const TakeoverTime time = ForecastTakeover(handle, preflight, reopening, &agenda);
  std::vector<Msg> notes = preflight.plan.notes;
  if (preflight.facts.database && !preflight.runs_here) {
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
    const history::RehearsalNote rehearsal =
        history::DescribeLastRehearsal(*log, site, history::AtIndex(preflight.plan.index));
    (rehearsal.is_reassuring ? notes : agenda.warnings).push_back(rehearsal.text);
  }
  if (!open.empty()) {
    ASSIGN_OR_RETURN(agenda.warnings.emplace_back(), restore::DescribeChoices(handle, open));
  }
  // The result goes into the log, where it raises or ends an alarm. But another place, or another
  // user, says nothing about the takeover that this site was set up for.
  const bool as_set_up = remembers || !common::HasRememberedKind(options);
  const bool counts = as_set_up && (!options.dsn.empty() || ::geteuid() == 0);
  const bool is_set_up = setting.config.exists || remembers;
  if (view.primary_reachable && (counts || setting.options.config_dir != common::kConfigDir)) {
    const Status reported = RecordReadiness(
        handle, site, is_set_up ? LastingLacks(agenda) : std::vector<std::string>());
    if (!reported.ok())
      handle.audience()->Note(
          Msg("Note: {}", {Msg("the other site was not told: {}", {reported.what()})}));
  }
  JudgeOtherPlace(setting, preflight, &agenda);
  if (!options.without.empty() || (!options.due && view.primary_reachable))
    PreviewSwitch(setting, preflight, &agenda, &losses);
  const restore::Losses noted =
      preflight.runs_here
          ? losses
          : restore::NonBlockingLosses(losses, restore::RestoreKind::kDryRun, options.accept_loss);
  common::Json json = DryRunJson(preflight, agenda, losses, noted);
  const RepairCommands repairs = RepairsOf(setting, preflight);
  const auto account = AccountOfDryRun(setting, request, preflight.plan, losses);
  json["recovery"] = account ? RecoveryJson(*account) : common::Json();
  json["shortfall"] = repairs.shortfall;
  json["expected_seconds"] = common::OrNull(time.seconds);
  json["expected_seconds_open"] = common::OrNull(time.open_seconds);
  json["seconds"] = SecondsSince(start_ns);
  TakeoverPreview preview{site,
                          agenda,
                          notes,
                          account,
                          noted,
                          /*more_may_come=*/!setting.restore_target.IsGiven(),
                          repairs,
                          handle.log()};
  preview.labels = client::LabelsOrKeys(
      handle, PackagesOfOutcome(account.value_or(RecoveryAccount()), noted, repairs));
  Msg text = DryRunText(preview, time.text,
                        remembers ? setting.options.config_dir + "/" + common::kTakeoverFile : "");
  if (preflight.runs_here && agenda.lacks.empty()) {
    preview.agenda = {};
    text = Paragraphs(
        {RunsHereMsg(preflight), setting.restore_target.IsGiven() ? OutlookText(preview) : Msg()});
  }
  return Readiness{std::move(json), text, agenda.lacks.empty(), LacksText(agenda.lacks)};
}

Msg CheckReadinessIfSetUp(const client::LogHandle& handle, const std::string& here,
                          const TlsFiles& tls) {
  if (::geteuid() != 0 || here.empty()) return {};
  common::TakeoverOptions options;
  options.config_dir = common::kConfigDir;
  options.here = here;
  options.tls = tls;
  options.dry_run = options.due = true;
  const Result<Readiness> found = CheckReadiness(handle, options);
  if (!found.ok()) handle.audience()->Warn(found.status());
  if (!found.ok() || found->ready) return {};
  return "\n" + Msg("The drill has also checked the plan for a takeover. Nothing was changed.") +
         "\n" + Msg("Warning: {} is not ready to take over:", {SiteName(here)}) + "\n" +
         found->lacks +
         Msg("Next: {}",
             {Msg("fix that, and check again: {}", {"sudo kembarctl takeover --dry-run"})}) +
         "\n";
}

void PrepareTakeover(const std::string& config_dir, const std::string& log,
                     client::Audience* audience) {
  if (config_dir != common::kConfigDir || ::geteuid() != 0 || !HasSystemd() ||
      !InstalledProgram("kembar-agent").starts_with('/')) {
    return;
  }
  Status prepared = common::WriteTakeoverConfig(config_dir, log);
  if (prepared.ok()) prepared = PrepareUnusedPostgres(audience);
  if (!prepared.ok()) audience->Warn(prepared.WithHint(Msg("kembarctl takeover --dry-run")));
}

}  // namespace kembar::office
