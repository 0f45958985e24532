// SPDX-License-Identifier: Apache-2.0
#include "tools/kembarctl/sites/ask_rehearsal.h"

#include <absl/strings/ascii.h>
#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <iostream>
#include <string>

#include "tools/kembarctl/terminal/terminal.h"
#include "tools/office/leftovers/rehearsal_state.h"

namespace kembar::ctl {
namespace {

// All that a signal handler uses. The texts are set before the handler is.
struct RehearsalSignals {
  std::string taken_over, interrupted;
  std::atomic<bool> asking = false, given_up = false, ending = false;
};

RehearsalSignals& SignalsOfRehearsal() {
  static RehearsalSignals signals;
  return signals;
}

void OnRehearsalSignal(int number) {
  RehearsalSignals& signals = SignalsOfRehearsal();
  if (number != office::kTakeoverSignal && signals.asking) {
    signals.given_up = true;
    return;
  }
  if (number == SIGHUP && signals.ending) return;  // a closed terminal sends several
  const std::string& text =
      number == office::kTakeoverSignal ? signals.taken_over : signals.interrupted;
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, text.data(), text.size());
  ::_exit(1);
}

// Any thread may get a signal, so this one looks for it from time to time.
std::optional<std::string> ReadRehearsalLine() {
  constexpr int kSignalPollMs = 200;
  constexpr size_t kLineBytes = 100;
  std::string line;
  while (!SignalsOfRehearsal().given_up) {
    pollfd input = {.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    if (::poll(&input, 1, kSignalPollMs) != 1) continue;
    char c = 0;
    const ssize_t got = TEMP_FAILURE_RETRY(::read(STDIN_FILENO, &c, 1));
    if (got != 1 && line.empty()) break;
    if (got != 1 || c == '\n') return absl::AsciiStrToLower(absl::StripAsciiWhitespace(line));
    if (line.size() < kLineBytes) line += c;
  }
  return std::nullopt;
}

}  // namespace

void CatchRehearsalSignals() {
  RehearsalSignals& signals = SignalsOfRehearsal();
  signals.taken_over =
      "\n" + Say("A takeover has ended this rehearsal. Stop SPSE on this server.") + "\n";
  signals.interrupted =
      "\n" + Say("The rehearsal was interrupted. The same command removes what it has left.") +
      "\n";
  std::signal(office::kTakeoverSignal, OnRehearsalSignal);
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    if (std::signal(number, OnRehearsalSignal) == SIG_IGN) std::signal(number, SIG_IGN);
  }
}

std::optional<bool> AskWhetherSpseWorked() {
  RehearsalSignals& signals = SignalsOfRehearsal();
  signals.asking = true;
  std::optional<bool> answer;
  while (!answer) {
    // A program that reads lines must see the question, too.
    std::cerr << Say("Has SPSE worked? Type yes or no")
              << (::isatty(STDERR_FILENO) != 0 ? ": " : ":\n") << std::flush;
    const std::optional<std::string> word = ReadRehearsalLine();
    if (!word) {
      std::cerr << "\n";
      break;
    }
    if (word == "yes" || word == "ya") answer = true;
    if (word == "no" || word == "tidak") answer = false;
  }
  signals.ending = true;
  signals.asking = false;
  return answer;
}

}  // namespace kembar::ctl
