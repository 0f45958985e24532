// SPDX-License-Identifier: Apache-2.0
// examples.h — an example of each command of kembarctl, for its help and for the manual page.
//
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kembar::ctl {

// `command` is "restore postgres", or a group such as "restore", which gets the examples of its
// commands. Empty: kembarctl itself. Each line begins with "kembarctl".
std::vector<std::string> ExamplesOf(std::string_view command);

}  // namespace kembar::ctl
