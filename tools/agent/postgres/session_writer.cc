// SPDX-License-Identifier: Apache-2.0
// session_writer.cc — see session.h: a source has one writer (tools/agent/base/writer_watch.h).
#include "tools/agent/postgres/session.h"
#include "tools/common/target/database.h"
#include "tools/common/target/identity.h"
#include "tools/common/target/start_facts.h"

namespace kembar::agent {

// Collects the evidence that this server is the one from which the log came, and not a clone or a
// backup of it. `known` is the identity that the log has recorded. All of this must hold:
// - It is the same database, and its WAL reaches the log's last marker, if that ends a transaction.
// - Its canary is not older than the log's.
// - It has the replication slot, or is a promoted standby.
// An old copy gets kNone like any other database. If it is on the writer's own server, DecideStart
// deals with it.
Result<SourceTrace> Session::TraceOf(const postgres::SystemIdentity& server,
                                     const postgres::SystemIdentity& known, const Marker& marker) {
  if (!common::CheckSameDatabase(source_, known, server).ok()) return SourceTrace::kNone;
  if (marker.last && server.flushed < marker.lsn) return SourceTrace::kNone;
  ASSIGN_OR_RETURN(const SourceCursor cursor, log_.ReadCursor());
  auto canary = common::StartFacts::Canary::kUnknown;
  RETURN_IF_ERROR(log_.Read([&](history::LogReader* log, const v1::AsOf&) -> Status {
    ASSIGN_OR_RETURN(
        canary, common::ReadCanaryState({postgres_, database_.connection(), log, cursor.index}));
    return {};
  }));
  if (canary == common::StartFacts::Canary::kOlder ||
      canary == common::StartFacts::Canary::kIdleSince)
    return SourceTrace::kNone;
  // A standby of the server that was promoted has no slot.
  const Result<std::optional<common::SlotState>> slot = database_.ReadSlot();
  if (slot.status().code() == Code::kUnavailable) return slot.status();
  const bool continues = (slot.ok() && *slot) || server.timeline > known.timeline;
  return continues ? SourceTrace::kContinues : SourceTrace::kNone;
}

// Asks the gate whether this agent may record the source. Two agents on copies of one database
// would mix two histories in the log (split brain). `recorded` is the identity in the log, if any.
//
// Returns the drafts of the claim. The caller appends them with its fence, which fails if another
// session has begun meanwhile. So the check and the claim act as a compare-and-swap.
Result<std::vector<v1::Draft>> Session::BecomeWriter(const postgres::SystemIdentity& server,
                                                     const std::optional<std::string>& recorded,
                                                     const Marker& marker) {
  const postgres::SystemIdentity known = recorded ? common::DecodeIdentity(*recorded) : server;
  ASSIGN_OR_RETURN(const SourceTrace trace, TraceOf(server, known, marker));
  // A person may accept another database, but not one that the agent of another office records.
  if (common::CheckSameDatabase(source_, known, server).code() == Code::kInvalid) {
    common::TargetInspection inspection;
    RETURN_IF_ERROR(log_.Read([&](history::LogReader* log, const v1::AsOf&) -> Status {
      ASSIGN_OR_RETURN(inspection,
                       common::InspectDatabase(log, database_.connection(), server.database));
      return {};
    }));
    if (inspection.occupant == common::Occupant::kInUse &&
        inspection.target_office == common::TargetOffice::kAnotherOffice) {
      const Status refusal = common::DatabaseRefusal(inspection);
      return NoteWrongSetup({Code::kInvalid, refusal.what(), refusal.advice()});
    }
  }
  // A clone may have the same address and identity, but its server has another start time.
  ASSIGN_OR_RETURN(const postgres::Value started,
                   database_.connection()->QueryValue(
                       "SELECT extract(epoch FROM pg_catalog.pg_postmaster_start_time())"));
  // A takeover leaves a token in the database that it has restored. Its order to move the source
  // admits only an agent that shows this token.
  ASSIGN_OR_RETURN(const std::string token,
                   common::ReadTakeoverMark(database_.connection(), server.database));
  Result<client::WriterGate::Admission> admission =
      context_->writer->Admit({.place = database_.connection()->where(),
                               .object = postgres::Text(started) + " " + server.database,
                               .trace = trace,
                               .mark = token},
                              stop_);
  // Another database under this name is a wrong setup, which ends the agent at its start.
  if (!admission.ok() && context_->writer->refusal() == Condition::kWriterRefused) {
    const Status same = common::CheckSameDatabase(source_, known, server);
    if (same.code() == Code::kInvalid) return NoteWrongSetup(database_.ExplainOther(same));
  }
  RETURN_IF_ERROR(admission.status());
  if (admission->taken) context_->first.accept_new_database = true;
  return std::move(admission->claim);
}

}  // namespace kembar::agent
