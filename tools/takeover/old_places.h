// SPDX-License-Identifier: Apache-2.0
// old_places.h — before a database or a folder of this server is given up, it is compared with the
// log at the record where they parted. Numbers that SPSE has used again since then mislead nobody.
// The result goes into the log (replicator/health/takeovers.h).
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "replicator/health/takeovers.h"
#include "replicator/schema/writer.h"
#include "tools/plan/restore_plan.h"
#include "tools/postgres/connection.h"

namespace kembar::admin {

// Whether that agent ran on `host`, and read this folder or DSN. The server's name in a DSN does
// not count, because a server has many names.
bool IsSeatAt(const Seat& seat, const std::string& host, const std::string& place,
              bool is_database);

struct OldPlaces {
  std::string site = {};     // of this server; empty: not known
  bool is_replaced = false;  // so the finds must reach the log
  // An empty source means that there is no such place.
  std::string rows_source = {}, dsn = {};  // only the port and the name of the database count
  // A log may have built this database, so the role is no superuser.
  std::function<Result<std::unique_ptr<postgres::Connection>>()> connect = {};
  std::string files_source = {}, dir = {};
  std::set<std::string> staying = {};  // these files stay with SPSE
};
// Returns the finds of these places. One from which the source has never moved away has none. One
// that cannot be read, or whose past is damaged, is recorded as not examined.
Result<TakeoverBook> ExamineOldPlaces(const client::LogHandle& handle, const OldPlaces& places);
// Says in the log where the data of a source in `found` lies from now on. It is not examined again.
Status NoteSetAside(const client::LogHandle& handle, const std::string& source,
                    const std::string& before, const std::string& now, TakeoverBook* found);
// The finds that lie at this site. If the log cannot be read, it warns.
TakeoverBook LateAtSite(const client::LogHandle& handle, const std::string& site);

// The files in `dir` that restored rows name, that the log never had, and that have the hash which
// these rows state. A path alone proves nothing, because SPSE may have used it again.
std::set<std::string> FindNeededFiles(const FilesCopy& files, const std::string& dir);

}  // namespace kembar::admin
