// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/incidents.h"

#include <algorithm>
#include <functional>
#include <set>

#include "node/service/clock.h"
#include "node/service/language.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/log/record.h"
#include "tools/common/client/read_incidents.h"
#include "tools/common/history/captured.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/incidents/incident_reader.h"
#include "tools/common/mapping/mapping.h"
#include "tools/restore/plan/log_losses.h"

namespace kembar::restore {
namespace {

// The node that is read, and the last record that it has committed.
struct IncidentsNode {
  incidents::IncidentReader inquiry;
  uint64_t newest = 0;
};

Result<IncidentsNode> FindIncidentsNode(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, handle.Reader());
  IncidentsNode found{.inquiry = {node, handle.log()}};
  for (const client::NodeView& view : handle.cluster()->nodes()) {
    if (view.address != node->address) continue;
    const client::NodeView now = handle.cluster()->Ask(view.name);
    RETURN_IF_ERROR(now.error);
    if (const v1::LogStatus* const log = now.Log(handle.log()))
      found.newest = client::ReadableIndex(*log);
  }
  return found;
}

Result<LossCost> CostAfter(const client::LogHandle& handle, uint64_t index) {
  ASSIGN_OR_RETURN(const IncidentsNode at, FindIncidentsNode(handle));
  history::LogReader history(at.inquiry.node, handle.log(), SkippingDamage());
  return CostOfGoingBack(&history, {}, index, std::max(index, at.newest));
}

Msg LeftOutMsg(const LossCost& cost) {
  if (!cost.rows || !cost.files) {
    return Msg(
        "It leaves out {} that were written later. The agent could not record all of that work.",
        {RowsAndFilesMsg(cost.rows, cost.files)});
  }
  return Msg(
      "It leaves out {} {row|rows} and {} {file|files} that were written later, in {} "
      "{package|packages}.",
      {CountMsg(*cost.rows), CountMsg(*cost.files), CountMsg(cost.packages.size())});
}

Msg AgeOfEnded(const Incident& ended) {
  const int64_t age_ms = std::max<int64_t>(WallUs() - ended.last_good_time_us, 0) / 1'000;
  return Msg("No incident is open. The last good recovery point of incident {} was {}, {} ago.",
             {ended.id, TimestampMsg(ended.last_good_time_us), DurationMsg(age_ms)});
}

// The office may have worked for months since.
Status ConfirmOldRecoveryPoint(const client::LogHandle& handle, const Incident& ended) {
  client::Audience* const audience = handle.audience();
  audience->Note(AgeOfEnded(ended));
  const Result<LossCost> left_out = CostAfter(handle, ended.last_good_index);
  audience->Note(left_out.ok() ? LeftOutMsg(*left_out)
                               : Msg("warning: {}", {left_out.status().what()}));
  if (!audience->CanAsk()) return {};
  return audience->Confirm(Msg("Type {} to use that old recovery point:", {kLastGood}), kLastGood);
}

// Incidents that were open at the same time are one accident, also after they have ended. One of
// `all` must be no expiry.
Incident FirstOfLastAccident(std::vector<Incident> all) {
  std::erase_if(all, [](const Incident& one) { return one.expiry; });
  // An incident whose rows the log keeps may be open for weeks. It must not set another one back.
  const auto harms = [](const Incident& one) { return !one.end && SpoilsNewest(one); };
  if (std::ranges::any_of(all, harms)) std::erase_if(all, std::not_fn(harms));
  const auto ended = [](const Incident& incident) {
    return incident.end ? incident.end->index : UINT64_MAX;
  };
  // Take the incident that ended last, and keep those that had not ended when it began. If it is
  // still open, keep only open ones.
  const Incident last = std::ranges::max(all, {}, ended);
  std::erase_if(all, [&](const Incident& incident) {
    return ended(incident) < std::min(last.index, ended(last)) || (!last.end && incident.end);
  });
  return *EarliestIncident(all);
}

// Whether the mapping finds packages, work units, files or other rows through this table.
bool IsNeededByPackages(const mapping::Mapping& mapping, const capture::TableShape& shape) {
  const TableName& table = mapping.RuleTable(shape);
  const auto is_about_it = [&table](const auto& rule) { return rule.table == table; };
  return mapping.States(table) || mapping.FindPackage(table) != nullptr ||
         mapping.IsUnitTable(table) || mapping.IsParent(shape) ||
         std::ranges::any_of(mapping.document_columns(), is_about_it) ||
         std::ranges::any_of(mapping.attachments().columns(), is_about_it) ||
         std::ranges::any_of(mapping.attachments().tables(), is_about_it);
}

Result<std::vector<Incident>> ReadIncidents(const client::LogHandle& handle, bool of_packages) {
  ASSIGN_OR_RETURN(const IncidentsNode at, FindIncidentsNode(handle));
  if (at.newest == 0) return std::vector<Incident>();
  ASSIGN_OR_RETURN(const IncidentRegistry registry,
                   client::ReadIncidentRegistry(at.inquiry.node.get(), handle.log(),
                                                history::AtIndex(at.newest)));
  std::vector<Incident> all = registry.AllAndExpiries();
  const Result<std::vector<Incident>> unwritten =
      at.inquiry.FindUnwritten(registry, at.newest, /*after_judged=*/of_packages);
  if (unwritten.ok()) {
    all.append_range(*unwritten);
  } else {  // one damaged record must not prevent every restore
    handle.audience()->Note(Msg("warning: the newest records cannot be checked for an incident: {}",
                                {unwritten.status().what()}));
  }
  std::erase_if(all, [](const Incident& one) { return one.routine; });
  return all;
}

Result<std::vector<Incident>> ReadOpen(const client::LogHandle& handle, bool of_packages) {
  ASSIGN_OR_RETURN(std::vector<Incident> all, ReadIncidents(handle, of_packages));
  std::erase_if(all, [](const Incident& one) { return one.end || !SpoilsNewest(one); });
  return all;
}

}  // namespace

