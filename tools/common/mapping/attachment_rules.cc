// SPDX-License-Identifier: Apache-2.0
#include "tools/common/mapping/attachment_rules.h"

#include <algorithm>
#include <utility>

#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "replicator/base/utf8.h"
#include "replicator/schema/percent.h"
#include "tools/common/mapping/path_pattern.h"

namespace kembar::mapping {
namespace {

// So many numbers of one row fit into a record, however long they are.
constexpr size_t kRowNumbersMax = 10'000;
constexpr size_t kOddHashBytesMax = 200;
constexpr std::string_view kLowerHex = "0123456789abcdef";

Status CheckRowTemplate(const std::string& text) {
  if (HasControlCharacter(text)) return {Code::kInvalid, Msg("contains a control character")};
  return RowTemplate::Parse(text).status();
}
Status CheckAlgorithm(const std::string& text) {
  if (HashKindOf(text) != HashKind::kNone) return {};
  return {Code::kInvalid, Msg("{} is no known kind of hash", {Quoted(text)}),
          Msg("write md5, sha1 or sha256")};
}
// Reads "+07:00" as seconds.
std::optional<int64_t> ZoneSeconds(std::string_view text) {
  uint8_t hours = 0, minutes = 0;
  const bool fits = text.size() == 6 && (text[0] == '+' || text[0] == '-') && text[3] == ':' &&
                    ReadNumber(text.substr(1, 2), &hours) && ReadNumber(text.substr(4), &minutes);
  if (!fits || hours > 15 || minutes > 59) return std::nullopt;
  return (text[0] == '-' ? -60 : 60) * (int64_t{hours} * 60 + minutes);
}
Status CheckZoneText(const std::string& text) {
  if (ZoneSeconds(text)) return {};
  return {Code::kInvalid, Msg("{} is no time zone", {Quoted(text)}), Msg("write e.g. \"+07:00\"")};
}
constinit const ConfigRange kRowValue{.check = CheckRowTemplate};
constinit const ConfigRange kAlgorithmName{.check = CheckAlgorithm};
constinit const ConfigRange kZoneText{.check = CheckZoneText};
constinit const ConfigRange kRuleTable{
    .check = [](const std::string& text) { return ParseTableName(text).status(); }};

std::string_view WithoutEdges(std::string_view text, std::string_view edges) {
  text.remove_prefix(std::min(text.find_first_not_of(edges), text.size()));
  return text.substr(0, text.find_last_not_of(edges) + 1);
}

// Removes the fraction of a whole number: "12.00".
std::string_view WithoutZeroFraction(std::string_view text) {
  const size_t point = text.find('.');
  const bool whole = point != std::string_view::npos && IsDecimal(text) &&
                     text.find_first_not_of('0', point + 1) == std::string_view::npos;
  return whole ? text.substr(0, point) : text;
}

// Returns nothing if `text` is not base64, in its usual form or in that for URLs.
std::optional<std::string> HexOfBase64(std::string_view text) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string hex;
  size_t bits = 0, held = 0;
  for (const char c : text.substr(0, text.find_last_not_of('=') + 1)) {
    const size_t digit = kDigits.find(c == '-' ? '+' : c == '_' ? '/' : c);
    if (digit == std::string_view::npos) return std::nullopt;
    bits = (bits << 6 | digit) & 0xffff;
    held += 6;
    if (held < 8) continue;
    held -= 8;
    hex += {kLowerHex[bits >> (held + 4) & 15], kLowerHex[bits >> held & 15]};
  }
  return hex;
}

}  // namespace

std::vector<std::string> NumbersIn(std::string_view value) {
  value = WithoutEdges(value, " ");
  const bool array = (value.starts_with('{') && value.ends_with('}')) ||
                     (value.starts_with('[') && value.ends_with(']'));
  std::vector<std::string> numbers;
  while (!value.empty()) {
    const size_t end = array ? std::min(value.find(','), value.size()) : value.size();
    std::string_view one = value.substr(0, end);
    value.remove_prefix(std::min(end + 1, value.size()));
    if (array) one = WithoutEdges(one, "{}[] \"");
    if (one.empty() || (array && (one == "NULL" || one == "null"))) continue;
    numbers.push_back(FittingName("", PercentEncode(WithoutZeroFraction(one), ".:+/")));
  }
  return numbers;
}

