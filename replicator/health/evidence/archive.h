// SPDX-License-Identifier: Apache-2.0
// archive.h — how an archive is, as its runs report it into the log (item "archive/NAME"). The
// nodes of all sites show it and raise its alarms (docs/more/archive.md).
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/conditions/conditions.h"

namespace kembar {

struct ArchiveReport {
  std::string name = {};        // the rest of the item's name
  std::string place = {};       // the address of its bucket, or its directory
  int64_t begun_us = 0;         // when the first run began
  int64_t written_us = 0;       // when the last run began that has succeeded; 0: none has
  uint64_t records = 0;         // how many records the archive had after that run
  int64_t overdue_s = 0;        // it is overdue so long after that run
  int64_t locked_until_us = 0;  // no lock ends before this time; 0: it has no locks
  int64_t sampled_us = 0;       // when a sample was last read back; 0: never
  std::string failure = {};     // why the last run has failed; empty: it has not
  std::string damage = {};      // why the archive cannot be trusted; empty: nothing is known
  uint64_t damaged_step = 0;    // the first step that could not be read; 0: none
  bool given_up = false;        // a person has said that it is not written any more
  std::string renewal = {};     // the progress of a renewal of locks; empty: none is under way
  std::string disk = {};        // the label of its disk; empty: it is a bucket, or has no label yet
  std::string mount_point = {};  // where that disk was mounted; "/" for a plain folder
};

// Returns JSON.
std::string EncodeArchiveReport(const ArchiveReport& report);
// Never fails: an unreadable payload gives a report of damage.
ArchiveReport DecodeArchiveReport(std::string_view payload);

// The alarms of one archive, the worst first. A run that fails is no alarm until the archive is
// overdue, because a slow link is often cut.
std::vector<Alarm> ArchiveAlarms(const ArchiveReport& report, int64_t now_us);
// Returns the first of these alarms that is about this archive; null: none is.
const Alarm* FindArchiveAlarm(const std::vector<Alarm>& alarms, const std::string& name);

}  // namespace kembar
