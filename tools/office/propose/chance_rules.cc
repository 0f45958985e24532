// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/chance_rules.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "replicator/base/config_text.h"
#include "tools/office/propose/preview.h"

namespace kembar::propose {
namespace {

constexpr size_t kRefutingPackagesMin = 3;

// Rules that do not go together cannot be tried. Their trial is empty, so it refutes nothing.
Result<MappingTrial> TryWithRules(Survey* survey, std::string text,
                                  const std::vector<ProposedRule>& rules) {
  for (const ProposedRule& rule : rules) text.append("\n").append(RuleLines(rule));
  const Result<mapping::Mapping> mapping = mapping::Mapping::Parse(text, "");
  if (!mapping.ok()) return MappingTrial();
  return TryMapping(survey, *mapping);
}

size_t FilesFoundBy(const MappingTrial& trial) {
  std::set<std::string_view> found;
  for (const PreviewPackage& package : trial.packages) {
    for (const auto& file : package.files) {
      if (!package.missing.contains(file.first)) found.insert(file.first);
    }
  }
  return found.size();
}

bool IsRefutedBy(const MappingTrial& trial, const ProposedRule& rule) {
  if (rule.rests_on == RuleBasis::kMore) return false;
  return std::ranges::any_of(trial.rules, [&rule](const auto& tried) {
    const RuleTrial& of = tried.second;
    return tried.first.Fits(RuleLines(rule)) && of.lacking == of.packages &&
           of.packages.size() >= kRefutingPackagesMin &&
           (rule.rests_on == RuleBasis::kNumbersOfFiles || !of.lacks_named_file);
  });
}

bool AnyLeadsTo(const std::vector<ProposedRule>& rules, const std::string& table) {
  return std::ranges::any_of(rules, [line = KeyLine("to", table)](const ProposedRule& rule) {
    return rule.keys.find(line) != std::string::npos;
  });
}

}  // namespace

Status DropChanceRules(Survey* survey, const mapping::Mapping& given,
                       std::vector<ProposedRule>* rules, std::vector<std::string>* notes) {
  if (std::ranges::count(*rules, RuleBasis::kMore, &ProposedRule::rests_on) == std::ssize(*rules))
    return {};
  ASSIGN_OR_RETURN(const MappingTrial with, TryWithRules(survey, given.text(), *rules));
  std::vector<ProposedRule> refuted, others;
  for (const ProposedRule& rule : *rules)
    (IsRefutedBy(with, rule) ? refuted : others).push_back(rule);
  if (refuted.empty()) return {};
  // A [[files]] rule goes too, if only refuted rules lead to its table.
  std::vector<ProposedRule> kept = others;
  std::erase_if(kept, [&](const ProposedRule& rule) {
    return rule.kind == "files" && AnyLeadsTo(refuted, rule.table) &&
           !AnyLeadsTo(others, rule.table);
  });
  ASSIGN_OR_RETURN(const MappingTrial without, TryWithRules(survey, given.text(), kept));
  // The third condition: more than half of the files must still be found without these rules.
  if (FilesFoundBy(without) * 2 <= FilesFoundBy(with)) return {};
  *rules = std::move(kept);
  for (const ProposedRule& rule : refuted) {
    std::string note =
        "This rule of chance was dropped. It rests on numbers alone, and fails for every "
        "package: " +
        RuleLines(rule);
    note.pop_back();
    std::ranges::replace(note, '\n', ' ');
    if (std::ranges::count(*notes, note) == 0) notes->push_back(std::move(note));
  }
  return {};
}

Status DropNamedChanceRules(Survey* survey, const mapping::Mapping& given,
                            std::vector<ProposedRule>* rules) {
  std::string unfolded = given.text();
  for (size_t at = 0; (at = unfolded.find("\n#", at)) != std::string::npos;) unfolded.erase(at, 2);
  std::vector<ProposedRule> kept = *rules;
  std::vector<std::string> notes;
  RETURN_IF_ERROR(DropChanceRules(survey, given, &kept, &notes));
  const auto is_named = [&unfolded](const std::string& note) { return unfolded.contains(note); };
  if (std::ranges::all_of(notes, is_named)) *rules = std::move(kept);
  return {};
}

}  // namespace kembar::propose
