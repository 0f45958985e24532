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

Answer AnswerOf(const copies::ExportResult& exported) {
  const Layout whole =
      exported.read_whole
          ? Line(
                "{dir} has all {records} records of log {log} and their documents, "
                "{bytes:bytes}. Everything was read again and is intact.")
          : Line(
                "{dir} has all {records} records of log {log} and their documents, "
                "{bytes:bytes}. What is new was read again and is intact. The rest was read at "
                "{read_whole:time}; --check-all reads it now.");
  const Layout done = exported.gaps.empty() && exported.lost.empty()
                          ? whole
                          : Line(
                                "{dir} has what can be read of the {records} records of log {log} "
                                "and of their documents, {bytes:bytes}. It is NOT complete.");
  return Answer{
      {{"log", exported.log},
       {"dir", exported.dir},
       {"records", exported.records},
       {"root", ToHex(exported.root)},
       {"bytes", exported.bytes},
       {"mended", exported.repaired},
       {"released", exported.erased},
       {"read_whole", JsonTime(exported.read_whole_us)},
       {"gaps", exported.gaps.size()},
       {"missing_chunks", exported.missing_chunks},
       {"missing_in_quarantine", common::ListOf(exported.lost_in_quarantine, common::JsonPath)}},
      Stack({done,
             If("released", Line("The sites have erased the contents of {released} old "
                                 "{version|versions} of documents.")),
             If("mended", Line("warning: its records were damaged, and were copied again. Do not "
                               "trust this disk.")),
             If("missing_chunks", Line("{missing_chunks} {part|parts} of documents {was|were} "
                                       "missing at the site too.")),
             If("missing_in_quarantine", Line("No site has the contents of these documents in "
                                              "quarantine: {missing_in_quarantine}"))})};
}

Result<Answer> RunExport(Context* context, const CopyOptions& options) {
  ASSIGN_OR_RETURN(const copies::ExportResult exported,
                   copies::ExportLog(context->handle, options.dir, options.check_all));
  return AnswerOf(exported);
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

Result<Answer> RunRemoveLog(Context* context, const CopyOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<std::string> parted, SitesPartedByRemoval(*context));
  ASSIGN_OR_RETURN(const copies::ExportResult exported,
                   copies::RemoveLog(context->handle, options.dir, options.incomplete));
  for (const Msg& line :
       office::AdviceAfterRemoval(common::kConfigDir, context->handle.log(), parted))
    Note(line);
  Answer answer = AnswerOf(exported);
  answer.json["removed_from"] = context->selected.at;
  answer.layout = Stack({answer.layout, Line("Log {log} is deleted from {removed_from}.")});
  return answer;
}

Result<Answer> RunImportCopy(Context* context, const CopyOptions& options) {
  ASSIGN_OR_RETURN(
      const copies::ImportedCopy done,
      copies::ImportCopy(context->handle, options.dir, options.from, options.incomplete));
  const auto [read, appended, missing, left_out, released] = done;
  return Answer{
      {{"read", read},
       {"appended", appended},
       {"unchanged", read - appended - left_out},
       {"left_out", left_out},
       {"released", released},
       {"missing_chunks", missing}},
      Stack(
          {Line("read {read}, appended {appended}, unchanged {unchanged}"),
           If("left_out", Line("{left_out} {record is|records are} left out: accounts, orders with "
                               "a time limit, and what did not count in the old log.")),
           If("released", Line("The sites have erased the contents of {released} old "
                               "{version|versions} of documents.")),
           If("missing_chunks",
              Line("{missing_chunks} {part|parts} of documents {is|are} missing in the copy."))}),
      missing == 0 ? kExitOk : kExitFailed};
}

Layout LeftForTheLine(const copies::ImportedContents& done) {
  if (!done.left_bytes && !done.initial_sync)
    return Line("kembarctl status says how much must still be sent over the network.");
  if (!done.left_bytes) {
    return Line(
        "Only what the disk lacks must still be sent over the network. The agent has not said yet "
        "how much it has to send.");
  }
  if (done.initial_sync) {
    return Line(
        "About {left_bytes:bytes} must still be sent over the network, or more if the disk has "
        "outdated or foreign files.");
  }
  return *done.left_bytes == 0 ? Line("Nothing is left to send over the network.")
                               : Line("{left_bytes:bytes} must still be sent over the network.");
}

Result<Answer> RunImportContents(Context* context, const CopyOptions& options) {
  const std::string &here = context->globals.here, &site = context->selected.at;
  if (!here.empty() && !client::IsSame(here, site)) {
    Note(
        Msg("warning: this server is {}, so the files are sent over the network now. To avoid "
            "that, type the command at {}.",
            {here, site}));
  }
  ASSIGN_OR_RETURN(const copies::ImportedContents done,
                   copies::ImportContents(context->handle, options.dir, options.exclude));
  return Answer{
      {{"log", context->handle.log()},
       {"site", done.site},
       {"first_copy", done.initial_sync},
       {"read_bytes", done.read_bytes},
       {"stored_bytes", done.stored_bytes},
       {"unnamed_bytes", done.unnamed_bytes},
       {"foreign_bytes", done.foreign_bytes},
       {"released_bytes", done.erased_bytes},
       {"no_room_bytes", done.no_space_bytes},
       {"unread", done.unread},
       {"left_bytes", common::OrNull(done.left_bytes)}},
      Stack(
          {Line("{site} has taken {stored_bytes:bytes} from the disk."),
           If("foreign_bytes",
              Line("{foreign_bytes:bytes} were left out, because no record names them.")),
           If("released_bytes",
              Line("{released_bytes:bytes} were left out, because a release names them.")),
           If("no_room_bytes",
              Line("warning: {no_room_bytes:bytes} were left out, to keep disk space free for "
                   "bids. Use --exclude, or give the log more space.")),
           If("unread",
              Line("warning: {unread} {file or folder was|files or folders were} not read whole.")),
           If("first_copy",
              Line("The initial sync is not finished. What no record names within a week is "
                   "deleted again. It is deleted earlier if needed data lacks disk space.")),
           LeftForTheLine(done)}),
      done.no_space_bytes == 0 ? kExitOk : kExitFailed};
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
