// SPDX-License-Identifier: Apache-2.0
// cmd_drill.cc — `drill run` and `drill list`: test restores, whose results are recorded in the
// log. `recovery`: what could be restored of each log if its primary site were lost now.
#include <algorithm>
#include <cstdlib>

#include "tools/common/history/log_reader.h"
#include "tools/common/settings/drill_file.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/office/drills/drill.h"
#include "tools/office/leftovers/drill_records.h"
#include "tools/office/takeover/readiness.h"

namespace kembar::ctl {
namespace {

// `drill_of` finds the drill in an element of `list`.
template <class List, class DrillOf>
std::string DrillTable(const List& list, DrillOf drill_of) {
  const auto row = [drill_of](const typename List::value_type& element) {
    const Drill& drill = std::invoke(drill_of, element);
    return Columns(drill.time_us, drill.site, DrillResultMsg(drill), drill.seconds, drill.rows,
                   drill.files, drill.troubles);
  };
  return SayTable(
             "BEGAN {time:time} | SITE {site} | RESULT {result:word} | SECONDS {seconds} | "
             "ROWS {rows} | FILES {files} | WHAT WAS WRONG {troubles:word}",
             list, row) +
         SayLine("{:size} {drill|drills}", list.size());
}

common::Json DrilledJson(const office::DrillOutcome& done) {
  common::Json json = common::DrillJson(done.drill);
  json["losses"] = restore::LossesJson(done.losses);
  return json;
}

bool HasPassed(const office::DrillOutcome& done) {
  return done.drill.result == DrillResult::kPassed;
}

struct DueDrills {
  std::vector<office::DrillOutcome> done;
  Status error;  // of the last drill that could not run

  common::Json Json() const { return common::ListOf(done, DrilledJson); }
  std::string Text() const { return DrillTable(done, &office::DrillOutcome::drill); }
  int ExitCode() const { return std::ranges::all_of(done, HasPassed) ? kExitOk : kExitFailed; }
  Status Error() const { return error; }
};

// For the timer: runs a drill for each log that this server mirrors, if one is due.
Result<DueDrills> RunDueDrills(Context* context, const office::DrillOptions& options) {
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
  DueDrills drills;
  for (const std::string& log : office::LogsDueForDrill(*node, every_days)) {
    if (!context->globals.log.empty() && context->globals.log != log) continue;
    const Result<office::DrillOutcome> drill =
        office::DrillAndRecord(context->handle.OfLog(log).At(here), options);
    if (drill.ok()) {
      drills.done.push_back(*drill);
    } else {
      drills.error = drill.status().Prepend(Msg("log {}", {log}));
    }
  }
  return drills;
}

struct DrillReport {
  office::DrillOutcome done;
  Msg not_ready;  // why this site could not take over

  common::Json Json() const { return DrilledJson(done); }
  std::string Text() const {
    const Drill& drill = done.drill;
    std::string text = Say("The drill: {}.", {DrillResultMsg(drill)}) + "\n";
    if (drill.as_of != 0) {
      text += SayLine(
          "From {site}, {rows} {row|rows} and {files} {file|files} were restored and compared in "
          "{seconds} s.\n"
          "The recovery point was {age_seconds} s old.",
          drill.site, drill.rows, drill.files, drill.seconds, drill.age_seconds);
    }
    for (const std::string& problem : drill.troubles) text += SayLine("- {:word}", problem);
    return text + Say(not_ready);
  }
  int ExitCode() const { return HasPassed(done) ? kExitOk : kExitFailed; }
};

Result<Answer> RunDrillRun(Context* context, const office::DrillOptions& options) {
  if (options.due) return AnswerOf(RunDueDrills(context, options));
  ASSIGN_OR_RETURN(const office::DrillOutcome done,
                   office::DrillAndRecord(context->handle, options));
  const Msg not_ready = office::CheckReadinessIfSetUp(context->handle.OfLog(context->globals.log),
                                                      context->globals.here, context->globals.tls);
  if (context->globals.output == "json" && !not_ready.empty()) Note(not_ready);
  return AnswerOf(DrillReport{done, not_ready});
}

struct DrillList {
  using Recorded = std::pair<uint64_t, Drill>;  // with the index of its record
  std::vector<Recorded> drills;

