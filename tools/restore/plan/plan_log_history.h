// SPDX-License-Identifier: Apache-2.0
// plan_log_history.h — the queries that a restore plan makes of a log. RemoteLogHistory answers
// them.
//
// Pure: an interface.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "replicator/plan/log_history.h"
#include "tools/common/client/reader.h"
#include "tools/common/files/fetch.h"
#include "tools/common/history/log_reader.h"

namespace kembar::restore {

class PlanLogHistory : public LogHistory {
 public:
  // For what is restored. Unlike LogHistory::Versions, it notes the damaged records that it meets.
  virtual history::LogReader* items() = 0;
  // As files::ListDocuments and ListPlaces.
  virtual Result<std::vector<files::PlacedDocument>> Files(
      const v1::AsOf& as_of, const std::vector<std::string>& packages,
      std::vector<files::DocumentTrouble>* unreadable) = 0;
  virtual Result<files::Places> Places(const v1::AsOf& as_of) = 0;
  // All versions of the documents whose items begin with `prefix`, in any order.
  virtual Status FileVersions(const std::string& prefix, const Each& each) = 0;
  // As NeedsOf for AllRows(), but every version of a row up to the record `as_of` counts.
  virtual Result<client::Needs> NeedsOfAllVersions(uint64_t as_of) = 0;
  // The orders by which this site has let contents go, by the records of these contents.
  virtual std::map<uint64_t, std::string> ErasedRecords() = 0;
  // Reads the records `from` to `to`. False: `each` has stopped, or one is damaged or missing.
  virtual Result<bool> AllRecordsPass(uint64_t from, uint64_t to,
                                      const client::Each<v1::Record>& each) = 0;
  // Runs two readings that do not depend on each other, perhaps at the same time. They may use only
  // Files and items. The error of the first one comes first.
  using Reading = std::function<Status()>;
  virtual Status ReadBoth(const Reading& first, const Reading& second) {
    RETURN_IF_ERROR(first());
    return second();
  }
};

}  // namespace kembar::restore
