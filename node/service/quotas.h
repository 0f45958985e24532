// SPDX-License-Identifier: Apache-2.0
// quotas.h — counts what each log with a quota has written since its size was measured. A
// measurement comes once in some seconds, and a fast writer could pass its quota by far meanwhile.
//
// Thread-safety: any thread may call any method.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "node/service/mutex.h"
#include "replicator/base/status.h"

namespace kembar {

// The error for a batch that Take has not counted. The next measurement may find space for it.
Status QuotaIsMeasured(const std::string& log);

class Quotas {
 public:
  // Counts a batch of contents. False: the batches before it have used up the quota, and it is not
  // counted.
  bool Take(const std::string& log, uint64_t bytes);
  // The same for records, which have an allowance above the quota.
  bool TakeRecords(const std::string& log, uint64_t bytes);

  // Returns all that each log has taken so far. Call this before a measurement begins.
  using Bytes = std::map<std::string, uint64_t>;
  Bytes Taken() const;
  // Sets the quotas. A log that is not named has the quota `others`. 0: no quota.
  void SetQuotas(Bytes quotas, uint64_t others);
  // Sets the exact sizes of all logs. They include what Taken had returned as `included`.
  void SetSizes(const Bytes& sizes, const Bytes& included);
  // The logs for which Take returns false, and those for which TakeRecords does.
  std::vector<std::string> Full() const;
  std::vector<std::string> FullOfRecords() const;

 private:
  struct Use {
    uint64_t measured = 0;
    uint64_t taken = 0;  // since the measurement, and before any compression
  };
  bool IsOver(const std::string& log, const Use& use, bool records) const REQUIRES(mutex_);
  bool Count(const std::string& log, uint64_t bytes, bool records);
  std::vector<std::string> LogsOver(bool records) const;

  mutable Mutex mutex_;
  Bytes quotas_ GUARDED_BY(mutex_);
  uint64_t others_ GUARDED_BY(mutex_) = 0;
  std::map<std::string, Use> use_ GUARDED_BY(mutex_);
};

}  // namespace kembar
