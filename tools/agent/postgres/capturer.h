// SPDX-License-Identifier: Apache-2.0
// capturer.h — turns the transactions that the server has committed into batches of drafts for the
// log (docs/capture.md).
//
// The capturer does no I/O itself. In rare cases it asks its host: for a value that the server did
// not send again, for the rows of a truncated table, or about a changed relation. It holds only one
// batch and the CapturedState in memory.
//
// If a relation differs from its record, the capturer writes a new table item in the same
// transaction and marks the table as pending. The host soon reconciles that table, which corrects
// what the stream does not show (DDL, rows rewritten by ALTER TABLE). All records that do not come
// from the stream, including those of a reconciliation, go through a PartWriter.
//
// Thread-safety: none; used by the thread of its source.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "kembar/v1/log.pb.h"
#include "replicator/base/status.h"
#include "tools/agent/postgres/captured_state.h"
#include "tools/client/follower.h"
#include "tools/postgres/pgoutput.h"

namespace kembar::agent {

using client::MakeDraft;
// Returns a PUT of an item, with the package and the package's details from `placement`.
v1::Draft PutDraft(const std::string& item, std::string payload,
                   const capture::Placement& placement = {});
// The record that ends a part of a transaction, or the whole of it.
v1::Draft MarkerDraft(const std::string& source, const Marker& marker);

// One atomic append: drafts and, last, the marker.
struct Batch {
  std::vector<v1::Draft> drafts;
  Marker marker;
  bool canary = false;  // the batch contains the canary row
};

class CaptureHost {
 public:
  virtual ~CaptureHost() = default;
  // Passes a batch to the log. Waits while too many batches are in flight.
  virtual Status Emit(Batch batch) = 0;
  // The item's payload as of everything emitted so far. nullopt: it is not in the log.
  virtual Result<std::optional<std::string>> CurrentPayload(const std::string& package,
                                                            const std::string& item) = 0;
  // Visits all rows of a table, as of everything emitted before. `each` may emit more.
  using EachRow = std::function<Status(const std::string& package, const std::string& item)>;
  virtual Status VisitRows(const TableName& table, const EachRow& each) = 0;
  // The payloads of a package's rows by item, as of everything emitted so far.
  virtual Result<std::map<std::string, std::string>> PackageRows(const std::string& package) = 0;
  // The table as the catalog shows it now; nullopt: it is not visible there.
  virtual Result<std::optional<TableShape>> VisibleShape(uint32_t oid) = 0;
};

struct CapturerOptions {
  std::string source;
  size_t records_max = 4'096;          // of a batch
  size_t bytes_max = size_t{1} << 20;  // of a batch's payloads; one change may exceed it
  std::function<bool(const TableName&)> captures;
};

// The drafts of the batch that is being built.
class OpenBatch {
 public:
  explicit OpenBatch(const CapturerOptions& options) : options_(options) {}

  void Add(v1::Draft draft) {
    bytes_ += draft.payload().size() + draft.item().size();
    drafts_.push_back(std::move(draft));
  }
  const std::vector<v1::Draft>& drafts() const { return drafts_; }
  // One place stays free for the marker.
  bool Full() const {
    return drafts_.size() + 1 >= options_.records_max || bytes_ >= options_.bytes_max;
  }
  void Fill() { bytes_ = options_.bytes_max; }
  // Ends the batch, and begins the next one.
  Batch End(const Marker& marker);

 private:
  const CapturerOptions options_;
  std::vector<v1::Draft> drafts_;
  size_t bytes_ = 0;
};

class Capturer {
 public:
  struct Counts {
    uint64_t transactions = 0;
    uint64_t rows = 0;
    std::map<TableName, uint64_t> unmapped;  // rows put into "-"; empty without a mapping
    uint64_t incomplete = 0;  // changes that needed a row which the log lacked; repaired later
  };

  // `mapping`, `state` and `host` must outlive the capturer.
  Capturer(CapturerOptions options, const capture::Mapping* mapping, CapturedState* state,
           CaptureHost* host);

  // Skips the transactions up to `marker`, and resumes one that is only partly in the log.
  // `resent`: the server sends again what the log holds. That must include the log's last
  // transaction, or this server has another history (it was restored from an old copy): kDiverged.
  void StartAfter(const Marker& marker, bool resent = false) {
    marker_ = marker;
    verify_ = resent && marker.xid != 0;
  }
  Status VerifyResent();
  // Compares all relations with their records again. Call it after a reconciliation.
  void Recheck() {
    for (auto& [id, relation] : relations_) relation.checked = false;
  }
  // The last marker that was emitted, or the one from StartAfter.
  const Marker& marker() const { return marker_; }

