// SPDX-License-Identifier: Apache-2.0
// readiness.cc — see takeover.h: whether a takeover would work here, and what prepares it.
#include <unistd.h>

#include <filesystem>

#include "node/service/files.h"
#include "node/service/host.h"
#include "replicator/base/config_text.h"
#include "replicator/log/record.h"
#include "tools/recover/incidents.h"
#include "tools/site/local_postgres.h"
#include "tools/site/this_server.h"
#include "tools/takeover/takeover.h"

namespace kembar::ctl {
namespace {

constexpr char kTakeoverFileText[] =
    R"(# This site was set up to take over the office. Each night it checks whether it could, and
# both sites warn if not. Every key: docs/takeover.md
# If this site only keeps copies, delete this file, and type: kembarctl takeover --dry-run
[takeover]
log = {}
# dir = "/home/file/file_prod"
# owner = "appserv"
)";

// A restart would disturb the users of a server that has databases.
Status PrepareUnusedPostgres() {
  const std::vector<std::string> ports = LocalPostgresPorts();
  if (ports.size() != 1) return {};
  ASSIGN_OR_RETURN(const std::vector<FoundDatabase> databases, ListDatabases(ports));
  if (!databases.empty()) return {};
  ASSIGN_OR_RETURN(TargetServer server, TargetServer::Open("", ports.front()));
  return server.PrepareSettings();
}

Json DryRunJson(const Survey& survey, const TakeoverPlan& plan, int64_t safe_until_us) {
  const TakeoverFacts& facts = survey.facts;
  const auto step_json = [](const PlannedStep& step) -> Json {
    return {{"name", step.name}, {"result", step.text.empty() ? "skipped" : "planned"}};
  };
  const auto lack_json = [](const Lack& lack) -> Json {
    return {{"what", lack.what.message()}, {"hint", lack.what.hint()}};
  };
  return {{"primary", facts.site},
          {"database", facts.database ? Json(facts.database->name) : Json()},
          {"dir", facts.directory ? Json(facts.directory->dir) : Json()},
          {"safe_until", TimeOrNull(safe_until_us)},
          {"steps", ListOf(plan.steps, step_json)},
          {"ready", plan.lacks.empty()},
          {"lacks", ListOf(plan.lacks, lack_json)},
          {"warnings", plan.warnings}};
}

}  // namespace

std::string TakeoverPlanText(const TakeoverPlan& plan,
                             const std::map<std::string, std::string>& done) {
  std::string text;
  int number = 0;
  for (const PlannedStep& step : plan.steps) {
    if (step.text.empty()) continue;
    text += std::to_string(++number) + ". " + Printable(step.text);
    text += done.contains(step.name) ? " " + Say("This is done.") + "\n" : "\n";
  }
  for (const std::string& warning : plan.warnings) text += Say("Note: {}", {warning}) + "\n";
  return text;
}

std::string LacksText(const std::vector<Lack>& lacks) {
  std::string text;
  for (const Lack& lack : lacks) {
    text += "- " + Printable(Translate(lack.what.message(), ReaderLanguage())) + "\n";
    if (lack.what.hint().empty()) continue;
    text += Say("hint: ") + Printable(Translate(lack.what.hint(), ReaderLanguage())) + "\n";
  }
  return text;
}

Result<uint64_t> NewestIndexAt(Context* context, const std::string& site) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->Site(site));
  const v1::LogStatus* const log = node->Log(context->log());
  if (log != nullptr && log->commit_index() > 0) return log->commit_index();
  return Status(Code::kUnavailable, Say("{} does not hold this log yet", {SiteName(site)}),
                "kembarctl status");
}

Status RecordReadiness(Context* context, const std::string& site,
                       const std::vector<std::string>& lacks) {
  ASSIGN_OR_RETURN(const auto log, OpenLog(context));
  const std::string item = kReadinessPrefix + site;
  ASSIGN_OR_RETURN(const auto recorded, log->Get(kNoPackage, item, {}));
  if (recorded ? DecodeReadiness(recorded->payload) == lacks : lacks.empty()) return {};
  return context->Put(kNoPackage, item, EncodeReadiness(lacks)).status();
}

