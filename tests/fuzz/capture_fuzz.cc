// SPDX-License-Identifier: Apache-2.0
// capture_fuzz.cc — any bytes, as everything that is read back of a captured database: refused with
// the right code, or a value that has one spelling, which reads the same again.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/check.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/health/evidence/drill.h"
#include "replicator/log/record.h"
#include "replicator/schema/database_items.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "replicator/schema/row.h"
#include "tools/common/mapping/mapping.h"

namespace kembar::capture {
namespace {

std::string Encode(const Row& row) {
  return EncodeRow(row.columns, std::vector<ValueView>(row.values.begin(), row.values.end()));
}

void TryRow(std::string_view bytes) {
  const Result<Row> row = DecodeRow(bytes);
  if (!row.ok()) {
    CHECK(row.status().code() == Code::kCorrupt);
    return;
  }
  CHECK(row->columns.size() == row->values.size());
  const std::string canonical = Encode(*row);
  const Result<Row> again = DecodeRow(canonical);
  CHECK(again.ok() && *again == *row);
  CHECK(Encode(*again) == canonical);
}

void TryCopyRow(std::string_view bytes) {
  std::vector<std::string> storage;
  const auto values = ParseCopyLine(bytes, &storage);
  if (!values.ok()) {
    CHECK(values.status().code() == Code::kCorrupt);
    return;
  }
  std::string line;
  const std::vector<std::string> columns(values->size(), "a"), keys(values->size(), "\"a\":");
  const bool fits = AppendCopyLine(EncodeRow(columns, *values), keys, &line);
  CHECK(fits);
  CHECK(line.ends_with('\n'));
  line.pop_back();
  std::vector<std::string> storage_again;
  const auto again = ParseCopyLine(line, &storage_again);
  CHECK(again.ok() && *again == *values);
}

// A name that is of one of our forms is what that form's function gives.
void TryItem(std::string_view bytes) {
  const ItemName name = ParseItem(bytes);
  const std::string item(bytes);
  switch (name.kind) {
    case ItemKind::kRow: CHECK(RowPrefix(name.table) + name.key == item); break;
    case ItemKind::kTable: CHECK(TableItem(name.table) == item); break;
    case ItemKind::kSequence: CHECK(SequenceItem(name.table) == item); break;
    case ItemKind::kPreData: CHECK(item == kPreDataItem); break;
    case ItemKind::kPostData: CHECK(item == kPostDataItem); break;
    case ItemKind::kLargeObject: CHECK(kLargeObjectPrefix + name.key == item); break;
    case ItemKind::kMapping: CHECK(kMappingPrefix + name.key == item); break;
    case ItemKind::kTransaction: CHECK(TransactionItem(name.key, true) == item); break;
    case ItemKind::kTransactionPart: CHECK(TransactionItem(name.key, false) == item); break;
    case ItemKind::kAudit: CHECK(kAuditPrefix + name.key == item); break;
    case ItemKind::kRetired: CHECK(kRetiredPrefix + name.key == item); break;
    case ItemKind::kIdentity: CHECK(kIdentityPrefix + name.key == item); break;
    case ItemKind::kProgress: CHECK(kProgressPrefix + name.key == item); break;
    case ItemKind::kTrouble: CHECK(kTroublePrefix + name.key == item); break;
    case ItemKind::kAcknowledged: break;  // its parts are not taken apart
    case ItemKind::kDrill: CHECK(kDrillPrefix + name.key == item); break;
    case ItemKind::kMounts: CHECK(kMountsPrefix + name.key == item); break;
    case ItemKind::kDocument: CHECK(kDocumentPrefix + name.key == item); break;
    case ItemKind::kManual: CHECK(kManualPrefix + name.key == item); break;
    case ItemKind::kOther: CHECK(name.key.empty()); break;
  }
}

// Any two values as a key: names that a log takes, and read back as the row that they name.
void TryKey(std::string_view bytes) {
  const size_t half = bytes.size() / 2;
  const std::vector<std::string_view> key = {bytes.substr(0, half), bytes.substr(half)};
  const TableName table{"s" + std::string(key[0].substr(0, 20)), "t." + std::string(key[1])};
  const std::string item = RowItem({"public", "paket"}, key);
  CHECK(item.size() <= kNameBytesMax);
  CHECK(std::none_of(item.begin(), item.end(),
                     [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }));
  CHECK(ParseItem(item).kind == ItemKind::kRow);
  CHECK(ParseItem(TableItem(table)).table == table);
}

template <class T, class Encode>
void TryFact(const Result<T>& fact, Result<T> (*decode)(std::string_view), Encode encode) {
  if (!fact.ok()) {
    CHECK(fact.status().code() == Code::kCorrupt);
    return;
  }
  const std::string canonical = encode(*fact);
  const Result<T> again = decode(canonical);
  CHECK(again.ok() && encode(*again) == canonical);
}

// Only parts that are the right ones make up a payload.
void TryReference(std::string_view bytes) {
  const auto get = [](const std::string& item) -> Result<std::string> {
    if (item.ends_with("/9")) return Status(Code::kCorrupt, Msg("no such part"));
    return item;
  };
  CHECK(ReadParts(kPayloadPartPrefix + std::string(bytes), get).status().code() == Code::kCorrupt);
}

// Any bytes give a drill.
void TryDrill(std::string_view bytes) {
  const std::string canonical = EncodeDrill(DecodeDrill(bytes, 1));
  CHECK(EncodeDrill(DecodeDrill(canonical, 1)) == canonical);
}

// Any bytes give alarms that can be shown, and that read the same when they are written again.
void TryTrouble(std::string_view bytes) {
  const std::vector<Alarm> alarms = DecodeTrouble(bytes, "postgres/x");
  const std::vector<Alarm> again = DecodeTrouble(EncodeTrouble(alarms), "postgres/x");
  CHECK(again.size() == alarms.size());
  for (size_t i = 0; i < alarms.size(); ++i) CHECK(AlarmText(again[i]) == AlarmText(alarms[i]));
}

void TryMapping(std::string_view bytes) {
  const Result<mapping::Mapping> mapping = mapping::Mapping::Parse(bytes, "fuzz");
  if (!mapping.ok()) {
    CHECK(mapping.status().code() == Code::kInvalid);
    CHECK(mapping.status().message().starts_with("fuzz:"));
    return;
  }
  std::vector<TableName> tables = {{"public", "none"}};
  for (const mapping::PackageTable& package : mapping->packages()) tables.push_back(package.table);
  mapping::PackageIndex index(&*mapping);
  for (const TableName& table : tables) {
    const mapping::Placement placement = index.Place({.name = table, .root = table, .key = {"id"}},
                                                     RowPrefix(table) + "1", Row{{"id"}, {"1"}});
    CHECK((placement.package == kNoPackage) == (table == tables.front()));
  }
}

}  // namespace
}  // namespace kembar::capture

// The first byte chooses what the rest is read as.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace kembar::capture;  // NOLINT(google-build-using-namespace)
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  switch (data[0] % 11) {
    case 0: TryRow(bytes); break;
    case 1: TryCopyRow(bytes); break;
    case 2: TryItem(bytes); break;
    case 3: TryKey(bytes); break;
    case 4:
      TryFact(DecodeMarker(bytes), DecodeMarker, EncodeMarker);
      TryFact(DecodeUncopied(bytes), DecodeUncopied, EncodeUncopied);
      break;
    case 5: TryFact(DecodeTable(bytes), DecodeTable, EncodeTable); break;
    case 6: TryFact(DecodeSequence(bytes), DecodeSequence, EncodeSequence); break;
    case 7: TryMapping(bytes); break;
    case 8: TryTrouble(bytes); break;
    case 9: TryDrill(bytes); break;
    case 10: TryReference(bytes); break;
    default: break;
  }
  return 0;
}
