// SPDX-License-Identifier: Apache-2.0
// target_server.h — the PostgreSQL server on which an office is rebuilt, as its superuser sees it.
//
// Inside a database with objects of a log, the superuser only reads the catalog and changes owners.
// He never runs a query on a table there, because that could call a function of the log.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/common/client/audience.h"
#include "tools/common/settings/agent_config.h"
#include "tools/common/target/signs.h"
#include "tools/office/rebuild/roles.h"
#include "tools/office/site/postgres_plan.h"
#include "tools/restore/plan/restore_plan.h"

namespace kembar::office {

class TargetServer {
 public:
  // Connects by `dsn`. If that is empty, it takes the server of this machine, as the system's user
  // postgres: the one at `port`, or else the only one.
  static Result<TargetServer> Open(const std::string& dsn, const std::string& port);

  // Whether it is the server of this machine, which Kembar may configure and restart.
  bool local() const { return dsn_.empty(); }
  // The connection to a database that belongs to no office.
  postgres::Connection* admin() const { return admin_.get(); }
  Result<std::unique_ptr<postgres::Connection>> Connect(const std::string& database) const;

  // Returns a DSN with which this role can enter the database. On a local server, it adds a
  // line to pg_hba.conf if nothing else works.
  Result<std::string> FindLoginDsn(const std::string& role, const std::string& password,
                                   const std::string& database) const;
  // The DSN for agent.toml. It is always that of the agent's own role. If the server wants a
  // password, it has that of `earlier_dsn`, or else the role gets a new one.
  struct AgentLogin {
    std::string dsn;
    Msg remark = {};
  };
  Result<AgentLogin> LogInAgent(const std::string& database, const std::string& earlier_dsn) const;
  // The same without a password, so it may be shown.
  std::string AgentDsn(const std::string& database) const;
  // For a person who enters as this role, and is asked for its password.
  std::string PasswordDsn(const std::string& role, const std::string& database) const;
  // kPrecondition: the agent's role exists here, and is a superuser or can become one.
  Status CheckAgentRole() const;

  Result<LocalRoles> Roles() const;
  Result<bool> Has(const std::string& database) const;
  // Whose the database of this name is. `log` may be null, as for InspectDatabase.
  Result<common::TargetInspection> Inspect(history::LogReader* log,
                                           const std::string& database) const;
  bool HasLocale(const std::string& locale) const;

  // Finds the warm standby of this log, and says up to which record it has come.
  struct Standby {
    std::string database;
    uint64_t index = 0;
    std::string owner = {};  // the role that writes to it
    bool owner_is_superuser = false;
  };
  // For a plan, `comes` accepts one at a record that can be read only after the switch.
  Result<std::optional<Standby>> FindStandby(
      history::LogReader* log, const std::string& source,
      const std::function<bool(uint64_t index)>& comes = {}) const;

  // What a local server lacks so that an agent can record any of its databases.
  Result<std::pair<PostgresFacts, PostgresPlan>> PlanSettings() const;
  // Follows that plan. `audience` is told of a restart, unless it is null.
  Status PrepareSettings(client::Audience* audience);
  // Gives the agent's role what it needs in this database.
  Status AdmitAgent(const std::string& database, client::Audience* audience) const;

  // Gives `database` the name `name`. A database that has this name gets the name `aside`, and
  // loses Kembar's replication slots. `agent` is what this server's agent.toml records.
  Status Rename(const std::string& database, const std::string& name, const std::string& aside,
                const std::optional<common::PostgresConfig>& agent) const;
  // Names the inactive slots that have stayed with that database, and that may be an agent's. So it
  // does the slot `lost_name`, which agent.toml stops naming.
  Result<std::vector<Msg>> RemarksOnSlots(const std::string& aside,
                                          const std::string& lost_name) const;

 private:
  // False also for another name of its host. A slot is then named, and not dropped.
  bool IsNamedBy(const std::string& dsn) const;
  Status Reconnect();
  std::string DsnWith(const std::string& role, const std::string& password,
                      const std::string& database) const;

  Result<bool> OthersNeedAgentPassword(const std::string& database) const;

  std::string dsn_, port_;
  std::unique_ptr<postgres::Connection> admin_;
};

}  // namespace kembar::office
