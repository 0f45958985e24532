// SPDX-License-Identifier: Apache-2.0
// audits.h — what the recorded result of an audit says (docs/internals/operating-rules.md).
//
// Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/audit_result.h"
#include "tools/common/json/json.h"

namespace kembar::common {

// Returns the problems that an audit shows, each with its hint.
std::vector<Status> TroublesOf(const std::string& source, const AuditResult& audit);
// Adds the "files" object of one audit to `all`: sums the counts and appends the troubles. "equal"
// stays true only if it is true in every audit.
void MergeFiles(const Json& files, Json* all);

// The audits of several sources as one, and their verdict. A payload may be of a later release, or
// damaged. So its values are kept as they were recorded, and are null where it has none.
class AuditFindings {
 public:
  struct Source {
    std::string name;
    bool audited = false;
    uint64_t index = 0;
    int64_t time_us = 0;
    double age_s = 0;
  };
  struct Table {
    Json name, rows, equal;
  };
  struct Document {
    Json package, path, what;
  };
  struct Files {
    Json compared, missing, extra, differing, unsettled, equal;
    std::vector<Document> unequal = {};
  };

  explicit AuditFindings(double max_age_h) : max_age_h_(max_age_h) {}

  void Add(const std::string& source, uint64_t index, int64_t time_us, int64_t now_us,
           const std::string& payload);
  void AddNeverAudited(const std::string& source);

  const std::vector<Source>& sources() const { return sources_; }
  std::vector<Table> Tables() const;
  std::optional<Files> AllFiles() const;  // nothing: no audit is about files
  // The first problem, and how many more there are. OK: all audits are recent and equal.
  Status Verdict() const;
  // Has all recorded keys of the tables and the files.
  Json ToJson() const;

 private:
  double max_age_h_;
  std::vector<Source> sources_;
  Json tables_ = Json::array(), files_ = Json::object();
  std::vector<Status> problems_;
};

}  // namespace kembar::common
