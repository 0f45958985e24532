// SPDX-License-Identifier: Apache-2.0
// staged_files.h — puts documents into a directory in use: all of them, or none.
//
// The documents are first fetched beside their targets, under names that the agent ignores. Place
// gives them their names. Unless Keep is called, the destructor leaves the directory as it was.
// After a kill, the next restore into the same folders removes what was fetched.
//
// Thread-safety: a StagedFiles belongs to one thread.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/restore/files/restore.h"

namespace kembar::restore {

// What is at the path of a document now.
enum class PathOccupant : uint8_t {
  kNothing,
  kSame,       // a file with this content
  kOtherFile,  // a file with another content
  kNoFile,     // a folder, a link or a device is in the way
};
Result<PathOccupant> PathOccupantOf(const files::Tree& tree, const Document& document);

// Says who gets a new file or folder.
struct Ownership {
  std::optional<files::Owner> chosen = {};  // by the operator
  files::Places places = {};                // what the log knows

  // If the log names no account of this machine, it is the owner of the nearest folder that exists.
  // If that is root, it is the first other owner in that folder, because the application may only
  // write below it.
  Result<files::Owner> Of(const files::Tree& tree, const std::string& path, bool folder) const;
};

class StagedFiles {
 public:
  StagedFiles(const files::Tree& tree, const Ownership& ownership)
      : tree_(tree), ownership_(ownership) {}
  ~StagedFiles();
  StagedFiles(const StagedFiles&) = delete;
  StagedFiles& operator=(const StagedFiles&) = delete;

  // kNotFound: no node has the content of one of them. A new folder gets the mode that the log
  // knows, or else that of its parent. With `missing`, such a document is added there and left out.
  Status Fetch(client::Fetcher* fetcher, const std::vector<files::PlacedDocument>& documents,
               const OnBytes& progress, std::vector<files::DocumentTrouble>* missing = nullptr);
  // Leaves out all documents but those with these paths.
  void PlaceOnly(const std::set<std::string>& paths);
  // Returns when the names are on disk. kExists: another file is there, and `overwrite` is false.
  Status Place(bool overwrite);
  // Ends the work, and deletes the files that were replaced.
  void Keep() { kept_ = true; }

 private:
  struct Entry {
    std::string path;
    std::string staged, replaced;  // names in the same folder
    uint64_t size = 0;
    Digest sha256 = {};
    bool placed = false, has_replaced = false, left_out = false;
  };
  Status MakeFolders(const std::string& path);
  void CleanUp(const Entry& entry) const;

  const files::Tree& tree_;
  const Ownership& ownership_;
  std::vector<Entry> entries_;
  std::vector<std::string> made_;  // folders, each after its parent
  bool kept_ = false;
};

}  // namespace kembar::restore
