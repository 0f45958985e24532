// SPDX-License-Identifier: Apache-2.0
// harm.h — decides whether the capture harms the server that it reads, and which slots must go so
// that the server's disk does not fill. guard.h reads the facts and acts.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/conditions/conditions.h"
#include "replicator/schema/database_items.h"
#include "tools/agent/base/component.h"
#include "tools/common/postgres/standby_names.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

// A replication slot that Kembar has created.
struct KembarSlot {
  std::string name;
  std::string database;
  bool own = true;      // it belongs to this capture
  bool active = false;  // somebody reads it
  uint64_t retained_bytes = 0;

  bool IsLeftBehind() const { return !own && !active; }
};

// The disk on which the server writes its WAL.
struct WalDisk {
  std::string measured;  // the directory that was measured
  bool certain = true;   // false: it is only a directory above the WAL, which a link may leave
  uint64_t total_bytes = 0;
  uint64_t free_bytes = 0;
};

// A setting with which the server will refuse to start, because it has Kembar's slot.
struct FatalSetting {
  std::string name;
  std::string running_value;  // with which it would start
};

struct ServerFacts {
  int version = 0;  // such as 100023
  std::vector<KembarSlot> slots;
  std::optional<WalDisk> disk;  // unset: it cannot be measured from here
  bool limits_wal = false;      // max_slot_wal_keep_size is set
  std::string standby_names;    // synchronous_standby_names

  // These two describe the slot that the agent streams.
  capture::Lsn confirmed = 0;
  capture::Lsn written = 0;  // the server has written WAL up to here

  std::vector<Alarm> stall_alarms;  // see stall_detector.h
  std::string given_up;             // when and why the slot was given up; empty: it was not
  std::vector<TableName> failing;   // published tables that the server refuses to update
  std::vector<FatalSetting> fatal_settings = {};

  // The WAL that the server keeps for this capture.
  uint64_t RetainedBytes() const;
};

using postgres::NamesStandby;

// The free space below which a slot is given up.
uint64_t FreeSpaceLimit(const WalDisk& disk, const common::PostgresConfig& config);
// The kept WAL at which a slot is given up whatever the free space is. 0: there is no such limit.
uint64_t KeptWalLimit(const ServerFacts& facts, const common::PostgresConfig& config);
// Whether the WAL of this slot is beyond one of the two limits.
bool FillsDisk(const KembarSlot& slot, const ServerFacts& facts,
               const common::PostgresConfig& config);
// The slots that must be dropped now. A slot for which commits may wait is never among them.
std::vector<KembarSlot> SlotsToGiveUp(const ServerFacts& facts,
                                      const common::PostgresConfig& config);

std::vector<Alarm> HarmAlarms(const ServerFacts& facts, const common::PostgresConfig& config);

// Whether `path` is on the file system of `above`, a directory that contains it. `mountinfo` is the
// text of /proc/self/mountinfo.
bool IsOnDiskOf(std::string_view mountinfo, const std::string& above, const std::string& path);

}  // namespace kembar::agent
