// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/cmd_mapping.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "tools/postgres/local_login.h"
#include "tools/propose/propose.h"
#include "tools/site/live_survey.h"
#include "tools/site/this_server.h"

namespace kembar::ctl {
namespace {

constexpr char kSampleName[] = "spse-mapping.toml";

struct MappingOptions : Application {
  std::string file;
};

Result<capture::Mapping> ReadMappingFile(const std::string& file) {
  if (file.empty()) return capture::Mapping();
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(file));
  return capture::Mapping::Parse(text, file);
}

Result<Application> ApplicationOf(Context* context, const MappingOptions& options) {
  ASSIGN_OR_RETURN(Application found, CompleteApplication({options.dsn, options.dir}));
  if (!found.dsn.empty()) return found;
  return context->WrongUsage("--dsn is missing", Say("name SPSE's database"));
}

Status CheckColumnNames(const propose::Survey& survey, const capture::Mapping& mapping) {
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

std::string ProposalSummary(const propose::Proposal& proposal) {
  return Say("The mapping assigns {} of {} tables and {} of {} files to packages.",
             {FormatCount(proposal.tables_in_all - proposal.tables.size()),
              FormatCount(proposal.tables_in_all), FormatCount(proposal.files_assigned),
              FormatCount(proposal.files_in_all)});
}

Json ProposalJson(const propose::Proposal& proposal) {
  const auto rule = [](const propose::ProposedRule& one) -> Json {
    return {{"kind", one.kind}, {"table", one.table}, {"evidence", one.evidence}};
  };
  const auto table = [](const propose::UnassignedTable& one) -> Json {
    return {{"table", one.table}, {"rows", one.rows}, {"why", one.why}};
  };
  const auto folder = [](const propose::UnassignedFiles& one) -> Json {
    return {{"folder", one.folder},
            {"files", one.files},
            {"named", one.named},
            {"examples", one.examples}};
  };
  return {{"mapping", proposal.text},
          {"rules", ListOf(proposal.rules, rule)},
          {"notes", proposal.notes},
          {"tables", proposal.tables_in_all},
          {"files", proposal.files_in_all},
          {"files_assigned", proposal.files_assigned},
          {"unassigned_tables", ListOf(proposal.tables, table)},
          {"unassigned_files", ListOf(proposal.folders, folder)}};
}

Result<Answer> RunMappingPropose(Context* context, const MappingOptions& options) {
  const int64_t start_ns = MonoNs();
  ASSIGN_OR_RETURN(const Application application, ApplicationOf(context, options));
  ASSIGN_OR_RETURN(const capture::Mapping given, ReadMappingFile(options.file));
  ASSIGN_OR_RETURN(const auto survey, OpenSurvey(application));
  ASSIGN_OR_RETURN(const propose::Proposal proposal, propose::ProposeMapping(survey.get(), given));
  if (const Status names = CheckColumnNames(*survey, given); !names.ok()) {
    Note("warning: " + names.ToString());
  }
  const auto unread = [](const propose::SurveyedTable& table) { return !table.unread.empty(); };
  if (const auto count = std::ranges::count_if(survey->tables(), unread); count > 0) {
    Note(Say("Warning: this role may not read {} tables.", {std::to_string(count)}));
  }
  Note(ProposalSummary(proposal));
  Answer answer;
  if (!proposal.has_packages) {
    answer.trouble = Status(Code::kNotFound, Say("no table looks like a table of packages"),
                            Say("write its [[package]] into a file, and name that with --from"));
  }
  if (context->globals.output == "json") {
    answer.json = ProposalJson(proposal);
    answer.json["seconds"] = SecondsSince(start_ns);
  } else {
    Print(proposal.text);  // a layout would fold its lines
  }
  return answer;
}

// The hint of each finding is the command that proposes new rules.
Json FindingChecks(const std::vector<propose::MappingFinding>& findings, const std::string& file) {
  Json checks = Json::array();
  for (const propose::MappingFinding& finding : findings) {
    checks.push_back({{"program", "kembarctl"},
                      {"what", "mapping"},
                      {"ok", !finding.fault},
                      {finding.fault ? "fault" : "warning",
                       Say("the mapping {} does not fit: {}", {file, Say(finding.text)})},
                      {"hint", ApplicationCommand("mapping propose")}});
  }
  if (checks.empty())
    checks.push_back({{"program", "kembarctl"}, {"what", "mapping"}, {"ok", true}});
  return checks;
}

Result<Answer> RunMappingCheck(Context* context, const MappingOptions& options) {
  ASSIGN_OR_RETURN(const Application application, ApplicationOf(context, options));
  ASSIGN_OR_RETURN(const capture::Mapping mapping, ReadMappingFile(options.file));
  ASSIGN_OR_RETURN(const auto survey, OpenSurvey(application, propose::TablesOfMapping(mapping)));
  RETURN_IF_ERROR(CheckColumnNames(*survey, mapping));
  ASSIGN_OR_RETURN(const auto findings,
                   propose::CheckMapping(survey.get(), mapping, !application.dir.empty()));
  const Json listed = ListOf(findings, [](const propose::MappingFinding& one) -> Json {
    return {{"fault", one.fault}, {"text", one.text}};
  });
  const Json json = {{"findings", listed}};
  if (findings.empty()) return Answer{json, Line("The mapping fits the database and the files.")};
  const bool fault = std::ranges::any_of(findings, &propose::MappingFinding::fault);
  return Answer{json,
                Stack({Each("findings", Line("Warning: the mapping does not fit: {text:word}.")),
                       Fixed(NextText(ApplicationCommand("mapping propose")))}),
                fault ? kExitFailed : kExitOk};
}

Application ApplicationOfAgent(const AgentFile& agent, const std::string& agent_file) {
  return {agent.dsn, BesideFile(agent.documents, agent_file)};
}

bool IsSampleMapping(const std::string& file) {
  if (std::error_code error; !std::filesystem::exists(file, error)) return true;
  const Result<std::string> text = ReadConfigFile(file);
  const Result<std::string> sample = ReadConfigFile(InstalledFile(kSampleName));
  return text.ok() && sample.ok() && *text == *sample;
}

Status ReplaceSample(const std::string& agent_file) {
  ASSIGN_OR_RETURN(const AgentFile agent, ReadAgentFile(agent_file));
  const std::string file = BesideFile(agent.mapping, agent_file);
  if (file.empty() || !IsSampleMapping(file)) return {};
  ASSIGN_OR_RETURN(capture::Mapping given, ReadMappingFile(file));
  const Application application = ApplicationOfAgent(agent, agent_file);
  ASSIGN_OR_RETURN(const auto survey, OpenSurvey(application));
  ASSIGN_OR_RETURN(const auto findings, propose::CheckMapping(survey.get(), given, false));
  if (!findings.empty() || !CheckColumnNames(*survey, given).ok()) given = capture::Mapping();
  ASSIGN_OR_RETURN(const propose::Proposal proposal, propose::ProposeMapping(survey.get(), given));
  if (!proposal.has_packages) {
    return {Code::kNotFound, Say("no table looks like a table of packages")};
  }
  if (!proposal.rules.empty()) RETURN_IF_ERROR(WriteFile(file, proposal.text));
  Note(ProposalSummary(proposal));
  Note(Say("Please read {}. The comment on each rule gives its evidence.", {file}));
  return {};
}

}  // namespace

Json MappingChecks(const std::string& agent_file) {
  const Result<AgentFile> agent = ReadAgentFile(agent_file);
  if (!agent.ok() || agent->dsn.empty() || agent->mapping.empty()) return Json::array();
  const std::string file = BesideFile(agent->mapping, agent_file);
  const Result<capture::Mapping> mapping = ReadMappingFile(file);
  const Application application = ApplicationOfAgent(*agent, agent_file);
  if (!mapping.ok() || !postgres::OpenForOperator(application.dsn).ok()) return Json::array();
  const auto survey = OpenSurvey(application, propose::TablesOfMapping(*mapping));
  // The documents may have a mapping of their own. Then this one says nothing about them.
  const bool own_files =
      agent->documents_mapping.empty() || agent->documents_mapping == agent->mapping;
  const bool with_files =
      !application.dir.empty() && (own_files || mapping->attachments().LeadToFiles());
  const Result<std::vector<propose::MappingFinding>> findings =
      survey.ok() ? propose::CheckMapping(survey->get(), *mapping, with_files) : survey.status();
  if (findings.ok()) return FindingChecks(*findings, file);
  return Json::array(
      {{{"program", "kembarctl"},
        {"what", "mapping"},
        {"ok", true},
        {"warning", Say("the mapping could not be tested: {}", {findings.status().message()})},
        {"hint", findings.status().hint()}}});
}

bool OfferProposal(const std::string& agent_file) {
  const Result<AgentFile> agent = ReadAgentFile(agent_file);
  const bool named = agent.ok() && !agent->dsn.empty();  // otherwise `protect` will write the file
  const std::string file = BesideFile(named ? agent->mapping : kSampleName, agent_file);
  if (file.empty() || !IsSampleMapping(file) || DaemonRuns("kembar-agent", agent_file))
    return false;
  Note(Say("Kembar looks for the packages and their files, and writes these rules into {}.",
           {file}));
  return true;
}

void ProposeForAgent(const std::string& agent_file) {
  const Status proposed = ReplaceSample(agent_file);
  if (proposed.ok()) return;
  Note(Say("Warning: the sample mapping stays: {}. Later, type:", {proposed.message()}));
  Note("  " + ApplicationCommand("mapping propose"));
}

void AddMappingCommands(CommandLine* line) {
  const auto o = std::make_shared<MappingOptions>();
  constexpr char kDsnHelp[] = "SPSE's database (default: that of this server's agent)";
  constexpr char kDirHelp[] = "The folder with SPSE's uploads (default: that of the agent)";
  line->Add("mapping", "The rules that say which rows and files belong to which package");
  line->Add("mapping propose", "Read the database and the uploads, and print a mapping for them",
            RunMappingPropose, o)
      .Option("--dsn", &o->dsn, kDsnHelp)
      .Option("--dir", &o->dir, kDirHelp)
      .Option("--from", &o->file, "Keep the rules of this mapping, and add what it lacks")
      .Footer("It changes nothing, and needs only the right to read. See docs/mapping.md.");
  line->Add("mapping check", "Test a mapping against the database and the uploads", RunMappingCheck,
            o)
      .Option("file", &o->file, "The mapping", kRequired)
      .Option("--dsn", &o->dsn, kDsnHelp)
      .Option("--dir", &o->dir, kDirHelp);
}

}  // namespace kembar::ctl
