// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/enough.h"

#include <algorithm>
#include <tuple>

namespace kembar {
namespace {

bool IsAhead(const Witness& a, const Witness& b) {
  return std::tuple(a.history.LastEpoch(), a.durable_index) >
         std::tuple(b.history.LastEpoch(), b.durable_index);
}

std::string Held(const Witness& node) {
  return "record " + std::to_string(node.durable_index) + " of epoch " +
         EpochText(node.history.LastEpoch());
}

// Adds the doubts that an operator's assurance cannot remove.
void JudgeHistory(const Witness& node, const Witness& best, const std::vector<Witness>& promises,
                  std::vector<std::string>* doubts) {
  // The epoch that this node has seen never began if its candidate is among the witnesses,
  // remembers that it asked for promises, and does not hold the epoch's first record.
  const bool never_begun = std::any_of(promises.begin(), promises.end(), [&](const Witness& other) {
    return BegunBy(node.seen_epoch, other.directory) && other.seen_epoch >= node.seen_epoch;
  });
  if (node.seen_epoch > best.history.LastEpoch() && !never_begun) {
    doubts->push_back("node " + node.name + " knows of a primary in epoch " +
                      EpochText(node.seen_epoch) +
                      ", but no node that answers holds a record of that epoch");
  }
  // While two logs contradict each other, nobody can prove which one is complete.
  if (!node.alarm.empty()) {
    doubts->push_back("node " + node.name +
                      " has stopped this log, because its records contradict those of its "
                      "primary: " +
                      node.alarm);
  }
  const uint64_t common =
      EpochHistory::CommonIndex(node.history, node.durable_index, best.history, best.durable_index);
  if (common < node.durable_index &&
      (node.history.UnprovenAfter(common) || best.history.UnprovenAfter(common))) {
    doubts->push_back("the logs of " + node.name + " and " + best.name + " parted after record " +
                      std::to_string(common) +
                      ", and one of the two went on alone: both may have acknowledged records");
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

void JudgeVotes(const Votes& votes, const Witness& best, bool own, Judgement* verdict) {
  const Config& config = best.control.config;
  const std::string& primary = best.control.primary;
  const bool waits = config.mode == Mode::kMaxProtection && config.RequiredMirrors() > 0;
  const std::string silent = Join(votes.silent, " or ");
  std::string doubt;
  if (waits) {
    if (votes.overlap && votes.majority) return;
    doubt = "only " + Join(votes.names, " and ") + " of " + std::to_string(config.members.size()) +
            " nodes that count has promised, and " + silent + " may have gone on";
  } else {
    if (votes.silent.empty() || own) return;
    doubt = "in mode " + std::string(ModeName(config.mode)) +
            " a primary may acknowledge records alone; records that " + silent +
            " acknowledged alone would be missing (the last known primary is " + primary + ")";
  }
  const bool whole = votes.Has(primary) || (waits && votes.overlap);
  if (whole && verdict->doubts.empty()) verdict->silent = votes.silent;
  verdict->doubts.push_back(std::move(doubt));
}

}  // namespace

std::string Join(const std::vector<std::string>& names, const char* between) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : between) + name;
  return text;
}

const Witness* MostAdvanced(const std::vector<Witness>& witnesses) {
  const Witness* best = nullptr;
  for (const Witness& node : witnesses) {
    if (node.durable_index != 0 && (best == nullptr || IsAhead(node, *best))) best = &node;
  }
  return best;
}

Judgement Enough(const std::vector<Witness>& promises, const std::string& candidate, bool own) {
  Judgement verdict;
  const Witness* self = FindNode(promises, candidate);
  const Witness* best = MostAdvanced(promises);
  if (self == nullptr || best == nullptr) {
    verdict.doubts.push_back("node " + candidate + " has given no promise, or holds nothing");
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
    verdict.doubts.push_back("node " + ahead->name + " holds more (" + Held(*ahead) + ") than " +
                             candidate + " (" + Held(*self) + ")");
  }
  // A guest could acknowledge records without a member that has promised. That member would know
  // only the old configuration, and could then become a second primary.
  verdict.guest = !votes.Has(candidate);
  if (verdict.guest) {
    verdict.doubts.push_back("node " + candidate + " copies the log, but does not count yet");
    if (verdict.better.empty() && !votes.names.empty()) verdict.better = votes.names.front();
  }
  // But the records before that epoch may have been acknowledged.
  const uint64_t common = EpochHistory::CommonIndex(self->history, self->durable_index,
                                                    best->history, best->durable_index);
  if (common + 1 < best->history.entries().back().first_index) {
    verdict.doubts.push_back("node " + candidate + " lacks records from before epoch " +
                             EpochText(best->history.LastEpoch()) + "; node " + best->name +
                             " holds them");
  }
  for (const Witness& node : promises) JudgeHistory(node, *best, promises, &verdict.doubts);
  JudgeVotes(votes, *best, own, &verdict);
  return verdict;
}

}  // namespace kembar
