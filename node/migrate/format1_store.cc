// SPDX-License-Identifier: Apache-2.0
#include "node/migrate/format1_store.h"

#include <filesystem>

#include "node/store/format.h"
#include "replicator/base/decimal.h"

namespace kembar::format1 {
namespace {

constexpr MsgPattern kDamagedLogHint(
    "keep this directory, which is not changed. If the other site could be migrated and holds the "
    "whole log, move this directory away and start the node: it fetches everything from there");
constexpr MsgPattern kDamagedChunksHint(
    "if the other site holds the documents, move the folder blobs away and repeat the command; "
    "the documents are fetched from there. If not, restore that folder from a backup");

Result<std::unique_ptr<RocksDatabase>> OpenToRead(const std::string& dir, Families families,
                                                  MsgPattern hint) {
  return RocksDatabase::Open({.dir = dir,
                              .families = std::move(families),
                              .damage_hint = hint,
                              .cache = rocksdb::NewLRUCache(size_t{16} << 20),
                              .write_buffer_bytes = size_t{64} << 20,
                              .open_files_max = 256,
                              .use = DatabaseUse::kRead});
}

}  // namespace

Result<Record> DecodeFrame(std::string_view frame) {
  ByteReader in(frame);
  const uint8_t version = in.U8();
  Record record;
  record.index = in.U64();
  record.epoch = in.U64();
  record.time_us = in.I64();
  const uint8_t kind = in.U8();
  const uint8_t flags = in.U8();
  record.kind = static_cast<RecordKind>(kind);
  record.batch_end = flags == 1;
  record.position = in.Varint();
  bool fits = true;
  const auto text = [&](size_t bytes_max) {
    const std::string_view bytes = in.Str();
    fits = fits && bytes.size() <= bytes_max;
    return std::string(bytes);
  };
  for (std::string* field :
       {&record.source, &record.package, &record.item, &record.title, &record.value}) {
    *field = text(kNameBytesMax);
  }
  if (version == 2) record.unit = text(kNameBytesMax);
  record.payload = text(kPayloadBytesMax);
  const bool known = (version == 1 || version == 2) && kind != 0 && flags <= 1;
  if (known && fits && record.index != 0 && in.AtEnd()) return record;
  return Status(Code::kCorrupt, Msg("it is not a frame of format 1"));
}

Result<OldStore> OldStore::Open(const std::string& dir) {
  OldStore store;
  ASSIGN_OR_RETURN(store.log_, OpenToRead(dir, {Family::kMeta, Family::kLog, Family::kQuarantine},
                                          kDamagedLogHint));
  std::error_code error;
  const bool has_chunks = std::filesystem::exists(dir + "/blobs", error);
  if (error) return FileError(Msg("look at {}/blobs", {dir}), error);
  if (!has_chunks) return store;
  ASSIGN_OR_RETURN(store.chunks_,
                   OpenToRead(dir + "/blobs", {Family::kChunks}, kDamagedChunksHint));
  return store;
}

Status OldStore::Damaged(const Msg& what) const {
  return {Code::kCorrupt, Msg("data directory {}: {}", {log_->dir(), what}), kDamagedLogHint};
}

Result<std::string> OldStore::NodeValue(const char* name) const {
  ASSIGN_OR_RETURN(const auto value, log_->Get(Family::kMeta, keys::NodeKey(name)));
  return value.value_or("");
}

Result<std::string> OldStore::NodeName() const { return NodeValue("node_name"); }

Result<int64_t> OldStore::CreatedUs() const {
  ASSIGN_OR_RETURN(const std::string text, NodeValue("born_us"));
  int64_t created_us = 0;
  if (text.empty() || ReadNumber(text, &created_us)) return created_us;
  return Damaged(Msg("the time of its creation is malformed"));
}

Result<std::map<std::string, int64_t>> OldStore::Peers() const {
  std::map<std::string, int64_t> peers;
  PrefixScan scan(*log_, Family::kMeta, keys::NodeKey("peer:"));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    const std::string_view created = scan.value().substr(0, scan.value().find(' '));
    if (ReadNumber(created, &peers[std::string(scan.rest())])) continue;
    return Damaged(Msg("the identity of a peer is malformed"));
  }
  RETURN_IF_ERROR(scan.status());
  return peers;
}

