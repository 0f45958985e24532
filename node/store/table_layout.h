// SPDX-License-Identifier: Apache-2.0
// table_layout.h — the format of RocksDB's table files. The rescue of damaged files relies on it.
//
// Pure.
#pragma once

#include <rocksdb/table.h>

namespace kembar {

inline rocksdb::BlockBasedTableOptions RocksTableLayout() {
  rocksdb::BlockBasedTableOptions layout;
  layout.format_version = 5;  // a later one ties each checksum to its place in the file
  layout.checksum = rocksdb::kXXH3;
  return layout;
}

}  // namespace kembar
