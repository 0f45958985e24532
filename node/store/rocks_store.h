// SPDX-License-Identifier: Apache-2.0
// rocks_store.h — the Store contract in a data directory. It uses RocksDB and syncs every Write.
//
// The node owns it. One directory belongs to one process at a time, and a second Open of it is
// refused. For thread-safety see store.h. A read sees a snapshot of the store, and never half a
// Write.
//
// Open refuses a damaged write-ahead log, manifest or family `meta`, and a directory in a newer
// format. A torn last write is not damage, because it was never reported as successful. The index
// is rebuilt from the log if necessary, which takes some seconds for a million records. Open does
// that, or leaves it to RebuildIndex. Meanwhile a log can be written, and its records can be read.
//
// Records that the disk has damaged leave a gap. Reading them fails, and everything else goes on.
//
// Within one Write a log may have many parts, but only the first may truncate (CHECKed). A Write
// needs memory for its frames, and a truncation some 100 bytes for each record that it removes.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/service/mutex.h"
#include "node/service/peer.h"
#include "node/store/format.h"
#include "node/store/lost_ends.h"
#include "replicator/base/cause.h"
#include "replicator/log/store.h"
#include "replicator/log/summary_store.h"

namespace kembar {

// The hint of every kCorrupt from here. A store does not know whether another site has a copy.
inline constexpr MsgPattern kDamageHint(
    "keep this directory, because it may be the last copy; see \"A disk with errors\" in the "
    "runbook");
inline Status DamagedLog(Msg what) {
  return Status(Code::kCorrupt, std::move(what), kDamageHint).Because(Cause::kDamagedLog);
}

struct RocksOptions {
  std::string dir;
  // The node that owns the directory. The name is stored at creation, and other nodes are refused.
  std::string node_name;      // the node that the directory must belong to; empty: not checked
  int64_t now_us = 0;         // wall clock, for created_us of a new directory
  std::string new_uuid = {};  // the node_uuid of a new directory; empty: a random one
  size_t block_cache_bytes = size_t{64} << 20;
  size_t write_buffer_bytes = size_t{128} << 20;  // one budget for all logs
  // A truncation copies records to quarantine in pieces of this size.
  size_t quarantine_chunk_bytes = size_t{4} << 20;
  bool salvage = false;  // give up what follows damage in the write-ahead log; see LostEnds
  // Open indexes at most so many records. The logs that need more wait for RebuildIndex.
  uint64_t index_at_open_max = UINT64_MAX;
};

class RocksDatabase;
struct RocksDatabaseOptions;
class IndexWriter;
class DatabaseRescue;
class DatabaseView;

class RocksStore final : public Store, public SummaryStore {
 public:
  // Creates the store if there is none. kUnavailable: it is in use. kCorrupt: see above. kInvalid:
  // it has a newer format. kPrecondition: it belongs to another node.
  static Result<std::unique_ptr<RocksStore>> Open(const RocksOptions& options);
  ~RocksStore() override;

  Status Write(std::span<const LogWrite> writes) override;
  Result<std::vector<std::string>> Logs() const override;
  Result<Recovered> Recover(const std::string& log) const override;
  Result<FrameBatch> Read(const std::string& log, uint64_t from, uint64_t to,
                          size_t bytes_max) const override;
  Status Pick(const std::string& log, std::span<const uint64_t> indices,
              const FrameVisitor& each) const override;
  Result<Digest> RootAt(const std::string& log, uint64_t size) const override;
  Result<Digest> TreeNode(const std::string& log, uint8_t level, uint64_t offset) const override;
  Status VisitStored(const std::string& log, uint64_t from, uint64_t to,
                     const StoredVisitor& each) const override;
  Result<std::map<uint64_t, std::string>> ControlFrames(const std::string& log, uint64_t from,
                                                        uint64_t to) const override;
  Result<std::vector<QuarantineInfo>> Quarantines(const std::string& log) const override;
  Result<std::vector<std::string>> QuarantinedFrames(const std::string& log, uint64_t id,
                                                     uint64_t from,
                                                     size_t bytes_max) const override;
  Result<std::vector<std::string>> Removed() const override;
  Status FinishRemoval(const std::string& log) override;  // also frees its space on the disk
  const std::string& node_uuid() const override { return node_uuid_; }
  int64_t created_us() const { return created_us_; }  // wall clock when the directory was created

  Status CheckIndexed(const std::string& log) const override;
  // While the index of this log is being made: how many records it has.
  std::optional<uint64_t> IndexedTo(const std::string& log) const;
  Status VisitItems(const std::string& log, const ItemRange& range,
                    const ItemVisitor& each) const override;
  Result<uint64_t> NewestIndexOf(const std::string& log, const std::string& package,
                                 const std::string& item, uint64_t as_of) const override;
  Status VisitPositions(const std::string& log, const PositionVisitor& each) const override;
  Result<uint64_t> FindPosition(const std::string& log, const std::string& source,
                                uint64_t position) const override;
  Result<SourcePosition> LastPosition(const std::string& log, const std::string& source,
                                      uint64_t as_of) const override;
  Status MarkStale() override;