Result<std::vector<std::string>> OldStore::Logs() const {
  std::vector<std::string> logs;
  PrefixScan scan(*log_, Family::kMeta, "");
  // The keys of the node itself begin with a zero byte.
  for (scan.Seek("\x01"); scan.Valid(); scan.Seek(keys::PrefixEnd(keys::LogPrefix(logs.back())))) {
    keys::Parser key(scan.key());
    logs.push_back(key.Log());
    if (!key.ok()) return Damaged(Msg("the name of a log is malformed"));
  }
  RETURN_IF_ERROR(scan.status());
  return logs;
}

// u8 version | u64 promised_epoch | str promised_to | u64 seen_epoch | u64 commit_index |
// u64 must_reach | str alarm | u64 alarm_index, if version is 2 | what peers have acknowledged
Result<Promises> OldStore::PromisesOf(const std::string& log) const {
  ASSIGN_OR_RETURN(const auto bytes, log_->Get(Family::kMeta, keys::HardStateKey(log)));
  Promises promises;
  if (!bytes) return promises;
  ByteReader in(*bytes);
  const uint8_t version = in.U8();
  HardState& hard = promises.hard;
  hard.promised_epoch = in.U64();
  hard.promised_to = in.Str();
  hard.seen_epoch = in.U64();
  hard.commit_index = in.U64();
  promises.must_reach = in.U64();
  hard.alarm = in.Str();
  if (version == 2) hard.alarm_index = in.U64();
  if (in.ok() && (version == 1 || version == 2)) return promises;
  return Damaged(Msg("the hard state of log {} is malformed", {log}));
}

Status OldStore::VisitLog(const std::string& log, const Visitor& each) const {
  ASSIGN_OR_RETURN(const auto stored, log_->Get(Family::kMeta, keys::EndKey(log)));
  LogEnd end{.last_index = 0, .root = merkle::EmptyRoot()};
  if (stored) {
    ASSIGN_OR_RETURN(end, DecodeLogEnd(*stored).Prepend(Msg("log {}", {log})));
  }
  merkle::Frontier frontier;
  std::vector<merkle::Node> nodes;
  PrefixScan scan(*log_, Family::kLog, keys::LogPrefix(log));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    nodes.clear();
    frontier.Append(merkle::HashLeaf(scan.value()), &nodes);
    Result<Record> record = DecodeFrame(scan.value());
    if (!record.ok() || record->index != frontier.size()) {
      return Damaged(Msg("record {} of log {} is missing or malformed", {frontier.size(), log}));
    }
    RETURN_IF_ERROR(each(*std::move(record)));
  }
  RETURN_IF_ERROR(scan.status().Prepend(Msg("after record {} of log {}", {frontier.size(), log})));
  if (end == LogEnd{frontier.size(), frontier.Root()}) return {};
  return Damaged(Msg("the records of log {} do not give its Merkle root", {log}));
}

Result<Record> OldStore::Read(const std::string& log, uint64_t index) const {
  ASSIGN_OR_RETURN(const auto frame, log_->Get(Family::kLog, keys::LogKey(log, index)));
  return DecodeFrame(frame.value_or("")).Prepend(Msg("record {}", {index}));
}

Result<std::vector<QuarantineInfo>> OldStore::Quarantines(const std::string& log) const {
  std::vector<QuarantineInfo> all;
  PrefixScan scan(*log_, Family::kMeta, keys::QuarantineInfoPrefix(log));
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    ASSIGN_OR_RETURN(all.emplace_back(),
                     DecodeQuarantineInfo(scan.value()).Prepend(Msg("log {}", {log})));
    all.back().id = scan.Number();
  }
  RETURN_IF_ERROR(scan.status());
  return all;
}

Status OldStore::VisitQuarantine(const std::string& log, const QuarantineInfo& info,
                                 const Visitor& each) const {
  for (uint64_t index = info.first_index; index <= info.last_index; ++index) {
    ASSIGN_OR_RETURN(const auto frame,
                     log_->Get(Family::kQuarantine, keys::QuarantineKey(log, info.id, index)));
    Result<Record> record = DecodeFrame(frame.value_or(""));
    if (!record.ok() || record->index != index) {
      return Damaged(Msg("record {} in quarantine {} of log {} is missing or malformed",
                         {index, info.id, log}));
    }
    RETURN_IF_ERROR(each(*std::move(record)));
  }
  return {};
}

Result<std::optional<std::string>> OldStore::Chunk(const Digest& digest) const {
  const std::optional<std::string> none;
  if (chunks_ == nullptr) return none;
  auto chunk = chunks_->Get(Family::kChunks, std::string(AsBytes(digest)));
  if (chunk.status().code() == Code::kCorrupt) return none;
  if (chunk.ok() && chunk->has_value() && Sha256({**chunk}) != digest) return none;
  return chunk;
}

}  // namespace kembar::format1
