// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/cmd_archive.h"

#include <sys/file.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "tools/archive/config.h"
#include "tools/archive/histories.h"
#include "tools/archive/locks.h"
#include "tools/archive/reader.h"
#include "tools/archive/round.h"
#include "tools/copies/archive_source.h"
#include "tools/site/this_server.h"

namespace kembar::ctl {
namespace {

constexpr char kArchiveFile[] = "/archive.toml";

struct ArchiveOptions {
  std::string config = std::string(kConfigDir) + kArchiveFile;
  std::string to;
  std::string history;
  std::string name;
  archive::StartOrders orders;
  bool past_damage = false;
};

// ---- The report in the log ---------------------------------------------------------------------

// Returns a report whose `begun_us` is 0 if the log has none, or the archive was given up.
Result<ArchiveReport> ReadArchiveReport(Context* context, const std::string& name) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->BestNode());
  auto request = client::RequestFor<v1::GetItemRequest>(context->log());
  request.set_package(kNoPackage);
  request.set_item(kArchivePrefix + name);
  const auto item = client::GetItem(context->cluster()->Stubs(node->address).get(), request);
  if (item.status().code() != Code::kNotFound) RETURN_IF_ERROR(item.status());
  ArchiveReport report = item.ok() ? DecodeArchiveReport(item->payload()) : ArchiveReport();
  if (report.given_up) report = {};
  report.name = name;
  return report;
}

Status RecordArchiveReport(Context* context, const ArchiveReport& report) {
  return context->Put(kNoPackage, kArchivePrefix + report.name, EncodeArchiveReport(report))
      .status()
      .Prepend("the log cannot record the state of its archive");
}

void ChooseArchivedLog(const Context& context, const std::string& log, Context* each) {
  each->globals = context.globals;
  each->globals.log = log;
  each->selected = context.selected;
}

// ---- archive key -------------------------------------------------------------------------------

Result<Answer> RunArchiveKey(Context*, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const archive::Key key, archive::MakeKeyFile(options.to));
  return Answer{{{"file", options.to}, {"fingerprint", key.Fingerprint()}},
                Stack({Line("{file} holds a new key with the fingerprint {fingerprint}."),
                       Line("Print the file twice, and lock the papers away in two other "
                            "buildings. Without this key nobody can read the archive.")})};
}

// ---- archive run -------------------------------------------------------------------------------

