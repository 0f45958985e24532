// SPDX-License-Identifier: Apache-2.0
#include "node/store/rocks_store.h"

#include <algorithm>
#include <filesystem>

#include "node/service/log.h"
#include "node/service/random.h"
#include "node/store/index.h"
#include "node/store/log_scan.h"
#include "node/store/rescue.h"
#include "replicator/base/decimal.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;

const std::string kPeerPrefix = "peer:";
constexpr char kPeerProtocolPrefix[] = "peer-protocol:";

// The families of the log's database in which a log takes up space.
const Families kRecordFamilies = {Family::kLog, Family::kQuarantine};

// The index of the log's last record. kNotFound if that is below `needed`.
Result<uint64_t> LastIndexFrom(const DatabaseView& view, const std::string& log, uint64_t needed) {
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(view, Family::kMeta, keys::EndKey(log)));
  if (needed <= end.last_index) return end.last_index;
  return Status(Code::kNotFound, Msg("log {} has no index {}", {log, needed}));
}

// Moves the scan to the record with this index, whose hash must be the one that was stored with it.
Status SeekChecked(const std::string& log, uint64_t index, LogScan* scan) {
  scan->Seek(index);
  RETURN_IF_ERROR(scan->Decode(index).status());
  if (scan->HasItsLeaf()) return {};
  return CorruptAt(log, index, Msg("frame differs from its leaf hash"));
}

Status RecoverControl(const DatabaseView& view, const std::string& log, Recovered* out) {
  std::vector<EpochEntry> epochs;
  PrefixScan scan(view, Family::kMeta, keys::ControlPrefix(log));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    keys::Parser key(scan.rest());
    const uint64_t index = key.Number();
    if (!key.AtEnd() || index > out->last_index) {
      return CorruptAt(log, index, Msg("a control record beyond the log's end"));
    }
    ASSIGN_OR_RETURN(const RecordView record, CheckFrame(log, index, scan.value()));
    const Msg location = Msg("log {} index {}", {log, index});
    ASSIGN_OR_RETURN(out->control, DecodeControl(record.payload).Prepend(location));
    out->control_index = index;
    epochs.push_back(EntryOf(record.epoch, index, out->control));
  }
  RETURN_IF_ERROR(scan.status().Prepend(Msg("log {}", {log})));
  if (!EpochHistory::WellFormed(epochs)) {
    return CorruptAt(log, out->control_index, Msg("the epochs in the log do not grow"));
  }
  out->history = EpochHistory(std::move(epochs));
  out->log_uuid = out->control.log_uuid;
  return {};
}

}  // namespace

// ---- The directory -----------------------------------------------------------------------------

RocksStore::RocksStore() = default;
RocksStore::~RocksStore() = default;

Result<std::unique_ptr<RocksStore>> RocksStore::Open(const RocksOptions& options) {
  const RocksDatabaseOptions common{.dir = options.dir,
                                    .damage_hint = kDamageHint,
                                    .damage_cause = Cause::kDamagedLog,
                                    .cache = NewBlockCache(options.block_cache_bytes),
                                    .write_buffer_bytes = options.write_buffer_bytes};
  RocksDatabaseOptions of_log = common;
  of_log.families = {Family::kMeta, Family::kLog, Family::kQuarantine};
  of_log.env = ZeroAheadEnv();
  of_log.salvage = options.salvage;
  std::unique_ptr<RocksStore> store(new RocksStore());
  store->quarantine_chunk_bytes_ = options.quarantine_chunk_bytes;
  ASSIGN_OR_RETURN(store->lost_ends_,
                   LostEnds::BeforeRecovery(options.dir, options.salvage, options.now_us));
  RETURN_IF_ERROR(store->OpenLog(of_log));
  // This is asked before CheckIdentity, whose write may raise the sequence number.
  const bool lacks = store->lost_ends_->Lacks(store->db_->rocks()->GetLatestSequenceNumber());
  RETURN_IF_ERROR(store->CheckIdentity(options));
  if (lacks) RETURN_IF_ERROR(store->NoteLostEnds(options.now_us));
  RETURN_IF_ERROR(store->lost_ends_->BeginAt(store->db_->rocks()->GetLatestSequenceNumber()));
  Status indexed = store->OpenIndex(common, options.index_at_open_max);
  if (const Code code = indexed.code();
      code == Code::kCorrupt || code == Code::kIo || code == Code::kInvalid) {
    // An index that is damaged, stale or in another format is rebuilt. If the log is damaged, this
    // fails again. A missing format number is no damage: MarkStale deletes it on purpose.
    store->replaced_index_ = code == Code::kCorrupt && indexed.cause() != Cause::kNoFormatNumber;
    store->index_files_.reset();
    store->index_.reset();
    std::error_code error;
    fs::remove_all(options.dir + "/index", error);
    if (error) return FileError(Msg("delete {}/index", {options.dir}), error);
    indexed = store->OpenIndex(common, options.index_at_open_max);
  }
  RETURN_IF_ERROR(indexed.Prepend(Msg("create the index of {}", {options.dir})));
  return store;
}

