// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/rows/capturer.h"

#include <algorithm>
#include <utility>

#include "replicator/schema/row.h"
#include "replicator/schema/row_fit.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {
namespace {

using postgres::RelationColumn;
using postgres::RelationMessage;
using postgres::TupleValue;

// Returns whether the columns that identify a row in the stream are those of `key`.
bool SameKey(const std::vector<std::string>& key, const RelationMessage& relation) {
  if (relation.replica_identity == 'f') return true;  // all columns are flagged, whatever the key
  size_t flagged = 0;
  for (const RelationColumn& column : relation.columns) {
    if (!column.key) continue;
    ++flagged;
    if (!sql::Contains(key, column.name)) return false;
  }
  return flagged == key.size();
}

// Builds a shape from the message. Only `base` knows the root and the order of the key. The names
// of the types and the numbers of the columns stay unknown.
TableShape ShapeFrom(const RelationMessage& relation, const TableShape* base) {
  TableShape shape{
      .name = relation.name, .root = relation.name, .identity = {.table = relation.id}};
  if (base != nullptr) {
    shape.root = base->root;
    shape.inherits = base->inherits;
  }
  const bool same_key = base != nullptr && SameKey(base->key, relation);
  if (same_key) shape.key = base->key;
  for (const RelationColumn& column : relation.columns) {
    shape.columns.push_back({column.name, "", false});
    shape.identity.columns.push_back({.type = column.type_oid, .modifier = column.type_modifier});
    const bool key = column.key && relation.replica_identity != 'f';
    if (key && !same_key) shape.key.push_back(column.name);
  }
  return shape;
}

// A value that the server did not send again becomes NULL.
std::vector<capture::ValueView> ValuesOf(const postgres::Tuple& row) {
  std::vector<capture::ValueView> values(row.size());
  for (size_t i = 0; i < row.size(); ++i) {
    if (row[i].kind == TupleValue::Kind::kText) values[i] = row[i].text;
  }
  return values;
}

// Only Capturer::OnChange sees this error.
Status Unusable() { return {Code::kCorrupt, Msg("the change cannot be recorded")}; }

}  // namespace

void BatchWriter::Add(v1::Draft draft) {
  // A payload in parts counts with its whole size. So it fills the batch, and the next change finds
  // the whole payload in the log.
  open.bytes += draft.payload().size() + draft.item().size();
  std::string* const payload = draft.mutable_payload();
  *payload = capture::StoredPayload(std::move(*payload));
  open.drafts.push_back(std::move(draft));
}

Status BatchWriter::AddParts(std::string_view payload) {
  for (const auto& [item, bytes] : capture::PartsOf(payload)) {
    RETURN_IF_ERROR(FlushIfFull());
    Add(PutDraft(item, std::string(bytes)));
  }
  return {};
}

Status BatchWriter::AddChange(v1::Draft draft) {
  RETURN_IF_ERROR(FlushIfFull());
  RETURN_IF_ERROR(AddParts(draft.payload()));
  Add(std::move(draft));
  ++open.marker.changes;
  return {};
}

Status BatchWriter::AddMove(const std::string& from, v1::Draft put) {
  RETURN_IF_ERROR(FlushIfFull());
  RETURN_IF_ERROR(AddParts(put.payload()));
  Add(DeleteDraft(put.item(), from));
  Add(std::move(put));
  open.marker.changes += 2;
  return {};
}

Status BatchWriter::FlushIfFull() {
  // One place stays free for the marker.
  const bool full = open.drafts.size() + 1 >= config_.transaction_records_max ||
                    open.bytes >= config_.transaction_bytes_max;
  return full ? Flush() : Status::Ok();
}

Status BatchWriter::Flush() {
  if (open.drafts.empty()) return {};
  return in_transaction ? End(false) : EndOutsideTransaction();
}

Status BatchWriter::End(bool last) {
  in_transaction = !last;
  open.marker.last = last;
  if (last) open.marker.stream = {};
  ended = open.marker;
  ++open.marker.part;
  return EndOutsideTransaction();
}

