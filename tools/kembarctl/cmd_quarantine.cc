// SPDX-License-Identifier: Apache-2.0
// cmd_quarantine.cc — `quarantine list|show|export|resubmit`: records that a failover left behind.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <set>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "replicator/base/cause.h"
#include "replicator/base/digest.h"
#include "replicator/base/escape.h"
#include "replicator/schema/items.h"
#include "tools/common/files/tree.h"
#include "tools/kembarctl/commands.h"
#include "tools/kembarctl/losses.h"
#include "tools/kembarctl/next_step.h"
#include "tools/office/switching/late_list.h"

namespace kembar::admin {
namespace {

// A person ends the warning of each site that has one.
Layout AfterQuarantineList(const Context& context) {
  Msg commands;
  bool only_clones = true;
  for (const client::NodeView& node : context.handle.cluster()->nodes()) {
    const auto warns = [&context](const v1::Alarm& one) {
      return one.id() == "quarantine" && one.log() == context.handle.log();
    };
    const auto& alarms = node.status.alarms();
    const auto warning = std::find_if(alarms.begin(), alarms.end(), warns);
    if (warning == alarms.end()) continue;
    only_clones = only_clones && CauseNamed(warning->cause()) == Cause::kClone;
    commands += "\n  " + Msg::Plain(CommandForLog(
                             context, "acknowledge " + ShellWord(node.name) + " --id quarantine"));
  }
  if (commands.empty()) return Stack({});
  if (only_clones) return NextLine(Msg("end this warning") + ":" + commands);
  return NextLine(
      Msg("tell the committees what is missing or late. Then end the warning at its site:") +
      commands);
}

Result<Answer> RunQuarantineList(Context* context, const QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<SetAside> asides, ReadAsides(context->handle, options));
  // If there is no primary, compare with the node that has the longest log.
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, context->handle.Reader());
  ASSIGN_OR_RETURN(const NewestItems items, JudgeQuarantine(context->handle, asides, node.get()));
  ASSIGN_OR_RETURN(TakeoverBook book, ReadTakeoverBook(context->handle));
  for (const LateFind& find : FindsOfQuarantines(asides, items)) book.finds[find.Item()] = find;
  const Msg unfinished = UnfinishedListText(context->handle, book);
  Json list = Json::array();
  for (const SetAside& aside : asides) {
    std::map<Standing, uint64_t> records;
    std::set<std::string> packages;
    for (const v1::Record& record : aside.records) {
      ++records[StandingOfRecord(record, items)];
      packages.insert(record.package());
    }
    list.push_back({{"node", aside.node},
                    {"id", aside.entry.id()},
                    {"origin", aside.entry.origin()},
                    {"time", JsonTime(aside.entry.time_us())},
                    {"first_index", aside.entry.first_index()},
                    {"last_index", aside.entry.last_index()},
                    {"acknowledged_to", aside.entry.acknowledged_to()},
                    {"records", aside.records.size()},
                    {"resubmitted", records[Standing::kPresent]},
                    {"superseded", records[Standing::kSuperseded]},
                    {"missing", records[Standing::kMissing]},
                    {"packages", packages}});
  }
  return Answer{
      std::move(list),
      Stack(
          {Rows(
               "SITE {node} | ID {id} | SINCE {time:time} | RECORDS {records} | RESUBMITTED "
               "{resubmitted} | SUPERSEDED {superseded} | MISSING {missing} | PACKAGES {packages}"),
           Fixed(LateText(book, options.package)), Line("{:size} in quarantine"),
           Fixed(options.package.empty() ? LateAboveText(book) : Msg()),
           unfinished.empty() ? AfterQuarantineList(*context) : Fixed(unfinished)})};
}

Result<Answer> RunQuarantineShow(Context* context, const QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<SetAside> asides, ReadAsides(context->handle, options));
  return Answer{RecordsInQuarantine(asides),
                Rows("SITE {node} | ID {quarantine} | RECORD {index} | TIME {time:time} | KIND "
                     "{kind} | PACKAGE {package} | ITEM {item}")};
}

Result<Answer> RunQuarantineExport(Context* context, const QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<SetAside> asides, ReadAsides(context->handle, options));
  const std::string lines = QuarantineLines(asides);
  if (options.file.empty()) {
    Print(lines);
    return Answer{};
  }
  const Status written = WriteFile(options.file, lines, {.must_be_new = true});
  RETURN_IF_ERROR(written.code() == Code::kExists ? written.WithHint(Msg("--file needs a new file"))
                                                  : written);
  Note(Msg("{} records exported", {std::ranges::count(lines, '\n')}));
  return Answer{};
}

Result<Answer> RunResubmit(Context* context, const QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const Resubmitted done, Resubmit(context->handle, options));
  if (!done.missing.empty()) RecordQuarantines(context->handle, options.node);
  return Answer{
      {{"resubmitted", done.appended},
       {"already_present", done.present},
       {"superseded", done.superseded},
       {"missing", RecordNames(done.missing)},
       {"control_records", done.control},
       {"left_out", RecordNames(done.left_out)}},
      Stack({If("missing", Line("SPSE and the log lack these rows and files. They stay too, "
                                "because only SPSE can take them again. Tell the committees; "
                                "kembarctl quarantine export prints the rows.")),
             Rows("missing", "MISSING {index:plain} | PACKAGE {package} | ITEM {item}"),
             If("left_out",
                Line("These stay too, because they would gain an authority that they did not "
                     "have. If one is still wanted, type its command again.")),
             Rows("left_out",
                  "LEFT OUT {index:plain} | SOURCE {source} | PACKAGE {package} | ITEM {item}"),
             Line("{resubmitted} {record|records} resubmitted, {already_present} were in the log "
                  "already, "
                  "{superseded} stay in quarantine because the log has newer data"),
             NextLine(Msg::Plain(CommandForLog(*context, "quarantine list")))})};
}

}  // namespace

void AddQuarantineCommands(CommandLine* line) {
  line->Add("quarantine", Msg("Records that a failover removed from a log and kept"));
  const auto o = std::make_shared<QuarantineOptions>();
  const auto add = [line, o](const std::string& name, Words about, auto run) {
    line->Add("quarantine " + name, about, run, o)
        .Option("--of", &o->node, Msg("The site that keeps them (default: all)"))
        .Option("--id", &o->id, Msg("The quarantine's number there (default: all)"))
        .Option("--package", &o->package, Msg("Only records of this package"));
  };
  add("list", Words("List the quarantines, and the data that came too late for a takeover"),
      RunQuarantineList);
  add("show", Words("List the records, with package and origin"), RunQuarantineShow);
  add("export", Words("Print the records with their contents, as JSON lines"), RunQuarantineExport);
  line->Option("--file", &o->file, Msg("A new file to write to (default: standard output)"));
  add("resubmit", Words("Append the records again, once, unless the log has newer data"),
      RunResubmit);
}

}  // namespace kembar::admin
