// SPDX-License-Identifier: Apache-2.0
// layout.h — how a command answers. It returns one JSON value, and a layout that turns this value
// into lines and tables for people. --output chooses; no command prints both by itself.
//
//   return Answer{{{"log", log}, {"sites", sites}},
//                 Stack({Line("{log} is stored at these sites:"),
//                        Rows("sites", "SITE {name} | SIZE {bytes:bytes}")})};
//
// A path such as "packages.incomplete" selects a part of the value; the empty path selects the
// whole value. Numbers are grouped, true and false become "yes" and "NO", the elements of a list
// are joined by commas, and a null or absent part becomes "?". A format may follow:
//   value:rupiah  an exact decimal as money
//   when:time     an RFC 3339 time in the local zone
//   age:ago       seconds as "9 min ago"; null as "never"
//   size:bytes    "14.9 kB"
//   index:plain   a number without separators, to be copied
//   list:size     how many elements a list has
//   path:file     an encoded path as people know it
//   key:tender    a package with its tender code and title
//   sha:extra     a column that is left out if the table would not fit the terminal
//   state:word    English words that Kembar has stored or sent, in the reader's language
//
// Patterns and columns are literals in English, and replicator/text/id.po translates them. So does
// a message within the value. "{one|many}" follows a number, as in replicator/base/msg.h. All
// values go through Printable. Tables are wrapped to the width of the terminal. On a terminal with
// colours, the verdict at the beginning of a line ("Critical: …") and the commands after "Next:"
// are marked (format.h, Coloured).
#pragma once

#include <concepts>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/text/package_label.h"
#include "tools/common/json/json.h"
#include "tools/kembarctl/terminal/lines.h"

namespace kembar::ctl {

using Layout = std::function<std::string(const common::Json&)>;

// Prints a line of text, in which "{PATH}" is replaced by that part of the value.
Layout Line(const char* pattern);

// Prints a table with a row for each element of the list at `path`, or nothing if it is empty.
// `columns` gives the header and the path of each column: "SITE {name} | SIZE {bytes:bytes}".
// If it has the column {package} and no {title}, the tenders of those keys are listed below it.
Layout Rows(std::string path, const char* columns);
inline Layout Rows(const char* columns) { return Rows("", columns); }
// Applies `layout` to each element of the list at `path`.
Layout Each(std::string path, Layout layout);
// Applies `layout` to the whole value, unless the part at `path` is null, false, 0 or empty.
Layout If(std::string path, Layout layout);
// Prints all `layouts`, one below the other.
Layout Stack(std::vector<Layout> layouts);
// Prints `text` as it is. The caller has translated it and made it printable.
Layout Fixed(std::string text);
// The same for a message, whose lines each end with a line break.
Layout Fixed(const Msg& lines);

// The result of a command. It is printed as JSON or by its layout. A null value is not printed.
struct Answer {
  common::Json json;
  Layout layout;
  int code = 0;    // the exit code
  Status trouble;  // if not OK: printed after the value, and the exit code is 1
};

// A command returns a struct with what it has found or done. Both forms of its answer are made from
// that struct, and neither is read again. It may also have `int ExitCode()`, and `Status Error()`
// for an error that is printed after the answer.
template <class T>
concept CommandResult = requires(const T& result) {
  { result.Json() } -> std::same_as<common::Json>;
  { result.Text() } -> std::same_as<std::string>;
};

// For a command whose options choose among several kinds of result.
template <CommandResult T>
Answer AnswerOf(T result) {
  Answer answer{.json = result.Json()};
  if constexpr (requires { result.ExitCode(); }) answer.code = result.ExitCode();
  if constexpr (requires { result.Error(); }) answer.trouble = result.Error();
  answer.layout = [kept = std::make_shared<T>(std::move(result))](const common::Json&) {
    return kept->Text();
  };
  return answer;
}
template <CommandResult T>
Result<Answer> AnswerOf(Result<T> result) {
  if (!result.ok()) return result.status();
  return AnswerOf(std::move(*result));
}
inline Result<Answer> AnswerOf(Result<Answer> answer) { return answer; }

}  // namespace kembar::ctl
