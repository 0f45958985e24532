// SPDX-License-Identifier: Apache-2.0
// file.h — inspects a file that a command would replace.
//
// Thread-safety: any thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar::common {

// Says from its first bytes whether a file is an earlier result of the command.
using IsOwnResult = std::function<bool(std::string_view start)>;

// kExists: `path` leads to a file with anything else in it. An empty file, a pipe and a device have
// nothing to lose.
Status CheckFileIsFree(const std::string& path, const IsOwnResult& is_own);

}  // namespace kembar::common
