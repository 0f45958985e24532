// SPDX-License-Identifier: Apache-2.0
// cmd_mapping.cc — `mapping propose` and `mapping check`. Neither needs a node.

#include <algorithm>
#include <utility>

#include "tools/common/postgres/local_login.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/setup/ask_example.h"
#include "tools/kembarctl/setup/confirm_mapping.h"
#include "tools/office/propose/choices.h"
#include "tools/office/propose/propose.h"
#include "tools/office/site/live_survey.h"
#include "tools/office/site/mappings.h"
#include "tools/office/site/this_server.h"

namespace kembar::ctl {
namespace {

struct MappingOptions : common::Application {
  std::string file, example;
};

Result<common::Application> ApplicationOf(const MappingOptions& options) {
  ASSIGN_OR_RETURN(common::Application found,
                   common::CompleteApplication({options.dsn, options.dir}));
  if (!found.dsn.empty()) return found;
  return WrongUsage(Msg("--dsn is missing"), Msg("name SPSE's database"));
}

struct ProposalReport {
  propose::Proposal proposal;
  double seconds = 0;

  common::Json Json() const {
    const auto rule = [](const propose::ProposedRule& one) -> common::Json {
      return {{"kind", one.kind}, {"table", one.table}, {"evidence", one.evidence}};
    };
    const auto table = [](const propose::UnassignedTable& one) -> common::Json {
      return {{"table", one.table}, {"rows", one.rows}, {"why", one.why}};
    };
    const auto folder = [](const propose::UnassignedFiles& one) -> common::Json {
      return {{"folder", one.folder},
              {"files", one.files},
              {"named", one.named},
              {"examples", one.examples}};
    };
    return {{"mapping", proposal.text},
            {"rules", common::ListOf(proposal.rules, rule)},
            {"doubtful_rules", common::ListOf(proposal.doubtful, rule)},
            {"notes", proposal.notes},
            {"tables", proposal.tables_in_all},
            {"files", proposal.files_in_all},
            {"files_assigned", proposal.files_assigned},
            {"unassigned_tables", common::ListOf(proposal.tables, table)},
            {"unassigned_files", common::ListOf(proposal.folders, folder)},
            {"seconds", seconds}};
  }
  std::string Text() const { return proposal.text; }
  Status Error() const {
    if (proposal.has_packages) return {};
    return {Code::kNotFound, Msg("no table looks like a table of packages"),
            Msg("name one tender with --example")};
  }
};

// Chooses between the proposals with and without --example. The command only prints, and scripts
// name examples. So where nobody can be asked, the example counts, unless no package gets a file
// (`with == 0`), not even by a doubtful rule (then the text has the line kDoubtfulFiles).
Result<propose::Proposal> ChooseProposal(const Context& context, ComparedProposal compared) {
  const ExampleEffect& effect = compared.effect;
  if (!effect.LosesFiles()) return std::move(compared.with);
  if (!context.terminal.CanAsk() && !context.globals.yes && effect.with == 0 &&
      compared.with.text.find(kDoubtfulFiles) == std::string::npos) {
    Note(effect.ToMsg());
    return Status(Code::kPrecondition, Msg("this example leaves all packages without files"),
                  Msg("name another tender, or add --yes to use this one anyway"));
  }
  Note(Msg("Warning: {}", {effect.ToMsg()}));
  if (context.terminal.CanAsk() && !AgreesToFewerFiles(context.terminal)) {
    Note(Msg("The example is not used."));
    return std::move(compared.without);
  }
  return std::move(compared.with);
}

// Without --from, a proposal is meant to replace the mapping of this server's agent.
mapping::Mapping MappingToReplace(const MappingOptions& options) {
  if (!options.file.empty()) return {};
  Result<mapping::Mapping> own = office::ReadOwnMapping();
  if (own.ok()) return *std::move(own);
  Note(Msg("Warning: the titles, codes and work units of the agent's mapping are not kept: {}",
           {own.status().what()}));
  return {};
}

Status WarnOfLostChoices(const propose::Survey& survey, const mapping::Mapping& old,
                         propose::Proposal* proposal) {
  ASSIGN_OR_RETURN(const auto now, mapping::Mapping::Parse(proposal->text, "the proposal"));
  for (const Msg& lost : propose::LostChoices(survey, old, now)) {
    Note(lost);
    proposal->notes.push_back(lost.English());
  }
  return {};
}

Result<ProposalReport> RunMappingPropose(Context* context, const MappingOptions& options) {
  const int64_t start_ns = MonoNs();
  ASSIGN_OR_RETURN(const common::Application application, ApplicationOf(options));
  ASSIGN_OR_RETURN(const mapping::Mapping given, office::ReadMappingFile(options.file));
  const mapping::Mapping old = MappingToReplace(options);
  const auto tables = propose::TablesOfMapping(options.file.empty() ? old : given);
  ASSIGN_OR_RETURN(const auto survey, office::OpenSurvey(application, tables));
  bool unchosen = false;
  ASSIGN_OR_RETURN(propose::Proposal named, ProposeByExample(context->terminal, survey.get(), given,
                                                             options.example, &unchosen));
  if (unchosen) Note(Msg("Nobody has chosen, so the first one counts."));
  ASSIGN_OR_RETURN(ComparedProposal compared,
                   CompareWithoutExample(survey.get(), given, std::move(named)));
  const ExampleEffect effect = compared.effect;
  ASSIGN_OR_RETURN(propose::Proposal proposal, ChooseProposal(*context, std::move(compared)));
  const bool has_example = proposal.example.has_value();
  ASSIGN_OR_RETURN(proposal,
                   propose::KeepChoices(survey.get(), old, std::move(proposal), options.example));
  if (has_example && effect.LosesFiles()) proposal.notes.push_back(effect.ToMsg().English());
  RETURN_IF_ERROR(WarnOfLostChoices(*survey, old, &proposal));
  if (const Status names = office::CheckColumnNames(*survey, given); !names.ok()) {
    Note(Msg("warning: {}", {names.ToMsg()}));
  }
  const auto unread = [](const propose::SurveyedTable& table) { return !table.unread.empty(); };
  if (const auto count = std::ranges::count_if(survey->tables(), unread); count > 0) {
    Note(Msg("Warning: this role may not read {} {table|tables}.", {count}));
  }
  Note(office::ProposalSummary(proposal));
  if (proposal.has_packages && proposal.files_in_all > 0 && proposal.files_assigned == 0 &&
      !has_example) {
    Note(Msg("If these packages are no tenders, name one tender with --example."));
  }
  return ProposalReport{std::move(proposal), SecondsSince(start_ns)};
}

struct MappingCheckReport {
  office::MappingFindings found;
  std::string file;