// Two runs at once do no harm, but would send everything twice.
Result<Fd> WaitForOtherRun(const std::string& file) {
  Fd held(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  if (!held.ok()) return SystemError("open " + file);
  if (::flock(held.get(), LOCK_EX | LOCK_NB) == 0) return held;
  Note("Another run of this archive is under way. This one waits for it.");
  if (::flock(held.get(), LOCK_EX) != 0) return SystemError("lock " + file);
  return held;
}

// Without --log: those that the configuration names, or all that this server's node holds.
Result<std::vector<std::string>> LogsToArchive(Context* context, const archive::Config& config) {
  if (context->globals.log.empty() && !config.logs.empty()) return config.logs;
  ASSIGN_OR_RETURN(const client::Cluster* const cluster, context->Connect());
  const std::string& site =
      context->selected.at.empty() ? context->globals.here : context->selected.at;
  const client::NodeView* const node = cluster->Find(site);
  std::vector<std::string> logs;
  for (const std::string& log : cluster->Logs()) {
    if (node == nullptr || !node->reachable || node->Log(log) != nullptr) logs.push_back(log);
  }
  if (context->globals.log.empty() && !logs.empty()) return logs;
  RETURN_IF_ERROR(context->Open());
  return std::vector{context->log()};
}

archive::Round TryRound(Context* context, const ArchiveOptions& options,
                        const archive::Setup& setup, ArchiveReport* report) {
  const auto store = setup.OpenStore();
  const auto source = OpenArchiveSource(context, options.past_damage);
  if (!store.ok() || !source.ok()) {
    archive::Round round;
    round.failure = store.ok() ? source.status() : store.status();
    report->failure = round.failure.message();
    return round;
  }
  const archive::RoundOptions round{
      .orders = options.orders,
      .write = {
          .now_us = WallUs,
          .lock_us = setup.lock_us(),
          .left_why = context->ReasonOr("no reason was given") + " (" + Context::Actor() + ")",
          .progress = ShowProgress(Say("Archive, in records"))}};
  return archive::RunRound(store->get(), setup.key, context->log(), source->get(), round, report);
}

// Adds an entry to `logs` if the records were written.
Status ArchiveOneLog(Context* context, const ArchiveOptions& options, const archive::Setup& setup,
                     Json* logs) {
  RETURN_IF_ERROR(context->Open());
  // A log that cannot give or take a report needs its archive most, so the round runs anyway.
  const Result<ArchiveReport> known = ReadArchiveReport(context, setup.name());
  ArchiveReport report = known.ok() ? *known : ArchiveReport{.name = setup.name()};
  report.overdue_s = setup.config.overdue_s;
  Status recorded = known.status();
  if (report.begun_us == 0 && recorded.ok()) {
    // The first round may take days, or may never end.
    report.begun_us = WallUs();
    recorded = RecordArchiveReport(context, report);
  }
  const archive::Round round = TryRound(context, options, setup, &report);
  if (recorded.ok()) recorded = RecordArchiveReport(context, report);
  if (const std::optional<archive::End>& end = round.written.end) {
    logs->push_back({{"log", context->log()},
                     {"history", end->ShortId()},
                     {"records", end->records()},
                     {"root", ToHex(end->head.after.Root())},
                     {"signed_records", end->head.signed_records},
                     {"unsigned_records", end->records() - end->head.signed_records},
                     {"missing_chunks", end->head.owed.size()},
                     {"new_records", round.new_records},
                     {"steps", round.written.steps},
                     {"bytes", round.written.bytes},
                     {"locked_until", TimeOrNull(end->head.locked_until_us)},
                     {"renewed", round.renewed},
                     {"sampled_steps", round.sampled_steps}});
  }
  RETURN_IF_ERROR(round.damage);
  RETURN_IF_ERROR(round.failure);
  return recorded;
}

// Keeps the first error for the end of the command, and prints the others at once.
void AddTroubleOfLog(const std::string& log, const Status& status, Answer* answer) {
  if (status.ok()) return;
  if (!answer->trouble.ok()) return PrintError(status.Prepend("log " + log));
  answer->trouble = status.Prepend("log " + log);
}

Result<Answer> RunArchiveRun(Context* context, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const archive::Setup setup, archive::ReadSetup(options.config));
  ASSIGN_OR_RETURN(const Fd alone, WaitForOtherRun(options.config));
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, LogsToArchive(context, setup.config));
  if (logs.size() > 1 && (options.orders.new_history || options.orders.from_step != 0)) {
    return context->WrongUsage("--new-history and --from-step are about one log", "--log NAME");
  }
  const Layout one = Stack(
      {Line("The archive has {records} records of log {log}. This run has sent {bytes:bytes}."),
       If("locked_until", Line("No lock ends before {locked_until:time}.")),
       If("sampled_steps", Line("A sample was read back: {sampled_steps} of its steps.")),
       If("unsigned_records",
          Line("warning: no checkpoint signs the last {unsigned_records} records.")),
       If("missing_chunks",
          Line("warning: no site could give {missing_chunks} parts of documents."))});
  Answer answer{{{"archive", setup.name()}, {"logs", Json::array()}}, Each("logs", one)};
  for (const std::string& log : logs) {
    Context each;
    ChooseArchivedLog(*context, log, &each);
    AddTroubleOfLog(log, ArchiveOneLog(&each, options, setup, &answer.json["logs"]), &answer);
  }
  return answer;
}

// ---- archive verify, archive restore -----------------------------------------------------------

