// SPDX-License-Identifier: Apache-2.0
// document.h — the payload of a document's record (item `document/PATH`,
// docs/internals/formats.md).
//
// The agent encodes it. Nodes, restores and comparisons decode it. All of them use these functions.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"

namespace kembar {

struct Document {
  std::string path;  // the file's path, plain and not percent-encoded (percent.h)
  uint64_t size = 0;
  uint32_t mode = 0;     // permission bits, 07777
  int64_t mtime_ns = 0;  // when the file was modified, since 1970 UTC
  Digest sha256{};       // the hash of the whole file
  std::vector<Digest> chunks;
  std::string source;  // the source that recorded it, "documents/NAME"; may be empty
  bool open = false;   // a program still had the file open for writing, so it may be unfinished
  // In hexadecimal. Each is empty unless the mapping compares files by this kind of hash.
  std::string md5 = {};
  std::string sha1 = {};
  // When the log first got this content under this path, in microseconds since 1970 UTC. It is set
  // when an unchanged file is recorded again. 0: at the time of this record.
  int64_t received_us = 0;
  int64_t ctime_ns = 0;  // the file's ctime when it was read; 0: not known
  // Another source had this path too, and has deleted its file. It wrote this record instead of a
  // deletion.
  std::string left_by = {};

  int64_t ReceivedUs(int64_t record_us) const { return received_us != 0 ? received_us : record_us; }
  uint64_t ChunkBytes(size_t number) const;  // the size of `chunks[number]`
  // Whether it was captured from a directory. Attachments of an import were not. A document that
  // names no source counts as captured.
  bool IsFromDirectory() const;
  bool operator==(const Document&) const = default;
};

// How many chunks a file of this size has.
uint64_t ChunkCount(uint64_t size);

// `document` must be one that DecodeDocument accepts (CHECKed): its path is plain, it has as many
// chunks as its size needs, and it keeps the limits. Equal documents have equal bytes.
std::string EncodeDocument(const Document& document);

// Accepts any bytes, and returns a document, or kCorrupt with the reason. Unknown fields are
// skipped, so that records of a newer agent can be read. The memory needed is a small multiple of
// the list of chunks, whatever the payload contains.
Result<Document> DecodeDocument(std::string_view payload);

}  // namespace kembar
