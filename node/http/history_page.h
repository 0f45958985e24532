// SPDX-License-Identifier: Apache-2.0
// history_page.h — the charts of the status page: the outages of the last 30 days, and the delays
// of the last 24 hours. A time in which this node saw nothing is never shown as fine.
//
// Thread-safety: a page belongs to one thread.
#pragma once

#include <string>

#include "node/http/log_pages.h"

namespace kembar {

// `access` may be null.
void MonthSection(const NodeSnapshot& node, const std::string& log, const LogVerdict& verdict,
                  const Result<OutageAccount>& account, const LogAccess* access, HtmlPage* page);
void DaySection(const NodeSnapshot& node, const std::string& log, HtmlPage* page);

}  // namespace kembar
