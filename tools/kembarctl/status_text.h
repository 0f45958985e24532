// SPDX-License-Identifier: Apache-2.0
// status_text.h — a log's state as people read it (`status`), and as monitoring systems do
// (`check`).
//
// Thread-safety: as in tools/kembarctl/terminal/format.h.
#pragma once

#include <string>

#include "tools/common/status/log_view.h"

namespace kembar::admin {

// Returns the text for people: the verdict in one sentence, what is safe, the sites, and what to do
// next. It says only what the nodes have answered, and it uses no terms of the protocol.
std::string StatusText(const LogView& view);
// Returns the line of a monitoring plugin: "KEMBAR CRITICAL - text | figures".
std::string PluginLine(Severity severity, std::string text, const std::string& figures);
std::string CheckLine(const LogView& view, const Limits& limits);

}  // namespace kembar::admin
