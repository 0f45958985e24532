// SPDX-License-Identifier: Apache-2.0
// merkle.h — the Merkle tree over a log's frames, as RFC 6962 section 2.1 defines it.
//
// leaf = SHA-256(0x00 ‖ frame), node = SHA-256(0x01 ‖ left ‖ right), empty tree = SHA-256("").
// A Frontier is the right edge of the tree: the roots of its perfect subtrees. That is enough to
// append and to compute the root, in O(log n) memory. The nodes that an append completes are
// returned, so that they can be stored. From stored nodes, the root at any earlier size can be
// computed.
//
// Pure; not thread-safe (use one object from one thread).
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"

namespace kembar::merkle {

// The root of the perfect subtree over leaves [offset << level, (offset + 1) << level).
struct Node {
  uint8_t level = 0;
  uint64_t offset = 0;
  Digest hash{};
  bool operator==(const Node&) const = default;
};

Digest HashLeaf(std::string_view frame);
// HashLeaf for each frame, often in less time.
std::vector<Digest> HashLeaves(std::span<const std::string_view> frames);
Digest HashChildren(const Digest& left, const Digest& right);
Digest EmptyRoot();

// Reads a stored node. Fails with kNotFound if it is missing and with kCorrupt if it is damaged.
using NodeReader = std::function<Result<Digest>(uint8_t level, uint64_t offset)>;

class Frontier {
 public:
  // Adds the next leaf. The leaf and all nodes that this completes are added to `completed`.
  void Append(const Digest& leaf, std::vector<Node>* completed);
  // The same for the leaves of these frames, often in less time.
  void AppendFrames(std::span<const std::string> frames, std::vector<Node>* completed);
  // Adds a leaf when the last of the nodes that it completes is known: nothing is hashed.
  void AppendKnown(const Digest& last_completed);
  uint64_t size() const { return size_; }
  Digest Root() const;
  const std::vector<Digest>& edge() const { return edge_; }

 private:
  friend Result<Frontier> LoadFrontier(uint64_t size, const NodeReader& read);

  uint64_t size_ = 0;
  std::vector<Digest> edge_;  // roots of the perfect subtrees, largest (leftmost) first
};

// Reads the nodes that make up the right edge of a tree of `size` leaves.
Result<Frontier> LoadFrontier(uint64_t size, const NodeReader& read);
Result<Digest> RootAt(uint64_t size, const NodeReader& read);

}  // namespace kembar::merkle
