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
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/losses.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/office/switching/late_data.h"
#include "tools/restore/plan/package_names.h"

namespace kembar::ctl {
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

Result<Answer> RunQuarantineList(Context* context, const office::QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<office::QuarantinedRecords> quarantines,
                   office::ReadQuarantines(context->handle, options));
  // If there is no primary, compare with the node that has the longest log.
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, context->handle.Reader());
  ASSIGN_OR_RETURN(const office::NewestItems items,
                   office::JudgeQuarantine(context->handle, quarantines, node.get()));
  ASSIGN_OR_RETURN(TakeoverHistory history, office::ReadTakeoverHistory(context->handle));
  for (const LateFind& find : office::FindsOfQuarantines(quarantines, items))
    history.finds[find.Item()] = find;
  const Msg unfinished = office::UnfinishedListText(context->handle, history);
  common::Json list = common::Json::array();
  std::set<std::string> not_late;  // the list of late data names the other tenders
  for (const office::QuarantinedRecords& quarantine : quarantines) {
    std::map<office::QuarantineStanding, uint64_t> records;
    std::set<std::string> packages;
    for (const v1::Record& record : quarantine.records) {
      ++records[office::StandingOfRecord(record, items)];
      packages.insert(record.package());
    }
    not_late.insert(packages.begin(), packages.end());
    list.push_back({{"node", quarantine.node},
                    {"id", quarantine.entry.id()},
                    {"origin", quarantine.entry.origin()},
                    {"time", JsonTime(quarantine.entry.time_us())},
                    {"first_index", quarantine.entry.first_index()},
                    {"last_index", quarantine.entry.last_index()},
                    {"acknowledged_to", quarantine.entry.acknowledged_to()},
                    {"records", quarantine.records.size()},
                    {"resubmitted", records[office::QuarantineStanding::kPresent]},
                    {"superseded", records[office::QuarantineStanding::kSuperseded]},
                    {"missing", records[office::QuarantineStanding::kMissing]},
                    {"packages", packages}});
  }
  for (const auto& [package, late] : history.Late()) not_late.erase(package);
  Msg tenders;
  for (const auto& [package, label] : LabelSource::Ask({not_late.begin(), not_late.end()}))
    tenders += TenderListItem(label);
  return Answer{
      std::move(list),
      Stack(
          {Rows(
               "SITE {node} | ID {id} | SINCE {time:time} | RECORDS {records} | RESUBMITTED "
               "{resubmitted} | SUPERSEDED {superseded} | MISSING {missing} | PACKAGES {packages}"),
           Fixed(tenders), Fixed(office::LateText(context->handle, history, options.package)),
           Line("{:size} in quarantine"),
           Fixed(options.package.empty() ? office::LateAboveText(history) : Msg()),
           unfinished.empty() ? AfterQuarantineList(*context) : Fixed(unfinished)})};
}

Result<Answer> RunQuarantineShow(Context* context, const office::QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<office::QuarantinedRecords> quarantines,
                   office::ReadQuarantines(context->handle, options));
  return Answer{office::RecordsInQuarantine(quarantines),
                Rows("SITE {node} | ID {quarantine} | RECORD {index} | TIME {time:time} | KIND "
                     "{kind} | PACKAGE {package} | ITEM {item}")};
}

Result<Answer> RunQuarantineExport(Context* context, const office::QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<office::QuarantinedRecords> quarantines,
                   office::ReadQuarantines(context->handle, options));
  const std::string lines = office::QuarantineLines(quarantines);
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

Result<Answer> RunResubmit(Context* context, const office::QuarantineOptions& options) {
  ASSIGN_OR_RETURN(const office::ResubmitResult done, office::Resubmit(context->handle, options));
  if (!done.missing.empty()) office::RecordQuarantines(context->handle, options.node);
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
  const auto o = std::make_shared<office::QuarantineOptions>();
  const auto add = [line, o](const std::string& name, MsgPattern about, auto run) {
    const auto with_key = [run, o](Context* context) -> Result<Answer> {
      office::QuarantineOptions options = *o;
      ASSIGN_OR_RETURN(options.package, restore::PackageOrTyped(context->handle, o->package));
      return run(context, options);
    };
    line->Add("quarantine " + name, about, with_key)
        .Option("--of", &o->node, Msg("The site that keeps them (default: all)"))
        .Option("--id", &o->id, Msg("The quarantine's number there (default: all)"))
        .Option("--package", &o->package, Msg("Only records of this package"));
  };
  add("list", MsgPattern("List the quarantines, and the data that came too late for a takeover"),
      RunQuarantineList);
  add("show", MsgPattern("List the records, with package and origin"), RunQuarantineShow);
  add("export", MsgPattern("Print the records with their contents, as JSON lines"),
      RunQuarantineExport);
  line->Option("--file", &o->file, Msg("A new file to write to (default: standard output)"));
  add("resubmit", MsgPattern("Append the records again, once, unless the log has newer data"),
      RunResubmit);
}

}  // namespace kembar::ctl
