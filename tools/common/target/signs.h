// SPDX-License-Identifier: Apache-2.0
// signs.h — decides from an inspection's findings which office owns a folder or a database.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>

#include "tools/common/target/occupant.h"

namespace kembar::common {

enum class TargetOffice : uint8_t { kUnknown, kThisOffice, kAnotherOffice };

struct TargetInspection {
  Occupant occupant = Occupant::kNone;
  TargetOffice target_office = TargetOffice::kUnknown;
  bool warm = false;       // it is a warm standby
  bool streams = false;    // an agent reads the stream of this database now
  std::string place = {};  // the folder or database of which all this is said
  std::string agent = {};  // the configuration of the strange agent that reads `place`
  std::string mark = {};   // the file in `place` that speaks for another office
  bool nested = false;     // `place` is not the target, but lies around it or in it
};

// The target's canary, compared with those that the log has had.
enum class CanarySign : uint8_t {
  kNone,     // it has none, or the log cannot tell
  kCurrent,  // the log has it, and no newer one that the target could show already
  kEarlier,  // the log has had it
  kAhead,    // it is newer than all of the log
  kStrange,  // the log has newer ones, and never had this one
};

struct FolderSigns {
  CanarySign canary = CanarySign::kNone;
  bool canary_made_here = false;  // an agent has written this very file; it is no copy
  bool warm = false;
  bool warm_of_other_log = false;
  bool strange_agent = false;  // a process or a mark shows an agent that the log does not know
  bool had_writer = false;     // an agent of this log has read this inode of this machine
  bool is_read = false;        // the log's present writer reads these very inodes
  // A sample of its files. `known` are versions that the log has. `originals` of them also have the
  // ctime of their record, which no copy has. Of `contrary`, the log has only other contents.
  uint32_t sampled = 0, known = 0, originals = 0, contrary = 0;
};
// A folder is this office's if the log has had its canary, if an agent of the log has read it, or
// if it has more `originals` than `contrary` files. Without a canary, it is enough that a quarter
// of the sample is known, and that fewer files are contrary.
//
// An unknown canary, the mark of another log and an unknown agent point to another office. None is
// a proof, because the last canary of a lost site may never have arrived. The folder is still this
// office's if half of the sample is known, and that is more than twice the contrary files.
TargetInspection JudgeFolderSigns(const FolderSigns& signs);

struct DatabaseSigns {
  CanarySign canary = CanarySign::kNone;
  bool filled = true;
  bool warm = false;
  bool at_boundary = false;  // the warm standby stands at a transaction of this log
  bool has_slot = false;     // of any program
  bool has_agent = false;    // it has the slot of an agent
  bool agent_reads = false;  // now
  bool known_place = false;  // the log knows its name and system identifier, which a clone has too
  bool known_run = false;    // an agent of this log has read it since its server was started
};
// A database is this office's if the log has had its canary, or knows its server and its name.
// Servers from one image have the same identifier. So while an agent reads the database, the log
// must also know when its server was started. A warm standby is this office's if it stands at a
// transaction of this log.
//
// Any other database is another office's if it has an agent's slot, if it is a warm standby, or if
// its canary is kStrange.
TargetInspection JudgeDatabaseSigns(const DatabaseSigns& signs);

}  // namespace kembar::common
