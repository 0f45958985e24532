// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/setup/confirm_mapping.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>

#include <algorithm>
#include <filesystem>
#include <ranges>
#include <utility>

#include "node/service/files.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "tools/common/settings/agent_file.h"
#include "tools/kembarctl/setup/ask_example.h"
#include "tools/kembarctl/setup/ask_units.h"
#include "tools/office/site/live_survey.h"
#include "tools/office/site/mappings.h"
#include "tools/office/site/this_server.h"

namespace kembar::ctl {
namespace {

constexpr size_t kExamplePackages = 3, kExampleNamesMax = 5;
// An office must not stay without its agent because the person has left.
constexpr client::Millis kCompareWait = std::chrono::minutes(10);

std::string ExampleLines(const propose::PreviewPackage& package) {
  std::string lines =
      Say("{} {}: {} {file|files}", {package.package, package.title, package.files.size()}) + "\n";
  // SPSE's screens do not know the key.
  const std::vector<std::string> codes(package.codes.begin(), package.codes.end());
  if (!codes.empty()) lines.insert(0, Say("Tender {}", {PlainLine(Join(codes, ", "))}) + ", ");
  std::vector<std::pair<bool, std::string>> names;  // missing files come first
  names.reserve(package.files.size());
  for (const auto& [path, name] : package.files) {
    const bool there = !package.missing.contains(path);
    names.emplace_back(there,
                       there ? name : Say("{} (it is missing on this server, or differs)", {name}));
  }
  std::ranges::sort(names);
  for (size_t i = 0; i < std::min(names.size(), kExampleNamesMax); ++i)
    lines += "  " + Printable(PlainLine(names[i].second)) + "\n";
  return names.size() > kExampleNamesMax ? lines + "  …\n" : lines;
}

// The rules of these packages that are only comments in the text.
std::set<propose::RuleMark> DoubtfulAmong(const std::vector<propose::PreviewPackage>& packages,
                                          const std::string& text) {
  std::set<propose::RuleMark> rules;
  const std::string unchanged = propose::WithDoubtful(text, &rules);
  for (const propose::PreviewPackage& one : packages) rules.insert_range(one.rules);
  std::erase_if(rules, [&](const propose::RuleMark& rule) {
    const std::set<propose::RuleMark> alone = {rule};
    return propose::WithDoubtful(text, &alone) == unchanged;
  });
  return rules;
}

// Three packages do not show what the guess does to all others.
Status ReportGuess(propose::Survey* survey, const std::string& confirmed) {
  ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(confirmed, "the confirmed mapping"));
  ASSIGN_OR_RETURN(const propose::MappingTrial trial, propose::TryMapping(survey, mapping));
  Note(
      Msg("Some of these files are a guess. With yes, Kembar writes that guess into the mapping."));
  if (const propose::RuleTrial all = trial.OfAllRules(); all.lacks > 0) {
    Note(
        Msg("Then {} {package is|packages are} incomplete, because files such as these are missing "
            "or differ: {}",
            {all.lacking.size(), PlainLine(Join(all.examples, ", "))}));
  }
  return {};
}

Status WarnOfFewerFiles(propose::Survey* survey, const std::string& without,
                        const std::string& with) {
  ASSIGN_OR_RETURN(const ExampleEffect effect, MeasureExample(survey, without, with));
  if (!effect.LosesFiles()) return {};
  Note(Msg("Warning: {}", {effect.ToMsg()}));
  Note(Msg("Only yes replaces the current mapping."));
  return {};
}

std::string MappingAfter(const MappingAnswer& answer, const mapping::Mapping& mapping) {
  if (answer.verdict == MappingVerdict::kDifferent)
    return propose::WithoutFileRules(mapping.text());
  return answer.text.empty() ? mapping.text() : answer.text;
}

// Replaces `now` in `file` with the mapping of an example. Returns nothing if `now` stays. The
// question about the packages also serves as the consent, so scripts need no further answer.
Result<std::optional<MappingVerdict>> OfferExample(const Terminal& terminal,
                                                   propose::Survey* survey,
                                                   const MappingByExample& example,
                                                   const mapping::Mapping& now,
                                                   const std::string& file) {
  ASSIGN_OR_RETURN(
      const MappingAnswer answer,
      AskAboutPackages(terminal, survey, example.mapping, {example.package}, kCompareWait, &now));
  const std::string text = MappingAfter(answer, example.mapping);
  if (answer.verdict != MappingVerdict::kSame) {
    ASSIGN_OR_RETURN(const ExampleEffect effect, MeasureExample(survey, now.text(), text));
    if (effect.LosesFiles()) Note(effect.ToMsg());
    // If the question about the packages was asked, it has warned of this and got no yes.
    if (effect.LosesFiles() && (answer.asked || !AgreesToFewerFiles(terminal))) {
      Note(Msg("The example is not used."));
      return std::optional<MappingVerdict>();
    }
  }
  if (text != now.text()) RETURN_IF_ERROR(ReplaceMapping(file, text));
  return std::optional(answer.verdict);
}

// Returns the verdict on the example's packages. Nothing: the packages in `file` are the same.
Result<std::optional<MappingVerdict>> TryExample(const Terminal& terminal, propose::Survey* survey,
                                                 const std::string& file) {
  ASSIGN_OR_RETURN(const mapping::Mapping now, office::ReadMappingFile(file));
  ASSIGN_OR_RETURN(const auto better, AskForExample(terminal, survey, now));
  if (better && !better->package.empty()) return OfferExample(terminal, survey, *better, now, file);
  if (better) RETURN_IF_ERROR(ReplaceMapping(file, better->mapping.text()));
  return std::optional<MappingVerdict>();
}

Result<MappingVerdict> AskExampleAndPackages(const Terminal& terminal, propose::Survey* survey,
                                             const std::string& file) {
  ASSIGN_OR_RETURN(const auto of_example, TryExample(terminal, survey, file));
  if (of_example) return *of_example;
  ASSIGN_OR_RETURN(const mapping::Mapping mapping, office::ReadMappingFile(file));
  ASSIGN_OR_RETURN(const MappingAnswer answer,
                   AskAboutPackages(terminal, survey, mapping, {}, kCompareWait));
  if (const std::string text = MappingAfter(answer, mapping); text != mapping.text())
    RETURN_IF_ERROR(ReplaceMapping(file, text));
  return answer.verdict;
}

void NoteUnproven() {
  Note(
      Msg("All files are copied, but packages are unproven until the rules are right. See "
          "docs/reference/mapping.md."));
}

Status ConfirmPackages(const Terminal& terminal, propose::Survey* survey, const std::string& file) {
  ASSIGN_OR_RETURN(const MappingVerdict verdict, AskExampleAndPackages(terminal, survey, file));
  if (verdict == MappingVerdict::kSame) return {};
  if (verdict == MappingVerdict::kDifferent) NoteUnproven();
  Note(Msg("To compare packages later, type: sudo kembarctl mapping check {}", {file}));
  return {};
}

}  // namespace

