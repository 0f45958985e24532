// SPDX-License-Identifier: Apache-2.0
// cmd_status.cc — `status`, `check`, `verify` and `source`: show the state of a log at each node,
// and of the captures that feed it.
#include "tools/kembarctl/status/cmd_status.h"

#include <algorithm>
#include <future>
#include <set>

#include "proto/wire/convert.h"
#include "replicator/health/alarms/renewal.h"
#include "replicator/health/evidence/signing.h"
#include "replicator/log/record.h"
#include "tools/common/status/log_view.h"
#include "tools/common/status/next_steps.h"
#include "tools/kembarctl/access/access.h"
#include "tools/kembarctl/base/next_step.h"
#include "tools/kembarctl/packages/deletions.h"
#include "tools/kembarctl/proofs/checkpoints.h"
#include "tools/kembarctl/status/hub_status.h"
#include "tools/kembarctl/status/status_text.h"
#include "tools/office/switching/failover.h"

namespace kembar::ctl {
namespace {

// ---- status, check, verify ---------------------------------------------------------------------

Result<common::LogView> ViewOfLog(Context* context, common::AlarmThresholds limits = {}) {
  RETURN_IF_ERROR(context->handle.Open());
  // Nodes and agents raise an alarm about their own certificates.
  const Identity* self = OwnIdentity();
  const bool is_person = self != nullptr && self->kind == Identity::Kind::kPerson;
  if (is_person) limits.certificate_s = OwnSecondsValid();
  limits.ca_alarms = RenewalAlarms({.ca_certificates = CaExpiriesInUse()}, WallUs());
  common::LogView view =
      common::MakeLogView(context->handle.cluster()->nodes(), context->handle.log(), limits);
  AddWhatReaderKnows(*context, &view);
  return view;
}

Result<Answer> RunStatus(Context* context) {
  context->handle = context->handle.AskingWholeHub();
  const auto cluster = context->handle.Connect();
  if (!cluster.ok() && !context->globals.here.empty() && cluster.status().command().empty())
    return cluster.status().WithHint(Msg("find the fault on this server")).Fix("kembarctl doctor");
  RETURN_IF_ERROR(cluster.status());
  const bool has_several = (*cluster)->Logs().size() > 1 ||
                           std::ranges::any_of((*cluster)->nodes(), &client::NodeView::in_hub_list);
  if (context->globals.log.empty() && has_several) return AnswerOf(RunHubStatus(context));
  return AnswerOf(ShowStatus(context));
}

struct CheckOptions {
  common::AlarmThresholds limits;
  bool all = false;
};

// Prints one line for a monitoring system, whatever --output says.
Result<PluginExit> RunCheck(Context* context, const CheckOptions& options) {
  if (options.all) return CheckHub(context);
  if (!context->globals.log.empty()) context->handle = context->handle.AskingWholeHub();
  ASSIGN_OR_RETURN(const common::LogView view, ViewOfLog(context, options.limits));
  Print(CheckLine(view, options.limits) + "\n");
  return PluginExit{common::WorstOf(view)};
}

struct VerifiedSite {
  std::string name;
  uint64_t records = 0, chunks = 0;
  std::vector<std::string> errors;
};

struct VerifiedSites {
  std::string log;
  std::vector<VerifiedSite> sites = {};

