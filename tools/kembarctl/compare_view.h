// SPDX-License-Identifier: Apache-2.0
// compare_view.h — shows a comparison as JSON, and as text for the Pokja (the tender committee):
// the packages with their titles and values, and which of them must be tendered again.
//
// Pure. The functions are in cmd_compare.cc.
#pragma once

#include <string>

#include "tools/kembarctl/layout.h"
#include "tools/restore/compare.h"
#include "tools/restore/thresholds.h"

namespace kembar::ctl {

// Splits the value of the missing packages by the thresholds of `date`: "total", and "count" and
// "value" of "tender_needed", "direct_procurement_possible" and "unknown", as exact decimals.
Json SplitMissing(const restore::CompareReport& report, const restore::Thresholds& thresholds,
                  const std::string& date);

// `missing_value` is what SplitMissing returned.
Json CompareJson(const restore::CompareReport& report, Json missing_value);
// The line that names the "tables_not_in_log".
Layout NotInLog();
// Turns the result of CompareJson into text for people.
std::string CompareText(const Json& json);

}  // namespace kembar::ctl
