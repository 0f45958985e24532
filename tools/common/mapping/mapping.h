// SPDX-License-Identifier: Apache-2.0
// mapping.h — which package a captured row belongs to (docs/reference/mapping.md).
//
// Mapping is the configuration; it is constant. PackageIndex remembers the package of every row
// that has one: a delete brings only the key, a child has only its parent's key, and a row that
// changes its package must be deleted in the old one. It needs about 21 bytes for each such row.
//
// Thread-safety: a const Mapping may be read from many threads; a PackageIndex belongs to one.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/service/config_file.h"
#include "replicator/base/compact_table.h"
#include "replicator/log/record.h"
#include "replicator/schema/database_items.h"
#include "replicator/schema/row.h"
#include "tools/common/mapping/attachment_rules.h"
#include "tools/common/mapping/path_pattern.h"

namespace kembar::mapping {

struct PackageTable {
  TableName table;
  std::string prefix;  // such as "paket/"; the package's name is the prefix and the row's key
  // These are names of columns. Each may be empty.
  std::string title;
  std::string value;  // this column holds a decimal
  std::string category;
  std::string unit;   // this column names the work unit; see UnitTable
  bool watch = true;  // see Mapping::WatchedIn
};
struct MemberTable {
  TableName table;
  std::string column;
  TableName parent;
  std::string unit;  // the column that names the work unit (see UnitTable); may be empty
  RowCondition only = {};
  RowTemplate value = {};  // `column` as a value; only a rule with a condition has it
  bool confirmed = false;  // a person vouches for the rule
  bool watch = true;       // see Mapping::WatchedIn

  // The key of the parent that this row names. Nothing: the rule does not hold for the row.
  capture::Value KeyIn(const capture::Row& row) const;
};
// The table with the names of work units. A `unit` column holds the key of a row here, and that
// row's `name` is shown. Without this table or that row, the column's own value is shown.
struct UnitTable {
  TableName table;
  std::string name;  // the column that holds a unit's name
};

// Assigns documents to packages by their path (docs/reference/mapping.md, "Documents by path").
struct DocumentRule {
  PathPattern path;
  std::string package;       // "{key}" is replaced by the part of the path that it matched
  std::string written = {};  // `path`, as the file has it
};
// A column whose rows refer to documents.
struct DocumentColumn {
  TableName table;
  std::string column;
  std::string base;  // a prefix that is removed from the column's paths
};

// A mapping with this line has rules for files that nobody has confirmed, as comments. So a package
// to which no rule in force gives a file is unproven.
inline constexpr std::string_view kDoubtsAboutFiles =
    "# While this line is here, a package without files is unproven: doubtful rules lead to "
    "files.\n";

// The lines of a doubtful rule begin with this.
inline constexpr std::string_view kDoubtMark = "#? ";

class Mapping {
 public:
  // kInvalid: a key is unknown, a table appears twice, a parent is neither a package nor a member,
  // or parents form a cycle. The error has `name`, the line and the key. It reads stored(),
  // too.
  static Result<Mapping> Parse(std::string_view toml, const std::string& name);

  const PackageTable* FindPackage(const TableName& table) const;
  // A table may have several rules. This returns its first one.
  const MemberTable* FindMember(const TableName& table) const;
  // Returns the first rule of the table by which this row names a parent; null: there is none.
  const MemberTable* MemberFor(const TableName& table, const capture::Row& row) const;
  // The name under which the rules know a table: the root of a partition, its own name, or else the
  // nearest table with a rule from which it inherits. Pass it wherever a `root` is wanted.
  const TableName& RuleTable(const capture::TableShape& table) const;
  const std::vector<PackageTable>& packages() const { return packages_; }
  const std::vector<MemberTable>& members() const { return members_; }
  const std::vector<DocumentRule>& documents() const { return documents_; }
  const std::vector<DocumentColumn>& document_columns() const { return document_columns_; }
  const std::optional<UnitTable>& unit_table() const { return unit_; }
  const AttachmentRules& attachments() const { return attachments_; }
  // For the source of documents, if it has a mapping of its own: it must compute the hashes by
  // which the mapping of the database compares files.
  void TakeAttachmentsOf(const Mapping& database);
  // Whether rows of this table give details of their package. For a partition, pass its root.
  bool States(const TableName& root) const;
  // Whether this table is a member, and both mappings lead from it to a package in the same way.
  bool LeadsAlike(const Mapping& other, const TableName& root) const;
  // The order in which tables are processed, so that a row comes after the rows that it refers to.
  // Work units have rank 0, packages 1, and members 2, 3, … by their longest path to a package.
  // kUnmapped: the table is not in the mapping. For a partition, pass TableShape::root.
  // A table outside the packages that only leads to files has kUnmapped - 1.
  static constexpr size_t kUnmapped = SIZE_MAX;
  size_t Rank(const TableName& root) const;
  // Whether any rule is about this table.
  bool Names(const TableName& root) const;
  bool IsUnitTable(const TableName& root) const { return unit_ && unit_->table == root; }
  // Whether rows of other tables find their package through the rows of this one.
  bool IsParent(const capture::TableShape& table) const;
  // Returns the package of the first pattern that matches the relative path, which is not encoded.
  std::optional<std::string> PackageOfDocument(std::string_view path) const;
  // Returns the items of the documents that this row refers to, each once. Values that are not a
  // path below the uploads directory are ignored.
  std::vector<std::string> DocumentsOf(const TableName& root, const capture::Row& row) const;
  // Names the columns that these tables lack, and tables that are written with the wrong letter
  // case; see ConfigMistakes. A table that the database does not have at all is no mistake.
  Status CheckAgainst(const std::vector<const capture::TableShape*>& tables) const;
  // Returns what a row of a package may lead to, although no rule says so (file_watch.cc).
  WatchedFiles WatchedIn(const TableName& root, const capture::Row& row) const;
  // For a row that no rule places: the table and the key of an owner of a kind that has no rule.
  std::optional<std::pair<TableName, std::string>> UnruledOwner(const TableName& root,
                                                                const capture::Row& row) const;
  // For a table without a rule: the table of the mapping whose key a column holds by its name, and
  // that column.
  std::optional<std::pair<TableName, std::string>> OwnerByName(
      const TableName& root, const std::vector<std::string>& columns) const;
  // This mapping with its doubtful rules in force; null: none of them is watched.
  const Mapping* trusting() const { return trusting_.get(); }
  // The text that was parsed.
  const std::string& text() const { return text_; }
  // The payload of the item `mapping/SOURCE`. TextOfMapping makes a file of it.
  const std::string& stored() const { return stored_; }
  bool operator==(const Mapping& other) const { return text_ == other.text_; }

