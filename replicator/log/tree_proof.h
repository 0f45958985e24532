// SPDX-License-Identifier: Apache-2.0
// tree_proof.h — proofs about a log's Merkle tree (merkle.h), as RFC 6962 section 2.1 defines them.
//
// A proof of inclusion shows that a leaf is in the tree with a given root. A proof of consistency
// shows that a smaller tree is the beginning of a larger one. Leaves count from 0, so the leaf of a
// record is its index minus one. Each statement has exactly one proof.
//
// Pure functions.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/merkle.h"

namespace kembar::merkle {

using Path = std::vector<Digest>;

// Both fail with the errors of `read`. kInvalid: `leaf` is not below `size`, or `old_size` is not
// from 1 to `size`.
Result<Path> ProveInclusion(uint64_t leaf, uint64_t size, const NodeReader& read);
Result<Path> ProveConsistency(uint64_t old_size, uint64_t size, const NodeReader& read);

// Both take any numbers and any hashes.
bool IsIncluded(const Digest& leaf_hash, uint64_t leaf, uint64_t size, const Digest& root,
                std::span<const Digest> path);
bool IsConsistent(uint64_t old_size, const Digest& old_root, uint64_t size, const Digest& root,
                  std::span<const Digest> path);

}  // namespace kembar::merkle