std::string ExamplesText(std::vector<propose::PreviewPackage> packages) {
  std::string text;
  for (const auto& package : propose::ChooseExamples(std::move(packages), kExamplePackages))
    text += ExampleLines(package);
  return text;
}

Result<MappingAnswer> AskAboutPackages(const Terminal& terminal, propose::Survey* survey,
                                       const mapping::Mapping& mapping,
                                       const std::set<std::string>& first, client::Millis wait,
                                       const mapping::Mapping* replaced) {
  MappingAnswer answer;
  if (!terminal.CanAsk()) return answer;
  // Doubtful rules that no longer go with the others, after an edit, are only comments.
  const Result<mapping::Mapping> trusting =
      mapping::Mapping::Parse(propose::WithDoubtful(mapping.text(), nullptr), "");
  ASSIGN_OR_RETURN(auto packages,
                   propose::PreviewPackages(survey, trusting.ok() ? *trusting : mapping, first));
  const std::set<propose::RuleMark> doubtful = DoubtfulAmong(packages, mapping.text());
  const auto examples =
      propose::ChooseExamples(std::move(packages), kExamplePackages, first, doubtful);
  if (examples.empty()) return answer;
  Note(Msg("Please open these packages in the application, and compare their files."));
  std::set<propose::RuleMark> shown;
  for (const propose::PreviewPackage& package : examples) {
    NoteText("\n" + ExampleLines(package));
    shown.insert(package.rules.begin(), package.rules.end());
  }
  NoteText("\n");
  const std::string confirmed = propose::WithDoubtful(mapping.text(), &shown);
  const std::set<propose::RuleMark> none;
  const bool adds = trusting.ok() && confirmed != propose::WithDoubtful(mapping.text(), &none);
  if (adds) RETURN_IF_ERROR(ReportGuess(survey, confirmed));
  if (replaced != nullptr)
    RETURN_IF_ERROR(WarnOfFewerFiles(survey, replaced->text(), adds ? confirmed : mapping.text()));
  answer.asked = true;
  const Result<std::string> typed = terminal.Ask(
      Msg("Does the application show the same files? Type yes, no or later"), "", wait);
  const std::string word = absl::AsciiStrToLower(typed.ok() ? *typed : "");  // none means later
  if (word == "no" || word == "tidak") answer.verdict = MappingVerdict::kDifferent;
  if (word != "yes" && word != "ya") return answer;
  answer.verdict = MappingVerdict::kSame;
  // A yes changes the text only if it puts rules in force, or if the line kDoubtfulFiles, which
  // keeps all packages from being complete, can be checked again.
  if (!adds && (!trusting.ok() || !mapping.text().contains(kDoubtfulFiles))) return answer;
  ASSIGN_OR_RETURN(answer.text, propose::MarkDoubtfulFiles(survey, confirmed));
  return answer;
}

