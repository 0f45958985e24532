// SPDX-License-Identifier: Apache-2.0
#include "tools/office/leftovers/rehearsal_folder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <set>

#include "node/service/files.h"
#include "tools/common/files/tree.h"
#include "tools/common/target/folder.h"
#include "tools/office/rebuild/directory_builder.h"
#include "tools/restore/files/rename_into_place.h"

namespace kembar::office {
namespace {

using files::FileFacts, files::FileName, files::ParentOf, files::Tree;

constexpr char kInnerShelf[] = ".kembar-aside";

std::string RehearsalMark(const RehearsalState& state) {
  return ".kembar-rehearsal-" + state.token;
}
std::string EarlierSuffix(const RehearsalState& state) { return ".before-" + state.token; }
std::string RehearsedSuffix(const RehearsalState& state) { return ".rehearsal-" + state.token; }

std::string PathWithoutLinks(const std::string& path) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::weakly_canonical(path, error);
  return error ? path : (real / "").parent_path().string();
}

bool HasEntry(int directory, const std::string& name) {
  struct stat facts {};
  return ::fstatat(directory, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) == 0;
}

Status SyncEntries(const Tree& tree) {
  return ::fsync(tree.root()) == 0 ? Status() : SystemError(Msg("sync {}", {tree.real_path()}));
}

Result<std::vector<std::string>> EntriesOf(const Tree& tree) {
  std::vector<std::string> names;
  if (!files::ListNames(tree.root(), &names))
    return SystemError(Msg("read {}", {tree.real_path()}));
  return names;
}

// A directory for what is set aside.
struct SetAsideFolder {
  std::string above, name;

  std::string path() const { return above + "/" + name; }
  bool exists() const { return HasEntry(AT_FDCWD, path()); }
  Result<Tree> Open(bool create) const {
    ASSIGN_OR_RETURN(const Tree parent, Tree::Open(above + "/"));
    if (create && !HasEntry(parent.root(), name)) {
      if (::mkdirat(parent.root(), name.c_str(), 0700) != 0)
        return SystemError(Msg("create {}", {path()}));
      RETURN_IF_ERROR(SyncEntries(parent));
    }
    return parent.Subtree(name);
  }
  void RemoveIfEmpty() const { ::rmdir(path().c_str()); }
};

// The best one is the first. Beside the folder, nobody deletes it together with the folder. But
// only a shelf inside is always in the same mount.
std::vector<SetAsideFolder> ShelvesOf(const RehearsalState& state, const FixedDirectory& fixed,
                                      const std::string& suffix) {
  const std::string dir = PathWithoutLinks(state.dir);
  if (!fixed.path.empty()) return {{dir + "/" + fixed.path, kInnerShelf + suffix}};
  return {{ParentOf(dir), FileName(dir) + suffix}, {dir, kInnerShelf + suffix}};
}

// One fixed directory. A "shelf" is a folder that takes its entries by rename: one for those from
// before the rehearsal, and one for those that it leaves. The rehearsal's marker file is the commit
// point in both directions: it is created after the earlier entries are durably gone, and is
// durably deleted before they return. So nothing is deleted while they are here.
class LentDirectory {
 public:
  // kNotFound: it is gone, or another directory has its name.
  static Result<LentDirectory> Open(const RehearsalState& state, const FixedDirectory& fixed) {
    ASSIGN_OR_RETURN(const Tree folder, Tree::Open(state.dir));
    ASSIGN_OR_RETURN(Tree tree, folder.Subtree(fixed.path));
    if (tree.id().second == fixed.inode) return LentDirectory(&state, &fixed, std::move(tree));
    return Status(Code::kNotFound, Msg("{} is another directory now", {tree.real_path()}));
  }

  bool marked() const { return HasEntry(tree_.root(), RehearsalMark(*state_)); }

  bool IsEmpty() const {
    const Result<std::vector<std::string>> names = EntriesOf(tree_);
    return names.ok() &&
           std::ranges::all_of(*names, [this](const auto& name) { return Stays(name); });
  }

