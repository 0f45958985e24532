// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/attachment_items.h"

#include <utility>

#include "replicator/base/bytes.h"
#include "tools/agent/postgres/capturer.h"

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

// Without a holder, the row has no such item.
void AttachmentItems::Set(NameId row, const std::optional<NameId>& holder,
                          const Attachment& attachment, std::vector<v1::Draft>* drafts) {
  if (const auto old = by_row_.find(row); old != by_row_.end() && old->second.holder != holder) {
    drafts->push_back(DeleteDraft(AttachmentItem({old->second.holder, row})));
    by_row_.erase(old);
  }
  if (!holder) return;
  std::string payload = EncodeAttachment(attachment);
  const Written now{*holder, ReadBigEndian64(AsBytes(Sha256({payload}))), true};
  if (std::exchange(by_row_[row], now).payload == now.payload) return;
  drafts->push_back(PutDraft(AttachmentItem({*holder, row}), std::move(payload)));
}

std::vector<v1::Draft> AttachmentItems::Change(const std::string& row,
                                               const capture::Placement& place) {
  std::vector<v1::Draft> drafts;
  const capture::RowAttachments& says = place.attachments;
  const bool in_package = place.package != kNoPackage;
  const std::string& package = in_package ? place.package : says.watched_for;
  const bool for_package =
      !says.attachment.watched.empty() || (in_package && !says.attachment.numbers.empty());
  if (!for_package && !says.holder && by_row_.empty()) return drafts;
  Attachment attachment{.row = row, .package = place.package, .watched = says.attachment.watched};
  if (in_package) attachment.numbers = says.attachment.numbers;
  Set(IdOfRow(row, false), for_package ? std::optional(HolderOfPackage(package)) : std::nullopt,
      attachment, &drafts);
  attachment.numbers = says.attachment.numbers;
  attachment.watched = {};
  attachment.folder = says.attachment.folder;
  attachment.document = says.attachment.document;
  attachment.stated = says.attachment.stated;
  attachment.name = says.attachment.name;
  Set(IdOfRow(row, true), says.holder, attachment, &drafts);
  return drafts;
}

std::vector<v1::Draft> AttachmentItems::DropThoseWithoutRow() {
  std::vector<v1::Draft> drafts;
  std::erase_if(by_row_, [&drafts](const auto& entry) {
    if (entry.second.has_row) return false;
    drafts.push_back(DeleteDraft(AttachmentItem({entry.second.holder, entry.first})));
    return true;
  });
  return drafts;
}

}  // namespace kembar::agent
