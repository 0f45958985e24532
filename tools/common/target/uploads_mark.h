// SPDX-License-Identifier: Apache-2.0
// uploads_mark.h — the file that tells other machines for which log a folder is recorded. Root
// writes it, because the agent often has no right to write a canary there.
//
// Thread-safety: any thread.
#pragma once

#include <string>

#include "tools/common/files/tree.h"

namespace kembar::common {

inline constexpr char kUploadsMark[] = ".kembar-uploads";

// A folder in which even root cannot write stays without a mark. That is no error.
Status MarkUploads(const std::string& dir, const std::string& log);
// Says that the folder is the result of a takeover (target_state.h).
Status MarkRestoredFolder(const std::string& dir, const std::string& mark);
// Removes both marks. Only when no agent records the folder any more. After a takeover, the other
// site may share it.
Status UnmarkUploads(const std::string& dir);
// Empty: it has no mark, or the mark was copied from another folder.
std::string LogOfUploads(const files::Tree& tree);

}  // namespace kembar::common
