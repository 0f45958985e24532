// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/setup/ask_units.h"

#include <chrono>
#include <vector>

#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "tools/office/propose/work_units.h"

namespace kembar::ctl {
namespace {

// The agent has not started yet, and a script may not know this question.
constexpr client::Millis kUnitsWait = std::chrono::minutes(1);
constexpr int kUnitsAttempts = 5;

void ShowUnitCandidate(size_t number, const propose::UnitCandidate& candidate) {
  std::vector<std::string> columns;
  columns.reserve(candidate.holders.size());
  for (const TableName& holder : candidate.holders)
    columns.push_back(holder.Display() + "." + candidate.column);
  NoteText("  " + std::to_string(number) + ". " + PlainLine(Join(candidate.names, "; ")));
  Note("     " + Msg("from {}, through {}",
                     {PlainLine(candidate.units.table.Display()), PlainLine(Join(columns, ", "))}));
}

}  // namespace

Result<std::string> AskForUnits(const Terminal& terminal, propose::Survey* survey,
                                const mapping::Mapping& mapping) {
  ASSIGN_OR_RETURN(const auto candidates, propose::FindUnitCandidates(survey, mapping));
  if (candidates.empty()) return std::string();
  Note(
      Msg("If Kembar knows the work units (satuan kerja), a committee's account can be limited to "
          "its own packages. Packages refer to these names:"));
  for (size_t i = 0; i < candidates.size(); ++i) ShowUnitCandidate(i + 1, candidates[i]);
  for (int attempt = 0; attempt < kUnitsAttempts; ++attempt) {
    const Result<std::string> typed = terminal.Ask(
        Msg("Which are the work units? Type the number, or Enter to skip"), "", kUnitsWait);
    if (!typed.ok() || typed->empty() || *typed == "-") break;
    if (size_t number = 0;
        ReadNumber(*typed, &number) && number >= 1 && number <= candidates.size())
      return propose::WithUnits(mapping, candidates[number - 1]);
    PrintError({Code::kInvalid, Msg("{} is not a number in this list", {Quoted(*typed)})});
  }
  Note(Msg("The packages have no work units. To add them later, see page 4 of the guide."));
  return std::string();
}

}  // namespace kembar::ctl