  static Msg TextOf(const CheckResult& one) {
    return (one.result.ok() ? one.warning : one.result).what();
  }
  common::Json Json() const {
    const auto finding = [](const CheckResult& one) -> common::Json {
      return {{"fault", !one.result.ok()}, {"text", TextOf(one)}};
    };
    return {{"findings", common::ListOf(found.checks, finding)}};
  }
  std::string Text() const {
    if (found.checks.empty()) return SayLine("The mapping fits the database and the files.");
    std::string text;
    for (const CheckResult& one : found.checks)
      text += SayLine("Warning: the mapping does not fit: {text}.", TextOf(one));
    return text + NextText(Say(office::HowToReplaceMapping(file)));
  }
  int ExitCode() const { return found.HasFault() ? kExitFailed : kExitOk; }
};

Result<MappingCheckReport> RunMappingCheck(Context* context, const MappingOptions& options) {
  ASSIGN_OR_RETURN(const common::Application application, ApplicationOf(options));
  ASSIGN_OR_RETURN(const mapping::Mapping mapping, office::ReadMappingFile(options.file));
  ASSIGN_OR_RETURN(const auto survey,
                   office::OpenSurvey(application, propose::TablesOfMapping(mapping)));
  RETURN_IF_ERROR(office::CheckColumnNames(*survey, mapping));
  const bool has_uploads = !application.dir.empty();
  ASSIGN_OR_RETURN(office::MappingFindings found,
                   office::FindingsOfMapping(survey.get(), mapping, has_uploads));
  // The gap is the files to which rows of packages lead, but which no rule assigns. `gap.text` is
  // the mapping with the missing rules as doubtful ones: comments that a yes puts in force.
  const propose::MappingGap& gap = found.gap;
  if (!found.HasFault() && context->terminal.CanAsk()) {
    if (!gap.files.empty()) Note(Msg("warning: {}", {gap.ToMsg()}));
    ASSIGN_OR_RETURN(
        const mapping::Mapping offered,
        mapping::Mapping::Parse(gap.files.empty() ? mapping.text() : gap.text, options.file));
    // A script that types ahead has typed all that it will.
    const client::Millis wait =
        context->terminal.TypedAhead() ? client::Millis(0) : kLooseFilesWait;
    ASSIGN_OR_RETURN(const MappingAnswer answer,
                     AskAboutPackages(context->terminal, survey.get(), offered, gap.packages));
    if (!answer.text.empty()) RETURN_IF_ERROR(ReplaceMapping(options.file, answer.text));
    RETURN_IF_ERROR(AskAboutLooseFiles(context->terminal, survey.get(), options.file, wait));
    ASSIGN_OR_RETURN(const mapping::Mapping written, office::ReadMappingFile(options.file));
    if (written.text() != mapping.text()) {
      ASSIGN_OR_RETURN(found, office::FindingsOfMapping(survey.get(), written, has_uploads));
    }
    if (answer.verdict == MappingVerdict::kDifferent) {
      found.checks.push_back(
          {"mapping", {Code::kInvalid, Msg("the application shows other files")}});
    }
  } else if (!gap.files.empty()) {
    Note(Msg("At a terminal, and without --yes, this command offers the missing rules."));
  }
  return MappingCheckReport{std::move(found), options.file};
}

}  // namespace

void AddMappingCommands(CommandLine* line) {
  const auto o = std::make_shared<MappingOptions>();
  constexpr MsgPattern kDsnHelp("SPSE's database (default: that of this server's agent)");
  constexpr MsgPattern kDirHelp("The folder with SPSE's uploads (default: that of the agent)");
  line->Add("mapping", Msg("The rules that say which rows and files belong to which package"));
  line->Add("mapping propose",
            Msg("Read the database and the uploads, and print a mapping for them"),
            RunMappingPropose, o)
      .Is({.verbatim = true})
      .Option("--dsn", &o->dsn, kDsnHelp)
      .Option("--dir", &o->dir, kDirHelp)
      .Option("--from", &o->file, Msg("Keep the rules of this mapping, and add what it lacks"))
      .Option("--example", &o->example, Msg("The code or the title of one tender that SPSE shows"))
      .Footer(Msg(
          "It changes nothing, and needs only the right to read. See docs/reference/mapping.md."));
  line->Add("mapping check", Msg("Test a mapping against the database and the uploads"),
            RunMappingCheck, o)
      .Option("file", &o->file, Msg("The mapping"), kRequired)
      .Option("--dsn", &o->dsn, kDsnHelp)
      .Option("--dir", &o->dir, kDirHelp);
}

}  // namespace kembar::ctl
