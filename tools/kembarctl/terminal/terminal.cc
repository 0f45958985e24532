// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/terminal/terminal.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <iostream>
#include <sstream>
#include <utility>

#include "node/service/clock.h"
#include "node/service/mutex.h"
#include "node/service/wrap_text.h"
#include "tools/kembarctl/terminal/screen.h"

namespace kembar::ctl {
namespace {

// Only a line that does not wrap can be drawn again.
bool FitsOnOneLine(const std::string& text) {
  return DisplayWidth(text) < ColumnsOf(STDERR_FILENO);
}

// The checks of `doctor` may print a note while its main thread shows what they wait for.
Mutex screen_mutex;

// The step or update on the screen's last line, which is not ended yet. Empty: there is none.
std::string& OpenLine() {
  static std::string line;
  return line;
}

void ReplaceOpenLine(const std::string& text) {
  const MutexLock lock(&screen_mutex);
  std::fflush(stdout);
  OpenLine() = text;
  RedrawLine(text, stderr);
}

// Leaves that line above what is printed next. A progress line may have covered it.
void EndOpenLine() {
  const MutexLock lock(&screen_mutex);
  const std::string text = std::exchange(OpenLine(), {});
  if (text.empty()) return;
  if (FitsOnOneLine(text)) RedrawLine(text, stderr);
  std::fputc('\n', stderr);
}

// Nothing: no line has come within `wait`.
std::optional<std::string> ReadTypedLine(client::Millis wait) {
  pollfd input = {.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  std::string typed;
  // A terminal tells the end of its input only once.
  if (std::cin.eof() ||
      ::poll(&input, 1, static_cast<int>(std::min<int64_t>(wait.count(), INT_MAX))) != 1 ||
      !std::getline(std::cin, typed))
    return std::nullopt;
  absl::StripAsciiWhitespace(&typed);
  return typed;
}

}  // namespace

void Print(std::string_view text) {
  EndOpenLine();
  std::fwrite(text.data(), 1, text.size(), stdout);
}

void Note(const Msg& lines) { NoteText(Say(lines)); }

void NoteText(const std::string& lines) {
  std::fflush(stdout);
  std::istringstream rest(lines);
  for (std::string line; std::getline(rest, line);) {
    EndOpenLine();
    const std::string text = ForScreen(Printable(line) + "\n", STDERR_FILENO);
    std::fwrite(text.data(), 1, text.size(), stderr);
  }
}

void PrintError(const Status& status) {
  std::string text = Printable(Say("error: {}", {status.what()}));
  if (!status.advice().empty()) {
    const std::string hint = Printable(Say("hint: {}", {status.advice()}));
    text += ColumnsOf(STDERR_FILENO) != 0 ? "\n" + hint : " (" + hint + ")";
  }
  std::fflush(stdout);
  EndOpenLine();
  std::fprintf(stderr, "%s\n", WrapText(text, ColumnsOf(STDERR_FILENO)).c_str());
}

void Terminal::Update(const Msg& line) {
  constexpr int64_t kLineEveryMs = 30'000;
  if (::isatty(STDERR_FILENO) == 1) {
    if (line.empty()) return EndOpenLine();
    ReplaceOpenLine(Say(line));
  } else if (MonoMs() >= next_update_ms_) {
    Note(line);
    next_update_ms_ = MonoMs() + kLineEveryMs;
  }
}

void Terminal::Step(const Msg& line) {
  const std::string text = Printable(Say(line));
  if (::isatty(STDERR_FILENO) != 1 || !FitsOnOneLine(text)) return Note(line);
  ReplaceOpenLine(text);
}

bool Terminal::Agrees(const Msg& question, const std::string& word) {
  return yes_ || absl::EqualsIgnoreCase(Prompt(question), word);
}

std::string Terminal::Prompt(const Msg& question) {
  std::fflush(stdout);
  EndOpenLine();
  std::fprintf(stderr, "%s ", WrapText(Say(question), ColumnsOf(STDERR_FILENO)).c_str());
  std::string typed;
  std::getline(std::cin, typed);
  // Only a person at the terminal has ended the line of the question.
  const bool echoed = std::cin.good() && isatty(STDIN_FILENO) != 0;
  if (!echoed && ColumnsOf(STDERR_FILENO) != 0) std::fputc('\n', stderr);
  return std::string(absl::StripAsciiWhitespace(typed));
}

bool Terminal::CanAsk() const { return !yes_ && ::isatty(STDIN_FILENO) == 1; }

Result<std::string> Terminal::Ask(const Msg& question, const std::string& proposal,
                                  client::Millis wait) const {
  if (yes_) return proposal;
  EndOpenLine();
  std::cerr << Say(question) << (proposal.empty() ? ": " : " [" + Printable(proposal) + "]: ")
            << std::flush;
  if (ahead_) std::cerr << Printable(*ahead_) << "\n";
  const std::optional<std::string> typed =
      ahead_ ? std::exchange(ahead_, std::nullopt) : ReadTypedLine(wait);
  if (!typed) {
    std::cerr << "\n";
    return Status(Code::kCancelled, Msg("nobody has answered; nothing was changed"));
  }
  return typed->empty() ? proposal : *typed;
}

std::optional<std::string> Terminal::TypedAhead() const {
  if (!ahead_ && CanAsk()) ahead_ = ReadTypedLine(client::Millis(0));
  return ahead_;
}

}  // namespace kembar::ctl
