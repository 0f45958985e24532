// SPDX-License-Identifier: Apache-2.0
// database_builder.h — builds the database of an office from its log, for a takeover or a drill.
//
// The log is data, never code. So all SQL of the log runs in sessions of a worker: a plain role
// that exists only during this work, and that is a member of the office's roles. A superuser who
// only switched to a plain role would not do, because a function can switch back.
//
// Each method may be called again after the program was killed.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tools/office/rebuild/target_server.h"
#include "tools/restore/rows/log_sums.h"
#include "tools/restore/rows/restore.h"

namespace kembar::office {

// The name of the worker, and of the database while it is built.
std::string WorkName(const std::string& log);

// Whether DatabaseBuilder::Create has begun this database, and has not finished it.
Result<bool> IsHalfBuilt(const TargetServer& server, const std::string& database);

class DatabaseBuilder {
 public:
  // With `trust_schema`, the worker is a superuser. All pointers must outlive the builder.
  DatabaseBuilder(const TargetServer* server, history::LogReader* log,
                  const restore::DatabaseCopy* copy, std::string work_name, bool trust_schema)
      : server_(server),
        log_(log),
        copy_(copy),
        work_(std::move(work_name)),
        trust_(trust_schema) {}
  DatabaseBuilder(const DatabaseBuilder&) = delete;

  // Makes the roles and the worker. Call it first. `before_commit` runs when only the server's
  // admin connection sees them.
  Status Begin(const std::function<Status()>& before_commit = {});
  const RolePlan& roles() const { return roles_; }

  // Creates and fills a database. Without a `name`, which needs no quotes, it gets that of the
  // worker. A superuser creates `extensions`. After a failure the database is gone, or IsHalfBuilt.
  Result<restore::RestoredDatabase> Create(const std::vector<std::string>& extensions,
                                           const history::OnProgress& progress,
                                           const std::string& name = {});
  // Makes Create use one connection and one transaction, which is slower and lighter.
  void UseOneConnection() { parallel_ = false; }
  // Promotes a warm standby. It must be at the recovery point of the copy.
  Status Promote(const TargetServer::Standby& standby);

  // Begins to read the log's side of the next Compare in the background.
  Status PrepareComparison(const std::string& database);
  Result<restore::CompareReport> Compare(const std::string& database,
                                         const history::OnProgress& progress);
  // Reads and writes as the application's role, and undoes that.
  Status TryAsApplication(const std::string& database);
  // The DSN of the worker.
  Result<std::string> WorkerDsn(const std::string& database);

  // Gives the worker's objects to the office's roles, and removes the worker.
  Status Finish(const std::string& database);

  // What the server has refused since the last call.
  std::vector<restore::RefusedPart> TakeRefused() { return std::exchange(refused_, {}); }

 private:
  Status MakeWorker();
  Status EndWorkerSessions() const;
  Result<restore::RestoredDatabase> Fill(const std::string& database,
                                         const std::vector<std::string>& extensions,
                                         const history::OnProgress& progress);
  Status ApplySettings(const std::string& database);
  Status ApplyRoleSettings(const std::string& database);
  Status DetachStandby(const TargetServer::Standby& standby);
  restore::MadeRoles Owners() const;

  const TargetServer* const server_;
  history::LogReader* const log_;
  const restore::DatabaseCopy* const copy_;
  const std::string work_;
  bool trust_;
  bool parallel_ = true;
  std::vector<restore::RefusedPart> refused_;
  const restore::OnRefused on_refused_ = [this](const restore::RefusedPart& part) {
    refused_.push_back(part);
    return Status();
  };
  RolePlan roles_;
  LocalRoles local_;
  std::string password_;
  std::map<std::string, std::string> dsns_;     // by database
  std::shared_ptr<restore::LogSums> log_sums_;  // see PrepareComparison
};

}  // namespace kembar::office
