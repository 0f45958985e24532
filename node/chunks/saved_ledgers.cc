// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/saved_ledgers.h"

#include <map>
#include <utility>

#include "node/store/format.h"

namespace kembar::saved_ledgers {
namespace {

// After its log, a ledger's key holds a chunk's name and the index of a record that refers to it.
constexpr size_t kReferenceBytes = sizeof(Digest) + sizeof(uint64_t);

}  // namespace

// One atomic batch holds the references, the ends of their chunks' marks (chunk_rule.h) and the
// ledger's position. So no crash leaves a chunk with neither a mark nor a reference. After a
// truncation (`cut`), the references of the records beyond the position go.
Status Save(ChunkIndex* index, const std::string& log, const LedgerStep& step,
            uint64_t ordered_to) {
  const RocksDatabase& db = index->db();
  const std::string prefix = keys::LogPrefix(log);
  std::vector<std::string> cut;
  if (step.cut) {
    PrefixScan saved(db, Family::kLedger, prefix);
    for (saved.SeekToFirst(); saved.Valid(); saved.Next()) {
      if (saved.rest().size() == kReferenceBytes && saved.Number() > step.position.index) {
        cut.emplace_back(saved.key());
      }
    }
    RETURN_IF_ERROR(saved.status());
  }
  index->Add([&](rocksdb::WriteBatch* batch) {
    rocksdb::ColumnFamilyHandle* const family = db.family(Family::kLedger);
    for (const std::string& key : cut) batch->Delete(family, key);
    for (const DocumentChunks& document : step.documents) {
      for (const Digest& digest : document.chunks) {
        batch->Put(family, keys::WithNumber(ChunkKey({log, digest}), document.index), {});
        // An open erasure may remove the records up to `ordered_to`. They leave the marks alone,
        // which may protect the chunks for a newer upload.
        if (!RecordEndsMarks(document.index, ordered_to)) continue;
        batch->Delete(db.family(Family::kUnnamed), UnnamedKey({log, digest}));
        batch->Delete(db.family(Family::kUnnamed), ClaimKey({log, digest}));
      }
    }
    batch->Put(family, prefix, EncodeLedgerPosition(step.position));
  });
  return index->Save();
}

// References and index are in the same order, so one pass over both finds the missing chunks.
Result<LedgerStep> Load(ChunkIndex* index, const std::string& log) {
  RETURN_IF_ERROR(index->Save());
  LedgerStep ledger;
  std::map<uint64_t, std::vector<Digest>> missing;
  size_t references = 0;
  PrefixScan saved(index->db(), Family::kLedger, keys::LogPrefix(log));
  PrefixScan held(index->db(), Family::kChunkSizes, keys::LogPrefix(log));
  held.SeekToFirst();
  for (saved.SeekToFirst(); saved.Valid(); saved.Next()) {
    if (saved.rest().empty()) {
      ASSIGN_OR_RETURN(ledger.position, DecodeLedgerPosition(saved.value()));
      continue;
    }
    if (saved.rest().size() != kReferenceBytes) {
      return Status(Code::kCorrupt, Msg("a ledger of documents is malformed"));
    }
    const std::string_view digest = saved.rest().substr(0, sizeof(Digest));
    while (held.Valid() && held.rest() < digest) held.Next();
    if (held.Valid() && held.rest() == digest) continue;
    ledger.unread.insert(saved.Number());
    if (++references <= kOpenChunksMax) missing[saved.Number()].push_back(DigestFromBytes(digest));
  }
  RETURN_IF_ERROR(saved.status());
  RETURN_IF_ERROR(held.status());
  // Too many chunks are missing to keep them in memory. Then only their records are listed.
  if (references > kOpenChunksMax) return ledger;
  ledger.unread = {};
  for (auto& [document, chunks] : missing) {
    ledger.documents.push_back({document, std::move(chunks)});
  }
  return ledger;
}

Status Unname(ChunkIndex* index, const std::string& log,
              std::span<const DocumentChunks> documents) {
  index->Add([&](rocksdb::WriteBatch* batch) {
    for (const DocumentChunks& document : documents) {
      for (const Digest& digest : document.chunks) {
        batch->Delete(index->db().family(Family::kLedger),
                      keys::WithNumber(ChunkKey({log, digest}), document.index));
      }
    }
  });
  return index->Save();
}

Status DropAll(ChunkIndex* index) {
  index->Add([index](rocksdb::WriteBatch* batch) {
    batch->DeleteRange(index->db().family(Family::kLedger), "", "\xff\xff");
  });
  return index->Save();
}

Result<BlobStore::Named> NamedChunk(const RocksDatabase& db, const std::string& log,
                                    std::string_view from) {
  const std::string prefix = keys::LogPrefix(log);
  PrefixScan saved(db, Family::kLedger, prefix);
  // The search wraps around. The zero byte skips the key of the ledger's position.
  for (const std::string& start : {prefix + std::string(from), prefix + '\0'}) {
    saved.Seek(start);
    RETURN_IF_ERROR(saved.status());
    if (!saved.Valid() || saved.rest().size() != kReferenceBytes) continue;
    return BlobStore::Named{DigestFromBytes(saved.rest().substr(0, sizeof(Digest))),
                            saved.Number()};
  }
  return Status(Code::kNotFound, Msg("log {} names no documents", {log}));
}

Result<std::vector<uint64_t>> DocumentsWith(const RocksDatabase& db, const blob::ChunkId& chunk) {
  std::vector<uint64_t> documents;
  PrefixScan saved(db, Family::kLedger, ChunkKey(chunk), nullptr, /*cache=*/true);
  for (saved.SeekToFirst(); saved.Valid(); saved.Next()) documents.push_back(saved.Number());
  RETURN_IF_ERROR(saved.status());
  return documents;
}

}  // namespace kembar::saved_ledgers
