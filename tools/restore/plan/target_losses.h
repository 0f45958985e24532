// SPDX-License-Identifier: Apache-2.0
// target_losses.h — what a restore would lose or change on a target. The facts come from
// target_probes.h; an unset one is not judged. A warm standby is a target like any other.
//
// Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/postgres/locale.h"
#include "tools/restore/files/disk_probe.h"
#include "tools/restore/plan/restore_plan.h"
#include "tools/restore/rows/value_probe.h"

namespace kembar::restore {

struct ExtensionFacts {
  std::vector<std::string> missing = {};     // this server does not have them
  std::vector<std::string> not_agreed = {};  // only a superuser may create them
  std::vector<std::pair<std::string, std::string>> refused = {};  // each with the server's reason
};

// The beginning of the whole paths in rows, and what this server has there.
struct BaseFacts {
  enum class There : uint8_t { kTheFolder, kNothing, kEmptyFolder, kOther };
  std::string base;
  There there = There::kNothing;
};

struct TargetFacts {
  int version = 0;  // of PostgreSQL
  // The whole schema will be created. A restore that is over reports what really was refused.
  bool awaits_schema = false;
  ExtensionFacts extensions = {};
  // A plain role will run the SQL of the log. This is the command that lets a superuser do it.
  std::string to_trust_schema = {};
  std::optional<postgres::Locale> locale = {};  // of a database that exists
  std::string missing_locale = {};              // for one that is created
  // Settings that roles have here, and not at the office: each role with a setting's name.
  std::set<std::pair<std::string, std::string>> own_settings = {};
  RefusedValues values = {};

  std::string dir = {};
  PreservedAttributes keeps = {};
  std::vector<BaseFacts> bases = {};
  // The beginning of a command that writes files into `dir`.
  std::string restore_command = "kembarctl restore documents --to DIR";
};

// Returns the losses of the plan, and then those of the target.
Losses LossesOnTarget(const RestorePlan& plan, const TargetFacts& target);

// The hint that names this command, and its risk.
Msg TrustHint(const std::string& command);

// The command that makes a database like that of the office.
std::string CreatedbCommand(const mapping::DatabaseOffice& office);

}  // namespace kembar::restore
