// SPDX-License-Identifier: Apache-2.0
// cmd_drill.cc — `drill run` and `drill list`: test restores, whose results are recorded in the
// log. `recovery`: what could be restored of each log if its primary site were lost now.
#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <set>

#include "node/service/config_file.h"
#include "replicator/log/record.h"
#include "tools/kembarctl/commands.h"
#include "tools/postgres/scratch.h"
#include "tools/recover/cut.h"
#include "tools/status/log_view.h"
#include "tools/takeover/database_builder.h"
#include "tools/takeover/directory_builder.h"
#include "tools/takeover/takeover.h"

namespace kembar::ctl {
namespace {

namespace fs = std::filesystem;

constexpr char kDrillConfig[] = "/etc/kembar/drill.toml";
constexpr size_t kTroublesMax = 20;
constexpr uint64_t kServerBytes = uint64_t{256} << 20;

struct DrillOptions {
  std::string config;
  std::string directory;  // where it restores to; it needs room for twice the log
  std::string programs;   // the directory with initdb and pg_ctl; empty: the newest installed
  bool due = false;       // run only the drills that are due; the timer sets this
};

// Whether the error leaves it unknown if the log can be restored.
bool IsInconclusive(const Status& status) {
  const Code code = status.code();
  return code == Code::kUnavailable || code == Code::kTimeout || code == Code::kFull ||
         code == Code::kIo || code == Code::kCancelled;
}

// Formats the rows as psql -At prints them.
std::string TextOf(const postgres::Rows& rows) {
  return absl::StrJoin(rows, "\n", [](std::string* text, const auto& row) {
    for (const postgres::Value& value : row) {
      *text += (&value == &row.front() ? "" : "|") + postgres::Text(value);
    }
  });
}

// Restores the copy of the site that --at names into a temporary database and directory, compares
// them with the log, and deletes them. It restores with the code of a takeover.
class Driller {
 public:
  Driller(Context* context, const DrillOptions& options) : context_(context), options_(options) {}

  // Never fails: an error becomes a part of the result.
  Drill Run() {
    const int64_t start_ns = MonoNs();
    Status status = Prepare();
    const bool prepared = status.ok();
    if (prepared && copy_.database) status = RestoreRows().Prepend(copy_.database->source());
    if (status.ok()) status = RestoreFiles().Prepend("documents");
    drill_.seconds = SecondsSince(start_ns);
    if (prepared) CheckLimits();
    if (status.ok()) return drill_;
    const bool failed =
        drill_.result == DrillResult::kFailed || (prepared && !IsInconclusive(status));
    drill_.result = failed ? DrillResult::kFailed : DrillResult::kImpossible;
    drill_.troubles.insert(drill_.troubles.begin(), status.ToString());
    return drill_;
  }

 private:
  // Prepares everything that the drill needs. A failure here says nothing about the log.
  Status Prepare() {
    ASSIGN_OR_RETURN(config_, ReadDrillConfig(options_.config));
    RETURN_IF_ERROR(context_->Open());
    const std::string& name = context_->log();
    const client::NodeView* const node = context_->cluster()->Find(drill_.site);
    const v1::LogStatus* const status = node == nullptr ? nullptr : node->Log(name);
    if (status == nullptr) {
      return {Code::kUnavailable, drill_.site + " does not answer, or does not hold " + name};
    }
    RETURN_IF_ERROR(CheckRoom(status->stored_bytes()));
    const LogView view = MakeLogView(context_->cluster()->nodes(), name);
    ASSIGN_OR_RETURN(log_, OpenLog(context_));
    // Restore rows and documents as of the same index, even if new records arrive meanwhile.
    RETURN_IF_ERROR(ReadCopy(status->commit_index()));
    for (const NodeRow& row : view.nodes) {
      if (row.name == drill_.site) moment_us_ = row.data_to_us.value_or(drill_.time_us);
    }
    std::string programs = copy_.database ? options_.programs : "";
    if (copy_.database && programs.empty()) {
      ASSIGN_OR_RETURN(programs, postgres::FindServerPrograms());
    }
    ASSIGN_OR_RETURN(scratch_, postgres::Scratch::Make(options_.directory, programs));
    return {};
  }