Status NoArchivedLog(ObjectStore* store, const archive::Key& key, const std::string& wanted) {
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, archive::FindLogs(store, key));
  if (logs.empty()) {
    return {Code::kNotFound, store->where() + " holds no archive with the key " + key.Fingerprint(),
            "check the bucket, and whether this is the key of this archive"};
  }
  std::string names;
  for (const std::string& log : logs) names += (names.empty() ? "" : ", ") + log;
  return {Code::kNotFound,
          wanted.empty() ? "the archive holds several logs" : "the archive holds no log " + wanted,
          "name one of these with --log: " + names};
}

Result<std::vector<std::string>> ArchivedLogs(const Context& context, ObjectStore* store,
                                              const archive::Key& key) {
  if (!context.globals.log.empty()) return std::vector{context.globals.log};
  ASSIGN_OR_RETURN(std::vector<std::string> logs, archive::FindLogs(store, key));
  if (logs.empty()) return NoArchivedLog(store, key, "");
  return logs;
}

Result<archive::Shelf> OpenWholeShelf(ObjectStore* store, const archive::Key& key,
                                      const std::string& log, bool past_damage) {
  ASSIGN_OR_RETURN(archive::Shelf shelf, archive::Shelf::Open(store, &key, log));
  if (shelf.tree().by_id().empty()) return NoArchivedLog(store, key, log);
  if (past_damage) shelf.GoPastErrors();
  RETURN_IF_ERROR(shelf.ListPacks());
  return shelf;
}

// The end of another history that says that this one was left; null: none does.
const archive::End* WhoHasLeft(const std::vector<archive::End>& ends, const archive::End& end) {
  const auto found = std::ranges::find_if(ends, [&end](const archive::End& other) {
    return std::ranges::count(other.head.left, end.name.id) != 0;
  });
  return found == ends.end() ? nullptr : &*found;
}

Json HistoriesJson(const archive::Shelf& shelf, const std::vector<archive::End>& ends) {
  return ListOf(ends, [&](const archive::End& end) -> Json {
    const archive::End* const later = WhoHasLeft(ends, end);
    return {{"history", end.ShortId()},
            {"records", end.records()},
            {"root", ToHex(end.head.after.Root())},
            {"last_record", TimeOrNull(end.head.last_record_us)},
            {"stored", TimeOrNull(shelf.StoredUs(end.name))},
            {"left_because", later == nullptr ? Json() : Json(later->head.left_why)}};
  });
}

Layout ShowHistories() {
  return Each(
      "histories",
      Stack({Line("History {history} has {records} records, the last of "
                  "{last_record:time}. The server got it at {stored:time}."),
             If("left_because", Line("  Another history claims to replace it: {left_because}"))}));
}

Json ReadingJson(const std::string& log, const archive::End& end, const archive::Reading& read) {
  return {{"log", log},
          {"history", end.ShortId()},
          {"records", read.records},
          {"root", ToHex(read.root)},
          {"last_record", TimeOrNull(end.head.last_record_us)},
          {"signed_records", read.signed_records},
          {"steps", read.steps},
          {"bytes", read.bytes},
          {"gaps", read.gaps},
          {"missing_chunks", read.missing_chunks},
          {"damaged_step", OrNull(read.damaged_step != 0, read.damaged_step)}};
}

// The verdict must learn of damage, if this server knows a node.
void ReportArchiveDamage(const Context& context, const archive::Setup& setup,
                         const std::string& log, const Status& damage, uint64_t step) {
  if (context.globals.node.empty()) return;
  Context each;
  ChooseArchivedLog(context, log, &each);
  Result<ArchiveReport> report = ReadArchiveReport(&each, setup.name());
  if (!report.ok()) return PrintError(report.status());
  if (report->begun_us == 0) return;
  report->damage = damage.message();
  report->damaged_step = step;
  if (const Status told = RecordArchiveReport(&each, *report); !told.ok()) PrintError(told);
}

