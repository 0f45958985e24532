// SPDX-License-Identifier: Apache-2.0
// limits.h — how large the messages between two programs may be, and how these limits depend on
// each other. The limits of a log's own records are in replicator/schema/limits.h.
#pragma once

#include <cstddef>

#include "replicator/schema/limits.h"

namespace kembar {

// The largest gRPC message that a node or a tool sends or accepts.
inline constexpr size_t kMessageBytesMax = size_t{64} << 20;

// How many calls may hold a thread at the same time. More such calls are refused.
inline constexpr int kCallThreadsMax = 2'048;

// The requests in one message of AppendStream.
inline constexpr int kAppendsInMessageMax = 1'024;

// All frames of one Entries message of a link, before compression.
inline constexpr size_t kEntriesBytesMax = size_t{48} << 20;

// What one request of Blob.Put, and of the calls with lists of chunks, may contain.
inline constexpr size_t kPutBytesMax = size_t{4} << 20;
inline constexpr int kDigestsMax = 65'536;

// The largest append may be added to a batch that is almost full.
static_assert(kAppendBytesMax + kBatchFullBytes <= kEntriesBytesMax);
// Frames that do not compress travel as they are. Beside them a message carries the history of the
// log's epochs and the length of each frame.
static_assert(kEntriesBytesMax + (size_t{16} << 20) <= kMessageBytesMax);
// A record can be read together with its frame: its payload is then in the message twice.
static_assert(2 * kPayloadBytesMax + (size_t{1} << 20) <= kMessageBytesMax);
static_assert(kChunkBytesMax <= kPutBytesMax);

}  // namespace kembar
