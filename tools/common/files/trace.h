// SPDX-License-Identifier: Apache-2.0
// trace.h — whether a directory continues the log, for the agent and a takeover.
#pragma once

#include <set>
#include <string>

#include "replicator/schema/writer.h"
#include "tools/common/files/known_files.h"

namespace kembar::files {

// False for a bare mount point, and for a directory with quite other files.
bool HoldsKnownFiles(const Tree& tree, const KnownFiles& known);

// Whether the log goes on from this directory. It looks at the canary and at the files that were
// recorded last, so it also works where the agent cannot write a canary. A file below one of
// `mounts` proves nothing if it is missing.
SourceTrace TraceOfDirectory(const Tree& tree, const KnownFiles& known,
                             const std::set<std::string>& mounts);

// A takeover leaves this file in its result. See WriterOrder::mark.
inline constexpr char kTakeoverMark[] = ".kembar-takeover";
std::string ReadTakeoverMark(const Tree& tree);  // empty: none can be read

}  // namespace kembar::files
