// SPDX-License-Identifier: Apache-2.0
// space_plan.h — decides whether the sites have disk space for what is still to be copied
// (docs/internals/operating-rules.md). `protect`, `doctor` and the agent all ask this one function.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

struct SiteSpace {
  std::string name;
  bool known = true;      // false: it does not answer, or is too old to say
  std::string disk = {};  // sites with the same disk share its space; empty: not known
  uint64_t free_bytes = 0, free_inodes = UINT64_MAX;
  uint64_t reserve_bytes = 0;                  // with less free space, its node refuses documents
  uint64_t quota_bytes = 0;                    // 0: the log has no quota there
  uint64_t record_bytes = 0, chunk_bytes = 0;  // what it holds of the log
  bool has_bucket = false;                     // chunks do not stay on its disk
};

// The disk on which PostgreSQL writes its WAL.
struct PostgresSpace {
  std::string disk;
  uint64_t wal_bytes = 0;            // max_wal_size
  uint64_t slot_bytes = UINT64_MAX;  // max_slot_wal_keep_size
  uint64_t written_bytes = 0;        // the WAL that is on the disk already
};

struct SpaceFacts {
  std::vector<SiteSpace> sites = {};
  std::optional<PostgresSpace> postgres = {};
  // All captured tables, without their indexes. 0 when the log has its initial sync of them.
  uint64_t rows = 0, table_bytes = 0;
  // The uploads that the log does not list yet.
  uint64_t files = 0, file_bytes = 0;
  uint64_t listed_bytes = 0;  // the size of the files that it lists
  bool initial_sync_of_files = false;
};

struct SpacePlan {
  Status fault = {};              // kFull: it does not fit at a site. The hint says what to do
  bool of_initial_sync = false;   // the fault is about an initial sync
  Status fault_at_postgres = {};  // the same, for the disk that PostgreSQL shares
  Status warning = {};
  uint64_t beside_postgres_bytes = 0;  // what will be stored on that disk
};

SpacePlan PlanSpace(const SpaceFacts& facts);

// Whether the data directory of a site is on PostgreSQL's disk.
bool SharesDiskWithPostgres(const SpaceFacts& facts);

}  // namespace kembar
