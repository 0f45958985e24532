// SPDX-License-Identifier: Apache-2.0
#include "node/store/wal.h"

#include <rocksdb/file_system.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <set>
#include <utility>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "replicator/base/bytes.h"
#include "replicator/base/msg.h"

namespace kembar {
namespace {

constexpr size_t kBlockBytes = 32768;
constexpr size_t kHeaderBytes = 7;  // crc32c, length, type
// The size of the smallest batch: sequence number and count.
constexpr size_t kBatchHeaderBytes = 12;
constexpr size_t kSectorBytes = 512;  // what a disk writes wholly or not at all
enum Fragment : uint8_t { kFull = 1, kFirst = 2, kMiddle = 3, kLast = 4 };

// `before` is the checksum of the bytes that come before these.
uint32_t Crc32c(std::string_view bytes, uint32_t before = 0) {
  static const auto kTable = [] {
    std::array<uint32_t, 256> table{};
    for (uint32_t i = 0; i < 256; ++i) {
      uint32_t crc = i;
      for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x82f63b78u : 0);
      table[i] = crc;
    }
    return table;
  }();
  uint32_t crc = ~before;
  for (char c : bytes) crc = (crc >> 8) ^ kTable[(crc ^ static_cast<unsigned char>(c)) & 0xff];
  return ~crc;
}

// RocksDB stores its checksums masked.
uint32_t Unmasked(uint32_t masked) {
  const uint32_t rotated = masked - 0xa282ead8u;
  return (rotated >> 17) | (rotated << 15);
}

bool AllZero(std::string_view bytes) {
  return std::all_of(bytes.begin(), bytes.end(), [](char c) { return c == '\0'; });
}

// The whole fragment at the beginning of `rest`; size 0 if there is none.
struct Piece {
  uint8_t type = 0;
  size_t size = 0;  // with its header
};

Piece ParsePiece(std::string_view rest) {
  if (rest.size() < kHeaderBytes) return {};
  ByteReader reader(rest);
  uint32_t masked = reader.U32();
  size_t length = reader.U8();
  length |= static_cast<size_t>(reader.U8()) << 8;
  uint8_t type = reader.U8();
  if (type < kFull || type > kLast || rest.size() < kHeaderBytes + length) return {};
  if (Crc32c(rest.substr(kHeaderBytes - 1, 1 + length)) != Unmasked(masked)) return {};
  return {type, kHeaderBytes + length};
}

// Whether the fragment at the beginning of `rest` has arrived wholly, and only its length is wrong.
bool HasWrongLength(std::string_view rest) {
  if (rest.size() < kHeaderBytes) return false;
  const uint32_t stated = Unmasked(ByteReader(rest).U32());
  uint32_t crc = 0;
  for (size_t at = kHeaderBytes - 1; at < rest.size(); ++at) {
    crc = Crc32c(rest.substr(at, 1), crc);
    if (crc == stated) return true;
  }
  return false;
}

// Follows one file block by block.
class Scanner {
 public:
  void Block(std::string_view block) {
    size_t at = 0;
    while (!damaged_ && at < block.size()) at = Step(block, at);
    if (damaged_) ScanBehind(block, at);
    offset_ += block.size();
  }

  // Whether the file has only whole writes. Zeros may follow: space that was allocated in advance.
  bool whole() const { return !in_write_ && zeros_; }
  uint64_t damaged_at() const { return damaged_ ? damaged_at_ : write_at_; }
  // Whether the last write is torn: nothing valid follows, and it lacks sectors or is cut short.
  bool torn() const { return !follows_ && (!damaged_ || missing_); }
  // Whether any whole write has data. The batch with which a recovery begins a file has none.
  bool has_data() const { return has_data_; }

