// SPDX-License-Identifier: Apache-2.0
// start_plan.h — decides how a session begins: it streams on, it compares and copies everything, or
// it waits for a person (docs/internals/capture.md, "How a session begins"). A takeover's check
// asks the same question (target_state.h).
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "replicator/schema/database_items.h"
#include "replicator/schema/incident.h"

namespace kembar::common {

// A canary is a row that the agent writes regularly, so an old copy of the database has an older
// one. A marker ends each batch in the log, and names its transaction and LSN.
struct StartFacts {
  // The server, compared with the one that the log names.
  enum class Server : uint8_t { kSame, kNewTimeline, kOldTimeline, kOther };
  // The server's canary, compared with the last one in the log. kUnknown: one side has none.
  // kIdleSince: it is older, but the log has recorded no change of the application after it.
  enum class Canary : uint8_t { kUnknown, kOlder, kIdleSince, kLast };
  // kGivenUp: the server has removed its WAL by a limit. kWalGone: the WAL was reset or deleted.
  enum class Slot : uint8_t { kUsable, kMissing, kGivenUp, kWalGone };
  // The rows of the log that the database lacks, and those that it has in another state.
  struct Lacking {
    uint64_t missing = 0, differing = 0;
  };

  capture::Marker marker = {};            // the last one in the log
  bool has_state = false;                 // the log has a whole transaction of this source
  std::optional<IncidentKind> open = {};  // the incident that stops the capture
  bool accepted = false;  // since that transaction, a person has accepted the database
  bool accepts = false;   // a person does so with this start

  Server server = Server::kSame;
  bool in_place = false;  // the database has the name and the address of the recorded one
  capture::Lsn flushed = 0;
  Canary canary = Canary::kUnknown;
  bool writes_canary = true;
  bool has_publication = true;
  bool emptied = false;   // it has no table
  bool reloaded = false;  // all its tables were recreated, as from a dump
  Slot slot = Slot::kUsable;
  std::string limit = {};               // the setting by which the server has given it up
  capture::Lsn confirmed = 0;           // by the slot
  bool diverged = false;                // the stream has lacked the log's last transaction
  std::optional<Lacking> lacking = {};  // unset: they were not counted
};

struct StartPlan {
  enum class Way : uint8_t {
    kStream,
    kCopy,
    kWait,
    kCount,  // it depends on StartFacts::lacking: count them, and ask again
  };
  // What happens to the incident that stops the capture.
  enum class Verdict : uint8_t {
    kNone,
    kOpen,
    kEnd,
    kEndByStream,  // it ends when the stream has shown the log's last transaction
    kAccept,
  };

  Way way = Way::kStream;
  Verdict verdict = Verdict::kNone;
  IncidentKind kind = IncidentKind::kSetBack;  // of a new incident
  capture::Continuity stream = capture::Continuity::kUnbroken;
  bool discontinues = false;  // the log must note that its last marker does not fit this server
  bool new_slot = false;
  Msg lost = {};          // why the history has a gap; empty: it has none
  bool expected = false;  // that gap is no alarm
};

StartPlan DecideStart(const StartFacts& facts);
// Whether another server has taken the place of the recorded one, as after pg_upgrade. Its rows
// must still prove that.
bool IsSuccessor(const StartFacts& facts);

}  // namespace kembar::common