Result<std::vector<Incident>> AllIncidents(const client::LogHandle& handle) {
  return ReadIncidents(handle, /*of_packages=*/false);
}

bool DropUnjudged(const client::LogHandle& handle, std::vector<Incident>* all) {
  constexpr int64_t kAgentNeedsUs = 90'000'000;
  if (handle.cluster()->Primary(handle.log()) == nullptr) return false;  // no agent can write one
  const auto is_unjudged = [](const Incident& one) {
    return one.index == 0 && WallUs() - one.last_good_time_us < kAgentNeedsUs;
  };
  return std::erase_if(*all, is_unjudged) > 0;
}

Result<std::vector<Incident>> OpenIncidents(const client::LogHandle& handle) {
  return ReadOpen(handle, /*of_packages=*/false);
}

Result<std::vector<Incident>> OpenIncidentsForPackages(const client::LogHandle& handle) {
  return ReadOpen(handle, /*of_packages=*/true);
}

Result<uint64_t> FindLastGood(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(std::vector<Incident> all, AllIncidents(handle));
  if (all.empty()) {
    return Status(Code::kNotFound,
                  Msg("this log has had no incident, so it has no last good recovery point"),
                  Msg("for the newest state, leave --as-of out"));
  }
  if (std::ranges::all_of(all, &Incident::expiry)) {
    RETURN_IF_ERROR(ConfirmOldRecoveryPoint(handle, all.back()));
    return all.back().last_good_index;
  }
  const Incident first = FirstOfLastAccident(std::move(all));
  if (first.end) RETURN_IF_ERROR(ConfirmOldRecoveryPoint(handle, first));
  return first.last_good_index;
}

bool IsOfFiles(const Incident& incident) {
  return incident.kind == IncidentKind::kFilesLost || incident.kind == IncidentKind::kHidden;
}

