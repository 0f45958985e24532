// SPDX-License-Identifier: Apache-2.0
// cmd_incident.cc — `incident list`, `close`, `accept` and `expect`.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/log/record.h"
#include "replicator/schema/percent.h"
#include "tools/common/client/read_incidents.h"
#include "tools/common/history/folder_cover.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/status/next_steps.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/base/next_step.h"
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
  const auto joined = [](const std::vector<std::string>& all) {
    std::string names;
    for (const std::string& name : all) names += (names.empty() ? "" : ", ") + name;
    return names;
  };
  if (!incident.tables.empty()) {
    text += "  " + Say("The tables: {}", {joined(incident.tables)}) + "\n";
  }
  if (!incident.examples.empty()) {
    constexpr size_t kTendersNamed = 3;
    std::vector<std::string> named = incident.examples;
    named.resize(std::min(named.size(), kTendersNamed));
    // There may be many ended incidents, and each would cost a call.
    const PackageLabels labels = incident.end ? PackageLabels() : LabelSource::Ask(named);
    for (std::string& package : named) package = Say(TenderWithKeyMsg(LabelIn(labels, package)));
    text += "  " + Say("The packages with the highest values: {}", {joined(named)}) + "\n";
  }
  if (!incident.end) return text + "  " + Say("It is open.") + "\n";
  const IncidentEnd& end = *incident.end;
  const std::string when = FormatTimestamp(end.time_us);
  return text + "  " +
         (end.by.empty() ? Say("It ended at {}, because nothing was missing any more.", {when})
                         : Say("It was closed at {} by {}: {}", {when, end.by, end.reason})) +
         "\n";
}

// What people have accepted for good, and how to accept the open losses that may be clean-ups.
Result<std::string> RoutinesText(const client::LogHandle& handle,
                                 const std::vector<Incident>& all) {
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  ASSIGN_OR_RETURN(const IncidentRegistry registry,
                   client::ReadIncidentRegistry(node.get(), handle.log(), {}));
  std::string text;
  for (const std::string& place : registry.routines()) {
    text += Say("The clean-ups of {} are accepted for good.", {Printable(PercentToBytes(place))}) +
            "\n";
  }
  std::set<std::string> options;
  for (const Incident& one : all) {
    if (one.end) continue;
    if (one.kind == IncidentKind::kFilesLost && one.packages == 0) options.insert("--folder PATH");
    for (const std::string& table : one.tables) {
      if (one.expiry) options.insert("--table " + ShellWord(Printable(PercentToBytes(table))));
    }
  }
  if (options.empty()) return text;
  text +=
      Say("If SPSE deletes these automatically, and nobody needs them, accept that permanently:") +
      "\n";
  const std::string log = handle.options().log.empty() ? "" : " --log " + ShellWord(handle.log());
  for (const std::string& option : options) {
    text.append("  kembarctl incident accept ").append(option).append(log) += " --reason TEXT\n";
  }
  return text;
}

// An agent waits briefly before it writes an incident, because a migration may fill its tables
// again. So a loss without an incident is listed only if no agent can have written one in time.
Result<Answer> RunIncidentList(Context* context) {
  constexpr int64_t kAgentNeedsUs = 90'000'000;
  ASSIGN_OR_RETURN(std::vector<Incident> all, restore::AllIncidents(context->handle));
  const bool has_primary = context->handle.cluster()->Primary(context->handle.log()) != nullptr;
  const size_t unjudged = std::erase_if(all, [has_primary](const Incident& incident) {
    return incident.index == 0 && has_primary &&
           WallUs() - incident.last_good_time_us < kAgentNeedsUs;
  });
  std::string text =
      all.empty() && unjudged == 0 ? Say("This log has had no incident.") + "\n" : "";
  if (unjudged > 0) {
    text += Say("Much was lost just now, and the agent has not judged that yet. Repeat this "
                "command in two minutes.") +
            "\n";
  }
  for (const bool ended : {true, false}) {  // the open ones must be on the last screen
    for (const Incident& one : all) {
      if (one.end.has_value() == ended) text += TextOfIncident(one);
    }
  }
  ASSIGN_OR_RETURN(const std::string routines, RoutinesText(context->handle, all));
  text += routines;
  // A node may not raise the alarm of a very new incident yet.
  common::LogView view =
      common::MakeLogView(context->handle.cluster()->nodes(), context->handle.log());
  view.names_log = !context->globals.log.empty();
  for (const common::AlarmRow& row : view.notes) {
    if (row.alarm && row.alarm->condition == Condition::kDeletionsUnseen)
      text += Printable(AlarmText(*row.alarm, ReaderLanguage())) + "\n";
  }
  std::erase_if(view.alarms, [](const common::AlarmRow& row) {
    return row.alarm && IsAboutIncident(*row.alarm);
  });
  const size_t others = view.alarms.size();
  for (const Incident& one : all) {
    if (!one.end && !one.expiry) view.alarms.push_back({.alarm = IncidentAlarm(one)});
  }
  for (const Situation& one : common::SituationsIn(view)) {
    if (std::ranges::max(one.alarms) >= others) text += Say(common::StepsText(one.steps));
  }
  return Answer{common::ListOf(all, JsonOfIncident), Fixed(text)};
}

