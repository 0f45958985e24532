// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/left_out.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "node/service/files.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/escape.h"
#include "tools/common/postgres/statements.h"

namespace kembar::restore {
namespace {

// Takes the first line off `text`, and returns it without its end.
std::string_view TakeSqlLine(std::string_view* text) {
  const std::string_view line = text->substr(0, text->find('\n'));
  text->remove_prefix(std::min(line.size() + 1, text->size()));
  return line;
}

std::string AsSqlComments(std::string_view text) {
  std::string comments;
  while (!text.empty()) comments += SqlComment(TakeSqlLine(&text)) + "\n";
  return comments;
}

// Writes the COPY of a RowWriter as INSERTs. If a COPY fails, psql takes its rows for commands.
// Empty: `sql` is something else.
std::string InsertsOfCopy(std::string_view sql) {
  constexpr std::string_view kCopy = "COPY ", kFrom = " FROM STDIN;\n", kEnd = "\\.\n";
  if (!sql.starts_with(kCopy) || !sql.ends_with(kEnd)) return {};
  size_t at = kCopy.size();
  bool has_columns = false;
  for (bool quoted = false; at < sql.size() && (quoted || !sql.substr(at).starts_with(kFrom));
       ++at) {
    if (sql[at] == '"') quoted = !quoted;
    if (!quoted && std::string_view("\".(), ").find(sql[at]) == sql.npos) return {};
    has_columns = has_columns || (!quoted && sql[at] == '(');
  }
  if (at + kFrom.size() + kEnd.size() > sql.size()) return {};
  const std::string insert =
      "INSERT INTO " + std::string(sql.substr(kCopy.size(), at - kCopy.size()));
  std::string_view rows = sql.substr(at + kFrom.size());
  rows.remove_suffix(kEnd.size());
  std::string inserts;
  for (std::vector<std::string> storage; !rows.empty();) {
    const auto values = capture::ParseCopyLine(TakeSqlLine(&rows), &storage);
    if (!values.ok()) return {};
    std::string list;
    for (const capture::ValueView& value : *values)
      list += (list.empty() ? "" : ", ") + (value ? postgres::QuoteLiteral(*value) : "NULL");
    inserts += insert + (has_columns ? " OVERRIDING SYSTEM VALUE VALUES (" + list + ");\n"
                                     : " DEFAULT VALUES;\n");
  }
  return inserts;
}

// Returns the SQL that may be run. Empty: none.
std::string RunnableSql(const RefusedPart& part, const LeftOutRules& rules) {
  const std::string& sql = part.object.sql;
  if (sql.find('\0') != sql.npos) return {};
  if (part.object.type == kRowsType) return InsertsOfCopy(sql);
  if (rules.plain_role && part.LacksRights()) return {};
  const bool allowed =
      CheckSchemaSql(sql).ok() &&
      std::ranges::none_of(postgres::SplitStatements(sql), &postgres::Statement::has_psql_command);
  return allowed ? sql : "";
}

}  // namespace

std::string LeftOutHead(const LeftOutRules& rules) {
  std::string head =
      "-- Written by Kembar: what the server has refused. Remove the causes, then run this with "
      "psql.\n"
      "-- The SQL comes from the log. Run it as the role that owns the database.\n"
      "CREATE OR REPLACE FUNCTION pg_temp.run(sql text) RETURNS void LANGUAGE plpgsql AS $$BEGIN\n";
  if (rules.plain_role) {
    head +=
        std::string("  IF ") + kSessionHasSpecialRights +
        " THEN\n    RAISE 'this role has special rights: connect as the owner of the database';\n"
        "  END IF;\n";
  }
  return head + "  EXECUTE sql;\nEND$$;\n\n";
}

std::string LeftOutText(const RefusedPart& part, const LeftOutRules& rules,
                        const std::string& mark) {
  const std::string why = SqlComment(part.What()) + "\n" + SqlComment(part.reason) + "\n";
  const std::string sql = RunnableSql(part, rules);
  if (sql.empty()) {
    return why + "-- Kembar does not let a log do this, so it is only a comment:\n" +
           AsSqlComments(part.object.sql) + "\n";
  }
  const std::string outer = "$do" + mark + "$", inner = "$sql" + mark + "$";
  return why + "DO " + outer + "BEGIN PERFORM pg_temp.run(" + inner + "\n" + sql +
         (sql.ends_with('\n') ? "" : "\n") + inner + "); END" + outer + ";\n\n";
}

// The first releases began with the type of the first part, in capitals, and with the reason.
bool IsLeftOutFile(std::string_view start) {
  if (start.starts_with("-- Written by Kembar")) return true;
  const std::string_view first = TakeSqlLine(&start);
  const auto is_capital = [](char c) { return c >= 'A' && c <= 'Z'; };
  return first.size() > 6 && first.starts_with("-- ") && start.starts_with("-- ") &&
         std::ranges::all_of(first.substr(3, 2), is_capital);
}

Status LeftOutFile::Begin() {
  struct stat there {};
  const bool exists = ::lstat(path_.c_str(), &there) == 0;
  // Links, devices and pipes are opened as they are if they belong to us or to root. Anything else
  // is written anew.
  const bool is_ours = exists && (there.st_uid == 0 || there.st_uid == ::geteuid());
  const bool follows = is_ours && S_ISLNK(there.st_mode);
  if (!is_ours || S_ISREG(there.st_mode)) {
    ASSIGN_OR_RETURN(const std::string before,
                     rules_.continues&& is_ours ? ReadFileIfAny(path_) : std::string());
    // An earlier release has written its statements without quotes.
    const bool is_safe = before.empty() || before.starts_with(LeftOutHead(rules_));
    RETURN_IF_ERROR(
        WriteFile(path_, is_safe ? before : LeftOutHead(rules_) + AsSqlComments(before)));
  }
  const int how = follows ? O_CREAT | (rules_.continues ? 0 : O_TRUNC) : O_NOFOLLOW;
  file_ = Fd(::open(path_.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC | how, 0600));
  if (!file_.ok() || ::fstat(file_.get(), &there) != 0) return SystemError(Msg("open {}", {path_}));
  if (follows && S_ISREG(there.st_mode) && ::fchmod(file_.get(), 0600) != 0)
    return SystemError(Msg("set the mode of {}", {path_}));
  mark_ = ToHex(RandomBytes(8));
  return S_ISREG(there.st_mode) && there.st_size > 0 ? Status() : Write(LeftOutHead(rules_));
}

Status LeftOutFile::Write(const std::string& text) const {
  return ::dprintf(file_.get(), "%s", text.c_str()) < 0 ? SystemError(Msg("write {}", {path_}))
                                                        : Status();
}

void LeftOutFile::Add(const RefusedPart& part) {
  if (failed_.ok() && !file_.ok()) failed_ = Begin();
  if (failed_.ok()) failed_ = Write(LeftOutText(part, rules_, mark_));
}

Status LeftOutFile::Finish() const {
  RETURN_IF_ERROR(failed_);
  // A pipe or a terminal cannot be synced.
  const bool synced = !file_.ok() || ::fsync(file_.get()) == 0 || errno == EINVAL;
  return synced ? Status() : SystemError(Msg("sync {}", {path_}));
}

}  // namespace kembar::restore
