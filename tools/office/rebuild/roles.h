// SPDX-License-Identifier: Apache-2.0
// roles.h — decides which roles a rebuilt database gets.
//
// A superuser runs the result, so no statement of the log is taken as it is. The statements are
// regenerated from the names. They give no right but LOGIN, and change no role that was here
// before.
//
// Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/mapping/office.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::office {

// The roles of this server. True: the role has special rights, or is a member of such a role.
using LocalRoles = std::map<std::string, bool>;

struct RolePlan {
  std::vector<restore::SchemaObject> statements;
  // For the new database: the settings of the roles that were here before.
  std::vector<restore::SchemaObject> settings;
  std::set<std::string> usable;  // the plain roles that may get objects
  std::set<std::string> logins;  // those of them that may log in
  std::set<std::string> shared;  // those of them that were here before
  std::set<std::string>
      powerful;             // roles of the log that have special rights here, and get nothing
  std::string owner;        // of the database; it also gets what no usable role owns
  std::string application;  // it owns the most tables
};

// The statement of a plan that makes `member` a member of `group`.
std::string MembershipSql(const std::string& group, const std::string& member);

// kPrecondition: there is no plain role that could own the database.
Result<RolePlan> PlanRoles(const history::CapturedDatabase& captured,
                           const mapping::DatabaseOffice& office, const LocalRoles& local);

}  // namespace kembar::office
