// SPDX-License-Identifier: Apache-2.0
// mapping.cc — see mapping.h.
#include "tools/capture/mapping.h"

#include <algorithm>
#include <set>
#include <utility>

#include "node/service/config_file.h"
#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "replicator/base/utf8.h"
#include "replicator/log/record.h"
#include "replicator/schema/limits.h"
#include "replicator/schema/percent.h"

namespace kembar::capture {
namespace {

constexpr size_t kPrefixBytesMax = 256;
constexpr size_t kTextTomlBytesMax = size_t{1} << 20;

Status CheckNameText(const std::string& text) {
  if (IsUtf8(text) && !HasControlCharacter(text)) return {};
  return {Code::kInvalid, "contains a control character"};
}
Status CheckPrefix(const std::string& text) {
  RETURN_IF_ERROR(CheckNameText(text));
  if (text.size() <= kPrefixBytesMax) return {};
  return {Code::kInvalid, "is longer than " + std::to_string(kPrefixBytesMax) + " bytes"};
}
constinit const ConfigRange kNameText{.check = CheckNameText};
constinit const ConfigRange kPackageText{.check = CheckPrefix};
constinit const ConfigRange kTableName{
    .check = [](const std::string& text) { return ParseTableName(text).status(); }};
constinit const ConfigRange kPathPattern{
    .check = [](const std::string& text) { return PathPattern::Parse(text).status(); }};

// The entry of a table; null: there is none.
template <class Entry>
const Entry* FindTable(const std::vector<Entry>& entries, const TableName& table) {
  const auto at = std::find_if(entries.begin(), entries.end(),
                               [&table](const Entry& entry) { return entry.table == table; });
  return at == entries.end() ? nullptr : &*at;
}

// Reads the sections into the lists, and checks what concerns more than one of them.
class Reader {
 public:
  explicit Reader(MappedTables* out) : out_(out) {}

  Status Read(const ConfigFile& file) {
    for (const ConfigSection& s : file.All("package")) RETURN_IF_ERROR(ReadPackage(s));
    const std::vector<ConfigSection>& members = file.All("member");
    for (const ConfigSection& s : members) RETURN_IF_ERROR(ReadMember(s));
    for (size_t i = 0; i < members.size(); ++i) RETURN_IF_ERROR(CheckParent(i, members[i]));
    for (const ConfigSection& s : file.All("unit")) RETURN_IF_ERROR(ReadUnit(s));
    for (const ConfigSection& s : file.All("document")) RETURN_IF_ERROR(ReadDocument(s));
    for (const ConfigSection& s : file.All("document_column")) RETURN_IF_ERROR(ReadColumn(s));
    return Status::Ok();
  }

 private:
  Status CheckFirst(const TableName& table, const ConfigSection& section) {
    if (tables_.insert(table).second) return {};
    return section.Error("table", table.Display() + " appears twice");
  }

  Status ReadPackage(const ConfigSection& section) {
    PackageTable package;
    std::string table;
    RETURN_IF_ERROR(section.Read({{"table", &table, kTableName, {}, "public.paket"},
                                  {"prefix", &package.prefix, kPackageText, {}, "paket/"},
                                  {"title", &package.title, kNameText},
                                  {"value", &package.value, kNameText},
                                  {"category", &package.category, kNameText},
                                  {"unit", &package.unit, kNameText}}));
    package.table = *ParseTableName(table);
    RETURN_IF_ERROR(CheckFirst(package.table, section));
    for (const PackageTable& other : out_->packages) {
      // Two tables with one prefix would put rows with the same key into one package.
      if (other.prefix != package.prefix) continue;
      return section.Error(
          "prefix", Quoted(package.prefix) + " is already the prefix of " + other.table.Display());
    }
    out_->packages.push_back(std::move(package));
    return Status::Ok();
  }

  Status ReadMember(const ConfigSection& section) {
    MemberTable member;
    std::string table;
    std::string parent;
    RETURN_IF_ERROR(section.Read({{"table", &table, kTableName, {}, "public.peserta"},
                                  {"column", &member.column, kNameText, {}, "lls_id"},
                                  {"parent", &parent, kTableName, {}, "public.lelang_seleksi"},
                                  {"unit", &member.unit, kNameText}}));
    member.table = *ParseTableName(table);
    member.parent = *ParseTableName(parent);
    out_->members.push_back(member);
    return CheckFirst(member.table, section);
  }

