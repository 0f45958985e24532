// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/checked_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string_view>
#include <utility>

#include "node/service/clock.h"
#include "replicator/base/bytes.h"

namespace kembar::files {
namespace {

constexpr std::string_view kChecksHeader = "kembar-checks 1\n";
constexpr size_t kCheckBytes = 16;
constexpr int64_t kCheckTrustedS = 7 * 86'400;
// Two days are left for the reading, so that no file loses its trust in between.
constexpr int64_t kCheckDueS = 5 * 86'400;

// A time in the future comes from a wrong clock, and says nothing about the age.
bool IsCheckWithin(int64_t time_s, int64_t now_s, int64_t span_s) {
  constexpr int64_t kClockStepS = 60;
  return time_s != 0 && time_s <= now_s + kClockStepS && now_s - time_s <= span_s;
}

void AppendCheck(CheckMark mark, const FileCheck& check, std::string* out) {
  ByteWriter writer(out);
  writer.U64(mark);
  writer.U32(static_cast<uint32_t>(check.time_s));
  writer.U32(check.owed ? 1 : 0);
}

}  // namespace

// The device is left out, because its number may change when the server restarts.
CheckMark MarkOfFile(const std::string& path, const Digest& sha256, const FileFacts& facts) {
  std::string numbers;
  ByteWriter writer(&numbers);
  writer.U64(facts.inode);
  writer.U64(facts.size);
  writer.I64(facts.mtime_ns);
  writer.I64(facts.ctime_ns);
  return ByteReader(AsBytes(Sha256({numbers, AsBytes(sha256), path}))).U64();
}

bool FileCheck::IsTrusted(int64_t now_s) const {
  return IsCheckWithin(time_s, now_s, kCheckTrustedS);
}

bool FileCheck::IsDue(int64_t now_s) const { return !IsCheckWithin(time_s, now_s, kCheckDueS); }

// The file is an append-only log of entries with a fixed size, and the last one for a key wins. A
// torn last entry is ignored, and makes the next Save rewrite the file.
CheckedFiles CheckedFiles::Load(const Tree& tree, From from) {
  constexpr size_t kBytesMax = size_t{256} << 20;
  CheckedFiles notes;
  FileFacts facts;
  const Result<Fd> fd = tree.OpenFile(kCheckedFile, &facts);
  const bool is_ours = (facts.user == 0 || facts.user == geteuid()) && (facts.mode & 022) == 0;
  if (!fd.ok() || (from == From::kOurselves && !is_ours)) return notes;
  const Result<std::string> bytes = ReadToEnd(fd->get(), kCheckedFile, kBytesMax);
  if (!bytes.ok() || !bytes->starts_with(kChecksHeader)) return notes;
  ByteReader reader(std::string_view(*bytes).substr(kChecksHeader.size()));
  while (reader.rest().size() >= kCheckBytes) {
    FileCheck& check = notes.checks_[reader.U64()];
    check.time_s = reader.U32();
    check.owed = reader.U32() != 0;
  }
  if (reader.AtEnd() && facts.user == geteuid()) notes.file_ = facts;
  return notes;
}

FileCheck CheckedFiles::Find(CheckMark mark) const {
  const auto found = checks_.find(mark);
  return found == checks_.end() ? FileCheck() : found->second;
}

bool CheckedFiles::HasOwed() const {
  return std::ranges::any_of(checks_, [](const auto& one) { return one.second.owed; });
}

void CheckedFiles::Note(CheckMark mark, const FileCheck& check) {
  if (std::exchange(checks_[mark], check) != check) AppendCheck(mark, check, &unsaved_);
}

uint64_t CheckedFiles::ForgiveOwed() {
  uint64_t count = 0;
  for (const auto& [mark, check] : checks_) {
    if (check.owed) ++count;
    Note(mark, {check.time_s});
  }
  return count;
}

void CheckedFiles::KeepOnly(const std::unordered_set<CheckMark>& marks) {
  std::erase_if(checks_, [&marks](const auto& one) { return !marks.contains(one.first); });
}

Status CheckedFiles::SaveNowAndThen(const Tree& tree) {
  return MonoNs() < save_at_ns_ ? Status() : Save(tree);
}

// After a failure, the next call writes a new file. So no failed sync is repeated.
Status CheckedFiles::Save(const Tree& tree) {
  if (unsaved_.empty()) return {};
  save_at_ns_ = MonoNs() + 5 * kSecondNs;
  const std::optional<FileFacts> left = std::exchange(file_, std::nullopt);
  const Fd fd(openat(tree.root(), kCheckedFile, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  struct stat now {};
  const bool is_same = left && fd.ok() && fstat(fd.get(), &now) == 0 && now.st_nlink == 1 &&
                       now.st_ino == left->inode && std::cmp_equal(now.st_size, left->size);
  // Append only to the very file that we have left. Compact it when half of it is outdated.
  if (is_same && left->size <= 2 * kCheckBytes * checks_.size()) {
    RETURN_IF_ERROR(WriteAt(fd.get(), kCheckedFile, left->size, unsaved_));
    if (fdatasync(fd.get()) != 0) return SystemError(Msg("sync {}", {kCheckedFile}));
  } else {
    RETURN_IF_ERROR(Rewrite(tree));
  }
  unsaved_.clear();
  ASSIGN_OR_RETURN(file_, tree.Stat(kCheckedFile));
  return {};
}

Status CheckedFiles::Rewrite(const Tree& tree) {
  constexpr char kTemporary[] = ".kembar-checked.tmp";
  std::string bytes(kChecksHeader);
  for (const auto& [mark, check] : checks_) AppendCheck(mark, check, &bytes);
  unlinkat(tree.root(), kTemporary, 0);
  const Fd fd(
      openat(tree.root(), kTemporary, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644));
  if (!fd.ok()) return SystemError(Msg("create {}", {kTemporary}));
  RETURN_IF_ERROR(WriteAt(fd.get(), kTemporary, 0, bytes));
  const bool done =
      fsync(fd.get()) == 0 && renameat(tree.root(), kTemporary, tree.root(), kCheckedFile) == 0;
  if (!done) return SystemError(Msg("sync {}", {kCheckedFile}));
  ASSIGN_OR_RETURN(const Fd root, tree.OpenDirectory(""));
  return fsync(root.get()) == 0 ? Status() : SystemError(Msg("sync a folder"));
}

Status DropFromCache(const Tree& tree, const std::string& path, bool sync) {
  ASSIGN_OR_RETURN(const Fd fd, tree.OpenFile(path));
  if (sync && fdatasync(fd.get()) != 0) return SystemError(Msg("sync"));
  posix_fadvise(fd.get(), 0, 0, POSIX_FADV_DONTNEED);  // the kernel may ignore this advice
  return {};
}

}  // namespace kembar::files
