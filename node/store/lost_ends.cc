// SPDX-License-Identifier: Apache-2.0
#include "node/store/lost_ends.h"

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <iomanip>
#include <sstream>
#include <vector>

#include "node/service/files.h"
#include "node/store/rocks_database.h"
#include "replicator/base/bytes.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr char kWrittenFile[] = "/written";
constexpr char kLostEndsFile[] = "/lost-ends";
// No database reaches this number, so the loss is found again until it is remembered.
constexpr uint64_t kSurelyLost = UINT64_MAX;

Status SyncFile(const Fd& file, const std::string& path) {
  return ::fsync(file.get()) == 0 ? SyncParentDirectory(path) : SystemError(Msg("sync {}", {path}));
}

// The number and its complement. A damaged file says nothing.
uint64_t ReadWritten(const std::string& path) {
  std::string bytes = ContentOrNothing(path);
  bytes.resize(2 * sizeof(uint64_t));
  ByteReader reader(bytes);
  const uint64_t sequence = reader.U64();
  return reader.U64() == ~sequence ? sequence : 0;
}

Result<std::vector<std::filesystem::path>> WalsIn(const std::string& dir) {
  std::vector<std::filesystem::path> wals;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(dir, error)) {
    if (entry.path().extension() == ".log") wals.push_back(entry.path());
  }
  if (error) return FileError(Msg("list {}", {dir}), error);
  return wals;
}

}  // namespace

// A second name keeps a file, and needs no space.
Status KeepWals(const std::string& dir, int64_t now_us) {
  ASSIGN_OR_RETURN(const auto wals, WalsIn(dir));
  const std::string folder = dir + "/salvaged-" + FormatTime(now_us, "%Y%m%d-%H%M%S");
  std::error_code error;
  std::filesystem::create_directory(folder, error);
  if (error) return FileError(Msg("create {}", {folder}), error);
  for (const std::filesystem::path& wal : wals) {
    const std::filesystem::path kept = folder / wal.filename();
    std::filesystem::create_hard_link(wal, kept, error);
    if (error && error != std::errc::file_exists)
      return FileError(Msg("keep {}", {wal.string()}), error);
    RETURN_IF_ERROR(SyncParentDirectory(kept));
  }
  return SyncParentDirectory(folder);
}

Result<std::unique_ptr<LostEnds>> LostEnds::BeforeRecovery(const std::string& dir, bool salvage,
                                                           int64_t now_us) {
  std::unique_ptr<LostEnds> ends(new LostEnds(dir));
  std::error_code error;
  if (!std::filesystem::exists(dir + "/CURRENT", error)) return ends;
  RETURN_IF_ERROR(CheckDirectoryFree(dir));
  ends->Load();
  ASSIGN_OR_RETURN(const auto wals, WalsIn(dir));
  if (salvage) RETURN_IF_ERROR(KeepWals(dir, now_us));
  // The recovery will make the database look sound. So the loss is written down first, and a crash
  // before Add cannot hide it.
  if (salvage || wals.empty()) {
    RETURN_IF_ERROR(ends->BeginAt(kSurelyLost));
    ends->written_ = kSurelyLost;
  }
  return ends;
}

// If the list cannot be read to its end, nobody knows which logs it named. Then all are in doubt.
void LostEnds::Load() {
  written_ = ReadWritten(dir_ + kWrittenFile);
  const Result<std::string> text = ReadFile(dir_ + kLostEndsFile);
  if (text.status().code() == Code::kNotFound) return;
  std::istringstream file(text.ok() ? *text : "");
  const MutexLock lock(&mutex_);
  std::string word, log;
  LostEnd end;
  while (file >> word && word == "log" &&
         file >> std::quoted(log) >> end.found_us >> end.last_index >> end.settled) {
    ends_[log] = end;
  }
  if (word != "end") written_ = kSurelyLost;
}

Status LostEnds::Save(Ends ends) {
  std::ostringstream text;
  for (const auto& [log, end] : ends) {
    text << "log " << std::quoted(log) << ' ' << end.found_us << ' ' << end.last_index << ' '
         << end.settled << '\n';
  }
  text << "end\n";
  RETURN_IF_ERROR(WriteFile(dir_ + kLostEndsFile, text.str()));
  ends_ = std::move(ends);
  return {};
}

Status LostEnds::Add(const std::map<std::string, uint64_t>& logs, int64_t now_us) {
  const MutexLock lock(&mutex_);
  Ends ends;
  for (const auto& [log, last_index] : logs) ends[log] = {now_us, last_index};
  return Save(std::move(ends));
}

Status LostEnds::BeginAt(uint64_t sequence) {
  const std::string path = dir_ + kWrittenFile;
  written_file_ = Fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (!written_file_.ok()) return SystemError(Msg("open {}", {path}));
  RETURN_IF_ERROR(NoteWritten(sequence));
  return SyncFile(written_file_, path);
}

Status LostEnds::NoteWritten(uint64_t sequence) {
  std::string bytes;
  ByteWriter writer(&bytes);
  writer.U64(sequence);
  writer.U64(~sequence);
  return WriteAt(written_file_.get(), dir_ + kWrittenFile, 0, bytes);
}

std::optional<LostEnd> LostEnds::Of(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto found = ends_.find(log);
  return found == ends_.end() ? std::nullopt : std::optional(found->second);
}

std::map<std::string, LostEnd> LostEnds::Unsettled() const {
  const MutexLock lock(&mutex_);
  Ends ends = ends_;
  std::erase_if(ends, [](const auto& entry) { return entry.second.settled; });
  return ends;
}

Status LostEnds::Settle(const std::string& log) {
  const MutexLock lock(&mutex_);
  if (!ends_.contains(log) || ends_.at(log).settled) return {};
  Ends ends = ends_;
  ends[log].settled = true;
  return Save(std::move(ends));
}

Status LostEnds::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  Ends ends = ends_;
  return ends.erase(log) == 0 ? Status() : Save(std::move(ends));
}

}  // namespace kembar
