// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/package_files.h"

#include <unistd.h>

#include "replicator/schema/percent.h"

namespace kembar::restore {
namespace {

// Returns the other package that has the file; empty: none has. A row may lead that package to a
// file that the log has not seen yet.
Result<std::string> TakerOfFile(const WantedPackage& wanted, const std::string& item,
                                bool differs) {
  if (wanted.rules.taken.contains(item)) return wanted.rules.taken.at(item);
  return differs ? wanted.takers->Of(item) : std::string();
}

}  // namespace

Result<PackageFiles> ComparePackageFiles(const files::Tree& tree, const Ownership& ownership,
                                         bool dry_run, WantedPackage* wanted) {
  PackageFiles all;
  for (const files::PlacedDocument& placed : wanted->plan.files.found.documents) {
    const std::string& path = placed.document.path;
    ASSIGN_OR_RETURN(const PathOccupant occupant, PathOccupantOf(tree, placed.document));
    if (occupant == PathOccupant::kNoFile) {
      return Status(Code::kExists,
                    Msg("a folder or a link is in the way of {}", {common::JsonPath(path)}),
                    Msg("move it away; nothing was changed"));
    }
    if (occupant == PathOccupant::kSame) {
      ++all.there;
      continue;
    }
    const bool differs = occupant == PathOccupant::kOtherFile;
    const std::string item = DocumentItem(EncodePath(path));
    ASSIGN_OR_RETURN(const std::string taker, TakerOfFile(*wanted, item, differs));
    if (!taker.empty()) all.taken.push_back({taker, path});
    if ((differs || !taker.empty()) && !wanted->rules.overwrite) {
      if (!taker.empty()) wanted->rules.files_away.insert(item);
      all.newer.push_back(path);
      continue;
    }
    ASSIGN_OR_RETURN(const files::Owner owner, ownership.Of(tree, path, false));
    if (!dry_run && geteuid() != 0 && geteuid() != owner.user) {
      return Status(Code::kDenied, Msg("only root can give the files to {}", {owner.Text()}),
                    Msg("run the command with sudo"));
    }
    all.write.push_back({&placed, owner, differs});
    all.bytes += placed.document.size;
  }
  return all;
}

}  // namespace kembar::restore
