// SPDX-License-Identifier: Apache-2.0
// text.h — tells files that are not text, and tidies texts that people have typed or pasted.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar::import {

// kInvalid: the bytes are a well-known kind of file that is not text. The hint says how to convert
// it.
Status CheckIsText(std::string_view bytes);

// Replaces white space and control characters by single spaces and removes them at both ends. Cuts
// the text to `bytes_max` between two characters and adds an ellipsis. `utf8` must be valid.
std::string Tidy(std::string_view utf8, size_t bytes_max);

// Removes white space at both ends, also no-break spaces and characters without a width.
std::string_view Trim(std::string_view text);
// Like Trim. Also turns no-break spaces and their like into ordinary ones.
std::string PlainSpaces(std::string_view text);
// Like Trim. Also replaces each run of white space inside the text by one space.
std::string Squeeze(std::string_view text);
// Squeeze in lower case. Two texts that look the same to a person have the same result.
std::string Folded(std::string_view text);

// The beginning of any bytes, in quotes, for a message.
std::string QuotedExcerpt(std::string_view bytes, size_t bytes_max = 60);

}  // namespace kembar::import
