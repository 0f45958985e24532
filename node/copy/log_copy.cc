// SPDX-License-Identifier: Apache-2.0
#include "node/copy/log_copy.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstdio>
#include <filesystem>
#include <sstream>

#include "node/service/files.h"
#include "replicator/base/bytes.h"
#include "replicator/log/items.h"
#include "replicator/log/record.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

constexpr size_t kSizeBytes = 4;
constexpr MsgPattern kDamagedHint("export the log into an empty directory");
// Format 1 states no number. Its export could write a new root over damaged records, so its LOG.end
// vouches for nothing.
constexpr uint64_t kCopyFormat = 2;

// No frame begins with this byte.
constexpr char kGapTag = '\xff';
constexpr size_t kGapHeaderBytes = 1 + 2 * sizeof(uint64_t);

// So that we read from the disk, and not what an export has just written.
void DropCachedPages(const Fd& file) { posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED); }

}  // namespace

Status LogCopy::OpenFile(const std::string& path, bool write, File* file) {
  const int flags = (write ? O_RDWR | O_CREAT : O_RDONLY) | O_CLOEXEC;
  *file = {.path = path, .fd = Fd(open(path.c_str(), flags, 0600))};
  return file->fd.ok() ? Status() : SystemError(Msg("open {}", {path}));
}

Result<FileStamp> LogCopy::StampOf(const File& file) {
  struct stat facts {};
  if (fstat(file.fd.get(), &facts) != 0) return SystemError(Msg("read {}", {file.path}));
  const auto ns = [](const timespec& time) {
    return static_cast<int64_t>(static_cast<uint64_t>(time.tv_sec) * 1'000'000'000 +
                                static_cast<uint64_t>(time.tv_nsec));
  };
  return FileStamp{static_cast<uint64_t>(facts.st_size), ns(facts.st_mtim), ns(facts.st_ctim)};
}

// An interrupted export may leave an incomplete part at the end.
Status LogCopy::Cut(File* file) {
  if (!file->cut && ftruncate(file->fd.get(), static_cast<off_t>(file->bytes)) != 0) {
    return SystemError(Msg("cut {}", {file->path}));
  }
  file->cut = true;
  return {};
}

Status LogCopy::ReadParts(const File& file, uint64_t* at, const Part& each) {
  const int fd = file.fd.get();
  for (std::string part;;) {
    const uint64_t begin = *at + kSizeBytes;
    ASSIGN_OR_RETURN(bool whole, ReadAt(fd, file.path, *at, kSizeBytes, &part));
    if (!whole) return {};
    const uint64_t size = ReadBigEndian64(std::string(kSizeBytes, '\0') + part);
    if (size > kAppendBytesMax) {
      return {Code::kCorrupt, Msg("{} is damaged at byte {}", {file.path, *at}), kDamagedHint};
    }
    ASSIGN_OR_RETURN(whole, ReadAt(fd, file.path, begin, size, &part));
    if (!whole) return {};
    RETURN_IF_ERROR(each(part, begin));
    *at = begin + size;
  }
}

Status LogCopy::ForEachPart(Fd file, const std::string& path,
                            const std::function<Status(std::string_view part)>& each) {
  uint64_t at = 0;
  return ReadParts({.path = path, .fd = std::move(file)}, &at,
                   [&each](std::string_view part, uint64_t) { return each(part); });
}

Status LogCopy::AddPart(File* file, std::string_view part, const Digest& digest) {
  RETURN_IF_ERROR(Cut(file));
  std::string bytes;
  AppendBigEndian32(&bytes, static_cast<uint32_t>(part.size()));
  bytes.append(part);
  RETURN_IF_ERROR(WriteAt(file->fd.get(), file->path, file->bytes, bytes));
  file->bytes += bytes.size();
  file->added = Sha256({AsBytes(file->added), AsBytes(digest)});
  return {};
}

