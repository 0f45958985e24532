// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/setup/ask_example.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/text/texts.h"
#include "tools/office/propose/choices.h"
#include "tools/office/propose/preview.h"
#include "tools/office/propose/proposal_text.h"
#include "tools/office/site/mappings.h"

namespace kembar::ctl {
namespace {

constexpr client::Millis kExampleWait{60'000};
constexpr int kExampleAttempts = 3;

std::string ExampleRowText(const propose::ExampleFit& fit) {
  return PlainLine(fit.title.empty() ? Join(fit.key, "/") : fit.title);
}

std::optional<size_t> ChooseExampleTable(const Terminal& terminal,
                                         const std::vector<propose::ExampleFit>& fits) {
  Note(Msg("Several tables have such a row:"));
  for (size_t i = 0; i < fits.size(); ++i) {
    const propose::ExampleFit& fit = fits[i];
    Note(Msg("  {}. {} (one of {} in {})",
             {i + 1, ExampleRowText(fit), CountMsg(fit.rows), fit.table.Display()}));
    if (!fit.others.empty())
      Note(Msg("     Others there: {}", {PlainLine(Join(fit.others, "; "))}));
  }
  for (int attempt = 0; attempt < kExampleAttempts && terminal.CanAsk(); ++attempt) {
    const Result<std::string> typed =
        terminal.Ask(Msg("Which of these are tenders? Type the number"), "1", kExampleWait);
    if (!typed.ok()) break;
    if (size_t number = 0; ReadNumber(*typed, &number) && number >= 1 && number <= fits.size())
      return number - 1;
  }
  return std::nullopt;
}

Result<std::optional<MappingByExample>> WithCodeColumn(const mapping::Mapping& now,
                                                       const std::optional<CodeColumn>& code) {
  if (!code || std::ranges::count(CodeColumnsOf(now.text()), *code) > 0)
    return std::optional<MappingByExample>();
  ASSIGN_OR_RETURN(mapping::Mapping with_code,
                   mapping::Mapping::Parse(now.text() + CodeColumnLines({*code}), "the proposal"));
  return std::optional(MappingByExample{std::move(with_code), ""});
}

// The rules of `now` stay if its packages are right. The example may still show a way to more
// files.
Result<std::optional<MappingByExample>> MappingAfterExample(propose::Survey* survey,
                                                            const mapping::Mapping& now,
                                                            const std::string& text,
                                                            propose::Proposal proposal) {
  const propose::ExampleFit fit = proposal.example.value_or(propose::ExampleFit());
  if (const std::optional<CodeColumn> code = propose::CodeOfMember(*survey, now, fit)) {
    Note(Msg("The rows of this table belong to packages already, and give them their codes."));
    return WithCodeColumn(now, code);
  }
  if (now.FindPackage(fit.table) == nullptr) {
    ASSIGN_OR_RETURN(proposal, propose::KeepChoices(survey, now, std::move(proposal), text));
  } else {
    ASSIGN_OR_RETURN(proposal,
                     propose::ProposeMapping(survey, now, propose::SameExample(text, fit)));
    // The text of `now` with its doubtful rules, which it has only as comments, put in force.
    const std::string known = propose::WithDoubtful(now.text(), nullptr);
    const auto is_known = [&known](const propose::ProposedRule& rule) {
      return known.find(propose::RuleLines(rule)) != std::string::npos;
    };
    // A known rule that would come into force is one that the person has just refused.
    if (std::ranges::any_of(proposal.rules, is_known) ||
        std::ranges::all_of(proposal.doubtful, is_known)) {
      Note(Msg("The mapping already takes the rows of this table as packages."));
      return WithCodeColumn(now, fit.code);
    }
  }
  Note(office::ProposalSummary(proposal));
  ASSIGN_OR_RETURN(mapping::Mapping mapping,
                   mapping::Mapping::Parse(proposal.text, "the proposal"));
  for (const Msg& lost : propose::LostChoices(*survey, now, mapping)) Note(lost);
  const std::vector<std::string_view> key(fit.key.begin(), fit.key.end());
  std::string package =
      FittingName(mapping.FindPackage(fit.table)->prefix, ParseItem(RowItem(fit.table, key)).key);
  return std::optional(MappingByExample{std::move(mapping), std::move(package)});
}

Result<uint64_t> CountAssignedFiles(propose::Survey* survey, const std::string& text,
                                    const std::vector<std::string>& paths) {
  ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(text, "the proposal"));
  ASSIGN_OR_RETURN(const propose::MappingTrial trial, propose::TryMapping(survey, mapping));
  std::set<std::string_view> assigned;
  for (const propose::PreviewPackage& package : trial.packages) {
    for (const auto& file : package.files) assigned.insert(file.first);
  }
  return static_cast<uint64_t>(std::ranges::count_if(
      paths, [&assigned](const std::string& path) { return assigned.contains(path); }));
}

}  // namespace

Msg ExampleEffect::ToMsg() const {
  return Msg(
      "With this example, the mapping assigns only {} of {} {file|files} to packages. Without it, "
      "it assigns {} of {}.",
      {CountMsg(with), CountMsg(all), CountMsg(without), CountMsg(all)});
}

Result<ExampleEffect> MeasureExample(propose::Survey* survey, const std::string& without,
                                     const std::string& with) {
  ASSIGN_OR_RETURN(const std::vector<std::string> paths, survey->ListFiles());
  ExampleEffect effect{.all = paths.size()};
  ASSIGN_OR_RETURN(effect.without, CountAssignedFiles(survey, without, paths));
  ASSIGN_OR_RETURN(effect.with, CountAssignedFiles(survey, with, paths));
  return effect;
}

bool AgreesToFewerFiles(const Terminal& terminal) {
  const Result<std::string> typed =
      terminal.Ask(Msg("Use the example anyway? Type yes, or Enter for no"), "", kExampleWait);
  const std::string word = typed.ok() ? absl::AsciiStrToLower(*typed) : "";
  return word == "yes" || word == "ya";
}

Result<ComparedProposal> CompareWithoutExample(propose::Survey* survey,
                                               const mapping::Mapping& given,
                                               propose::Proposal with) {
  ComparedProposal compared{.without = {}, .with = std::move(with), .effect = {}};
  // No mapping can assign more than all files.
  if (!compared.with.example || compared.with.files_assigned == compared.with.files_in_all)
    return compared;
  ASSIGN_OR_RETURN(compared.without, propose::ProposeMapping(survey, given));
  ASSIGN_OR_RETURN(compared.effect,
                   MeasureExample(survey, compared.without.text, compared.with.text));
  return compared;
}

Result<propose::Proposal> ProposeByExample(const Terminal& terminal, propose::Survey* survey,
                                           const mapping::Mapping& given, const std::string& text,
                                           bool* unchosen) {
  *unchosen = false;
  const auto choose = [&](const auto& fits) {
    const std::optional<size_t> chosen = ChooseExampleTable(terminal, fits);
    *unchosen = !chosen;
    return chosen;
  };
  ASSIGN_OR_RETURN(propose::Proposal proposal,
                   propose::ProposeMapping(survey, given, {text, choose}));
  if (const auto& fit = proposal.example; fit && !*unchosen)
    Note(Msg("This tender is in the table {}: {}", {fit->table.Display(), ExampleRowText(*fit)}));
  return proposal;
}

bool IsVerdictWord(const std::string& typed) {
  constexpr std::string_view kWords[] = {"yes", "no", "later", "ya", "tidak", "nanti"};
  return std::ranges::count(kWords, absl::AsciiStrToLower(typed)) > 0;
}

Result<std::optional<MappingByExample>> AskForExample(const Terminal& terminal,
                                                      propose::Survey* survey,
                                                      const mapping::Mapping& now) {
  Note(Msg("One example shows Kembar which table has the tenders."));
  for (int attempt = 0; attempt < kExampleAttempts; ++attempt) {
    const Result<std::string> typed = terminal.Ask(
        Msg("The code or the title of one tender in SPSE, or Enter to skip"), "", kExampleWait);
    if (!typed.ok() || typed->empty() || *typed == "-" || IsVerdictWord(*typed)) break;
    bool unchosen = false;
    Result<propose::Proposal> proposal = ProposeByExample(terminal, survey, {}, *typed, &unchosen);
    if (unchosen && proposal.ok()) break;
    if (proposal.ok()) return MappingAfterExample(survey, now, *typed, *std::move(proposal));
    if (proposal.status().code() != Code::kNotFound) return proposal.status();
    PrintError(proposal.status());
  }
  Note(Msg("To name a tender later, type: sudo kembarctl mapping propose --example TEXT"));
  return std::optional<MappingByExample>();
}

}  // namespace kembar::ctl
