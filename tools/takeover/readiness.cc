// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/readiness.h"

#include <unistd.h>

#include <filesystem>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "replicator/base/config_text.h"
#include "replicator/log/record.h"
#include "tools/plan/incidents.h"
#include "tools/site/local_postgres.h"
#include "tools/site/this_server.h"
#include "tools/switching/lost_agents.h"
#include "tools/takeover/login.h"
#include "tools/takeover/not_brought.h"
#include "tools/takeover/past_drills.h"
#include "tools/takeover/rehearsal_end.h"
#include "tools/takeover/unknown_values.h"

namespace kembar::admin {
namespace {

// A restart would disturb the users of a server that has databases.
Status PrepareUnusedPostgres(Audience* audience) {
  const std::vector<std::string> ports = LocalPostgresPorts();
  if (ports.size() != 1) return {};
  ASSIGN_OR_RETURN(const std::vector<FoundDatabase> databases, ListDatabases(ports));
  if (!databases.empty()) return {};
  ASSIGN_OR_RETURN(TargetServer server, TargetServer::Open("", ports.front()));
  return server.PrepareSettings(audience);
}

// While the site that is left out still answers, its failover cannot be judged.
void PreviewSwitch(const TakeoverSetting& setting, const Survey& survey, TakeoverPlan* plan) {
  const auto answers = [&setting](const std::string& site) {
    return setting.handle.Site(site).ok();
  };
  if (std::ranges::any_of(setting.options.without, answers)) return;
  const Result<PlannedSwitch> planned = PlanSwitch(setting, survey.facts);
  if (planned.ok()) return;
  if (!setting.options.without.empty())
    return plan->lacks.push_back({kFailoverStep, planned.status()});
  // This does not hinder a takeover after the loss of the other site.
  plan->warnings.push_back(Msg("While the other site lives, the takeover would be refused: {}",
                               {planned.status().Told()}));
}

// Says how long the takeover will take, and warns of what SPSE would meet after it.
TakeoverTime LookAhead(const client::LogHandle& handle, const Survey& survey, TakeoverPlan* plan) {
  if (survey.runs_here) return {};
  for (const Msg& warning : LoginWarnings(survey)) plan->warnings.push_back(warning);
  const Result<PastDrills> past = ReadPastDrills(handle);
  if (!past.ok())
    return {std::nullopt,
            Msg("It is not known how long the takeover will take: {}", {past.status().what()})};
  if (const Msg failed = FailedRehearsalWarning(*past, survey.facts.site); !failed.empty())
    plan->warnings.push_back(failed);
  return ExpectTakeoverTime(*past, survey.facts);
}

// A choice that lacks something is remembered, because the operator mends one lack after the other.
// But a slip is not.
bool HasTargetOfOthers(const TakeoverFacts& facts, const TakeoverOptions& typed) {
  return !facts.foreign_agent.ok() ||
         (!typed.dir.empty() && facts.directory && facts.directory->occupant == Occupant::kInUse) ||
         (!(typed.database + typed.set_aside).empty() && facts.database &&
          facts.database->occupant == Occupant::kInUse);
}

std::vector<std::string> LastingLacks(const TakeoverPlan& plan) {
  std::vector<std::string> lacks;
  lacks.reserve(plan.lacks.size());
  for (const Check& lack : plan.lacks) {
    // The verdict tells of these, and a recorded lack would outlast them until the next night.
    if (lack.what != kFirstCopyOfFiles && lack.what != kMigrationLack)
      lacks.push_back(lack.result.message());
  }
  return lacks;
}

Json DryRunJson(const Survey& survey, const TakeoverPlan& plan, int64_t safe_until_us) {
  const TakeoverFacts& facts = survey.facts;
  const auto unknowns = facts.database ? facts.database->unknowns : restore::Unknowns();
  const auto step_json = [](const PlannedStep& step) -> Json {
    return {{"name", step.name}, {"result", step.text.empty() ? "skipped" : "planned"}};
  };
  const auto lack_json = [](const Check& lack) -> Json {
    return {{"what", lack.result.what()}, {"hint", lack.result.advice()}};
  };
  return {{"primary", facts.site},
          {"database", facts.database ? Json(facts.database->name) : Json()},
          {"dir", facts.directory ? Json(facts.directory->dir) : Json()},
          {"safe_until", TimeOrNull(safe_until_us)},
          {"steps", ListOf(plan.steps, step_json)},
          {"unknown_values", restore::ColumnNames(unknowns.values)},
          {"whole_as_of", OrNull(unknowns.whole_at != 0, unknowns.whole_at)},
          {"fitted_by_name", ListOf(unknowns.by_name, &TableName::Display)},
          {"ready", plan.lacks.empty()},
          {"lacks", ListOf(plan.lacks, lack_json)},
          {"warnings", plan.warnings}};
}

}  // namespace

Status RememberOptions(const TakeoverSetting& setting, const TakeoverOptions& typed) {
  const TakeoverOptions& all = setting.options;
  return RememberInTakeoverConfig(all.config_dir, {.log = setting.handle.log(),
                                                   .database = typed.database,
                                                   .dir = typed.dir.empty() ? "" : all.dir,
                                                   .owner = typed.owner,
                                                   .set_aside = typed.set_aside,
                                                   .extensions = all.extensions});
}

Status RecordReadiness(const client::LogHandle& handle, const std::string& site,
                       const std::vector<std::string>& lacks) {
  ASSIGN_OR_RETURN(const auto log, restore::OpenLog(handle));
  const std::string item = kReadinessPrefix + site;
  ASSIGN_OR_RETURN(const auto recorded, log->Get(kNoPackage, item, {}));
  if (recorded ? DecodeReadiness(recorded->payload) == lacks : lacks.empty()) return {};
  return handle.Put(kNoPackage, item, EncodeReadiness(lacks)).status();
}

Result<Readiness> CheckReadiness(const client::LogHandle& given, const TakeoverOptions& options) {
  const int64_t start_ns = MonoNs();
  std::error_code error;
  if (options.due && !std::filesystem::exists(options.config_dir + "/" + kTakeoverFile, error)) {
    return Readiness{};
  }
  ASSIGN_OR_RETURN(const TakeoverSetting setting, CompleteOptions(given, options));
  const client::LogHandle& handle = setting.handle;
  const std::string& site = setting.options.to;
  ASSIGN_OR_RETURN(const uint64_t index, ChosenMoment(handle, options.as_of));
  ASSIGN_OR_RETURN(const uint64_t newest, NewestIndexAt(handle, site));
  std::vector<Msg> of_rehearsal;
  ASSIGN_OR_RETURN(const Survey survey,
                   SurveyBehindRehearsal(setting, index == 0 ? newest : index, &of_rehearsal));
  const bool remembers = options.remember && !HasTargetOfOthers(survey.facts, options);
  if (remembers) RETURN_IF_ERROR(RememberOptions(setting, options));
  const LogView view = MakeLogView(handle.cluster()->nodes(), handle.log());
  TakeoverPlan plan = survey.runs_here ? TakeoverPlan() : PlanTakeover(survey.facts);
  plan.warnings.insert(plan.warnings.end(), of_rehearsal.begin(), of_rehearsal.end());
  const TakeoverTime time = LookAhead(handle, survey, &plan);
  ASSIGN_OR_RETURN(const std::vector<Incident> open, OpenIncidents(handle));
  if (!open.empty()) {
    ASSIGN_OR_RETURN(plan.warnings.emplace_back(), DescribeChoices(handle, open));
  }
  RETURN_IF_ERROR(AddKeptRows(handle, index == 0 ? newest : index, &plan.warnings));
  // Another place, or another user, says nothing about the takeover that this site was set up for.
  const bool as_set_up =
      remembers || (options.dir.empty() && options.database.empty() && options.owner.empty() &&
                    options.set_aside.empty() && options.extensions.empty());
  const bool counts = as_set_up && (!options.dsn.empty() || ::geteuid() == 0);
  const bool is_set_up = setting.config.exists || remembers;
  if (view.primary_reachable && (counts || setting.options.config_dir != kConfigDir)) {
    const Status told =
        RecordReadiness(handle, site, is_set_up ? LastingLacks(plan) : std::vector<std::string>());
    if (!told.ok())
      handle.audience()->Note(
          Msg("Note: {}", {Msg("the other site was not told: {}", {told.what()})}));
  }
  if (!options.without.empty() || (!options.due && view.primary_reachable))
    PreviewSwitch(setting, survey, &plan);
  const int64_t until_us = view.verdict.UntilAt(site);
  Json json = DryRunJson(survey, plan,
                         index == 0 ? until_us : MomentOfEarlierCopy(setting, survey, until_us));
  const bool lives = index == 0 && options.without.empty() && !survey.facts.leaving.empty() &&
                     (options.due || FindLostAgents(handle, site).empty());
  const NotBrought not_brought = FindNotBrought(
      setting, survey, until_us, lives || options.due || (survey.runs_here && index == 0));
  json["shortfall"] = not_brought.json;
  json["expected_seconds"] = OrNull(time.seconds);
  json["seconds"] = SecondsSince(start_ns);
  const std::string name = SiteName(site);
  Msg text = TakeoverPlanText(plan, {}) + NotBroughtText(not_brought) + time.text + "\n";
  if (survey.runs_here && plan.lacks.empty()) {
    text = Msg("SPSE is recorded on this server already.") + "\n";
    if (index != 0) text += NotBroughtText(not_brought);
  } else if (plan.lacks.empty()) {
    text += (remembers ? Msg("{} could take over. Your choice is in {}.",
                             {name, setting.options.config_dir + "/" + kTakeoverFile})
                       : Msg("{} could take over. Nothing was changed.", {name})) +
            "\n";
  } else {
    text += Msg("{} is not ready to take over:", {name}) + "\n" + LacksText(plan.lacks);
  }
  return Readiness{std::move(json), text, plan.lacks.empty()};
}

void CheckReadinessIfSetUp(const client::LogHandle& handle, const std::string& here,
                           const TlsFiles& tls) {
  if (::geteuid() != 0 || here.empty()) return;
  TakeoverOptions options;
  options.config_dir = kConfigDir;
  options.here = here;
  options.tls = tls;
  options.dry_run = options.due = true;
  const Result<Readiness> found = CheckReadiness(handle, options);
  if (!found.ok()) return handle.audience()->Warn(found.status());
  if (found->ready) return;
  handle.audience()->Note(
      Msg("The drill has also checked the plan for a takeover. Nothing was changed.") + "\n" +
      found->text);
}

void PrepareTakeover(const std::string& config_dir, const std::string& log, Audience* audience) {
  if (config_dir != kConfigDir || ::geteuid() != 0 || !HasSystemd() ||
      !InstalledProgram("kembar-agent").starts_with('/')) {
    return;
  }
  Status prepared = WriteTakeoverConfig(config_dir, log);
  if (prepared.ok()) prepared = PrepareUnusedPostgres(audience);
  if (!prepared.ok()) audience->Warn(prepared.WithHint(Msg("kembarctl takeover --dry-run")));
}

}  // namespace kembar::admin