 private:
  // Reads one fragment and returns where the next begins.
  size_t Step(std::string_view block, size_t at) {
    std::string_view rest = block.substr(at);
    if (rest.size() < kHeaderBytes && block.size() == kBlockBytes && AllZero(rest)) {
      return block.size();  // too little space for another header
    }
    Piece piece = ParsePiece(rest);
    bool begins = piece.type == kFull || piece.type == kFirst;
    // A write must begin exactly when none is open. A fragment that is whole except for its length
    // is damage, even if that length makes it look torn.
    if (piece.size == 0 || begins == in_write_) {
      damaged_ = true;
      damaged_at_ = in_write_ ? write_at_ : offset_ + at;
      missing_ = LacksSector(block, at) && !HasWrongLength(rest);
      return at;
    }
    if (begins) write_at_ = offset_ + at;
    in_write_ = piece.type == kFirst || piece.type == kMiddle;
    const bool is_empty = piece.type == kFull && piece.size == kHeaderBytes + kBatchHeaderBytes;
    if (!in_write_ && !is_empty) has_data_ = true;
    return at + piece.size;
  }

  // Whether a part of the fragment at `at` has not reached the disk. Zeros after the fragment prove
  // nothing, because they are written in advance (ZeroAheadEnv).
  static bool LacksSector(std::string_view block, size_t at) {
    ByteReader header(block.substr(at));
    header.U32();
    size_t end = at + kHeaderBytes + header.U8();
    end += size_t{header.U8()} << 8;
    if (end > block.size() && block.size() < kBlockBytes) return true;
    for (size_t size = 0; at < std::min(end, block.size()); at += size) {
      size = kSectorBytes - at % kSectorBytes;
      if (AllZero(block.substr(at, size))) return true;
    }
    return false;
  }

  // Searches the data after the damage for the beginning of another write.
  void ScanBehind(std::string_view block, size_t from) {
    zeros_ = zeros_ && AllZero(block.substr(from));
    for (size_t at = from; at < block.size() && !follows_ && !zeros_; ++at) {
      Piece piece = ParsePiece(block.substr(at));
      // A first fragment always fills its block. Anything else only looks like one by chance.
      follows_ = (piece.type == kFull && piece.size >= kHeaderBytes + kBatchHeaderBytes) ||
                 (piece.type == kFirst && at + piece.size == kBlockBytes);
    }
  }

  uint64_t offset_ = 0;    // the offset of the current block
  bool in_write_ = false;  // a write has begun and not ended
  uint64_t write_at_ = 0;  // where it began
  bool has_data_ = false;
  bool damaged_ = false;
  uint64_t damaged_at_ = 0;
  bool missing_ = false;  // the damaged fragment lacks a sector
  bool follows_ = false;  // another write begins after the damage
  bool zeros_ = true;     // there is no damage, or only zeros from there on
};

Result<Scanner> ScanWal(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return Status(Code::kIo, Msg("open {} failed", {path}));
  Scanner scanner;
  std::string block(kBlockBytes, '\0');
  while (file) {
    file.read(block.data(), static_cast<std::streamsize>(block.size()));
    scanner.Block(std::string_view(block).substr(0, static_cast<size_t>(file.gcount())));
  }
  if (file.bad()) return Status(Code::kIo, Msg("read {} failed", {path}));
  return scanner;
}

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

constexpr uint64_t kZerosAheadBytes = uint64_t{256} << 10;
// For larger writes, the zeros would cost more than they save.
constexpr size_t kSmallWriteBytes = size_t{16} << 10;

// RocksDB cuts the remaining zeros off when it closes the file.
class ZeroAheadFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  ZeroAheadFile(std::unique_ptr<FSWritableFile> file, const std::string& path)
      : FSWritableFileOwnerWrapper(std::move(file)),
        fd_(::open(path.c_str(), O_WRONLY | O_CLOEXEC)) {}

