// SPDX-License-Identifier: Apache-2.0
// tasks.h — the four tasks of an agent: it captures a database or a directory, or maintains a warm
// standby of one.
#pragma once

#include <vector>

#include "node/service/check_run.h"
#include "tools/agent/base/component.h"
#include "tools/agent/documents/source.h"
#include "tools/agent/postgres/session_start.h"
#include "tools/restore/warm/database_standby.h"
#include "tools/restore/warm/directory_standby.h"

namespace kembar::agent {

// Each function creates a component from its section of the configuration, which must exist.
//
// [documents] captures a directory. `get_rows` returns the report of the database's capture.
Component MakeDocuments(const common::AgentConfig& config, FirstStart first,
                        std::function<ComponentReport()> get_rows);
// [sink] keeps a warm standby database, [documents_sink] a directory.
Component MakeDatabaseStandby(const common::AgentConfig& config);
Component MakeDirectoryStandby(const common::AgentConfig& config);

// These pure functions return the report that follows from `status`, and add its metrics to `page`.
ComponentReport ReportOf(const documents::SourceStatus& status, const files::SourceOptions& options,
                         int64_t now_us, MetricsPage* page);
ComponentReport ReportOf(const restore::DatabaseStandbyStatus& status,
                         const common::DatabaseStandbyConfig& config, int64_t now_us,
                         MetricsPage* page);
ComponentReport ReportOf(const restore::DirectoryStandbyStatus& status,
                         const common::StandbyConfig& config, int64_t now_us, MetricsPage* page);

// Adds the tests of `kembar-agent --check`: certificate, nodes, log, clocks, database, uploads
// directory, and the standbys. UseTls must not have been called before. `config` must live until
// the process ends.
void AddAgentChecks(const common::AgentConfig& config, CheckRun* run);
// Tests the log, the database and the directory that `next` gives to a running capture, if they
// differ from those of `running`. After an error, the reload must be refused.
Status CheckReload(const common::AgentConfig& running, const common::AgentConfig& next);

}  // namespace kembar::agent
