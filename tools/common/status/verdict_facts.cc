// SPDX-License-Identifier: Apache-2.0
#include "tools/common/status/verdict_facts.h"

#include <algorithm>
#include <tuple>

#include "proto/wire/convert.h"
#include "proto/wire/proof.h"
#include "replicator/log/epoch_history.h"
#include "tools/common/status/log_view.h"

namespace kembar::common {
namespace {

// The alarms of the node itself and of this log, as far as this version knows them.
std::vector<Alarm> KnownAlarmsAt(const client::NodeView& node, const std::string& log,
                                 Severity* others = nullptr) {
  std::vector<Alarm> alarms;
  for (const v1::Alarm& alarm : node.status.alarms()) {
    if (!CountsFor(alarm, log)) continue;
    if (std::optional<Alarm> known = FromProto(alarm)) {
      if (!IsNote(*known)) alarms.push_back(*std::move(known));
    } else if (others != nullptr) {
      *others = std::min(*others, FromProto(alarm.severity()), IsWorse);
    }
  }
  return alarms;
}

// A site knows best what it holds, and its clock may be the right one. But it learns of a new
// record or capture slightly later than the primary does.
void TakeOwnReport(const client::NodeView& node, const v1::LogStatus& log, LogProof* proof) {
  const LogProof own = FromProto(log.proof());
  const auto reported = std::ranges::find(own.sites, node.name, &SiteProof::name);
  auto site = std::ranges::find(proof->sites, node.name, &SiteProof::name);
  if (reported == own.sites.end()) {  // it cannot read the log
    if (site != proof->sites.end()) *site = {.name = node.name};
    return;
  }
  // The site's own report replaces the entry in `proof` only if it covers the same captures.
  // Otherwise it can only worsen it.
  const bool knows_all =
      std::ranges::equal(own.captures, proof->captures, {}, &PartProof::name, &PartProof::name);
  const bool usable = knows_all && reported->until_us != 0;
  if (site == proof->sites.end()) {
    proof->sites.push_back(knows_all ? *reported : SiteProof{.name = node.name});
  } else if (usable) {
    const bool fresh = site->fresh && reported->fresh;
    *site = *reported;
    site->fresh = fresh;
  } else if (reported->missing_documents > site->missing_documents) {
    *site = {.name = node.name, .missing_documents = reported->missing_documents};
  }
}

}  // namespace

VerdictFacts ProofOfNodes(const std::vector<const client::NodeView*>& nodes,
                          const std::string& log) {
  std::vector<const client::NodeView*> holders = nodes;
  std::erase_if(holders,
                [&log](const client::NodeView* node) { return node->Log(log) == nullptr; });
  VerdictFacts facts;
  if (holders.empty()) return facts;
  const client::NodeView* const best = std::ranges::max(holders, {}, [&log](const auto* node) {
    const v1::LogStatus& status = *node->Log(log);
    return std::tuple(EpochNumber(status.epoch()), status.has_proof(),
                      status.role() == v1::ROLE_PRIMARY, status.commit_index());
  });
  const v1::LogStatus& status = *best->Log(log);
  const bool primary = status.role() == v1::ROLE_PRIMARY;
  const v1::Config& config = status.control().config();
  const auto mirrors = static_cast<uint32_t>(std::max(config.members_size() - 1, 0));
  facts.proof = FromProto(status.proof());
  facts.primary = primary ? best->name : status.primary();
  facts.mirrors_needed = primary ? std::min(config.sync_mirrors(), mirrors) : 1;
  facts.drills = DrillsOf(status);
  // What the log lacks is the same at all sites. What only one site lacks is in its proof.
  facts.uncounted = std::ranges::all_of(
      holders, [&log](const client::NodeView* node) { return node->Log(log)->uncounted(); });
  for (const std::string& one : status.archives()) {
    facts.archives.push_back(DecodeArchiveReport(one));
  }
  for (const client::NodeView* node : holders) {
    const v1::LogStatus& own = *node->Log(log);
    if (node != best && SamePrimary(own.epoch(), status.epoch())) {
      TakeOwnReport(*node, own, &facts.proof);
    }
    const PartProof notifier =
        NotifierProof(node->name, own.proof().notified_us(), KnownAlarmsAt(*node, log));
    if (notifier.time_us != 0 || !notifier.fresh) facts.notifiers.push_back(notifier);
  }
  // A node that answers without the log has lost it, whatever the primary remembers.
  for (const client::NodeView* node : nodes) {
    const auto site = std::ranges::find(facts.proof.sites, node->name, &SiteProof::name);
    if (!node->reachable || node->Log(log) != nullptr || site == facts.proof.sites.end()) continue;
    *site = {.name = node->name};
  }
  return facts;
}

LogVerdict VerdictAtNode(const client::NodeView& node, const std::string& log) {
  VerdictFacts facts = ProofOfNodes({&node}, log);
  facts.alarms = KnownAlarmsAt(node, log, &facts.other_alarms);
  return JudgeSafety(facts);
}

Json VerdictJson(const LogVerdict& verdict) {
  const Json evidence = ListOf(verdict.evidence, [](const Evidence& one) -> Json {
    return {{"name", one.name},
            {"ok", one.ok},
            {"time", TimeOrNull(one.time_us)},
            {"text", one.text.English()}};
  });
  return {{"safe", verdict.safe},
          {"safe_until", TimeOrNull(verdict.SafeUntil())},
          {"evidence", evidence}};
}

}  // namespace kembar::common
