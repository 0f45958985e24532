// SPDX-License-Identifier: Apache-2.0
// undo_history.h — selects the keys that some changes wrote, with their states around these
// changes, and after each later transaction. All rows are fitted to the current tables.
//
// It refuses whatever the log cannot tell.
//
// A *copy* is a table's record which says that the log has all its rows. A *mark* says that the
// table awaits a copy (replicator/schema/history.h).
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/common/postgres/foreign_keys.h"
#include "tools/restore/changes/reinsertions.h"
#include "tools/restore/changes/transactions.h"
#include "tools/restore/repair/selection.h"

namespace kembar::changes {

using restore::EqualRowsHistory, restore::FittedRow, restore::KeyHistory, restore::MigrationPath,
    restore::NamedRow, restore::RowOrigin;

class UndoHistory : public restore::Selection {
 public:
  // All that the arguments refer to must outlive it.
  UndoHistory(const client::LogHandle& handle, LogReader* log, postgres::Connection* connection,
              std::unique_ptr<restore::RowFitter> fitter)
      : Selection(log, std::move(fitter)), handle_(handle), connection_(connection) {
    recovery_points_ = {present().boundary.index};
  }

  // The changes must come in the order of the log. Call it inside a transaction. kUnavailable: a
  // table awaits its copy.
  Status Add(const Transaction& change, const std::vector<postgres::ForeignKey>& keys);
  // Takes the other transactions up to the log's end. Call it outside a transaction.
  Status FollowLog();

  const std::vector<NamedRow>& inserted() const { return inserted_; }
  // The rows that were only inserted again, under their new keys (reinsertions.h).
  const std::vector<NamedRow>& reinserted() const { return reinserted_; }

  Result<restore::RowChoice> Choose(const KeyHistory& history, const capture::Row* now,
                                    restore::FitAccount*) override {
    return history.undo.Choose(now);
  }
  Result<capture::Row> RowToAdd(const EqualRowsHistory& history, restore::FitAccount*) override {
    return capture::DecodeRow(history.payload);
  }
  Status CatchUp() override;
  Result<bool> Existed(const TableName& table, const sql::RowKey& key,
                       const RowOrigin& child) override;
  Result<bool> IsReplaced(const TableName& table, const sql::RowKey& key,
                          uint64_t boundary) override;

 private:
  Status Follow(uint64_t until);
  Status CheckCopied(const TableName& table, const Transaction& change) const;
  Status CheckEarlier(const Version& before, const FittedRow& fitted);
  Status CheckUpdate(const FittedRow& before, const FittedRow& after);
  Status TrackTable(const MigrationPath* path);
  Result<KeyHistory*> Track(const FittedRow& fitted, const Version& version);
  restore::TableHistory* TrackedTable(const TableName& today);
  EqualRowsHistory* TrackedEqual(const FittedRow& fitted, const KeylessKey& key);
  KeyHistory* Tracked(const MigrationPath* path, const std::string& key);
  Status TakeInserted(const Version& after);
  Status TakeChanged(const ChangedKey& key, const Transaction& change);
  Status TakeDeleted(const Version& version, FittedRow* before, const Transaction& change);
  Status FollowNewKeys(const Reinsertions& reinsertions);
  Status TakeOthers(const std::map<std::string, Version>& rows, const Transaction& other);

  const client::LogHandle& handle_;
  postgres::Connection* const connection_;
  restore::Lineage& lineage_ = fitter_->lineage();
  std::set<const MigrationPath*> checked_;
  std::map<TableName, std::set<TableName>> names_;  // today's tables that have had each name
  std::vector<NamedRow> inserted_, reinserted_;
  std::map<std::pair<TableName, Digest>, EqualRowsHistory*> equal_rows_;  // as the log names them
  std::unordered_set<size_t> ended_;  // the hashes of all items that other changes have deleted
  std::map<uint64_t, std::vector<restore::TableEvolution>>
      evolutions_;                                            // from each boundary to today
  std::map<std::pair<std::string, uint64_t>, bool> existed_;  // by item and boundary
  TransactionBoundary read_;                                  // it has taken the log up to here
};

}  // namespace kembar::changes
