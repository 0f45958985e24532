// SPDX-License-Identifier: Apache-2.0
// session.h — one attempt to capture a database. It connects to the server and to the log, and runs
// until the stream fails or the program stops.
//
// A session brings its state up to date with the log and the server at its start. So the next one
// continues exactly at the end of the log (docs/internals/capture.md, "Exactly once"). Between
// transactions it runs the side jobs (side_jobs.h).
//
// All work is done on one thread. Only an audit's comparison, a dump and a patient attempt to
// publish have their own.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/agent/postgres/jobs/large_objects_job.h"
#include "tools/agent/postgres/jobs/office_job.h"
#include "tools/agent/postgres/jobs/progress_jobs.h"
#include "tools/agent/postgres/jobs/snapshot_job.h"
#include "tools/common/target/start_plan.h"

namespace kembar::agent {

// The session and its jobs share one SessionShared (session_part.h), which ends with the session.
// What the next session needs is in `context_`. Jobs run only between transactions, so their
// records never land inside a transaction of the application.
//
// A "marker" is the record that ends each batch, with the LSN that the log has reached. A database
// is "set back" if an older copy has replaced it. The "canary" is a row that the agent updates
// regularly, so its value shows how old a copy is.
class Session : public SessionPart {
 public:
  using SessionPart::SessionPart;

  // kDiverged: the server's history differs from the log's. After a stop request, an error means
  // nothing.
  Status Run();

 private:
  // session_start.cc
  Status NoteGap(const common::StartPlan& plan);
  Status NoteWrongSetup(Status check);
  Result<common::StartFacts> GatherFacts(const postgres::SystemIdentity& known,
                                         const postgres::SystemIdentity& server,
                                         const Marker& marker);
  Status AwaitReload();
  Status CheckKeys();
  Status LoadLog(const common::StartPlan& plan);
  Status PrepareServer(const Marker& logged);
  Status PrepareSlot(const common::StartPlan& plan, const common::StartFacts& facts);
  Status StartStream(const SourceCursor& cursor);

  // session_writer.cc
  Result<SourceTrace> TraceOf(const postgres::SystemIdentity& server,
                              const postgres::SystemIdentity& known, const Marker& marker);
  Result<std::vector<v1::Draft>> BecomeWriter(const postgres::SystemIdentity& server,
                                              const std::optional<std::string>& recorded,
                                              const Marker& marker);

  // session_incident.cc
  Result<common::StartPlan> Decide(common::StartFacts* facts, const Status& same);
  Status EndSetBack();

  // session.cc
  Status Loop();
  Status Next();
  Status Boundary();
  SessionState CurrentState();
  Status RunJob(SideJob job);
  Status DoJob(SideJob job);

  OfficeJob office_{&shared_};
  LargeObjectsJob large_objects_{&shared_};
  VanishedRowsJob vanished_{&shared_};
  UnseenDeletionsJob unseen_{&shared_};
  SchemaJobs schema_{&shared_};
  ProgressJobs progress_{&shared_, &schema_};
  SnapshotJob snapshots_{&shared_, &schema_, &vanished_, &unseen_};
  bool ends_set_back_ = false;  // an incident ends when the stream has shown the log's last commit
  std::optional<postgres::PgMessage> held_;  // the first message after a pending snapshot
};

}  // namespace kembar::agent
