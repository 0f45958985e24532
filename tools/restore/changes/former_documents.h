// SPDX-License-Identifier: Apache-2.0
// former_documents.h — the documents that a package once had, and what brings each of them back.
// Such a document may be a withdrawn bid, so no restore returns it unasked.
//
// Thread-safety: the function uses the reader that it is given.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tools/restore/changes/transactions.h"
#include "tools/restore/repair/deletion.h"

namespace kembar::changes {

struct RemovedDocument {
  std::string item;
  std::string name = {};  // what the application called it; empty: not known
  uint64_t put = 0;       // the record of its content
  uint64_t index = 0;     // the record at which it left the package
  int64_t time_us = 0;
  bool replaced = false;            // the same transaction gave the package another document
  std::set<std::string> rows = {};  // the items of the rows that no longer lead to it
  std::set<uint64_t> changes = {};  // undoing these attaches it again; empty: no undo does
  bool needs_file = false;          // its file is deleted, and that undo would not bring it
};
// Whether the command of `deletion` is the one that brings the document back.
bool IsPartOfDeletion(const RemovedDocument& document, const restore::PackageDeletion& deletion);

struct FormerDocuments {
  std::vector<RemovedDocument> removed;  // the newest first
  std::set<std::string> rewritten;  // the items of present documents that have several versions
};
Result<FormerDocuments> FindFormerDocuments(LogReader* log, const std::string& package,
                                            const v1::AsOf& as_of);

}  // namespace kembar::changes
