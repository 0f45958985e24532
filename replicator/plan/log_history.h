// SPDX-License-Identifier: Apache-2.0
// log_history.h — the interface through which a log is read, so that a question about it is written
// once. LocalLogHistory (replicator/content) answers from a node's store, and history::LogReader
// (tools/common/history) by calls to a node of any release. One conformance suite tests both.
//
// Whoever makes one of them states its ReadRules: a deadline, and what a damaged record means.
//
// Pure: an interface.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/record.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/needed.h"

namespace kembar {

// One version of an item. A listing takes it from the index, and then knows no source and no epoch.
// A version that is taken from its record has no hash.
struct LoggedVersion {
  std::string package, item;
  uint64_t index = 0;
  int64_t time_us = 0;
  bool deleted = false;
  std::string payload = {};                 // empty, unless it was asked for
  uint64_t bytes = 0;                       // of the payload
  Digest sha256{};                          // of the payload
  std::vector<std::string> documents = {};  // the items of those that it names
  std::string source = {};                  // who has appended it
  uint64_t epoch = 0;

  // Names this version in messages.
  Msg Which() const { return Msg("record {}, {}", {index, item}); }
};

inline LoggedVersion VersionOfRecord(const RecordView& record) {
  return {.package = std::string(record.package),
          .item = std::string(record.item),
          .index = record.index,
          .time_us = RecordTime(record),
          .deleted = record.kind == RecordKind::kDelete,
          .payload = std::string(record.payload),
          .bytes = record.payload.size(),
          .documents = {record.documents.begin(), record.documents.end()},
          .source = std::string(record.source),
          .epoch = record.epoch};
}

// For a reader that has chosen no record: the last one that the node has committed.
inline constexpr uint64_t kNewestRecord = UINT64_MAX;

struct HistoryQuery {
  std::string package;  // empty: all
  std::string prefix;
  uint64_t as_of = 0;
  bool older = false;  // also the versions before the newest one
  bool with_payload = false;
  bool living = false;              // leaves out deleted items, which is faster; not with `older`
  bool strict = false;              // a damaged record is kCorrupt, whatever the ReadRules say
  bool referring = false;           // only versions that name documents
  bool any_order = false;           // with payloads, perhaps without hashes; much faster for a tool
  bool brief = false;               // sizes, hashes and documents may be left out, which is faster
  uint32_t older_max = UINT32_MAX;  // with `older`: at most so many versions of each item
  std::string package_prefix = {};
  bool exact = false;  // items with a longer name than `prefix` may be left out, which is faster
  // Instead of `prefix`: these items, one after the other, for which a tool needs only few calls. A
  // name that ends with a slash stands for all items that begin with it.
  std::vector<std::string> names = {};

  uint32_t VersionsMax() const { return older ? older_max : 1; }
  auto operator<=>(const HistoryQuery&) const = default;
};

// Damaged records that a reading has left out.
struct SkippedRecords {
  uint64_t first = 0, last = 0;
  std::string package = {}, item = {};  // only a listing knows them
  // A listing of the newest versions gives the newest readable one instead, unless a deletion lies
  // between them. 0: there is none.
  uint64_t stand_in = 0;
  bool operator==(const SkippedRecords&) const = default;
};

struct ReadRules {
  // The time until the deadline. After it, each reading ends with kTimeout, also one that is making
  // progress. A local reading cannot end while it waits for the disk. Empty: there is no deadline.
  std::function<int64_t()> left_ms = {};
  // If this is set, a reading goes on after damaged records, and notes them here. Otherwise it ends
  // with kCorrupt. A listing without payloads needs only the index, and so meets no damage.
  std::function<void(const SkippedRecords&)> skipped = {};

  static Status TooLate() { return {Code::kTimeout, Msg("the log could not be read in time")}; }
  Status CheckTime() const { return left_ms && left_ms() <= 0 ? TooLate() : Status(); }
};

// For a reader whose command finds and reports the damage in another way.
inline ReadRules SkippingDamage() {
  return {.skipped = [](const SkippedRecords& /*reported elsewhere*/) {}};
}

// After an error, `each` may have got a part of the answer.
class LogHistory {
 public:
  using Each = std::function<bool(const LoggedVersion&)>;  // it returns false to stop
  virtual ~LogHistory() = default;

  // By package and item, the newest version first. Deletions are versions too.
  virtual Status Versions(const HistoryQuery& query, const Each& each) = 0;
  // The puts and deletions that count, after the record `after` and up to `to`, with payloads.
  // `to` is committed, or kNewestRecord.
  virtual Status Records(uint64_t after, uint64_t to, const Each& each) = 0;
  // What a package needs; nothing if it did not exist. A damaged record is a flaw, and no error.
  virtual Result<std::vector<NeededDocument>> Documents(const std::string& package,
                                                        uint64_t as_of) = 0;
  // The last record up to `last` that was appended until this time; 0: there is none. For a damaged
  // record, the next one decides.
  virtual Result<uint64_t> IndexAt(int64_t time_us, uint64_t last) = 0;
};

}  // namespace kembar
