// SPDX-License-Identifier: Apache-2.0
// captured_state.h — what the agent remembers about the rows in the log, and which rows the stream
// has changed since a snapshot. The agent needs it to record a change that brings only a key.
//
// The state changes only together with records that are passed to the log. What it knows of each
// row outlives a session (undo_log.h, load_rows.h). Thread-safety: none.
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "replicator/base/compact_table.h"
#include "replicator/base/digest.h"
#include "replicator/schema/history.h"
#include "tools/agent/postgres/rows/attachment_items.h"
#include "tools/agent/postgres/rows/undo_log.h"
#include "tools/agent/postgres/rows/vanished_incident.h"
#include "tools/common/mapping/mapping.h"

namespace kembar::agent {

using capture::Lsn;
using capture::Marker;
using capture::TableShape;

// Counts the equal rows of a table that has no key, by the digest of their payload.
using RowCounts = DigestNumbers;

// A cache of the newest payloads of wide rows. The server does not send a large value (TOAST) again
// if an update did not change it, so the agent looks here. The cache has two halves: when the newer
// half is full, the older half is dropped.
class WideRows {
 public:
  static constexpr size_t kWideBytes = 1'024;  // shorter rows are not stored out of line
  explicit WideRows(size_t half_bytes_max = size_t{16} << 20) : half_bytes_max_(half_bytes_max) {}

  const std::string* Find(const std::string& item) const {
    for (const auto* half : {&newer_, &older_}) {
      if (const auto found = half->find(item); found != half->end()) return &found->second;
    }
    return nullptr;
  }
  void Put(const std::string& item, const std::string& payload) {
    Forget(item);
    if (payload.size() < kWideBytes || payload.size() > half_bytes_max_) return;
    newer_bytes_ += payload.size();
    if (newer_bytes_ > half_bytes_max_) {
      older_ = std::exchange(newer_, {});
      newer_bytes_ = payload.size();
    }
    newer_[item] = payload;
  }
  void Forget(const std::string& item) {
    newer_.erase(item);
    older_.erase(item);
  }

 private:
  size_t half_bytes_max_;
  size_t newer_bytes_ = 0;  // bytes put into newer_; Forget does not subtract
  std::unordered_map<std::string, std::string> newer_, older_;  // by item
};

// The rows that have no package because their parent has none yet. They move when the parent gets
// one. Of rows beyond the limits only the parent is noted, and a reconciliation moves them.
class Orphans {
 public:
  // The name by which children await this row: that of the rule's table, not of a partition or
  // heir.
  static std::string NameOfParent(const mapping::Mapping& mapping, const TableShape& table,
                                  const std::string& item) {
    return RowPrefix(mapping.RuleTable(table)) + ParseItem(item).key;
  }

  bool empty() const { return count_ == 0 && unlisted_.size() == 0; }
  bool Await(const std::string& parent) const {
    return by_parent_.contains(parent) || HasUnlisted(parent);
  }
  // Whether more rows have waited for this parent than Take returns.
  bool HasUnlisted(const std::string& parent) const {
    return unlisted_.size() != 0 && unlisted_.Of(Sha256({parent})) != 0;
  }
  // An empty `parent` is ignored.
  void Add(const std::string& parent, const std::string& item) {
    if (parent.empty()) return;
    if (count_ >= kRowsMax || by_parent_[parent].size() >= kChildrenMax) {
      unlisted_.Set(Sha256({parent}), 1);
    } else if (by_parent_[parent].insert(item).second) {
      ++count_;
    }
  }
  // Some of the rows may have been changed or deleted since they were added.
  std::set<std::string> Take(const std::string& parent) {
    auto found = by_parent_.extract(parent);
    if (!found) return {};
    count_ -= found.mapped().size();
    return std::move(found.mapped());
  }

 private:
  static constexpr size_t kRowsMax = 100'000;
  static constexpr size_t kChildrenMax = 1'000;
  std::unordered_map<std::string, std::set<std::string>> by_parent_;
  size_t count_ = 0;
  DigestNumbers unlisted_;  // 1 for each parent of rows beyond the limits
};

struct CapturedState {
  explicit CapturedState(const mapping::Mapping* mapping) : packages(mapping) {}

