// SPDX-License-Identifier: Apache-2.0
// command_handle.h — which sites a command waits for, and which records it sees.
//
// Thread-safety: a pure function.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "tools/kembarctl/base/context.h"

namespace kembar::ctl {

// The commands and groups that only read the data of a log, and so do not wait for a site that was
// left out. A command that judges the sites or repairs a running office must find a second primary.
inline constexpr std::string_view kReadingCommands[] = {
    "account list",     "change list",   "compare",     "cut list",     "drill list",
    "export",           "incident list", "log read",    "manual list",  "package",
    "page show",        "prove",         "recovery",    "release list", "restore documents",
    "restore postgres", "sink promote",  "source list", "space"};

// While the mirror is silent, these also see and write records that only the primary has.
inline constexpr std::string_view kLocalCommands[] = {"status",  "check", "package", "restore",
                                                      "compare", "cut",   "change",  "incident",
                                                      "account", "page"};

// `path` has all words of the command, such as "kembarctl drill run".
inline client::LogHandle HandleOfCommand(const std::string& path, client::LogHandle handle) {
  const auto is_among = [&path](std::span<const std::string_view> commands) {
    return std::ranges::any_of(commands, [&path](std::string_view name) {
      return (path + " ").starts_with("kembarctl " + std::string(name) + " ");
    });
  };
  if (is_among(kLocalCommands)) handle = handle.WithSight(Sight::kLocal);
  return is_among(kReadingCommands) ? handle.NotAwaitingAbsentSites() : handle;
}

}  // namespace kembar::ctl
