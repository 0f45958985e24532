// SPDX-License-Identifier: Apache-2.0
// confirmation.h — the file with which an operator confirms deletions (kConfirmFile). It is valid
// once.
//
// Thread-safety: none; used by the thread of its source.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cstdint>
#include <optional>

#include "tools/common/files/known_files.h"

namespace kembar::documents {

class ConfirmationFile {
 public:
  // Whether the directory has one that was not used yet. This process began at `started_us`.
  bool IsNew(const files::Tree& tree, int64_t started_us) const {
    const Result<files::FileFacts> facts = tree.Stat(files::kConfirmFile);
    if (!facts.ok() || spent_ == *facts) return false;
    // An earlier run may have used this confirmation, and could not remove it either.
    return facts->ctime_ns / 1'000 >= started_us || faccessat(tree.root(), ".", W_OK, 0) == 0;
  }

  void Spend(const files::Tree& tree) {
    const Result<files::FileFacts> facts = tree.Stat(files::kConfirmFile);
    if (!facts.ok()) return;
    spent_ = *facts;  // it is used now, even if we cannot remove the file
    unlinkat(tree.root(), files::kConfirmFile, 0);
  }

 private:
  std::optional<files::FileFacts> spent_;
};

}  // namespace kembar::documents