Result<LogCopy> LogCopy::OpenUnread(const std::string& dir, const std::string& log, bool write) {
  std::error_code error;
  if (write) std::filesystem::create_directories(dir, error);
  if (error) return Status(Code::kIo, Msg("create {}: {}", {dir, ErrnoMsg(error.value())}));
  LogCopy copy;
  copy.end_path_ = dir + "/" + log + ".end";
  copy.summary_path_ = dir + "/" + log + ".summary";
  copy.erased_path_ = dir + "/" + log + ".released";
  std::string word;
  std::istringstream(ContentOrNothing(copy.end_path_)) >> copy.end_records_ >> copy.end_root_ >>
      word >> copy.end_format_;
  if (copy.end_format_ > kCopyFormat) {
    return Status(Code::kPrecondition,
                  Msg("{} states format {}, and this program knows formats up to {}",
                      {copy.end_path_, copy.end_format_, kCopyFormat}),
                  Msg("use a newer kembarctl"));
  }
  RETURN_IF_ERROR(OpenFile(dir + "/" + log + ".records", write, &copy.records_));
  RETURN_IF_ERROR(OpenFile(dir + "/" + log + ".chunks", write, &copy.chunks_));
  return copy;
}

Status LogCopy::ReadWhole(bool write) {
  const auto read = [write](File* file, const Part& each) {
    DropCachedPages(file->fd);
    const Status done = ReadParts(*file, &file->bytes, each);
    file->added_at = file->bytes;
    // An export takes all that follows the damage from the node again.
    return write && done.code() == Code::kCorrupt ? Status() : done;
  };
  RETURN_IF_ERROR(
      read(&records_, [this](std::string_view frame, uint64_t) { return TakeRecord(frame); }));
  return read(&chunks_, [this](std::string_view bytes, uint64_t begin) {
    held_[Sha256({bytes})] = {begin, bytes.size()};
    return Status();
  });
}

Result<LogCopy> LogCopy::Open(const std::string& dir, const std::string& log, bool write) {
  ASSIGN_OR_RETURN(LogCopy copy, OpenUnread(dir, log, write));
  RETURN_IF_ERROR(copy.ReadWhole(write));
  return copy;
}

Result<LogCopy> LogCopy::Resume(const std::string& dir, const std::string& log, int64_t now_us) {
  ASSIGN_OR_RETURN(LogCopy copy, OpenUnread(dir, log, /*write=*/true));
  ASSIGN_OR_RETURN(const FileStamp records_stamp, StampOf(copy.records_));
  ASSIGN_OR_RETURN(const FileStamp chunks_stamp, StampOf(copy.chunks_));
  std::optional<CopySummary> summary = DecodeCopySummary(ContentOrNothing(copy.summary_path_));
  if (!summary || !IsSummaryFresh(*summary, now_us) || summary->records != records_stamp ||
      summary->chunks != chunks_stamp || copy.end_format_ != kCopyFormat ||
      summary->tree.size() != copy.end_records_ || ToHex(summary->tree.Root()) != copy.end_root_) {
    RETURN_IF_ERROR(copy.ReadWhole(/*write=*/true));
    return copy;
  }
  copy.records_.added_at = copy.records_.bytes = records_stamp.bytes;
  copy.chunks_.added_at = copy.chunks_.bytes = chunks_stamp.bytes;
  copy.read_whole_us_ = summary->read_whole_us;
  copy.tree_at_end_ = copy.tree_ = summary->tree;
  copy.last_leaf_ = summary->last_leaf;
  copy.root_known_ = summary->root_known;
  copy.gaps_ = std::move(summary->gaps);
  copy.erased_ = std::move(summary->erased);
  copy.named_.insert(summary->missing.begin(), summary->missing.end());
  copy.held_before_ = std::move(summary->held);
  return copy;
}

// Without an edge, zeros stand for it, and the root only shows whether the copy has changed.
Status LogCopy::TakeGap(std::string_view part) {
  Status damaged(Code::kCorrupt,
                 Msg("the gap after record {} in {} is damaged", {records(), records_.path}),
                 kDamagedHint);
  if (part.size() < kGapHeaderBytes) return damaged;
  const uint64_t first = ReadBigEndian64(part.substr(1, sizeof(uint64_t)));
  const uint64_t last = ReadBigEndian64(part.substr(1 + sizeof(uint64_t), sizeof(uint64_t)));
  std::string_view edge = part.substr(kGapHeaderBytes);
  // A tree with `last` leaves has one full subtree for each set bit of that number.
  const size_t edge_bytes = static_cast<size_t>(std::popcount(last)) * sizeof(Digest);
  if (first != records() + 1 || last < first || (!edge.empty() && edge.size() != edge_bytes))
    return damaged;
  if (edge.empty()) root_known_ = false;
  const auto next_hash = [&edge](uint8_t, uint64_t) -> Result<Digest> {
    if (edge.empty()) return Digest{};
    const Digest hash = DigestFromBytes(edge.substr(0, sizeof(Digest)));
    edge.remove_prefix(sizeof(Digest));
    return hash;
  };
  ASSIGN_OR_RETURN(tree_, merkle::LoadFrontier(last, next_hash));
  gaps_[first] = last;
  if (records() == end_records_) tree_at_end_ = tree_;
  return {};
}

