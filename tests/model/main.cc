// SPDX-License-Identifier: Apache-2.0
// main.cc — kembar-model: tries every behaviour of the model, breadth first, so that what breaks a
// promise is told in the fewest steps. See README.md.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/model/log.h"
#include "tests/model/model.h"

namespace kembar::model {
namespace {

// The hashes of the states that were reached. 64 bits tell a few million states apart.
class Reached {
 public:
  // False when it was there already.
  bool Add(uint64_t hash) {
    if (2 * (size_ + 1) > slots_.size()) Grow();
    const bool is_new = Insert(hash == 0 ? 1 : hash);
    size_ += is_new ? 1 : 0;
    return is_new;
  }
  size_t size() const { return size_; }

 private:
  bool Insert(uint64_t hash) {
    size_t at = hash % slots_.size();
    while (slots_[at] != 0 && slots_[at] != hash) at = (at + 1) % slots_.size();
    return std::exchange(slots_[at], hash) == 0;
  }
  void Grow() {
    const std::vector<uint64_t> old = std::exchange(slots_, std::vector<uint64_t>(4 * size_ + 64));
    for (const uint64_t hash : old) {
      if (hash != 0) Insert(hash);
    }
  }

  std::vector<uint64_t> slots_;
  size_t size_ = 0;
};

uint64_t HashOf(const State& state) {
  uint64_t hash = 0xcbf29ce484222325;
  for (size_t at = 0; at < sizeof(State); at += 8) {
    uint64_t word = 0;
    std::memcpy(&word, reinterpret_cast<const char*>(&state) + at,
                std::min<size_t>(8, sizeof(State) - at));
    hash = (hash ^ word) * 0x9e3779b97f4a7c15;
    hash ^= hash >> 32;
  }
  return hash;
}

// "2/b.1": the second change of primary, to b, which has restarted once.
std::string EpochText(Epoch epoch) {
  const char primary = static_cast<char>('a' + (DirectoryOf(epoch) - 1) / 2);
  return std::to_string(NumberOf(epoch)) + "/" + primary + "." + std::to_string(CountOf(epoch));
}

std::string Describe(const Step& step) {
  std::string text;
  for (const char* at = step.what; *at != 0; ++at) {
    if (*at != '$') {
      text += *at;
    } else if (*++at == 'e') {
      text += EpochText(step.epoch);
    } else {
      text += static_cast<char>('a' + (*at == 'a' ? step.a : step.b));
    }
  }
  return text;
}

struct Result {
  std::string broken;              // empty: every promise holds
  std::vector<std::string> steps;  // that lead there
  size_t states = 0;
  double seconds = 0;
};

class Explorer {
 public:
  explicit Explorer(const Setting& setting) : model_(setting) {}

  Result Run() {
    const auto began = std::chrono::steady_clock::now();
    State first = model_.First();
    model_.Normalize(&first);
    Reach(first, 0, 0);
    std::vector<Step> steps;
    for (uint32_t number = 0; !waiting_.empty() && model_.broken().empty(); ++number) {
      const State state = waiting_.front();
      waiting_.pop_front();
      model_.Check(state);
      uint16_t choice = 0;
      if (model_.broken().empty()) model_.Next(state, &steps);
      if (!model_.broken().empty()) {
        Explain(first, number);
        break;
      }
      for (Step& step : steps) {
        model_.Normalize(&step.after);
        Reach(step.after, number, choice++);
      }
    }
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
    return {model_.broken(), std::move(report_), reached_.size(), took.count()};
  }

 private:
  struct Origin {
    uint32_t from = 0;
    uint16_t choice = 0;
  };

  void Reach(const State& state, uint32_t from, uint16_t choice) {
    if (!reached_.Add(HashOf(state))) return;
    waiting_.push_back(state);
    origins_.push_back({from, choice});
  }

  // The steps from the first state to this one, and the one that breaks a promise.
  void Explain(State state, uint32_t number) {
    std::vector<uint16_t> choices;
    for (; number != 0; number = origins_[number].from) choices.push_back(origins_[number].choice);
    std::vector<Step> steps;
    for (auto choice = choices.rbegin(); choice != choices.rend(); ++choice) {
      model_.Next(state, &steps);
      report_.push_back(Describe(steps[*choice]));
      state = steps[*choice].after;
      model_.Normalize(&state);
    }
  }

