// SPDX-License-Identifier: Apache-2.0
// suspects.h — the one rule that tells a file's new version from corruption
// (docs/internals/operating-rules.md, "A new version, or corruption"), and the contents that it has
// not trusted. Whatever writes files from the log takes their trusted versions instead.
//
// Pure, apart from what the log answers. Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "tools/common/files/fetch.h"
#include "tools/common/files/known_files.h"

namespace kembar::files {

// A write changes one of these two, unless its program takes care. `chown`, `chmod`, a new name and
// damage change neither.
bool HasSizeAndTime(const KnownVersion& known, const FileFacts& facts);

// What is known of a content that was read.
struct ContentEvidence {
  Digest sha256{};
  FileFacts facts = {};
  const KnownVersion* before = nullptr;  // the file's newest version in the log; null: it has none
  bool renamed = false;                  // that version has another path
  bool written = false;    // an event has reported that a program wrote or replaced the file
  bool earlier = false;    // an earlier version has this content and this mtime
  bool suspected = false;  // this content with this mtime was not trusted before
};
enum class ContentVerdict : uint8_t {
  kSound,     // it may be recorded
  kDoubtful,  // it is recorded, and named: `cp -p` looks like damage and a `chown`
  kDamaged,   // it is only named
};
ContentVerdict JudgeContent(const ContentEvidence& evidence);

// Which of the `vanished` files has got the name `path`; null: none.
using KnownFile = KnownFiles::value_type;
const KnownFile* FindFormerName(const std::vector<const KnownFile*>& vanished,
                                const std::string& path, const Digest& sha256,
                                const FileFacts& facts);

// The last version of a file that was trusted.
struct TrustedVersion {
  std::string path;
  uint64_t index = 0;  // it is the newest one as of this record
  Digest sha256{};
  bool operator==(const TrustedVersion&) const = default;
};

// A content that was found doubtful or damaged. `touch` makes it another one.
struct SuspectContent {
  std::string path;
  Digest sha256{};
  int64_t mtime_ns = 0;
  TrustedVersion good = {};
  bool operator==(const SuspectContent&) const = default;
};
std::string EncodeSuspect(const SuspectContent& suspect);
// Accepts any bytes.
std::optional<SuspectContent> DecodeSuspect(std::string_view payload);

// Whether this item, outside the packages, holds a SuspectContent.
bool IsSuspectItem(std::string_view item);

class SuspectContents {
 public:
  // Those of all folders. A doubt also holds for a restore of an earlier record.
  static Result<SuspectContents> Read(history::LogReader* log);

  void Add(const SuspectContent& suspect);
  // This content under this path, or else under any other one. Null: it is not suspected.
  const SuspectContent* Find(const std::string& path, const Digest& sha256, int64_t mtime_ns) const;
  bool HasPath(const std::string& path) const;  // slow if there are many
  // The files whose newest version is suspected.
  std::set<std::string> Recorded(const KnownFiles& known) const;

  bool Has(const Document& file) const {
    return all_.contains({file.sha256, file.mtime_ns, file.path});
  }
  // Gives a suspected version the last trusted content, and the index of that content's record. The
  // path and the mode stay. False: it is not suspected, only it has the hash that its rows have
  // `stated`, or the reading has reported the other record as damaged.
  Result<bool> TakeTrusted(history::LogReader* log, const std::vector<StatedFile>& stated,
                           PlacedDocument* placed) const;

 private:
  std::map<std::tuple<Digest, int64_t, std::string>, SuspectContent> all_;
};

}  // namespace kembar::files
