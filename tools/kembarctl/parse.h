// SPDX-License-Identifier: Apache-2.0
// parse.h — parses small values of the command line. What kembarctl prints can be typed back.
//
// Pure, except that it uses the machine's time zone.
#pragma once

#include <string>
#include <string_view>

#include "kembar/v1/tender.pb.h"
#include "replicator/base/status.h"
#include "replicator/log/control.h"

namespace kembar::ctl {

// "tebo=10.0.0.1:7301".
Result<Member> ParseMember(std::string_view text);
// Turns "1,285,340.50" and "Rp 1.285.340,50" into "1285340.50". Empty: it is not a number.
std::string PlainNumber(std::string_view text);
// Reads an index, or a time as ParseTime reads it or FormatMoment prints it. A date means the end
// of that day, and an empty text means now. A time without a date is on the day of `now_us`.
Result<v1::AsOf> ParseAsOf(const std::string& text, int64_t now_us);

}  // namespace kembar::ctl
