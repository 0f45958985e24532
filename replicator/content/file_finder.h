// SPDX-License-Identifier: Apache-2.0
// file_finder.h — follows the items `attachment/…` from a package to its files, and finds a
// document in whichever package it is (replicator/schema/attachment.h).
//
// A row may name a file directly, or hold the *number* of a row in a table of files, which may
// again hold a number. A *holder* is the id under which the attachments of a package, or of one
// number, are listed. A *way* is one such chain from the package to a file, or to where it breaks.
// A *watched* file is one that a row may name without a rule. It is listed, but never lacked.
//
// The first questions are answered by look-ups in the index. After many of them the finder reads
// all attachments and documents once, in the order of the log. Then it needs 56 bytes for each
// document, for each row of a table of files, and for each number that a row holds.
//
// A record that this node cannot read makes a flaw of its package, and no error.
//
// Thread-safety: none; a finder serves one call.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/log/store.h"
#include "replicator/schema/attachment.h"

namespace kembar {

// A number or a file that the record of an attachment names.
struct AttachmentPosition {
  uint64_t record = 0;  // 0: there is none
  uint32_t nth = 0;     // which of its numbers
};

// Where one way from a package ends.
struct FileEnd {
  Flaw flaw = Flaw::kNone;    // never about a document's chunks; the ledger knows those
  NameId document = 0;        // the id of the document's item; 0: no row names one
  uint64_t index = 0;         // the document's record; 0: the log does not have it
  uint64_t first = 0;         // the attachment of the package's own row, where the way begins
  AttachmentPosition number;  // the last number on the way
  uint64_t last = 0;          // the attachment of the row that has this number; 0: there is none
  std::string item = {};  // set if that row names a folder: the document, or the folder without one
  NameId mark = 0;        // MarkOfFile(item, 0) if a row names the file, or else MarkOfNumber
};

struct FilesOfPackage {
  std::vector<FileEnd> ends;
  std::vector<NameId> holders;     // all that were looked for, also in vain
  uint64_t last_index = 0;         // the newest attachment on the ways
  std::vector<NameId> names = {};  // of the folders, and of all that is watched
  // The items of watched files that the log has, or has lost since their rows came.
  std::set<std::string> watched = {};
};

struct AbsentFile {
  std::string item;
  uint64_t row = 0;       // the record that names it
  uint64_t deletion = 0;  // 0: the log never had it
};

// Empty if the log has none.
Result<std::string> NewestMappingText(const Store& store, const std::string& log, uint64_t as_of);

// Reads the payloads of these records, which are ascending. `payload` is null if one is damaged.
using EachPayload = std::function<void(size_t position, const std::string_view* payload)>;
Status PickPayloads(const Store& store, const std::string& log, std::span<const uint64_t> indices,
                    const EachPayload& each);

class FileFinder {
 public:
  static constexpr size_t kLookUpsMax = 1'000;

  // Sees the records up to `as_of`. `store` must outlive the finder.
  FileFinder(const Store& store, std::string log, uint64_t as_of, size_t look_ups = kLookUpsMax)
      : store_(store), log_(std::move(log)), as_of_(as_of), look_ups_(look_ups) {}

  void set_look_ups(size_t look_ups) { look_ups_ = look_ups; }

  Result<FilesOfPackage> Follow(const std::string& package);
  // The newest record of this document in any package where it is not deleted; 0: there is none.
  Result<uint64_t> FindDocument(const std::string& item);
  // The flaw of this document for a row that names it, and states nothing more.
  Result<Flaw> FlawOfNamed(const std::string& item);
  // Of a document that was asked for, or that a way has led to. 0: it was never deleted.
  Result<uint64_t> NewestDeletion(NameId id);
  // The documents that the log lacks, although a row outside the packages names them or their
  // folder. A package may lead to that row. It reads everything.
  Result<std::vector<AbsentFile>> AbsentFiles();

 private:
  // One thing that the attachment of a row says.
  struct Step {
    enum Kind : uint8_t {
      kNumber,
      kOptionalNumber,
      kFile,
      kNoPath,
      kNothing,
      kUnreadable,
      kFolder,
      kWatchedNumber,
      kWatchedFile
    };
    NameId holder = 0;
    uint64_t record = 0;
    NameId target = 0;  // the holder of the number, or the id of the document's item
    NameId mark = 0;    // see FileEnd
    StatedMarks stated = {};
    uint32_t nth = 0;
    Kind kind = kNothing;
  };
  struct Found {
    NameId id = 0;
    uint64_t index = 0;
    FileMarks marks = {};
  };
  struct Listed {
    uint64_t record = 0;
    NameId id = 0;
  };

  Status CountLookUp();
  Status ReadAll();
  Status ReadPayloads(std::vector<Listed>* listed, const EachPayload& each) const;
  Status ReadSteps(const std::string& prefix, std::deque<Step>* steps);
  void AddSteps(const Listed& listed, const std::string_view* payload, std::deque<Step>* steps);
  Status ListDocuments(std::vector<Listed>* listed) const;
  Result<std::vector<Step>> StepsOf(NameId holder);
  Result<Found> Find(NameId id, bool with_marks);
  Result<FileEnd> EndAt(const Step& step, FileEnd way);
  Result<Flaw> FlawOf(const Found& found, const StatedMarks& stated) const;
  Status EndInFolder(const Step& step, bool optional, FileEnd way, FilesOfPackage* files);
  Status Watch(const Step& step, FilesOfPackage* files);

  const Store& store_;
  const std::string log_;
  const uint64_t as_of_;
  size_t look_ups_;  // how many more are made before all is read
  std::optional<bool> has_attachments_;

  std::unordered_map<NameId, std::string> items_;  // for look-ups: the names of documents
  std::unordered_map<NameId, std::string> folders_;

  bool read_all_ = false;
  std::deque<Step> all_steps_;                                         // by holder
  std::vector<Found> all_documents_;                                   // by id, the newest first
  std::optional<std::unordered_map<NameId, uint64_t>> all_deletions_;  // read if a watch asks
};

// How the log's mapping assigns documents to its captured packages. It needs no item that the
// agents of the first releases did not write.
Result<Assignment> AssignmentOfLog(const Store& store, const std::string& log, uint64_t as_of);
// Whether that mapping has the line kDoubtfulFiles.
Result<bool> HasDoubtfulFiles(const Store& store, const std::string& log, uint64_t as_of);
// Whether a package may get a file that none of its rows names.
Result<bool> PathsMayAssign(const Store& store, const std::string& log, uint64_t as_of);

}  // namespace kembar
