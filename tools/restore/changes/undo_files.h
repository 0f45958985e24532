// SPDX-License-Identifier: Apache-2.0
// undo_files.h — the files of the deleted rows that an undo brings back, or that are back already.
//
// Each file comes back as it was before the change, and only to a free path. An error of the
// folder or of a content never stops the rows: the file is then named as missing. Without the
// folder, the log says what is at each path.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/client/log_handle.h"
#include "tools/common/mapping/mapping.h"
#include "tools/restore/changes/undo_history.h"
#include "tools/restore/files/staged_files.h"
#include "tools/restore/plan/item_versions.h"

namespace kembar::changes {

struct UploadsFolder {
  std::string dir = {};
  bool named = false;  // by the person, so a folder that cannot be used is an error
  Msg unknown = {};    // why `dir` is empty
};

struct FilesReport {
  std::vector<std::string> brought;  // paths; in a plan, those that will come
  std::vector<files::DocumentTrouble> missing;
  std::vector<std::string> restorable;  // those of `missing` whose content the log has
  uint64_t as_of = 0;      // a record at which the log has all of these as they were; 0: none
  uint64_t unchecked = 0;  // files that the log does not know as deleted, in a folder not seen
  std::string dir;         // the folder, if it was seen
};

// One path, as a row had it before its change.
struct FileOfRow {
  enum class State : uint8_t { kThere, kAbsent, kForeignFile, kUnchecked };
  std::string package, path;
  int64_t changed_us = 0;
  std::optional<files::PlacedDocument> own = {};  // its version in the log
  uint64_t until = UINT64_MAX;                    // the record that ended that version
  Msg lost = {};                                  // why `own` cannot come back
  // `logged` is what the log suggests, and `state` what counts after a look into the folder.
  State logged = State::kUnchecked, state = State::kUnchecked;
  std::optional<files::FileFacts> seen = {};  // of the file that `state` is about
  StatedFile stated = {};                     // by the row
};

struct RowWithFiles {
  const RowOrigin* origin = nullptr;
  Attachment names = {};  // its numbers, its document or its folder
  std::vector<std::string> documents = {};
  std::optional<NameId> own_number = {};
  bool is_package = false;             // it has the files that rules give to its package by path
  std::optional<size_t> planned = {};  // its index in the plan; unset: it is back already
  // UndoFiles::Find fills these.
  std::vector<const FileOfRow*> files = {};
  std::string foreign_path = {};  // a path at which it would lead to another's file
};
// Nothing: by this mapping, the row leads to no file.
std::optional<RowWithFiles> FilesNamedBy(const mapping::Mapping& mapping,
                                         const capture::TableShape& table, const capture::Row& row,
                                         const RowOrigin& origin);

class UndoFiles {
 public:
  UndoFiles(const client::LogHandle& handle, LogReader* log, UploadsFolder folder)
      : handle_(handle), log_(log), folder_(std::move(folder)) {}

  // Refuses a named folder that cannot be used.
  Status CheckFolder();
  // Follows the rows to their files, and looks at these. A later call reads only what is new.
  // `taken_numbers` are those of deleted rows whose key is taken.
  Status Find(const mapping::Mapping& mapping, const std::set<NameId>& taken_numbers,
              std::vector<RowWithFiles>* rows);
  // Takes the files of these rows for the next two steps.
  FilesReport Choose(const std::vector<RowWithFiles>& rows);
  // Fetches them under temporary names.
  void Fetch();
  // Gives those that are still chosen their names. Unless Keep follows, they go again.
  Result<FilesReport> Place();
  void Keep();

  // Null: the folder cannot be used.
  const files::Tree* Folder();
  bool empty() const { return documents_.empty() && numbers_.empty(); }
  // Makes the next Find read the log again.
  void ForgetLog();

 private:
  using ItemsByPrefix = std::map<std::string, std::map<std::string, restore::ItemVersions>>;
  // A path to which a row leads.
  struct Lead {
    std::string name;  // the item of a document, or of a folder with its slash
    StatedFile stated = {};
    bool binds = true;  // another's file there would count as the row's
  };

  void OpenFolder();
  Status Read(const std::string& package, const std::string& family, std::set<std::string> names,
              ItemsByPrefix* known);
  Status FollowNumbers(const std::set<NameId>& taken, std::vector<RowWithFiles>* rows,
                       std::vector<std::vector<Lead>>* leads);
  Result<std::vector<Lead>> LeadsOfPackage(const mapping::Mapping& mapping,
                                           const std::string& package);
  FileOfRow* FileAt(const std::string& item, const restore::ItemVersions& versions,
                    const Lead& lead, const RowOrigin& origin);
  void InspectFile(FileOfRow* file) const;
  Status Stage(std::vector<files::PlacedDocument> wanted);
  FilesReport Report() const;

  const client::LogHandle& handle_;
  LogReader* const log_;
  const UploadsFolder folder_;
  std::optional<Result<files::Tree>> tree_;  // unset: no row has needed it yet
  ItemsByPrefix numbers_, documents_;
  std::map<std::string, std::vector<Lead>> packages_;
  std::optional<std::map<uint64_t, std::string>> erased_;
  std::map<std::pair<std::string, uint64_t>, FileOfRow> files_;  // by item and boundary
  std::map<std::string, const FileOfRow*> chosen_;               // by path
  bool has_fetched_ = false;
  std::map<std::string, uint64_t> fetched_;  // the record of each staged path
  std::map<std::string, Msg> failed_;        // by path
  restore::Ownership ownership_;
  std::optional<restore::StagedFiles> staged_;
};

}  // namespace kembar::changes