  Status ReadUnit(const ConfigSection& section) {
    UnitTable unit;
    std::string table;
    RETURN_IF_ERROR(section.Read({{"table", &table, kTableName, {}, "public.satuan_kerja"},
                                  {"name", &unit.name, kNameText, {}, "stk_nama"}}));
    if (out_->unit) {
      return section.Error("table", "is a second table of work units; only one is allowed");
    }
    unit.table = *ParseTableName(table);
    out_->unit = std::move(unit);
    return Status::Ok();
  }

  Status ReadDocument(const ConfigSection& section) {
    DocumentRule rule;
    std::string path;
    RETURN_IF_ERROR(section.Read({{"path", &path, kPathPattern, {}, "paket/{key}/**"},
                                  {"package", &rule.package, kPackageText, {}, "paket/{key}"}}));
    rule.path = *PathPattern::Parse(path);
    if (!rule.path.has_key() && rule.package.find(kKey) != std::string::npos) {
      return section.Error("package", "names {key}, which the path does not have");
    }
    out_->documents.push_back(std::move(rule));
    return Status::Ok();
  }

  Status ReadColumn(const ConfigSection& section) {
    DocumentColumn column;
    std::string table;
    RETURN_IF_ERROR(section.Read({{"table", &table, kTableName, {}, "public.dokumen"},
                                  {"column", &column.column, kNameText, {}, "dok_path"},
                                  {"base", &column.base, kNameText}}));
    column.table = *ParseTableName(table);
    const auto same = [&column](const DocumentColumn& other) {
      return other.table == column.table;
    };
    const auto count =
        std::count_if(out_->document_columns.begin(), out_->document_columns.end(), same);
    if (static_cast<size_t>(count) == kRecordDocumentsMax) {
      return section.Error("table", "has more than " + std::to_string(count) + " such columns");
    }
    out_->document_columns.push_back(std::move(column));
    return Status::Ok();
  }

  Status CheckParent(size_t index, const ConfigSection& section) const {
    const MemberTable& member = out_->members[index];
    if (!tables_.contains(member.parent)) {
      std::vector<std::string> names;
      for (const TableName& name : tables_) {
        if (name != member.table) names.push_back(name.Display());
      }
      return section.Error("parent", member.parent.Display() + " is neither a package nor a member",
                           DidYouMean(member.parent.Display(),
                                      std::vector<std::string_view>(names.begin(), names.end())));
    }
    const MemberTable* at = &member;
    for (size_t steps = 0; at != nullptr && steps <= out_->members.size(); ++steps) {
      at = FindTable(out_->members, at->parent);
    }
    if (at == nullptr) return {};
    return section.Error(
        "parent", member.parent.Display() + " is part of a cycle and never reaches a package");
  }

  MappedTables* const out_;
  std::set<TableName> tables_;
};

// Replaces characters that a log or a terminal would refuse by blanks. Cuts between two characters.
std::string OneLine(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const Utf8Character character = FirstCharacter(text);
    const bool odd = !character.valid || IsControlCharacter(character.code);
    const std::string_view taken = odd ? " " : text.substr(0, character.bytes);
    if (out.size() + taken.size() > kNameBytesMax) break;
    out.append(taken);
    text.remove_prefix(character.bytes);
  }
  return out;
}

// What column `name` holds; null when it is NULL or there is no such column.
const std::string* Text(const Row& row, const std::string& name) {
  if (name.empty()) return nullptr;
  const Value* value = row.Find(name);
  return value == nullptr || !value->has_value() ? nullptr : &**value;
}

std::string ItemOf(const TableName& table, std::string_view key) {
  return RowItem(table, std::span(&key, 1));
}

}  // namespace

Result<Mapping> Mapping::Parse(std::string_view text, const std::string& name) {
  if (text.size() > kTextTomlBytesMax) {
    return Status(Code::kInvalid, name + ": larger than 1MiB");
  }
  ASSIGN_OR_RETURN(const ConfigFile file,
                   ConfigFile::Parse(text, name,
                                     {"[[package]]", "[[member]]", "[[unit]]", "[[document]]",
                                      "[[document_column]]"}));
  Mapping mapping;
  mapping.text_ = text;
  RETURN_IF_ERROR(Reader(&mapping.tables_).Read(file));
  return mapping;
}

const PackageTable* Mapping::FindPackage(const TableName& table) const {
  return FindTable(tables_.packages, table);
}

const MemberTable* Mapping::FindMember(const TableName& table) const {
  return FindTable(tables_.members, table);
}

