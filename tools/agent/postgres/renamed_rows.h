// SPDX-License-Identifier: Apache-2.0
// renamed_rows.h — finds rows that have vanished from a table while all its rows got other names,
// as by a new key (docs/internals/capture.md, "Rows that vanish"). It writes nothing.
//
// Thread-safety: none; as for reconcile.h.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>

#include "tools/agent/postgres/vanished_rows.h"

namespace kembar::agent {

// The deletions that the log has of a table's rows, under any name of the table.
class LaterDeletions {
 public:
  // Reads those between record `after` and this reconciliation.
  Status Read(const Reconciliation& job, const TablePast& past, uint64_t after);
  // Whether a row with this key was deleted after this record.
  bool Follows(const std::string& key, uint64_t index) const;
  uint64_t count() const { return count_; }

 private:
  std::unordered_map<NameId, uint64_t> newest_;  // the index, by key
  uint64_t count_ = 0;
};

// Adds the rows that are certainly lost to the dropped ones of `found`, or sets its failure.
Status TraceRenamedRows(const Reconciliation& job, const TablePast& past,
                        const postgres::TableInfo& now, KeptRows* found);

}  // namespace kembar::agent
