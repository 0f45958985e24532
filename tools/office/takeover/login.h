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

#include "replicator/base/msg.h"

namespace kembar::admin {

struct Survey;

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
};
// Returns a warning for each obstacle.
std::vector<Msg> JudgeLogin(const LoginFacts& facts);
// The same for the server and the office of a survey. A check that fails is a warning, too.
std::vector<Msg> LoginWarnings(const Survey& survey);

// The indented line with which people give a role its password.
std::string PasswordCommand(const std::string& role);

}  // namespace kembar::admin
