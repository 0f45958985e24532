// SPDX-License-Identifier: Apache-2.0
// connection.h — a connection to a PostgreSQL server through libpq, with our Status for errors.
//
// Errors name the host, the port, the database and the SQLSTATE, but never the password. Their
// hints come from the server or say what to set. DateStyle is ISO, IntervalStyle postgres,
// extra_float_digits 3 and bytea_output hex on every connection, so that text forms are the same
// wherever a row is read. client_encoding is UTF8. If the server's encoding is SQL_ASCII, the
// client uses that too, because such a database may hold any bytes. For an encoding with bytes
// that have no UTF-8 form, the client converts (charset.h); callers see only UTF-8.
//
// No commit waits for a standby, which may be Kembar itself, or may be lost. Only a caller of
// CommitLikeApplication changes that.
//
// Behind a pooler, such as PgBouncer, these settings would stay on a connection that the
// application gets next, and Kembar would lose them. So a pooler is refused before anything is set.
//
// Thread-safety: a Connection belongs to one thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/fd.h"
#include "replicator/base/decimal.h"
#include "replicator/base/status.h"
#include "replicator/schema/items.h"
#include "replicator/schema/row.h"
#include "tools/common/postgres/charset.h"

struct pg_conn;    // libpq defines it
struct pg_result;  // libpq defines it

namespace kembar::postgres {

using capture::Value;
using capture::ValueView;

// All rows of an answer, as text.
using Rows = std::vector<std::vector<Value>>;

// Returns the value's text. NULL gives an empty text.
inline const std::string& Text(const Value& value) {
  static const std::string empty;
  return value ? *value : empty;
}

// Returns 0 if the value is not a number.
template <class T = uint64_t>
T Number(const Value& value) {
  T number = 0;
  ReadNumber(Text(value), &number);
  return number;
}

// Who holds a lock waits only so long for another. After a second, the server looks for a deadlock,
// and may end the application's side of it.
inline constexpr int kBelowDeadlockMs = 250;

struct ConnectOptions {
  std::string dsn;                          // as libpq takes it: "host=… dbname=…" or a URI
  std::string application_name = "kembar";  // what synchronous_standby_names matches
  std::string database = {};                // replaces the database of the DSN
  // A pooler is accepted. Behind it, the connection begins a transaction, and its settings end with
  // that. The caller must commit, and may then do nothing more.
  bool one_transaction_will_do = false;
  int lock_wait_ms = 0;  // 0: it waits for ever
  bool syncs = true;     // false: a crash of the server may lose its last commits
  // Breaks the connection off at once, from any thread. The server then frees its locks.
  std::stop_token cancel = {};
};

// Whether the server runs but lets nobody in, as it does while it shuts down or starts.
bool RejectsEverybody(const ConnectOptions& options);

class Connection {
 public:
  // kUnavailable: cannot connect now. kInvalid: the DSN is wrong, or the server refuses this role,
  // or it is a pooler.
  static Result<std::unique_ptr<Connection>> Open(const ConnectOptions& options);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // Runs one statement with parameters ($1, $2 …; nullopt is NULL). Without parameters, `sql` may
  // have several statements; then the rows are those of the last. kUnavailable: the connection is
  // lost. After any server error, sqlstate() has the details.
  Result<Rows> Query(const std::string& sql, const std::vector<ValueView>& parameters = {});
  // The same for one SELECT that is asked again and again. The server plans it only once. In a
  // transaction it keeps no plan, because that may be behind a pooler.
  Result<Rows> QueryOften(const std::string& sql, const std::vector<ValueView>& parameters = {});
  // Sends several of these in one message, outside a transaction, and returns the rows of all. Each
  // sees what was committed before the one ahead of it has ended.
  Result<Rows> QueryInTurn(const std::vector<std::string>& queries);
  // Like QueryOften, for a query that reads only definitions from the catalog's tables: no locks,
  // slots or statistics. The last answer is used again if no writing transaction has ended since.
  Result<Rows> QueryDefinitions(const std::string& sql);
  // Returns the first value of the first row. nullopt: it is NULL, or there is no row.
  Result<Value> QueryValue(const std::string& sql, const std::vector<ValueView>& parameters = {});
  Status Execute(const std::string& sql, const std::vector<ValueView>& parameters = {}) {
    return Send(sql, parameters).status();
  }
  // What PostgreSQL stores for this password. It does not reveal the password, and sends nothing.
  Result<std::string> ScramVerifier(const std::string& password) const;
  // Begins a transaction that only reads, and may last long. It sees the exported snapshot of this
  // name, or else a new one. Until its end, Query frees its locks before it returns. A kept lock on
  // a catalog would hold up VACUUM FULL, and every login behind that.
  Status BeginReading(const std::string& snapshot = {});
  // Returns the name under which other sessions can use the snapshot of that transaction.
  Result<std::string> ExportSnapshot();
  // From now on, commits wait as the server says. Returns the standbys that they wait for, if any.
  Result<std::string> CommitLikeApplication();
  // Runs one statement without parameters. The server refuses a text that has two.
  Status ExecuteOne(const std::string& sql);
  // The SQLSTATE of the last failure, such as "55P03"; empty if the server gave none.
  const std::string& sqlstate() const { return sqlstate_; }
  // The server's source file that has raised that error, such as "walsender.c".
  const std::string& error_origin() const { return error_origin_; }

