// SPDX-License-Identifier: Apache-2.0
// incidents.h — what commands need to know of incidents: which are open,
// what `--as-of last-good` means, and that a restore must not take a damaged state unasked.
//
// An *incident* is a large loss that a source has suffered. It *spoils* the newest state, unless
// that state still has all the rows that have vanished. An *expiry* is a loss that an earlier
// release has taken for the application's own clean-up. It spoils nothing.
//
// Thread-safety: none.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "replicator/schema/incident.h"
#include "replicator/schema/items.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/history/log_reader.h"
#include "tools/restore/plan/restore_target.h"

namespace kembar::restore {

// Returns the incidents of the log, the oldest first. It includes a loss at the end of the log that
// the agent has not written an incident for; the `index` of that one is 0.
Result<std::vector<Incident>> AllIncidents(const client::LogHandle& handle);
// An agent waits briefly before it writes an incident, because a migration may fill its tables
// again. This removes the losses that it may still be judging, and says whether there were any.
bool DropUnjudged(const client::LogHandle& handle, std::vector<Incident>* all);
// Only those that spoil the newest state (SpoilsNewest).
Result<std::vector<Incident>> OpenIncidents(const client::LogHandle& handle);
// The same for a question about some packages. The search for an unwritten incident reads the whole
// office, so it is made only if much has changed since the agent has last judged.
Result<std::vector<Incident>> OpenIncidentsForPackages(const client::LogHandle& handle);

// Returns the last good record of the open incidents. If none is open, returns that of the
// incident that ended last: then it says how old that is and what it leaves out, and asks at a
// terminal. kNotFound: the log never had an incident.
Result<uint64_t> FindLastGood(const client::LogHandle& handle);
// The same for the incidents of files alone. kPrecondition: an incident of rows is open.
Result<uint64_t> FindLastGoodFiles(const client::LogHandle& handle);
bool IsOfFiles(const Incident& incident);

// Says in some lines what was lost, and what each choice leaves out. `open` must not be empty.
// `of_files`: the command can take back the files alone.
Result<Msg> DescribeChoices(const client::LogHandle& handle, const std::vector<Incident>& open,
                            bool of_files = true);
// kPrecondition: an incident is open, and --as-of does not say which state is wanted.
Status RequireChoice(const client::LogHandle& handle, const RestoreTarget& target,
                     const std::vector<Incident>& open, bool of_files = true);
// The same for warm standbys. They can only be promoted at the point at which they are held.
Status CheckPromotion(const client::LogHandle& handle, const RestoreTarget& target);

// Those of these `tables` from which rows have vanished.
Result<std::set<TableName>> FindDamagedTables(const client::LogHandle& handle,
                                              std::set<TableName> tables);

// Closes an incident in the operator's name. That needs a primary.
Status EndIncident(const client::LogHandle& handle, const Incident& incident,
                   const std::string& reason);

// `deletions` are those of one package. Returns the rows among them whose tables may be cleaned up.
// A row does not count if its package has lost something else within `together_us`, because the
// rows of a deleted package must come back with it.
Result<std::set<std::string>> FindCleanedUpRows(history::LogReader* log,
                                                const std::vector<history::Version>& deletions,
                                                int64_t together_us);

// kInvalid: the table is in the packages, and its clean-ups cannot be accepted.
Result<bool> IsAcceptableMember(const client::LogHandle& handle, const std::string& table);
// Where the log has the rows of this table, or of its partitions.
Result<std::vector<std::string>> RowPrefixesOf(const client::LogHandle& handle,
                                               const TableName& table);

}  // namespace kembar::restore
