// SPDX-License-Identifier: Apache-2.0
// sender.h — the scheduler of a link. It decides what the next packet carries, and when it leaves.
//
// Control messages and small batches of new records go first, and whole. They are compressed as one
// stream. Everything else is a parcel: it is compressed by itself, and travels in pieces. New
// records come before catch-up, and catch-up before contents of documents. Parcels of one rank take
// turns, piece by piece. Small batches of a log that has a backlog come between the parcels of new
// records and catch-up. What was passed by four pieces' worth of bytes sends one piece, so that
// nothing starves. The messages of one lane (replicator/core/send_queue.h) arrive in order.
//
// One window (window.h) counts all bytes. Pieces fill it. Whole messages may exceed it a little, so
// that they need not wait for an acknowledgement.
//
// When the link is cut, parcels of records are kept. The next link sends only what the peer lacks
// of them. The replica sends these records again, and the sender drops that copy.
//
// Thread-safety: none.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "replicator/core/send_queue.h"
#include "replicator/link/packet.h"
#include "replicator/link/window.h"

namespace kembar::link {

class Sender {
 public:
  // Returns the bytes of a message. It is called at most once, when the message begins to leave.
  using Encode = std::function<std::string()>;
  using Queue = SendQueue<Encode>;

  // `codec` outlives this object. No earlier parcel for this peer had `first_parcel` or more.
  Sender(Codec* codec, uint64_t first_parcel) : codec_(codec), next_parcel_(first_parcel) {}

  // False: the queue is full, and the item is dropped.
  bool Add(Queue::Item item);
  // Appends a body to the head in `packet`. False: nothing may leave now.
  bool Fill(int64_t now_us, bool catch_up_may_go, std::string* packet);
  // If Fill has returned false only because it was too early: when to call it again.
  std::optional<int64_t> paused_until_us() const { return paused_until_us_; }
  Status Acknowledged(uint64_t packets, int64_t now_us);

  // The link has ended. On the next one, no parcel begins until Resume is called.
  void Cut();
  // Takes what the peer has kept, and returns the parcels that go on.
  Parts Resume(const Parts& kept);

  // Whether the last heartbeat of this log went ahead of records: see Position::overtook.
  bool Overtook(const std::string& log) const { return overtaken_.contains(log); }
  // When the oldest packet left that is not acknowledged. INT64_MAX: there is none.
  int64_t waits_since_us() const {
    return flights_.empty() ? INT64_MAX : flights_.front().flight.sent_us;
  }
  uint64_t packets() const { return packets_; }
  const Queue& queue() const { return queue_; }
  const Window& window() const { return window_; }

 private:
  // What a packet carries, by falling priority. kPrompt: control messages and small batches of new
  // records. kBacklog: small batches of a log that has many waiting. Both travel whole.
  enum class Load : uint8_t { kPrompt, kNewPieces, kBacklog, kCatchUpPieces, kContentPieces };
  static constexpr std::array kLoadsInWindow = {Load::kNewPieces, Load::kBacklog,
                                                Load::kCatchUpPieces, Load::kContentPieces};
  static SendRank RankOf(Load load);

  struct Parcel {
    uint64_t id = 0;
    SendRank rank = SendRank::kNew;
    std::string lane;
    RecordRange records;
    bool large = false;
    std::string bytes;
    size_t plain_size = 0;     // 0: it is not compressed
    size_t sent = 0;           // bytes
    uint64_t last_packet = 0;  // the number of the packet with its last piece
  };
  struct SentPacket {
    Flight flight;
    bool answer_now = false;
  };
  // What may leave in one call of Fill.
  struct Turn {
    int64_t now_us = 0;
    bool catch_up_may_go = false;
  };

  bool IsResumedCopy(const Queue::Item& item);
  bool IsOpenCopy(const Queue::Item& item) const;
  bool IsBusy(const Queue::Item& item) const;
  const Queue::Item* NextParcel(SendRank rank, const Turn& turn);
  const Queue::Item* NextWhole(bool in_backlog) const;
  bool Waits(Load load, const Turn& turn);
  bool Send(Load load, const Turn& turn, std::string* packet);
  Body AppendWhole(Load load, int64_t now_us, std::string* packet);
  Body AppendPieces(SendRank rank, Turn turn, std::string* packet);
  void Begin(SendRank rank, const Queue::Item& item, int64_t now_us);

  Codec* const codec_;
  uint64_t next_parcel_;
  Queue queue_{{}};
  Window window_;
  bool streams_ = false;     // the link has carried new records, so its messages are compressed
  bool knows_kept_ = false;  // Resume was called for this link
  bool round_trip_is_short_ = false;
  std::optional<int64_t> paused_until_us_;

  std::list<Parcel> open_;    // begun and not all sent, in the order of their turns
  std::list<Parcel> unsure_;  // records of which the peer may have only a part
  std::map<std::string, RecordRange> resumed_;  // by log, until the replica has sent them again
  std::set<std::string> overtaken_;
  // For each Load, the bytes that went ahead while it waited.
  std::array<size_t, 1 + kLoadsInWindow.size()> passed_{};

  std::deque<SentPacket> flights_;
  size_t in_flight_ = 0;  // Invariant: the sum of the bytes in flights_
  uint64_t packets_ = 0;  // how many were sent with a body
  int64_t sent_us_ = 0;   // when the last of these left
};

}  // namespace kembar::link
