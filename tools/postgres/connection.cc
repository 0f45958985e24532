// SPDX-License-Identifier: Apache-2.0
// connection.cc — see connection.h.
#include "tools/postgres/connection.h"

#include <libpq-fe.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

#include "replicator/base/check.h"
#include "tools/postgres/copy_text.h"

namespace kembar::postgres {
namespace {

// These settings make text forms equal for every server and role, and keep a long copy from timing
// out, as in pg_dump. With row_security off, a policy that would hide rows gives an error. The text
// form of money depends on lc_monetary. It is a single statement, because a replication connection
// to an early release of PostgreSQL 10 or 11 accepts only one.
constexpr char kSettings[] =
    "SELECT pg_catalog.set_config(name, value, false) FROM (VALUES "
    "('client_encoding', 'UTF8'), ('datestyle', 'ISO, YMD'), ('intervalstyle', 'postgres'), "
    "('timezone', 'UTC'), ('extra_float_digits', '3'), ('bytea_output', 'hex'), "
    "('xmlbinary', 'base64'), ('lc_monetary', 'C'), ('standard_conforming_strings', 'on'), "
    "('search_path', ''), ('row_security', 'off'), ('synchronize_seqscans', 'off'), "
    "('array_nulls', 'on'), ('default_transaction_read_only', 'off'), ('statement_timeout', '0'), "
    "('lock_timeout', '0'), ('idle_in_transaction_session_timeout', '0')) settings (name, value)";

constexpr size_t kCopyChunkBytes = size_t{1} << 20;

// libpq quotes pieces of a malformed DSN in its error, and they may contain the password.
std::string WithoutQuotations(std::string text) {
  const size_t from = text.find('"');
  const size_t to = text.rfind('"');
  if (from == std::string::npos || from == to) return text;
  return text.substr(0, from) + "\"…\"" + text.substr(to + 1);
}

std::string WhereOf(PGconn* conn) {
  const auto known = [](const char* text) -> std::string {
    return text == nullptr || *text == '\0' ? "?" : text;
  };
  return "host=" + known(PQhost(conn)) + " port=" + known(PQport(conn)) +
         " dbname=" + known(PQdb(conn));
}

std::string ConnectHint(std::string_view message) {
  const auto says = [message](std::string_view words) {
    return message.find(words) != std::string_view::npos;
  };
  if (says("pg_hba.conf")) return "add a line for this user and database to pg_hba.conf";
  if (says("password authentication failed") || says("no password supplied")) {
    return "set the password in ~/.pgpass or the configuration's DSN";
  }
  if (const size_t role = message.find("role \""); role != message.npos && says("does not exist")) {
    const std::string_view name = message.substr(role + 6);
    return "sudo -u postgres createuser --replication " +
           std::string(name.substr(0, name.find('"')));
  }
  if (says("Connection refused") || says("No such file or directory")) {
    return "is the server running, and does it listen there (listen_addresses, port)?";
  }
  if (says("number of requested standby connections exceeds max_wal_senders")) {
    return "raise max_wal_senders";
  }
  return {};
}

// Whether a retry cannot help, because somebody must correct the server's rights or the DSN.
bool IsRefusal(std::string_view message) {
  constexpr std::array<std::string_view, 6> kRefusals = {
      "pg_hba.conf", "authentication failed", "no password supplied",
      "role \"",     "database \"",           "permission denied"};
  return message.find("FATAL") != std::string_view::npos &&
         std::any_of(kRefusals.begin(), kRefusals.end(), [message](std::string_view words) {
           return message.find(words) != std::string_view::npos;
         });
}

Code CodeOf(std::string_view sqlstate) {
  static constexpr std::pair<std::string_view, Code> kKnown[] = {
      {"08", Code::kUnavailable},     // connection exception
      {"40", Code::kUnavailable},     // serialization failure, deadlock
      {"42P01", Code::kNotFound},     // undefined table
      {"42704", Code::kNotFound},     // undefined object: a slot, a publication
      {"3D000", Code::kNotFound},     // no such database
      {"42710", Code::kExists},       // duplicate object
      {"42P07", Code::kExists},       // duplicate table
      {"42P06", Code::kExists},       // duplicate schema
      {"53100", Code::kFull},         // disk full
      {"53", Code::kUnavailable},     // insufficient resources
      {"55006", Code::kUnavailable},  // object in use: a slot that another session holds
      {"55P03", Code::kUnavailable},  // lock not available
      {"57014", Code::kCancelled},    // cancelled by request or a timeout
      {"57", Code::kUnavailable},     // shutting down, starting up
      {"58", Code::kIo},              // the server's system failed
      {"XX000", Code::kInternal},
      {"XX", Code::kCorrupt},  // data or index corrupted
  };
  for (const auto& [prefix, code] : kKnown) {
    if (sqlstate.starts_with(prefix)) return code;
  }
  return Code::kInvalid;
}

bool IsGood(const PGresult* result) {
  switch (PQresultStatus(result)) {
    case PGRES_TUPLES_OK:
    case PGRES_COMMAND_OK:
    case PGRES_EMPTY_QUERY: return true;
    default: return false;
  }
}

Rows RowsOf(const PGresult* result) {
  const int columns = PQnfields(result);
  const int count = PQntuples(result);
  Rows rows(static_cast<size_t>(count));
  for (int r = 0; r < count; ++r) {
    std::vector<Value>& row = rows[static_cast<size_t>(r)];
    row.reserve(static_cast<size_t>(columns));
    for (int c = 0; c < columns; ++c) {
      Value& value = row.emplace_back();
      if (PQgetisnull(result, r, c) != 0) continue;
      value.emplace(PQgetvalue(result, r, c), static_cast<size_t>(PQgetlength(result, r, c)));
    }
  }
  return rows;
}

// Cancels the running statement. The caller must still drain its results.
void Cancel(PGconn* conn) {
  if (PGcancel* cancel = PQgetCancel(conn)) {
    std::array<char, 256> error{};
    PQcancel(cancel, error.data(), static_cast<int>(error.size()));
    PQfreeCancel(cancel);
  }
}

void IgnoreNotice(void*, const char*) {}

Result<PGconn*> Begin(const ConnectOptions& options, bool replication) {
  char* error = nullptr;
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> given(
      PQconninfoParse(options.dsn.c_str(), &error), PQconninfoFree);
  const std::string why = error == nullptr ? "out of memory" : OneLine(error);
  PQfreemem(error);
  if (given == nullptr) {
    return Status(Code::kInvalid, "the DSN is not well-formed: " + WithoutQuotations(why),
                  "write e.g. host=db.local port=5432 dbname=epns_prod user=kembar");
  }
  // The DSN overrides the keywords before it, and the keywords after it override the DSN.
  const std::array<const char*, 6> keywords = {"connect_timeout", "dbname", "client_encoding",
                                               "application_name",
                                               replication ? "replication" : nullptr};
  const std::array<const char*, 6> values = {"10", options.dsn.c_str(), "UTF8",
                                             options.application_name.c_str(), "database"};
  PGconn* conn = PQconnectdbParams(keywords.data(), values.data(), /*expand_dbname=*/1);
  CHECK_MSG(conn != nullptr, "libpq is out of memory");
  return conn;
}

}  // namespace

std::string OneLine(std::string_view text) {
  while (!text.empty() && (text.back() == '\n' || text.back() == ' ')) text.remove_suffix(1);
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\n') {
      if (text.find_first_not_of(" \t\n", i) != std::string_view::npos) out += "; ";
    } else if (text[i] == '\t') {
      if (!out.empty() && out.back() != ' ') out += ' ';
    } else {
      out += text[i];
    }
  }
  return out;
}

