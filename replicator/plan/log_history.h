// SPDX-License-Identifier: Apache-2.0
// log_history.h — reads the history of a log, for shortfall.h. A node answers from its store, and a
// tool by calls to a node of any release. So both come to the same result.
//
// Pure: an interface.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/schema/needed.h"

namespace kembar {

struct LoggedVersion {
  std::string package, item;
  uint64_t index = 0;
  int64_t time_us = 0;
  bool deleted = false;
  std::string payload = {};
  // Only LogHistory::Versions sets these three.
  uint64_t bytes = 0;
  Digest sha256{};
  std::vector<std::string> documents = {};
  std::string source = {};  // only LogHistory::Records sets it
};

// For a tool that has chosen no record: the last one that the node has committed.
inline constexpr uint64_t kNewestRecord = UINT64_MAX;

struct HistoryQuery {
  std::string package;  // empty: all
  std::string prefix;
  uint64_t as_of = 0;
  bool older = false;  // also the versions before the newest one
  bool with_payload = false;
  bool living = false;  // deleted items may be left out, which is faster
  bool strict = false;  // a tool that has skipped a damaged version ends with kCorrupt
};

class LogHistory {
 public:
  using Each = std::function<bool(const LoggedVersion&)>;  // it returns false to stop
  virtual ~LogHistory() = default;

  // By package and item, the newest version first. Deletions are versions too.
  virtual Status Versions(const HistoryQuery& query, const Each& each) = 0;
  // The puts and deletions that count, after the record `after` and up to `to`, with payloads.
  virtual Status Records(uint64_t after, uint64_t to, const Each& each) = 0;
  // What a package needs; nothing if it did not exist.
  virtual Result<std::vector<NeededDocument>> Documents(const std::string& package,
                                                        uint64_t as_of) = 0;
  // The last record up to `last` that was appended until this time; 0: there is none.
  virtual Result<uint64_t> IndexAt(int64_t time_us, uint64_t last) = 0;
};

}  // namespace kembar
