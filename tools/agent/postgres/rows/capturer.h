// SPDX-License-Identifier: Apache-2.0
// capturer.h — turns the transactions that the server has committed into batches of drafts for the
// log (docs/internals/capture.md).
//
// The capturer does no I/O itself. In rare cases it asks its host: for a value that the server did
// not send again, for the rows of a truncated table, or about a changed relation. It holds only one
// batch and the CapturedState in memory.
//
// If a relation differs from its record, the capturer writes a new table item in the same
// transaction and marks the table as pending. The host soon reconciles that table, which corrects
// what the stream does not show (DDL, rows rewritten by ALTER TABLE).
//
// Thread-safety: none; used by the thread of its source.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/agent/base/drafts.h"
#include "tools/agent/postgres/rows/captured_state.h"
#include "tools/agent/postgres/rows/unseen_deletions.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/postgres/pgoutput.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

// The records of one atomic append. The last draft is the marker.
struct Batch {
  std::vector<v1::Draft> drafts;
  size_t bytes = 0;  // the size of the drafts' items and payloads
  Marker marker;
  bool canary = false;  // the batch contains the canary row
  bool synchronous = false;  // commits of the application wait for it
};

// Does the input and output for a Capturer and a BatchWriter.
class CaptureHost {
 public:
  virtual ~CaptureHost() = default;
  // Passes a batch to the log. Waits while too many batches are in flight.
  virtual Status Emit(Batch batch) = 0;
  // Returns the item's payload after all emitted batches. nullopt: it is not in the log.
  virtual Result<std::optional<std::string>> CurrentPayload(const std::string& package,
                                                            const std::string& item) = 0;
  // Lists the items as they are after all emitted batches. `each` may emit more batches.
  virtual Status List(history::ListQuery query, const history::LogReader::EachVersion& each) = 0;
  // The last record that List has seen.
  virtual uint64_t ListedUntil() const { return 0; }

  // These three probe the catalog. A probe that fails counts as a change of the table.
  // Returns the table as the catalog shows it now; nullopt: it is not visible there.
  virtual Result<std::optional<TableShape>> VisibleShape(uint32_t oid) = 0;
  // False: the table still has this file and this width, so VisibleShape need not be asked.
  virtual Result<bool> MayDiffer(const capture::TableIdentity&) { return true; }
  // Whether this transaction still has the lock of ALTER TABLE. The catalog then hides its changes.
  virtual Result<bool> IsHeldBy(uint32_t /*oid*/, uint32_t /*xid*/) { return false; }
};

// Cuts all records of a source into batches, and ends each batch with a marker. A transaction that
// does not fit into one batch is written in parts.
class BatchWriter {
 public:
  // `config` and `host` must outlive the writer.
  BatchWriter(const common::PostgresConfig& config, CaptureHost* host)
      : config_(config), host_(host) {}

  Batch open;    // the batch that is being built; its marker describes the current transaction
  Marker ended;  // the marker of the last batch
  // The caller sets this when a transaction begins. While it is false, records belong to none.
  bool in_transaction = false;

  // Adds a draft, even if the batch is full. Call AddParts first if the payload may be too large.
  void Add(v1::Draft draft);
  // Adds the parts of a payload that is too large for one record. They may take several batches.
  Status AddParts(std::string_view payload);
  // Calls FlushIfFull, adds a draft of any size, and counts it in the marker.
  Status AddChange(v1::Draft draft);
  // The same for a row that leaves the package `from`. Its delete is directly before it, in the
  // same batch, so that no reader takes the move for a loss.
  Status AddMove(const std::string& from, v1::Draft put);
  // Emits the batch if it is full.
  Status FlushIfFull();
  // Emits the batch if it has records. A transaction stays open.
  Status Flush();
  // Emits the batch as a part of its transaction. The `last` part may hold only the marker.
  Status End(bool last);
  // Emits records that belong to no transaction. The batch repeats the last marker.
  Status EndOutsideTransaction();

 private:
  const common::PostgresConfig& config_;
  CaptureHost* const host_;
};

struct CaptureCounts {
  uint64_t transactions = 0;
  uint64_t canaries = 0;  // the transactions that have brought a canary
  uint64_t echoes = 0;    // canaries that came as the log has them, and so were not recorded
  uint64_t rows = 0;
  std::map<TableName, uint64_t> unmapped;  // how many rows went to "-"; empty without a mapping
  uint64_t incomplete = 0;  // changes that needed a row which the log lacked; repaired later
};

