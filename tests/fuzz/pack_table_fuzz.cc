// SPDX-License-Identifier: Apache-2.0
// pack_table_fuzz.cc — any bytes as the table of contents of a pack, also with a right checksum: a
// table that counts names only places inside its pack, and no two of them overlap.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/chunks/pack_format.h"
#include "replicator/base/bytes.h"
#include "replicator/base/check.h"

namespace kembar {
namespace {

void DecodeAndCheck(const PackId& id, uint64_t pack_bytes, std::string_view table) {
  const auto entries = pack::DecodeTable(id, pack_bytes, table);
  if (!entries) return;
  uint64_t end = pack::Header(id).size();
  for (const pack::Entry& entry : *entries) {
    CHECK(entry.offset > end && entry.size > 0 && entry.size <= kChunkBytesMax);
    end = entry.offset + entry.size;
  }
  CHECK(end == pack_bytes && table.size() <= pack::TableBytesMax(pack_bytes));
  CHECK(pack::DecodeTable(id, pack_bytes, pack::EncodeTable(id, *entries)) == entries);
}

}  // namespace
}  // namespace kembar

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kembar;
  ByteReader in(std::string_view(reinterpret_cast<const char*>(data), size));
  const PackId id{"tebo", 1};
  const uint64_t pack_bytes = in.Varint();
  DecodeAndCheck(id, pack_bytes, in.rest());
  std::string head = pack::EncodeTable(id, {});
  head.resize(head.size() - sizeof(Digest));
  for (std::string table : {std::string(), head}) {
    table += in.rest();
    table += AsBytes(Sha256({table}));
    DecodeAndCheck(id, pack_bytes, table);
  }
  return 0;
}
