// SPDX-License-Identifier: Apache-2.0
// removed_documents.h — shows the documents that a package once had, each with the commands that
// bring it back.
//
// Thread-safety: none.
#pragma once

#include <set>
#include <string>

#include "tools/kembarctl/base/context.h"

namespace kembar::ctl {

// A list of {path, name, time, replaced, as_of, file_only, commands}, the newest first. After a
// warning it is null. The commands write into `dir`.
common::Json RemovedDocumentsJson(const Context& context, const std::string& package,
                                  const v1::AsOf& as_of, const std::string& dir);
// It does not repeat the command of `deleted`, which is a result of DeletionJson.
std::string RemovedDocumentsText(const common::Json& removed, const common::Json& deleted = {});

// Adds "removed_documents" and "replaced_files" to the answer of `package show`. A document that
// went with the answer's "deleted" gets the command of that deletion.
void AddFormerDocuments(const Context& context, const std::string& package, const v1::AsOf& as_of,
                        common::Json* shown);
std::string FormerDocumentsText(const common::Json& shown);

std::string UndoCommand(const Context& context, const std::set<uint64_t>& numbers);
// Brings back the files with these items, and overwrites nothing. `as_of` 0: their last versions.
std::string RestoreFilesCommand(const Context& context, const std::set<std::string>& items,
                                uint64_t as_of, const std::string& dir);

}  // namespace kembar::ctl
