// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/packed_indices.h"

#include <algorithm>
#include <string_view>

#include "replicator/base/bytes.h"

namespace kembar {
namespace {

constexpr size_t kIndicesInBlockMax = 128;

}  // namespace

PackedIndices::Iterator& PackedIndices::Iterator::operator++() {
  const std::string_view distances = block_->second;
  if (read_ == distances.size()) return *this = Iterator(std::next(block_));
  ByteReader in(distances.substr(read_));
  distance_ += in.Varint();
  read_ = distances.size() - in.rest().size();
  return *this;
}

PackedIndices::PackedIndices(const std::set<uint64_t>& indices) {
  for (const uint64_t index : indices) insert(index);
}

std::vector<uint64_t> PackedIndices::TakeBlock(uint64_t index) {
  if (blocks_.empty()) return {};
  auto block = blocks_.upper_bound(index);
  if (block != blocks_.begin()) --block;
  std::vector<uint64_t> indices = {block->first};
  indices.reserve(kIndicesInBlockMax + 1);
  for (ByteReader in(block->second); !in.AtEnd();) indices.push_back(indices.back() + in.Varint());
  blocks_.erase(block);
  size_ -= indices.size();
  return indices;
}

void PackedIndices::PutBlock(std::span<const uint64_t> indices) {
  if (indices.empty()) return;
  std::string& distances = blocks_[indices.front()];
  ByteWriter out(&distances);
  for (size_t i = 1; i < indices.size(); ++i) out.Varint(indices[i] - indices[i - 1]);
  distances.shrink_to_fit();
  size_ += indices.size();
}

bool PackedIndices::insert(uint64_t index) {
  std::vector<uint64_t> indices = TakeBlock(index);
  const auto place = std::ranges::lower_bound(indices, index);
  const bool is_new = place == indices.end() || *place != index;
  if (is_new) indices.insert(place, index);
  const size_t split = indices.size() > kIndicesInBlockMax ? indices.size() / 2 : 0;
  PutBlock(std::span(indices).first(split));
  PutBlock(std::span(indices).subspan(split));
  return is_new;
}

bool PackedIndices::erase(uint64_t index) {
  if (!contains(index)) return false;
  std::vector<uint64_t> indices = TakeBlock(index);
  indices.erase(std::ranges::lower_bound(indices, index));
  PutBlock(indices);
  return true;
}

void PackedIndices::InsertAll(const PackedIndices& other) {
  if (empty()) {
    *this = other;
    return;
  }
  for (const uint64_t index : other) insert(index);
}

void PackedIndices::EraseAfter(uint64_t last) {
  std::vector<uint64_t> kept;
  while (kept.empty() && !empty()) {
    kept = TakeBlock(UINT64_MAX);
    kept.erase(std::ranges::upper_bound(kept, last), kept.end());
  }
  PutBlock(kept);
}

bool PackedIndices::contains(uint64_t index) const {
  auto block = blocks_.upper_bound(index);
  if (block == blocks_.begin()) return false;
  --block;
  uint64_t at = block->first;
  for (ByteReader in(block->second); at < index && !in.AtEnd();) at += in.Varint();
  return at == index;
}

bool PackedIndices::operator==(const PackedIndices& other) const {
  return size_ == other.size_ && std::equal(begin(), end(), other.begin());
}

}  // namespace kembar
