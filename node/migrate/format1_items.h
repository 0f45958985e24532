// SPDX-License-Identifier: Apache-2.0
// format1_items.h — turns the items of a log of format 1 into today's. Each record becomes exactly
// one record, so that indices, the positions of sources and warm standbys stay valid.
//
//   row/…           gets the documents that the mapping's [[document_column]] finds in it
//   reference/…     becomes a note. If it changes what its row needs, it becomes that row again.
//                   A person's own stays, and refers to the document
//   mapping/…       gets a comment, if the rules for documents have changed in this log
//   table/…         gets a `storage` that no table has, so that the agent compares the table once
//   transaction…/…  has its time in UTC
//   cut/…           becomes progress/…
//   storage/…, pending/…   become notes
//   manual/…        becomes manual-entered/…, if it says only that the contract was entered
//
// Two sites may convert with different versions of Kembar. So these rules never change, and they do
// not use the code that reads today's mappings and rows.
//
// Pure, except for the reader that it is given.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "replicator/log/record.h"

namespace kembar::format1 {

class ItemConverter {
 public:
  // Reads an earlier record of the same log, as format 1 has it.
  using Reader = std::function<Result<Record>(uint64_t index)>;
  explicit ItemConverter(Reader read) : read_(std::move(read)) {}

  // Call this for all records first. A copy of a database records its mapping after its rows.
  void Survey(const Record& record);
  // Then call this for all records, in order. To convert the log twice, use a copy of this object.
  Status Convert(Record* record);
  // After the log: converts a record in quarantine.
  void ConvertQuarantined(Record* record);

  // Whether the log ends within a copy of its database.
  bool EndsWithinCopy() const { return within_copy_; }

 private:
  struct PathColumn {
    std::string table;  // "public.dokumen"
    std::string column;
    std::string base;
    bool operator==(const PathColumn&) const = default;
  };
  struct ReferringRow {
    uint64_t index = 0;                  // its newest version; 0: there is none
    std::vector<std::string> documents;  // those that it refers to
  };
  static std::vector<PathColumn> ColumnsOf(const std::string& mapping);

  void ConvertContent(Record* record);
  void ConvertContract(Record* record);
  Status ConvertReference(Record* record);
  std::string RootOf(const Record& row) const;  // "public.dokumen", also for a partition
  std::vector<std::string> DocumentsOf(const Record& row) const;

  Reader read_;
  // From the survey:
  uint64_t transaction_begins_ = 1;  // the index after the last whole transaction
  bool within_copy_ = false;
  std::vector<std::pair<uint64_t, std::vector<PathColumn>>> mappings_;  // each with its first index
  std::map<std::string, std::map<uint64_t, std::string>> roots_;  // of a table, by first index
  std::unordered_map<std::string, ReferringRow> referring_;       // by package, table and key
  // While it converts:
  size_t mapping_ = 0;  // how many of mappings_ have begun
  std::unordered_map<std::string, std::string> rows_of_references_;  // by package and item
  std::map<std::pair<std::string, std::string>, Digest> contracts_;  // by package and item
};

}  // namespace kembar::format1