Status RocksStore::NoteLostEnds(int64_t now_us) {
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, Logs());
  const DatabaseView view(*db_);
  std::map<std::string, uint64_t> last_indices;
  for (const std::string& log : logs) {
    ASSIGN_OR_RETURN(last_indices[log], LastIndexFrom(view, log, 0));
    LogError(
        "end_lost log={} last_index={} dir=\"{}\" cause=\"the write-ahead log lacks synced "
        "writes\"",
        log, last_indices[log], db_->dir());
  }
  return lost_ends_->Add(last_indices, now_us);
}

// A new directory gets its identity together with its format.
Status RocksStore::CheckIdentity(const RocksOptions& options) {
  rocksdb::WriteBatch identity;
  rocksdb::ColumnFamilyHandle* const meta = db_->family(Family::kMeta);
  identity.Put(meta, keys::NodeKey("node_uuid"),
               options.new_uuid.empty() ? RandomUuid() : options.new_uuid);
  identity.Put(meta, keys::NodeKey("born_us"), std::to_string(options.now_us));
  identity.Put(meta, keys::NodeKey("node_name"), options.node_name);
  RETURN_IF_ERROR(db_->CheckFormat(Family::kMeta, keys::NodeKey("format"), kLogFormat, identity));
  ASSIGN_OR_RETURN(const auto uuid, db_->Get(Family::kMeta, keys::NodeKey("node_uuid")));
  ASSIGN_OR_RETURN(const auto created, db_->Get(Family::kMeta, keys::NodeKey("born_us")));
  ASSIGN_OR_RETURN(const auto name, db_->Get(Family::kMeta, keys::NodeKey("node_name")));
  if (!uuid || !created) {
    return {Code::kCorrupt,
            Msg("data directory {} holds data but not a store's identity", {options.dir}),
            Msg("it belongs to another program, or files are missing")};
  }
  node_uuid_ = *uuid;
  if (!ReadNumber(*created, &created_us_)) created_us_ = 0;
  if (options.node_name.empty() || name == options.node_name) return {};
  return {
      Code::kPrecondition,
      Msg("data directory {} belongs to node {}, not to {}",
          {options.dir, name.value_or(""), options.node_name}),
      Msg("set node.data to the directory of {}, or to an empty one; a node's name does not change",
          {options.node_name})};
}

// The lock is held during the renaming, so that nobody opens the directory meanwhile.
Status RocksStore::MoveAside(const std::string& dir, const std::string& to) {
  std::error_code error;
  if (fs::is_symlink(dir, error)) {
    return {Code::kInvalid, Msg("data directory {} is a symbolic link", {dir}),
            Msg("name the directory itself in node.data")};
  }
  if (!fs::is_directory(dir, error)) {
    return {
        Code::kNotFound, Msg("data directory {} does not exist", {dir}),
        Msg("there is nothing to rebuild; without --rebuild the node starts as an empty mirror")};
  }
  // Damage may have taken some of these files, but hardly all.
  bool of_node = fs::is_empty(dir, error);
  for (const char* name : {"LOCK", "CURRENT", "IDENTITY", "written", "blobs/LOCK", "index/LOCK"})
    of_node = of_node || fs::exists(fs::path(dir) / name, error) || error;
  if (!of_node) {
    return {Code::kPrecondition, Msg("{} is not the data directory of a node", {dir}),
            Msg("nothing was changed; correct node.data")};
  }
  if (fs::exists(to, error))
    return {Code::kExists, Msg("{} exists already", {to}), Msg("try again")};
  ASSIGN_OR_RETURN(const auto lock, LockDirectory(dir));
  fs::rename(dir, to, error);
  if (error) return FileError(Msg("rename {} to {}", {dir, to}), error);
  return SyncParentDirectory(to);
}

Status RocksStore::CheckFiles() const {
  RETURN_IF_ERROR(db_->CheckFiles());
  return index_->db().CheckFiles();
}

