// SPDX-License-Identifier: Apache-2.0
// drill.cc — see drill.h.
#include "tools/kembarctl/drill.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <optional>
#include <set>

#include "node/service/config_file.h"
#include "tools/documents/fetch.h"
#include "tools/kembarctl/cut.h"
#include "tools/kembarctl/status_view.h"
#include "tools/postgres/scratch.h"
#include "tools/restore/compare.h"
#include "tools/restore/restore.h"

namespace kembar::ctl {
namespace {

namespace fs = std::filesystem;

constexpr size_t kTroublesMax = 20;
// The drill restores as this plain role, so it leaves out what a real restore would leave out.
constexpr char kOwner[] = "kembar_drill";
constexpr uint64_t kServerBytes = uint64_t{256} << 20;

// Errors after which it is not known whether the log can be restored.
bool SaysNothing(const Status& status) {
  const Code code = status.code();
  return code == Code::kUnavailable || code == Code::kTimeout || code == Code::kFull ||
         code == Code::kIo || code == Code::kCancelled;
}

std::string TextOf(const postgres::Rows& rows) {
  std::string text;
  for (const auto& row : rows) {
    if (&row != &rows.front()) text += '\n';
    for (const postgres::Value& value : row) {
      if (&value != &row.front()) text += '|';
      text += postgres::Text(value);
    }
  }
  return text;
}

class Driller {
 public:
  Driller(Context* context, const DrillOptions& options, Drill* drill)
      : context_(context), options_(options), drill_(drill) {}

  // Prepares everything that the drill needs. A failure here says nothing about the log.
  Status Prepare() {
    ASSIGN_OR_RETURN(config_, ReadDrillConfig(options_.config));
    RETURN_IF_ERROR(context_->Open());
    const std::string& name = context_->log();
    const client::NodeView* const node = context_->cluster()->Find(drill_->site);
    const v1::LogStatus* const status = node == nullptr ? nullptr : node->Log(name);
    if (status == nullptr) {
      return {Code::kUnavailable, drill_->site + " does not answer, or does not hold " + name};
    }
    RETURN_IF_ERROR(CheckRoom(status->stored_bytes()));
    const LogView view = MakeLogView(context_->cluster()->nodes(), name);
    ASSIGN_OR_RETURN(log_, OpenLog(context_));
    // Restore rows and documents as of the same index, even if new records arrive meanwhile.
    drill_->as_of = status->commit_index();
    context_->selected.as_of = std::to_string(drill_->as_of);
    RETURN_IF_ERROR(FindDatabase(view));
    for (const NodeRow& row : view.nodes) {
      if (row.name == drill_->site) moment_us_ = row.data_to_us.value_or(drill_->time_us);
    }
    std::string programs = database_ ? options_.programs : "";
    if (database_ && programs.empty()) {
      ASSIGN_OR_RETURN(programs, postgres::FindServerPrograms());
    }
    ASSIGN_OR_RETURN(scratch_, postgres::Scratch::Make(options_.directory, programs));
    return {};
  }

  Status Restore() {
    if (database_) RETURN_IF_ERROR(RestoreRows(*database_).Prepend(database_->source));
    return RestoreFiles().Prepend("documents");
  }

  void Finish() {
    const int64_t age_ms = (drill_->time_us - moment_us_) / 1'000;
    drill_->age_seconds = static_cast<double>(std::max<int64_t>(age_ms, 0)) / 1000;
    const auto limit = [this](const std::string& what, double value, int64_t allowed) {
      if (allowed == 0 || value <= static_cast<double>(allowed)) return;
      AddTrouble(fmt::format("{} {:.0f} s, and {} are allowed", what, std::floor(value), allowed));
    };
    limit("restoring took", drill_->seconds, config_.seconds_max);
    limit("the age of the restored moment was", drill_->age_seconds, config_.age_seconds_max);
    if (more_ > 0) drill_->troubles.push_back("and " + std::to_string(more_) + " more");
  }

 private:
  Status FindDatabase(const LogView& view) {
    Result<restore::Boundary> newest =
        restore::FindBoundary(log_.get(), restore::AtIndex(drill_->as_of), "");
    if (newest.status().code() == Code::kNotFound) return {};
    RETURN_IF_ERROR(newest.status());
    for (const v1::SourceStatus& source : view.sources) {
      if (source.retired() && source.source() == newest->source) return {};
    }
    database_ = *std::move(newest);
    return {};
  }

