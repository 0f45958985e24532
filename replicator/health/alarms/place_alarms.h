// SPDX-License-Identifier: Apache-2.0
// place_alarms.h — the alarm and notes that SPSE may have left the captured database or folder.
//
// Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "replicator/health/evidence/proof.h"

namespace kembar {

// Takes the captures of one log that are not retired.
std::vector<Alarm> PlaceAlarms(const std::vector<PartProof>& captures);

// SourceDoubt::unmatched is a lower bound, because the agent remembers only so many files. It
// is stated as exact only while all of the files can be named.
constexpr bool IsUnmatchedCountExact(uint64_t unmatched) {
  return unmatched <= SourceDoubt::kFilesMax;
}

// "last write 13:56:04 WIB", or "no write since …". Empty: the agent does not report it.
Msg LastWriteMsg(const LastWrite& wrote, int64_t now_us);
// "SPSE's database: last write 13:56:04 WIB." Empty as above.
Msg LastWriteLine(const PartProof& capture, int64_t now_us);

}  // namespace kembar
