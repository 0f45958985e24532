// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/terminal/format.h"

#include <fmt/core.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <sstream>
#include <utility>

#include "node/service/clock.h"
#include "node/service/reader_clock.h"
#include "node/service/wrap_text.h"
#include "replicator/base/check.h"
#include "replicator/base/decimal.h"
#include "replicator/base/escape.h"
#include "replicator/health/conditions/conditions.h"
#include "tools/kembarctl/terminal/screen.h"

namespace kembar::ctl {
namespace {

constexpr size_t kColumnWidthMin = 8;
constexpr size_t kWrappedWidthMin = 12;  // a narrower column would break most words
constexpr size_t kColumnsMin = 40;
constexpr size_t kNameWidthMax = 24;  // the first column names the row, and is not wrapped
constexpr std::string_view kGap = "  ";
constexpr int64_t kRedrawMs = 100;

// Breaks `text` into lines of at most `width` columns, at blanks where it has some.
std::vector<std::string> LinesOfCell(std::string_view text, size_t width) {
  std::vector<std::string> lines;
  while (DisplayWidth(text) > width) {
    size_t fits = 0;
    for (size_t used = 0;;) {
      const Utf8Character glyph = FirstCharacter(text.substr(fits));
      used += DisplayWidth(text.substr(fits, glyph.bytes));
      if (used > width) break;
      fits += glyph.bytes;
    }
    const size_t blank = text.rfind(' ', fits);
    const size_t end = blank == text.npos || blank == 0 ? fits : blank;
    lines.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(text.find_first_not_of(' ', end), text.size()));
  }
  lines.emplace_back(text);
  return lines;
}

// A key or a code must stay in one piece. A longer word, such as a path, may be broken.
size_t NarrowestWidth(const std::vector<Cells>& rows, size_t column) {
  size_t width = kWrappedWidthMin;
  for (const Cells& row : rows) {
    std::istringstream words(row[column]);
    for (std::string word; words >> word;) {
      if (word.size() <= kNameWidthMax && word.find_first_of("0123456789") != word.npos)
        width = std::max(width, DisplayWidth(word));
    }
  }
  return width;
}

// Empty: the table cannot fit.
std::vector<size_t> FitWidths(const std::vector<Cells>& rows, size_t width_max,
                              const std::set<size_t>& numbers) {
  std::vector<size_t> widths(rows.front().size());
  for (const Cells& row : rows) CHECK(row.size() == widths.size());
  size_t total = kGap.size() * (widths.size() - 1);
  for (size_t c = 0; c < widths.size(); ++c) {
    for (const Cells& row : rows) widths[c] = std::max(widths[c], DisplayWidth(row[c]));
    total += widths[c];
  }
  if (width_max == 0 || total <= width_max) return widths;
  std::vector<size_t> narrowest(widths.size());
  for (size_t c = 0; c < widths.size(); ++c) narrowest[c] = NarrowestWidth(rows, c);
  for (; total > width_max; --total) {
    size_t* widest = nullptr;
    for (size_t c = 0; c < widths.size(); ++c) {
      const bool is_name = c == 0 && widths.size() > 1 && widths[c] <= kNameWidthMax;
      if (!numbers.contains(c) && !is_name &&
          widths[c] > std::max(narrowest[c], widest ? *widest : 0)) {
        widest = &widths[c];
      }
    }
    if (widest == nullptr) return {};  // names and numbers are never wrapped
    --*widest;
  }
  return widths;
}

// A table that is too wide: each row as a paragraph, with a line for each cell.
std::string RowsAsParagraphs(const std::vector<Cells>& rows) {
  const Cells& headers = rows.front();
  size_t widest = 0;
  for (const std::string& header : headers) widest = std::max(widest, DisplayWidth(header));
  std::string out;
  for (size_t r = 1; r < rows.size(); ++r) {
    for (size_t c = 0; c < headers.size(); ++c) {
      if (rows[r][c].empty()) continue;
      out.append(headers[c]).append(widest - DisplayWidth(headers[c]), ' ').append(kGap);
      out.append(rows[r][c]).append("\n");
    }
    out += "\n";
  }
  return out;
}

// The width of the cells from `first` on, each after a gap, without padding.
size_t WidthOfRest(const Cells& row, size_t first) {
  size_t width = 0;
  for (size_t c = first; c < row.size(); ++c)
    width += row[c].empty() ? 0 : kGap.size() + DisplayWidth(row[c]);
  return width;
}

// The widest of the cells in column `c` to which the others can be padded. `lines` have the columns
// before it. A row that is too wide in any case does not count.
size_t AlignedWidth(const std::vector<Cells>& rows, const std::vector<std::string>& lines, size_t c,
                    size_t width_max) {
  size_t available = SIZE_MAX, width = 0;
  for (size_t r = 0; r < rows.size() && c > 0; ++r) {
    const size_t rest = WidthOfRest(rows[r], c + 1), others = DisplayWidth(lines[r]) + rest;
    // Padding moves only the cells behind it, so a row that ends here sets no limit.
    if (rest > 0 && others + DisplayWidth(rows[r][c]) <= width_max)
      available = std::min(available, width_max - others);
  }
  for (const Cells& row : rows) {
    if (DisplayWidth(row[c]) <= available) width = std::max(width, DisplayWidth(row[c]));
  }
  return width;
}

// Breaks the row between its cells, and goes on below the second one.
std::string BrokenRow(const Cells& row, size_t indent, size_t width) {
  std::string out, line = row[0] + std::string(indent - DisplayWidth(row[0]), ' ');
  for (size_t c = 1; c < row.size(); ++c) {
    if (row[c].empty()) continue;
    if (DisplayWidth(line) > indent && DisplayWidth(line) + WidthOfRest({row[c]}, 0) > width)
      out += std::exchange(line, std::string(indent, ' ')) + "\n";
    line.append(kGap).append(row[c]);
  }
  return out + line;
}

// The line that DrawProgress has drawn.
struct ProgressLine {
  std::FILE* out = nullptr;  // null: nothing was drawn yet
  int64_t next_ms = 0;       // when it may be drawn again
  ~ProgressLine() {
    if (out != nullptr) RedrawLine("", out);
  }
};

}  // namespace