  void AddTrouble(std::string text) {
    drill_->result = DrillResult::kFailed;
    if (drill_->troubles.size() < kTroublesMax) {
      drill_->troubles.push_back(std::move(text));
    } else {
      ++more_;
    }
  }

  // A full disk would also stop the node, if its data is on that disk.
  Status CheckRoom(uint64_t stored_bytes) const {
    std::error_code error;
    const fs::space_info space = fs::space(options_.directory, error);
    if (error) return {Code::kIo, options_.directory + ": " + error.message()};
    const uint64_t needed = 2 * stored_bytes + kServerBytes;
    if (space.available >= needed) return {};
    return {Code::kFull,
            options_.directory + " has " + BytesText(space.available, ReaderLanguage()) +
                " free, and " + BytesText(needed, ReaderLanguage()) + " are needed",
            "--dir names another directory"};
  }

  // ---- Rows ----

  // Creates a database for kOwner, and the source's roles, because policies refer to them.
  Status MakeDatabase(const std::string& source, const restore::Captured& captured) {
    ASSIGN_OR_RETURN(const auto server,
                     postgres::Connection::Open(
                         {.dsn = scratch_->Dsn(postgres::Scratch::kSuperuser, "postgres")}));
    std::set<std::string> roles = {kOwner};
    for (const restore::SchemaObject& role : restore::SplitSchema(captured.pre_data).roles) {
      if (role.sql.starts_with("CREATE ROLE ")) roles.insert(role.name);
    }
    ASSIGN_OR_RETURN(const postgres::Rows known, server->Query("SELECT rolname FROM pg_roles"));
    for (const auto& row : known) roles.erase(postgres::Text(row[0]));
    for (const std::string& role : roles) {
      RETURN_IF_ERROR(server->Execute("CREATE ROLE " + postgres::QuoteIdent(role) +
                                      (role == kOwner ? " LOGIN" : "")));
    }
    return server->Execute("CREATE DATABASE " + postgres::QuoteIdent(source) + " OWNER " + kOwner);
  }

  Status RestoreRows(const restore::Boundary& boundary) {
    const std::string& source = boundary.source;
    ASSIGN_OR_RETURN(const restore::Captured captured, restore::ReadCaptured(log_.get(), boundary));
    RETURN_IF_ERROR(MakeDatabase(source, captured));
    moment_us_ = std::min(moment_us_, boundary.time_us);
    const std::string dsn = scratch_->Dsn(kOwner, source);
    const auto on_refused = [this](const restore::Refused& refused) {
      AddTrouble((refused.not_valid ? "rows violate " : refused.object.type + " ") +
                 refused.object.name + ": " + refused.reason);
      return Status();
    };
    ASSIGN_OR_RETURN(const restore::Restored restored,
                     restore::RestoreDatabase(log_.get(),
                                              {.dsn = dsn,
                                               .as_of = restore::AtIndex(boundary.index),
                                               .source = source,
                                               .on_refused = on_refused},
                                              ShowProgress("restore " + source)));
    for (const TableName& table : restored.incomplete) {
      AddTrouble("table " + table.Display() + " was not captured completely at that moment");
    }
    RETURN_IF_ERROR(CompareRows(dsn, boundary));
    return Ask(dsn);
  }

  Status CompareRows(const std::string& dsn, const restore::Boundary& boundary) {
    ASSIGN_OR_RETURN(const restore::CompareReport report,
                     restore::Compare(log_.get(),
                                      {.dsn = dsn,
                                       .as_of = restore::AtIndex(boundary.index),
                                       .source = boundary.source,
                                       .packages = {}},
                                      ShowProgress("compare " + boundary.source)));
    for (const restore::TableFinding& table : report.tables) {
      drill_->rows += table.rows;
      if (table.Equal()) continue;
      AddTrouble(
          fmt::format("table {} is not as in the log: {} rows are missing, {} differ, {} are extra",
                      table.name.Display(), table.missing, table.differing, table.extra));
    }
    for (const restore::LowSequence& sequence : report.sequences_behind) {
      AddTrouble("sequence " + sequence.name.Display() + " would give out numbers again");
    }
    return {};
  }

