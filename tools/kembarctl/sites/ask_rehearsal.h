// SPDX-License-Identifier: Apache-2.0
// ask_rehearsal.h — the question of a rehearsal, and the signals that end it.
//
// Thread-safety: none.
#pragma once

#include <optional>

namespace kembar::ctl {

// From now on, a takeover or Ctrl-C ends this program with a line that says so.
void CatchRehearsalSignals();
// Waits for yes or no, also without a terminal. nullopt: the input has ended, or Ctrl-C was typed.
std::optional<bool> AskWhetherSpseWorked();

}  // namespace kembar::ctl
