// SPDX-License-Identifier: Apache-2.0
// plan_past.h — the queries that a restore plan makes of a log. RemoteLogHistory answers them.
//
// Pure: an interface.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "replicator/plan/log_past.h"
#include "tools/common/client/reader.h"
#include "tools/common/files/fetch.h"
#include "tools/common/past/log_reader.h"

namespace kembar::admin {

class PlanPast : public LogPast {
 public:
  // For what is restored. Unlike LogPast::Versions, it notes the damaged records that it meets.
  virtual restore::LogReader* items() = 0;
  // As documents::ListDocuments and ListPlaces.
  virtual Result<std::vector<documents::PlacedDocument>> Files(
      const v1::AsOf& as_of, const std::vector<std::string>& packages,
      std::vector<documents::Trouble>* unreadable) = 0;
  virtual Result<documents::Places> Places(const v1::AsOf& as_of) = 0;
  // All versions of the documents whose items begin with `prefix`, in any order.
  virtual Status FileVersions(const std::string& prefix, const Each& each) = 0;
  // As NeedsOf for AllRows(), but every version of a row up to the record `as_of` counts.
  virtual Result<client::Needs> NeedsOfAllVersions(uint64_t as_of) = 0;
  // The orders by which this site has let contents go, by the records of these contents.
  virtual std::map<uint64_t, std::string> Released() = 0;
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

}  // namespace kembar::admin
