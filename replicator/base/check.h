// SPDX-License-Identifier: Apache-2.0
// check.h — CHECK: an invariant that must hold, also in release builds.
//
// A failed CHECK prints the condition and its place in the code, and aborts. The process then
// restarts from what is durable, which is always a correct state. Errors that can happen in normal
// operation are never CHECKs; they are Status values.
#pragma once

#include <source_location>
#include <string_view>

namespace kembar {

[[noreturn]] void CheckFailed(std::string_view condition, std::string_view detail = {},
                              std::source_location where = std::source_location::current());

}  // namespace kembar

#define CHECK(condition) ((condition) ? static_cast<void>(0) : ::kembar::CheckFailed(#condition))
#define CHECK_MSG(condition, detail) \
  ((condition) ? static_cast<void>(0) : ::kembar::CheckFailed(#condition, (detail)))
