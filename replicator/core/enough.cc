// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/enough.h"

#include <algorithm>
#include <tuple>

#include "replicator/base/join.h"

namespace kembar {
namespace {

bool IsAhead(const Witness& a, const Witness& b) {
  return std::tuple(a.history.LastEpoch(), a.durable_index) >
         std::tuple(b.history.LastEpoch(), b.durable_index);
}

std::string Held(const Witness& node) {
  return Msg("record {} of epoch {}", {node.durable_index, EpochText(node.history.LastEpoch())})
      .English();
}

// Adds the doubts that an operator's assurance cannot remove.
void JudgeHistory(const Witness& node, const Witness& best, const std::vector<Witness>& promises,
                  std::vector<Msg>* doubts) {
  // The epoch that this node has seen never began if its candidate is among the witnesses,
  // remembers that it asked for promises, and does not hold the epoch's first record.
  const bool never_begun = std::any_of(promises.begin(), promises.end(), [&](const Witness& other) {
    return BegunBy(node.seen_epoch, other.directory) && other.seen_epoch >= node.seen_epoch;
  });
  if (node.seen_epoch > best.history.LastEpoch() && !never_begun) {
    doubts->push_back(
        Msg("site {} knows of a primary in epoch {}, but no site that responds holds a record of "
            "that epoch",
            {node.name, EpochText(node.seen_epoch)}));
  }
  // While two logs contradict each other, nobody can prove which one is complete.
  if (!node.alarm.empty()) {
    doubts->push_back(
        Msg("site {} has stopped this log, because its records contradict those of its primary: {}",
            {node.name, Msg::Finished(node.alarm)}));
  }
  const uint64_t common =
      EpochHistory::CommonIndex(node.history, node.durable_index, best.history, best.durable_index);
  if (common < node.durable_index &&
      (node.history.UnprovenAfter(common) || best.history.UnprovenAfter(common))) {
    doubts->push_back(
        Msg("the logs of {} and {} parted after record {}, and one of the two went on alone: both "
            "may have acknowledged records",
            {node.name, best.name, common}));
  }
}

// Which members have promised, according to the configuration of the most advanced log.
struct Votes {
  Votes(const Config& config, const std::vector<Witness>& promises, const std::string& primary) {
    std::string heir;  // the first mirror; its vote breaks a tie
    size_t replaced = 0;
    size_t all = 0;
    for (const Member& member : config.members) {
      // A member whose directory was never named has no vote: it is a guest until it holds
      // everything.
      if (member.directory == 0) continue;
      ++all;
      if (heir.empty() && member.name != primary) heir = member.name;
      const Witness* node = FindNode(promises, member.name);
      const bool same = node != nullptr && node->directory == member.directory;
      if (same && node->durable_index != 0) {
        names.push_back(member.name);
      } else {
        silent.push_back(member.name);
        if (node != nullptr && !same) ++replaced;
      }
    }
    // Exactly half is enough with the heir, because two disjoint halves cannot both contain it.
    const size_t most = 2 * names.size();
    // With two nodes, a new directory under the name of the other proves that the old one is gone.
    majority =
        most > all || (most == all && Has(heir)) || (all == 2 && names.size() + replaced == all);
    overlap = names.size() + config.RequiredMirrors() >= all;
  }
  bool Has(const std::string& name) const { return std::ranges::count(names, name) != 0; }

  std::vector<std::string> names, silent;
  bool majority = false;  // any two sets with a majority share a node
  bool overlap = false;   // `names` shares a node with every set that could acknowledge
};

void JudgeVotes(const Votes& votes, const Witness& best, bool own, QuorumJudgement* verdict) {
  const Config& config = best.control.config;
  const std::string& primary = best.control.primary;
  // If each acknowledgement waits for a mirror, a quorum is enough. Otherwise the primary may have
  // acknowledged alone, so all members must promise, unless that primary itself is the candidate.
  const bool waits = config.mode == Mode::kMaxProtection && config.RequiredMirrors() > 0;
  const std::string silent = Join(votes.silent, " or ");
  Msg doubt;
  if (waits) {
    if (votes.overlap && votes.majority) return;
    doubt = Msg("only {} of {} sites that count has promised, and {} may have gone on",
                {AndMsg(votes.names), config.members.size(), silent});
  } else {
    if (votes.silent.empty() || own) return;
    doubt =
        Msg("in mode {} a primary may acknowledge records alone; records that {} acknowledged "
            "alone would be missing (the last known primary is {})",
            {ModeName(config.mode), silent, primary});
  }
  // `whole`: some voter holds all that this epoch has acknowledged. Only then is a later epoch of
  // the silent nodes the sole doubt, which an operator's assurance can remove.
  const bool whole = votes.Has(primary) || (waits && votes.overlap);
  if (whole && verdict->doubts.empty()) verdict->silent = votes.silent;
  verdict->doubts.push_back(std::move(doubt));
}

}  // namespace

const Witness* MostAdvanced(const std::vector<Witness>& witnesses) {
  const Witness* best = nullptr;
  for (const Witness& node : witnesses) {
    if (node.durable_index != 0 && (best == nullptr || IsAhead(node, *best))) best = &node;
  }
  return best;
}

QuorumJudgement Enough(const std::vector<Witness>& promises, const std::string& candidate,
                       bool own) {
  QuorumJudgement verdict;
  const Witness* self = FindNode(promises, candidate);
  const Witness* best = MostAdvanced(promises);
  if (self == nullptr || best == nullptr) {
    verdict.doubts.push_back(Msg("site {} has given no promise, or holds nothing", {candidate}));
    return verdict;
  }
  // A guest may hold more records of the last epoch than any member. These were never acknowledged.
  const Votes votes(best->control.config, promises, best->control.primary);
  const Witness* ahead = self;
  for (const std::string& name : votes.names) {
    const Witness* node = FindNode(promises, name);
    if (IsAhead(*node, *ahead)) ahead = node;
  }
  if (ahead != self) {
    verdict.better = ahead->name;
    verdict.doubts.push_back(Msg("site {} holds more ({}) than {} ({})",
                                 {ahead->name, Held(*ahead), candidate, Held(*self)}));
  }
  // A guest could acknowledge records without a member that has promised. That member would know
  // only the old configuration, and could then become a second primary.
  verdict.guest = !votes.Has(candidate);
  if (verdict.guest) {
    verdict.doubts.push_back(Msg("site {} copies the log, but does not count yet", {candidate}));
    if (verdict.better.empty() && !votes.names.empty()) verdict.better = votes.names.front();
  }
  // The candidate may lack records of the best log's last epoch that only a guest holds. But the
  // records before that epoch may have been acknowledged, so it must have them all.
  const uint64_t common = EpochHistory::CommonIndex(self->history, self->durable_index,
                                                    best->history, best->durable_index);
  if (common + 1 < best->history.entries().back().first_index) {
    verdict.doubts.push_back(Msg("site {} lacks records from before epoch {}; site {} holds them",
                                 {candidate, EpochText(best->history.LastEpoch()), best->name}));
  }
  for (const Witness& node : promises) JudgeHistory(node, *best, promises, &verdict.doubts);
  JudgeVotes(votes, *best, own, &verdict);
  return verdict;
}

}  // namespace kembar