Status BatchWriter::EndOutsideTransaction() {
  Add(MarkerDraft(config_.Source(), ended));
  Batch batch = std::exchange(open, {.marker = open.marker});
  batch.marker = ended;
  return host_->Emit(std::move(batch));
}

Status Capturer::Handle(const postgres::PgMessage& message) {
  if (const auto* begin = std::get_if<postgres::BeginMessage>(&message)) return OnBegin(*begin);
  if (const auto* relation = std::get_if<RelationMessage>(&message)) {
    OnRelation(*relation);
    return {};
  }
  if (std::holds_alternative<postgres::OtherMessage>(message)) return {};
  if (!batches_->in_transaction)
    return {Code::kCorrupt, Msg("a change is outside of a transaction")};
  if (const auto* commit = std::get_if<postgres::CommitMessage>(&message)) return OnCommit(*commit);
  // If a batch ends in the middle of this change, its marker does not count the change. So a
  // session that resumes there makes the whole change again.
  current_.changes = changes_++;
  if (skipping_ || changes_ <= skip_changes_) return {};
  const auto& change = std::get<postgres::ChangeMessage>(message);
  for (const uint32_t id : change.relations) RETURN_IF_ERROR(OnChange(id, change));
  return {};
}

Status Capturer::VerifyResent() const {
  if (!expects_resent_) return {};
  return {Code::kDiverged,
          Msg("the server does not have transaction {} at {}, which the log holds",
              {batches_->ended.xid, capture::FormatLsn(batches_->ended.lsn)}),
          Msg("was the server restored from an old copy?")};
}

Status Capturer::OnBegin(const postgres::BeginMessage& begin) {
  if (batches_->in_transaction) return {Code::kCorrupt, Msg("a transaction begins inside another")};
  batches_->in_transaction = true;
  changes_ = skip_changes_ = 0;
  // A transaction's end LSN is known only at its commit, so compare where its commit record begins.
  // That gives the same order. The marker of a part also holds this begin LSN.
  const Marker& logged = batches_->ended;
  skipping_ = begin.commit_lsn < logged.lsn;
  current_ = {.lsn = begin.commit_lsn, .xid = begin.xid, .committed_us = begin.committed_us};
  if (begin.commit_lsn == logged.lsn && !logged.last && logged.xid == begin.xid) {
    expects_resent_ = false;
    skip_changes_ = logged.changes;
    current_.part = logged.part + 1;
  }
  return skipping_ ? Status::Ok() : VerifyResent();
}

Status Capturer::OnCommit(const postgres::CommitMessage& commit) {
  batches_->in_transaction = false;
  handled_ = current_.lsn = commit.end_lsn;
  const Marker& logged = batches_->ended;
  if (logged.last && logged.xid == current_.xid && logged.lsn == current_.lsn) {
    expects_resent_ = false;
  }
  if (batches_->open.drafts.empty() && current_.part == 1) return {};  // nothing was captured
  ++counts_->transactions;
  if (batches_->open.canary) ++counts_->canaries;
  current_.changes = changes_;
  return batches_->End(true);
}

void Capturer::OnRelation(const RelationMessage& message) {
  Relation& relation = relations_[message.id];
  if (relation.captured && relation.message.name != message.name)
    state_->mixed.insert(relation.message.name);
  // A changed column type may have rewritten rows, and the stream does not show that.
  const bool altered = relation.checked && relation.message.columns != message.columns;
  relation = {
      .message = message, .altered = altered, .captured = common::Captures(config_, message.name)};
  for (const RelationColumn& column : message.columns) relation.columns.push_back(column.name);
}

