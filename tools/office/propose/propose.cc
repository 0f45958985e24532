// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/propose.h"

#include <algorithm>
#include <map>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/base/join.h"
#include "replicator/base/utf8.h"
#include "replicator/text/texts.h"
#include "tools/office/propose/chance_rules.h"
#include "tools/office/propose/draft.h"
#include "tools/office/propose/example.h"
#include "tools/office/propose/preview.h"
#include "tools/office/propose/proposal_text.h"
#include "tools/office/propose/watched_rules.h"

namespace kembar::propose {
namespace {

constexpr size_t kFileExamples = 3;
constexpr size_t kManyPackagesMin = 3;

Result<mapping::Mapping> WriteProposal(const mapping::Mapping& given, Proposal* proposal) {
  proposal->text = ProposalText(*proposal, given.text());
  Result<mapping::Mapping> whole = mapping::Mapping::Parse(proposal->text, "the proposal");
  RETURN_IF_ERROR(
      whole.status().Prepend(Msg("the new rules do not go together with the given ones")));
  return whole;
}

// Each old office has lost a few files. If many packages lack some, the rule may be wrong.
void NoteLacks(const MappingTrial& trial, std::vector<ProposedRule>* rules) {
  const auto many = [](const RuleTrial& of) { return of.lacking.size() * 10 > of.packages.size(); };
  const bool many_in_all = many(trial.OfAllRules());
  for (const auto& [mark, of] : trial.rules) {
    if (of.lacking.size() < kManyPackagesMin || (!many_in_all && !many(of))) continue;
    for (ProposedRule& rule : *rules) {
      if (!mark.Fits(RuleLines(rule))) continue;
      Msg files = Msg::Plain(Join(of.examples, ", "));
      if (of.lacks > of.examples.size())
        files = Msg("{}, and {} more", {files, CountMsg(of.lacks - of.examples.size())});
      if (!rule.doubt.empty()) rule.doubt += " ";
      rule.doubt +=
          Msg("It would make {} of {} packages incomplete. These files are missing or differ: {}.",
              {CountMsg(of.lacking.size()), CountMsg(of.packages.size()), files})
              .English();
    }
  }
}

// Makes the rules doubtful that have a doubt. Returns whether there were any.
bool SetDoubtfulAside(Proposal* proposal) {
  const auto has_doubt = [](const ProposedRule& rule) { return !rule.doubt.empty(); };
  for (const ProposedRule& rule : proposal->rules) {
    if (has_doubt(rule)) proposal->doubtful.push_back(rule);
  }
  for (ProposedRule& rule : proposal->doubtful) {
    if (has_doubt(rule)) rule.evidence += " " + rule.doubt;
  }
  return std::erase_if(proposal->rules, has_doubt) > 0;
}

// Whether this doubtful rule could give a package further files, judged by its text alone.
bool MayGiveFiles(const ProposedRule& rule, const mapping::Mapping& in_force) {
  const auto has_files = [&rule](const mapping::AttachmentColumn& one) {
    return one.table.Display() == rule.table;
  };
  if (rule.kind == "member")
    return std::ranges::any_of(in_force.attachments().columns(), has_files);
  const auto is_target = [&rule](const mapping::NumberedTable& one) {
    return one.has_files && rule.keys.find(KeyLine("to", one.table.Display())) != std::string::npos;
  };
  if (std::ranges::any_of(in_force.attachments().tables(), is_target)) return true;
  return rule.kind != "package" && rule.kind != "linked" &&
         (!rule.doubt.empty() || rule.keys.find("optional = ") == std::string::npos);
}

void CountProposedFiles(const FileIndex& index, const std::vector<FileUseState>& states,
                        const MappingTrial& trial, Proposal* proposal) {
  std::vector<bool> assigned(states.size());
  for (const PreviewPackage& package : trial.packages) {
    for (const auto& [path, name] : package.files) {
      if (const std::optional<uint32_t> file = index.Find(path)) assigned[*file] = true;
    }
  }
  std::map<std::string, UnassignedFiles> folders;
  proposal->files_in_all = states.size();
  for (size_t file = 0; file < states.size(); ++file) {
    if (assigned[file]) {
      ++proposal->files_assigned;
      continue;
    }
    const std::string& path = index.paths()[file];
    const size_t slash = path.find('/');
    UnassignedFiles& folder = folders[slash == std::string::npos ? "" : path.substr(0, slash)];
    ++folder.files;
    if (states[file] == FileUseState::kNamed) ++folder.named;
    if (folder.examples.size() < kFileExamples) folder.examples.push_back(path);
  }
  for (auto& [name, folder] : folders) {
    folder.folder = name;
    proposal->folders.push_back(std::move(folder));
  }
  std::ranges::stable_sort(proposal->folders, std::greater{}, &UnassignedFiles::files);
}

Result<ExampleFit> SettleExample(Study* study, const mapping::Mapping& given,
                                 const TenderExample& example, std::vector<std::string>* notes) {
  ASSIGN_OR_RETURN(const FileUse files, FindFileUse(study, given));
  ASSIGN_OR_RETURN(const std::vector<ExampleFit> fits, FindExample(*study, files, example.text));
  if (fits.empty()) {
    return Status(
        Code::kNotFound,
        Msg("no table has a tender with the code or the title {}", {Quoted(example.text)}),
        Msg("copy the whole code or the whole title from SPSE"));
  }
  const auto chosen = fits.size() > 1 && example.choose ? example.choose(fits) : std::nullopt;
  const ExampleFit& fit = fits.at(chosen.value_or(0));
  for (size_t i = 1; i < fits.size() && !chosen; ++i) {
    notes->push_back("The example also fits a row of " + fits[i].table.Display() +
                     ". At a terminal, you can choose that table.");
  }
  if (given.FindMember(fit.table) != nullptr) {
    notes->push_back(
        "The example is a row of " + fit.table.Display() +
        ", which the given rules make a member. To make its rows the packages, leave out --from.");
  }
  LinkToExample(files, fit.table, study);
  return fit;
}

bool HasLineOfDoubt(const std::string& text) {
  return text.contains(kDoubtfulFiles) || text.contains(mapping::kDoubtsAboutFiles);
}

// Adds the files that only `wider` gives to a package of `mapping`.
Status AddFurtherFiles(Survey* survey, const mapping::Mapping& mapping,
                       const mapping::Mapping& wider, MappingGap* gap) {
  ASSIGN_OR_RETURN(const MappingTrial before, TryMapping(survey, mapping));
  ASSIGN_OR_RETURN(const MappingTrial after, TryMapping(survey, wider));
  std::set<std::pair<std::string_view, std::string_view>> assigned;
  for (const PreviewPackage& package : before.packages) {
    for (const auto& file : package.files) assigned.emplace(package.package, file.first);
  }
  for (const PreviewPackage& package : after.packages) {
    const auto has_it = [&package](const mapping::PackageTable& rule) {
      return package.package.starts_with(rule.prefix);
    };
    if (std::ranges::none_of(mapping.packages(), has_it)) continue;
    for (const auto& file : package.files) {
      if (assigned.contains({package.package, file.first})) continue;
      gap->files.insert(file.first);
      gap->packages.insert(package.package);
    }
  }
  return {};
}

}  // namespace

Result<std::string> MarkDoubtfulFiles(Survey* survey, const std::string& text) {
  ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(text, "the proposal"));
  const auto wider = mapping::Mapping::Parse(WithDoubtful(text, nullptr), "");
  // Rules that do not go with the others cannot be tried, so the doubt stays.
  if (!wider.ok()) return WithDoubtfulFiles(text, HasLineOfDoubt(text));
  MappingGap gap;
  if (wider->text() != text) RETURN_IF_ERROR(AddFurtherFiles(survey, mapping, *wider, &gap));
  return WithDoubtfulFiles(text, !gap.files.empty());
}

