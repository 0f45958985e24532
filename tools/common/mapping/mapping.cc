// SPDX-License-Identifier: Apache-2.0
#include "tools/common/mapping/mapping.h"

#include <algorithm>
#include <sstream>
#include <tuple>

#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/code_columns.h"
#include "replicator/schema/limits.h"
#include "replicator/schema/percent.h"

namespace kembar::mapping {
namespace {

constexpr size_t kPrefixBytesMax = 256;
constexpr size_t kTextTomlBytesMax = size_t{1} << 20;
// The kinds of rules. Those after the first kPlainRuleKinds name their columns in templates.
constexpr const char* kRuleKinds[] = {"package",         "member", "unit",   "document",
                                      "document_column", "files",  "linked", "attachment"};
constexpr size_t kPlainRuleKinds = 5;

Status CheckNameText(const std::string& text) {
  if (IsUtf8(text) && !HasControlCharacter(text)) return {};
  return {Code::kInvalid, Msg("contains a control character")};
}
Status CheckPrefix(const std::string& text) {
  RETURN_IF_ERROR(CheckNameText(text));
  if (text.size() <= kPrefixBytesMax) return {};
  return {Code::kInvalid, Msg("is longer than {} bytes", {kPrefixBytesMax})};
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
  const auto at = std::ranges::find(entries, table, &Entry::table);
  return at == entries.end() ? nullptr : &*at;
}

// Reads a section that has the key "table" and further `keys`.
Status ReadTable(const ConfigSection& section, std::string_view example, TableName* table,
                 std::vector<ConfigKey> keys) {
  std::string name;
  keys.insert(keys.begin(), {"table", &name, kTableName, {}, example});
  RETURN_IF_ERROR(section.Read(keys));
  *table = *ParseTableName(name);
  return {};
}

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

// A takeover makes its mapping from the stored one. So that keeps the doubts about files, and the
// rules that a person can confirm to end them.
std::string DoubtsToStore(const std::string& text) {
  std::string kept;
  if (text.find(kDoubtfulFiles) != std::string::npos) kept = std::string(kDoubtfulFiles) + "\n";
  if (text.find(kDoubtsAboutFiles) != std::string::npos) kept += kDoubtsAboutFiles;
  if (kept.empty()) return {};
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(kDoubtMark)) kept += (line.ends_with("]]") ? "#\n" : "") + line + "\n";
  }
  return "\n" + kept;
}

std::string ItemOf(const TableName& table, std::string_view key) {
  return RowItem(table, std::span(&key, 1));
}

}  // namespace

Result<Mapping> Mapping::Parse(std::string_view text, const std::string& name) {
  if (text.size() > kTextTomlBytesMax) {
    return Status(Code::kInvalid, Msg("{}: larger than 1MiB", {name}));
  }
  std::vector<std::string> sections;
  for (const char* kind : kRuleKinds) sections.push_back("[[" + std::string(kind) + "]]");
  ASSIGN_OR_RETURN(const ConfigFile file, ConfigFile::Parse(TextOfMapping(text), name,
                                                            {sections.begin(), sections.end()}));
  Mapping mapping;
  mapping.text_ = text;
  for (const ConfigSection& s : file.All("package")) RETURN_IF_ERROR(mapping.ReadPackage(s));
  const std::vector<ConfigSection>& members = file.All("member");
  for (const ConfigSection& s : members) RETURN_IF_ERROR(mapping.ReadMember(s));
  mapping.RankMembers();
  for (size_t i = 0; i < members.size(); ++i) {
    RETURN_IF_ERROR(mapping.CheckParent(mapping.members_[i], members[i]));
  }
  for (const ConfigSection& s : file.All("unit")) RETURN_IF_ERROR(mapping.ReadUnit(s));
  for (const ConfigSection& s : file.All("document")) RETURN_IF_ERROR(mapping.ReadDocument(s));
  for (const ConfigSection& s : file.All("document_column")) RETURN_IF_ERROR(mapping.ReadColumn(s));
  std::vector<TableName> in_packages;
  in_packages.reserve(mapping.packages_.size() + members.size());
  for (const PackageTable& package : mapping.packages_) in_packages.push_back(package.table);
  for (const MemberTable& member : mapping.members_) in_packages.push_back(member.table);
  ASSIGN_OR_RETURN(mapping.attachments_, AttachmentRules::Read(file, in_packages));
  mapping.NameColumns(file);
  mapping.Store(file);
  mapping.ReadDoubtfulRules();
  return mapping;
}

