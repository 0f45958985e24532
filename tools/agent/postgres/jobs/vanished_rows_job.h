// SPDX-License-Identifier: Apache-2.0
// vanished_rows_job.h — keeps the incidents about rows that have vanished from a table.
#pragma once

#include "tools/agent/postgres/jobs/session_part.h"
#include "tools/agent/postgres/reconcile/reconcile.h"
#include "tools/agent/postgres/rows/vanished_incident.h"

namespace kembar::agent {

class VanishedRowsJob : public SessionPart {
 public:
  using SessionPart::SessionPart;

  Status Load();
  Status PollVanished();
  Status RecordVanished(const DamageWatch::Found& tables);
  const KeepingIncidents& keeping() const { return keeping_; }

 private:
  Status ReadVanished();

  KeepingIncidents keeping_;
};

}  // namespace kembar::agent
