// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/directory_builder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "node/service/files.h"
#include "replicator/base/check.h"
#include "tools/json/json.h"

namespace kembar::admin {
namespace {

using documents::Arrangement, documents::FileFacts, documents::ParentOf, documents::Tree;

constexpr char kTrialFile[] = ".kembar-trial";
// For a log that does not know the modes. Bids are not for every user of the machine.
constexpr uint32_t kPrivateDirectory = 0750;

Status AsFileOwner(const documents::Owner& user, const std::function<Status()>& work) {
  return ::geteuid() == 0 ? AsUser({user.user, user.group}, work) : work();
}

bool IsArranged(const Arrangement& arrangement, const std::string& path, const FileFacts& facts,
                bool directory) {
  const std::optional<documents::Owner> owner = arrangement.OwnerFor(path, directory);
  if (owner && *owner != documents::Owner{facts.user, facts.group}) return false;
  return !directory || ::geteuid() != 0 || arrangement.ModeFor(path) == facts.mode;
}

// Whether the application's user has this file, may read it, and may write beside it.
bool IsFitForTrial(const Document& document, const Arrangement& arrangement) {
  const auto is_his = [&](const std::string& path, bool directory) {
    return arrangement.OwnerFor(path, directory) == arrangement.others;
  };
  std::string path = document.path;
  if (documents::IsOwnFile(path) || !is_his(path, false) || (document.mode & S_IRUSR) == 0) {
    return false;
  }
  do {
    path = ParentOf(path);
    if (!is_his(path, true) || (arrangement.ModeFor(path).value_or(0) & S_IRWXU) != S_IRWXU) {
      return false;
    }
  } while (!path.empty());
  return true;
}

Status WriteTrialFile(const Tree& tree, const std::string& directory) {
  ASSIGN_OR_RETURN(const Fd parent, tree.OpenDirectory(directory));
  ::unlinkat(parent.get(), kTrialFile, 0);
  const Fd file(::openat(parent.get(), kTrialFile,
                         O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  const bool written = file.ok() && ::write(file.get(), "1", 1) == 1;
  Status status = written ? Status() : SystemError(Msg("write a file"));
  ::unlinkat(parent.get(), kTrialFile, 0);
  return status;
}

// The innermost mount of the directory that has this path.
std::string MountOfPath(const DirectoryState& state, std::string path) {
  do {
    path = ParentOf(path);
  } while (!state.mounts.contains(path));
  return path;
}

// What a restore could neither replace nor set aside on the way to `path`; empty: nothing.
std::string ObstacleTo(const Tree& tree, const documents::TreeScan& scan, const std::string& path) {
  if (scan.mounts.contains(path)) return path;
  if (scan.symlinks + scan.special == 0) return {};
  if (std::string link = tree.LinkOnTheWayTo(path); !link.empty()) return link;
  for (std::string part = path; !part.empty(); part = ParentOf(part)) {
    if (!scan.directories.contains(part) && tree.Stat(part).status().code() == Code::kInvalid)
      return part;
  }
  return {};
}

Status TryMount(const std::string& dir) {
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(dir));
  const std::string first = kTrialFile + std::to_string(::getpid()), second = first + "-moved";
  const Fd file(::openat(tree.root(), first.c_str(),
                         O_WRONLY | O_CREAT | O_NOFOLLOW | O_EXCL | O_CLOEXEC, 0600));
  const bool works =
      file.ok() && ::renameat(tree.root(), first.c_str(), tree.root(), second.c_str()) == 0;
  Status status = works ? Status()
                        : Status(Code::kDenied, Msg("no file can be written in {}", {dir}) + ": " +
                                                    ErrnoMsg(errno));
  ::unlinkat(tree.root(), (works ? second : first).c_str(), 0);
  return status;
}

// Moves `path` to `place` in the other tree. Never replaces a file that was set aside before.
Status MoveAside(const Tree& from, const std::string& path, const Tree& to,
                 const std::string& place) {
  ASSIGN_OR_RETURN(const Fd source, from.OpenParent(path));
  ASSIGN_OR_RETURN(const Fd target, to.OpenParent(place, /*create=*/true));
  const std::string name = documents::FileName(path);
  std::string free_name = name;
  struct stat there {};
  for (int n = 2; ::fstatat(target.get(), free_name.c_str(), &there, AT_SYMLINK_NOFOLLOW) == 0;
       ++n) {
    free_name = name + "." + std::to_string(n);
  }
  if (::renameat(source.get(), name.c_str(), target.get(), free_name.c_str()) == 0) return {};
  return SystemError(Msg("set {} aside", {JsonPath(path)}));
}

// Only an attempt shows whether the directory beside the tree is in the same mount.
bool MovesBeside(const Tree& tree, const std::string& path, const std::filesystem::path& beside) {
  if (::mkdir(beside.c_str(), 0700) != 0 && errno != EEXIST) return false;
  const Result<Tree> to = Tree::Open(beside);
  if (to.ok() && MoveAside(tree, path, *to, path).ok()) return true;
  std::filesystem::path made = beside / ParentOf(path);
  while (made != beside.parent_path() && ::rmdir(made.c_str()) == 0) made = made.parent_path();
  return false;
}

Status MoveInside(const Tree& tree, const std::string& path, const std::string& mount,
                  const std::string& name) {
  ASSIGN_OR_RETURN(const Fd top, tree.OpenDirectory(mount));
  if (::mkdirat(top.get(), name.c_str(), 0700) != 0 && errno != EEXIST)
    return SystemError(Msg("create {}", {name}));
  const std::string above = mount.empty() ? "" : mount + "/";
  return MoveAside(tree, path, tree, above + name + "/" + path.substr(above.size()));
}

}  // namespace

Arrangement ArrangementOf(const FilesCopy& copy, const std::optional<documents::Owner>& given,
                          const std::optional<documents::Owner>& fallback) {
  Arrangement arrangement{.places = copy.places};
  arrangement.places.emplace("", documents::Place{true, kPrivateDirectory, "?"});
  if (::geteuid() != 0) return arrangement;
  arrangement.others = given;
  if (given) return arrangement;
  arrangement.accounts = documents::LocalAccounts(copy.places);
  const auto usual = arrangement.accounts.find(copy.usual_owner);
  arrangement.others = usual == arrangement.accounts.end() ? fallback : usual->second;
  return arrangement;
}

Result<DirectoryState> LookAtDirectory(const FilesCopy& copy, const Arrangement& arrangement,
                                       const std::string& dir) {
  const Result<Tree> tree = Tree::Open(dir);
  if (tree.status().code() != Code::kNotFound) RETURN_IF_ERROR(tree.status());
  const auto skip = [](const std::string& path) {
    return documents::IsOwnFile(path) || path == "lost+found";
  };
  documents::TreeScan scan = tree.ok() ? tree->Scan("", {.skip = skip}) : documents::TreeScan();
  if (!scan.unreadable.empty()) {
    return Status(Code::kIo, Msg("{} cannot be read", {dir + "/" + scan.unreadable.front()}));
  }
  DirectoryState state;
  for (const std::string& mount : scan.mounts) state.mounts[mount] = {};
  std::set<std::string> needed = {""};
  const auto need = [&needed](std::string path) {
    while (needed.insert(path).second) path = ParentOf(path);
  };
  for (const auto& [path, place] : copy.places) need(place.directory ? path : ParentOf(path));
  for (const documents::PlacedDocument& placed : copy.found.documents) {
    const Document& document = placed.document;
    if (documents::IsOwnFile(document.path)) continue;
    need(ParentOf(document.path));
    const auto there = scan.files.find(document.path);
    if (there == scan.files.end() || !documents::LooksRestored(there->second, document)) {
      ++state.lacking_files;
      state.lacking_bytes += document.size;
      auto& [files, bytes] = state.mounts.at(MountOfPath(state, document.path));
      ++files;
      bytes += document.size;
      if (tree.ok() && state.in_the_way.empty())
        state.in_the_way = ObstacleTo(*tree, scan, document.path);
      continue;
    }
    ++state.equal;
    if (!IsArranged(arrangement, document.path, there->second, false)) {
      state.wrong_owner = document.path;
    }
    scan.files.erase(there);
  }
  for (const auto& [path, facts] : scan.files) state.other.push_back(path);
  for (const auto& [path, facts] : scan.directories) {
    if (!needed.contains(path)) {
      if (documents::FileName(path) == "lost+found") continue;
      state.surplus.push_back(path);
    } else if (!IsArranged(arrangement, path, facts, true)) {
      state.wrong_owner = path.empty() ? "." : path;
    }
  }
  std::ranges::sort(state.surplus, std::greater{});
  return state;
}

Result<std::vector<DiskFacts>> TryMounts(const DirectoryState& state, const std::string& dir) {
  constexpr uint64_t kBlockBytes = 4'096;  // each file may waste so much
  std::filesystem::path top = dir;
  for (std::error_code error; top.has_relative_path() && !std::filesystem::exists(top, error);)
    top = top.parent_path();
  std::set<std::string> changed = {""};
  for (const std::string& path : state.other) changed.insert(MountOfPath(state, path));
  std::vector<DiskFacts> disks;
  for (const auto& [mount, lacking] : state.mounts) {
    if (lacking.first == 0 && !changed.contains(mount)) continue;
    const std::string path = mount.empty() ? top : top / mount;
    RETURN_IF_ERROR(TryMount(path));
    struct stat facts {};
    struct statvfs room {};
    if (::stat(path.c_str(), &facts) != 0 || ::statvfs(path.c_str(), &room) != 0)
      return SystemError(Msg("read {}", {path}));
    auto disk = std::ranges::find(disks, facts.st_dev, &DiskFacts::device);
    if (disk == disks.end()) {
      disk = disks.insert(disk, {.dir = mount.empty() ? dir : path,
                                 .device = facts.st_dev,
                                 .free_files = room.f_files == 0 ? UINT64_MAX : room.f_favail,
                                 .free_bytes = room.f_bavail * room.f_frsize});
    }
    disk->files += lacking.first;
    disk->bytes += lacking.second + lacking.first * kBlockBytes;
  }
  return disks;
}

Result<std::vector<std::string>> SetFilesAside(const DirectoryState& state, const std::string& dir,
                                               const std::string& suffix) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(dir, error);
  if (error) return std::vector<std::string>();
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(real));
  const std::string beside = real.string() + suffix, inside = ".kembar-aside" + suffix;
  bool beside_works = true;
  for (const std::string& path : state.other) {
    const std::string mount = MountOfPath(state, path);
    if (mount.empty() && beside_works && (beside_works = MovesBeside(tree, path, beside))) continue;
    RETURN_IF_ERROR(MoveInside(tree, path, mount, inside));
  }
  // A directory that still holds something, such as a symbolic link, stays.
  for (const std::string& path : state.surplus) {
    const Result<Fd> parent = tree.OpenParent(path);
    if (parent.ok()) ::unlinkat(parent->get(), documents::FileName(path).c_str(), AT_REMOVEDIR);
  }
  std::vector<std::string> asides = {beside};
  for (const auto& [mount, lacking] : state.mounts) asides.push_back(real / mount / inside);
  std::erase_if(asides, [&error](const std::string& aside) {
    return !std::filesystem::exists(aside, error);
  });
  return asides;
}

