// SPDX-License-Identifier: Apache-2.0
// send_queue.h — the queue of messages for one link. It decides in which order they are sent, and
// which are dropped when the peer does not keep up.
//
// Order: small messages first, then live Entries, then Entries of logs that catch up, one log after
// the other in turn, and contents of documents last. While a log catches up, its live Entries wait
// behind that, so that they arrive in order.
//
// The queue drops Entries when it is full, and messages that are repeated anyway. The protocol
// recovers from both. Waiting catch-up Entries are replaced when the same records are read again.
//
// T is what is sent; the queue does not look into it. The owner sends one item at a time. The
// simulator uses this class too.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "replicator/core/message.h"

namespace kembar {

enum class SendKind : uint8_t {
  kSmall,         // never dropped
  kHeartbeat,     // small; dropped when very many small messages wait
  kChunkAnswer,   // small; dropped when too many bytes of them wait: a peer may ask without reading
  kEntries,       // Entries that were just appended
  kCatchUp,       // Entries that were read back from disk
  kChunkContent,  // pieces and offers of documents
};

struct SendLimits {
  size_t entries_bytes = size_t{256} << 20;  // the limit for waiting Entries; one always fits
  size_t small_messages = 100'000;
  size_t answer_bytes = size_t{4} << 20;
  size_t contents = 256;
};

template <typename T>
class SendQueue {
 public:
  struct Item {
    SendKind kind = SendKind::kSmall;
    std::string log;
    size_t bytes = 0;          // the size; set only for Entries and for answers about chunks
    uint64_t first_index = 0;  // set only for Entries
    T what;
  };

  // Wraps a message of the replication core.
  static Item MakeItem(const std::string& log, const Message& message, T what) {
    Item item{.log = log, .what = std::move(what)};
    if (std::holds_alternative<Heartbeat>(message)) item.kind = SendKind::kHeartbeat;
    if (const auto* entries = std::get_if<Entries>(&message)) {
      item.kind = entries->catch_up ? SendKind::kCatchUp : SendKind::kEntries;
      item.bytes = entries->batch->bytes;
      item.first_index = entries->batch->first_index;
    }
    return item;
  }

  explicit SendQueue(SendLimits limits) : limits_(limits) {}

  // False: there is no room, and the item is dropped.
  bool Add(Item item) {
    switch (item.kind) {
      case SendKind::kEntries:
      case SendKind::kCatchUp: return AddEntries(std::move(item));
      case SendKind::kChunkContent:
        if (contents_.size() >= limits_.contents) return false;
        contents_.push_back(std::move(item));
        return true;
      case SendKind::kHeartbeat:
        if (small_.size() >= limits_.small_messages) return false;
        break;
      case SendKind::kChunkAnswer:
        if (answer_bytes_ + item.bytes > limits_.answer_bytes) return false;
        answer_bytes_ += item.bytes;
        break;
      case SendKind::kSmall: break;
    }
    small_.push_back(std::move(item));
    return true;
  }

  // Returns the next item to send; null if there is none. `catch_up_may_go` is false while a rate
  // limit holds back Entries that were read from disk. It holds back nothing else.
  const Item* Next(bool catch_up_may_go) {
    const Lane* lane = NextLane(catch_up_may_go);
    return lane == nullptr ? nullptr : &lane->front();
  }
  // Removes and returns the item that Next returns; there must be one.
  Item Take(bool catch_up_may_go) {
    Lane* lane = NextLane(catch_up_may_go);
    Item item = std::move(lane->front());
    lane->pop_front();
    if (item.kind == SendKind::kChunkAnswer) answer_bytes_ -= item.bytes;
    if (item.first_index == 0) return item;
    entries_bytes_ -= item.bytes;
    if (lane != &live_) {
      last_caught_up_ = item.log;
      if (lane->empty()) catch_up_.erase(item.log);
    }
    return item;
  }

  bool has_catch_up() const { return !catch_up_.empty(); }
  size_t entries_bytes() const { return entries_bytes_; }

 private:
  using Lane = std::deque<Item>;

  bool AddEntries(Item item) {
    if (entries_bytes_ != 0 && entries_bytes_ + item.bytes > limits_.entries_bytes) return false;
    entries_bytes_ += item.bytes;
    if (item.kind == SendKind::kEntries && !catch_up_.contains(item.log)) {
      live_.push_back(std::move(item));
      return true;
    }
    // A primary that has begun to read again from an earlier record sends all that follows once
    // more: what still waits from there on would arrive twice.
    Lane& lane = catch_up_[item.log];
    while (!lane.empty() && lane.back().first_index >= item.first_index) {
      entries_bytes_ -= lane.back().bytes;
      lane.pop_back();
    }
    lane.push_back(std::move(item));
    return true;
  }

  Lane* NextLane(bool catch_up_may_go) {
    if (!small_.empty()) return &small_;
    if (!live_.empty()) return &live_;
    auto next = catch_up_.upper_bound(last_caught_up_);
    for (size_t i = 0; i < catch_up_.size(); ++i, ++next) {
      if (next == catch_up_.end()) next = catch_up_.begin();
      const bool limited = next->second.front().kind == SendKind::kCatchUp;
      if (catch_up_may_go || !limited) return &next->second;
    }
    return contents_.empty() ? nullptr : &contents_;
  }

  SendLimits limits_;
  Lane small_, live_, contents_;
  std::map<std::string, Lane> catch_up_;  // by log; no lane is empty
  std::string last_caught_up_;            // the log whose turn was last
  size_t entries_bytes_ = 0;
  size_t answer_bytes_ = 0;
};

}  // namespace kembar