  Result<std::optional<std::string>> GetSummary(const std::string& log,
                                                const std::string& key) const override;
  Status VisitSummaries(const std::string& log, const std::string& from,
                        const EntryVisitor& each) const override;
  Status PutSummaries(const std::string& log, const Entries& entries) override;
  Status DropSummaries(const std::string& log) override;
  Status SyncSummaries() override;

  // The identities of other nodes, by name. Any thread may call these, also during a Write.
  Result<std::map<std::string, PeerIdentity>> Peers() const;
  Status SavePeer(const std::string& name, const PeerIdentity& identity);

  // Fills a quarantine that comes from another store, with the frames from `first_index` on. It is
  // listed when its last frame is written.
  Status FillQuarantine(const std::string& log, const QuarantineInfo& info, uint64_t first_index,
                        const std::vector<std::string>& frames);

  // Reads every table of the store and compares it with its checksums. kCorrupt names the file.
  Status CheckFiles() const;
  // An error in RocksDB's background work (compaction, flush); empty: none. After an error, the
  // store accepts no more writes.
  std::string BackgroundError() const;

  // These deal with damage (record_repair.cc). Any thread may call them, also during a Write.

  // They look after the files of the log and of its index.
  DatabaseRescue& log_files() const { return *log_files_; }
  DatabaseRescue& index_files() const { return *index_files_; }
  // Some of the records that readers could not read since the last call, by log.
  std::map<std::string, std::set<uint64_t>> TakeUnreadable();
  // Writes these records again, durably. kPrecondition: the log has another root after them.
  Status RepairRecords(const LogWrite& write) EXCLUDES(writing_);
  // The records that could not be read when they were indexed: the first and last of each range.
  Result<std::map<uint64_t, uint64_t>> Unindexed(const std::string& log) const;
  // Indexes those of them that can be read now.
  Status IndexRepaired(const std::string& log) EXCLUDES(writing_);
  // Indexes the logs that Open has left, or all if the index has lost entries. Those that lack the
  // fewest records come first. kCancelled: `go_on` returned false, and the next call goes on from
  // there. One thread at a time may call this.
  Status RebuildIndex(const std::function<bool()>& go_on) EXCLUDES(writing_);
  // Whether Open has replaced an index that was damaged. Only the first call says so.
  bool TakeReplacedIndex() { return replaced_index_.exchange(false); }

  // Renames the data directory `dir` to `to`, which must not exist, durably. kUnavailable: in use.
  static Status MoveAside(const std::string& dir, const std::string& to);

  uint64_t DiskBytes() const;  // the size of all its files
  // Approximately how many of these bytes each log uses.
  Result<std::map<std::string, uint64_t>> LogBytes() const;
  Status Flush();  // moves the newest records into tables, where LogBytes measures them exactly

  const RocksDatabase* database() const { return db_.get(); }
  LostEnds* lost_ends() const { return lost_ends_.get(); }

 private:
  class WriteGroup;
  using Positions = decltype(Recovered::positions);

  RocksStore();
  Status CheckIdentity(const RocksOptions& options);
  Status NoteLostEnds(int64_t now_us);
  // `options` are those of the log's database.
  Status OpenIndex(RocksDatabaseOptions options, uint64_t records_max);
  Status FindEndOfIndex(const std::string& log);
  Status EmptyIndex() EXCLUDES(writing_);
  Status IndexLogs(uint64_t records_max, const std::function<bool()>& go_on) EXCLUDES(writing_);
  // Indexes some more records of a log. Returns false when none is left.
  Result<bool> IndexMore(const std::string& log) EXCLUDES(writing_);
  Status VisitStoredItems(const std::string& log, const ItemRange& range,
                          const ItemVisitor& each) const;
  Status OpenLog(const RocksDatabaseOptions& options);
  Status RecoverEnd(const DatabaseView& view, const std::string& log, Recovered* out) const;
  merkle::NodeReader Tree(const DatabaseView& view, const std::string& log,
                          uint64_t last_index) const;
  // Returns `status`, and remembers the record if it is damaged.
  Status Met(const std::string& log, uint64_t index, Status status) const;
  Result<Positions> LastPositions(const std::string& log) const;

  // Constant after Open.
  size_t quarantine_chunk_bytes_ = 0;
  std::unique_ptr<RocksDatabase> db_;
  std::unique_ptr<IndexWriter> index_;
  std::unique_ptr<DatabaseRescue> log_files_, index_files_;
  std::unique_ptr<LostEnds> lost_ends_;
  std::string node_uuid_;
  int64_t created_us_ = 0;

  std::atomic<bool> replaced_index_ = false;
  mutable std::atomic<uint64_t> none_removed_at_ = UINT64_MAX;  // a sequence number of `db_`
  mutable Mutex met_mutex_;
  mutable std::map<std::string, std::set<uint64_t>> met_ GUARDED_BY(met_mutex_);
  Mutex writing_;  // held during a Write, and while a repair needs a log that does not change
  std::atomic<uint64_t> cuts_ = 0;  // counts the truncations and removals, under `writing_`

  // Only the thread that calls Write uses these.
  std::map<std::string, LogEnd> ends_;  // the end of each log written so far; saves a read
  Status failed_;                       // once set, every Write returns it
};

}  // namespace kembar
