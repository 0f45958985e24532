// SPDX-License-Identifier: Apache-2.0
// What stays on the screen, and in a pipe, of the steps and updates that a command announces.
#include "tools/kembarctl/terminal/terminal.h"

#include <gtest/gtest.h>
#include <pty.h>
#include <unistd.h>

#include <array>
#include <functional>
#include <regex>
#include <string>

#include "replicator/base/check.h"

namespace kembar::ctl {
namespace {

// Returns what `work` writes to standard error, which is a terminal with 40 columns or a pipe.
std::string ErrorOutputOf(bool at_terminal, const std::function<void(Terminal&)>& work) {
  std::array<int, 2> ends = {};
  const winsize size = {.ws_row = 24, .ws_col = 40};
  CHECK((at_terminal ? ::openpty(ends.data(), &ends[1], nullptr, nullptr, &size)
                     : ::pipe(ends.data())) == 0);
  const int saved = ::dup(STDERR_FILENO);
  ::dup2(ends[1], STDERR_FILENO);
  Terminal terminal(/*yes=*/false);
  work(terminal);
  ::dup2(saved, STDERR_FILENO);
  ::close(saved);
  ::close(ends[1]);
  std::string text;
  for (char one = 0; ::read(ends[0], &one, 1) == 1;) text += one;
  ::close(ends[0]);
  return text;
}

// The lines that a person sees in the end.
std::string ScreenAfter(const std::function<void(Terminal&)>& work) {
  const std::string raw = ErrorOutputOf(/*at_terminal=*/true, work);
  return std::regex_replace(std::regex_replace(raw, std::regex("\r\n"), "\n"),
                            std::regex("[^\n]*\r|\x1b\\[K"), "");
}

void AnnounceFourSteps(Terminal& terminal) {
  terminal.Step(Msg::Finished("[1/4] one"));
  terminal.Step(Msg::Finished("[2/4] two"));
  terminal.Note(Msg::Finished("a note"));
  terminal.Step(Msg::Finished("[3/4] three"));
  terminal.Step(Msg::Finished("[4/4] four"));
  terminal.Warn(Status(Code::kPrecondition, Msg::Finished("it failed")));
}

TEST(TerminalSteps, TheScreenKeepsOnlyAStepAboveANoteOrAnError) {
  EXPECT_EQ(ScreenAfter(AnnounceFourSteps), "[2/4] two\na note\n[4/4] four\nerror: it failed\n");
}

TEST(TerminalSteps, APipeGetsEveryStep) {
  EXPECT_EQ(ErrorOutputOf(/*at_terminal=*/false, AnnounceFourSteps),
            "[1/4] one\n[2/4] two\na note\n[3/4] three\n[4/4] four\nerror: it failed\n");
}

TEST(TerminalSteps, AStepThatWrapsStaysWhole) {
  const std::string screen = ScreenAfter([](Terminal& terminal) {
    terminal.Step(Msg::Finished("[1/2] a step with more words than fit on a line"));
    terminal.Step(Msg::Finished("[2/2] two"));
    terminal.Note(Msg::Finished("done"));
  });
  EXPECT_EQ(screen, "[1/2] a step with more words than fit on\n      a line\n[2/2] two\ndone\n");
}

TEST(TerminalUpdates, TheLastOneStaysAboveANoteAndAtTheEnd) {
  const std::string screen = ScreenAfter([](Terminal& terminal) {
    terminal.Update(Msg::Finished("10 %"));
    terminal.Update(Msg::Finished("20 %"));
    terminal.Note(Msg::Finished("a note"));
    terminal.Update(Msg::Finished("30 %"));
    terminal.Update(Msg::Finished("100 %"));
    terminal.Update({});
  });
  EXPECT_EQ(screen, "20 %\na note\n100 %\n");
}

}  // namespace
}  // namespace kembar::ctl
