// SPDX-License-Identifier: Apache-2.0
// cmd_incident.cc — `incident list`, `close`, `accept` and `expect`.
#include <algorithm>
#include <map>
#include <ranges>
#include <set>

#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"
#include "replicator/base/join.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/read_incidents.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/status/next_steps.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/restore/repair_report.h"
#include "tools/restore/plan/incidents.h"

namespace kembar::ctl {
namespace {

struct IncidentOptions {
  std::string id, duration, table, folder;
  bool undo = false;
};

common::Json JsonOfIncident(const Incident& incident) {
  const IncidentEnd end = incident.end.value_or(IncidentEnd());
  return {{"id", incident.id},
          {"source", incident.source},
          {"kind", incident.expiry ? "rows-expired" : IncidentKindName(incident.kind)},
          {"time", JsonTime(incident.time_us)},
          {"last_good_index", incident.last_good_index},
          {"last_good_time", JsonTime(incident.last_good_time_us)},
          {"packages", incident.packages},
          {"value", incident.value},
          {"open", !incident.end},
          {"lost", incident.lost},
          {"examples", incident.examples},
          {"tables", incident.tables},
          {"closed_time", common::TimeOrNull(end.time_us)},
          {"closed_by", common::OrNull(!end.by.empty(), end.by)},
          {"reason", common::OrNull(incident.end.has_value(), end.reason)}};
}

std::string TextOfIncident(const Incident& incident) {
  std::string text = Printable(AlarmText(IncidentAlarm(incident), ReaderLanguage())) + "\n";
  if (!incident.tables.empty()) {
    text += "  " + Say("The tables: {}", {Join(incident.tables, ", ")}) + "\n";
  }
  if (!incident.examples.empty()) {
    constexpr size_t kTendersNamed = 3;
    std::vector<std::string> named = incident.examples;
    named.resize(std::min(named.size(), kTendersNamed));
    // There may be many ended incidents, and each would cost a call.
    const PackageLabels labels = incident.end ? PackageLabels() : LabelSource::Ask(named);
    for (std::string& package : named) package = Say(TenderWithKeyMsg(LabelIn(labels, package)));
    text += "  " + Say("The packages with the highest values: {}", {Join(named, ", ")}) + "\n";
  }
  if (!incident.end) return text + "  " + Say("It is open.") + "\n";
  const IncidentEnd& end = *incident.end;
  const std::string when = FormatTimestamp(end.time_us);
  return text + "  " +
         (end.by.empty() ? Say("It ended at {}, because nothing was missing any more.", {when})
                         : Say("It was closed at {} by {}: {}", {when, end.by, end.reason})) +
         "\n";
}

// The tables or the folders whose clean-ups would explain an open incident. None: it concerns
// packages, so it needs `incident close`.
std::vector<std::string> PlacesToAccept(const Incident& one) {
  if (one.end || !(one.expiry || TouchesNoPackage(IncidentAlarm(one)))) return {};
  return restore::IsOfFiles(one) ? one.folders : one.tables;
}

// A folder is accepted with all that is below it.
bool IsExplainedBy(const Incident& incident, const std::set<std::string>& accepted) {
  const auto is_accepted = [&accepted](const std::string& place) {
    return std::ranges::any_of(accepted, [&place](const std::string& name) {
      return name.ends_with('/') ? place.starts_with(name) : place == name;
    });
  };
  const std::vector<std::string> places = PlacesToAccept(incident);
  return !places.empty() && std::ranges::all_of(places, is_accepted);
}

// An incident's steps have only the command for its first table or folder. These are all.
std::vector<std::string> AcceptCommands(const Context& context, const std::vector<Incident>& all) {
  std::set<std::string> options;
  for (const Incident& one : all) {
    const std::vector<std::string> places = PlacesToAccept(one);
    if (!one.expiry && places.size() == 1) continue;
    for (const std::string& place : places) {
      options.insert((restore::IsOfFiles(one) ? "--folder " : "--table ") +
                     ShellWord(Printable(PercentToBytes(place))));
    }
  }
  const std::string log =
      context.handle.options().log.empty() ? "" : " --log " + ShellWord(context.handle.log());
  std::vector<std::string> commands;
  for (const std::string& option : options)
    commands.emplace_back("kembarctl incident accept ").append(option).append(log) +=
        " --reason TEXT";
  return commands;
}

struct IncidentList {
  std::vector<Incident> all;
  bool has_unjudged = false;
  std::set<std::string> routines = {};  // the tables and folders whose clean-ups are accepted
  std::vector<std::string> accept_commands = {};
  std::vector<Alarm> unseen_deletions = {};
  std::vector<Situation> situations = {};  // those that an open incident is part of

