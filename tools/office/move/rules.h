// SPDX-License-Identifier: Apache-2.0
// rules.h — decides whether a source may move to the database or folder that a person has named
// (docs/more/move.md).
//
// Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>

namespace kembar::office {

// How a database or a folder differs from the log, in rows or in files.
struct PlaceDifference {
  uint64_t same = 0, changed = 0;
  uint64_t missing = 0;  // only the log has these
  uint64_t added = 0;    // only the place has these
  // The tender data that is lost. Of a database, the `missing` rows that are such data: SPSE
  // deletes other rows, such as sessions, all day. Of a folder, all `missing` and `changed` files.
  uint64_t lost = 0;
  std::set<std::string> packages = {};  // those with something missing or changed
};

enum class WriterSite : uint8_t {
  kThisServer,
  kTakenOver,  // this server was the writer, until a takeover moved the source away
  kOtherServer,
};

struct MoveFacts {
  WriterSite writer = WriterSite::kThisServer;
  bool stopped = false;      // a takeover has told the writer to stop
  bool is_recorded = false;  // the writer reads this very place
  bool is_ours = false;      // it has a sign of this office, such as a canary
  PlaceDifference difference = {};
  bool open_incident = false;    // of this source; the difference is then to its last good record
  bool old_place_works = false;  // the place that agent.toml names is another one, and still there
  bool in_doubt = false;         // the alarm source-in-doubt says that SPSE has left the old place
  bool permitted = false;        // a person has typed `source move`

  // Only for kTakenOver. These are about all sources together.
  bool went_back = false;  // the takeover has answered an incident, or restored an earlier state
  bool has_new_work = false, displaces_work = false;
};

enum class MoveVerdict : uint8_t {
  kConfirm,  // nothing moves
  kMove,
  kMoveWithLoss,  // the new agent opens an incident for what the place lacks
  // The others are refusals.
  kOtherWriter,
  kUnfinishedTakeover,
  kAfterIncident,
  kStaleServer,
  kUnrelated,
  kOpenIncident,
  kLooksLikeCopy,
};
MoveVerdict JudgeMove(const MoveFacts& facts);

}  // namespace kembar::office