  Model model_;
  Reached reached_;
  std::deque<State> waiting_;
  std::vector<Origin> origins_;  // of each state, in the order in which they were reached
  std::vector<std::string> report_;
};

struct Case {
  const char* name;
  Setting setting;
  bool long_only = false;
};

// Beside these bounds, the operators' assurances may be false, and messages may be late for ever.
const std::vector<Case>& Cases() {
  using B = Bounds;
  constexpr Mode kAlone = Mode::kMaxPerformance;
  constexpr Mode kSolo = Mode::kMaxAvailability;
  static const std::vector<Case> cases = {
      {"two sites", {.bounds = B{.crashes = 1, .failovers = 2, .changes = 2}}},
      {"two sites, a new disk",
       {.bounds = B{.crashes = 1, .failovers = 2, .changes = 1, .new_disks = 1}}},
      {"two sites, an old disk",
       {.bounds = B{.records = 2, .crashes = 1, .failovers = 1, .old_disks = 1}}},
      {"two sites, false assurances",
       {.bounds = B{.crashes = 1, .failovers = 3, .changes = 1, .assurances = 2}}},
      {"two sites, solo",
       {.mode = kSolo, .bounds = B{.records = 1, .crashes = 1, .failovers = 1, .changes = 1}}},
      {"two sites, max-performance",
       {.mode = kAlone, .bounds = B{.records = 1, .crashes = 2, .failovers = 2, .changes = 1}}},
      {"three sites", {.sites = 3, .bounds = B{.crashes = 1, .failovers = 2, .changes = 1}}},
      {"three sites, two mirrors",
       {.sites = 3, .sync_mirrors = 2, .bounds = B{.crashes = 1, .failovers = 2, .changes = 1}}},
      {"three sites, a new disk",
       {.sites = 3, .bounds = B{.crashes = 1, .failovers = 1, .changes = 1, .new_disks = 1}}},
      {"three sites, false assurances",
       {.sites = 3, .bounds = B{.failovers = 2, .changes = 1, .assurances = 2}}},
      {"two sites, longer",
       {.bounds = B{.records = 1, .crashes = 1, .failovers = 2, .changes = 2, .new_disks = 1}},
       true},
      {"two sites, false assurances, longer",
       {.bounds = B{.records = 1, .crashes = 1, .failovers = 3, .changes = 1, .assurances = 2}},
       true},
      {"three sites, longer",
       {.sites = 3, .bounds = B{.records = 1, .crashes = 1, .failovers = 2, .changes = 1}},
       true},
      {"three sites, a new disk, longer",
       {.sites = 3, .bounds = B{.crashes = 1, .failovers = 2, .changes = 1, .new_disks = 1}},
       true},
  };
  return cases;
}

// Each rule is needed: without it a promise breaks.
const std::vector<Case>& Defects() {
  using B = Bounds;
  static const std::vector<Case> defects = {
      {"nobody remembers who spoke",
       {.bounds = B{.crashes = 1, .failovers = 2, .changes = 2},
        .without = Rule::kRememberWhoSpoke}},
      {"a new disk votes",
       {.sites = 3,
        .bounds = B{.crashes = 1, .failovers = 1, .new_disks = 1},
        .without = Rule::kVotesByDirectory}},
      {"a new disk begins old epochs",
       {.bounds = B{.crashes = 1, .failovers = 2, .changes = 1, .new_disks = 1, .assurances = 1},
        .without = Rule::kEpochsByDirectory}},
      {"who counts changes unasked",
       {.bounds = B{.crashes = 1, .failovers = 1, .changes = 1},
        .without = Rule::kAskBeforeChange}},
      {"a restart asks nobody",
       {.bounds = B{.records = 1, .old_disks = 1}, .without = Rule::kAskAfterRestart}},
      {"assurances are not written",
       {.bounds = B{.crashes = 1, .failovers = 2, .assurances = 1},
        .without = Rule::kWriteAssurances}},
  };
  return defects;
}

int Main(bool longer) {
  int failed = 0;
  for (const auto* cases : {&Cases(), &Defects()}) {
    const bool should_hold = cases == &Cases();
    for (const Case& one : *cases) {
      if (one.long_only && !longer) continue;
      const Result result = Explorer(one.setting).Run();
      const bool good = result.broken.empty() == should_hold;
      std::printf("%s %s: %s (%zu states, %.1f s)\n", good ? "ok    " : "FAILED", one.name,
                  result.broken.empty() ? "every promise holds" : result.broken.c_str(),
                  result.states, result.seconds);
      for (size_t i = 0; i < result.steps.size(); ++i) {
        std::printf("         %2zu %s\n", i + 1, result.steps[i].c_str());
      }
      std::fflush(stdout);
      failed += good ? 0 : 1;
    }
  }
  return failed == 0 ? 0 : 1;
}

}  // namespace
}  // namespace kembar::model

int main(int argc, char** argv) {
  const bool longer = argc == 2 && std::string_view(argv[1]) == "--long";
  if (argc > 1 && !longer) {
    std::fputs("usage: kembar-model [--long]   (--long: wider bounds, about an hour)\n", stderr);
    return 2;
  }
  return kembar::model::Main(longer);
}