// Reads each history that no other one has left.
Status VerifyArchivedLog(const Context& context, const archive::Setup& setup,
                         const archive::Shelf& shelf, Json* logs) {
  ASSIGN_OR_RETURN(const archive::Histories found, archive::FindHistories(shelf));
  const Json histories = found.best.size() > 1 ? HistoriesJson(shelf, found.best) : Json::array();
  Status damage = found.doubt;
  uint64_t step = 0;
  size_t current = 0;
  for (const archive::End& end : found.best) {
    if (WhoHasLeft(found.best, end) != nullptr) continue;
    ASSIGN_OR_RETURN(const archive::Reading read,
                     archive::VerifyHistory(shelf, end, ShowProgress(Say("Archive, in steps"))));
    Status checked = archive::WithRewriteHint(read.damage, read.damaged_step);
    uint64_t at = read.damaged_step;
    if (checked.ok() && setup.lock_us() != 0) {
      const int64_t until_us =
          std::clamp(end.head.locked_until_us, WallUs(), WallUs() + setup.lock_us());
      checked = archive::CheckLocks(shelf, shelf.tree().ChainTo(end.name).steps, until_us, &at);
      if (checked.code() != Code::kCorrupt) RETURN_IF_ERROR(checked);
    }
    Json& entry = logs->emplace_back(ReadingJson(shelf.log(), end, read));
    entry["intact"] = checked.ok() && found.doubt.ok();
    entry["locked_until"] = TimeOrNull(checked.ok() ? end.head.locked_until_us : 0);
    entry["histories"] = current++ == 0 ? histories : Json::array();
    if (!checked.ok()) damage = checked;
    if (!checked.ok()) step = at;
  }
  if (current > 1) {
    damage = {Code::kDiverged, "the archive holds histories that contradict each other",
              "somebody else has the archive's key, or two logs have this name; see archive.md"};
  }
  if (!damage.ok()) ReportArchiveDamage(context, setup, shelf.log(), damage, step);
  return damage;
}

Result<Answer> RunArchiveVerify(Context* context, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const archive::Setup setup, archive::ReadSetup(options.config));
  ASSIGN_OR_RETURN(const auto store, setup.OpenStore());
  ASSIGN_OR_RETURN(const auto logs, ArchivedLogs(*context, store.get(), setup.key));
  const Layout one = Stack(
      {ShowHistories(),
       If("intact", Line("All {records} records of log {log} and their documents were read, "
                         "{bytes:bytes}. They are intact.")),
       If("signed_records", Line("A checkpoint signs {signed_records} records.")),
       If("locked_until", Line("No lock ends before {locked_until:time}.")),
       If("gaps", Line("warning: it has {gaps} gaps, where records are lost.")),
       If("missing_chunks", Line("warning: {missing_chunks} parts of documents are missing."))});
  Answer answer{{{"archive", setup.name()}, {"logs", Json::array()}}, Each("logs", one)};
  for (const std::string& log : logs) {
    const auto shelf = OpenWholeShelf(store.get(), setup.key, log, options.past_damage);
    AddTroubleOfLog(log,
                    shelf.ok() ? VerifyArchivedLog(*context, setup, *shelf, &answer.json["logs"])
                               : shelf.status(),
                    &answer);
  }
  return answer;
}

// Why a restored copy is not the whole log; OK: it is.
Status LackOfRestore(const archive::End& end, const archive::Reading& read) {
  if (!read.damage.ok()) {
    if (read.intact_to.empty()) return read.damage;
    return read.damage.WithHint(
        "for a copy that ends before the damage, use an empty directory and --history " +
        read.intact_to.substr(0, end.ShortId().size()));
  }
  if (read.gaps != 0 || read.records != end.records()) {
    return {Code::kCorrupt, "the copy lacks records",
            "to import what is left: kembarctl import export DIR --incomplete"};
  }
  if (read.missing_chunks == 0) return {};
  return {
      Code::kNotFound,
      "the last run had not sent " + std::to_string(read.missing_chunks) + " parts of documents",
      "everything else is restored, and kembard --restore takes it"};
}

