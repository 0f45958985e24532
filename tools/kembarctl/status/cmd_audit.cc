// SPDX-License-Identifier: Apache-2.0
// cmd_audit.cc — `audit`: shows the results of the agents' audits, or runs an audit now.
#include <absl/strings/str_join.h>

#include <algorithm>
#include <set>

#include "replicator/schema/items.h"
#include "tools/common/files/audit_report.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/mapping/path_pattern.h"
#include "tools/common/status/audits.h"
#include "tools/common/status/log_view.h"
#include "tools/common/target/database.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/restore/cmd_compare.h"
#include "tools/restore/files/restore.h"

namespace kembar::ctl {
namespace {

struct AuditOptions {
  std::string dsn;
  std::string dir;
  std::vector<std::string> exclude;
  double max_age_h = 49;  // the agent runs one a day (audit_every_s); allow one to be missed
};

struct AuditOutcome {
  // What only an audit of a database by this command tells.
  struct Database {
    history::TransactionBoundary boundary;
    std::string lsn;
    std::vector<TableName> tables_not_in_log;
  };
  common::AuditFindings findings;
  std::optional<Database> database = {};

  common::Json Json() const {
    if (!database) return findings.ToJson();
    common::Json json = WithBoundary(database->boundary, findings.ToJson());
    json["lsn"] = database->lsn;
    json["tables_not_in_log"] = common::ListOf(database->tables_not_in_log, &TableName::Display);
    return json;
  }
  std::string Text() const {
    std::string text =
        SayTable("TABLE {name} | ROWS {rows} | EQUAL {equal}", findings.Tables(),
                 [](const auto& one) { return Columns(one.name, one.rows, one.equal); });
    const auto files = findings.AllFiles();
    if (files) {
      text += SayTable("PACKAGE {package} | DOCUMENT {path} | WHAT {what}", files->unequal,
                       [](const auto& one) { return Columns(one.package, one.path, one.what); });
    }
    if (database) text += NotInLogText(database->tables_not_in_log);
    if (files) {
      text += SayLine(
          "files: {files.files}, {files.missing} missing, {files.extra} extra, "
          "{files.differing} differing, {files.unsettled} unsettled; equal: {files.equal}",
          files->compared, files->missing, files->extra, files->differing, files->unsettled,
          files->equal);
    }
    for (const common::AuditFindings::Source& source : findings.sources()) {
      text += SayLine("{source}: {age_seconds:ago}", source.name,
                      common::OrNull(source.audited, source.age_s));
    }
    return text;
  }
  Status Error() const { return findings.Verdict().Prepend(Msg("audit")); }
};

// Returns the sources that have documents in the log. Each of them needs an audit. It reads the
// documents, because a log has no list of its sources and the canary may be off.
Result<std::set<std::string>> CapturedDirectories(Context* context) {
  ASSIGN_OR_RETURN(const auto node, context->handle.Reader());
  history::LogReader reader(node, context->handle.log());
  ASSIGN_OR_RETURN(const auto list, files::ListDocuments(&reader, {}, {}));
  std::set<std::string> sources;
  for (const files::PlacedDocument& one : list) {
    const std::string& source = one.document.source;
    if (source.starts_with(kDocumentsSources)) sources.insert(source);
  }
  return sources;
}

Result<AuditOutcome> ShowRecorded(Context* context, const AuditOptions& options) {
  const std::string& only = context->selected.source;
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  ASSIGN_OR_RETURN(const auto audits, history::ReadItems(log.get(), kAuditPrefix, {}));
  // Each capture needs an audit, whether the records or the nodes' status name it.
  ASSIGN_OR_RETURN(std::set<std::string> unaudited, CapturedDirectories(context));
  ASSIGN_OR_RETURN(const auto markers, history::ReadItems(log.get(), kTransactionPrefix, {}));
  for (const history::Version& marker : markers) unaudited.insert(ParseItem(marker.item).key);
  std::set<std::string> retired;
  for (const auto& source :
       common::MakeLogView(context->handle.cluster()->nodes(), context->handle.log()).sources) {
    (source.retired() ? retired : unaudited).insert(source.source());
  }
  common::AuditFindings findings(options.max_age_h);
  for (const history::Version& audit : audits) {
    const std::string source = ParseItem(audit.item).key;
    unaudited.erase(source);
    if (only.empty() ? retired.contains(source) : source != only) continue;
    findings.Add(source, audit.index, audit.time_us, WallUs(), audit.payload);
  }
  for (const std::string& source : unaudited) {
    if (!retired.contains(source) && (only.empty() || source == only))
      findings.AddNeverAudited(source);
  }
  if (!findings.sources().empty()) return AuditOutcome{std::move(findings)};
  return Status(Code::kNotFound, only.empty() ? Msg("audit: nothing is captured into the log")
                                              : Msg("audit: the log knows no source {}", {only}));
}

// ---- An audit now ------------------------------------------------------------------------------

// The directory that --source names, or else the only one.
Result<std::string> ChosenDirectory(Context* context) {
  if (context->selected.source.starts_with(kDocumentsSources)) return context->selected.source;
  ASSIGN_OR_RETURN(const std::set<std::string> sources, CapturedDirectories(context));
  if (sources.size() == 1) return *sources.begin();
  if (sources.empty()) {
    return Status(Code::kNotFound, Msg("the log holds no documents that an agent captured"),
                  Msg("kembar-agent with [documents] captures a directory"));
  }
  return Status(
      Code::kInvalid,
      Msg("the log holds several sources of documents: {}", {absl::StrJoin(sources, ", ")}),
      Msg("choose one with --source {}", {*sources.begin()}));
}

// A file that has just changed may still wait for the agent.
constexpr int64_t kSettleNs = 5'000'000'000;

void Judge(const restore::FileFinding& finding, files::AuditReport* report) {
  using restore::FileState;
  if (finding.state != FileState::kMissing) ++report->files;
  if (finding.state == FileState::kIdentical) return;
  if (WallUs() * 1'000 - finding.changed_ns < kSettleNs) {
    ++report->unsettled;
    return;
  }
  std::string what = finding.what;
  // An extra file in the directory is a missing file in the log, and vice versa.
  if (finding.state == FileState::kExtra) what = files::kMissingInLog;
  if (finding.state == FileState::kMissing) what = files::kExtraInLog;
  report->troubles.push_back({finding.package, finding.path, std::move(what)});
}

// Compares every file of the directory with the log. The result has the form that an agent records.
// Its index is that of the newest record of a document.
Status AuditDirectory(Context* context, const AuditOptions& options, AuditOutcome* outcome) {
  ASSIGN_OR_RETURN(const auto exclude, mapping::Exclusion::Parse(options.exclude));
  ASSIGN_OR_RETURN(const auto node, context->handle.Reader());
  ASSIGN_OR_RETURN(const std::string source, ChosenDirectory(context));
  files::AuditReport report{.time_us = WallUs()};
  history::LogReader reader(node, context->handle.log());
  ASSIGN_OR_RETURN(const auto listed, files::ListDocuments(&reader, {}, {.source = source}));
  uint64_t index = 0;
  for (const auto& one : listed) index = std::max(index, one.index);
  ASSIGN_OR_RETURN(
      const auto files,
      restore::CompareDocuments(listed, options.dir, true, ShowProgress(Msg("audit documents"))));
  for (const restore::FileFinding& file : files) {
    if (!exclude.Covers(file.path)) Judge(file, &report);
  }
  outcome->findings.Add(source, index, report.time_us, WallUs(),
                        files::EncodeAudit(report, SIZE_MAX));
  return {};
}

Status AuditDatabase(Context* context, const AuditOptions& options, AuditOutcome* outcome) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(context->handle));
  const std::string& chosen = context->selected.source;
  const std::string source = chosen.starts_with(kDocumentsSources) ? "" : chosen;
  RETURN_IF_ERROR(
      common::CheckDatabaseToRepair(log.get(), options.dsn));  // an audit writes a canary
  ASSIGN_OR_RETURN(const auto audit,
                   restore::AuditSource(log.get(), options.dsn, source, context->handle.timeout(),
                                        ShowProgress(Msg("audit"))));
  const history::TransactionBoundary& boundary = audit.report.boundary;
  outcome->database = {boundary, capture::FormatLsn(audit.lsn), audit.report.tables_not_in_log};
  // The result has the form that an agent records, so that both are judged alike.
  common::Json tables =
      common::ListOf(audit.report.tables, [](const restore::TableFinding& table) -> common::Json {
        return {{"name", table.name.Display()}, {"rows", table.rows},
                {"equal", table.Equal()},       {"missing", table.missing},
                {"extra", table.extra},         {"differing", table.differing}};
      });
  const int64_t now_us = WallUs();
  outcome->findings.Add(boundary.source, boundary.index, now_us, now_us,
                        common::Dump({{"tables", std::move(tables)}}));
  return Status::Ok();
}

