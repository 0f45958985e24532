// SPDX-License-Identifier: Apache-2.0
// mutants.h — the defects of mutants.txt, which kembar-mutants contains (mutate.py).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kembar {
extern int broken;  // which of the mutants is switched on, counted from 1; 0: none
}  // namespace kembar

namespace kembar::sim {

struct Mutant {
  std::string name;
  std::string what;
  bool documents = false;   // it is in the exchange or the ledger, with their own simulation
  uint64_t first_seed = 0;  // tried before all others
};
extern const std::vector<Mutant> kMutants;

}  // namespace kembar::sim
