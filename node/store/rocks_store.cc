// SPDX-License-Identifier: Apache-2.0
// rocks_store.cc — see rocks_store.h.
#include "node/store/rocks_store.h"

#include <algorithm>

#include "node/store/codec.h"
#include "node/store/index.h"
#include "node/store/keys.h"
#include "node/store/log_scan.h"
#include "node/store/rocks_engine.h"
#include "node/store/rocks_open.h"
#include "node/store/view.h"
#include "node/store/writer.h"
#include "replicator/base/decimal.h"

namespace kembar {
namespace {

const std::string kPeerPrefix = "peer:";

// The families in which a log takes up space: all except kMeta, which is the first.
constexpr std::span kLargeFamilies = std::span(kFamilies).subspan(1);

// Checks the frame at `index`, to which the scan must point. It must be the record of that index,
// and its hash must be the one that was stored with it.
Status CheckStored(const std::string& log, uint64_t index, const LogScan& scan) {
  if (!scan.Valid() || scan.index() != index) {
    RETURN_IF_ERROR(scan.status().Prepend("log " + log + " index " + std::to_string(index)));
    return CorruptAt(log, index, "the record is missing");
  }
  RETURN_IF_ERROR(CheckFrame(log, index, scan.frame()).status());
  if (scan.hashes().starts_with(AsBytes(merkle::HashLeaf(scan.frame())))) return Status::Ok();
  return CorruptAt(log, index, "frame differs from its leaf hash");
}

}  // namespace

RocksStore::RocksStore(std::unique_ptr<RocksEngine> engine, size_t quarantine_chunk_bytes)
    : engine_(std::move(engine)),
      index_(std::make_unique<IndexWriter>(*engine_)),
      writer_(std::make_unique<RocksWriter>(*engine_, index_.get(), quarantine_chunk_bytes)) {}

// If the index can't be stored, the next start reads the log again.
RocksStore::~RocksStore() { index_->Store().IgnoreError(); }

Result<std::unique_ptr<RocksStore>> RocksStore::Open(const RocksOptions& options) {
  ASSIGN_OR_RETURN(auto engine, RocksEngine::Open(options));
  std::unique_ptr<RocksStore> store(
      new RocksStore(std::move(engine), options.quarantine_chunk_bytes));
  Status indexed = store->OpenIndex(options);
  if (indexed.code() == Code::kCorrupt || indexed.code() == Code::kIo) {
    // If only the index is damaged, it can be rebuilt. If the log is damaged, this fails again.
    store->index_->Forget();
    RETURN_IF_ERROR(store->engine_->DeleteIndex());
    indexed = store->OpenIndex(options);
  }
  RETURN_IF_ERROR(indexed.Prepend("create the index of " + options.dir));
  return store;
}

const std::string& RocksStore::node_uuid() const { return engine_->node_uuid(); }

int64_t RocksStore::born_us() const { return engine_->born_us(); }

Status RocksStore::CheckFiles() const {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  options.readahead_size = size_t{1} << 20;
  for (const Family family : {Family::kLog, Family::kItems}) {
    RETURN_IF_ERROR(RocksEngine::Map(engine_->db(family)->VerifyChecksum(options),
                                     "check the files of " + engine_->dir()));
  }
  return {};
}

std::string RocksStore::BackgroundError() const { return engine_->BackgroundError(); }

Result<std::map<std::string, PeerIdentity>> RocksStore::Peers() const {
  std::map<std::string, PeerIdentity> peers;
  const View view(*engine_);
  PrefixScan scan(view, Family::kMeta, keys::NodeKey(kPeerPrefix));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    const std::string_view value = scan.value();
    const size_t blank = value.find(' ');
    PeerIdentity identity;
    if (blank == value.npos || !ReadNumber(value.substr(0, blank), &identity.born_us)) {
      return Status(Code::kCorrupt, "the identity of a peer is malformed", kRebuildHint);
    }
    const std::string_view names = value.substr(blank + 1);
    const size_t end = std::min(names.find(' '), names.size());
    identity.uuid = names.substr(0, end);
    identity.institution = names.substr(std::min(end + 1, names.size()));
    peers.emplace(scan.rest(), std::move(identity));
  }
  RETURN_IF_ERROR(scan.status());
  return peers;
}

