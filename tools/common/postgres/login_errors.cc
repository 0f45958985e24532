// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/login_errors.h"

#include <arpa/inet.h>

#include <algorithm>
#include <initializer_list>

#include "node/service/users.h"
#include "replicator/base/cause.h"
#include "replicator/base/postgres_command.h"
#include "tools/common/postgres/connection.h"

namespace kembar::postgres {
namespace {

// libpq writes this behind the severity of a server's error, and nowhere in an error of its own.
constexpr std::string_view kAfterSeverity = ":  ";
constexpr MsgPattern kCannotConnect("cannot connect to {}: {}");
constexpr MsgPattern kIsServerRunning(
    "is the server running, and does it listen there (listen_addresses, port)?");

bool HasAnyOf(std::string_view text, std::initializer_list<std::string_view> pieces) {
  return std::ranges::any_of(pieces, [text](auto piece) { return text.find(piece) != text.npos; });
}

// The server names the address from which it sees the client. Empty: the text has none.
std::string ClientAddressIn(std::string_view error) {
  constexpr std::string_view kOfAddress = "0123456789abcdef.:";
  for (size_t at = error.find(kAfterSeverity); at != error.npos;) {
    const size_t end = error.find_first_not_of(kOfAddress, at);
    const std::string word(error.substr(at, end - at));
    in6_addr unused{};
    if (::inet_pton(AF_INET, word.c_str(), &unused) == 1) return word + "/32";
    if (::inet_pton(AF_INET6, word.c_str(), &unused) == 1) return word + "/128";
    at = error.find_first_of(kOfAddress, end);
  }
  return {};
}

// The part of libpq's error that says so; empty: it has none. The resolver's error ends its line.
std::string_view WhyServerIsUnreachable(std::string_view error) {
  if (const size_t at = error.find("could not translate host name"); at != error.npos)
    return error.substr(at, error.find_first_of(";\n", at) - at);
  for (const std::string_view words :
       {"timeout expired", "Connection timed out", "No route to host", "Network is unreachable"}) {
    if (error.find(words) != error.npos) return words;
  }
  return {};
}

struct LoginVerdict {
  Code code = Code::kUnavailable;
  Cause cause = Cause::kNone;
  Msg hint = {};
};

LoginVerdict JudgeSilence(const FailedLogin& login) {
  const auto mentions = [&login](std::string_view words) { return HasAnyOf(login.error, {words}); };
  if (login.password_was_asked && !login.has_password) {
    return {.cause = Cause::kPasswordWanted,
            .hint = Msg("set the password in ~/.pgpass or the configuration's DSN")};
  }
  LoginVerdict verdict;
  if (mentions("Connection refused") || mentions("No such file or directory")) {
    verdict.cause = Cause::kServerDown;
    verdict.hint = mentions("No such file or directory") && login.socket_in_tmp
                       ? Msg("its socket is in /tmp; write host=/tmp into the DSN")
                       : Msg(kIsServerRunning);
    // A name may have several addresses, of which only one has a server.
    if (!mentions("timeout")) return verdict;
  }
  const bool is_silent = !WhyServerIsUnreachable(login.error).empty();
  verdict.cause = is_silent && !login.over_socket ? Cause::kServerUnreachable : Cause::kNone;
  // No network is to blame here, and silence does not tell what is.
  if (is_silent && login.over_socket) verdict.hint = Msg(kSeeWhyPostgresIsSilent);
  return verdict;
}

// The text has one error for each attempt of libpq, such as one with TLS and one without.
LoginVerdict JudgeAnswer(const FailedLogin& login) {
  const auto has = [&login](const char* sqlstate) {
    return HasAnyOf(login.verbose, {std::string(kAfterSeverity) + sqlstate + ": "});
  };
  // A pooler calls each refusal a violation of the protocol.
  if (has("28P01") || (has("08P01") && login.password_was_asked)) {
    return {Code::kInvalid, Cause::kPasswordWanted,
            Msg("set the password in ~/.pgpass or the configuration's DSN")};
  }
  if (has("3D000")) return {Code::kInvalid, Cause::kNoDatabase};
  // The server has the same SQLSTATE for a file that it cannot open itself.
  if (has("42501") && !HasAnyOf(login.error, {"base/", "global/", "pg_tblspc/"}))
    return {Code::kInvalid, Cause::kAccessLacking};
  if (has("57P03")) return {.cause = Cause::kServerDown};
  if (has("53300") && HasAnyOf(login.error, {"max_wal_senders"}))
    return {.cause = Cause::kAccessLacking, .hint = Msg("raise max_wal_senders")};
  // These routines test the limits of the role and of the database. A full server will have a free
  // connection.
  const bool is_limited =
      has("53300") && HasAnyOf(login.verbose, {"InitializeSessionUserId", "CheckMyDatabase"});
  if (has("53300") && !is_limited) return {.cause = Cause::kServerFull};
  if (!has("28000") && !has("55000") && !is_limited) return {};
  LoginVerdict verdict{Code::kInvalid, Cause::kLoginRefused};
  if (!HasAnyOf(login.error, {"pg_hba.conf"})) return verdict;
  std::string address = login.over_socket ? "" : ClientAddressIn(login.error);
  if (!login.over_socket && address.empty()) address = "ADDRESS/32";
  verdict.hint = Msg("make this the first line of pg_hba.conf, and reload PostgreSQL: {}",
                     {HbaLine(login.database, login.user, address, login.has_password)});
  return verdict;
}

}  // namespace

bool HasServersError(std::string_view error) { return HasAnyOf(error, {kAfterSeverity}); }

Status ExplainFailedLogin(const FailedLogin& login) {
  const LoginVerdict verdict = login.verbose.empty() ? JudgeSilence(login) : JudgeAnswer(login);
  return Status(verdict.code, Msg(kCannotConnect, {login.where, OneLine(login.error)}),
                verdict.hint)
      .Because(verdict.cause);
}

Status BriefLoginError(const Status& error) {
  const Msg& what = error.what();
  if (what.text() != kCannotConnect.english || what.values().size() != 2) return error;
  const std::string place = what.values()[0].English(), text = what.values()[1].English();
  const std::string host = RemoteHostOf(place), port = PortOfPlace(place);
  const Msg server = host.empty() ? Msg("PostgreSQL on port {}", {port})
                                  : Msg("PostgreSQL on {}, port {}", {host, port});
  Msg brief, advice = error.advice();
  if (HasServersError(text)) {
    // libpq adds the error of each further attempt.
    const size_t from = text.find(kAfterSeverity) + kAfterSeverity.size();
    brief = Msg(kCannotConnect,
                {server, text.substr(from, text.find("; connection to ", from) - from)});
  } else if (error.cause() == Cause::kServerUnreachable) {
    brief = Msg("{} is unreachable", {server}) + ": " + Msg::Plain(WhyServerIsUnreachable(text));
  } else if (error.cause() == Cause::kServerDown && advice == Msg(kIsServerRunning)) {
    // Over TCP, a firewall or listen_addresses gives the same error.
    brief = place.starts_with("host=/")
                ? Msg("{} is not running", {server})
                : Msg("{} is not running, or not listening there", {server});
    advice = {};
  } else {
    return error;
  }
  return Status(error.code(), brief, advice).Because(error.cause());
}

std::string HbaLine(const std::string& database, const std::string& role,
                    const std::string& address, bool with_password) {
  const std::string who = QuoteIdent(database) + " " + RoleWord(role) + " ";
  if (!address.empty()) return "host " + who + address + " scram-sha-256";
  return "local " + who + (with_password ? "scram-sha-256" : "peer");
}

std::string RoleWord(const std::string& role) {
  return role == kServiceUserName ? role : QuoteIdent(role);
}

}  // namespace kembar::postgres
