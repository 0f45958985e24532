// SPDX-License-Identifier: Apache-2.0
// file_planner.h — the files of a repair. They are those of the deleted rows that come back, or
// that are back already, unless the command has chosen them (Want).
//
// A row is held back if it would lead to a *foreign* file: one that has another content than the
// row had, unless that is only a later version in a row of a table of files that has lived on.
// Without the folder, the log says what is at each path.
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
#include "tools/restore/files/staged_files.h"
#include "tools/restore/repair/selection.h"
#include "tools/restore/repair/takers.h"

namespace kembar::restore {

struct UploadsFolder {
  std::string dir = {};
  bool named = false;  // by the person, so a folder that cannot be used is an error
  Msg unknown = {};    // why `dir` is empty
};

// A file that a command has chosen.
struct WantedFile {
  files::PlacedDocument placed;
  uint64_t held = kNewestRecord;          // the last record at which its package had the path
  std::optional<std::string> taker = {};  // the other package that has it, if the log shows one
};

struct BroughtFile {
  files::PlacedDocument placed;
  std::optional<files::Owner> owner = {};  // known only for a WantedFile
  bool replaces = false;                   // another file has its path

  const std::string& path() const { return placed.document.path; }
};
struct TakenFile {
  std::string package, path;
};
struct FilesReport {
  std::vector<BroughtFile> brought;  // in a plan, those that will come
  // Of the wanted files: how many are there, those that differ or are taken and are not
  // overwritten, and those that another package has.
  uint64_t there = 0;
  std::vector<std::string> newer;
  std::vector<TakenFile> taken;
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
  HeldUntil held = {};
  std::optional<files::PlacedDocument> own = {};  // its version in the log
  uint64_t until = UINT64_MAX;                    // the record that ended that version
  bool left_early = false;                        // it was deleted before the change
  Msg lost = {};                                  // why `own` cannot come back
  // `logged` is what the log suggests, and `state` what counts after a look into the folder.
  State logged = State::kUnchecked, state = State::kUnchecked;
  std::optional<files::FileFacts> seen = {};  // of the file that `state` is about
  StatedFile stated = {};                     // by the row
  std::optional<std::string> taker = {};      // another package is known to have it
  std::optional<files::Owner> owner = {};     // of a WantedFile
};

struct RowWithFiles {
  const RowOrigin* origin = nullptr;
  Attachment names = {};  // its numbers, its document or its folder
  std::vector<std::string> documents = {};
  std::optional<NameId> own_number = {};
  bool is_package = false;             // it has the files that rules give to its package by path
  std::optional<size_t> planned = {};  // its index in the plan; unset: it is back already
  // FilePlanner::Find fills these.
  std::vector<const FileOfRow*> files = {};
  std::string foreign_path = {};  // a path at which it would lead to another's file
  std::optional<std::string> taker = {};  // the other package that has its own number
};
// Nothing: by this mapping, the row leads to no file.
std::optional<RowWithFiles> FilesNamedBy(const mapping::Mapping& mapping,
                                         const capture::TableShape& table, const capture::Row& row,
                                         const RowOrigin& origin);

struct FileNumbers {
  std::set<NameId> taken;       // those of deleted rows whose key is taken
  std::set<NameId> taken_back;  // those of the rows that are written whoever has them
};

class FilePlanner {
 public:
  // The pointers must outlive it.
  FilePlanner(const client::LogHandle& handle, history::LogReader* log, UploadsFolder folder,
              Takers* takers, bool overwrite)
      : handle_(handle),
        log_(log),
        folder_(std::move(folder)),
        takers_(takers),
        overwrite_(overwrite) {}

  // Refuses a named folder that cannot be used.
  Status CheckFolder();
  // Makes these the files of the repair, which fails unless it can write them all. Otherwise an
  // error of the folder or of a content never stops the rows, and the file is named as missing.
  // `kept` are items that stay as they are, and hold back no row. kDenied: this user could not give
  // a file to its owner, which does not stop a `dry_run`.
  Status Want(const std::vector<WantedFile>& files, std::set<std::string> kept, Ownership ownership,
              bool dry_run);
  // Follows the rows to their files, and looks at these. A later call reads only what is new.
  Status Find(const mapping::Mapping& mapping, const FileNumbers& numbers,
              std::vector<RowWithFiles>* rows);
  // Takes the files of these rows for the next two steps.
  FilesReport Choose(const std::vector<RowWithFiles>& rows);
  // Fetches them under temporary names.
  Status Fetch();
  // Gives those that are still chosen their names. Unless Keep follows, they go again.
  Result<FilesReport> Place();
  void Keep();

  // Null: the folder cannot be used.
  const files::Tree* Folder();
  bool empty() const { return documents_.empty() && numbers_.empty(); }
  // Makes the next Find read the log again.
  void ForgetLog();

 private:
  using ItemsByPrefix = std::map<std::string, std::map<std::string, ItemVersions>>;
  // A path to which a row leads.
  struct Lead {
    std::string name;  // the item of a document, or of a folder with its slash
    StatedFile stated = {};
    bool binds = true;  // another's file there would count as the row's
    bool lives = false;  // the row that names it has never been deleted
  };

  void OpenFolder();
  Status Read(const std::string& package, std::set<std::string> names, ItemsByPrefix* known);
  Status FollowNumbers(const FileNumbers& numbers, std::vector<RowWithFiles>* rows,
                       std::vector<std::vector<Lead>>* leads);
  Result<std::vector<Lead>> LeadsOfPackage(const mapping::Mapping& mapping,
                                           const std::string& package);
  FileOfRow* FileAt(const std::string& item, const ItemVersions& versions, const Lead& lead,
                    const RowOrigin& origin);
  Status JudgeForeign(const std::string& item, const Lead& lead, const FileOfRow& file,
                      RowWithFiles* row);
  void InspectFile(FileOfRow* file) const;
  Status ReadFacts(std::vector<files::PlacedDocument>* documents);
  Status Stage(std::vector<files::PlacedDocument> documents);
  FilesReport Report() const;

  const client::LogHandle& handle_;
  history::LogReader* const log_;
  const UploadsFolder folder_;
  Takers* const takers_;
  const bool overwrite_;
  std::optional<std::map<std::string, FileOfRow>> wanted_;  // by item
  std::set<std::string> kept_;
  std::optional<Result<files::Tree>> tree_;  // unset: no row has needed it yet
  ItemsByPrefix numbers_, documents_;
  std::map<std::string, std::vector<Lead>> packages_;
  std::optional<std::map<uint64_t, std::string>> erased_;
  std::map<std::pair<std::string, uint64_t>, FileOfRow> files_;  // by item and boundary
  std::map<std::string, const FileOfRow*> chosen_;               // by path
  bool has_fetched_ = false;
  std::map<std::string, uint64_t> fetched_;  // the record of each staged path
  std::map<std::string, Msg> failed_;        // by path
  Ownership ownership_;
  std::optional<StagedFiles> staged_;
};

}  // namespace kembar::restore