Status LogCopy::TakeRecord(std::string_view frame) {
  if (frame.starts_with(kGapTag)) return TakeGap(frame);
  const Result<RecordView> record = ViewRecord(frame);
  if (!record.ok() || record->index != records() + 1) {
    return {Code::kCorrupt, Msg("record {} in {} is damaged", {records() + 1, records_.path}),
            kDamagedHint};
  }
  if (!IsLeftOut(record->index)) {
    const std::vector<Digest> chunks = ChunksNamedBy(record->kind, record->item, record->payload);
    named_.insert(chunks.begin(), chunks.end());
  }
  std::vector<merkle::Node> completed;
  last_leaf_ = merkle::HashLeaf(frame);
  tree_.Append(last_leaf_, &completed);
  // An export that was interrupted may have left more records after the end.
  if (records() == end_records_) tree_at_end_ = tree_;
  return {};
}

std::vector<Digest> LogCopy::Missing() const {
  std::vector<Digest> missing;
  std::copy_if(named_.begin(), named_.end(), std::back_inserter(missing),
               [this](const Digest& digest) { return !Holds(digest); });
  return missing;
}

bool LogCopy::Holds(const Digest& chunk) const {
  return held_.contains(chunk) || std::ranges::binary_search(held_before_, chunk);
}

Status LogCopy::LeaveOut(const ErasedPuts& erased) {
  std::set<uint64_t> puts;
  for (const auto& put : erased) puts.insert(puts.end(), put.first);
  if (puts == erased_) return {};
  erased_ = std::move(puts);
  named_.clear();
  held_erased_.clear();
  RETURN_IF_ERROR(ForEachRecord([this](std::string_view frame) -> Status {
    ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
    const std::vector<Digest> chunks = ChunksNamedBy(record.kind, record.item, record.payload);
    (IsLeftOut(record.index) ? held_erased_ : named_).insert(chunks.begin(), chunks.end());
    return {};
  }));
  std::erase_if(held_erased_,
                [this](const Digest& chunk) { return named_.contains(chunk) || !Holds(chunk); });
  return {};
}

Status LogCopy::NoteErased(const ErasedPuts& erased) const {
  std::set<std::string_view> ids;
  for (const auto& put : erased) ids.insert(put.second);
  std::string lines;
  for (const std::string_view id : ids) lines.append(id).append("\n");
  if (lines == ContentOrNothing(erased_path_)) return {};
  return lines.empty() ? DeleteDurably(erased_path_) : WriteFile(erased_path_, lines);
}

Status LogCopy::LeaveOutErased() {
  ASSIGN_OR_RETURN(const std::string lines, ReadFileIfAny(erased_path_));
  if (lines.empty() || Missing().empty()) return {};
  ErasureOrders orders{std::vector<NoteKey>()};
  RETURN_IF_ERROR(ReadErasures(&orders));
  ErasedPuts erased;
  std::istringstream ids(lines);
  for (std::string id; ids >> id;) {
    const ErasureEntry* const entry = orders.Find(id);
    if (entry == nullptr) continue;  // an interrupted export has not come to it
    for (const uint64_t put : entry->order.puts) erased.emplace(put, id);
  }
  return LeaveOut(erased);
}

Status LogCopy::ReadErasures(ErasureOrders* orders) {
  return ForEachRecord([orders](std::string_view frame) -> Status {
    ASSIGN_OR_RETURN(const RecordView record, ViewRecord(frame));
    orders->Take(record);
    return {};
  });
}

