// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/merkle.h"

#include <bit>

namespace kembar::merkle {
namespace {

constexpr std::string_view kLeafPrefix{"\x00", 1};
constexpr std::string_view kNodePrefix{"\x01", 1};

bool IsOdd(uint64_t v) { return (v & 1) != 0; }

}  // namespace

Digest HashLeaf(std::string_view frame) { return Sha256({kLeafPrefix, frame}); }

Digest HashChildren(const Digest& left, const Digest& right) {
  return Sha256({kNodePrefix, AsBytes(left), AsBytes(right)});
}

Digest EmptyRoot() { return Sha256({}); }

void Frontier::Append(const Digest& leaf, std::vector<Node>* completed) {
  Digest hash = leaf;
  uint8_t level = 0;
  completed->push_back({level, size_, hash});
  // Each trailing 1 bit of the old size is a perfect subtree, which now gets its right sibling.
  for (uint64_t rest = size_; IsOdd(rest); rest >>= 1) {
    hash = HashChildren(edge_.back(), hash);
    edge_.pop_back();
    ++level;
    completed->push_back({level, size_ >> level, hash});
  }
  edge_.push_back(hash);
  ++size_;
}

void Frontier::AppendKnown(const Digest& last_completed) {
  edge_.resize(edge_.size() - static_cast<size_t>(std::countr_one(size_)));
  edge_.push_back(last_completed);
  ++size_;
}

Digest Frontier::Root() const {
  if (edge_.empty()) return EmptyRoot();
  Digest root = edge_.back();
  for (size_t i = edge_.size() - 1; i-- > 0;) root = HashChildren(edge_[i], root);
  return root;
}

Result<Frontier> LoadFrontier(uint64_t size, const NodeReader& read) {
  Frontier frontier;
  frontier.size_ = size;
  for (auto level = static_cast<uint8_t>(std::bit_width(size)); level-- > 0;) {
    const uint64_t subtrees = size >> level;
    if (!IsOdd(subtrees)) continue;
    ASSIGN_OR_RETURN(const Digest hash, read(level, subtrees - 1));
    frontier.edge_.push_back(hash);
  }
  return frontier;
}

Result<Digest> RootAt(uint64_t size, const NodeReader& read) {
  ASSIGN_OR_RETURN(Frontier frontier, LoadFrontier(size, read));
  return frontier.Root();
}

}  // namespace kembar::merkle
