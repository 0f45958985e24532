// SPDX-License-Identifier: Apache-2.0
// role.h — whether a site is a hub: it only keeps the copy of a log, and cannot run its SPSE.
//
// `mirror.hub_for` says so. It names logs, because the mirror of one office may be the hub of
// others. Without that key, the role is guessed from the files that `init` has written.
//
// Thread-safety: any thread.
#pragma once

#include <string>

#include "node/config/config.h"

namespace kembar {

// As `log`: the site is nothing but a hub.
inline constexpr char kEveryLog[] = "*";

// Pure.
bool IsHubFor(const NodeConfig& config, const std::string& log);

// These two read the files beside the node's configuration. `text` is its content.
bool LooksLikeHub(const std::string& config_file, const std::string& text);
bool IsPreparedForSpse(const std::string& config_file);

}  // namespace kembar
