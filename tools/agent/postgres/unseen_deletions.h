// SPDX-License-Identifier: Apache-2.0
// unseen_deletions.h — rows that have left the database while the stream could not show deletions.
// Nothing tells whether work or damage has taken them, so a note asks a person.
//
// Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "replicator/health/conditions.h"

namespace kembar::agent {

// The note lasts so long that a weekly report has it.
inline constexpr int64_t kUnseenShownUs = int64_t{8} * 86'400 * 1'000'000;

struct UnseenDeletions {
  void AddRow(const std::string& package, const std::string& table);
  void Add(const UnseenDeletions& more);

  uint64_t rows = 0;
  std::set<std::string> packages = {};
  std::set<std::string> tables = {};  // of the rows outside the packages
};

// What one reconciliation has deleted.
struct UnseenNote {
  UnseenDeletions deletions;
  uint64_t index = 0;   // the log had these rows at this record
  int64_t time_us = 0;  // it is not in the payload
};

std::string UnseenItem(const std::string& source);
std::string EncodeUnseen(const UnseenNote& note);
// Accepts any bytes. A note that cannot be read has no rows.
UnseenNote DecodeUnseen(std::string_view payload);
// `dsn` has no password.
Alarm UnseenAlarm(const UnseenNote& note, const std::string& dsn);

}  // namespace kembar::agent