Result<uint64_t> FindLastGoodFiles(const client::LogHandle& handle) {
  ASSIGN_OR_RETURN(std::vector<Incident> all, AllIncidents(handle));
  for (const Incident& one : all) {
    if (one.end || !SpoilsNewest(one) || IsOfFiles(one)) continue;
    return Status(Code::kPrecondition,
                  Msg("incident {} has damaged rows, and --as-of last-good-files would keep that "
                      "damage",
                      {one.id}),
                  Msg("use --as-of last-good, which takes the rows back too"));
  }
  std::erase_if(all, [](const Incident& one) { return one.expiry || !IsOfFiles(one); });
  if (all.empty()) {
    return Status(Code::kNotFound, Msg("this log has had no incident of files"),
                  Msg("for the newest state, leave --as-of out"));
  }
  const Incident first = FirstOfLastAccident(std::move(all));
  if (!first.end) return first.last_good_index;
  client::Audience* const audience = handle.audience();
  audience->Note(AgeOfEnded(first));
  audience->Note(Msg("All files that were changed since then count as damaged."));
  if (audience->CanAsk()) {
    RETURN_IF_ERROR(audience->Confirm(
        Msg("Type {} to use that old recovery point:", {kLastGoodFiles}), kLastGoodFiles));
  }
  return first.last_good_index;
}

Result<Msg> DescribeChoices(const client::LogHandle& handle, const std::vector<Incident>& open,
                            bool of_files) {
  const Incident& first = *EarliestIncident(open);
  ASSIGN_OR_RETURN(const LossCost left_out, CostAfter(handle, first.last_good_index));
  Msg text;
  for (const Incident& incident : open) {
    text += AlarmMsg(IncidentAlarm(incident)) + "\n";
  }
  if (of_files && std::ranges::all_of(open, IsOfFiles)) {
    text += Msg("--as-of last-good-files takes back only the damaged files.") + "\n  " +
            Msg("It keeps the later rows and uploads, but does not check them.") + "\n";
  }
  text += Msg("--as-of last-good gives the state of {}.", {TimestampMsg(first.last_good_time_us)});
  text += "\n  " + LeftOutMsg(left_out);
  text += "\n" + Msg("--as-of newest gives everything that was recorded.");
  text += "\n  " + Msg("It leaves out what was deleted or overwritten.");
  if (!left_out.rows || !left_out.files)
    text += "\n  " + Msg("It also leaves out the work that the agent could not record.");
  const auto is_outside = [](const Incident& one) { return TouchesNoPackage(IncidentAlarm(one)); };
  if (!std::ranges::all_of(open, is_outside)) return text;
  return text + "\n" +
         Msg("No package has lost anything, so a takeover should keep the later work.");
}

Status RequireChoice(const client::LogHandle& handle, const RestoreTarget& target,
                     const std::vector<Incident>& open, bool of_files) {
  if (target.IsGiven() || open.empty()) return {};
  const Result<Msg> choices = DescribeChoices(handle, open, of_files);
  handle.audience()->Note(choices.ok() ? *choices : Msg("warning: {}", {choices.status().what()}));
  return {Code::kPrecondition,
          Msg("incident {} is open, so the newest state may be damaged", {open.front().id}),
          of_files && std::ranges::all_of(open, IsOfFiles)
              ? Msg("choose with --as-of last-good-files, --as-of last-good or --as-of newest")
              : Msg("choose with --as-of last-good or --as-of newest")};
}

Status CheckPromotion(const client::LogHandle& handle, const RestoreTarget& target) {
  ASSIGN_OR_RETURN(const std::vector<Incident> open, OpenIncidents(handle));
  if (!target.IsGiven()) return RequireChoice(handle, target, open, /*of_files=*/false);
  // A standby sees only the incidents that are in the log. The index 0 means that one is not.
  const bool held = std::ranges::any_of(open, [](const Incident& one) { return one.index != 0; });
  if (held == target.IsLastGood()) return {};
  if (held) {
    return {Code::kPrecondition,
            Msg("the warm standbys stay at the last good recovery point while an incident is open"),
            Msg("kembarctl incident close {} --reason TEXT", {open.front().id})};
  }
  return {Code::kPrecondition,
          Msg("no incident holds the warm standbys at a last good recovery point"),
          Msg("restore into a new database and directory with --as-of last-good")};
}

