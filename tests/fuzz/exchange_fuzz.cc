// SPDX-License-Identifier: Apache-2.0
// exchange_fuzz.cc — the exchange of chunks, with peers that say anything about a few chunks. It
// must not crash, and it must save only contents that match their name.
#include <fuzzer/FuzzedDataProvider.h>

#include "replicator/base/check.h"
#include "replicator/content/exchange.h"

namespace kembar::blob {
namespace {

Event Choose(FuzzedDataProvider* bytes, uint64_t* ensures) {
  const auto below = [bytes](uint64_t end) {
    return bytes->ConsumeIntegralInRange<uint64_t>(0, end - 1);
  };
  const auto number = [&] { return below(8) == 7 ? below(UINT64_MAX) : below(8); };
  const std::string peer = bytes->ConsumeBool() ? "tebo" : "padang";
  const std::string log = bytes->ConsumeBool() ? "one" : "other";
  const std::string content(1 + below(6), 'x');
  const Digest digest = Sha256({content});
  switch (below(16)) {
    case 0: return PeerUp{peer};
    case 1: return PeerDown{peer};
    case 2: return Tick{below(3)};
    case 3: return Fetch{log, {digest}, {"tebo", "padang"}};
    case 4: return Ensure{++*ensures, log, {digest}, {"tebo", "padang"}, below(3)};
    case 5: return GiveUp{number()};
    case 6: return LookupDone{peer, log, {}, {digest}};
    case 7: return Loaded{peer, {log, digest}, std::make_shared<std::string>(content)};
    case 8:
      return Saved{{log, digest},
                   bytes->ConsumeBool() ? Status() : Status(Code::kFull, Msg("full"))};
    case 9: return Received{peer, Offer{log, {digest}}};
    case 10: return Received{peer, Request{log, {digest}, number()}};
    case 11: return Received{peer, NotHeld{log, {digest}}};
    case 12: return Received{peer, Held{log, {digest}}};
    case 13: return Received{peer, PieceAck{number()}};
    case 14: return Received{peer, DiskFull{}};
    default:
      return Received{
          peer, Piece{{log, digest}, number(), number(), std::string(below(7), 'x'), number()}};
  }
}

void Run(FuzzedDataProvider bytes) {
  Exchange exchange;
  uint64_t ensures = 0;
  for (int64_t now_us = 1; bytes.remaining_bytes() > 0;
       now_us += 1 << bytes.ConsumeIntegralInRange(0, 27)) {
    for (const Action& action : exchange.Step(Choose(&bytes, &ensures), now_us)) {
      const auto* const save = std::get_if<Save>(&action);
      CHECK(save == nullptr || Sha256({*save->chunk}) == save->id.digest);
    }
  }
}

}  // namespace
}  // namespace kembar::blob

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  kembar::blob::Run({data, size});
  return 0;
}
