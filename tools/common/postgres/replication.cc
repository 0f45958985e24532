// SPDX-License-Identifier: Apache-2.0
// https://www.postgresql.org/docs/15/protocol-replication.html
#include "tools/common/postgres/replication.h"

#include <libpq-fe.h>
#include <poll.h>

#include <array>
#include <cerrno>

#include "node/service/clock.h"
#include "replicator/base/bytes.h"

namespace kembar::postgres {

std::string EncodeStandbyStatus(Lsn received, Lsn flushed, int64_t now_us, bool reply_wanted) {
  std::string out = "r";
  AppendBigEndian64(&out, received);
  AppendBigEndian64(&out, flushed);
  AppendBigEndian64(&out, flushed);  // we report the same LSN as "applied"
  AppendBigEndian64(&out, static_cast<uint64_t>(now_us - kPostgresEpochUs));
  out.push_back(reply_wanted ? '\1' : '\0');
  return out;
}

Result<std::unique_ptr<ReplicationStream>> ReplicationStream::Open(const ConnectOptions& options) {
  std::unique_ptr<ReplicationStream> stream(new ReplicationStream());
  RETURN_IF_ERROR(stream->Connect(options, /*replication=*/true));
  return stream;
}

Result<SystemIdentity> ReplicationStream::IdentifySystem() {
  ASSIGN_OR_RETURN(const Rows rows, Query("IDENTIFY_SYSTEM"));
  const std::vector<Value>& row = rows.at(0);
  SystemIdentity identity{.system_identifier = Text(row.at(0)),
                          .timeline = Number<uint32_t>(row.at(1)),
                          .database = Text(row.at(3))};
  ASSIGN_OR_RETURN(identity.flushed, capture::ParseLsn(Text(row.at(2))));
  return identity;
}

Status ReplicationStream::BeginCreateSlot(const std::string& name, bool for_snapshot) {
  std::string command = "CREATE_REPLICATION_SLOT " + QuoteIdent(name) +
                        (for_snapshot ? " TEMPORARY" : "") + " LOGICAL pgoutput ";
  if (server_version() >= 150'000) {
    command += for_snapshot ? "(SNAPSHOT 'export')" : "(SNAPSHOT 'nothing')";
  } else {
    command += for_snapshot ? "EXPORT_SNAPSHOT" : "NOEXPORT_SNAPSHOT";
  }
  return PQsendQuery(conn_, command.c_str()) == 1 ? Status() : Failure(nullptr);
}

Result<std::optional<CreatedSlot>> ReplicationStream::PollCreatedSlot(int timeout_ms) {
  if (PQisBusy(conn_) == 1) {
    RETURN_IF_ERROR(WaitReadable(timeout_ms));
    if (PQisBusy(conn_) == 1) return std::optional<CreatedSlot>();
  }
  ASSIGN_OR_RETURN(const Rows rows, Drain());
  if (rows.size() != 1 || rows[0].size() < 3) {
    return Status(Code::kCorrupt,
                  Msg("the server's answer to CREATE_REPLICATION_SLOT is not complete"));
  }
  ASSIGN_OR_RETURN(const Lsn consistent_point, capture::ParseLsn(Text(rows[0][1])));
  return std::optional(CreatedSlot{consistent_point, Text(rows[0][2])});
}

Status ReplicationStream::Start(const std::string& slot, const std::string& publication) {
  const std::string command = "START_REPLICATION SLOT " + QuoteIdent(slot) +
                              " LOGICAL 0/0 (proto_version '1', publication_names " +
                              QuoteLiteral(QuoteIdent(publication)) + ")";
  ASSIGN_OR_RETURN(const std::string text, ForServer(command));
  const ResultPtr result(PQexec(conn_, text.c_str()), PQclear);
  return PQresultStatus(result.get()) == PGRES_COPY_BOTH ? Status() : Failure(result.get());
}

Status ReplicationStream::WaitReadable(int timeout_ms, int wake_fd) {
  // poll ignores an fd below 0.
  std::array<pollfd, 2> waiting{pollfd{.fd = PQsocket(conn_), .events = POLLIN, .revents = 0},
                                pollfd{.fd = wake_fd, .events = POLLIN, .revents = 0}};
  const int ready = ::poll(waiting.data(), waiting.size(), timeout_ms);
  if (ready < 0 && errno != EINTR) {
    return Status(Code::kIo, Msg("poll: {}", {ErrnoMsg(errno)}));
  }
  if (ready > 0 && waiting[0].revents != 0 && PQconsumeInput(conn_) != 1) return Failure(nullptr);
  return Status::Ok();
}

void ReplicationStream::Convert(PgMessage* message) const {
  if (auto* const relation = std::get_if<RelationMessage>(message)) {
    FromServer(&relation->name.schema);
    FromServer(&relation->name.table);
    for (RelationColumn& column : relation->columns) FromServer(&column.name);
  } else if (auto* const change = std::get_if<ChangeMessage>(message)) {
    for (TupleValue& value : change->before) FromServer(&value.text);
    for (TupleValue& value : change->row) FromServer(&value.text);
  }
}

Result<std::optional<PgMessage>> ReplicationStream::Receive(int timeout_ms, int wake_fd) {
  char* buffer = nullptr;
  int size = PQgetCopyData(conn_, &buffer, 1);
  if (size == 0) {
    RETURN_IF_ERROR(WaitReadable(timeout_ms, wake_fd));
    size = PQgetCopyData(conn_, &buffer, 1);
  }
  if (size == 0) return std::optional<PgMessage>();
  const std::unique_ptr<char, void (*)(void*)> owned(buffer, PQfreemem);
  if (size > 0) {
    ASSIGN_OR_RETURN(PgMessage message, DecodeStreamData({buffer, static_cast<size_t>(size)}));
    if (charset_) Convert(&message);
    return std::optional<PgMessage>(std::move(message));
  }
  if (size == -2) return Failure(nullptr);
  // The server ended the stream, because of an error or because it shuts down.
  const ResultPtr result(PQgetResult(conn_), PQclear);
  if (result && PQresultStatus(result.get()) == PGRES_FATAL_ERROR) return Failure(result.get());
  return Status(Code::kUnavailable, Msg("{}: the server ended the replication stream", {where()}));
}

Status ReplicationStream::SendStatus(Lsn received, Lsn flushed, bool reply_wanted) {
  const std::string message = EncodeStandbyStatus(received, flushed, WallUs(), reply_wanted);
  const bool queued = PQputCopyData(conn_, message.data(), static_cast<int>(message.size())) == 1;
  return queued && PQflush(conn_) == 0 ? Status() : Failure(nullptr);
}

}  // namespace kembar::postgres