  void CheckLimits() {
    const int64_t age_ms = (drill_.time_us - moment_us_) / 1'000;
    drill_.age_seconds = static_cast<double>(std::max<int64_t>(age_ms, 0)) / 1000;
    const auto limit = [this](const std::string& what, double value, int64_t allowed) {
      if (allowed == 0 || value <= static_cast<double>(allowed)) return;
      AddTrouble(fmt::format("{} {:.0f} s, and {} are allowed", what, std::floor(value), allowed));
    };
    limit("restoring took", drill_.seconds, config_.seconds_max);
    limit("the age of the restored moment was", drill_.age_seconds, config_.age_seconds_max);
    if (troubles_ <= kTroublesMax) return;
    drill_.troubles.push_back(fmt::format("and {} more", troubles_ - kTroublesMax));
  }

  // Steps back if the agent is still reading the tables of a migration.
  Status ReadCopy(uint64_t newest) {
    ASSIGN_OR_RETURN(copy_, ReadOfficeCopy(context_, newest));
    if (copy_.database) {
      ASSIGN_OR_RETURN(const auto earlier,
                       MomentBeforeMigration(log_.get(), copy_.database->captured));
      if (earlier) {
        Note("SPSE has just changed a table, so the drill takes the moment before, {}.",
             {FormatMoment(earlier->time_us)});
        ASSIGN_OR_RETURN(copy_, ReadOfficeCopy(context_, earlier->index));
      }
    }
    drill_.as_of = copy_.index;
    return {};
  }

