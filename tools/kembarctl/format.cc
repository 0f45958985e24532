// SPDX-License-Identifier: Apache-2.0
// format.cc — see format.h.
#include "tools/kembarctl/format.h"

#include <fmt/core.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <clocale>
#include <cstdlib>
#include <cwchar>
#include <sstream>

#include "node/service/clock.h"
#include "replicator/base/check.h"
#include "replicator/base/utf8.h"
#include "replicator/health/conditions.h"

namespace kembar {
namespace {

constexpr size_t kColumnWidthMin = 8;
constexpr std::string_view kGap = "  ";
constexpr std::chrono::milliseconds kRedrawEvery{100};

size_t GlyphWidth(char32_t code) {
  // The C library knows the widths if its character set is Unicode. Only this function uses it.
  static const bool unicode = std::setlocale(LC_CTYPE, "C.UTF-8") != nullptr;
  const int width = unicode ? wcwidth(static_cast<wchar_t>(code)) : 1;
  return width < 0 ? 1 : static_cast<size_t>(width);
}

bool IsHarmful(char32_t code) {
  const auto within = [code](char32_t first, char32_t last) {
    return code >= first && code <= last;
  };
  return IsControlCharacter(code) || within(0x200e, 0x200f) || within(0x2028, 0x202e) ||
         within(0x2066, 0x2069) || code == 0xfeff;
}

// Cuts `text` to at most `width` columns. If it is cut, it ends with an ellipsis.
std::string CutToWidth(const std::string& text, size_t width) {
  if (DisplayWidth(text) <= width) return text;
  if (width == 0) return {};
  size_t used = 0;
  size_t at = 0;
  while (at < text.size()) {
    const Utf8Character glyph = FirstCharacter(std::string_view(text).substr(at));
    size_t wide = GlyphWidth(glyph.code);
    if (used + wide > width - 1) break;
    used += wide;
    at += glyph.bytes;
  }
  return text.substr(0, at) + "…";
}

void AppendPadded(std::string* line, const std::string& text, size_t width, Table::Align align) {
  size_t pad = width - std::min(width, DisplayWidth(text));
  if (align == Table::Align::kRight) line->append(pad, ' ');
  *line += text;
  if (align == Table::Align::kLeft) line->append(pad, ' ');
}

}  // namespace

Language ReaderLanguage() {
  for (const char* name : {"KEMBAR_LANG", "LC_ALL", "LC_MESSAGES", "LANG"}) {
    const char* value = std::getenv(name);
    if (value == nullptr || *value == '\0') continue;
    return std::string_view(value).starts_with("id") ? Language::kIndonesian : Language::kEnglish;
  }
  return Language::kEnglish;
}

std::string Say(std::string_view english, const std::vector<std::string>& values) {
  return Fill(Translate(english, ReaderLanguage()), values);
}

std::string FormatRupiah(std::string_view decimal) {
  return decimal.empty() ? "-" : RupiahText(Printable(decimal), ReaderLanguage());
}

std::string FormatCount(uint64_t count) {
  return GroupDigits(std::to_string(count), ReaderLanguage());
}

std::string FormatTenths(double value) { return fmt::format("{:.1f}", value); }

std::string FormatBytes(uint64_t bytes) { return BytesText(bytes, ReaderLanguage()); }

std::string FormatMoment(int64_t time_us) {
  return MomentText(time_us, WallUs(), ReaderLanguage());
}

size_t DisplayWidth(std::string_view text) {
  size_t width = 0;
  while (!text.empty()) {
    const Utf8Character glyph = FirstCharacter(text);
    width += GlyphWidth(glyph.code);
    text.remove_prefix(glyph.bytes);
  }
  return width;
}

std::string Printable(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const Utf8Character glyph = FirstCharacter(text);
    if (glyph.code == '\n' || glyph.code == '\r' || glyph.code == '\t') {
      out += ' ';
    } else if (!glyph.valid || IsHarmful(glyph.code)) {
      out += "\ufffd";
    } else {
      out += text.substr(0, glyph.bytes);
    }
    text.remove_prefix(glyph.bytes);
  }
  return out;
}

size_t TerminalWidth() {
  winsize size{};
  if (isatty(STDOUT_FILENO) == 0) return 0;
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0) return 80;
  return size.ws_col;
}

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

