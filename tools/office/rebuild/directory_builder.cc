// SPDX-License-Identifier: Apache-2.0
#include "tools/office/rebuild/directory_builder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <functional>

#include "node/service/files.h"
#include "replicator/base/check.h"
#include "tools/common/json/json.h"

namespace kembar::office {
namespace {

using files::OwnershipPlan, files::FileFacts, files::ParentOf, files::Tree;

using restore::kDiskProbeFile;

constexpr uint64_t kBlockBytes = 4'096;  // each file may waste so much
// For a log that does not know the modes. Bids are not for every user of the machine.
constexpr uint32_t kPrivateDirectory = 0750;

Status AsFileOwner(const files::Owner& user, const std::function<Status()>& work) {
  return ::geteuid() == 0 ? AsUser({user.user, user.group}, work) : work();
}

// Whether the owner is as planned. The mode of a directory counts only if root asks. That of a file
// is compared by LooksRestored.
bool IsArranged(const OwnershipPlan& arrangement, const std::string& path, const FileFacts& facts,
                bool directory) {
  const std::optional<files::Owner> owner = arrangement.OwnerFor(path, directory);
  if (owner && *owner != files::Owner{facts.user, facts.group}) return false;
  return !directory || ::geteuid() != 0 || arrangement.ModeFor(path) == facts.mode;
}

// Whether the application's user has this file, may read it, and may write beside it.
bool IsFitForTrial(const Document& document, const OwnershipPlan& arrangement) {
  const auto is_his = [&](const std::string& path, bool directory) {
    return arrangement.OwnerFor(path, directory) == arrangement.others;
  };
  std::string path = document.path;
  if (files::IsOwnFile(path) || !is_his(path, false) || (document.mode & S_IRUSR) == 0) {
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
  ::unlinkat(parent.get(), kDiskProbeFile, 0);
  const Fd file(::openat(parent.get(), kDiskProbeFile,
                         O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  const bool written = file.ok() && ::write(file.get(), "1", 1) == 1;
  Status status = written ? Status() : SystemError(Msg("write a file"));
  ::unlinkat(parent.get(), kDiskProbeFile, 0);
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
std::string ObstacleTo(const Tree& tree, const files::TreeScan& scan, const std::string& path) {
  if (scan.mounts.contains(path)) return path;
  if (scan.symlinks + scan.special == 0) return {};
  if (std::string link = tree.LinkOnTheWayTo(path); !link.empty()) return link;
  for (std::string part = path; !part.empty(); part = ParentOf(part)) {
    if (!scan.directories.contains(part) && tree.Stat(part).status().code() == Code::kInvalid)
      return part;
  }
  return {};
}

// Moves `path` to `place` in the other tree. Never replaces a file that was set aside before.
Status MoveAside(const Tree& from, const std::string& path, const Tree& to,
                 const std::string& place) {
  ASSIGN_OR_RETURN(const Fd source, from.OpenParent(path));
  ASSIGN_OR_RETURN(const Fd target, to.OpenParent(place, /*create=*/true));
  const std::string name = files::FileName(place);
  std::string free_name = name;
  struct stat there {};
  for (int n = 2; ::fstatat(target.get(), free_name.c_str(), &there, AT_SYMLINK_NOFOLLOW) == 0;
       ++n) {
    free_name = name + "." + std::to_string(n);
  }
  const std::string old_name = files::FileName(path);
  if (::renameat(source.get(), old_name.c_str(), target.get(), free_name.c_str()) == 0) return {};
  return SystemError(Msg("set {} aside", {common::JsonPath(path)}));
}

// The directory beside a tree, for the files that are set aside. The application's user may own the
// directory above, so whatever else has its name is left alone.
class BesideTree {
 public:
  BesideTree(const Tree& tree, const std::string& suffix)
      : path_(tree.real_path() + suffix), above_(Tree::Open(ParentOf(path_) + "/")) {}

  const std::string& path() const { return path_; }
  bool exists() const { return above_.ok() && above_->OpenDirectory(Name()).ok(); }

  Result<Tree> Make() const {
    RETURN_IF_ERROR(above_.status());
    if (::mkdirat(above_->root(), Name().c_str(), 0700) != 0 && errno != EEXIST)
      return SystemError(Msg("create {}", {path_}));
    return above_->Subtree(Name());
  }

  // Removes `directory` in it and those above, as far as they are empty.
  void RemoveEmpty(const std::string& directory) const {
    std::string path = directory.empty() ? Name() : Name() + "/" + directory;
    for (; above_.ok() && !path.empty(); path = ParentOf(path)) {
      const Result<Fd> parent = above_->OpenParent(path);
      if (parent.ok()) ::unlinkat(parent->get(), files::FileName(path).c_str(), AT_REMOVEDIR);
    }
  }

 private:
  std::string Name() const { return files::FileName(path_); }

  const std::string path_;
  const Result<Tree> above_;
};

// Only an attempt shows whether the directory beside the tree is in the same mount.
bool MovesBeside(const Tree& tree, const std::string& path, const BesideTree& beside) {
  const Result<Tree> to = beside.Make();
  if (to.ok() && MoveAside(tree, path, *to, path).ok()) return true;
  beside.RemoveEmpty(ParentOf(path));
  return false;
}

Status CopyAside(const Tree& from, const std::string& path, const Tree& to, const char* temporary) {
  ::unlinkat(to.root(), temporary, 0);
  const Fd copy(
      ::openat(to.root(), temporary, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!copy.ok()) return SystemError(Msg("create {}", {temporary}));
  files::ContentReader reader(from, path);
  for (uint64_t at = 0;;) {
    ASSIGN_OR_RETURN(const std::string chunk, reader.Next());
    if (chunk.empty()) break;
    RETURN_IF_ERROR(WriteAt(copy.get(), temporary, at, chunk));
    at += chunk.size();
  }
  const int64_t mtime_ns = std::max<int64_t>(reader.facts().mtime_ns, 0);
  const timespec times[] = {{0, UTIME_OMIT}, {mtime_ns / 1'000'000'000, mtime_ns % 1'000'000'000}};
  if (::futimens(copy.get(), times) != 0 || ::fsync(copy.get()) != 0)
    return SystemError(Msg("set {} aside", {common::JsonPath(path)}));
  return MoveAside(to, temporary, to, path);
}

// Files of other mounts can only be copied there. They may take a tenth of the space that the
// restore leaves. Returns the files that stay.
Result<std::vector<std::string>> CopyBeside(const Tree& tree, std::vector<std::string> paths,
                                            const BesideTree& beside, uint64_t restore_bytes) {
  constexpr char kTemporary[] = ".kembar-copy";
  if (paths.empty()) return paths;
  const Result<Tree> to = beside.Make();
  struct statvfs disk_space {};
  if (!to.ok() || ::fstatvfs(to->root(), &disk_space) != 0) return paths;
  const uint64_t free_bytes = disk_space.f_bavail * disk_space.f_frsize;
  uint64_t spare = (free_bytes - std::min(free_bytes, restore_bytes)) / 10;
  std::vector<std::string> copied, left;
  for (std::string& path : paths) {
    const Result<FileFacts> facts = tree.Stat(path);
    const bool done = facts.ok() && facts->size + kBlockBytes <= spare &&
                      CopyAside(tree, path, *to, kTemporary).ok();
    if (done) spare -= facts->size + kBlockBytes;
    (done ? copied : left).push_back(std::move(path));
  }
  ::unlinkat(to->root(), kTemporary, 0);
  if (::syncfs(to->root()) != 0) return SystemError(Msg("set {} aside", {beside.path()}));
  for (const std::string& path : copied) {
    ASSIGN_OR_RETURN(const Fd parent, tree.OpenParent(path));
    if (::unlinkat(parent.get(), files::FileName(path).c_str(), 0) != 0)
      return SystemError(Msg("set {} aside", {common::JsonPath(path)}));
  }
  if (copied.empty()) beside.RemoveEmpty("");
  return left;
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

OwnershipPlan ArrangementOf(const restore::FilesCopy& copy,
                            const std::optional<files::Owner>& given,
                            const std::optional<files::Owner>& fallback) {
  OwnershipPlan arrangement{.places = copy.places};
  arrangement.places.emplace("", files::Place{true, kPrivateDirectory, "?"});
  if (::geteuid() != 0) return arrangement;
  arrangement.others = given;
  if (given) return arrangement;
  arrangement.accounts = files::LocalAccounts(copy.places);
  const auto usual = arrangement.accounts.find(copy.usual_owner);
  arrangement.others = usual == arrangement.accounts.end() ? fallback : usual->second;
  return arrangement;
}

std::vector<files::DocumentTrouble> TroublesOf(const DirectoryState& state) {
  std::vector<files::DocumentTrouble> troubles;
  troubles.reserve(state.lacking.size());
  for (const files::PlacedDocument* placed : state.lacking)
    troubles.push_back({placed->package, placed->document.path, Msg("it is not as in the log")});
  return troubles;
}

Result<DirectoryState> InspectDirectory(const restore::FilesCopy& copy,
                                        const OwnershipPlan& arrangement, const std::string& dir,
                                        const restore::PreservedAttributes& keeps) {
  const Result<Tree> tree = Tree::Open(dir);
  if (tree.status().code() != Code::kNotFound) RETURN_IF_ERROR(tree.status());
  const auto skip = [](const std::string& path) {
    return files::IsOwnFile(path) || path == "lost+found";
  };
  files::TreeScan scan = tree.ok() ? tree->Scan("", {.skip = skip}) : files::TreeScan();
  if (!scan.unreadable.empty()) {
    return Status(Code::kIo, Msg("{} cannot be read", {dir + "/" + scan.unreadable.front()}));
  }
  DirectoryState state;
  for (const std::string& mount : scan.mounts) state.mounts[mount] = {};
  // The directories that must exist. It is closed under parents, so `need` stops at a known one.
  std::set<std::string> needed = {""};
  const auto need = [&needed](std::string path) {
    while (needed.insert(path).second) path = ParentOf(path);
  };
  for (const auto& [path, place] : copy.places) need(place.directory ? path : ParentOf(path));
  for (const files::PlacedDocument& placed : copy.found.documents) {
    const Document& document = placed.document;
    if (files::IsOwnFile(document.path)) continue;
    need(ParentOf(document.path));
    const auto there = scan.files.find(document.path);
    if (there == scan.files.end() || !restore::LooksRestored(there->second, document, keeps)) {
      state.lacking.push_back(&placed);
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
  for (const std::string& path : copy.staying) {
    need(ParentOf(path));
    scan.files.erase(path);
  }
  // The files that look restored, and those that stay, were erased from the scan. So a file that
  // differs is both `lacking` and `other`.
  for (const auto& [path, facts] : scan.files) state.other.push_back(path);
  for (const auto& [path, facts] : scan.directories) {
    if (!needed.contains(path)) {
      if (files::FileName(path) == "lost+found") continue;
      state.surplus.push_back(path);
    } else if (!IsArranged(arrangement, path, facts, true)) {
      state.wrong_owner = path.empty() ? "." : path;
    }
  }
  std::ranges::sort(state.surplus, std::greater{});
  return state;
}

Result<std::vector<DiskFacts>> ProbeMounts(const DirectoryState& state,
                                           const OwnershipPlan& arrangement,
                                           const std::string& dir) {
  const std::filesystem::path top = restore::NearestDirectory(dir);
  std::set<std::string> changed = {""};
  for (const std::string& path : state.other) changed.insert(MountOfPath(state, path));
  std::vector<DiskFacts> disks;
  for (const auto& [mount, lacking] : state.mounts) {
    if (lacking.first == 0 && !changed.contains(mount)) continue;
    const std::string path = mount.empty() ? top : top / mount;
    ASSIGN_OR_RETURN(const restore::PreservedAttributes keeps,
                     restore::ProbeDisk(path, arrangement.others));
    struct stat facts {};
    struct statvfs disk_space {};
    if (::stat(path.c_str(), &facts) != 0 || ::statvfs(path.c_str(), &disk_space) != 0)
      return SystemError(Msg("read {}", {path}));
    // Mounts of one device share its free space, so their needs are summed.
    auto disk = std::ranges::find(disks, facts.st_dev, &DiskFacts::device);
    if (disk == disks.end()) {
      disk = disks.insert(disk,
                          {.dir = mount.empty() ? dir : path,
                           .device = facts.st_dev,
                           .free_files = disk_space.f_files == 0 ? UINT64_MAX : disk_space.f_favail,
                           .free_bytes = disk_space.f_bavail * disk_space.f_frsize});
    }
    disk->keeps.Add(keeps);
    disk->files += lacking.first;
    disk->bytes += lacking.second + lacking.first * kBlockBytes;
  }
  return disks;
}

Result<std::vector<std::string>> SetFilesAside(const DirectoryState& state, const std::string& dir,
                                               const std::string& suffix) {
  const Result<Tree> opened = Tree::Open(dir);
  if (opened.status().code() == Code::kNotFound) return std::vector<std::string>();
  RETURN_IF_ERROR(opened.status());
  const Tree& tree = *opened;
  const BesideTree beside(tree, suffix);
  const std::string inside = ".kembar-aside" + suffix;
  bool beside_works = true;
  std::vector<std::string> unmoved;
  for (const std::string& path : state.other) {
    const bool same_mount = MountOfPath(state, path).empty();
    if (same_mount && beside_works && (beside_works = MovesBeside(tree, path, beside))) continue;
    unmoved.push_back(path);
  }
  const uint64_t restore_bytes = state.lacking_bytes + state.lacking.size() * kBlockBytes;
  ASSIGN_OR_RETURN(unmoved, CopyBeside(tree, std::move(unmoved), beside, restore_bytes));
  for (const std::string& path : unmoved) {
    RETURN_IF_ERROR(MoveInside(tree, path, MountOfPath(state, path), inside));
  }
  // A directory that still holds something, such as a symbolic link, stays.
  for (const std::string& path : state.surplus) {
    const Result<Fd> parent = tree.OpenParent(path);
    if (parent.ok()) ::unlinkat(parent->get(), files::FileName(path).c_str(), AT_REMOVEDIR);
  }
  std::vector<std::string> asides;
  if (beside.exists()) asides.push_back(beside.path());
  for (const auto& [mount, lacking] : state.mounts) {
    const Result<Tree> aside = tree.Subtree(std::filesystem::path(mount) / inside);
    if (aside.ok()) asides.push_back(aside->real_path());
  }
  return asides;
}

Result<std::vector<files::DocumentTrouble>> FillDirectory(client::Fetcher* fetcher,
                                                          const restore::FilesCopy& copy,
                                                          const OwnershipPlan& arrangement,
                                                          const std::string& dir, bool sync,
                                                          const restore::OnBytes& progress,
                                                          restore::FileTrust* trust) {
  restore::RestoreRules rules{.overwrite = true,
                              .sync = sync,
                              .owner_takes_all = true,
                              .whole = true,
                              .arrangement = &arrangement,
                              .scratch = !sync,
                              .is_remote = copy.is_remote,
                              .later = copy.later};
  if (trust != nullptr) {
    rules.trusts = std::bind_front(&restore::FileTrust::Trusts, trust);
    rules.in_place = std::bind_front(&restore::FileTrust::NoteRestored, trust);
  }
  ASSIGN_OR_RETURN(restore::RestoreReport report,
                   restore::RestoreDocuments(fetcher, copy.found.documents, dir, rules, progress));
  std::vector<files::DocumentTrouble> troubles = std::move(report.missing);
  troubles.insert(troubles.end(), report.refused.begin(), report.refused.end());
  troubles.insert(troubles.end(), copy.found.unreadable.begin(), copy.found.unreadable.end());
  return troubles;
}

Result<std::vector<files::DocumentTrouble>> FillDirectory(
    client::Fetcher* fetcher, const restore::FilesCopy& copy, const OwnershipPlan& arrangement,
    const std::string& dir, bool sync, client::Audience* audience, restore::FileTrust* trust) {
  return FillDirectory(fetcher, copy, arrangement, dir, sync, ShowFilling(audience), trust);
}

restore::OnBytes ShowFilling(client::Audience* audience) {
  return [show = audience->Progress(Msg("Files, in MB"))](uint64_t done, uint64_t total) {
    show(done / 1'000'000, total / 1'000'000 + 1);
  };
}

Status TryFilesAsApplication(const restore::FilesCopy& copy, const OwnershipPlan& arrangement,
                             const std::string& dir) {
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(dir));
  const std::vector<files::PlacedDocument>& all = copy.found.documents;
  const auto trial = std::ranges::find_if(all, [&](const files::PlacedDocument& placed) {
    return IsFitForTrial(placed.document, arrangement) && tree.Stat(placed.document.path).ok();
  });
  if (trial == all.end()) return {};
  const std::string& path = trial->document.path;
  return AsFileOwner(arrangement.others.value_or(files::Owner()), [&]() -> Status {
    ASSIGN_OR_RETURN(const Fd file, tree.OpenFile(path));
    if (char byte = 0; ::read(file.get(), &byte, 1) < 0) return SystemError(Msg("read"));
    return WriteTrialFile(tree, ParentOf(path));
  });
}

bool CanReach(const files::Owner& user, const std::string& dir) {
  return AsFileOwner(user,
                     [&dir] {
                       struct stat facts {};
                       const bool closed = ::stat(dir.c_str(), &facts) != 0 && errno == EACCES;
                       return closed ? Status(Code::kDenied, Msg::Plain(dir)) : Status();
                     })
      .ok();
}

}  // namespace kembar::office
