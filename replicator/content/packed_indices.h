// SPDX-License-Identifier: Apache-2.0
// packed_indices.h — an ordered set of record indices that takes about two bytes for each. A new
// site lacks every document of its logs, and a std::set would take 48 bytes for each of them.
//
// Pure: a value type. A change makes its iterators invalid.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace kembar {

class PackedIndices {
  // By the first index of a block: the distances from each index to the next, as varints.
  using Blocks = std::map<uint64_t, std::string>;

 public:
  class Iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = uint64_t;
    using difference_type = std::ptrdiff_t;
    using pointer = void;
    using reference = uint64_t;

    explicit Iterator(Blocks::const_iterator block) : block_(block) {}
    uint64_t operator*() const { return block_->first + distance_; }
    Iterator& operator++();
    bool operator==(const Iterator&) const = default;

   private:
    Blocks::const_iterator block_;
    size_t read_ = 0;        // bytes of the block
    uint64_t distance_ = 0;  // from the block's first index
  };

  PackedIndices() = default;
  explicit PackedIndices(const std::set<uint64_t>& indices);

  // Both return whether the set has changed.
  bool insert(uint64_t index);
  bool erase(uint64_t index);
  void InsertAll(const PackedIndices& other);
  void EraseAfter(uint64_t last);

  bool contains(uint64_t index) const;
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  Iterator begin() const { return Iterator(blocks_.begin()); }
  Iterator end() const { return Iterator(blocks_.end()); }
  bool operator==(const PackedIndices& other) const;

 private:
  // Removes the block to which `index` belongs or would belong, and returns its indices.
  std::vector<uint64_t> TakeBlock(uint64_t index);
  void PutBlock(std::span<const uint64_t> indices);

  Blocks blocks_;
  size_t size_ = 0;
};

}  // namespace kembar
