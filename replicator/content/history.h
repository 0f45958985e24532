// SPDX-License-Identifier: Apache-2.0
// history.h — all that has happened to one package: its own records, each version of the files to
// which its rows have led, and the rows on the way. `package history`, the page, the outage report
// and `restore package` all show this. A proof follows the same links (replicator/proof/links.h).
//
// Time and memory follow the versions of this package and of its files, not the size of the log.
//
// Thread-safety: a pure function over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/store.h"

namespace kembar {

// A content that a file of the package has had, and has lost.
struct FormerFile {
  enum class End : uint8_t { kReplaced, kDeleted, kDetached };
  std::string item;
  std::string name = {};  // what the application calls it; empty: not known
  int64_t received_us = 0;
  uint64_t size = 0;
  Digest sha256 = {};  // all zero if its record is damaged
  End end = End::kReplaced;
  int64_t ended_us = 0;
  std::optional<int64_t> back_us = {};  // when the file got this content again
  uint64_t newest = 0;  // the newest record of that file
  bool shared = false;  // it, or a row that names it, is recorded in another package
};

struct PackageHistory {
  struct Entry {
    int64_t time_us = 0;
    bool rewrite = false;  // it changed nothing in the application (rewrites.h)
  };
  std::map<uint64_t, Entry> records;  // by index
  std::vector<FormerFile> former;     // by item, the oldest first
  int64_t last_change_us = 0;
};

// It is empty for a package without records up to `as_of`.
Result<PackageHistory> HistoryOfPackage(const Store& store, const std::string& log, uint64_t as_of,
                                        const std::string& package);

}  // namespace kembar
