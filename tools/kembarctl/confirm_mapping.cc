// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/confirm_mapping.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <filesystem>

#include "node/service/files.h"
#include "node/service/host.h"
#include "replicator/base/escape.h"
#include "tools/client/log_handle.h"
#include "tools/settings/agent_file.h"
#include "tools/site/live_survey.h"
#include "tools/site/mappings.h"
#include "tools/site/this_server.h"

namespace kembar::admin {
namespace {

constexpr size_t kExamplePackages = 3, kExampleNamesMax = 20;

void ShowExample(const propose::PreviewPackage& package) {
  NoteText("\n");
  Note(Msg("{} {}: {} {file|files}", {package.package, package.title, package.files.size()}));
  std::vector<std::string> names;
  names.reserve(package.files.size());
  for (const auto& [path, name] : package.files) names.push_back(name);
  std::ranges::sort(names);
  for (size_t i = 0; i < std::min(names.size(), kExampleNamesMax); ++i)
    NoteText("  " + PlainLine(names[i]));
  if (names.size() > kExampleNamesMax) NoteText("  …");
}

}  // namespace

Result<MappingAnswer> AskAboutPackages(const Terminal& terminal, propose::Survey* survey,
                                       const capture::Mapping& mapping) {
  MappingAnswer answer;
  if (!terminal.CanAsk()) return answer;
  // Doubtful rules that no longer go with the others, after an edit, are only comments.
  const Result<capture::Mapping> trusting =
      capture::Mapping::Parse(propose::WithDoubtful(mapping.text(), nullptr), "");
  ASSIGN_OR_RETURN(auto packages,
                   propose::PreviewPackages(survey, trusting.ok() ? *trusting : mapping));
  const auto examples = propose::ChooseExamples(std::move(packages), kExamplePackages);
  if (examples.empty()) return answer;
  Note(Msg("Please open these packages in the application, and compare their files."));
  std::set<propose::RuleMark> shown;
  for (const propose::PreviewPackage& package : examples) {
    ShowExample(package);
    shown.insert(package.rules.begin(), package.rules.end());
  }
  NoteText("\n");
  const std::string confirmed = propose::WithDoubtful(mapping.text(), &shown);
  const std::set<propose::RuleMark> none;
  const bool adds = trusting.ok() && confirmed != propose::WithDoubtful(mapping.text(), &none);
  if (adds)
    Note(Msg(
        "Some of these files are a guess. With yes, Kembar writes that guess into the mapping."));
  const Result<std::string> typed =
      terminal.Ask(Msg("Does the application show the same files? Type yes, no or later"), "",
                   client::Deadline::Never().remaining());
  const std::string word =
      typed.ok() ? absl::AsciiStrToLower(*typed) : "";  // no answer means later
  if (word == "no" || word == "tidak") answer.said = Likeness::kDifferent;
  if (word != "yes" && word != "ya") return answer;
  answer.said = Likeness::kSame;
  if (!adds) return answer;
  RETURN_IF_ERROR(capture::Mapping::Parse(confirmed, "the confirmed mapping").status());
  answer.text = confirmed;
  return answer;
}

Status ReplaceMapping(const std::string& file, const std::string& text) {
  RETURN_IF_ERROR(WriteFile(file, text, {.mode = 0644}));
  Note(Msg("The rules in {} are changed.", {file}));
  const Result<AgentFile> agent = ReadAgentFile(AgentFilePath());
  std::error_code error;
  if (!agent.ok() || !std::filesystem::equivalent(agent->mapping, file, error) || !HasSystemd() ||
      !DaemonRuns("kembar-agent", AgentFilePath()))
    return {};
  return RunToEnd({"systemctl", "reload", "kembar-agent"});
}

Status ConfirmProposal(const Terminal& terminal) {
  if (!terminal.CanAsk()) return {};
  ASSIGN_OR_RETURN(const AgentFile agent, ReadAgentFile(AgentFilePath()));
  ASSIGN_OR_RETURN(const capture::Mapping mapping, ReadMappingFile(agent.mapping));
  ASSIGN_OR_RETURN(const auto survey,
                   OpenSurvey({agent.dsn, agent.documents}, propose::TablesOfMapping(mapping)));
  ASSIGN_OR_RETURN(const MappingAnswer answer, AskAboutPackages(terminal, survey.get(), mapping));
  if (!answer.text.empty()) return ReplaceMapping(agent.mapping, answer.text);
  if (answer.said == Likeness::kSame) return {};
  if (answer.said == Likeness::kDifferent) {
    RETURN_IF_ERROR(ReplaceMapping(agent.mapping, propose::WithoutFileRules(mapping.text())));
    Note(
        Msg("All files are copied, but packages are unproven until the rules are right. See "
            "docs/reference/mapping.md."));
  }
  Note(Msg("To compare packages later, type: sudo kembarctl mapping check {}", {agent.mapping}));
  return {};
}

}  // namespace kembar::admin
