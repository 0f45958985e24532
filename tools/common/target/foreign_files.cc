// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/foreign_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <map>
#include <set>

#include "node/service/clock.h"
#include "node/service/random.h"
#include "replicator/base/bytes.h"
#include "replicator/base/time.h"
#include "tools/common/files/file_system.h"

namespace kembar::common {
namespace {

Result<files::Tree> MakePrivateShelf(const files::Tree& tree, const std::string& path) {
  ASSIGN_OR_RETURN(const Fd above, tree.OpenParent(path));
  if (::mkdirat(above.get(), files::FileName(path).c_str(), 0700) != 0)
    return SystemError(Msg("create {}", {tree.real_path() + "/" + path}));
  return tree.Subtree(path);
}

// On a disk without hard links, the file is moved.
Status PutOnShelf(const files::Tree& tree, const std::string& path, const files::Tree& shelf) {
  ASSIGN_OR_RETURN(const Fd from, tree.OpenParent(path));
  ASSIGN_OR_RETURN(const Fd to, shelf.OpenParent(path, /*create=*/true));
  const std::string name = files::FileName(path);
  const bool kept = ::linkat(from.get(), name.c_str(), to.get(), name.c_str(), 0) == 0 ||
                    ::renameat(from.get(), name.c_str(), to.get(), name.c_str()) == 0;
  return kept ? Status() : SystemError(Msg("rename {}", {tree.real_path() + "/" + path}));
}

}  // namespace

Status KeepForeignFiles(const TargetInspection& inspection, const std::string& dir,
                        const std::vector<files::PlacedDocument>& documents,
                        client::Audience* audience) {
  if (!inspection.nested && inspection.occupant != Occupant::kForeign) return {};
  const Result<files::Tree> tree = files::Tree::Open(dir);
  if (tree.status().code() == Code::kNotFound) return {};
  RETURN_IF_ERROR(tree.status());
  const std::string shelf_name =
      FormatTime(WallUs(), ".kembar-aside.before-%Y-%m-%d-") + ToHex(RandomBytes(4));
  const std::set<std::string> mounts = files::MountsBelow(tree->root());
  std::map<std::string, files::Tree> shelves;
  for (const files::PlacedDocument& placed : documents) {
    const std::string& path = placed.document.path;
    if (files::IsOwnFile(path) || !tree->Stat(path).ok()) continue;
    Document there;
    if (files::ReadContent(*tree, path, nullptr, &there).ok() &&
        there.sha256 == placed.document.sha256)
      continue;
    // A file can get a second name only within its own mount.
    std::string shelf = shelf_name;
    for (const std::string& mount : mounts) {
      if (files::IsBelow(path, mount)) shelf = mount + "/" + shelf_name;
    }
    if (!shelves.contains(shelf)) {
      ASSIGN_OR_RETURN(files::Tree made, MakePrivateShelf(*tree, shelf));
      audience->Note(
          Msg("Nothing shows that {} belongs to this office. So the files that are "
              "replaced stay in {}.",
              {dir, made.real_path()}));
      shelves.emplace(shelf, std::move(made));
    }
    RETURN_IF_ERROR(PutOnShelf(*tree, path, shelves.at(shelf)));
  }
  for (const auto& [name, shelf] : shelves) {
    if (::syncfs(shelf.root()) != 0) return SystemError(Msg("sync {}", {shelf.real_path()}));
  }
  return {};
}

}  // namespace kembar::common
