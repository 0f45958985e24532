// SPDX-License-Identifier: Apache-2.0
// moment.h — parses --as-of, and resolves it to a record of the log.
//
// Thread-safety: none. The first two functions are pure, except for the machine's time zone.
#pragma once

#include <string>

#include "tools/common/client/log_handle.h"

namespace kembar::admin {

// Reads an index, or a time as ParseTime reads it, or as MomentMsg prints it. A date means the end
// of that day, and an empty text means now. A time without a date is on the day of `now_us`.
Result<v1::AsOf> ParseAsOf(const std::string& text, int64_t now_us);
// Refuses a time in the future, which would restore the newest state. Returns a note that names the
// time zone, if the text is a time without one.
Result<Msg> CheckAsOf(const std::string& text, int64_t now_us);

// Reads an index, a time, "cut", "last-good", "newest", or nothing. `source` is as for FindCuts.
// The result is an index, or unset for the newest state. A time before the first record gives the
// index 0. kNotFound: no cut is whole.
Result<v1::AsOf> ChooseMoment(const client::LogHandle& handle, const std::string& text,
                              const std::string& source);

}  // namespace kembar::admin
