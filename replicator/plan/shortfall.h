// SPDX-License-Identifier: Apache-2.0
// shortfall.h — what the newest state of a log lacks, and which earlier version makes up for it
// (docs/reference/limits.md, "What it will not bring").
//
// Rows and files travel apart. So after the recovery point the log may have one half of a change:
// the row without its new file, or the end of a file without its row. That half spoils what was
// whole.
//
// Three signs after the recovery point only suggest such a half, so they are doubtful:
// - A new row leads to a file that has not arrived, and another row of its package was deleted or
//   shortened.
// - A row that names no file has lost half of its bytes, and at least 1 kB.
// - A file that no row names was deleted, and its package has that content under no other name.
//
// The cost follows the records after the recovery point, and the packages that lack a document.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/plan/captures_as_of.h"
#include "replicator/plan/log_history.h"
#include "replicator/text/package_label.h"

namespace kembar {

// All files are named by their encoded paths. A number without a file is "attachment/TABLE/NUMBER".
struct Spoiled {
  enum class Kind : uint8_t {
    kDeleted,   // the files are deleted, and nothing shows that their successors have arrived
    kReplaced,  // their newest versions are not whole, or are not those that the rows describe
    kRows,      // changed rows lead to these files, which the log lacks
    kShrunk,    // a row has lost a large value, which may be in a file that no rule ties to it
    kLate,      // the file was written before the restore target, and recorded after it
    kUnfit,     // the office's own newest versions do not fit their rows, and earlier ones do
  };
  Kind kind = Kind::kRows;
  std::string package;
  std::vector<std::string> files = {};
  uint64_t as_of = 0;                  // the record at which they were whole
  std::vector<std::string> keep = {};  // for kRows: the items that must not go back to that record
  bool by_other_rows = false;  // for kRows: only other rows suggest that these are no new uploads

  bool IsOfRows() const { return kind == Kind::kRows || kind == Kind::kShrunk; }
  // The log cannot tell whether the change is whole, so a person decides whether it is undone.
  bool IsDoubtful() const {
    return kind == Kind::kDeleted || kind == Kind::kShrunk || kind == Kind::kUnfit || by_other_rows;
  }
  // One sentence that names the package.
  Msg What() const;
  // The command that brings it back, without the program's name, the database and the folder.
  std::string Command() const;
};

struct LackedFiles {
  std::string package;
  std::vector<std::string> files = {};
};
struct ErasedFile {
  std::string package, path, order;
};

struct Shortfall {
  std::vector<std::string> unfinished = {};  // as in CapturesAsOf
  std::vector<ErasedFile> erased = {};
  std::vector<Spoiled> spoiled = {};         // in the order in which the commands are typed
  std::vector<LackedFiles> incomplete = {};  // no earlier version surely makes up for these
  Msg unknown = {};                          // why the last two are not known; empty: they are
  // Those files above whose newest versions are whole and do not fit their rows, as earlier ones
  // do.
  std::set<std::string> overwritten = {};
  std::map<std::string, std::string> own_names = {};  // what the application calls some of them
};

// The name under which the lists above have this document.
std::string NameOfNeeded(const NeededDocument& document);

// The record `as_of` may be inside a transaction, whose rows no restore brings. Then this returns
// the end of the transaction before it.
Result<std::optional<uint64_t>> EndBeforeCut(LogHistory* log, uint64_t as_of);

struct ShortfallScope {
  uint64_t as_of = 0;                     // the state that is restored
  uint64_t last = 0;                      // the last record from which a restore can take a file
  int64_t safe_until_us = 0;              // 0: not known, so the reports in the log tell
  std::vector<std::string> lacking = {};  // packages that lack a document there, or at EndBeforeCut
  bool later_is_suspect = false;          // no file is restored in a later version
  bool offers = true;  // false: no kUnfit is searched, which a RecoveryAccount does not need
  uint64_t contents_to = kNewestRecord;  // contents of later records may never have arrived
};
// It never fails, because a damaged record must not prevent a takeover.
Shortfall FindShortfall(LogHistory* log, const ShortfallScope& scope, const CapturesAsOf& copies);

// The kRows of one package, however long ago its rows have changed.
Result<std::optional<Spoiled>> FindSpoiledRows(LogHistory* log, const std::string& package,
                                               const ShortfallScope& scope);

// `command_of` completes Spoiled::Command.
template <class Json, class CommandOf>
Json ShortfallJson(const Shortfall& found, const CommandOf& command_of) {
  Json erased = Json::array(), spoiled = Json::array(), incomplete = Json::array();
  for (const ErasedFile& one : found.erased) {
    erased.push_back({{"package", one.package}, {"path", one.path}, {"order", one.order}});
  }
  for (const Spoiled& one : found.spoiled) {
    spoiled.push_back({{"package", one.package},
                       {"files", one.files},
                       {"as_of", one.as_of},
                       {"doubtful", one.IsDoubtful()},
                       {"command", command_of(one)}});
  }
  for (const LackedFiles& one : found.incomplete) {
    incomplete.push_back({{"package", one.package}, {"files", one.files}});
  }
  return {{"unfinished", found.unfinished},
          {"released", erased},
          {"spoiled", spoiled},
          {"incomplete", incomplete},
          {"unknown", found.unknown.empty() ? Json() : Json(found.unknown.English())}};
}

// The sentences about all but `spoiled`. They name packages, but no files.
std::vector<Msg> ShortfallSentences(const Shortfall& found, const PackageLabels& labels);

}  // namespace kembar