  void AddTrouble(std::string text) {
    drill_.result = DrillResult::kFailed;
    if (++troubles_ <= kTroublesMax) drill_.troubles.push_back(std::move(text));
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

  Status RestoreRows() {
    const DatabaseCopy& copy = *copy_.database;
    moment_us_ = std::min(moment_us_, copy.captured.boundary.time_us);
    ASSIGN_OR_RETURN(
        const TargetServer server,
        TargetServer::Open(scratch_->Dsn(postgres::Scratch::kSuperuser, "postgres"), ""));
    // Privileges may name this role, which every installed server has.
    RETURN_IF_ERROR(server.admin()->Execute("CREATE ROLE postgres SUPERUSER"));
    const auto on_refused = [this](const restore::RefusedPart& refused) {
      AddTrouble((refused.not_valid ? "rows violate " : refused.object.type + " ") +
                 refused.object.name + ": " + refused.reason);
      return Status();
    };
    const std::string name = WorkName(context_->log());
    DatabaseBuilder builder(&server, log_.get(), &copy, name, /*trust_schema=*/false, on_refused);
    RETURN_IF_ERROR(builder.Begin());
    ASSIGN_OR_RETURN(const auto restored,
                     builder.Create(ShowProgress(Say("Database, in records"))));
    for (const TableName& table : restored.incomplete) {
      AddTrouble("table " + table.Display() + " was not captured completely at that moment");
    }
    ASSIGN_OR_RETURN(const auto report,
                     builder.Compare(name, ShowProgress(Say("Comparison, in rows"))));
    CountRows(report);
    RETURN_IF_ERROR(
        builder.TryAsApplication(name).Prepend("as role " + builder.roles().application));
    ASSIGN_OR_RETURN(const std::string dsn, builder.WorkerDsn(name));
    RETURN_IF_ERROR(RunChecks(dsn));
    return builder.Finish(name);
  }

  void CountRows(const restore::CompareReport& report) {
    for (const restore::TableFinding& table : report.tables) {
      drill_.rows += table.rows;
      if (table.Equal()) continue;
      AddTrouble(
          fmt::format("table {} is not as in the log: {} rows are missing, {} differ, {} are extra",
                      table.name.Display(), table.missing, table.differing, table.extra));
    }
    for (const restore::LowSequence& sequence : report.sequences_behind) {
      AddTrouble("sequence " + sequence.name.Display() + " would give out numbers again");
    }
  }

  Status RunChecks(const std::string& dsn) {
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
    const DocumentsOfMoment& found = copy_.files.found;
    documents::Fetcher fetcher(context_->log(), {found.node});
    const std::string directory = scratch_->directory() + "/documents";
    // The readiness says whether this server has the application's user. Any user will do here.
    const documents::Arrangement arrangement =
        ArrangementOf(copy_.files, std::nullopt, documents::LocalOwner("nobody"));
    ASSIGN_OR_RETURN(const auto troubles,
                     FillDirectory(&fetcher, copy_.files, arrangement, directory, /*sync=*/false));
    std::set<std::string> reported;
    for (const documents::Trouble& trouble : troubles) {
      AddTrouble("document " + JsonPath(trouble.path) + ": " + trouble.why);
      reported.insert(trouble.path);
    }
    if (const Status tried = TryFilesAsApplication(copy_.files, arrangement, directory);
        !tried.ok()) {
      AddTrouble("the application's user cannot use the documents: " + tried.message());
    }
    ASSIGN_OR_RETURN(const auto findings,
                     documents::CompareDocuments(found.documents, directory, true,
                                                 ShowProgress("compare documents")));
    for (const documents::FileFinding& file : findings) {
      if (file.state == documents::FileState::kIdentical) {
        ++drill_.files;
      } else if (!reported.contains(file.path)) {
        AddTrouble("document " + JsonPath(file.path) + " is not as in the log: " + file.what);
      }
    }
    return {};
  }

  Context* const context_;
  const DrillOptions& options_;
  Drill drill_{.site = context_->selected.at, .time_us = WallUs()};
  DrillConfig config_;
  std::unique_ptr<restore::LogReader> log_;
  OfficeCopy copy_;
  std::unique_ptr<postgres::Scratch> scratch_;
  int64_t moment_us_ = 0;  // everything was restored up to this time
  uint64_t troubles_ = 0;  // counts all troubles, also those beyond kTroublesMax
};

Layout ShowDrills() {
  return Stack({Rows("BEGAN {time:time} | SITE {site} | RESULT {result:word} | SECONDS {seconds} | "
                     "ROWS {rows} | FILES {files} | WHAT WAS WRONG {troubles}"),
                Line("{:size} drills")});
}

// Chooses the mirror with the most records, because the primary serves SPSE; otherwise any node.
Result<std::string> SiteToTry(Context* context) {
  if (!context->selected.at.empty()) return context->selected.at;
  RETURN_IF_ERROR(context->Open());
  const LogView view = MakeLogView(context->cluster()->nodes(), context->log());
  if (const NodeRow* mirror = BestMirror(view)) return mirror->name;
  ASSIGN_OR_RETURN(const client::NodeView* best, context->BestNode());
  return best->name;
}

// Runs the drill, and records the result in the log, where all sites see it.
Result<Json> DrillAndRecord(Context* context, const DrillOptions& options) {
  ASSIGN_OR_RETURN(context->selected.at, SiteToTry(context));
  const Drill drill = Driller(context, options).Run();
  const auto recorded = context->Put(kNoPackage, kDrillPrefix + drill.site, EncodeDrill(drill));
  RETURN_IF_ERROR(recorded.status().Prepend("the drill " + std::string(DrillWord(drill.result)) +
                                            ", but cannot be recorded"));
  return DrillJson(drill);
}

int CodeOf(const Json& drill) {
  return drill["result"] == DrillWord(DrillResult::kPassed) ? kExitOk : kExitFailed;
}

// For the timer: runs a drill for each log that this server mirrors, if one is due.
Result<Answer> RunDueDrills(Context* context, const DrillOptions& options) {
  const std::string& here =
      context->selected.at.empty() ? context->globals.here : context->selected.at;
  if (here.empty()) {
    return context->WrongUsage("--due needs to know which site this is", "--at NAME");
  }
  // If the file cannot be read, each drill reports that.
  const Result<DrillConfig> config = ReadDrillConfig(options.config);
  const int64_t every_days = (config.ok() ? *config : DrillConfig()).every_days;
  ASSIGN_OR_RETURN(const client::Cluster* cluster, context->Connect());
  const client::NodeView* const node = cluster->Find(here);
  if (node == nullptr || !node->reachable) {
    return Status(Code::kUnavailable, here + " does not answer");
  }
  Answer answer{Json::array(), ShowDrills()};
  for (const v1::LogStatus& log : node->status.logs()) {
    const bool chosen = context->globals.log.empty() || context->globals.log == log.log();
    if (!chosen || log.role() != v1::ROLE_MIRROR ||
        !IsDrillDue(DrillsOf(log), every_days, WallUs())) {
      continue;
    }
    Context each;
    each.globals = context->globals;
    each.globals.log = log.log();
    each.selected.at = here;
    const Result<Json> drill = DrillAndRecord(&each, options);
    if (drill.ok()) {
      answer.code = std::max(answer.code, CodeOf(*drill));
      answer.json.push_back(*drill);
    } else {
      answer.trouble = drill.status().Prepend("log " + log.log());
    }
  }
  return answer;
}

Result<Answer> RunDrillRun(Context* context, const DrillOptions& options) {
  if (options.due) return RunDueDrills(context, options);
  ASSIGN_OR_RETURN(const Json drill, DrillAndRecord(context, options));
  CheckReadinessIfSetUp(*context);
  const Layout restored = Line(
      "From {site}, {rows} rows and {files} files were restored and compared in {seconds} s.\n"
      "The restored moment was {age_seconds} s old.");
  return Answer{drill,
                Stack({Line("The drill: {result:word}."), If("as_of", restored),
                       Each("troubles", Line("- {}"))}),
                CodeOf(drill)};
}

Result<Answer> RunDrillList(Context* context) {
  ASSIGN_OR_RETURN(const auto log, OpenLog(context));
  std::map<uint64_t, Json, std::greater<>> drills;  // by index, the newest first
  const restore::ListQuery query{.package = kNoPackage,
                                 .item_prefix = kDrillPrefix,
                                 .versions_max = restore::kAllVersions,
                                 .with_payload = true};
  RETURN_IF_ERROR(log->List(query, [&drills](const restore::Version& version) {
    drills[version.index] = DrillJson(DecodeDrill(version.payload, version.time_us));
    drills[version.index]["index"] = version.index;
    return Status::Ok();
  }));
  return Answer{ListOf(drills, [](const auto& drill) { return drill.second; }), ShowDrills()};
}

// ---- recovery ----------------------------------------------------------------------------------

// A database can be restored as of any moment after its first copy, which ends with its schema.
Result<int64_t> FirstMoment(client::Cluster* cluster, const client::NodeView& node,
                            const v1::LogStatus& status) {
  restore::LogReader log(cluster->Stubs(node.address), status.log());
  int64_t first_us = 0;
  const restore::ListQuery query{
      .package = kNoPackage, .item_prefix = kPostDataItem, .versions_max = restore::kAllVersions};
  RETURN_IF_ERROR(log.List(query, [&first_us](const restore::Version& version) {
    first_us = first_us == 0 ? version.time_us : std::min(first_us, version.time_us);
    return Status::Ok();
  }));
  return first_us == 0 ? status.begun_us() : first_us;
}

// Returns the mirror with the newest data, or an empty row if that is not known of any mirror.
NodeRow BestOther(const LogView& view) {
  NodeRow best;
  for (const NodeRow& row : view.nodes) {
    if (row.counts && row.name != view.primary && row.data_to_us > best.data_to_us) best = row;
  }
  return best;
}

// Returns in how many days the first node runs out of room; null: it is not known.
Json RoomOf(const std::vector<client::NodeView>& nodes, const std::string& log) {
  std::optional<int64_t> least;
  for (const client::NodeView& node : nodes) {
    const v1::LogStatus* const status = node.Log(log);
    if (status == nullptr) continue;
    const std::optional<int64_t> days = RoomDays(node.status, *status);
    if (days) least = std::min(least.value_or(*days), *days);
  }
  return OrNull(least);
}

Result<Json> RecoveryOf(client::Cluster* cluster, const std::string& log, const std::string& here,
                        const DrillConfig& config) {
  const LogView view = MakeLogView(cluster->nodes(), log);
  // Another institution's node may refuse to be read.
  const client::NodeView* reader = cluster->Find(here);
  if (reader == nullptr || reader->Log(log) == nullptr) reader = cluster->BestReader(log);
  if (reader == nullptr) return Status(Code::kUnavailable, "no reachable node holds it");
  ASSIGN_OR_RETURN(const int64_t from_us, FirstMoment(cluster, *reader, *reader->Log(log)));
  const NodeRow other = BestOther(view);
  const int64_t to_us = other.data_to_us.value_or(0);
  const int64_t unprotected_ms = std::max<int64_t>(WallUs() - to_us, 0) / 1'000;
  const Drill& last = view.drills.last;
  return Json{
      {"log", log},
      {"site", OrNull(to_us != 0, other.name)},
      {"from", JsonTime(from_us)},
      {"to", TimeOrNull(to_us)},
      {"unprotected_seconds", OrNull(to_us != 0, static_cast<double>(unprotected_ms) / 1000)},
      {"age_seconds_max", OrNull(config.age_seconds_max != 0, config.age_seconds_max)},
      {"restore_seconds", OrNull(last.as_of != 0, last.seconds)},
      {"restore_seconds_max", OrNull(config.seconds_max != 0, config.seconds_max)},
      {"room_days", RoomOf(cluster->nodes(), log)},
      {"drill", OrNull(last.time_us != 0, DrillJson(last))}};
}

Result<Answer> RunRecovery(Context* context) {
  ASSIGN_OR_RETURN(const DrillConfig config, ReadDrillConfig(""));
  ASSIGN_OR_RETURN(client::Cluster * cluster, context->Connect());
  std::set<std::string> logs = cluster->Logs();
  if (!context->globals.log.empty() || logs.empty()) {
    RETURN_IF_ERROR(context->Open());
    logs = {context->log()};
  }
  Json list = Json::array();
  for (const std::string& log : logs) {
    ASSIGN_OR_RETURN(list.emplace_back(),
                     RecoveryOf(cluster, log, context->globals.here, config).Prepend("log " + log));
  }
  std::string columns =
      "LOG {log} | FROM {from:time} | TO {to:time} | UNPROTECTED S {unprotected_seconds} | "
      "RESTORE S {restore_seconds} | ROOM DAYS {room_days}";
  if (config.age_seconds_max > 0) columns += " | UNPROTECTED MAX {age_seconds_max}";
  if (config.seconds_max > 0) columns += " | RESTORE MAX {restore_seconds_max}";
  return Answer{std::move(list), Rows(std::move(columns))};
}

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

void AddDrillCommands(CommandLine* line) {
  const auto o = std::make_shared<DrillOptions>();
  const char* const temporary = std::getenv("TMPDIR");
  o->directory = temporary != nullptr ? temporary : "/var/tmp";
  line->Add("drill", "Test a restore before it is needed");
  line->Add("drill run",
            "Restore database and documents from the mirror, compare them with the log, and delete "
            "them",
            RunDrillRun, o)
      .Option("--dir", &o->directory, "Where to restore to; it needs room for twice the log")
      .Option("--programs", &o->programs,
              "The directory with initdb and pg_ctl (default: of the newest server here)")
      .Option("--config", &o->config,
              std::string("Your own questions and limits (default: ") + kDrillConfig + ")")
      .Option("--due", &o->due,
              "For the timer: only logs that this site mirrors and whose drill is due")
      .Option("--at", &line->selected()->at, "The site to restore from (default: a mirror)")
      .Footer(
          "The log records the result, and all sites show it. Exit code 1: not everything could\n"
          "be restored, or the drill could not run. Nothing stays here, also after Ctrl-C.");
  line->Add("drill list", "All drills and their results, the newest first", RunDrillList)
      .Shared({"--at"});
  line->Add("recovery",
            "One line for each log: what could be restored if its primary site were lost now",
            RunRecovery);
}

}  // namespace kembar::ctl