Status Connection::Failure(const PGresult* result) {
  const auto field = [result](int code) {
    const char* text = result == nullptr ? nullptr : PQresultErrorField(result, code);
    return std::string(text == nullptr ? "" : text);
  };
  sqlstate_ = field(PG_DIAG_SQLSTATE);
  const bool gone = PQstatus(conn_) != CONNECTION_OK;
  std::string message = OneLine(field(PG_DIAG_MESSAGE_PRIMARY));
  if (message.empty()) message = OneLine(PQerrorMessage(conn_));
  if (message.empty() && result != nullptr) message = OneLine(PQresultErrorMessage(result));
  if (message.empty()) message = gone ? "the connection is gone" : "failed without a reason";
  if (!sqlstate_.empty()) message += " (SQLSTATE " + sqlstate_ + ")";
  if (const std::string detail = OneLine(field(PG_DIAG_MESSAGE_DETAIL)); !detail.empty()) {
    message += "; " + detail;
  }
  const Code code = gone || sqlstate_.empty() ? Code::kUnavailable : CodeOf(sqlstate_);
  return {code, where_ + ": " + message, OneLine(field(PG_DIAG_MESSAGE_HINT))};
}

Status Connection::Drain(uint64_t* rows) {
  Status first;
  while (const ResultPtr result{PQgetResult(conn_), PQclear}) {
    const ExecStatusType status = PQresultStatus(result.get());
    if (status == PGRES_COPY_IN) {
      if (PQputCopyEnd(conn_, "not wanted") < 0) break;
    } else if (status == PGRES_COPY_OUT) {
      char* buffer = nullptr;
      while (PQgetCopyData(conn_, &buffer, /*async=*/0) > 0) PQfreemem(buffer);
    } else if (!IsGood(result.get())) {
      if (first.ok()) first = Failure(result.get());
    } else if (rows != nullptr) {
      *rows = std::strtoull(PQcmdTuples(result.get()), nullptr, 10);
    }
    // A connection that is gone would answer with the same failure for ever.
    if (PQstatus(conn_) != CONNECTION_OK) break;
  }
  return first;
}