  common::Json Json() const {
    const auto entry = [](const VerifiedSite& site) -> common::Json {
      return {{"name", site.name},
              {"records", site.records},
              {"blobs", site.chunks},
              {"errors", site.errors}};
    };
    return {{"log", log}, {"nodes", common::ListOf(sites, entry)}};
  }
  std::string Text() const {
    std::string text =
        SayTable("SITE {name} | RECORDS {records} | CHUNKS {blobs} | ERRORS {errors:size}", sites,
                 [](const VerifiedSite& one) {
                   return Columns(one.name, one.records, one.chunks, one.errors);
                 });
    for (const VerifiedSite& site : sites) {
      if (!site.errors.empty()) text += SayLine("{name}: {errors}", site.name, site.errors);
    }
    return text;
  }
  int ExitCode() const {
    const auto is_intact = [](const VerifiedSite& site) { return site.errors.empty(); };
    return std::ranges::all_of(sites, is_intact) ? kExitOk : kExitFailed;
  }
};

VerifiedSite VerifyNode(client::Cluster* cluster, const std::string& log,
                        const client::NodeView& view) {
  const auto stubs = cluster->Stubs(view.address);
  const auto request = client::RequestFor<v1::VerifyRequest>(log);
  v1::VerifyResponse last;  // has the latest counts
  std::vector<std::string> errors;
  const auto take = [&](const v1::VerifyResponse& answer) {
    errors.insert(errors.end(), answer.errors().begin(), answer.errors().end());
    last = answer;
    return true;
  };
  const Status status =
      view.reachable ? client::ReadStream(stubs->admin, &v1::Admin::Stub::Verify, request, take,
                                          client::Deadline::Never(), client::kMayBeSilent)
                     : view.error;
  // An unfinished check counts as failed.
  if (!status.ok()) errors.push_back(status.Prepend(Msg("could not be checked")).ToString());
  if (status.ok() && !last.done())
    errors.push_back(Msg("not finished: the site stopped responding").English());
  return {view.label(), last.records(), last.blobs(), std::move(errors)};
}

Result<VerifiedSites> RunVerify(Context* context, const std::string& at) {
  RETURN_IF_ERROR(context->handle.Open());
  client::Cluster* const cluster = context->handle.cluster();
  std::vector<client::NodeView> sites = client::OfLog(cluster->nodes(), context->handle.log());
  if (!at.empty()) {
    ASSIGN_OR_RETURN(const client::NodeView* const only, context->handle.Site(at));
    sites = {*only};
  }
  std::vector<std::future<VerifiedSite>> checks;
  checks.reserve(sites.size());
  for (const client::NodeView& view : sites) {
    checks.push_back(
        std::async(std::launch::async, VerifyNode, cluster, context->handle.log(), view));
  }
  VerifiedSites verified{context->handle.log()};
  for (std::future<VerifiedSite>& check : checks) verified.sites.push_back(check.get());
  return verified;
}

// Appends an operator's statement. Its payload has only the name and the reason.
Result<v1::AppendResponse> AppendStatement(Context* context, const std::string& item) {
  return context->handle.Put(
      kNoPackage, item,
      common::Dump({{"by", client::Actor()}, {"reason", context->selected.reason}}));
}

struct AcknowledgeOptions {
  std::string node;
  std::string id;  // empty: all alarms that last until they are acknowledged
};

// The gaps of an alarm that its node lets a person accept.
std::vector<std::string> AcceptableGaps(const v1::Alarm& alarm) {
  const std::optional<Alarm> known = FromProto(alarm);
  return known && alarm.acceptable() ? GapsOf(*known) : std::vector<std::string>();
}

// A node reads an acknowledgement shortly after it is committed. Waits for that, so that a `check`
// after this command does not show the alarms. An alarm that needs a second person may stay.
// `ended` has keys and gaps.
void WaitUntilEnded(Context* context, const std::string& node, const std::set<std::string>& ended) {
  const client::Deadline give_up = context->handle.deadline().Within(client::Millis(3'000));
  const auto is_ended = [&ended](const std::string& name) { return ended.contains(name); };
  const auto is_one = [&](const v1::Alarm& alarm) {
    return alarm.log() == context->handle.log() &&
           (is_ended(alarm.key()) || std::ranges::any_of(AcceptableGaps(alarm), is_ended));
  };
  client::Backoff backoff;
  while (true) {
    const client::NodeView view = context->handle.cluster()->Ask(node);
    if (std::none_of(view.status.alarms().begin(), view.status.alarms().end(), is_one)) return;
    if (!backoff.Wait(give_up)) break;
  }
  Note(Msg("note: {} still raises an acknowledged alarm", {node}));
}

// Says why `--id` has ended nothing. It is no error to repeat the command.
Status ExplainNothingEnded(const client::NodeView& view, const std::string& log,
                           const std::string& id) {
  for (const v1::Alarm& alarm : view.status.alarms()) {
    if (alarm.id() != id || !CountsFor(alarm, log)) continue;
    const std::optional<Alarm> known = FromProto(alarm);
    if (known && IsNote(*known)) continue;
    const bool too_old = known && !alarm.acceptable() && !GapsOf(*known).empty();
    if (too_old) {
      return {Code::kPrecondition, Msg("{} is too old to take an accepted gap", {view.name}),
              Msg("upgrade it, as docs/more/upgrade.md says")};
    }
    return {Code::kPrecondition,
            Msg("the alarm {} cannot be accepted: it ends with its cause", {id}),
            known ? AdviceOf(*known) : Msg()};
  }
  const auto row = std::ranges::find(Conditions(), id, &ConditionInfo::id);
  if (row == Conditions().end()) {
    return {Code::kNotFound, Msg("no alarm has the id {}", {id}),
            Msg("this shows the ids: kembarctl --output json status")};
  }
  // `status` works these out itself, so they may be shown although the node's list lacks them.
  if (row->Has(trait::kEvidence | trait::kOfKembarctl)) {
    return {Code::kPrecondition,
            Msg("the alarm {} cannot be accepted: it ends with its cause", {id}),
            AdviceOf(Alarm{row->condition})};
  }
  return {};
}

// Each site accepts a gap for itself, so that no office can silence the institution that mirrors
// it.
void NameOtherSites(Context* context, const std::string& node, const std::string& id) {
  const std::string& log = context->handle.log();
  for (const client::NodeView& other : client::OfLog(context->handle.cluster()->nodes(), log)) {
    const auto is_it = [&](const v1::Alarm& one) { return one.id() == id && one.log() == log; };
    const auto& alarms = other.status.alarms();
    if (other.name == node || std::none_of(alarms.begin(), alarms.end(), is_it)) continue;
    Note(Msg("note: {} raises this alarm too. Somebody of that site types: {}",
             {other.name, CommandForLog(*context, "acknowledge " + other.name + " --id " + id)}));
  }
}

// More may have been lost since the person has read the alarm, and nothing takes an acceptance
// back.
Status ConfirmGaps(Context* context, const std::vector<Msg>& gaps) {
  if (context->globals.yes || !context->terminal.CanAsk()) return {};
  for (const Msg& gap : gaps) Note(gap);
  return context->terminal.Confirm(Msg("Type {} to accept all of this for good:", {"accept"}),
                                   "accept");
}

struct AcknowledgedAlarms {
  struct One {
    std::string id, text;
  };
  std::string node;
  std::vector<One> alarms;
  std::string next;

  common::Json Json() const {
    const auto entry = [](const One& one) -> common::Json {
      return {{"id", one.id}, {"text", one.text}};
    };
    return {{"node", node}, {"acknowledged", common::ListOf(alarms, entry)}};
  }
  std::string Text() const {
    std::string text;
    for (const One& one : alarms) text += SayLine("acknowledged: {text}", one.text);
    return text +
           SayLine("{acknowledged:size} {alarm|alarms} of {node} acknowledged", alarms.size(),
                   node) +
           next;
  }
};

// A gap, which is a known loss of data, is accepted by a record with a reason, and only with --id.
// An alarm whose key begins with kSignedAlarmKeys is acknowledged by a call to its node, and one
// with any other key by a record. The rest have no key, and end only with their cause.
Result<AcknowledgedAlarms> RunAcknowledge(Context* context, const AcknowledgeOptions& options) {
  ASSIGN_OR_RETURN(const client::NodeView* found, context->handle.Site(options.node));
  const client::NodeView view = *found;
  const std::string& node = view.name;  // the item must spell the name as the node does
  const Identity* const self = OwnIdentity();
  if (self != nullptr &&
      (self->kind != Identity::Kind::kPerson || self->institution != view.institution)) {
    return Status(Code::kDenied,
                  Msg("only people of {} can end the alarms of {}", {view.institution, node}),
                  Msg("somebody of that site types this command"));
  }
  const std::string& id = options.id;
  std::vector<AcknowledgedAlarms::One> alarms;
  std::set<std::string> ended;
  std::vector<std::string> items;
  std::vector<Msg> shown;
  GapConsent acceptance{.by = client::Actor(), .reason = context->selected.reason};
  for (const v1::Alarm& alarm : view.status.alarms()) {
    if (alarm.log() != context->handle.log() || (!id.empty() && alarm.id() != id)) continue;
    const auto gaps = id.empty() ? std::vector<std::string>() : AcceptableGaps(alarm);
    if (gaps.empty() && alarm.key().empty()) continue;
    if (!gaps.empty()) {
      acceptance.gaps.insert(acceptance.gaps.end(), gaps.begin(), gaps.end());
      const Alarm gap = *FromProto(alarm);
      shown.push_back(NoteMsg(gap, LabelSource::Ask(PackagesInNote(gap))));
    } else if (alarm.key().starts_with(kSignedAlarmKeys)) {
      RETURN_IF_ERROR(AcknowledgeAtNode(context, view.address, alarm.key()));
    } else {
      items.push_back(AcknowledgedItem(node, alarm.key()));
    }
    const std::string text = gaps.empty() ? alarm.text() : NoteMsg(*FromProto(alarm)).English();
    alarms.push_back({alarm.id(), text});
    if (!alarm.key().empty()) ended.insert(alarm.key());
  }
  if (!id.empty() && alarms.empty()) {
    RETURN_IF_ERROR(ExplainNothingEnded(view, context->handle.log(), id));
  }
  if (!acceptance.gaps.empty()) {
    if (acceptance.reason.find_first_not_of(" \t") == std::string::npos) {
      return Status(Code::kInvalid, Msg("whoever accepts a gap must say why"),
                    Msg("add --reason \"TEXT\""));
    }
    RETURN_IF_ERROR(ConfirmGaps(context, shown));
    const std::string item = AcknowledgedItem(node, AcceptanceKey(id));
    RETURN_IF_ERROR(context->handle.Put(kNoPackage, item, EncodeGapConsent(acceptance)).status());
    ended.insert(acceptance.gaps.begin(), acceptance.gaps.end());
  }
  // These come last, because a log that is stopped takes no records.
  for (const std::string& item : items) RETURN_IF_ERROR(AppendStatement(context, item).status());
  WaitUntilEnded(context, node, ended);
  if (!id.empty()) NameOtherSites(context, node, id);
  return AcknowledgedAlarms{node, std::move(alarms), NextStatusText(*context)};
}

struct SourceList {
  common::LogView view;

  common::Json Json() const { return common::SourcesJson(view); }
  std::string Text() const {
    std::string text = SayTable(
        "SOURCE {source} | LAST HEARD {last_time:time} | "
        "AGE {age_seconds:ago} | RECORD {last_index} | RETIRED {retired}",
        view.sources, [](const v1::SourceStatus& source) {
          return Columns(source.source(), source.last_time_us(), common::AgeSeconds(source),
                         source.last_index(), source.retired());
        });
    for (const v1::SourceStatus& source : view.sources) {
      for (const std::string& error : source.troubles()) text += SayLine("{}", error);
    }
    return text;
  }
};

Result<SourceList> RunSourceList(Context* context) {
  ASSIGN_OR_RETURN(common::LogView view, ViewOfLog(context));
  return SourceList{std::move(view)};
}

struct SourceRetirement {
  std::string source;
  uint64_t index = 0;

  common::Json Json() const { return {{"source", source}, {"index", index}}; }
  std::string Text() const {
    return SayLine(
        "{source} is retired since record {index}; a new record from it makes it active again",
        source, index);
  }
};

Result<SourceRetirement> RunSourceRetire(Context* context, const std::string& source) {
  ASSIGN_OR_RETURN(const common::LogView view, ViewOfLog(context));
  const bool is_standby = source.starts_with(kStandbyPrefix) &&
                          std::ranges::count(view.verdict.evidence, source, &Evidence::name) > 0;
  if (!is_standby && std::ranges::count(view.sources, source, &v1::SourceStatus::source) == 0) {
    // A source that is not listed, such as a directory without a canary, may still have records.
    ASSIGN_OR_RETURN(client::PrimaryFollower * follower, context->handle.Follower());
    ASSIGN_OR_RETURN(const auto last,
                     ReadSourcePosition(follower, source, context->handle.deadline()));
    if (last.position() == 0) {
      return Status(Code::kNotFound, Msg("no capture called {} feeds log {}", {source, view.log}),
                    Msg("see kembarctl source list"));
    }
  }
  ASSIGN_OR_RETURN(const v1::AppendResponse answer,
                   AppendStatement(context, kRetiredPrefix + source));
  return SourceRetirement{source, answer.index()};
}

}  // namespace

void AddWhatReaderKnows(const Context& context, common::LogView* view) {
  view->names_log = !context.globals.log.empty();
  view->here = context.globals.here;
  if (view->primary_lost_data && context.handle.log() == view->log)
    view->primary_lost_data = office::AskFailoverPlanner(context.handle);
}

common::Json StatusOfLog::Json() const {
  common::Json json = common::StatusJson(view);
  json["next"] = common::StepsJson(NextSteps(common::SituationsIn(view)));
  json["recovery"] = recovery ? RecoveryJson(recovery->account) : common::Json();
  if (recovery && !recovery->command.empty()) json["recovery"]["late"] = true;
  return json;
}

std::string StatusOfLog::Text() const {
  const LabelSource in_time(labels);
  return StatusText(view, recovery);
}

Result<StatusOfLog> ShowStatus(Context* context) {
  ASSIGN_OR_RETURN(common::LogView view, ViewOfLog(context));
  // The sites answer at different instants, and a catch-up may have ended between them.
  const auto lags = [](const common::NodeRow& row) {
    return row.packages && row.packages->at_risk() > 0;
  };
  if (view.verdict.safe && std::ranges::any_of(view.nodes, lags) &&
      std::ranges::all_of(view.nodes, &common::NodeRow::reachable)) {
    // A site that is too slow for this second call has still answered the first.
    client::Cluster* const cluster = context->handle.cluster();
    if (cluster->Refresh(client::kBriefRefresh).ok()) {
      ASSIGN_OR_RETURN(common::LogView newer, ViewOfLog(context));
      if (std::ranges::all_of(newer.nodes, &common::NodeRow::reachable)) view = std::move(newer);
    }
  }
  context->handle.OmitUncommittedNote();
  LabelSource::Source labels = LabelsInTime(context->handle);  // its time limit starts here
  AddLastTakeover(context->handle, &view);
  AddSharedChange(context->handle, &view);
  std::optional<StatusRecovery> recovery = ReadStatusRecovery(context->handle, view);
  return StatusOfLog{std::move(view), std::move(recovery), std::move(labels)};
}

void AddStatusCommands(CommandLine* line) {
  const auto check = std::make_shared<CheckOptions>();
  const auto seen = std::make_shared<AcknowledgeOptions>();
  const auto word = std::make_shared<std::string>();
  line->Add("status", Msg("Show the state of the log and of each site"), RunStatus)
      .Is({.brief = MsgPattern("Is the data safe?")});
  line->Add("check",
            Msg("Monitoring plugin: one line, exit code 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN"),
            RunCheck, check)
      .Is({.verbatim = true, .plugin = true})
      .Option("--all", &check->all,
              Msg("All logs of the nodes that --node names, and of their hub"))
      .Option("--warn-lag", &check->limits.warn_lag_s,
              Msg("WARNING when a mirror is so many seconds behind"))
      .Option("--crit-lag", &check->limits.crit_lag_s,
              Msg("CRITICAL when a mirror is so many seconds behind"))
      .Option(
          "--warn-source", &check->limits.warn_source_s,
          Msg("WARNING when a capture was silent for so many seconds (default: as the nodes say)"))
      .Option("--crit-source", &check->limits.crit_source_s, Msg("The same for CRITICAL"));
  line->Add("verify", Msg("Re-read and check every record and document on every site"), RunVerify,
            word)
      .Option("--at", word.get(), Msg("Only on this site"))
      .Footer(Msg("Exit code 1 when anything is missing or damaged, or a site cannot be checked. "
                  "Damaged\nchunks of documents are fetched again from another site; then run "
                  "verify once more."));
  line->Add(
          "acknowledge",
          Msg("Confirm that you have seen a warning of your site: quarantine, or an accepted loss"),
          RunAcknowledge, seen)
      .Option("node", &seen->node, Msg("The node of your site"), kRequired)
      .Option("--id", &seen->id,
              Msg("Only this alarm. A known gap, such as packages-incomplete, becomes a note"))
      .Shared({"--reason"});
  line->Add("source", Msg("List the captures that feed the log; move or retire one"));
  line->Add("source list", Msg("List all captures, and when each was last heard"), RunSourceList);
  line->Add("source retire",
            Msg("Tell Kembar that a capture has ended for good, so that it raises no more alarms"),
            RunSourceRetire, word)
      .Option("source", word.get(),
              Msg("Its name, such as postgres/epns, or that of a warm standby"), kRequired)
      .Shared({"--reason"});
  AddReportCommand(line);
  AddAccountCommands(line);
  line->Add("hub", Msg("A site that keeps the logs of many offices"));
  line->Add("hub status", Msg("A line for each log that needs attention, the worst first"),
            RunHubStatus);
  line->Add("log list", Msg("All logs of the nodes that --node names, and of their hub"),
            RunLogList);
}

}  // namespace kembar::ctl
