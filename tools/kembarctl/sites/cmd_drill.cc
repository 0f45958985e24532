// SPDX-License-Identifier: Apache-2.0
// cmd_drill.cc — `drill run` and `drill list`: test restores, whose results are recorded in the
// log. `recovery`: what could be restored of each log if its primary site were lost now.
#include <algorithm>
#include <cstdlib>
#include <random>

#include "tools/common/history/log_reader.h"
#include "tools/common/settings/drill_file.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/office/drills/drill.h"
#include "tools/office/leftovers/drill_records.h"
#include "tools/office/takeover/readiness.h"

namespace kembar::ctl {
namespace {

// People read the kind of a drill beside its result.
common::Json WithKindInResult(common::Json drill) {
  drill["result"] = DrillResultMsg(DecodeDrill(common::Dump(drill), 0));
  return drill;
}

Layout ShowDrills() {
  const Layout table =
      Stack({Rows("BEGAN {time:time} | SITE {site} | RESULT {result:word} | SECONDS {seconds} | "
                  "ROWS {rows} | FILES {files} | WHAT WAS WRONG {troubles:word}"),
             Line("{:size} {drill|drills}")});
  return [table](const common::Json& drills) {
    return table(common::ListOf(drills, WithKindInResult));
  };
}

common::Json DrilledJson(const office::DrillOutcome& done) {
  common::Json json = common::DrillJson(done.drill);
  json["losses"] = restore::LossesJson(done.losses);
  return json;
}

int CodeOf(const Drill& drill) {
  return drill.result == DrillResult::kPassed ? kExitOk : kExitFailed;
}

// For the timer: runs a drill for each log that this server mirrors, if one is due.
Result<Answer> RunDueDrills(Context* context, const office::DrillOptions& options) {
  const std::string& here =
      context->selected.at.empty() ? context->globals.here : context->selected.at;
  if (here.empty()) {
    return WrongUsage(Msg("--due needs to know which site this is"), Msg("--at NAME"));
  }
  // If the file cannot be read, each drill reports that.
  const Result<common::DrillConfig> config = common::ReadDrillConfig(options.config);
  const int64_t every_days = (config.ok() ? *config : common::DrillConfig()).every_days;
  ASSIGN_OR_RETURN(const client::Cluster* cluster, context->handle.Connect());
  const client::NodeView* const node = cluster->Find(here);
  if (node == nullptr || !node->reachable) {
    return Status(Code::kUnavailable, Msg("{} is not responding", {here}));
  }
  std::vector<std::pair<bool, std::string>>
      due;  // each log, after whether its last drill went wrong
  for (const v1::LogStatus& log : node->status.logs()) {
    if (node->MakesAnIndex(log.log())) continue;  // its drill comes in the next night
    const bool chosen = context->globals.log.empty() || context->globals.log == log.log();
    const DrillsSeen seen = common::DrillsOf(log);
    if (chosen && log.role() == v1::ROLE_MIRROR && IsDrillDue(seen, every_days, WallUs()))
      due.emplace_back(seen.last.result != DrillResult::kPassed, log.log());
  }
  // No office is in the way of the others each night, even if its drill ends this program.
  std::ranges::shuffle(due, std::mt19937(std::random_device()()));
  std::stable_partition(due.begin(), due.end(), [](const auto& one) { return !one.first; });
  Answer answer{common::Json::array(), ShowDrills()};
  for (const auto& [again, log] : due) {
    const Result<office::DrillOutcome> drill =
        office::DrillAndRecord(context->handle.OfLog(log).At(here), options);
    if (drill.ok()) {
      answer.code = std::max(answer.code, CodeOf(drill->drill));
      answer.json.push_back(DrilledJson(*drill));
    } else {
      answer.trouble = drill.status().Prepend(Msg("log {}", {log}));
    }
  }
  return answer;
}

Result<Answer> RunDrillRun(Context* context, const office::DrillOptions& options) {
  if (options.due) return RunDueDrills(context, options);
  ASSIGN_OR_RETURN(const office::DrillOutcome done,
                   office::DrillAndRecord(context->handle, options));
  const Drill& drill = done.drill;
  const Msg not_ready = office::CheckReadinessIfSetUp(context->handle.OfLog(context->globals.log),
                                                      context->globals.here, context->globals.tls);
  if (context->globals.output == "json" && !not_ready.empty()) Note(not_ready);
  const Layout restored = Line(
      "From {site}, {rows} {row|rows} and {files} {file|files} were restored and compared in "
      "{seconds} s.\n"
      "The recovery point was {age_seconds} s old.");
  return Answer{
      DrilledJson(done),
      Stack({Fixed(Msg("The drill: {}.", {DrillResultMsg(drill)}) + "\n"), If("as_of", restored),
             Each("troubles", Line("- {:word}")), Fixed(not_ready)}),
      CodeOf(drill)};
}

Result<Answer> RunDrillList(Context* context) {
  ASSIGN_OR_RETURN(const office::DrillRecords drills, office::ReadDrillRecords(context->handle));
  common::Json list = common::Json::array();
  for (auto one = drills.rbegin(); one != drills.rend(); ++one) {
    list.emplace_back(common::DrillJson(one->second))["index"] = one->first;
  }
  return Answer{std::move(list), ShowDrills()};
}

// ---- recovery ----------------------------------------------------------------------------------

// A database can be restored to any point after its initial sync, which ends with its schema.
Result<int64_t> EarliestRecoveryPoint(client::Cluster* cluster, const client::NodeView& node,
                                      const v1::LogStatus& status) {
  history::LogReader log(cluster->Stubs(node.address), status.log());
  int64_t first_us = 0;
  const history::ListQuery query{
      .package = kNoPackage, .item_prefix = kPostDataItem, .versions_max = history::kAllVersions};
  RETURN_IF_ERROR(log.List(query, [&first_us](const history::Version& version) {
    first_us = first_us == 0 ? version.time_us : std::min(first_us, version.time_us);
    return Status::Ok();
  }));
  return first_us == 0 ? status.begun_us() : first_us;
}

// Returns the mirror with the newest data, or an empty row if that is not known of any mirror.
common::NodeRow BestOther(const common::LogView& view) {
  common::NodeRow best;
  for (const common::NodeRow& row : view.nodes) {
    if (row.counts && row.name != view.primary && row.data_to_us > best.data_to_us) best = row;
  }
  return best;
}

// Returns in how many days the first node runs out of disk space; null: it is not known.
common::Json DaysUntilDiskFull(const std::vector<client::NodeView>& nodes, const std::string& log) {
  std::optional<int64_t> least;
  for (const client::NodeView& node : nodes) {
    const v1::LogStatus* const status = node.Log(log);
    if (status == nullptr) continue;
    const std::optional<int64_t> days = common::DaysUntilFull(node.status, *status);
    if (days) least = std::min(least.value_or(*days), *days);
  }
  return common::OrNull(least);
}

Result<common::Json> RecoveryOf(client::Cluster* cluster, const std::string& log,
                                const std::string& here, const common::DrillConfig& config) {
  const common::LogView view = common::MakeLogView(cluster->nodes(), log);
  // Another institution's node may refuse to be read.
  const client::NodeView* reader = cluster->Find(here);
  if (reader == nullptr || reader->Log(log) == nullptr) reader = cluster->BestReader(log);
  if (reader == nullptr) return Status(Code::kUnavailable, Msg("no reachable site holds it"));
  ASSIGN_OR_RETURN(const int64_t from_us,
                   EarliestRecoveryPoint(cluster, *reader, *reader->Log(log)));
  const common::NodeRow other = BestOther(view);
  const int64_t to_us = other.data_to_us.value_or(0);
  const int64_t unprotected_ms = std::max<int64_t>(WallUs() - to_us, 0) / 1'000;
  const Drill& last = view.drills.last;
  return common::Json{
      {"log", log},
      {"site", common::OrNull(to_us != 0, other.name)},
      {"from", JsonTime(from_us)},
      {"to", common::TimeOrNull(to_us)},
      {"unprotected_seconds",
       common::OrNull(to_us != 0, static_cast<double>(unprotected_ms) / 1000)},
      {"age_seconds_max", common::OrNull(config.age_seconds_max != 0, config.age_seconds_max)},
      {"restore_seconds",
       common::OrNull(last.as_of != 0 && last.kind != DrillKind::kSample, last.seconds)},
      {"restore_seconds_max", common::OrNull(config.seconds_max != 0, config.seconds_max)},
      {"room_days", DaysUntilDiskFull(cluster->nodes(), log)},
      {"drill", common::OrNull(last.time_us != 0, common::DrillJson(last))}};
}

Result<Answer> RunRecovery(Context* context) {
  ASSIGN_OR_RETURN(const common::DrillConfig config, common::ReadDrillConfig(""));
  ASSIGN_OR_RETURN(client::Cluster * cluster, context->handle.Connect());
  std::set<std::string> logs = cluster->Logs();
  if (!context->globals.log.empty() || logs.empty()) {
    RETURN_IF_ERROR(context->handle.Open());
    logs = {context->handle.log()};
  }
  common::Json list = common::Json::array();
  for (const std::string& log : logs) {
    ASSIGN_OR_RETURN(
        list.emplace_back(),
        RecoveryOf(cluster, log, context->globals.here, config).Prepend(Msg("log {}", {log})));
  }
  // A limit has a column only if it is set.
  const Layout tables[] = {
      Rows("LOG {log} | FROM {from:time} | TO {to:time} | UNPROTECTED S {unprotected_seconds} | "
           "RESTORE S {restore_seconds} | DISK DAYS {room_days}"),
      Rows("LOG {log} | FROM {from:time} | TO {to:time} | UNPROTECTED S {unprotected_seconds} | "
           "RESTORE S {restore_seconds} | DISK DAYS {room_days} | UNPROTECTED MAX "
           "{age_seconds_max}"),
      Rows("LOG {log} | FROM {from:time} | TO {to:time} | UNPROTECTED S {unprotected_seconds} | "
           "RESTORE S {restore_seconds} | DISK DAYS {room_days} | RESTORE MAX "
           "{restore_seconds_max}"),
      Rows("LOG {log} | FROM {from:time} | TO {to:time} | UNPROTECTED S {unprotected_seconds} | "
           "RESTORE S {restore_seconds} | DISK DAYS {room_days} | UNPROTECTED MAX "
           "{age_seconds_max} | RESTORE MAX {restore_seconds_max}")};
  return Answer{std::move(list),
                tables[(config.age_seconds_max > 0 ? 1 : 0) + (config.seconds_max > 0 ? 2 : 0)]};
}

}  // namespace

void AddDrillCommands(CommandLine* line) {
  const auto o = std::make_shared<office::DrillOptions>();
  const char* const temporary = std::getenv("TMPDIR");
  o->directory = temporary != nullptr ? temporary : "/var/tmp";
  line->Add("drill", Msg("Test a restore before it is needed"))
      .Is({.brief = MsgPattern("Test a restore before it is needed")});
  line->Add("drill run",
            Msg("Restore database and documents from the mirror, compare them with the log, and "
                "delete them"),
            RunDrillRun, o)
      .Is({.unattended = true})
      .Option("--dir", &o->directory,
              Msg("Where to restore to; it needs disk space for the database and all files"))
      .Option("--programs", &o->programs,
              Msg("The directory with initdb and pg_ctl (default: of the newest server here)"))
      .Option("--config", &o->config,
              Msg("Your own questions and limits (default: {})", {common::kDrillConfig}))
      .Option("--due", &o->due,
              Msg("For the timer: only logs that this site mirrors and whose drill is due"))
      .Option("--at", &line->selected()->at, Msg("The site to restore from (default: a mirror)"))
      .Footer(Msg(
          "The log records the result, and all sites show it. Exit code 1: not everything could\n"
          "be restored, or the drill could not run. Nothing stays here, even after Ctrl-C."));
  line->Add("drill list", Msg("All drills and their results, the newest first"), RunDrillList)
      .Shared({"--at"});
  line->Add("recovery",
            Msg("One line for each log: what could be restored if its primary site were lost now"),
            RunRecovery);
}

}  // namespace kembar::ctl