Result<std::vector<documents::Trouble>> FillDirectory(documents::Fetcher* fetcher,
                                                      const FilesCopy& copy,
                                                      const Arrangement& arrangement,
                                                      const std::string& dir, bool sync,
                                                      Audience* audience) {
  const documents::RestoreRules rules{.overwrite = true,
                                      .sync = sync,
                                      .owner_takes_all = true,
                                      .whole = true,
                                      .arrangement = &arrangement};
  const ProgressFn show = audience->Progress(Msg("Files, in MB"));
  const auto progress = [&show](uint64_t done, uint64_t total) {
    show(done / 1'000'000, total / 1'000'000 + 1);
  };
  ASSIGN_OR_RETURN(
      documents::RestoreReport report,
      documents::RestoreDocuments(fetcher, copy.found.documents, dir, rules, progress));
  std::vector<documents::Trouble> troubles = std::move(report.missing);
  troubles.insert(troubles.end(), report.refused.begin(), report.refused.end());
  troubles.insert(troubles.end(), copy.found.unreadable.begin(), copy.found.unreadable.end());
  return troubles;
}

Status TryFilesAsApplication(const FilesCopy& copy, const Arrangement& arrangement,
                             const std::string& dir) {
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(dir));
  const std::vector<documents::PlacedDocument>& all = copy.found.documents;
  const auto trial = std::ranges::find_if(all, [&](const documents::PlacedDocument& placed) {
    return IsFitForTrial(placed.document, arrangement) && tree.Stat(placed.document.path).ok();
  });
  if (trial == all.end()) return {};
  const std::string& path = trial->document.path;
  return AsFileOwner(arrangement.others.value_or(documents::Owner()), [&]() -> Status {
    RETURN_IF_ERROR(documents::ContentReader(tree, path).Next().status());
    return WriteTrialFile(tree, ParentOf(path));
  });
}

bool CanReach(const documents::Owner& user, const std::string& dir) {
  return AsFileOwner(user,
                     [&dir] {
                       struct stat facts {};
                       const bool closed = ::stat(dir.c_str(), &facts) != 0 && errno == EACCES;
                       return closed ? Status(Code::kDenied, Msg::Plain(dir)) : Status();
                     })
      .ok();
}

}  // namespace kembar::admin