Result<Answer> RunArchiveRestore(Context* context, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const archive::Setup setup, archive::ReadSetup(options.config));
  ASSIGN_OR_RETURN(const auto store, setup.OpenStore());
  ASSIGN_OR_RETURN(const auto logs, ArchivedLogs(*context, store.get(), setup.key));
  if (logs.size() > 1) return NoArchivedLog(store.get(), setup.key, "");
  ASSIGN_OR_RETURN(const archive::Shelf shelf,
                   OpenWholeShelf(store.get(), setup.key, logs.front(), options.past_damage));
  archive::Histories found;
  if (options.history.empty()) {
    ASSIGN_OR_RETURN(found, archive::FindHistories(shelf));
    if (found.best.empty()) return found.doubt;
  } else {
    ASSIGN_OR_RETURN(found.best.emplace_back(), archive::FindEnd(shelf, options.history));
  }
  if (found.best.size() > 1) {
    return Answer{{{"log", shelf.log()},
                   {"complete", false},
                   {"histories", HistoriesJson(shelf, found.best)}},
                  ShowHistories(),
                  kExitFailed,
                  {Code::kDiverged,
                   "nothing was restored: the archive holds histories that contradict each other",
                   "the newer one may be forged; choose one with --history ID"}};
  }
  const archive::End& end = found.best.front();
  ASSIGN_OR_RETURN(
      const archive::Reading read,
      archive::RestoreHistory(shelf, end, options.to, ShowProgress(Say("Archive, in steps"))));
  Status lack = LackOfRestore(end, read);
  if (lack.ok()) lack = found.doubt;
  const bool has_choice = !lack.ok() && found.ends.size() > 1;
  if (has_choice) {
    lack = lack.WithHint((lack.hint().empty() ? "" : lack.hint() + "; ") +
                         "try the other histories, each with --history ID and an empty directory");
  }
  Json json = ReadingJson(shelf.log(), end, read);
  json["dir"] = options.to;
  json["complete"] = lack.ok();
  json["histories"] = has_choice ? HistoriesJson(shelf, found.ends) : Json::array();
  const Layout whole =
      Stack({Line("{dir} has all {records} records of log {log} and their documents. The last "
                  "record is of {last_record:time}."),
             If("signed_records", Line("A checkpoint signs {signed_records} records.")),
             Line("Next: sudo kembard --config /etc/kembar/kembard.toml --restore {dir}")});
  const Layout part = Line("{dir} has what could be read of log {log}. It is NOT complete.");
  return Answer{json, lack.ok() ? whole : Stack({ShowHistories(), part}), kExitOk, lack};
}

// ---- archive give-up ---------------------------------------------------------------------------

Result<Answer> RunArchiveGiveUp(Context* context, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->BestNode());
  std::vector<ArchiveReport> reports;
  std::string names;
  for (const std::string& text : node->Log(context->log())->archives()) {
    ArchiveReport report = DecodeArchiveReport(text);
    names += (names.empty() ? "" : ", ") + report.name;
    if (options.name.empty() || report.name == options.name) reports.push_back(std::move(report));
  }
  if (names.empty()) return Status(Code::kNotFound, "this log has no archive");
  if (reports.size() != 1) {
    return Status(Code::kNotFound, "name one of the archives of this log: " + names);
  }
  ArchiveReport& report = reports.front();
  Note("Nobody will be told any more that {} is not written, or that its locks end.",
       {report.name});
  RETURN_IF_ERROR(context->Confirm("Type the name of the archive to give it up:", report.name));
  report.given_up = true;
  report.failure = context->ReasonOr("given up");
  RETURN_IF_ERROR(RecordArchiveReport(context, report));
  return Answer{{{"archive", report.name}, {"log", context->log()}, {"given_up", true}},
                Line("The archive {archive} is given up. Remove its configuration, or the next run "
                     "sets it up again.")};
}

