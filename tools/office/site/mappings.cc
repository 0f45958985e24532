// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/mappings.h"

#include <algorithm>
#include <filesystem>

#include "node/service/files.h"
#include "node/service/host.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/text/texts.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/postgres/login_errors.h"
#include "tools/common/settings/agent_file.h"
#include "tools/common/sql/sql.h"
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
  if (!mapping.ok()) return {};
  const auto connection = postgres::OpenForOperator(agent->dsn);
  // The agent's own checks report a server that is away. But its login is not the operator's.
  const Cause cause = connection.status().cause();
  const bool is_refused = cause == Cause::kLoginRefused || cause == Cause::kPasswordWanted ||
                          cause == Cause::kAccessLacking;
  if (!connection.ok() && !is_refused) return {};
  const auto tables =
      connection.ok() ? postgres::ListTables(connection->get()) : connection.status();
  CheckResult check{.what = "mapping", .result = {}, .program = "kembarctl"};
  if (!tables.ok()) {
    check.warning =
        postgres::BriefLoginError(tables.status()).Prepend(Msg("the mapping could not be tested"));
    return {check};
  }
  std::set<TableName> absent(std::from_range, propose::TablesOfMapping(*mapping));
  if (mapping->unit_table()) absent.insert(mapping->unit_table()->table);
  for (const postgres::TableInfo& table : *tables) absent.erase(table.shape.name);
  if (absent.empty()) return {check};
  const Msg what = Msg("the database has no table {}",
                       {sql::CommaList(absent, std::mem_fn(&TableName::Display))});
  // Without their table of files, the packages that need it are incomplete.
  const auto is_in_vain = [&absent](const mapping::AttachmentColumn& rule) {
    return !rule.optional && absent.contains(rule.to) && !absent.contains(rule.table);
  };
  (std::ranges::any_of(mapping->attachments().columns(), is_in_vain) ? check.result
                                                                     : check.warning) =
      Status(Code::kInvalid, what, HowToReplaceMapping(file))
          .Prepend(Msg("the mapping {} does not fit", {file}));
  return {check};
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
