// SPDX-License-Identifier: Apache-2.0
// attachment_items.h — keeps the items `attachment/…` in step with their rows
// (replicator/schema/attachment.h). It remembers about 56 bytes of each item in the log, because a
// delete brings only a row's key, and because an item that has not changed is not written again.
//
// Thread-safety: none; it is a part of the CapturedState.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "kembar/v1/log.pb.h"
#include "replicator/base/digest.h"
#include "replicator/schema/attachment.h"
#include "tools/agent/postgres/rows/undo_log.h"
#include "tools/common/mapping/mapping.h"

namespace kembar::agent {

class AttachmentItems {
 public:
  // At the start of a session: first all attachments of the log, and then all its rows.
  void NoteItem(const std::string& item, const Digest& payload_sha256);
  void NoteRow(const std::string& row);
  // Takes a later record of the log. Without a digest, it deletes the item.
  void Follow(const std::string& item, const std::optional<Digest>& payload_sha256, UndoLog* undo);

  // Returns the records that must follow a version of this row. The caller must append them. For a
  // row that is deleted, pass an empty placement.
  std::vector<v1::Draft> Change(const std::string& row, const mapping::Placement& place,
                                UndoLog* undo);
  // The same for all attachments whose rows the log does not have. They are left if an agent of the
  // first releases has deleted these rows.
  std::vector<v1::Draft> DropThoseWithoutRow(UndoLog* undo);

 private:
  struct Written {
    NameId holder = 0;
    uint64_t payload = 0;  // the beginning of its SHA-256
    bool has_row = false;
  };
  void Save(NameId row, UndoLog* undo);
  void Set(NameId row, const std::optional<NameId>& holder, const Attachment& attachment,
           std::vector<v1::Draft>* drafts, UndoLog* undo);

  std::unordered_map<NameId, Written> by_row_;
};

}  // namespace kembar::agent
