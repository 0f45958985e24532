// SPDX-License-Identifier: Apache-2.0
#include "tools/common/sql/spill_file.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "node/service/disk.h"
#include "node/service/files.h"

namespace kembar::sql {
namespace {

// PostgreSQL may use the same disk. It keeps this much, which is its default for the WAL.
constexpr uint64_t kScratchLeavesBytes = uint64_t{1} << 30;
constexpr uint64_t kScratchCheckBytes = uint64_t{16} << 20;

}  // namespace

size_t SpillFile::Add(std::string bytes) {
  const bool fits = bytes.size() <= memory_left_;
  if (fits) memory_left_ -= bytes.size();
  if (!fits && trouble_.ok()) trouble_ = Write(bytes);
  if (fits || !trouble_.ok()) {
    blocks_.push_back({.bytes = std::move(bytes)});
  } else {
    blocks_.push_back({.bytes = {}, .at = file_bytes_, .size = bytes.size()});
    file_bytes_ += bytes.size();
  }
  return blocks_.size() - 1;
}

Status SpillFile::Write(std::string_view bytes) {
  if (!file_.ok()) {
    const char* const wanted = std::getenv("TMPDIR");
    folder_ = wanted != nullptr ? wanted : "/var/tmp";
    std::string path = folder_ + "/kembar-rows-XXXXXX";
    file_ = Fd(mkostemp(path.data(), O_CLOEXEC));
    if (!file_.ok() || unlink(path.c_str()) != 0) return SystemError(Msg::Plain(folder_));
  }
  if (file_bytes_ + bytes.size() > checked_bytes_) {
    const uint64_t more = bytes.size() + kScratchCheckBytes;
    ASSIGN_OR_RETURN(const FileSystemSpace disk, MeasureDisk(folder_));
    if (disk.free_bytes < kScratchLeavesBytes + more) {
      return {Code::kFull, Msg("{} has too little free space for a temporary file", {folder_})};
    }
    checked_bytes_ = file_bytes_ + more;
  }
  return WriteAt(file_.get(), folder_, file_bytes_, bytes);
}

Result<std::string_view> SpillFile::Read(size_t block) {
  const Block& wanted = blocks_.at(block);
  if (wanted.size == 0) return std::string_view(wanted.bytes);
  ASSIGN_OR_RETURN(const bool whole, ReadAt(file_.get(), folder_, wanted.at, wanted.size, &read_));
  if (!whole) return Status(Code::kIo, Msg("a temporary file in {} was cut short", {folder_}));
  return std::string_view(read_);
}

SpillPiles::SpillPiles(size_t count, uint64_t memory_bytes)
    : block_bytes_(std::max<uint64_t>(memory_bytes / count, 1)), piles_(count) {}

void SpillPiles::Add(size_t pile, std::string_view record) {
  Pile& to = piles_.at(pile);
  if (!to.open.empty() && to.open.size() + record.size() > block_bytes_) {
    to.blocks.push_back(spill_.Add(std::exchange(to.open, {})));
    to.open.reserve(block_bytes_);
  }
  to.open += record;
}

Status SpillPiles::Take(size_t pile, const std::function<Status(std::string_view records)>& each) {
  const Pile taken = std::exchange(piles_.at(pile), {});
  for (const size_t block : taken.blocks) {
    ASSIGN_OR_RETURN(const std::string_view records, spill_.Read(block));
    RETURN_IF_ERROR(each(records));
  }
  return each(taken.open);
}

}  // namespace kembar::sql
