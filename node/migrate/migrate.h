// SPDX-License-Identifier: Apache-2.0
// migrate.h — brings a data directory to today's formats. The chunks of version 0.1.0 move when
// their store opens (node/chunks/old_chunks.h). docs/reference/old-releases.md is the manual.
//
// A directory of format 1 is copied, which takes time and space, so an operator must ask for it.
// From format 5 on, a directory is migrated in place (steps.h).
//
// Every function may be killed at any point, and called again. Thread-safety: none.
#pragma once

#include <functional>
#include <string>

#include "node/service/daemon.h"
#include "replicator/base/status.h"

namespace kembar::migrate {

inline constexpr char kMigrateOption[] = "--migrate";

// Refuses the directory of another node, and changes nothing. One that is too damaged to name its
// node passes, because --rebuild is made for that.
Status CheckNodeOf(const std::string& dir, const std::string& node);

// kPrecondition: a restore into the directory has not ended, so that this file is still there.
inline constexpr char kRestoringFile[] = "/restoring";
Status CheckNotRestoring(const std::string& dir);

// Call this before the store is opened. kPrecondition: the directory has format 1, or a restore
// into it has not ended.
Status PrepareStart(const std::string& dir);

// For `kembard --check`: names the format. It changes nothing, and a node may be running.
CheckResult CheckFormatOf(const std::string& dir);

// For `kembard --migrate`. It changes nothing if the directory is current, or does not exist. If
// root calls it for a directory of another user, the process becomes that user. kUnavailable: a
// node uses the directory. kFull: there is no space for the copy. kInvalid: an unknown format.
Status Migrate(const std::string& dir, const std::string& node,
               const std::function<void(const Msg& line)>& print);

}  // namespace kembar::migrate
