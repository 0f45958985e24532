// SPDX-License-Identifier: Apache-2.0
// outside_ledger.h — the records that a ledger does not know: those in quarantine, and those after
// its position. They need their chunks too.
//
// A record that cannot be read is an error, because it may be the one that needs a chunk.
//
// Thread-safety: pure functions over a Store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "replicator/log/store.h"

namespace kembar {

// One log of a store, up to a record.
struct LogAsOf {
  const Store& store;
  const std::string& log;
  uint64_t index = 0;
};

// Visits the quarantined records. `each` gets the number of their set, and their frame.
using QuarantinedVisitor = std::function<Status(uint64_t, const RecordView&, std::string_view)>;
Status ForEachQuarantinedRecord(const LogAsOf& log, const QuarantinedVisitor& each);

// A repair may move records to quarantine that come back from the primary. These are not lost.
bool IsAlsoInLog(const LogAsOf& log, uint64_t index, std::string_view frame);

// Takes out of `chunks` what a quarantined record names, unless that record is also in the log.
Status SpareQuarantined(const LogAsOf& log, std::set<Digest>* chunks);
// Does the same, and also takes out what a record after `log.index` names.
Status SpareOutsideLedger(const LogAsOf& log, std::set<Digest>* chunks);

}  // namespace kembar
