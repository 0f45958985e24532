// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/restored_package.h"

#include <algorithm>

#include "tools/kembarctl/restore/repair_report.h"

namespace kembar::ctl {
namespace {

struct RekeyedRow {
  std::string table, key, new_key;
  uint64_t as_of = 0;
};

// The newest come first.
std::vector<RekeyedRow> RekeyedRows(const restore::WantedPackage& wanted) {
  std::vector<RekeyedRow> rows;
  for (const auto& [item, next] : wanted.rekeyed) {
    const ItemName old = ParseItem(item);
    rows.push_back({old.table.Display(), old.key, ParseItem(next.item).key, next.as_of});
  }
  std::ranges::stable_sort(rows, std::greater(), &RekeyedRow::as_of);
  return rows;
}

std::string RekeyedRowsText(const std::vector<RekeyedRow>& rows) {
  constexpr size_t kRowsShown = 5;
  if (rows.empty()) return "";
  return SayLine(
             "SPSE has replaced these rows by equal ones with new keys. They are not restored, and "
             "neither are deleted rows that referred to them. To have both rows, repeat the "
             "command with --keep-newer --as-of RECORD --also TABLE.") +
         SayTable(
             "TABLE {table} | KEY {key} | NEW KEY {new_key} | RECORD {as_of:plain}",
             FirstShown(rows, kRowsShown),
             [](const auto& row) { return Columns(row.table, row.key, row.new_key, row.as_of); }) +
         NotShownLine(rows.size(), kRowsShown);
}

// It says that SPSE lacks nothing only if the log has nothing else of the package.
std::string NothingRestoredLine(const RestoredPackage& done) {
  if (done.has_deletions || done.earlier || !done.report.misfits.empty() ||
      done.report.HasConflict() || !done.removed || !done.removed->empty() ||
      (done.replaced && !done.replaced->empty()) || !done.wanted.rekeyed.empty())
    return SayLine("Nothing was restored.");
  if (!done.has_as_of) {
    return SayLine("Nothing was restored: SPSE lacks nothing that the log has of {package:tender}.",
                   done.package);
  }
  return SayLine(
      "Nothing was restored: SPSE lacks nothing that the log has of {package:tender} at that "
      "recovery point.",
      done.package);
}

std::string RestoredPackageLine(const RestoredPackage& done) {
  if (!done.report.HasWork()) return NothingRestoredLine(done);
  if (done.dry_run) {
    return SayLine(
        "Nothing was changed. Without --dry-run, {package:tender} gets back {rows} {row|rows} and "
        "{files} {file|files}.",
        done.package, done.report.Total().Written(), done.report.files.brought.size());
  }
  return SayLine(
      "Restored: {package:tender} has got back {rows} {row|rows} and {files} {file|files}.",
      done.package, done.report.Total().Written(), done.report.files.brought.size());
}

std::string LeftOfPackageText(const RestoredPackage& done) {
  std::string text = SharedChangesText(done.shared);
  const Result<restore::UnrestoredRows>& left = done.wanted.left;
  if (done.shared.empty() && left.ok() && !left->packages.empty()) {
    text += SayLine(
        "Warning: the same transaction deleted rows of {left_packages}. Restore each of these "
        "packages separately.",
        left->packages);
  }
  const std::map<TableName, uint64_t> tables = done.LeftTables();
  if (tables.empty()) return text;
  return text +
         SayLine(
             "Warning: these rows were deleted with the package, but are not restored. No rule and "
             "no foreign key ties them to it.") +
         RowsByTableText(tables) + SayLine("If they belong to it, this command brings them back:") +
         "  " + done.left_command + "\n";
}

}  // namespace

std::map<TableName, uint64_t> RestoredPackage::LeftTables() const {
  std::map<TableName, uint64_t> tables;
  if (!wanted.left.ok()) return tables;
  for (const std::string& item : wanted.left->items) ++tables[ParseItem(item).table];
  return tables;
}

common::Json RestoredPackage::Json() const {
  const auto document = [](const restore::BroughtFile& one) -> common::Json {
    return {{"path", common::JsonPath(one.path())},
            {"bytes", one.placed.document.size},
            {"owner", one.owner ? common::Json(one.owner->Text()) : common::Json()},
            {"replaces", one.replaces}};
  };
  const auto newer_file = [](const std::string& path) -> common::Json {
    return {{"path", common::JsonPath(path)}};
  };
  const auto taken = [](const restore::TakenFile& one) -> common::Json {
    return {{"package", one.package}, {"path", common::JsonPath(one.path)}};
  };
  const auto missing = [](const files::DocumentTrouble& one) -> common::Json {
    return {{"path", common::JsonPath(one.path)}, {"why", one.why}};
  };
  const auto rekeyed = [](const RekeyedRow& row) -> common::Json {
    return {{"table", row.table}, {"key", row.key}, {"new_key", row.new_key}, {"as_of", row.as_of}};
  };
  const restore::DocumentSnapshot& found = wanted.plan.files.found;
  const restore::FilesReport& files = report.files;
  uint64_t bytes = 0;
  for (const restore::BroughtFile& one : files.brought) bytes += one.placed.document.size;
  common::Json json = {
      {"package", package},
      {"dry_run", dry_run},
      {"write_tried", report.write_tried},
      {"rows", report.Total().Written()},
      {"files", files.brought.size()},
      {"bytes", bytes},
      {"skipped", files.there},
      {"documents", common::ListOf(files.brought, document)},
      {"newer_files", common::ListOf(files.newer, newer_file)},
      {"taken_files", common::ListOf(files.taken, taken)},
      {"missing", common::ListOf(found.referenced.dangling, missing)},
      {"earlier", EarlierJson(earlier)},
      {"replaced_files", ReplacedFilesJson(replaced)},
      {"removed_documents", RemovedDocumentsJson(removed)},
      {"rekeyed_rows", common::ListOf(RekeyedRows(wanted), rekeyed)},
      {"released", restore::ErasedDocumentsJson(found.erased)},
      {"left_tables", common::OrNull(wanted.left.ok(), RowsByTableJson(LeftTables()))},
      {"left_packages", wanted.left.ok() ? common::Json(wanted.left->packages) : common::Json()},
      {"shared_changes", SharedChangesJson(shared)},
      {"seconds", seconds}};
  json.update(RestoreJson(report, "newer_rows"));
  json["losses"] = restore::LossesJson(reported.losses);
  return json;
}

std::string RestoredPackage::Text() const {
  const std::string conflicts = ConflictsText(report, SIZE_MAX);
  if (report.refused) return reported.WithReminder(conflicts);
  const restore::DocumentSnapshot& found = wanted.plan.files.found;
  const std::vector<files::DocumentTrouble>& lost = found.referenced.dangling;
  std::string text =
      WrittenText(report) + conflicts +
      SayTable("NOT IN THE LOG {path}", lost,
               [](const auto& one) { return Columns(common::JsonPath(one.path)); }) +
      SayTable("RELEASED {path} | ORDER {order}", found.erased,
               [](const auto& one) {
                 return Columns(common::JsonPath(one.placed.document.path), one.order);
               }) +
      FittingText(report) + ReplacedFilesText(replaced) + RemovedDocumentsText(removed) +
      RekeyedRowsText(RekeyedRows(wanted)) + RestoredPackageLine(*this);
  if (!report.staying.empty() || !report.files.newer.empty())
    text += SayLine("The changed rows and files stay as they are.");
  if (report.not_tried) {
    text += Say("Note: the write was not tried, because {}. So it is not known whether the "
                "database accepts these rows.",
                {*report.not_tried}) +
            "\n";
  }
  text += LeftOfPackageText(*this) + ErasedFilesLine(found);
  if (lost.empty() && report.HasWork() && !dry_run && LeftTables().empty())
    text += NextText(Say("ask the committee to check this tender in SPSE."));
  if (never_had > 0) {
    text += Say("Warning: the log never had {} of its files.", {CountMsg(never_had)}) + "\n" +
            NextText(Say("ask the committee to upload them again in SPSE."));
  }
  return reported.WithReminder(text + EarlierAdvice(earlier));
}

int RestoredPackage::ExitCode() const {
  return reported.ExitCode(wanted.plan.files.found.referenced.dangling.empty() &&
                           !report.LeavesRows());
}

Status RestoredPackage::Error() const {
  if (!report.refused) return {};
  return {Code::kDiverged,
          Msg("SPSE has rows or files of {} in another state; nothing was changed", {package}),
          Msg("--keep-newer brings back only what is missing; --overwrite also replaces what has "
              "changed")};
}

}  // namespace kembar::ctl
