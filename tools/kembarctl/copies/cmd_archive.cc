// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/copies/cmd_archive.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>

#include "node/service/awaiting.h"
#include "node/service/files.h"
#include "tools/common/target/folder.h"
#include "tools/copies/archive/config.h"
#include "tools/copies/archive/disks.h"
#include "tools/copies/archive/histories.h"
#include "tools/copies/archive/history_reader.h"
#include "tools/copies/archive/locks.h"
#include "tools/copies/archive/round.h"
#include "tools/copies/archive_reports.h"
#include "tools/kembarctl/copies/archive_run.h"
#include "tools/office/site/service_folders.h"
#include "tools/office/site/this_server.h"

namespace kembar::ctl {
namespace {

// ---- archive key -------------------------------------------------------------------------------

Result<Answer> RunArchiveKey(Context*, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const archive::ArchiveKey key, archive::MakeKeyFile(options.to));
  return Answer{{{"file", options.to}, {"fingerprint", key.Fingerprint()}},
                Stack({Line("{file} holds a new key with the fingerprint {fingerprint}."),
                       Line("Print the file twice, and lock the papers away in two other "
                            "buildings. Without this key nobody can read the archive.")})};
}

// ---- archive verify, archive restore -----------------------------------------------------------

Status NoArchivedLog(ObjectStore* store, const archive::ArchiveKey& key,
                     const std::string& wanted) {
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, archive::FindLogs(store, key));
  if (logs.empty()) {
    return {Code::kNotFound,
            Msg("{} holds no archive with the key {}", {store->where(), key.Fingerprint()}),
            Msg("check the bucket, and whether this is the key of this archive")};
  }
  std::string names;
  for (const std::string& log : logs) names += (names.empty() ? "" : ", ") + log;
  return {Code::kNotFound,
          wanted.empty() ? Msg("the archive holds several logs")
                         : Msg("the archive holds no log {}", {wanted}),
          Msg("name one of these with --log: {}", {names})};
}

Result<std::vector<std::string>> ArchivedLogs(const Context& context, ObjectStore* store,
                                              const archive::ArchiveKey& key) {
  if (!context.globals.log.empty()) return std::vector{context.globals.log};
  ASSIGN_OR_RETURN(std::vector<std::string> logs, archive::FindLogs(store, key));
  if (logs.empty()) return NoArchivedLog(store, key, "");
  return logs;
}

Result<archive::ArchiveReader> OpenWholeArchive(ObjectStore* store, const archive::ArchiveKey& key,
                                                const std::string& log, bool past_damage) {
  ASSIGN_OR_RETURN(archive::ArchiveReader archive_reader,
                   archive::ArchiveReader::Open(store, &key, log));
  if (archive_reader.tree().by_id().empty()) return NoArchivedLog(store, key, log);
  if (past_damage) archive_reader.GoPastErrors();
  RETURN_IF_ERROR(archive_reader.ListPacks());
  return archive_reader;
}

// The end of another history that says that this one was left; null: none does.
const archive::HistoryEnd* WhoHasLeft(const std::vector<archive::HistoryEnd>& ends,
                                      const archive::HistoryEnd& end) {
  const auto found = std::ranges::find_if(ends, [&end](const archive::HistoryEnd& other) {
    return std::ranges::count(other.head.left, end.name.id) != 0;
  });
  return found == ends.end() ? nullptr : &*found;
}

common::Json HistoriesJson(const archive::ArchiveReader& archive_reader,
                           const std::vector<archive::HistoryEnd>& ends) {
  return common::ListOf(ends, [&](const archive::HistoryEnd& end) -> common::Json {
    const archive::HistoryEnd* const later = WhoHasLeft(ends, end);
    return {
        {"history", end.ShortId()},
        {"records", end.records()},
        {"root", ToHex(end.head.after.Root())},
        {"last_record", common::TimeOrNull(end.head.last_record_us)},
        {"stored", common::TimeOrNull(archive_reader.StoredUs(end.name))},
        {"left_because", later == nullptr ? common::Json() : common::Json(later->head.left_why)}};
  });
}

