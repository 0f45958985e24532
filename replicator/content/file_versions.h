// SPDX-License-Identifier: Apache-2.0
// file_versions.h — what the earlier versions of files tell where no row states anything: which
// files a folder has lost, and whether an empty file once had a content.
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

// Returns the EndsInFolder (file_walk.h) of an Attachment::folder.
Result<std::map<std::string, uint64_t>> FilesInFolder(const Store& store, const std::string& log,
                                                      uint64_t as_of, const std::string& folder,
                                                      uint64_t since);

// Whether a version of this document up to `as_of` is not empty, or cannot be read.
Result<bool> HadContent(const Store& store, const std::string& log, uint64_t as_of,
                        const std::string& item);

// An attachment is written again when anything in it changes. Returns the record since which it has
// named or watched `target` without a break: the id of a folder or a document, or a holder.
Result<uint64_t> NamedSince(const Store& store, const std::string& log, uint64_t record,
                            NameId target);

}  // namespace kembar