  Status Borrow() const {
    RETURN_IF_ERROR(SetAllAside(EarlierSuffix(*state_)));
    const std::string mark = RehearsalMark(*state_);
    const Fd file(
        ::openat(tree_.root(), mark.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    return file.ok() ? SyncEntries(tree_) : SystemError(Msg("create {}", {mark}));
  }

  Status GiveBack(const std::vector<Document>& restored) const {
    if (marked()) {
      restore::RemoveProbeFiles(tree_);
      if (!restored.empty()) RETURN_IF_ERROR(DeleteRestored(restored));
      RETURN_IF_ERROR(SetAllAside(RehearsedSuffix(*state_)));
      RETURN_IF_ERROR(ResetOwner());
      RETURN_IF_ERROR(SyncEntries(tree_));
      RETURN_IF_ERROR(Delete(RehearsalMark(*state_)));
      RETURN_IF_ERROR(SyncEntries(tree_));
    }
    for (const SetAsideFolder& shelf : ShelvesOf(*state_, *fixed_, EarlierSuffix(*state_))) {
      if (shelf.exists()) RETURN_IF_ERROR(PutBack(shelf));
    }
    return {};
  }

 private:
  LentDirectory(const RehearsalState* state, const FixedDirectory* fixed, Tree tree)
      : state_(state), fixed_(fixed), tree_(std::move(tree)) {}

  std::string Prefix() const { return fixed_->path.empty() ? "" : fixed_->path + "/"; }

  bool Stays(const std::string& path) const {
    return path == "lost+found" || path == RehearsalMark(*state_) ||
           path.starts_with(kInnerShelf) ||
           std::ranges::count(state_->fixed, Prefix() + path, &FixedDirectory::path) != 0;
  }

  Status SetAllAside(const std::string& suffix) const {
    Status moved;
    for (const SetAsideFolder& shelf : ShelvesOf(*state_, *fixed_, suffix)) {
      moved = MoveAllTo(shelf);
      shelf.RemoveIfEmpty();
      if (moved.ok()) break;
    }
    return moved;
  }

  Status MoveAllTo(const SetAsideFolder& shelf) const {
    ASSIGN_OR_RETURN(std::vector<std::string> names, EntriesOf(tree_));
    std::erase_if(names, [this](const std::string& name) { return Stays(name); });
    if (names.empty()) return {};
    ASSIGN_OR_RETURN(const Tree to, shelf.Open(/*create=*/true));
    for (const std::string& name : names) {
      std::string free_name = name;
      for (int n = 2; HasEntry(to.root(), free_name); ++n)
        free_name = name + "." + std::to_string(n);
      if (::renameat(tree_.root(), name.c_str(), to.root(), free_name.c_str()) != 0)
        return SystemError(Msg("set {} aside", {state_->dir + "/" + Prefix() + name}));
    }
    RETURN_IF_ERROR(SyncEntries(to));
    return SyncEntries(tree_);
  }

  // An entry whose name is taken stays on the shelf.
  Status PutBack(const SetAsideFolder& shelf) const {
    ASSIGN_OR_RETURN(const Tree from, shelf.Open(/*create=*/false));
    ASSIGN_OR_RETURN(const std::vector<std::string> names, EntriesOf(from));
    for (const std::string& name : names) {
      if (!HasEntry(tree_.root(), name) &&
          ::renameat(from.root(), name.c_str(), tree_.root(), name.c_str()) != 0)
        return SystemError(Msg("put {} back", {shelf.path() + "/" + name}));
    }
    RETURN_IF_ERROR(SyncEntries(tree_));
    RETURN_IF_ERROR(SyncEntries(from));
    shelf.RemoveIfEmpty();
    return {};
  }

  Status ResetOwner() const {
    ASSIGN_OR_RETURN(const FileFacts now, tree_.StatDirectory(""));
    const files::Owner owner{fixed_->user, fixed_->group};
    if (owner != files::Owner{now.user, now.group}) RETURN_IF_ERROR(owner.Take(tree_.root()));
    if (now.mode == fixed_->mode || ::fchmod(tree_.root(), fixed_->mode) == 0) return {};
    return SystemError(Msg("set the mode"));
  }

  // No program can set the ctime of a file. So one that lies within the restore (`begun_us` to
  // `filled_us`) proves that nobody has changed the file since. Otherwise the file is read.
  bool IsAsRestored(const std::string& path, const Document& document) const {
    const Result<FileFacts> facts = tree_.Stat(path);
    if (!facts.ok() || facts->size != document.size) return false;
    const int64_t changed_us = facts->ctime_ns / 1'000;
    if (files::HasTime(*facts, document.mtime_ns) && changed_us > state_->begun_us &&
        changed_us < state_->filled_us)
      return true;
    Document there;
    return files::ReadContent(tree_, path, nullptr, &there).ok() && there.sha256 == document.sha256;
  }

  Status Delete(const std::string& path) const {
    ASSIGN_OR_RETURN(const Fd parent, tree_.OpenParent(path));
    if (::unlinkat(parent.get(), FileName(path).c_str(), 0) == 0) return {};
    return SystemError(Msg("delete {}", {state_->dir + "/" + Prefix() + path}));
  }

  Status DeleteRestored(const std::vector<Document>& restored) const {
    files::TreeScan scan =
        tree_.Scan("", {.skip = [this](const std::string& path) { return Stays(path); }});
    for (const std::string& mount : scan.mounts) {  // it has come during the rehearsal
      const auto is_in = [&mount](const auto& one) { return files::IsBelow(one.first, mount); };
      std::erase_if(scan.files, is_in);
      std::erase_if(scan.directories, is_in);
    }
    const std::string prefix = Prefix();
    for (const Document& document : restored) {
      if (!document.path.starts_with(prefix)) continue;
      const std::string path = document.path.substr(prefix.size());
      if (scan.files.erase(path) != 0 && IsAsRestored(path, document))
        RETURN_IF_ERROR(Delete(path));
    }
    for (const auto& [path, facts] : scan.files) {
      const std::string name = FileName(path);
      if (name.starts_with(restore::kUnfinishedRestorePrefix) || name == restore::kDiskProbeFile)
        RETURN_IF_ERROR(Delete(path));
    }
    std::set<std::string, std::greater<>> deepest_first;
    for (const auto& [path, facts] : scan.directories) deepest_first.insert(path);
    deepest_first.erase("");
    for (const std::string& path : deepest_first) {  // one that is not empty stays
      const Result<Fd> parent = tree_.OpenParent(path);
      if (parent.ok()) ::unlinkat(parent->get(), FileName(path).c_str(), AT_REMOVEDIR);
    }
    return {};
  }

  const RehearsalState* state_;
  const FixedDirectory* fixed_;
  Tree tree_;
};

void NameShelves(const RehearsalState& state, const FixedDirectory& fixed,
                 std::vector<Msg>* notes) {
  for (const SetAsideFolder& shelf : ShelvesOf(state, fixed, RehearsedSuffix(state))) {
    if (!shelf.exists()) continue;
    notes->push_back(
        Msg("Files from the time of the rehearsal are in {}. Delete them if nobody needs them.",
            {shelf.path()}));
  }
  for (const SetAsideFolder& shelf : ShelvesOf(state, fixed, EarlierSuffix(state))) {
    if (!shelf.exists()) continue;
    notes->push_back(
        Msg("The files from before the rehearsal could not be put back. They are in {}.",
            {shelf.path()}));
  }
}

}  // namespace

bool DirectoriesOverlap(const std::string& one, const std::string& other) {
  if (one.empty() || other.empty()) return false;
  const std::string a = PathWithoutLinks(one), b = PathWithoutLinks(other);
  return files::IsBelow(a, b) || files::IsBelow(b, a);
}

// Write-ahead: the state is saved before each change, so that it can be undone after a kill.
Status BorrowFolder(RehearsalState* state, const std::function<Status()>& save) {
  for (std::string path = state->dir; !path.empty() && !HasEntry(AT_FDCWD, path);
       path = ParentOf(path)) {
    state->made.push_back(path);
  }
  RETURN_IF_ERROR(save());
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(state->dir, /*create=*/true));
  // A mount point cannot be renamed, and so it and all directories above it stay where they are.
  std::set<std::string> paths = {""};
  for (std::string path : tree.Scan("", {.skip = files::IsOwnFile}).mounts) {
    while (paths.insert(path).second) path = ParentOf(path);
  }
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(const FileFacts facts, tree.StatDirectory(path));
    state->fixed.push_back({path, facts.inode, facts.user, facts.group, facts.mode});
  }
  RETURN_IF_ERROR(save());
  for (const FixedDirectory& fixed : state->fixed) {
    ASSIGN_OR_RETURN(const LentDirectory lent, LentDirectory::Open(*state, fixed));
    RETURN_IF_ERROR(lent.Borrow());
  }
  state->marked = true;
  return save();
}

