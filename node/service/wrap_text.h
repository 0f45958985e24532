// SPDX-License-Identifier: Apache-2.0
// wrap_text.h — wraps lines for people at blanks, so that they fit a terminal.
//
// Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace kembar {

inline constexpr size_t kHelpColumns = 80;

// Breaks each line that is wider than `columns`; with 0, none. A command in a line stays in one
// piece, so that it can be copied. One that is too wide by itself goes on after a backslash, as a
// shell reads it. A word that is too wide is not broken.
std::string WrapText(std::string_view text, size_t columns);
// The same for the help of CLI11: the description of an option stays in its column.
std::string WrapHelp(std::string_view help, size_t columns = kHelpColumns);

}  // namespace kembar
