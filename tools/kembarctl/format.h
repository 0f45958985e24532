// SPDX-License-Identifier: Apache-2.0
// format.h — texts, money, counts, times, tables and progress for people, in the reader's language.
//
// JSON output does not use these functions. Amounts are exact decimal text, never floating point.
// Text from records is untrusted: control characters, and invisible characters that change the
// direction of writing, never reach the terminal.
//
// Thread-safety: the functions may be called from many threads while no thread changes the
// environment. A Table or ProgressBar is used by one thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/texts.h"

namespace kembar {

// Bahasa Indonesia if KEMBAR_LANG or the locale (LC_ALL, LC_MESSAGES, LANG) is "id…"; else English.
Language ReaderLanguage();
// Translates the text and fills in the values: Say("{} of {}", {"1", "2"}).
std::string Say(std::string_view english, const std::vector<std::string>& values = {});

// "1234567890" → "Rp 1,234,567,890"; "" → "-". Sen are shown if there are any, never rounded. Text
// that is not a decimal is returned as by Printable.
std::string FormatRupiah(std::string_view decimal);
// 6436 → "6,436".
std::string FormatCount(uint64_t count);
// 14.34 → "14.3", in every language.
std::string FormatTenths(double value);
// "821 B", "14.9 kB", "800 MB": decimal units, at most one digit after the point, not rounded.
std::string FormatBytes(uint64_t bytes);
// As FormatTime, but "13:56:04 WIB" for a time of today.
std::string FormatMoment(int64_t time_us);

// The number of terminal columns that `text` needs: 2 for East Asian wide characters and emoji, 0
// for combining marks, 1 for a byte that is not valid UTF-8.
size_t DisplayWidth(std::string_view text);

// Makes `text` safe for one line on a terminal: line breaks and tabs become spaces, other control
// characters and invalid bytes become U+FFFD.
std::string Printable(std::string_view text);

// The width of the terminal on standard output. 0: it is not a terminal, and nothing is cut.
size_t TerminalWidth();
// True if this stream is a terminal with colours and NO_COLOR is not set.
bool UseColor(int fd);
// Colours the verdict at the beginning of a line ("Critical: …") and the commands after "Next: ".
// Each line of `text` must end with a line break.
std::string Coloured(const std::string& text);

class Table {
 public:
  enum class Align { kLeft, kRight };
  struct Column {
    std::string header;  // when all are empty, there is no line of headers
    Align align = Align::kLeft;
  };

  explicit Table(std::vector<Column> columns);

  // `cells` must have one element for each column (CHECK).
  void AddRow(std::vector<std::string> cells);

  // Returns the header and the rows, one line each, without trailing spaces. Columns that are
  // aligned left are cut until the table fits into `width`; 0: no limit.
  std::string Render(size_t width) const;

 private:
  std::vector<size_t> FitWidths(size_t width_max) const;

  const std::vector<Column> columns_;
  std::vector<std::vector<std::string>> rows_;
};

// The progress of a long task. RenderProgress shows it in one line, with the time left, in at most
// `width` columns (0: no limit).
struct WorkProgress {
  std::string label;
  uint64_t done = 0;
  uint64_t total = 0;  // 0: unknown
  std::chrono::milliseconds elapsed{0};
};
std::string RenderProgress(const WorkProgress& progress, size_t width);

// Shows the progress on standard error, but only if standard output is a terminal. The line appears
// after 2 s, is redrawn at most ten times a second, and is erased at the end. You may write
// Work(ProgressBar("work").Updater()), because the temporary lives as long as the call.
class ProgressBar {
 public:
  explicit ProgressBar(std::string label);
  // For tests: draws to `out` if `shown` is true.
  ProgressBar(std::string label, std::FILE* out, bool shown, std::chrono::milliseconds delay);
  ~ProgressBar() { Finish(); }
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;

  void Update(uint64_t done, uint64_t total);
  std::function<void(uint64_t done, uint64_t total)> Updater() {
    return [this](uint64_t done, uint64_t total) { Update(done, total); };
  }
  // Call it before you print anything else. Calling it twice is allowed.
  void Finish();

 private:
  using Clock = std::chrono::steady_clock;

  std::FILE* const out_;
  const bool shown_;
  const std::chrono::milliseconds delay_;
  const Clock::time_point started_;
  Clock::time_point drawn_;
  WorkProgress progress_;
  bool visible_ = false;
};

}  // namespace kembar
