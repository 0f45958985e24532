// SPDX-License-Identifier: Apache-2.0
// endpoint.h — one node's end of a link that carries packets. Messages go in and packets come out,
// and the other way round. It does no I/O and reads no clock.
//
// An endpoint outlives its link. After Cut it serves the next link to the same run of the peer's
// program, and the parcels of records go on where they stopped.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "replicator/link/receiver.h"
#include "replicator/link/sender.h"

namespace kembar::link {

class Endpoint {
 public:
  // The numbers of its parcels begin at `now_us`, above those of any earlier endpoint.
  Endpoint(std::unique_ptr<Codec> codec, int64_t now_us);

  // False: the queue is full, and the message is dropped.
  bool Add(Sender::Queue::Item message) { return sender_.Add(std::move(message)); }
  // The next packet leaves even if the window is full. It shows that this end is alive.
  void KeepAlive() { link_.must_answer = true; }
  // Returns the packet to send now; empty if there is none. Call it again after each of the other
  // changes, and at sender().paused_until_us().
  std::string NextPacket(int64_t now_us, bool catch_up_may_go);

  // After an error of these two, the link must end, and the endpoint is of no further use.
  Status Receive(std::string_view packet, int64_t now_us);
  Result<std::string> NextMessage() { return receiver_.NextMessage(); }  // there must be one

  void Cut();

  // When whole messages last arrived on this link.
  int64_t whole_us() const { return link_.whole_us; }
  const Sender& sender() const { return sender_; }
  const Receiver& receiver() const { return receiver_; }

 private:
  struct LinkState {
    bool sent_kept = false, heard_kept = false, heard_resumed = false;
    std::optional<Parts> resumed;  // to be said in the next packet
    uint64_t unacknowledged = 0;   // packets
    bool must_answer = true;
    int64_t whole_us = 0;
  };

  const std::unique_ptr<Codec> codec_;
  Sender sender_;
  Receiver receiver_;
  LinkState link_;
};

}  // namespace kembar::link