  common::Json Json() const {
    common::Json list = common::Json::array();
    for (const auto& [index, drill] : drills)
      list.emplace_back(common::DrillJson(drill))["index"] = index;
    return list;
  }
  std::string Text() const { return DrillTable(drills, &Recorded::second); }
};

Result<DrillList> RunDrillList(Context* context) {
  ASSIGN_OR_RETURN(const office::DrillRecords drills, office::ReadDrillRecords(context->handle));
  return DrillList{{drills.rbegin(), drills.rend()}};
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
// `counts`: the site is a member, and not left out.
common::NodeRow BestOther(const common::LogView& view) {
  common::NodeRow best;
  for (const common::NodeRow& row : view.nodes) {
    if (row.counts && row.name != view.primary && row.data_to_us > best.data_to_us) best = row;
  }
  return best;
}

// Returns in how many days the first node runs out of disk space, if that is known.
std::optional<int64_t> DaysUntilDiskFull(const std::vector<client::NodeView>& nodes,
                                         const std::string& log) {
  std::optional<int64_t> least;
  for (const client::NodeView& node : nodes) {
    const v1::LogStatus* const status = node.Log(log);
    if (status == nullptr) continue;
    const std::optional<int64_t> days = common::DaysUntilFull(node.status, *status);
    if (days) least = std::min(least.value_or(*days), *days);
  }
  return least;
}

// The recovery points of a log that the best mirror could restore.
struct RecoveryWindow {
  std::string log, site;
  int64_t from_us = 0, to_us = 0;  // `to_us` is 0 if no mirror is known to have data
  std::optional<double> unprotected_s = {}, restore_s = {};
  std::optional<int64_t> disk_days;
  Drill drill;
};

Result<RecoveryWindow> RecoveryOf(client::Cluster* cluster, const std::string& log,
                                  const std::string& here) {
  const common::LogView view = common::MakeLogView(cluster->nodes(), log);
  // Another institution's node may refuse to be read.
  const client::NodeView* reader = cluster->Find(here);
  if (reader == nullptr || reader->Log(log) == nullptr) reader = cluster->BestReader(log);
  if (reader == nullptr) return Status(Code::kUnavailable, Msg("no reachable site holds it"));
  ASSIGN_OR_RETURN(const int64_t from_us,
                   EarliestRecoveryPoint(cluster, *reader, *reader->Log(log)));
  const common::NodeRow other = BestOther(view);
  const Drill& last = view.drills.last;
  RecoveryWindow window{.log = log,
                        .site = other.name,
                        .from_us = from_us,
                        .to_us = other.data_to_us.value_or(0),
                        .disk_days = DaysUntilDiskFull(cluster->nodes(), log),
                        .drill = last};
  const int64_t unprotected_ms = std::max<int64_t>(WallUs() - window.to_us, 0) / 1'000;
  if (window.to_us != 0) window.unprotected_s = static_cast<double>(unprotected_ms) / 1000;
  // A drill that has restored nothing (`as_of` is 0), or only a sample, says nothing of the time.
  if (last.as_of != 0 && last.kind != DrillKind::kSample) window.restore_s = last.seconds;
  return window;
}

struct RecoveryWindows {
  int64_t age_max_s = 0, restore_max_s = 0;  // 0: no limit
  std::vector<RecoveryWindow> logs = {};

  common::Json Json() const {
    return common::ListOf(logs, [this](const RecoveryWindow& one) -> common::Json {
      return {{"log", one.log},
              {"site", common::OrNull(one.to_us != 0, one.site)},
              {"from", JsonTime(one.from_us)},
              {"to", common::TimeOrNull(one.to_us)},
              {"unprotected_seconds", common::OrNull(one.unprotected_s)},
              {"age_seconds_max", common::OrNull(age_max_s != 0, age_max_s)},
              {"restore_seconds", common::OrNull(one.restore_s)},
              {"restore_seconds_max", common::OrNull(restore_max_s != 0, restore_max_s)},
              {"room_days", common::OrNull(one.disk_days)},
              {"drill", common::OrNull(one.drill.time_us != 0, common::DrillJson(one.drill))}};
    });
  }
  // A limit has a column only if it is set.
  std::string Text() const {
    const auto row_with = [](auto... limits) {
      return [limits...](const RecoveryWindow& one) {
        return Columns(one.log, one.from_us, common::TimeOrNull(one.to_us),
                       common::OrNull(one.unprotected_s), common::OrNull(one.restore_s),
                       common::OrNull(one.disk_days), limits...);
      };
    };
    if (age_max_s > 0 && restore_max_s > 0) {
      return SayTable(
          "LOG {log} | FROM {from:time} | TO {to:time} | UNPROTECTED S {unprotected_seconds} | "
          "RESTORE S {restore_seconds} | DISK DAYS {room_days} | UNPROTECTED MAX "
          "{age_seconds_max} | RESTORE MAX {restore_seconds_max}",
          logs, row_with(age_max_s, restore_max_s));
    }
    if (age_max_s > 0) {
      return SayTable(
          "LOG {log} | FROM {from:time} | TO {to:time} | UNPROTECTED S {unprotected_seconds} | "
          "RESTORE S {restore_seconds} | DISK DAYS {room_days} | UNPROTECTED MAX "
          "{age_seconds_max}",
          logs, row_with(age_max_s));
    }
    if (restore_max_s > 0) {
      return SayTable(
          "LOG {log} | FROM {from:time} | TO {to:time} | UNPROTECTED S {unprotected_seconds} | "
          "RESTORE S {restore_seconds} | DISK DAYS {room_days} | RESTORE MAX "
          "{restore_seconds_max}",
          logs, row_with(restore_max_s));
    }
    return SayTable(
        "LOG {log} | FROM {from:time} | TO {to:time} | UNPROTECTED S {unprotected_seconds} | "
        "RESTORE S {restore_seconds} | DISK DAYS {room_days}",
        logs, row_with());
  }
};

Result<RecoveryWindows> RunRecovery(Context* context) {
  ASSIGN_OR_RETURN(const common::DrillConfig config, common::ReadDrillConfig(""));
  ASSIGN_OR_RETURN(client::Cluster * cluster, context->handle.Connect());
  std::set<std::string> logs = cluster->Logs();
  if (!context->globals.log.empty() || logs.empty()) {
    RETURN_IF_ERROR(context->handle.Open());
    logs = {context->handle.log()};
  }
  RecoveryWindows windows{config.age_seconds_max, config.seconds_max};
  for (const std::string& log : logs) {
    ASSIGN_OR_RETURN(windows.logs.emplace_back(),
                     RecoveryOf(cluster, log, context->globals.here).Prepend(Msg("log {}", {log})));
  }
  return windows;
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