Connection::~Connection() { PQfinish(conn_); }

Result<std::unique_ptr<Connection>> Connection::Open(const ConnectOptions& options) {
  std::unique_ptr<Connection> connection(new Connection());
  RETURN_IF_ERROR(connection->Connect(options, /*replication=*/false));
  return connection;
}

Status Connection::Connect(const ConnectOptions& options, bool replication) {
  ASSIGN_OR_RETURN(conn_, Begin(options, replication));
  where_ = WhereOf(conn_);
  if (PQstatus(conn_) != CONNECTION_OK) {
    const std::string why = OneLine(PQerrorMessage(conn_));
    return {IsRefusal(why) ? Code::kInvalid : Code::kUnavailable,
            "cannot connect to " + where_ + ": " + why, ConnectHint(why)};
  }
  PQsetNoticeProcessor(conn_, IgnoreNotice, nullptr);
  if (const int version = server_version(); version < 100000) {
    return {Code::kInvalid, where_ + ": the server's version is " +
                                std::to_string(version / 10000) + "; at least 10 is needed"};
  }
  RETURN_IF_ERROR(Execute(kSettings));
  // Such a database may hold any bytes. The server would refuse to send some of them as UTF-8.
  const char* encoding = PQparameterStatus(conn_, "server_encoding");
  if (encoding == nullptr || std::string_view(encoding) != "SQL_ASCII") return {};
  return Execute("SET client_encoding = 'SQL_ASCII'");
}

Result<Rows> Connection::Query(const std::string& sql, const std::vector<ValueView>& parameters) {
  sqlstate_.clear();
  std::vector<std::string> texts;
  std::vector<const char*> values;
  texts.reserve(parameters.size());
  for (const ValueView& parameter : parameters) {
    if (parameter && parameter->find('\0') != std::string_view::npos) {
      return Status(Code::kInvalid, where_ + ": a parameter has a zero byte in it");
    }
    values.push_back(parameter ? texts.emplace_back(*parameter).c_str() : nullptr);
  }
  const ResultPtr result(
      parameters.empty()
          ? PQexec(conn_, sql.c_str())
          : PQexecParams(conn_, sql.c_str(), static_cast<int>(values.size()), nullptr,
                         values.data(), nullptr, nullptr, /*resultFormat=*/0),
      PQclear);
  if (IsGood(result.get())) return RowsOf(result.get());
  const ExecStatusType status = PQresultStatus(result.get());
  if (status != PGRES_COPY_IN && status != PGRES_COPY_OUT) return Failure(result.get());
  Drain().IgnoreError();  // it reports only that the COPY was ended
  sqlstate_.clear();
  return Status(Code::kInvalid, where_ + ": COPY is not a query");
}

