// SPDX-License-Identifier: Apache-2.0
// progress_jobs.h — measures the capture's lag and recovery point.
#pragma once

#include <cstdint>

#include "tools/agent/postgres/jobs/canary_pace.h"
#include "tools/agent/postgres/jobs/schema_jobs.h"
#include "tools/agent/postgres/rows/log_writer.h"

namespace kembar::agent {

class ProgressJobs : public SessionPart {
 public:
  ProgressJobs(SessionShared* shared, SchemaJobs* schema) : SessionPart(shared), schema_(*schema) {}

  // The side jobs.
  Status PollServer();
  Status Canary();
  Status Flush();

  void SetCanary(const Status& status);
  LogWriter::Progress CountAcknowledged();

 private:
  Status CheckEpoch();
  Status AdvanceRecoveryPoint(CaptureRecoveryPoint::Sample sample);
  bool LogTakesRecords();
  bool IsCanaryRetryDue() const;
  Status RetryCanary();

  SchemaJobs& schema_;
  const uint64_t earlier_batches_ = stats_.batches;  // those of earlier sessions
  std::optional<bool> synchronous_;                  // as at the last poll
  int64_t flush_us_ = 0;                             // the flush for which the readings were wanted
  CanaryPace canary_pace_{postgres_.canary_every_s};
  int64_t canary_retry_ms_ = 0;
  int64_t logged_canary_us_ = 0;  // the last LogWriter::Progress::canary_us that was counted
  Lsn target_wal_ = 0;            // what the server had written at `target_us_`
  int64_t target_us_ = 0;
};

}  // namespace kembar::agent
