// SPDX-License-Identifier: Apache-2.0
// compact_table.h — a hash table for millions of small entries. It needs about a third more memory
// than the entries themselves, also while it grows, because it grows in small parts.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <utility>
#include <vector>

#include "replicator/base/digest.h"

namespace kembar {

// An entry has a member `name`, which converts to uint64_t. A name of zeros marks a free slot.
template <class Slot>
class CompactTable {
 public:
  using Entry = Slot;
  using Name = decltype(Entry::name);

  size_t size() const { return size_; }
  template <class Each>
  void ForEach(const Each& each) const {
    for (const Part& part : parts_) {
      for (const Entry& slot : part.slots) {
        if (!IsFree(slot)) each(slot);
      }
    }
  }

  // The pointer is valid until the next change.
  const Entry* Find(const Name& name) const {
    const Part& part = parts_[PartOf(name)];
    if (part.used == 0) return nullptr;
    const Entry& slot = part.slots[part.SlotOf(name)];
    return IsFree(slot) ? nullptr : &slot;
  }

  void Set(Entry entry) {
    Part& part = parts_[PartOf(entry.name)];
    if (const size_t capacity = part.slots.size(); 20 * (part.used + 1) > 17 * capacity) {
      for (const Entry& old :
           std::exchange(part.slots, std::vector<Entry>(capacity + capacity / 4 + 7))) {
        if (!IsFree(old)) part.slots[part.SlotOf(old.name)] = old;
      }
    }
    if (!IsFree(std::exchange(part.slots[part.SlotOf(entry.name)], entry))) return;
    ++part.used;
    ++size_;
  }

  // The entries after the freed slot are placed again, so that a search finds no gap before them.
  void Erase(Name name) {
    if (Find(name) == nullptr) return;
    Part& part = parts_[PartOf(name)];
    size_t at = part.SlotOf(name);
    part.slots[at] = {};
    --part.used;
    --size_;
    for (at = part.Next(at); !IsFree(part.slots[at]); at = part.Next(at)) {
      const Entry moved = std::exchange(part.slots[at], {});
      part.slots[part.SlotOf(moved.name)] = moved;
    }
  }

 private:
  static constexpr int kPartBits = 6;
  static uint64_t Mixed(const Name& name) {
    return static_cast<uint64_t>(name) * 0x9E3779B97F4A7C15U;
  }
  static size_t PartOf(const Name& name) { return Mixed(name) >> (64 - kPartBits); }
  static bool IsFree(const Entry& slot) { return slot.name == Name{}; }

  struct Part {
    size_t Next(size_t at) const { return at + 1 == slots.size() ? 0 : at + 1; }
    // The slot that has this name, or the free one where it belongs.
    size_t SlotOf(const Name& name) const {
      size_t at = (Mixed(name) >> 16) % slots.size();
      while (!IsFree(slots[at]) && slots[at].name != name) at = Next(at);
      return at;
    }
    std::vector<Entry> slots;
    size_t used = 0;
  };

  std::array<Part, size_t{1} << kPartBits> parts_;
  size_t size_ = 0;
};

// A number for each SHA-256, in entries of 16 bytes. They hold 95 bits of it, so even among a
// billion digests, two are taken for one with a chance of less than one in ten billion.
class DigestNumbers {
 public:
  size_t size() const { return table_.size(); }
  // 0: it has none.
  uint32_t Of(const Digest& digest) const {
    const Entry* const found = table_.Find(Shorten(digest));
    return found == nullptr ? 0 : found->number;
  }
  void Set(const Digest& digest, uint32_t number) {
    number == 0 ? table_.Erase(Shorten(digest)) : table_.Set({Shorten(digest), number});
  }
  // Adds one, and returns the new number.
  uint32_t Count(const Digest& digest) {
    const uint32_t number = Of(digest) + 1;
    Set(digest, number);
    return number;
  }
  // Takes each number of `other` that is higher.
  void RaiseTo(const DigestNumbers& other) {
    other.table_.ForEach([this](const Entry& entry) {
      const Entry* const own = table_.Find(entry.name);
      if (own == nullptr || own->number < entry.number) table_.Set(entry);
    });
  }

 private:
  struct Short {
    uint32_t high, middle, low;
    explicit operator uint64_t() const { return uint64_t{high} << 32 | middle; }
    bool operator==(const Short&) const = default;
  };
  struct Entry {
    Short name;
    uint32_t number;
  };
  static Short Shorten(const Digest& digest) {
    Short name{};
    std::memcpy(&name, digest.data(), sizeof name);
    name.low |= 1;
    return name;
  }

  CompactTable<Entry> table_;
};

}  // namespace kembar
