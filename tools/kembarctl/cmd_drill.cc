// SPDX-License-Identifier: Apache-2.0
// cmd_drill.cc — `drill run` and `drill list`: test restores, whose results are recorded in the
// log. `recovery`: what could be restored of each log if its primary site were lost now.
#include <algorithm>
#include <cstdlib>
#include <set>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/kembarctl/commands.h"
#include "tools/kembarctl/cut.h"
#include "tools/kembarctl/drill.h"
#include "tools/kembarctl/status_view.h"

namespace kembar::ctl {
namespace {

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
  ASSIGN_OR_RETURN(const std::string site, SiteToTry(context));
  const Drill drill = RunDrill(context, options, site);
  const Result<v1::AppendResponse> recorded = context->Append(
      client::MakeDraft(v1::RECORD_KIND_PUT, kNoPackage, DrillItem(site), EncodeDrill(drill)));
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
  ASSIGN_OR_RETURN(Json drill, DrillAndRecord(context, options));
  const int code = CodeOf(drill);
  return Answer{
      std::move(drill),
      Stack({Line("The drill: {result:word}."),
             If("as_of", Line("From {site}, {rows} rows and {files} files were restored and "
                              "compared in {seconds} s.\n"
                              "The restored moment was {age_seconds} s old.")),
             Each("troubles", Line("- {}"))}),
      code};
}

Result<Answer> RunDrillList(Context* context) {
  ASSIGN_OR_RETURN(const auto log, OpenLog(context));
  std::vector<std::pair<uint64_t, Drill>> drills;
  const restore::ItemQuery query{.package = kNoPackage,
                                 .item_prefix = kDrillPrefix,
                                 .versions_max = restore::kAllVersions,
                                 .with_payload = true};
  RETURN_IF_ERROR(log->List(query, [&drills](const restore::Version& version) {
    drills.emplace_back(version.index, DecodeDrill(version.payload, version.time_us));
    return Status::Ok();
  }));
  std::ranges::sort(drills, std::greater{}, &std::pair<uint64_t, Drill>::first);
  Json list = Json::array();
  for (const auto& [index, drill] : drills) {
    list.push_back(DrillJson(drill));
    list.back()["index"] = index;
  }
  return Answer{std::move(list), ShowDrills()};
}

// ---- recovery ----------------------------------------------------------------------------------

// A database can be restored as of any moment after its first copy, which ends with its schema.
Result<int64_t> FirstMoment(client::Cluster* cluster, const client::NodeView& node,
                            const v1::LogStatus& status) {
  restore::NodeLog log(cluster->Stubs(node.address), status.log());
  int64_t first_us = 0;
  const restore::ItemQuery query{
      .package = kNoPackage, .item_prefix = kPostDataItem, .versions_max = restore::kAllVersions};
  RETURN_IF_ERROR(log.List(query, [&first_us](const restore::Version& version) {
    first_us = first_us == 0 ? version.time_us : std::min(first_us, version.time_us);
    return Status::Ok();
  }));
  return first_us == 0 ? status.begun_us() : first_us;
}

// The site with the newest data if the primary were lost. Null: no other site answers.
const NodeRow* BestOther(const LogView& view) {
  const NodeRow* best = nullptr;
  for (const NodeRow& row : view.nodes) {
    if (!row.counts || row.name == view.primary || !row.data_to_us) continue;
    if (best == nullptr || *row.data_to_us > *best->data_to_us) best = &row;
  }
  return best;
}

// The days of room that are left at the node with the least room.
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
  const NodeRow* const other = BestOther(view);
  const int64_t unprotected_ms =
      other == nullptr ? 0 : std::max<int64_t>(WallUs() - *other->data_to_us, 0) / 1'000;
  const Drill& last = view.drills.last;
  return Json{
      {"log", log},
      {"site", other == nullptr ? Json() : Json(other->name)},
      {"from", JsonTime(from_us)},
      {"to", other == nullptr ? Json() : Json(JsonTime(*other->data_to_us))},
      {"unprotected_seconds",
       other == nullptr ? Json() : Json(static_cast<double>(unprotected_ms) / 1000)},
      {"age_seconds_max", config.age_seconds_max == 0 ? Json() : Json(config.age_seconds_max)},
      {"restore_seconds", last.as_of == 0 ? Json() : Json(last.seconds)},
      {"restore_seconds_max", config.seconds_max == 0 ? Json() : Json(config.seconds_max)},
      {"room_days", RoomOf(cluster->nodes(), log)},
      {"drill", last.time_us == 0 ? Json() : DrillJson(last)}};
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
          "The log records the result, and all sites show it. Exit code 1: not everything could "
          "be\n"
          "restored, or the drill could not run. Nothing stays here, also after Ctrl-C.");
  line->Add("drill list", "All drills and their results, the newest first", RunDrillList)
      .Shared({"--at"});
  line->Add("recovery",
            "One line for each log: what could be restored if its primary site were lost now",
            RunRecovery);
}

}  // namespace kembar::ctl
