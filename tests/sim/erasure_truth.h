// SPDX-License-Identifier: Apache-2.0
// erasure_truth.h — what has really happened in the simulation of erasures, and the checks of
// erasure.h. They read the records one by one, and share no code with replicator/release.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/erasure_site.h"

namespace kembar::sim {

// The people and the uploads of one site, since it has its present disk.
struct ErasureWitness {
  std::map<std::string, int64_t> signed_at_ms;  // by order: the site's running time then
  std::set<std::string> cancelled, done;
  std::set<Digest> uploading;  // an upload has heard that the site holds these
  int64_t running_ms = 0;
};

struct ErasureTruth {
  void CheckDecision(const ErasureSite& site, const std::string& id, const LocalErasure& own) const;
  void CheckDeletion(const ErasureSite& site, const Digest& chunk) const;
  void CheckLedger(const ErasureSite& site) const;

  std::map<std::string, ErasureWitness> sites;
  std::map<std::string, std::set<std::string>> signers;  // by order: where a person has signed
  std::map<std::string, int64_t> written_s;              // by frame: the true time
  std::string liar;                                      // empty: nobody lies
  int64_t now_s = 1'800'000'000;
};

// The chunks that this record names.
std::vector<Digest> ChunksOfFrame(const std::string& frame);

// Call it when a site saves this state of an order. If the order becomes "done" by that, no part
// of it may be here without another record.
void CheckDoneMeansGone(const ErasureSite& site, const std::string& id, const std::string& state);

}  // namespace kembar::sim
