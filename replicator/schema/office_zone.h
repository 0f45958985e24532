// SPDX-License-Identifier: Apache-2.0
// office_zone.h — the time zone in which SPSE works. SPSE stores its deadlines without a zone, and
// Java reads them in that of its machine, whatever the database's `timezone` is.
//
// A zone is named by its offset, so that Asia/Jakarta and Asia/Pontianak are the same: "WIB",
// "WITA", "WIT", "UTC", or else like "UTC+0530". An empty name is a zone that is not known.
//
// Pure, except for the machine's time zone.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kembar {

std::string MachineZone(int64_t now_us);
bool IsIndonesianZone(std::string_view zone);

// What the agent on a machine in the zone `machine` records, if the log has `recorded`. A server
// that was left at UTC does not replace the zone in which the office has written its schedules.
std::string ZoneToRecord(const std::string& machine, const std::string& recorded);

// The zone of Indonesia that a database's `timezone` names, or else nothing. UTC does not count,
// because a database often keeps it after its machine has got the local zone.
std::string ZoneOfTimezone(std::string_view timezone);
// The name for `timedatectl set-timezone`; empty: the offset does not tell it.
std::string TimezoneOfZone(std::string_view zone);

}  // namespace kembar
