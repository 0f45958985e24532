// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/choices.h"

#include <algorithm>
#include <map>
#include <set>

#include "replicator/base/config_text.h"
#include "tools/office/propose/proposal_text.h"

namespace kembar::propose {
namespace {

constexpr uint64_t kCodesOfPackageMax = 3;  // on average: a tender may be repeated
constexpr char kKeptEvidence[] = "This rule keeps a choice of the previous mapping.";

const SurveyedTable* SurveyedTableOf(const Survey& survey, const TableName& name) {
  const auto found = std::ranges::find(survey.tables(), name, &SurveyedTable::name);
  return found == survey.tables().end() ? nullptr : &*found;
}

// The columns that name a work unit, by their tables.
std::map<TableName, std::string> UnitColumnsOf(const mapping::Mapping& mapping) {
  std::map<TableName, std::string> columns;
  for (const mapping::PackageTable& rule : mapping.packages()) {
    if (!rule.unit.empty()) columns[rule.table] = rule.unit;
  }
  for (const mapping::MemberTable& rule : mapping.members()) {
    if (!rule.unit.empty()) columns.try_emplace(rule.table, rule.unit);
  }
  return columns;
}

// The rules that hold the choices, and the members between them and the packages.
class ChosenRules {
 public:
  // `new_links`: where both mappings tie a table to a package, the rule of `fresh` counts.
  ChosenRules(const Survey& survey, const mapping::Mapping& old, const mapping::Mapping& fresh,
              bool new_links)
      : survey_(survey), old_(old), fresh_(fresh), new_links_(new_links) {
    // Without their table, the keys of the units would be shown as their names.
    const std::optional<mapping::UnitTable>& names = old.unit_table();
    if (names && !Has(names->table, names->name)) return;
    units_ = UnitColumnsOf(old);
    std::erase_if(units_, [this](const auto& one) { return !Has(one.first, one.second); });
  }

  void AddPackage(const mapping::PackageTable& rule) {
    if (SurveyedTableOf(survey_, rule.table) == nullptr) return;
    const mapping::PackageTable* const guess = fresh_.FindPackage(rule.table);
    const auto column = [&](std::string mapping::PackageTable::*key) {
      if (Has(rule.table, rule.*key)) return rule.*key;
      return guess != nullptr ? guess->*key : std::string();
    };
    Add("package", rule.table,
        KeyLine("prefix", rule.prefix) + KeyLine("title", column(&mapping::PackageTable::title)) +
            KeyLine("value", column(&mapping::PackageTable::value)) +
            KeyLine("category", column(&mapping::PackageTable::category)) +
            (rule.watch ? "" : "watch = false\n"));
  }

  void AddUnits() {
    bool any = false;
    for (const auto& one : units_) any = Place(one.first, {}) || any;
    if (const std::optional<mapping::UnitTable>& names = old_.unit_table(); names && any)
      rules_.push_back(
          {"unit", names->table.Display(), kKeptEvidence, KeyLine("name", names->name)});
  }

  void AddCode(const CodeColumn& code) {
    // The survey does not list partitions.
    const bool is_listed = SurveyedTableOf(survey_, code.table) != nullptr;
    if (is_listed && (!Has(code.table, code.column) || !Place(code.table, {}))) return;
    if (std::ranges::count(codes_, code) == 0) codes_.push_back(code);
  }

  const std::vector<ProposedRule>& rules() const { return rules_; }
  Result<mapping::Mapping> ToMapping() const {
    std::string text;
    for (const ProposedRule& rule : rules_)
      text += (text.empty() ? "# " : "\n# ") + rule.evidence + "\n" + RuleLines(rule);
    return mapping::Mapping::Parse(text + CodeColumnLines(codes_), "the proposal");
  }

 private:
  bool Has(const TableName& table, const std::string& column) const {
    const SurveyedTable* const found = SurveyedTableOf(survey_, table);
    return found != nullptr &&
           std::ranges::count(found->columns, column, &SurveyedColumn::name) > 0;
  }

  void Add(const char* kind, const TableName& table, const std::string& keys) {
    placed_.insert(table);
    const std::string unit = units_.contains(table) ? units_.at(table) : "";
    rules_.push_back({kind, table.Display(), kKeptEvidence, keys + KeyLine("unit", unit)});
  }

  // Adds the members from this table up to a package. False: there is no such way.
  bool Place(const TableName& table, std::set<TableName> below) {
    if (placed_.contains(table)) return true;
    if (!below.insert(table).second) return false;
    std::vector<const mapping::MemberTable*> ways = {old_.FindMember(table),
                                                     fresh_.FindMember(table)};
    if (new_links_) std::ranges::reverse(ways);
    const auto way = std::ranges::find_if(ways, [&](const mapping::MemberTable* rule) {
      return rule != nullptr && Has(table, rule->column) &&
             (rule->only.where.empty() || Has(table, rule->only.where)) &&
             Place(rule->parent, below);
    });
    if (way == ways.end()) return false;
    const mapping::MemberTable& rule = **way;
    Add("member", table,
        KeyLine("column", rule.column) + KeyLine("parent", rule.parent.Display()) +
            KeyLine("where", rule.only.where) + KeyLine("is", rule.only.is) +
            (rule.confirmed ? "confirmed = true\n" : "") + (rule.watch ? "" : "watch = false\n"));
    return true;
  }

