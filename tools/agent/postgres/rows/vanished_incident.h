// SPDX-License-Identifier: Apache-2.0
// vanished_incident.h — what a reconciliation has found of a table's vanished rows, and what
// follows for the table's incident.
//
// Pure.
#pragma once

#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "replicator/schema/attachment.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/items.h"

namespace kembar::agent {

// An incident names a missing row by IdOfName, and one with a damaged value by this.
inline uint64_t IdOfChangedRow(const std::string& item) { return ~IdOfName(item); }

struct VanishedRows {
  void Keep(uint64_t id) {
    ++kept;
    ids.insert(id);
    if (ids.size() > kIncidentRowsMax) ids.erase(std::prev(ids.end()));
  }

  TableName table;          // its present name
  uint64_t kept = 0;        // rows that stay in the newest state of the log
  uint64_t dropped = 0;     // rows that cannot stay, because they do not fit the table any more
  uint64_t good_index = 0;  // the log had all of them at this record
  bool approved = false;    // rows were deleted, because a person has closed their incident
  std::set<uint64_t> ids;   // see Incident::rows
  std::set<std::string> packages;
};

// The incidents for which the log keeps rows, by TableName::Display. A closed one is among them
// until the log has let its rows go.
using KeepingIncidents = std::map<std::string, Incident>;
KeepingIncidents FindKeepingIncidents(const IncidentRegistry& registry, const std::string& source);

// Returns the incident with what was found; nothing: it says that already. If it has then lost
// nothing, it has ended. For a table without an open incident, pass one that has lost nothing.
std::optional<Incident> WithVanished(Incident incident, const VanishedRows& found);

}  // namespace kembar::agent