  // Forgets all that a session reads again.
  void BeginSession(std::map<TableName, TableShape> recorded);
  // These change the next four members in a way that `undo` can take back.
  void SetPackage(const std::string& item, const std::string& package);
  void SetEqualRows(const TableName& table, const Digest& row, uint32_t count);
  void SetEqualRows(const TableName& table, RowCounts counts);
  std::set<std::string> TakeOrphans(const std::string& parent);
  std::vector<v1::Draft> Attach(const std::string& item, const mapping::Placement& place) {
    return attachments.Change(item, place, &undo);
  }

  // Asks for a reconciliation of the members from this rank on. It moves the rows that have waited.
  void ReconcileMembers(const mapping::Mapping& mapping, size_t rank);

  mapping::PackageIndex packages;
  AttachmentItems attachments;
  Orphans orphans;
  std::map<TableName, RowCounts> keyless;
  UndoLog undo;

  WideRows wide;
  std::map<TableName, TableShape> tables;               // as recorded by table/ items
  std::set<TableName> pending;                          // these tables must be reconciled
  std::map<TableName, std::vector<TableShape>> former;  // other shapes that their rows may have
  std::map<uint32_t, std::set<TableName>> names;        // by OID: those since the table's last copy
  std::set<capture::TableId> copied;  // the tables of which the log has had all rows
  std::set<TableName> mixed;  // these may have rows of another table, or outdated ones of their own
  std::set<NameId> vanished;  // Incident::rows of all open incidents
  std::set<TableName>
      interrupted;                // their copy has let go of its snapshot, or waits for such a one
  std::set<TableName> contested;  // it was reading these at that time

  // The stream has changed this row. If it had vanished, a reconciliation must look at its
  // incident.
  void NoteChange(const std::string& item) {
    if (!vanished.empty() &&
        (vanished.contains(IdOfName(item)) || vanished.contains(IdOfChangedRow(item))))
      pending.insert(ParseItem(item).table);
  }

  void NoteName(const TableShape& record) {
    if (!record.storage.empty()) {
      names.erase(record.identity.table);
      copied.insert(IdOf(record));
    }
    names[record.identity.table].insert(record.name);
  }
  // Remembers the shape that will be written to the log. False: the log already has this shape.
  bool Record(const TableShape& table) {
    TableShape& known = tables[table.name];
    if (known == table && known.identity == table.identity) return false;
    if (known.identity.table != 0 && known.identity.table != table.identity.table)
      mixed.insert(table.name);
    if (!table.storage.empty()) {
      mixed.erase(table.name);
      former.erase(table.name);
    } else if (known.columns != table.columns) {
      former[table.name].push_back(known);
    }
    known = table;
    NoteName(table);
    return true;
  }
  // Notes that the log may lack rows of the table until it is reconciled, and calls Record.
  bool MarkPending(TableShape table) {
    pending.insert(table.name);
    table.storage.clear();
    return Record(table);
  }
};

// The rows and tables that the stream has changed since a snapshot was requested.
//
// The stream continues while the server creates a snapshot, because commits may wait for the
// stream. So it may already be past the snapshot's LSN when that LSN becomes known. A row changed
// at or after that LSN is newer in the log than in the snapshot, and a comparison skips it.
class TouchedRows {
 public:
  void Row(const std::string& item, Lsn commit) { touched_[NameOf(item)] = commit; }
  // Notes that the log lacked a row of the table at this commit, or that its shape changed.
  void Pending(const TableName& table, Lsn commit) { touched_[TableItem(table)] = commit; }

  bool HasRow(const std::string& item, Lsn since) const { return Has(NameOf(item), since); }
  bool IsPending(const TableName& table, Lsn since) const { return Has(TableItem(table), since); }
  // The digests of those rows of a table without a key for which HasRow is true.
  std::vector<Digest> KeylessRows(const TableName& table, Lsn since) const;

 private:
  // Equal rows without a key are numbered, and a change of one may renumber the others. So the name
  // leaves the number out.
  static std::string NameOf(const std::string& item) {
    const size_t key = item.find("/~") + 1;
    return key != 0 && ParseKeylessKey(item.substr(key)) ? item.substr(0, item.rfind('/')) : item;
  }
  bool Has(const std::string& name, Lsn since) const {
    const auto found = touched_.find(name);
    return found != touched_.end() && found->second >= since;
  }

  std::unordered_map<std::string, Lsn> touched_;  // each with the last commit that touched it
};

}  // namespace kembar::agent
