// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/pack_format.h"

#include <algorithm>

#include "replicator/base/bytes.h"

namespace kembar::pack {
namespace {

constexpr std::string_view kPackMagic = "kembar pack ";
constexpr std::string_view kPackVersion = "1\n";
constexpr std::string_view kTableMagic = "kembar toc 1\n";
constexpr std::string_view kEntryMagic = "CHNK";
constexpr size_t kEntryHeaderBytes = kEntryMagic.size() + 4 + 8 + sizeof(Digest);
constexpr size_t kSalvageBytes = size_t{16} << 10;

enum class EntryState : uint8_t { kSound, kUnfinished, kBad };

EntryState ParseEntry(uint64_t at, std::string_view bytes, Entry* entry) {
  if (bytes.size() < kEntryHeaderBytes) return EntryState::kUnfinished;
  ByteReader in(bytes);
  if (in.Raw(kEntryMagic.size()) != kEntryMagic) return EntryState::kBad;
  entry->size = in.U32();
  if (in.U64() != at || entry->size == 0 || entry->size > kChunkBytesMax) return EntryState::kBad;
  entry->digest = DigestFromBytes(in.Raw(sizeof(Digest)));
  entry->offset = at + kEntryHeaderBytes;
  const std::string_view content = in.Raw(entry->size);
  if (!in.ok()) return EntryState::kUnfinished;
  return Sha256({content}) == entry->digest ? EntryState::kSound : EntryState::kBad;
}

}  // namespace

std::string Header(const PackId& pack) {
  std::string header;
  ByteWriter out(&header);
  out.Raw(kPackMagic);
  out.Raw(kPackVersion);
  out.Str(pack.log);
  out.U64(pack.number);
  return header;
}

std::string EntryHeader(uint64_t at, const Digest& digest, size_t size) {
  std::string header;
  ByteWriter out(&header);
  out.Raw(kEntryMagic);
  out.U32(static_cast<uint32_t>(size));
  out.U64(at);
  out.Raw(AsBytes(digest));
  return header;
}

Piece Parse(const PackId& pack, uint64_t at, std::string_view bytes, bool last) {
  Piece piece;
  size_t done = 0;
  if (at == 0) {
    const std::string header = Header(pack);
    piece.flawed = !bytes.starts_with(header);
    if (!piece.flawed) done = header.size();
  }
  while (done < bytes.size()) {
    Entry entry;
    const EntryState state = ParseEntry(at + done, bytes.substr(done), &entry);
    if (state == EntryState::kUnfinished && !last) break;
    if (state == EntryState::kSound) {
      piece.entries.push_back(entry);
      done += kEntryHeaderBytes + entry.size;
      continue;
    }
    // The size may be the damaged part, so the next entry is searched. Its magic may be cut in two.
    piece.flawed = true;
    const size_t unsure = last ? 0 : kEntryMagic.size() - 1;
    done = std::min(bytes.find(kEntryMagic, done + 1), bytes.size() - unsure);
  }
  piece.next = at + done;
  return piece;
}

bool HasOtherVersion(std::string_view bytes) {
  if (!bytes.starts_with(kPackMagic)) return false;
  const std::string_view rest = bytes.substr(kPackMagic.size());
  const size_t digits = rest.find_first_not_of("0123456789");
  return digits != 0 && digits != rest.npos && rest[digits] == '\n' &&
         !rest.starts_with(kPackVersion);
}

std::string EncodeTable(const PackId& pack, std::span<const Entry> entries) {
  std::string table;
  ByteWriter out(&table);
  out.Raw(kTableMagic);
  out.Str(pack.log);
  out.U64(pack.number);
  for (const Entry& entry : entries) {
    out.Varint(entry.size);
    out.Raw(AsBytes(entry.digest));
  }
  out.Raw(AsBytes(Sha256({table})));
  return table;
}

// The entries of a pack follow each other without a gap, so their sizes give all offsets.
std::optional<std::vector<Entry>> DecodeTable(const PackId& pack, uint64_t pack_bytes,
                                              std::string_view table) {
  if (table.size() < sizeof(Digest)) return std::nullopt;
  const std::string_view body = table.substr(0, table.size() - sizeof(Digest));
  ByteReader in(body);
  if (!table.ends_with(AsBytes(Sha256({body}))) || in.Raw(kTableMagic.size()) != kTableMagic ||
      in.Str() != pack.log || in.U64() != pack.number) {
    return std::nullopt;
  }
  std::vector<Entry> entries;
  uint64_t end = Header(pack).size();
  while (!in.AtEnd()) {
    const uint64_t size = in.Varint();
    const std::string_view digest = in.Raw(sizeof(Digest));
    if (!in.ok() || size == 0 || size > kChunkBytesMax) return std::nullopt;
    entries.push_back({DigestFromBytes(digest), end + kEntryHeaderBytes, size});
    end += kEntryHeaderBytes + size;
  }
  if (end != pack_bytes) return std::nullopt;
  return entries;
}

Result<std::string> ReadAllThatIsLeft(PackStore* packs, const PackId& pack, uint64_t at,
                                      size_t bytes, PackRead how) {
  Result<std::string> whole = packs->Read(pack, at, bytes, how);
  if (whole.status().code() != Code::kCorrupt) return whole;
  std::string left;
  while (left.size() < bytes) {
    const size_t wanted = std::min(kSalvageBytes, bytes - left.size());
    const Result<std::string> part = packs->Read(pack, at + left.size(), wanted, how);
    if (!part.ok() && part.status().code() != Code::kCorrupt) return part.status();
    left += part.ok() ? *part : std::string(wanted, '\0');
    if (part.ok() && part->size() < wanted) break;
  }
  return left;
}

Result<Piece> ReadPiece(PackStore* packs, const PackId& pack, uint64_t at, uint64_t end,
                        std::string* bytes) {
  const size_t wanted = std::min<uint64_t>(kPieceBytes, end - at);
  ASSIGN_OR_RETURN(*bytes, ReadAllThatIsLeft(packs, pack, at, wanted, PackRead::kFresh));
  const bool is_short = bytes->size() < wanted;
  Piece piece = Parse(pack, at, *bytes, is_short || at + wanted == end);
  if (is_short) {
    piece.flawed = true;
    piece.next = end;
  }
  return piece;
}

}  // namespace kembar::pack
