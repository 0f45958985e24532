// SPDX-License-Identifier: Apache-2.0
// vanished_rows_job.h — keeps the incidents and the notes about rows that have vanished from a
// table.
#pragma once

#include "tools/agent/postgres/reconcile.h"
#include "tools/agent/postgres/session_part.h"
#include "tools/agent/postgres/vanished_incident.h"

namespace kembar::agent {

class VanishedRowsJob : public SessionPart {
 public:
  using SessionPart::SessionPart;

  // `accepted`: a person has accepted the database as it is at this session's start.
  Status Load(bool accepted);
  Status PollVanished();
  Status RecordUnseen(const UnseenNote& note);
  Status RecordVanished(const DamageWatch::Found& tables);
  const KeepingIncidents& keeping() const { return keeping_; }

 private:
  Status ReadVanished();
  Status LoadUnseen();

  KeepingIncidents keeping_;
  bool accepted_ = false;
};

}  // namespace kembar::agent
