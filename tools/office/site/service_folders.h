// SPDX-License-Identifier: Apache-2.0
// service_folders.h — lets a service of systemd write to a folder that its unit hides or protects.
// What is written here means the same under systemd 219 and under later versions.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::office {

// The lines of a section [Service] that a unit lacks to write to `folder`, which is absolute and
// has no links. `shown` is what `systemctl show` prints of it. An error: no line can help. Pure.
Result<std::vector<std::string>> LinesToReach(std::string_view shown, const std::string& folder);

// Checks that the installed `unit` can write to `folder`. A server without systemd passes.
Status CheckServiceReaches(const std::string& unit, const std::string& folder);

// For `init`, before it changes anything: whether the services could ever use this data directory.
Status CheckDataFolder(const std::string& data);
// Writes the drop-in by which the node's service reaches `data`, if it needs one.
Status OpenDataFolder(const std::string& data);

}  // namespace kembar::office
