// SPDX-License-Identifier: Apache-2.0
// renamed_rows.h — finds rows that have vanished from a table while all its rows got other names,
// as by a new key (docs/internals/capture.md, "Rows that vanish"). It writes nothing.
//
// Thread-safety: none; as for reconcile.h.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <unordered_map>

#include "tools/agent/postgres/vanished_rows.h"

namespace kembar::agent {

// The later changes that the log has of a table's rows, under any name of the table.
class LaterChanges {
 public:
  // Reads those between record `after` and this reconciliation.
  Status Read(const Reconciliation& job, const TablePast& past, uint64_t after);
  // Whether a row with this key was deleted after this record.
  bool Deletes(const std::string& key, uint64_t index) const;
  uint64_t deletions() const { return deletions_; }
  uint64_t puts() const { return puts_; }
  // The rows that the table had at record `after`, and that have changed since. By package.
  const std::map<std::string, int64_t>& replaced() const { return replaced_; }
  // The rows that were inserted before the table's first mark. By package.
  const std::map<std::string, int64_t>& inserted() const { return inserted_; }
  // Whether this record may only have moved its row to another package.
  bool IsMove(uint64_t index) const { return moves_.contains(index); }

 private:
  std::unordered_map<NameId, uint64_t> newest_;  // the index, by key
  uint64_t deletions_ = 0, puts_ = 0;
  std::map<std::string, int64_t> replaced_, inserted_;
  std::set<uint64_t> moves_;
};

// Finds Absence::new_names, where it decides whether absent rows may be renamed. False if the log
// cannot tell, because the rows then stay.
Result<bool> StreamShowsNewNames(const Reconciliation& job, const TablePast& past,
                                 const TableShape& now, const Absence& absence);

// Adds the rows that are certainly lost to the dropped ones of `found`, or sets its failure.
Status TraceRenamedRows(const Reconciliation& job, const TablePast& past,
                        const postgres::TableInfo& now, const Absence& absence, KeptRows* found);

}  // namespace kembar::agent
