// SPDX-License-Identifier: Apache-2.0
// disk_advice.h — suggests `kembarctl import contents` if the link would need over a day.
//
// Pure, except the two functions that read kembard.toml in `config_dir`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kembar/v1/admin.pb.h"
#include "node/service/rate_limit.h"
#include "replicator/base/msg.h"

namespace kembar::office {

// Before a copy, nobody knows the speed of the link. So this assumes 5 Mbit/s, or what the limits
// of the sending site allow if that is less. Nothing: the link needs at most a day.
std::optional<Msg> DiskAdviceForSize(uint64_t bytes, const std::vector<LinkLimit>& limits,
                                     const std::string& command);
// For an initial sync that has done `share_done` in `elapsed_ms`, and has `share_left` to do.
std::optional<Msg> DiskAdviceForPace(double share_done, double share_left, int64_t elapsed_ms);

std::optional<Msg> DiskAdviceForInitialSync(uint64_t bytes, const std::string& config_dir);
// `log` is the status at the site that invites `site`.
std::optional<Msg> DiskAdviceForInvite(const v1::LogStatus& log, const std::string& config_dir,
                                       const std::string& site);

}  // namespace kembar::office
