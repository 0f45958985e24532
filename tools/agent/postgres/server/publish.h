// SPDX-License-Identifier: Apache-2.0
// publish.h — adds tables to the agent's publication, so that the stream really sends them.
//
// An old server never sends a table if a transaction that wrote to it was open while it joined the
// publication. There a table joins only while nobody writes to it.
//
// Thread-safety: functions use the given connection, on its thread.
#pragma once

#include <future>
#include <string>
#include <vector>

#include "tools/common/postgres/catalog.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

// Whether a server of this version, such as 110005, has that defect.
bool LosesTablesInUse(int version);

// The published tables whose rows the server refuses to update or delete: those without a replica
// identity, and from version 18 on those whose identity has a generated column.
Result<std::vector<TableName>> ReadFailingTables(postgres::Connection* connection,
                                                 const common::PostgresConfig& config);

// The statement that takes a table out of the publication.
std::string UnpublishStatement(const common::PostgresConfig& config, const TableName& table);

// Adds all of `tables`, or none. It does not wait for writers. kUnavailable: a table is in use, or
// the connection is lost. kGap: a table is no longer as it was listed, so list them again.
Status PublishNow(postgres::Connection* connection, const common::PostgresConfig& config,
                  const std::vector<postgres::TableInfo>& tables);

// Adds one table after the other, and waits briefly for the writers of each. New writers of that
// table wait as long. It stops at the first table that stays in use. The result is true if the
// tables should be listed again, because one has joined or has failed for another reason.
//
// It has a thread and a connection of its own, because a writer's commit may be waiting for the
// stream. The destructor of the result waits for the thread.
std::future<Result<bool>> BeginPublishing(const postgres::ConnectOptions& options,
                                          const common::PostgresConfig& config,
                                          std::vector<postgres::TableInfo> tables);

}  // namespace kembar::agent
