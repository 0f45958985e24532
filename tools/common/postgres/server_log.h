// SPDX-License-Identifier: Apache-2.0
// server_log.h — finds errors in the plain text of PostgreSQL's log, or of its service's journal.
// The results are only shown to a person. They never choose a step. They have no DETAIL, CONTEXT or
// STATEMENT of a session, because those may hold bids.
//
// Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace kembar::postgres {

struct RepeatedError {
  std::string line = {};  // its last occurrence, as one plain line; empty: no error was repeated
  size_t count = 0;
};

// Counts the errors of any log. Two that differ only in their numbers are the same.
class ErrorTally {
 public:
  // `message` is the part of `line` without the time and the process.
  void Add(std::string_view message, std::string_view line);
  const RepeatedError& last_repeated() const { return last_repeated_; }

 private:
  std::map<std::string, size_t> counts_;
  RepeatedError last_repeated_;
};

// Neither is from before the last start or requested shutdown.
struct ServerErrors {
  // Why the server has crashed or not started, as one line with the entries that explain it. Empty:
  // the log does not say.
  std::string stopped_by = {};
  RepeatedError repeated = {};  // of the server or of its sessions
};

// `log` begins with a whole line. Lines that begin with a date before `first_day` ("2027-01-04") do
// not count, because a file that is named after a weekday may still have those of last week.
ServerErrors FindServerErrors(std::string_view log, std::string_view first_day = {});

}  // namespace kembar::postgres
