// SPDX-License-Identifier: Apache-2.0
// limits.h — how large the parts of a log may be, and how these limits depend on each other.
//
// All are in bytes unless their name says otherwise. The limits of messages between two programs
// are derived from these.
#pragma once

#include <cstddef>
#include <cstdint>

namespace kembar {

// The id of a log, which is a part of keys, URLs, metrics and file names.
inline constexpr size_t kLogIdBytesMax = 255;

// Each text of a record: source, package, item, title, value, unit and key.
inline constexpr size_t kNameBytesMax = 1'024;
inline constexpr size_t kPayloadBytesMax = size_t{16} << 20;
// How many documents one record may refer to.
inline constexpr size_t kRecordDocumentsMax = 64;
// A frame's fixed fields and the lengths of its texts.
inline constexpr size_t kFrameOverheadMax = 64;
// All records of one append. They are written together and travel in one message.
inline constexpr size_t kAppendBytesMax = size_t{32} << 20;
// A primary collects appends in one batch of frames, until the batch has at least this size.
inline constexpr size_t kBatchFullBytes = size_t{1} << 20;

// A file's path below its directory, before it is encoded: PATH_MAX of Linux.
inline constexpr size_t kPathBytesMax = 4'096;
// Documents are cut into chunks of this size. The last chunk may be shorter.
inline constexpr size_t kChunkBytesMax = size_t{1} << 20;
inline constexpr uint64_t kDocumentChunksMax = 60'000;
inline constexpr uint64_t kDocumentBytesMax = kDocumentChunksMax * kChunkBytesMax;
// The payload of a document's record. It lists the SHA-256 of every chunk.
inline constexpr size_t kDocumentPayloadMax = size_t{4} << 20;

// Large objects of PostgreSQL, and payloads that are too large for a record, are recorded in parts
// of this size. The last part may be shorter.
inline constexpr size_t kPartBytes = size_t{1} << 20;

static_assert((7 + kRecordDocumentsMax) * (kNameBytesMax + 2) + kPayloadBytesMax +
                      kFrameOverheadMax <=
                  kAppendBytesMax,
              "the largest record fits into one append");
static_assert(kPartBytes <= kPayloadBytesMax);
static_assert(kDocumentPayloadMax <= kPayloadBytesMax);
// A chunk takes 64 hexadecimal digits, two quotes and a comma. Encoding turns one byte of a path
// into three characters, and one byte of the source's name into six. The rest is keys and numbers.
static_assert(67 * kDocumentChunksMax + 3 * kPathBytesMax + 6 * kNameBytesMax + 1'024 <=
                  kDocumentPayloadMax,
              "the record of the largest document can be read");

}  // namespace kembar
