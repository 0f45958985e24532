// SPDX-License-Identifier: Apache-2.0
// next_step.h — the last lines of a recovery command, which say what to do next.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/kembarctl/base/context.h"

namespace kembar::ctl {

// "kembarctl WORDS", for the log that the running command has named.
std::string CommandForLog(const Context& context, const std::string& arguments);
// Only `status` knows whether the office is safe again, and what is left to do.
std::string NextStatusText(const Context& context);

}  // namespace kembar::ctl