  common::Json Json() const { return common::ListOf(all, JsonOfIncident); }
  std::string Text() const {
    std::string text;
    if (has_unjudged) {
      text += Say("Much was lost just now, and the agent has not judged that yet. Repeat this "
                  "command in two minutes.") +
              "\n";
    } else if (all.empty()) {
      text += Say("This log has had no incident.") + "\n";
    }
    for (const bool ended : {true, false}) {  // the open ones must be on the last screen
      for (const Incident& one : all) {
        if (one.end.has_value() == ended) text += TextOfIncident(one);
      }
    }
    for (const std::string& name : routines) {
      text += Say("The clean-ups of {} are accepted for good.", {Printable(PercentToBytes(name))}) +
              "\n";
    }
    if (!accept_commands.empty()) {
      text += Say("If SPSE deletes these automatically, and nobody needs them, accept that "
                  "permanently:") +
              "\n";
    }
    for (const std::string& command : accept_commands) text += "  " + command + "\n";
    for (const Alarm& alarm : unseen_deletions)
      text += Printable(AlarmText(alarm, ReaderLanguage())) + "\n";
    for (const Situation& one : situations) text += Say(common::StepsText(one.steps));
    return text;
  }
};

Result<IncidentRegistry> ReadRegistry(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  return client::ReadIncidentRegistry(node.get(), handle.log(), {});
}

Result<IncidentList> RunIncidentList(Context* context) {
  IncidentList list;
  ASSIGN_OR_RETURN(list.all, restore::AllIncidents(context->handle));
  list.has_unjudged = restore::DropUnjudged(context->handle, &list.all);
  ASSIGN_OR_RETURN(const IncidentRegistry registry, ReadRegistry(context->handle));
  list.routines = registry.routines();
  list.accept_commands = AcceptCommands(*context, list.all);
  // A node may not raise the alarm of a very new incident yet. So the nodes' alarms about incidents
  // are replaced by those of this list, which come after the `others`.
  common::LogView view =
      common::MakeLogView(context->handle.cluster()->nodes(), context->handle.log());
  view.names_log = !context->globals.log.empty();
  for (const common::AlarmRow& row : view.notes) {
    if (row.alarm && row.alarm->condition == Condition::kDeletionsUnseen)
      list.unseen_deletions.push_back(*row.alarm);
  }
  std::erase_if(view.alarms, [](const common::AlarmRow& row) {
    return row.alarm && IsAboutIncident(*row.alarm);
  });
  const size_t others = view.alarms.size();
  for (const Incident& one : list.all) {
    if (!one.end && !one.expiry) view.alarms.push_back({.alarm = IncidentAlarm(one)});
  }
  for (const Situation& one : common::SituationsIn(view)) {
    if (std::ranges::max(one.alarms) >= others) list.situations.push_back(one);
  }
  return list;
}

struct IncidentClosing {
  std::string id;
  bool closed_now = false;
  std::string next;

