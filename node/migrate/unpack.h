// SPDX-License-Identifier: Apache-2.0
// unpack.h — downgrades the chunk store from format 3 to format 2, which has no packs.
//
// The chunks of one pack after the other are written into the database, and then that pack is
// deleted. So little space is needed. Format 3 allows chunks in both places, and the number changes
// last. So the work may be killed at any point: a node starts, and the next call goes on.
//
// Thread-safety: none; nobody else may use the directory meanwhile.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace kembar::migrate {

// `dir` is the directory of the chunks. kPrecondition: a pack is damaged, or is not on this
// machine. kFull: there is too little space. No chunk is lost by an error.
Status Unpack(const std::string& dir);

}  // namespace kembar::migrate