Status Capturer::OnChange(uint32_t id, const postgres::ChangeMessage& change) {
  const auto found = relations_.find(id);
  if (found == relations_.end()) {
    return {Code::kCorrupt,
            Msg("a change of relation {}, which the server did not describe", {id})};
  }
  Relation& relation = found->second;
  if (!relation.captured) return {};
  // End a full batch before a change and not after it, so that the last batch is never empty.
  RETURN_IF_ERROR(batches_->FlushIfFull());
  if (!relation.checked) Check(&relation);
  if (before_change && relation.message.name != common::kCanaryTable)
    RETURN_IF_ERROR(before_change(change.kind != postgres::ChangeMessage::Kind::kInsert));
  if (doubts_files) MarkPending(relation.shape);
  const bool takes_row = change.kind == postgres::ChangeMessage::Kind::kTruncate ||
                         change.old_row != postgres::OldRow::kNone;
  // The rows that the log has under a former name get no record of a TRUNCATE. So no reader
  // may take them for rows of the table.
  if (change.kind == postgres::ChangeMessage::Kind::kTruncate && state_->names[id].size() > 1) {
    relation.shape.gap = relation.shape.identity.missed = true;
    MarkPending(relation.shape);
  }
  Status status = WriteChange(relation, change);
  if (status.code() != Code::kCorrupt) return status;
  // An unusable change must not stop the following ones. Its table is reconciled instead.
  ++counts_->incomplete;
  relation.shape.identity.missed = true;
  // `gap`: a deletion may be lost, so the reconciliation must not take a missing row for damage.
  if (takes_row) relation.shape.gap = true;
  MarkPending(relation.shape);
  return {};
}

// A column may be dropped and added again, or converted, and look the same in the stream. True: the
// table has other values. If that is not known yet, it marks the table.
Result<bool> Capturer::CheckHiddenChange(const TableShape& known) {
  // Without a width, only the stream has described the table, so there is nothing to compare.
  if (known.identity.width == 0) return false;
  ASSIGN_OR_RETURN(const bool may_differ, host_->MayDiffer(known.identity));
  if (!may_differ) return false;
  ASSIGN_OR_RETURN(const std::optional<TableShape> now, host_->VisibleShape(known.identity.table));
  if (!now) return false;
  if (capture::LookAlike(known, *now)) return !capture::RowFit(known, *now).ChangesNothing();
  // A further migration may hide a converted key. No row with such a key may come before the mark.
  if (now->identity.file != known.identity.file && !known.storage.empty()) MarkPending(known);
  return false;
}

// Compares a relation with its table's record in the log. This happens at its first change that is
// not skipped, because skipped changes may be older than the record.
void Capturer::Check(Relation* relation) {
  const RelationMessage& message = relation->message;
  const TableShape streamed = ShapeFrom(message, nullptr);
  const auto fits = [&](const TableShape& shape) {
    const bool same_table = shape.identity.table == 0 || shape.identity.table == message.id;
    return same_table && capture::LookAlike(shape, streamed) && SameKey(shape.key, message);
  };
  const auto recorded = state_->tables.find(message.name);
  const TableShape* known = recorded == state_->tables.end() ? nullptr : &recorded->second;
  // A record with an identity has the types, so it tells by itself whether one has changed.
  bool changed =
      known == nullptr || !fits(*known) || (relation->altered && known->identity.table == 0);
  // A commit that waits for this agent is not visible yet. Ask this before the catalog is read.
  const Result<bool> held =
      relation->described ? host_->IsHeldBy(message.id, current_.xid) : Result<bool>(false);
  // Unseen: the catalog may hide DDL of this transaction, so the table counts as changed.
  bool unseen = !held.ok() || *held;
  if (std::exchange(relation->described, false) && !changed && held.ok()) {
    const Result<bool> other = CheckHiddenChange(*known);
    changed = other.ok() && *other;
    unseen = unseen || !other.ok();
  }
  if (!changed) {
    relation->shape = *known;
  } else {
    const Result<std::optional<TableShape>> visible = host_->VisibleShape(message.id);
    const std::optional<TableShape> shape = visible.ok() ? *visible : std::nullopt;
    if (shape) known = &*shape;
    relation->shape = shape && fits(*shape) ? *shape : ShapeFrom(message, known);
    relation->shape.name = message.name;
  }
  if (unseen && relation->shape.identity.width != 0)
    changed = relation->shape.identity.unseen = true;
  // A table that got its name back fits its record, although rows came under the other name.
  if (changed || state_->names[message.id].size() > 1) MarkPending(relation->shape);
  relation->key.clear();
  for (const std::string& column : relation->shape.key) {
    const auto at = std::ranges::find(relation->columns, column);
    if (at == relation->columns.end()) {
      relation->key.clear();  // the key is outdated; the reconciliation corrects it
      break;
    }
    relation->key.push_back(static_cast<size_t>(at - relation->columns.begin()));
  }
  state_->packages.Learn(relation->shape);
  relation->checked = true;
}

