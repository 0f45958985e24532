// SPDX-License-Identifier: Apache-2.0
// pack_format.h — the bytes of a pack: a header, and then one entry for each chunk. An entry states
// its own offset, its size and its digest, so a reader finds every sound chunk also behind damage.
// docs/internals/formats.md has the layout.
//
// Thread-safety: every function from any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/chunks/pack_store.h"
#include "replicator/base/digest.h"
#include "replicator/schema/limits.h"

namespace kembar::pack {

// How much of a pack is read at once. The header and four of the largest entries fit into it.
inline constexpr size_t kPieceBytes = 4 * kChunkBytesMax + 4'096;

std::string Header(const PackId& pack);
// What stands before a chunk's content, in an entry that begins at the offset `at`.
std::string EntryHeader(uint64_t at, const Digest& digest, size_t size);

struct Entry {
  Digest digest{};
  uint64_t offset = 0;  // where the content begins
  uint64_t size = 0;
  bool operator==(const Entry&) const = default;
};

struct Piece {
  std::vector<Entry> entries;  // those whose content matches their digest
  uint64_t next = 0;           // where the next piece begins
  bool flawed = false;         // some bytes before `next` are not what a writer has put there
};

// `bytes` are those of the pack from `at` on, which is 0 or the `next` of a piece. `last`: the pack
// ends with them. Otherwise an unfinished entry at their end is left for the next piece.
Piece Parse(const PackId& pack, uint64_t at, std::string_view bytes, bool last);
// Whether these first bytes of a pack name another version of the layout.
bool HasOtherVersion(std::string_view bytes);

// The table of contents of a pack without a flaw. `entries` are all of its entries, in their order.
std::string EncodeTable(const PackId& pack, std::span<const Entry> entries);
// Nothing: the table is damaged, has another version, or is not that of this pack with this size.
std::optional<std::vector<Entry>> DecodeTable(const PackId& pack, uint64_t pack_bytes,
                                              std::string_view table);
// No table of a pack with this size is larger.
inline uint64_t TableBytesMax(uint64_t pack_bytes) { return pack_bytes + 2 * sizeof(Digest); }

// Like PackStore::Read, but zeros stand for what the medium cannot read.
Result<std::string> ReadAllThatIsLeft(PackStore* packs, const PackId& pack, uint64_t at,
                                      size_t bytes, PackRead how);
// Reads and parses the piece at `at` of a pack that should have `end` bytes. If the pack is
// shorter, the piece is flawed and is the last one. `bytes` gets what was read.
Result<Piece> ReadPiece(PackStore* packs, const PackId& pack, uint64_t at, uint64_t end,
                        std::string* bytes);

}  // namespace kembar::pack