  const Survey& survey_;
  const mapping::Mapping &old_, &fresh_;
  const bool new_links_;
  std::map<TableName, std::string> units_;
  std::set<TableName> placed_;
  std::vector<ProposedRule> rules_;
  std::vector<CodeColumn> codes_;
};

}  // namespace

TenderExample SameExample(const std::string& text, const ExampleFit& fit) {
  return {text, [table = fit.table](const std::vector<ExampleFit>& fits) {
            const auto at = std::ranges::find(fits, table, &ExampleFit::table);
            return at == fits.end() ? std::nullopt : std::optional<size_t>(at - fits.begin());
          }};
}

std::optional<CodeColumn> CodeOfMember(const Survey& survey, const mapping::Mapping& mapping,
                                       const ExampleFit& fit) {
  const bool has_titles = !fit.title_column.empty() && fit.title.find(' ') != std::string::npos;
  if (has_titles || mapping.FindMember(fit.table) == nullptr) return std::nullopt;
  TableName above = fit.table;
  while (const mapping::MemberTable* const member = mapping.FindMember(above))
    above = member->parent;
  const SurveyedTable* const packages = SurveyedTableOf(survey, above);
  const SurveyedTable* const own = SurveyedTableOf(survey, fit.table);
  if (packages == nullptr || own == nullptr || fit.rows > kCodesOfPackageMax * packages->rows)
    return std::nullopt;
  if (fit.code) return fit.code;
  // Without a better one, the column of the code was taken for that of the titles.
  if (!fit.title_column.empty()) return CodeColumn{fit.table, fit.title_column};
  return own->key.size() == 1 ? std::optional(CodeColumn{fit.table, own->key[0]}) : std::nullopt;
}

Result<Proposal> KeepChoices(Survey* survey, const mapping::Mapping& old, Proposal fresh,
                             const std::string& example) {
  ASSIGN_OR_RETURN(const auto guess, mapping::Mapping::Parse(fresh.text, "the proposal"));
  const ExampleFit fit = fresh.example.value_or(ExampleFit());
  const std::optional<CodeColumn> code = CodeOfMember(*survey, old, fit);
  const bool names_packages = fresh.example && !code;
  const bool overrules = names_packages && old.FindPackage(fit.table) == nullptr;
  // A member that becomes the table of packages takes along the units and codes at it and below it.
  const bool rises = overrules && old.FindMember(fit.table) != nullptr &&
                     !(UnitColumnsOf(old).empty() && CodeColumnsOf(old.text()).empty());
  const auto choose = [&](bool new_links) {
    ChosenRules chosen(*survey, old, guess, new_links);
    for (const mapping::PackageTable& rule : old.packages()) {
      if (!overrules || guess.FindPackage(rule.table) != nullptr) chosen.AddPackage(rule);
    }
    if (rises) chosen.AddPackage(*guess.FindPackage(fit.table));
    chosen.AddUnits();
    for (const CodeColumn& one : CodeColumnsOf(old.text())) chosen.AddCode(one);
    if (code) chosen.AddCode(*code);
    return chosen;
  };
  // The old links are tried first. If the check finds any fault, the fresh ones are preferred.
  const ChosenRules as_before = choose(false);
  if (as_before.rules().empty()) return fresh;
  ASSIGN_OR_RETURN(mapping::Mapping kept, as_before.ToMapping());
  ASSIGN_OR_RETURN(const std::vector<CheckResult> findings, CheckMapping(survey, kept, false));
  const auto is_fault = [](const CheckResult& one) { return !one.result.ok(); };
  const ChosenRules chosen = choose(std::ranges::any_of(findings, is_fault));
  ASSIGN_OR_RETURN(kept, chosen.ToMapping());
  const TenderExample again = names_packages ? SameExample(example, fit) : TenderExample();
  ASSIGN_OR_RETURN(Proposal proposal, ProposeMapping(survey, kept, again));
  proposal.rules.insert(proposal.rules.begin(), chosen.rules().begin(), chosen.rules().end());
  return proposal;
}

std::vector<Msg> LostChoices(const Survey& survey, const mapping::Mapping& old,
                             const mapping::Mapping& now) {
  std::vector<Msg> lost;
  const auto has_titles = [](const mapping::PackageTable& rule) { return !rule.title.empty(); };
  // A rule for a table that is not there has given nothing, unless that table was renamed.
  const auto counts = [&survey](const TableName& table, bool has_none) {
    return has_none || SurveyedTableOf(survey, table) != nullptr;
  };
  for (const mapping::PackageTable& rule : old.packages()) {
    const mapping::PackageTable* const same = now.FindPackage(rule.table);
    const bool stays =
        same != nullptr ? has_titles(*same) : std::ranges::any_of(now.packages(), has_titles);
    if (has_titles(rule) && !stays) {
      lost.push_back(
          Msg("Warning: the new mapping has no titles. The current one takes them from {}.",
              {rule.table.Display() + "." + rule.title}));
    }
  }
  const std::vector<CodeColumn> codes = CodeColumnsOf(now.text());
  for (const CodeColumn& code : CodeColumnsOf(old.text())) {
    if (std::ranges::count(codes, code) > 0) continue;
    lost.push_back(Msg("Warning: the new mapping lacks the tender codes in {}.",
                       {code.table.Display() + "." + code.column}));
  }
  const std::map<TableName, std::string> units = UnitColumnsOf(now);
  for (const auto& [table, column] : UnitColumnsOf(old)) {
    if (units.contains(table) || !counts(table, units.empty())) continue;
    lost.push_back(
        Msg("Warning: the new mapping lacks the work units in {}. Add them as page 4 of the guide "
            "shows, or accounts with a work unit will not see new packages.",
            {table.Display() + "." + column}));
  }
  return lost;
}

}  // namespace kembar::propose