Result<Answer> RunTakeoverDryRun(Context* context, const TakeoverOptions& options) {
  const int64_t start_ns = MonoNs();
  std::error_code error;
  if (options.due && !std::filesystem::exists(options.config_dir + "/" + kTakeoverFile, error)) {
    return Answer{};
  }
  ASSIGN_OR_RETURN(const TakeoverSetting setting, CompleteOptions(context, options));
  const std::string& site = setting.options.to;
  ASSIGN_OR_RETURN(const uint64_t index, ChosenMoment(context));
  ASSIGN_OR_RETURN(const uint64_t newest, NewestIndexAt(context, site));
  ASSIGN_OR_RETURN(const Survey survey,
                   MakeSurvey(context, setting, index == 0 ? newest : index, false));
  const LogView view = MakeLogView(context->cluster()->nodes(), context->log());
  TakeoverPlan plan = survey.runs_here ? TakeoverPlan() : PlanTakeover(survey.facts);
  ASSIGN_OR_RETURN(const std::vector<Incident> open, OpenIncidents(context));
  if (!open.empty()) {
    ASSIGN_OR_RETURN(const std::string choices, DescribeChoices(context, open));
    plan.warnings.push_back(choices.substr(0, choices.size() - 1));
  }
  std::vector<std::string> lacks;
  lacks.reserve(plan.lacks.size());
  for (const Lack& lack : plan.lacks) lacks.push_back(lack.what.message());
  // Another place, or another user, says nothing about the takeover that this site was set up for.
  const bool counts = options.dir.empty() && options.database.empty() && options.owner.empty() &&
                      (!options.dsn.empty() || ::geteuid() == 0);
  const bool is_set_up = setting.config.exists;
  if (view.primary_reachable && (counts || setting.options.config_dir != kConfigDir)) {
    const Status told =
        RecordReadiness(context, site, is_set_up ? lacks : std::vector<std::string>());
    if (!told.ok())
      Note(Say("Note: {}", {Say("the other site was not told: {}", {told.message()})}));
  }
  Json json = DryRunJson(survey, plan, view.verdict.UntilAt(site));
  json["seconds"] = SecondsSince(start_ns);
  const std::string name = SiteName(site);
  std::string text = TakeoverPlanText(plan, {});
  if (survey.runs_here) {
    text = Say("SPSE is recorded on this server already.") + "\n";
  } else if (lacks.empty()) {
    text += Say("{} could take over. Nothing was changed.", {name}) + "\n";
  } else {
    text += Say("{} could not take over:", {name}) + "\n" + LacksText(plan.lacks);
  }
  return Answer{std::move(json), Fixed(text), lacks.empty() ? kExitOk : kExitFailed};
}

void CheckReadinessIfSetUp(const Context& context) {
  if (::geteuid() != 0 || context.globals.here.empty()) return;
  Context own;
  own.globals = context.globals;
  TakeoverOptions options;
  options.config_dir = kConfigDir;
  options.dry_run = options.due = true;
  const Result<Answer> answer = RunTakeoverDryRun(&own, options);
  if (!answer.ok()) return PrintError(answer.status());
  if (answer->code != kExitOk) Note(answer->layout(answer->json));
}

void PrepareTakeover(const std::string& config_dir, const std::string& log) {
  if (config_dir != kConfigDir || ::geteuid() != 0 || !HasSystemd() ||
      !InstalledProgram("kembar-agent").starts_with('/')) {
    return;
  }
  Status prepared =
      WriteFile(config_dir + "/" + kTakeoverFile, Fill(kTakeoverFileText, {Quoted(log)}));
  if (prepared.ok()) prepared = PrepareUnusedPostgres();
  if (!prepared.ok()) PrintError(prepared.WithHint("kembarctl takeover --dry-run"));
}

}  // namespace kembar::ctl