void Mapping::NameColumns(const ConfigFile& file) {
  for (size_t kind = 0; kind < std::size(kRuleKinds); ++kind) {
    for (const ConfigSection& section : file.All(kRuleKinds[kind])) {
      const std::map<std::string, std::string> texts = section.Texts();
      if (!texts.contains("table")) continue;
      for (const char* key : {"title", "value", "category", "column", "unit", "name", "number",
                              "path", "folder", "size", "hash", "where"}) {
        if (!texts.contains(key) || texts.at(key).empty()) continue;
        std::vector<std::string> columns = {texts.at(key)};
        const bool conditional = texts.contains("where") && !texts.at("where").empty() &&
                                 key != std::string_view("unit");
        if (kind >= kPlainRuleKinds || conditional)
          columns = RowTemplate::Parse(texts.at(key))->Columns();
        for (std::string& column : columns) {
          named_.push_back({*ParseTableName(texts.at("table")), std::move(column),
                            section.Error(key, Msg()).message()});
        }
      }
    }
  }
  for (const CodeColumn& one : CodeColumnsOf(text_)) named_.push_back({one.table, one.column, ""});
}

// The rules are written in one form, so that a changed comment makes no new mapping.
// A site of 0.9.0 finds the hashes and folders of [[files]] only behind their prefix. Without it,
// that site would call files proven that are not.
void Mapping::Store(const ConfigFile& file) {
  if (file.Has("files"))
    stored_ = "# The lines that begin with #+ are rules, too. Kembar 0.1 does not know them.\n";
  for (const char* kind : kRuleKinds) {
    const std::string prefix = kind == std::string_view("files") ? "#+ " : "";
    for (const ConfigSection& section : file.All(kind)) {
      stored_ += Fill("\n{}[[{}]]\n", {prefix, kind});
      for (const auto& [key, text] : section.Texts())
        stored_ += Fill("{}{} = {}\n", {prefix, key, section.Json(key)});
    }
  }
  stored_ += CodeColumnLines(CodeColumnsOf(text_)) + DoubtsToStore(text_);
  const auto in_package = [this](const DocumentColumn& column) {
    return FindPackage(column.table) != nullptr || FindMember(column.table) != nullptr;
  };
  const bool has_rules = !document_columns_.empty() || file.Has("files");
  const bool leads =
      attachments_.LeadToFiles() || std::ranges::any_of(document_columns_, in_package);
  // A text that was stored before has lost its comments, but has kept this ending.
  const bool doubts = text_.contains(kDoubtsAboutFiles) || text_.ends_with(kNoRowLeadsToFiles);
  if ((has_rules && !leads) || doubts) stored_ += kNoRowLeadsToFiles;
}

Status Mapping::CheckAgainst(const std::vector<const capture::TableShape*>& tables) const {
  const auto loose = [](std::string name) {
    std::erase(name, ' ');
    for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    return name;
  };
  std::map<TableName, const capture::TableShape*> exact;
  std::map<std::string, const capture::TableShape*> similar;
  for (const capture::TableShape* table : tables) {
    exact[table->root] = table;
    similar[loose(table->root.Display())] = table;
  }
  ConfigMistakes mistakes;
  for (const NamedColumn& named : named_) {
    const std::string table = named.table.Display();
    const auto found = exact.find(named.table);
    if (found == exact.end()) {
      const auto meant = similar.find(loose(table));
      if (meant == similar.end()) continue;
      mistakes.Add({Code::kInvalid, Msg("{}there is no table {}", {named.place, table}),
                    Msg("did you mean {}?", {meant->second->root.Display()})});
      continue;
    }
    std::vector<std::string_view> columns;
    for (const capture::Column& column : found->second->columns) columns.push_back(column.name);
    if (std::ranges::count(columns, named.column) > 0) continue;
    mistakes.Add({Code::kInvalid,
                  Msg("{}{} has no column {}", {named.place, table, Quoted(named.column)}),
                  DidYouMean(loose(named.column), columns)});
  }
  return mistakes.status();
}

bool Mapping::Names(const TableName& root) const {
  return Rank(root) != kUnmapped || std::ranges::count(named_, root, &NamedColumn::table) != 0;
}

Status Mapping::CheckFirst(const TableName& table, const ConfigSection& section) const {
  if (FindPackage(table) == nullptr && FindMember(table) == nullptr) return {};
  return section.Error("table", Msg("{} appears twice", {table.Display()}));
}

