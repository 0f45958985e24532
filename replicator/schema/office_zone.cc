// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/office_zone.h"

#include <algorithm>
#include <array>

#include "replicator/base/time.h"

namespace kembar {
namespace {

struct IndonesianZone {
  std::string_view name, offset, timezone;
};
// The first row of a zone has its usual `timezone`.
constexpr std::array<IndonesianZone, 5> kIndonesianZones = {
    {{"WIB", "+0700", "Asia/Jakarta"},
     {"WIB", "+0700", "Asia/Pontianak"},
     {"WITA", "+0800", "Asia/Makassar"},
     {"WITA", "+0800", "Asia/Ujung_Pandang"},
     {"WIT", "+0900", "Asia/Jayapura"}}};

// Its texts are empty if no zone has this value.
IndonesianZone IndonesianZoneWith(std::string_view IndonesianZone::*field, std::string_view value) {
  const auto* const found = std::ranges::find(kIndonesianZones, value, field);
  return found == kIndonesianZones.end() ? IndonesianZone() : *found;
}

}  // namespace

std::string MachineZone(int64_t now_us) {
  const std::string offset = FormatTime(now_us, "%z");
  if (offset.ends_with("0000")) return "UTC";
  const std::string_view name = IndonesianZoneWith(&IndonesianZone::offset, offset).name;
  return name.empty() ? "UTC" + offset : std::string(name);
}

bool IsIndonesianZone(std::string_view zone) {
  return !IndonesianZoneWith(&IndonesianZone::name, zone).name.empty();
}

std::string ZoneToRecord(const std::string& machine, const std::string& recorded) {
  return IsIndonesianZone(recorded) && !IsIndonesianZone(machine) ? recorded : machine;
}

std::string ZoneOfTimezone(std::string_view timezone) {
  return std::string(IndonesianZoneWith(&IndonesianZone::timezone, timezone).name);
}

std::string TimezoneOfZone(std::string_view zone) {
  if (zone == "UTC") return "UTC";
  return std::string(IndonesianZoneWith(&IndonesianZone::name, zone).timezone);
}

}  // namespace kembar
