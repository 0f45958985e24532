// SPDX-License-Identifier: Apache-2.0
#include "node/migrate/swap.h"

#include <cerrno>
#include <filesystem>
#include <vector>

#include "node/service/fd.h"
#include "node/store/rocks_database.h"

namespace kembar::migrate {
namespace {

namespace fs = std::filesystem;

constexpr char kCurrent[] = "/CURRENT";
// kembard takes a file of this kind for data. Without CURRENT, it then refuses to create a store.
constexpr char kGuard[] = "/converting.log";

std::string MovedStoreIn(const std::string& dir) { return dir + "/converted"; }

bool IsThere(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

// Whatever else an operator keeps in the directory stays there. So does the lock.
bool IsOfStore(const fs::path& path) {
  const std::string name = path.filename();
  const std::string extension = path.extension();
  return name == "blobs" || name == "index" || name == "IDENTITY" || name == "LOG" ||
         name.starts_with("LOG.old.") || name.starts_with("MANIFEST-") ||
         name.starts_with("OPTIONS-") || extension == ".sst" || extension == ".dbtmp" ||
         (extension == ".log" && "/" + name != kGuard);
}

Status RenameEntry(const std::string& from, const std::string& to) {
  std::error_code error;
  fs::rename(from, to, error);
  return error ? FileError(Msg("rename {} to {}", {from, to}), error) : Status();
}

Status RenameDurably(const std::string& from, const std::string& to) {
  RETURN_IF_ERROR(RenameEntry(from, to));
  RETURN_IF_ERROR(SyncParentDirectory(to));
  return SyncParentDirectory(from);
}

// Moves all files of a store, except CURRENT.
Status MoveStore(const std::string& from, const std::string& to) {
  std::vector<std::string> names;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(from, error)) {
    if (IsOfStore(entry.path())) names.push_back("/" + entry.path().filename().string());
  }
  if (error) return FileError(Msg("list {}", {from}), error);
  for (const std::string& name : names) RETURN_IF_ERROR(RenameEntry(from + name, to + name));
  RETURN_IF_ERROR(SyncParentDirectory(to + kCurrent));
  return SyncParentDirectory(from + kCurrent);
}

}  // namespace

Status ClearForSwap(const std::string& dir) {
  std::error_code error;
  if (IsThere(OldStoreIn(dir)) && !fs::is_empty(OldStoreIn(dir), error)) {
    return {Code::kExists, Msg("{} exists already", {OldStoreIn(dir)}),
            Msg("move it away; the old files get this name after the migration")};
  }
  RETURN_IF_ERROR(DeleteDurably(dir + kGuard));
  return DeleteDurably(NewStoreIn(dir));
}

Status BeginSwap(const std::string& dir) {
  std::error_code error;
  fs::create_directory(OldStoreIn(dir), error);
  if (error) return FileError(Msg("create {}", {OldStoreIn(dir)}), error);
  const std::string guard = dir + kGuard;
  const Fd file(::open(guard.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (!file.ok()) return FileError(Msg("create {}", {guard}), {errno, std::generic_category()});
  RETURN_IF_ERROR(SyncParentDirectory(guard));
  return RenameDurably(dir + kCurrent, OldStoreIn(dir) + kCurrent);
}

// The old CURRENT stays in format-1/ for good, so it only shows that a swap has begun. The swap
// lasts while converted/ exists, or before that, while converting/ does and DATA has no CURRENT.
bool IsSwapping(const std::string& dir) {
  return IsThere(OldStoreIn(dir) + kCurrent) &&
         (IsThere(MovedStoreIn(dir)) || (IsThere(NewStoreIn(dir)) && !IsThere(dir + kCurrent)));
}

Status FinishSwap(const std::string& dir) {
  const std::string moved = MovedStoreIn(dir);
  if (!IsThere(moved)) {
    RETURN_IF_ERROR(MoveStore(dir, OldStoreIn(dir)));
    RETURN_IF_ERROR(RenameDurably(NewStoreIn(dir), moved));
  }
  if (IsThere(moved + kCurrent)) {
    RETURN_IF_ERROR(MoveStore(moved, dir));
    RETURN_IF_ERROR(DeleteDurably(dir + kGuard));  // the new store's own files stand guard now
    RETURN_IF_ERROR(RenameDurably(moved + kCurrent, dir + kCurrent));
  }
  return DeleteDurably(moved);
}

}  // namespace kembar::migrate