std::string Say(const Msg& message) { return TextIn(ReaderLanguage(), message, Printable); }

std::string FormatRupiah(std::string_view decimal) {
  return decimal.empty() ? "-" : RupiahText(Printable(decimal), ReaderLanguage());
}

std::string FormatCount(uint64_t count) { return Say(CountMsg(count)); }

std::string FormatTenths(double value) { return fmt::format("{:.1f}", value); }

std::string FormatTimestamp(int64_t time_us) {
  return TimestampText(time_us, ReaderNowUs(), ReaderLanguage());
}

std::string Printable(std::string_view text) { return PlainLine(text); }

size_t ColumnsOf(int fd) {
  winsize size{};
  if (isatty(fd) != 0)
    return ioctl(fd, TIOCGWINSZ, &size) != 0 || size.ws_col == 0 ? 80 : size.ws_col;
  const char* const asked = std::getenv("COLUMNS");
  size_t columns = 0;
  return asked != nullptr && ReadNumber(asked, &columns) && columns >= kColumnsMin ? columns : 0;
}

size_t LinesOf(int fd) {
  constexpr size_t kUsualLines = 24;
  if (ColumnsOf(fd) == 0) return 0;
  winsize size{};
  if (isatty(fd) != 0)
    return ioctl(fd, TIOCGWINSZ, &size) != 0 || size.ws_row == 0 ? kUsualLines : size.ws_row;
  const char* const asked = std::getenv("LINES");
  size_t lines = 0;
  return asked != nullptr && ReadNumber(asked, &lines) ? lines : kUsualLines;
}

bool OutputsShareScreen() {
  struct stat out {
  }, err{};
  return ::fstat(STDOUT_FILENO, &out) == 0 && ::fstat(STDERR_FILENO, &err) == 0 &&
         out.st_dev == err.st_dev && out.st_ino == err.st_ino;
}

std::string ForScreen(const std::string& text, int fd) {
  const std::string folded = WrapText(text, ColumnsOf(fd));
  return UseColor(fd) ? Coloured(folded) : folded;
}

void RedrawLine(const std::string& text, std::FILE* out) {
  std::fprintf(out, "\r%s\x1b[K", text.c_str());  // \x1b[K deletes the rest of the old line
}

size_t TerminalWidth() { return ColumnsOf(STDOUT_FILENO); }

bool UseColor(int fd) {
  const char* off = std::getenv("NO_COLOR");
  const char* term = std::getenv("TERM");
  bool dumb = term == nullptr || std::string_view(term) == "dumb";
  return isatty(fd) != 0 && !dumb && (off == nullptr || *off == '\0');
}

std::string Coloured(const std::string& text) {
  constexpr std::string_view kColours[] = {"\x1b[32m", "\x1b[33m", "\x1b[37;41m", "\x1b[33m"};
  const std::string next = Say("Next: {}", {""});
  std::string out;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    for (size_t i = 0; i < std::size(kColours); ++i) {
      const std::string word = SeverityWord(static_cast<Severity>(i), ReaderLanguage()) + ":";
      if (!line.starts_with(word)) continue;
      line = std::string(kColours[i]) + word + "\x1b[0m" + line.substr(word.size());
    }
    // A command extends to the end of its line.
    const size_t command = line.find("kembarctl ");
    if (command != line.npos && (line.starts_with(next) || line.starts_with("  "))) {
      line.insert(command, "\x1b[1m").append("\x1b[0m");
    }
    out += line + "\n";
  }
  return out;
}

