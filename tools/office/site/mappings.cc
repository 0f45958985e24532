// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/mappings.h"

#include <algorithm>
#include <filesystem>

#include "node/service/awaiting.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/text/texts.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/postgres/login_errors.h"
#include "tools/common/settings/agent_file.h"
#include "tools/office/propose/proposal_text.h"
#include "tools/office/site/live_survey.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

bool IsSampleMapping(const std::string& file) {
  if (std::error_code error; !std::filesystem::exists(file, error)) return true;
  const Result<std::string> text = ReadConfigFile(file);
  const Result<std::string> sample = ReadConfigFile(InstalledFile(common::kMappingFile));
  return text.ok() && sample.ok() && *text == *sample;
}

Status ReplaceSample(const std::string& agent_file, client::Audience* audience) {
  ASSIGN_OR_RETURN(const common::AgentFile agent, common::ReadAgentFile(agent_file));
  const std::string& file = agent.mapping;
  if (file.empty() || !IsSampleMapping(file)) return {};
  ASSIGN_OR_RETURN(mapping::Mapping given, ReadMappingFile(file));
  const common::Application application = {agent.dsn, agent.documents};
  ASSIGN_OR_RETURN(const auto survey, OpenSurvey(application));
  ASSIGN_OR_RETURN(const auto findings,
                   propose::CheckMapping(survey.get(), given, /*has_uploads=*/false));
  if (!findings.empty() || !CheckColumnNames(*survey, given).ok()) given = mapping::Mapping();
  ASSIGN_OR_RETURN(const propose::Proposal proposal, propose::ProposeMapping(survey.get(), given));
  if (!proposal.has_packages) {
    return {Code::kNotFound, Msg("no table looks like a table of packages")};
  }
  if (!proposal.rules.empty() || !proposal.doubtful.empty())
    RETURN_IF_ERROR(WriteFile(file, proposal.text, {.mode = 0644}));
  audience->Note(ProposalSummary(proposal));
  if (!proposal.doubtful.empty())
    audience->Note(Msg("Doubtful rules, which are not in force: {}.", {proposal.doubtful.size()}));
  audience->Note(Msg("Please read {}. The comment on each rule gives its evidence.", {file}));
  return {};
}

}  // namespace

Result<mapping::Mapping> ReadMappingFile(const std::string& file) {
  if (file.empty()) return mapping::Mapping();
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  return mapping::Mapping::Parse(text, file);
}

Result<mapping::Mapping> ReadOwnMapping() {
  if (std::error_code error; !std::filesystem::exists(common::AgentFilePath(), error))
    return mapping::Mapping();
  ASSIGN_OR_RETURN(const common::AgentFile agent, common::ReadAgentFile(common::AgentFilePath()));
  return ReadMappingFile(IsSampleMapping(agent.mapping) ? "" : agent.mapping);
}

Status CheckColumnNames(const propose::Survey& survey, const mapping::Mapping& mapping) {
  std::vector<capture::TableShape> shapes;
  for (const propose::SurveyedTable& table : survey.tables()) {
    capture::TableShape& shape = shapes.emplace_back();
    shape.name = shape.root = table.name;
    for (const propose::SurveyedColumn& column : table.columns) {
      shape.columns.push_back({column.name, ""});
    }
  }
  std::vector<const capture::TableShape*> tables;
  tables.reserve(shapes.size());
  for (const capture::TableShape& shape : shapes) tables.push_back(&shape);
  return mapping.CheckAgainst(tables);
}

Msg ProposalSummary(const propose::Proposal& proposal, bool installed) {
  Msg summary = Msg(
      "The mapping assigns {} of {} {table|tables} and {} of {} {file|files} to packages.",
      {CountMsg(proposal.tables_in_all - proposal.tables.size()), CountMsg(proposal.tables_in_all),
       CountMsg(proposal.files_assigned), CountMsg(proposal.files_in_all)});
  for (const propose::ProposedRule& rule : proposal.doubtful) {
    if (!rule.doubt.empty())
      summary = summary + "\n" +
                Msg("A rule for {} is doubtful: {}", {rule.table, Msg::Finished(rule.doubt)});
  }
  if (proposal.text.find(kDoubtfulFiles) == std::string::npos) return summary;
  if (!installed) {
    return summary + "\n" +
           Msg("Some rules for files are a guess. All packages are unproven until you confirm them "
               "during the install.");
  }
  return summary + "\n" +
         Msg("Doubtful rules lead to further files. All packages are unproven until a person "
             "confirms them, as with kembarctl mapping check.");
}

Msg HowToReplaceMapping(const std::string& file) {
  Msg steps = Msg(
      "write new rules with `{} > new.toml`, and read them. To use them: {}",
      {common::ApplicationCommand("mapping propose"),
       "sudo cp --backup new.toml " + ShellWord(file) + " && sudo systemctl reload kembar-agent"});
  const Result<mapping::Mapping> own = ReadOwnMapping(), replaced = ReadMappingFile(file);
  // `mapping propose` knows only the mapping of this server's agent.
  if (!replaced.ok() || IsSampleMapping(file) || (own.ok() && *own == *replaced) ||
      (!replaced->unit_table() && CodeColumnsOf(replaced->text()).empty()))
    return steps;
  return Msg("keep the titles, codes and work units of {} by hand", {file}) + "; " + steps;
}

