// SPDX-License-Identifier: Apache-2.0
// own_uploads.h — restores Kembar's own files in an uploads folder that was deleted.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/common/files/fetch.h"
#include "tools/common/history/log_reader.h"
#include "tools/restore/files/restore.h"

namespace kembar::ctl {

// The agent may have written a canary after the last good record. With the one of that record, it
// would refuse the restored folder as an old copy. Call it only when all files are back.
Status RestoreNewestCanary(history::LogReader* log, client::Fetcher* fetcher,
                           const std::string& dir, const restore::RestoreRules& rules);
// Writes the marker file of `protect`, if `dir` is the folder of this server's installed agent. The
// files are restored already, so an error is only a warning.
void MarkUploadsAgain(const client::LogHandle& handle, const std::string& dir);

}  // namespace kembar::ctl
