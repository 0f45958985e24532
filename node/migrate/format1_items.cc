// SPDX-License-Identifier: Apache-2.0
// format1_items.cc — see format1_items.h. Anybody could append any payload to any item. A payload
// that format 1 could not read either stays as it is.
#include "node/migrate/format1_items.h"

#include <toml++/toml.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "replicator/schema/items.h"
#include "replicator/schema/percent.h"
#include "replicator/schema/protocols.h"

namespace kembar::format1 {
namespace {

using OldJson = nlohmann::ordered_json;

constexpr std::string_view kReferencePrefix = "reference/";
constexpr std::string_view kCutPrefix = "cut/";
// With this line the mapping differs from its file. So the agent assigns all rows again, once.
constexpr char kChangedRules[] = "\n# The rules for documents were changed in format 1.\n";

// The payload of a put, if it is a JSON object; otherwise null. Kembar's own are hardly nested.
OldJson ObjectOf(const Record& record) {
  if (record.kind != RecordKind::kPut) return {};
  OldJson json = ParseJson<OldJson>(record.payload, {.depth = 16});
  return json.is_object() ? std::move(json) : OldJson();
}

// The path below the uploads directory that a column's value names; empty: it names none.
std::string PathIn(std::string_view value, std::string_view base) {
  if (value.starts_with(base)) value.remove_prefix(base.size());
  std::string path;
  while (!value.empty()) {
    const std::string_view part = value.substr(0, value.find('/'));
    value.remove_prefix(std::min(part.size() + 1, value.size()));
    if (!part.empty() && part != ".") path.append(path.empty() ? "" : "/").append(part);
  }
  return IsPlainPath(path) ? path : "";
}

// Names a row by its package, the root of its table, and its key. Empty: there is no such row.
std::string PlaceOfRow(const std::string& package, const std::string& table,
                       const std::string& key) {
  return table.empty() || key.empty() ? "" : package + '\0' + table + '\0' + key;
}

std::string RowOfReference(const Record& reference) {
  const OldJson json = ObjectOf(reference);
  return PlaceOfRow(reference.package, TextAt(json, "table"), TextAt(json, "key"));
}

// The record stays readable in the log, and has no effect.
void MakeNote(Record* record) {
  record->payload = record->kind == RecordKind::kPut ? "put in format 1: " + record->payload
                                                     : "deleted in format 1";
  record->payload.resize(std::min(record->payload.size(), kPayloadBytesMax));
  record->kind = RecordKind::kNote;
}

// Changes one member of the payload, if that is a JSON object and stays within the limit.
void SetMember(OldJson json, const char* key, const std::string& value, Record* record) {
  if (!json.is_object()) return;
  json[key] = value;
  std::string payload = JsonLine(json);
  if (payload.size() <= kPayloadBytesMax) record->payload = std::move(payload);
}

bool IsChange(const Record& record) {
  return record.kind == RecordKind::kPut || record.kind == RecordKind::kDelete;
}

// A reference that a capture or an import has written, and that today's programs would never
// delete.
bool IsOwnReference(const Record& record) {
  return record.item.starts_with(kReferencePrefix) && !record.source.starts_with(kPersonSource);
}

}  // namespace

std::vector<ItemConverter::PathColumn> ItemConverter::ColumnsOf(const std::string& mapping) try {
  std::vector<PathColumn> columns;
  const toml::table file = toml::parse(mapping);
  const toml::array* const rules = file["document_column"].as_array();
  for (size_t i = 0; rules != nullptr && i < rules->size(); ++i) {
    const auto rule = file["document_column"][i];
    const auto text = [&rule](const char* key) { return rule[key].value_or(std::string()); };
    columns.push_back({text("table"), text("column"), text("base")});
  }
  return columns;
} catch (const toml::parse_error&) {
  return {};
}

// A mapping and a table's shape hold from the beginning of the transaction that records them.
void ItemConverter::Survey(const Record& record) {
  if (record.kind != RecordKind::kPut) return;
  if (record.item.starts_with(kReferencePrefix)) {
    if (const std::string row = RowOfReference(record); !row.empty()) referring_[row];
    return;
  }
  if (record.package != kNoPackage || record.item.starts_with(kRowPrefix)) return;
  const ItemName name = ParseItem(record.item);
  if (name.kind == ItemKind::kMapping) {
    mappings_.emplace_back(transaction_begins_, ColumnsOf(record.payload));
  } else if (name.kind == ItemKind::kTable) {
    const OldJson shape = ObjectOf(record);
    const OldJson& root = shape.contains("root") ? shape["root"] : shape;
    roots_[name.table.Display()][transaction_begins_] =
        TextAt(root, "schema") + "." + TextAt(root, "table");
  } else if (name.kind == ItemKind::kTransaction) {
    transaction_begins_ = record.index + 1;
    within_copy_ = false;
  } else if (name.kind == ItemKind::kTransactionPart) {
    const OldJson marker = ObjectOf(record);
    // A copy of the database is written like one transaction, with `xid` 0.
    within_copy_ = marker.contains("xid") && marker["xid"] == 0;
  }
}

Status ItemConverter::Convert(Record* record) {
  while (mapping_ < mappings_.size() && mappings_[mapping_].first <= record->index) ++mapping_;
  if (!IsChange(*record)) return {};
  if (IsOwnReference(*record)) return ConvertReference(record);
  ConvertContent(record);
  if (referring_.empty() || !record->item.starts_with(kRowPrefix)) return {};
  const auto row =
      referring_.find(PlaceOfRow(record->package, RootOf(*record), ParseItem(record->item).key));
  if (row == referring_.end()) return {};
  row->second = {record->kind == RecordKind::kPut ? record->index : 0, record->documents};
  return {};
}

void ItemConverter::ConvertQuarantined(Record* record) {
  if (!IsChange(*record)) return;
  IsOwnReference(*record) ? MakeNote(record) : ConvertContent(record);
}

void ItemConverter::ConvertContent(Record* record) {
  const std::string& item = record->item;
  if (item.starts_with(kRowPrefix)) {
    record->documents = DocumentsOf(*record);
  } else if (item.starts_with(kManualPrefix)) {
    ConvertContract(record);
  } else if (item.starts_with(kReferencePrefix) && record->kind == RecordKind::kPut) {
    record->documents = {kDocumentPrefix + item.substr(kReferencePrefix.size())};
  }
  // The other items are those of a capture of a database. A person may have used the same names.
  if (record->package != kNoPackage || record->source.starts_with(kPersonSource)) return;
  if (item.starts_with(kTransactionPrefix) || item.starts_with(kTransactionPartPrefix)) {
    const OldJson marker = ObjectOf(*record);
    const Result<int64_t> committed = ParseTime(TextAt(marker, "committed"));
    if (committed.ok()) SetMember(marker, "committed", JsonTime(*committed), record);
  } else if (item.starts_with(kMappingPrefix) && record->kind == RecordKind::kPut) {
    const auto differ = [](const auto& a, const auto& b) { return a.second != b.second; };
    const auto begun = mappings_.begin() + static_cast<std::ptrdiff_t>(mapping_);
    const bool changed = std::adjacent_find(mappings_.begin(), begun, differ) != begun;
    if (changed && record->payload.size() < kPayloadBytesMax / 2) record->payload += kChangedRules;
  } else if (item.starts_with(kTablePrefix)) {
    SetMember(ObjectOf(*record), "storage", kConvertedStorage, record);
  } else if (item == std::string(kCutPrefix) + record->source && record->kind == RecordKind::kPut) {
    record->item = FittingName(kProgressPrefix, record->source);
    record->payload.clear();
  } else if (item.starts_with("storage/") || item.starts_with("pending/")) {
    MakeNote(record);
  }
}

// In format 1, `manual entered` wrote the whole contract again, with four more members.
void ItemConverter::ConvertContract(Record* record) {
  OldJson contract = ObjectOf(*record);
  const std::pair place(record->package, record->item);
  if (!contract.contains("entered")) {
    contracts_.erase(place);
    return;
  }
  // Format 1 also encoded the characters that are not ASCII.
  if (const std::string number = TextAt(contract, "contract_number"); !number.empty()) {
    record->item = ManualItem(number);
  }
  const bool entered = contract["entered"] == true;
  const OldJson entry = {{"entered_by", TextAt(contract, "entered_by")},
                         {"entered_at", TextAt(contract, "entered_at")},
                         {"spse_code", TextAt(contract, "spse_code")}};
  for (const char* key : {"entered", "entered_by", "entered_at", "spse_code"}) contract.erase(key);
  if (contract.value("recommendation_letter", OldJson("")).is_null()) {
    contract["recommendation_letter"] = "";
  }
  std::string facts = JsonLine(contract);
  const Digest digest = Sha256({facts});
  const bool known = std::exchange(contracts_[place], digest) == digest;
  const std::string entered_item = kEnteredPrefix + record->item.substr(sizeof kManualPrefix - 1);
  if (!entered) {
    record->payload = std::move(facts);
  } else if (known && entered_item.size() <= kNameBytesMax) {
    record->item = entered_item;
    record->payload = JsonLine(entry);
  }  // Otherwise the contract is listed as not entered, and its payload keeps who entered it.
}

// When a mapping changed, format 1 did not write the rows again. Only these items then said which
// documents a row needs. An item may come late, when its row names another file already.
Status ItemConverter::ConvertReference(Record* record) {
  const bool adds = record->kind == RecordKind::kPut;
  std::string& place = rows_of_references_[record->package + '\0' + record->item];
  if (adds) place = RowOfReference(*record);
  const auto found = referring_.find(place);
  const std::optional<std::string> path = DecodePath(record->item.substr(kReferencePrefix.size()));
  MakeNote(record);
  if (found == referring_.end() || found->second.index == 0 || !path) return {};
  std::vector<std::string>& documents = found->second.documents;
  const std::string document = DocumentItem(EncodePath(*path));
  if (adds == (std::ranges::count(documents, document) > 0)) return {};
  ASSIGN_OR_RETURN(Record row, read_(found->second.index));
  if (adds) {
    const OldJson values = ObjectOf(row);
    const auto names_it = [&path](const OldJson& value) {
      return value.is_string() && PathIn(value.get<std::string>(), "").ends_with(*path);
    };
    const bool is_named = std::any_of(values.begin(), values.end(), names_it);
    if (!is_named || documents.size() == kRecordDocumentsMax) return {};
    documents.push_back(document);
  } else {
    std::erase(documents, document);
  }
  record->kind = RecordKind::kPut;
  record->item = std::move(row.item);
  record->payload = std::move(row.payload);
  record->documents = documents;
  return {};
}

std::string ItemConverter::RootOf(const Record& row) const {
  std::string table = ParseItem(row.item).table.Display();
  const auto shapes = roots_.find(table);
  if (shapes == roots_.end()) return table;
  const auto after = shapes->second.upper_bound(row.index);
  return after == shapes->second.begin() ? table : std::prev(after)->second;
}

std::vector<std::string> ItemConverter::DocumentsOf(const Record& row) const {
  std::vector<std::string> documents;
  if (mapping_ == 0 || mappings_[mapping_ - 1].second.empty()) return documents;
  const std::string root = RootOf(row);
  OldJson values;
  for (const PathColumn& rule : mappings_[mapping_ - 1].second) {
    if (rule.table != root) continue;
    if (values.is_null()) values = ObjectOf(row);
    const std::string path = PathIn(TextAt(values, rule.column), rule.base);
    if (path.empty() || documents.size() == kRecordDocumentsMax) continue;
    std::string document = DocumentItem(EncodePath(path));
    if (std::ranges::count(documents, document) == 0) documents.push_back(std::move(document));
  }
  return documents;
}

}  // namespace kembar::format1