Layout ShowHistories() {
  return Each(
      "histories",
      Stack({Line("History {history} has {records} {record|records}, the last of "
                  "{last_record:time}. The server got it at {stored:time}."),
             If("left_because", Line("  Another history claims to replace it: {left_because}"))}));
}

common::Json ReadingJson(const std::string& log, const archive::HistoryEnd& end,
                         const archive::ArchiveReadResult& read) {
  return {{"log", log},
          {"history", end.ShortId()},
          {"records", read.records},
          {"root", ToHex(read.root)},
          {"last_record", common::TimeOrNull(end.head.last_record_us)},
          {"signed_records", read.signed_records},
          {"steps", read.steps},
          {"bytes", read.bytes},
          {"gaps", read.gaps},
          {"missing_chunks", read.missing_chunks},
          {"damaged_step", common::OrNull(read.damaged_step != 0, read.damaged_step)}};
}

// Why the steps that were read are not the whole log, although none is damaged; OK: they are.
Status LackOfReading(const archive::HistoryEnd& end, const archive::ArchiveReadResult& read) {
  if (read.gaps != 0 || read.records != end.records()) {
    return {Code::kCorrupt, Msg("the archive lacks records that the site had lost")};
  }
  if (read.missing_chunks == 0) return {};
  return {Code::kNotFound,
          Msg("the last run had not sent {} {part|parts} of documents", {read.missing_chunks}),
          Msg("sudo kembarctl archive run")};
}

// Reads each history that no other one has left.
Status VerifyArchivedLog(const Context& context, const archive::ArchiveSetup& setup,
                         const archive::ArchiveReader& archive_reader, common::Json* logs) {
  ASSIGN_OR_RETURN(const archive::ArchiveHistories found, archive::FindHistories(archive_reader));
  const common::Json histories =
      found.best.size() > 1 ? HistoriesJson(archive_reader, found.best) : common::Json::array();
  Status damage = found.doubt, lack;
  uint64_t step = 0;
  size_t current = 0;
  for (const archive::HistoryEnd& end : found.best) {
    if (WhoHasLeft(found.best, end) != nullptr) continue;
    ASSIGN_OR_RETURN(
        const archive::ArchiveReadResult read,
        archive::VerifyHistory(archive_reader, end, ShowProgress(Msg("Archive, in steps"))));
    Status checked = archive::WithRewriteHint(read.damage, read.damaged_step);
    uint64_t at = read.damaged_step;
    if (checked.ok() && setup.lock_us() != 0) {
      const int64_t until_us =
          std::clamp(end.head.locked_until_us, WallUs(), WallUs() + setup.lock_us());
      checked = archive::CheckLocks(archive_reader, archive_reader.tree().ChainTo(end.name).steps,
                                    until_us, &at);
      if (checked.code() != Code::kCorrupt) RETURN_IF_ERROR(checked);
    }
    common::Json& entry = logs->emplace_back(ReadingJson(archive_reader.log(), end, read));
    entry["intact"] = checked.ok() && found.doubt.ok();
    if (lack.ok()) lack = LackOfReading(end, read);
    entry["complete"] = checked.ok() && found.doubt.ok() && lack.ok();
    entry["locked_until"] = common::TimeOrNull(checked.ok() ? end.head.locked_until_us : 0);
    entry["histories"] = current++ == 0 ? histories : common::Json::array();
    if (!checked.ok()) damage = checked;
    if (!checked.ok()) step = at;
  }
  if (current > 1) {
    damage = {
        Code::kDiverged, Msg("the archive holds histories that contradict each other"),
        Msg("somebody else has the archive's key, or two logs have this name; see archive.md")};
  }
  if (damage.ok()) return lack;
  // The verdict must learn of damage, if this server knows a node.
  if (context.globals.node.empty()) return damage;
  const Status reported = copies::ReportArchiveDamage(context.handle.OfLog(archive_reader.log()),
                                                      setup, archive_reader.store(), damage, step);
  if (!reported.ok()) PrintError(reported);
  return damage;
}

