// SPDX-License-Identifier: Apache-2.0
// capturer.cc — see capturer.h: transactions, relations, batches. The changes of rows are in
// capturer_rows.cc.
#include "tools/agent/postgres/capturer.h"

#include <algorithm>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/capture/parts.h"
#include "tools/restore/sql.h"

namespace kembar::agent {
namespace {

using postgres::RelationColumn;
using postgres::RelationMessage;

// Whether the columns that identify a row in the stream are those of `key`.
bool SameKey(const std::vector<std::string>& key, const RelationMessage& relation) {
  if (relation.replica_identity == 'f') return true;  // all columns are flagged, whatever the key
  size_t flagged = 0;
  for (const RelationColumn& column : relation.columns) {
    if (!column.key) continue;
    ++flagged;
    if (std::find(key.begin(), key.end(), column.name) == key.end()) return false;
  }
  return flagged == key.size();
}

// Builds a shape from the message. Only `base` knows the root and the order of the key. The types
// stay unknown until the table is reconciled.
TableShape ShapeFrom(const RelationMessage& relation, const TableShape* base) {
  TableShape shape{.name = relation.name, .root = relation.name};
  if (base != nullptr) shape.root = base->root;
  const bool same_key = base != nullptr && SameKey(base->key, relation);
  if (same_key) shape.key = base->key;
  for (const RelationColumn& column : relation.columns) {
    shape.columns.push_back({column.name, "", false});
    const bool key = column.key && relation.replica_identity != 'f';
    if (key && !same_key) shape.key.push_back(column.name);
  }
  return shape;
}

}  // namespace

Capturer::Capturer(CapturerOptions options, const capture::Mapping* mapping, CapturedState* state,
                   CaptureHost* host)
    : options_(std::move(options)),
      mapping_(mapping),
      state_(state),
      host_(host),
      batch_(options_) {}

Status Capturer::Handle(const postgres::PgMessage& message) {
  if (const auto* begin = std::get_if<postgres::BeginMessage>(&message)) {
    if (in_transaction_) return Status(Code::kCorrupt, "a transaction begins inside another");
    return OnBegin(*begin);
  }
  if (const auto* relation = std::get_if<RelationMessage>(&message)) return OnRelation(*relation);
  if (std::holds_alternative<postgres::OtherMessage>(message)) return Status::Ok();
  if (!in_transaction_) return Status(Code::kCorrupt, "a change is outside of a transaction");
  if (const auto* commit = std::get_if<postgres::CommitMessage>(&message)) return OnCommit(*commit);
  if (skipping_) return Status::Ok();
  if (const auto* truncate = std::get_if<postgres::TruncateMessage>(&message)) {
    return OnTruncate(*truncate);
  }
  if (const auto* insert = std::get_if<postgres::InsertMessage>(&message)) {
    return WithoutOddOnes(insert->relation, OnInsert(*insert));
  }
  if (const auto* update = std::get_if<postgres::UpdateMessage>(&message)) {
    return WithoutOddOnes(update->relation, OnUpdate(*update));
  }
  const auto& gone = std::get<postgres::DeleteMessage>(message);
  return WithoutOddOnes(gone.relation, OnDelete(gone));
}

// A malformed change must not stop the following ones. Its table is reconciled instead.
Status Capturer::WithoutOddOnes(uint32_t id, const Status& status) {
  const auto relation = relations_.find(id);
  const bool checked = relation != relations_.end() && relation->second.checked;
  return checked && status.code() == Code::kCorrupt ? MissingBefore(relation->second) : status;
}

Status Capturer::VerifyResent() {
  if (!verify_) return Status::Ok();
  verify_ = false;
  if (marker_.last && resent_xid_ == marker_.xid && resent_end_ == marker_.lsn) return Status::Ok();
  return Status(Code::kDiverged,
                "the server does not have transaction " + std::to_string(marker_.xid) + " at " +
                    capture::FormatLsn(marker_.lsn) + ", which the log holds",
                "was the server restored from an old copy?");
}

Status Capturer::OnBegin(const postgres::BeginMessage& begin) {
  in_transaction_ = true;
  change_ = 0;
  skip_changes_ = 0;
  // A transaction's end LSN is known only at its commit, so compare where its commit record begins.
  // That gives the same order. The marker of a part also holds this begin LSN.
  skipping_ = begin.commit_lsn < marker_.lsn;
  current_ = {.lsn = begin.commit_lsn, .xid = begin.xid, .committed_us = begin.committed_us};
  if (begin.commit_lsn == marker_.lsn && !marker_.last && marker_.xid == begin.xid) {
    verify_ = false;
    skip_changes_ = marker_.changes;
    current_.changes = marker_.changes;
    current_.part = marker_.part + 1;
  }
  return skipping_ ? Status::Ok() : VerifyResent();
}

Status Capturer::OnCommit(const postgres::CommitMessage& commit) {
  in_transaction_ = false;
  handled_ = commit.end_lsn;
  if (skipping_) {
    resent_xid_ = current_.xid;
    resent_end_ = commit.end_lsn;
    return Status::Ok();
  }
  if (batch_.drafts().empty() && current_.part == 1) return Status::Ok();  // nothing captured
  ++counts_.transactions;
  current_.lsn = commit.end_lsn;
  current_.changes = change_;
  return Flush(true);
}

Status Capturer::OnRelation(const RelationMessage& message) {
  Relation& relation = relations_[message.id];
  if (relation.checked && relation.message == message) return Status::Ok();
  // A changed column type may have rewritten rows, and the stream does not show that.
  const bool altered = relation.checked && relation.message.columns != message.columns;
  relation = {.message = message, .altered = altered};
  relation.captured = options_.captures(message.name);
  for (const RelationColumn& column : message.columns) relation.columns.push_back(column.name);
  return Status::Ok();
}

Result<Capturer::Relation*> Capturer::BeginChange(uint32_t id) {
  const auto found = relations_.find(id);
  if (found == relations_.end()) {
    return Status(Code::kCorrupt, "a change of relation " + std::to_string(id) +
                                      ", which the server did not describe");
  }
  if (++change_ <= skip_changes_ || !found->second.captured) return nullptr;
  // Flush before a change and not after it, so that the last batch is never empty.
  if (batch_.Full()) RETURN_IF_ERROR(FlushBeforeChange());
  if (!found->second.checked) RETURN_IF_ERROR(Check(&found->second));
  return &found->second;
}

// Compares a relation with its table's record in the log. This happens at its first change that is
// not skipped, because skipped changes may be older than the record.
Status Capturer::Check(Relation* relation) {
  const RelationMessage& message = relation->message;
  const auto fits = [&](const TableShape* shape) {
    return shape != nullptr && restore::PayloadColumns(*shape) == relation->columns &&
           SameKey(shape->key, message);
  };
  const auto recorded = state_->tables.find(message.name);
  const TableShape* known = recorded == state_->tables.end() ? nullptr : &recorded->second;
  if (fits(known) && !relation->altered) {
    relation->shape = *known;
  } else {
    ASSIGN_OR_RETURN(const std::optional<TableShape> shape, host_->VisibleShape(message.id));
    const TableShape* visible = shape ? &*shape : nullptr;
    relation->shape =
        fits(visible) ? *visible : ShapeFrom(message, visible != nullptr ? visible : known);
    relation->shape.name = message.name;
    MarkPending(relation->shape);
  }
  relation->key.clear();
  for (const std::string& column : relation->shape.key) {
    const auto at = std::find(relation->columns.begin(), relation->columns.end(), column);
    if (at == relation->columns.end()) {
      relation->key.clear();  // the key is outdated; the reconciliation corrects it
      break;
    }
    relation->key.push_back(static_cast<size_t>(at - relation->columns.begin()));
  }
  state_->packages.Learn(relation->shape);
  relation->mapped = mapping_->Rank(relation->shape.root) != capture::Mapping::kUnmapped ||
                     mapping_->Rank(relation->shape.name) != capture::Mapping::kUnmapped;
  relation->parent = relation->mapped && IsParent(relation->shape);
  relation->checked = true;
  return Status::Ok();
}

bool Capturer::IsParent(const TableShape& table) const {
  return std::any_of(state_->tables.begin(), state_->tables.end(), [&](const auto& other) {
    const capture::MemberTable* member = mapping_->FindMember(other.second.root);
    return member != nullptr && (member->parent == table.root || member->parent == table.name);
  });
}

// Records in the log that it may lack rows of the table until the table is reconciled.
void Capturer::MarkPending(TableShape table) {
  if (touches_ != nullptr) touches_->Pending(table.name, current_.lsn);
  state_->pending.insert(table.name);
  table.storage.clear();
  if (state_->Record(table)) Add(PutDraft(TableItem(table.name), capture::EncodeTable(table)));
}

void Capturer::Add(v1::Draft draft) {
  const std::string& item = draft.item();
  // `current_.lsn` is where the commit record begins, until the commit itself.
  if (touches_ != nullptr && item.starts_with(kRowPrefix)) touches_->Row(item, current_.lsn);
  newest_[item] = batch_.drafts().size();
  batch_.Add(std::move(draft));
}

// Ends the batch before the current change.
Status Capturer::FlushBeforeChange() {
  current_.changes = change_ - 1;
  return Flush(false);
}

Status Capturer::Flush(bool last) {
  current_.last = last;
  marker_ = current_;
  ++current_.part;
  newest_.clear();
  Batch batch = batch_.End(marker_);
  batch.canary = std::exchange(canary_, false);
  return host_->Emit(std::move(batch));
}

v1::Draft PutDraft(const std::string& item, std::string payload,
                   const capture::Placement& placement) {
  v1::Draft draft = MakeDraft(v1::RECORD_KIND_PUT, placement.package, item, std::move(payload));
  draft.set_title(placement.title);
  draft.set_value(placement.value);
  draft.set_unit(placement.unit);
  *draft.mutable_documents() = {placement.documents.begin(), placement.documents.end()};
  return draft;
}

v1::Draft MarkerDraft(const std::string& source, const Marker& marker) {
  return PutDraft(TransactionItem(source, marker.last), capture::EncodeMarker(marker));
}

Batch OpenBatch::End(const Marker& marker) {
  drafts_.push_back(MarkerDraft(options_.source, marker));
  bytes_ = 0;
  return {.drafts = std::exchange(drafts_, {}), .marker = marker};
}

Status PartWriter::Add(v1::Draft draft) {
  if (batch_.Full()) RETURN_IF_ERROR(Emit(false));
  batch_.Add(std::move(draft));
  return Status::Ok();
}

Status PartWriter::Put(const std::string& item, std::string payload,
                       const capture::Placement& placement) {
  const auto put = [this](const std::string& part, std::string bytes) {
    return Add(PutDraft(part, std::move(bytes)));
  };
  RETURN_IF_ERROR(capture::WriteParts(payload, put));
  return Add(PutDraft(item, capture::StoredPayload(std::move(payload)), placement));
}

Status PartWriter::Emit(bool last) {
  marker_.changes = written();
  marker_.last = last;
  Batch batch = batch_.End(marker_);
  if (!last) ++marker_.part;
  return emit_(std::move(batch));
}

Result<Marker> PartWriter::Finish() {
  RETURN_IF_ERROR(Emit(true));
  return marker_;
}

}  // namespace kembar::agent