  common::Json Json() const { return {{"id", id}, {"open", false}, {"closed_now", closed_now}}; }
  std::string Text() const {
    if (!closed_now) return SayLine("Incident {id} was closed already.", id);
    return SayLine("Incident {id} is closed. The log keeps its history.", id) + next;
  }
};

Result<IncidentClosing> RunIncidentClose(Context* context, const IncidentOptions& options) {
  const std::string& reason = context->selected.reason;
  if (reason.find_first_not_of(" \t") == std::string::npos) {
    return WrongUsage(Msg("an incident is closed only with a reason"),
                      Msg("say why the loss was intended: --reason TEXT"));
  }
  ASSIGN_OR_RETURN(const std::vector<Incident> all, restore::AllIncidents(context->handle));
  std::vector<Incident> found = all;
  std::erase_if(found, [&](const Incident& incident) { return incident.id != options.id; });
  if (found.empty()) {
    return Status(Code::kNotFound, Msg("there is no incident {}", {options.id}),
                  Msg("kembarctl incident list"));
  }
  std::erase_if(found, [](const Incident& incident) { return incident.end.has_value(); });
  IncidentClosing closing{options.id, !found.empty(), NextStatusText(*context)};
  if (found.empty()) return closing;
  for (const Incident& incident : found) Note(AlarmMsg(IncidentAlarm(incident)));
  if (std::ranges::all_of(found, &Incident::expiry)) {  // its warning stands for the later ones too
    const std::set<std::string> tables(found[0].tables.begin(), found[0].tables.end());
    for (const Incident& one : all) {
      if (one.expiry && IsExplainedBy(one, tables))
        RETURN_IF_ERROR(restore::EndIncident(context->handle, one, reason));
    }
    return closing;
  }
  RETURN_IF_ERROR(context->terminal.Confirm(
      Msg("The warm standbys will then lose the same data. Type the id {} to go on:", {options.id}),
      options.id));
  for (const Incident& incident : found)
    RETURN_IF_ERROR(restore::EndIncident(context->handle, incident, reason));
  return closing;
}

// The table or the folder as RoutineItem takes it. The log must have had it.
Result<std::string> NameOfRoutine(const client::LogHandle& handle, const IncidentOptions& options,
                                  const IncidentRegistry& registry) {
  std::string name;
  std::vector<std::string> prefixes;
  if (options.table.empty()) {
    const std::string path = options.folder.substr(0, options.folder.find_last_not_of('/') + 1);
    if (!IsPlainPath(path)) {
      return WrongUsage(
          Msg("name a table or a folder"),
          Msg("--table SCHEMA.TABLE, or --folder with a path below the uploads folder"));
    }
    name = EncodePath(path) + "/";
    prefixes = {kDocumentPrefix + name};
  } else {
    ASSIGN_OR_RETURN(const TableName table, ParseTableName(options.table));
    name = table.Encoded();
    if (options.undo && registry.routines().contains(name)) return name;
    ASSIGN_OR_RETURN(const bool is_member, restore::IsAcceptableMember(handle, options.table));
    if (is_member) return name;
    ASSIGN_OR_RETURN(prefixes, restore::RowPrefixesOf(handle, table));
  }
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  bool found = false;
  const auto note = [&found](const LoggedVersion& /*version*/) {
    found = true;
    return false;
  };
  for (const std::string& prefix : prefixes) {
    RETURN_IF_ERROR(
        history::LogReader(node, handle.log()).Versions({kNoPackage, prefix, kNewestRecord}, note));
    if (found) return name;
  }
  return Status(
      Code::kNotFound,
      Msg("the log has nothing of {} outside the packages", {options.table + options.folder}),
      Msg("check the name, or announce each clean-up: kembarctl incident expect --for 30m"));
}

struct FolderCount {
  std::string name;
  uint64_t covered = 0, needed = 0;  // the files that may be lost, and those that packages need
};

// Counts for this folder, and for each folder directly in it. The fullest ones come first.
Result<std::vector<FolderCount>> CountFiles(const client::LogHandle& handle,
                                            const std::string& folder) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf({}, {}));
  const std::string prefix = kDocumentPrefix + folder;
  std::map<std::string, FolderCount> by_name;
  RETURN_IF_ERROR(log->List({.item_prefix = prefix}, [&](const history::Version& file) {
    const std::string rest = file.item.substr(prefix.size());
    const std::string name = folder + rest.substr(0, rest.find('/') + 1);
    FolderCount& count = by_name.try_emplace(name, name).first->second;
    const auto need = needs.documents.find(file.item);
    const bool has_row = need != needs.documents.end() && need->second.package != kNoPackage;
    ++(has_row || file.package != kNoPackage ? count.needed : count.covered);
    return Status();
  }));
  std::vector<FolderCount> folders(std::from_range, std::views::values(by_name));
  std::ranges::stable_sort(folders, std::greater(),
                           [](const FolderCount& one) { return one.covered + one.needed; });
  return folders;
}

