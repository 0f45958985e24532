// SPDX-License-Identifier: Apache-2.0
#include "tools/office/switching/failover_summary.h"

#include "node/service/language.h"

namespace kembar::office {
namespace {

void DescribeSite(const failover::NodeFact& node, std::vector<Msg>* lines) {
  const std::string site = SiteName(node.name);
  if (!node.refusal.empty()) {
    lines->push_back(Msg("{} responds, but refuses you: {}", {site, Msg::Finished(node.refusal)}));
  } else if (!node.reachable) {
    lines->push_back(Msg("{} is not responding at {}.", {site, node.address}));
  } else if (node.held.durable_index == 0) {
    lines->push_back(Msg("{} responds, but has none of the data.", {site}));
  } else if (node.is_primary) {
    lines->push_back(Msg("{} is the primary site so far.", {site}));
  } else if (node.contact_ms_ago < 0) {
    lines->push_back(Msg("{} has not heard the primary site since it started.", {site}));
  } else {
    lines->push_back(
        Msg("{} last heard the primary site {} ago.", {site, DurationMsg(node.contact_ms_ago)}));
  }
  if (node.documents.missing > 0) {
    lines->push_back(
        Msg("{} lacks {} {document|documents}.", {site, CountMsg(node.documents.missing)}));
  }
  if (node.end_lost) lines->push_back(Msg("The disk of {} has lost its newest data.", {site}));
  if (!node.held.alarm.empty()) {
    lines->push_back(Msg("{} has STOPPED taking data: {}", {site, Msg::Finished(node.held.alarm)}));
  }
}

void DescribeDoubts(const failover::NodeFact& candidate, const failover::Plan& plan,
                    std::vector<Msg>* lines) {
  lines->push_back(
      Msg("NOT provably complete: {} may lack data, because", {SiteName(candidate.name)}));
  for (const Msg& doubt : plan.outlook.doubts) {
    lines->push_back("- " + doubt);
  }
  if (plan.outlook.records_proven) return;
  lines->push_back(
      candidate.in_sync_ms_ago < 0
          ? Msg("It is not known since when data may be lost.")
          : Msg("The data of the last {} may be lost.",
                {Msg("{} s",
                     {CountMsg(static_cast<uint64_t>(candidate.in_sync_ms_ago / 1'000 + 1))})}));
}

// Says whether the candidate has everything, and what the operator must vouch for.
void DescribeCompleteness(const failover::NodeFact& candidate, const failover::Request& request,
                          const failover::Plan& plan, std::vector<Msg>* lines) {
  const bool assured = !AssuranceOf(request, plan.outlook).empty();
  if (!plan.outlook.proven() && !assured) return DescribeDoubts(candidate, plan, lines);
  const std::string site = SiteName(request.to);
  // What the nodes cannot prove: that the `silent` sites have not gone on alone, and that the
  // `disks` are no old copies. `assured`: the proof itself rests on the operator's --without.
  std::vector<std::string> silent = {plan.outlook.silent.begin(), plan.outlook.silent.end()};
  std::vector<std::string> disks = plan.unconfirmed;
  if (assured) {
    disks = {request.to};
  } else {
    const bool is_silent = !plan.old_primary_answers && plan.old_primary != request.to;
    silent.assign(is_silent ? 1 : 0, plan.old_primary);
  }
  lines->push_back((
      disks.empty()
          ? Msg("complete: {} has all that Kembar has confirmed as stored.", {site})
          : Msg("complete ON YOUR WORD: {} has all that Kembar has confirmed as stored.", {site})));
  if (!silent.empty() || !disks.empty()) lines->push_back(Msg("That holds only if this is true:"));
  for (const std::string& name : silent) {
    lines->push_back(
        Msg("- Nobody has let {} go on without {}, and nobody will.", {SiteName(name), site}));
  }
  for (const std::string& name : disks) {
    lines->push_back(Msg("- The disk of {} is not an old copy or a snapshot.", {SiteName(name)}));
  }
}

}  // namespace

std::vector<Msg> FailoverSummary(const std::vector<failover::NodeFact>& nodes,
                                 const failover::Request& request, const failover::Plan& plan) {
  std::vector<Msg> lines;
  for (const failover::NodeFact& node : nodes) DescribeSite(node, &lines);
  DescribeCompleteness(*FindNode(nodes, request.to), request, plan, &lines);
  const std::string site = SiteName(request.to);
  if (plan.drains) {
    lines.push_back(Msg("{} first stops taking data, and {} fetches the rest.",
                        {SiteName(plan.old_primary), site}));
  }
  for (const Member& member : plan.config.left_out) {
    lines.push_back(Msg("New data will not wait for {}. That site may come back later.",
                        {SiteName(member.name)}));
  }
  if (plan.config.members.size() == 1) {
    lines.push_back(
        Msg("{} will be ALONE: there is one copy only until a mirror is back.", {site}));
  }
  return lines;
}

}  // namespace kembar::office
