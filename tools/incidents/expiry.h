// SPDX-License-Identifier: Apache-2.0
// expiry.h — tells the application's own clean-up from a disaster (docs/more/incidents.md,
// "Expiry"). In doubt, a loss is no expiry.
//
// It reads the log as of the last good moment, so an incident never becomes an expiry
// later. It reads all rows of the database, but only if nothing else has spoken against an expiry.
//
// Thread-safety: it uses the reader that it is given.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <unordered_set>

#include "replicator/schema/incident.h"
#include "tools/incidents/losses.h"
#include "tools/past/log_reader.h"

namespace kembar::incidents {

struct ExpiryQuestion {
  Loss loss;
  std::unordered_set<uint64_t> deleted;  // of LossLedger::DeletedDuring
  std::set<std::string> routines = {};   // of IncidentBook
  IncidentRules rules = {};
};

// Sets `expiry` and `routine` of an incident that an Appraiser has described, and `lost` of an
// expiry. After an error it is no expiry.
Status JudgeExpiry(restore::LogReader* log, const ExpiryQuestion& question, Incident* incident);

}  // namespace kembar::incidents
