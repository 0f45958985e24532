// SPDX-License-Identifier: Apache-2.0
// attachment_rules.h — the rules of a mapping that lead from a row to its files by a number:
// [[files]], [[linked]] and [[attachment]] (docs/reference/mapping.md, "Attachments").
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/config_file.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/items.h"
#include "tools/common/mapping/row_template.h"

namespace kembar::mapping {

// The keys `where` and `is` of a rule: it holds only for rows in which a value has this text.
struct RowCondition {
  std::string where, is;  // empty: it holds for all rows
  RowTemplate value = {};

  // The keys to read. Call Finish afterwards.
  std::vector<ConfigKey> Keys();
  Status Finish(const ConfigSection& section);
  bool Holds(const capture::Row& row) const { return where.empty() || value.Of(row) == is; }
  bool operator==(const RowCondition& other) const {
    return where == other.where && is == other.is;
  }
};

// A table whose rows are needed by whoever holds their number.
struct NumberedTable {
  TableName table;
  RowTemplate number;
  bool has_files = false;  // it is a [[files]] table, and the following fields count
  RowTemplate path, size, hash;
  RowTemplate name;  // what the application calls the file
  std::string base;  // a prefix that is removed from the paths
  HashKind algorithm = HashKind::kNone;
  int64_t zone_s = 0;      // in which zone the paths name days
  bool is_folder = false;  // `path` is that of a folder, and the row names all files below it

  // The plain path below the uploads directory; nothing if the row has none.
  std::optional<std::string> PathOf(const capture::Row& row) const;
  StatedFile StatedBy(const capture::Row& row) const;
};

// A column that holds numbers of the table `to`.
struct AttachmentColumn {
  TableName table;
  RowTemplate column;
  TableName to;
  std::string none;  // the value that stands for no attachment
  bool optional = false;
  RowCondition only = {};
  std::string written = {};  // `column`, as the file has it
  bool confirmed = false;    // a person vouches for the rule

  std::vector<std::string> NumbersOf(const capture::Row& row) const;
};

// What one row says about attachments. Its item and package are not filled in.
struct RowAttachments {
  Attachment attachment;
  std::optional<NameId> holder = {};  // that of its own number, if it has one
  // For a row outside the packages: the package for which `attachment.watched` counts.
  std::string watched_for = {};
};

// The numbers in a value: none, one, or those of an array. Each has one spelling, so that "12" of
// an integer column equals "12.00" of a numeric one.
std::vector<std::string> NumbersIn(std::string_view value);
// Turns hexadecimal, a bytea or base64 into lower-case hexadecimal. Other text is kept, encoded.
std::string HashInHex(std::string_view value, HashKind kind);

class AttachmentRules {
 public:
  // `in_packages` are the tables whose rows belong to packages. kInvalid names the line and key.
  static Result<AttachmentRules> Read(const ConfigFile& file,
                                      const std::vector<TableName>& in_packages);

  const std::vector<NumberedTable>& tables() const { return tables_; }
  const std::vector<AttachmentColumn>& columns() const { return columns_; }
  // For a partition, pass its root.
  const NumberedTable* Find(const TableName& root) const;
  RowAttachments Of(const TableName& root, const capture::Row& row) const;
  // Whether some column holds numbers of a table of files.
  bool LeadToFiles() const;
  // Whether files are compared by this kind of hash.
  bool Uses(HashKind kind) const;

 private:
  Status ReadTable(const ConfigSection& section, bool has_files);
  Status ReadColumn(const ConfigSection& section, const std::vector<TableName>& in_packages);

  std::vector<NumberedTable> tables_;
  std::vector<AttachmentColumn> columns_;
};

}  // namespace kembar::mapping
