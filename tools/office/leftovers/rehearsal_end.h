// SPDX-License-Identifier: Apache-2.0
// rehearsal_end.h — ends a rehearsal: one that people have answered, one that was killed, or one
// that is in the way of a takeover.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/office/rebuild/preflight.h"

namespace kembar::office {

// Takes back what rehearsal.state names, if that file exists. Returns what people must know. The
// caller has the lock of a rehearsal. `killed`: nobody knows what its database was used for, so
// that is kept.
Result<std::vector<Msg>> EndRehearsal(const TakeoverSetting& setting, bool killed);
// Also ends the rehearsal's program, and keeps its data. The caller has the lock of a takeover.
Result<std::vector<Msg>> EndRehearsalForTakeover(const TakeoverSetting& setting);

// As RunPreflight, but it finds what a takeover would find after it has ended a rehearsal. If there
// is one, `warnings` gets a line.
Result<Preflight> PreflightBehindRehearsal(TakeoverSetting setting, restore::RestorePlan plan,
                                           std::vector<Msg>* warnings);

}  // namespace kembar::office