struct RoutineAcceptance {
  std::string name;
  bool accepted = false, is_folder = false;
  std::optional<std::vector<FolderCount>> folders = {};  // nothing: they were not counted
  std::vector<Incident> closed = {}, open = {};

  common::Json Json() const {
    common::Json json = {{"name", name}, {"accepted", accepted}};
    if (!folders) return json;
    json["folders"] = common::ListOf(*folders, [](const auto& one) -> common::Json {
      return {{"name", one.name}, {"covered", one.covered}, {"needed", one.needed}};
    });
    return json;
  }
  std::string Text() const {
    constexpr size_t kShownMax = 20;
    if (!accepted) return SayLine("The clean-ups of {name} are told again.", name);
    std::string text;
    if (folders) {
      text += SayTable("FOLDER {name} | MAY BE LOST {covered} | STILL WATCHED {needed}",
                       FirstShown(*folders, kShownMax),
                       [](const auto& one) { return Columns(one.name, one.covered, one.needed); });
      if (folders->size() > kShownMax)
        text += Say("--output json shows all {} folders.", {folders->size()}) + "\n";
    }
    text += is_folder
                ? SayLine(
                      "From now on, nobody is told when {name} loses files that no package needs. "
                      "That includes new subfolders. --undo takes it back.",
                      name)
                : SayLine(
                      "From now on, nobody is told when {name} loses rows, unless it becomes "
                      "empty. --undo takes it back.",
                      name);
    for (const Incident& one : closed)
      text += SayLine("Incident {id} is closed. The log keeps its history.", one.id);
    for (const Incident& one : open)
      text += Say("Incident {} stays open. See: kembarctl incident list", {one.id}) + "\n";
    return text;
  }
};

Result<RoutineAcceptance> RunIncidentAccept(Context* context, const IncidentOptions& options) {
  const std::string& reason = context->selected.reason;
  if (!options.undo && reason.find_first_not_of(" \t") == std::string::npos) {
    return WrongUsage(Msg("a clean-up is accepted only with a reason"),
                      Msg("say why the loss was intended: --reason TEXT"));
  }
  const client::LogHandle& handle = context->handle;
  ASSIGN_OR_RETURN(const IncidentRegistry registry, ReadRegistry(handle));
  ASSIGN_OR_RETURN(const std::string name, NameOfRoutine(handle, options, registry));
  RETURN_IF_ERROR(
      handle.Put(kNoPackage, RoutineItem(name), EncodeRoutine(!options.undo, reason)).status());
  RoutineAcceptance done{
      .name = name, .accepted = !options.undo, .is_folder = options.table.empty()};
  if (options.undo) return done;
  std::set<std::string> accepted = registry.routines();
  accepted.insert(name);
  ASSIGN_OR_RETURN(const std::vector<Incident> all, restore::AllIncidents(handle));
  for (const Incident& one : all) {
    if (IsExplainedBy(one, accepted)) {
      RETURN_IF_ERROR(restore::EndIncident(handle, one, reason));
      done.closed.push_back(one);
    } else if (!one.end && !one.expiry) {
      done.open.push_back(one);
    }
  }
  if (!done.is_folder) return done;
  // The acceptance holds without the counts, because each loss is judged again.
  const Result<std::vector<FolderCount>> folders = CountFiles(handle, name);
  if (folders.ok()) done.folders = *folders;
  if (!folders.ok()) Note(Msg("Its files could not be counted: {}", {folders.status().what()}));
  return done;
}