void Capturer::MarkPending(const TableShape& table) {
  if (touches_ != nullptr) touches_->Pending(table.name, current_.lsn);
  if (state_->MarkPending(table)) batches_->Add(TableDraft(state_->tables.at(table.name)));
}

Status Capturer::WriteChange(const Relation& relation, const postgres::ChangeMessage& change) {
  using Kind = postgres::ChangeMessage::Kind;
  if (change.kind == Kind::kTruncate) return Truncate(relation.message.name);
  if (change.kind == Kind::kDelete) {
    ASSIGN_OR_RETURN(const std::string item, TakeOldItem(relation, change.old_row, change.before));
    DeleteRow(item, state_->packages.Of(item));
    DropAttachments(item);
    return {};
  }
  if (change.row.size() != relation.columns.size()) return Unusable();
  if (change.kind == Kind::kUpdate) return Update(relation, change);
  return PutRow(relation, {}, ValuesOf(change.row));
}

// A part of the key is missing if the replica identity is an index other than the primary key.
Result<std::string> Capturer::KeyedItem(const Relation& relation, const Values& row) {
  std::vector<std::string_view> key;
  for (const size_t at : relation.key) {
    if (!row[at]) return Unusable();
    key.push_back(*row[at]);
  }
  return RowItem(relation.message.name, key);
}

// Returns the item of a row that is updated or deleted. Of equal rows without a key, it is the one
// with the highest number, and that one no longer counts.
Result<std::string> Capturer::TakeOldItem(const Relation& relation, postgres::OldRow sent,
                                          const postgres::Tuple& row) {
  if (row.size() != relation.columns.size()) return Unusable();
  if (!relation.key.empty()) return KeyedItem(relation, ValuesOf(row));
  if (sent != postgres::OldRow::kFull) return Unusable();
  const Digest digest = capture::StoredDigest(capture::EncodeRow(relation.columns, ValuesOf(row)));
  const uint32_t n = state_->keyless[relation.message.name].Of(digest);
  if (n == 0) return Unusable();
  state_->SetEqualRows(relation.message.name, digest, n - 1);
  return KeylessRowItem(relation.message.name, digest, n);
}

// The server leaves a large value out of the new row if it is unchanged. The capturer takes that
// value from the old row, if the server has sent it there. Otherwise it reads it from the log.
Status Capturer::Update(const Relation& relation, const postgres::ChangeMessage& update) {
  const postgres::Tuple& old =
      update.old_row == postgres::OldRow::kNone ? update.row : update.before;
  ASSIGN_OR_RETURN(const std::string was, TakeOldItem(relation, update.old_row, old));
  Values row = ValuesOf(update.row);
  capture::Row logged;  // the row in the log; it is read only if needed
  for (size_t i = 0; i < row.size(); ++i) {
    if (update.row[i].kind != TupleValue::Kind::kUnchanged) continue;
    if (old[i].kind == TupleValue::Kind::kText) {
      row[i] = old[i].text;
      continue;
    }
    if (logged.columns.empty()) {
      ASSIGN_OR_RETURN(logged, FittedRowBefore(relation, was));
    }
    row[i] = logged.Text(relation.columns[i]);
    if (!row[i]) return Unusable();  // a large value cannot be NULL
  }
  return PutRow(relation, was, row);
}

// The log may have the row with the columns of an earlier shape.
Result<capture::Row> Capturer::FittedRowBefore(const Relation& relation, const std::string& item) {
  if (state_->mixed.contains(relation.message.name)) return Unusable();
  ASSIGN_OR_RETURN(capture::Row row, RowBefore(item));
  if (row.columns == relation.columns) return row;
  TableShape then;
  for (const std::string& column : row.columns) then.columns.push_back({column, "", false});
  for (const TableShape& shape : state_->former[relation.message.name]) {
    if (sql::PayloadColumns(shape) == row.columns) then = shape;
  }
  capture::FitNotes notes;
  row = capture::RowFit(then, relation.shape).Apply(row, &notes);
  for (size_t i = 0; i < row.columns.size(); ++i) {
    if (notes.unknown.contains(row.columns[i])) row.values[i].reset();
  }
  return row;
}

