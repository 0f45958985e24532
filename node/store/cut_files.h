// SPDX-License-Identifier: Apache-2.0
// cut_files.h — lets RocksDB read a finished file that is cut short while it is open.
//
// RocksDB 7.8 reads ahead into a buffer. If such a read ends early, the next one fails an
// assertion, and Debian's build aborts. So the bytes that the file has lost are read as zeros. They
// fail the checksums of their blocks, as they do after RestoreShape (damaged_files.h).
//
// Thread-safety: as the file system that it wraps.
#pragma once

#include <rocksdb/file_system.h>

#include <memory>

namespace kembar {

std::shared_ptr<rocksdb::FileSystem> WithZerosForCutEnds(
    const std::shared_ptr<rocksdb::FileSystem>& files);

}  // namespace kembar