// ---- doctor ------------------------------------------------------------------------------------

Status CheckArchiveWritten(ObjectStore* store, const archive::Key& key) {
  const Status listed = store->ListVersions(archive::kTopFolder, [&key](const ObjectInfo& one) {
    return archive::ParseHeadObject(key, one.name.key) ? Status(Code::kExists, "found") : Status();
  });
  if (listed.code() == Code::kExists) return {};
  RETURN_IF_ERROR(listed);
  return {Code::kNotFound, "the archive has not been written yet", "sudo kembarctl archive run"};
}

}  // namespace

Json ArchiveChecks(const std::string& dir) {
  Json checks = Json::array();
  std::error_code error;
  if (!std::filesystem::exists(dir + kArchiveFile, error)) return checks;
  const auto add = [&checks](const char* what, const Status& result) {
    Json& check =
        checks.emplace_back(Json{{"program", "archive"}, {"what", what}, {"ok", result.ok()}});
    if (!result.ok())
      check.update({{"fault", "archive: " + result.message()}, {"hint", result.hint()}});
    return result.ok();
  };
  const Result<archive::Setup> setup = archive::ReadSetup(dir + kArchiveFile);
  if (!add("configuration and key", setup.status())) return checks;
  const auto store = setup->OpenStore();
  const Status written =
      store.ok() ? CheckArchiveWritten(store->get(), setup->key) : store.status();
  const bool empty = written.code() == Code::kNotFound;
  if (!add("store", empty ? Status() : written)) return checks;
  if (empty) checks.back().update({{"warning", written.message()}, {"hint", written.hint()}});
  if (setup->lock_us() != 0) add("object lock", archive::ProveLock(store->get(), WallUs()));
  return checks;
}

void AddArchiveCommands(CommandLine* line) {
  const auto o = std::make_shared<ArchiveOptions>();
  const char* const about_config = "The file that names the bucket and the key";
  const char* const about_errors = "Take an object for which the server gives an error as lost";
  line->Add("archive", "An encrypted third copy that nobody can delete");
  line->Add("archive key", "Make the key of an archive, to be printed on paper", RunArchiveKey, o)
      .Option("--to", &o->to, "The file for the key; it must not exist", kRequired);
  line->Add("archive run", "Send what is new to the archive, and renew its locks", RunArchiveRun, o)
      .Option("--config", &o->config, about_config)
      .Option("--at", &line->selected()->at, "The site to read from (default: this server)")
      .Shared({"--reason"})
      .Option("--new-history", &o->orders.new_history,
              "Go on although the log contradicts the archive, which then holds both histories",
              {.needs = "--reason"})
      .Option("--from-step", &o->orders.from_step,
              "Write everything again from this damaged step on")
      .Option("--past-damage", &o->past_damage, "Leave a gap for records that the site has lost")
      .Footer(
          "A timer runs this every hour. An interrupted run loses little, and the next one\n"
          "continues. Once a day it proves the lock, and reads a sample back.");
  line->Add("archive verify", "Read the whole archive, and check every record, document and lock",
            RunArchiveVerify, o)
      .Option("--config", &o->config, about_config)
      .Option("--past-damage", &o->past_damage, about_errors);
  line->Add("archive restore", "Get a log out of the archive; needs no site", RunArchiveRestore, o)
      .Option("--config", &o->config, about_config)
      .Option("--to", &o->to, "The directory for the copy, which kembard --restore takes",
              kRequired)
      .Option("--history", &o->history, "Which history to restore, if there are several")
      .Option("--past-damage", &o->past_damage, about_errors)
      .Footer(
          "An interrupted restore continues. Exit code 1: the copy is not complete, or the\n"
          "archive holds histories that contradict each other.");
  line->Add("archive give-up", "Say that an archive is not written any more", RunArchiveGiveUp, o)
      .Option("name", &o->name, "Its name, as the alarm shows it (default: the only one)")
      .Shared({"--reason"});
}

}  // namespace kembar::ctl