Status Mapping::ReadPackage(const ConfigSection& section) {
  PackageTable package;
  RETURN_IF_ERROR(ReadTable(section, "public.paket", &package.table,
                            {{"prefix", &package.prefix, kPackageText, {}, "paket/"},
                             {"title", &package.title, kNameText},
                             {"value", &package.value, kNameText},
                             {"category", &package.category, kNameText},
                             {"unit", &package.unit, kNameText},
                             {"watch", &package.watch, {}}}));
  RETURN_IF_ERROR(CheckFirst(package.table, section));
  // Two tables with one prefix would put rows with the same key into one package.
  const auto other = std::ranges::find(packages_, package.prefix, &PackageTable::prefix);
  if (other != packages_.end()) {
    return section.Error("prefix", Msg("{} is already the prefix of {}",
                                       {Quoted(package.prefix), other->table.Display()}));
  }
  packages_.push_back(std::move(package));
  return {};
}

Status Mapping::ReadMember(const ConfigSection& section) {
  MemberTable member;
  std::string parent;
  std::vector<ConfigKey> keys = member.only.Keys();
  keys.insert(keys.begin(), {{"column", &member.column, kNameText, {}, "lls_id"},
                             {"parent", &parent, kTableName, {}, "public.lelang_seleksi"},
                             {"unit", &member.unit, kNameText},
                             {"confirmed", &member.confirmed, {}},
                             {"watch", &member.watch, {}}});
  RETURN_IF_ERROR(ReadTable(section, "public.peserta", &member.table, std::move(keys)));
  RETURN_IF_ERROR(member.only.Finish(section));
  if (!member.only.where.empty()) {
    Result<RowTemplate> value = RowTemplate::Parse(member.column);
    if (!value.ok()) return section.Error("column", value.status().what(), value.status().advice());
    member.value = *std::move(value);
  }
  // A member table may have several rules, unless an earlier one would always apply first.
  const auto hides_it = [&member](const MemberTable& earlier) {
    return earlier.table == member.table && earlier.column == member.column &&
           (earlier.only.where.empty() || earlier.only == member.only);
  };
  if (FindPackage(member.table) != nullptr || std::ranges::any_of(members_, hides_it)) {
    RETURN_IF_ERROR(CheckFirst(member.table, section));
  }
  member.parent = *ParseTableName(parent);
  members_.push_back(std::move(member));
  return {};
}

// A table gets its rank when all its parents have theirs. An unknown parent is CheckParent's
// matter.
void Mapping::RankMembers() {
  for (bool more = true; more;) {
    std::map<TableName, size_t> next;
    std::set<TableName> waiting;
    for (const MemberTable& member : members_) {
      if (member_ranks_.contains(member.table)) continue;
      const auto parent = member_ranks_.find(member.parent);
      const bool ranked = parent != member_ranks_.end();
      if (!ranked && FindMember(member.parent) != nullptr) waiting.insert(member.table);
      next[member.table] = std::max(next[member.table], ranked ? parent->second + 1 : 2);
    }
    std::erase_if(next, [&waiting](const auto& one) { return waiting.contains(one.first); });
    more = !next.empty();
    member_ranks_.merge(next);
  }
}

Status Mapping::CheckParent(const MemberTable& member, const ConfigSection& section) const {
  const std::string parent = member.parent.Display();
  if (FindPackage(member.parent) == nullptr && FindMember(member.parent) == nullptr) {
    std::vector<std::string> names;
    names.reserve(packages_.size() + members_.size());
    for (const PackageTable& other : packages_) names.push_back(other.table.Display());
    for (const MemberTable& other : members_) names.push_back(other.table.Display());
    std::erase(names, member.table.Display());
    return section.Error("parent", Msg("{} is neither a package nor a member", {parent}),
                         DidYouMean(parent, {names.begin(), names.end()}));
  }
  if (FindPackage(member.parent) != nullptr || member_ranks_.contains(member.parent)) return {};
  return section.Error("parent",
                       Msg("{} is part of a cycle and never reaches a package", {parent}));
}

Status Mapping::ReadUnit(const ConfigSection& section) {
  if (unit_)
    return section.Error("table", Msg("is a second table of work units; only one is allowed"));
  UnitTable& unit = unit_.emplace();
  return ReadTable(section, "public.satuan_kerja", &unit.table,
                   {{"name", &unit.name, kNameText, {}, "stk_nama"}});
}

Status Mapping::ReadDocument(const ConfigSection& section) {
  DocumentRule& rule = documents_.emplace_back();
  std::string path;
  RETURN_IF_ERROR(section.Read({{"path", &path, kPathPattern, {}, "paket/{key}/**"},
                                {"package", &rule.package, kPackageText, {}, "paket/{key}"}}));
  rule.path = *PathPattern::Parse(path);
  rule.written = path;
  if (rule.path.has_key() || rule.package.find(kKey) == std::string::npos) return {};
  return section.Error("package", Msg("names {key}, which the path does not have"));
}

