// SPDX-License-Identifier: Apache-2.0
// manual_contracts.h — contracts that were made by hand, and must still be entered in SPSE.
//
// `import manual` records them. The item "manual-entered/KEY" says that one was entered. It is
// valid only while it is newer than the contract's record. So after a correction, the contract must
// be entered again.
//
// Thread-safety: as LogHandle.
#pragma once

#include <string>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/json/json.h"

namespace kembar::copies {

// Anybody may append such an item, so its values are kept as they were recorded; null: it has none.
struct ManualContract {
  common::Json package, number, date, value, vendor;
  bool entered = false;
  common::Json all_keys;  // the payload, and when it was recorded and entered
};
// Warns of items that are no contracts.
Result<std::vector<ManualContract>> ListManualContracts(const client::LogHandle& handle,
                                                        bool also_entered);

struct ContractEntry {
  common::Json statement;  // the payload of its item "manual-entered/KEY"
  bool changed = false;    // false: the log said so already
};
// `log` must read from the primary. An empty `spse_code` keeps the one that was recorded.
Result<ContractEntry> RecordContractEntry(const client::LogHandle& handle,
                                          const history::LogReader& log, const std::string& package,
                                          const std::string& contract,
                                          const std::string& spse_code);

}  // namespace kembar::copies
