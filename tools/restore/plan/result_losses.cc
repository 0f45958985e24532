// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/result_losses.h"

#include <algorithm>

#include "tools/restore/plan/log_losses.h"

namespace kembar::restore {
namespace {

bool IsAsPlanned(const TableFinding& table, const DatabaseCopy& copy, const Losses& shown) {
  // Rows count as missing and as extra if they differ in their key, or have none.
  const bool paired = table.missing == table.extra && !table.columns_differing.empty();
  const Loss refused{LossKind::kRefusedRows, {}, {table.name.Display()}, {.rows = table.missing}};
  if (!paired && (table.extra != 0 || (table.missing != 0 && !IsCovered(refused, shown))))
    return false;
  // The log has no row of it.
  if (table.rows == 0 && copy.captured.incomplete.contains(table.name)) return true;
  const auto named = copy.unknowns.values.find(table.name);
  if (named == copy.unknowns.values.end()) return table.Equal();
  const auto is_named = [&](const std::string& column) { return named->second.contains(column); };
  return !table.absent && std::ranges::all_of(table.columns_differing, is_named) &&
         std::ranges::all_of(table.columns_missing, is_named) &&
         std::ranges::all_of(table.columns_extra, is_named);
}

}  // namespace

Losses UnplannedRows(const CompareReport& report, const DatabaseCopy& copy, const Losses& shown) {
  Losses losses;
  for (const TableFinding& table : report.tables) {
    if (IsAsPlanned(table, copy, shown)) continue;
    losses.push_back(
        {LossKind::kRowsDiffer,
         Msg("table {} is not as in the log: {} rows are missing, {} differ, {} are extra",
             {table.name.Display(), table.missing, table.differing, table.extra}),
         {table.name.Display()},
         CostOfRows({std::max(table.missing, table.extra) + table.differing, table.packages}),
         Msg("remove the cause, and type the command again")});
  }
  return losses;
}

Losses UnplannedFiles(const std::vector<files::DocumentTrouble>& troubles, const FilesCopy& copy) {
  if (troubles.empty()) return {};
  NamedFiles files;
  for (const files::DocumentTrouble& one : troubles)
    files.Add(one.package, common::JsonPath(one.path), copy.found.referenced);
  return {{LossKind::kFilesDiffer,
           Msg("files could not be restored, such as {} ({})",
               {common::JsonPath(troubles[0].path), troubles[0].why}),
           files.paths, files.cost, Msg("remove the cause, and type the command again")}};
}

Losses LossesOfRefused(const std::vector<RefusedPart>& refused) {
  Losses losses;
  std::set<std::string> names;
  std::vector<std::string> reasons;
  for (const RefusedPart& part : refused) {
    if (part.not_valid) {
      losses.push_back(
          {LossKind::kNotValid,
           Msg("rows violate {}, so it is NOT VALID: {}", {part.object.name, part.reason}),
           {part.object.name}});
    } else if (names.insert(part.What()).second) {
      reasons.push_back(part.What() + ": " + part.reason);
    }
  }
  if (!names.empty()) {
    losses.push_back(
        {LossKind::kRefusedParts,
         Msg("parts of the database were refused, such as {}", {AbbreviatedList(reasons)}), names});
  }
  return losses;
}

void ForgetStayingFiles(const FilesCopy& copy, Losses* losses) {
  const auto loss = std::ranges::find(*losses, LossKind::kMissingFiles, &Loss::kind);
  if (loss == losses->end() || copy.staying.empty()) return;
  for (const std::string& path : copy.staying) loss->subjects.erase(common::JsonPath(path));
  NamedFiles left;
  for (const files::DocumentTrouble& one : copy.found.referenced.dangling) {
    if (!copy.staying.contains(one.path))
      left.Add(one.package, common::JsonPath(one.path), copy.found.referenced);
  }
  // Files may lack for other reasons, and their packages cannot be told apart any more.
  if (left.paths == loss->subjects) loss->cost = left.cost;
  loss->cost.files = loss->subjects.size();
  loss->what = Msg("the log lacks these needed files: {}", {AbbreviatedList(loss->subjects)});
  if (loss->subjects.empty()) losses->erase(loss);
}

void SettleFileLosses(std::set<std::string> staying, bool single_files, RestorePlan* plan) {
  if (single_files)
    std::erase_if(plan->losses, [](const Loss& one) { return one.kind == LossKind::kInitialSync; });
  if (staying.empty()) return;
  FilesCopy& files = plan->files;
  files.staying = std::move(staying);
  ForgetStayingFiles(files, &plan->losses);
  std::erase_if(files.found.referenced.dangling,
                [&files](const auto& one) { return files.staying.contains(one.path); });
  plan->notes.push_back(Msg(
      "These files are not in the log yet, but the folder has them, and they fit their rows: {}.",
      {AbbreviatedList(files.staying)}));
}

bool IsForeseen(const Loss& loss, const Losses& shown, bool refused) {
  using enum LossKind;
  const auto has = [&shown](LossKind kind) { return FindLoss(shown, kind) != nullptr; };
  if (IsCovered(loss, shown)) return true;
  if (loss.kind == kChangedTarget) return false;
  if (loss.kind == kFilesDiffer) return has(kAbsentContents);
  return has(kDamagedRecords) ||
         (refused && (has(kOlderServer) || has(kFormerServer) || has(kExtension)));
}

}  // namespace kembar::restore
