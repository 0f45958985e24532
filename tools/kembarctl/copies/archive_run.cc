// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/copies/archive_run.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>

#include "node/service/clock.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "tools/common/target/folder.h"
#include "tools/copies/archive/config.h"
#include "tools/copies/archive/disks.h"
#include "tools/copies/archive/turns.h"
#include "tools/copies/archive_reports.h"
#include "tools/copies/archive_source.h"

namespace kembar::ctl {
namespace {

// Two runs at once do no harm, but would send everything twice.
Result<Fd> WaitForOtherRun(const std::string& file) {
  Fd held(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  if (!held.ok()) return SystemError(Msg("open {}", {file}));
  if (::flock(held.get(), LOCK_EX | LOCK_NB) == 0) return held;
  Note(Msg("Another run of this archive is under way. This one waits for it."));
  if (::flock(held.get(), LOCK_EX) != 0) return SystemError(Msg("lock {}", {file}));
  return held;
}

// The node that is read from. Null: it is chosen for each log.
const client::NodeView* ArchivingNode(const Context& context, const client::Cluster& cluster) {
  const std::string& site =
      context.selected.at.empty() ? context.globals.here : context.selected.at;
  return site.empty() && cluster.nodes().size() == 1 ? &cluster.nodes().front()
                                                     : cluster.Find(site);
}

// A new connection for one of several logs. It asks no office that the archiving node does not
// hear. With `alone`, it asks only that node in any case.
client::LogHandle HandleAmongOthers(const Context& context, const std::string& log, bool alone) {
  client::LogHandle handle = context.handle.OfLog(log);
  const client::NodeView* const node = ArchivingNode(context, *context.handle.cluster());
  const v1::LogStatus* const status = node == nullptr ? nullptr : node->Log(log);
  if (status == nullptr) return handle;
  const bool silent = status->state() == v1::LOG_STATE_NO_PRIMARY;
  // A node that is being filled does not have the newest reports yet.
  const bool is_enough = alone && status->state() != v1::LOG_STATE_CATCHING_UP;
  return silent || is_enough ? handle.OfOnlyNode(node->address) : handle.OfNodes(node->address);
}

// Without --log: those that the configuration names, or all that this server's node holds.
Result<std::vector<std::string>> LogsToArchive(Context* context,
                                               const archive::ArchiveConfig& config) {
  if (context->globals.log.empty() && !config.logs.empty()) return config.logs;
  ASSIGN_OR_RETURN(const client::Cluster* const cluster, context->handle.Connect());
  const client::NodeView* const node = ArchivingNode(*context, *cluster);
  std::vector<std::string> logs;
  for (const std::string& log : cluster->Logs()) {
    if (node == nullptr || !node->reachable || node->Log(log) != nullptr) logs.push_back(log);
  }
  if (context->globals.log.empty() && !logs.empty()) return logs;
  RETURN_IF_ERROR(context->handle.Open());
  return std::vector{context->handle.log()};
}

// A pass gives each log that is due one turn, in which it runs one round (archive/round.h). A round
// that outlasts its turn pauses, and goes on in the next pass.

// What all rounds of one pass share.
struct ArchiveRunning {
  const ArchiveOptions& options;
  const archive::ArchiveSetup& setup;
  Result<copies::ArchiveTarget> target;
  int64_t renew_for_us;  // for each log
  int64_t turn_us;
  bool others_wait;  // there are several logs
};

// `keeps`: the log can take reports, so the progress of a lock renewal is recorded in it.
archive::ArchiveRoundResult TryRound(const Context& context, const client::LogHandle& handle,
                                     const ArchiveRunning& run, bool keeps, ArchiveReport* report) {
  const auto source =
      copies::OpenArchiveSource(handle, context.globals.here, run.options.past_damage);
  if (!run.target.ok() || !source.ok()) {
    archive::ArchiveRoundResult round;
    round.failure = run.target.ok() ? source.status() : run.target.status();
    report->failure = round.failure.message();
    return round;
  }
  const archive::RoundOptions round{
      .orders = run.options.orders,
      .write = {.now_us = WallUs,
                .lock_us = run.setup.lock_us(),
                .left_why = context.ReasonOr("no reason was given") + " (" + client::Actor() + ")",
                .progress = ShowProgress(Msg("Archive, in records")),
                .turn_us = run.turn_us},
      .past_errors = run.options.past_damage,
      // Each attempt may wait long, so none follows a failure. The last report tells the error.
      .keep =
          [&](const ArchiveReport& so_far) {
            return keeps = keeps && copies::RecordArchiveReport(handle, so_far).ok();
          },
      .renew_for_us = run.renew_for_us};
  return archive::RunRound(run.target->store.get(), run.setup.key, handle.log(), source->get(),
                           round, report);
}

// A log has one entry, however many turns it had.
void AddTurnOfLog(ArchiveRunOutcome::Log turn, std::vector<ArchiveRunOutcome::Log>* logs) {
  const auto earlier = std::ranges::find(*logs, turn.name, &ArchiveRunOutcome::Log::name);
  if (earlier == logs->end()) return logs->push_back(std::move(turn));
  turn.round.new_records += earlier->round.new_records;
  turn.round.written.steps += earlier->round.written.steps;
  turn.round.written.bytes += earlier->round.written.bytes;
  turn.round.sampled_steps += earlier->round.sampled_steps;
  turn.round.renewed = turn.round.renewed || earlier->round.renewed;
  *earlier = std::move(turn);
}

// Adds an entry to `logs` if the records were written.
Status ArchiveOneLog(const Context& context, const client::LogHandle& handle,
                     const ArchiveRunning& run, std::vector<ArchiveRunOutcome::Log>* logs,
                     bool* paused) {
  RETURN_IF_ERROR(handle.Open());
  // A log that cannot give or take a report needs its archive most, so the round runs anyway.
  const Result<std::vector<ArchiveReport>> read = copies::ReadArchiveReports(handle, run.setup);
  const std::vector<ArchiveReport> known = read.ok() ? *read : std::vector<ArchiveReport>();
  const std::string label = run.target.ok() ? run.target->label : "";
  ArchiveReport report = archive::ReportOfDisk(known, run.setup.name(), label);
  report.overdue_s = run.setup.config.overdue_s;
  if (!label.empty()) {
    // A disk that is known keeps its report, wherever it is mounted.
    if (std::ranges::count(known, label, &ArchiveReport::disk) != 0) {
      report.place = run.target->store->where();
    }
    report.mount_point = run.target->mount_point;
  } else if (!run.setup.on_disk()) {
    report.disk = report.mount_point = "";
  }
  Status recorded = read.status();
  if (recorded.ok() && run.others_wait && handle.cluster()->Primary(handle.log()) == nullptr) {
    recorded = Status(Code::kUnavailable, Msg("log {} has no reachable primary", {handle.log()}))
                   .Prepend(Msg("the log cannot record the state of its archive"));
  }
  if (report.begun_us == 0 && recorded.ok()) {
    // The first round may take days, or may never end.
    report.begun_us = WallUs();
    recorded = copies::RecordArchiveReport(handle, report);
  }
  const archive::ArchiveRoundResult round = TryRound(context, handle, run, recorded.ok(), &report);
  *paused = round.written.paused;
  if (recorded.ok()) recorded = copies::RecordArchiveReport(handle, report);
  for (const ArchiveReport& other : archive::WaitingTheirTurn(known, report)) {
    if (recorded.ok() && round.failure.ok() && !*paused)
      recorded = copies::RecordArchiveReport(handle, other);
  }
  if (round.written.end) {
    AddTurnOfLog({handle.log(), round, label.empty() ? std::nullopt : std::optional(report.name)},
                 logs);
  }
  RETURN_IF_ERROR(round.damage);
  RETURN_IF_ERROR(round.failure);
  return recorded;
}

// An archive that is there already goes on, because the agent may leave its folder out.
Status CheckArchiveFolder(const archive::ArchiveSetup& setup) {
  Status unused =
      setup.on_disk() ? common::CheckFolderIsUnused(nullptr, setup.config.directory) : Status();
  if (unused.ok()) return {};
  const auto store = setup.OpenStore();
  if (!store.ok()) return unused;
  const auto logs = archive::FindLogs(store->get(), setup.key);
  return logs.ok() && !logs->empty() ? Status() : unused;
}

// Gives a turn to each log that is due. Returns whether one of them has more to write.
Result<bool> RunArchivePass(Context* context, const ArchiveOptions& options,
                            const archive::ArchiveSetup& setup, archive::LogTurns* turns,
                            ArchiveRunOutcome* outcome) {
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, LogsToArchive(context, setup.config));
  const bool several = logs.size() > 1;
  if (several && (options.orders.new_history || options.orders.from_step != 0)) {
    return WrongUsage(Msg("--new-history and --from-step are about one log"), Msg("--log NAME"));
  }
  // If no node answers, the round of each log tells it.
  const bool knows_offices = several && context->handle.Connect().ok();
  const auto handle_of = [&](const std::string& log, bool alone) {
    return knows_offices ? HandleAmongOthers(*context, log, alone) : context->handle.OfLog(log);
  };
  // The timer comes every hour, and starts no run while one lasts.
  constexpr int64_t kRenewingUs = kDayUs / 24 / 3;
  const auto reader_of = [&](const std::string& log) { return handle_of(log, /*alone=*/true); };
  const ArchiveRunning run{options,
                           setup,
                           copies::OpenArchiveTarget(reader_of, setup, options.config, logs),
                           kRenewingUs / std::ssize(logs),
                           turns->TurnUs(std::ssize(logs)),
                           several};
  bool any_paused = false;
  for (const std::string& log : logs) {
    const int64_t began_us = MonoUs();
    if (!turns->IsDue(log, began_us)) continue;
    bool paused = false;
    const Status done =
        ArchiveOneLog(*context, handle_of(log, /*alone=*/false), run, &outcome->logs, &paused);
    AddErrorOfLog(log, done, &outcome->error);
    if (!paused) turns->Finish(log, began_us);
    any_paused = any_paused || paused;
  }
  return any_paused;
}

}  // namespace

void AddErrorOfLog(const std::string& log, const Status& status, Status* first) {
  if (status.ok()) return;
  if (!first->ok()) return PrintError(status.Prepend(Msg("log {}", {log})));
  *first = status.Prepend(Msg("log {}", {log}));
}

common::Json ArchiveRunOutcome::Json() const {
  const auto entry = [](const Log& log) -> common::Json {
    const archive::ArchiveRoundResult& round = log.round;
    const archive::HistoryEnd& end = *round.written.end;
    return {{"log", log.name},
            {"history", end.ShortId()},
            {"records", end.records()},
            {"root", ToHex(end.head.after.Root())},
            {"signed_records", end.head.signed_records},
            {"unsigned_records", end.unsigned_records()},
            {"missing_chunks", end.head.owed.size()},
            {"new_records", round.new_records},
            {"steps", round.written.steps},
            {"bytes", round.written.bytes},
            {"locked_until", common::TimeOrNull(end.head.locked_until_us)},
            {"renewed", round.renewed},
            {"steps_to_renew", round.steps_to_renew},
            {"left_steps_not_renewed", round.left_not_renewed},
            {"disk", common::OrNull(log.disk)},
            {"sampled_steps", round.sampled_steps}};
  };
  return {{"archive", name}, {"logs", common::ListOf(logs, entry)}};
}

std::string ArchiveRunOutcome::Text() const {
  std::string text;
  for (const auto& [log, round, disk] : logs) {
    const archive::HistoryEnd& end = *round.written.end;
    text += SayLine(
        "The archive has {records} {record|records} of log {log}. This run has sent {bytes:bytes}.",
        end.records(), log, round.written.bytes);
    if (end.head.locked_until_us != 0)
      text += SayLine("No lock expires before {locked_until:time}.", end.head.locked_until_us);
    if (disk && !disk->empty()) text += SayLine("Alarms call this disk {disk}.", *disk);
    if (round.steps_to_renew != 0) {
      text += SayLine("The next run renews the locks of {steps_to_renew} more {step|steps}.",
                      round.steps_to_renew);
    }
    if (round.left_not_renewed != 0) {
      text += SayLine(
          "warning: the server did not renew the locks of {left_steps_not_renewed} "
          "{step|steps} of a history that was left.",
          round.left_not_renewed);
    }
    if (round.sampled_steps != 0)
      text += SayLine("A sample was read back: {sampled_steps} of its steps.", round.sampled_steps);
    if (end.unsigned_records() != 0) {
      text += SayLine("warning: no checkpoint signs the last {unsigned_records} {record|records}.",
                      end.unsigned_records());
    }
    if (!end.head.owed.empty()) {
      text += SayLine("warning: no site could give {missing_chunks} {part|parts} of documents.",
                      end.head.owed.size());
    }
  }
  return text;
}

Result<ArchiveRunOutcome> RunArchiveRun(Context* context, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const archive::ArchiveSetup setup, archive::ReadSetup(options.config));
  RETURN_IF_ERROR(CheckArchiveFolder(setup));
  ASSIGN_OR_RETURN(const Fd alone, WaitForOtherRun(options.config));
  ArchiveRunOutcome outcome{setup.name()};
  archive::LogTurns turns(setup.config.overdue_s);
  for (bool paused = true; paused;) {
    const Result<bool> pass = RunArchivePass(context, options, setup, &turns, &outcome);
    if (!pass.ok() && !outcome.error.ok()) PrintError(outcome.error);
    ASSIGN_OR_RETURN(paused, pass);
    // Until the next pass, an office may have joined or fallen silent.
    context->handle = context->handle.OfLog(context->globals.log);
  }
  return outcome;
}

}  // namespace kembar::ctl
