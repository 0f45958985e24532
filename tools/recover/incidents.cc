// SPDX-License-Identifier: Apache-2.0
#include "tools/recover/incidents.h"

#include <algorithm>
#include <set>

#include "replicator/health/incident_alarms.h"
#include "replicator/log/record.h"
#include "tools/client/incident_book.h"
#include "tools/incidents/inquiry.h"
#include "tools/read/log_reader.h"

namespace kembar::ctl {
namespace {

// The node that is read, and the last record that it has committed.
struct IncidentsNode {
  incidents::Inquiry inquiry;
  uint64_t newest = 0;
};

Result<IncidentsNode> FindIncidentsNode(Context* context) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, context->Reader());
  IncidentsNode found{.inquiry = {node, context->log()}};
  for (const client::NodeView& view : context->cluster()->nodes()) {
    if (view.address != node->address) continue;
    const client::NodeView now = context->cluster()->Ask(view.name);
    RETURN_IF_ERROR(now.error);
    if (const v1::LogStatus* const log = now.Log(context->log()))
      found.newest = log->commit_index();
  }
  return found;
}

}  // namespace

Result<std::vector<Incident>> AllIncidents(Context* context) {
  ASSIGN_OR_RETURN(const IncidentsNode at, FindIncidentsNode(context));
  if (at.newest == 0) return std::vector<Incident>();
  ASSIGN_OR_RETURN(
      const IncidentBook book,
      client::ReadIncidentBook(at.inquiry.node.get(), context->log(), restore::AtIndex(at.newest)));
  std::vector<Incident> all = book.All();
  const Result<std::vector<Incident>> unwritten = at.inquiry.FindUnwritten(book, at.newest);
  if (unwritten.ok()) {
    all.insert(all.end(), unwritten->begin(), unwritten->end());
  } else {  // one damaged record must not prevent every restore
    Note("warning: the newest records cannot be checked for an incident: " +
         unwritten.status().message());
  }
  return all;
}

Result<std::vector<Incident>> OpenIncidents(Context* context) {
  ASSIGN_OR_RETURN(std::vector<Incident> all, AllIncidents(context));
  std::erase_if(all, [](const Incident& incident) { return incident.end.has_value(); });
  return all;
}

// Incidents that were open at the same time are one accident, also after they have ended.
Result<uint64_t> FindLastGood(Context* context) {
  ASSIGN_OR_RETURN(std::vector<Incident> all, AllIncidents(context));
  if (all.empty()) {
    return Status(Code::kNotFound, "this log has had no incident, so it has no last good moment",
                  "for the newest state, leave --as-of out");
  }
  const auto ended = [](const Incident& incident) {
    return incident.end ? incident.end->index : UINT64_MAX;
  };
  const Incident last = std::ranges::max(all, {}, ended);
  std::erase_if(all, [&](const Incident& incident) { return ended(incident) < last.index; });
  if (!last.end) {
    std::erase_if(all, [](const Incident& incident) { return incident.end.has_value(); });
  }
  return LastGoodIndex(all);
}

Result<std::string> DescribeChoices(Context* context, const std::vector<Incident>& open) {
  const Incident& first = *EarliestIncident(open);
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, context->Reader());
  uint64_t rows = 0, files = 0;
  std::set<std::string> packages;
  const auto count = [&](const restore::Version& version) {
    if (version.index <= first.last_good_index || version.item.starts_with("row/kembar.") ||
        version.item.starts_with("document/.kembar-")) {
      return Status::Ok();
    }
    ++(IsDocument(version.item) ? files : rows);
    if (version.package != kNoPackage) packages.insert(version.package);
    return Status::Ok();
  };
  restore::LogReader log(node, context->log());
  for (const char* prefix : {kRowPrefix, kDocumentPrefix}) {
    RETURN_IF_ERROR(log.List({.item_prefix = prefix}, count));
  }
  std::string text;
  for (const Incident& incident : open) {
    text += Printable(AlarmText(IncidentAlarm(incident), ReaderLanguage())) + "\n";
  }
  text += Say("--as-of last-good gives the state of {}.", {FormatMoment(first.last_good_time_us)});
  text +=
      "\n  " + Say("It leaves out {} rows and {} files that were written later, in {} packages.",
                   {FormatCount(rows), FormatCount(files), FormatCount(packages.size())});
  text += "\n" + Say("--as-of newest gives everything that was recorded.");
  return text + "\n  " + Say("It leaves out what was deleted or overwritten.") + "\n";
}

Status RequireChoice(Context* context) {
  if (!context->selected.as_of.empty()) return {};
  ASSIGN_OR_RETURN(const std::vector<Incident> open, OpenIncidents(context));
  if (open.empty()) return {};
  const Result<std::string> choices = DescribeChoices(context, open);
  Note(choices.ok() ? choices->substr(0, choices->size() - 1)
                    : "warning: " + choices.status().message());
  return {Code::kPrecondition,
          "incident " + open.front().id + " is open, so the newest state may be damaged",
          "choose with --as-of last-good or --as-of newest"};
}

Status CheckPromotion(Context* context) {
  const std::string& as_of = context->selected.as_of;
  if (as_of.empty()) return RequireChoice(context);
  ASSIGN_OR_RETURN(const std::vector<Incident> open, OpenIncidents(context));
  const bool held = std::ranges::any_of(open, [](const Incident& one) { return one.index != 0; });
  if (held == (as_of == kLastGood)) return {};
  if (held) {
    return {Code::kPrecondition,
            "the warm copies stay at the last good moment while an incident is open",
            "kembarctl incident close " + open.front().id + " --reason TEXT"};
  }
  return {Code::kPrecondition, "no incident holds the warm copies at a last good moment",
          "restore into a new database and directory with --as-of last-good"};
}

Status EndIncident(Context* context, const Incident& incident, const std::string& reason) {
  if (incident.index == 0) {
    RETURN_IF_ERROR(
        context->Put(kNoPackage, IncidentItem(incident), EncodeIncident(incident)).status());
  }
  const std::string end = EncodeIncidentEnd({.by = Context::Actor(), .reason = reason});
  return context->Put(kNoPackage, IncidentEndItem(incident), end).status();
}

Status EndIncidents(Context* context, const std::string& reason) {
  ASSIGN_OR_RETURN(const std::vector<Incident> open, OpenIncidents(context));
  for (const Incident& incident : open) RETURN_IF_ERROR(EndIncident(context, incident, reason));
  return {};
}

}  // namespace kembar::ctl