Result<Answer> RunArchiveVerify(Context* context, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const archive::ArchiveSetup setup, archive::ReadSetup(options.config));
  ASSIGN_OR_RETURN(const auto store, setup.OpenStore());
  ASSIGN_OR_RETURN(const auto logs, ArchivedLogs(*context, store.get(), setup.key));
  const Layout one = Stack(
      {ShowHistories(),
       If("complete", Line("All {records} records of log {log} and their documents were read, "
                           "{bytes:bytes}. They are intact.")),
       If("signed_records", Line("A checkpoint signs {signed_records} {record|records}.")),
       If("locked_until", Line("No lock expires before {locked_until:time}.")),
       If("gaps", Line("warning: it has {gaps} {gap|gaps}, where records are lost.")),
       If("missing_chunks",
          Line("warning: {missing_chunks} {part|parts} of documents {is|are} missing."))});
  Answer answer{{{"archive", setup.name()}, {"logs", common::Json::array()}}, Each("logs", one)};
  for (const std::string& log : logs) {
    const auto archive_reader = OpenWholeArchive(store.get(), setup.key, log, options.past_damage);
    AddTroubleOfLog(log,
                    archive_reader.ok()
                        ? VerifyArchivedLog(*context, setup, *archive_reader, &answer.json["logs"])
                        : archive_reader.status(),
                    &answer);
  }
  return answer;
}

// Why a restored copy is not the whole log; OK: it is.
Status LackOfRestore(const archive::HistoryEnd& end, const archive::ArchiveReadResult& read) {
  if (!read.damage.ok()) {
    if (read.intact_to.empty()) return read.damage;
    return read.damage.WithHint(
        Msg("for a copy that ends before the damage, use an empty directory and --history {}",
            {read.intact_to.substr(0, end.ShortId().size())}));
  }
  if (read.gaps != 0 || read.records != end.records()) {
    return {Code::kCorrupt, Msg("the copy lacks records"),
            Msg("to import what is left: kembarctl import export DIR --incomplete")};
  }
  return LackOfReading(end, read).WithHint(
      Msg("everything else is restored, and kembard --restore takes it"));
}

Result<Answer> RunArchiveRestore(Context* context, const ArchiveOptions& options) {
  RETURN_IF_ERROR(common::CheckFolderIsUnused(nullptr, options.to));
  ASSIGN_OR_RETURN(const archive::ArchiveSetup setup, archive::ReadSetup(options.config));
  ASSIGN_OR_RETURN(const auto store, setup.OpenStore());
  ASSIGN_OR_RETURN(const auto logs, ArchivedLogs(*context, store.get(), setup.key));
  if (logs.size() > 1) return NoArchivedLog(store.get(), setup.key, "");
  ASSIGN_OR_RETURN(const archive::ArchiveReader archive_reader,
                   OpenWholeArchive(store.get(), setup.key, logs.front(), options.past_damage));
  archive::ArchiveHistories found;
  if (options.history.empty()) {
    ASSIGN_OR_RETURN(found, archive::FindHistories(archive_reader));
    if (found.best.empty()) return found.doubt;
  } else {
    ASSIGN_OR_RETURN(found.best.emplace_back(), archive::FindEnd(archive_reader, options.history));
  }
  if (found.best.size() > 1) {
    return Answer{
        {{"log", archive_reader.log()},
         {"complete", false},
         {"histories", HistoriesJson(archive_reader, found.best)}},
        ShowHistories(),
        kExitFailed,
        {Code::kDiverged,
         Msg("nothing was restored: the archive holds histories that contradict each other"),
         Msg("the newer one may be forged; choose one with --history ID")}};
  }
  const archive::HistoryEnd& end = found.best.front();
  ASSIGN_OR_RETURN(const archive::ArchiveReadResult read,
                   archive::RestoreHistory(archive_reader, end, options.to,
                                           ShowProgress(Msg("Archive, in steps"))));
  Status lack = LackOfRestore(end, read);
  if (lack.ok()) lack = found.doubt;
  const bool has_choice = !lack.ok() && found.ends.size() > 1;
  if (has_choice) {
    lack = archive::WithNextHint(
        lack, Msg("try the other histories, each with --history ID and an empty directory"));
  }
  common::Json json = ReadingJson(archive_reader.log(), end, read);
  json["dir"] = options.to;
  json["complete"] = lack.ok();
  json["histories"] =
      has_choice ? HistoriesJson(archive_reader, found.ends) : common::Json::array();
  const Layout whole =
      Stack({Line("{dir} has all {records} records of log {log} and their documents. The last "
                  "record is of {last_record:time}."),
             If("signed_records", Line("A checkpoint signs {signed_records} {record|records}.")),
             Line("Next: sudo kembard --config /etc/kembar/kembard.toml --restore {dir}")});
  const Layout part = Line("{dir} has what could be read of log {log}. It is NOT complete.");
  return Answer{json, lack.ok() ? whole : Stack({ShowHistories(), part}), kExitOk, lack};
}