  using FSWritableFileOwnerWrapper::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    IOStatus status = target()->Append(data, options, debug);
    const uint64_t end = GetFileSize(options, debug);
    if (status.ok() && data.size() <= kSmallWriteBytes && end >= zeros_to_) WriteZeros(end);
    return status;
  }

 private:
  // If this fails, the log is only slower. One page is written at a time: otherwise the kernel
  // would cache the zeros in large units, and each sync would have to walk a whole unit.
  void WriteZeros(uint64_t from) {
    static constexpr std::array<char, 4096> kPage{};
    for (zeros_to_ = from; zeros_to_ < from + kZerosAheadBytes;) {
      const size_t size = kPage.size() - zeros_to_ % kPage.size();
      if (::pwrite(fd_.get(), kPage.data(), size, static_cast<off_t>(zeros_to_)) < 0) return;
      zeros_to_ += size;
    }
  }

  const Fd fd_;
  uint64_t zeros_to_ = 0;
};

class ZeroAheadFiles final : public rocksdb::FileSystemWrapper {
 public:
  ZeroAheadFiles() : FileSystemWrapper(Default()) {}
  const char* Name() const override { return "kembar.ZeroAhead"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok() && path.ends_with(".log"))
      *file = std::make_unique<ZeroAheadFile>(std::move(*file), path);
    return status;
  }
};

}  // namespace

Result<std::vector<TornWrite>> CheckWals(const std::string& dir) {
  std::set<std::pair<size_t, std::string>> files;  // by length first, because names are numbers
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(dir, error)) {
    if (entry.path().extension() != ".log" || entry.file_size(error) == 0) continue;
    files.emplace(entry.path().native().size(), entry.path());
  }
  if (error) return Status(Code::kIo, Msg("list {}: {}", {dir, ErrnoMsg(error.value())}));
  // A recovery begins a new file, and CutOff comes afterwards. It may crash in between.
  // So the files are read from the newest on, and one may be torn only if no newer one has data.
  std::vector<TornWrite> torn;
  bool data_follows = false;
  for (auto newest = files.rbegin(); newest != files.rend(); ++newest) {
    ASSIGN_OR_RETURN(const Scanner file, ScanWal(newest->second));
    if (!file.whole() && (data_follows || !file.torn())) {
      return Status(
          Code::kCorrupt,
          Msg("write-ahead log {} is damaged at byte {}, and a crash cannot have caused that",
              {newest->second, file.damaged_at()}));
    }
    if (!file.whole()) torn.push_back({newest->second, file.damaged_at()});
    data_follows = data_follows || file.has_data();
  }
  return torn;
}

Status CutOff(const TornWrite& torn) {
  const Fd file(::open(torn.path.c_str(), O_WRONLY | O_CLOEXEC));
  // RocksDB has deleted it. A power cut must not bring it back.
  if (!file.ok() && errno == ENOENT) return SyncParentDirectory(torn.path);
  if (!file.ok() || ::ftruncate(file.get(), static_cast<off_t>(torn.offset)) != 0)
    return SystemError(Msg("cut {}", {torn.path}));
  return ::fsync(file.get()) == 0 ? Status() : SystemError(Msg("sync {}", {torn.path}));
}

rocksdb::WalFilter::WalProcessingOption WalContinuity::LogRecordFound(
    unsigned long long /*log_number*/, const std::string& file, const rocksdb::WriteBatch& batch,
    rocksdb::WriteBatch* /*new_batch*/, bool* /*batch_changed*/) {
  // A batch begins with the sequence number of its first operation, little-endian.
  const uint64_t sequence = ByteReader(batch.Data()).U64();
  if (next_sequence_ != 0 && sequence != next_sequence_) {
    if (hole_.empty()) {
      hole_ = Msg("write-ahead log {} continues at operation {}, but {} was expected",
                  {file, sequence, next_sequence_})
                  .English();
    }
    return WalProcessingOption::kCorruptedRecord;
  }
  next_sequence_ = sequence + batch.Count();
  return WalProcessingOption::kContinueProcessing;
}

rocksdb::Env* ZeroAheadEnv() {
  static rocksdb::Env* const kEnv =
      rocksdb::NewCompositeEnv(std::make_shared<ZeroAheadFiles>()).release();
  return kEnv;
}

}  // namespace kembar
