// SPDX-License-Identifier: Apache-2.0
// old_places.h — before a database or a folder of this server is given up, it is compared with the
// log at the record where they diverged. So keys that SPSE has reused since cause no confusion. The
// result goes into the log (replicator/health/recovery/takeovers.h).
//
// Thread-safety: none.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "replicator/health/recovery/takeovers.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/target/target_state_report.h"
#include "tools/restore/plan/restore_plan.h"

namespace kembar::office {

struct OldPlace {
  std::string source = {};  // empty: there is no such place
  std::string name = {};    // the folder, or a DSN of which only the port and the database count
  bool is_writer = false;   // the source has not moved away from it
  std::string aside = {};   // where an interrupted run has begun to put it; empty: none has
};

struct OldPlaces {
  std::string site = {};     // of this server; empty: not known
  bool is_replaced = false;  // so the finds must reach the log
  OldPlace database = {}, folder = {};
  // The logins, in the order in which they are tried. A log may have built this database, so no
  // role is a superuser.
  std::vector<common::ConnectInside> connects = {};
  std::set<std::string> staying = {};  // these files stay with SPSE
  bool has_node = true;                // false: another server has taken the name of its site
};
// Returns the finds of these places. One that cannot be read, or whose history is damaged, is
// recorded as not examined.
Result<TakeoverHistory> ExamineOldPlaces(const client::LogHandle& handle, const OldPlaces& places);
// Says in the log where the data of a source in `found` lies from now on.
Status NoteSetAside(const client::LogHandle& handle, const std::string& source,
                    const std::string& where, TakeoverHistory* found);
// The finds that lie at this site. If the log cannot be read, it warns.
TakeoverHistory LateAtSite(const client::LogHandle& handle, const std::string& site);

}  // namespace kembar::office