std::string HashInHex(std::string_view value, HashKind kind) {
  const size_t digits = kind == HashKind::kMd5 ? 32 : kind == HashKind::kSha1 ? 40 : 64;
  value = WithoutEdges(value, " \r\n");
  const std::optional<std::string> decoded = HexOfBase64(value);
  if (decoded && decoded->size() == digits) return *decoded;
  std::string hex(value.substr(value.starts_with("\\x") ? 2 : 0));
  for (char& c : hex) c = c >= 'A' && c <= 'F' ? static_cast<char>(c - 'A' + 'a') : c;
  if (hex.size() > digits || hex.find_first_not_of(kLowerHex) != std::string::npos) {
    return PercentEncode(value.substr(0, kOddHashBytesMax), {});
  }
  // Programs that print a hash as a number leave out its leading zeros.
  return std::string(digits - hex.size(), '0') + hex;
}

std::vector<ConfigKey> RowCondition::Keys() {
  return {{"where", &where, kRowValue}, {"is", &is, kAnyText}};
}

Status RowCondition::Finish(const ConfigSection& section) {
  if (where.empty() != is.empty()) {
    return section.Error(where.empty() ? "is" : "where", Msg("where and is go together"),
                         Msg("write e.g. {}", {R"(where = "jenis" and is = "paket")"}));
  }
  ASSIGN_OR_RETURN(value, RowTemplate::Parse(where));
  return {};
}

std::vector<std::string> AttachmentColumn::NumbersOf(const capture::Row& row) const {
  if (!only.Holds(row)) return {};
  std::vector<std::string> numbers = NumbersIn(column.Of(row).value_or(""));
  for (const std::string& nothing : NumbersIn(none)) std::erase(numbers, nothing);
  return numbers;
}

std::optional<std::string> NumberedTable::PathOf(const capture::Row& row) const {
  const capture::Value text = path.Of(row, zone_s);
  return text ? CleanPath(*text, base) : std::nullopt;
}

StatedFile NumberedTable::StatedBy(const capture::Row& row) const {
  StatedFile stated;
  const std::string size_text = size.Of(row).value_or("");
  if (uint64_t bytes = 0; ReadNumber(WithoutZeroFraction(WithoutEdges(size_text, " ")), &bytes)) {
    stated.size = bytes;
  }
  const std::string hash_text = hash.Of(row).value_or("");
  if (!WithoutEdges(hash_text, " \r\n").empty() && hash_text != "\\x") {
    stated.algorithm = algorithm;
    stated.hash = HashInHex(hash_text, algorithm);
  }
  return stated;
}

Result<AttachmentRules> AttachmentRules::Read(const ConfigFile& file,
                                              const std::vector<TableName>& in_packages) {
  AttachmentRules rules;
  for (const ConfigSection& s : file.All("files")) RETURN_IF_ERROR(rules.ReadTable(s, true));
  for (const ConfigSection& s : file.All("linked")) RETURN_IF_ERROR(rules.ReadTable(s, false));
  for (const ConfigSection& s : file.All("attachment")) {
    RETURN_IF_ERROR(rules.ReadColumn(s, in_packages));
  }
  return rules;
}

Status AttachmentRules::ReadTable(const ConfigSection& section, bool has_files) {
  NumberedTable read{.has_files = has_files};
  std::string table, number, path, name, size, hash, algorithm, zone;
  std::vector<ConfigKey> keys = {{"table", &table, kRuleTable, {}, "public.content"},
                                 {"number", &number, kRowValue, {}, "ctn_id_content"}};
  read.is_folder = has_files && !section.Json("folder").empty();
  if (read.is_folder) {
    for (const char* key : {"path", "name", "size", "hash", "algorithm"}) {
      if (!section.Json(key).empty())
        return section.Error(key, Msg("describes one file, so it does not go with folder"));
    }
    keys.insert(keys.end(), {{"folder", &path, kRowValue, {}, "pesan/{id}"},
                             {"base", &read.base, kAnyText},
                             {"zone", &zone, kZoneText}});
  } else if (has_files) {
    keys.insert(keys.end(), {{"path", &path, kRowValue, {}, "blb_path"},
                             {"name", &name, kRowValue},
                             {"base", &read.base, kAnyText},
                             {"size", &size, kRowValue},
                             {"hash", &hash, kRowValue},
                             {"algorithm", &algorithm, kAlgorithmName},
                             {"zone", &zone, kZoneText}});
  }
  RETURN_IF_ERROR(section.Read(keys));
  read.table = *ParseTableName(table);
  if (Find(read.table) != nullptr) return section.Error("table", Msg("{} appears twice", {table}));
  if (hash.empty() != algorithm.empty()) {
    return section.Error(hash.empty() ? "algorithm" : "hash", Msg("hash and algorithm go together"),
                         Msg("write e.g. hash = \"blb_hash\" and algorithm = \"md5\""));
  }
  read.number = *RowTemplate::Parse(number);
  read.path = *RowTemplate::Parse(path);
  read.name = *RowTemplate::Parse(name);
  read.size = *RowTemplate::Parse(size);
  read.hash = *RowTemplate::Parse(hash);
  read.algorithm = HashKindOf(algorithm);
  read.zone_s = ZoneSeconds(zone).value_or(0);
  tables_.push_back(std::move(read));
  return {};
}

