// SPDX-License-Identifier: Apache-2.0
// target_state_report.h — the one inspection of whether a database or a folder continues the log
// (target_state.h). It changes neither of them.
//
// Thread-safety: the functions use the connections that they are given.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "tools/common/client/log_handle.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/agent_config.h"
#include "tools/common/target/target_state.h"

namespace kembar::common {

// What the inspection must know beside the place.
struct TargetStateQuery {
  std::string site, source;
  AgentConfig agent = {};  // of this server
  int agent_process = 0;   // 0: it does not run
  // Whether the agent that has claimed the source lives. It may take some seconds.
  std::function<Result<bool>()> writer_answers = {};
  std::optional<TargetOffice> target_office = {};  // if the caller has inspected it already
  // The takeovers of earlier releases left no mark. This says that the journal of one names the
  // place.
  bool in_journal = false;
};

struct TargetStateReport {
  TargetState state = TargetState::kAbsent;
  bool has_agent = false, is_writer = false;  // as in TargetStateEvidence
  MoveSign move = MoveSign::kNone;
  bool read_here = false;  // the writer has read this place since this machine has started
  uint64_t restored = 0;   // the record in the mark of an own result
};

// `server` leads to any database of the server, and `connect` to that called `name`.
using ConnectInside = std::function<Result<std::unique_ptr<postgres::Connection>>()>;
Result<TargetStateReport> ReadDatabaseTargetState(const client::LogHandle& handle,
                                                  const TargetStateQuery& question,
                                                  postgres::Connection* server,
                                                  const std::string& name,
                                                  const ConnectInside& connect);
Result<TargetStateReport> ReadFolderTargetState(const client::LogHandle& handle,
                                                const TargetStateQuery& question,
                                                const std::string& dir);

// Whether two paths or two DSNs may mean one place. The server's name in a DSN does not count,
// because a server has many names. Pure.
bool NameOnePlace(const std::string& a, const std::string& b, bool is_database);
// Whether a DSN leads to the machine on which it is used. Pure.
bool IsLocalDsn(const std::string& dsn);

}  // namespace kembar::common
