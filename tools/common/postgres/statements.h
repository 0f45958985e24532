// SPDX-License-Identifier: Apache-2.0
// statements.h — splits the output of pg_dump into statements.
//
// This is not a full parser. Run an untrusted statement with ExecuteOne, so that the server itself
// refuses a second statement that is hidden in it.
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kembar::postgres {

struct Statement {
  std::string_view comments;  // all text between the previous statement and this one
  std::string_view sql;       // the statement's text, with its ';'
  // The words outside comments, in upper case. A string or a quoted name becomes "'".
  std::vector<std::string> words;
  std::vector<std::string> outer_words;  // the words that are not inside brackets
  bool has_psql_command = false;         // a backslash stands outside of quotes and comments
};

// The views in the result point into `sql`.
std::vector<Statement> SplitStatements(std::string_view sql);

}  // namespace kembar::postgres
