// SPDX-License-Identifier: Apache-2.0
// living_items.h — a hash table of all rows or files of a source, with 16 bytes for each entry. A
// database has millions of rows, and std::unordered_map would need three times the memory.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

namespace kembar {

class LivingItems {
 public:
  struct Entry {
    uint64_t name = 0;  // a hash of the item's name; 0: the slot is free
    uint32_t content = 0;
    uint32_t package = 0;
  };

  size_t size() const { return size_; }
  // All slots, also the free ones.
  const std::vector<Entry>& slots() const { return slots_; }

  const Entry* Find(uint64_t name) const {
    const Entry& slot = slots_[SlotOf(name)];
    return slot.name == 0 ? nullptr : &slot;
  }

  void Set(const Entry& entry) {
    if (5 * size_ >= 4 * slots_.size()) {
      for (const Entry& old : std::exchange(slots_, std::vector<Entry>(2 * slots_.size()))) {
        if (old.name != 0) slots_[SlotOf(old.name)] = old;
      }
    }
    Entry& slot = slots_[SlotOf(entry.name)];
    if (slot.name == 0) ++size_;
    slot = entry;
  }

  // The entries after the freed slot are placed again, so that a search finds no gap before them.
  void Erase(uint64_t name) {
    size_t at = SlotOf(name);
    if (slots_[at].name == 0) return;
    slots_[at] = {};
    --size_;
    for (at = Next(at); slots_[at].name != 0; at = Next(at)) {
      const Entry moved = std::exchange(slots_[at], {});
      slots_[SlotOf(moved.name)] = moved;
    }
  }

 private:
  size_t Next(size_t at) const { return (at + 1) & (slots_.size() - 1); }
  // The slot that has this name, or the free one where it belongs.
  size_t SlotOf(uint64_t name) const {
    size_t at = (name * 0x9E3779B97F4A7C15U >> 24) & (slots_.size() - 1);
    while (slots_[at].name != 0 && slots_[at].name != name) at = Next(at);
    return at;
  }

  std::vector<Entry> slots_ = std::vector<Entry>(64);  // the size is a power of two
  size_t size_ = 0;
};

}  // namespace kembar
