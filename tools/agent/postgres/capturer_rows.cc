// SPDX-License-Identifier: Apache-2.0
// capturer_rows.cc — see capturer.h: inserts, updates, deletes and truncates.
#include <algorithm>
#include <map>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "tools/agent/postgres/capturer.h"
#include "tools/capture/parts.h"

namespace kembar::agent {
namespace {

using postgres::Tuple;
using postgres::TupleValue;

capture::ValueView ViewOf(const TupleValue& value) {
  if (value.kind != TupleValue::Kind::kText) return std::nullopt;
  return value.text;
}

bool HasUnchanged(const Tuple& row) {
  return std::any_of(row.begin(), row.end(), [](const TupleValue& value) {
    return value.kind == TupleValue::Kind::kUnchanged;
  });
}

capture::Row RowOf(const std::vector<std::string>& columns, const Tuple& tuple) {
  capture::Row row{.columns = columns, .values = {}};
  for (const TupleValue& value : tuple) row.values.emplace_back(ViewOf(value));
  return row;
}

// Fills values that the server did not send again from the old row. The server sends all of the old
// row, or its key (also when the key is stored out of line), or nothing.
void FillFrom(const Tuple& before, Tuple* row) {
  for (size_t i = 0; i < before.size(); ++i) {
    const bool told = before[i].kind == TupleValue::Kind::kText;
    if (told && (*row)[i].kind == TupleValue::Kind::kUnchanged) (*row)[i] = before[i];
  }
}

}  // namespace

Result<std::string> Capturer::ItemOf(const Relation& relation, const Tuple& row) const {
  std::vector<std::string_view> key;
  for (const size_t at : relation.key) {
    if (at >= row.size() || row[at].kind != TupleValue::Kind::kText) {
      return Status(Code::kCorrupt,
                    "a change of " + relation.message.name.Display() +
                        " came without its key column " + relation.columns[at],
                    "is its replica identity an index that is not the primary key?");
    }
    key.push_back(row[at].text);
  }
  return RowItem(relation.message.name, key);
}

std::string Capturer::PayloadOf(const Relation& relation, const Tuple& row) const {
  std::vector<capture::ValueView> values;
  values.reserve(row.size());
  for (const TupleValue& value : row) values.push_back(ViewOf(value));
  return capture::EncodeRow(relation.columns, values);
}

// Writes the new version of a row. `named` is its item, if the table has a key. `was` is its
// previous item; empty: the row is new.
Status Capturer::PutRow(const Relation& relation, const std::string& named, const std::string& was,
                        const Tuple& row) {
  std::string payload = PayloadOf(relation, row);
  const std::string item = relation.key.empty() ? AddKeyless(relation, payload) : named;
  RETURN_IF_ERROR(WriteParts(payload));
  capture::Placement placement;
  if (relation.mapped) {
    placement = state_->packages.Place(relation.shape, item, RowOf(relation.columns, row));
  }
  if (placement.package == kNoPackage && !mapping_->packages().empty()) {
    ++counts_.unmapped[relation.message.name];
  }
  const std::string before = state_->packages.Of(was.empty() ? item : was);
  if (!was.empty() && (was != item || before != placement.package)) {
    DeleteItem(before, was);
  } else if (was.empty() && before != kNoPackage && before != placement.package) {
    DeleteItem(before, item);  // remove it from its old package, or it would exist twice
  }
  WriteRow(item, placement, std::move(payload));
  if (relation.message.name == kCanaryTable) canary_ = true;
  const bool moved = !was.empty() && before != kNoPackage && before != placement.package;
  return moved && relation.parent ? MoveDescendants(before) : Status::Ok();
}

// Writes the parts of a payload that is too large for one record. If they fill a batch, its marker
// does not count this change. So a session that resumes there writes the whole change again.
Status Capturer::WriteParts(std::string_view payload) {
  if (payload.size() <= kPayloadBytesMax) return {};
  const auto put = [this](const std::string& item, std::string part) -> Status {
    if (batch_.Full()) RETURN_IF_ERROR(FlushBeforeChange());
    Add(PutDraft(item, std::move(part)));
    return {};
  };
  RETURN_IF_ERROR(capture::WriteParts(payload, put));
  // The next change begins a new batch, and finds this row whole in the log.
  batch_.Fill();
  return {};
}

// Writes the row, with the details of its package.
void Capturer::WriteRow(const std::string& item, const capture::Placement& placement,
                        std::string payload) {
  state_->packages.Set(item, placement.package);
  state_->wide.Put(item, payload);
  Add(PutDraft(item, capture::StoredPayload(std::move(payload)), placement));
  ++counts_.rows;
}

// Moves the descendants of a row that has left the package `from`. The moves stay in one batch,
// because a session that resumed in the middle would not know that more rows must move.
Status Capturer::MoveDescendants(const std::string& from) {
  // Collect the payloads of the rows that are still in that package.
  ASSIGN_OR_RETURN(auto payloads, host_->PackageRows(from));
  for (const auto& [item, at] : newest_) {
    const v1::Draft& draft = batch_.drafts()[at];
    const bool there = draft.kind() == v1::RECORD_KIND_PUT && draft.package() == from;
    payloads.erase(item);
    if (there && item.starts_with(kRowPrefix)) payloads[item] = draft.payload();
  }
  std::multimap<size_t, std::string> by_rank;  // parents before their children
  for (const auto& [item, payload] : payloads) {
    const auto table = state_->tables.find(ParseItem(item).table);
    if (table == state_->tables.end()) continue;
    by_rank.emplace(mapping_->Rank(table->second.root), item);
  }
  for (const auto& [rank, item] : by_rank) {
    const TableShape& table = state_->tables.at(ParseItem(item).table);
    const std::string& payload = payloads.at(item);
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(payload));
    const capture::Placement placement = state_->packages.Place(table, item, row);
    if (placement.package == from) continue;
    DeleteItem(from, item);
    WriteRow(item, placement, payload);
  }
  return Status::Ok();
}

