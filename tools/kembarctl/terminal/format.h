// SPDX-License-Identifier: Apache-2.0
// format.h — texts, money, counts, times, tables and progress for people, in the reader's language.
//
// JSON output does not use these functions. Amounts are exact decimal text, never floating point.
// Text from records is untrusted: control characters, and invisible characters that change the
// direction of writing, never reach the terminal.
//
// Thread-safety: the functions may be called from many threads while no thread changes the
// environment. The result of ShowProgress is used by one thread.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/language.h"
#include "replicator/base/utf8.h"
#include "tools/common/client/audience.h"

namespace kembar::ctl {

// A message in the reader's language. Its values go through Printable.
std::string Say(const Msg& message);
// The same for Say("{} of {}", {1, 2}). The pattern must be a literal.
inline std::string Say(const char* pattern, std::initializer_list<Msg::Value> values = {}) {
  return Say(Msg(pattern, values));
}
// Returns the last line of an answer, which says what to do or to type next.
inline std::string NextText(const std::string& what) {
  return Fill(PatternIn(ReaderLanguage(), MsgPattern("Next: {}")), {what}) + "\n";
}

// "1234567890" → "Rp 1,234,567,890"; "" → "-". Fractions (sen) are shown, and never rounded. Text
// that is not a decimal is returned as by Printable.
std::string FormatRupiah(std::string_view decimal);
// 6436 → "6,436".
std::string FormatCount(uint64_t count);
// 14.34 → "14.3", in every language.
std::string FormatTenths(double value);
// Returns "17 Dec 2026 13:56:04 WIB", or only "13:56:04 WIB" for a time of today.
std::string FormatTimestamp(int64_t time_us);

// Makes `text` safe for one line on a terminal: line breaks and tabs become spaces, other control
// characters and invalid bytes become U+FFFD.
std::string Printable(std::string_view text);

// The width of the terminal on standard output. 0: it is not a terminal, and nothing is wrapped.
size_t TerminalWidth();
// True if this stream is a terminal with colours and NO_COLOR is not set.
bool UseColor(int fd);
// Colours the verdict at the beginning of a line ("Critical: …") and the commands after "Next: ".
// Each line of `text` must end with a line break.
std::string Coloured(const std::string& text);

// Returns the rows that are not empty. All rows have the same number of cells, and the
// cells go through Printable. The columns in `numbers` are aligned right. The others are wrapped
// until the table fits into `width`; 0: no limit.
using Cells = std::vector<std::string>;
std::string TableText(std::vector<Cells> rows, size_t width, const std::set<size_t>& numbers = {});
// The same, but no cell is wrapped. The columns are aligned as far as that breaks no row. A row
// that is too wide by itself goes on in the next line.
std::string FoldedTableText(std::vector<Cells> rows, size_t width);

// Describes the progress of a task and the time left in one line. `total` is 0 if it is unknown.
std::string ProgressText(const std::string& label, uint64_t done, uint64_t total,
                         int64_t elapsed_ms);

// Returns a function that draws the progress on `out`, at most ten times a second, after
// `delay_ms`. The line is erased when the last copy of the function is destroyed. If `out` is null,
// nothing is drawn.
client::ProgressFn DrawProgress(const std::string& label, std::FILE* out, int64_t delay_ms);
// The same on standard error after 2 s, but only if standard output is a terminal.
client::ProgressFn ShowProgress(const Msg& label);

}  // namespace kembar::ctl