Status Mapping::ReadColumn(const ConfigSection& section) {
  DocumentColumn& column = document_columns_.emplace_back();
  RETURN_IF_ERROR(ReadTable(
      section, "public.dokumen", &column.table,
      {{"column", &column.column, kNameText, {}, "dok_path"}, {"base", &column.base, kNameText}}));
  const auto count = std::ranges::count(document_columns_, column.table, &DocumentColumn::table);
  if (static_cast<size_t>(count) <= kRecordDocumentsMax) return {};
  return section.Error("table", Msg("has more than {} such columns", {count - 1}));
}

const PackageTable* Mapping::FindPackage(const TableName& table) const {
  return FindTable(packages_, table);
}

const MemberTable* Mapping::FindMember(const TableName& table) const {
  return FindTable(members_, table);
}

capture::Value MemberTable::KeyIn(const capture::Row& row) const {
  if (!only.where.empty()) return only.Holds(row) ? value.Of(row) : std::nullopt;
  const capture::ValueView key = row.Text(column);
  return key ? capture::Value(*key) : std::nullopt;
}

const MemberTable* Mapping::MemberFor(const TableName& table, const capture::Row& row) const {
  const auto at = std::ranges::find_if(members_, [&](const MemberTable& member) {
    return member.table == table && member.KeyIn(row).has_value();
  });
  return at == members_.end() ? nullptr : &*at;
}

const TableName& Mapping::RuleTable(const capture::TableShape& table) const {
  if (table.inherits.empty() || Rank(table.root) != kUnmapped) return table.root;
  const auto above = std::ranges::find_if(
      table.inherits, [this](const TableName& one) { return Rank(one) != kUnmapped; });
  return above == table.inherits.end() ? table.root : *above;
}

