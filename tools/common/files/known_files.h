// SPDX-License-Identifier: Apache-2.0
// known_files.h — decides which files to record, and which files have vanished.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/document.h"
#include "tools/common/files/tree.h"

namespace kembar::files {

// What the log knows about one file, without its chunks.
struct KnownVersion {
  std::string package;
  uint64_t size = 0;
  uint32_t mode = 0;
  int64_t mtime_ns = 0;
  Digest sha256{};
  bool open = false;        // as in Document
  int64_t until_ns = 0;     // it has all changes with a ctime up to this one; 0: that is not known
  int64_t received_us = 0;  // as in Document, but 0: not known
  bool md5 = false, sha1 = false;  // its record has these hashes
  uint64_t listed_at = 0;          // the index of its record, if the last listing of the log had it
  int64_t ctime_ns = 0;            // as in Document
  uint64_t inode = 0;              // as this process has seen it; 0: not known
  bool pending = false;            // see pending_files.h

  bool IsSameVersion(const KnownVersion& other) const {
    return package == other.package && size == other.size && mode == other.mode &&
           mtime_ns == other.mtime_ns && sha256 == other.sha256;
  }
};
// `until_ns` is used only if the document has no ctime.
KnownVersion KnownFrom(const std::string& package, const Document& document, int64_t until_ns = 0);
// Sorted by path, so the files of a directory are neighbours.
using KnownFiles = std::map<std::string, KnownVersion>;

// Whether the file's size, mode and time are those in the log. The content is not read.
bool IsAsKnown(const KnownVersion& known, const FileFacts& facts);
// Whether the file looks as in the log, although something has changed it since it was recorded.
bool MayBeRewritten(const KnownVersion& known, const FileFacts& facts);
// Whether the file's ctime is older than that of the log's version, as after a volume was rolled
// back or a clock was set back. Its size and time then say nothing about its content.
bool WentBack(const KnownVersion& known, const FileFacts& facts);
// Whether no program has changed the file since it had the log's content. Another content is then
// damage. A file that was open may have been changed through a mapping of memory.
bool IsUntouched(const KnownVersion& known, const FileFacts& facts);

// Audits and the Rereader read files in the background, and at most this much in one turn.
inline constexpr uint64_t kSliceBytes = uint64_t{4} << 20;
inline constexpr uint64_t kOpenBytes = uint64_t{4} << 10;  // to open a file counts as this much
// The pause after a slice of `bytes` that keeps the limit. A limit of 0 needs no pause.
int64_t PauseNs(uint64_t bytes, uint64_t bytes_per_s);

// Files travel in slices (transfers.h). Returns the size of the next one, after a slice of
// `capacity` bytes has brought `sent` bytes to the mirrors in `took_ns`.
inline constexpr uint64_t kFirstSliceBytes = uint64_t{4} << 20;
uint64_t NextSliceBytes(uint64_t capacity, uint64_t sent, int64_t took_ns);
// Files of about the same size have the same class. Small ones have the lowest.
int SizeClass(uint64_t bytes);

// Whether `scan` did not find the file. False in a directory that could not be read, because the
// file may still exist there.
bool HasVanished(const std::string& path, const TreeScan& scan);
// Lists the known files below `directory` ("": the root) that have vanished. None is pending.
std::vector<std::string> Vanished(const KnownFiles& known, const std::string& directory,
                                  const TreeScan& scan);

// Those of `mounts` that `scan` did not find mounted, and that lack known files.
std::set<std::string> Unmounted(std::set<std::string> mounts, const KnownFiles& known,
                                const TreeScan& scan);

// Counts the vanished files that were only moved: the log also knows their contents under another
// name. This is slow if there are many files.
uint64_t CountMoved(const KnownFiles& known, const std::vector<std::string>& vanished);

// Returns the version that one of the directories `others` still has; null: none has. `versions`
// are those of one path, the newest first. A deletion is a Document without a path.
const Document* StillHeld(const std::vector<Document>& versions, std::set<std::string> others);

// The first fifty paths of each set, percent-encoded. An alarm names them.
std::vector<std::string> FirstPaths(const std::vector<const std::set<std::string>*>& sets);

// An operator creates this file in the directory to confirm deletions. It is valid once.
inline constexpr char kConfirmFile[] = ".kembar-confirm-deletions";

}  // namespace kembar::files
