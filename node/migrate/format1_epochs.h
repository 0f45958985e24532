// SPDX-License-Identifier: Apache-2.0
// format1_epochs.h — turns the epochs, control records and promises of format 1 into today's.
//
// In format 1 an epoch is a number and a count of restarts (44 and 20 bits), and the configuration
// may change within an epoch. Today every change begins an epoch, and epochs and members name data
// directories. Each site converts its log alone, and all must arrive at the same bytes. So a
// converted directory gets an identity that follows from its node's name, which every site knows.
//
// Today's epoch is a number, the directory of its primary, and a count: 24, 20 and 20 bits, from
// high to low (replicator/log/epoch_history.h). So `epoch + 1` is the same primary's next count.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "node/migrate/format1_store.h"
#include "replicator/log/store.h"

namespace kembar::format1 {

// The node_uuid of this node's converted directory.
std::string UuidOf(std::string_view node);

class EpochConverter {
 public:
  // Converts the epoch of the next record of a log, and the whole of a control record.
  Status Convert(Record* record);
  // Converts a record in quarantine. It belongs to a history that the log has left.
  static Status ConvertQuarantined(Record* record);
  // Converts what the node has promised. All records of its log must be converted before.
  HardState Convert(const Promises& promises, uint64_t last_index) const;

 private:
  uint64_t ConvertPromised(uint64_t epoch, const std::string& candidate) const;

  uint64_t old_ = 0;      // the last record's epoch in format 1
  uint64_t current_ = 0;  // the same, converted
};

}  // namespace kembar::format1
