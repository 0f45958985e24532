// SPDX-License-Identifier: Apache-2.0
// unseen_deletions_job.h — counts the rows of the note `deletions-unseen`.
//
// A reconciliation or a TRUNCATE only names a suspect table, because a reload may take several
// transactions. This job then counts the rows that are really gone (gone_rows.h). It follows the
// log for as long as some are, so the note ends when they are back. Of a table that is
// reloaded again and again, it follows only the last few reloads.
#pragma once

#include <cstdint>
#include <list>
#include <optional>

#include "tools/agent/postgres/jobs/session_part.h"
#include "tools/agent/postgres/rows/unseen_deletions.h"
#include "tools/common/history/gone_rows.h"

namespace kembar::agent {

class UnseenDeletionsJob : public SessionPart {
 public:
  using SessionPart::SessionPart;

  // `accepted`: a person has accepted the database as it is at this session's start.
  Status Load(bool accepted);
  // Call it before the rows are deleted in the log.
  Status RecordSuspect(const UnseenNote& note);
  Status Poll();

 private:
  struct WatchedNote {
    UnseenNote note;  // as the log has it
    std::optional<history::GoneRows> rows = {};
    uint64_t until = 0;       // the end of the transaction that has deleted the rows
    uint64_t read_until = 0;  // `rows` has seen the log up to this record
    bool has_news = true;     // `rows` has changed since it was counted
    std::optional<uint64_t> follows_to = {};  // set once later reloads have taken its place
    UnseenDeletions found = {};
    int64_t found_ms = 0;  // since when `found` has been the same
  };

  void Keep(const UnseenNote& note);
  void LimitFollowing();
  Status Compare(WatchedNote* watched);
  Status Follow();
  Status Count(WatchedNote* watched);
  void Show();

  std::list<WatchedNote> notes_;
  bool accepted_ = false;
};

}  // namespace kembar::agent
