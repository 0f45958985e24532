// SPDX-License-Identifier: Apache-2.0
// row.h — turns one JSON row into a draft, and tidies the texts and amounts of all formats.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "replicator/base/status.h"
#include "tools/import/import.h"

namespace kembar::import {

// Reads the row in `draft->payload`, and sets package, item, title, value and unit. `offset` is the
// row's place in its file, for messages. kInvalid: the row is rejected, and the message says why.
Status MapRow(Format format, size_t offset, RowDraft* draft);

// Replaces white space and control characters by single spaces and removes them at both ends. Cuts
// the text to `bytes_max` between two characters and adds an ellipsis. `utf8` must be valid.
std::string Tidy(std::string_view utf8, size_t bytes_max);

// Returns a few characters from `pos` on, in quotes, for a message.
std::string Excerpt(std::string_view bytes, size_t pos);

// Rewrites a JSON number without exponent and leading zeros: "1.5e3" becomes "1500". Returns an
// empty text if it is not a number, or would have more than 60 digits.
std::string ExactDecimal(std::string_view text);
// Whether the amount is zero. An empty text counts as zero.
bool IsZero(std::string_view decimal);

}  // namespace kembar::import
