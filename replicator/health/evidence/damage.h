// SPDX-License-Identifier: Apache-2.0
// damage.h — what a node knows about damage on its own disk, and on the disks of its peers.
//
// Pure: value types.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace kembar {

// What one disk has damaged of one log, and is not repaired yet. Nodes tell each other.
struct DamageReport {
  uint64_t records = 0;
  uint64_t documents = 0;
  std::vector<std::string> packages = {};  // the first of the packages that they belong to
  bool unnamed = false;                    // more packages may be concerned
  std::string files = {};                  // damaged files of the whole node; empty: none

  bool any() const { return records > 0 || documents > 0 || !files.empty(); }
  bool operator==(const DamageReport&) const = default;
};

struct LogDamage {
  DamageReport here = {};
  std::map<std::string, DamageReport> peers = {};  // by the peer's name
};

struct DiskHealth {
  std::string files = {};     // damaged files that are not repaired yet; empty: none
  uint64_t repairs = 0;       // how often damage was repaired in this data directory
  int64_t scrubbed_us = 0;    // all data was read from the disk since this time; 0: not known
  int64_t scrub_every_s = 0;  // how old that reading may get; 0: any age
};

}  // namespace kembar
