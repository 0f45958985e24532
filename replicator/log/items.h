// SPDX-License-Identifier: Apache-2.0
// items.h — answers questions about items and single records from a store.
//
// Thread-safety: pure functions over a store, which may be read from any thread. A visitor is
// called while the store's iterator is open, so it should not take long. It returns false to stop.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/log/store.h"

namespace kembar {

// The version that a record creates. `record.kind` satisfies IsItem (CHECKed).
ItemVersion MakeItemVersion(const RecordView& record);
// The chunks of a document's record. A record that is no readable document has none.
std::vector<Digest> ChunksNamedBy(RecordKind kind, std::string_view item, std::string_view payload);

// Selects items and their versions. An empty field sets no condition.
struct ItemQuery {
  std::string package;         // exactly this package (also "-"); others are not read
  std::string package_prefix;  // packages whose name begins with this
  std::string item_prefix;
  uint64_t as_of = UINT64_MAX;  // versions up to this index; at most the commit index
  uint64_t versions_max = 1;    // how many versions of each item, from the newest
  bool brief = false;           // the visitor gets only some fields; see ItemRange::brief
  bool living = false;          // only items that are not deleted; see ItemRange::living
  bool exact = false;           // only the item whose whole name is `item_prefix`
  std::vector<std::string> names = {};  // instead of `item_prefix`; see HistoryQuery::names
};
// Visits the versions by package and item, the newest version first. Deletions are versions too.
Status ForEachVersion(const ItemIndex& index, const std::string& log, const ItemQuery& query,
                      const std::function<bool(const ItemVersion&)>& each);

// The latest version of one item, which may be a deletion. kInvalid: `package` or `item` is empty.
// kNotFound: the item had no version up to `as_of`.
Result<ItemVersion> FindItem(const ItemIndex& index, const std::string& log, uint64_t as_of,
                             const std::string& package, const std::string& item);

// A set of record indices. It needs one bit for each record of the log.
class IndexSet {
 public:
  void Add(uint64_t index);
  // Removes some of the lowest indices and returns them in ascending order. Empty: none is left.
  std::vector<uint64_t> TakeSome();

 private:
  std::vector<uint64_t> words_;
  size_t at_ = 0;
};
// The frames of these records, oldest first. They are read in the order in which they lie on the
// disk, each once, so this is the fast way to read many.
Status ForEachFrame(const LogStore& store, const std::string& log, IndexSet records,
                    const LogStore::FrameVisitor& each);
// The records of the versions that ForEachVersion would give, oldest first. Memory: one bit for
// each record of the log.
Status ForEachRecord(const Store& store, const std::string& log, const ItemQuery& query,
                     const std::function<bool(Record)>& each);

// Reads one record. kNotFound: `index` is beyond the end.
Result<Record> ReadRecord(const LogStore& store, const std::string& log, uint64_t index);

// The last record of the batch that `source` appended at `position`. kGap: it appended nothing
// there, or something other than `drafts`.
Result<uint64_t> FindBatch(const Store& store, const std::string& log, const std::string& source,
                           uint64_t position, const std::vector<Draft>& drafts);

// The index of the last record up to `last` that was appended at or before `time_us`; 0 if none. It
// reads some dozen records of a million. The time of a record is that of RecordTime. Records of a
// clock that was ahead count from the time when it was set back.
Result<uint64_t> IndexAtTime(const LogStore& store, const std::string& log, uint64_t last,
                             int64_t time_us);

}  // namespace kembar