  // Runs COPY … TO STDOUT in text form, and calls `each` with the unescaped values of each row. An
  // error from `each` ends the COPY.
  using EachRow = std::function<Status(std::span<const ValueView> values)>;
  Status CopyOut(const std::string& sql, const EachRow& each);
  // Runs COPY … FROM STDIN with whole rows in text form (replicator/schema/row.h).
  Status CopyIn(const std::string& sql, std::string_view data);

  // Whether BEGIN was executed, and neither COMMIT nor ROLLBACK since. The server rolls back when
  // the connection is closed.
  bool in_transaction() const;
  // Whether a call has found that the connection is lost.
  bool is_lost() const;
  // Returns 150020 for version 15.20.
  int server_version() const;
  // Names the database for messages: "host=db port=5432 dbname=epns_prod".
  const std::string& where() const { return where_; }

 protected:
  // ReplicationStream needs these members, because it calls libpq itself.
  using ResultPtr = std::unique_ptr<pg_result, void (*)(pg_result*)>;
  Connection() = default;
  Status Connect(const ConnectOptions& options, bool replication);
  // Returns the error of `result`, or of the connection if it is null. Remembers the SQLSTATE.
  Status Failure(const pg_result* result);
  // Reads all remaining results and ends a running COPY, so that the connection is idle again.
  // Returns the first error among the results, or else the rows that are wanted.
  enum class RowsOfStatements : uint8_t { kLast, kAll };
  Result<Rows> Drain(RowsOfStatements wanted = RowsOfStatements::kLast);

  // Converts a text that the server has sent, or one that it will get.
  void FromServer(std::string* text) const;
  Result<std::string> ForServer(std::string_view text);

  pg_conn* conn_ = nullptr;
  std::optional<Charset> charset_;  // unset: the server converts

 private:
  Result<Rows> Send(const std::string& sql, const std::vector<ValueView>& parameters = {},
                    RowsOfStatements wanted = RowsOfStatements::kLast);
  // Returns the statement that runs this query with a kept plan.
  Result<std::string> Prepared(const std::string& sql);
  Status BreakOffOn(const std::stop_token& cancel);
  Status BeginBehindPooler(const ConnectOptions& options, const std::string& port);
  Status ChooseEncoding(const ConnectOptions& options, bool replication);
  Status LearnCharset();

  std::string where_;
  std::string sqlstate_, error_origin_;
  std::map<std::string, std::string> prepared_;  // the name of each query of QueryOften
  std::map<std::string, Rows> definitions_;      // the answers of QueryDefinitions
  Rows definitions_as_of_;                       // which transactions had ended before them
  bool reading_ = false;                         // see BeginReading
  Fd socket_;  // a copy for other threads, because libpq may close its own
  std::optional<std::stop_callback<std::function<void()>>> on_cancel_;
};

// Joins a message of libpq or of a PostgreSQL program into one line.
std::string OneLine(std::string_view text);
// These functions quote a name or a text for SQL.
std::string QuoteIdent(std::string_view name);
std::string QuoteLiteral(std::string_view text);
// Returns "schema"."table". The schema is always needed, because search_path is empty.
std::string QuoteTable(const TableName& table);
// Adds "keyword='value'" to a connection string.
void AppendOption(std::string_view keyword, std::string_view value, std::string* dsn);

// The keywords of a connection string of libpq, with their values. Empty: it is not well-formed.
std::map<std::string, std::string> KeywordsOf(const std::string& dsn);

}  // namespace kembar::postgres