Result<AuditOutcome> RunAudit(Context* context, const AuditOptions& options) {
  if (options.dsn.empty() && options.dir.empty()) return ShowRecorded(context, options);
  AuditOutcome outcome{common::AuditFindings(options.max_age_h)};
  if (!options.dsn.empty()) {
    RETURN_IF_ERROR(AuditDatabase(context, options, &outcome).Prepend(Msg("audit")));
  }
  if (!options.dir.empty()) {
    RETURN_IF_ERROR(AuditDirectory(context, options, &outcome).Prepend(Msg("audit")));
  }
  return outcome;
}

}  // namespace

void AddAuditCommands(CommandLine* line) {
  const auto o = std::make_shared<AuditOptions>();
  line->Add("audit",
            Msg("Check that the log equals its sources: show the last audit, or run one now"),
            RunAudit, o)
      .Option("--dsn", &o->dsn, Msg("Audit this running database now (its user needs REPLICATION)"))
      .Option("--dir", &o->dir,
              Msg("Audit every byte in this directory now (one of several: --source NAME)"))
      .Option("--exclude", &o->exclude,
              Msg("Paths in it that the agent leaves out (documents.exclude)"))
      .Option("--max-age", &o->max_age_h, Msg("Hours after which a recorded audit is too old"),
              {.min = 1e-9})
      .Shared({"--source", "--at"})
      .Footer(Msg("Exit code 1 when anything is unequal, or the audit of a source is too old, is "
                  "missing\nor could not run. kembar-agent runs an audit audit_every_s "
                  "after the last one in the log;\nSIGUSR1 asks it for one now."));
}

}  // namespace kembar::ctl
