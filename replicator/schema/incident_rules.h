// SPDX-License-Identifier: Apache-2.0
// incident_rules.h — how much a source must lose for an incident.
//
// Thread-safety: a value.
#pragma once

#include <cstdint>

namespace kembar {

struct IncidentRules {
  uint64_t percent = 20;  // of the source's files or rows, or of its packages
  uint64_t min = 100;     // fewer files or rows are never an incident
  bool operator==(const IncidentRules&) const = default;
};

}  // namespace kembar
