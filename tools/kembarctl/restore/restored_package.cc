// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/restore/restored_package.h"

#include <algorithm>

#include "tools/kembarctl/restore/repair_notes.h"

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

std::string WrittenOfPackageText(const RestoredPackage& done) {
  const auto table = [](const auto& one) {
    const auto& [name, rows] = one;
    return Columns(name.Display(), rows.inserted, rows.updated, rows.unchanged);
  };
  const auto file = [](const restore::PackageFiles::Write& one) {
    const Document& document = one.placed->document;
    return Columns(common::JsonPath(document.path), document.size, one.owner.Text());
  };
  return SayTable("TABLE {name} | INSERTED {inserted} | UPDATED {updated} | UNCHANGED {unchanged}",
                  done.rows.tables, table) +
         SayTable("FILE {path} | SIZE {bytes:bytes} | OWNER {owner}", done.files.write, file);
}

std::string NewerOfPackageText(const RestoredPackage& done) {
  std::string text =
      SayTable("CHANGED ROW {table} | KEY {key} | COLUMNS {columns}", done.rows.refused,
               [](const auto& row) { return Columns(row.table.Display(), row.key, row.columns); }) +
      SayTable("CHANGED FILE {path}", done.files.newer,
               [](const auto& path) { return Columns(common::JsonPath(path)); });
  if (done.files.taken.empty()) return text;
  return text +
         SayLine(
             "Warning: other packages have these paths now, and --overwrite replaces their "
             "files.") +
         SayTable("PACKAGE {package} | FILE {path}", done.files.taken,
                  [](const auto& one) { return Columns(one.package, common::JsonPath(one.path)); });
}

// It says that SPSE lacks nothing only if the log has nothing else of the package.
std::string NothingRestoredLine(const RestoredPackage& done) {
  if (done.has_deletions || done.earlier || !done.rows.misfits.empty() ||
      !done.rows.taken.empty() || !done.rows.tied.empty() || !done.files.taken.empty() ||
      !done.removed || !done.removed->empty() || (done.replaced && !done.replaced->empty()) ||
      !done.wanted.rekeyed.empty())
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
  if (!done.HasWork()) return NothingRestoredLine(done);
  if (done.dry_run) {
    return SayLine(
        "Nothing was changed. Without --dry-run, {package:tender} gets back {rows} {row|rows} and "
        "{files} {file|files}.",
        done.package, done.rows.Written(), done.files.write.size());
  }
  return SayLine(
      "Restored: {package:tender} has got back {rows} {row|rows} and {files} {file|files}.",
      done.package, done.rows.Written(), done.files.write.size());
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
  for (const std::string& item : wanted.left->items) {
    // `parents` were restored after all, because other rows need them.
    if (!rows.parents.contains(item)) ++tables[ParseItem(item).table];
  }
  return tables;
}

common::Json RestoredPackage::Json() const {
  const auto table = [](const auto& one) -> common::Json {
    return {{"name", one.first.Display()},
            {"inserted", one.second.inserted},
            {"updated", one.second.updated},
            {"unchanged", one.second.unchanged}};
  };
  const auto document = [](const restore::PackageFiles::Write& one) -> common::Json {
    return {{"path", common::JsonPath(one.placed->document.path)},
            {"bytes", one.placed->document.size},
            {"owner", one.owner.Text()},
            {"replaces", one.replaces}};
  };
  const auto newer_row = [](const restore::RowNote& row) -> common::Json {
    return {{"table", row.table.Display()}, {"key", row.key}, {"columns", row.columns}};
  };
  const auto newer_file = [](const std::string& path) -> common::Json {
    return {{"path", common::JsonPath(path)}};
  };
  const auto taken = [](const restore::PackageFiles::Taken& one) -> common::Json {
    return {{"package", one.package}, {"path", common::JsonPath(one.path)}};
  };
  const auto missing = [](const files::DocumentTrouble& one) -> common::Json {
    return {{"path", common::JsonPath(one.path)}, {"why", one.why}};
  };
  const auto rekeyed = [](const RekeyedRow& row) -> common::Json {
    return {{"table", row.table}, {"key", row.key}, {"new_key", row.new_key}, {"as_of", row.as_of}};
  };
  const restore::DocumentSnapshot& found = wanted.plan.files.found;
  const bool refused = Refused();
  common::Json json = {
      {"package", package},
      {"dry_run", dry_run},
      {"write_tried", write_tried},
      {"rows", refused ? 0 : rows.Written()},
      {"files", refused ? 0 : files.write.size()},
      {"bytes", refused ? 0 : files.bytes},
      {"skipped", files.there},
      {"tables", refused ? common::Json::array() : common::ListOf(rows.tables, table)},
      {"documents", refused ? common::Json::array() : common::ListOf(files.write, document)},
      {"newer_rows", common::ListOf(rows.refused, newer_row)},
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
  json.update(RepairNotesJson(rows));
  json["losses"] = restore::LossesJson(reported.losses);
  return json;
}

std::string RestoredPackage::Text() const {
  if (Refused()) return reported.WithReminder(NewerOfPackageText(*this) + TakenRowsText(rows));
  const restore::DocumentSnapshot& found = wanted.plan.files.found;
  const std::vector<files::DocumentTrouble>& lost = found.referenced.dangling;
  std::string text = HasWork() ? WrittenOfPackageText(*this) : "";
  text += NewerOfPackageText(*this) +
          SayTable("NOT IN THE LOG {path}", lost,
                   [](const auto& one) { return Columns(common::JsonPath(one.path)); }) +
          SayTable("RELEASED {path} | ORDER {order}", found.erased,
                   [](const auto& one) {
                     return Columns(common::JsonPath(one.placed.document.path), one.order);
                   }) +
          RepairNotesText(rows) + ReplacedFilesText(replaced) + RemovedDocumentsText(removed) +
          RekeyedRowsText(RekeyedRows(wanted)) + RestoredPackageLine(*this);
  if (HasNewer()) text += SayLine("The changed rows and files stay as they are.");
  if (not_tried) {
    text += Say("Note: the write was not tried, because {}. So it is not known whether the "
                "database accepts these rows.",
                {*not_tried}) +
            "\n";
  }
  text += LeftOfPackageText(*this) + ErasedFilesLine(found);
  if (lost.empty() && HasWork() && !dry_run && LeftTables().empty())
    text += NextText(Say("ask the committee to check this tender in SPSE."));
  if (never_had > 0) {
    text += Say("Warning: the log never had {} of its files.", {CountMsg(never_had)}) + "\n" +
            NextText(Say("ask the committee to upload them again in SPSE."));
  }
  return reported.WithReminder(text + EarlierAdvice(earlier));
}

int RestoredPackage::ExitCode() const {
  return reported.ExitCode(wanted.plan.files.found.referenced.dangling.empty() &&
                           !rows.LeavesRows());
}

Status RestoredPackage::Error() const {
  if (!Refused()) return {};
  return {Code::kDiverged,
          Msg("SPSE has rows or files of {} in another state; nothing was changed", {package}),
          Msg("--keep-newer brings back only what is missing; --overwrite also replaces what has "
              "changed")};
}

}  // namespace kembar::ctl
