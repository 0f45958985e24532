// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/work_units.h"

#include <algorithm>
#include <optional>
#include <sstream>
#include <utility>

#include "replicator/base/config_text.h"
#include "tools/office/propose/draft.h"
#include "tools/office/propose/proposal_text.h"

namespace kembar::propose {
namespace {

constexpr size_t kUnitNamesShown = 4;

// Nothing: the mapping has no rule that could get the key `unit` for this table.
std::optional<TableName> PackageTableAbove(const mapping::Mapping& mapping, TableName table) {
  while (const mapping::MemberTable* const member = mapping.FindMember(table))
    table = member->parent;
  return mapping.FindPackage(table) != nullptr ? std::optional(table) : std::nullopt;
}

bool SaysUnits(const mapping::Mapping& mapping) {
  const auto has_key = [](const auto& rule) { return !rule.unit.empty(); };
  return mapping.unit_table() || std::ranges::any_of(mapping.packages(), has_key) ||
         std::ranges::any_of(mapping.members(), has_key);
}

// The keys `unit` and `name` each take one column, and have no condition.
bool FitsUnitKeys(const UnitLink& found) {
  const Link& link = *found.link;
  return link.where.empty() && link.field->IsColumn() && link.value == link.field->value &&
         found.name->IsColumn();
}

std::vector<std::string> SomeUnitNames(const Field& field) {
  std::vector<std::string> names;
  for (const Value& name : *field.sample) {
    if (names.size() == kUnitNamesShown) break;
    if (name && !name->empty() && std::ranges::count(names, *name) == 0) names.push_back(*name);
  }
  return names;
}

}  // namespace

Result<std::vector<UnitCandidate>> FindUnitCandidates(Survey* survey,
                                                      const mapping::Mapping& mapping) {
  std::vector<UnitCandidate> candidates;
  if (SaysUnits(mapping) || mapping.packages().empty()) return candidates;
  ASSIGN_OR_RETURN(std::vector<std::string> paths, survey->ListFiles());
  Study study(survey, std::move(paths));
  RETURN_IF_ERROR(study.Load());
  ASSIGN_OR_RETURN(const RuleDraft draft,
                   DraftRules(&study, mapping, /*trusting=*/false, /*example=*/nullptr));
  for (const UnitLink& found : draft.units) {
    const TableName& holder = study.fields.table(found.link->child).name;
    const std::optional<TableName> packages = PackageTableAbove(mapping, holder);
    if (!packages || !FitsUnitKeys(found)) continue;
    const TableName& table = study.fields.table(found.link->parent).name;
    // Tenders and purchases without tender have their own tables, but the same work units.
    const auto serves_other_packages = [&](const UnitCandidate& one) {
      const auto is_rival = [&](const TableName& other) {
        return PackageTableAbove(mapping, other) == packages;
      };
      return one.units.table == table && one.column == found.link->value &&
             std::ranges::none_of(one.holders, is_rival);
    };
    const auto same = std::ranges::find_if(candidates, serves_other_packages);
    if (same != candidates.end()) {
      same->holders.push_back(holder);
    } else {
      candidates.push_back(
          {{table, found.name->value}, found.link->value, {holder}, SomeUnitNames(*found.name)});
    }
  }
  return candidates;
}

Result<std::string> WithUnits(const mapping::Mapping& mapping, const UnitCandidate& chosen) {
  std::string text;
  bool takes_unit = false, in_note = false;
  std::istringstream lines(mapping.text());
  for (std::string line; std::getline(lines, line);) {
    line += "\n";
    // The note that asks for the work units ends with an empty comment.
    if (line.starts_with("# " + std::string(kUnitNoteBegins))) in_note = true;
    in_note = in_note && line.starts_with('#');
    if (!in_note) text += line;
    if (line == "#\n") in_note = false;
    if (line.starts_with('[')) takes_unit = line == "[[package]]\n" || line == "[[member]]\n";
    const auto is_named = [&line](const TableName& holder) {
      return line == KeyLine("table", holder.Display());
    };
    if (takes_unit && std::ranges::any_of(chosen.holders, is_named))
      text += KeyLine("unit", chosen.column);
  }
  text += "\n# A person has chosen this table as that of the work units.\n" +
          RuleLines({"unit", chosen.units.table.Display(), "", KeyLine("name", chosen.units.name)});
  ASSIGN_OR_RETURN(const auto changed, mapping::Mapping::Parse(text, "the proposal"));
  for (const TableName& holder : chosen.holders) {
    const mapping::PackageTable* const package = changed.FindPackage(holder);
    const mapping::MemberTable* const member = changed.FindMember(holder);
    if ((package != nullptr && !package->unit.empty()) ||
        (member != nullptr && !member->unit.empty()))
      continue;
    return Status(Code::kInvalid,
                  Msg("cannot add the work units to the rule for {}", {holder.Display()}),
                  Msg("see {}", {"docs/reference/mapping.md"}));
  }
  return text;
}

}  // namespace kembar::propose
