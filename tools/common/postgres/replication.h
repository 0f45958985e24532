// SPDX-License-Identifier: Apache-2.0
// replication.h — logical replication over one walsender connection: slots, snapshots, the stream.
//
// No function waits longer than its timeout, except Open, IdentifySystem and Start, which wait for
// the server's answer. Creating a slot can take as long as the longest open transaction, so it has
// two steps: BeginCreateSlot and PollCreatedSlot.
//
// Thread-safety: belongs to one thread, like every Connection.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "tools/common/postgres/connection.h"
#include "tools/common/postgres/pgoutput.h"

namespace kembar::postgres {

struct SystemIdentity {
  std::string system_identifier;  // identifies the database cluster; a decimal number
  uint32_t timeline = 0;
  Lsn flushed = 0;
  std::string database;
};

struct CreatedSlot {
  Lsn consistent_point = 0;  // the snapshot has all commits that begin before this LSN
  std::string snapshot;      // the snapshot's name; valid until this connection is used again
};

class ReplicationStream : private Connection {
 public:
  static Result<std::unique_ptr<ReplicationStream>> Open(const ConnectOptions& options);

  Result<SystemIdentity> IdentifySystem();

  // With `for_snapshot`, the slot exports a snapshot and is dropped when the connection ends.
  Status BeginCreateSlot(const std::string& name, bool for_snapshot);
  // Waits at most `timeout_ms`. nullopt: the slot is not created yet.
  Result<std::optional<CreatedSlot>> PollCreatedSlot(int timeout_ms);

  // Starts the stream at the slot's position.
  Status Start(const std::string& slot, const std::string& publication);
  // Returns the next message, or nullopt after the timeout or when `wake_fd` becomes readable.
  // kUnavailable: the connection ended. A server's error carries its SQLSTATE in the message; see
  // sqlstate().
  Result<std::optional<PgMessage>> Receive(int timeout_ms, int wake_fd = -1);
  // Tells the server that everything up to `flushed` is durable. The server may then remove that
  // WAL, and commits that wait for a synchronous standby return.
  Status SendStatus(Lsn received, Lsn flushed, bool reply_wanted);

  using Connection::error_origin;
  using Connection::sqlstate;

 private:
  ReplicationStream() = default;
  Status WaitReadable(int timeout_ms, int wake_fd = -1);
  void Convert(PgMessage* message) const;
};

std::string EncodeStandbyStatus(Lsn received, Lsn flushed, int64_t now_us, bool reply_wanted);

}  // namespace kembar::postgres
