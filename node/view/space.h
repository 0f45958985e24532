// SPDX-License-Identifier: Apache-2.0
// space.h — which tables, folders and files take the space of a log, and which grow fastest
// (docs/more/space.md).
//
// It is counted from the records when somebody asks, so an append pays nothing for it. All versions
// count, also those of deleted files. A chunk counts once, for the first file that has it. What an
// initial sync has stored is no growth. Memory follows the number of files and chunks, and not that
// of rows.
//
// Thread-safety: none. It has no clock, and does no input or output of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "replicator/log/store.h"
#include "replicator/schema/document.h"

namespace kembar {

struct SpaceConsumer {
  std::string kind;  // "table", "folder", "file" or "other"
  std::string name;
  uint64_t bytes = 0;
  bool operator==(const SpaceConsumer&) const = default;
};

struct SpaceLists {
  std::vector<SpaceConsumer> largest;
  std::vector<SpaceConsumer> growing;  // with the bytes a day, by the last week
};

class SpaceTally {
 public:
  // Returns those of the chunks that are not stored.
  using MissingFn = std::function<Result<std::vector<Digest>>(std::span<const Digest>)>;
  SpaceTally(int64_t now_us, MissingFn missing) : now_us_(now_us), missing_(std::move(missing)) {}

  // Both take the records in the order of the log.
  Status Add(const RecordView& record, size_t frame_bytes);
  Status Read(const LogStore& store, const std::string& log, uint64_t from, uint64_t to);

  // After the last record: the site holds `chunk_bytes` of contents. What no file has is counted
  // too.
  void AddUnnamed(uint64_t chunk_bytes);

  // `records_on_disk` is what all records take when they are compressed; 0: not known.
  SpaceLists Lists(size_t each_kind, uint64_t records_on_disk) const;

 private:
  struct Amount {
    uint64_t records = 0, chunks = 0;  // in bytes
    void Add(const Amount& more) {
      records += more.records;
      chunks += more.chunks;
    }
  };
  struct Taken {
    Amount all = {}, recent = {};
    int64_t recent_since_us = INT64_MAX;
  };
  struct Origin {
    int64_t began_us = 0;
    bool has_rows = false;
    bool copied = false;      // its initial sync is finished
    uint64_t part_bytes = 0;  // parts of a large row that is still to come
  };
  using ByName = std::map<std::string, Taken, std::less<>>;

  void Count(Taken* taken, const Amount& amount, int64_t time_us, bool is_growth) const;
  Status AddDocument(const RecordView& record, uint64_t bytes, const Origin& origin);
  // The size of those chunks of the document that are stored, and that no earlier one had.
  Result<uint64_t> NewChunkBytes(const Document& document);
  ByName Folders() const;
  void AddLists(const char* kind, const ByName& taken, size_t most, double record_share,
                SpaceLists* lists) const;

  const int64_t now_us_;
  const MissingFn missing_;
  ByName tables_;  // by the beginning of their rows' items
  ByName files_;   // by the encoded path
  ByName others_;
  std::map<std::string, Origin, std::less<>> sources_;
  std::unordered_set<uint64_t> chunks_;  // the beginnings of their hashes
  uint64_t record_bytes_ = 0;
};

}  // namespace kembar
