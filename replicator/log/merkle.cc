// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/merkle.h"

#include <bit>

#include "replicator/base/many_digests.h"

namespace kembar::merkle {
namespace {

constexpr std::string_view kLeafPrefix{"\x00", 1};
constexpr std::string_view kNodePrefix{"\x01", 1};
constexpr size_t kPairBytes = 2 * sizeof(Digest);

bool IsOdd(uint64_t v) { return (v & 1) != 0; }

}  // namespace

Digest HashLeaf(std::string_view frame) { return Sha256({kLeafPrefix, frame}); }

std::vector<Digest> HashLeaves(std::span<const std::string_view> frames) {
  return Sha256Each(kLeafPrefix, frames);
}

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

// The nodes of one level do not depend on each other, so each level is hashed at once.
void Frontier::AppendFrames(std::span<const std::string> frames, std::vector<Node>* completed) {
  if (frames.size() == 1) return Append(HashLeaf(frames[0]), completed);
  const uint64_t before = size_;
  std::vector<std::string_view> texts(frames.begin(), frames.end());
  std::vector<std::vector<Digest>> levels;  // the new nodes of each, from offset `before >> level`
  auto on_edge = edge_.rbegin();
  for (levels.push_back(HashLeaves(texts)); !levels.back().empty();) {
    std::string children;
    children.reserve((levels.back().size() + 1) * sizeof(Digest));
    if (IsOdd(before >> (levels.size() - 1))) children += AsBytes(*on_edge++);
    for (const Digest& child : levels.back()) children += AsBytes(child);
    texts.clear();
    for (size_t at = 0; at + kPairBytes <= children.size(); at += kPairBytes) {
      texts.push_back(std::string_view(children).substr(at, kPairBytes));
    }
    levels.push_back(Sha256Each(kNodePrefix, texts));
  }
  while (size_ < before + frames.size()) {
    const auto top = static_cast<uint8_t>(std::countr_one(size_));
    for (uint8_t level = 0; level <= top; ++level) {
      const uint64_t offset = size_ >> level;
      completed->push_back({level, offset, levels[level][offset - (before >> level)]});
    }
    AppendKnown(completed->back().hash);
  }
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
