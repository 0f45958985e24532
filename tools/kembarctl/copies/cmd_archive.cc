// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/copies/cmd_archive.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>

#include "node/service/awaiting.h"
#include "tools/common/target/folder.h"
#include "tools/copies/archive/completeness.h"
#include "tools/copies/archive/config.h"
#include "tools/copies/archive/locks.h"
#include "tools/copies/archive_reports.h"
#include "tools/kembarctl/copies/archive_run.h"
#include "tools/office/site/service_folders.h"

namespace kembar::ctl {
namespace {

// ---- archive key -------------------------------------------------------------------------------

struct NewArchiveKey {
  std::string file, fingerprint;

  common::Json Json() const { return {{"file", file}, {"fingerprint", fingerprint}}; }
  std::string Text() const {
    return SayLine("{file} holds a new key with the fingerprint {fingerprint}.", file,
                   fingerprint) +
           SayLine(
               "Print the file twice, and lock the papers away in two other "
               "buildings. Without this key nobody can read the archive.");
  }
};

Result<NewArchiveKey> RunArchiveKey(Context*, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const archive::ArchiveKey key, archive::MakeKeyFile(options.to));
  return NewArchiveKey{options.to, key.Fingerprint()};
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

archive::StepProgress ShowArchiveProgress() { return ShowProgress(Msg("Archive, in steps")); }

common::Json HistoriesJson(const std::vector<archive::ListedHistory>& histories) {
  return common::ListOf(histories, [](const archive::ListedHistory& one) -> common::Json {
    return {{"history", one.end.ShortId()},
            {"records", one.end.records()},
            {"root", ToHex(one.end.head.after.Root())},
            {"last_record", common::TimeOrNull(one.end.head.last_record_us)},
            {"stored", common::TimeOrNull(one.stored_us)},
            {"left_because", common::OrNull(one.left_why)}};
  });
}

std::string HistoriesText(const std::vector<archive::ListedHistory>& histories) {
  std::string text;
  for (const auto& [end, stored_us, left_why] : histories) {
    text += SayLine(
        "History {history} has {records} {record|records}, the last of "
        "{last_record:time}. The server got it at {stored:time}.",
        end.ShortId(), end.records(), common::TimeOrNull(end.head.last_record_us),
        common::TimeOrNull(stored_us));
    if (left_why && !left_why->empty())
      text += SayLine("  Another history claims to replace it: {left_because}", *left_why);
  }
  return text;
}

std::string SignedRecordsLine(const archive::ArchiveReadResult& read) {
  if (read.signed_records == 0) return {};
  return SayLine("A checkpoint signs {signed_records} {record|records}.", read.signed_records);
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

struct ArchiveVerifyOutcome {
  std::string name;
  std::vector<archive::VerifiedHistory> verified = {};
  Status error = {};

  common::Json Json() const {
    const auto entry = [](const archive::VerifiedHistory& one) {
      common::Json json = ReadingJson(one.log, one.end, one.read);
      json.update({{"intact", one.intact},
                   {"complete", one.complete},
                   {"locked_until", common::TimeOrNull(one.locked_until_us)},
                   {"histories", HistoriesJson(one.histories)}});
      return json;
    };
    return {{"archive", name}, {"logs", common::ListOf(verified, entry)}};
  }
  std::string Text() const {
    std::string text;
    for (const archive::VerifiedHistory& one : verified) {
      const archive::ArchiveReadResult& read = one.read;
      text += HistoriesText(one.histories);
      if (one.complete) {
        text += SayLine(
            "All {records} records of log {log} and their documents were read, "
            "{bytes:bytes}. They are intact.",
            read.records, one.log, read.bytes);
      }
      text += SignedRecordsLine(read);
      if (one.locked_until_us != 0)
        text += SayLine("No lock expires before {locked_until:time}.", one.locked_until_us);
      if (read.gaps != 0)
        text += SayLine("warning: it has {gaps} {gap|gaps}, where records are lost.", read.gaps);
      if (read.missing_chunks != 0) {
        text += SayLine("warning: {missing_chunks} {part|parts} of documents {is|are} missing.",
                        read.missing_chunks);
      }
    }
    return text;
  }
  Status Error() const { return error; }
};

Status VerifyArchivedLog(const Context& context, const archive::ArchiveSetup& setup,
                         const archive::ArchiveReader& archive_reader,
                         std::vector<archive::VerifiedHistory>* verified) {
  ASSIGN_OR_RETURN(
      const archive::LogFaults faults,
      archive::VerifyLog(archive_reader, setup.lock_us(), ShowArchiveProgress, verified));
  if (faults.damage.ok()) return faults.lack;
  // The verdict must learn of damage, if this server knows a node.
  if (context.globals.node.empty()) return faults.damage;
  const Status reported =
      copies::ReportArchiveDamage(context.handle.OfLog(archive_reader.log()), setup,
                                  archive_reader.store(), faults.damage, faults.damaged_step);
  if (!reported.ok()) PrintError(reported);
  return faults.damage;
}

Result<ArchiveVerifyOutcome> RunArchiveVerify(Context* context, const ArchiveOptions& options) {
  ASSIGN_OR_RETURN(const archive::ArchiveSetup setup, archive::ReadSetup(options.config));
  ASSIGN_OR_RETURN(const auto store, setup.OpenStore());
  ASSIGN_OR_RETURN(const auto logs, ArchivedLogs(*context, store.get(), setup.key));
  ArchiveVerifyOutcome outcome{setup.name()};
  for (const std::string& log : logs) {
    const auto archive_reader = OpenWholeArchive(store.get(), setup.key, log, options.past_damage);
    AddErrorOfLog(log,
                  archive_reader.ok()
                      ? VerifyArchivedLog(*context, setup, *archive_reader, &outcome.verified)
                      : archive_reader.status(),
                  &outcome.error);
  }
  return outcome;
}

struct ArchiveRestoreOutcome {
  std::string log, dir;
  archive::RestoredLog restored;

  common::Json Json() const {
    common::Json json = {{"log", log}};
    if (restored.end) {
      json = ReadingJson(log, *restored.end, restored.read);
      json["dir"] = dir;
    }
    json["complete"] = restored.lack.ok();
    json["histories"] = HistoriesJson(restored.histories);
    return json;
  }
  std::string Text() const {
    if (!restored.end) return HistoriesText(restored.histories);
    if (!restored.lack.ok()) {
      return HistoriesText(restored.histories) +
             SayLine("{dir} has what could be read of log {log}. It is NOT complete.", dir, log);
    }
    return SayLine(
               "{dir} has all {records} records of log {log} and their documents. The last "
               "record is of {last_record:time}.",
               dir, restored.read.records, log,
               common::TimeOrNull(restored.end->head.last_record_us)) +
           SignedRecordsLine(restored.read) +
           SayLine("Next: sudo kembard --config /etc/kembar/kembard.toml --restore {dir}", dir);
  }
  Status Error() const { return restored.lack; }
};

Result<ArchiveRestoreOutcome> RunArchiveRestore(Context* context, const ArchiveOptions& options) {
  RETURN_IF_ERROR(common::CheckFolderIsUnused(nullptr, options.to));
  ASSIGN_OR_RETURN(const archive::ArchiveSetup setup, archive::ReadSetup(options.config));
  ASSIGN_OR_RETURN(const auto store, setup.OpenStore());
  ASSIGN_OR_RETURN(const auto logs, ArchivedLogs(*context, store.get(), setup.key));
  if (logs.size() > 1) return NoArchivedLog(store.get(), setup.key, "");
  ASSIGN_OR_RETURN(const archive::ArchiveReader archive_reader,
                   OpenWholeArchive(store.get(), setup.key, logs.front(), options.past_damage));
  ASSIGN_OR_RETURN(
      archive::RestoredLog restored,
      archive::RestoreLog(archive_reader, options.history, options.to, ShowArchiveProgress));
  return ArchiveRestoreOutcome{archive_reader.log(), options.to, std::move(restored)};
}

// ---- archive give-up ---------------------------------------------------------------------------

struct ArchiveGivenUp {
  std::string name, log;

  common::Json Json() const { return {{"archive", name}, {"log", log}, {"given_up", true}}; }
  std::string Text() const {
    return SayLine(
        "The archive {archive} is given up. Remove its configuration, or the next run "
        "sets it up again.",
        name);
  }
};

Result<ArchiveGivenUp> RunArchiveGiveUp(Context* context, const ArchiveOptions& options) {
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
  return ArchiveGivenUp{report.name, context->handle.log()};
}

// ---- doctor ------------------------------------------------------------------------------------

// Sets `warning` if a person should know something about the archive in this store.
Status CheckArchiveStore(ObjectStore* store, const archive::ArchiveSetup& setup, Status* warning) {
  std::map<std::string, uint8_t> formats;  // the newest one, by the digits of the log
  RETURN_IF_ERROR(archive::ListHeads(store, setup.key,
                                     [&formats](const archive::StepName& step, const ObjectInfo&) {
                                       NoteProgress();
                                       // The folders of one log in formats 1 and 2 differ only in
                                       // '/' and '_'.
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