void Capturer::DeleteItem(const std::string& package, const std::string& item) {
  Add(MakeDraft(v1::RECORD_KIND_DELETE, package, item, {}));
  state_->packages.Set(item, kNoPackage);
  state_->wide.Forget(item);
  ++counts_.rows;
}

Status Capturer::OnInsert(const postgres::InsertMessage& insert) {
  ASSIGN_OR_RETURN(Relation * relation, BeginChange(insert.relation));
  if (relation == nullptr) return Status::Ok();
  if (insert.row.size() != relation->columns.size()) return MissingBefore(*relation);
  ASSIGN_OR_RETURN(const std::string item, ItemOf(*relation, insert.row));
  return PutRow(*relation, item, {}, insert.row);
}

Status Capturer::OnUpdate(const postgres::UpdateMessage& update) {
  ASSIGN_OR_RETURN(Relation * relation, BeginChange(update.relation));
  if (relation == nullptr) return Status::Ok();
  const bool has_before = update.old_row != postgres::OldRow::kNone;
  if (update.row.size() != relation->columns.size() ||
      (has_before && update.before.size() != relation->columns.size())) {
    return MissingBefore(*relation);
  }
  Tuple row = update.row;
  FillFrom(update.before, &row);
  std::string item;
  std::string was;
  if (relation->key.empty()) {
    if (update.old_row == postgres::OldRow::kFull) was = RemoveKeyless(*relation, update.before);
    if (was.empty() || HasUnchanged(row)) return MissingBefore(*relation);
  } else {
    ASSIGN_OR_RETURN(item, ItemOf(*relation, row));
    was = item;
    if (has_before) {
      ASSIGN_OR_RETURN(was, ItemOf(*relation, update.before));
    }
    ASSIGN_OR_RETURN(const bool whole, FillUnchanged(*relation, was, &row));
    if (!whole) return MissingBefore(*relation);
  }
  return PutRow(*relation, item, was, row);
}

Status Capturer::OnDelete(const postgres::DeleteMessage& gone) {
  ASSIGN_OR_RETURN(Relation * relation, BeginChange(gone.relation));
  if (relation == nullptr) return Status::Ok();
  if (gone.before.size() != relation->columns.size()) return MissingBefore(*relation);
  std::string item;
  if (relation->key.empty()) {
    if (gone.old_row == postgres::OldRow::kFull) item = RemoveKeyless(*relation, gone.before);
    if (item.empty()) return MissingBefore(*relation);
  } else {
    ASSIGN_OR_RETURN(item, ItemOf(*relation, gone.before));
  }
  DeleteItem(state_->packages.Of(item), item);
  return Status::Ok();
}