std::optional<std::string> Mapping::PackageOfDocument(std::string_view path) const {
  for (const DocumentRule& rule : documents_) {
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

std::vector<std::string> Mapping::DocumentsOf(const TableName& root,
                                              const capture::Row& row) const {
  std::vector<std::string> items;
  for (const DocumentColumn& column : document_columns_) {
    const capture::ValueView value = column.table == root ? row.Text(column.column) : std::nullopt;
    const auto path = value ? CleanPath(*value, column.base) : std::nullopt;
    if (!path) continue;
    std::string item = DocumentItem(EncodePath(*path));
    if (std::find(items.begin(), items.end(), item) == items.end()) items.push_back(item);
  }
  return items;
}

size_t Mapping::Rank(const TableName& root) const {
  if (IsUnitTable(root)) return 0;
  if (FindPackage(root) != nullptr) return 1;
  if (const auto member = member_ranks_.find(root); member != member_ranks_.end())
    return member->second;
  const bool refers =
      FindTable(document_columns_, root) != nullptr || attachments_.Find(root) != nullptr;
  return refers ? kUnmapped - 1 : kUnmapped;
}

bool Mapping::IsParent(const capture::TableShape& table) const {
  const TableName& known = RuleTable(table);
  return std::ranges::any_of(members_, [&](const MemberTable& member) {
    return member.parent == known || member.parent == table.name ||
           std::ranges::count(table.inherits, member.parent) > 0;
  });
}

bool Mapping::States(const TableName& root) const {
  const auto names_unit = [&root](const MemberTable& one) {
    return one.table == root && !one.unit.empty();
  };
  return FindPackage(root) != nullptr || std::ranges::any_of(members_, names_unit);
}

void Mapping::TakeAttachmentsOf(const Mapping& database) {
  if (database.attachments_.tables().empty() || database == *this) return;
  attachments_ = database.attachments_;
  text_ += database.text_;  // so that a reload notices a change of either
}

bool Mapping::LeadsAlike(const Mapping& other, const TableName& root) const {
  const auto rules_of = [](const Mapping& mapping, const TableName& table) {
    std::vector<std::tuple<std::string, TableName, RowCondition>> rules;
    for (const MemberTable& one : mapping.members_) {
      if (one.table == table) rules.emplace_back(one.column, one.parent, one.only);
    }
    return rules;
  };
  if (FindMember(root) == nullptr) return false;
  std::vector<TableName> ancestors = {root};
  for (size_t i = 0; i < ancestors.size(); ++i) {
    if (const PackageTable* package = FindPackage(ancestors[i])) {
      const PackageTable* same = other.FindPackage(ancestors[i]);
      if (same == nullptr || same->prefix != package->prefix) return false;
    }
    const auto rules = rules_of(*this, ancestors[i]);
    if (rules != rules_of(other, ancestors[i])) return false;
    for (const auto& [column, parent, only] : rules) {
      if (std::ranges::count(ancestors, parent) == 0) ancestors.push_back(parent);
    }
  }
  return true;
}

void PackageIndex::Learn(const capture::TableShape& table) {
  if (table.root != table.name) partitions_[table.root].insert(table.name);
  for (const TableName& above : table.inherits) partitions_[above].insert(table.name);
}

std::string PackageIndex::OfParent(const TableName& parent, std::string_view value) const {
  if (const PackageTable* package = mapping_->FindPackage(parent)) {
    return FittingName(package->prefix, ParseItem(ItemOf(parent, value)).key);
  }
  std::string direct = Of(ItemOf(parent, value));
  const auto partitions = partitions_.find(parent);
  if (direct != kNoPackage || partitions == partitions_.end()) return direct;
  for (const TableName& partition : partitions->second) {
    if (std::string found = Of(ItemOf(partition, value)); found != kNoPackage) return found;
  }
  return kNoPackage;
}

void PackageIndex::NoteUnit(const std::string& item, const capture::Row& row) {
  const capture::ValueView name = row.Text(mapping_->unit_table()->name);
  if (name) units_.insert_or_assign(item, OneLine(*name));
}

std::string PackageIndex::UnitOf(capture::ValueView value) const {
  if (!value) return {};
  if (mapping_->unit_table()) {
    const auto named = units_.find(ItemOf(mapping_->unit_table()->table, *value));
    if (named != units_.end()) return named->second;
  }
  return OneLine(*value);
}

Placement PackageIndex::Place(const capture::TableShape& table, const std::string& item,
                              const capture::Row& row) {
  Learn(table);
  const TableName& known = mapping_->RuleTable(table);
  if (mapping_->IsUnitTable(table.root)) NoteUnit(item, row);
  Placement placement{.documents = mapping_->DocumentsOf(known, row),
                      .attachments = mapping_->attachments().Of(known, row)};
  if (const PackageTable* package = mapping_->FindPackage(known)) {
    // Without a key, rows cannot be distinguished, and neither can their packages.
    if (table.key.empty()) return placement;
    placement.package = FittingName(package->prefix, ParseItem(item).key);
    placement.title = OneLine(row.Text(package->title).value_or(""));
    const std::string_view value = row.Text(package->value).value_or("");
    if (value.size() <= kNameBytesMax && IsDecimal(value)) placement.value = value;
    placement.unit = UnitOf(row.Text(package->unit));
  } else if (const MemberTable* member = mapping_->MemberFor(known, row)) {
    const std::string key = member->KeyIn(row).value_or("");
    placement.package = OfParent(member->parent, key);
    if (!numbers_.contains(placement.package))
      placement.unknown_package = std::exchange(placement.package, kNoPackage);
    if (placement.package == kNoPackage) placement.awaits = ItemOf(member->parent, key);
    if (placement.package != kNoPackage) placement.unit = UnitOf(row.Text(member->unit));
  } else if (const auto owner = mapping_->UnruledOwner(known, row)) {
    RowAttachments& of_row = placement.attachments;
    of_row.watched_for = OfParent(owner->first, owner->second);
    if (of_row.watched_for != kNoPackage)
      of_row.attachment.watched = {of_row.attachment.numbers, placement.documents};
  }
  Watch(known, row, &placement);
  return placement;
}

Placement PackageIndex::Place(const capture::TableShape& table, const std::string& item,
                              const std::vector<std::string>& columns,
                              std::span<const capture::ValueView> values) {
  const TableName& known = mapping_->RuleTable(table);
  if (mapping_->Rank(known) == Mapping::kUnmapped && !WatchesUnmapped(known, columns)) return {};
  return Place(table, item, {columns, std::vector<capture::Value>(values.begin(), values.end())});
}

std::string PackageIndex::Of(const std::string& item) const {
  return names_[packages_.Of(Sha256({item}))];
}

uint32_t PackageIndex::NotePackage(const std::string& package) {
  const auto [known, is_new] = numbers_.try_emplace(package, static_cast<uint32_t>(names_.size()));
  if (is_new) names_.push_back(package);
  return known->second;
}

void PackageIndex::Set(const std::string& item, const std::string& package) {
  packages_.Set(Sha256({item}), NotePackage(package));
}

}  // namespace kembar::mapping
