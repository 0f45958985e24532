// SPDX-License-Identifier: Apache-2.0
// login.h — whether SPSE's role could log in at this server. The log has neither SPSE's password
// nor its configuration. So the rules are judged for the usual way: a password at 127.0.0.1.
//
// Thread-safety: none. JudgeLogin is pure.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/postgres/connection.h"

namespace kembar::office {

struct Preflight;

// A row of pg_hba_file_rules. One that PostgreSQL cannot read has no type.
struct LoginRule {
  int line = 0;
  std::string type = {};
  std::vector<std::string> databases = {}, roles = {};
  std::string address = {}, netmask = {}, method = {};
  std::string file = {};  // an included file has its own lines; empty: the main file
  bool needs_certificate = false;
};

struct LoginFacts {
  std::string role, database;
  std::set<std::string> groups = {};  // the role, and all of which it is a member
  bool locked = false;                // the role exists here, and may not log in
  std::string listen_addresses = "localhost";
  bool ssl = false;
  bool md5_passwords = false;  // the role's password is stored as MD5, or will be
  std::string file = "pg_hba.conf";
  bool file_is_newer = false;  // than what the server has loaded
  std::vector<LoginRule> rules = {};
  // Since PostgreSQL 16, a slash begins a pattern. These are the words and names that match.
  std::set<std::pair<std::string, std::string>> matches = {};
  std::string place = {};  // of the server
};
// Returns a warning for each obstacle.
std::vector<Msg> JudgeLogin(const LoginFacts& facts);
// The same for the server and the office of a preflight. A check that fails is a warning, too.
std::vector<Msg> LoginWarnings(const Preflight& preflight);

// Those of these roles that have a password on the server of `admin`.
Result<std::vector<std::string>> RolesWithPassword(postgres::Connection* admin,
                                                   const std::set<std::string>& roles);
// What people do about the passwords of `logins` at `place` (replicator/base/postgres_command.h).
// Another application may use one of those in `with_password`, so its command has a condition.
std::vector<Msg> PasswordTasks(const std::string& place, const std::vector<std::string>& logins,
                               const std::vector<std::string>& with_password);

}  // namespace kembar::office
