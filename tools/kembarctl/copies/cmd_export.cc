// SPDX-License-Identifier: Apache-2.0
// cmd_export.cc — `export` copies a log into files, `import export` appends such a copy to a log,
// `import contents` takes files from a disk, and `log remove` deletes a log from one node.
#include "replicator/base/bytes.h"
#include "tools/copies/export.h"
#include "tools/copies/import_contents.h"
#include "tools/copies/import_copy.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/office/site/leftover_access.h"
#include "tools/office/site/running_site.h"

namespace kembar::ctl {
namespace {

struct CopyOptions {
  std::string dir;
  std::string from;  // the log's name in the copy; empty: its current name
  bool incomplete = false;
  bool check_all = false;
  std::vector<std::string> exclude;
};

std::string ErasedVersionsLine(uint64_t versions) {
  if (versions == 0) return {};
  return SayLine(
      "The sites have erased the contents of {released} old {version|versions} of documents.",
      versions);
}

struct ExportOutcome {
  copies::ExportResult copy;
  std::optional<std::string> removed_from = {};  // the site that has deleted the log

  common::Json Json() const {
    common::Json json = {
        {"log", copy.log},
        {"dir", copy.dir},
        {"records", copy.records},
        {"root", ToHex(copy.root)},
        {"bytes", copy.bytes},
        {"mended", copy.repaired},
        {"released", copy.erased},
        {"read_whole", JsonTime(copy.read_whole_us)},
        {"gaps", copy.gaps.size()},
        {"missing_chunks", copy.missing_chunks},
        {"missing_in_quarantine", common::ListOf(copy.lost_in_quarantine, common::JsonPath)}};
    if (removed_from) json["removed_from"] = *removed_from;
    return json;
  }
  std::string FirstLine() const {
    if (!copy.has_whole_log()) {
      return SayLine(
          "{dir} has what can be read of the {records} records of log {log} "
          "and of their documents, {bytes:bytes}. It is NOT complete.",
          copy.dir, copy.records, copy.log, copy.bytes);
    }
    if (copy.read_whole) {
      return SayLine(
          "{dir} has all {records} records of log {log} and their documents, "
          "{bytes:bytes}. Everything was read again and is intact.",
          copy.dir, copy.records, copy.log, copy.bytes);
    }
    return SayLine(
        "{dir} has all {records} records of log {log} and their documents, "
        "{bytes:bytes}. What is new was read again and is intact. The rest was read at "
        "{read_whole:time}; --check-all reads it now.",
        copy.dir, copy.records, copy.log, copy.bytes, copy.read_whole_us);
  }
  std::string Text() const {
    std::string text = FirstLine() + ErasedVersionsLine(copy.erased);
    if (copy.repaired) {
      text += SayLine(
          "warning: its records were damaged, and were copied again. Do not trust this disk.");
    }
    if (copy.missing_chunks != 0) {
      text +=
          SayLine("{missing_chunks} {part|parts} of documents {was|were} missing at the site too.",
                  copy.missing_chunks);
    }
    if (!copy.lost_in_quarantine.empty()) {
      text += SayLine(
          "No site has the contents of these documents in quarantine: {missing_in_quarantine}",
          common::ListOf(copy.lost_in_quarantine, common::JsonPath));
    }
    if (removed_from)
      text += SayLine("Log {log} is deleted from {removed_from}.", copy.log, *removed_from);
    return text;
  }
};

Result<ExportOutcome> RunExport(Context* context, const CopyOptions& options) {
  ASSIGN_OR_RETURN(const copies::ExportResult exported,
                   copies::ExportLog(context->handle, options.dir, options.check_all));
  return ExportOutcome{exported};
}

// The sites with which this server shares the log no more, once --at has deleted it.
Result<std::vector<std::string>> SitesPartedByRemoval(const Context& context) {
  ASSIGN_OR_RETURN(const client::NodeView* const at, context.handle.Site(context.selected.at));
  const v1::LogStatus* const log = at->Log(context.handle.log());
  if (log == nullptr || at->name != context.globals.here) return std::vector{at->name};
  std::vector<std::string> others = office::SitesOf(*log);
  std::erase(others, at->name);
  return others;
}

Result<ExportOutcome> RunRemoveLog(Context* context, const CopyOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<std::string> parted, SitesPartedByRemoval(*context));
  ASSIGN_OR_RETURN(const copies::ExportResult exported,
                   copies::RemoveLog(context->handle, options.dir, options.incomplete));
  for (const Msg& line :
       office::AdviceAfterRemoval(common::kConfigDir, context->handle.log(), parted))
    Note(line);
  return ExportOutcome{exported, context->selected.at};
}

struct CopyImportOutcome {
  copies::ImportedCopy done;

