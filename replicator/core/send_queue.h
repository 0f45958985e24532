// SPDX-License-Identifier: Apache-2.0
// send_queue.h — the messages that wait for one link. The queue decides in which order they begin,
// and which are dropped when the peer does not keep up.
//
// Messages wait in *lanes*, and those of one lane keep their order. There is a lane for control
// messages, one for the records of each log, one for large answers, and one for contents of
// documents. The first message of a lane gives the lane its rank. So while a log catches up, its
// new records wait behind that. Lanes of one rank take turns.
//
// The queue drops Entries when it is full, and messages that are repeated anyway. The protocol
// recovers from both. Waiting Entries are replaced when the same records come again.
//
// T is what is sent; the queue does not look into it. A link of protocol 3 sends the messages in
// pieces (replicator/link/sender.h). An older link and the simulator send one after the other.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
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
  kLargeAnswer,   // offers of chunks, and repaired records; dropped like kChunkAnswer
  kChunkContent,  // pieces of documents
};

enum class SendRank : uint8_t { kControl, kNew, kCatchUp, kContents };  // the first goes first
inline constexpr size_t kSendRanks = 4;

struct SendLimits {
  size_t entries_bytes = size_t{256} << 20;  // the limit for waiting Entries; one always fits
  size_t small_messages = 100'000;
  size_t answer_bytes = size_t{4} << 20;
  size_t contents = 256;
};

// The records that Entries carry. All is 0 for any other message.
struct RecordRange {
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t epoch = 0;  // of the primary that sends them
  bool operator==(const RecordRange&) const = default;
};

template <typename T>
class SendQueue {
 public:
  struct Item {
    SendKind kind = SendKind::kSmall;
    std::string log = {};
    size_t bytes = 0;  // the size; set only for Entries and for answers
    RecordRange records = {};
    bool in_backlog = false;  // Add sets it: many Entries of this log wait before this one
    T what = {};

    bool has_records() const { return records.first != 0; }
    std::string_view lane() const { return has_records() ? std::string_view(log) : ""; }
    SendRank rank() const {
      if (kind < SendKind::kEntries) return SendRank::kControl;
      if (kind == SendKind::kEntries) return SendRank::kNew;
      return kind == SendKind::kChunkContent ? SendRank::kContents : SendRank::kCatchUp;
    }
  };

  // Wraps a message of the replication core.
  static Item MakeItem(const std::string& log, const Message& message, T what) {
    Item item{.log = log, .what = std::move(what)};
    if (std::holds_alternative<Heartbeat>(message)) item.kind = SendKind::kHeartbeat;
    if (const auto* entries = std::get_if<Entries>(&message)) {
      item.kind = entries->catch_up ? SendKind::kCatchUp : SendKind::kEntries;
      item.bytes = entries->batch->bytes;
      item.records = {entries->batch->first_index, entries->batch->last_index(), entries->epoch};
    }
    return item;
  }

  explicit SendQueue(SendLimits limits) : limits_(limits) {}

  // False: the queue is full, and the item is dropped.
  bool Add(Item item) {
    switch (item.kind) {
      case SendKind::kEntries:
      case SendKind::kCatchUp: return AddEntries(std::move(item));
      case SendKind::kChunkContent:
        if (contents_.size() >= limits_.contents) return false;
        break;
      case SendKind::kHeartbeat:
        if (control_.size() >= limits_.small_messages) return false;
        break;
      case SendKind::kChunkAnswer:
      case SendKind::kLargeAnswer:
        if (answer_bytes_ + item.bytes > limits_.answer_bytes) return false;
        answer_bytes_ += item.bytes;
        break;
      case SendKind::kSmall: break;
    }
    Lane& lane = LaneOf(item);
    lane.push_back(std::move(item));
    return true;
  }

  // Returns the next item of this rank for which `may_go` is true; null if there is none.
  template <class MayGo>
  const Item* Next(SendRank rank, const MayGo& may_go) const {
    if (rank == SendRank::kControl || rank == SendRank::kContents) {
      const Lane& lane = rank == SendRank::kControl ? control_ : contents_;
      return !lane.empty() && may_go(lane.front()) ? &lane.front() : nullptr;
    }
    auto next = lanes_.upper_bound(last_turn_[static_cast<size_t>(rank)]);
    for (size_t i = 0; i < lanes_.size(); ++i, ++next) {
      if (next == lanes_.end()) next = lanes_.begin();
      const Item& first = next->second.front();
      if (first.rank() == rank && may_go(first)) return &first;
    }
    return nullptr;
  }
  // Returns the next item of any rank; null if there is none. `catch_up_may_go` is false while a
  // rate limit holds back Entries that were read from disk. It holds back nothing else.
  const Item* Next(bool catch_up_may_go) const {
    const auto may_go = [catch_up_may_go](const Item& item) {
      return catch_up_may_go || item.kind != SendKind::kCatchUp;
    };
    for (size_t rank = 0; rank < kSendRanks; ++rank) {
      if (const Item* next = Next(static_cast<SendRank>(rank), may_go)) return next;
    }
    return nullptr;
  }
  // Removes and returns the item that Next has just returned.
  Item Take(const Item& next) {
    Lane& lane = LaneOf(next);
    Item item = std::move(lane.front());
    lane.pop_front();
    if (item.kind == SendKind::kChunkAnswer || item.kind == SendKind::kLargeAnswer) {
      answer_bytes_ -= item.bytes;
    }
    if (item.has_records()) entries_bytes_ -= item.bytes;
    if (&lane == &control_ || &lane == &contents_) return item;
    std::string& last_turn = last_turn_[static_cast<size_t>(item.rank())];
    last_turn = item.lane();
    if (lane.empty()) lanes_.erase(last_turn);
    return item;
  }

  bool empty() const { return control_.empty() && lanes_.empty() && contents_.empty(); }
  bool HasRecords(const std::string& log) const { return lanes_.contains(log); }
  bool has_catch_up() const {
    const auto is_limited = [](const Item& item) { return item.kind == SendKind::kCatchUp; };
    return Next(SendRank::kCatchUp, is_limited) != nullptr;
  }
  size_t entries_bytes() const { return entries_bytes_; }

 private:
  using Lane = std::deque<Item>;
  static constexpr size_t kBacklogItems = 8;

  Lane& LaneOf(const Item& item) {
    if (item.rank() == SendRank::kControl) return control_;
    return item.rank() == SendRank::kContents ? contents_ : lanes_[std::string(item.lane())];
  }

  bool AddEntries(Item item) {
    if (entries_bytes_ != 0 && entries_bytes_ + item.bytes > limits_.entries_bytes) return false;
    entries_bytes_ += item.bytes;
    // A primary that has begun again from an earlier record sends all that follows once more: what
    // still waits from there on would arrive twice.
    Lane& lane = LaneOf(item);
    while (!lane.empty() && lane.back().records.first >= item.records.first) {
      entries_bytes_ -= lane.back().bytes;
      lane.pop_back();
    }
    item.in_backlog = lane.size() >= kBacklogItems;
    lane.push_back(std::move(item));
    return true;
  }

  SendLimits limits_;
  Lane control_, contents_;
  std::map<std::string, Lane> lanes_;  // by log, and "" for large answers; none is empty
  std::array<std::string, kSendRanks> last_turn_;  // for each rank, the lane whose turn was last
  size_t entries_bytes_ = 0;
  size_t answer_bytes_ = 0;
};

}  // namespace kembar