Result<Proposal> ProposeMapping(Survey* survey, const mapping::Mapping& given,
                                const TenderExample& example) {
  ASSIGN_OR_RETURN(std::vector<std::string> paths, survey->ListFiles());
  Study study(survey, std::move(paths));
  RETURN_IF_ERROR(study.Load());
  std::optional<ExampleFit> fit;
  std::vector<std::string> notes;
  if (!example.text.empty()) {
    ASSIGN_OR_RETURN(fit, SettleExample(&study, given, example, &notes));
  }
  ASSIGN_OR_RETURN(RuleDraft draft, DraftRules(&study, given, false, fit ? &*fit : nullptr));
  Proposal& proposal = draft.proposal;
  proposal.example = fit;
  proposal.notes.insert(proposal.notes.begin(), notes.begin(), notes.end());
  RETURN_IF_ERROR(DropChanceRules(survey, given, &proposal.rules, &proposal.notes));
  ASSIGN_OR_RETURN(mapping::Mapping in_force, WriteProposal(given, &proposal));
  // What a trusting draft would add to the rules in force is doubtful.
  if (draft.doubts) {
    ASSIGN_OR_RETURN(RuleDraft more, DraftRules(&study, in_force, true, nullptr));
    proposal.doubtful = std::move(more.proposal.rules);
    RETURN_IF_ERROR(DropChanceRules(survey, in_force, &proposal.doubtful, &proposal.notes));
    const auto wider =
        mapping::Mapping::Parse(WithDoubtful(ProposalText(proposal, given.text()), nullptr), "");
    const auto gives_files = [&in_force](const ProposedRule& rule) {
      return MayGiveFiles(rule, in_force);
    };
    if (wider.ok() && std::ranges::any_of(proposal.doubtful, gives_files)) {
      ASSIGN_OR_RETURN(const MappingTrial trusting, TryMapping(survey, *wider));
      NoteLacks(trusting, &proposal.doubtful);
    }
  }
  ASSIGN_OR_RETURN(MappingTrial trial, TryMapping(survey, in_force));
  // `states` has an entry for each file. Without any uploads, all rules would seem to lack files.
  if (!draft.states.empty()) NoteLacks(trial, &proposal.rules);
  if (SetDoubtfulAside(&proposal)) {
    ASSIGN_OR_RETURN(in_force, WriteProposal(given, &proposal));
    ASSIGN_OR_RETURN(trial, TryMapping(survey, in_force));
  }
  CountProposedFiles(study.index, draft.states, trial, &proposal);
  proposal.doubts_about_files = std::ranges::any_of(
      proposal.doubtful,
      [&in_force](const ProposedRule& rule) { return MayGiveFiles(rule, in_force); });
  if (!given.text().empty()) {
    ASSIGN_OR_RETURN(const auto findings, CheckMapping(survey, given, proposal.files_in_all > 0));
    for (const CheckResult& finding : findings) {
      if (!finding.result.ok())
        proposal.notes.push_back("A rule that was kept is wrong: " + finding.result.message() +
                                 ".");
    }
  }
  RETURN_IF_ERROR(WriteProposal(given, &proposal).status());
  ASSIGN_OR_RETURN(proposal.text, MarkDoubtfulFiles(survey, proposal.text));
  return std::move(proposal);
}

