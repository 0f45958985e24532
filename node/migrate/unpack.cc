// SPDX-License-Identifier: Apache-2.0
#include "node/migrate/unpack.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "node/chunks/blob_store.h"
#include "node/chunks/chunk_index.h"
#include "node/chunks/local_packs.h"
#include "node/chunks/pack_format.h"
#include "node/chunks/pack_recovery.h"

namespace kembar::migrate {
namespace {

constexpr size_t kUnpackBufferBytes = size_t{32} << 20;

Status CannotUnpack(const Msg& why) {
  return {Code::kPrecondition, why,
          Msg("start this version of the node, let kembarctl verify pass, and try again; a node "
              "that keeps its packs in a bucket cannot go back")};
}

Status CheckAllPacksAreHere(const ChunkIndex& index, const std::vector<PackInfo>& local) {
  ASSIGN_OR_RETURN(const bool unlisted, PackRecovery::IsUnlisted(index.db()));
  if (unlisted) return CannotUnpack(Msg("the node does not know all its packs yet"));
  for (const IndexedPack& pack : index.Packs()) {
    // An earlier run may have been killed just after it had deleted a pack. That one is wasteful.
    if (pack.wasteful || std::ranges::binary_search(local, pack.id, {}, &PackInfo::id)) continue;
    return CannotUnpack(Msg("pack {} is not on this machine", {PackPath(pack.id)}));
  }
  return {};
}

Status UnpackEntry(ChunkIndex* index, const blob::ChunkId& chunk, std::string_view content) {
  ASSIGN_OR_RETURN(const auto before, index->Find(chunk));
  // A chunk that the index lacks may never get a record, so it gets a lease (chunk_rule.h).
  if (!before) index->MarkUnnamed(chunk);
  index->Change(chunk, before, ChunkLocation{.size = content.size()});
  index->Add([&](rocksdb::WriteBatch* batch) {
    batch->Put(index->db().family(Family::kChunks), ChunkKey(chunk), content);
  });
  return {};
}

// A flaw behind the part that the index covers is a write that a crash has torn.
Status UnpackOne(ChunkIndex* index, PackStore* packs, const PackInfo& pack) {
  const uint64_t needed = pack.bytes + 4 * kUnpackBufferBytes;
  ASSIGN_OR_RETURN(const uint64_t free, FreeBytesAt(index->db().dir()));
  if (free < needed) {
    return {Code::kFull, Msg("the work needs {} MiB of free disk space", {needed >> 20}),
            Msg("free up disk space, and type the command again")};
  }
  const uint64_t covered = index->FindPack(pack.id).value_or(IndexedPack()).bytes;
  std::string bytes;
  for (uint64_t at = 0; at < std::max(covered, pack.bytes);) {
    const uint64_t end = at < covered ? covered : pack.bytes;
    ASSIGN_OR_RETURN(const pack::Piece piece, pack::ReadPiece(packs, pack.id, at, end, &bytes));
    if (piece.flawed && (at < covered || pack.sealed)) {
      return CannotUnpack(Msg("pack {} is damaged", {PackPath(pack.id)}));
    }
    for (const pack::Entry& entry : piece.entries) {
      RETURN_IF_ERROR(UnpackEntry(index, {pack.id.log, entry.digest},
                                  std::string_view(bytes).substr(entry.offset - at, entry.size)));
    }
    RETURN_IF_ERROR(index->Save());
    at = piece.next;
  }
  RETURN_IF_ERROR(packs->Delete(pack.id));
  index->ForgetPack(pack.id);
  return index->Save();
}

}  // namespace

Status Unpack(const std::string& dir) {
  ASSIGN_OR_RETURN(const auto db,
                   RocksDatabase::Open(ChunkDatabaseOptions(dir, kUnpackBufferBytes)));
  ChunkIndex index(db.get());
  RETURN_IF_ERROR(index.Load(/*rescued=*/false));
  ASSIGN_OR_RETURN(const auto packs, OpenLocalPacks(dir + kPacksFolder));
  const std::vector<PackInfo> local = packs->ListLocal();
  RETURN_IF_ERROR(CheckAllPacksAreHere(index, local));
  for (const PackInfo& pack : local) RETURN_IF_ERROR(UnpackOne(&index, packs.get(), pack));
  Status left;
  RETURN_IF_ERROR(index.Scan({}, {}, [&left](const HeldChunk& chunk) {
    if (chunk.location.pack == 0) return true;
    left = CannotUnpack(Msg("pack {} is missing", {PackPath({chunk.id.log, chunk.location.pack})}));
    return false;
  }));
  RETURN_IF_ERROR(left);
  for (const IndexedPack& pack : index.Packs()) index.ForgetPack(pack.id);
  return index.ForbidPacks();
}

}  // namespace kembar::migrate