Result<std::set<TableName>> FindDamagedTables(const client::LogHandle& handle,
                                              std::set<TableName> tables) {
  if (tables.empty()) return tables;
  ASSIGN_OR_RETURN(const std::shared_ptr<client::NodeStubs> node, handle.Reader());
  ASSIGN_OR_RETURN(const IncidentRegistry registry,
                   client::ReadIncidentRegistry(node.get(), handle.log(), {}));
  std::set<std::string> damaged;
  for (const Incident& incident : registry.Open()) {
    if (incident.kind != IncidentKind::kRowsVanished) continue;
    damaged.insert(incident.tables.begin(), incident.tables.end());
  }
  std::erase_if(tables, [&](const TableName& table) { return !damaged.contains(table.Display()); });
  return tables;
}

Status EndIncident(const client::LogHandle& handle, const Incident& incident,
                   const std::string& reason) {
  // The agent has not written this incident (see AllIncidents), and an end needs one to refer to.
  if (incident.index == 0) {
    RETURN_IF_ERROR(
        handle.Put(kNoPackage, IncidentItem(incident), EncodeIncident(incident)).status());
  }
  const std::string end = EncodeIncidentEnd({.by = client::Actor(), .reason = reason});
  return handle.Put(kNoPackage, IncidentEndItem(incident), end).status();
}

Result<std::set<std::string>> FindCleanedUpRows(history::LogReader* log,
                                                const std::vector<history::Version>& deletions,
                                                int64_t together_us) {
  ASSIGN_OR_RETURN(const IncidentRegistry registry, history::ReadIncidents(log, {}));
  std::set<int64_t> others;  // the times of the deletions that no acceptance covers
  for (const history::Version& one : deletions) {
    const ItemName name = ParseItem(one.item);
    if (name.kind != ItemKind::kRow || !registry.routines().contains(name.table.Encoded()))
      others.insert(one.time_us);
  }
  std::set<std::string> cleaned;
  for (const history::Version& one : deletions) {
    const auto other = others.lower_bound(one.time_us - together_us);
    if (other == others.end() || *other > one.time_us + together_us) cleaned.insert(one.item);
  }
  return cleaned;
}

Result<bool> IsAcceptableMember(const client::LogHandle& handle, const std::string& table) {
  ASSIGN_OR_RETURN(const TableName name, ParseTableName(table));
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  const Result<history::CapturedDatabase> captured = history::ReadCaptured(log.get(), {}, "");
  if (captured.status().code() == Code::kNotFound) return false;
  RETURN_IF_ERROR(captured.status());
  const auto shape = captured->tables.find(name);
  if (shape == captured->tables.end()) return false;
  ASSIGN_OR_RETURN(const auto mapping, mapping::Mapping::Parse(captured->mapping, "mapping"));
  if (!IsNeededByPackages(mapping, shape->second))
    return mapping.FindMember(mapping.RuleTable(shape->second)) != nullptr;
  return Status(
      Code::kInvalid,
      Msg("the clean-ups of {} cannot be accepted, because packages, files or other rows depend on "
          "its rows",
          {table}),
      Msg("announce each clean-up before it begins: kembarctl incident expect --for 30m"));
}

Result<std::vector<std::string>> RowPrefixesOf(const client::LogHandle& handle,
                                               const TableName& table) {
  std::vector<std::string> prefixes = {RowPrefix(table)};
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  const Result<history::CapturedDatabase> captured = history::ReadCaptured(log.get(), {}, "");
  if (captured.status().code() == Code::kNotFound) return prefixes;
  RETURN_IF_ERROR(captured.status());
  for (const auto& [name, shape] : captured->tables) {
    if (shape.root == table && name != table) prefixes.push_back(RowPrefix(name));
  }
  return prefixes;
}

}  // namespace kembar::restore