std::string RocksStore::BackgroundError() const {
  Status error = db_->BackgroundError();
  if (error.ok()) error = index_->db().BackgroundError();
  return error.ok() ? "" : error.ToString();
}

Result<std::map<std::string, PeerIdentity>> RocksStore::Peers() const {
  std::map<std::string, PeerIdentity> peers;
  PrefixScan scan(*db_, Family::kMeta, keys::NodeKey(kPeerPrefix));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    const std::string_view value = scan.value();  // "CREATED_US UUID INSTITUTION"
    const size_t blank = value.find(' ');
    PeerIdentity identity;
    if (blank == value.npos || !ReadNumber(value.substr(0, blank), &identity.created_us)) {
      return DamagedLog(Msg("the identity of a peer is malformed"));
    }
    const std::string_view names = value.substr(blank + 1);
    const size_t end = std::min(names.find(' '), names.size());
    identity.uuid = names.substr(0, end);
    identity.institution = names.substr(std::min(end + 1, names.size()));
    peers.emplace(scan.rest(), std::move(identity));
  }
  RETURN_IF_ERROR(scan.status());
  PrefixScan protocols(*db_, Family::kMeta, keys::NodeKey(kPeerProtocolPrefix));
  for (protocols.SeekToFirst(); protocols.Valid(); protocols.Next()) {
    if (!ReadNumber(protocols.value(), &peers[std::string(protocols.rest())].protocol))
      return DamagedLog(Msg("the identity of a peer is malformed"));
  }
  RETURN_IF_ERROR(protocols.status());
  return peers;
}

Status RocksStore::SavePeer(const std::string& name, const PeerIdentity& identity) {
  rocksdb::WriteBatch batch;
  batch.Put(db_->family(Family::kMeta), keys::NodeKey(kPeerPrefix + name),
            std::to_string(identity.created_us) + " " + identity.uuid + " " + identity.institution);
  if (identity.protocol != 0) {
    batch.Put(db_->family(Family::kMeta), keys::NodeKey(kPeerProtocolPrefix + name),
              std::to_string(identity.protocol));
  }
  return db_->Write(&batch).Prepend(Msg("write the identity of peer {}", {name}));
}

Status RocksStore::FillQuarantine(const std::string& log, const QuarantineInfo& info,
                                  uint64_t first_index, const std::vector<std::string>& frames) {
  rocksdb::WriteBatch batch;
  uint64_t index = first_index;
  for (const std::string& frame : frames) {
    batch.Put(db_->family(Family::kQuarantine), keys::QuarantineKey(log, info.id, index++), frame);
  }
  if (index > info.last_index) {
    batch.Put(db_->family(Family::kMeta),
              keys::WithNumber(keys::QuarantineInfoPrefix(log), info.id),
              EncodeQuarantineInfo(info));
  }
  return db_->Write(&batch).Prepend(Msg("fill the quarantine of log {}", {log}));
}

// ---- Logs --------------------------------------------------------------------------------------

// Finds the end of a log. The stored end and the Merkle tree must agree, and no record may follow.
Status RocksStore::RecoverEnd(const DatabaseView& view, const std::string& log,
                              Recovered* out) const {
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(view, Family::kMeta, keys::EndKey(log)));
  LogScan scan(view, log);
  scan.SeekToLast();
  RETURN_IF_ERROR(scan.status().Prepend(Msg("log {}", {log})));
  const uint64_t stored = scan.Valid() ? scan.index() : 0;
  auto frontier = merkle::LoadFrontier(end.last_index, Tree(view, log, end.last_index));
  // The last records may be a gap. That is accepted if spare tree nodes still give the root.
  if (stored > end.last_index || (stored < end.last_index && !frontier.ok())) {
    return CorruptAt(log, stored,
                     Msg("this is the last stored record, but the log should end at index {}",
                         {end.last_index}));
  }
  ASSIGN_OR_RETURN(out->frontier, std::move(frontier));
  if (out->frontier.Root() != end.root) {
    return CorruptAt(log, stored,
                     Msg("the Merkle root over the log is not the one that was stored"));
  }
  out->last_index = end.last_index;
  // A lost record counts as the end of a batch, so that nothing acknowledged is ever cut off.
  if (stored < end.last_index) out->last_batch_end = end.last_index;
  // Goes back over the records of a last batch that is incomplete.
  for (uint64_t index = stored; index > 0; --index) {
    scan.Seek(index);
    const Result<RecordView> record = scan.Decode(index);
    if (Met(log, index, record.status()).code() != Code::kCorrupt) RETURN_IF_ERROR(record.status());
    if (record.ok() && index == stored) out->last_time_us = record->time_us;
    if (out->last_batch_end == 0 && (!record.ok() || record->batch_end)) {
      out->last_batch_end = index;
    }
    if (out->last_batch_end != 0) break;
  }
  return {};
}

