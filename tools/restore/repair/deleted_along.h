// SPDX-License-Identifier: Apache-2.0
// deleted_along.h — finds the rows that were deleted together with a package, although neither a
// rule nor a foreign key ties them to it (page 10 of the guide).
//
// Thread-safety: pure; an object belongs to one thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace kembar::restore {

// Takes the changes of a database around the deletion, in their order.
class DeletedAlong {
 public:
  struct Row {
    std::string item;
    std::string package;  // the one that it was in before the transaction
    uint64_t index = 0;   // of its deletion
    // False: a transaction of its own deleted it, and wrote nothing. That may be chance.
    bool same_transaction = false;
  };

  // `own` are the items of the package's deleted rows.
  explicit DeletedAlong(std::set<std::string> own) : own_(std::move(own)) {}

  void Put(const std::string& item);
  void Delete(const std::string& item, const std::string& package, uint64_t index);
  void EndTransaction();

  // Without the package's own. Empty if none of these was deleted: they have only moved.
  std::vector<Row> rows() const { return found_own_ ? rows_ : std::vector<Row>(); }

 private:
  const std::set<std::string> own_;
  std::vector<Row> rows_;
  bool found_own_ = false;
  // About the current transaction. A row that was written after its deletion has the index 0.
  std::map<std::string, Row> deleted_;
  bool wrote_ = false;
};

}  // namespace kembar::restore