Status ReplaceMapping(const std::string& file, const std::string& text) {
  RETURN_IF_ERROR(WriteFile(file, text, {.mode = 0644}));
  Note(Msg("The rules in {} are changed.", {file}));
  const Result<common::AgentFile> agent = common::ReadAgentFile(common::AgentFilePath());
  std::error_code error;
  if (!agent.ok() || !std::filesystem::equivalent(agent->mapping, file, error) ||
      !office::HasSystemd() || !office::DaemonRuns("kembar-agent", common::AgentFilePath()))
    return {};
  return office::RunToEnd({"systemctl", "reload", "kembar-agent"});
}

Status AskAboutLooseFiles(const Terminal& terminal, propose::Survey* survey,
                          const std::string& file, client::Millis wait) {
  if (!IsVerdictWord(terminal.TypedAhead().value_or("later"))) return {};  // for a later question
  ASSIGN_OR_RETURN(const mapping::Mapping mapping, office::ReadMappingFile(file));
  ASSIGN_OR_RETURN(const propose::MappingTrial trial, propose::TryMapping(survey, mapping));
  if (trial.packages.empty()) return {};  // no package has a file
  ASSIGN_OR_RETURN(const std::vector<std::string> all, survey->ListFiles());
  std::set<std::string> loose(std::from_range, all);
  for (const propose::PreviewPackage& package : trial.packages) {
    for (const auto& [path, name] : package.files) loose.erase(path);
  }
  std::string word = "no";
  if (!loose.empty()) {
    Note(Msg("{} {file belongs|files belong} to no package, such as:", {CountMsg(loose.size())}));
    const auto step = static_cast<ptrdiff_t>((loose.size() - 1) / kExampleNamesMax + 1);
    for (const std::string& path : std::views::stride(loose, step))
      NoteText("  " + PlainLine(path));
    const Result<std::string> typed = terminal.Ask(
        Msg("Is any of them a bid, or another file of a tender? Type yes or no, or Enter to skip"),
        "", wait);
    word = typed.ok() ? absl::AsciiStrToLower(*typed) : "";
  }
  const std::string line(propose::kBidsOutsidePackages);
  const bool are_bids = word == "yes" || word == "ya";
  if (are_bids) NoteUnproven();
  if (mapping.text().contains(line) ? word != "no" && word != "tidak" : !are_bids) return {};
  const std::string text =
      are_bids ? line + mapping.text() : absl::StrReplaceAll(mapping.text(), {{line, ""}});
  ASSIGN_OR_RETURN(const std::string marked, propose::MarkDoubtfulFiles(survey, text));
  return ReplaceMapping(file, marked);
}

Status ConfirmProposal(const Terminal& terminal) {
  if (!terminal.CanAsk()) return {};
  ASSIGN_OR_RETURN(const common::AgentFile agent, common::ReadAgentFile(common::AgentFilePath()));
  ASSIGN_OR_RETURN(mapping::Mapping mapping, office::ReadMappingFile(agent.mapping));
  ASSIGN_OR_RETURN(const auto survey, office::OpenSurvey({agent.dsn, agent.documents},
                                                         propose::TablesOfMapping(mapping)));
  RETURN_IF_ERROR(ConfirmPackages(terminal, survey.get(), agent.mapping));
  ASSIGN_OR_RETURN(mapping, office::ReadMappingFile(agent.mapping));
  ASSIGN_OR_RETURN(const std::string with_units, AskForUnits(terminal, survey.get(), mapping));
  if (!with_units.empty()) RETURN_IF_ERROR(ReplaceMapping(agent.mapping, with_units));
  return AskAboutLooseFiles(terminal, survey.get(), agent.mapping, kLooseFilesWait);
}

}  // namespace kembar::ctl
