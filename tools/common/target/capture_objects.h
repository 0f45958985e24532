// SPDX-License-Identifier: Apache-2.0
// capture_objects.h — reads what a capture has set up in its database: the publication, the canary
// and the slot. No code of the application runs, so a superuser may call these functions too.
//
// Thread-safety: the functions use the connection that they are given.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/schema/database_items.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::common {

inline constexpr char kCreateCanary[] =
    "CREATE SCHEMA IF NOT EXISTS kembar; "
    "CREATE TABLE IF NOT EXISTS kembar.canary (source text PRIMARY KEY, at timestamptz NOT NULL);";

using capture::Lsn;

inline constexpr int kVersionTruncate = 110'000;
inline constexpr int kVersionViaRoot = 130'000;

// 0: the record does not tell it.
uint32_t OidOf(const capture::TableShape& table);

// Kembar's own tables do not count.
Result<bool> HasAnyTable(postgres::Connection* connection);
// Whether the database has neither a table nor the publication.
Result<bool> IsEmptied(postgres::Connection* connection, const PostgresConfig& config);

enum class Publication : uint8_t { kMissing, kRight, kWrongOptions, kAllTables };
// Unless it is known to be `ours`, wrong options give kInvalid.
Result<Publication> ReadPublication(postgres::Connection* connection, const PostgresConfig& config,
                                    bool ours);

// kTimeout: the canary's table is locked. kDenied: it is gone, or is not as the agent has made it.
Result<postgres::Value> UseCanary(postgres::Connection* connection, const std::string& sql,
                                  const std::vector<postgres::ValueView>& parameters);
// Whether the server's canary row is older than `at`, or is missing. It fails as UseCanary.
Result<bool> CanaryIsOlder(postgres::Connection* connection, const PostgresConfig& config,
                           std::string_view at);

// The replication slot, and what the server says about it.
struct SlotState {
  std::string lost_by;  // the setting that has removed its WAL; empty: that is still there
  Lsn confirmed = 0;
  Lsn written = 0;           // the server has written WAL up to here
  bool synchronous = false;  // commits wait for this agent
  bool wal_gone = false;     // its WAL was reset or deleted
  bool unfinished = false;   // a session still creates it, and waits for open transactions
};

// nullopt: there is no slot. kInvalid: the slot belongs to somebody else.
Result<std::optional<SlotState>> ReadSlot(postgres::Connection* connection,
                                          const PostgresConfig& config);
// The command with which an operator drops a slot. The text around it must name its condition.
Msg DropSlotHint(const std::string& place, const std::string& slot);

}  // namespace kembar::common
