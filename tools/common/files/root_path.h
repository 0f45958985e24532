// SPDX-License-Identifier: Apache-2.0
// root_path.h — follows the path of a directory that an operator has named.
//
// The application's user often owns the folder above his uploads, so he can put a symbolic link
// there. Root, or an agent with its capability, must not read or write for him where he cannot. So
// a link is followed only if root owns it, or if it leads to a directory that its owner has, and
// can reach. A process without special rights also follows the links of its own user.
//
// Thread-safety: any thread.
#pragma once

#include <string>

#include "node/service/fd.h"
#include "replicator/base/status.h"

namespace kembar::files {

struct OpenedRoot {
  Fd fd;             // open for reading
  std::string path;  // absolute, and without links
};

// `create`: directories that do not exist are created. kNotFound: there is no such directory.
// kDenied: a link on the way may not be followed. kIo: any other error.
Result<OpenedRoot> OpenRootPath(const std::string& path, bool create);

// Whether this errno says that a path leads to nothing.
bool IsGoneError(int error);
// Why a file or a folder cannot be opened or read.
Cause CauseOfReading(int error);

}  // namespace kembar::files