Status EndExpiriesOf(const std::set<std::string>& tables, const std::vector<Incident>& all,
                     const Context& context) {
  const auto is_meant = [&tables](const std::string& table) { return tables.contains(table); };
  for (const Incident& one : all) {
    if (!one.expiry || one.end || !std::ranges::all_of(one.tables, is_meant)) continue;
    RETURN_IF_ERROR(restore::EndIncident(context.handle, one, context.selected.reason));
  }
  return {};
}

Result<Answer> RunIncidentClose(Context* context, const IncidentOptions& options) {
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
  const common::Json answer = {{"id", options.id}, {"open", false}, {"closed_now", !found.empty()}};
  if (found.empty()) return Answer{answer, Line("Incident {id} was closed already.")};
  const Layout closed =
      Stack({Line("Incident {id} is closed. The log keeps its history."), NextIsStatus(*context)});
  for (const Incident& incident : found) Note(AlarmMsg(IncidentAlarm(incident)));
  if (std::ranges::all_of(found, &Incident::expiry)) {  // its warning stands for the later ones too
    const std::set<std::string> tables(found[0].tables.begin(), found[0].tables.end());
    RETURN_IF_ERROR(EndExpiriesOf(tables, all, *context));
    return Answer{answer, closed};
  }
  RETURN_IF_ERROR(context->terminal.Confirm(
      Msg("The warm standbys will then lose the same data. Type the id {} to go on:", {options.id}),
      options.id));
  for (const Incident& incident : found)
    RETURN_IF_ERROR(restore::EndIncident(context->handle, incident, reason));
  return Answer{answer, closed};
}

// The table or the folder as RoutineItem takes it. The log must have had it.
Result<std::string> PlaceOfRoutine(const client::LogHandle& handle, const IncidentOptions& options,
                                   const IncidentRegistry& registry) {
  std::string place;
  std::vector<std::string> prefixes;
  if (options.table.empty()) {
    const std::string path = options.folder.substr(0, options.folder.find_last_not_of('/') + 1);
    if (!IsPlainPath(path)) {
      return WrongUsage(
          Msg("name a table or a folder"),
          Msg("--table SCHEMA.TABLE, or --folder with a path below the uploads folder"));
    }
    place = EncodePath(path) + "/";
    prefixes = {kDocumentPrefix + place};
  } else {
    ASSIGN_OR_RETURN(const TableName table, ParseTableName(options.table));
    place = table.Encoded();
    if (options.undo && registry.routines().contains(place)) return place;
    ASSIGN_OR_RETURN(const bool is_member, restore::IsAcceptableMember(handle, options.table));
    if (is_member) return place;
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
    if (found) return place;
  }
  return Status(
      Code::kNotFound,
      Msg("the log has nothing of {} outside the packages", {options.table + options.folder}),
      Msg("check the name, or announce each clean-up: kembarctl incident expect --for 30m"));
}

