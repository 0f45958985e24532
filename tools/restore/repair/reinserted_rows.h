// SPDX-License-Identifier: Apache-2.0
// reinserted_rows.h — recognises a row that one transaction deletes and inserts again under a new
// key, as an ORM does with the child rows of a form. Such a row is not lost, and restoring it would
// double it. The undo, `change list`, `package show` and `restore package` all ask here.
//
// The key must be one generated column that names no package and no file. The table must have
// further columns, in which the rows are equal one to one. No row may refer to the old key.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/mapping/mapping.h"
#include "tools/common/postgres/foreign_keys.h"
#include "tools/restore/repair/earlier_state.h"

namespace kembar::restore {

struct ReinsertedRow {
  history::Version deleted,
      inserted;  // the last version under the old key, and the first under the new
};

class ReinsertedRows {
 public:
  // An application may generate keys itself, which the log cannot tell from natural numbers. An
  // undo needs certainty. A restore must not double a row, so any number or UUID is enough for it.
  enum class Keys : uint8_t { kGeneratedByDatabase, kPossiblyGenerated };

  // Reads the mapping and each table's shape as of `as_of`, when it first needs them.
  ReinsertedRows(history::LogReader* log, v1::AsOf as_of, Keys keys = Keys::kGeneratedByDatabase)
      : log_(log), as_of_(std::move(as_of)), keys_(keys) {}

  // Both lists are rows of one transaction, with payloads. DropReferenced must follow.
  Result<std::vector<ReinsertedRow>> Pair(const std::vector<history::Version>& deleted,
                                          const std::vector<history::Version>& inserted);
  // Drops each pair whose old key a row within `scope` refers to, by the mapping or by `keys`.
  Status DropReferenced(const std::vector<postgres::ForeignKey>& keys, history::ListQuery scope,
                        std::vector<ReinsertedRow>* pairs);
  // The key column of a table whose rows can be paired; otherwise empty.
  Result<std::string> GeneratedKey(const TableName& table);
  // For callers that only count: a hash that both rows of a pair have. It is 0 if the row cannot be
  // paired. It does not look for references.
  Result<size_t> Fingerprint(const history::Version& row);

 private:
  struct Table {
    std::string key = {};
    capture::TableShape shape = {};
  };
  Result<const Table*> Find(const TableName& name);

  history::LogReader* const log_;
  const v1::AsOf as_of_;
  const Keys keys_;
  std::optional<mapping::Mapping> mapping_;
  std::map<TableName, Table> tables_;
};

// The row that has taken the place of a reinserted one.
struct Successor {
  std::string item, key_column;
  uint64_t as_of = 0;       // the last record at which the old row was there
  bool doubtful = false;    // its key may be a natural one, so that it is another row
  bool referenced = false;  // a foreign key has referred to the old row
};
// Finds the successors of a package's deleted rows, by item. `items` has all versions of the
// package's items up to `as_of`, the newest first. They need no payloads.
Result<std::map<std::string, Successor>> FindSuccessors(
    history::LogReader* log, const std::string& package,
    const std::map<std::string, std::vector<history::Version>>& items, const v1::AsOf& as_of,
    const std::vector<postgres::ForeignKey>& foreign_keys = {});

struct SuccessorSearch {
  const std::string& package;
  const std::map<std::string, std::vector<history::Version>>& own;  // like `items` above, as of now
  const std::vector<postgres::ForeignKey>& keys;
  const std::set<TableName>& also;  // the rows of these tables keep their old keys
  bool with_deleted = false;        // also report the rows that are not wanted
};
// Gives each wanted row of a package, and each of its dependents, the key of its living successor.
// Returns the rows that stay away although their successor may not replace them.
Result<std::map<std::string, Successor>> FollowSuccessors(history::LogReader* log,
                                                          const SuccessorSearch& search,
                                                          WantedRows* wanted);

}  // namespace kembar::restore
