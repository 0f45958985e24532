// SPDX-License-Identifier: Apache-2.0
// commands_in_text.h — finds the commands in a line for people, so that the layout can leave them
// fit to be copied.
//
// Pure.
#pragma once

#include <string_view>
#include <vector>

#include "replicator/base/msg.h"

namespace kembar {

// A word, or all words of a command.
struct TextPiece {
  std::vector<std::string_view> words;  // each has the blanks before it
  bool offered = false;                 // it is a command that follows a colon
};
// The words point into `line`.
std::vector<TextPiece> PiecesOf(std::string_view line);

// Adds a full stop, unless that would become a part of a command.
Msg WithFullStop(const Msg& sentence);

}  // namespace kembar
