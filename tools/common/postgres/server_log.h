// SPDX-License-Identifier: Apache-2.0
// server_log.h — finds the reason for a crash or a failed start in the text of PostgreSQL's log.
// The result is only shown to a person. It never chooses a step.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

namespace kembar::postgres {

// The last error of the server itself since its last start or requested shutdown, as one line with
// the entries that explain it. Errors of single sessions do not count. Empty: there is none.
// `log` may also be the journal of the service.
std::string LastServerError(std::string_view log);

}  // namespace kembar::postgres
