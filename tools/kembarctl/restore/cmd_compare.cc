// SPDX-License-Identifier: Apache-2.0
// cmd_compare.cc — `compare postgres` and `compare documents`: compare a database or a directory
// with the log, package by package.
#include "tools/kembarctl/restore/cmd_compare.h"

#include <set>

#include "node/service/config_file.h"
#include "replicator/base/decimal.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/common/history/log_reader.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/restore/files/restore.h"
#include "tools/restore/plan/cut.h"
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

common::Json RowJson(const restore::RowFinding& row) {
  static constexpr const char* kStates[] = {"differs", "missing", "extra"};  // as RowState
  return {{"table", row.table.Display()},
          {"key", row.key},
          {"state", kStates[static_cast<size_t>(row.state)]},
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

// Sums up the values of the missing packages, by whether the thresholds of `date` demand a tender.
common::Json SplitMissing(const restore::CompareReport& report,
                          const restore::Thresholds& thresholds, const std::string& date) {
  const common::Json nothing = {{"count", 0}, {"value", "0"}};
  common::Json missing = {{"total", "0"},
                          {"tender_needed", nothing},
                          {"direct_procurement_possible", nothing},
                          {"unknown", nothing}};
  for (const PackageFinding& package : report.missing) {
    static constexpr const char* kShares[] = {
        "unknown", "tender_needed", "direct_procurement_possible"};  // as ProcurementMethod
    const std::string share =
        kShares[static_cast<size_t>(thresholds.Judge(package.value, package.category, date))];
    for (common::Json* sum : {&missing["total"], &missing[share]["value"]}) {
      if (IsDecimal(package.value)) *sum = AddDecimals(sum->get<std::string>(), package.value);
    }
    missing[share]["count"] = missing[share]["count"].get<uint64_t>() + 1;
  }
  return missing;
}

// Groups the rows of a table that differ in the same way: "jadwal 3 rows: dtj_tglakhir".
std::string WhatOf(const common::Json& package) {
  if (package["rows"].is_number()) return Line("{rows} {row|rows}")(package);
  common::Json groups = common::Json::object();  // "TABLE\nHOW" to the rows' keys
  for (const common::Json& row : package["rows"]) {
    const std::string table = row["table"].get<std::string>();
    const std::string state = row["state"].get<std::string>();
    std::string how = state == "differs" ? "" : " " + state;
    for (const common::Json& column : row["columns"]) {
      how += (how.find(':') == how.npos ? ": " : ", ") + column.get<std::string>();
    }
    groups[table.substr(table.find('.') + 1) + "\n" + how].push_back(row["key"]);
  }
  std::string text;
  size_t shown = 0;
  for (const auto& [name, keys] : groups.items()) {
    if (!text.empty()) text += "; ";
    if (++shown > kGroupsShown) return text + Say("and more");
    const size_t end = name.find('\n');
    text += name.substr(0, end) + " " +
            (keys.size() == 1 ? keys[0].get<std::string>()
                              : Say("{} {row|rows}", {CountMsg(keys.size())})) +
            name.substr(end + 1);
  }
  return text;
}

Result<Answer> RunComparePostgres(Context* context, const CompareOptions& options) {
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
  return Answer{CompareJson(report, thresholds, date), CompareText,
                report.Identical() ? kExitOk : kExitFailed};
}

// ---- compare documents -------------------------------------------------------------------------

using restore::FileFinding;
using restore::FileState;

// The JSON key for the files or packages in this state.
std::string GroupOf(FileState state) {
  static constexpr const char* kGroups[] = {"identical", "differing", "missing", "extra"};
  return kGroups[static_cast<size_t>(state)];
}

// A package is missing if all its files are missing. It is extra if it only has additional files.
FileState StateOf(const std::set<FileState>& files) {
  const bool missing = files.contains(FileState::kMissing);
  if (missing && files.size() == 1) return FileState::kMissing;
  if (missing || files.contains(FileState::kDiffers)) return FileState::kDiffers;
  return files.contains(FileState::kExtra) ? FileState::kExtra : FileState::kIdentical;
}

// The packages under which a file is reported: its own, and those whose rows lead to it.
std::set<std::string> PackagesOfFile(const FileFinding& file,
                                     const restore::ReferencedDocuments& led) {
  std::set<std::string> packages;
  if (IsPlainPath(file.path)) {
    const auto found = led.packages.find(IdOfName(DocumentItem(EncodePath(file.path))));
    if (found != led.packages.end()) packages.insert(found->second.begin(), found->second.end());
  }
  if (packages.empty() || file.package != kNoPackage) packages.insert(file.package);
  return packages;
}

common::Json FindingsJson(const std::vector<FileFinding>& findings,
                          const restore::ReferencedDocuments& led) {
  std::map<std::string, std::set<FileState>> states;  // package -> its files' states
  std::map<std::string, common::Json> files;          // those that are not identical
  common::Json json = {
      {"identical", 0},
      {"differing", common::Json::array()},
      {"missing", common::Json::array()},
      {"extra", common::Json::array()},
      {"documents", {{"identical", 0}, {"differing", 0}, {"missing", 0}, {"extra", 0}}}};
  const auto count = [](common::Json* number) { *number = number->get<uint64_t>() + 1; };
  for (const FileFinding& file : findings) {
    const std::string state = GroupOf(file.state);
    count(&json["documents"][state]);
    for (const std::string& package : PackagesOfFile(file, led)) {
      states[package].insert(file.state);
      if (file.state == FileState::kIdentical) continue;
      files[package].push_back({{"path", common::JsonPath(file.path)},
                                {"state", state == "differing" ? "differs" : state},
                                {"what", file.what}});
    }
  }
  for (const auto& [name, of_files] : states) {
    const FileState state = StateOf(of_files);
    if (state == FileState::kIdentical) {
      count(&json["identical"]);
    } else {
      json[GroupOf(state)].push_back({{"package", name}, {"documents", files[name]}});
    }
  }
  return json;
}

// Documents that are listed only because a row refers to them may be absent. A file whose record
// cannot be read counts neither as equal nor as extra.
void Judge(const restore::DocumentSnapshot& found, std::vector<FileFinding>* findings) {
  std::set<std::string> may_lack;
  std::set<std::string> unreadable;
  for (const auto& placed : found.referenced.documents) may_lack.insert(placed.document.path);
  for (const files::DocumentTrouble& trouble : found.unreadable) unreadable.insert(trouble.path);
  std::erase_if(*findings, [&](const FileFinding& finding) {
    return (finding.state == FileState::kMissing && may_lack.contains(finding.path)) ||
           (finding.state == FileState::kExtra && unreadable.contains(finding.path));
  });
  for (const files::DocumentTrouble& trouble : found.unreadable) {
    findings->push_back(
        {trouble.package, trouble.path, FileState::kMissing, trouble.why.English()});
  }
}

// A restored folder has the version that fits the row. SPSE's own folder has the newest one.
Result<restore::DocumentSnapshot> DocumentsToCompare(Context* context, const std::string& dir) {
  ASSIGN_OR_RETURN(const std::vector<std::string> packages, context->Packages());
  const bool of_files = context->restore_target.IsLastGoodFiles();
  ASSIGN_OR_RETURN(const v1::AsOf as_of, of_files ? Result<v1::AsOf>(v1::AsOf()) : context->AsOf());
  ASSIGN_OR_RETURN(const uint64_t good_files, of_files ? restore::FindLastGoodFiles(context->handle)
                                                       : Result<uint64_t>(uint64_t{0}));
  ASSIGN_OR_RETURN(restore::DocumentSnapshot found,
                   restore::ListFilesOfPlan(context->handle, as_of, packages,
                                            context->restore_target.IsLastGood(), good_files));
  restore::ReferencedDocuments& referenced = found.referenced;
  if (const size_t in_vain = referenced.dangling.size() + referenced.differing.size();
      in_vain > 0) {
    Note(
        Msg("Warning: {} {file|files} that rows lead to {is|are} not in the log, or {differs from "
            "its row|differ from their rows}.",
            {CountMsg(in_vain)}));
  }
  if (referenced.passed_over.empty()) return found;
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(dir));
  std::map<std::string, const files::PlacedDocument*> living;
  for (const auto& one : referenced.passed_over) living[one.document.path] = &one;
  std::erase_if(referenced.documents,
                [&](const auto& one) { return living.contains(one.document.path); });
  for (files::PlacedDocument& placed : found.documents) {
    if (!living.contains(placed.document.path)) continue;
    const Result<files::FileFacts> facts = tree.Stat(placed.document.path);
    if (!facts.ok() || !restore::LooksRestored(*facts, placed.document))
      placed = *living.at(placed.document.path);
  }
  return found;
}

std::string FilesByPackageText(const common::Json& json) {
  std::vector<std::string> keys;
  std::vector<const common::Json*> packages;
  for (const char* group : {"missing", "differing", "extra"}) {
    for (const common::Json& package : json[group]) {
      keys.push_back(package["package"].get<std::string>());
      packages.push_back(&package);
    }
  }
  const PackageLabels labels = LabelSource::Ask(keys);
  const Layout files = Rows("documents", "  DOCUMENT {path} | STATE {state} | WHAT {what}");
  std::string text;
  for (size_t i = 0; i < keys.size(); ++i)
    text += Say(TenderWithKeyMsg(LabelIn(labels, keys[i]))) + "\n" + files(*packages[i]);
  return text;
}

Result<Answer> RunCompareDocuments(Context* context, const CompareOptions& options) {
  ASSIGN_OR_RETURN(const restore::DocumentSnapshot found, DocumentsToCompare(context, options.dir));
  ASSIGN_OR_RETURN(
      std::vector<FileFinding> findings,
      restore::CompareDocuments(found.documents, options.dir, context->selected.packages.empty(),
                                ShowProgress(Msg("compare documents")))
          .Prepend(Msg("compare documents")));
  Judge(found, &findings);
  common::Json json = FindingsJson(findings, found.referenced);
  const bool same = json["documents"]["identical"] == findings.size();
  return Answer{std::move(json),
                Stack({FilesByPackageText,
                       Line("documents: {documents.identical} identical, {documents.differing} "
                            "differing, {documents.missing} missing, {documents.extra} extra")}),
                same ? kExitOk : kExitFailed};
}

}  // namespace

