// SPDX-License-Identifier: Apache-2.0
// weeks.h — the simulation of weeks. Two sites run the real rule for chunks and the real
// ErasureCoordinator, in steps of half a day. Two agents and an older client upload the same
// contents again and again, and drop files half-way. Disks are carried to a site, quotas fill, and
// files are erased. Sites restart, lose chunks, reread their ledgers, and fail over with a
// quarantine.
//
//   W1  a site deletes no chunk that a record needs, also one after the ledger or in quarantine
//   W2  it deletes no chunk between an upload's question and its record, for six days
//   W3  what a disk or an older client has brought stays for six days, unless it is erased
//   W4  what one agent alone has sent, and has given up, goes without the week
//   W5  in the end, nothing is stored that no record has named
//   W6  an erasure is called done only when its parts are gone
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/trace.h"

namespace kembar::sim {

struct WeeksRun {
  std::string failure = {};  // empty: the run has passed
  uint64_t files = 0, collected = 0, erased = 0, refused = 0, quarantined = 0;
};
WeeksRun RunWeeksSeed(uint64_t seed, Trace* trace);

// `--weeks N [BASE]` runs N seeds, and `--weeks-seed S` shows one. Returns the exit code.
int WeeksMain(const std::vector<std::string>& args);

}  // namespace kembar::sim
