// SPDX-License-Identifier: Apache-2.0
// small_file.h — a short text in a file of its own, which is replaced as a whole. Its last line is
// the SHA-256 of the text, so that damage shows.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace kembar {

// The text is durable when this returns OK. After a crash, the file has the old or the new text.
Status SaveSmallFile(const std::string& path, const std::string& text);
// kNotFound: there is no such file. kCorrupt: it is damaged.
Result<std::string> LoadSmallFile(const std::string& path);

}  // namespace kembar
