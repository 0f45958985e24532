// SPDX-License-Identifier: Apache-2.0
// count_basis.h — decides whether a count of packages is out of date, and whether a new one is
// urgent.
//
// Pure.
#pragma once

#include <cstdint>

#include "replicator/content/initial_syncs.h"
#include "replicator/content/inventory.h"
#include "replicator/log/record.h"

namespace kembar {

// Whether each package that needs no record after `last` has the same state in both scopes.
bool JudgesAlike(const InventoryScope& a, const InventoryScope& b, uint64_t last);

// The newest records that matter to a count.
struct CountMarks {
  uint64_t package = 0;  // it may change a package
  uint64_t document = 0;
  uint64_t rows_copied = 0, files_copied = 0;  // they may end an initial sync
  uint64_t row = 0;                            // also one that belongs to no package

  // Nothing is known about the records up to this one.
  static CountMarks Unread(uint64_t index) { return {index, index, index, index, index}; }
  void Add(const RecordView& record);
};

// The state of a log at one point in time.
struct CountInputs {
  InventoryScope scope;  // as of the last record that the counter was given
  CountMarks marks;
  uint64_t local_index = 0;
  bool catches_up = false;  // this node is a mirror that fetches records

  // Whether the counter has not been given many records yet.
  bool FollowerLags() const;
  // Whether this site and enough others hold all records and documents that matter.
  bool IsLevel() const;
  // Whether one of them lags more than daily work explains, or the log has too few sites.
  bool IsFarBehind() const;
};

// What a count was made from.
struct CountBasis {
  CountInputs inputs;
  InitialSyncs unfinished = {};
  uint64_t needs_to = 0;  // no package needs a later record

  // Whether a new count may give other numbers.
  bool IsOutdated(const CountInputs& now) const;
  // Whether the initial sync that was unfinished then is still unfinished.
  bool InitialSyncGoesOn(const CountMarks& now) const;
  bool SyncOfRowsGoesOn(const CountMarks& now) const;
  // Whether a catch-up or an initial sync has ended since. The verdict may turn "Safe" then.
  // `fell_behind`: the log was seen far behind after the count.
  bool IsOvertaken(const CountInputs& now, bool fell_behind = false) const;
};

}  // namespace kembar
