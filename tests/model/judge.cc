// SPDX-License-Identifier: Apache-2.0
// judge.cc — how the model asks the judgement that ships, and what must hold in every state. See
// model.h.
#include <algorithm>
#include <bit>
#include <cstring>

#include "tests/model/log.h"
#include "tests/model/model.h"

namespace kembar::model {
namespace {

std::string NameOf(int site) { return std::string(1, static_cast<char>('a' + site)); }

uint64_t RealEpoch(Epoch epoch) {
  return kembar::MakeEpoch(static_cast<uint64_t>(NumberOf(epoch)),
                           static_cast<uint64_t>(DirectoryOf(epoch))) +
         static_cast<uint64_t>(CountOf(epoch));
}

uint64_t Mix(uint64_t hash, uint64_t value) {
  hash = (hash ^ value) * 0x9e3779b97f4a7c15;
  return hash ^ hash >> 29;
}

ControlState MakeControl(uint8_t config, int primary, uint32_t sync_mirrors) {
  ControlState control;
  control.primary = NameOf(primary);
  control.config.sync_mirrors = sync_mirrors;
  control.config.mode = ModeOf(config);
  for (int bit = 0; bit < 2 * kSites; ++bit) {
    if ((config >> bit & 1) == 0) continue;
    control.config.members.push_back(
        {.name = NameOf(bit / 2), .directory = static_cast<uint64_t>(bit) + 1});
  }
  return control;
}

}  // namespace

Witness Model::MakeWitness(const State& s, int site, const Proposal::Testimony& testimony) const {
  const int disk = setting_.without == Rule::kVotesByDirectory ? 0 : testimony.disk;
  Witness witness{.name = NameOf(site),
                  .directory = static_cast<uint64_t>(2 * site + disk) + 1,
                  .durable_index = LengthOf(s, testimony.holds),
                  .seen_epoch = RealEpoch(testimony.seen)};
  std::vector<EpochEntry> history;
  for (uint8_t at = StartOf(s, testimony.holds); at != 0; at = StartOf(s, s.records[at].before)) {
    history.push_back({.epoch = RealEpoch(s.records[at].epoch),
                       .first_index = LengthOf(s, at),
                       .unproven = (s.records[at].flags & Record::kAssured) != 0});
  }
  std::reverse(history.begin(), history.end());
  witness.history = EpochHistory(std::move(history));
  if (const Record& start = s.records[StartOf(s, testimony.holds)]; testimony.holds != 0) {
    witness.control =
        MakeControl(start.config, (DirectoryOf(start.epoch) - 1) / 2, setting_.sync_mirrors);
  }
  return witness;
}

Model::Judgement Model::Judge(const State& s, const Testimonies& promises, int candidate,
                              bool own) {
  uint64_t key = Mix(static_cast<uint64_t>(candidate), own ? 1 : 0);
  for (const auto& [site, testimony] : promises) {
    key = Mix(key, static_cast<uint64_t>(site) << 32 | static_cast<uint64_t>(testimony.disk) << 16 |
                       testimony.seen);
    for (uint8_t at = testimony.holds; at != 0; at = s.records[at].before) {
      const Record& record = s.records[at];
      key = Mix(key, static_cast<uint64_t>(record.epoch) << 16 |
                         static_cast<uint64_t>(record.flags & (Record::kBegins | Record::kAssured))
                             << 8 |
                         record.config);
    }
  }
  const auto [judged, is_new] = judged_.try_emplace(key);
  if (!is_new) return judged->second;
  std::vector<Witness> witnesses;
  for (const auto& [site, testimony] : promises)
    witnesses.push_back(MakeWitness(s, site, testimony));
  const auto verdict = Enough(witnesses, NameOf(candidate), own);
  judged->second = {verdict.doubts.empty(), !verdict.silent.empty()};
  return judged->second;
}

// As Replica::JudgeOwn: what a mirror has acknowledged in this epoch is what it testifies.
Model::Judgement Model::JudgeOwn(const State& s, int site, uint8_t promised) {
  const uint8_t last = s.sites[site].last;
  const uint8_t config = s.records[StartOf(s, last)].config;
  Testimonies witnesses = {{site, {last, s.sites[site].disk, 0}}};
  for (int other = 0; other < setting_.sites; ++other) {
    const bool counts = (config & Vote(s, other)) != 0;
    if (other == site || (counts && (promised >> other & 1) == 0)) continue;
    uint8_t match = last;
    while (match != 0 && (s.records[match].acked & Vote(s, other)) == 0) {
      match = s.records[match].before;
    }
    if (!counts && match == 0) continue;
    witnesses.push_back({other, {match, s.sites[other].disk, 0}});
  }
  return Judge(s, witnesses, site, /*own=*/true);
}

// ---- What must hold in every state -------------------------------------------------------------

void Model::Check(const State& s) {
  CheckAllTogether(s);
  const bool busy = s.proposals[0].kind != Proposal::kNone;
  for (int site = 0; site < setting_.sites; ++site) {
    const Site& node = s.sites[site];
    if (node.last == 0) continue;
    const Record& start = s.records[StartOf(s, node.last)];
    const bool waits = ModeOf(start.config) == Mode::kMaxProtection;
    if (!waits && setting_.bounds.new_disks == 0 && !CanGoOnAlone(s, site)) {
      broken_ = "a primary that may go on alone cannot";
    }
    // An undisturbed pair: if the primary's site is destroyed now, its mirror can take over,
    // proven.
    const int mirror = 1 - site;
    if (setting_.sites != 2 || !waits || busy || node.reigns == 0 ||
        (start.flags & Record::kCommitted) == 0 || s.sites[mirror].promised != start.epoch ||
        (start.config & Vote(s, mirror)) == 0) {
      continue;
    }
    const Site& other = s.sites[mirror];
    if (!Judge(s, {{mirror, {other.last, other.disk, other.seen}}}, mirror, false).enough) {
      broken_ = "a mirror could not take over from its primary";
    }
  }
}

// When every site answers, and nobody ever gave his assurance, one of them can reign, proven.
void Model::CheckAllTogether(const State& s) {
  if (setting_.bounds.new_disks + setting_.bounds.old_disks > 0) return;
  for (uint8_t i = 1; i < s.count; ++i) {
    if ((s.records[i].flags & Record::kAssured) != 0) return;
  }
  Testimonies all;
  for (int site = 0; site < setting_.sites; ++site) {
    const Site& node = s.sites[site];
    all.push_back({site, {node.last, node.disk, node.seen}});
  }
  for (int site = 0; site < setting_.sites; ++site) {
    if (Judge(s, all, site, /*own=*/false).enough) return;
  }
  broken_ = "every site answers, and yet nobody may reign";
}

// Whether the primary of the last epoch in its log can acknowledge something new although nobody
// else is there, whatever has happened before.
bool Model::CanGoOnAlone(const State& s, int site) {
  const Site& node = s.sites[site];
  const Record& start = s.records[StartOf(s, node.last)];
  const bool reigned = DirectoryOf(start.epoch) == EpochDirectory(s, site) &&
                       SamePrimary(node.promised, start.epoch);
  if (!reigned || CountOf(node.promised) > 4 || s.count + 4 > kRecordsMax) return true;
  State alone = s;
  alone.left = {.records = 1};
  for (int other = 0; other < kSites; ++other) {
    if (other != site) alone.sites[other] = {.promised = UINT16_MAX, .seen = UINT16_MAX};
  }
  for (Proposal& proposal : alone.proposals) {
    if (proposal.candidate != site) proposal = {};
  }
  std::vector<State> states = {alone};
  std::vector<Step> steps;
  for (size_t i = 0; i < states.size() && i < 200; ++i) {
    const State from = states[i];
    Next(from, &steps);
    for (Step& step : steps) {
      const State& after = step.after;
      const uint8_t last = after.sites[site].last;
      if (last >= s.count && (after.records[last].flags & Record::kCommitted) != 0) return true;
      if (after.count + 1 < kRecordsMax) states.push_back(after);
    }
  }
  return false;
}

// ---- One form for states that do not differ ----------------------------------------------------

void Model::Normalize(State* state) const {
  State& s = *state;
  for (Proposal& proposal : s.proposals) {
    if (s.sites[proposal.candidate].promised != proposal.epoch) proposal = {};
  }
  if (std::memcmp(&s.proposals[0], &s.proposals[1], sizeof(Proposal)) < 0) {
    std::swap(s.proposals[0], s.proposals[1]);
  }
  uint32_t used = 1;
  const auto use = [&](uint8_t log) {
    for (; (used >> log & 1) == 0; log = s.records[log].before) used |= 1U << log;
  };
  for (Site& site : s.sites) {
    use(site.last);
    use(site.durable);
  }
  for (const Proposal& proposal : s.proposals) {
    for (const auto& testimony : proposal.testimony) use(testimony.holds);
  }
  for (uint8_t i = 1; i < s.count; ++i) {
    Record& record = s.records[i];
    bool heard = false;  // somebody may still follow that epoch
    bool leads = false;  // its primary still counts acknowledgements
    for (int site = 0; site < setting_.sites; ++site) {
      const Site& node = s.sites[site];
      const bool own = DirectoryOf(record.epoch) == EpochDirectory(s, site);
      heard |= !own && node.promised <= record.epoch && !Holds(s, node.last, i);
      leads |= own && node.reigns != 0 && s.records[node.last].epoch == record.epoch;
    }
    if (!leads) record.acked = 0;
    const bool begins = (record.flags & Record::kBegins) != 0;
    if (!heard && !leads && !begins) record.flags &= static_cast<uint8_t>(~Record::kAnnounced);
    if ((heard && (record.flags & Record::kAnnounced) != 0) ||
        (record.flags & Record::kCommitted) != 0) {
      use(i);
    }
  }
  std::vector<std::pair<std::pair<Epoch, uint8_t>, uint8_t>> order;
  for (uint8_t i = 1; i < s.count; ++i) {
    if ((used >> i & 1) != 0) order.push_back({{s.records[i].epoch, LengthOf(s, i)}, i});
  }
  std::sort(order.begin(), order.end());
  uint8_t renamed[kRecordsMax] = {};
  Record records[kRecordsMax];
  s.count = 1;
  for (const auto& [key, old] : order) {
    records[s.count] = s.records[old];
    renamed[old] = s.count++;
  }
  for (int i = 1; i < s.count; ++i) records[i].before = renamed[records[i].before];
  std::copy(std::begin(records), std::end(records), std::begin(s.records));
  for (Site& site : s.sites) {
    site.last = renamed[site.last];
    site.durable = renamed[site.durable];
  }
  for (Proposal& proposal : s.proposals) {
    for (auto& testimony : proposal.testimony) testimony.holds = renamed[testimony.holds];
  }
}

}  // namespace kembar::model