// Looks for the newest version of a row in the cache, in the open batch, and in the log.
Result<capture::Row> Capturer::RowBefore(const std::string& item) {
  if (const std::string* payload = state_->wide.Find(item)) return capture::DecodeRow(*payload);
  const std::vector<v1::Draft>& drafts = batches_->open.drafts;
  const auto newest = std::ranges::find(drafts.rbegin(), drafts.rend(), item, &v1::Draft::item);
  if (newest != drafts.rend()) return capture::DecodeRow(newest->payload());  // fails for a delete
  ASSIGN_OR_RETURN(const auto payload, host_->CurrentPayload(state_->packages.Of(item), item));
  return payload ? capture::DecodeRow(*payload) : Unusable();
}

// Writes the new version of a row. `was` is its previous item; empty: the row is new.
Status Capturer::PutRow(const Relation& relation, const std::string& was, const Values& row) {
  const TableName& table = relation.message.name;
  std::string payload = capture::EncodeRow(relation.columns, row);
  std::string item;
  if (relation.key.empty()) {
    const Digest digest = capture::StoredDigest(payload);
    const uint32_t n = state_->keyless[table].Of(digest) + 1;
    state_->SetEqualRows(table, digest, n);
    item = KeylessRowItem(table, digest, n);
  } else {
    ASSIGN_OR_RETURN(item, KeyedItem(relation, row));
  }
  // An echo: the canary was rewritten unchanged to test the stream, and needs no record.
  if (table == common::kCanaryTable && std::exchange(canary_, payload) == payload && was == item &&
      !relation.key.empty()) {
    ++counts_->echoes;
    return {};
  }
  // The parts come before everything else of this change, because they may end batches.
  RETURN_IF_ERROR(batches_->AddParts(payload));
  const mapping::Placement place =
      state_->packages.Place(relation.shape, item, relation.columns, row);
  if (place.package == kNoPackage && !place.attachments.holder &&
      !config_.mapping.packages().empty()) {
    ++counts_->unmapped[table];
  }
  const std::string& old_item = was.empty() ? item : was;
  const std::string old_package = state_->packages.Of(old_item);
  // A new row may still be in a package of the log, too. It must not exist twice.
  const bool existed = !was.empty() || old_package != kNoPackage;
  const bool moved = old_package != place.package;
  if (existed && (moved || old_item != item)) DeleteRow(old_item, old_package);
  WriteRow(item, std::move(payload), place);
  if (old_item != item) DropAttachments(old_item);
  if (table == common::kCanaryTable) batches_->open.canary = true;
  if (place.package != kNoPackage && (moved || old_item != item))
    RETURN_IF_ERROR(AdoptChildren(relation.shape, item));
  const bool left_package = !was.empty() && moved && old_package != kNoPackage;
  if (left_package && config_.mapping.IsParent(relation.shape))
    RETURN_IF_ERROR(MoveDescendants(old_package));
  return {};
}

// Moves the rows that came before this parent into its package, and then their own children.
Status Capturer::AdoptChildren(const TableShape& table, const std::string& item) {
  const mapping::Mapping& mapping = config_.mapping;
  if (!mapping.IsParent(table)) return {};
  const std::string parent = Orphans::NameOfParent(mapping, table, item);
  if (state_->orphans.HasUnlisted(parent))
    state_->ReconcileMembers(mapping, mapping.Rank(mapping.RuleTable(table)) + 1);
  for (const std::string& child : state_->TakeOrphans(parent)) {
    const auto shape = state_->tables.find(ParseItem(child).table);
    if (shape == state_->tables.end() || state_->packages.Of(child) != kNoPackage) continue;
    const Result<capture::Row> row = RowBefore(child);
    if (row.status().code() == Code::kCorrupt) continue;  // it has been deleted
    RETURN_IF_ERROR(row.status());
    const mapping::Placement place = state_->packages.Place(shape->second, child, *row);
    std::string payload =
        capture::EncodeRow(row->columns, Values(row->values.begin(), row->values.end()));
    if (place.package == kNoPackage) continue;
    DeleteRow(child, kNoPackage);
    WriteRow(child, std::move(payload), place);
    RETURN_IF_ERROR(AdoptChildren(shape->second, child));
  }
  return {};
}