Status RocksStore::SavePeer(const std::string& name, const PeerIdentity& identity) {
  return RocksEngine::Map(
      engine_->db()->Put(
          Synced(), engine_->family(Family::kMeta), keys::NodeKey(kPeerPrefix + name),
          std::to_string(identity.born_us) + " " + identity.uuid + " " + identity.institution),
      "write the identity of peer " + name);
}

Status RocksStore::Write(std::span<const LogWrite> writes) { return writer_->Write(writes); }

Result<std::vector<std::string>> RocksStore::Logs() const {
  std::vector<std::string> logs;
  const View view(*engine_);
  PrefixScan scan(view, Family::kMeta, "");
  // One seek per log: from any of its keys to the first key after them.
  for (scan.Seek("\x01"); scan.Valid(); scan.Seek(keys::PrefixEnd(keys::LogPrefix(logs.back())))) {
    keys::Parser parser(scan.key());
    logs.push_back(parser.Log());
    if (!parser.ok()) return Status(Code::kCorrupt, "a key of family meta names no log");
  }
  RETURN_IF_ERROR(scan.status());
  std::sort(logs.begin(), logs.end());  // keys are in order of length first
  return logs;
}

Result<FrameBatch> RocksStore::Read(const std::string& log, uint64_t from, uint64_t to,
                                    size_t bytes_max) const {
  if (from == 0 || to < from) return Status(Code::kInvalid, "read of an empty range");
  const View view(*engine_);
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(view, log));
  if (from > end.last_index) {
    return Status(Code::kNotFound, "log " + log + " has no index " + std::to_string(from));
  }
  to = std::min(to, end.last_index);
  ASSIGN_OR_RETURN(merkle::Frontier frontier,
                   merkle::LoadFrontier(from - 1, TreeReader(view, log, end)));
  FrameBatch batch{.first_index = from, .prev_root = frontier.Root()};
  LogScan scan(view, log);
  scan.Seek(from);
  for (uint64_t index = from; index <= to; ++index, scan.Next()) {
    RETURN_IF_ERROR(CheckStored(log, index, scan));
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
  if (indices.empty()) return Status::Ok();
  const View view(*engine_);
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(view, log));
  if (indices.front() == 0) return {Code::kInvalid, "there is no record 0"};
  if (indices.back() > end.last_index) {
    return {Code::kNotFound, "log " + log + " has no index " + std::to_string(indices.back())};
  }
  LogScan scan(view, log);
  for (const uint64_t index : indices) {
    scan.Seek(index);
    RETURN_IF_ERROR(CheckStored(log, index, scan));
    if (!each(index, scan.frame())) break;
  }
  return Status::Ok();
}

Result<Digest> RocksStore::RootAt(const std::string& log, uint64_t size) const {
  const View view(*engine_);
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(view, log));
  if (size > end.last_index) {
    return Status(Code::kNotFound, "log " + log + " has no index " + std::to_string(size));
  }
  return merkle::RootAt(size, TreeReader(view, log, end));
}

Result<Digest> RocksStore::TreeNode(const std::string& log, uint8_t level, uint64_t offset) const {
  const View view(*engine_);
  ASSIGN_OR_RETURN(const LogEnd end, ReadEnd(view, log));
  return TreeReader(view, log, end)(level, offset);
}

Status RocksStore::VisitStored(const std::string& log, uint64_t from, uint64_t to,
                               const StoredVisitor& each) const {
  const View view(*engine_);
  LogScan scan(view, log);
  scan.Seek(from);
  for (uint64_t index = from; index <= to; ++index, scan.Next()) {
    RETURN_IF_ERROR(scan.status().Prepend("log " + log));
    if (!scan.Valid() || scan.index() != index || scan.hashes().empty()) {
      return CorruptAt(log, index, "the record is missing");
    }
    if (!each(scan.frame(), scan.hashes())) break;
  }
  return {};
}