Table::Table(std::vector<Column> columns) : columns_(std::move(columns)) {}

void Table::AddRow(std::vector<std::string> cells) {
  CHECK(cells.size() == columns_.size());
  for (std::string& cell : cells) cell = Printable(cell);
  rows_.push_back(std::move(cells));
}

std::vector<size_t> Table::FitWidths(size_t width_max) const {
  std::vector<size_t> widths;
  size_t total = 0;
  for (size_t c = 0; c < columns_.size(); ++c) {
    size_t width = DisplayWidth(columns_[c].header);
    for (const auto& row : rows_) width = std::max(width, DisplayWidth(row[c]));
    widths.push_back(width);
    total += width + (c > 0 ? kGap.size() : 0);
  }
  while (width_max > 0 && total > width_max) {
    size_t widest = columns_.size();
    for (size_t c = 0; c < columns_.size(); ++c) {
      bool can_shrink = columns_[c].align == Align::kLeft && widths[c] > kColumnWidthMin;
      if (can_shrink && (widest == columns_.size() || widths[c] > widths[widest])) widest = c;
    }
    if (widest == columns_.size()) break;  // numbers are never cut; long lines wrap instead
    --widths[widest];
    --total;
  }
  return widths;
}

std::string Table::Render(size_t width) const {
  const std::vector<size_t> widths = FitWidths(width);
  std::string out;
  const auto add_line = [&](const auto& cell_of) {
    std::string line;
    for (size_t c = 0; c < columns_.size(); ++c) {
      if (c > 0) line += kGap;
      AppendPadded(&line, CutToWidth(cell_of(c), widths[c]), widths[c], columns_[c].align);
    }
    line.erase(line.find_last_not_of(' ') + 1);
    if (!line.empty()) out += line + "\n";
  };
  add_line([this](size_t c) { return columns_[c].header; });
  for (const auto& row : rows_) add_line([&row](size_t c) { return row[c]; });
  return out;
}

std::string RenderProgress(const WorkProgress& progress, size_t width) {
  std::string line = Printable(progress.label) + "  ";
  if (progress.total == 0) {
    line += FormatCount(progress.done);
  } else {
    const uint64_t done = std::min(progress.done, progress.total);
    const double share = static_cast<double>(done) / static_cast<double>(progress.total);
    line += std::to_string(static_cast<int>(share * 100)) + " %  " +
            Say("{} of {}", {FormatCount(done), FormatCount(progress.total)});
    if (done > 0 && done < progress.total) {
      const double elapsed_ms = static_cast<double>(progress.elapsed.count());
      const auto left_ms = static_cast<int64_t>(elapsed_ms * (1 - share) / share);
      line += "  " + Say("{} left", {DurationText(left_ms + 999, ReaderLanguage())});
    }
  }
  return width > 0 ? CutToWidth(line, width) : line;
}

ProgressBar::ProgressBar(std::string label)
    : ProgressBar(std::move(label), stderr, isatty(STDOUT_FILENO) != 0, std::chrono::seconds(2)) {}

ProgressBar::ProgressBar(std::string label, std::FILE* out, bool shown,
                         std::chrono::milliseconds delay)
    : out_(out), shown_(shown), delay_(delay), started_(Clock::now()) {
  progress_.label = std::move(label);
}

void ProgressBar::Update(uint64_t done, uint64_t total) {
  const Clock::time_point now = Clock::now();
  if (!shown_ || now - started_ < delay_ || (visible_ && now - drawn_ < kRedrawEvery)) return;
  progress_.done = done;
  progress_.total = total;
  progress_.elapsed = std::chrono::duration_cast<std::chrono::milliseconds>(now - started_);
  // Leave one column free: some terminals wrap a full line. \x1b[K deletes the rest of the old
  // line.
  const size_t width = TerminalWidth();
  std::fprintf(out_, "\r%s\x1b[K", RenderProgress(progress_, width > 1 ? width - 1 : 0).c_str());
  std::fflush(out_);
  visible_ = true;
  drawn_ = now;
}

void ProgressBar::Finish() {
  if (!visible_) return;
  visible_ = false;
  std::fputs("\r\x1b[K", out_);
  std::fflush(out_);
}

}  // namespace kembar
