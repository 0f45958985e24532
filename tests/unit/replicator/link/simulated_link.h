// SPDX-License-Identifier: Apache-2.0
// simulated_link.h — two ends of a link, and a network between with a rate, a round trip, jitter
// and loss. Time is virtual, and a seed decides all chance.
//
// TCP runs below a link. So a lost segment arrives a little more than a round trip later, and holds
// up all that follows it. The queue before the link has no limit.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "replicator/link/endpoint.h"
#include "tests/sim/random.h"
#include "tests/unit/assert_ok.h"

namespace kembar::link {

// It compresses nothing, so that a test knows how many bytes a message takes.
class PlainCodec final : public Codec {
 public:
  void Stream(std::string_view plain, std::string* packet) override { *packet += plain; }
  Result<std::string> Unstream(std::string_view packed) override { return std::string(packed); }
  void EndStreams() override {}
  bool Pack(std::string_view /*plain*/, std::string* /*packed*/) override { return false; }
  Result<std::string> Unpack(std::string_view /*packed*/, size_t /*size*/) override {
    return Status(Code::kCorrupt, Msg("nothing is compressed here"));
  }
};

struct LinkShape {
  int64_t mbit = 5;
  int64_t trip_ms = 30;
  int64_t jitter_ms = 0;  // the round trip is up to so much shorter or longer
  uint32_t loss_percent = 0;
};

class SimulatedLink {
 public:
  struct Arrival {
    std::string name;  // the message up to its first space
    size_t bytes = 0;
    int64_t at_us = 0;
  };
  struct End {
    std::unique_ptr<Endpoint> endpoint;
    std::vector<Arrival> arrived;
    size_t arrived_bytes = 0;  // of the packets that came to this end
    int64_t link_free_us = 0, last_arrival_us = 0, wake_us = 0;
  };

  SimulatedLink(const LinkShape& link_shape, uint64_t seed) : shape(link_shape), random(seed) {
    Restart(&near);
    Restart(&far);
  }

  // A message of `bytes` bytes that begins with `name`. It carries record `index`, if that is not
  // 0.
  void Send(End* from, SendKind kind, const std::string& log, uint64_t index,
            const std::string& name, size_t bytes) {
    Sender::Queue::Item item{.kind = kind, .log = log, .records = {index, index, 1}};
    if (index != 0) item.bytes = bytes;
    item.what = [name, bytes] { return Content(name, bytes); };
    EXPECT_TRUE(from->endpoint->Add(std::move(item)));
    Write(from);
  }
  // Keeps contents of documents waiting at this end from now on.
  void Upload(End* from) {
    for (int i = 0; i < 64; ++i) AddContents(from);
    Write(from);
  }

  void After(int64_t delay_us, std::function<void()> act) {
    events_.emplace(now_us + delay_us, std::move(act));
  }
  void Run(int64_t for_us) {
    const int64_t until_us = now_us + for_us;
    while (!events_.empty() && events_.begin()->first <= until_us) {
      const auto event = events_.extract(events_.begin());
      now_us = event.key();
      event.mapped()();
    }
    now_us = until_us;
  }
  // What is in transit is lost, and a new link begins.
  void Cut() {
    ++link_;
    for (End* end : {&near, &far}) {
      end->endpoint->Cut();
      end->link_free_us = end->last_arrival_us = now_us;
    }
    Write(&near);
    Write(&far);
  }
  // This end forgets everything. Cut the link after it.
  void Restart(End* end) {
    end->endpoint = std::make_unique<Endpoint>(std::make_unique<PlainCodec>(), now_us);
  }
  // The share of the link that this many bytes take in this time.
  double Use(size_t bytes, int64_t time_us) const {
    return static_cast<double>(bytes) * 8 / static_cast<double>(shape.mbit * time_us);
  }

  LinkShape shape;
  sim::Random random;
  int64_t now_us = 1'000'000;
  End near, far;

 private:
  static constexpr size_t kSegmentBytes = 1'448;

  // A piece that is missing, doubled or in the wrong place changes the marks.
  static std::string Content(const std::string& name, size_t bytes) {
    std::string content = name + " ";
    for (size_t mark = 1; content.size() < bytes; ++mark) {
      content += std::to_string(mark);
      content.append(997, name.back());
    }
    content.resize(std::max(bytes, name.size() + 1));
    return content;
  }

  void AddContents(End* from) {
    from->endpoint->Add({.kind = SendKind::kChunkContent, .what = [this, from] {
                           After(0, [this, from] { AddContents(from); });
                           return Content("piece", 32 << 10);
                         }});
  }

  void Write(End* from) {
    for (;;) {
      std::string packet = from->endpoint->NextPacket(now_us, true);
      if (packet.empty()) break;
      Transmit(from, std::move(packet));
    }
    const auto until_us = from->endpoint->sender().paused_until_us();
    if (!until_us || from->wake_us > now_us) return;
    from->wake_us = *until_us + random.Between(0, 1'000);  // timers are late
    After(from->wake_us - now_us, [this, from] { Write(from); });
  }

  void Transmit(End* from, std::string packet) {
    for (size_t at = 0; at < packet.size(); at += kSegmentBytes) {
      const auto bits = static_cast<int64_t>(8 * std::min(kSegmentBytes, packet.size() - at));
      from->link_free_us = std::max(from->link_free_us, now_us) + bits / shape.mbit;
      int64_t delay_us = 500 * shape.trip_ms;
      delay_us += random.Between(-500 * shape.jitter_ms, 500 * shape.jitter_ms);
      if (random.Percent(shape.loss_percent)) delay_us += 1'300 * shape.trip_ms;
      from->last_arrival_us = std::max(from->last_arrival_us, from->link_free_us + delay_us);
    }
    End* const to = from == &near ? &far : &near;
    After(from->last_arrival_us - now_us, [this, to, of_link = link_, bytes = std::move(packet)] {
      if (of_link == link_) Receive(to, bytes);
    });
  }

  void Receive(End* to, const std::string& packet) {
    to->arrived_bytes += packet.size();
    const Status received = to->endpoint->Receive(packet, now_us);
    ASSERT_OK(received);
    while (to->endpoint->receiver().has_message()) {
      const std::string message = *to->endpoint->NextMessage();
      const std::string name = message.substr(0, message.find(' '));
      EXPECT_TRUE(message == Content(name, message.size())) << name << " was changed";
      to->arrived.push_back({name, message.size(), now_us});
    }
    Write(to);
  }

  std::multimap<int64_t, std::function<void()>> events_;
  uint64_t link_ = 1;
};

}  // namespace kembar::link