// ---- archive give-up ---------------------------------------------------------------------------

Result<Answer> RunArchiveGiveUp(Context* context, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->handle.BestNode());
  std::vector<ArchiveReport> reports;
  std::string names;
  for (const std::string& text : node->Log(context->handle.log())->archives()) {
    ArchiveReport report = DecodeArchiveReport(text);
    names += (names.empty() ? "" : ", ") + report.name;
    if (options.name.empty() || report.name == options.name) reports.push_back(std::move(report));
  }
  if (names.empty()) return Status(Code::kNotFound, Msg("this log has no archive"));
  if (reports.size() != 1) {
    return Status(Code::kNotFound, Msg("name one of the archives of this log: {}", {names}));
  }
  ArchiveReport& report = reports.front();
  Note(Msg("Nobody will be told any more that {} is not written, or that its locks end.",
           {report.name}));
  RETURN_IF_ERROR(
      context->terminal.Confirm(Msg("Type the name of the archive to give it up:"), report.name));
  report.given_up = true;
  report.failure = context->ReasonOr("given up");
  RETURN_IF_ERROR(copies::RecordArchiveReport(context->handle, report));
  return Answer{{{"archive", report.name}, {"log", context->handle.log()}, {"given_up", true}},
                Line("The archive {archive} is given up. Remove its configuration, or the next run "
                     "sets it up again.")};
}

// ---- doctor ------------------------------------------------------------------------------------

// Sets `warning` if a person should know something about the archive in this store.
Status CheckArchiveStore(ObjectStore* store, const archive::ArchiveSetup& setup, Status* warning) {
  std::map<std::string, uint8_t> formats;  // the newest one, by the digits of the log
  RETURN_IF_ERROR(archive::ListHeads(store, setup.key,
                                     [&formats](const archive::StepName& step, const ObjectInfo&) {
                                       NoteProgress();
                                       std::string digits = step.folder;
                                       std::ranges::replace(digits, '/', '_');
                                       formats[digits] = std::max(formats[digits], step.format());
                                       return Status();
                                     }));
  if (formats.empty()) {
    *warning = {Code::kNotFound, Msg("the archive has not been written yet"),
                Msg("sudo kembarctl archive run")};
  }
  const bool old = std::ranges::any_of(formats, [](const auto& one) { return one.second == 1; });
  if (!old || setup.on_disk()) return {};
  ASSIGN_OR_RETURN(const bool hides, archive::HidesFolders(store));
  if (hides) {
    *warning = {Code::kPrecondition,
                Msg("the archive has format 1, which a thief of the access key can hide on this "
                    "server"),
                Msg("write each log once more, which doubles its size: sudo kembarctl --log NAME "
                    "archive run --from-step 1")};
  }
  return {};
}

CheckResult CheckOfArchive(const std::string& what, const Status& result, Status warning = {}) {
  return {what, result.Prepend(Msg("archive")), std::move(warning), "archive", /*blocks=*/false};
}

std::vector<CheckResult> CheckStoreAndLock(const archive::ArchiveSetup& setup) {
  const Awaiting awaiting(setup.on_disk() ? Awaited::kPath : Awaited::kBucket,
                          setup.on_disk() ? setup.config.directory : setup.config.bucket.endpoint);
  const auto store = setup.OpenStore();
  Status warning;
  const Status listed =
      store.ok() ? CheckArchiveStore(store->get(), setup, &warning) : store.status();
  if (!listed.ok()) return {CheckOfArchive("store", listed)};
  std::vector<CheckResult> checks = {CheckOfArchive("store", {}, warning)};
  NoteProgress();
  if (setup.lock_us() != 0) {
    checks.push_back(
        CheckOfArchive(Msg("object lock").English(), archive::ProveLock(store->get(), WallUs())));
  }
  return checks;
}

}  // namespace

