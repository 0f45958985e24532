// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/connection_pool.h"

#include <algorithm>
#include <utility>
#include "tools/common/postgres/server_state.h"

namespace kembar::restore {
namespace {

constexpr char kPoolThreadName[] = "kembar-sql";
// A plain role cannot see the sessions of others in pg_stat_activity, but it can see their number.
constexpr char kFreeConnections[] =
    "SELECT greatest(0, pg_catalog.current_setting('max_connections')::int"
    " - pg_catalog.current_setting('superuser_reserved_connections')::int"
    " - coalesce(pg_catalog.current_setting('reserved_connections', true)::int, 0)"
    " - pg_catalog.sum(numbackends)) FROM pg_catalog.pg_stat_database";

}  // namespace

ConnectionPool::ConnectionPool(postgres::Connection* connection)
    : idle_{connection}, threads_(kPoolThreadName, 1) {}

ConnectionPool::ConnectionPool(Connections own, std::stop_source stop)
    : stop_(std::move(stop)), own_(std::move(own)), threads_(kPoolThreadName, own_.size()) {
  for (const auto& connection : own_) idle_.push_back(connection.get());
}

Result<std::unique_ptr<ConnectionPool>> ConnectionPool::Open(postgres::Connection* first,
                                                             const std::string& dsn,
                                                             size_t wanted) {
  constexpr size_t kConnectionsMin = 2;
  if (wanted < kConnectionsMin) return std::unique_ptr<ConnectionPool>();
  ASSIGN_OR_RETURN(const postgres::Value free, first->QueryValue(kFreeConnections));
  wanted = std::min<size_t>(wanted, postgres::Number(free) / 2);
  std::stop_source stop;
  Connections own;
  while (wanted >= kConnectionsMin && own.size() < wanted) {
    auto opened =
        postgres::Connection::Open({.dsn = dsn, .syncs = false, .cancel = stop.get_token()});
    // The role or the database may have a lower limit. If the server is gone, `first` reports it.
    if (!opened.ok()) break;
    own.push_back(*std::move(opened));
  }
  if (own.size() < kConnectionsMin) return std::unique_ptr<ConnectionPool>();
  return std::unique_ptr<ConnectionPool>(new ConnectionPool(std::move(own), std::move(stop)));
}

Status ConnectionPool::RunJob(const Job& job, postgres::Connection* connection) const {
  if (own_.empty()) return job(connection);
  RETURN_IF_ERROR(connection->Execute("BEGIN"));
  RETURN_IF_ERROR(job(connection));
  return connection->Execute("COMMIT");
}

Status ConnectionPool::Start(Job job) {
  MutexLock lock(&mutex_);
  while (idle_.empty()) ended_.Wait(&lock);
  RETURN_IF_ERROR(first_error_);
  postgres::Connection* const connection = idle_.back();
  idle_.pop_back();
  ++running_;
  lock.Unlock();
  threads_.Run([this, connection, work = std::move(job)] {
    const Status done = RunJob(work, connection);
    const MutexLock at_end(&mutex_);
    if (first_error_.ok()) first_error_ = done;
    if (!done.ok()) stop_.request_stop();
    idle_.push_back(connection);
    --running_;
    ended_.NotifyAll();
  });
  return {};
}

Status ConnectionPool::Wait() {
  MutexLock lock(&mutex_);
  while (running_ > 0) ended_.Wait(&lock);
  return first_error_;
}

Status ConnectionPool::CopySettings(postgres::Connection* from) {
  RETURN_IF_ERROR(Wait());
  ASSIGN_OR_RETURN(const postgres::Settings settings, postgres::ReadSettings(from));
  std::string sql = "SELECT 1";
  for (const auto& [name, setting] : settings) {
    if (setting.source != "session" || name == "synchronous_commit" ||
        name.starts_with("transaction_"))
      continue;
    sql += ", pg_catalog.set_config(" + postgres::QuoteLiteral(name) + ", " +
           postgres::QuoteLiteral(setting.value) + ", false)";
  }
  for (const auto& connection : own_) RETURN_IF_ERROR(connection->Execute(sql));
  return {};
}

}  // namespace kembar::restore
