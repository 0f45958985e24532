// SPDX-License-Identifier: Apache-2.0
#include "tools/recover/failover_words.h"

#include "tools/terminal/format.h"

namespace kembar::ctl {
namespace {

void DescribeSite(const failover::NodeFact& node, std::vector<std::string>* lines) {
  const std::string site = SiteName(node.name);
  if (!node.refusal.empty()) {
    lines->push_back(Say("{} answers, but refuses you: {}", {site, node.refusal}));
  } else if (!node.reachable) {
    lines->push_back(Say("{} does not answer at {}.", {site, node.address}));
  } else if (node.held.durable_index == 0) {
    lines->push_back(Say("{} answers, but has none of the data.", {site}));
  } else if (node.is_primary) {
    lines->push_back(Say("{} is the primary site so far.", {site}));
  } else if (node.contact_ms_ago < 0) {
    lines->push_back(Say("{} has not heard the primary site since it started.", {site}));
  } else {
    lines->push_back(Say("{} last heard the primary site {} ago.",
                         {site, DurationText(node.contact_ms_ago, ReaderLanguage())}));
  }
  if (node.documents.missing > 0) {
    lines->push_back(Say("{} lacks {} documents.", {site, FormatCount(node.documents.missing)}));
  }
  if (node.end_lost) lines->push_back(Say("The disk of {} has lost its newest data.", {site}));
  if (!node.held.alarm.empty()) {
    lines->push_back(Say("{} has STOPPED taking data: {}", {site, node.held.alarm}));
  }
}

void DescribeDoubts(const failover::NodeFact& candidate, const failover::Plan& plan,
                    std::vector<std::string>* lines) {
  lines->push_back(
      Say("NOT provably complete: {} may lack data, because", {SiteName(candidate.name)}));
  for (const std::string& doubt : plan.outlook.doubts) {
    lines->push_back("- " + Translate(doubt, ReaderLanguage()));
  }
  if (plan.outlook.records_proven) return;
  lines->push_back(
      candidate.in_sync_ms_ago < 0
          ? Say("It is not known since when data may be lost.")
          : Say("The data of the last {} may be lost.",
                {Say("{} s",
                     {FormatCount(static_cast<uint64_t>(candidate.in_sync_ms_ago / 1'000 + 1))})}));
}

// Says whether the candidate has everything, and what the operator must vouch for.
void DescribeCompleteness(const failover::NodeFact& candidate, const failover::Request& request,
                          const failover::Plan& plan, std::vector<std::string>* lines) {
  const bool assured = !AssuranceOf(request, plan.outlook).empty();
  if (!plan.outlook.proven() && !assured) return DescribeDoubts(candidate, plan, lines);
  const std::string site = SiteName(request.to);
  std::vector<std::string> silent = {plan.outlook.silent.begin(), plan.outlook.silent.end()};
  std::vector<std::string> disks = plan.unconfirmed;
  if (assured) {
    disks = {request.to};
  } else {
    const bool is_silent = !plan.old_primary_answers && plan.old_primary != request.to;
    silent.assign(is_silent ? 1 : 0, plan.old_primary);
  }
  lines->push_back(
      Say(disks.empty() ? "complete: {} has all that Kembar has confirmed as stored."
                        : "complete ON YOUR WORD: {} has all that Kembar has confirmed as stored.",
          {site}));
  if (!silent.empty() || !disks.empty()) lines->push_back(Say("That holds only if this is true:"));
  for (const std::string& name : silent) {
    lines->push_back(
        Say("- Nobody has let {} go on without {}, and nobody will.", {SiteName(name), site}));
  }
  for (const std::string& name : disks) {
    lines->push_back(Say("- The disk of {} is not an old copy or a snapshot.", {SiteName(name)}));
  }
}

}  // namespace

std::vector<std::string> FailoverWords(const std::vector<failover::NodeFact>& nodes,
                                       const failover::Request& request,
                                       const failover::Plan& plan) {
  std::vector<std::string> lines;
  for (const failover::NodeFact& node : nodes) DescribeSite(node, &lines);
  DescribeCompleteness(*FindNode(nodes, request.to), request, plan, &lines);
  const std::string site = SiteName(request.to);
  if (plan.drains) {
    lines.push_back(Say("{} first stops taking data, and {} fetches the rest.",
                        {SiteName(plan.old_primary), site}));
  }
  for (const Member& member : plan.config.left_out) {
    lines.push_back(Say("New data will not wait for {}. That site may come back later.",
                        {SiteName(member.name)}));
  }
  if (plan.config.members.size() == 1) {
    lines.push_back(
        Say("{} will be ALONE: there is one copy only until a mirror is back.", {site}));
  }
  return lines;
}

}  // namespace kembar::ctl