// Counts the files of an accepted folder, for itself and for each folder directly in it. The
// fullest ones come first.
Result<common::Json> CountCoveredFiles(const client::LogHandle& handle, const std::string& place) {
  struct Counts {
    uint64_t covered = 0, needed = 0;
  };
  const std::string prefix = kDocumentPrefix + place;
  const auto is_in_it = [&prefix](const std::string& item) { return item.starts_with(prefix); };
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  ASSIGN_OR_RETURN(const history::FileCovers files,
                   history::FindCover(log.get(), {}, {place}, is_in_it));
  std::map<std::string, Counts> by_name;
  for (const auto& [item, cover] : files) {
    const std::string rest = item.substr(prefix.size());
    Counts& counts = by_name[place + rest.substr(0, rest.find('/') + 1)];
    ++(cover == history::FileCover::kNeeded ? counts.needed : counts.covered);
  }
  std::vector<std::pair<std::string, Counts>> folders(by_name.begin(), by_name.end());
  std::ranges::stable_sort(folders, std::greater(),
                           [](const auto& one) { return one.second.covered + one.second.needed; });
  return common::ListOf(folders, [](const auto& one) {
    return common::Json{
        {"name", one.first}, {"covered", one.second.covered}, {"needed", one.second.needed}};
  });
}

std::string CoveredFilesText(const common::Json& answer) {
  constexpr size_t kShownMax = 20;
  const common::Json& all = answer.at("folders");
  common::Json shown = common::Json::array();
  for (size_t i = 0; i < std::min(all.size(), kShownMax); ++i) shown.push_back(all[i]);
  std::string text = Rows("FOLDER {name} | MAY BE LOST {covered} | STILL WATCHED {needed}")(shown);
  if (all.size() > kShownMax)
    text += Say("--output json shows all {} folders.", {all.size()}) + "\n";
  return text;
}

Result<Answer> RunIncidentAccept(Context* context, const IncidentOptions& options) {
  const std::string& reason = context->selected.reason;
  if (!options.undo && reason.find_first_not_of(" \t") == std::string::npos) {
    return WrongUsage(Msg("a clean-up is accepted only with a reason"),
                      Msg("say why the loss was intended: --reason TEXT"));
  }
  const client::LogHandle& handle = context->handle;
  ASSIGN_OR_RETURN(const auto node, handle.Reader());
  ASSIGN_OR_RETURN(const IncidentRegistry registry,
                   client::ReadIncidentRegistry(node.get(), handle.log(), {}));
  ASSIGN_OR_RETURN(const std::string place, PlaceOfRoutine(handle, options, registry));
  RETURN_IF_ERROR(
      handle.Put(kNoPackage, RoutineItem(place), EncodeRoutine(!options.undo, reason)).status());
  common::Json answer = {{"name", place}, {"accepted", !options.undo}};
  if (options.undo) return Answer{answer, Line("The clean-ups of {name} are told again.")};
  std::set<std::string> accepted = registry.routines();
  accepted.insert(place);
  std::vector<Incident> reported = registry.Expiries();
  std::erase_if(reported, [](const Incident& one) { return one.routine; });
  RETURN_IF_ERROR(EndExpiriesOf(accepted, reported, *context));
  std::vector<Layout> lines = {
      options.table.empty()
          ? Line("From now on, nobody is told when {name} loses files that no package needs and no "
                 "row names. That includes new subfolders. --undo takes it back.")
          : Line("From now on, nobody is told when {name} loses only its oldest rows, as long as "
                 "nothing refers to it.")};
  if (options.table.empty()) {
    // The acceptance holds without the counts, because each loss is judged again.
    if (const Result<common::Json> folders = CountCoveredFiles(handle, place); folders.ok()) {
      answer["folders"] = *folders;
      lines.emplace(lines.begin(), CoveredFilesText);
    } else {
      Note(Msg("Its files could not be counted: {}", {folders.status().what()}));
    }
  }
  for (const Incident& open : registry.Open()) {
    lines.push_back(
        Fixed(Say("Incident {} stays open. See: kembarctl incident list", {open.id}) + "\n"));
  }
  return Answer{answer, Stack(std::move(lines))};
}

Result<Answer> RunIncidentExpect(Context* context, const IncidentOptions& options) {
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
  const common::Json answer = {{"source", common::OrNull(!source.empty(), source)},
                               {"seconds", *for_s},
                               {"until", JsonTime(WallUs() + *for_s * 1'000'000)}};
  return Answer{answer, *for_s == 0 ? Line("No loss is expected any more.")
                                    : Line("Losses until {until:time} raise no incident.")};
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
      .Option("--table", &o->table, Msg("This SCHEMA.TABLE may lose its oldest rows"))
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
