// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/files/staged_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <map>
#include <utility>

#include "tools/restore/files/rename_into_place.h"

namespace kembar::restore {
namespace {

// Returns the deepest folder above `path` that exists, and opens it.
Result<std::pair<std::string, Fd>> NearestFolder(const files::Tree& tree, const std::string& path) {
  for (std::string folder = files::ParentOf(path);; folder = files::ParentOf(folder)) {
    Result<Fd> fd = tree.OpenDirectory(folder);
    if (fd.ok()) return std::pair(folder, *std::move(fd));
    if (fd.status().code() != Code::kNotFound || folder.empty()) return fd.status();
  }
}

// Returns the path of the entry of `folder` that leads to `path`.
std::string StepTowards(const std::string& folder, const std::string& path) {
  return path.substr(0, path.find('/', folder.size() + 1));
}

}  // namespace

Result<PathOccupant> PathOccupantOf(const files::Tree& tree, const Document& document) {
  ASSIGN_OR_RETURN(const auto nearest, NearestFolder(tree, document.path));
  const std::string next = StepTowards(nearest.first, document.path);
  struct stat facts;
  if (fstatat(nearest.second.get(), files::FileName(next).c_str(), &facts, AT_SYMLINK_NOFOLLOW) !=
      0) {
    if (errno == ENOENT) return PathOccupant::kNothing;
    return SystemError(Msg::Plain(document.path));
  }
  if (next != document.path || !S_ISREG(facts.st_mode)) return PathOccupant::kNoFile;
  if (static_cast<uint64_t>(facts.st_size) != document.size) return PathOccupant::kOtherFile;
  Document there;
  RETURN_IF_ERROR(files::ReadContent(tree, document.path, nullptr, &there));
  return there.sha256 == document.sha256 ? PathOccupant::kSame : PathOccupant::kOtherFile;
}

Result<files::Owner> Ownership::Of(const files::Tree& tree, const std::string& path,
                                   bool folder) const {
  if (chosen) return *chosen;
  const std::string logged = files::PlaceOf(places, path, folder).owner;
  // The round trip rejects unknown names, and numbers that belong to a named account here.
  if (Result<files::Owner> known = files::ParseOwner(logged); known.ok() && known->Text() == logged)
    return known;
  ASSIGN_OR_RETURN(const auto nearest, NearestFolder(tree, path));
  const int above = nearest.second.get();
  struct stat facts;
  if (fstat(above, &facts) != 0) return SystemError(Msg("look at a folder"));
  const files::Owner owner{facts.st_uid, facts.st_gid};
  if (owner.user != 0) return owner;
  std::vector<std::string> names;
  if (!files::ListNames(above, &names)) return SystemError(Msg("read a folder"));
  std::ranges::sort(names);
  for (const std::string& name : names) {
    if (files::IsOwnFile(name) || fstatat(above, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0)
      continue;
    if (facts.st_uid != 0) return files::Owner{facts.st_uid, facts.st_gid};
  }
  return owner;
}

StagedFiles::~StagedFiles() {
  for (const Entry& entry : entries_) CleanUp(entry);
  for (auto folder = made_.rbegin(); folder != made_.rend(); ++folder) {
    // It stays if it has got a file, from this restore or from the application.
    const Result<Fd> parent = tree_.OpenParent(*folder);
    if (parent.ok()) unlinkat(parent->get(), files::FileName(*folder).c_str(), AT_REMOVEDIR);
  }
}

// Commits or rolls back one entry. Place has kept an overwritten file under the name `replaced`, so
// a rename brings it back. It runs in the destructor, and is best effort.
void StagedFiles::CleanUp(const Entry& entry) const {
  const Result<Fd> parent = tree_.OpenParent(entry.path);
  if (!parent.ok()) return;
  const int at = parent->get();
  const std::string name = files::FileName(entry.path);
  unlinkat(at, entry.staged.c_str(), 0);
  if (kept_) {
    unlinkat(at, entry.replaced.c_str(), 0);
  } else if (entry.has_replaced) {
    renameat(at, entry.replaced.c_str(), at, name.c_str());
  } else if (entry.placed) {
    unlinkat(at, name.c_str(), 0);
  }
}

Status StagedFiles::MakeFolders(const std::string& path) {
  while (true) {
    ASSIGN_OR_RETURN(const auto nearest, NearestFolder(tree_, path));
    const std::string next = StepTowards(nearest.first, path);
    if (next == path) return {};
    const int parent = nearest.second.get();
    struct stat facts;
    if (fstat(parent, &facts) != 0) return SystemError(Msg("look at a folder"));
    ASSIGN_OR_RETURN(const files::Owner owner, ownership_.Of(tree_, next, true));
    const auto logged = files::PlaceOf(ownership_.places, next, true);
    const uint32_t mode = logged.owner.empty() ? facts.st_mode : logged.mode;
    if (mkdirat(parent, files::FileName(next).c_str(), 0700) != 0) {
      const Status failed = SystemError(Msg("create {}", {next}));
      if (tree_.OpenDirectory(next).ok()) continue;  // another program has just made it
      return failed;
    }
    made_.push_back(next);
    ASSIGN_OR_RETURN(const Fd made, tree_.OpenDirectory(next));
    RETURN_IF_ERROR(owner.Take(made.get()));
    if (fchmod(made.get(), mode & 03777) != 0) return SystemError(Msg("set the mode"));
    if (fsync(made.get()) != 0 || fsync(parent) != 0) return SystemError(Msg("sync a folder"));
  }
}

Status StagedFiles::Fetch(client::Fetcher* fetcher,
                          const std::vector<files::PlacedDocument>& documents,
                          const OnBytes& progress, std::vector<files::DocumentTrouble>* missing) {
  std::vector<files::PlacedDocument> renamed;
  std::vector<files::Owner> owners;
  uint64_t done = 0, total = 0;
  for (const files::PlacedDocument& placed : documents) {
    const std::string& path = placed.document.path;
    ASSIGN_OR_RETURN(owners.emplace_back(), ownership_.Of(tree_, path, false));
    RETURN_IF_ERROR(MakeFolders(path));
    const std::string name =
        kUnfinishedRestorePrefix + std::to_string(getpid()) + "-" + std::to_string(entries_.size());
    entries_.push_back({.path = path,
                        .staged = name + kStagedSuffix,
                        .replaced = name + kReplacedSuffix,
                        .size = placed.document.size,
                        .sha256 = placed.document.sha256});
    renamed.emplace_back(placed).document.path =
        path.substr(0, path.rfind('/') + 1) + entries_.back().staged;
    total += placed.document.size;
  }
  size_t next = 0;
  const auto each = [&](const files::PlacedDocument& placed,
                        const Result<bool>& written) -> Status {
    const size_t at = next++;
    if (!written.ok() && missing != nullptr) {
      missing->push_back({placed.package, entries_[at].path, written.status().what()});
      entries_[at].left_out = true;
      return {};
    }
    RETURN_IF_ERROR(written.status().Prepend(Msg::Plain(documents[at].document.path)));
    ASSIGN_OR_RETURN(const Fd file, tree_.OpenFile(placed.document.path));
    RETURN_IF_ERROR(owners[at].Take(file.get()));
    progress(done += placed.document.size, total);
    return fsync(file.get()) == 0 ? Status() : SystemError(Msg("sync"));
  };
  // A sync of the whole file system would hold up the application. Each file is synced alone.
  return RestoreEach(fetcher, renamed, tree_, {.sync = false}, each);
}

void StagedFiles::PlaceOnly(const std::set<std::string>& paths) {
  for (Entry& entry : entries_) entry.left_out = entry.left_out || !paths.contains(entry.path);
}

Status StagedFiles::Place(bool overwrite) {
  std::map<std::string, std::string> folders;  // each with one of its files
  for (Entry& entry : entries_) {
    if (entry.left_out) continue;
    ASSIGN_OR_RETURN(const Fd parent, tree_.OpenParent(entry.path));
    const int at = parent.get();
    const std::string name = files::FileName(entry.path);
    entry.has_replaced = overwrite && renameat(at, name.c_str(), at, entry.replaced.c_str()) == 0;
    const Status named = RenameIntoPlace(at, entry.staged.c_str(), name.c_str(), false);
    if (named.code() == Code::kExists) {  // the fill of a takeover may have brought it meanwhile
      const auto there =
          PathOccupantOf(tree_, {.path = entry.path, .size = entry.size, .sha256 = entry.sha256});
      if (there.ok() && *there == PathOccupant::kSame) continue;
    }
    RETURN_IF_ERROR(named.Prepend(Msg::Plain(entry.path)));
    entry.placed = true;
    folders[files::ParentOf(entry.path)] = entry.path;
  }
  for (const auto& [folder, path] : folders) {
    ASSIGN_OR_RETURN(const Fd parent, tree_.OpenParent(path));
    if (fsync(parent.get()) != 0) return SystemError(Msg("sync {}", {folder}));
  }
  return {};
}

}  // namespace kembar::restore
