// SPDX-License-Identifier: Apache-2.0
// log_copy.h — a copy of a log in files, for a third place or for an office that leaves a hub.
//
// A directory holds of each log:
//   LOG.records   its committed records, as frames (replicator/log/record.h), from the first one on
//   LOG.chunks    the contents of its documents, each chunk once
//   LOG.end       how many records the last finished export had, their Merkle root, and the format
//   LOG.released  the erasure orders that the maker of the copy has checked, if there are any
//   LOG.summary   what the next export needs to know of the first two files (copy_summary.h)
// The first two files are lists of parts. Each part follows its size (four bytes, big-endian).
// A gap in LOG.records stands for records that no site could read (docs/internals/formats.md). Its
// *edge* lists the roots of the full Merkle subtrees at its end, from which the tree continues.
// A later export adds what is new, and an interrupted one continues. LOG.end reveals damage, and
// then an export rewrites LOG.records. Records refer to chunks by their SHA-256.
//
// Thread-safety: none; used by one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/copy/copy_summary.h"
#include "node/service/fd.h"
#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/log/erasure_orders.h"
#include "replicator/log/merkle.h"

namespace kembar {

class LogCopy {
 public:
  // Reads the whole copy from the disk and checks it. `write` allows adding to the copy, and
  // creates the directory and its files if necessary. kCorrupt: the records cannot be read, and
  // `write` is not set. A damaged chunk counts as missing. Open changes no byte of a copy.
  static Result<LogCopy> Open(const std::string& dir, const std::string& log, bool write);
  // Opens the copy for adding to it. It is not read, if its summary is fresh and nobody has written
  // to its files since. ReadChunk then finds only the chunks that are added.
  static Result<LogCopy> Resume(const std::string& dir, const std::string& log, int64_t now_us);
  // When the whole copy was last read. Nothing: this object has read it.
  std::optional<int64_t> read_whole_us() const { return read_whole_us_; }

  uint64_t records() const { return tree_.size(); }
  Digest root() const { return tree_.Root(); }
  uint64_t bytes() const { return records_.bytes + chunks_.bytes; }
  // The first and the last index of each gap.
  const std::map<uint64_t, uint64_t>& gaps() const { return gaps_; }
  // Returns the chunks that documents in the records refer to, but that the copy lacks.
  std::vector<Digest> Missing() const;
  bool Holds(const Digest& chunk) const;

  // Says that the contents of these puts are gone on purpose, so that they are not missing. It
  // reads the records again, if they are other puts than before.
  Status LeaveOut(const ErasedPuts& erased);
  // Writes the ids of these orders into LOG.released. One site alone could write any record, so a
  // reader believes no other order.
  Status NoteErased(const ErasedPuts& erased) const;
  // For a reader: if chunks are missing, it leaves out the puts of the orders in LOG.released.
  Status LeaveOutErased();
  // Gives all records to `orders`.
  Status ReadErasures(ErasureOrders* orders);
  bool IsLeftOut(uint64_t put) const { return erased_.contains(put); }
  // The chunks that the copy holds, and that LeaveOut has found to belong to erased puts only.
  const std::set<Digest>& held_erased() const { return held_erased_; }

  // Call this before records are added. It compares the records that LOG.end does not vouch for
  // with those of a node. `read` passes the node's frames from an index on, until `each` returns
  // false. True: the copy was damaged and is empty now; its old records stay on the disk until
  // Sync. kPrecondition, kDiverged: the node cannot replace what the copy has or had.
  using EachFrame = std::function<bool(std::string_view frame)>;
  Result<bool> CheckAgainst(
      const std::function<Status(uint64_t from, const EachFrame& each)>& read);
  // Checks a node's record with the index records(). kDiverged: the copy ends with another record.
  Status CheckLast(std::string_view frame) const;
  // Adds the next record. Its index must be records() + 1.
  Status AddRecord(std::string_view frame);
  // Adds a gap up to this index. `edge` is that of the Merkle tree there; empty: it is not known.
  Status AddGap(uint64_t last_index, std::string_view edge);
  // Empties a copy that has gaps, so that it can be made whole. Its records stay on the disk until
  // Sync, which refuses other records than the copy had. False: that could not be checked.
  Result<bool> BeginWithoutGaps();
  Status AddChunk(std::string_view chunk);
  // The same for a caller that has checked the digest. A chunk that the copy holds is skipped.
  Status AddChunk(const Digest& digest, std::string_view chunk);
  // Writes LOG.end. Returns when everything is on the disk.
  Status Sync();
  // Call this after Sync. It reads what was added back from the disk, and then writes the summary.
  // kCorrupt: the disk has other bytes.
  Status ReadBack(int64_t now_us);
  // kCorrupt: the copy lacks records that the last finished export had, or has others. The result
  // describes the files as Open has found them.
  Status CheckEnd() const;

  // Calls `each` with every record, in order, and skips gaps. Its first error ends the reading.
  Status ForEachRecord(const std::function<Status(std::string_view frame)>& each);
  // kNotFound: the copy lacks the chunk. kCorrupt: the chunk has changed since Open.
  Result<std::string> ReadChunk(const Digest& digest) const;
  // Reads one of the first two files by itself, and checks nothing. `path` is for messages.
  static Status ForEachPart(Fd file, const std::string& path,
                            const std::function<Status(std::string_view part)>& each);

 private:
  struct File {
    std::string path;
    Fd fd;
    uint64_t bytes = 0;     // the size of the file without an incomplete part at its end
    bool cut = false;       // the file was cut to that size
    uint64_t added_at = 0;  // where the parts begin that this object has added
    Digest added{};         // stands for all these parts
  };
  using Part = std::function<Status(std::string_view part, uint64_t offset)>;

  static Result<LogCopy> OpenUnread(const std::string& dir, const std::string& log, bool write);
  static Status OpenFile(const std::string& path, bool write, File* file);
  static Result<FileStamp> StampOf(const File& file);
  // Reads the parts from the offset `*at` on, and moves it past each one that `each` has taken.
  static Status ReadParts(const File& file, uint64_t* at, const Part& each);
  static Status Cut(File* file);
  static Status AddPart(File* file, std::string_view part, const Digest& digest);
  Status ReadWhole(bool write);
  Status TakeRecord(std::string_view frame);
  Status TakeGap(std::string_view part);
  Status BeginAgain();

  std::string end_path_, summary_path_, erased_path_;
  uint64_t end_records_ = 0;      // the number of records that LOG.end states
  std::string end_root_;          // the Merkle root that LOG.end states
  uint64_t end_format_ = 0;       // the format that LOG.end states; 0: none
  merkle::Frontier tree_at_end_;  // the tree of the first end_records_ records
  std::string replaced_;  // the path of the damaged file whose place records_ takes; empty: none
  File records_;
  File chunks_;
  merkle::Frontier tree_;
  Digest last_leaf_{};  // the hash of the last record
  std::map<uint64_t, uint64_t> gaps_;
  bool root_known_ = true;  // false: the edge of a gap is missing, and the root is not the log's
  bool fills_gaps_ = false;
  std::optional<int64_t> read_whole_us_;
  std::set<uint64_t> erased_;
  std::set<Digest> held_erased_;
  std::set<Digest> named_;           // after Resume, without those that the copy held already
  std::vector<Digest> held_before_;  // sorted: the chunks that the summary lists
  std::map<Digest, std::pair<uint64_t, size_t>> held_;  // where each chunk begins, and its size
};

// The error for a node that lacks records of the copy.
Status CopyAheadOfNode();

}  // namespace kembar