std::optional<std::string> Mapping::PackageOfDocument(std::string_view path) const {
  for (const DocumentRule& rule : tables_.documents) {
    std::string key;
    if (!rule.path.Matches(path, &key)) continue;
    const size_t at = rule.package.find(kKey);
    if (at == std::string::npos) return rule.package;
    // Encode the key like the key of a row, so that rows and documents get the same package name.
    return FittingName(rule.package.substr(0, at),
                       PercentEncode(key, {}) + rule.package.substr(at + kKey.size()));
  }
  return std::nullopt;
}

std::vector<std::string> Mapping::DocumentsOf(const TableName& root, const Row& row) const {
  std::vector<std::string> items;
  for (const DocumentColumn& column : tables_.document_columns) {
    const std::string* value = column.table == root ? Text(row, column.column) : nullptr;
    const auto path = value == nullptr ? std::nullopt : CleanPath(*value, column.base);
    if (!path) continue;
    std::string item = DocumentItem(EncodePath(*path));
    if (std::find(items.begin(), items.end(), item) == items.end()) items.push_back(item);
  }
  return items;
}

size_t Mapping::Rank(const TableName& root) const {
  if (IsUnitTable(root)) return 0;
  size_t rank = 1;
  const TableName* table = &root;
  while (const MemberTable* member = FindMember(*table)) {
    ++rank;
    table = &member->parent;  // Parse has made sure that this ends, at a package
  }
  if (FindPackage(*table) != nullptr) return rank;
  return FindTable(tables_.document_columns, root) != nullptr ? kUnmapped - 1 : kUnmapped;
}

bool Mapping::States(const TableName& root) const {
  const MemberTable* member = FindMember(root);
  return FindPackage(root) != nullptr || (member != nullptr && !member->unit.empty()) ||
         FindTable(tables_.document_columns, root) != nullptr;
}

void PackageIndex::Learn(const TableShape& table) {
  if (table.root != table.name) partitions_[table.root].insert(table.name);
}

std::string PackageIndex::OfParent(const MemberTable& member, const std::string& value) const {
  if (const PackageTable* package = mapping_->FindPackage(member.parent)) {
    return FittingName(package->prefix, ParseItem(ItemOf(member.parent, value)).key);
  }
  std::string direct = Of(ItemOf(member.parent, value));
  const auto partitions = partitions_.find(member.parent);
  if (direct != kNoPackage || partitions == partitions_.end()) return direct;
  for (const TableName& partition : partitions->second) {
    if (std::string found = Of(ItemOf(partition, value)); found != kNoPackage) return found;
  }
  return kNoPackage;
}

void PackageIndex::NoteUnit(const std::string& item, const Row& row) {
  const std::string* name = Text(row, mapping_->unit_table()->name);
  if (name != nullptr) units_.insert_or_assign(item, OneLine(*name));
}

std::string PackageIndex::UnitOf(const std::string* value) const {
  if (value == nullptr) return {};
  if (mapping_->unit_table()) {
    const auto named = units_.find(ItemOf(mapping_->unit_table()->table, *value));
    if (named != units_.end()) return named->second;
  }
  return OneLine(*value);
}

Placement PackageIndex::Place(const TableShape& table, const std::string& item, const Row& row) {
  Learn(table);
  if (mapping_->IsUnitTable(table.root)) NoteUnit(item, row);
  Placement placement{.documents = mapping_->DocumentsOf(table.root, row)};
  if (const PackageTable* package = mapping_->FindPackage(table.root)) {
    // Without a key, rows cannot be distinguished, and neither can their packages.
    if (table.key.empty()) return placement;
    placement.package = FittingName(package->prefix, ParseItem(item).key);
    if (const std::string* title = Text(row, package->title)) placement.title = OneLine(*title);
    if (const std::string* value = Text(row, package->value);
        value && value->size() <= kNameBytesMax && IsDecimal(*value)) {
      placement.value = *value;
    }
    placement.unit = UnitOf(Text(row, package->unit));
  } else if (const MemberTable* member = mapping_->FindMember(table.root)) {
    if (const std::string* value = Text(row, member->column)) {
      placement.package = OfParent(*member, *value);
    }
    if (placement.package != kNoPackage) placement.unit = UnitOf(Text(row, member->unit));
  }
  return placement;
}

std::string PackageIndex::Of(const std::string& item) const {
  const auto at = packages_.find(item);
  return at == packages_.end() ? kNoPackage : at->second;
}

void PackageIndex::Set(const std::string& item, const std::string& package) {
  if (package == kNoPackage) {
    packages_.erase(item);
  } else {
    packages_.insert_or_assign(item, package);
  }
}

}  // namespace kembar::capture