Status AttachmentRules::ReadColumn(const ConfigSection& section,
                                   const std::vector<TableName>& in_packages) {
  AttachmentColumn read;
  std::string table, column, to;
  std::vector<ConfigKey> keys = read.only.Keys();
  keys.insert(keys.begin(), {{"table", &table, kRuleTable, {}, "public.dok_penawaran"},
                             {"column", &column, kRowValue, {}, "dok_id_attachment"},
                             {"to", &to, kRuleTable},
                             {"none", &read.none, kAnyText},
                             {"optional", &read.optional, {}},
                             {"confirmed", &read.confirmed, {}}});
  RETURN_IF_ERROR(section.Read(keys));
  RETURN_IF_ERROR(read.only.Finish(section));
  read.written = column;
  read.table = *ParseTableName(table);
  read.column = *RowTemplate::Parse(column);
  if (std::ranges::count(in_packages, read.table) == 0 && Find(read.table) == nullptr) {
    return section.Error("table", Msg("{} belongs to no package", {table}),
                         Msg("add a [[member]] for it, or remove this rule"));
  }
  if (to.empty() && std::ranges::count(tables_, true, &NumberedTable::has_files) != 1) {
    return section.Error("to", Msg("must be given, unless the mapping has exactly one [[files]]"),
                         Msg("write e.g. to = \"public.content\""));
  }
  // Read takes [[files]] before [[linked]], so the only table of files is the first.
  read.to = to.empty() ? tables_.front().table : *ParseTableName(to);
  if (Find(read.to) == nullptr) {
    return section.Error("to", Msg("{} is the table of no [[files]] and no [[linked]]", {to}));
  }
  columns_.push_back(std::move(read));
  return {};
}

const NumberedTable* AttachmentRules::Find(const TableName& root) const {
  const auto at = std::ranges::find(tables_, root, &NumberedTable::table);
  return at == tables_.end() ? nullptr : &*at;
}

RowAttachments AttachmentRules::Of(const TableName& root, const capture::Row& row) const {
  RowAttachments found;
  std::vector<AttachmentNumber>& numbers = found.attachment.numbers;
  for (const AttachmentColumn& rule : columns_) {
    if (rule.table != root) continue;
    for (std::string& number : rule.NumbersOf(row)) {
      numbers.push_back({rule.to.Display(), std::move(number), rule.optional});
    }
  }
  std::sort(numbers.begin(), numbers.end());
  numbers.erase(std::unique(numbers.begin(), numbers.end()), numbers.end());
  if (numbers.size() > kRowNumbersMax) {
    // No row has this number, so the package is not called complete.
    numbers.resize(kRowNumbersMax);
    numbers.back() = {numbers.back().table, "(too many numbers in one row)"};
  }
  const NumberedTable* table = Find(root);
  if (table == nullptr) return found;
  const std::vector<std::string> own = NumbersIn(table->number.Of(row).value_or(""));
  if (!own.empty()) found.holder = HolderOfNumber(root.Display(), own.front());
  if (!table->has_files) return found;
  const std::optional<std::string> path = table->PathOf(row);
  if (path && table->is_folder) {
    found.attachment.folder = DocumentItem(EncodePath(*path)) + "/";
    return found;
  }
  found.attachment.document = path ? DocumentItem(EncodePath(*path)) : "";
  found.attachment.stated = table->StatedBy(row);
  found.attachment.name = OwnFileName(table->name.Of(row).value_or(""));
  return found;
}

bool AttachmentRules::LeadToFiles() const {
  return std::ranges::any_of(
      columns_, [this](const AttachmentColumn& rule) { return Find(rule.to)->has_files; });
}

bool AttachmentRules::Uses(HashKind kind) const {
  return std::ranges::count(tables_, kind, &NumberedTable::algorithm) > 0;
}

}  // namespace kembar::mapping