Result<Recovered> RocksStore::Recover(const std::string& log) const {
  Recovered out;
  const Status read = index_->Read(log, [&]() -> Status {  // first, because the log may grow
    ASSIGN_OR_RETURN(out.positions, LastPositions(log));
    return {};
  });
  if (read.code() != Code::kUnavailable) RETURN_IF_ERROR(read);
  out.knows_positions = read.ok();
  if (!read.ok()) out.positions.clear();
  const DatabaseView view(*db_);
  ASSIGN_OR_RETURN(const auto hard, view.Get(Family::kMeta, keys::HardStateKey(log)));
  if (hard) {
    ASSIGN_OR_RETURN(out.hard, DecodeHardState(*hard).Prepend(Msg("log {}", {log})));
  }
  RETURN_IF_ERROR(RecoverEnd(view, log, &out));
  RETURN_IF_ERROR(RecoverControl(view, log, &out));
  return out;
}

Result<std::vector<std::string>> RocksStore::Logs() const {
  std::vector<std::string> logs;
  PrefixScan scan(*db_, Family::kMeta, "");
  // One seek per log: from any of its keys to the first key after them.
  for (scan.Seek("\x01"); scan.Valid(); scan.Seek(keys::PrefixEnd(keys::LogPrefix(logs.back())))) {
    keys::Parser parser(scan.key());
    logs.push_back(parser.Log());
    if (!parser.ok()) return Status(Code::kCorrupt, Msg("a key of family meta names no log"));
  }
  RETURN_IF_ERROR(scan.status());
  std::sort(logs.begin(), logs.end());  // keys are in order of length first
  return logs;
}

Result<FrameBatch> RocksStore::Read(const std::string& log, uint64_t from, uint64_t to,
                                    size_t bytes_max) const {
  if (from == 0 || to < from) return Status(Code::kInvalid, Msg("read of an empty range"));
  const DatabaseView view(*db_);
  ASSIGN_OR_RETURN(const uint64_t last, LastIndexFrom(view, log, from));
  ASSIGN_OR_RETURN(auto frontier, merkle::LoadFrontier(from - 1, Tree(view, log, last)));
  FrameBatch batch{.first_index = from, .prev_root = frontier.Root()};
  LogScan scan(view, log);
  for (uint64_t index = from; index <= std::min(to, last); ++index) {
    RETURN_IF_ERROR(Met(log, index, SeekChecked(log, index, &scan)));
    // The last hash of a record is the highest node that it completes, so nothing is hashed again.
    frontier.AppendKnown(
        DigestFromBytes(scan.hashes().substr(scan.hashes().size() - sizeof(Digest))));
    batch.frames.emplace_back(scan.frame());
    batch.bytes += batch.frames.back().size();
    if (batch.bytes >= bytes_max) break;
  }
  batch.root = frontier.Root();
  return batch;
}

Status RocksStore::Pick(const std::string& log, std::span<const uint64_t> indices,
                        const FrameVisitor& each) const {
  if (indices.empty()) return {};
  if (indices.front() == 0) return {Code::kInvalid, Msg("there is no record 0")};
  const DatabaseView view(*db_);
  RETURN_IF_ERROR(LastIndexFrom(view, log, indices.back()).status());
  LogScan scan(view, log);
  for (const uint64_t index : indices) {
    RETURN_IF_ERROR(Met(log, index, SeekChecked(log, index, &scan)));
    if (!each(index, scan.frame())) break;
  }
  return {};
}

Result<Digest> RocksStore::RootAt(const std::string& log, uint64_t size) const {
  const DatabaseView view(*db_);
  ASSIGN_OR_RETURN(const uint64_t last, LastIndexFrom(view, log, size));
  return merkle::RootAt(size, Tree(view, log, last));
}

Result<Digest> RocksStore::TreeNode(const std::string& log, uint8_t level, uint64_t offset) const {
  const DatabaseView view(*db_);
  ASSIGN_OR_RETURN(const uint64_t last, LastIndexFrom(view, log, 0));
  return Tree(view, log, last)(level, offset);
}

Status RocksStore::VisitStored(const std::string& log, uint64_t from, uint64_t to,
                               const StoredVisitor& each) const {
  const DatabaseView view(*db_);
  LogScan scan(view, log);
  for (uint64_t index = from; index <= to; ++index) {
    scan.Seek(index);
    RETURN_IF_ERROR(Met(log, index, scan.Expect(index)));
    if (!each(scan.frame(), scan.hashes())) break;
  }
  return {};
}

