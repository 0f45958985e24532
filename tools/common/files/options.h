// SPDX-License-Identifier: Apache-2.0
// options.h — the settings of a captured directory, and of a standby one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/schema/incident_rules.h"
#include "replicator/schema/items.h"
#include "tools/common/files/known_files.h"

namespace kembar::files {

// The section [documents] of the agent's configuration.
struct SourceOptions {
  std::string name;  // the source is called "documents/NAME"
  std::string dir;
  int64_t settle_ms = 2'000;
  int64_t reconcile_every_s = 600;
  int64_t canary_every_s = 300;      // 0: off
  std::vector<std::string> exclude;  // patterns that mapping::PathPattern accepts
  uint64_t upload_limit = 0;         // bytes a second; 0: no limit
  IncidentRules incidents = {};
  int64_t audit_every_s = 86'400;             // 0: only when asked for
  uint64_t audit_limit = uint64_t{32} << 20;  // bytes a second that an audit reads; 0: no limit

  std::string Source() const { return std::string(kDocumentsSources) + name; }
  bool operator==(const SourceOptions&) const = default;
};

struct DirectoryStandbyOptions {
  std::string dir;
  bool operator==(const DirectoryStandbyOptions&) const = default;
};

}  // namespace kembar::files
