// SPDX-License-Identifier: Apache-2.0
// documents.h — the simulation of documents: the exchange of chunks and the ledgers that ship, at
// three sites whose chunks get lost and damaged, whose links break, whose disks fill up, and whose
// logs are cut back. The replication of records is played in the plainest way, because the rest of
// kembar-sim is about that.
//
// What is checked (P7): no site ever calls a document whole of which it lacks a part, or counts
// what another site said about other records, or before it lost its chunks. No site calls a package
// complete while it or the other sites lack a part of it (documents_packages.h). When a source
// hears that chunks are safe, as many mirrors hold them. After the last fault everything becomes
// whole that is still held anywhere, and every site knows that of every other.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/trace.h"

namespace kembar::sim {

// Deliberate defects around the ledger, the exchange and their disk; each must be caught.
enum class DocumentsMutant : uint8_t {
  kNone,
  kLookUpEarly,  // missing chunks are looked up before the step is saved, not when it is applied
  kSaveLate,     // a step is made durable after it was applied
  kIgnoreLoss,   // the ledger does not hear that a chunk was set aside
  kIgnoreCut,    // a ledger does not go back when its log was cut back
  kKeepCutDocuments,  // … or goes back, but the disk keeps the documents that are gone
  kStartWhole,        // a start does not look which chunks are missing
  kTrustOldWord,      // what a site said counts also after it came back without its chunks
  kTrustAnyBranch,    // what a site said counts whatever its records are
  kHeldTooEarly,      // a mirror says that it holds a chunk before that is durable
  kOneNamespace,      // a chunk of one log counts as held in all
};

struct DocumentsRun {
  std::string failure;  // empty: none
  uint64_t hash = 0;
  uint64_t documents = 0;  // recorded
  uint64_t lost = 0;       // chunks that were damaged, or gone with their disk
  uint64_t cuts = 0;       // logs that were cut back
  uint64_t complete = 0;   // how often a package was called complete, and that was checked
};
DocumentsRun RunDocumentsSeed(uint64_t seed, DocumentsMutant mutant, Trace* trace);

// Carries out the arguments of kembar-sim that begin with --documents; the exit status.
int DocumentsMain(const std::vector<std::string>& args);

}  // namespace kembar::sim
