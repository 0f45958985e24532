// SPDX-License-Identifier: Apache-2.0
// server_log.h — finds errors in the plain text of PostgreSQL's log, or of its service's journal.
// The results are only shown to a person. They never choose a step. They have no DETAIL, CONTEXT or
// STATEMENT of a session, because those may hold bids.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

namespace kembar::postgres {

// Why the server has crashed or not started since its last start or requested shutdown, as one line
// with the entries that explain it. Empty: the log does not say.
//
// `log` begins with a whole line. Lines that begin with a date before `first_day` ("2027-01-04") do
// not count, because a file that is named after a weekday may still have those of last week.
std::string FindStoppingError(std::string_view log, std::string_view first_day = {});

}  // namespace kembar::postgres
