// SPDX-License-Identifier: Apache-2.0
#include "node/signing/checksummed_lines.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>

#include "node/service/files.h"
#include "replicator/base/base64.h"
#include "replicator/base/digest.h"

namespace kembar {
namespace {

constexpr size_t kLineChecksumDigits = 16;
constexpr uint64_t kSealedMapSlackBytes = uint64_t{256} << 10;

std::string ChecksumOfLine(std::string_view text) {
  return ToHex(Sha256({text})).substr(0, kLineChecksumDigits);
}

Status MakeFolderOf(const std::string& path) {
  const std::filesystem::path folder = std::filesystem::path(path).parent_path();
  if (::mkdir(folder.c_str(), 0700) == 0) return SyncDirectory(folder.parent_path());
  return errno == EEXIST ? Status() : SystemError(Msg("create {}", {folder.string()}));
}

}  // namespace

std::string ChecksummedLine(std::string_view name, std::string_view value) {
  const std::string text = std::string(name) + " " + ToBase64(value);
  return text + " " + ChecksumOfLine(text) + "\n";
}

Result<size_t> ReadChecksummedLines(
    const std::string& path,
    const std::function<void(std::string_view name, std::string value)>& each) {
  size_t damaged = 0;
  ASSIGN_OR_RETURN(const std::string bytes, ReadFileIfAny(path));
  for (std::string_view rest = bytes; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    if (line.empty()) continue;
    const size_t first = line.find(' '), last = line.rfind(' ');
    std::optional<std::string> value;
    if (first != last && ChecksumOfLine(line.substr(0, last)) == line.substr(last + 1)) {
      value = FromBase64(line.substr(first + 1, last - first - 1));
    }
    if (value) {
      each(line.substr(0, first), *std::move(value));
    } else {
      ++damaged;
    }
  }

  return damaged;
}

Status AppendChecksummedLines(const std::string& path, std::string_view lines) {
  const Fd file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (!file.ok() && errno == ENOENT) return ReplaceChecksummedLines(path, lines);
  const off_t end = file.ok() ? ::lseek(file.get(), 0, SEEK_END) : -1;
  if (end < 0) return SystemError(Msg("open {}", {path}));
  // The line break ends what a torn write may have left.
  RETURN_IF_ERROR(WriteAt(file.get(), path, static_cast<uint64_t>(end), "\n" + std::string(lines)));
  return ::fdatasync(file.get()) == 0 ? Status() : SystemError(Msg("sync {}", {path}));
}

Status ReplaceChecksummedLines(const std::string& path, std::string_view lines) {
  RETURN_IF_ERROR(MakeFolderOf(path));
  return WriteFile(path, lines);
}

Result<size_t> ChecksummedMap::Load() {
  return ReadChecksummedLines(path_, [this](std::string_view name, std::string value) {
    if (value.empty()) {
      values_.erase(std::string(name));
    } else {
      values_[std::string(name)] = std::move(value);
    }
  });
}

std::string ChecksummedMap::Get(const std::string& name) const {
  const auto found = values_.find(name);
  return found == values_.end() ? std::string() : found->second;
}

void ChecksummedMap::Set(const std::string& name, std::string value) {
  if (Get(name) == value) return;
  behind_ = true;
  if (file_.ok()) unwritten_ += ChecksummedLine(name, value);
  if (value.empty()) {
    values_.erase(name);
  } else {
    values_[name] = std::move(value);
  }
}

// An append-only log with compaction: the file is rewritten when it has about doubled, so a change
// costs amortised constant work. `file_` is taken out first and put back only on success. So after
// an error, when the end of the file is unknown, the next call rewrites it.
Status ChecksummedMap::Sync() {
  if (!behind_) return {};
  std::string lines = std::exchange(unwritten_, {});
  Fd file = std::exchange(file_, Fd());
  if (file.ok() && file_bytes_ + lines.size() <= replace_at_bytes_) {
    RETURN_IF_ERROR(WriteAt(file.get(), path_, file_bytes_, lines));
    if (::fdatasync(file.get()) != 0) return SystemError(Msg("sync {}", {path_}));
    file_bytes_ += lines.size();
  } else {
    lines.clear();
    for (const auto& [name, value] : values_) lines += ChecksummedLine(name, value);
    RETURN_IF_ERROR(ReplaceChecksummedLines(path_, lines));
    file = Fd(::open(path_.c_str(), O_WRONLY | O_CLOEXEC));
    file_bytes_ = lines.size();
    replace_at_bytes_ = 2 * file_bytes_ + kSealedMapSlackBytes;
  }
  file_ = std::move(file);
  behind_ = false;
  return {};
}

}  // namespace kembar
