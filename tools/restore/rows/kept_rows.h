// SPDX-License-Identifier: Apache-2.0
// kept_rows.h — the mark by which a restored database says that it has got the rows that the log
// keeps for an incident (docs/internals/capture.md, "Rows that vanish"). The mark is the comment of
// kembar.canary.
//
// Thread-safety: the functions use the reader and the connection that they are given.
#pragma once

#include <set>
#include <string>

#include "tools/common/history/log_reader.h"
#include "tools/common/postgres/connection.h"

namespace kembar::restore {

// Names the open incidents of vanished rows in a database that has all rows of `source` from this
// log. Without such an incident, or without a canary, it changes nothing.
Status MarkKeptRows(postgres::Connection* connection, history::LogReader* log,
                    const std::string& source);
// Returns the ids of these incidents.
Result<std::set<std::string>> ReadKeptRowsMark(postgres::Connection* connection);

}  // namespace kembar::restore
