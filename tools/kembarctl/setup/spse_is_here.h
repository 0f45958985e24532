// SPDX-License-Identifier: Apache-2.0
// spse_is_here.h — `protect --spse-is-here`: shows the plan of a move, asks, and tells the result.
#pragma once

#include <optional>
#include <string>

#include "tools/kembarctl/base/commands.h"
#include "tools/office/move/move.h"

namespace kembar::ctl {

// At most one of `steps_first` and `done` is set. With neither, it was a dry run.
struct MoveReport {
  office::MovePlan plan;
  std::optional<Msg> steps_first = {};  // what people must do on another machine before the move
  std::optional<office::MoveOutcome> done = {};
  std::string next = {};

  common::Json Json() const;
  std::string Text() const;
  int ExitCode() const { return steps_first ? kExitFailed : kExitOk; }
};

Result<MoveReport> RunSpseIsHere(Context* context, const office::NamedPlaces& named, bool dry_run);

}  // namespace kembar::ctl
