// SPDX-License-Identifier: Apache-2.0
// screen.h — makes lines for people fit the terminal that shows them. format.cc implements it.
//
// Thread-safety: as in format.h.
#pragma once

#include <cstdio>
#include <string>

namespace kembar::ctl {

// The width of the terminal on this stream. For a pipe or a file it is that of the variable
// COLUMNS, or else 0: scripts get each sentence on one line.
size_t ColumnsOf(int fd);
// The height of the screen on this stream: that of its terminal, or else the variable LINES, or 24.
// 0: the stream has no width either.
size_t LinesOf(int fd);
// Whether standard output and standard error go to the same terminal, pipe or file.
bool OutputsShareScreen();
// Folds the lines to that width, and colours them if the stream shows colours. Each line of `text`
// must end with a line break.
std::string ForScreen(const std::string& text, int fd);
// Draws `text` over the line that the cursor is in, and leaves the cursor after it.
void RedrawLine(const std::string& text, std::FILE* out);

}  // namespace kembar::ctl