 private:
  Status CheckFirst(const TableName& table, const ConfigSection& section) const;
  Status ReadPackage(const ConfigSection& section);
  Status ReadMember(const ConfigSection& section);
  Status CheckParent(const MemberTable& member, const ConfigSection& section) const;
  void RankMembers();
  Status ReadUnit(const ConfigSection& section);
  Status ReadDocument(const ConfigSection& section);
  Status ReadColumn(const ConfigSection& section);
  void NameColumns(const ConfigFile& file);
  void Store(const ConfigFile& file);
  void ReadDoubtfulRules();

  // A column that the file names, and where: "mapping.toml:7: package.title: ".
  struct NamedColumn {
    TableName table;
    std::string column;
    std::string place;
  };

  std::string text_, stored_;
  std::vector<NamedColumn> named_;
  std::vector<PackageTable> packages_;
  std::vector<MemberTable> members_;
  std::map<TableName, size_t> member_ranks_;  // without those that a cycle keeps from a package
  std::optional<UnitTable> unit_;
  std::vector<DocumentRule> documents_;
  std::vector<DocumentColumn> document_columns_;
  AttachmentRules attachments_;
  std::shared_ptr<const Mapping> trusting_;
};

// The package of one row, and its details. All texts are UTF-8, whatever the row contains.
struct Placement {
  std::string package = kNoPackage;
  std::string title = {};  // set for the package's own row; cut at a character to 1,024 bytes
  std::string unit = {};   // the work unit's name, with the same limit
  std::string value = {};  // an exact decimal; empty if the column does not hold one
  std::vector<std::string> documents = {};  // the items that the row refers to
  RowAttachments attachments = {};
  // The item of the row's parent, if the row has no package because that parent has none yet.
  std::string awaits = {};
  // The package that the row's value names, if the index does not know that package.
  std::string unknown_package = {};

  // For callers whose index is not filled from a log, and so cannot say which packages exist.
  const std::string& NamedPackage() const {
    return unknown_package.empty() ? package : unknown_package;
  }
};

class PackageIndex {
 public:
  explicit PackageIndex(const Mapping* mapping) : mapping_(mapping) {}

  // Registers a partition or an heir: its rows are remembered under its own name, but children
  // refer to the table of the rule. Call it for every table before the index is filled from a log.
  // Place calls it itself.
  void Learn(const capture::TableShape& table);

  // Remembers the name of a work unit from a row of the unit table. Place calls it itself.
  void NoteUnit(const std::string& item, const capture::Row& row);

  // Notes that a package has or had a row, and returns its number. Set calls it itself.
  uint32_t NotePackage(const std::string& package);

  // Finds the package of a row whose name is `item`. Call Set to remember the result. A member
  // joins only a package that was noted, so its value alone creates none.
  Placement Place(const capture::TableShape& table, const std::string& item,
                  const capture::Row& row);
  // Does the same for values that are not a Row. They are copied only if the table is mapped
  // or watched.
  Placement Place(const capture::TableShape& table, const std::string& item,
                  const std::vector<std::string>& columns,
                  std::span<const capture::ValueView> values);
  // Returns the package that Set has remembered for the item, or else "-".
  std::string Of(const std::string& item) const;
  void Set(const std::string& item, const std::string& package);  // "-" removes the item
  size_t size() const { return packages_.size(); }

 private:
  std::string OfParent(const TableName& parent, std::string_view value) const;
  std::string UnitOf(capture::ValueView value) const;
  // These two are in file_watch.cc.
  bool WatchesUnmapped(const TableName& root, const std::vector<std::string>& columns) const;
  void Watch(const TableName& root, const capture::Row& row, Placement* placement) const;

  const Mapping* mapping_;
  std::map<TableName, std::set<TableName>> partitions_;  // root table -> its partitions
  DigestNumbers packages_;  // item -> the index of its package in names_
  std::vector<std::string> names_ = {kNoPackage};
  std::unordered_map<std::string, uint32_t> numbers_ = {{kNoPackage, 0}};
  std::unordered_map<std::string, std::string> units_;  // item -> the work unit's name
};

}  // namespace kembar::mapping
