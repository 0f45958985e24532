// SPDX-License-Identifier: Apache-2.0
// fill.h — brings the old files while SPSE runs (docs/internals/recovery.md, "The fill").
//
// It keeps nothing but the notes in the folder, so it goes on after any interruption. It never
// replaces a file.
//
// Thread-safety: none. A lock in the folder lets one process write at a time.
#pragma once

#include <optional>
#include <string>

#include "tools/common/files/pending_files.h"
#include "tools/office/takeover/takeover.h"

namespace kembar::office {

struct FolderFill {
  std::string source;
  files::Tree tree;
  files::PendingFiles pending;
};
// The open fill of this folder. Unset: it has none, or does not exist.
Result<std::optional<FolderFill>> FindFill(const client::LogHandle& handle, const std::string& dir);

// If the plan leaves files for later, says so in the folder and in the log. That must precede the
// move with this `mark`.
Status BeginFill(const TakeoverSetting& setting, const restore::RestorePlan& plan,
                 const std::string& dir, const std::string& mark);
// Before another takeover restores into the folder.
Status StopFill(const TakeoverSetting& setting, const std::string& dir);

// The end of each takeover. If a fill is open, starts its service. Without --wait-for open, it then
// lets people begin their tasks, and waits for the last file.
Result<TakeoverResult> EndWithFill(const TakeoverSetting& setting, TakeoverResult result);
// `takeover --fill`: only brings the files.
Result<TakeoverResult> RunFill(const client::LogHandle& handle,
                               const common::TakeoverOptions& options);

}  // namespace kembar::office