// Skips a change and marks its table for reconciliation. Either the log lacks the row that the
// change needs, or the change does not fit its relation.
Status Capturer::MissingBefore(const Relation& relation) {
  ++counts_.incomplete;
  MarkPending(relation.shape);
  return Status::Ok();
}

// Returns the item of a new row. It gets the next number among equal rows.
std::string Capturer::AddKeyless(const Relation& relation, const std::string& payload) {
  const Digest digest = capture::StoredDigest(payload);
  const uint64_t n = state_->keyless.Add(relation.message.name, digest);
  return KeylessRowItem(relation.message.name, digest, n);
}

// Returns the item to delete, which has the highest number among equal rows; empty: there is none.
std::string Capturer::RemoveKeyless(const Relation& relation, const Tuple& row) {
  const Digest digest = capture::StoredDigest(PayloadOf(relation, row));
  const uint64_t n = state_->keyless.Remove(relation.message.name, digest);
  return n == 0 ? std::string() : KeylessRowItem(relation.message.name, digest, n);
}

// False: the previous version of the row is not known.
Result<bool> Capturer::FillUnchanged(const Relation& relation, const std::string& item,
                                     Tuple* row) {
  if (!HasUnchanged(*row)) return true;
  ASSIGN_OR_RETURN(const std::optional<std::string> payload, PayloadBefore(item));
  if (!payload) return false;
  ASSIGN_OR_RETURN(const capture::Row before, capture::DecodeRow(*payload));
  for (size_t i = 0; i < row->size(); ++i) {
    TupleValue& value = (*row)[i];
    if (value.kind != TupleValue::Kind::kUnchanged) continue;
    const capture::Value* known = before.Find(relation.columns[i]);
    if (known == nullptr || !*known) return false;  // what is stored out of line is not NULL
    value = {.kind = TupleValue::Kind::kText, .text = **known};
  }
  return true;
}

Result<std::optional<std::string>> Capturer::PayloadBefore(const std::string& item) {
  if (const auto draft = newest_.find(item); draft != newest_.end()) {
    const v1::Draft& found = batch_.drafts()[draft->second];
    if (found.kind() != v1::RECORD_KIND_PUT) return std::optional<std::string>();
    return std::optional<std::string>(found.payload());
  }
  if (const std::string* payload = state_->wide.Find(item)) {
    return std::optional<std::string>(*payload);
  }
  return host_->CurrentPayload(state_->packages.Of(item), item);
}

Status Capturer::OnTruncate(const postgres::TruncateMessage& truncate) {
  if (++change_ <= skip_changes_) return Status::Ok();
  for (const uint32_t id : truncate.relations) {
    const auto found = relations_.find(id);
    if (found == relations_.end()) {
      return Status(Code::kCorrupt, "a truncate of a relation that was not described");
    }
    if (!found->second.captured) continue;
    if (!found->second.checked) RETURN_IF_ERROR(Check(&found->second));
    RETURN_IF_ERROR(TruncateTable(found->second));
  }
  return Status::Ok();
}

// Writes a delete for every row. If that takes several batches, their markers do not count the
// truncate. So a session that resumes there deletes the remaining rows.
Status Capturer::TruncateTable(const Relation& relation) {
  const TableName& table = relation.message.name;
  const std::string prefix = RowPrefix(table);
  const bool changed = std::any_of(newest_.begin(), newest_.end(), [&](const auto& draft) {
    return draft.first.starts_with(prefix);
  });
  if (changed) RETURN_IF_ERROR(FlushBeforeChange());
  state_->keyless.Clear(table);
  return host_->VisitRows(table, [&](const std::string& package, const std::string& item) {
    if (batch_.Full()) RETURN_IF_ERROR(FlushBeforeChange());
    DeleteItem(package, item);
    return Status::Ok();
  });
}

}  // namespace kembar::agent