std::string NotInLogText(const std::vector<TableName>& tables) {
  if (tables.empty()) return "";
  return SayLine("not compared, because the log does not have them: {tables_not_in_log}",
                 common::ListOf(tables, &TableName::Display));
}

Layout NotInLog() {
  return If("tables_not_in_log",
            Line("not compared, because the log does not have them: {tables_not_in_log}"));
}

common::Json CompareJson(const restore::CompareReport& report,
                         const restore::Thresholds& thresholds, const std::string& date) {
  const auto rows = [&report](uint64_t restore::TableFinding::*count) {
    uint64_t sum = 0;
    for (const restore::TableFinding& table : report.tables) sum += table.*count;
    return sum;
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
       {"missing_value", SplitMissing(report, thresholds, date)}});
}

std::string CompareText(const common::Json& json) {
  common::Json packages = common::Json::array();
  for (const char* state : {"missing", "differing", "extra"}) {
    for (const common::Json& package : json[state]) {
      packages.emplace_back(package).update({{"state", state}, {"what", WhatOf(package)}});
    }
  }
  const Layout table =
      Rows("PACKAGE {package} | STATE {state} | VALUE {value:rupiah} | WHAT {what}");
  const Layout rest = Stack({
      Each("tables",
           Stack(
               {If("absent", Line("table {name} is not in the database")),
                If("columns_missing", Line("table {name} lacks columns: {columns_missing}")),
                If("columns_extra",
                   Line("table {name} has columns that the log does not know: {columns_extra}"))})),
      NotInLog(),
      Each("sequences_behind",
           Line("sequence {name} is at {database}, and would give out numbers again "
                "up to {needed}")),
      Line("identical {identical}, differing {differing:size}, missing {missing:size}, "
           "extra {extra:size} packages; {rows.compared} rows compared, as of "
           "record {as_of}, {boundary_lsn}, {boundary_time:time}"),
      If("missing",
         Line("missing value {missing_value.total:rupiah}\n"
              "  tender needed                {missing_value.tender_needed.count} packages, "
              "{missing_value.tender_needed.value:rupiah}\n"
              "  direct procurement possible  {missing_value.direct_procurement_possible.count} "
              "packages, {missing_value.direct_procurement_possible.value:rupiah}\n"
              "  category or value unknown    {missing_value.unknown.count} packages, "
              "{missing_value.unknown.value:rupiah}")),
  });
  return table(packages) + rest(json);
}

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
