// SPDX-License-Identifier: Apache-2.0
// escape.h — escapes untrusted text, with one function for each kind of output.
//
// Names of tables, files and packages are chosen by others. Whoever writes such a name into a
// terminal, an SQL file, a Markdown page, a proposed command or a message calls the function for
// that output. HTML has EscapeHtml (node/http/html.h), and SQL statements have QuoteIdent and
// QuoteLiteral (tools/common/postgres/connection.h).
//
// Pure functions. They take any bytes, and return valid UTF-8.
#pragma once

#include <string>
#include <string_view>

namespace kembar {

// For one line of a terminal, of /healthz or of a mail. Line breaks and tabs become spaces. Other
// control characters, characters that change the direction of writing, and invalid bytes become
// U+FFFD.
std::string PlainLine(std::string_view text);

// For one line that a webhook posts to a chat: PlainLine, in which nothing calls people
// ("@channel", "<!here>") and no link hides behind a label.
std::string ChatLine(std::string_view text);

// "-- " and PlainLine(text), without a line break at the end.
std::string SqlComment(std::string_view text);

// One word of a command that a person pastes into a shell. The shell passes exactly `text` to the
// program. A plain word stays as it is. The result is one line, and PlainLine does not change it.
std::string ShellWord(std::string_view text);

}  // namespace kembar
