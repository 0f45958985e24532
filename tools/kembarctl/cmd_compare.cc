// SPDX-License-Identifier: Apache-2.0
// cmd_compare.cc — `compare postgres` and `compare documents`: compare a database or a directory
// with the log, package by package.
#include <set>

#include "node/service/config_file.h"
#include "tools/documents/fetch.h"
#include "tools/kembarctl/commands.h"
#include "tools/kembarctl/compare_view.h"
#include "tools/kembarctl/cut.h"

namespace kembar::ctl {
namespace {

struct CompareOptions {
  std::string dsn, thresholds, date;
  std::string dir;
};

// ---- compare postgres --------------------------------------------------------------------------

Result<Answer> RunComparePostgres(Context* context, const CompareOptions& options) {
  // Today is the date in the machine's time zone.
  const std::string date = options.date.empty() ? FormatTime(WallUs()).substr(0, 10) : options.date;
  if (!IsDate(date)) {
    return context->WrongUsage("--date " + date + " is not a date", "such as 2026-11-24");
  }
  for (std::string& package : context->selected.packages) {
    ASSIGN_OR_RETURN(package, CompletePackage(context, package));
  }
  restore::Thresholds thresholds = restore::Thresholds::BuiltIn();
  if (const std::string& path = options.thresholds; !path.empty()) {
    ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
    ASSIGN_OR_RETURN(thresholds, restore::Thresholds::Parse(text, path));
  }
  restore::CompareOptions comparing{.dsn = options.dsn,
                                    .as_of = {},
                                    .source = context->selected.source,
                                    .packages = context->selected.packages};
  ASSIGN_OR_RETURN(comparing.as_of, AsOf(context));
  ASSIGN_OR_RETURN(const auto log, OpenLog(context));
  ASSIGN_OR_RETURN(
      const restore::CompareReport report,
      restore::Compare(log.get(), comparing, ShowProgress("compare")).Prepend("compare"));
  return Answer{CompareJson(report, SplitMissing(report, thresholds, date)), CompareText,
                report.Identical() ? kExitOk : kExitFailed};
}

// ---- compare documents -------------------------------------------------------------------------

using documents::FileFinding;
using documents::FileState;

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

Json FindingsJson(const std::vector<FileFinding>& findings) {
  struct Package {
    std::set<FileState> states;
    Json documents;  // those that are not identical
  };
  std::map<std::string, Package> packages;
  Json json = {{"identical", 0},
               {"differing", Json::array()},
               {"missing", Json::array()},
               {"extra", Json::array()},
               {"documents", {{"identical", 0}, {"differing", 0}, {"missing", 0}, {"extra", 0}}}};
  const auto count = [](Json* number) { *number = number->get<uint64_t>() + 1; };
  for (const FileFinding& file : findings) {
    const std::string state = GroupOf(file.state);
    count(&json["documents"][state]);
    Package& package = packages[file.package];
    package.states.insert(file.state);
    if (file.state == FileState::kIdentical) continue;
    package.documents.push_back({{"path", JsonPath(file.path)},
                                 {"state", state == "differing" ? "differs" : state},
                                 {"what", file.what}});
  }
  for (auto& [name, package] : packages) {
    const FileState state = StateOf(package.states);
    if (state == FileState::kIdentical) {
      count(&json["identical"]);
    } else {
      json[GroupOf(state)].push_back({{"package", name}, {"documents", package.documents}});
    }
  }
  return json;
}

// Documents that are listed only because a row refers to them may be absent. A file whose record
// cannot be read counts neither as equal nor as extra.
void Judge(const DocumentsOfMoment& found, std::vector<FileFinding>* findings) {
  std::set<std::string> may_lack;
  std::set<std::string> unreadable;
  for (const auto& placed : found.referenced.documents) may_lack.insert(placed.document.path);
  for (const documents::Trouble& trouble : found.unreadable) unreadable.insert(trouble.path);
  std::erase_if(*findings, [&](const FileFinding& finding) {
    return (finding.state == FileState::kMissing && may_lack.contains(finding.path)) ||
           (finding.state == FileState::kExtra && unreadable.contains(finding.path));
  });
  for (const documents::Trouble& trouble : found.unreadable) {
    findings->push_back({trouble.package, trouble.path, FileState::kMissing, trouble.why});
  }
}

Result<Answer> RunCompareDocuments(Context* context, const CompareOptions& options) {
  ASSIGN_OR_RETURN(const DocumentsOfMoment found, ListDocumentsOfMoment(context));
  ASSIGN_OR_RETURN(
      std::vector<FileFinding> findings,
      documents::CompareDocuments(found.documents, options.dir, context->selected.packages.empty(),
                                  ShowProgress("compare documents"))
          .Prepend("compare documents"));
  Judge(found, &findings);
  Json json = FindingsJson(findings);
  const bool same = json["documents"]["identical"] == findings.size();
  const Layout package = Stack(
      {Line("{package}"), Rows("documents", "  DOCUMENT {path} | STATE {state} | WHAT {what}")});
  return Answer{std::move(json),
                Stack({Each("missing", package), Each("differing", package), Each("extra", package),
                       Line("documents: {documents.identical} identical, {documents.differing} "
                            "differing, {documents.missing} missing, {documents.extra} extra")}),
                same ? kExitOk : kExitFailed};
}

}  // namespace

void AddCompareCommands(CommandLine* line) {
  const auto o = std::make_shared<CompareOptions>();
  line->Add("compare", "Compare a database or a directory with the log")
      .Footer("Nothing is written. Exit code 0: identical; 1: not identical, or not compared.");
  line->Add("compare postgres",
            "A PostgreSQL database: identical, differing, missing, extra, by package",
            RunComparePostgres, o)
      .Option("--dsn", &o->dsn, "The database to compare (libpq DSN)", kRequired)
      .Option("--thresholds", &o->thresholds,
              "Limits of direct procurement, TOML (default: as built in)")
      .Option("--date", &o->date, "The day whose limits count, YYYY-MM-DD (default: today)")
      .Option("--package", &line->selected()->packages,
              "Only these packages; - means what belongs to no package")
      .Shared({"--as-of", "--source", "--at"});
  line->Add("compare documents", "A directory: identical, differing, missing, extra, by package",
            RunCompareDocuments, o)
      .Option("--dir", &o->dir, "The directory to compare", kRequired)
      .Option("--package", &line->selected()->packages,
              "Only these packages; - means what belongs to no package")
      .Shared({"--as-of", "--source", "--at"});
}

}  // namespace kembar::ctl
