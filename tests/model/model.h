// SPDX-License-Identifier: Apache-2.0
// model.h — the protocol (docs/internals/protocol.md) as a state machine that is small enough to
// try everything that can happen within bounds. See README.md.
//
// The judgement whether promises are enough is not modelled: it is the function that ships (Enough
// in replicator/core/enough.h).
#pragma once

#include <cstdint>
#include <string>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <vector>

#include "replicator/core/enough.h"

namespace kembar::model {

inline constexpr int kSites = 3;
inline constexpr int kRecordsMax = 16;

// As the real epoch, in few bits: a number, the data directory of its primary, and a count.
using Epoch = uint16_t;
constexpr Epoch ShortEpoch(int number, int directory) {
  return static_cast<Epoch>(number << 6 | directory << 3);
}

// A record with everything before it. A log is the record that it ends with.
struct Record {
  enum : uint8_t {
    kBegins = 1,     // the first of its epoch
    kAssured = 2,    // that epoch stands on somebody's assurance
    kAnnounced = 4,  // durable at its primary: mirrors may hear of it now or at any later time
    kCommitted = 8,  // acknowledged
    kMirrored = 16,  // when it was acknowledged, a mirror held it
    kLater = 32,     // acknowledged only through a later epoch that stands on an assurance
  };
  uint8_t before = 0;
  uint8_t flags = 0;
  uint8_t config = 0;  // of an epoch's first record: the directories that count, and the mode
  uint8_t acked = 0;   // the directories that have acknowledged it to the primary of its epoch
  Epoch epoch = 0;
};

struct Site {
  uint8_t disk = 0;     // its first one, or the second, which was empty at first
  uint8_t last = 0;     // the log in memory
  uint8_t durable = 0;  // and on the disk
  uint8_t reigns = 0;
  Epoch promised = 0;
  Epoch seen = 0;
};

// Somebody wants an epoch to begin, and asks for promises: an operator, or a primary for its own
// next epoch, because who counts is to change or because it has restarted.
struct Proposal {
  enum : uint8_t { kNone, kFailover, kChange, kResume };
  struct Testimony {  // of a site that has promised
    uint8_t holds = 0;
    uint8_t disk = 0;
    Epoch seen = 0;
  };
  uint8_t kind = kNone;
  uint8_t candidate = 0;
  Epoch epoch = 0;
  uint8_t promised = 0;  // by which sites
  uint8_t unused = 0;
  Testimony testimony[kSites];
};

// How often each of these may still happen.
struct Bounds {
  uint8_t records = 0, crashes = 0, failovers = 0, changes = 0;
  uint8_t new_disks = 0, old_disks = 0;  // an old disk: the primary has forgotten its last records
  uint8_t assurances = 0;
};

struct State {
  Record records[kRecordsMax];  // 0 is the empty log; a record comes after the one before it
  Site sites[kSites];
  Proposal proposals[2];
  Bounds left;
  uint8_t count = 1;  // of records
};
static_assert(std::has_unique_object_representations_v<State>);  // states are compared as bytes

// A rule of the protocol that can be left out, to show that it is needed.
enum class Rule : uint8_t {
  kNone,
  kRememberWhoSpoke,   // a promise to a primary's own next epoch counts as having heard of it
  kVotesByDirectory,   // a new disk has no vote
  kEpochsByDirectory,  // a node with a new disk does not begin the epochs of the old one again
  kAskBeforeChange,    // who counts changes only after the mirrors have promised
  kAskAfterRestart,    // a primary that can do nothing without a mirror asks before it goes on
  kWriteAssurances,    // what rests on an assurance says so
};

struct Setting {
  int sites = 2;
  uint32_t sync_mirrors = 1;
  Mode mode = Mode::kMaxProtection;
  Bounds bounds;
  Rule without = Rule::kNone;
};

struct Step {
  State after;
  const char* what;  // $a, $b and $e stand for the next three
  int a = 0;
  int b = 0;
  Epoch epoch = 0;
};

class Model {
 public:
  explicit Model(const Setting& setting) : setting_(setting) {}

  State First();
  // Everything that can happen next. `broken()` says when one of these steps breaks a promise.
  void Next(const State& state, std::vector<Step>* steps);
  // Promises about a state: whoever may go on alone can, and a mirror could take over.
  void Check(const State& state);
  const std::string& broken() const { return broken_; }
  // Forgets what can have no effect any more, and numbers the records in one way.
  void Normalize(State* state) const;

 private:
  struct Judgement {
    bool enough = false;
    bool by_assurance = false;  // it would be, if somebody gives his assurance for the silent
  };

  void Reign(const State& s, int site, std::vector<Step>* steps);
  void Resume(const State& s, int site, std::vector<Step>* steps);
  void Hear(const State& s, int site, std::vector<Step>* steps) const;
  void LoseDisk(const State& s, int site, std::vector<Step>* steps);
  void Propose(const State& s, int site, std::vector<Step>* steps) const;
  void Promise(const State& s, int proposal, std::vector<Step>* steps) const;
  void Decide(const State& s, int proposal, std::vector<Step>* steps);
  void DecideFailover(const State& s, const Proposal& proposal, std::vector<Step>* steps);
  void DecideChange(const State& s, const Proposal& proposal, std::vector<Step>* steps);
  void DecideResume(const State& s, const Proposal& proposal, std::vector<Step>* steps);

  void CheckAllTogether(const State& s);
  void Begin(State* s, int site, Epoch epoch, uint8_t config, bool assurance);
  void Commit(State* s, int site, uint8_t record);
  uint8_t Committable(const State& s, int site) const;
  bool CanGoOnAlone(const State& s, int site);

  // Of the site's present disk, as it stands in its epochs.
  int EpochDirectory(const State& s, int site) const;
  uint8_t Vote(const State& s, int site) const;  // the bit of its directory in a configuration
  uint32_t Needed(uint8_t config) const;         // mirrors, for an acknowledgement

  // What a site testifies, and the judgement of the code that ships on several of them.
  using Testimonies = std::vector<std::pair<int, Proposal::Testimony>>;  // by site
  Judgement Judge(const State& s, const Testimonies& promises, int candidate, bool own);
  Witness MakeWitness(const State& s, int site, const Proposal::Testimony& testimony) const;
  Judgement JudgeOwn(const State& s, int site, uint8_t promised);

  const Setting setting_;
  std::string broken_;
  std::unordered_map<uint64_t, Judgement> judged_;
};

}  // namespace kembar::model
