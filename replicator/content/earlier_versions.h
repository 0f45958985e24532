// SPDX-License-Identifier: Apache-2.0
// earlier_versions.h — reads earlier versions to find damage that no row's size or hash shows:
// files deleted from a folder, and files that were truncated to zero.
//
// Thread-safety: pure functions over a Store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "replicator/base/status.h"
#include "replicator/log/store.h"
#include "replicator/schema/attachment.h"

namespace kembar {

// Returns the EndsInFolder (folder_files.h) of an Attachment::folder, to which the attachment
// `record` leads by `target`. Without a record, each file counts that the folder has ever lost.
Result<std::map<std::string, uint64_t>> FilesInFolder(const Store& store, const std::string& log,
                                                      uint64_t as_of, const std::string& folder,
                                                      uint64_t record = 0, NameId target = 0);

// Whether a version of this document up to `as_of` is not empty, or cannot be read.
Result<bool> HadContent(const Store& store, const std::string& log, uint64_t as_of,
                        const std::string& item);

// Returns the NamedSince (folder_files.h) of the attachment `record`.
Result<uint64_t> NamedSince(const Store& store, const std::string& log, uint64_t record,
                            NameId target);

}  // namespace kembar
