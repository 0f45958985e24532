// SPDX-License-Identifier: Apache-2.0
// tree_proof.cc — see tree_proof.h. Both kinds of proof are a way from the root down to one
// subtree. The proof has the hashes of the subtrees beside that way, the lowest first.
#include "replicator/log/tree_proof.h"

#include <algorithm>
#include <bit>
#include <string>

namespace kembar::merkle {
namespace {

// The subtree over the leaves from `begin` to before `end`.
struct Subtree {
  uint64_t begin = 0;
  uint64_t end = 0;
};

struct Descent {
  Subtree last;
  std::vector<Subtree> beside;  // the lowest first
};

// Goes towards `leaf`, and stops there. With `to_end` it stops at the largest subtree that ends
// with that leaf.
Descent Descend(uint64_t leaf, uint64_t size, bool to_end) {
  Descent way{.last = {0, size}, .beside = {}};
  Subtree& at = way.last;
  while (at.end - at.begin > 1 && !(to_end && at.end == leaf + 1)) {
    const uint64_t middle = at.begin + std::bit_floor(at.end - at.begin - 1);
    const Subtree left{at.begin, middle}, right{middle, at.end};
    way.beside.push_back(leaf < middle ? right : left);
    at = leaf < middle ? left : right;
  }
  std::ranges::reverse(way.beside);
  return way;
}

Result<Path> HashSubtrees(const std::vector<Subtree>& subtrees, const NodeReader& read) {
  Path path;
  for (const Subtree& subtree : subtrees) {
    // A subtree begins at a multiple of its largest perfect part, so it is a tree of its own.
    const NodeReader shifted = [&](uint8_t level, uint64_t offset) {
      return read(level, (subtree.begin >> level) + offset);
    };
    ASSIGN_OR_RETURN(path.emplace_back(), RootAt(subtree.end - subtree.begin, shifted));
  }
  return path;
}

}  // namespace

Result<Path> ProveInclusion(uint64_t leaf, uint64_t size, const NodeReader& read) {
  if (leaf >= size) {
    return Status(Code::kInvalid,
                  Msg("a tree of {} {record|records} has no record {}", {size, leaf + 1}));
  }
  return HashSubtrees(Descend(leaf, size, /*to_end=*/false).beside, read);
}

Result<Path> ProveConsistency(uint64_t old_size, uint64_t size, const NodeReader& read) {
  if (old_size == 0 || old_size > size) {
    return Status(Code::kInvalid,
                  Msg("the older tree must have from 1 to {} records, not {}", {size, old_size}));
  }
  Descent way = Descend(old_size - 1, size, /*to_end=*/true);
  // If the last subtree is the whole old tree, the verifier has its hash already.
  if (way.last.begin != 0) way.beside.insert(way.beside.begin(), way.last);
  return HashSubtrees(way.beside, read);
}

bool IsIncluded(const Digest& leaf_hash, uint64_t leaf, uint64_t size, const Digest& root,
                std::span<const Digest> path) {
  if (leaf >= size) return false;
  const Descent way = Descend(leaf, size, /*to_end=*/false);
  if (path.size() != way.beside.size()) return false;
  Digest hash = leaf_hash;
  for (size_t i = 0; i < path.size(); ++i) {
    hash = way.beside[i].begin < leaf ? HashChildren(path[i], hash) : HashChildren(hash, path[i]);
  }
  return hash == root;
}

bool IsConsistent(uint64_t old_size, const Digest& old_root, uint64_t size, const Digest& root,
                  std::span<const Digest> path) {
  if (old_size == 0 || old_size > size) return false;
  const Descent way = Descend(old_size - 1, size, /*to_end=*/true);
  const size_t first = way.last.begin != 0 ? 1 : 0;
  if (path.size() != first + way.beside.size()) return false;
  Digest old_hash = first == 1 ? path.front() : old_root;
  Digest hash = old_hash;
  for (size_t i = 0; i < way.beside.size(); ++i) {
    const Digest& other = path[first + i];
    const bool in_both = way.beside[i].begin < old_size;
    if (in_both) old_hash = HashChildren(other, old_hash);
    hash = in_both ? HashChildren(other, hash) : HashChildren(hash, other);
  }
  return old_hash == old_root && hash == root;
}

}  // namespace kembar::merkle