Result<Value> Connection::QueryValue(const std::string& sql,
                                     const std::vector<ValueView>& parameters) {
  ASSIGN_OR_RETURN(Rows rows, Query(sql, parameters));
  return rows.empty() ? Value() : std::move(rows.front().at(0));
}

Status Connection::ExecuteOne(const std::string& sql) {
  sqlstate_.clear();
  const ResultPtr result(PQexecParams(conn_, sql.c_str(), 0, nullptr, nullptr, nullptr, nullptr, 0),
                         PQclear);
  return IsGood(result.get()) ? Status() : Failure(result.get());
}

Status Connection::CopyOut(const std::string& sql, const EachRow& each) {
  sqlstate_.clear();
  const ResultPtr result(PQexec(conn_, sql.c_str()), PQclear);
  if (PQresultStatus(result.get()) != PGRES_COPY_OUT) return Failure(result.get());
  std::vector<std::string> storage;
  char* buffer = nullptr;
  int size = 0;
  while ((size = PQgetCopyData(conn_, &buffer, /*async=*/0)) > 0) {
    std::string_view line(buffer, static_cast<size_t>(size));
    if (line.ends_with('\n')) line.remove_suffix(1);
    auto values = ParseCopyRow(line, &storage);
    if (values.ok() && PQnfields(result.get()) == 0) values->clear();
    Status status = values.ok() ? each(*values) : values.status().Prepend(where_);
    PQfreemem(buffer);
    if (status.ok()) continue;
    Cancel(conn_);
    Drain().IgnoreError();
    sqlstate_.clear();
    return status;
  }
  const Status failure = size == -2 ? Failure(nullptr) : Status::Ok();
  const Status end = Drain();
  return failure.ok() ? end : failure;
}

Result<uint64_t> Connection::CopyIn(const std::string& sql, std::string_view data) {
  sqlstate_.clear();
  const ResultPtr result(PQexec(conn_, sql.c_str()), PQclear);
  if (PQresultStatus(result.get()) != PGRES_COPY_IN) return Failure(result.get());
  Status sent;
  while (sent.ok() && !data.empty()) {
    const std::string_view chunk = data.substr(0, kCopyChunkBytes);
    if (PQputCopyData(conn_, chunk.data(), static_cast<int>(chunk.size())) != 1) {
      sent = Failure(nullptr);
    }
    data.remove_prefix(chunk.size());
  }
  if (sent.ok() && PQputCopyEnd(conn_, nullptr) != 1) sent = Failure(nullptr);
  uint64_t rows = 0;
  // Prefer the server's error: it says more than our failure to send.
  RETURN_IF_ERROR(Drain(&rows));
  RETURN_IF_ERROR(sent);
  return rows;
}

int Connection::server_version() const { return PQserverVersion(conn_); }

std::string QuoteIdent(std::string_view name) {
  std::string out = "\"";
  for (const char c : name) {
    if (c == '"') out += '"';
    out += c;
  }
  return out + "\"";
}

std::string QuoteLiteral(std::string_view text) {
  // E'' only where it is needed: the replication commands' grammar does not know it.
  const bool escapes = text.find('\\') != std::string_view::npos;
  std::string out = escapes ? "E'" : "'";
  for (const char c : text) {
    if (c == '\'' || c == '\\') out += c;
    out += c;
  }
  return out + "'";
}

std::string QuoteTable(const TableName& table) {
  return QuoteIdent(table.schema) + "." + QuoteIdent(table.table);
}

void AppendOption(std::string_view keyword, std::string_view value, std::string* dsn) {
  dsn->append(" ").append(keyword).append("='");
  for (const char c : value) {
    if (c == '\'' || c == '\\') dsn->push_back('\\');
    dsn->push_back(c);
  }
  dsn->push_back('\'');
}

}  // namespace kembar::postgres