  common::Json Json() const {
    return {{"read", done.read},
            {"appended", done.appended},
            {"unchanged", done.unchanged()},
            {"left_out", done.left_out},
            {"released", done.erased},
            {"missing_chunks", done.missing_chunks}};
  }
  std::string Text() const {
    std::string text = SayLine("read {read}, appended {appended}, unchanged {unchanged}", done.read,
                               done.appended, done.unchanged());
    if (done.left_out != 0) {
      text += SayLine(
          "{left_out} {record is|records are} left out: accounts, orders with "
          "a time limit, and what did not count in the old log.",
          done.left_out);
    }
    text += ErasedVersionsLine(done.erased);
    if (done.missing_chunks == 0) return text;
    return text +
           SayLine("{missing_chunks} {part|parts} of documents {is|are} missing in the copy.",
                   done.missing_chunks);
  }
  int ExitCode() const { return done.missing_chunks == 0 ? kExitOk : kExitFailed; }
};

Result<CopyImportOutcome> RunImportCopy(Context* context, const CopyOptions& options) {
  ASSIGN_OR_RETURN(
      const copies::ImportedCopy done,
      copies::ImportCopy(context->handle, options.dir, options.from, options.incomplete));
  return CopyImportOutcome{done};
}

std::string LeftToSendLine(const copies::ImportedContents& done) {
  if (!done.left_bytes && !done.initial_sync)
    return SayLine("kembarctl status says how much must still be sent over the network.");
  if (!done.left_bytes) {
    return SayLine(
        "Only what the disk lacks must still be sent over the network. The agent has not said yet "
        "how much it has to send.");
  }
  if (done.initial_sync) {
    return SayLine(
        "About {left_bytes:bytes} must still be sent over the network, or more if the disk has "
        "outdated or foreign files.",
        *done.left_bytes);
  }
  if (*done.left_bytes == 0) return SayLine("Nothing is left to send over the network.");
  return SayLine("{left_bytes:bytes} must still be sent over the network.", *done.left_bytes);
}

struct ContentsImportOutcome {
  std::string log;
  copies::ImportedContents done;

  common::Json Json() const {
    return {{"log", log},
            {"site", done.site},
            {"first_copy", done.initial_sync},
            {"read_bytes", done.read_bytes},
            {"stored_bytes", done.stored_bytes},
            {"unnamed_bytes", done.unnamed_bytes},
            {"foreign_bytes", done.foreign_bytes},
            {"released_bytes", done.erased_bytes},
            {"no_room_bytes", done.no_space_bytes},
            {"unread", done.unread},
            {"left_bytes", common::OrNull(done.left_bytes)}};
  }
  std::string Text() const {
    std::string text = SayLine("{site} has taken {stored_bytes:bytes} from the disk.", done.site,
                               done.stored_bytes);
    if (done.foreign_bytes != 0) {
      text += SayLine("{foreign_bytes:bytes} were left out, because no record names them.",
                      done.foreign_bytes);
    }
    if (done.erased_bytes != 0) {
      text += SayLine("{released_bytes:bytes} were left out, because a release names them.",
                      done.erased_bytes);
    }
    if (done.no_space_bytes != 0) {
      text += SayLine(
          "warning: {no_room_bytes:bytes} were left out, to keep disk space free for "
          "bids. Use --exclude, or give the log more space.",
          done.no_space_bytes);
    }
    if (done.unread != 0) {
      text +=
          SayLine("warning: {unread} {file or folder was|files or folders were} not read whole.",
                  done.unread);
    }
    if (done.initial_sync) {
      text += SayLine(
          "The initial sync is not finished. What no record names within a week is "
          "deleted again. It is deleted earlier if needed data lacks disk space.");
    }
    return text + LeftToSendLine(done);
  }
  int ExitCode() const { return done.no_space_bytes == 0 ? kExitOk : kExitFailed; }
};

Result<ContentsImportOutcome> RunImportContents(Context* context, const CopyOptions& options) {
  const std::string &here = context->globals.here, &site = context->selected.at;
  if (!here.empty() && !client::IsSame(here, site)) {
    Note(
        Msg("warning: this server is {}, so the files are sent over the network now. To avoid "
            "that, type the command at {}.",
            {here, site}));
  }
  ASSIGN_OR_RETURN(const copies::ImportedContents done,
                   copies::ImportContents(context->handle, options.dir, options.exclude));
  return ContentsImportOutcome{context->handle.log(), done};
}

}  // namespace

void AddExportCommands(CommandLine* line) {
  const auto o = std::make_shared<CopyOptions>();
  line->Add("export", Msg("Copy a log with its documents into files, and check the copy"),
            RunExport, o)
      .Is({.brief = MsgPattern("Copy a log into plain files"), .past_damage = true})
      .Option("--to", &o->dir, Msg("A directory; a second export adds what is new"), kRequired)
      .Option("--check-all", &o->check_all,
              Msg("Read the whole copy from the disk; without this, that happens every 30 days"))
      .Shared({"--at"});
  line->Add("import export", Msg("A copy that kembarctl export created"), RunImportCopy, o)
      .Option("dir", &o->dir, Msg("Its directory"), kRequired)
      .Option("--from", &o->from, Msg("The name that the log had (default: the same)"))
      .Option("--incomplete", &o->incomplete, Msg("Import what is left of a damaged copy"));
  line->Add("import contents",
            Msg("Files on a disk, so that they need not be sent over the network"),
            RunImportContents, o)
      .Option("dir", &o->dir, Msg("Any plain copy of the uploads, or an export"), kRequired)
      .Option("--at", &line->selected()->at, Msg("The site that takes the contents"), kRequired)
      .Option("--exclude", &o->exclude,
              Msg("Paths in it that the agent leaves out (documents.exclude)"))
      .Footer(Msg(
          "Type it at the site that lacks the files. It appends no record, and can be repeated."));
  line->Add("log remove",
            Msg("Copy a log into files, check the copy, and delete the log from one site"),
            RunRemoveLog, o)
      .Option("--to", &o->dir, Msg("A directory; a second export adds what is new"), kRequired)
      .Option("--at", &line->selected()->at, Msg("The site that gives up the log"), kRequired)
      .Option("--incomplete", &o->incomplete,
              Msg("Delete it although the copy lacks what no site has any more"));
}

}  // namespace kembar::ctl