bool MappingFindings::HasFault() const {
  return std::ranges::any_of(checks, [](const CheckResult& one) { return !one.result.ok(); });
}

Result<MappingFindings> FindingsOfMapping(propose::Survey* survey, const mapping::Mapping& mapping,
                                          bool has_uploads) {
  MappingFindings found;
  ASSIGN_OR_RETURN(found.checks, propose::CheckMapping(survey, mapping, has_uploads));
  if (found.HasFault()) return found;
  ASSIGN_OR_RETURN(std::vector<Msg> doubts, propose::DoubtMapping(survey, mapping));
  ASSIGN_OR_RETURN(found.gap, propose::FindMappingGap(survey, mapping));
  if (!found.gap.files.empty()) doubts.push_back(found.gap.ToMsg());
  if (mapping.text().contains(propose::kBidsOutsidePackages))
    doubts.push_back(Msg("some files of tenders belong to no package"));
  for (const Msg& doubt : doubts) found.checks.push_back({"mapping", {}, {Code::kInvalid, doubt}});
  return found;
}

std::vector<CheckResult> MappingChecks(const std::string& agent_file) {
  const Result<common::AgentFile> agent = common::ReadAgentFile(agent_file);
  if (!agent.ok() || agent->dsn.empty() || agent->mapping.empty()) return {};
  const std::string& file = agent->mapping;
  const Result<mapping::Mapping> mapping = ReadMappingFile(file);
  const common::Application application = {agent->dsn, agent->documents};
  if (!mapping.ok()) return {};
  // The agent's own checks report a server that is away. But its login is not the operator's.
  const Status login = postgres::OpenForOperator(application.dsn).status();
  const bool is_refused = login.cause() == Cause::kLoginRefused ||
                          login.cause() == Cause::kPasswordWanted ||
                          login.cause() == Cause::kAccessLacking;
  if (!login.ok() && !is_refused) return {};
  const Awaiting awaiting(Awaited::kPath, application.dir.empty() ? file : application.dir);
  const Result<std::unique_ptr<propose::Survey>> survey =
      login.ok() ? OpenSurvey(application, propose::TablesOfMapping(*mapping)) : login;
  // The documents may have a mapping of their own. Then this one says nothing about them.
  const bool own_files =
      agent->documents_mapping.empty() || agent->documents_mapping == agent->mapping;
  const bool with_files =
      !application.dir.empty() && (own_files || mapping->attachments().LeadToFiles());
  Result<std::vector<CheckResult>> findings =
      survey.ok() ? propose::CheckMapping(survey->get(), *mapping, with_files) : survey.status();
  if (findings.ok() && findings->empty()) {
    const Result<std::vector<Msg>> doubts = propose::DoubtMapping(survey->get(), *mapping);
    if (!doubts.ok()) findings = doubts.status();
    for (const Msg& doubt : doubts.ok() ? *doubts : std::vector<Msg>())
      findings->push_back({"mapping", {}, {Code::kInvalid, doubt}});
  }
  const CheckResult passed{.what = "mapping", .result = {}, .program = "kembarctl"};
  std::vector<CheckResult> checks;
  if (!findings.ok())
    checks.emplace_back(passed).warning = postgres::BriefLoginError(findings.status())
                                              .Prepend(Msg("the mapping could not be tested"));
  const auto with_advice = [&file](const Status& found) {
    return found.Prepend(Msg("the mapping {} does not fit", {file}))
        .WithHint(HowToReplaceMapping(file));
  };
  for (const CheckResult& one : findings.ok() ? *findings : std::vector<CheckResult>())
    checks.push_back(
        {passed.what, with_advice(one.result), with_advice(one.warning), passed.program});
  if (checks.empty() && own_files) {
    const Result<propose::MappingGap> gap = propose::FindMappingGap(survey->get(), *mapping);
    Status& warning = checks.emplace_back(passed).warning;
    warning = gap.status().Prepend(Msg("the mapping could not be tested"));
    if (gap.ok() && !gap->files.empty())
      warning = {Code::kInvalid, gap->ToMsg(), Msg::Plain("sudo kembarctl mapping check " + file)};
  }
  return checks.empty() ? std::vector{passed} : checks;
}

bool OfferProposal(const std::string& agent_file, client::Audience* audience) {
  const Result<common::AgentFile> agent = common::ReadAgentFile(agent_file);
  const bool named = agent.ok() && !agent->dsn.empty();  // otherwise `protect` will write the file
  const std::string file = named ? agent->mapping : BesideFile(common::kMappingFile, agent_file);
  if (file.empty() || !IsSampleMapping(file) || DaemonRuns("kembar-agent", agent_file))
    return false;
  audience->Note(Msg(
      "Kembar looks for the packages and their files, and writes these rules into {}.", {file}));
  return true;
}

void ProposeForAgent(const std::string& agent_file, client::Audience* audience) {
  const Status proposed = ReplaceSample(agent_file, audience);
  if (proposed.ok()) return;
  audience->Note(Msg("Warning: the sample mapping stays: {}. Later, type:", {proposed.what()}));
  audience->Note(Msg("  {}", {common::ApplicationCommand("mapping propose")}));
}

}  // namespace kembar::office
