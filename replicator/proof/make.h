// SPDX-License-Identifier: Apache-2.0
// make.h — makes the proof of one package from a store and the checkpoints that a node has kept.
//
// Thread-safety: a pure function over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/base/status.h"
#include "replicator/log/checkpoint.h"
#include "replicator/log/store.h"
#include "replicator/proof/proof_file.h"

namespace kembar::proof {

struct ProofOrder {
  std::string log;
  std::string package;
  uint64_t commit_index = 0;
  bool with_shared = false;  // see Gather
  bool signed_part = false;  // records after the last checkpoint are counted, and are no error
};

// Reads the stored nodes of a log's tree. Both arguments must outlive the result.
merkle::NodeReader StoredNodes(const LogStore& store, const std::string& log);

// Sets all but `made_s` and `unreadable_records`. The result has passed VerifyContent. Notes that
// do not fit the log, or that two institutions have not signed, are skipped.
// kPrecondition: no other note covers the records. Other errors are those of Gather.
Result<ProofFile> MakeProof(const Store& store, const KeptCheckpoints& kept,
                            const ProofOrder& order);

}  // namespace kembar::proof