std::string TableText(std::vector<Cells> rows, size_t width, const std::set<size_t>& numbers) {
  if (rows.empty()) return {};
  for (Cells& row : rows) std::ranges::transform(row, row.begin(), Printable);
  const std::vector<size_t> widths = FitWidths(rows, width, numbers);
  if (widths.empty()) return RowsAsParagraphs(rows);
  std::string out;
  for (const Cells& row : rows) {
    std::vector<std::vector<std::string>> cells;
    size_t height = 0;
    for (size_t c = 0; c < widths.size(); ++c)
      height = std::max(height, cells.emplace_back(LinesOfCell(row[c], widths[c])).size());
    for (size_t part = 0; part < height; ++part) {
      std::string line;
      for (size_t c = 0; c < widths.size(); ++c) {
        const std::string cell = part < cells[c].size() ? cells[c][part] : "";
        const std::string padding(widths[c] - DisplayWidth(cell), ' ');
        line.append(numbers.contains(c) ? padding + cell : cell + padding).append(kGap);
      }
      line.erase(line.find_last_not_of(' ') + 1);
      if (!line.empty()) out += line + "\n";
    }
  }
  return out;
}

std::string FoldedTableText(std::vector<Cells> rows, size_t width) {
  if (rows.empty() || width == 0) return TableText(std::move(rows), 0);
  for (Cells& row : rows) std::ranges::transform(row, row.begin(), Printable);
  std::vector<std::string> lines(rows.size());
  const size_t indent = AlignedWidth(rows, lines, 0, width);
  for (size_t c = 0; c < rows.front().size(); ++c) {
    const size_t aligned = AlignedWidth(rows, lines, c, width);
    size_t second = aligned;  // cells that are a little wider line up with each other
    for (const Cells& row : rows) {
      const size_t cell = DisplayWidth(row[c]);
      if (cell <= aligned + kColumnWidthMin) second = std::max(second, cell);
    }
    for (size_t r = 0; r < rows.size(); ++r) {
      const size_t cell = DisplayWidth(rows[r][c]);
      const bool fits_second =
          DisplayWidth(lines[r]) + second + WidthOfRest(rows[r], c + 1) <= width;
      const size_t padding =
          std::max(cell > aligned && fits_second ? second : aligned, cell) - cell;
      lines[r].append(rows[r][c]).append(padding, ' ').append(kGap);
    }
  }
  std::string out;
  for (size_t r = 0; r < rows.size(); ++r) {
    std::string& line = lines[r];
    line.erase(line.find_last_not_of(' ') + 1);
    if (DisplayWidth(line) > width) line = BrokenRow(rows[r], indent, width);
    if (!line.empty()) out += line + "\n";
  }
  return out;
}

std::string ProgressText(const std::string& label, uint64_t done, uint64_t total,
                         int64_t elapsed_ms) {
  if (total == 0) return Printable(label) + "  " + FormatCount(done);
  done = std::min(done, total);
  const double share = static_cast<double>(done) / static_cast<double>(total);
  std::string line = fmt::format("{}  {} %  {}", Printable(label), static_cast<int>(share * 100),
                                 Say("{} of {}", {CountMsg(done), CountMsg(total)}));
  if (done == 0 || done == total) return line;
  const auto left_ms = static_cast<int64_t>(static_cast<double>(elapsed_ms) * (1 - share) / share);
  return line + "  " + Say("{} left", {DurationMsg(left_ms + 999)});
}

client::ProgressFn DrawProgress(const std::string& label, std::FILE* out, int64_t delay_ms) {
  const auto line = std::make_shared<ProgressLine>();
  line->next_ms = MonoMs() + delay_ms;
  return [label, out, line, start_ms = MonoMs()](uint64_t done, uint64_t total) {
    if (out == nullptr || MonoMs() < line->next_ms) return;
    line->out = out;
    line->next_ms = MonoMs() + kRedrawMs;
    std::string text = ProgressText(label, done, total, MonoMs() - start_ms);
    // Leave one column free: some terminals wrap a full line.
    if (const size_t width = TerminalWidth(); width > 1)
      text = LinesOfCell(text, std::max<size_t>(width - 1, 2)).front();
    RedrawLine(text, out);
  };
}

client::ProgressFn ShowProgress(const Msg& label) {
  return DrawProgress(Say(label), isatty(STDOUT_FILENO) != 0 ? stderr : nullptr, 2'000);
}

}  // namespace kembar::ctl