// `theirs` is the node's Merkle tree. It begins at LOG.end if the copy still matches that, or else
// at the first record. Equal roots prove the copy sound. Unequal ones mean damage or another
// history, and only a damaged copy may be replaced.
Result<bool> LogCopy::CheckAgainst(
    const std::function<Status(uint64_t from, const EachFrame& each)>& read) {
  const bool whole = CheckEnd().ok();
  const uint64_t last = std::max(records(), end_records_);
  merkle::Frontier theirs = whole && end_format_ == kCopyFormat ? tree_at_end_ : merkle::Frontier();
  if (theirs.size() == last) return false;
  bool same_end = false, same_last = false, same_root = false;
  RETURN_IF_ERROR(read(theirs.size() + 1, [&](std::string_view frame) {
    const Digest leaf = merkle::HashLeaf(frame);
    std::vector<merkle::Node> completed;
    theirs.Append(leaf, &completed);
    if (theirs.size() == end_records_) same_end = ToHex(theirs.Root()) == end_root_;
    if (theirs.size() == last && records() == last) {
      same_last = leaf == last_leaf_;
      same_root = theirs.Root() == root();
    }
    return theirs.size() < last;
  }));
  if (theirs.size() < last) return CopyAheadOfNode();
  if (same_root) return false;
  // Two logs that share a record share all before it. So the copy is only damaged if its last
  // record is the node's, or if it fails its own LOG.end while the node matches that. Otherwise it
  // may be the last copy of another history.
  if (!same_last && (whole || !same_end)) {
    return Status(Code::kDiverged, Msg("{} holds another history of the log", {records_.path}),
                  kDamagedHint);
  }
  RETURN_IF_ERROR(BeginAgain());
  return true;
}

Status LogCopy::BeginAgain() {
  replaced_ = records_.path;
  // An interrupted export may have left a file of this name. It is not opened, because it may be a
  // link.
  const std::string path = replaced_ + ".kembar-new";
  RETURN_IF_ERROR(DeleteDurably(path));
  records_ = {.path = path,
              .fd = Fd(open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600))};
  if (!records_.fd.ok()) return SystemError(Msg("open {}", {path}));
  tree_ = {};
  named_.clear();
  gaps_.clear();
  root_known_ = true;
  return {};
}

Status LogCopy::CheckLast(std::string_view frame) const {
  if (merkle::HashLeaf(frame) == last_leaf_) return {};
  return {Code::kDiverged, Msg("{} holds another history of the log", {records_.path}),
          kDamagedHint};
}

Status LogCopy::AddRecord(std::string_view frame) {
  RETURN_IF_ERROR(TakeRecord(frame));
  return AddPart(&records_, frame, Sha256({frame}));
}

Status LogCopy::AddGap(uint64_t last_index, std::string_view edge) {
  std::string part(1, kGapTag);
  AppendBigEndian64(&part, records() + 1);
  AppendBigEndian64(&part, last_index);
  return AddRecord(part.append(edge));
}

Result<bool> LogCopy::BeginWithoutGaps() {
  if (!root_known_ || !CheckEnd().ok()) return false;
  fills_gaps_ = true;
  tree_at_end_ = {};
  RETURN_IF_ERROR(BeginAgain());
  return true;
}

Status LogCopy::AddChunk(std::string_view chunk) { return AddChunk(Sha256({chunk}), chunk); }

