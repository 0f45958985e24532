// SPDX-License-Identifier: Apache-2.0
// pack_fuzz.cc — any bytes as a pack: the reader returns only chunks that match their names. And
// any bytes between two sound entries hide neither of them.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/chunks/local_packs.h"
#include "node/chunks/pack_format.h"
#include "replicator/base/check.h"

namespace kembar {
namespace {

pack::Piece ParseAndCheck(const PackId& id, uint64_t at, std::string_view bytes, bool last) {
  pack::Piece piece = pack::Parse(id, at, bytes, last);
  CHECK(piece.next >= at && piece.next <= at + bytes.size());
  CHECK(!last || piece.next == at + bytes.size());
  uint64_t end = at;
  for (const pack::Entry& entry : piece.entries) {
    CHECK(entry.offset > end && entry.offset + entry.size <= piece.next);
    CHECK(Sha256({bytes.substr(entry.offset - at, entry.size)}) == entry.digest);
    end = entry.offset + entry.size;
  }
  return piece;
}

}  // namespace
}  // namespace kembar

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kembar;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const PackId id{"tebo", 1};
  ParseAndCheck(id, 0, input, /*last=*/true);
  ParseAndCheck(id, 0, input, /*last=*/false);
  pack::HasOtherVersion(input);
  if (const Result<PackId> named = PackOfPath(input); named.ok()) CHECK(PackPath(*named) == input);

  std::string bytes = pack::Header(id);
  const auto add = [&bytes](std::string_view chunk) {
    bytes += pack::EntryHeader(bytes.size(), Sha256({chunk}), chunk.size()).append(chunk);
  };
  add("before");
  bytes += input;
  add("behind");
  const pack::Piece whole = ParseAndCheck(id, 0, bytes, /*last=*/true);
  CHECK(whole.entries.size() >= 2 && whole.entries.front().digest == Sha256({"before"}));
  CHECK(whole.entries.back().digest == Sha256({"behind"}));
  // Read in two pieces, it has the same chunks.
  const std::string_view all = bytes;
  const pack::Piece first = ParseAndCheck(id, 0, all.substr(0, all.size() - size / 2), false);
  const pack::Piece second = ParseAndCheck(id, first.next, all.substr(first.next), true);
  CHECK(first.entries.size() + second.entries.size() == whole.entries.size());
  return 0;
}
