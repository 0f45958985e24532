// SPDX-License-Identifier: Apache-2.0
// proposal_text.h — writes a proposal as a mapping file, with its evidence in comments.
//
// Thread-safety: pure functions.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tools/office/propose/file_tables.h"
#include "tools/office/propose/propose.h"

namespace kembar::propose {

std::string FilesEvidence(const FileTable& table);
// The keys of [[files]], but for `table` and `number`.
std::string FilesKeys(const FileTable& table);

std::string RuleLines(const ProposedRule& rule);
// The rules as comments, with their evidence.
std::string DoubtfulText(const std::vector<ProposedRule>& rules);

// One rule, by some of its lines.
struct RuleMark {
  std::string kind;
  std::vector<std::string> lines;  // each as KeyLine writes it
  auto operator<=>(const RuleMark&) const = default;

  bool Fits(std::string_view rule) const;  // as RuleLines writes it
};
// Puts doubtful rules in force, as confirmed ones: those with one of these marks, or all if null.
std::string WithDoubtful(std::string_view text, const std::set<RuleMark>* marks);
// A mapping has this line after a person has said that files outside the packages belong to
// tenders.
inline constexpr std::string_view kBidsOutsidePackages =
    "# Some files of tenders belong to no package. Add their rules, and run kembarctl mapping "
    "check.\n";
// Adds or removes the line kDoubtfulFiles. WithDoubtful removes it with the last doubtful rule. It
// always stays beside kBidsOutsidePackages.
std::string WithDoubtfulFiles(std::string text, bool doubtful);
// Turns the rules of a proposal that give files to packages into doubtful ones.
std::string WithoutFileRules(std::string_view text);

// `given` stays as it is, but for the list of what an earlier proposal left unassigned, and the
// doubtful rules that are proposed again.
std::string ProposalText(const Proposal& proposal, std::string_view given);

}  // namespace kembar::propose
