// SPDX-License-Identifier: Apache-2.0
// unprotect_plan.h — decides what `unprotect` takes back in a PostgreSQL server, and what it
// leaves: all that others use, and all that is not proven to be Kembar's. The plan has only what is
// still there, so a new plan has the rest of one that was interrupted.
//
// Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/common/postgres/server_state.h"
#include "tools/office/site/protect_note.h"

namespace kembar::office {

// What Kembar may have left in a server, and who else is there.
struct KembarTraces {
  // A table with REPLICA IDENTITY FULL. The name is quoted.
  struct FullTable {
    std::string name;
    std::string before;     // such as "DEFAULT"; empty: the agent has no proof that it has set this
    bool published = true;  // the agent's publication has it
    std::string other = {};  // another publication that has it
  };
  struct Role {
    bool plain = true;    // it has no password, setting or power that `protect` does not give
    bool in_use = false;  // it has members, or objects or rights that this plan does not remove
  };

  std::string database, slot, publication;  // as agent.toml names them
  bool superuser = true;                    // otherwise only the agent's own changes are seen

  std::vector<postgres::Slot> slots = {};  // `here`: it belongs to the agent's database
  bool other_senders = false;              // somebody replicates without a slot
  bool has_publication = false;
  std::string other_publication = {};
  std::vector<FullTable> full_tables = {};
  bool has_schema = false, has_canary = false;
  bool canary_in_use = false;  // a view or another object depends on it
  bool schema_in_use = false;  // it holds more than the canary

  std::optional<Role> role = {};  // unset: there is no role kembar
  ProtectNote note = {};          // without the memberships in roles that are gone
  std::map<std::string, std::string> altered = {};  // what ALTER SYSTEM has set
  // Without ALTER SYSTEM the WAL would be minimal, and the server would then refuse to start if it
  // has senders or an archive.
  bool minimal_otherwise = false;
  bool archives = false;
  std::vector<std::string> hba_lines = {};  // those that Kembar has marked as its own
};

struct UnprotectPlan {
  struct Kept {
    std::string what;  // in the words of SQL, such as "wal_level"
    Msg why;
    std::string statement = {};  // with which a person removes it; empty: he should not
  };

  // In the order of the work. The role goes last, because its comment is the proof of the rest.
  std::vector<std::string> slots;
  std::vector<std::string> objects;  // each text is a transaction
  std::vector<std::string> hba_lines;
  std::vector<std::string> settings;
  std::vector<std::string> rights;  // these are one transaction
  std::vector<Kept> kept;
  bool after_restart = false;  // a setting counts only from the next start on

  bool empty() const {
    return slots.empty() && objects.empty() && hba_lines.empty() && settings.empty() &&
           rights.empty();
  }
};

UnprotectPlan PlanUnprotect(const KembarTraces& traces);
// One line for each change, for the person who must agree.
std::vector<Msg> ChangesOf(const UnprotectPlan& plan);

}  // namespace kembar::office
