// SPDX-License-Identifier: Apache-2.0
// hook_config.h — the section [[hook]] of a node's configuration.
//
// Thread-safety: a value.
#pragma once

#include <cstdint>
#include <string>

namespace kembar {

// A program that is run when a role or an alarm changes.
struct HookConfig {
  std::string program;  // an absolute path
  int64_t timeout_s = 30;
};

}  // namespace kembar
