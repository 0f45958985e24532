// SPDX-License-Identifier: Apache-2.0
// record.h — one entry of a tender data log, and its one encoding, the frame.
//
// The frame is the same on disk, on the wire and as a leaf of the Merkle tree, so two sites compare
// exactly the bytes that they hold. It has no checksum of its own: the Merkle tree checks the
// frames, and the store and the transport add their own checksums.
//
// Frame (integers are little-endian; str is a varint length and that many bytes):
//   u8 version = 1 | u64 index | u64 epoch | i64 time_us | u8 kind | u8 flags |
//   i64 clock_us, if flags say so | varint position |
//   str source | str package | str item | str title | str value | str unit | str key |
//   documents, if flags say so: varint count, so many str | str payload
// There is exactly one frame for each record.
// Evolution: new kinds may be added, because an older node replicates kinds that it does not know.
// A new version number means a new layout, which an older node refuses by name.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/schema/limits.h"

namespace kembar {

enum class RecordKind : uint8_t {
  kPut = 1,          // the item now has this payload
  kDelete = 2,       // the item is gone; payload may say why
  kEpochStart = 16,  // a new epoch begins; the payload is its ControlState (control.h)
  kNote = 18,        // an operator's act that is worth recording, as text; changes nothing
};

// Whether records of this kind are control records, which every replica interprets.
constexpr bool IsControl(RecordKind kind) { return kind == RecordKind::kEpochStart; }

// The package of records that belong to no package.
inline constexpr char kNoPackage[] = "-";

template <class Text>
struct BasicRecord {
  uint64_t index = 0;  // 1, 2, 3… without gaps in a log
  uint64_t epoch = 0;  // the epoch in which it was appended
  // When it was appended, in microseconds since 1970 UTC. Never below that of the record before.
  int64_t time_us = 0;
  int64_t clock_us = 0;  // the primary's clock, if it was behind time_us; otherwise 0
  RecordKind kind = RecordKind::kPut;
  bool batch_end = true;  // last record of an atomic append; commit never stops inside a batch
  Text source;            // who appended it; empty for control records
  uint64_t position = 0;  // the source's number for the whole batch; it grows
  Text package = kNoPackage;
  Text item;
  Text title;  // the title of its package, if this record states it; otherwise empty
  Text value;  // the value of its package in rupiah, an exact decimal; may be empty
  Text unit;   // the work unit (satuan kerja) that buys; may be empty
  // Names the key under which the payload is encrypted; empty: the payload is not encrypted. When a
  // key is destroyed, its payloads can't be read any more, while all hashes stay valid.
  // No source sets it yet.
  Text key;
  // The items of the documents that this row refers to, which its package needs. They are a part of
  // the record, so that they change and are deleted together with the row.
  std::vector<Text> documents = {};
  Text payload;  // bytes that the log does not interpret
};
using Record = BasicRecord<std::string>;
std::string EncodeRecord(const Record& record);

// A record whose texts point into its frame, so that reading it copies nothing.
using RecordView = BasicRecord<std::string_view>;
// kCorrupt when `frame` is not exactly one well-formed record.
Result<RecordView> ViewRecord(std::string_view frame);
// Returns a copy of the record that owns its texts.
Record ToRecord(const RecordView& view);
Result<Record> DecodeRecord(std::string_view frame);

// What a client asks to append. The primary adds index, epoch and time.
struct Draft {
  RecordKind kind = RecordKind::kPut;
  std::string package;
  std::string item;
  std::string title;
  std::string value;
  std::string unit;
  std::string payload;
  std::vector<std::string> documents = {};
  bool operator==(const Draft&) const = default;
};
// kInvalid names the field that breaks a limit or has a wrong form. A mirror refuses records that a
// primary refuses as drafts.
Status ValidateSource(std::string_view source);
Status ValidateDraft(const Draft& draft);
Status ValidateRecord(const RecordView& record);

// Consecutive frames. They never change, so threads and peers share them without copying.
struct FrameBatch {
  uint64_t first_index = 0;
  std::vector<std::string> frames;
  size_t bytes = 0;    // sum of frame sizes
  Digest prev_root{};  // Merkle root of all records before first_index
  Digest root{};       // Merkle root up to and including last_index()
  // Not empty: a damaged disk has lost these records, and this is merkle::Frontier::edge after
  // them. Their frames are empty, except those of control records.
  std::vector<Digest> lost_edge = {};

  uint64_t last_index() const { return first_index + frames.size() - 1; }
};
using SharedBatch = std::shared_ptr<const FrameBatch>;
// Returns the batch's records, which point into it. An empty frame gives a record with index 0.
// kCorrupt: another frame is not a valid record.
Result<std::vector<RecordView>> ViewRecords(const FrameBatch& batch);

}  // namespace kembar
