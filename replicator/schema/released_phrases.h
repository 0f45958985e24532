// SPDX-License-Identifier: Apache-2.0
// released_phrases.h — the English phrases that released programs search for, or by which alone
// they tell a cause. They are part of the protocol, and never change. Today's programs send the
// cause as data beside them. Only a text that comes without one is classified here, once, where it
// arrives. All other code tests the Cause.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "replicator/base/msg.h"
#include "replicator/base/status.h"

namespace kembar {

// Why a node refuses data.
inline constexpr char kDiskNearlyFull[] = "disk nearly full";
inline constexpr MsgPattern kOverQuota = MsgPattern("over its quota of {}");
inline constexpr MsgPattern kReservedForOthers =
    MsgPattern("what is free on the disk is reserved for other logs");
inline constexpr MsgPattern kNoSpaceForChunks =
    MsgPattern("the disk is nearly full, less than {} bytes are free");
// The values name two programs and their versions.
inline constexpr MsgPattern kNoCommonProtocol =
    MsgPattern("the versions cannot work together: {}, and {}");
// On the agent's /healthz.
inline constexpr MsgPattern kInitialSyncRuns = MsgPattern("the initial sync is not finished");

// kNone: the text has no known phrase.
Cause CauseInReleasedText(std::string_view text);
// Of a text with kNoCommonProtocol, the part that names the programs. It is for people.
std::string VersionsNamedIn(std::string_view text);

// An agent up to 0.7.0 has no /alarms. This makes that page from its /healthz, as far as kembarctl
// reads it: the first critical alarm, and that of the initial sync.
std::string AlarmsOfReleasedHealth(std::string_view healthz);

}  // namespace kembar