  // Notes all further changes in `touches`. Null stops this.
  void NoteTouches(Touches* touches) { touches_ = touches; }

  Status Handle(const postgres::PgMessage& message);
  bool in_transaction() const { return in_transaction_; }
  // All transactions up to this LSN were handled, also those without captured changes.
  Lsn handled() const { return handled_; }
  // Returns the counts since the last call.
  Counts TakeCounts() { return std::exchange(counts_, {}); }
  // Returns an empty batch for records that do not come from the stream.
  OpenBatch NewBatch() const { return OpenBatch(options_); }

 private:
  struct Relation {
    postgres::RelationMessage message;
    TableShape shape;
    std::vector<std::string> columns;
    std::vector<size_t> key;  // places of the key's columns; empty: a multiset
    bool altered = false;     // its columns differ from the previous description
    bool checked = false;     // it was compared with its record in the log
    bool captured = false;
    bool mapped = false;
    bool parent = false;  // rows of other tables find their package through its rows
  };

  Status OnBegin(const postgres::BeginMessage& begin);
  Status OnCommit(const postgres::CommitMessage& commit);
  Status OnRelation(const postgres::RelationMessage& message);
  Status OnInsert(const postgres::InsertMessage& insert);
  Status OnUpdate(const postgres::UpdateMessage& update);
  Status OnDelete(const postgres::DeleteMessage& gone);
  Status OnTruncate(const postgres::TruncateMessage& truncate);

  Status WithoutOddOnes(uint32_t id, const Status& status);

  // Returns the relation of a change; null: the change is skipped.
  Result<Relation*> BeginChange(uint32_t id);
  Status Check(Relation* relation);
  void MarkPending(TableShape table);
  Status MissingBefore(const Relation& relation);

  Result<std::string> ItemOf(const Relation& relation, const postgres::Tuple& row) const;
  std::string PayloadOf(const Relation& relation, const postgres::Tuple& row) const;
  Status PutRow(const Relation& relation, const std::string& named, const std::string& was,
                const postgres::Tuple& row);
  Status WriteParts(std::string_view payload);
  void WriteRow(const std::string& item, const capture::Placement& placement, std::string payload);
  Result<bool> FillUnchanged(const Relation& relation, const std::string& item,
                             postgres::Tuple* row);
  Result<std::optional<std::string>> PayloadBefore(const std::string& item);
  std::string AddKeyless(const Relation& relation, const std::string& payload);
  std::string RemoveKeyless(const Relation& relation, const postgres::Tuple& row);
  Status TruncateTable(const Relation& relation);
  bool IsParent(const TableShape& table) const;
  Status MoveDescendants(const std::string& from);

  void Add(v1::Draft draft);
  void DeleteItem(const std::string& package, const std::string& item);
  Status FlushBeforeChange();
  Status Flush(bool last);

  const CapturerOptions options_;
  const capture::Mapping* const mapping_;
  CapturedState* const state_;
  CaptureHost* const host_;
  std::map<uint32_t, Relation> relations_;

  Marker marker_;  // see marker()
  Lsn handled_ = 0;
  Touches* touches_ = nullptr;
  bool verify_ = false;
  uint32_t resent_xid_ = 0;  // of the last transaction that was skipped
  Lsn resent_end_ = 0;
  Counts counts_;

  // The current transaction.
  bool in_transaction_ = false;
  bool skipping_ = false;
  Marker current_;
  uint64_t change_ = 0;  // the number of the current change, from 1
  uint64_t skip_changes_ = 0;
  OpenBatch batch_;
  std::unordered_map<std::string, size_t> newest_;  // item -> its newest draft in batch_
  bool canary_ = false;
};

// Writes one transaction into the log, in parts. A marker ends each part.
class PartWriter {
 public:
  using EmitFn = std::function<Status(Batch)>;
  PartWriter(OpenBatch batch, const Marker& marker, EmitFn emit)
      : batch_(std::move(batch)), marker_(marker), emit_(std::move(emit)) {}

  Status Put(const std::string& item, std::string payload,
             const capture::Placement& placement = {});
  Status Delete(const std::string& package, const std::string& item) {
    return Add(MakeDraft(v1::RECORD_KIND_DELETE, package, item, {}));
  }
  // Writes the last part, even if it holds only the marker. Returns that marker.
  Result<Marker> Finish();
  uint64_t written() const { return marker_.changes + batch_.drafts().size(); }

 private:
  Status Add(v1::Draft draft);
  Status Emit(bool last);

  OpenBatch batch_;
  Marker marker_;
  const EmitFn emit_;
};

}  // namespace kembar::agent
