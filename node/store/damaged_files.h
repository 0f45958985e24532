// SPDX-License-Identifier: Apache-2.0
// damaged_files.h — reads RocksDB's finished files from the disk, and changes the bytes of damaged
// ones so that RocksDB can use the rest of them. rescue.h decides when.
//
// This is all that Kembar knows about the layout of these files. rescue_test.cc tests it.
//
// Thread-safety: two threads must not change the same file.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "node/store/rocks_database.h"

namespace kembar {

// A table file or a blob file, as the manifest describes it.
struct DatabaseFile {
  std::string path;
  Family family = Family::kMeta;
  uint64_t bytes = 0;
  int level = 0;  // these three are set for a table
  std::string smallest = {}, largest = {};
  std::string header = {}, footer = {};  // what a blob file begins and ends with

  bool is_table() const { return header.empty(); }
};
// The files that the database uses now, by their names.
std::map<std::string, DatabaseFile> FilesOf(const RocksDatabase& db);

// Reads a table from the disk, and checks every block. Of a blob file it checks only the size and
// both ends, because each chunk in it is checked against its own name. Aborted: `throttle` said so.
// Without a `throttle`, it checks only the size, and reads nothing.
rocksdb::Status CheckOnDisk(const DatabaseFile& file, const ReadThrottle& throttle);

// Gives the file its right size, with zeros where bytes are missing or cannot be read. A file that
// was deleted comes back whole if RocksDB has it open. A blob file also gets its ends back.
Status RestoreShape(const DatabaseFile& file);

// A block of a table that fails its checksum.
struct BadBlock {
  std::string table;  // the name of its file
  uint64_t offset = 0;
  uint64_t bytes = 0;
  uint32_t computed = 0;  // the checksum of what the block holds now
};
std::optional<BadBlock> BadBlockIn(const rocksdb::Status& error);
// RocksDB reads a block of zeros with a right checksum as one without entries. The first call
// writes the zeros. RocksDB's next error then states their checksum, which the second call writes.
Status Blank(const DatabaseFile& table, const BadBlock& block);

// Replaces a table that cannot be opened by one of the same size without entries.
Status ReplaceByEmptyTable(const DatabaseFile& table);

// Cuts the contents of the keys that `goes` accepts out of a blob file.
Status EraseBlobs(const std::string& file, const std::function<bool(const std::string& key)>& goes);

}  // namespace kembar
