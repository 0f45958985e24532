// SPDX-License-Identifier: Apache-2.0
// not_brought.h — what a takeover will not bring, as its plan and its last lines say it
// (docs/more/takeover.md). replicator/plan/shortfall.h decides.
//
// Thread-safety: none.
#pragma once

#include <cstdint>

#include "tools/takeover/journal.h"
#include "tools/takeover/survey.h"

namespace kembar::admin {

// `other_site_lives`: its last rows and files are still to come, so no package is judged.
NotBrought FindNotBrought(const TakeoverSetting& setting, const Survey& survey,
                          int64_t safe_until_us, bool other_site_lives);

// The moment up to which a copy with --as-of has everything; 0: not known. `safe_until_us` is that
// of the whole log.
int64_t MomentOfEarlierCopy(const TakeoverSetting& setting, const Survey& survey,
                            int64_t safe_until_us);

// Whether a capture has recorded anything after the record `after`, up to `to`.
Result<bool> HasCapturedBetween(const client::LogHandle& handle, uint64_t after, uint64_t to);

// Each line of these texts ends with a line break. They are empty if there is nothing to say.
Msg NotBroughtText(const NotBrought& found);  // for the plan
Msg RepairsText(const NotBrought& found);     // only the commands, and what they do

}  // namespace kembar::admin
