// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/directory_builder.h"

#include <fcntl.h>
#include <sys/stat.h>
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

// Never replaces a file that was set aside before.
Status MoveAside(const Tree& from, const Tree& to, const std::string& path) {
  ASSIGN_OR_RETURN(const Fd source, from.OpenParent(path));
  ASSIGN_OR_RETURN(const Fd target, to.OpenParent(path, /*create=*/true));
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
      state.surplus.push_back(path);
    } else if (!IsArranged(arrangement, path, facts, true)) {
      state.wrong_owner = path.empty() ? "." : path;
    }
  }
  std::ranges::sort(state.surplus, std::greater{});
  return state;
}

Result<std::string> SetFilesAside(const DirectoryState& state, const std::string& dir,
                                  const std::string& suffix) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(dir, error);
  if (error) return std::string();
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(real));
  const std::string beside = real.string() + suffix;
  const std::string inside = real / (".kembar-aside" + suffix);
  for (const std::string& aside : {beside, inside}) {
    // A file can be moved only within one mount, and only an attempt shows where that ends.
    if (!state.other.empty() && (::mkdir(aside.c_str(), 0700) == 0 || errno == EEXIST)) {
      ASSIGN_OR_RETURN(const Tree to, Tree::Open(aside));
      Status moved = MoveAside(tree, to, state.other.front());
      if (!moved.ok() && aside == beside) {
        std::filesystem::path made = std::filesystem::path(aside) / ParentOf(state.other.front());
        while (made != real.parent_path() && ::rmdir(made.c_str()) == 0) made = made.parent_path();
        continue;
      }
      for (size_t i = 1; moved.ok() && i < state.other.size(); ++i) {
        moved = MoveAside(tree, to, state.other[i]);
      }
      RETURN_IF_ERROR(moved);
      break;
    }
    if (!state.other.empty() && aside == inside) return SystemError(Msg("create {}", {aside}));
  }
  // A directory that still holds something, such as a symbolic link, stays.
  for (const std::string& path : state.surplus) {
    const Result<Fd> parent = tree.OpenParent(path);
    if (parent.ok()) ::unlinkat(parent->get(), documents::FileName(path).c_str(), AT_REMOVEDIR);
  }
  for (const std::string& aside : {beside, inside}) {
    if (std::filesystem::exists(aside, error)) return aside;
  }
  return std::string();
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
