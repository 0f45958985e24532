// SPDX-License-Identifier: Apache-2.0
// target_state.h — whether a database or a folder continues the log. signs.h says whose it is.
//
// A copy of a machine has its host name, its inodes, its system identifier and its canaries. So a
// place continues the log only if both of these hold:
// - An agent of this server would be the writer of its source there (JudgeApplicant).
// - It has the end of the log, as that agent would judge it (DecideStart, TraceOfDirectory).
//
// The result of a takeover does neither until the new agent has copied it, but SPSE may work on it.
// So the takeover writes one mark into its result and into its order to move the source.
//
// Pure. target_state_report.h reads the signs.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/schema/writer.h"
#include "tools/common/target/signs.h"
#include "tools/common/target/start_plan.h"

namespace kembar::common {

enum class TargetState : uint8_t {
  kContinues,
  kOwnResult,   // of the last takeover, and the new agent has not copied it yet
  kSuperseded,  // it is this office's, and the log has gone on without it
  kForeign,
  kAbsent,  // or empty
  kUndetermined,
};
// Whether SPSE can work there as it is.
inline bool IsLive(TargetState state) {
  return state == TargetState::kContinues || state == TargetState::kOwnResult;
}

// Whether a place has the last change that the log has of its source.
enum class EndSign : uint8_t { kReached, kLacked, kUnknown };
// How far the last takeover by this site has come with a source.
enum class MoveSign : uint8_t {
  kNone,     // there was none, or its result is copied
  kOffered,  // no agent has taken the source yet
  kCopying,
};

struct TargetStateEvidence {
  bool filled = false;  // it exists, and has tables or files if the log has any
  TargetOffice target_office = TargetOffice::kUnknown;
  bool has_agent = false;  // an agent of this server is set up for it, or has read it last
  bool is_writer = false;  // that agent would be the writer
  MoveSign move = MoveSign::kNone;
  bool marked = false;          // it has the mark of that move
  bool log_keeps_more = false;  // the source lacks rows or files that the log has not deleted
  EndSign end = EndSign::kUnknown;
};
TargetState JudgeTargetState(const TargetStateEvidence& signs);

struct DatabaseEnd {
  StartFacts start;
  bool same_machine = false;  // the writer has read it since this machine has started
  bool stream_unread =
      false;  // only the stream could show the last transaction, and it did not open
};
EndSign JudgeDatabaseEnd(const DatabaseEnd& end);

struct FolderEnd {
  SourceTrace by_canary = SourceTrace::kNone,
              by_files = SourceTrace::kNone;  // with its canary, and without it
  uint64_t logged = 0, found = 0;  // paths of the log; they count only if `by_files` does not tell
};
EndSign JudgeFolderEnd(const FolderEnd& end);

// The mark for a restore of record `index`. `unique` tells it from the marks of other takeovers.
std::string MarkOfResult(uint64_t index, const std::string& unique);
uint64_t IndexInMark(const std::string& mark);  // 0: it has none

}  // namespace kembar::common
