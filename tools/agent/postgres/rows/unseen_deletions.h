// SPDX-License-Identifier: Apache-2.0
// unseen_deletions.h — rows that have left the database without a DELETE in the stream.
// Nothing tells whether work or damage has taken them, so a note asks a person.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/conditions/conditions.h"
#include "replicator/schema/items.h"
#include "tools/common/history/gone_rows.h"

namespace kembar::agent {

// The note lasts so long that a weekly report has it.
inline constexpr int64_t kUnseenShownUs = int64_t{8} * 86'400 * 1'000'000;

struct UnseenDeletions {
  void Add(const UnseenDeletions& more);

  uint64_t rows = 0;
  std::set<std::string> packages = {};
  std::set<std::string> tables = {};  // of the rows outside the packages
  std::set<TableName> reloaded = {};  // the suspects that have lost them; it is not in the payload
};

// A table whose rows a reconciliation or a TRUNCATE has deleted.
struct SuspectTable {
  // Those of the gone rows that a note is about.
  UnseenDeletions Among(const std::map<std::string, history::GoneRows::Count>& packages) const;

  TableName table;
  TableName heir;        // the name under which its rows are expected
  bool outside = false;  // its rows outside the packages count too
  bool counted = false;  // the note has the result
};

// What one transaction has deleted.
struct UnseenNote {
  bool is_counted() const { return !suspect || suspect->counted; }
  // Whether both are about one suspect.
  bool IsAbout(const UnseenNote& other) const {
    return suspect && other.suspect && index == other.index &&
           suspect->table == other.suspect->table;
  }

  UnseenDeletions deletions = {};
  uint64_t index = 0;                        // the log had these rows at this record
  int64_t time_us = 0;                       // it is not in the payload
  std::optional<SuspectTable> suspect = {};  // an older agent names none
};

// For how long the number of gone rows must stay the same, until a reload counts as finished.
int64_t UnseenWaitMs(const history::GoneRows& rows);

std::string UnseenItem(const std::string& source);
std::string EncodeUnseen(const UnseenNote& note);
// Accepts any bytes. A note that cannot be read has no rows.
UnseenNote DecodeUnseen(std::string_view payload);
// One alarm for all `notes` about the same table. Both lists have the newest first. `dsn` has no
// password.
std::vector<Alarm> UnseenAlarms(const std::vector<UnseenNote>& notes, const std::string& dsn);

}  // namespace kembar::agent