class Capturer {
 public:
  // All arguments must outlive the capturer. Between transactions, others may use `batches`.
  Capturer(const common::PostgresConfig& config, CapturedState* state, BatchWriter* batches,
           CaptureHost* host, CaptureCounts* counts)
      : config_(config), state_(state), batches_(batches), host_(host), counts_(counts) {}

  // The capturer skips the transactions up to the last marker of `batches`, and resumes one that is
  // only partly in the log. Call ExpectResent if the server sends again what the log holds. That
  // must include the log's last transaction, or this server has another history (it was restored
  // from an old copy). Then Handle and VerifyResent return kDiverged.
  void ExpectResent() { expects_resent_ = batches_->ended.xid != 0; }
  Status VerifyResent() const;
  // Compares all relations with their records again. Call it after a reconciliation.
  void Recheck() {
    for (auto& [id, relation] : relations_) relation.checked = false;
  }
  // Notes all further changes in `touches`. Null stops this.
  void NoteTouches(TouchedRows* touches) { touches_ = touches; }
  // Any table may have been truncated unseen, so each is marked before its next change.
  bool doubts_files = false;
  // If set, it precedes each change of the application's rows. One that `harms` is no insert.
  std::function<Status(bool harms)> before_change;
  // If set, it precedes the deletions by which a TRUNCATE takes rows of packages.
  std::function<Status(const UnseenNote&)> note_suspect;

  // Handles one message of the stream. The caller handles keepalives itself.
  Status Handle(const postgres::PgMessage& message);
  // All transactions up to this LSN were handled, also those without captured changes.
  Lsn handled() const { return handled_; }

 private:
  struct Relation {
    postgres::RelationMessage message;
    TableShape shape;
    std::vector<std::string> columns;
    std::vector<size_t> key;  // indexes of the key's columns; empty: the table has no key
    bool altered = false;     // its columns differ from the previous description
    bool checked = false;     // it was compared with its record in the log
    bool described = true;    // the server has described it since then, as it does after any DDL
    bool captured = false;
  };
  using Values = std::vector<capture::ValueView>;

  Status OnBegin(const postgres::BeginMessage& begin);
  Status OnCommit(const postgres::CommitMessage& commit);
  void OnRelation(const postgres::RelationMessage& message);
  Status OnChange(uint32_t id, const postgres::ChangeMessage& change);
  void Check(Relation* relation);
  Result<bool> CheckHiddenChange(const TableShape& known);
  void MarkPending(const TableShape& table);

  // These return kCorrupt if the change does not fit its relation, or the log lacks its row.
  Status WriteChange(const Relation& relation, const postgres::ChangeMessage& change);
  static Result<std::string> KeyedItem(const Relation& relation, const Values& row);
  Result<std::string> TakeOldItem(const Relation& relation, postgres::OldRow sent,
                                  const postgres::Tuple& row);
  Status Update(const Relation& relation, const postgres::ChangeMessage& update);
  Result<capture::Row> RowBefore(const std::string& item);
  Result<capture::Row> FittedRowBefore(const Relation& relation, const std::string& item);
  Status PutRow(const Relation& relation, const std::string& was, const Values& row);
  Status MoveDescendants(const std::string& from);
  Status AdoptChildren(const TableShape& table, const std::string& item);
  Status Truncate(const TableName& table);
  void WriteRow(const std::string& item, std::string payload, const mapping::Placement& place);
  void DeleteRow(const std::string& item, const std::string& package);
  // Call it for a row that is gone, and not for one that only moves.
  void DropAttachments(const std::string& item);

  const common::PostgresConfig& config_;
  CapturedState* const state_;
  BatchWriter* const batches_;
  CaptureHost* const host_;
  CaptureCounts* const counts_;
  std::map<uint32_t, Relation> relations_;
  Lsn handled_ = 0;
  TouchedRows* touches_ = nullptr;
  bool expects_resent_ = false;
  std::string canary_;  // the payload of the canary row that was recorded last

  // The current transaction. Until its commit, its marker's LSN is where the commit record begins.
  Marker& current_ = batches_->open.marker;
  bool skipping_ = false;
  uint64_t changes_ = 0;       // how many changes the server has sent
  uint64_t skip_changes_ = 0;  // how many of these changes the log has already
};

}  // namespace kembar::agent