bool IsFolderBorrowed(const RehearsalState& state) {
  if (state.fixed.empty()) return false;
  const Result<LentDirectory> lent = LentDirectory::Open(state, state.fixed.front());
  return lent.ok() && lent->marked();
}

Status GiveFolderBack(const RehearsalState& state, const std::vector<Document>& restored, bool used,
                      std::vector<Msg>* notes) {
  if (state.fixed.empty() && state.made.empty()) return {};
  ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                   common::InspectFolderTree(nullptr, state.dir, {}));
  const bool taken = used || inspection.warm || !inspection.agent.empty();
  bool all_ours = !taken;
  for (const FixedDirectory& fixed : state.fixed) {
    const Result<LentDirectory> lent = LentDirectory::Open(state, fixed);
    const std::string path = fixed.path.empty() ? state.dir : state.dir + "/" + fixed.path;
    if (lent.status().code() != Code::kNotFound) RETURN_IF_ERROR(lent.status());
    // A new directory may get the inode of a deleted one. It is recognised by lacking the marker
    // file that the state promises (`marked`).
    if (lent.ok() && !taken && state.marked && !lent->marked() && !lent->IsEmpty()) {
      notes->push_back(
          Msg("{} lacks the mark of the rehearsal, so nothing in it is removed.", {path}));
    } else if (lent.ok() && !taken) {
      RETURN_IF_ERROR(lent->GiveBack(restored));
    } else if (HasEntry(AT_FDCWD, path)) {
      all_ours = false;
      notes->push_back(
          Msg("{} was replaced, or an agent uses it now. So it stays as it is.", {path}));
    }
    NameShelves(state, fixed, notes);
  }
  for (const std::string& path : state.made) {
    if (all_ours) ::rmdir(path.c_str());  // one that is not empty stays
  }
  return {};
}

}  // namespace kembar::office
