// SPDX-License-Identifier: Apache-2.0
// audit_report.h — what an audit of a directory has found, and its record.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace kembar::files {

// Words for Difference::why. Other differences are described as in FileFinding::what.
inline constexpr char kMissingInLog[] = "missing";  // in the directory, not in the log
inline constexpr char kExtraInLog[] = "extra";      // in the log, not in the directory
inline constexpr char kCannotBeRead[] = "cannot be read";

struct Difference {
  std::string package;
  std::string path;  // not percent-encoded
  std::string why;
};

struct AuditReport {
  int64_t time_us = 0;     // when the audit began, since 1970 UTC
  uint64_t files = 0;      // files that were compared
  uint64_t unsettled = 0;  // files that were changing, so that they could not be compared
  std::vector<Difference> troubles;
  // The troubles that are damage (JudgeContent), each path with its ctime.
  std::map<std::string, int64_t> damaged = {};
  // Each other file with a ctime up to this time has had the log's content. 0: that is not known.
  int64_t verified_us = 0;

  bool equal() const { return troubles.empty(); }
};

// Returns the JSON of a report, with all counts and the first `troubles_max` troubles.
std::string EncodeAudit(const AuditReport& report, size_t troubles_max);
// Reads what an audit must remember. Accepts any bytes.
AuditReport DecodeAuditMemory(const std::string& payload);

}  // namespace kembar::files