Status LogCopy::AddChunk(const Digest& digest, std::string_view chunk) {
  constexpr uint64_t kWriteBackBytes = uint64_t{16} << 20;
  if (Holds(digest)) return {};
  const uint64_t before = chunks_.bytes;
  RETURN_IF_ERROR(AddPart(&chunks_, chunk, digest));
  held_[digest] = {chunks_.bytes - chunk.size(), chunk.size()};
  // The disk works while more chunks come, so that Sync is short. Sync reports its errors.
  if (before / kWriteBackBytes != chunks_.bytes / kWriteBackBytes) {
    sync_file_range(chunks_.fd.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
  }
  return {};
}

// LOG.end is the commit record, so it is written last. A rewritten LOG.records replaces the old
// file by an atomic rename, and only if it has at least the records that the last export had.
Status LogCopy::Sync() {
  for (File* file : {&records_, &chunks_}) {
    RETURN_IF_ERROR(Cut(file));
    if (fsync(file->fd.get()) != 0) return SystemError(Msg("sync {}", {file->path}));
  }
  if (!replaced_.empty()) {
    if (records() < end_records_) return CopyAheadOfNode();
    if (fills_gaps_ && !CheckEnd().ok()) {
      return {Code::kDiverged, Msg("{} holds another history of the log", {replaced_}),
              kDamagedHint};
    }
    if (std::rename(records_.path.c_str(), replaced_.c_str()) != 0)
      return SystemError(Msg("replace {}", {replaced_}));
    records_.path = std::exchange(replaced_, {});
  }
  return WriteFile(end_path_, std::to_string(records()) + " " + ToHex(root()) + "\nformat " +
                                  std::to_string(kCopyFormat) + "\n");
}

// The next export trusts the summary instead of reading the files. So it is written only after the
// disk has given back what was added: the hash chain of the parts must come out as in AddPart.
Status LogCopy::ReadBack(int64_t now_us) {
  for (const File* file : {&records_, &chunks_}) {
    DropCachedPages(file->fd);
    Digest found{};
    uint64_t at = file->added_at;
    const Status read = ReadParts(*file, &at, [&found](std::string_view part, uint64_t) {
      found = Sha256({AsBytes(found), AsBytes(Sha256({part}))});
      return Status();
    });
    if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);
    if (at != file->bytes || found != file->added) {
      return {Code::kCorrupt, Msg("{} does not hold what was written to it", {file->path}),
              Msg("use another disk")};
    }
  }
  CopySummary summary;
  summary.read_whole_us = read_whole_us_.value_or(now_us);
  ASSIGN_OR_RETURN(summary.records, StampOf(records_));
  ASSIGN_OR_RETURN(summary.chunks, StampOf(chunks_));
  summary.tree = tree_;
  summary.last_leaf = last_leaf_;
  summary.root_known = root_known_;
  summary.gaps = gaps_;
  summary.erased = erased_;
  summary.missing = Missing();
  summary.held.reserve(held_before_.size() + held_.size());
  // Merges the two sorted lists.
  auto older = held_before_.cbegin();
  for (const auto& added : held_) {
    const auto next = std::lower_bound(older, held_before_.cend(), added.first);
    summary.held.insert(summary.held.end(), std::exchange(older, next), next);
    summary.held.push_back(added.first);
  }
  summary.held.insert(summary.held.end(), older, held_before_.cend());
  return WriteFile(summary_path_, EncodeCopySummary(summary));
}

Status LogCopy::CheckEnd() const {
  if (end_root_.empty()) {
    return {Code::kCorrupt,
            Msg("{} cannot be read: no export into this copy has finished", {end_path_})};
  }
  if (records() >= end_records_ && ToHex(tree_at_end_.Root()) == end_root_) return {};
  return {Code::kCorrupt, Msg("{} was cut or changed: it has {} of {} records",
                              {records_.path, std::min(records(), end_records_), end_records_})};
}

Status LogCopy::ForEachRecord(const std::function<Status(std::string_view frame)>& each) {
  uint64_t at = 0;
  return ReadParts(records_, &at, [&](std::string_view frame, uint64_t) {
    return frame.starts_with(kGapTag) ? Status() : each(frame);
  });
}

Result<std::string> LogCopy::ReadChunk(const Digest& digest) const {
  const auto held = held_.find(digest);
  if (held == held_.end())
    return Status(Code::kNotFound, Msg("the copy lacks chunk {}", {ToHex(digest)}));
  const auto& [begin, size] = held->second;
  std::string chunk;
  ASSIGN_OR_RETURN(const bool whole, ReadAt(chunks_.fd.get(), chunks_.path, begin, size, &chunk));
  if (whole && Sha256({chunk}) == digest) return chunk;
  return Status(Code::kCorrupt, Msg("chunk {} in {} is damaged", {ToHex(digest), chunks_.path}));
}

Status CopyAheadOfNode() {
  return {
      Code::kPrecondition, Msg("the copy has more records than the node has committed"),
      Msg("use a site that is in sync; if a failover has lost records, use an empty directory")};
}

}  // namespace kembar
