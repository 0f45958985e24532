// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/connection.h"

#include <libpq-fe.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>

#include "node/service/awaiting.h"
#include "node/service/files.h"
#include "replicator/base/bytes.h"
#include "replicator/base/cause.h"
#include "replicator/base/check.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/common/postgres/login_errors.h"

namespace kembar::postgres {
namespace {

// These settings make text forms equal for every server and role, and keep a long copy from timing
// out, as in pg_dump. With row_security off, a policy that would hide rows gives an error. The text
// form of money depends on lc_monetary. It is a single statement, because a replication connection
// to an early release of PostgreSQL 10 or 11 accepts only one.
constexpr char kSetForSession[] = "SELECT pg_catalog.set_config(name, value, false)";
constexpr char kSetForTransaction[] = "BEGIN; SELECT pg_catalog.set_config(name, value, true)";
std::string FromSettings(const ConnectOptions& options) {
  return " FROM (VALUES "
         "('client_encoding', 'UTF8'), ('datestyle', 'ISO, YMD'), ('intervalstyle', 'postgres'), "
         "('timezone', 'UTC'), ('extra_float_digits', '3'), ('bytea_output', 'hex'), "
         "('xmlbinary', 'base64'), ('lc_monetary', 'C'), ('standard_conforming_strings', 'on'), "
         "('search_path', ''), ('row_security', 'off'), ('synchronize_seqscans', 'off'), "
         "('array_nulls', 'on'), ('jit', 'off'), ('default_transaction_read_only', 'off'), "
         "('statement_timeout', "
         "'0'), "
         "('lock_timeout', '" +
         std::to_string(options.lock_wait_ms) + "'), ('synchronous_commit', '" +
         (options.syncs ? "local" : "off") +
         "'), ('idle_in_transaction_session_timeout', '0'), "
         "('idle_session_timeout', '0'), ('transaction_timeout', '0')) settings (name, value) "
         "WHERE pg_catalog.current_setting(name, true) IS NOT NULL";
}

// Lists the UTF-8 forms of the bytes 128 to 255 in hex, each followed by a comma.
constexpr char kListForms[] =
    "DO $$ DECLARE forms text := ''; BEGIN FOR b IN 128..255 LOOP "
    "BEGIN forms := forms || encode(convert_to(chr(b), 'UTF8'), 'hex'); "
    "EXCEPTION WHEN untranslatable_character THEN NULL; END; forms := forms || ','; END LOOP; "
    "PERFORM set_config('kembar.forms', forms, false); END $$; "
    "SELECT current_setting('kembar.forms')";

constexpr size_t kCopyChunkBytes = size_t{1} << 20;

Status CheckDsn(const std::string& dsn) {
  char* error = nullptr;
  if (PQconninfoOption* const options = PQconninfoParse(dsn.c_str(), &error)) {
    PQconninfoFree(options);
    return {};
  }
  std::string why = error == nullptr ? "out of memory" : OneLine(error);
  PQfreemem(error);
  // libpq quotes pieces of the DSN, and they may contain the password.
  const size_t from = why.find('"'), to = why.rfind('"');
  if (from != to) why.replace(from, to - from, "\"…");
  return {Code::kInvalid, Msg("the DSN is not well-formed: {}", {why}),
          Msg("write e.g. host=db.local port=5432 dbname=epns_prod user=kembar")};
}

// Calls PQconnectdbParams or PQpingParams.
template <class Answer>
Answer CallServer(Answer (*call)(const char* const*, const char* const*, int),
                  const ConnectOptions& options, bool replication) {
  // The DSN overrides the keywords before it, and the keywords after it override the DSN.
  // libpq ignores an empty value.
  const std::array<const char*, 7> keywords = {
      "connect_timeout", "dbname",           "dbname",
      "client_encoding", "application_name", replication ? "replication" : nullptr};
  const std::array<const char*, 7> values = {"10",
                                             options.dsn.c_str(),
                                             options.database.c_str(),
                                             "UTF8",
                                             options.application_name.c_str(),
                                             "database"};
  return call(keywords.data(), values.data(), /*expand_dbname=*/1);
}

std::string WhereOf(PGconn* conn) {
  const auto known = [](const char* text) -> std::string {
    return text == nullptr || *text == '\0' ? "?" : text;
  };
  return "host=" + known(PQhost(conn)) + " port=" + known(PQport(conn)) +
         " dbname=" + known(PQdb(conn));
}

// A PostgreSQL that was built from its source has its socket only there.
bool HasSocketInTmp(PGconn* conn) {
  const char* const port = PQport(conn);
  std::error_code error;
  return port != nullptr && std::filesystem::is_socket(std::string("/tmp/.s.PGSQL.") + port, error);
}

// libpq tells the SQLSTATE of a refusal only in its verbose text, which cannot be chosen before the
// first attempt. So a server that has answered is asked again. OK: it has accepted that login.
Status ExplainOrLogInAgain(PGconn* conn) {
  const auto text = [](const char* value) { return std::string(value == nullptr ? "" : value); };
  FailedLogin login{.error = PQerrorMessage(conn),
                    .verbose = {},
                    .where = WhereOf(conn),
                    .user = text(PQuser(conn)),
                    .database = text(PQdb(conn)),
                    .over_socket = text(PQhost(conn)).find_first_of("/@") == 0,
                    .has_password = !text(PQpass(conn)).empty(),
                    .password_was_asked = PQconnectionUsedPassword(conn) == 1,
                    .socket_in_tmp = HasSocketInTmp(conn)};
  if (!HasServersError(login.error)) return ExplainFailedLogin(login);
  const PGVerbosity usual = PQsetErrorVerbosity(conn, PQERRORS_VERBOSE);
  PQreset(conn);
  PQsetErrorVerbosity(conn, usual);
  if (PQstatus(conn) == CONNECTION_OK) return {};
  const std::string again = PQerrorMessage(conn);
  (HasServersError(again) ? login.verbose : login.error) = again;
  return ExplainFailedLogin(login);
}

Cause CauseOfSqlstate(std::string_view sqlstate) {
  // No right, or no free replication slot.
  if (sqlstate == "42501" || sqlstate == "53400") return Cause::kAccessLacking;
  return sqlstate == "53100" ? Cause::kNoSpace : Cause::kNone;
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
  const ExecStatusType status = PQresultStatus(result);
  return status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK || status == PGRES_EMPTY_QUERY;
}

void AddRowsOf(const PGresult* result, Rows* rows) {
  for (int r = 0; r < PQntuples(result); ++r) {
    std::vector<Value>& row = rows->emplace_back();
    for (int c = 0; c < PQnfields(result); ++c) {
      row.push_back(PQgetisnull(result, r, c) != 0 ? Value() : PQgetvalue(result, r, c));
    }
  }
}

// Cancels the running statement. The caller must still drain its results.
void Cancel(PGconn* conn) {
  if (PGcancel* cancel = PQgetCancel(conn)) {
    std::array<char, 256> error{};
    PQcancel(cancel, error.data(), static_cast<int>(error.size()));
    PQfreeCancel(cancel);
  }
}

// Doubles each of the `special` characters.
std::string Doubled(std::string_view text, std::string_view special) {
  std::string out;
  for (const char c : text) out.append(special.find(c) == special.npos ? 1 : 2, c);
  return out;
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
  error_origin_ = field(PG_DIAG_SOURCE_FILE);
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
  std::string hint = OneLine(field(PG_DIAG_MESSAGE_HINT));
  FromServer(&message);
  FromServer(&hint);
  return Status(code, Msg("{}: {}", {where_, message}), Msg::Plain(hint))
      .Because(CauseOfSqlstate(sqlstate_));
}

void Connection::FromServer(std::string* text) const {
  if (charset_) *text = charset_->ToUtf8(*text);
}

Result<std::string> Connection::ForServer(std::string_view text) {
  if (!charset_) return std::string(text);
  if (std::optional<std::string> bytes = charset_->FromUtf8(text)) return *std::move(bytes);
  sqlstate_ = "22P05";  // what the server would say
  return Status(Code::kInvalid,
                Msg("{}: a character has no equivalent in encoding {} (SQLSTATE 22P05)",
                    {where_, PQparameterStatus(conn_, "server_encoding")}));
}

Result<Rows> Connection::Drain(RowsOfStatements wanted) {
  const Awaiting awaiting(Awaited::kPostgres, where_);
  Result<Rows> rows = Rows();
  while (const ResultPtr result{PQgetResult(conn_), PQclear}) {
    const ExecStatusType status = PQresultStatus(result.get());
    if (status == PGRES_COPY_IN) {
      if (PQputCopyEnd(conn_, "not wanted") < 0) break;
    } else if (status == PGRES_COPY_OUT) {
      char* buffer = nullptr;
      while (PQgetCopyData(conn_, &buffer, /*async=*/0) > 0) PQfreemem(buffer);
    } else if (rows.ok() && !IsGood(result.get())) {
      rows = Failure(result.get());
    } else if (rows.ok()) {
      if (wanted == RowsOfStatements::kLast) rows->clear();
      AddRowsOf(result.get(), &*rows);
    }
    // A connection that is gone would answer with the same failure for ever.
    if (PQstatus(conn_) != CONNECTION_OK) break;
  }
  if (!charset_ || !rows.ok()) return rows;
  for (std::vector<Value>& row : *rows) {
    for (Value& value : row) {
      if (value) FromServer(&*value);
    }
  }
  return rows;
}

Connection::~Connection() { PQfinish(conn_); }

Result<std::unique_ptr<Connection>> Connection::Open(const ConnectOptions& options) {
  std::unique_ptr<Connection> connection(new Connection());
  RETURN_IF_ERROR(connection->Connect(options, /*replication=*/false));
  return connection;
}

Status Connection::Connect(const ConnectOptions& options, bool replication) {
  RETURN_IF_ERROR(CheckDsn(options.dsn));
  const Awaiting awaiting(Awaited::kPostgres, PlaceOfDsn(options.dsn));
  conn_ = CallServer(PQconnectdbParams, options, replication);
  CHECK_MSG(conn_ != nullptr, "libpq is out of memory");
  if (PQstatus(conn_) != CONNECTION_OK) RETURN_IF_ERROR(ExplainOrLogInAgain(conn_));
  where_ = WhereOf(conn_);
  if (options.cancel.stop_possible()) RETURN_IF_ERROR(BreakOffOn(options.cancel));
  const auto ignore = [](void*, const char*) {};
  PQsetNoticeProcessor(conn_, ignore, nullptr);
  if (const int version = server_version(); version < 100000) {
    return {Code::kInvalid, Msg("{}: the server's version is {}; at least 10 is needed",
                                {where_, version / 10000})};
  }
  // A pooler greets its client with a number of its own, in the place of the server's process.
  ASSIGN_OR_RETURN(const Rows server,
                   Query("SELECT pg_catalog.pg_backend_pid(), pg_catalog.current_setting('port')"));
  if (Number<int>(server.at(0).at(0)) != PQbackendPID(conn_)) {
    return BeginBehindPooler(options, Text(server[0].at(1)));
  }
  RETURN_IF_ERROR(Execute(kSetForSession + FromSettings(options)));
  return ChooseEncoding(options, replication);
}

// A server that waits to send would not notice the shutdown of a TCP socket. It gets a reset when
// that socket is connected to no address.
Status Connection::BreakOffOn(const std::stop_token& cancel) {
  socket_ = Fd(::fcntl(PQsocket(conn_), F_DUPFD_CLOEXEC, 0));
  if (!socket_.ok()) return SystemError(Msg::Plain(where_));
  on_cancel_.emplace(cancel, [this] {
    const sockaddr none{.sa_family = AF_UNSPEC, .sa_data = {}};
    if (::connect(socket_.get(), &none, sizeof none) != 0) ::shutdown(socket_.get(), SHUT_RDWR);
  });
  return {};
}

// A client cannot tell whether the pooler keeps its session, so every mode counts as shared.
Status Connection::BeginBehindPooler(const ConnectOptions& options, const std::string& port) {
  if (options.one_transaction_will_do) return Execute(kSetForTransaction + FromSettings(options));
  return {Code::kInvalid,
          Msg("{} is a pooler, such as PgBouncer; Kembar's settings would stay on its connections, "
              "and break the application",
              {where_}),
          Msg("name PostgreSQL itself in the DSN; it has the port {}", {port})};
}

bool RejectsEverybody(const ConnectOptions& options) {
  return CallServer(PQpingParams, options, /*replication=*/false) == PQPING_REJECT;
}

// The server converts to UTF-8, unless it could refuse a text that it holds.
Status Connection::ChooseEncoding(const ConnectOptions& options, bool replication) {
  const char* const reported_encoding = PQparameterStatus(conn_, "server_encoding");
  const std::string encoding = reported_encoding == nullptr ? "UTF8" : reported_encoding;
  if (encoding == "UTF8" || encoding == "LATIN1") return {};
  if (encoding != "SQL_ASCII") {
    if (replication) {  // it accepts only simple statements
      Connection ordinary;
      RETURN_IF_ERROR(ordinary.Connect(options, /*replication=*/false));
      charset_ = ordinary.charset_;
    } else {
      RETURN_IF_ERROR(LearnCharset());
    }
    if (!charset_) return {};
  }
  return Execute("SET client_encoding = " + QuoteLiteral(encoding));
}

// Sets charset_ if the encoding has one byte for each character, and some of them have no form.
Status Connection::LearnCharset() {
  ASSIGN_OR_RETURN(
      const Value possible,
      QueryValue("SELECT 1 FROM pg_language WHERE lanname = 'plpgsql' AND "
                 "has_language_privilege(oid, 'USAGE')"
                 " AND pg_encoding_max_length(pg_char_to_encoding(getdatabaseencoding())) = 1"));
  if (!possible) return {};
  ASSIGN_OR_RETURN(const Value listed, QueryValue(kListForms));
  std::string_view rest = Text(listed);
  Charset::Forms forms;
  for (std::string& form : forms) {
    const size_t comma = rest.find(',');
    if (comma == rest.npos) {
      return {Code::kCorrupt, Msg("{}: its list of characters is too short", {where_})};
    }
    form = FromHex(rest.substr(0, comma)).value_or("");
    rest.remove_prefix(comma + 1);
  }
  if (std::ranges::count(forms, std::string()) > 0) charset_.emplace(std::move(forms));
  return {};
}

Status Connection::BeginReading(const std::string& snapshot) {
  RETURN_IF_ERROR(Execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"));
  reading_ = true;
  return snapshot.empty() ? Status()
                          : Execute("SET TRANSACTION SNAPSHOT " + QuoteLiteral(snapshot));
}

Result<std::string> Connection::ExportSnapshot() {
  ASSIGN_OR_RETURN(const Rows rows, Send("SELECT pg_catalog.pg_export_snapshot()"));
  return Text(rows.at(0).at(0));
}

Result<std::string> Connection::CommitLikeApplication() {
  ASSIGN_OR_RETURN(
      const Value standbys,
      QueryValue("RESET synchronous_commit; SELECT current_setting('synchronous_standby_names')"
                 " WHERE current_setting('synchronous_commit') NOT IN ('local', 'off')"));
  return Text(standbys);
}

Result<Rows> Connection::Query(const std::string& sql, const std::vector<ValueView>& parameters) {
  if (!reading_ || !in_transaction()) return Send(sql, parameters);
  RETURN_IF_ERROR(Execute("SAVEPOINT one_query"));
  Result<Rows> rows = Send(sql, parameters);
  if (is_lost()) return rows;
  std::string sqlstate = sqlstate_;
  RETURN_IF_ERROR(Execute("ROLLBACK TO SAVEPOINT one_query; RELEASE SAVEPOINT one_query"));
  sqlstate_ = std::move(sqlstate);
  return rows;
}

Result<std::string> Connection::Prepared(const std::string& sql) {
  if (!prepared_.contains(sql)) {
    const std::string name = "kembar_often_" + std::to_string(prepared_.size());
    RETURN_IF_ERROR(Query("PREPARE " + name + " AS " + sql).status());
    prepared_[sql] = name;
  }
  return "EXECUTE " + prepared_.at(sql);
}

Result<Rows> Connection::QueryOften(const std::string& sql,
                                    const std::vector<ValueView>& parameters) {
  if (in_transaction()) return Query(sql, parameters);
  ASSIGN_OR_RETURN(const std::string statement, Prepared(sql));
  std::string values;
  for (const ValueView& one : parameters)
    values.append(values.empty() ? "(" : ", ").append(one ? QuoteLiteral(*one) : "NULL");
  return Query(values.empty() ? statement : statement + values + ")");
}

// The snapshot is read first, so no answer is older than it. Before version 14, CREATE and DROP
// INDEX CONCURRENTLY may change an index without a transaction.
Result<Rows> Connection::QueryDefinitions(const std::string& sql) {
  if (in_transaction()) return Query(sql);
  const std::string indexes = server_version() < 140'000
                                  ? ", ARRAY(SELECT indexrelid FROM pg_index WHERE NOT indisvalid)"
                                  : "";
  ASSIGN_OR_RETURN(const Rows now, QueryOften("SELECT txid_current_snapshot()" + indexes));
  if (now != definitions_as_of_) definitions_.clear();
  definitions_as_of_ = now;
  if (!definitions_.contains(sql)) {
    ASSIGN_OR_RETURN(Rows rows, QueryOften(sql));
    definitions_[sql] = std::move(rows);
  }
  return definitions_.at(sql);
}

// One message is one transaction. With a stricter default level, all would share a snapshot.
Result<Rows> Connection::QueryInTurn(const std::vector<std::string>& queries) {
  std::string message = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED";
  for (const std::string& sql : queries) {
    ASSIGN_OR_RETURN(const std::string statement, Prepared(sql));
    message.append("; ").append(statement);
  }
  return Send(message, {}, RowsOfStatements::kAll);
}

Result<Rows> Connection::Send(const std::string& sql, const std::vector<ValueView>& parameters,
                              RowsOfStatements wanted) {
  if (!in_transaction()) reading_ = false;
  sqlstate_.clear();
  std::vector<std::string> texts;
  std::vector<const char*> values;
  texts.reserve(parameters.size());
  for (const ValueView& parameter : parameters) {
    if (parameter && parameter->find('\0') != std::string_view::npos) {
      return Status(Code::kInvalid, Msg("{}: a parameter has a zero byte in it", {where_}));
    }
    ASSIGN_OR_RETURN(texts.emplace_back(), ForServer(parameter.value_or("")));
    values.push_back(parameter ? texts.back().c_str() : nullptr);
  }
  ASSIGN_OR_RETURN(const std::string text, ForServer(sql));
  const int count = static_cast<int>(values.size());
  const int sent = count == 0
                       ? PQsendQuery(conn_, text.c_str())
                       : PQsendQueryParams(conn_, text.c_str(), count, nullptr, values.data(),
                                           nullptr, nullptr, /*resultFormat=*/0);
  return sent == 1 ? Drain(wanted) : Failure(nullptr);
}

Result<Value> Connection::QueryValue(const std::string& sql,
                                     const std::vector<ValueView>& parameters) {
  ASSIGN_OR_RETURN(Rows rows, Query(sql, parameters));
  return rows.empty() ? Value() : std::move(rows.front().at(0));
}

Result<std::string> Connection::ScramVerifier(const std::string& password) const {
  const std::unique_ptr<char, decltype(&PQfreemem)> verifier(
      PQencryptPasswordConn(conn_, password.c_str(), "", "scram-sha-256"), PQfreemem);
  if (verifier != nullptr) return std::string(verifier.get());
  return Status(Code::kIo, Msg("cannot hash the password: {}", {PQerrorMessage(conn_)}));
}

Status Connection::ExecuteOne(const std::string& sql) {
  sqlstate_.clear();
  ASSIGN_OR_RETURN(const std::string text, ForServer(sql));
  const ResultPtr result(
      PQexecParams(conn_, text.c_str(), 0, nullptr, nullptr, nullptr, nullptr, 0), PQclear);
  return IsGood(result.get()) ? Status() : Failure(result.get());
}

Status Connection::CopyOut(const std::string& sql, const EachRow& each) {
  sqlstate_.clear();
  ASSIGN_OR_RETURN(const std::string text, ForServer(sql));
  const Awaiting awaiting(Awaited::kPostgres, where_);
  const ResultPtr result(PQexec(conn_, text.c_str()), PQclear);
  if (PQresultStatus(result.get()) != PGRES_COPY_OUT) return Failure(result.get());
  std::vector<std::string> storage;
  char* buffer = nullptr;
  int size = 0;
  while ((size = PQgetCopyData(conn_, &buffer, /*async=*/0)) > 0) {
    NoteProgress();
    std::string_view line(buffer, static_cast<size_t>(size));
    if (line.ends_with('\n')) line.remove_suffix(1);
    const std::string converted = charset_ ? charset_->ToUtf8(line) : std::string();
    if (charset_) line = converted;
    auto values = capture::ParseCopyLine(line, &storage);
    if (values.ok() && PQnfields(result.get()) == 0) values->clear();
    Status status = values.ok() ? each(*values) : values.status().Prepend(Msg::Plain(where_));
    PQfreemem(buffer);
    if (status.ok()) continue;
    Cancel(conn_);
    Drain().status().IgnoreError();
    sqlstate_.clear();
    return status;
  }
  const Status failure = size == -2 ? Failure(nullptr) : Status::Ok();
  const Status end = Drain().status();
  return failure.ok() ? end : failure;
}

Status Connection::CopyIn(const std::string& sql, std::string_view data) {
  sqlstate_.clear();
  ASSIGN_OR_RETURN(const std::string text, ForServer(sql));
  ASSIGN_OR_RETURN(const std::string converted, ForServer(charset_ ? data : std::string_view()));
  if (charset_) data = converted;
  const ResultPtr result(PQexec(conn_, text.c_str()), PQclear);
  if (PQresultStatus(result.get()) != PGRES_COPY_IN) return Failure(result.get());
  bool sent = true;
  for (size_t at = 0; sent && at < data.size(); at += kCopyChunkBytes) {
    const std::string_view chunk = data.substr(at, kCopyChunkBytes);
    sent = PQputCopyData(conn_, chunk.data(), static_cast<int>(chunk.size())) == 1;
  }
  Status ended = sent && PQputCopyEnd(conn_, nullptr) == 1 ? Status() : Failure(nullptr);
  // Prefer the server's error: it says more than our failure to send.
  RETURN_IF_ERROR(Drain().status());
  return ended;
}

bool Connection::in_transaction() const { return PQtransactionStatus(conn_) != PQTRANS_IDLE; }

bool Connection::is_lost() const { return PQstatus(conn_) != CONNECTION_OK; }

int Connection::server_version() const { return PQserverVersion(conn_); }

std::string QuoteIdent(std::string_view name) { return '"' + Doubled(name, "\"") + '"'; }

std::string QuoteLiteral(std::string_view text) {
  // Use E'' only where it is needed, because replication commands do not accept it.
  return (text.find('\\') == text.npos ? "'" : "E'") + Doubled(text, "'\\") + "'";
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

std::map<std::string, std::string> KeywordsOf(const std::string& dsn) {
  std::map<std::string, std::string> keywords;
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options(
      PQconninfoParse(dsn.c_str(), nullptr), PQconninfoFree);
  for (const PQconninfoOption* one = options.get(); one != nullptr && one->keyword != nullptr;
       ++one) {
    if (one->val != nullptr) keywords[one->keyword] = one->val;
  }
  return keywords;
}

}  // namespace kembar::postgres
