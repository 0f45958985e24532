// SPDX-License-Identifier: Apache-2.0
// restore.h — writes documents as files, and compares them with files.
//
// Thread-safety: the functions may be called from many threads.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "tools/common/files/fetch.h"
#include "tools/restore/files/disk_probe.h"

namespace kembar::restore {

// Reports progress, in bytes.
using OnBytes = std::function<void(uint64_t done, uint64_t total)>;

struct RestoreReport {
  uint64_t files = 0;                           // files that were written
  uint64_t bytes = 0;                           // the size of these files
  uint64_t skipped = 0;                         // files that were already there
  std::vector<files::DocumentTrouble> missing;  // files that no node could deliver
  std::vector<files::DocumentTrouble>
      refused;  // a different file exists there, or the name is not possible
  std::vector<const files::PlacedDocument*> written;  // those of `files`, among the given documents

  bool IsComplete() const { return missing.empty() && refused.empty(); }
};

// Says whether a file with these facts is known to have the document's content on the disk. Many
// threads call it at once.
using TrustsFile = std::function<bool(const Document&, const files::FileFacts&)>;

// Gets a file that has the document's content, or is trusted to, when it has its name, owner, mode
// and time. Many threads call it at once.
using OnFileInPlace = std::function<void(const Document&, const files::FileFacts&)>;

struct RestoreRules {
  // Replace an existing file that differs, even if only in mode or time.
  bool overwrite = false;
  // Sync the whole file system at the end: all files survive a power cut, also those that somebody
  // copied here. Many files then share a sync before they get their names. Without it, each file is
  // synced alone, and a power cut may bring back its old version.
  bool sync = true;
  // Who gets the new files and directories; unset: the user who restores.
  std::optional<files::Owner> owner = {};
  // `owner` also gets the equal files that are there already, and their directories. He gets the
  // directory of the restore if it holds nothing else.
  bool owner_takes_all = false;
  // The documents are all that the log has at one recovery point. So when all of them are there,
  // the directory also gets that point's canary file, unless it has a newer one.
  bool whole = false;
  // Owners and modes by the log. It decides instead of `owner`. Null: none. With `whole`, empty
  // directories are made, too, and a directory that holds nothing else is taken as a whole.
  const files::OwnershipPlan* arrangement = nullptr;
  // Nobody uses the files after a power cut, so nothing is synced. It decides instead of `sync`.
  bool scratch = false;
  // A file that looks restored, and that this trusts, is not read. Null: all are read.
  TrustsFile trusts = {};
  OnFileInPlace in_place = {};
  PreservedAttributes keeps = {};
  // The contents cross a slow link. Too many streams would each seem silent there.
  bool is_remote = false;
  bool spares_staged = false;  // as in RemoveUnfinished
  // These files will follow. With `arrangement`, their directories are made now.
  std::span<const files::PlacedDocument> later = {};
};

// Writes documents below `dir`, which is created if it does not exist. A file gets its name only
// after it is complete, synced, and has its mode (only the bits 0777) and time. Errors concern the
// directory itself, or are kTimeout when a node fell silent. Repeat the call to continue.
// The agent's own files never count as missing or refused.
Result<RestoreReport> RestoreDocuments(client::Fetcher* fetcher,
                                       const std::vector<files::PlacedDocument>& documents,
                                       const std::string& dir, const RestoreRules& rules,
                                       const OnBytes& progress);

// Receives the result for one document. `written` is false if it was already there. Its errors are
// kNotFound for `missing` and kExists for `refused`, see RestoreReport. An error ends the restore.
using OnRestored = std::function<Status(const files::PlacedDocument&, const Result<bool>& written)>;
// Like RestoreDocuments, but calls `each` for one document after the other.
Status RestoreEach(client::Fetcher* fetcher, const std::vector<files::PlacedDocument>& documents,
                   const files::Tree& tree, const RestoreRules& rules, const OnRestored& each);

// Removes the unfinished files of a killed restore from a directory. It keeps the files of a
// restore that is still running. Those of StagedFiles have no lock, and only `spares_staged` keeps
// them.
void RemoveUnfinished(int directory, bool spares_staged = false);

// Whether the file has the size, mode and time that a restore gives it. The content is not read.
bool LooksRestored(const files::FileFacts& facts, const Document& document,
                   const PreservedAttributes& keeps = {});
// Gives the open file that mode and time.
Status SetModeAndTime(int fd, const Document& document);

enum class FileState { kIdentical, kDiffers, kMissing, kExtra };
struct FileFinding {
  std::string package;
  std::string path;
  FileState state = FileState::kIdentical;
  std::string what;        // for kDiffers: "size", "content", "mode", "time", or several
  int64_t changed_ns = 0;  // when the file last changed, since 1970 UTC; 0: there is none
};

// Compares the files below `dir` with `documents`. Of the mode, only the bits 0777 count. The
// agent's own files (.kembar-*) are skipped. Documents that were not captured from a directory,
// such as the attachments of an import, may exist or not. Files without a document are reported
// only if `with_extra` is true.
Result<std::vector<FileFinding>> CompareDocuments(
    const std::vector<files::PlacedDocument>& documents, const std::string& dir, bool with_extra,
    const OnBytes& progress, const std::stop_token& stop = {},
    const PreservedAttributes& keeps = {});

}  // namespace kembar::restore
