// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/items.h"

#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"
#include "replicator/schema/limits.h"
#include "replicator/schema/percent.h"

namespace kembar {
namespace {

constexpr std::pair<std::string_view, ItemKind> kForms[] = {
    {kRowPrefix, ItemKind::kRow},
    {kDocumentPrefix, ItemKind::kDocument},
    {kTransactionPrefix, ItemKind::kTransaction},
    {kTransactionPartPrefix, ItemKind::kTransactionPart},
    {kTablePrefix, ItemKind::kTable},
    {kSequencePrefix, ItemKind::kSequence},
    {kLargeObjectPrefix, ItemKind::kLargeObject},
    {kMappingPrefix, ItemKind::kMapping},
    {kAuditPrefix, ItemKind::kAudit},
    {kRetiredPrefix, ItemKind::kRetired},
    {kIdentityPrefix, ItemKind::kIdentity},
    {kMountsPrefix, ItemKind::kMounts},
    {kProgressPrefix, ItemKind::kProgress},
    {kTroublePrefix, ItemKind::kTrouble},
    {kDrillPrefix, ItemKind::kDrill},
    {kAcknowledgedPrefix, ItemKind::kAcknowledged},
    {kManualPrefix, ItemKind::kManual},
};

std::optional<TableName> DecodeTableName(std::string_view text) {
  const size_t dot = text.find('.');
  if (dot == std::string_view::npos) return std::nullopt;
  std::optional<std::string> schema = PercentDecode(text.substr(0, dot), {});
  std::optional<std::string> table = PercentDecode(text.substr(dot + 1), {});
  if (!schema || !table || schema->empty() || table->empty()) return std::nullopt;
  return TableName{*std::move(schema), *std::move(table)};
}

ItemName OfTable(ItemKind kind, std::string_view table, std::string_view key) {
  std::optional<TableName> name = DecodeTableName(table);
  return name ? ItemName{kind, *std::move(name), std::string(key)} : ItemName{};
}

std::string Joined(std::string_view prefix, std::string_view rest) {
  return std::string(prefix).append(rest);
}

}  // namespace

std::string TableName::Encoded() const {
  return PercentEncode(schema, {}) + "." + PercentEncode(table, {});
}

Result<TableName> ParseTableName(std::string_view text) {
  const size_t dot = text.find('.');
  if (dot == std::string_view::npos || dot == 0 || dot + 1 == text.size()) {
    return Status(Code::kInvalid, Msg("\"{}\" is not SCHEMA.TABLE", {text}),
                  Msg("write e.g. \"public.paket\""));
  }
  return TableName{std::string(text.substr(0, dot)), std::string(text.substr(dot + 1))};
}

ItemName ParseItem(std::string_view item) {
  if (item == kPreDataItem) return {ItemKind::kPreData, {}, {}};
  if (item == kPostDataItem) return {ItemKind::kPostData, {}, {}};
  for (const auto& [prefix, kind] : kForms) {
    if (!item.starts_with(prefix)) continue;
    const std::string_view rest = item.substr(prefix.size());
    const size_t slash = rest.find('/');
    const bool two_parts = slash != std::string_view::npos;
    switch (kind) {
      case ItemKind::kRow:
        return two_parts ? OfTable(kind, rest.substr(0, slash), rest.substr(slash + 1))
                         : ItemName{};
      case ItemKind::kTable:
      case ItemKind::kSequence: return OfTable(kind, rest, {});
      case ItemKind::kLargeObject:
        if (!two_parts || !IsDigits(rest.substr(0, slash)) || !IsDigits(rest.substr(slash + 1))) {
          return {};
        }
        break;
      default: break;
    }
    return rest.empty() ? ItemName{} : ItemName{kind, {}, std::string(rest)};
  }
  return {};
}

std::string RowItem(const TableName& table, std::span<const std::string_view> key) {
  std::string item = RowPrefix(table);
  const size_t prefix = item.size();
  for (size_t i = 0; i < key.size(); ++i) {
    if (i > 0) item += '/';
    item += PercentEncode(key[i], {});
  }
  if (item.size() <= kNameBytesMax) return item;
  return FittingName(item.substr(0, prefix), item.substr(prefix));
}

std::optional<std::vector<std::string>> RowKeyValues(std::string_view key) {
  std::vector<std::string> values;
  while (true) {
    const size_t slash = key.find('/');
    std::optional<std::string> value = PercentDecode(key.substr(0, slash), {});
    if (!value) return std::nullopt;
    values.push_back(*std::move(value));
    if (slash == std::string_view::npos) return values;
    key.remove_prefix(slash + 1);
  }
}

std::string KeylessRowItem(const TableName& table, const Digest& payload_sha256, uint64_t n) {
  return RowPrefix(table) + "~" + ToHex(payload_sha256) + "/" + std::to_string(n);
}

std::optional<KeylessKey> ParseKeylessKey(std::string_view key) {
  const size_t slash = key.find('/');
  if (!key.starts_with('~') || slash == std::string_view::npos) return std::nullopt;
  const std::optional<Digest> digest = DigestFromHex(key.substr(1, slash - 1));
  uint64_t n = 0;
  if (!digest || !ReadNumber(key.substr(slash + 1), &n) || n == 0) return std::nullopt;
  return KeylessKey{*digest, n};
}

std::string RowPrefix(const TableName& table) {
  constexpr size_t kUsualRowItemBytes =
      63;  // RowItem appends the key, once for each row of an office
  std::string prefix;
  prefix.reserve(kUsualRowItemBytes);
  prefix.append(kRowPrefix).append(PercentEncode(table.schema, {})).push_back('.');
  prefix.append(PercentEncode(table.table, {})).push_back('/');
  return prefix;
}
std::string TableItem(const TableName& table) { return Joined(kTablePrefix, table.Encoded()); }
std::string SequenceItem(const TableName& sequence) {
  return Joined(kSequencePrefix, sequence.Encoded());
}
std::string LargeObjectItem(uint32_t oid, uint64_t part) {
  return Joined(kLargeObjectPrefix, std::to_string(oid)) + "/" + std::to_string(part);
}

std::string TransactionItem(std::string_view source, bool last) {
  return Joined(last ? kTransactionPrefix : kTransactionPartPrefix, source);
}
std::string AcknowledgedItem(std::string_view node, std::string_view alarm_key) {
  return Joined(kAcknowledgedPrefix, node) + "/" + std::string(alarm_key);
}

std::string DocumentItem(std::string_view encoded_path) {
  return FittingName(kDocumentPrefix, encoded_path);
}
std::string ManualItem(std::string_view contract_number) {
  return FittingName(kManualPrefix, PercentEncode(contract_number, "."));
}

bool IsDocument(std::string_view item) { return item.starts_with(kDocumentPrefix); }

std::string FittingName(std::string_view prefix, std::string_view rest) {
  if (prefix.size() + rest.size() <= kNameBytesMax) return Joined(prefix, rest);
  return Joined(prefix, "~") + ToHex(Sha256({rest}));
}

}  // namespace kembar
