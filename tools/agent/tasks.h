// SPDX-License-Identifier: Apache-2.0
// tasks.h — the four tasks of an agent: it captures a database or a directory, or maintains a warm
// standby of one.
#pragma once

#include <vector>

#include "tools/agent/base/component.h"
#include "tools/agent/documents/source.h"
#include "tools/agent/postgres/session_start.h"
#include "tools/restore/warm/directory_sink.h"
#include "tools/restore/warm/sink.h"

namespace kembar::agent {

// Each function creates a component from its section of the configuration, which must exist.
//
// [documents] captures a directory.
Component MakeDocuments(const AgentConfig& config, FirstStart first);
// [sink] keeps a warm standby database, [documents_sink] a directory.
Component MakeSink(const AgentConfig& config);
Component MakeDocumentsSink(const AgentConfig& config);

// These pure functions return the report that follows from `status`, and add its metrics to `page`.
Report ReportOf(const documents::SourceStatus& status, const documents::SourceOptions& options,
                int64_t now_us, MetricsPage* page);
Report ReportOf(const restore::SinkStatus& status, const SinkConfig& config, int64_t now_us,
                MetricsPage* page);
Report ReportOf(const documents::DirectorySinkStatus& status, const StandbyConfig& config,
                int64_t now_us, MetricsPage* page);

// Runs the tests of `kembar-agent --check`: certificate, nodes, log, clocks, database, uploads
// directory, and the standbys. UseTls must not have been called before.
std::vector<Check> CheckAgent(const AgentConfig& config);
// Tests the log, the database and the directory that `next` gives to a running capture, if they
// differ from those of `running`. After an error, the reload must be refused.
Status CheckReload(const AgentConfig& running, const AgentConfig& next);

}  // namespace kembar::agent
