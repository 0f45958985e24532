// SPDX-License-Identifier: Apache-2.0
// old_chunks.h — the migration of the chunks that version 0.1.0 has put into blob files of RocksDB.
// The index gives such a chunk pack 0. BlobStore::Open runs this after it has rescued the database,
// and before anybody reads a chunk, so no other code knows these chunks.
//
// Thread-safety: none.
#pragma once

#include <cstdint>

#include "node/chunks/chunk_index.h"
#include "node/chunks/pack_store.h"
#include "node/store/rescue.h"

namespace kembar {

// Moves the old chunks into packs, and deletes their blob files. It may be killed at any point. A
// chunk that cannot be read is set aside, so it is fetched again. kFull: the chunks that are left
// do not fit into `free_bytes`, and nothing was changed.
Status MoveOldChunks(ChunkIndex* index, DatabaseRescue* files, PackStore* local,
                     uint64_t pack_bytes, uint64_t free_bytes);

}  // namespace kembar
