// SPDX-License-Identifier: Apache-2.0
// model.cc — what sites do. See model.h.
#include "tests/model/model.h"

#include <algorithm>
#include <bit>

#include "tests/model/log.h"

namespace kembar::model {
namespace {

constexpr int kCountMax = 7;

// Kinds of proposals that a primary makes for itself. Until it is decided, the primary takes
// nothing.
bool IsAsking(const State& s, int site) {
  return std::any_of(std::begin(s.proposals), std::end(s.proposals), [&](const Proposal& p) {
    return p.kind > Proposal::kFailover && p.candidate == site;
  });
}

// A slot for one more proposal; null if two are under way.
Proposal* FreeProposal(State* s) {
  for (Proposal& proposal : s->proposals) {
    if (proposal.kind == Proposal::kNone) return &proposal;
  }
  return nullptr;
}

// The site gives its promise: it stops reigning, and what it had taken in becomes durable.
void GivePromise(State* s, int site, Epoch epoch) {
  Site& node = s->sites[site];
  node.reigns = 0;
  node.durable = node.last;
  node.promised = epoch;
}

Proposal::Testimony Testify(const State& s, int site) {
  const Site& node = s.sites[site];
  return {node.last, node.disk, node.seen};
}

}  // namespace

int Model::EpochDirectory(const State& s, int site) const {
  const int disk = setting_.without == Rule::kEpochsByDirectory ? 0 : s.sites[site].disk;
  return 1 + 2 * site + disk;
}

uint8_t Model::Vote(const State& s, int site) const {
  const int disk = setting_.without == Rule::kVotesByDirectory ? 0 : s.sites[site].disk;
  return static_cast<uint8_t>(1 << (2 * site + disk));
}

uint32_t Model::Needed(uint8_t config) const {
  if (ModeOf(config) == Mode::kMaxPerformance) return 0;
  const auto voters = static_cast<uint32_t>(std::popcount(VotersOf(config)));
  return std::min(setting_.sync_mirrors, voters - 1);
}

State Model::First() {
  State s;
  s.left = setting_.bounds;
  uint8_t voters = 0;
  for (int site = 0; site < setting_.sites; ++site) voters |= Vote(s, site);
  Begin(&s, 0, ShortEpoch(1, 1), MakeConfig(voters, setting_.mode), false);
  Record& first = s.records[1];
  first.flags |= Record::kAnnounced | Record::kCommitted | Record::kMirrored;
  for (int site = 0; site < setting_.sites; ++site) {
    s.sites[site] = {.last = 1, .durable = 1, .promised = first.epoch, .seen = first.epoch};
  }
  s.sites[0].reigns = 1;
  first.acked = voters;
  return s;
}

void Model::Next(const State& s, std::vector<Step>* steps) {
  steps->clear();
  for (int site = 0; site < setting_.sites; ++site) {
    if (s.sites[site].reigns != 0) {
      Reign(s, site, steps);
    } else if (s.sites[site].last != 0) {
      Resume(s, site, steps);
    }
    Hear(s, site, steps);
    LoseDisk(s, site, steps);
    Propose(s, site, steps);
  }
  for (int i = 0; i < 2; ++i) {
    if (s.proposals[i].kind == Proposal::kNone) continue;
    Promise(s, i, steps);
    Decide(s, i, steps);
  }
}

// ---- A primary ---------------------------------------------------------------------------------

void Model::Begin(State* s, int site, Epoch epoch, uint8_t config, bool assurance) {
  for (int i = 1; i < s->count; ++i) {
    if ((s->records[i].flags & Record::kBegins) != 0 && s->records[i].epoch == epoch) {
      broken_ = "an epoch begins twice";
    }
  }
  Site& node = s->sites[site];
  const bool says = assurance && setting_.without != Rule::kWriteAssurances;
  const auto others = static_cast<uint8_t>(config & ~(3 << 2 * site));
  s->records[s->count] = {
      .before = node.last,
      .flags = static_cast<uint8_t>(Record::kBegins | (says ? Record::kAssured : 0)),
      .config = static_cast<uint8_t>(others | Vote(*s, site)),
      .epoch = epoch};
  node.durable = node.last;
  node.last = s->count++;
  node.reigns = 1;
  node.promised = node.seen = epoch;
}

void Model::Reign(const State& s, int site, std::vector<Step>* steps) {
  const Site& node = s.sites[site];
  const Epoch epoch = s.records[node.last].epoch;
  const auto step = [&](const char* what) -> State& {
    steps->push_back({s, what, site, site, epoch});
    return steps->back().after;
  };
  if (s.left.crashes > 0) {
    State& after = step("$a crashes");
    --after.left.crashes;
    after.sites[site].last = node.durable;
    after.sites[site].reigns = 0;
    for (Proposal& proposal : after.proposals) {  // it has forgotten what it wanted to change
      if (proposal.kind == Proposal::kChange && proposal.candidate == site) proposal = {};
    }
  }
  if (node.durable != node.last) {
    State& after = step("the log of $a is durable");
    after.sites[site].durable = node.last;
    after.records[node.last].flags |= Record::kAnnounced;
  }
  if (const uint8_t record = Committable(s, site); record != 0) {
    Commit(&step("$a acknowledges what it holds in epoch $e"), site, record);
  }
  if (IsAsking(s, site)) return;
  if (s.left.records > 0 && node.durable == node.last) {
    State& after = step("$a appends a record in epoch $e");
    --after.left.records;
    after.records[after.count] = {.before = node.last, .epoch = epoch};
    after.sites[site].last = after.count++;
  }
  if (CountOf(node.promised) >= kCountMax) return;
  const auto next = static_cast<Epoch>(node.promised + 1);
  const uint8_t config = s.records[StartOf(s, node.last)].config;
  if (ModeOf(config) == Mode::kMaxAvailability && std::popcount(VotersOf(config)) > 1) {
    Begin(&step("$a goes on alone"), site, next, MakeConfig(Vote(s, site), ModeOf(config)), true);
  }
  State after = s;
  Proposal* proposal = FreeProposal(&after);
  if (s.left.changes == 0 || proposal == nullptr) return;
  --after.left.changes;
  after.sites[site].promised = after.sites[site].seen = next;
  *proposal = {.kind = Proposal::kChange, .candidate = static_cast<uint8_t>(site), .epoch = next};
  steps->push_back({after, "$a wants to change who counts, in epoch $e", site, site, next});
}

// The last record that enough mirrors hold, if it is of this epoch and not yet acknowledged.
uint8_t Model::Committable(const State& s, int site) const {
  const Site& node = s.sites[site];
  const uint8_t start = StartOf(s, node.last);
  const uint8_t config = s.records[start].config;
  const int mirrors = VotersOf(config) & ~(3 << 2 * site);
  for (uint8_t at = node.durable; at >= start; at = s.records[at].before) {
    const int holders = std::popcount(static_cast<uint8_t>(s.records[at].acked & mirrors));
    if (static_cast<uint32_t>(holders) < Needed(config)) continue;
    return (s.records[at].flags & Record::kCommitted) != 0 ? 0 : at;
  }
  return 0;
}

void Model::Commit(State* s, int site, uint8_t record) {
  const bool mirrored = Needed(s->records[StartOf(*s, s->sites[site].last)].config) > 0;
  for (uint8_t other = 1; other < s->count; ++other) {
    if ((s->records[other].flags & Record::kCommitted) == 0) continue;
    if (!Holds(*s, record, other) && !Holds(*s, other, record) && !MayPart(*s, record, other)) {
      broken_ = "two histories are acknowledged";
    }
  }
  bool assurance = false;  // what is acknowledged through an assured epoch relies on it, too
  for (uint8_t at = record; at != 0; at = s->records[at].before) {
    uint8_t& flags = s->records[at].flags;
    if (assurance && (flags & Record::kCommitted) == 0) flags |= Record::kLater;
    assurance |= (flags & Record::kAssured) != 0;
    flags |= Record::kCommitted | (mirrored ? Record::kMirrored : 0);
  }
}

// A primary that has restarted goes on in its next epoch, unless it has promised another one.
void Model::Resume(const State& s, int site, std::vector<Step>* steps) {
  const Site& node = s.sites[site];
  const Record& start = s.records[StartOf(s, node.last)];
  const bool own = DirectoryOf(start.epoch) == EpochDirectory(s, site);
  Epoch promised = node.promised;
  for (const Site& other : s.sites) {  // a refusal tells an old disk how far its reign had come
    if (SamePrimary(other.promised, promised)) promised = std::max(promised, other.promised);
  }
  if (!own || !SamePrimary(promised, start.epoch) || CountOf(promised) >= kCountMax ||
      IsAsking(s, site)) {
    return;
  }
  const auto next = static_cast<Epoch>(promised + 1);
  State after = s;
  if (Needed(start.config) == 0 || setting_.without == Rule::kAskAfterRestart) {
    Begin(&after, site, next, start.config, false);
    steps->push_back({after, "$a goes on as primary in epoch $e", site, site, next});
  } else if (Proposal* proposal = FreeProposal(&after)) {
    after.sites[site].promised = after.sites[site].seen = next;
    *proposal = {.kind = Proposal::kResume, .candidate = static_cast<uint8_t>(site), .epoch = next};
    steps->push_back({after, "$a asks its mirrors for epoch $e, to go on", site, site, next});
  }
}

// ---- A mirror ----------------------------------------------------------------------------------

// It hears of primaries, perhaps late, and takes the next record of the one that it follows.
void Model::Hear(const State& s, int site, std::vector<Step>* steps) const {
  const Site& node = s.sites[site];
  uint8_t latest = 0;  // that it may hear of, from the primary that it follows
  for (uint8_t i = 1; i < s.count; ++i) {
    const Record& record = s.records[i];
    const bool own = DirectoryOf(record.epoch) == EpochDirectory(s, site);
    if ((record.flags & Record::kAnnounced) == 0 || own || record.epoch < node.promised) continue;
    const bool follows = node.seen == record.epoch && node.promised == record.epoch;
    if (follows) {
      latest = std::max(latest, i);
    } else if ((record.flags & Record::kBegins) != 0) {
      State after = s;
      GivePromise(&after, site, record.epoch);
      after.sites[site].seen = record.epoch;
      steps->push_back({after, "$a hears of the primary of epoch $e", site, site, record.epoch});
    }
  }
  if (latest == 0 || Holds(s, node.last, latest)) return;
  const uint8_t common = Common(s, node.last, latest);
  uint8_t next = latest;
  while (s.records[next].before != common) next = s.records[next].before;
  State after = s;
  after.sites[site].last = after.sites[site].durable = next;
  if (s.records[next].epoch == node.promised) after.records[next].acked |= Vote(s, site);
  steps->push_back({after,
                    common == node.last ? "$a takes a record of epoch $e"
                                        : "$a cuts its tail off and takes a record of epoch $e",
                    site, site, s.records[next].epoch});
}

void Model::LoseDisk(const State& s, int site, std::vector<Step>* steps) {
  const Site& node = s.sites[site];
  if (s.left.new_disks > 0 && node.disk == 0) {
    State after = s;
    --after.left.new_disks;
    after.sites[site] = {.disk = 1};
    for (uint8_t i = 1; i < s.count; ++i) {
      uint8_t& flags = after.records[i].flags;
      const bool held = std::any_of(std::begin(after.sites), std::end(after.sites),
                                    [&](const Site& other) { return Holds(s, other.durable, i); });
      if (held || (flags & Record::kCommitted) == 0) continue;
      if ((flags & Record::kMirrored) != 0 && s.left.assurances == setting_.bounds.assurances) {
        broken_ = "one disk is gone, and with it an acknowledged record that a mirror held too";
      }
      flags &= static_cast<uint8_t>(~(Record::kCommitted | Record::kMirrored));
    }
    steps->push_back({after, "the disk of $a is replaced by an empty one", site, site, 0});
  }
  // No program can notice that the only disk has forgotten something.
  if (s.left.old_disks == 0 || node.reigns == 0 ||
      Needed(s.records[StartOf(s, node.last)].config) == 0) {
    return;
  }
  for (uint8_t at = s.records[node.durable].before; at != 0; at = s.records[at].before) {
    const Epoch then = s.records[at].epoch;
    State after = s;
    --after.left.old_disks;
    after.sites[site] = {.disk = node.disk, .last = at, .durable = at, .promised = then};
    steps->push_back({after, "$a comes back with an old disk, of epoch $e", site, site, then});
  }
}

// ---- Proposals ---------------------------------------------------------------------------------

// An operator fails over. The number is above all that some of the sites have promised or seen.
void Model::Propose(const State& s, int site, std::vector<Step>* steps) const {
  if (s.left.failovers == 0 || s.sites[site].last == 0) return;
  uint32_t done = 0;
  for (int reached = 0; reached < 1 << setting_.sites; ++reached) {
    if ((reached >> site & 1) == 0) continue;
    int number = 0;
    for (int i = 0; i < setting_.sites; ++i) {
      const Site& other = s.sites[i];
      if ((reached >> i & 1) != 0) {
        number = std::max(number, NumberOf(std::max(other.promised, other.seen)) + 1);
      }
    }
    if ((done >> number & 1) != 0) continue;
    done |= 1U << number;
    State after = s;
    Proposal* proposal = FreeProposal(&after);
    if (proposal == nullptr) return;
    --after.left.failovers;
    const Epoch epoch = ShortEpoch(number, EpochDirectory(s, site));
    GivePromise(&after, site, epoch);
    *proposal = {.kind = Proposal::kFailover,
                 .candidate = static_cast<uint8_t>(site),
                 .epoch = epoch,
                 .promised = static_cast<uint8_t>(1 << site)};
    proposal->testimony[site] = Testify(after, site);
    steps->push_back({after, "an operator wants $a to reign in epoch $e", site, site, epoch});
  }
}

void Model::Promise(const State& s, int number, std::vector<Step>* steps) const {
  const Proposal& asked = s.proposals[number];
  for (int site = 0; site < setting_.sites; ++site) {
    if (site == asked.candidate || s.sites[site].promised >= asked.epoch) continue;
    State after = s;
    Proposal& proposal = after.proposals[number];
    GivePromise(&after, site, asked.epoch);
    proposal.promised |= static_cast<uint8_t>(1 << site);
    proposal.testimony[site] = Testify(after, site);
    if (asked.kind != Proposal::kFailover && setting_.without != Rule::kRememberWhoSpoke) {
      after.sites[site].seen = asked.epoch;
    }
    steps->push_back({after, "$a promises epoch $e to $b", site, asked.candidate, asked.epoch});
  }
}

void Model::Decide(const State& s, int number, std::vector<Step>* steps) {
  const Proposal proposal = s.proposals[number];
  State after = s;
  after.proposals[number] = {};
  if (proposal.kind == Proposal::kFailover) DecideFailover(after, proposal, steps);
  if (proposal.kind == Proposal::kChange) DecideChange(after, proposal, steps);
  if (proposal.kind == Proposal::kResume) DecideResume(after, proposal, steps);
}

void Model::DecideFailover(const State& s, const Proposal& proposal, std::vector<Step>* steps) {
  const int site = proposal.candidate;
  Testimonies promises;
  uint8_t best = 0;
  for (int i = 0; i < setting_.sites; ++i) {
    if ((proposal.promised >> i & 1) == 0) continue;
    promises.emplace_back(i, proposal.testimony[i]);
    if (IsAhead(s, proposal.testimony[i].holds, best)) best = proposal.testimony[i].holds;
  }
  const Judgement judgement = Judge(s, promises, site, /*own=*/false);
  if (!judgement.enough && (!judgement.by_assurance || s.left.assurances == 0)) return;
  for (const auto& [i, testimony] :
       promises) {  // not those who have promised something later since
    if (!judgement.enough || s.sites[i].promised != proposal.epoch) continue;
    const uint8_t held = LastCommitted(s, testimony.holds);
    if (!Holds(s, s.sites[site].last, held)) broken_ = "\"lost: none\", but a promise said more";
  }
  // Who is silent is left out; or stays, where enough others answer.
  const uint8_t config = s.records[StartOf(s, best)].config;
  uint8_t answering = MakeConfig(0, ModeOf(config));
  for (const auto& [i, testimony] : promises) answering |= config & (3 << 2 * i);
  std::vector<uint8_t> configs = {answering};
  const int mirrors = std::popcount(VotersOf(answering)) - 1;
  if (config != answering && mirrors >= static_cast<int>(Needed(config))) configs.push_back(config);
  for (const uint8_t next : configs) {
    State after = s;
    if (!judgement.enough) --after.left.assurances;
    Begin(&after, site, proposal.epoch, next, !judgement.enough);
    steps->push_back({after,
                      judgement.enough ? "$a reigns in epoch $e, \"lost: none\""
                                       : "$a reigns in epoch $e, on somebody's assurance",
                      site, site, proposal.epoch});
  }
}

void Model::DecideChange(const State& s, const Proposal& proposal, std::vector<Step>* steps) {
  const int site = proposal.candidate;
  const Site& node = s.sites[site];
  const uint8_t config = s.records[StartOf(s, node.last)].config;
  const auto begin = [&](uint8_t next, const char* what, int other) {
    State after = s;
    Begin(&after, site, proposal.epoch, next, false);
    steps->push_back({after, what, site, other, proposal.epoch});
  };
  begin(config, "$a has waited long enough, and goes on in epoch $e as before", site);
  if (setting_.without != Rule::kAskBeforeChange && !JudgeOwn(s, site, proposal.promised).enough) {
    return;
  }
  const Mode mode =
      ModeOf(config) == Mode::kMaxProtection ? Mode::kMaxPerformance : Mode::kMaxProtection;
  begin(MakeConfig(VotersOf(config), mode), "$a begins epoch $e with another mode", site);
  for (int other = 0; other < setting_.sites; ++other) {
    if (other == site) continue;
    const auto without = static_cast<uint8_t>(config & ~(3 << 2 * other));
    if (without != config) begin(without, "$a begins epoch $e without $b", other);
    const uint8_t vote = Vote(s, other);
    if ((config & vote) == 0 && (s.records[node.last].acked & vote) != 0) {
      begin(without | vote, "$a begins epoch $e with $b, which holds everything", other);
    }
  }
}

// It takes over what a mirror holds beyond its own log.
void Model::DecideResume(const State& s, const Proposal& proposal, std::vector<Step>* steps) {
  const int site = proposal.candidate;
  State after = s;
  Site& node = after.sites[site];
  uint32_t mirrors = 0;
  for (int i = 0; i < setting_.sites; ++i) {
    const uint8_t config = s.records[StartOf(s, node.last)].config;
    if ((proposal.promised >> i & 1) == 0 || (config & (3 << 2 * i)) == 0) continue;
    ++mirrors;
    if (Holds(s, proposal.testimony[i].holds, node.last)) node.last = proposal.testimony[i].holds;
  }
  const uint8_t config = s.records[StartOf(s, node.last)].config;
  const bool waits_for_ever = ModeOf(config) == Mode::kMaxProtection;
  if (mirrors < Needed(config) && waits_for_ever) return;
  Begin(&after, site, proposal.epoch, config, false);
  steps->push_back({after, "$a goes on as primary in epoch $e", site, site, proposal.epoch});
}

}  // namespace kembar::model
