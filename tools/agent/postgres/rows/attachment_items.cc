// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/rows/attachment_items.h"

#include <utility>

#include "replicator/base/bytes.h"
#include "tools/agent/postgres/rows/capturer.h"

namespace kembar::agent {

void AttachmentItems::NoteItem(const std::string& item, const Digest& payload_sha256) {
  const std::optional<AttachmentName> name = ParseAttachmentItem(item);
  if (name) by_row_[name->row] = {name->holder, ReadBigEndian64(AsBytes(payload_sha256))};
}

void AttachmentItems::NoteRow(const std::string& row) {
  if (by_row_.empty()) return;
  for (const bool by_number : {false, true}) {
    const auto found = by_row_.find(IdOfRow(row, by_number));
    if (found != by_row_.end()) found->second.has_row = true;
  }
}

// Call it before the entry of this row changes.
void AttachmentItems::Save(NameId row, UndoLog* undo) {
  if (const auto old = by_row_.find(row); old != by_row_.end()) {
    undo->Add([this, row, was = old->second] { by_row_[row] = was; });
  } else {
    undo->Add([this, row] { by_row_.erase(row); });
  }
}

void AttachmentItems::Follow(const std::string& item, const std::optional<Digest>& payload_sha256,
                             UndoLog* undo) {
  const std::optional<AttachmentName> name = ParseAttachmentItem(item);
  if (!name) return;
  Save(name->row, undo);
  if (payload_sha256) {
    by_row_[name->row] = {name->holder, ReadBigEndian64(AsBytes(*payload_sha256)), true};
  } else {
    by_row_.erase(name->row);
  }
}

// Without a holder, the row has no such item.
void AttachmentItems::Set(NameId row, const std::optional<NameId>& holder,
                          const Attachment& attachment, std::vector<v1::Draft>* drafts,
                          UndoLog* undo) {
  if (const auto old = by_row_.find(row); old != by_row_.end() && old->second.holder != holder) {
    drafts->push_back(DeleteDraft(AttachmentItem({old->second.holder, row})));
    Save(row, undo);
    by_row_.erase(old);
  }
  if (!holder) return;
  std::string payload = EncodeAttachment(attachment);
  const Written now{*holder, ReadBigEndian64(AsBytes(Sha256({payload}))), true};
  if (!by_row_.contains(row) || by_row_.at(row).payload != now.payload) Save(row, undo);
  if (std::exchange(by_row_[row], now).payload == now.payload) return;
  drafts->push_back(PutDraft(AttachmentItem({*holder, row}), std::move(payload)));
}

// A row has up to two items, which the flag of IdOfRow tells apart. The first says which
// attachments the row needs for a package, and that package is its "holder". The second describes
// the attachment that the row itself is, and its holder is the attachment's number.
std::vector<v1::Draft> AttachmentItems::Change(const std::string& row,
                                               const mapping::Placement& place, UndoLog* undo) {
  std::vector<v1::Draft> drafts;
  const mapping::RowAttachments& of_row = place.attachments;
  const bool in_package = place.package != kNoPackage;
  const std::string& package = in_package ? place.package : of_row.watched_for;
  const bool for_package =
      !of_row.attachment.watched.empty() || (in_package && !of_row.attachment.numbers.empty());
  if (!for_package && !of_row.holder && by_row_.empty()) return drafts;
  Attachment attachment{.row = row, .package = place.package, .watched = of_row.attachment.watched};
  if (in_package) attachment.numbers = of_row.attachment.numbers;
  Set(IdOfRow(row, false), for_package ? std::optional(HolderOfPackage(package)) : std::nullopt,
      attachment, &drafts, undo);
  attachment.numbers = of_row.attachment.numbers;
  attachment.watched = {};
  attachment.folder = of_row.attachment.folder;
  attachment.document = of_row.attachment.document;
  attachment.stated = of_row.attachment.stated;
  attachment.name = of_row.attachment.name;
  Set(IdOfRow(row, true), of_row.holder, attachment, &drafts, undo);
  return drafts;
}

std::vector<v1::Draft> AttachmentItems::DropThoseWithoutRow(UndoLog* undo) {
  std::vector<v1::Draft> drafts;
  std::erase_if(by_row_, [&](const auto& entry) {
    if (entry.second.has_row) return false;
    Save(entry.first, undo);
    drafts.push_back(DeleteDraft(AttachmentItem({entry.second.holder, entry.first})));
    return true;
  });
  return drafts;
}

}  // namespace kembar::agent
