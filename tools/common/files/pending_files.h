// SPDX-License-Identifier: Apache-2.0
// pending_files.h — which files of the log are still on their way into a folder, after a takeover
// that has not waited for them (docs/internals/recovery.md, "The fill").
//
// A file is *pending* while the fill is open, if its newest version is not after the restored
// record, and it has no note "delivered". It is neither lost nor deleted. A lost note can bring a
// deleted file back, but cannot lose one.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "replicator/schema/writer.h"
#include "tools/common/files/checked_files.h"
#include "tools/common/files/fetch.h"

namespace kembar::files {

class PendingFiles {
 public:
  // Reads the notes of the folder.
  PendingFiles(FileFill fill, const Tree& tree)
      : fill_(std::move(fill)), notes_(CheckedFiles::Load(tree)) {}
  // Unset: no fill is open, or it is that of another folder.
  static std::optional<PendingFiles> OfFolder(const WriterItems& items, const Tree& tree);

  const FileFill& fill() const { return fill_; }
  // `index` is the record of the file's newest version.
  bool Has(const std::string& path, const Digest& sha256, uint64_t index) const;
  bool Has(const PlacedDocument& newest) const {
    return Has(newest.document.path, newest.document.sha256, newest.index);
  }

  // The file's name must be on the disk already, or it is not to be brought.
  void NoteDelivered(const Document& document);
  Status Save(const Tree& tree) { return notes_.Save(tree); }

 private:
  CheckMark MarkOf(const std::string& path, const Digest& sha256) const;

  FileFill fill_;
  CheckedFiles notes_;
};

// How much more the fill may write. It leaves SPSE 4 GiB, or a tenth of a small disk.
Result<uint64_t> SpaceForFill(const Tree& tree);

}  // namespace kembar::files