// Moves the descendants of a row that has left the package `from`. The moves stay in one batch,
// because a session that resumed in the middle would not know that more rows must move.
Status Capturer::MoveDescendants(const std::string& from) {
  std::map<std::string, std::string> payloads;  // the rows that are still in that package
  RETURN_IF_ERROR(host_->List({.package = from, .item_prefix = kRowPrefix, .with_payload = true},
                              [&payloads](history::Version version) {
                                payloads[version.item] = std::move(version.payload);
                                return Status::Ok();
                              }));
  for (const v1::Draft& draft : batches_->open.drafts) {
    payloads.erase(draft.item());
    const bool there = draft.kind() == v1::RECORD_KIND_PUT && draft.package() == from;
    if (there) payloads[draft.item()] = draft.payload();
  }
  std::multimap<size_t, std::string> by_rank;  // parents before their children
  for (const auto& [item, payload] : payloads) {
    const auto table = state_->tables.find(ParseItem(item).table);
    if (table != state_->tables.end()) {
      by_rank.emplace(config_.mapping.Rank(config_.mapping.RuleTable(table->second)), item);
    }
  }
  for (const auto& [rank, item] : by_rank) {
    const TableShape& table = state_->tables.at(ParseItem(item).table);
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(payloads.at(item)));
    const mapping::Placement place = state_->packages.Place(table, item, row);
    if (place.package == from) continue;
    DeleteRow(item, from);
    WriteRow(item, std::move(payloads.at(item)), place);
  }
  return {};
}

// Writes a delete for every row. A session that resumes in the middle deletes the remaining rows.
Status Capturer::Truncate(const TableName& table) {
  const std::string prefix = RowPrefix(table);
  const auto of_table = [&](const v1::Draft& draft) { return draft.item().starts_with(prefix); };
  if (std::ranges::any_of(batches_->open.drafts, of_table)) RETURN_IF_ERROR(batches_->Flush());
  if (state_->keyless.contains(table)) state_->SetEqualRows(table, {});
  const auto shape = state_->tables.find(table);
  const mapping::Mapping& mapping = config_.mapping;
  const bool has_files = shape != state_->tables.end() &&
                         mapping.attachments().Find(mapping.RuleTable(shape->second)) != nullptr;
  bool is_suspect = false;
  return host_->List({.item_prefix = prefix}, [&](const history::Version& version) {
    const bool matters = has_files || version.package != kNoPackage;
    if (matters && note_suspect && !std::exchange(is_suspect, true)) {
      const SuspectTable suspect{table, table, has_files};
      RETURN_IF_ERROR(note_suspect({.index = host_->ListedUntil(), .suspect = suspect}));
    }
    RETURN_IF_ERROR(batches_->FlushIfFull());
    DeleteRow(version.item, version.package);
    DropAttachments(version.item);
    return Status::Ok();
  });
}

void Capturer::WriteRow(const std::string& item, std::string payload,
                        const mapping::Placement& place) {
  state_->SetPackage(item, place.package);
  state_->wide.Put(item, payload);
  state_->NoteChange(item);
  if (touches_ != nullptr) touches_->Row(item, current_.lsn);
  batches_->Add(PutDraft(item, std::move(payload), place));
  for (v1::Draft& draft : state_->Attach(item, place)) batches_->Add(std::move(draft));
  state_->orphans.Add(place.awaits, item);
  ++counts_->rows;
}

void Capturer::DropAttachments(const std::string& item) {
  for (v1::Draft& draft : state_->Attach(item, {})) batches_->Add(std::move(draft));
}

void Capturer::DeleteRow(const std::string& item, const std::string& package) {
  state_->SetPackage(item, kNoPackage);
  state_->wide.Forget(item);
  state_->NoteChange(item);
  if (touches_ != nullptr) touches_->Row(item, current_.lsn);
  batches_->Add(DeleteDraft(item, package));
  ++counts_->rows;
}

}  // namespace kembar::agent