struct ExpectedLosses {
  std::string source;  // empty: all
  int64_t seconds = 0, until_us = 0;

  common::Json Json() const {
    return {{"source", common::OrNull(!source.empty(), source)},
            {"seconds", seconds},
            {"until", JsonTime(until_us)}};
  }
  std::string Text() const {
    return seconds == 0 ? SayLine("No loss is expected any more.")
                        : SayLine("Losses until {until:time} raise no incident.", until_us);
  }
};

Result<ExpectedLosses> RunIncidentExpect(Context* context, const IncidentOptions& options) {
  constexpr int64_t kLongestS = int64_t{7} * 86'400;
  const std::optional<int64_t> for_s = ParseSeconds(options.duration);
  if (!for_s || *for_s > kLongestS) {
    return WrongUsage(Msg("--for {} is not a duration of at most 7 days", {options.duration}),
                      Msg("write for example --for 30m, --for 2h or --for 1d"));
  }
  ASSIGN_OR_RETURN(const client::NodeView* const node, context->handle.BestNode());
  const std::string& source = context->selected.source;
  const auto& sources = node->Log(context->handle.log())->sources();
  const auto is_named = [&source](const v1::SourceStatus& one) { return one.source() == source; };
  if (!source.empty() && std::none_of(sources.begin(), sources.end(), is_named)) {
    return Status(Code::kNotFound, Msg("log {} has no source {}", {context->handle.log(), source}),
                  Msg("kembarctl source list"));
  }
  const std::string payload = EncodeExpectation(*for_s, client::Actor(), context->selected.reason);
  RETURN_IF_ERROR(context->handle.Put("-", ExpectationItem(source), payload).status());
  return ExpectedLosses{source, *for_s, WallUs() + *for_s * 1'000'000};
}

}  // namespace

void AddIncidentCommands(CommandLine* line) {
  const auto o = std::make_shared<IncidentOptions>();
  line->Add("incident", Msg("A source has lost much at once"))
      .Is({.brief = MsgPattern("Large losses that Kembar has noticed")})
      .Footer(Msg(
          "While an incident is open, the warm standbys stay at its last good recovery point."));
  line->Add("incident list",
            Msg("List the incidents: what was lost, and the last good recovery point"),
            RunIncidentList)
      .Shared({"--at"});
  line->Add("incident close",
            Msg("Say that a loss was intended, so that the warm standbys follow again"),
            RunIncidentClose, o)
      .Option("id", &o->id, Msg("The incident, as `incident list` names it"), kRequired)
      .Shared({"--reason"});
  line->Add("incident accept", Msg("Accept for good that SPSE cleans up a table or a folder"),
            RunIncidentAccept, o)
      .Option("--table", &o->table,
              Msg("This SCHEMA.TABLE may lose rows, as long as it does not become empty"))
      .Option("--folder", &o->folder,
              Msg("This folder of the uploads may lose files that no package needs"),
              {.excludes = "--table"})
      .Option("--undo", &o->undo, Msg("Take an earlier acceptance back"))
      .Shared({"--reason"});
  line->Add("incident expect", Msg("Announce a clean-up, so that it raises no incident"),
            RunIncidentExpect, o)
      .Option("--for", &o->duration,
              Msg("How long it takes: 30m, 2h or 1d; 0 ends the announcement"), kRequired)
      .Shared({"--source", "--reason"});
}

}  // namespace kembar::ctl
