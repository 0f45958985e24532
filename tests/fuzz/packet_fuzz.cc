// SPDX-License-Identifier: Apache-2.0
// packet_fuzz.cc — the two ends of a link with packets, and their compression. The input chooses
// messages and cuts, and puts bytes of its own among the packets. An end must not crash, and must
// keep its limits. As long as no packet is forged, no end may refuse one or change a message.
#include <fuzzer/FuzzedDataProvider.h>

#include <array>
#include <memory>
#include <string>

#include "node/rpc/link_codec.h"
#include "replicator/base/check.h"
#include "replicator/link/endpoint.h"

namespace kembar::link {
namespace {

// Its size says what a message must contain.
std::string MessageOf(size_t size) {
  std::string message(size, 'x');
  for (size_t at = 0; at < size; at += 1 + size % 61) message[at] = static_cast<char>(at * at >> 3);
  return message;
}

class Pair {
 public:
  // False: an end has refused a packet, and so the link is over.
  bool Step(FuzzedDataProvider* bytes) {
    now_us_ += bytes->ConsumeIntegralInRange(0, 50'000);
    const size_t side = bytes->ConsumeBool() ? 1 : 0;
    Endpoint& from = ends_[side];
    Endpoint& to = ends_[1 - side];
    const int choice = bytes->ConsumeIntegralInRange(0, 15);
    if (choice == 0) {
      for (Endpoint& end : ends_) end.Cut();
      return true;
    }
    if (choice < 5) {
      Add(bytes, &from);
      return true;
    }
    std::string packet = from.NextPacket(now_us_, choice != 5);
    if (choice >= 14) {
      forged_ = true;
      const size_t at = bytes->ConsumeIntegralInRange<size_t>(0, packet.size());
      packet.replace(at, choice == 14 ? 1 : packet.npos, bytes->ConsumeRandomLengthString());
    }
    return packet.empty() || Deliver(packet, &to);
  }

 private:
  void Add(FuzzedDataProvider* bytes, Endpoint* to) {
    const auto kind = static_cast<SendKind>(
        bytes->ConsumeIntegralInRange(0, static_cast<int>(SendKind::kChunkContent)));
    const size_t size = bytes->ConsumeIntegralInRange<size_t>(1, 40'000);
    Sender::Queue::Item item{.kind = kind, .log = bytes->ConsumeBool() ? "a" : "b", .bytes = size};
    if (kind == SendKind::kEntries || kind == SendKind::kCatchUp) {
      const uint64_t index = bytes->ConsumeIntegralInRange<uint64_t>(1, 4);
      item.records = {index, index, 1};
    }
    item.what = [size] { return MessageOf(size); };
    to->Add(std::move(item));
  }

  bool Deliver(const std::string& packet, Endpoint* to) {
    Status status = to->Receive(packet, now_us_);
    CHECK(to->receiver().parts_bytes() <= Receiver::kPartsBytesMax);
    CHECK(to->receiver().parts().size() <= kOpenParcelsMax);
    while (status.ok() && to->receiver().has_message()) {
      const Result<std::string> message = to->NextMessage();
      status = message.status();
      if (!status.ok()) break;
      CHECK(forged_ ? message->size() <= kParcelBytesMax : *message == MessageOf(message->size()));
    }
    CHECK(status.ok() || forged_);
    return status.ok();
  }

  std::array<Endpoint, 2> ends_{Endpoint(std::make_unique<LinkCodec>(), 1),
                                Endpoint(std::make_unique<LinkCodec>(), 1)};
  int64_t now_us_ = 1;
  bool forged_ = false;
};

}  // namespace
}  // namespace kembar::link

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  FuzzedDataProvider bytes(data, size);
  kembar::link::Pair pair;
  while (bytes.remaining_bytes() > 0 && pair.Step(&bytes)) {
  }
  return 0;
}
