// SPDX-License-Identifier: Apache-2.0
// cmd_compare.cc — `compare postgres` and `compare documents`: compare a database or a directory
// with the log, package by package.
#include "tools/kembarctl/restore/cmd_compare.h"

#include <map>

#include "node/service/config_file.h"
#include "replicator/base/join.h"
#include "tools/common/history/log_reader.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/office/takeover/fill.h"
#include "tools/restore/files/restore.h"
#include "tools/restore/plan/cut.h"
#include "tools/restore/plan/folder_comparison.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/remote_plan.h"

namespace kembar::ctl {
namespace {

struct CompareOptions {
  std::string dsn, thresholds, date;
  std::string dir;
};

// ---- compare postgres --------------------------------------------------------------------------

using restore::PackageFinding;

// A table shows at most this many kinds of differences for one package. JSON is not cut.
constexpr size_t kGroupsShown = 6;

const char* RowStateName(restore::RowState state) {
  static constexpr const char* kStates[] = {"differs", "missing", "extra"};  // as RowState
  return kStates[static_cast<size_t>(state)];
}

common::Json RowJson(const restore::RowFinding& row) {
  return {{"table", row.table.Display()},
          {"key", row.key},
          {"state", RowStateName(row.state)},
          {"columns", row.columns}};
}

common::Json FindingJson(const PackageFinding& package) {
  return {{"package", package.package},
          {"title", package.title},
          {"value", package.value},
          {"rows", common::ListOf(package.rows, RowJson)},
          {"rows_total", package.rows_total}};
}

common::Json TableJson(const restore::TableFinding& table) {
  return {{"name", table.name.Display()},
          {"rows", table.rows},
          {"identical", table.identical},
          {"differing", table.differing},
          {"missing", table.missing},
          {"extra", table.extra},
          {"absent", table.absent},
          {"columns_missing", table.columns_missing},
          {"columns_extra", table.columns_extra}};
}

uint64_t RowsOfAllTables(const restore::CompareReport& report,
                         uint64_t restore::TableFinding::*count) {
  uint64_t sum = 0;
  for (const restore::TableFinding& table : report.tables) sum += table.*count;
  return sum;
}

// Groups the rows of a table that differ alike: "jadwal 3 rows: dtj_tglakhir".
std::string DifferencesText(const PackageFinding& package) {
  using Kind = std::pair<std::string, std::string>;  // the table, and how its rows differ
  std::vector<Kind> kinds;                           // in the order of their first rows
  std::map<Kind, std::vector<std::string>> keys;
  for (const restore::RowFinding& row : package.rows) {
    const std::string table = row.table.Display();
    std::string how =
        row.state == restore::RowState::kDiffers ? "" : std::string(" ") + RowStateName(row.state);
    if (!row.columns.empty()) how += ": " + Join(row.columns, ", ");
    const Kind kind(table.substr(table.find('.') + 1), how);
    if (!keys.contains(kind)) kinds.push_back(kind);
    keys[kind].push_back(row.key);
  }
  std::vector<std::string> parts;
  for (const Kind& kind : kinds) {
    if (parts.size() == kGroupsShown) return Join(parts, "; ") + "; " + Say("and more");
    const std::vector<std::string>& rows = keys.at(kind);
    parts.push_back(kind.first + " " +
                    (rows.size() == 1 ? rows[0] : Say("{} {row|rows}", {CountMsg(rows.size())})) +
                    kind.second);
  }
  return Join(parts, "; ");
}

std::string DifferingPackagesText(const restore::CompareReport& report) {
  std::vector<std::array<common::Json, 4>> rows;
  for (const PackageFinding& one : report.missing)
    rows.push_back(
        Columns(one.package, "missing", one.value, SayLine("{rows} {row|rows}", one.rows_total)));
  for (const PackageFinding& one : report.differing)
    rows.push_back(Columns(one.package, "differing", one.value, DifferencesText(one)));
  for (const PackageFinding& one : report.extra)
    rows.push_back(Columns(one.package, "extra", one.value, DifferencesText(one)));
  return SayTable("PACKAGE {package} | STATE {state} | VALUE {value:rupiah} | WHAT {what}", rows,
                  [](const auto& row) { return row; });
}

Result<DatabaseComparison> RunComparePostgres(Context* context, const CompareOptions& options) {
  // Today is the date in the machine's time zone.
  const std::string date = options.date.empty() ? FormatTime(WallUs()).substr(0, 10) : options.date;
  if (!IsDate(date)) {
    return WrongUsage(Msg("--date {} is not a date", {date}), Msg("such as 2026-11-24"));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  restore::Thresholds thresholds = restore::Thresholds::BuiltIn();
  if (const std::string& path = options.thresholds; !path.empty()) {
    ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
    ASSIGN_OR_RETURN(thresholds, restore::Thresholds::Parse(text, path));
  }
  ASSIGN_OR_RETURN(const v1::AsOf as_of, context->AsOf());
  const restore::CompareOptions comparing{options.dsn, as_of, context->selected.source, packages};
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  ASSIGN_OR_RETURN(
      const restore::CompareReport report,
      restore::Compare(log.get(), comparing, ShowProgress(Msg("compare"))).Prepend(Msg("compare")));
  return DatabaseComparison{report, restore::SumByMethod(report.missing, thresholds, date)};
}

// ---- compare documents -------------------------------------------------------------------------

using restore::FileFinding;
using restore::FileState;

const char* FileStateName(FileState state) {
  static constexpr const char* kStates[] = {"identical", "differs", "missing", "extra"};
  return kStates[static_cast<size_t>(state)];
}

struct DocumentsComparison {
  restore::FolderComparison found;

  common::Json Json() const {
    const auto file = [](const FileFinding& one) -> common::Json {
      return {{"path", common::JsonPath(one.path)},
              {"state", FileStateName(one.state)},
              {"what", one.what}};
    };
    const auto package = [&file](const auto& one) -> common::Json {
      return {{"package", one.first}, {"documents", common::ListOf(one.second, file)}};
    };
    return {{"identical", found.identical.packages.size()},
            {"differing", common::ListOf(found.differing.packages, package)},
            {"missing", common::ListOf(found.missing.packages, package)},
            {"extra", common::ListOf(found.extra.packages, package)},
            {"documents",
             {{"identical", found.identical.files},
              {"differing", found.differing.files},
              {"missing", found.missing.files},
              {"extra", found.extra.files}}}};
  }
  std::string Text() const {
    const auto groups = {&found.missing, &found.differing, &found.extra};
    std::vector<std::string> keys;
    for (const auto* group : groups) {
      for (const auto& [key, files] : group->packages) keys.push_back(key);
    }
    const PackageLabels labels = LabelSource::Ask(keys);
    const auto file = [](const FileFinding& one) {
      return Columns(common::JsonPath(one.path), FileStateName(one.state), one.what);
    };
    std::string text;
    for (const auto* group : groups) {
      for (const auto& [key, files] : group->packages) {
        text += Say(TenderWithKeyMsg(LabelIn(labels, key))) + "\n" +
                SayTable("  DOCUMENT {path} | STATE {state} | WHAT {what}", files, file);
      }
    }
    return text + SayLine(
                      "documents: {documents.identical} identical, {documents.differing} "
                      "differing, {documents.missing} missing, {documents.extra} extra",
                      found.identical.files, found.differing.files, found.missing.files,
                      found.extra.files);
  }
  int ExitCode() const { return found.Identical() ? kExitOk : kExitFailed; }
};

Result<restore::DocumentSnapshot> DocumentsToCompare(Context* context, const std::string& dir) {
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  const bool of_files = context->restore_target.IsLastGoodFiles();
  ASSIGN_OR_RETURN(const v1::AsOf as_of, of_files ? Result<v1::AsOf>(v1::AsOf()) : context->AsOf());
  ASSIGN_OR_RETURN(const uint64_t good_files, of_files ? restore::FindLastGoodFiles(context->handle)
                                                       : Result<uint64_t>(uint64_t{0}));
  ASSIGN_OR_RETURN(restore::DocumentSnapshot found,
                   restore::ListFilesOfPlan(context->handle, as_of, packages,
                                            context->restore_target.IsLastGood(), good_files,
                                            context->restore_target.point.time_us()));
  const restore::ReferencedDocuments& referenced = found.referenced;
  if (const size_t in_vain = referenced.dangling.size() + referenced.differing.size();
      in_vain > 0) {
    Note(
        Msg("Warning: {} {file|files} that rows lead to {is|are} not in the log, or {differs from "
            "its row|differ from their rows}.",
            {CountMsg(in_vain)}));
  }
  if (!found.outdated.empty()) {
    Note(
        Msg("Warning: the newest contents of {} {file|files} never arrived, so an earlier version "
            "is compared.",
            {CountMsg(found.outdated.size())}));
  }
  RETURN_IF_ERROR(restore::ChooseVersionsOfFolder(dir, &found));
  ASSIGN_OR_RETURN(const auto fill, office::FindFill(context->handle, dir));
  if (!fill) return found;
  const size_t pending = std::erase_if(found.documents, [&fill](const files::PlacedDocument& one) {
    return fill->pending.Has(one) && !fill->tree.Stat(one.document.path).ok();
  });
  if (pending > 0) {
    Note(Msg("Not compared: {} old {file is|files are} still on the way.", {CountMsg(pending)}));
  }
  return found;
}

Result<DocumentsComparison> RunCompareDocuments(Context* context, const CompareOptions& options) {
  ASSIGN_OR_RETURN(const restore::DocumentSnapshot found, DocumentsToCompare(context, options.dir));
  ASSIGN_OR_RETURN(
      std::vector<FileFinding> findings,
      restore::CompareDocuments(found.documents, options.dir, context->selected.packages.empty(),
                                ShowProgress(Msg("compare documents")))
          .Prepend(Msg("compare documents")));
  return DocumentsComparison{restore::GroupByPackage(found, std::move(findings))};
}

}  // namespace

std::string NotInLogText(const std::vector<TableName>& tables) {
  if (tables.empty()) return "";
  return SayLine("not compared, because the log does not have them: {tables_not_in_log}",
                 common::ListOf(tables, &TableName::Display));
}

common::Json WithBoundary(const history::TransactionBoundary& boundary, const common::Json& more) {
  common::Json json = {{"source", boundary.source},
                       {"as_of", boundary.index},
                       {"boundary_lsn", capture::FormatLsn(boundary.marker.lsn)},
                       {"boundary_time", JsonTime(boundary.time_us)}};
  json.update(more);
  return json;
}

common::Json DatabaseComparison::Json() const {
  const auto rows = [this](auto count) { return RowsOfAllTables(report, count); };
  const auto share = [](const restore::ValueByMethod::Share& one) -> common::Json {
    return {{"count", one.count}, {"value", one.value}};
  };
  const auto missing = [](const PackageFinding& package) -> common::Json {
    return {{"package", package.package},   {"title", package.title},     {"value", package.value},
            {"category", package.category}, {"rows", package.rows_total}, {"whole", true}};
  };
  const auto sequence = [](const restore::LowSequence& low) -> common::Json {
    return {{"name", low.name.Display()},
            {"needed", low.needed},
            {"database", low.database},
            {"log", low.log}};
  };
  return WithBoundary(
      report.boundary,
      {{"identical", report.identical},
       {"differing", common::ListOf(report.differing, FindingJson)},
       {"missing", common::ListOf(report.missing, missing)},
       {"extra", common::ListOf(report.extra, FindingJson)},
       {"tables", common::ListOf(report.tables, TableJson)},
       {"tables_not_in_log", common::ListOf(report.tables_not_in_log, &TableName::Display)},
       {"sequences_behind", common::ListOf(report.sequences_behind, sequence)},
       {"rows",
        {{"compared", rows(&restore::TableFinding::rows)},
         {"identical", rows(&restore::TableFinding::identical)},
         {"differing", rows(&restore::TableFinding::differing)},
         {"missing", rows(&restore::TableFinding::missing)},
         {"extra", rows(&restore::TableFinding::extra)}}},
       {"missing_value",
        {{"total", missing_value.total},
         {"tender_needed", share(missing_value.tender_needed)},
         {"direct_procurement_possible", share(missing_value.direct_possible)},
         {"unknown", share(missing_value.unknown)}}}});
}

std::string DatabaseComparison::Text() const {
  std::string text = DifferingPackagesText(report);
  for (const restore::TableFinding& table : report.tables) {
    const std::string name = table.name.Display();
    if (table.absent) text += SayLine("table {name} is not in the database", name);
    if (!table.columns_missing.empty())
      text += SayLine("table {name} lacks columns: {columns_missing}", name, table.columns_missing);
    if (!table.columns_extra.empty()) {
      text += SayLine("table {name} has columns that the log does not know: {columns_extra}", name,
                      table.columns_extra);
    }
  }
  text += NotInLogText(report.tables_not_in_log);
  for (const restore::LowSequence& low : report.sequences_behind) {
    text +=
        SayLine("sequence {name} is at {database}, and would give out numbers again up to {needed}",
                low.name.Display(), low.database, low.needed);
  }
  const history::TransactionBoundary& at = report.boundary;
  text += SayLine(
      "identical {identical}, differing {differing:size}, missing {missing:size}, extra "
      "{extra:size} packages; {rows.compared} rows compared, as of record {as_of}, {boundary_lsn}, "
      "{boundary_time:time}",
      report.identical, report.differing.size(), report.missing.size(), report.extra.size(),
      RowsOfAllTables(report, &restore::TableFinding::rows), at.index,
      capture::FormatLsn(at.marker.lsn), at.time_us);
  if (report.missing.empty()) return text;
  const auto& [total, tender, direct, unknown] = missing_value;
  return text +
         SayLine(
             "missing value {missing_value.total:rupiah}\n"
             "  tender needed                {missing_value.tender_needed.count} packages, "
             "{missing_value.tender_needed.value:rupiah}\n"
             "  direct procurement possible  {missing_value.direct_procurement_possible.count} "
             "packages, {missing_value.direct_procurement_possible.value:rupiah}\n"
             "  category or value unknown    {missing_value.unknown.count} packages, "
             "{missing_value.unknown.value:rupiah}",
             total, tender.count, tender.value, direct.count, direct.value, unknown.count,
             unknown.value);
}

int DatabaseComparison::ExitCode() const { return report.Identical() ? kExitOk : kExitFailed; }

void AddCompareCommands(CommandLine* line) {
  const auto o = std::make_shared<CompareOptions>();
  line->Add("compare", Msg("Compare a database or a directory with the log"))
      .Footer(
          Msg("Nothing is written. Exit code 0: identical; 1: not identical, or not compared."));
  line->Add("compare postgres",
            Msg("A PostgreSQL database: identical, differing, missing, extra, by package"),
            RunComparePostgres, o)
      .Option("--dsn", &o->dsn, Msg("The database to compare (libpq DSN)"), kRequired)
      .Option("--thresholds", &o->thresholds,
              Msg("Limits of direct procurement, TOML (default: as built in)"))
      .Option("--date", &o->date, Msg("The day whose limits count, YYYY-MM-DD (default: today)"))
      .Shared({"--package", "--as-of", "--source", "--at"});
  line->Add("compare documents",
            Msg("A directory: identical, differing, missing, extra, by package"),
            RunCompareDocuments, o)
      .Option("--dir", &o->dir, Msg("The directory to compare"), kRequired)
      .Shared({"--package", "--as-of", "--source", "--at"});
}

}  // namespace kembar::ctl
