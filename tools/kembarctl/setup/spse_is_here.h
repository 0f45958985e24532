// SPDX-License-Identifier: Apache-2.0
// spse_is_here.h — `protect --spse-is-here`: shows the plan of a move, asks, and tells the result.
#pragma once

#include "tools/kembarctl/base/commands.h"
#include "tools/office/move/plan.h"

namespace kembar::ctl {

Result<Answer> RunSpseIsHere(Context* context, const office::NamedPlaces& named, bool dry_run);

}  // namespace kembar::ctl