std::vector<CheckId> AddArchiveChecks(const std::string& dir, CheckRun* run) {
  using Results = std::vector<CheckResult>;
  const auto setup = std::make_shared<std::optional<archive::ArchiveSetup>>();
  const std::string file = dir + kArchiveFile;
  CheckSpec spec{.what = Msg("configuration and key").English(),
                 .awaited = {Awaited::kPath, file},
                 .program = "archive",
                 .blocks = false};
  const CheckId read = run->Add(spec, [setup, file, what = spec.what] {
    if (std::error_code error; !std::filesystem::exists(file, error) && !error) return Results();
    Result<archive::ArchiveSetup> found = archive::ReadSetup(file);
    if (found.ok()) *setup = *found;
    return Results{CheckOfArchive(what, found.status())};
  });
  spec.after = {read};
  spec.what = "service";
  const CheckId service = run->Add(spec, [setup, dir] {
    if (!*setup || dir != common::kConfigDir || !(*setup)->on_disk()) return Results();
    const std::string& folder = (*setup)->config.directory;
    return Results{
        CheckOfArchive("service", office::CheckServiceReaches("kembar-archive", folder))};
  });
  spec.what = "store";
  return {read, service,
          run->Add(spec, [setup] { return *setup ? CheckStoreAndLock(**setup) : Results(); })};
}

void AddArchiveCommands(CommandLine* line) {
  const auto o = std::make_shared<ArchiveOptions>();
  const Msg about_config = MsgPattern("The file that names the bucket and the key");
  const Msg about_errors = MsgPattern("Take an object for which the server gives an error as lost");
  line->Add("archive", Msg("An encrypted third copy, in S3 or on a disk"))
      .Is({.brief = MsgPattern("The encrypted third copy")});
  line->Add("archive key", Msg("Make the key of an archive, to be printed on paper"), RunArchiveKey,
            o)
      .Option("--to", &o->to, Msg("The file for the key; it must not exist"), kRequired);
  line->Add("archive run", Msg("Send what is new to the archive, and renew its locks"),
            RunArchiveRun, o)
      .Is({.unattended = true})
      .Option("--config", &o->config, about_config)
      .Option("--at", &line->selected()->at, Msg("The site to read from (default: this server)"))
      .Shared({"--reason"})
      .Option(
          "--new-history", &o->orders.new_history,
          Msg("Go on although the log contradicts the archive, which then holds both histories"),
          {.needs = "--reason"})
      .Option("--from-step", &o->orders.from_step,
              Msg("Write everything again from this damaged step on"))
      .Option(
          "--past-damage", &o->past_damage,
          Msg("Go on past records that the site has lost, and objects that the server has lost"))
      .Footer(Msg("A timer runs this every hour. An interrupted run loses little, and the next "
                  "one\ncontinues. Once a day it proves the lock, and reads a sample back."));
  line->Add("archive verify",
            Msg("Read the whole archive, and check every record, document and lock"),
            RunArchiveVerify, o)
      .Is({.unattended = true})
      .Option("--config", &o->config, about_config)
      .Option("--past-damage", &o->past_damage, about_errors);
  line->Add("archive restore", Msg("Get a log out of the archive; needs no site"),
            RunArchiveRestore, o)
      .Option("--config", &o->config, about_config)
      .Option("--to", &o->to, Msg("The directory for the copy, which kembard --restore takes"),
              kRequired)
      .Option("--history", &o->history, Msg("Which history to restore, if there are several"))
      .Option("--past-damage", &o->past_damage, about_errors)
      .Footer(Msg("An interrupted restore continues. Exit code 1: the copy is not complete, or "
                  "the\narchive holds histories that contradict each other."));
  line->Add("archive give-up", Msg("Say that an archive is not written any more"), RunArchiveGiveUp,
            o)
      .Option("name", &o->name, Msg("Its name, as the alarm shows it (default: the only one)"))
      .Shared({"--reason"});
}

}  // namespace kembar::ctl