Result<std::vector<QuarantineInfo>> RocksStore::Quarantines(const std::string& log) const {
  std::vector<QuarantineInfo> infos;
  const View view(*engine_);
  PrefixScan scan(view, Family::kMeta, keys::QuarantineInfoPrefix(log));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    keys::Parser id(scan.rest());
    ASSIGN_OR_RETURN(QuarantineInfo info, DecodeQuarantineInfo(scan.value()));
    info.id = id.Number();
    if (!id.AtEnd()) {
      return Status(Code::kCorrupt, "log " + log + ": a quarantine key is malformed");
    }
    infos.push_back(std::move(info));
  }
  RETURN_IF_ERROR(scan.status());
  return infos;
}

Result<std::vector<std::string>> RocksStore::QuarantinedFrames(const std::string& log, uint64_t id,
                                                               uint64_t from,
                                                               size_t bytes_max) const {
  const std::string name = "quarantine " + std::to_string(id) + " of log " + log;
  const View view(*engine_);
  ASSIGN_OR_RETURN(const auto value, view.Get(Family::kMeta, keys::QuarantineInfoKey(log, id)));
  if (!value) return Status(Code::kNotFound, "no " + name);
  ASSIGN_OR_RETURN(const QuarantineInfo info, DecodeQuarantineInfo(*value));
  if (from > info.last_index) {
    return Status(Code::kNotFound, name + " has no index " + std::to_string(from));
  }
  std::vector<std::string> frames;
  size_t bytes = 0;
  PrefixScan scan(view, Family::kQuarantine, keys::QuarantinePrefix(log, id));
  uint64_t index = std::max(from, info.first_index);
  for (scan.Seek(keys::QuarantineKey(log, id, index)); index <= info.last_index; ++index) {
    if (!scan.Valid() || scan.key() != keys::QuarantineKey(log, id, index)) {
      RETURN_IF_ERROR(scan.status().Prepend(name));
      return CorruptAt(log, index, "the record is missing from quarantine");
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
  const View view(*engine_);
  PrefixScan scan(view, Family::kMeta, keys::RemovedKey(""));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) logs.emplace_back(scan.rest());
  RETURN_IF_ERROR(scan.status());
  return logs;
}

Status RocksStore::FinishRemoval(const std::string& log) {
  for (const Family family : kLargeFamilies) {
    RETURN_IF_ERROR(RocksEngine::Map(
        DropKeys(engine_->db(family), engine_->family(family), keys::LogPrefix(log),
                 family >= Family::kItems ? Unlogged() : Synced()),
        "free the space of log " + log));
  }
  return RocksEngine::Map(
      engine_->db()->Delete(Synced(), engine_->family(Family::kMeta), keys::RemovedKey(log)),
      "finish the removal of log " + log);
}

Result<uint64_t> RocksStore::FreeBytes() const { return FreeBytesAt(engine_->dir()); }

uint64_t RocksStore::DiskBytes() const {
  return DiskBytesAt(engine_->dir()) + DiskBytesAt(engine_->index_dir());
}

Result<std::map<std::string, uint64_t>> RocksStore::LogBytes() const {
  ASSIGN_OR_RETURN(const std::vector<std::string> logs, Logs());
  std::vector<std::pair<std::string, std::string>> keys;
  std::vector<rocksdb::Range> ranges;
  keys.reserve(logs.size());
  ranges.reserve(logs.size());
  for (const std::string& log : logs) {
    const std::string prefix = keys::LogPrefix(log);
    keys.emplace_back(prefix, keys::PrefixEnd(prefix));
  }
  for (const auto& [begin, end] : keys) ranges.emplace_back(begin, end);
  rocksdb::SizeApproximationOptions options;
  options.include_memtables = true;
  std::map<std::string, uint64_t> sizes;
  std::vector<uint64_t> found(logs.size());
  for (const Family family : kLargeFamilies) {
    RETURN_IF_ERROR(RocksEngine::Map(
        engine_->db(family)->GetApproximateSizes(options, engine_->family(family), ranges.data(),
                                                 static_cast<int>(ranges.size()), found.data()),
        "measure the logs"));
    for (size_t i = 0; i < logs.size(); ++i) sizes[logs[i]] += found[i];
  }
  return sizes;
}

}  // namespace kembar
