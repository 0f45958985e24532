// SPDX-License-Identifier: Apache-2.0
// reasons.h — summarizes the importers' messages when many rows have the same fault.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/text/texts.h"
#include "tools/copies/import/import.h"

namespace kembar::import {

struct ReasonLine {
  std::string rows;  // "7", or "12-40, 52, …"; empty: the whole file
  Msg text;
};
// One line for each of the first `each_max` rows with the same fault, and one for all the others.
// Two rows have the same fault if their reasons differ only in the values that they quote.
std::vector<ReasonLine> SummarizeReasons(const std::vector<Reject>& reasons, size_t each_max);

}  // namespace kembar::import
