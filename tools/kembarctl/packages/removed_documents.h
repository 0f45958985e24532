// SPDX-License-Identifier: Apache-2.0
// removed_documents.h — shows the documents that a package once had, each with the commands that
// bring it back.
//
// Thread-safety: none.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/common/json/json.h"
#include "tools/kembarctl/base/context.h"
#include "tools/restore/changes/former_documents.h"

namespace kembar::ctl {

struct RemovedFile {
  changes::RemovedDocument document;
  std::string path, name;             // the path is encoded as by common::JsonPath
  bool file_only = false;             // the commands do not bring back the row that led to it
  std::vector<std::string> commands;  // never empty
};
using RemovedFiles = std::optional<std::vector<RemovedFile>>;  // the newest first

struct FormerFiles {
  RemovedFiles removed;             // nothing after a warning
  std::set<std::string> rewritten;  // the paths of present files that have several versions
};
// The commands write into `dir`. A document that went with `deletion` gets the command of that.
FormerFiles FindFormerFiles(const Context& context, const std::string& package,
                            const v1::AsOf& as_of, const std::string& dir,
                            const restore::PackageDeletion* deletion = nullptr);
common::Json RemovedDocumentsJson(const RemovedFiles& removed);
// It does not repeat the command of `deletion`.
std::string RemovedDocumentsText(const RemovedFiles& removed,
                                 const restore::PackageDeletion* deletion = nullptr);

std::string UndoCommand(const Context& context, const std::set<uint64_t>& numbers);
// Brings back the files with these items, and overwrites nothing. `as_of` 0: their last versions.
std::string RestoreFilesCommand(const Context& context, const std::set<std::string>& items,
                                uint64_t as_of, const std::string& dir);

}  // namespace kembar::ctl