Msg MappingGap::ToMsg() const {
  return Msg("the rows of packages lead to {} {file|files} that no rule assigns, such as {}",
             {CountMsg(files.size()), ReadableText(*files.begin())});
}

Result<MappingGap> FindMappingGap(Survey* survey, const mapping::Mapping& mapping) {
  MappingGap gap;
  ASSIGN_OR_RETURN(std::vector<std::string> paths, survey->ListFiles());
  if (paths.empty()) return gap;
  Study study(survey, std::move(paths));
  RETURN_IF_ERROR(study.Load());
  // A rule that is doubtful already must not be offered twice.
  const auto trusting = mapping::Mapping::Parse(WithDoubtful(mapping.text(), nullptr), "");
  const mapping::Mapping& known = trusting.ok() ? *trusting : mapping;
  ASSIGN_OR_RETURN(RuleDraft draft, DraftRules(&study, known, false, nullptr));
  std::vector<ProposedRule>& rules = draft.proposal.rules;
  RETURN_IF_ERROR(DropNamedChanceRules(survey, known, &rules));
  RETURN_IF_ERROR(AddWatchedRules(study.fields, study.index, known, &rules));
  const bool awaits_answer = HasLineOfDoubt(mapping.text());
  if (rules.empty() && !awaits_answer) return gap;
  gap.text = mapping.text() + DoubtfulText(rules);
  const auto wider = mapping::Mapping::Parse(WithDoubtful(gap.text, nullptr), "");
  if (!wider.ok()) return gap;  // TOML cannot add a rule to a list that is written in one line
  RETURN_IF_ERROR(AddFurtherFiles(survey, awaits_answer ? mapping : known, *wider, &gap));
  return gap;
}

}  // namespace kembar::propose
