// SPDX-License-Identifier: Apache-2.0
// row_tally.h — counts the row records of one transaction, to tell whether it has changed keys.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "tools/common/history/captured.h"

namespace kembar::restore {

inline std::string TablePrefixOf(const std::string& item) {
  return item.substr(0, item.find('/', sizeof kRowPrefix) + 1);
}

// The log holds an update of a key as a deletion that is followed by a put. But the marker counts
// it as one change, which tells it from a DELETE and an INSERT.
class RowTally {
 public:
  void Take(const history::Version& row) {
    const std::string table = TablePrefixOf(row.item);
    const bool moves = !row.deleted && just_deleted_ == row.item;  // to another package
    if (moves) {
      --writes_;
      --tables_[table].deletions;
    } else {
      ++writes_;
      ++(row.deleted ? tables_[table].deletions : tables_[table].puts);
      put_follows_ = put_follows_ || (!row.deleted && just_deleted_.starts_with(table));
    }
    just_deleted_ = row.deleted ? row.item : std::string();
  }

  bool UpdatesKeys(const capture::Marker& end) const {
    return put_follows_ && writes_ > end.changes;
  }

  std::set<TableName> Tables() const {
    std::set<TableName> names;
    for (const auto& table : tables_) names.insert(ParseItem(table.first + "0").table);
    return names;
  }
  // The tables in which it both deletes and writes rows.
  std::set<TableName> MixedTables() const {
    std::set<TableName> mixed;
    for (const auto& [prefix, count] : tables_) {
      if (count.deletions != 0 && count.puts != 0) mixed.insert(ParseItem(prefix + "0").table);
    }
    return mixed;
  }

 private:
  struct Count {
    uint64_t deletions = 0, puts = 0;
  };
  std::map<std::string, Count> tables_;  // by the prefix of their rows
  std::string just_deleted_;
  uint64_t writes_ = 0;
  bool put_follows_ = false;
};

}  // namespace kembar::restore
