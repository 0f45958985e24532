// SPDX-License-Identifier: Apache-2.0
// reasons.h — what the importers say, for the office staff who mend the files: in their language,
// and summed up when many rows have the same fault.
//
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/text/texts.h"
#include "tools/import/import.h"

namespace kembar::import {

// Translates a reason, a note, or the error or hint of a file. nullopt: the text is not known.
std::optional<std::string> IndonesianReason(std::string_view english);
// The same for any language. A text that is not known stays English.
std::string ReasonIn(Language language, std::string_view english);

struct ReasonLine {
  std::string rows;  // "7", or "12-40, 52, …"; empty: the whole file
  std::string text;
};
// One line for each of the first `each_max` rows with the same fault, and one for all the others.
// Two rows have the same fault if their reasons differ only in the values that they quote.
std::vector<ReasonLine> SumUp(const std::vector<Reject>& reasons, size_t each_max,
                              Language language);

}  // namespace kembar::import