Result<std::vector<QuarantineInfo>> RocksStore::Quarantines(const std::string& log) const {
  std::vector<QuarantineInfo> infos;
  PrefixScan scan(*db_, Family::kMeta, keys::QuarantineInfoPrefix(log));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    keys::Parser id(scan.rest());
    ASSIGN_OR_RETURN(QuarantineInfo info, DecodeQuarantineInfo(scan.value()));
    info.id = id.Number();
    if (!id.AtEnd()) {
      return Status(Code::kCorrupt, Msg("log {}: a quarantine key is malformed", {log}));
    }
    infos.push_back(std::move(info));
  }
  RETURN_IF_ERROR(scan.status());
  return infos;
}

Result<std::vector<std::string>> RocksStore::QuarantinedFrames(const std::string& log, uint64_t id,
                                                               uint64_t from,
                                                               size_t bytes_max) const {
  const Msg name = Msg("quarantine {} of log {}", {id, log});
  const DatabaseView view(*db_);
  const std::string key = keys::WithNumber(keys::QuarantineInfoPrefix(log), id);
  ASSIGN_OR_RETURN(const auto value, view.Get(Family::kMeta, key));
  if (!value) return Status(Code::kNotFound, Msg("no {}", {name}));
  ASSIGN_OR_RETURN(const QuarantineInfo info, DecodeQuarantineInfo(*value));
  if (from > info.last_index) {
    return Status(Code::kNotFound, Msg("{} has no index {}", {name, from}));
  }
  std::vector<std::string> frames;
  size_t bytes = 0;
  PrefixScan scan(view, Family::kQuarantine, keys::LogPrefix(log));
  uint64_t index = std::max(from, info.first_index);
  for (scan.Seek(keys::QuarantineKey(log, id, index)); index <= info.last_index; ++index) {
    if (!scan.Valid() || scan.key() != keys::QuarantineKey(log, id, index)) {
      RETURN_IF_ERROR(scan.status().Prepend(name));
      return CorruptAt(log, index, Msg("the record is missing from quarantine"));
    }
    RETURN_IF_ERROR(CheckFrame(log, index, scan.value()).status().Prepend(name));
    frames.emplace_back(scan.value());
    bytes += frames.back().size();
    if (bytes >= bytes_max) break;
    scan.Next();
  }
  return frames;
}

Result<std::vector<std::string>> RocksStore::Removed() const {
  std::vector<std::string> logs;
  // An idle node asks this many times a second.
  const uint64_t written = db_->rocks()->GetLatestSequenceNumber();
  if (written == none_removed_at_) return logs;
  PrefixScan scan(*db_, Family::kMeta, keys::RemovedKey(""));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) logs.emplace_back(scan.rest());
  RETURN_IF_ERROR(scan.status());
  if (logs.empty()) none_removed_at_ = written;
  return logs;
}

// The key that lists the log as removed goes last, so that a crash repeats the removal.
Status RocksStore::FinishRemoval(const std::string& log) {
  const Msg doing = Msg("finish the removal of log {}", {log});
  RETURN_IF_ERROR(db_->Drop(kRecordFamilies, keys::LogPrefix(log)).Prepend(doing));
  RETURN_IF_ERROR(index_->db().Drop(kIndexFamilies, keys::LogPrefix(log)).Prepend(doing));
  RETURN_IF_ERROR(lost_ends_->Forget(log).Prepend(doing));
  rocksdb::WriteBatch batch;
  batch.Delete(db_->family(Family::kMeta), keys::RemovedKey(log));
  return db_->Write(&batch).Prepend(doing);
}

Status RocksStore::Flush() { return db_->Flush(); }

uint64_t RocksStore::DiskBytes() const {
  return DiskBytesAt(db_->dir()) + DiskBytesAt(index_->db().dir());
}

Result<std::map<std::string, uint64_t>> RocksStore::LogBytes() const {
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, Logs());
  std::map<std::string, uint64_t> sizes;
  for (const std::string& log : logs) {
    const std::string prefix = keys::LogPrefix(log);
    ASSIGN_OR_RETURN(const uint64_t records, db_->BytesOf(kRecordFamilies, prefix));
    ASSIGN_OR_RETURN(const uint64_t index, index_->db().BytesOf(kIndexFamilies, prefix));
    sizes[log] = records + index;
  }
  return sizes;
}

}  // namespace kembar
