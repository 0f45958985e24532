// SPDX-License-Identifier: Apache-2.0
// owner.h — lets root work on a data directory without leaving files that its node cannot open.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace kembar::migrate {

// If the process is root's, it becomes the owner of `dir` for ever. If `dir` does not exist, the
// nearest folder above it counts. A store that root itself has made stays root's.
Status BecomeOwnerOf(const std::string& dir);

}  // namespace kembar::migrate
