// SPDX-License-Identifier: Apache-2.0
// saved_ledgers.h — the ledgers of documents (replicator/content/ledger.h) in the database of
// chunks: how far each has read its log, and which record refers to which chunk. BlobStore
// describes the functions, and docs/internals/formats.md lists the keys.
//
// Thread-safety: every function from any thread. Only one thread saves the ledger of a log.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/chunks/blob_store.h"
#include "node/chunks/chunk_index.h"

namespace kembar::saved_ledgers {

Status Save(ChunkIndex* index, const std::string& log, const LedgerStep& step, uint64_t ordered_to);
Result<LedgerStep> Load(ChunkIndex* index, const std::string& log);
Status Unname(ChunkIndex* index, const std::string& log, std::span<const DocumentChunks> documents);
// Deletes the ledgers of all logs. They are made again from the logs.
Status DropAll(ChunkIndex* index);

Result<BlobStore::Named> NamedChunk(const RocksDatabase& db, const std::string& log,
                                    std::string_view from);
Result<std::vector<uint64_t>> DocumentsWith(const RocksDatabase& db, const blob::ChunkId& chunk);

}  // namespace kembar::saved_ledgers