  Status Ask(const std::string& dsn) {
    ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = dsn}));
    RETURN_IF_ERROR(restore::FindNames(connection.get()));
    for (const DrillCheck& check : config_.checks) {
      if (!check.log.empty() && check.log != context_->log()) continue;
      const Result<postgres::Rows> rows = connection->Query(check.sql);
      const std::string answer = rows.ok() ? TextOf(*rows) : rows.status().message();
      if (rows.ok() && answer == check.expect) continue;
      AddTrouble(check.sql + " gives " + answer + ", not " + check.expect);
    }
    return {};
  }

  // ---- Documents ----

  // Restores only from this site, because the other one may be lost.
  Status RestoreFiles() {
    ASSIGN_OR_RETURN(const DocumentsOfMoment found, ListDocumentsOfMoment(context_));
    documents::Fetcher fetcher(context_->log(), {found.node});
    const std::string directory = scratch_->directory() + "/documents";
    ASSIGN_OR_RETURN(
        const documents::RestoreReport report,
        documents::RestoreDocuments(&fetcher, found.documents, directory, {.sync = false},
                                    ShowProgress("restore documents")));
    std::set<std::string> told;
    for (const auto* troubles : {&report.missing, &report.refused, &found.unreadable}) {
      for (const documents::Trouble& trouble : *troubles) {
        AddTrouble("document " + JsonPath(trouble.path) + ": " + trouble.why);
        told.insert(trouble.path);
      }
    }
    ASSIGN_OR_RETURN(const std::vector<documents::FileFinding> findings,
                     documents::CompareDocuments(found.documents, directory, true,
                                                 ShowProgress("compare documents")));
    for (const documents::FileFinding& file : findings) {
      if (file.state == documents::FileState::kIdentical) {
        ++drill_->files;
      } else if (!told.contains(file.path)) {
        AddTrouble("document " + JsonPath(file.path) + " is not as in the log: " + file.what);
      }
    }
    return {};
  }

  Context* const context_;
  const DrillOptions& options_;
  Drill* const drill_;
  DrillConfig config_;
  std::unique_ptr<restore::LogReader> log_;
  std::optional<restore::Boundary> database_;
  std::unique_ptr<postgres::Scratch> scratch_;
  int64_t moment_us_ = 0;  // up to which everything was restored
  uint64_t more_ = 0;      // troubles that are not named
};

}  // namespace

Result<DrillConfig> ReadDrillConfig(const std::string& file) {
  DrillConfig config;
  std::error_code error;
  if (file.empty() && !fs::exists(kDrillConfig, error)) return config;
  const std::string path = file.empty() ? kDrillConfig : file;
  ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
  ASSIGN_OR_RETURN(const ConfigFile toml,
                   ConfigFile::Parse(text, path, {"[drill]", "[[drill_check]]"}));
  RETURN_IF_ERROR(toml.One("drill").Read(
      {{"every_days", &config.every_days, Between(1, 365), "how often the mirror tries a restore"},
       {"seconds_max", &config.seconds_max, Between(0, INT64_MAX), "how long it may take"},
       {"age_seconds_max", &config.age_seconds_max, Between(0, INT64_MAX),
        "how old the restored moment may be"}}));
  for (const ConfigSection& section : toml.All("drill_check")) {
    DrillCheck& check = config.checks.emplace_back();
    RETURN_IF_ERROR(
        section.Read({{"sql", &check.sql, kNotEmpty, "a query", "SELECT count(*) > 100 FROM paket"},
                      {"expect", &check.expect, kAnyText, "its answer"},
                      {"log", &check.log, kAnyText, "only of this log"}}));
  }
  return config;
}

Drill RunDrill(Context* context, const DrillOptions& options, const std::string& site) {
  const int64_t start_ns = MonoNs();
  context->selected.at = site;
  Drill drill{.site = site, .time_us = WallUs()};
  Driller driller(context, options, &drill);
  Status status = driller.Prepare();
  const bool prepared = status.ok();
  if (prepared) status = driller.Restore();
  drill.seconds = SecondsSince(start_ns);
  if (prepared) driller.Finish();
  if (!status.ok()) {
    const bool failed = drill.result == DrillResult::kFailed || (prepared && !SaysNothing(status));
    drill.result = failed ? DrillResult::kFailed : DrillResult::kImpossible;
    drill.troubles.insert(drill.troubles.begin(), status.ToString());
  }
  return drill;
}

}  // namespace kembar::ctl
