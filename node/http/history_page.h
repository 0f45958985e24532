// SPDX-License-Identifier: Apache-2.0
// history_page.h — the charts of the status page: the last 30 days, and the delays of the last 24
// hours. A time in which this node measured nothing is shown as "no data", and never as fine.
//
// Thread-safety: a page belongs to one thread.
#pragma once

#include <cstdint>
#include <string>

#include "node/http/log_pages.h"

namespace kembar {

// `access` may be null.
void MonthSection(const NodeSnapshot& node, const std::string& log, const LogVerdict& verdict,
                  const LogAccess* access, HtmlPage* page);
void DaySection(const NodeSnapshot& node, const std::string& log, HtmlPage* page);

// Whether MonthSection shows trouble or missing data for the link after this time.
bool LinkHasTroubleOrGapAfter(const NodeSnapshot& node, const std::string& log, int64_t time_us);

}  // namespace kembar
