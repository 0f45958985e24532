// SPDX-License-Identifier: Apache-2.0
// login_errors.h — why a login to PostgreSQL has failed. The server may speak any language, so only
// its SQLSTATE, its routine and the names that it never translates count. libpq itself speaks
// English.
//
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar::postgres {

struct FailedLogin {
  std::string error;    // libpq's text
  std::string verbose;  // the same with PQERRORS_VERBOSE; empty: no server has answered
  std::string where = {}, user = {}, database = {};
  bool over_socket = false;
  bool has_password = false;
  bool password_was_asked = false;
  bool socket_in_tmp = false;  // a server of this port has one there
};

// Whether this text of libpq has an error that a server has sent.
bool HasServersError(std::string_view error);
// kInvalid: a retry cannot help, because somebody must correct the server's rights or the DSN.
Status ExplainFailedLogin(const FailedLogin& login);
// The same error for an alarm: the server's own sentence or the known cause replaces libpq's text.
// Any other error stays as it is.
Status BriefLoginError(const Status& error);

// The line of pg_hba.conf that admits this role: from `address`, or else through the socket.
std::string HbaLine(const std::string& database, const std::string& role,
                    const std::string& address = {}, bool with_password = false);
// Quotes the name of a role, unless it is the agent's usual one.
std::string RoleWord(const std::string& role);

}  // namespace kembar::postgres
